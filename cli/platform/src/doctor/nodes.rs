//! Findings about nodes: dead, unresponsive or rejected by peers, and version or clock skew.

use std::collections::BTreeMap;

use grid::ClockJump;

use super::finding::{Finding, Severity};
use super::observations::{GatewayAnswer, NodeObservation, Observations, node_list};
use crate::status::cluster::feature_levels;
use crate::status::keys::KeyStatus;

/// A larger clock skew is a warning, because the grid then has fewer clocks to outvote another wrong one.
const SKEW_WARNING_MS: i64 = 500;
const SKEW_CRITICAL_MS: i64 = 5_000;
/// A slower response is too imprecise for measuring clock skew.
const ROUND_TRIP_MAX_MS: u64 = 400;
/// A node leads too many partitions if it exceeds its fair share by more than this percentage, and by at least two.
const LEADERS_ABOVE_FAIR_PERCENT: usize = 100;

pub(super) const SLOW_NODE_ACTION: &str = "check its processor, swapping and network interface; if it is just far away, \
                                           keep leaders off it (docs/operating/scaling.md)";

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    for (&id, node) in &observed.nodes {
        findings.extend(unreachable_node(observed, id, node));
    }
    findings.extend(refused(observed));
    findings.extend(clocks(observed));
    findings.extend(clock_jump(observed));
    findings.extend(database_clock(observed));
    findings.extend(keys(observed));
    findings.extend(versions(observed));
    findings.extend(unfinished_upgrade(observed));
    findings.extend(leaders(observed));
}

/// All findings, if no node that answers is a member of a grid yet. The other checks would report a lost quorum.
pub(super) fn before_founding(observed: &Observations) -> Option<Vec<Finding>> {
    // Older builds report no placement either, but have replicas or a feature level.
    let is_blank = |status: &grid::NodeStatus| {
        status.replicas.is_empty()
            && status.rules_followed == grid_core::entry::LEVEL_FIRST
            && status.rules_known > status.rules_followed
    };
    let waiting: Vec<u64> = observed.statuses().map(|(id, _)| id).collect();
    if waiting.is_empty()
        || observed.placement().is_some()
        || !observed.statuses().all(|(_, status)| is_blank(status))
    {
        return None;
    }
    let unreached = observed
        .statuses()
        .filter(|(_, status)| !status.unreachable.is_empty());
    let evidence = unreached
        .map(|(id, status)| format!("node {id} cannot reach {}", node_list(&status.unreachable)));
    let founding = Finding {
        code: "not_founded",
        severity: Severity::Critical,
        subject: node_list(&waiting),
        cause: "a node with an empty directory waits until it can found a grid with all of --members, or join one".to_owned(),
        evidence: evidence.collect(),
        action: "start the other nodes, and let them reach each other's --raft-listen. If the grid has run before, check \
                 that --node-dir is the same as then (docs/operating/machines.md)"
            .to_owned(),
    };
    Some([vec![founding], refused(observed)].concat())
}

/// Critical if any partition has no leader, and otherwise a warning.
pub(super) fn severity_of_loss(observed: &Observations) -> Severity {
    let mut partitions = observed.health.partitions.iter();
    Severity::critical_if(partitions.any(|partition| partition.leader.is_none()))
}

