//! Payment providers: the section `[payments]`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::settings::is_gateway_url;

/// The payment providers. A payment goes to the first provider that accepts its currency.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PaymentSettings {
    /// The URL to which users return after paying, such as `https://tickets.example/orders`. Stripe and YooKassa need it.
    pub return_url: Option<String>,
    /// Stripe Checkout. Default none.
    pub stripe: Option<StripeSettings>,
    /// YooKassa. Default none.
    pub yookassa: Option<YooKassaSettings>,
    /// A provider with the protocol of the sandbox in `grid up --demo`, such as `http://127.0.0.1:7790`. It gets the payments that
    /// no other provider accepts. Default none: those payments are declined.
    pub provider_url: Option<String>,
}

/// An account with Stripe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StripeSettings {
    /// A file with the secret key, `sk_…`.
    pub secret_key_file: PathBuf,
    /// A file with the signing secret, `whsec_…`, of a Stripe webhook to `/v1/payment-news/stripe`. Default none: the grid only
    /// polls.
    #[serde(default)]
    pub webhook_secret_file: Option<PathBuf>,
    /// The accepted currency codes, such as `EUR`. Default: all.
    #[serde(default)]
    pub currencies: Vec<String>,
    /// The offered payment methods by Stripe's names, such as `card`, `ideal` or `bancontact`. Only methods that confirm
    /// immediately are allowed. Default `["card"]`, which includes Apple Pay and Google Pay. If an event allows delayed payments,
    /// buyers may use every method that is enabled in the account.
    #[serde(default = "card")]
    pub ways: Vec<String>,
    /// Default `https://api.stripe.com`.
    #[serde(default = "stripe_api")]
    pub api_url: String,
}

/// A shop at YooKassa.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct YooKassaSettings {
    /// The shop ID.
    pub shop_id: String,
    /// A file with the secret key.
    pub secret_key_file: PathBuf,
    /// Default `["RUB"]`.
    #[serde(default = "rubles")]
    pub currencies: Vec<String>,
    /// The only offered payment method, by YooKassa's name, such as `bank_card` or `sbp`. Default none: users choose among all
    /// methods of the shop.
    #[serde(default)]
    pub way: Option<String>,
    /// For shops that issue fiscal receipts through YooKassa. Default none.
    #[serde(default)]
    pub receipts: Option<ReceiptSettings>,
    /// Default `https://api.yookassa.ru`.
    #[serde(default = "yookassa_api")]
    pub api_url: String,
}

/// The content of fiscal receipts under Russian law 54-FZ, in YooKassa's codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReceiptSettings {
    /// The VAT code, 1 to 12. 1 means no VAT.
    pub vat_code: u8,
    /// The tax system, 1 to 6, for shops that have several.
    #[serde(default)]
    pub tax_system_code: Option<u8>,
    /// The kind of goods sold. Default `service`.
    #[serde(default = "service")]
    pub payment_subject: String,
    /// `full_payment`, the default; or `full_prepayment`, with a second receipt when the event takes place.
    #[serde(default = "full_payment")]
    pub payment_mode: String,
}

/// The valid values of `payment_subject`.
const PAYMENT_SUBJECTS: [&str; 19] = [
    "commodity",
    "excise",
    "job",
    "service",
    "payment",
    "casino",
    "gambling_bet",
    "gambling_prize",
    "lottery",
    "lottery_prize",
    "intellectual_activity",
    "agent_commission",
    "property_right",
    "non_operating_gain",
    "insurance_premium",
    "sales_tax",
    "resort_fee",
    "composite",
    "another",
];

/// The valid values of `payment_mode`.
const PAYMENT_MODES: [&str; 2] = ["full_payment", "full_prepayment"];

/// Payment methods that Stripe confirms only days later.
const DELAYED_METHODS: [&str; 12] = [
    "acss_debit",
    "au_becs_debit",
    "bacs_debit",
    "boleto",
    "customer_balance",
    "konbini",
    "multibanco",
    "nz_bank_account",
    "oxxo",
    "sepa_debit",
    "sofort",
    "us_bank_account",
];

