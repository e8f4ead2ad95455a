//! The section `[gateway.quotas]`: how much a caller can make the grid store, send or guess.

use serde::{Deserialize, Serialize};

const HOUR_S: u64 = 3_600;
const DAY_S: u64 = 24 * HOUR_S;
const PERIOD_S_MAX: u64 = 366 * DAY_S;

/// One quota. Each limit may be used at once, and refills evenly over the period. 0 means no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QuotaLimits {
    /// For one account or guest.
    pub account: u64,
    /// For one network address, per class of caller.
    pub address: u64,
    /// For the whole gateway, per class of caller.
    pub total: u64,
    /// The time in which an exhausted limit refills completely.
    pub period_s: u64,
}

const fn limits(account: u64, address: u64, total: u64, period_s: u64) -> QuotaLimits {
    QuotaLimits {
        account,
        address,
        total,
        period_s,
    }
}

/// All quotas. Each gateway counts by itself. Mode `trusted`, `edge.exempt` and managers skip them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct QuotaSettings {
    /// Commands of any kind, including rejected ones.
    pub commands: QuotaLimits,
    /// The bytes of commands beyond the first 2 KiB of each.
    pub command_bytes: QuotaLimits,
    /// Changes to profiles, follows, watches, paddles and other lasting records of a user.
    pub records: QuotaLimits,
    /// Payments and payouts that are started at a provider.
    pub payments: QuotaLimits,
    /// Money and tickets sent to other users, who are notified.
    pub transfers: QuotaLimits,
    /// New support requests.
    pub desk_requests: QuotaLimits,
    /// The bytes of support requests and messages.
    pub desk_bytes: QuotaLimits,
    /// Emails that a caller triggers: codes, gifts and tickets sent again.
    pub mails: QuotaLimits,
    /// Text messages to phones.
    pub texts: QuotaLimits,
    /// Price codes that turn out to be unknown.
    pub wrong_codes: QuotaLimits,
    /// Uploaded pictures.
    pub pictures: QuotaLimits,
    /// New events, auctions, items, sales and artists.
    pub drafts: QuotaLimits,
    /// Emails to one mailbox in the period of `mails`, from all callers. 0 leaves only the grid's own limit of 24 a day.
    pub mails_per_recipient: u64,
    /// The same for text messages to one phone, in the period of `texts`.
    pub texts_per_recipient: u64,
    /// Once a desk is this full, it takes messages only from paying customers and staff.
    pub desk_strangers_percent: u64,
    /// Once a desk is this full, it takes messages only from staff.
    pub desk_customers_percent: u64,
    /// Number prefixes that get text messages, such as `+49`. Default: all. This applies in every mode.
    pub text_countries: Vec<String>,
    /// Number prefixes that get none, such as `+1876`, even within `text_countries`.
    pub text_countries_blocked: Vec<String>,
}

impl Default for QuotaSettings {
    fn default() -> Self {
        Self {
            commands: limits(10_000, 100_000, 0, HOUR_S),
            command_bytes: limits(1 << 20, 2 << 20, 4 << 20, HOUR_S),
            records: limits(2_000, 20_000, 0, DAY_S),
            payments: limits(60, 5_000, 0, HOUR_S),
            transfers: limits(200, 5_000, 0, DAY_S),
            desk_requests: limits(10, 100, 1_000, DAY_S),
            desk_bytes: limits(64 << 10, 256 << 10, 2 << 20, DAY_S),
            mails: limits(50, 5_000, 200_000, DAY_S),
            texts: limits(5, 50, 1_000, DAY_S),
            wrong_codes: limits(10, 100, 0, HOUR_S),
            pictures: limits(20_000, 40_000, 100_000, DAY_S),
            drafts: limits(20_000, 40_000, 100_000, DAY_S),
            mails_per_recipient: 24,
            texts_per_recipient: 10,
            desk_strangers_percent: 75,
            desk_customers_percent: 95,
            text_countries: Vec::new(),
            text_countries_blocked: Vec::new(),
        }
    }
}

impl QuotaSettings {
    /// Whether text messages may go to a number in E.164 form, such as `+491715550123`.
    #[must_use]
    pub fn allows_texts_to(&self, number: &str) -> bool {
        let matches = |prefixes: &[String]| prefixes.iter().any(|it| number.starts_with(it));
        (self.text_countries.is_empty() || matches(&self.text_countries))
            && !matches(&self.text_countries_blocked)
    }

    /// The first invalid setting, and its rule.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let quotas = [
            ("gateway.quotas.commands", self.commands),
            ("gateway.quotas.command_bytes", self.command_bytes),
            ("gateway.quotas.records", self.records),
            ("gateway.quotas.payments", self.payments),
            ("gateway.quotas.transfers", self.transfers),
            ("gateway.quotas.desk_requests", self.desk_requests),
            ("gateway.quotas.desk_bytes", self.desk_bytes),
            ("gateway.quotas.mails", self.mails),
            ("gateway.quotas.texts", self.texts),
            ("gateway.quotas.wrong_codes", self.wrong_codes),
            ("gateway.quotas.pictures", self.pictures),
            ("gateway.quotas.drafts", self.drafts),
        ];
        for (setting, limits) in quotas {
            if !(1..=PERIOD_S_MAX).contains(&limits.period_s) {
                let rule = format!("given a period_s between 1 and {PERIOD_S_MAX}");
                return Some((setting, rule));
            }
        }
        if self.desk_customers_percent > 100 {
            let rule = "at most 100".to_owned();
            return Some(("gateway.quotas.desk_customers_percent", rule));
        }
        if self.desk_strangers_percent > self.desk_customers_percent {
            let rule = "at most desk_customers_percent".to_owned();
            return Some(("gateway.quotas.desk_strangers_percent", rule));
        }
        let is_prefix = |text: &&String| {
            let digits = text.strip_prefix('+').unwrap_or_default();
            digits.starts_with(|first| first != '0') && digits.bytes().all(|it| it.is_ascii_digit())
        };
        let lists = [
            ("gateway.quotas.text_countries", &self.text_countries),
            (
                "gateway.quotas.text_countries_blocked",
                &self.text_countries_blocked,
            ),
        ];
        lists.into_iter().find_map(|(setting, prefixes)| {
            let wrong = prefixes.iter().find(|text| !is_prefix(text))?;
            Some((setting, format!("calling codes such as +49, not {wrong}")))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_settings_are_named() {
        let invalid_setting = |change: fn(&mut QuotaSettings)| {
            let mut settings = QuotaSettings::default();
            change(&mut settings);
            settings.violation().map(|(setting, _)| setting)
        };
        assert_eq!(invalid_setting(|_| ()), None);
        assert_eq!(
            invalid_setting(|it| it.texts.period_s = 0),
            Some("gateway.quotas.texts")
        );
        assert_eq!(
            invalid_setting(|it| it.desk_strangers_percent = 96),
            Some("gateway.quotas.desk_strangers_percent")
        );
        for wrong in ["DE", "49", "+", "+049", "+4 9"] {
            let settings = QuotaSettings {
                text_countries: vec![wrong.to_owned()],
                ..QuotaSettings::default()
            };
            assert!(settings.violation().is_some(), "{wrong}");
        }
    }
}