fn unreachable_node(observed: &Observations, id: u64, node: &NodeObservation) -> Option<Finding> {
    let unreached_by = observed.cut_off_from(id);
    let mut evidence = Vec::new();
    if !unreached_by.is_empty() {
        evidence.push(format!("{} cannot reach it", node_list(&unreached_by)));
    }
    let place = match &node.gateway_url {
        Some(url) => format!(" at {url}"),
        None => String::new(),
    };
    let links = observed.links().into_iter();
    let working = links.filter(|link| link.to == id && link.is_working);
    let reached_by: Vec<u64> = working.map(|link| link.from).collect();
    match &node.gateway {
        GatewayAnswer::Answered => None,
        GatewayAnswer::Unknown if node.status.is_none() && !reached_by.is_empty() => {
            evidence.push(format!("it still answers {}", node_list(&reached_by)));
            Some(Finding {
                code: "slow_node",
                severity: severity_of_loss(observed),
                subject: format!("node {id}"),
                cause: "its process runs, but did not report its status in time".to_owned(),
                evidence,
                action: SLOW_NODE_ACTION.to_owned(),
            })
        }
        GatewayAnswer::Refused(error) => {
            evidence.insert(0, format!("its gateway{place}: {error}"));
            // The node's peers reach it, so only its gateway is affected.
            if node.status.is_some() {
                return Some(Finding {
                    code: "gateway_unreachable",
                    severity: Severity::Warning,
                    subject: format!("node {id}"),
                    cause: "the node runs, but its gateway cannot be reached from here".to_owned(),
                    evidence,
                    action: "check the address and the firewall; name the gateways with --url"
                        .to_owned(),
                });
            }
            Some(dead(observed, id, "its process does not run", evidence))
        }
        GatewayAnswer::Silent(error) => {
            evidence.insert(0, format!("its gateway{place}: {error}"));
            Some(Finding {
                code: "silent_node",
                severity: severity_of_loss(observed),
                subject: format!("node {id}"),
                cause: "its process accepts connections but does not answer: it is stopped \
                        (SIGSTOP, a debugger), starved, or hangs"
                    .to_owned(),
                evidence,
                action: format!(
                    "inspect the process with `ps`; continue it with `kill -CONT`, or kill it so that it is restarted ({})",
                    match node.is_supervised {
                        true => format!("its PID is in node-{id}/node.pid"),
                        false => "under systemd: `systemctl restart spacegrid-node`".to_owned(),
                    }
                ),
            })
        }
        GatewayAnswer::Unknown if node.status.is_none() => {
            let cause = "the node does not answer: its process has stopped or hangs, or the network to it is down";
            let mut finding = dead(observed, id, cause, evidence);
            finding.action.insert_str(0, "to tell which, run `grid doctor` with every node's gateway in --url. If the process has ended, ");
            Some(finding)
        }
        GatewayAnswer::Unknown => None,
    }
}

fn dead(observed: &Observations, id: u64, cause: &str, mut evidence: Vec<String>) -> Finding {
    let node = observed.nodes.get(&id);
    let start_failure = node.and_then(|node| node.start_failure.as_ref());
    let again = match node.map(|node| (node.joined_here, node.is_supervised)) {
        Some((true, _)) => {
            format!("`grid node join --node-id {id}`, or `grid up` at its next start")
        }
        Some((_, true)) => "`grid up` does so automatically".to_owned(),
        _ => format!(
            "on its machine, run `systemctl start spacegrid-node`, or its `grid node --node-id {id} …`"
        ),
    };
    if let Some(reason) = start_failure {
        evidence.push(format!("its start failed: {reason}"));
    }
    Finding {
        code: "dead_node",
        severity: severity_of_loss(observed),
        subject: format!("node {id}"),
        cause: cause.to_owned(),
        evidence,
        action: format!(
            "start it again: {again}; the end of {} says why it stopped. If it is gone for good: {}",
            observed.log_of(id),
            replacement(observed, id)
        ),
    }
}

/// Advice for replacing a node, with a command that the grid would accept in its current state.
fn replacement(observed: &Observations, id: u64) -> String {
    if observed.has_lost_partition() {
        return "see the finding no_quorum, since a node cannot be removed without a quorum"
            .to_owned();
    }
    if observed.has_lost_map() {
        return "see the finding map_without_quorum".to_owned();
    }
    let remove = format!("`grid node remove {id} --drain`");
    let is_short = observed.placement().is_some_and(|placement| {
        let others = placement.zones.keys().filter(|node| **node != id);
        others.count() < placement.replicas as usize
    });
    match is_short {
        true => format!("add a node to take its replicas, then {remove}"),
        false => remove,
    }
}

fn refused(observed: &Observations) -> Vec<Finding> {
    observed
        .statuses()
        .filter(|(_, status)| !status.refusals.is_empty())
        .map(|(id, status)| Finding {
            code: "refused_peer",
            severity: Severity::Critical,
            subject: format!("node {id}"),
            cause: "it and another node refuse each other: they differ in grid, version, cluster \
                    settings or certificate"
                .to_owned(),
            evidence: status.refusals.clone(),
            action:
                "give both nodes the same [cluster] settings, grid id and version, and restart the \
                     misconfigured node"
                    .to_owned(),
        })
        .collect()
}

