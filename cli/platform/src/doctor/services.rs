//! Findings about outages of payment providers, mail servers and webhook receivers.

use std::collections::BTreeMap;

use outbox::Outage;

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::cluster;

/// A shorter outage is not reported, since it may be an ordinary restart.
const OUTAGE_S_MIN: u64 = 60;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let mut outages: BTreeMap<(String, String), Vec<(u64, Outage)>> = BTreeMap::new();
    for (id, status) in observed.statuses() {
        for service in cluster::outside(status) {
            let lasting = service.outage.filter(|one| one.lasts_s >= OUTAGE_S_MIN);
            if let Some(outage) = lasting {
                let place = (service.name, service.host);
                outages.entry(place).or_default().push((id, outage));
            }
        }
    }
    let found = outages.into_iter();
    findings.extend(found.filter_map(|((name, host), seen)| finding(&name, host, &seen)));
}

fn finding(name: &str, host: String, seen: &[(u64, Outage)]) -> Option<Finding> {
    let (_, longest) = seen.iter().max_by_key(|(_, outage)| outage.lasts_s)?;
    let minutes = longest.lasts_s / 60;
    let mut nodes: Vec<u64> = seen.iter().map(|(id, _)| *id).collect();
    // A node may report several webhook receivers on one host.
    nodes.dedup();
    let (code, what, action) = match name {
        "mail" => (
            "mail_server_away",
            "emails are not sent",
            "check that the mail server runs, that the nodes reach it (firewall), and that it accepts \
             the login in [mail]; delivery then resumes automatically. An email fails permanently after \
             an hour: `grid outbox retry --all` sends it again",
        ),
        "signal" => (
            "receiver_away",
            "webhooks to it are not accepted",
            "if the cause names a setting, correct it in [signals] on all nodes; otherwise ask the \
             receiver's operator to check that it responds as docs/guides/webhooks.md describes. \
             Delivery then resumes automatically; a webhook is dropped after three days. `grid outbox \
             list` shows the pending jobs, and `drop` discards one now",
        ),
        _ => (
            "provider_away",
            "payments or refunds are stalled",
            "check the provider's status page, that the nodes reach it (firewall), and that its key in \
             [payments] is still valid; the jobs then resume automatically. `grid outbox list` shows the \
             pending jobs",
        ),
    };
    Some(Finding {
        code,
        severity: Severity::Warning,
        subject: host,
        cause: format!("{what}, for {minutes} min: {}", longest.error),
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
        attach(&mut observed, 1, "mail", Some(60));
        attach(&mut observed, 2, "mail", Some(200));
        attach(&mut observed, 3, "stripe", Some(59));
        let mail = by_code(&observed, "mail_server_away");
        assert_eq!(mail.subject, "mail.example");
        assert_eq!(mail.cause, "emails are not sent, for 3 min: seen by 2");
        assert_eq!(
            mail.evidence,
            ["6 requests have failed, from node 1, node 2"]
        );
        attach(&mut observed, 3, "stripe", Some(60));
        let provider = by_code(&observed, "provider_away");
        assert_eq!(provider.subject, "stripe.example");
        attach(&mut observed, 3, "signal", Some(60));
        let receiver = by_code(&observed, "receiver_away");
        assert_eq!(receiver.subject, "signal.example");
        for id in 1..=3 {
            attach(&mut observed, id, "mail", None);
        }
        assert_eq!(examine(&observed), []);
    }
}
