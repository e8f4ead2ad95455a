//! The facts about a node's build and settings that `grid doctor --production` judges.

use std::path::Path;

use grid::{NodeClient, NodeStatus};
use grid_config::{IdentityMode, PaymentSettings, Settings};
use serde::{Deserialize, Serialize};

pub(crate) const ATTACHED_PRODUCTION: &str = "production";

/// How Stripe's and YooKassa's keys for test payments begin.
const TEST_KEY_PREFIXES: [&str; 3] = ["sk_test_", "rk_test_", "test_"];

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ProductionStatus {
    pub(crate) trusts_callers: bool,
    pub(crate) is_quick_build: bool,
    /// Whether `grid up --demo` or `--showcase` started the node.
    pub(crate) is_demo: bool,
    pub(crate) is_showcase: bool,
    pub(crate) has_test_payment_key: bool,
    /// Never in a grid without the applications, like `lacks_mail_server`.
    pub(crate) lacks_payment_provider: bool,
    pub(crate) lacks_mail_server: bool,
}

fn is_test_key(file: &Path) -> bool {
    // The provider's jobs report a file that cannot be read.
    let key = std::fs::read_to_string(file).unwrap_or_default();
    let key = key.trim_start_matches('\u{feff}').trim_start();
    TEST_KEY_PREFIXES.iter().any(|test| key.starts_with(test))
}

fn key_files(payments: &PaymentSettings) -> impl Iterator<Item = &Path> {
    let stripe = payments.stripe.iter().map(|it| &*it.secret_key_file);
    stripe.chain(payments.yookassa.iter().map(|it| &*it.secret_key_file))
}

impl ProductionStatus {
    fn new(settings: &Settings, is_demo: bool) -> Self {
        let (payments, has_apps) = (&settings.payments, settings.cluster.apps);
        let has_provider = payments.provider_url.is_some() || key_files(payments).count() > 0;
        Self {
            trusts_callers: settings.gateway.identity.mode != IdentityMode::Token,
            is_quick_build: cli_shared::quick_build::IS_QUICK,
            is_demo,
            is_showcase: settings.gateway.house.showcase_url.is_some(),
            has_test_payment_key: key_files(payments).any(is_test_key),
            lacks_payment_provider: has_apps && !has_provider,
            lacks_mail_server: has_apps && settings.mail.server_url.is_none(),
        }
    }

    /// Adds the facts to a node's status. They are derived for each status, because a key's file can be replaced.
    pub(crate) fn attach(client: &NodeClient, settings: Settings, is_demo: bool) {
        client.attach(ATTACHED_PRODUCTION, move || {
            serde_json::to_value(Self::new(&settings, is_demo)).unwrap_or_default()
        });
    }

    /// `None` for a node of an older build.
    pub(crate) fn of(status: &NodeStatus) -> Option<Self> {
        Self::deserialize(status.attached.get(ATTACHED_PRODUCTION)?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_providers_test_key_is_recognised() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let file = folder.path().join("stripe.key");
        let mut settings = Settings::default();
        assert!(ProductionStatus::new(&settings, false).lacks_payment_provider);
        let stripe = serde_json::json!({"secret_key_file": file});
        settings.payments.stripe = Some(serde_json::from_value(stripe).expect("settings"));
        for (key, is_test) in [("\u{feff}sk_test_4e\r\n", true), ("sk_live_test_", false)] {
            std::fs::write(&file, key).expect("written");
            let status = ProductionStatus::new(&settings, false);
            assert_eq!(status.has_test_payment_key, is_test, "{key}");
            assert!(!status.lacks_payment_provider);
        }
    }
}
