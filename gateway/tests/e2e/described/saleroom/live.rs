//! The live part of the story: a floor bidder and an online bidder compete for one lot.

use serde_json::json;

use super::{HOST, Story, party};
use crate::accounts::post::By;
use crate::harness::{in_hours, text};
use crate::payments::wallets::euros;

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
        assert_eq!(
            (&stale["code"], &stale["step"]),
            (&json!("stale_step"), &step)
        );
        let sold = self
            .request(HOST, "run_ring", json!({"action": "sell", "step": step}))
            .await;
        assert_eq!(
            (&sold["now"]["leader"], &sold["now"]["price"]),
            (&json!(1), &euros("110.00"))
        );
    }
}