impl ReceiptSettings {
    /// Whether a second receipt is due when the event takes place.
    #[must_use]
    pub fn is_prepaid(&self) -> bool {
        self.payment_mode == "full_prepayment"
    }

    fn violation(&self) -> Option<(&'static str, String)> {
        if !(1..=12).contains(&self.vat_code) {
            let rule = "a VAT rate code, 1 to 12 (1 means no VAT)";
            return Some(("payments.yookassa.receipts.vat_code", rule.to_owned()));
        }
        if self
            .tax_system_code
            .is_some_and(|code| !(1..=6).contains(&code))
        {
            let rule = "the code of a tax system, 1 to 6";
            return Some((
                "payments.yookassa.receipts.tax_system_code",
                rule.to_owned(),
            ));
        }
        if !PAYMENT_SUBJECTS.contains(&self.payment_subject.as_str()) {
            let rule = format!("one of {}", PAYMENT_SUBJECTS.join(", "));
            return Some(("payments.yookassa.receipts.payment_subject", rule));
        }
        if !PAYMENT_MODES.contains(&self.payment_mode.as_str()) {
            let rule = format!("one of {}", PAYMENT_MODES.join(", "));
            return Some(("payments.yookassa.receipts.payment_mode", rule));
        }
        None
    }
}

fn card() -> Vec<String> {
    vec!["card".to_owned()]
}

fn service() -> String {
    "service".to_owned()
}

fn full_payment() -> String {
    "full_payment".to_owned()
}

fn stripe_api() -> String {
    "https://api.stripe.com".to_owned()
}

fn yookassa_api() -> String {
    "https://api.yookassa.ru".to_owned()
}

fn rubles() -> Vec<String> {
    vec!["RUB".to_owned()]
}

/// API keys must travel over TLS, except on loopback.
fn is_https_or_loopback(url: &str) -> bool {
    let loopback = ["http://127.0.0.1", "http://localhost", "http://[::1]"];
    let ends_host = |rest: &str| rest.is_empty() || rest.starts_with([':', '/']);
    let is_loopback = |start: &&str| url.strip_prefix(*start).is_some_and(ends_host);
    url.starts_with("https://") || loopback.iter().any(is_loopback)
}

impl PaymentSettings {
    /// Whether any provider is configured.
    #[must_use]
    pub fn has_provider(&self) -> bool {
        self.stripe.is_some() || self.yookassa.is_some() || self.provider_url.is_some()
    }

    /// Whether payers must have an email address, to which the receipt is sent.
    #[must_use]
    pub fn needs_mail(&self) -> bool {
        let yookassa = self.yookassa.as_ref();
        yookassa.is_some_and(|shop| shop.receipts.is_some())
    }

    fn payment_methods_violation(&self) -> Option<(&'static str, String)> {
        let ways = &self.stripe.as_ref()?.ways;
        let is_method_name = |way: &String| {
            let is_plain =
                |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
            !way.is_empty() && way.bytes().all(is_plain)
        };
        if ways.is_empty() || !ways.iter().all(is_method_name) {
            let rule = "a list of Stripe's payment method types, such as [\"card\", \"ideal\"]";
            return Some(("payments.stripe.ways", rule.to_owned()));
        }
        let delayed = ways
            .iter()
            .find(|way| DELAYED_METHODS.contains(&way.as_str()))?;
        let rule = format!(
            "payment methods that confirm immediately; {delayed} takes days, so only events whose seats can wait offer it"
        );
        Some(("payments.stripe.ways", rule))
    }

    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let apis = [
            (
                "payments.stripe.api_url",
                self.stripe.as_ref().map(|one| &one.api_url),
            ),
            (
                "payments.yookassa.api_url",
                self.yookassa.as_ref().map(|one| &one.api_url),
            ),
        ];
        for (name, url) in apis {
            if url.is_some_and(|url| !is_https_or_loopback(url)) {
                return Some((name, "an address that begins with https://".to_owned()));
            }
        }
        if let Some(violation) = self.payment_methods_violation() {
            return Some(violation);
        }
        let receipts = self.yookassa.as_ref().and_then(|one| one.receipts.as_ref());
        if let Some(violation) = receipts.and_then(ReceiptSettings::violation) {
            return Some(violation);
        }
        let needs_return = self.stripe.is_some() || self.yookassa.is_some();
        let return_url = self.return_url.as_deref();
        if (needs_return || return_url.is_some()) && !return_url.is_some_and(is_https_or_loopback) {
            let rule = "the URL that buyers return to after paying, such as https://tickets.example/orders";
            return Some(("payments.return_url", rule.to_owned()));
        }
        let url = self.provider_url.as_deref()?;
        let rule = "an address such as http://127.0.0.1:7790".to_owned();
        (!is_gateway_url(url)).then_some(("payments.provider_url", rule))
    }
}

