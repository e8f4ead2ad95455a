//! Sends a sale's commands one at a time, and keeps the inputs apart from the grid's replies.

use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::{Grid, person, text};

pub(super) fn host() -> Uuid {
    person(1)
}

pub(super) struct Recorder<'a> {
    grid: &'a Grid,
    sale_id: Value,
    /// All that the model gets: each command's name, sender and fields.
    pub(super) inputs: Vec<Value>,
    /// One for each input. `result` is `accepted`, an online bid's outcome, or an error code.
    pub(super) replies: Vec<Value>,
}

impl<'a> Recorder<'a> {
    pub(super) async fn create_sale(grid: &'a Grid, terms: Value) -> Self {
        let mut body = json!({"terms": terms});
        let sale = grid.post("/v1/saleroom/create", host(), body.clone()).await;
        body["sale_id"] = sale["sale_id"].clone();
        Self {
            grid,
            sale_id: sale["sale_id"].clone(),
            inputs: vec![json!({"call": "create", "user": host(), "sent": body})],
            replies: vec![json!({"result": "accepted"})],
        }
    }

    pub(super) async fn send(&mut self, user: Uuid, call: &str, mut body: Value) -> Value {
        let fields = body.as_object_mut().expect("fields");
        fields.retain(|_, value| !value.is_null());
        self.inputs
            .push(json!({"call": call, "user": user, "sent": body}));
        body["sale_id"] = self.sale_id.clone();
        let path = format!("/v1/saleroom/{call}");
        let (status, mut reply) = self.grid.call(0, Method::POST, &path, user, body).await;
        assert!(status < 500, "{path}: {status} {reply}");
        reply["result"] = match reply.get("outcome") {
            Some(outcome) => outcome.clone(),
            None if status < 300 => json!("accepted"),
            None => reply["code"].clone(),
        };
        self.replies.push(reply.clone());
        reply
    }

    /// Like `send`, for a command that the sale must accept.
    pub(super) async fn require(&mut self, user: Uuid, call: &str, body: Value) -> Value {
        let reply = self.send(user, call, body).await;
        assert_eq!(reply["result"], "accepted", "{call}: {reply}");
        reply
    }

    /// Returns the list `rows` of a query by the host.
    pub(super) async fn rows(&self, query: &str, parameters: &str, rows: &str) -> Vec<Value> {
        let sale_id = text(&self.sale_id);
        let path = format!("/v1/saleroom/{query}?sale_id={sale_id}&{parameters}");
        let mut page = self.grid.get(&path, host()).await;
        serde_json::from_value(page[rows].take()).expect("a list")
    }
}