fn clocks(observed: &Observations) -> Option<Finding> {
    let known: Vec<(u64, i64)> = observed
        .nodes
        .iter()
        .filter_map(|(id, node)| {
            let (ahead, round_trip) = node.clock_ahead_ms?;
            (round_trip <= ROUND_TRIP_MAX_MS).then_some((*id, ahead))
        })
        .collect();
    let (slow, slowest) = *known.iter().min_by_key(|(_, ahead)| *ahead)?;
    let (fast, fastest) = *known.iter().max_by_key(|(_, ahead)| *ahead)?;
    let apart = fastest.saturating_sub(slowest);
    if apart < SKEW_WARNING_MS {
        return None;
    }
    Some(Finding {
        code: "clock_skew",
        severity: Severity::critical_if(apart >= SKEW_CRITICAL_MS),
        subject: format!("node {fast} and node {slow}"),
        cause: format!(
            "their clocks are {apart} ms apart{}. The grid follows the median, but each machine checks certificates by its own clock",
            wrong_clocks(observed)
        ),
        evidence: known
            .iter()
            .map(|(id, ahead)| format!("node {id}: {ahead:+} ms against this machine"))
            .collect(),
        action: "run a time service (chrony, systemd-timesyncd) on every node: `timedatectl`"
            .to_owned(),
    })
}

/// Continues a sentence with the nodes whose clocks the grid has outvoted.
fn wrong_clocks(observed: &Observations) -> String {
    let wrong = observed.statuses().filter(|(_, status)| {
        let agreed_ms = status.grid_time_ms();
        agreed_ms > 0 && status.clock_ms.abs_diff(agreed_ms) >= SKEW_WARNING_MS.unsigned_abs()
    });
    match wrong.map(|(id, _)| id).collect::<Vec<_>>().as_slice() {
        [] => String::new(),
        nodes => format!(", and that of {} is wrong", node_list(nodes)),
    }
}

/// Nodes at different steps of a rotation. They work together, but the rotation is unfinished.
fn keys(observed: &Observations) -> Option<Finding> {
    let mut files: BTreeMap<String, BTreeMap<Vec<String>, Vec<u64>>> = BTreeMap::new();
    for (id, status) in observed.statuses() {
        for (file, keys) in KeyStatus::of(status).0 {
            files
                .entry(file)
                .or_default()
                .entry(keys)
                .or_default()
                .push(id);
        }
    }
    files.retain(|_, copies| copies.len() > 1);
    let evidence = files.iter().map(|(file, copies)| {
        let groups: Vec<String> = copies.values().map(|nodes| node_list(nodes)).collect();
        format!("{file}: {}", groups.join(" against "))
    });
    (!files.is_empty()).then(|| Finding {
        code: "keys_differ",
        severity: Severity::Warning,
        subject: "the grid".to_owned(),
        cause: "its nodes are at different steps of a key rotation".to_owned(),
        evidence: evidence.collect(),
        action: "copy the newest key files to the other machines, and restart those nodes one by one, before the next step \
                 (docs/operating/secrets.md)"
            .to_owned(),
    })
}

/// Reports skew between the database server's clock and the grid's time.
fn database_clock(observed: &Observations) -> Option<Finding> {
    let apart = |(id, ahead_ms): &(u64, i64)| (ahead_ms.unsigned_abs(), *id);
    let (id, ahead_ms) = observed
        .statuses()
        .filter_map(|(id, status)| Some((id, status.database_clock_ahead_ms?)))
        .max_by_key(apart)?;
    // A clock jump has its own finding.
    let is_reported = observed
        .statuses()
        .any(|(_, status)| status.clock_jump.is_some());
    (ahead_ms.saturating_abs() >= SKEW_CRITICAL_MS && !is_reported).then(|| Finding {
        code: "clock_skew",
        severity: Severity::Warning,
        subject: format!("node {id} and the database"),
        cause: "the clock of the database's machine differs from the grid's time".to_owned(),
        evidence: vec![format!("the database: {ahead_ms:+} ms against node {id}")],
        action: "see which of them is wrong, and run a time service there: `timedatectl`"
            .to_owned(),
    })
}

