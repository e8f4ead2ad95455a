//! Code that uses released names still compiles and gets the same results.

#![expect(deprecated, reason = "the old names are under test")]

use grid::{DiskProblem, DiskTrouble, OpenErrands, Refusal};
use grid_config::NodeSettings;
use grid_core::courier::errands::ErrandNews;

use crate::support::{Cluster, Command, P0, far_deadline, request};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn released_names_forward_to_their_replacements() {
    assert_eq!(DiskTrouble::Full, DiskProblem::Full);

    let cluster = Cluster::start(1, 1, NodeSettings::default()).await;
    cluster.founded().await;
    let client = cluster.client(1);
    let added = client.execute(P0, request(1, Command::Add(1)), far_deadline());
    added.await.expect("the only node leads");

    let raised: Result<u16, Refusal> = client
        .follow_newest_rules(far_deadline())
        .await
        .expect("an answer");
    assert_eq!(raised, Ok(client.rules()));

    let updated = client.tell_of_errand(P0, ErrandNews::RunBy { grid: 7 }, far_deadline());
    updated.await.expect("committed");
    let open: OpenErrands = client.errands_after(P0, 0).expect("this node leads");
    assert!(open.errands.is_empty());
    assert!(client.errand(P0, 1).is_none());
    assert_eq!(
        client.errands_opened(P0).map(|opened| *opened.borrow()),
        Some(0)
    );
}

#[test]
fn variants_can_be_imported_through_released_names() {
    use grid::DiskTrouble::Full;
    use grid::KeyOrder::Compare;
    use grid::LeaderOrder::TransferTo;
    use grid::Refusal::NotFounded;

    let _: DiskProblem = Full;
    let _: grid::KeyOperation = Compare;
    let _: grid::LeaderCommand = TransferTo(1);
    let _: grid::Rejection = NotFounded;
}
