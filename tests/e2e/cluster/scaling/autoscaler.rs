//! The autoscaler under `grid up`, dedicated sales, and preferences for leaders.

use std::path::Path;

use grid_core::SlotLayout;
use serde_json::{Value, json};

use crate::support::{Grid, person, short_or_full, sigkill, text, wait_for};

const VENUE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../tests/e2e/support/small_venue.json"
);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_grid_grows_and_shrinks_through_a_day_and_fails_no_request() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_without_defaults(
        folder.path(),
        &[
            "--no-database",
            "--autoscale",
            "--partitions",
            short_or_full("2", "16"),
        ],
        &[],
    );
    let chart = folder.path().join("day.svg").display().to_string();
    let size = short_or_full(
        "--capacity=20 --connections=20 --lead=12 --peak=2",
        "--capacity=100",
    );
    let mut arguments = vec!["load", "elastic", "--chart", &chart];
    arguments.extend(size.split(' '));
    let report = tokio::task::block_in_place(|| grid.run(&arguments)).done();

    assert_eq!(report["figures"]["failed"], 0, "{report}");
    assert!(
        report["check"]["acknowledged"].as_u64() > Some(0),
        "{report}"
    );
    assert!(
        report["figures"]["goodbyes"].as_u64() > Some(0),
        "no client was on a node that left: {report}"
    );
    let size_after = |phase: &Value| phase["samples"].as_array()?.last()?["nodes"].as_u64();
    let sizes: Vec<_> = report["story"]["phases"]
        .as_array()
        .expect("phases")
        .iter()
        .map(size_after)
        .collect();
    assert!(sizes[1] >= Some(6) && sizes[4] >= Some(6), "{sizes:?}");
    assert_eq!((sizes[3], sizes[5]), (Some(3), Some(3)));
    assert_eq!(
        std::fs::read_to_string(&chart)
            .expect("drawn")
            .matches("<polyline")
            .count(),
        5
    );
    let policy = grid.run(&["scale"]).done()["policy"].take();
    assert_eq!(
        policy["scaling"]["shrink_after_s"], 900,
        "the settings are restored"
    );
    assert!(
        policy["history"]
            .to_string()
            .contains("the largest peak is the on-sale of"),
        "{policy}"
    );
    grid.stop().await;
}

fn partition_of(id: &Value) -> u32 {
    let layout = SlotLayout::new(4).expect("valid");
    layout.partition_of(text(id).parse().expect("a UUID")).0
}