/// Reports clock jumps that the grid does not trust. Nodes on one machine share a clock, so all jumps form one finding.
fn clock_jump(observed: &Observations) -> Option<Finding> {
    let jumps: Vec<(u64, ClockJump)> = observed
        .statuses()
        .filter_map(|(id, status)| Some((id, status.clock_jump?)))
        .collect();
    let (_, worst) = jumps
        .iter()
        .max_by_key(|(_, jump)| (jump.waits, jump.off_ms()))?;
    let nodes: Vec<u64> = jumps.iter().map(|(id, _)| *id).collect();
    Some(Finding {
        code: "clock_jumped",
        severity: Severity::Critical,
        subject: node_list(&nodes),
        cause: worst.cause(),
        evidence: Vec::new(),
        action: ClockJump::REMEDY.to_owned(),
    })
}

fn versions(observed: &Observations) -> Option<Finding> {
    let mut versions: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    for (id, status) in observed.statuses() {
        versions.entry(&status.version).or_default().push(id);
    }
    (versions.len() > 1).then(|| Finding {
        code: "version_mix",
        severity: Severity::Notice,
        subject: "the grid".to_owned(),
        cause: "its nodes run different versions; the new feature level stays inactive until all nodes support it"
            .to_owned(),
        evidence: versions
            .iter()
            .map(|(version, nodes)| format!("{version}: {}", node_list(nodes)))
            .collect(),
        action: "finish the upgrade, one node after the other".to_owned(),
    })
}

/// Reports an upgrade that can be finished: every node supports a higher feature level than the grid uses.
fn unfinished_upgrade(observed: &Observations) -> Option<Finding> {
    let all_answer = observed.statuses().count() == observed.nodes.len();
    let (followed, known) = feature_levels(observed.statuses().map(|(_, status)| status))?;
    (all_answer && known > followed).then(|| Finding {
        code: "upgrade_unfinished",
        severity: Severity::Notice,
        subject: "the grid".to_owned(),
        cause: format!(
            "every node supports feature level {known}, but the grid is still at level {followed}"
        ),
        evidence: Vec::new(),
        action: "once you no longer need to downgrade, run `grid upgrade finish`".to_owned(),
    })
}

