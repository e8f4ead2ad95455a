//! Findings about who may confirm the payment of tickets.

use super::finding::{Finding, Severity};
use super::observations::{Observations, node_list};
use crate::status::cluster;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let affected = observed.statuses().filter(|(_, status)| {
        cluster::gateway(status).is_some_and(|gateway| gateway.takes_buyers_word)
    });
    let nodes: Vec<u64> = affected.map(|(id, _)| id).collect();
    if nodes.is_empty() {
        return;
    }
    findings.push(Finding {
        code: "buyers_confirm_payments",
        severity: Severity::Notice,
        subject: node_list(&nodes),
        cause: "gateway.identity.buyers_may_confirm is on: any buyer can get tickets without proof of payment"
            .to_owned(),
        evidence: Vec::new(),
        action: "let the shop's server confirm holds, with a token of the role cashier, and turn the setting off \
                 (docs/operating/identity.md)"
            .to_owned(),
    });
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::fixtures::{by_code, healthy, node};
    use super::*;
    use crate::status::cluster::ATTACHED_GATEWAY;

    #[test]
    fn gateways_that_let_buyers_confirm_their_own_payment_are_reported() {
        let mut observed = healthy();
        let mut attach = |id, takes_buyers_word: bool| {
            let gateway =
                json!({"url": "http://127.0.0.1:7700", "takes_buyers_word": takes_buyers_word});
            let attached = &mut node(&mut observed, id).attached;
            attached.insert(ATTACHED_GATEWAY.to_owned(), gateway);
        };
        attach(1, false);
        attach(3, true);
        let found = by_code(&observed, "buyers_confirm_payments");
        assert_eq!(
            (found.severity, found.subject.as_str()),
            (Severity::Notice, "node 3")
        );
    }
}
