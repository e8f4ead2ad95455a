//! The simulation finds each deliberately planted bug. Together the bugs need most kinds of faults: crashes and power cuts,
//! failing disks, network partitions, duplicated requests, clock jumps, lost disks and membership changes.

use std::io::Write;
use std::process::Command;

/// The seed before which a bug must show.
const SEED_LIMIT: u64 = 100;

/// Searches from the seed that last showed the bug. Any change to the grid's timing can move the bug to a later seed.
fn find(bug: &str, first_seed: u64) -> String {
    let seeds = format!("{first_seed}..{SEED_LIMIT}");
    let output = Command::new(env!("CARGO_BIN_EXE_grid-sim"))
        .args(["run", "--seeds", &seeds, "--jobs", "1"])
        .args(["--first-failure", "--bug", bug])
        .output()
        .expect("the binary was built with this test");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(output.status.code(), Some(1), "{bug} was not found: {text}");
    if let Some((seed, _)) = text.split_once(" FAILED")
        && seed != format!("seed {first_seed}")
    {
        // Unlike `eprintln!`, this is shown for a test that passes.
        let hint = format!("{bug} now shows in {seed}: start its test there to save time\n");
        let _ = std::io::stderr().write_all(hint.as_bytes());
    }
    text
}

/// The bug is found by the one property that it breaks.
fn is_found_by(invariant: &str, bug: &str, first_seed: u64) {
    let text = find(bug, first_seed);
    assert!(text.contains(&format!("FAILED: {invariant}: ")), "{text}");
}

/// Data that is lost with a disk or a leader can break several invariants, so these tests accept any of them.
#[test]
fn a_skipped_fsync_is_found() {
    find("skip-fsync", 0);
}

#[test]
fn an_ignored_disk_error_is_found() {
    find("ignore-sync-error", 16);
}

#[test]
fn a_reply_before_its_commit_is_found() {
    find("reply-before-commit", 3);
}

#[test]
fn a_lost_disk_taken_for_the_old_one_is_found() {
    find("same-disk", 4);
}

/// A node that once was the only voter reads that membership in the log it receives, and elects itself.
#[test]
fn a_vote_before_the_log_is_complete_is_found() {
    find("early-voter", 5);
}

#[test]
fn an_old_copy_of_a_disk_taken_for_the_newest_is_found() {
    find("old-disk", 12);
}

#[test]
fn a_dropped_dedup_record_is_found() {
    is_found_by("once", "drop-dedup-record", 0);
}

/// Seed 19 is the first with the overload scenario.
#[test]
fn a_rejection_after_an_unknown_attempt_is_found() {
    is_found_by("refused_is_not_done", "forgotten-doubt", 19);
}

#[test]
fn a_lease_that_never_ends_is_found() {
    is_found_by("linearizable", "endless-lease", 14);
}

#[test]
fn a_leader_that_believes_its_own_clock_is_found() {
    is_found_by("time_is_kept", "believe-own-clock", 4);
}

#[test]
fn a_dropped_message_is_found() {
    is_found_by("money", "lost-letter", 0);
}

#[test]
fn a_duplicated_message_is_found() {
    is_found_by("money", "repeated-letter", 0);
}

#[test]
fn reordered_messages_are_found() {
    is_found_by("money", "late-letter", 1);
}

#[test]
fn a_partition_with_two_sets_of_holders_in_one_epoch_is_found() {
    is_found_by("one_owner", "same-epoch", 0);
}
