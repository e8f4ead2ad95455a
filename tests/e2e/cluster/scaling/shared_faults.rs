//! A fault that all gateways share keeps none of them from starting.

use serde_json::json;

use super::fleet::{Fleet, GATEWAY};
use crate::cluster::probes::await_status;
use crate::support::wait_for;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_and_a_gateway_start_while_a_partition_is_lost() {
    let mut fleet = Fleet::new(3, "replicas = 1");
    (1..=3).for_each(|id| fleet.start(id, &[]));
    fleet.await_ready(1..=3).await;
    fleet.kill(3);
    fleet.kill(1);
    fleet.start(1, &[]);
    fleet.start_gateway();
    for id in [GATEWAY, 1, 2] {
        let ready = await_status(&fleet.url(id), "/ready?replicas", 200).await;
        assert_eq!(ready["without_leader"], json!([2]), "{ready}");
    }
    wait_for("all three are advertised", async || {
        let route = fleet.call(1, "/v1/route", None).await;
        (route["gateways"].as_array()?.len() == 3).then_some(())
    })
    .await;
}
