//! The Rust client reads lists with `partial`. The tests of the binary read them while a partition is lost.

use serde_json::{Value, json};
use spacegrid_client::{Client, Gateways};

use crate::harness::{Grid, person, with_timeout};

#[tokio::test]
async fn a_partial_list_of_a_healthy_grid_is_complete() {
    let grid = Grid::start().await;
    let event_id = grid.event(60).await;
    let gateways = Gateways::new([grid.url("")]).expect("an address");
    let connecting = with_timeout("connecting", Client::connect(gateways, person(1)));
    let mut client = connecting.await.expect("connected");

    let shows = client
        .call_partial::<Value>("shows", &json!({"limit": 5}))
        .await;
    let shows = shows.expect("a list");
    assert_eq!((shows.is_partial, shows.missing_partitions), (false, 0));
    assert_eq!(shows.list["shows"][0]["event_id"], event_id);
    let sales = client.call_partial::<Value>("my_sales", &()).await;
    assert_eq!(sales.expect("a list").list, json!({"sales": []}));
    grid.stop().await;
}
