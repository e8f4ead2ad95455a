//! Findings about the network between running nodes: broken, unstable and slow links.

use std::collections::{BTreeMap, BTreeSet};

use super::finding::{Finding, Severity};
use super::nodes::{SLOW_NODE_ACTION, severity_of_loss};
use super::observations::{GatewayAnswer, Link, Observations, node_list, unreachable_peers};

/// A longer round trip is a notice: it is normal between regions, but writes wait for it.
const SLOW_NOTICE_US: u64 = 100_000;
/// A longer round trip is a warning, because it nears the default election timeout.
const SLOW_WARNING_US: u64 = 400_000;
/// Fewer timeouts on a link are a notice, because the outage may be over.
const TIMEOUTS_WARNING: u32 = 3;

/// Pairs of nodes, of which the first has dialled the second.
type Pairs = BTreeSet<(u64, u64)>;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    // A dead or unresponsive node already has a finding.
    let running: BTreeSet<u64> = observed
        .nodes
        .iter()
        .filter(|(_, node)| {
            node.status.is_some() && !matches!(node.gateway, GatewayAnswer::Silent(_))
        })
        .map(|(id, _)| *id)
        .collect();
    let both_run = |from: u64, to: u64| running.contains(&from) && running.contains(&to);
    let broken: Pairs = observed
        .statuses()
        .flat_map(|(from, status)| {
            unreachable_peers(status)
                .into_iter()
                .map(move |to| (from, to))
        })
        .filter(|&(from, to)| both_run(from, to))
        .collect();
    for (id, pairs) in by_suspect(broken.clone()) {
        let is_connected = |other: &u64| {
            *other != id && !broken.contains(&(id, *other)) && !broken.contains(&(*other, id))
        };
        let connected: Vec<u64> = running.iter().copied().filter(is_connected).collect();
        findings.push(partitioned(observed, id, &pairs, &connected));
    }
    let mut links = observed.links();
    links.retain(|link| both_run(link.from, link.to));
    let is_unstable = |link: &Link| {
        link.recent_timeouts >= TIMEOUTS_WARNING || (link.recent_timeouts > 0 && link.is_working)
    };
    findings.extend(faults(&links, is_unstable).iter().map(unstable));
    let is_slow = |link: &Link| link.round_trip_us >= Some(SLOW_NOTICE_US);
    if links.len() > 2 && links.iter().all(is_slow) {
        let subject = "the grid".to_owned();
        findings.push(slow(&Fault {
            subject,
            is_of_node: false,
            links,
        }));
    } else {
        findings.extend(faults(&links, is_slow).iter().map(slow));
    }
}

/// Attributes faulty links to few nodes: each time, to the node that has the most of them.
fn by_suspect(mut pairs: Pairs) -> Vec<(u64, Pairs)> {
    let mut suspects = Vec::new();
    loop {
        let mut counts: BTreeMap<u64, usize> = BTreeMap::new();
        for id in pairs.iter().flat_map(|&(from, to)| [from, to]) {
            *counts.entry(id).or_default() += 1;
        }
        let Some((id, _)) = counts.into_iter().max_by_key(|&(id, count)| (count, id)) else {
            return suspects;
        };
        let (own, others): (Pairs, Pairs) = pairs
            .into_iter()
            .partition(|&(from, to)| from == id || to == id);
        suspects.push((id, own));
        pairs = others;
    }
}

/// Faulty links that have a node in common.
struct Fault {
    subject: String,
    /// Whether they lead to several peers, which points to the node rather than to one path.
    is_of_node: bool,
    links: Vec<Link>,
}

fn faults(links: &[Link], is_faulty: impl Fn(&Link) -> bool) -> Vec<Fault> {
    let faulty = links.iter().filter(|link| is_faulty(link));
    let suspects = by_suspect(faulty.map(|link| (link.from, link.to)).collect());
    let faults = suspects.into_iter().map(|(id, pairs)| {
        let ends: BTreeSet<u64> = pairs.iter().flat_map(|&(from, to)| [from, to]).collect();
        let is_of_node = ends.len() > 2;
        let own = links
            .iter()
            .filter(|link| pairs.contains(&(link.from, link.to)));
        Fault {
            subject: match is_of_node {
                true => format!("node {id}"),
                false => node_list(&Vec::from_iter(ends)),
            },
            is_of_node,
            links: own.copied().collect(),
        }
    });
    faults.collect()
}

impl Fault {
    fn severity(&self, is_warning: impl Fn(&Link) -> bool) -> Severity {
        match self.links.iter().any(is_warning) {
            true => Severity::Warning,
            false => Severity::Notice,
        }
    }

    fn evidence(&self, describe: impl Fn(&Link) -> String) -> Vec<String> {
        let line =
            |link: &Link| format!("node {} to node {}: {}", link.from, link.to, describe(link));
        self.links.iter().take(8).map(line).collect()
    }
}

fn unstable(fault: &Fault) -> Finding {
    Finding {
        code: "unstable_link",
        severity: fault.severity(|link| link.recent_timeouts >= TIMEOUTS_WARNING),
        subject: fault.subject.clone(),
        cause: "connections between nodes went silent in the last five minutes: a firewall drops them, the link \
                flaps, or a process pauses"
            .to_owned(),
        evidence: fault.evidence(|link| format!("{} timed out", link.recent_timeouts)),
        action: "the nodes reconnect by themselves; if it recurs, check connection tracking, NAT timeouts and the MTU \
                 between them, and the machines for pauses"
            .to_owned(),
    }
}