async fn await_placement(
    grid: &Grid,
    condition: &str,
    holds: impl Fn(&Value, &[Value]) -> bool,
) -> Value {
    wait_for(condition, async || {
        let placement = grid.run(&["placement"]).json;
        holds(&placement, placement["partitions"].as_array()?).then(|| placement.clone())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dedicated_event_gets_its_own_nodes_when_its_on_sale_is_moved_forward() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database", "--autoscale", "--tls"]);
    leaders_follow_preferences(&grid).await;

    let import = |options: &[&str]| grid.run(&[&["import", "venue", VENUE], options].concat());
    let later = (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(20)).to_string();
    let dedicated = [
        "--dedicated",
        "--key=tour",
        "--on-sale-at",
        &later,
        "--starts-at=2099-01-01T20:00:00Z",
    ];
    let event_id = import(&dedicated).done()["event_id"].take();
    assert_eq!(
        import(&dedicated).done()["event_id"],
        event_id,
        "a retry finds its reservation"
    );
    let own = partition_of(&event_id);
    for number in 0..24 {
        let item = grid
            .post("/v1/items", person(number), json!({"name": "Vase"}))
            .await;
        assert_ne!(partition_of(&item["item_id"]), own);
    }
    let status = grid.run(&["scale", "set", "--gateways-max=1"]).done();
    assert_eq!(
        status["assessment"]["wanted"],
        json!({"nodes": 3, "gateways": 1}),
        "{status}"
    );

    let soon = (jiff::Timestamp::now() + jiff::SignedDuration::from_mins(5)).to_string();
    let change = json!({"event_id": event_id, "on_sale_at": soon}).to_string();
    grid.run(&["call", "edit_event", "--with", &change]).done();
    wait_for("a replica moves to node 4", async || {
        let members = grid.run(&["node", "list"]).json;
        (members["nodes"][3]["replicas"].as_u64() > Some(0)).then_some(())
    })
    .await;
    sigkill(grid.node_pid(4));
    await_placement(
        &grid,
        "the event has three nodes and a leader to itself",
        |placement, partitions| {
            let pin = &placement["policy"]["reservations"][0]["pin"];
            let nodes = pin["nodes"].as_array().cloned().unwrap_or_default();
            partitions.iter().all(|one| {
                let replicas = one["replicas"].as_array().into_iter().flatten();
                let shared = replicas.filter(|node| nodes.contains(node)).count();
                match one["partition"] == own {
                    true => shared == 3 && one["leader"] == pin["leader"],
                    false => shared == 0 && !nodes.contains(&one["leader"]),
                }
            })
        },
    )
    .await;
    await_added_gateway(&grid).await;
    wait_for("HTTP requests count as load", async || {
        grid.get(&format!("/v1/events/{}", text(&event_id)), person(1))
            .await;
        (grid.run(&["scale"]).json["load"]["requests_per_s"].as_u64() > Some(0)).then_some(())
    })
    .await;
    grid.run(&["scale", "off"]).done();
    grid.stop().await;
    the_nodes_the_policy_and_the_driver_outlast_a_restart(folder.path(), text(&event_id)).await;
}

async fn await_added_gateway(grid: &Grid) {
    wait_for("the added gateway serves", async || {
        (grid.run(&["scale"]).json["load"]["gateways"] == 1).then_some(())
    })
    .await;
}

async fn the_nodes_the_policy_and_the_driver_outlast_a_restart(folder: &Path, event_id: &str) {
    let grid = Grid::up_with(folder, &["--no-database"]);
    assert_eq!(
        grid.run(&["scale"]).done()["policy"]["scaling"]["enabled"],
        false
    );
    grid.run(&["scale", "on"]).done();
    await_added_gateway(&grid).await;
    assert_eq!(grid.ready["gateways"].as_array().map(Vec::len), Some(6));
    grid.get(&format!("/v1/events/{event_id}"), person(1)).await;
    grid.run(&["placement", "release", event_id]).done();
    let released = grid.run(&["placement"]).done()["policy"]["reservations"][0].take();
    assert!(
        released["pin"].is_null() && !released["released_at"].is_null(),
        "{released}"
    );
    grid.stop().await;
}

async fn leaders_follow_preferences(grid: &Grid) {
    let leads = |partitions: &[Value]| {
        partitions
            .iter()
            .any(|one| one["leader"] == 3 || one["leader"].is_null())
    };
    await_placement(grid, "node 3 leads", |placement, partitions| {
        placement["obstacles"] == json!([])
            && placement["transfers"] == json!([])
            && leads(partitions)
    })
    .await;
    let planned = grid
        .run(&["placement", "set", "--never-lead=3", "--dry-run"])
        .done();
    assert_eq!(
        planned["transfers"][0]["reason"], "never_leads",
        "{planned}"
    );
    assert_eq!(
        grid.run(&["placement"]).done()["policy"]["leaders"]["never"],
        json!([])
    );
    for (wrong, cause) in [
        ("--never-lead=1,2,3", "at least one"),
        ("--leader-zones=eest", "no node is in the zone"),
    ] {
        let rejected = grid.run(&["placement", "set", wrong]);
        assert!(
            rejected.code == 1 && rejected.json.to_string().contains(cause),
            "{rejected:?}"
        );
    }
    grid.run(&["placement", "set", "--never-lead=3"]).done();
    await_placement(grid, "node 3 leads nothing", |_, partitions| {
        !leads(partitions)
    })
    .await;
}
