//! What the doctor checks about the settings of payments, emails, passes and video, and about the outages of their services.

use std::collections::BTreeMap;

use app_providers::ATTACHED_NO_LIVE_KEY;
use cli_platform::doctor::{
    CertificateUse, Finding, OutageAdvice, Severity, SharedSection, UnusedSettings, node_list,
};
use cli_platform::status::cluster::ATTACHED_GATEWAY;
use cli_platform::status::production::ATTACHED_PRODUCTION;
use grid_config::{IdentityMode, Settings};
use serde_json::{Value, json};

pub(super) const SHARED_SECTIONS: &[SharedSection] = &[
    SharedSection {
        key: "payments",
        value: |settings| serde_json::to_value(&settings.payments).unwrap_or_default(),
        impact: "payments in the partitions that they lead are handled differently, or declined",
    },
    SharedSection {
        key: "mail",
        value: |settings| serde_json::to_value(&settings.mail).unwrap_or_default(),
        impact: "emails from the partitions that they lead are sent differently, or not at all",
    },
];

pub(super) const CERTIFICATES: &[CertificateUse] = &[
    CertificateUse {
        purpose: "passes",
        files: |settings| {
            let apple = settings.gateway.passes.apple.as_ref();
            [
                apple.map(|it| &it.certificate_file),
                apple.map(|it| &it.intermediate_file),
            ]
        },
        is_for_service: false,
        subject: "passes for Apple Wallet",
        impact: "then phones reject new passes",
        action: "get a new pass type or intermediate certificate in the Apple developer account, and replace the file",
    },
    CertificateUse {
        purpose: "video",
        files: |settings| [settings.video.tls_certificate_file.as_ref(), None],
        is_for_service: true,
        subject: "the media server",
        impact: "then browsers and encoders refuse it",
        action: "renew it with its issuer, and restart the media server between sales",
    },
];

pub(super) fn unused_settings(settings: &Settings) -> Option<UnusedSettings> {
    settings
        .mail
        .server_url
        .is_none()
        .then_some(UnusedSettings {
            prefixes: &["mail.", "gateway.identity.phone_mail"],
            // The links and texts of notifications are prepared with these.
            except: &["mail.pages_url", "mail.texts_dir"],
            reason: "no mail server is configured",
            remedy: "set mail.server_url",
        })
}

pub(super) fn outage_advice(service: &str) -> Option<OutageAdvice> {
    match service {
        outbox::outages::WEBHOOK_RECEIVER => None,
        "mail" => Some(OutageAdvice {
            code: "mail_server_away",
            effect: "emails are not sent",
            action: "check that the mail server runs, that the nodes reach it (firewall), and that it accepts \
                     the login in [mail]; delivery then resumes automatically. An email fails permanently after \
                     an hour: `grid outbox retry --all` sends it again",
        }),
        _ => Some(OutageAdvice {
            code: "provider_away",
            effect: "payments or refunds are stalled",
            action: "check the provider's status page, that the nodes reach it (firewall), and that its key in \
                     [payments] is still valid; the jobs then resume automatically. `grid outbox list` shows the \
                     pending jobs",
        }),
    }
}

pub(super) fn status_fields(settings: &Settings) -> Value {
    let (identity, has_apps) = (&settings.gateway.identity, settings.cluster.apps);
    json!({
        ATTACHED_GATEWAY: {
            "takes_buyers_word": has_apps && identity.mode == IdentityMode::Token && identity.buyers_may_confirm,
        },
        ATTACHED_PRODUCTION: {
            "lacks_payment_provider": has_apps && !settings.payments.has_provider(),
            "lacks_mail_server": has_apps && settings.mail.server_url.is_none(),
        },
    })
}

/// An item of the production checklist, which a node misses if a flag in its status is true.
struct Item {
    code: &'static str,
    /// The part of the status, and the JSON pointer into it.
    flag: (&'static str, &'static str),
    /// A danger is always a notice, and a warning in production. Any other item is only a notice in production.
    is_danger: bool,
    cause: &'static str,
    action: &'static str,
}