fn slow(fault: &Fault) -> Finding {
    let (code, cause, action) = match fault.is_of_node {
        true => (
            "slow_node",
            "its process runs, but its round trips to several nodes are long",
            SLOW_NODE_ACTION,
        ),
        false => (
            "slow_link",
            "round trips between these nodes are long, and writes that cross the link wait for them",
            "unless the distance explains it, check the path for congestion and packet loss, for example with `mtr`",
        ),
    };
    Finding {
        code,
        severity: fault.severity(|link| link.round_trip_us >= Some(SLOW_WARNING_US)),
        subject: fault.subject.clone(),
        cause: cause.to_owned(),
        evidence: fault.evidence(|link| format!("{} ms", link.round_trip_us.unwrap_or(0) / 1_000)),
        action: action.to_owned(),
    }
}

fn partitioned(observed: &Observations, id: u64, broken: &Pairs, connected: &[u64]) -> Finding {
    let cannot_reach: Vec<u64> = broken
        .iter()
        .filter_map(|&(from, to)| (from == id).then_some(to))
        .collect();
    let unreached_by: Vec<u64> = broken
        .iter()
        .filter_map(|&(from, to)| (to == id).then_some(from))
        .collect();
    let mut evidence = vec![format!("node {id} runs and reports its status")];
    if !cannot_reach.is_empty() {
        evidence.push(format!("it cannot reach {}", node_list(&cannot_reach)));
    }
    if !unreached_by.is_empty() {
        evidence.push(format!("{} cannot reach it", node_list(&unreached_by)));
    }
    if !connected.is_empty() {
        evidence.push(format!("it is still connected to {}", node_list(connected)));
    }
    let direction = match (cannot_reach.is_empty(), unreached_by.is_empty()) {
        (false, false) => "in both directions",
        (false, true) => "from it to them only",
        _ => "from them to it only",
    };
    let extent = if connected.is_empty() { "all" } else { "some" };
    Finding {
        code: "partitioned_node",
        severity: severity_of_loss(observed),
        subject: format!("node {id}"),
        cause: format!(
            "a network partition separates it from {extent} other nodes, {direction}; its process runs"
        ),
        evidence,
        action: format!(
            "check the network and the firewall between the nodes' --raft-listen ports, and that \
             --members names node {id} by the right address on every node; stop no other node meanwhile"
        ),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node};
    use super::*;

    /// A grid whose links between these pairs have this round trip and these timeouts.
    fn with_links(pairs: &[(u64, u64)], round_trip_ms: u64, timeouts: u32) -> Observations {
        let mut observed = healthy();
        for from in 1..=3 {
            let links = (1..=3).filter(|to| *to != from).map(|to| {
                let is_faulty = pairs.contains(&(from, to)) || pairs.contains(&(to, from));
                let (ms, timeouts) = if is_faulty { (round_trip_ms, timeouts) } else { (1, 0) };
                json!({"node_id": to, "is_working": true, "round_trip_us": ms * 1_000, "recent_timeouts": timeouts})
            });
            node(&mut observed, from)
                .attached
                .insert("links".to_owned(), links.collect());
        }
        observed
    }

    #[test]
    fn a_slow_node_a_slow_link_and_a_distant_grid_are_distinguished() {
        assert_eq!(examine(&with_links(&[], 0, 0)), []);
        let finding = by_code(&with_links(&[(1, 2), (2, 3)], 500, 0), "slow_node");
        assert_eq!(finding.subject, "node 2");
        assert_eq!(finding.severity, Severity::Warning);
        let finding = by_code(&with_links(&[(1, 3)], 500, 0), "slow_link");
        assert_eq!(finding.subject, "node 1, node 3");
        let finding = by_code(&with_links(&[(1, 2), (1, 3), (2, 3)], 250, 0), "slow_link");
        assert_eq!(finding.subject, "the grid");
        assert_eq!(finding.severity, Severity::Notice);
    }

    #[test]
    fn a_node_without_a_status_is_not_dead_while_its_links_work() {
        let mut observed = with_links(&[], 0, 0);
        let late = observed.nodes.get_mut(&3).expect("three");
        (late.status, late.gateway) = (None, GatewayAnswer::Unknown);
        assert_eq!(by_code(&observed, "slow_node").subject, "node 3");
    }

    #[test]
    fn silent_connections_are_a_warning_when_they_recur() {
        let severity = |timeouts| {
            by_code(&with_links(&[(1, 3), (2, 3)], 1, timeouts), "unstable_link").severity
        };
        assert_eq!(severity(1), Severity::Notice);
        assert_eq!(severity(TIMEOUTS_WARNING), Severity::Warning);
    }

    #[test]
    fn a_partitioned_node_is_distinguished_from_a_dead_one() {
        let mut observed = healthy();
        node(&mut observed, 3).unreachable = vec![1, 2];
        for id in [1, 2] {
            node(&mut observed, id).unreachable = vec![3];
        }
        let finding = by_code(&observed, "partitioned_node");
        assert_eq!(finding.subject, "node 3");
        assert!(finding.cause.contains("both"));
        assert!(
            examine(&observed)
                .iter()
                .all(|finding| finding.code != "dead_node")
        );

        let mut observed = healthy();
        node(&mut observed, 1).unreachable = vec![2];
        node(&mut observed, 3).unreachable = vec![2];
        let finding = by_code(&observed, "partitioned_node");
        assert_eq!(finding.subject, "node 2");
        assert!(finding.cause.contains("from them to it only"));
    }
}
