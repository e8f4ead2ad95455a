//! Clients that send many requests without waiting for the replies.

use std::collections::BTreeSet;

use futures_util::SinkExt;
use grid_config::GatewaySettings;
use serde_json::json;
use tokio_tungstenite::tungstenite::Message;

use crate::harness::{Grid, person, with_timeout};

/// The session stops reading while its reply queue is full. It must resume by itself, because no more data arrives to wake it.
#[tokio::test]
async fn requests_beyond_the_in_flight_limit_are_all_answered() {
    for limit in [1, 2, GatewaySettings::default().requests_in_flight_max] {
        let grid = Grid::with(|settings| settings.requests_in_flight_max = limit).await;
        let auction = grid.open_auction(person(9)).await;
        let mut client = grid.connect(person(1)).await;
        let mut unanswered: BTreeSet<u64> = (0..8 * limit as u64).collect();
        with_timeout("all replies", async {
            for id in &unanswered {
                let bid =
                    json!({"type": "place_bid", "id": id, "auction_id": auction, "amount": 100 + id});
                let message = Message::text(bid.to_string());
                client.socket.feed(message).await.expect("buffered");
            }
            client.socket.flush().await.expect("sent");
            while !unanswered.is_empty() {
                let reply = client.expect().await;
                let id = reply["id"].as_u64().expect("a reply");
                assert!(unanswered.remove(&id), "answered twice: {reply}");
            }
        })
        .await;
        drop(client);
        grid.stop().await;
    }
}
