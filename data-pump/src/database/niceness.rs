//! Lowers the CPU priority of a private server's sessions, so that the grid's commands come first.
//!
//! On a saturated machine a low-priority process hardly runs. For a session this only delays its rows. The server's main process
//! opens every session, though, so at low priority the database would neither start nor accept connections. The main process
//! therefore keeps its normal share, of which it needs little, and each child is lowered soon after it appears.
//!
//! Niceness alone is not enough. Each PostgreSQL process opens its own kernel session, and a kernel with autogroups divides the
//! CPU between *sessions* first, so niceness counts only within one. Six busy backends would then weigh as much as six nodes. The
//! niceness of the session's group, in `/proc/<pid>/autogroup` (sched(7)), is therefore set too.
//!
//! If the system denies the change, the processes keep their priority.

use std::collections::BTreeSet;
use std::fs;

use rustix::process::{Pid, setpriority_process};

/// From 0 to 19. At 4, a session gets two fifths of the CPU time of a normal process that competes for the same core. One session
/// writes all of a hot partition, and with a much smaller share it falls behind on a busy machine.
const SESSION_NICENESS: u8 = 4;

/// The server's child processes whose priority is already lowered.
#[derive(Debug, Default)]
pub(super) struct Sessions {
    lowered: BTreeSet<i32>,
}

impl Sessions {
    /// Lowers the priority of the new children of `server`.
    pub(super) fn lower_priority(&mut self, server: i32) {
        let server_group = read_group(server);
        let children: BTreeSet<i32> = children(server);
        self.lowered.retain(|pid| children.contains(pid));
        for pid in children {
            if self.lowered.contains(&pid) {
                continue;
            }
            if let Some(pid) = Pid::from_raw(pid)
                && let Err(error) = setpriority_process(Some(pid), SESSION_NICENESS.into())
            {
                tracing::debug!(%error, "cannot lower the CPU priority of a database session");
            }
            if read_group(pid)
                .is_none_or(|group| renice_autogroup(pid, &group, server_group.as_ref()))
            {
                self.lowered.insert(pid);
            }
        }
    }
}

/// Lowers the priority of a session's autogroup, and returns whether that succeeded. The kernel rate-limits this, so the next
/// poll retries.
fn renice_autogroup(pid: i32, group: &Group, server: Option<&Group>) -> bool {
    let niceness = SESSION_NICENESS.to_string();
    !is_in_servers_group(group, server)
        && (group.niceness == SESSION_NICENESS
            || fs::write(format!("/proc/{pid}/autogroup"), niceness).is_ok())
}

#[derive(Debug, PartialEq, Eq)]
struct Group {
    name: String,
    niceness: u8,
}

fn read_group(pid: i32) -> Option<Group> {
    parse(&fs::read_to_string(format!("/proc/{pid}/autogroup")).ok()?)
}

/// Whether a child is still in the server's autogroup, because it has not yet opened its own kernel session. The server may have
/// no autogroup: a process that init starts without a new session has none.
fn is_in_servers_group(child: &Group, server: Option<&Group>) -> bool {
    server.is_some_and(|server| server.name == child.name)
}

/// Parses a line such as `/autogroup-25 nice 0`, which is empty for a process in no autogroup. A negative niceness counts as 0.
fn parse(line: &str) -> Option<Group> {
    let (name, niceness) = line.trim().split_once(" nice ")?;
    Some(Group {
        name: name.to_owned(),
        niceness: niceness.parse().unwrap_or(0),
    })
}

fn children(pid: i32) -> BTreeSet<i32> {
    let list = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"));
    list.unwrap_or_default()
        .split_whitespace()
        .filter_map(|word| word.parse().ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_autogroup_line_is_parsed() {
        let group = parse("/autogroup-3566 nice 0\n").expect("a line as sched(7) has it");
        assert_eq!(
            (group.name.as_str(), group.niceness),
            ("/autogroup-3566", 0)
        );
        assert_eq!(parse("/autogroup-1 nice -5").map(|g| g.niceness), Some(0));
        assert_eq!(parse("nothing"), None);
        assert_eq!(parse(""), None);
    }

    #[test]
    fn a_child_of_a_server_without_a_group_has_its_own() {
        let child = parse("/autogroup-7 nice 0").expect("a group");
        let other = parse("/autogroup-6 nice 0").expect("a group");
        assert!(is_in_servers_group(&child, Some(&child)));
        assert!(!is_in_servers_group(&child, Some(&other)));
        assert!(!is_in_servers_group(&child, None));
    }
}
