//! The live part of the scenario: a floor bidder and an online bidder compete for one lot, and the desk corrects the result.

use grid_config::{VideoOrigins, VideoSettings};
use serde_json::{Value, json};

use super::{ANN, HOST, MANAGER, Scenario, party};
use crate::accounts::mock_services::{Auth, poll_until};
use crate::harness::{in_hours, text};
use crate::payments::wallets::euros;

/// Only its addresses are used.
pub(super) fn media_server() -> Option<VideoOrigins> {
    let host = Some("video.test".to_owned());
    VideoSettings {
        host,
        ..VideoSettings::default()
    }
    .origins()
}

impl Scenario<'_> {
    pub(super) async fn live(&mut self) {
        let ann = self.ann;
        let terms = json!({"title": "Evening sale", "currency": "EUR", "first_end": in_hours(2), "issuer": party("Hall & Sons")});
        self.sale = text(
            &self
                .call(HOST, "create_sale", json!({"terms": terms}))
                .await["sale_id"],
        );
        let lots = [("1", "Clock"), ("2", "Mirror")].map(
            |(label, title)| json!({"label": label, "title": title, "start": euros("100.00"), "closing": "live"}),
        );
        self.request(HOST, "set_lots", json!({"lots": lots})).await;
        self.request(HOST, "publish_sale", json!({})).await;
        self.request(ann, "register_to_bid", json!({"billing": party("Ann Lee")}))
            .await;
        let floor = self
            .request(
                HOST,
                "register_floor_bidder",
                json!({"billing": party("Flo"), "paddle": 101}),
            )
            .await;
        let opened = self
            .request(HOST, "run_ring", json!({"action": "open", "step": 0}))
            .await;
        let floor_bid =
            json!({"action": "floor_bid", "paddle": floor["paddle"], "step": opened["step"]});
        let seen = self.request(HOST, "run_ring", floor_bid).await["step"].take();
        for (amount, outcome) in [("100.00", "below_ask"), ("110.00", "accepted")] {
            let bid = json!({"lot": 1, "amount": euros(amount), "step": seen});
            assert_eq!(self.request(ann, "bid_live", bid).await["outcome"], outcome);
        }
        let early = self.with_sale_id(json!({"action": "sell", "step": seen}));
        let stale = self
            .services
            .call(Auth::UserId(HOST), "run_ring", early)
            .await;
        let step = self.request(ann, "rings", json!({})).await["rings"][0]["step"].take();
        assert_eq!(stale["code"], "stale_step", "{stale}");
        assert_eq!(stale["data"]["step"], step, "{stale}");
        let sold = self
            .request(HOST, "run_ring", json!({"action": "sell", "step": step}))
            .await;
        assert_eq!(
            (&sold["now"]["leader"], &sold["now"]["price"]),
            (&json!(1), &euros("110.00"))
        );
        self.receipts().await;
        self.undone_step().await;
        self.desk().await;
        self.webcast().await;
    }

    async fn clerk(&mut self, mut action: Value) -> Value {
        action["step"] = self.request(HOST, "rings", json!({})).await["rings"][0]["step"].take();
        self.request(HOST, "run_ring", action).await
    }

    async fn receipts(&mut self) {
        let own = self
            .request(self.ann, "lot_receipts", json!({"lot": 1}))
            .await;
        assert_eq!(own["total"], 1, "{own}");
        assert!(text(&own["receipts"][0]).contains("\nkind online\namount 110.00 EUR\n"));
        let sealed = self.request(self.ben, "lot_seal", json!({"lot": 1})).await;
        assert!(text(&sealed["note"]).contains("\nwinner 1\nprice 110.00 EUR\n"));
        assert_eq!(sealed["commitments"].as_array().map(Vec::len), Some(2));
        let open = self.request(self.ben, "lot_seal", json!({"lot": 2})).await;
        assert_eq!(open, json!({"status": "not_yet"}));
        let keys = self.call(self.ben, "receipt_keys", Value::Null).await;
        assert!(text(&keys["keys"][0]["key"]).starts_with("spacegrid-receipts+"));
    }

    /// A mistyped floor bid draws a price from a written bid. After the undo, neither a query nor a resumed subscription has it.
    async fn undone_step(&mut self) {
        let written = json!({"lot": 2, "paddle": 1, "maximum": euros("487.00")});
        self.request(HOST, "enter_written_bid", written).await;
        self.mail(ANN, "entered a written bid", "/catalogue/SALE?lot=2")
            .await;
        self.clerk(json!({"action": "open"})).await;
        let (_watcher, before) = self.connect_and_send(self.ben, self.topic()).await;
        let drawn = self
            .clerk(json!({"action": "floor_bid", "amount": euros("480.00")}))
            .await;
        assert_eq!(drawn["now"]["price"], euros("487.00"));
        self.clerk(json!({"action": "undo"})).await;
        let page = self.request(self.ben, "lot", json!({"lot": 2})).await;
        assert!(!page.to_string().contains("487.00"), "{page}");
        let mut resumption = self.topic();
        (resumption["from"], resumption["epoch"]) =
            (before["cursor"].clone(), before["epoch"].clone());
        Box::pin(poll_until("the gateway has the undo", async || {
            let mut client = self.services.grid.connect(self.ben).await;
            let resumed = client.request(resumption.clone()).await;
            (resumed["data"]["mode"] == "snapshot").then_some(())
        }))
        .await;
    }

    async fn desk(&mut self) {
        self.request(HOST, "withdraw_lot_bid", json!({"lot": 2, "paddle": 1}))
            .await;
        self.mail(ANN, "cancelled your latest bid", "/catalogue/SALE?lot=2")
            .await;
        self.clerk(json!({"action": "keep_open"})).await;
        let ring = self.clerk(json!({"action": "pass"})).await;
        assert!(
            ring["sale_ends_at"].is_string() && ring["sale_ends_at"] == ring["kept_open_until"],
            "{ring}"
        );
        let change = json!({"lot": 1, "paddle": 101, "reason": "Misheard"});
        assert_eq!(
            self.request(HOST, "change_buyer", change).await["leader"],
            101
        );
        self.mail(ANN, "no longer sold to you", "/catalogue/SALE?lot=1")
            .await;
        let sale = json!({"lot": 2, "paddle": 1, "price": euros("80.00")});
        assert_eq!(self.request(HOST, "sell_lot", sale).await["why"], "agreed");
        self.mail(
            ANN,
            "at a hammer price of 80.00 EUR",
            "/catalogue/SALE?lot=2",
        )
        .await;

        let invoice = self
            .request(HOST, "invoice_paddle", json!({"paddle": 1}))
            .await;
        let mut cash =
            json!({"number": invoice["number"], "amount": euros("80.00"), "method": "cash"});
        assert_eq!(
            self.request(HOST, "record_payment", cash.clone()).await["state"],
            "paid"
        );
        cash["is_reversal"] = json!(true);
        assert_eq!(
            self.request(HOST, "record_payment", cash).await["state"],
            "open"
        );
        self.mail(ANN, "has reversed a payment", "/invoice/SALE?number=1")
            .await;
        let log = self.request(HOST, "sale_corrections", json!({})).await;
        assert_eq!(log["corrections"][4]["previous_paddle"], 1, "{log}");
    }

    async fn webcast(&mut self) {
        let ann = self.ann;
        let (mut watcher, _) = self.connect_and_send(ann, self.topic()).await;
        self.request(HOST, "announce", json!({"text": "A short break"}))
            .await;
        self.expect_message(&mut watcher, "A short break").await;
        let stream = json!({"url": "https://video.test/live.m3u8"});
        self.request(HOST, "set_stream", stream).await;

        let viewer = self.request(ann, "video", json!({})).await["server"]["hls_url"].take();
        let publisher = self.request(HOST, "video_key", json!({})).await["whip_url"].take();
        for (url, publish) in [(viewer, false), (publisher, true)] {
            let url = text(&url);
            let (_, key) = url.split_once("?key=").expect("a key");
            let sent = json!({"ring": 1, "key": key, "publish": publish});
            self.request(MANAGER, "check_video_key", sent).await;
        }
        let recording = json!({
            "ring": 1, "file": "1-0.mp4", "started_at": in_hours(1), "ended_at": in_hours(2), "bytes": 1, "sha256": "0".repeat(64),
        });
        self.request(MANAGER, "log_recording", recording).await;
    }
}
