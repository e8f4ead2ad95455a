//! Findings about outages of payment providers, mail servers and webhook receivers.

use std::collections::BTreeMap;

use outbox::Outage;

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::cluster;

/// A shorter outage is not reported, since it may be an ordinary restart.
const OUTAGE_S_MIN: u64 = 60;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let mut away: BTreeMap<(String, String), Vec<(u64, Outage)>> = BTreeMap::new();
    for (id, status) in observed.statuses() {
        for service in cluster::outside(status) {
            let lasting = service.trouble.filter(|one| one.lasts_s >= OUTAGE_S_MIN);
            if let Some(trouble) = lasting {
                let place = (service.name, service.host);
                away.entry(place).or_default().push((id, trouble));
            }
        }
    }
    let found = away.into_iter();
    findings.extend(found.filter_map(|((name, host), seen)| finding(&name, host, &seen)));
}

fn finding(name: &str, host: String, seen: &[(u64, Outage)]) -> Option<Finding> {
    let (_, longest) = seen.iter().max_by_key(|(_, trouble)| trouble.lasts_s)?;
    let minutes = longest.lasts_s / 60;
    let mut nodes: Vec<u64> = seen.iter().map(|(id, _)| *id).collect();
    // A node may report several webhook receivers on one host.
    nodes.dedup();
    let (code, what, action) = match name {
        "mail" => (
            "mail_server_away",
            "mails are not sent",
            "see that the mail server runs, that the nodes reach it (firewall), and that it takes the login in [mail]; mails go \
             out by themselves then. One that waits for over an hour is given up: `grid outbox retry --all` sends it again",
        ),
        "signal" => (
            "receiver_away",
            "signals to it are not taken",
            "if the cause names a setting, put that right in [signals] on all nodes; else have whoever runs the receiver see that \
             it answers as docs/guides/webhooks.md says. Signals go on by themselves then; one that nobody takes for three days is left \
             out. `grid outbox list` says what waits, and `drop` leaves one out now",
        ),
        _ => (
            "provider_away",
            "payments or refunds do not go on",
            "see the provider's status page, that the nodes reach it (firewall), and that its key in [payments] is still good; \
             they go on by themselves then. `grid outbox list` says what waits",
        ),
    };
    Some(Finding {
        code,
        severity: Severity::Warning,
        subject: host,
        cause: format!("{what}, for {minutes} min: {}", longest.error),
        evidence: vec![format!(
            "{} requests have failed, of {}",
            seen.iter()
                .map(|(_, trouble)| u64::from(trouble.tries))
                .sum::<u64>(),
            node_list(&nodes)
        )],
        action: action.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use outbox::OutsideService;

    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node};
    use super::*;
    use crate::status::cluster::ATTACHED_OUTSIDE;

    fn attach(observed: &mut Observations, id: u64, name: &str, lasts_s: Option<u64>) {
        let service = OutsideService {
            name: name.to_owned(),
            host: format!("{name}.example"),
            trouble: lasts_s.map(|lasts_s| Outage {
                lasts_s,
                tries: 3,
                error: format!("seen by {id}"),
            }),
        };
        let attached = serde_json::to_value([service]).expect("plain");
        let status = node(observed, id);
        status
            .attached
            .insert(ATTACHED_OUTSIDE.to_owned(), attached);
    }

    #[test]
    fn a_service_that_is_away_for_a_minute_is_named_with_its_cause() {
        let mut observed = healthy();
        attach(&mut observed, 1, "mail", Some(60));
        attach(&mut observed, 2, "mail", Some(200));
        attach(&mut observed, 3, "stripe", Some(59));
        let mail = by_code(&observed, "mail_server_away");
        assert_eq!(mail.subject, "mail.example");
        assert_eq!(mail.cause, "mails are not sent, for 3 min: seen by 2");
        assert_eq!(mail.evidence, ["6 requests have failed, of node 1, node 2"]);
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