const ITEMS: [Item; 4] = [
    Item {
        code: "buyers_confirm_payments",
        flag: (ATTACHED_GATEWAY, "/takes_buyers_word"),
        is_danger: true,
        cause: "gateway.identity.buyers_may_confirm is on: any buyer can get tickets without proof of payment",
        action: "let the shop's server confirm holds, with a token of the role cashier, and turn the setting off \
                 (docs/operating/identity.md)",
    },
    Item {
        code: "test_payments",
        flag: (ATTACHED_NO_LIVE_KEY, ""),
        is_danger: true,
        cause: "a payment provider has no live key: with a test key a test card buys real tickets, and with any other no payment works",
        action: "before you sell, put the live secret key, without quotes, into the provider's secret_key_file (docs/guides/payments.md)",
    },
    Item {
        code: "no_payment_provider",
        flag: (ATTACHED_PRODUCTION, "/lacks_payment_provider"),
        is_danger: false,
        cause: "every checkout on the pages is declined",
        action: "set [payments], unless your own server confirms purchases (docs/guides/payments.md)",
    },
    Item {
        code: "no_mail_server",
        flag: (ATTACHED_PRODUCTION, "/lacks_mail_server"),
        is_danger: false,
        cause: "no tickets, invoices or login codes are sent by email",
        action: "set [mail], unless your own server sends them (docs/guides/people.md)",
    },
];

/// `nodes` has each node's ID, and the parts of its status.
pub(super) fn checklist(
    nodes: &[(u64, &BTreeMap<String, Value>)],
    is_for_production: bool,
) -> Vec<Finding> {
    let finding = |item: &Item| {
        let (part, pointer) = item.flag;
        let missed = nodes
            .iter()
            .filter_map(|(id, parts)| parts.get(part)?.pointer(pointer)?.as_bool()?.then_some(*id));
        let missed = Vec::from_iter(missed);
        (!missed.is_empty() && (item.is_danger || is_for_production)).then(|| Finding {
            code: item.code,
            severity: match item.is_danger && is_for_production {
                true => Severity::Warning,
                false => Severity::Notice,
            },
            subject: node_list(&missed),
            cause: item.cause.to_owned(),
            evidence: Vec::new(),
            action: item.action.to_owned(),
        })
    };
    ITEMS.iter().filter_map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(settings: &Settings, is_for_production: bool) -> Vec<(&'static str, Severity)> {
        let parts = serde_json::from_value(status_fields(settings)).expect("an object");
        let findings = checklist(&[(3, &parts), (4, &BTreeMap::new())], is_for_production);
        assert!(findings.iter().all(|finding| finding.subject == "node 3"));
        findings.iter().map(|it| (it.code, it.severity)).collect()
    }

    #[test]
    fn production_raises_dangers_and_adds_missing_services() {
        let mut settings = Settings::default();
        assert_eq!(found(&settings, false), []);
        settings.gateway.identity.mode = IdentityMode::Token;
        settings.gateway.identity.buyers_may_confirm = true;
        assert_eq!(
            found(&settings, false),
            [("buyers_confirm_payments", Severity::Notice)]
        );
        let in_production = [
            ("buyers_confirm_payments", Severity::Warning),
            ("no_payment_provider", Severity::Notice),
            ("no_mail_server", Severity::Notice),
        ];
        assert_eq!(found(&settings, true), in_production);
        settings.cluster.apps = false;
        assert_eq!(found(&settings, true), []);
    }

    #[test]
    fn the_checklist_page_names_every_finding() {
        let page = include_str!("../../../../docs/operating/production.md");
        for Item { code, .. } in ITEMS {
            assert!(page.contains(&format!("`{code}`")), "{code}");
        }
    }
}
