//! Decides the StatefulSet's size, and which pods to replace. Pure: the caller supplies the objects and the time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use cli_shared::failure::NODE_REMOVED;
use grid::NodeId;
use serde_json::Value;

use crate::commands::scale::EXIT_WAIT;

/// A pod that has not joined is reported after the join timeout divided by this. Until then its machine may be provisioned.
const REPORT_DIVISOR: u32 = 5;
/// The pause after a rollback is the join timeout divided by this.
const RETRY_DIVISOR: u32 = 2;

/// The pod of a node that is not a member.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Pod {
    /// The node has exited because it was removed, and does so again until the pod is replaced.
    Removed {
        uid: String,
    },
    Running,
    /// With the reason, as the rest of a sentence about the pod.
    NotRunning(String),
}

impl Pod {
    pub(super) fn of(object: Option<&Value>) -> Self {
        let Some(pod) = object else {
            return Self::NotRunning(
                "was not created (see `kubectl describe statefulset`)".to_owned(),
            );
        };
        let list = |name: &'static str| pod["status"][name].as_array().into_iter().flatten();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let was_removed = |state: &Value| state["terminated"]["exitCode"] == NODE_REMOVED;
        let unscheduled = list("conditions").find(|condition| {
            condition["type"] == "PodScheduled" && condition["status"] == "False"
        });
        let waiting = list("containerStatuses")
            .find_map(|container| container["state"]["waiting"]["reason"].as_str());
        if !pod["metadata"]["deletionTimestamp"].is_null() {
            Self::NotRunning("is terminating".to_owned())
        } else if list("containerStatuses").any(|container| {
            was_removed(&container["state"]) || was_removed(&container["lastState"])
        }) {
            Self::Removed {
                uid: text(&pod["metadata"]["uid"]),
            }
        } else if let Some(condition) = unscheduled {
            Self::NotRunning(format!(
                "cannot be scheduled ({})",
                text(&condition["message"])
            ))
        } else if let Some(reason) = waiting {
            Self::NotRunning(format!("does not start ({reason})"))
        } else if pod["status"]["phase"] == "Running" {
            Self::Running
        } else {
            Self::NotRunning("is pending".to_owned())
        }
    }
}

/// The inputs of one decision.
pub(super) struct Observation {
    pub(super) size: u64,
    /// Whether an operator or another tool has set that size.
    pub(super) is_sized_by_others: bool,
    pub(super) members: BTreeSet<NodeId>,
    /// The nodes that must run; `None` while the autoscaler is off.
    pub(super) wanted: Option<BTreeSet<NodeId>>,
    /// Every pod up to `size` whose node is not a member.
    pub(super) pods: BTreeMap<NodeId, Pod>,
}

impl Observation {
    fn highest_member(&self) -> NodeId {
        self.members.last().copied().unwrap_or(self.size)
    }

    fn is_removed(&self, node: NodeId) -> bool {
        matches!(self.pods.get(&node), Some(Pod::Removed { .. }))
    }
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) size: u64,
    /// Whether the size withdraws pods that have not joined in time.
    pub(super) is_rollback: bool,
    /// The pods to delete, with their UIDs. In a new pod, a removed node joins again.
    pub(super) replacements: Vec<(NodeId, String)>,
    /// For the doctor.
    pub(super) problem: Option<String>,
}

/// Holds only timers, which a restarted driver begins again.
#[derive(Debug, Default)]
pub(super) struct Planner {
    join_timeout: Duration,
    /// The lowest node that has a pod and should join, and since when.
    joining: Option<(NodeId, Instant)>,
    /// The time and the cause of the last rollback.
    rollback: Option<(Instant, String)>,
    /// When each node was last seen as a member, for up to [`EXIT_WAIT`].
    member_at: BTreeMap<NodeId, Instant>,
}

impl Planner {
    pub(super) fn new(join_timeout: Duration) -> Self {
        Self {
            join_timeout,
            ..Self::default()
        }
    }

    pub(super) fn plan(&mut self, observed: &Observation, now: Instant) -> Plan {
        let mut plan = match &observed.wanted {
            Some(wanted) => self.follow(wanted, observed, now),
            None => {
                (self.joining, self.rollback) = (None, None);
                settle(observed)
            }
        };
        self.member_at.retain(|_, at| now - *at < EXIT_WAIT);
        self.member_at
            .extend(observed.members.iter().map(|node| (*node, now)));
        for (node, pod) in &observed.pods {
            if *pod == Pod::Running && self.member_at.contains_key(node) {
                plan.size = plan.size.max(*node);
            }
        }
        plan
    }

    /// Records that the StatefulSet has taken the plan's size.
    pub(super) fn resized(&mut self, plan: &Plan, now: Instant) {
        if plan.is_rollback {
            self.rollback = plan.problem.clone().map(|problem| (now, problem));
            self.joining = None;
        }
    }

