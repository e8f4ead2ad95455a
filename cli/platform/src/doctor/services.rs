//! Findings about outages of outside services.

use std::collections::BTreeMap;

use grid::NodeStatus;
use outbox::Outage;
use outbox::outages::WEBHOOK_RECEIVER;

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::cluster;

/// A shorter outage is not reported, since it may be an ordinary restart.
const OUTAGE_S_MIN: u64 = 60;

/// The finding for an outage of one kind of service.
#[derive(Clone, Copy, Debug)]
pub struct OutageAdvice {
    pub code: &'static str,
    pub effect: &'static str,
    pub action: &'static str,
}

const RECEIVER: OutageAdvice = OutageAdvice {
    code: "receiver_away",
    effect: "webhooks to it are not accepted",
    action: "if the cause names a setting, correct it in [signals] on all nodes; otherwise ask the \
             receiver's operator to check that it responds as docs/guides/webhooks.md describes. \
             Delivery then resumes automatically; a webhook is dropped after three days. `grid outbox \
             list` shows the pending jobs, and `drop` discards one now",
};

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let statuses = Vec::from_iter(observed.statuses().map(|(_, status)| status));
    findings.extend(outages(&statuses, |name| {
        (name == WEBHOOK_RECEIVER).then_some(RECEIVER)
    }));
}

/// A finding for each lasting outage of a service for whose name there is advice.
pub fn outages(statuses: &[&NodeStatus], advice: fn(&str) -> Option<OutageAdvice>) -> Vec<Finding> {
    let mut outages: BTreeMap<(String, String), Vec<(u64, Outage)>> = BTreeMap::new();
    for status in statuses {
        for service in cluster::outside(status) {
            let lasting = service.outage.filter(|one| one.lasts_s >= OUTAGE_S_MIN);
            if let Some(outage) = lasting {
                let place = (service.name, service.host);
                outages
                    .entry(place)
                    .or_default()
                    .push((status.node_id, outage));
            }
        }
    }
    let found = outages.into_iter();
    found
        .filter_map(|((name, host), seen)| finding(advice(&name)?, host, &seen))
        .collect()
}

fn finding(
    OutageAdvice {
        code,
        effect,
        action,
    }: OutageAdvice,
    host: String,
    seen: &[(u64, Outage)],
) -> Option<Finding> {
    let (_, longest) = seen.iter().max_by_key(|(_, outage)| outage.lasts_s)?;
    let minutes = longest.lasts_s / 60;
    let mut nodes: Vec<u64> = seen.iter().map(|(id, _)| *id).collect();
    // A node may report several webhook receivers on one host.
    nodes.dedup();
    Some(Finding {
        code,
        severity: Severity::Warning,
        subject: host,
        cause: format!("{effect}, for {minutes} min: {}", longest.error),
        evidence: vec![format!(
            "{} requests have failed, from {}",
            seen.iter()
                .map(|(_, outage)| u64::from(outage.tries))
                .sum::<u64>(),
            node_list(&nodes)
        )],
        action: action.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use outbox::ExternalService;

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node};
    use super::*;
    use crate::status::cluster::ATTACHED_EXTERNAL_SERVICES;

    fn attach(observed: &mut Observations, id: u64, name: &str, lasts_s: Option<u64>) {
        let service = ExternalService {
            name: name.to_owned(),
            host: format!("{name}.example"),
            outage: lasts_s.map(|lasts_s| Outage {
                lasts_s,
                tries: 3,
                error: format!("seen by {id}"),
            }),
        };
        let attached = serde_json::to_value([service]).expect("plain");
        let status = node(observed, id);
        status
            .attached
            .insert(ATTACHED_EXTERNAL_SERVICES.to_owned(), attached);
    }

    #[test]
    fn a_service_that_is_down_for_a_minute_is_reported_with_its_cause() {
        let mut observed = healthy();
        for (id, lasts_s) in [(1, 60), (2, 200), (3, 59)] {
            attach(&mut observed, id, WEBHOOK_RECEIVER, Some(lasts_s));
        }
        let found = by_code(&observed, "receiver_away");
        assert_eq!(found.subject, "signal.example");
        assert_eq!(
            found.cause,
            "webhooks to it are not accepted, for 3 min: seen by 2"
        );
        assert_eq!(
            found.evidence,
            ["6 requests have failed, from node 1, node 2"]
        );
        attach(&mut observed, 1, "another", Some(60));
        attach(&mut observed, 2, WEBHOOK_RECEIVER, None);
        assert_eq!(examine(&observed), []);
    }
}
