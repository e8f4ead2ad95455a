//! The live part of the scenario: a floor bidder and an online bidder compete for one lot.

use grid_config::{VideoOrigins, VideoSettings};
use serde_json::json;

use super::{HOST, MANAGER, Story, party};
use crate::accounts::post::By;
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

impl Story<'_> {
    pub(super) async fn live(&mut self) {
        let ann = self.ann;
        let terms = json!({"title": "Evening sale", "currency": "EUR", "first_end": in_hours(2), "issuer": party("Hall & Sons")});
        self.sale = text(
            &self
                .call(HOST, "create_sale", json!({"terms": terms}))
                .await["sale_id"],
        );
        let lot =
            json!({"label": "1", "title": "Clock", "start": euros("100.00"), "closing": "live"});
        self.request(HOST, "set_lots", json!({"lots": [lot]})).await;
        self.request(HOST, "publish_sale", json!({})).await;
        self.request(ann, "register_to_bid", json!({"billing": party("Ann Lee")}))
            .await;
        let floor = self
            .request(
                HOST,
                "register_floor_bidder",
                json!({"billing": party("Flo")}),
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
        let early = self.about(json!({"action": "sell", "step": seen}));
        let stale = self.post.call(By::Number(HOST), "run_ring", early).await;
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
        self.webcast().await;
    }

    async fn webcast(&mut self) {
        let ann = self.ann;
        let (mut watcher, _) = self.watching(ann, self.topic()).await;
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