    fn follow(&mut self, wanted: &BTreeSet<NodeId>, observed: &Observation, now: Instant) -> Plan {
        let highest_member = observed.highest_member();
        let mut plan = Plan {
            size: wanted.last().copied().unwrap_or(highest_member),
            ..Plan::default()
        };
        let pause = self.join_timeout / RETRY_DIVISOR;
        self.rollback
            .take_if(|(at, _)| now - *at >= pause || plan.size <= highest_member);
        if let Some((_, problem)) = &self.rollback {
            // The size is lowered only once, or two drivers would create and delete the pod in turns.
            plan.size = plan.size.min(observed.size).max(highest_member);
            plan.problem = Some(format!(
                "{problem}; the growth was rolled back, and is tried again after {} s",
                pause.as_secs()
            ));
        }
        let joining = observed.pods.range(..=plan.size).next();
        let before = self.joining.take();
        if let Some((&node, pod)) = joining {
            let since = before
                .filter(|(known, _)| *known == node)
                .map_or(now, |(_, since)| since);
            self.joining = Some((node, since));
            if now - since >= self.join_timeout / REPORT_DIVISOR {
                let state = match pod {
                    Pod::NotRunning(reason) => reason.as_str(),
                    Pod::Running | Pod::Removed { .. } => "has not joined (see its log)",
                };
                plan.problem = Some(format!("the pod of node {node} {state}"));
            }
            // A pod that is not ready uses up the disruption budget, so that no machine can be drained.
            if now - since >= self.join_timeout && node > highest_member {
                (plan.size, plan.is_rollback) = (highest_member, true);
            }
        }
        // A StatefulSet has no gaps, so a removed node below a member returns even if the target has no room for it. The grid
        // then drains its highest node instead.
        for (node, pod) in observed.pods.range(..=plan.size) {
            if let Pod::Removed { uid } = pod {
                plan.replacements.push((*node, uid.clone()));
            }
        }
        plan
    }
}

/// Ends a resize that `grid scale off` has interrupted. A size that an operator has set loses only the pods of removed nodes.
fn settle(observed: &Observation) -> Plan {
    let mut size = match observed.is_sized_by_others {
        true => observed.size,
        false => observed.highest_member(),
    };
    while observed.is_removed(size) {
        size -= 1;
    }
    // Lowering the size makes it the driver's own, and the next round would withdraw the operator's other new pods.
    if size > observed.highest_member() {
        size = observed.size;
    }
    let stranded = observed
        .pods
        .keys()
        .find(|node| **node <= size && observed.is_removed(**node));
    let problem = stranded.map(|node| {
        format!("node {node} was removed, and its pod keeps crashing; delete the pod so that it joins again, and remove only the highest node")
    });
    Plan {
        size,
        problem,
        ..Plan::default()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(600);

    fn pod(status: &Value) -> Pod {
        Pod::of(Some(&json!({"metadata": {"uid": "u"}, "status": status})))
    }

    fn removed() -> Pod {
        pod(&json!({"containerStatuses": [{"lastState": {"terminated": {"exitCode": 8}}}]}))
    }

    fn running() -> Pod {
        pod(&json!({"phase": "Running"}))
    }

    fn unschedulable() -> Pod {
        pod(
            &json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": "Insufficient cpu"}]}),
        )
    }

    /// Without `wanted` nodes, the autoscaler is off.
    fn set(size: u64, members: &[NodeId], wanted: &[NodeId], others: fn() -> Pod) -> Observation {
        Observation {
            size,
            is_sized_by_others: false,
            members: members.iter().copied().collect(),
            wanted: (!wanted.is_empty()).then(|| wanted.iter().copied().collect()),
            pods: (1..=size)
                .filter(|node| !members.contains(node))
                .map(|node| (node, others()))
                .collect(),
        }
    }

    fn first_plan(observed: &Observation) -> Plan {
        Planner::new(TIMEOUT).plan(observed, Instant::now())
    }

    #[test]
    fn after_scale_off_a_new_driver_ends_the_resize_and_respects_an_operators_size() {
        let sizes = |size, others: fn() -> Pod| {
            [false, true].map(|is_sized_by_others| {
                first_plan(&Observation {
                    is_sized_by_others,
                    ..set(size, &[1, 2, 3], &[], others)
                })
                .size
            })
        };
        assert_eq!(sizes(5, removed), [3, 3]);
        assert_eq!(sizes(5, unschedulable), [3, 5]);
        assert_eq!(
            sizes(2, running),
            [3, 2],
            "node 3 joined as its pod was withdrawn"
        );
    }

    #[test]
    fn a_pod_that_is_never_scheduled_is_reported_withdrawn_and_tried_again() {
        let (mut planner, start) = (Planner::new(TIMEOUT), Instant::now());
        let mut step = |at_s, size| {
            let now = start + Duration::from_secs(at_s);
            let plan = planner.plan(&set(size, &[1, 2, 3], &[1, 2, 3, 4], unschedulable), now);
            planner.resized(&plan, now);
            (
                plan.size,
                plan.problem
                    .is_some_and(|text| text.contains("Insufficient cpu")),
            )
        };
        assert_eq!(step(0, 4), (4, false));
        assert_eq!(step(120, 4), (4, true));
        assert_eq!(step(600, 4), (3, true));
        assert_eq!(step(601, 4), (4, true), "a second driver is not fought");
        assert_eq!(step(899, 3), (3, true));
        assert_eq!(step(900, 3), (4, false));
    }

    #[test]
    fn a_removed_node_below_a_member_returns_only_while_the_autoscaler_is_on() {
        let on = first_plan(&set(5, &[1, 3, 4], &[1, 3, 4], removed));
        assert_eq!((on.size, on.replacements), (4, vec![(2, "u".to_owned())]));
        let off = first_plan(&set(5, &[1, 3, 4], &[], removed));
        assert_eq!((off.size, off.replacements.len()), (4, 0));
        assert!(off.problem.unwrap().starts_with("node 2 was removed"));
    }

    #[test]
    fn a_removed_node_gets_time_to_exit_by_itself() {
        let (mut planner, now) = (Planner::new(TIMEOUT), Instant::now());
        planner.plan(&set(4, &[1, 2, 3, 4], &[], running), now);
        let mut size =
            |others: fn() -> Pod, at| planner.plan(&set(4, &[1, 2, 3], &[], others), at).size;
        assert_eq!(size(running, now), 4);
        assert_eq!(size(removed, now), 3);
        assert_eq!(size(running, now + EXIT_WAIT), 3);
    }
}