fn leaders(observed: &Observations) -> Option<Finding> {
    let nodes = &observed.health.nodes;
    if observed.statuses().count() < observed.nodes.len() || nodes.is_empty() {
        // While a node is down, the others have to lead more than their share.
        return None;
    }
    if observed
        .placement()
        .is_some_and(|placement| placement.has_uneven_leaders)
    {
        return None;
    }
    let fair = observed.health.partitions.len().div_ceil(nodes.len());
    let most = nodes.iter().max_by_key(|node| node.leads)?;
    let limit = (fair + fair * LEADERS_ABOVE_FAIR_PERCENT / 100).max(fair + 1);
    (most.leads > limit).then(|| Finding {
        code: "leaders_piled_up",
        severity: Severity::Warning,
        subject: format!("node {}", most.node_id),
        cause: format!(
            "it leads {} partitions where {fair} would be its share, and does most of the work",
            most.leads
        ),
        evidence: nodes
            .iter()
            .map(|node| format!("node {} leads {}", node.node_id, node.leads))
            .collect(),
        action: "leaders are rebalanced automatically once the grid is stable, unless node.balance_leaders is off; \
                 `grid leaders` shows them"
            .to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, lead, node, reassess};
    use grid::health::HealthState;

    use super::*;

    #[test]
    fn a_dead_node_is_named() {
        let mut observed = healthy();
        let dead = observed.nodes.get_mut(&3).expect("three");
        dead.gateway = GatewayAnswer::Refused("Connection refused".to_owned());
        dead.status = None;
        dead.start_failure = Some("its log is damaged".to_owned());
        for id in [1, 2] {
            node(&mut observed, id).unreachable = vec![3];
        }
        lead(&mut observed, 1, 2);
        reassess(&mut observed);
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "causes, not symptoms: {findings:#?}");
        assert_eq!(
            (findings[0].code, findings[0].subject.as_str()),
            ("dead_node", "node 3")
        );
        assert_eq!(findings[0].severity, Severity::Warning);
        assert!(findings[0].evidence[1].contains("node 1, node 2"));
        assert!(findings[0].evidence[2].contains("its log is damaged"));
    }

    #[test]
    fn a_stopped_process_is_reported_as_silent() {
        let mut observed = healthy();
        let silent = observed.nodes.get_mut(&2).expect("three");
        silent.gateway = GatewayAnswer::Silent("no answer within 4 s".to_owned());
        silent.status = None;
        reassess(&mut observed);
        assert_eq!(by_code(&observed, "silent_node").subject, "node 2");
    }

    #[test]
    fn clock_skew_is_reported_unless_the_probe_was_slow() {
        let mut observed = healthy();
        observed.nodes.get_mut(&2).expect("three").clock_ahead_ms = Some((-800, 3));
        let finding = by_code(&observed, "clock_skew");
        assert_eq!(finding.severity, Severity::Warning);
        observed.nodes.get_mut(&2).expect("three").clock_ahead_ms = Some((-80_000, 3));
        assert_eq!(
            by_code(&observed, "clock_skew").severity,
            Severity::Critical
        );
        observed.nodes.get_mut(&2).expect("three").clock_ahead_ms = Some((-800, 3_000));
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn database_clock_skew_is_reported() {
        let mut observed = healthy();
        node(&mut observed, 2).database_clock_ahead_ms = Some(-700);
        assert_eq!(examine(&observed), []);
        node(&mut observed, 2).database_clock_ahead_ms = Some(-90_000);
        let finding = by_code(&observed, "clock_skew");
        assert_eq!(finding.subject, "node 2 and the database");
    }

    #[test]
    fn a_clock_jump_is_one_finding_with_a_remedy() {
        let mut observed = healthy();
        let day_ms = 86_400_000;
        for id in [1, 2, 3] {
            node(&mut observed, id).clock_jump = Some(ClockJump {
                clock_ms: 1_767_225_600_000 + 30 * day_ms,
                grid_ms: 1_767_225_600_000,
                waits: true,
            });
        }
        reassess(&mut observed);
        assert_eq!(observed.health.state, HealthState::ReadOnly);
        let findings = examine(&observed);
        assert_eq!(findings.len(), 1, "causes, not symptoms: {findings:#?}");
        let finding = by_code(&observed, "clock_jumped");
        assert_eq!(finding.subject, "node 1, node 2, node 3");
        let expected = ["2026-01-31 00:00:00 UTC", "30 days after"];
        assert!(expected.iter().all(|part| finding.cause.contains(part)));
        assert!(finding.action.contains("`grid clock confirm`"));
    }

    #[test]
    fn two_versions_are_a_notice() {
        let mut observed = healthy();
        node(&mut observed, 1).version = "9.9.9".to_owned();
        assert_eq!(by_code(&observed, "version_mix").severity, Severity::Notice);
    }

    #[test]
    fn an_upgrade_that_can_be_finished_is_a_notice() {
        let mut observed = healthy();
        for id in [1, 2] {
            node(&mut observed, id).rules_known = 2;
        }
        assert_eq!(examine(&observed), []);
        node(&mut observed, 3).rules_known = 2;
        let finding = by_code(&observed, "upgrade_unfinished");
        assert_eq!(finding.severity, Severity::Notice);
        for id in [1, 2, 3] {
            node(&mut observed, id).rules_followed = 2;
        }
        assert_eq!(examine(&observed), []);
    }

    #[test]
    fn rejected_handshakes_are_reported_with_their_reason() {
        let mut observed = healthy();
        node(&mut observed, 1).refusals = vec!["node 2: the settings differ".to_owned()];
        let finding = by_code(&observed, "refused_peer");
        assert_eq!(finding.evidence, ["node 2: the settings differ"]);
    }

    #[test]
    fn unbalanced_leaders_are_reported_unless_a_node_is_down() {
        let mut observed = healthy();
        for health in &mut observed.health.nodes {
            health.leads = if health.node_id == 1 { 3 } else { 0 };
        }
        assert_eq!(by_code(&observed, "leaders_piled_up").subject, "node 1");
        observed.nodes.get_mut(&3).expect("three").status = None;
        assert!(leaders(&observed).is_none());
    }
}