#[cfg(test)]
mod tests {
    use figment::Figment;
    use figment::providers::{Format, Toml};

    use super::*;

    #[test]
    fn a_provider_needs_tls_and_a_return_url() {
        let stripe = |api_url: &str| PaymentSettings {
            return_url: Some("https://tickets.example/orders".to_owned()),
            stripe: Some(StripeSettings {
                secret_key_file: PathBuf::from("key"),
                webhook_secret_file: None,
                currencies: Vec::new(),
                ways: card(),
                api_url: api_url.to_owned(),
            }),
            ..PaymentSettings::default()
        };
        assert_eq!(stripe(&stripe_api()).violation(), None);
        assert_eq!(stripe("http://127.0.0.1:1").violation(), None);
        for invalid in ["http://api.stripe.com", "http://127.0.0.1.example.com"] {
            let violation = stripe(invalid).violation().map(|(name, _)| name);
            assert_eq!(violation, Some("payments.stripe.api_url"), "{invalid}");
        }
        let without_return_url = PaymentSettings {
            return_url: None,
            ..stripe(&stripe_api())
        };
        let violation = without_return_url.violation().map(|(name, _)| name);
        assert_eq!(violation, Some("payments.return_url"));
    }

    fn violation_in(text: &str) -> Option<&'static str> {
        let text = format!("return_url = \"https://tickets.example/orders\"\n{text}");
        let read = Figment::from(Toml::string(&text)).extract();
        let settings: PaymentSettings = read.expect("readable");
        settings.violation().map(|(name, _)| name)
    }

    #[test]
    fn default_payment_methods_must_confirm_immediately() {
        let ways = |ways: &str| format!("[stripe]\nsecret_key_file = \"key\"\n{ways}");
        for valid in ["", "ways = [\"card\", \"ideal\"]"] {
            assert_eq!(violation_in(&ways(valid)), None, "{valid}");
        }
        for invalid in [
            "ways = []",
            "ways = [\"Visa\"]",
            "ways = [\"card\", \"sepa_debit\"]",
        ] {
            assert_eq!(
                violation_in(&ways(invalid)),
                Some("payments.stripe.ways"),
                "{invalid}"
            );
        }
    }

    #[test]
    fn each_receipt_setting_is_validated() {
        let receipts = |fields: &str| {
            format!(
                "[yookassa]\nshop_id = \"1\"\nsecret_key_file = \"key\"\n[yookassa.receipts]\n{fields}"
            )
        };
        assert_eq!(violation_in(&receipts("vat_code = 1")), None);
        for (fields, setting) in [
            ("vat_code = 0", "vat_code"),
            ("vat_code = 4\ntax_system_code = 7", "tax_system_code"),
            (
                "vat_code = 4\npayment_subject = \"ticket\"",
                "payment_subject",
            ),
            ("vat_code = 4\npayment_mode = \"credit\"", "payment_mode"),
        ] {
            let violation = violation_in(&receipts(fields)).unwrap_or_default();
            assert_eq!(violation, format!("payments.yookassa.receipts.{setting}"));
        }
    }
}
