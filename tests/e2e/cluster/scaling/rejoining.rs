//! Scaling down and up again on kept volumes, and the zones that a removal leaves.

use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::Value;

use super::fleet::{Fleet, node};
use crate::support::{text, wait_for};

const REMOVED: i32 = 8;

/// Runs a command on a pseudo-terminal, types `answer`, and returns the terminal's output.
fn on_terminal(fleet: &Fleet, arguments: &str, answer: &str) -> String {
    let options = fleet.options().join(" ");
    let command = format!("{} {options} {arguments}", env!("CARGO_BIN_EXE_grid"));
    let mut script = Command::new("script");
    script.args(["--quiet", "--command", &command, "/dev/null"]);
    let script = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut script = script.expect("`script` of util-linux is installed");
    // Kept open until the end, because `script` forwards the end of its input.
    let mut keyboard = script.stdin.take().expect("piped");
    writeln!(keyboard, "{answer}").expect("script reads its input");
    let output = script.wait_with_output().expect("script exits");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Starts node 4 as a new instance, waits until it holds replicas again, and returns the ID of its disk.
async fn deploy(fleet: &mut Fleet, instance: &str) -> Value {
    fleet.start(4, &["--zone=west", "--instance-id", instance]);
    let is_in = |list: &Value| {
        node(list, 4)["replicas"].as_u64() > Some(0) && node(list, 4)["reachable"] == true
    };
    let list = fleet.await_settled("node 4 holds replicas", is_in).await;
    wait_for("the instance is recorded", async || {
        let recorded = std::fs::read_to_string(fleet.path("node-4/instance-id")).ok()?;
        (recorded == instance).then_some(())
    })
    .await;
    node(&list, 4)["incarnation"].clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_joins_again_on_its_volume_only_as_a_new_instance() {
    let mut fleet = Fleet::new(3, "");
    for (id, zone) in [(1, "north"), (2, "north"), (3, "south")] {
        fleet.start(id, &["--zone", zone]);
    }
    fleet.await_ready(1..=3).await;
    let found = fleet.findings("quorum_in_one_zone");
    assert_eq!(
        (text(&found[0]["subject"]), text(&found[0]["severity"])),
        ("zone north", "warning")
    );

    let first_disk = deploy(&mut fleet, "a").await;
    wait_for("no zone holds a quorum", async || {
        fleet
            .findings("quorum_in_one_zone")
            .is_empty()
            .then_some(())
    })
    .await;
    let harmless = fleet
        .run(&["node", "remove", "2", "--drain", "--dry-run"])
        .done();
    assert_eq!(harmless["warnings"], serde_json::json!([]));
    let shown = on_terminal(&fleet, "node remove 4 --drain", "n");
    assert!(
        shown.contains("losing zone north") && shown.contains("nothing was changed"),
        "{shown}"
    );

    // A new instance of a member keeps its data, as in a rolling restart.
    fleet.kill(4);
    assert_eq!(deploy(&mut fleet, "b").await, first_disk);
    let shown = on_terminal(&fleet, "node remove 4 --drain", "y");
    assert!(shown.contains("Done."), "{shown}");
    assert_eq!(fleet.exit_code(4).await, Some(REMOVED));
    fleet.start(4, &["--instance-id=b"]);
    assert_eq!(
        fleet.exit_code(4).await,
        Some(REMOVED),
        "a restart does not undo the removal"
    );
    let second_disk = deploy(&mut fleet, "c").await;
    assert_ne!(second_disk, first_disk);

    // Scaled down before the removal: the volume still says that the node is a member.
    fleet.kill(4);
    let removed = fleet.run(&["node", "remove", "4", "--drain"]).done();
    assert_eq!(removed["warnings"][0]["code"], "quorum_in_one_zone");
    assert_ne!(deploy(&mut fleet, "d").await, second_disk);
    fleet.await_ready([4]).await;
}
