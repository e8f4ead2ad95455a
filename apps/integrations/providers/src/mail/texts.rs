//! Email templates: one file per language. The operator's files take precedence over the built-in ones.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use app_rules::accounts::person::MailKind;
use jiff::ZonedDateTime;
use serde::Deserialize;
use serde_json::Value;

use super::templates::{CompiledTemplates, engine};

/// The language for users whose own is unknown or unavailable.
const DEFAULT_LANGUAGE: &str = "en";

/// The built-in texts, by language.
pub const BUILT_IN: [(&str, &str); 5] = [
    ("de", include_str!("texts/de.toml")),
    ("en", include_str!("texts/en.toml")),
    ("es", include_str!("texts/es.toml")),
    ("fr", include_str!("texts/fr.toml")),
    ("ru", include_str!("texts/ru.toml")),
];

/// An operator's file must have the emails up to this one. It may predate later kinds, which fall back to the built-in text of
/// the same language, or else of the default language.
const LAST_REQUIRED: MailKind = MailKind::EventCancelled;

#[derive(Debug, thiserror::Error)]
pub enum TextError {
    #[error("{}: {error}", path.display())]
    Unreadable {
        path: PathBuf,
        error: std::io::Error,
    },
    #[error("{}: {why}", path.display())]
    Invalid {
        path: PathBuf,
        /// The error and its position.
        why: String,
    },
}

/// A subject and a text, each a template.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Text {
    subject: String,
    text: String,
}

/// The templates and formats of one language.
#[derive(Clone, Debug, Deserialize)]
struct Language {
    date: String,
    /// The decimal separator. Without it and `thousands`, amounts read `1200.00`.
    decimal: Option<String>,
    #[serde(default)]
    thousands: String,
    greeting: String,
    closing: String,
    #[serde(flatten)]
    mails: BTreeMap<MailKind, Text>,
}

impl Language {
    /// An amount such as `1200.00 EUR` as this language writes it.
    fn format_money(&self, money: &str) -> String {
        let decimal = self.decimal.as_deref().unwrap_or(".");
        // The sign must not be grouped as a digit.
        let (sign, amount) = money.split_at(usize::from(money.starts_with('-')));
        let amount = tickets::with_separators(amount, decimal, &self.thousands);
        format!("{sign}{amount}")
    }

    /// Formats all amounts among the template variables, including those of each lot.
    fn format_amounts(&self, variables: &mut Value) {
        for field in ["money", "balance", "hammer", "commission"] {
            if let Some(Value::String(money)) = variables.get_mut(field) {
                *money = self.format_money(money);
            }
        }
        let lots = variables.get_mut("lots").and_then(Value::as_array_mut);
        for lot in lots.into_iter().flatten() {
            self.format_amounts(lot);
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RenderedMail {
    pub(super) subject: String,
    pub(super) text: String,
    /// The first paragraph after the greeting, for pushes and text messages.
    pub(super) lead: String,
}

/// The templates of all languages.
#[derive(Debug)]
pub(super) struct Texts {
    compiled: CompiledTemplates,
    languages: BTreeMap<String, Language>,
}

impl Texts {
    /// Loads the built-in templates, and replaces them with those in the operator's folder.
    pub(super) fn read(folder: Option<&Path>) -> Result<Self, TextError> {
        let mut languages = BTreeMap::new();
        for (name, text) in BUILT_IN {
            let path = PathBuf::from(format!("{name}.toml"));
            languages.insert(name.to_owned(), language(&path, text)?);
        }
        let unreadable = |path: &Path| {
            let path = path.to_owned();
            move |error| TextError::Unreadable { path, error }
        };
        let Some(folder) = folder else {
            return Ok(Self {
                compiled: CompiledTemplates::default(),
                languages,
            });
        };
        for entry in std::fs::read_dir(folder).map_err(unreadable(folder))? {
            let path = entry.map_err(unreadable(folder))?.path();
            let is_text = path
                .extension()
                .is_some_and(|extension| extension == "toml");
            let name = path.file_stem().and_then(|name| name.to_str());
            if let Some(name) = name.filter(|_| is_text) {
                let text = std::fs::read_to_string(&path).map_err(unreadable(&path))?;
                // Windows editors add a byte order mark.
                let text = text.trim_start_matches('\u{feff}');
                let name = name.to_lowercase();
                let mut custom = language(&path, text)?;
                if let Some(built_in) = languages.get(&name) {
                    for (kind, text) in &built_in.mails {
                        custom.mails.entry(*kind).or_insert_with(|| text.clone());
                    }
                }
                languages.insert(name, custom);
            }
        }
        Ok(Self {
            compiled: CompiledTemplates::default(),
            languages,
        })
    }

    /// The closest language that has this template: `pt-br`, else `pt`, else the default.
    fn language(&self, wanted: Option<&str>, kind: MailKind) -> Option<&Language> {
        let wanted = wanted.unwrap_or_default().to_lowercase();
        let general = wanted.split('-').next().unwrap_or_default();
        let names = [wanted.as_str(), general, DEFAULT_LANGUAGE];
        let mut known = names.iter().filter_map(|name| self.languages.get(*name));
        known.find(|language| language.mails.contains_key(&kind))
    }

    /// Renders an email. Missing variables render as empty text.
    ///
    /// # Errors
    /// If one of the operator's templates fails.
    pub(super) fn render(
        &self,
        wanted: Option<&str>,
        kind: MailKind,
        variables: &Value,
    ) -> Result<RenderedMail, String> {
        let language = self.language(wanted, kind);
        let language = language.ok_or("there is no language")?;
        let text = language.mails.get(&kind).ok_or("there is no such text")?;
        let mut variables = variables.clone();
        format_dates(&mut variables, &language.date);
        language.format_amounts(&mut variables);
        let write = |template: &str| {
            let rendered = self.compiled.render(template, &variables);
            rendered.map_err(|error| error.to_string())
        };
        let parts = [&language.greeting, &text.text, &language.closing];
        let parts: Vec<String> = parts
            .into_iter()
            .map(|part| write(part))
            .collect::<Result<_, _>>()?;
        let lead = parts[1]
            .trim()
            .split("\n\n")
            .next()
            .unwrap_or_default()
            .to_owned();
        let parts = parts.iter().map(|part| part.trim());
        let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
        let subject = write(&text.subject)?;
        Ok(RenderedMail {
            // A line break in an event's name would start another header.
            subject: subject.split_whitespace().collect::<Vec<_>>().join(" "),
            text: parts.join("\n\n"),
            lead,
        })
    }
}

fn language(path: &Path, text: &str) -> Result<Language, TextError> {
    let invalid = |why: String| TextError::Invalid {
        path: path.to_owned(),
        why,
    };
    let language: Language = toml::from_str(text).map_err(|error| invalid(error.to_string()))?;
    if let Some(missing) = MailKind::ALL
        .iter()
        .find(|kind| !language.mails.contains_key(kind) && **kind <= LAST_REQUIRED)
    {
        let name = serde_json::to_value(missing).unwrap_or_default();
        let name = name.as_str().unwrap_or_default();
        return Err(invalid(format!("the part [{name}] is missing")));
    }
    let engine = engine();
    let mails = language.mails.values();
    let templates = mails.flat_map(|text| [&text.subject, &text.text]);
    for template in templates.chain([&language.greeting, &language.closing]) {
        let read = engine.template_from_str(template);
        read.map_err(|error| invalid(format!("{error}, in: {}", template.trim())))?;
    }
    let sample = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let date = jiff::fmt::strtime::format(&language.date, &sample);
    date.map_err(|error| invalid(format!("date: {error}")))?;
    Ok(language)
}

/// Formats a time with its zone, because the reader's time zone is unknown.
fn format_date(at: &ZonedDateTime, format: &str) -> Option<String> {
    let text = jiff::fmt::strtime::format(format, at).ok()?;
    let names_zone = ["%Z", "%z", "%:z", "%Q", "%:Q"];
    if names_zone.iter().any(|name| format.contains(name)) {
        return Some(text);
    }
    Some(format!("{text} {}", tickets::zone_name(at)))
}

/// Formats all times among the template variables.
fn format_dates(variables: &mut Value, format: &str) {
    let write = |value: &mut Value| {
        let at = value
            .as_str()
            .and_then(|text| text.parse::<ZonedDateTime>().ok());
        let text = at.and_then(|at| format_date(&at, format));
        *value = text.map_or(Value::Null, Value::String);
    };
    for field in ["/event/starts_at", "/event/return_until", "/until"] {
        variables.pointer_mut(field).into_iter().for_each(write);
    }
    let steps = variables.get_mut("returns").and_then(Value::as_array_mut);
    let deadlines = steps
        .into_iter()
        .flatten()
        .filter_map(|step| step.get_mut("until"));
    deadlines.for_each(write);
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn sample_values() -> Value {
        json!({
            "name": "Ann <Lee>",
            "code": "012345",
            "event": {
                "name": "Northern Lights\r\nBcc: all@example.com",
                "place": "Arena",
                "starts_at": "2026-12-24T20:00:00+01:00[Europe/Berlin]",
                "return_until": "2026-12-20T20:00:00+01:00[Europe/Berlin]",
                "reason": "The singer is ill.",
                "page": "https://tickets.example/event/1",
            },
            "seats": ["Floor B, row 1, seat 2", "Floor B, row 1, seat 3"],
            "money": "378.00 EUR",
            "has_files": true,
            "order": "3f2a9c41",
            "returns": [{"until": "2026-12-22T18:45:00+01:00[Europe/Berlin]", "percent": 80}],
            "title": "A piano",
            "invoice": {"reference": "3F2A9C41D07E-0012", "reason": "unpaid"},
            "may_withdraw": true,
            "is_about_lot": true,
            "statement": {"reference": "3F2A9C41D07E-S0003"},
            "lots": [
                {"label": "12A", "title": "A cello", "is_sold": true, "is_reversed": false,
                 "hammer": "1500.00 EUR", "commission": "178.50 EUR", "money": "1321.50 EUR"},
                {"label": "13", "title": "A flute", "is_sold": false, "is_reversed": true,
                 "hammer": "-200.00 EUR", "commission": "-23.80 EUR", "money": "-176.20 EUR"},
            ],
            "more_lots": 47,
            "balance": "1145.30 EUR",
            "change": "mail",
            "until": "2026-12-31T21:15:00+01:00[Europe/Berlin]",
            "pages": {"about": "/about", "account": "/account", "gift": "/gift#1", "login": "/login#1",
                      "orders": "https://tickets.example/orders", "stop": "https://tickets.example/stop"},
        })
    }

    fn required_parts(kind: MailKind) -> &'static [&'static str] {
        match kind {
            MailKind::Code | MailKind::AccessCode => &["012345"],
            MailKind::TicketsReady => &[
                "378.00 EUR",
                "seat 2",
                "seat 3",
                "20:00",
                " CET",
                "Arena",
                "3f2a9c41",
                "18:45",
                "80",
            ],
            MailKind::TicketReceived => &["seat 2", "20:00", "Arena"],
            MailKind::SeatsMoved | MailKind::TicketsResent => {
                &["seat 2", "seat 3", "20:00", "Arena", "/orders"]
            }
            MailKind::SeatsRemoved | MailKind::HeldSeatsRemoved => &["seat 3", "/event/1"],
            MailKind::PaymentFailed | MailKind::PaidTooLate => &["378.00 EUR"],
            MailKind::PaymentExpired => &["/event/1"],
            MailKind::RefundFailed => &["/about"],
            MailKind::RefundIssued => &["378.00 EUR", "seat 3"],
            MailKind::EventMoved => &["20:00", "Arena", "/orders"],
            MailKind::EventCancelled => &["The singer is ill."],
            MailKind::PaymentPending => &["378.00 EUR", "seat 3", "/orders"],
            MailKind::RefundArrived => &["378.00 EUR"],
            MailKind::RefundedToWallet => &["378.00 EUR", "seat 3"],
            MailKind::RefundBounced | MailKind::PaymentDisputed | MailKind::DisputeClosed => {
                &["378.00 EUR", "/orders"]
            }
            MailKind::LoginCode => &["012345", "/login#1"],
            MailKind::PhoneCode => &["012345"],
            MailKind::AccountChanged => &["/account"],
            MailKind::GiftOffered => &["seat 2", "21:15", "/gift#1"],
            MailKind::GiftAccepted | MailKind::GiftReturned => &["seat 2", "/about"],
            MailKind::InvoiceIssued
            | MailKind::InvoiceReminder
            | MailKind::PaymentReceived
            | MailKind::DueDateMoved
            | MailKind::BankAccountChanged => {
                &["A piano", "378.00 EUR", "D07E-0012", "21:15", "/about"]
            }
            MailKind::InvoiceCredited
            | MailKind::InvoicePaid
            | MailKind::PaymentReversed
            | MailKind::InvoiceCorrected => &["A piano", "378.00 EUR", "D07E-0012", "/about"],
            MailKind::NothingWon
            | MailKind::LotWithdrawn
            | MailKind::LotChanged
            | MailKind::LotRevoked
            | MailKind::BidEntered
            | MailKind::BidCancelled
            | MailKind::ConsignmentChanged => &["A piano", "/about"],
            MailKind::LotEndMoved | MailKind::SalePostponed => &["A piano", "21:15", "/about"],
            MailKind::SecondOffer | MailKind::PassedLotOffer => {
                &["A piano", "378.00 EUR", "21:15", "/about"]
            }
            MailKind::SaleResults => &["A piano", "378.00 EUR", "12A", "A flute", "47", "/about"],
            MailKind::StatementIssued => &["S0003", "378.00 EUR", "12A", "A flute", "47", "/about"],
            MailKind::Outbid
            | MailKind::LeadingAgain
            | MailKind::Won
            | MailKind::Lost
            | MailKind::LotEnding
            | MailKind::BidDoubled
            | MailKind::ReserveMet
            | MailKind::LotAwarded
            | MailKind::LotResultChanged
            | MailKind::PayoutCorrected
            | MailKind::SellerPaid
            | MailKind::ProceedsPaid => &["A piano", "378.00 EUR", "/about"],
            MailKind::TicketsReturned | MailKind::TicketsCancelled => &["378.00 EUR", "seat 3"],
            MailKind::TicketTransferred | MailKind::GiftFailed => &["seat 3"],
            MailKind::TicketInvoiceCorrected => &["3f2a9c41", "/orders"],
            MailKind::HoldEnding | MailKind::RequestAnswered => &["/about"],
        }
    }

    #[test]
    fn every_email_renders_its_variables_in_every_language() {
        let texts = Texts::read(None).expect("built in");
        for (language, _) in BUILT_IN {
            for kind in MailKind::ALL {
                let RenderedMail { subject, text, .. } = texts
                    .render(Some(language), kind, &sample_values())
                    .expect("written");
                let whole = format!("{subject}\n{text}").replace("378,00", "378.00");
                assert!(!whole.contains("{{") && !whole.contains("{%"), "{whole}");
                assert!(!subject.contains(['\r', '\n']), "{subject}");
                for part in required_parts(kind) {
                    assert!(
                        whole.contains(part),
                        "{language} {kind:?} lacks {part}: {whole}"
                    );
                }
                assert!(
                    text.contains("Ann <Lee>") && text.contains("/stop"),
                    "{text}"
                );
            }
        }
    }

    #[test]
    fn mails_promise_only_the_refunds_that_there_are() {
        let texts = Texts::read(None).expect("built in");
        let text = |kind, change: Value| {
            let mut variables = sample_values();
            for (name, value) in change.as_object().expect("an object") {
                variables[name] = value.clone();
            }
            texts.render(None, kind, &variables).expect("written").text
        };
        let returnable = text(MailKind::TicketsReady, json!({}));
        assert!(
            returnable.contains("80% refund until Tuesday"),
            "{returnable}"
        );
        let final_sale = text(MailKind::TicketsReady, json!({"returns": []}));
        assert!(final_sale.contains("cannot be returned"), "{final_sale}");
        let free = text(MailKind::TicketsReady, json!({"is_free": true}));
        assert!(!free.contains("EUR"), "{free}");
        let partial = text(MailKind::RefundIssued, json!({"seats": []}));
        assert!(!partial.contains("no longer valid"), "{partial}");
        let given = json!({"order": null, "money": null});
        let given = text(MailKind::TicketsReturned, given);
        assert!(given.contains("the person who paid"), "{given}");
    }

    /// Renders an email from the sample values, with some of them replaced.
    fn text_with(texts: &Texts, language: &str, kind: MailKind, changes: &Value) -> String {
        let mut variables = sample_values();
        for (name, value) in changes.as_object().expect("an object") {
            variables[name] = value.clone();
        }
        let rendered = texts.render(Some(language), kind, &variables);
        rendered.expect("written").text
    }

    #[test]
    fn emails_to_consignors_without_an_account_end_without_a_link() {
        let texts = Texts::read(None).expect("built in");
        for (language, _) in BUILT_IN {
            for kind in [
                MailKind::SalePostponed,
                MailKind::SaleResults,
                MailKind::ConsignmentChanged,
                MailKind::StatementIssued,
                MailKind::SellerPaid,
            ] {
                let text = text_with(&texts, language, kind, &json!({"pages": {}}));
                assert!(!text.ends_with(':'), "{language} {kind:?}: {text}");
            }
        }
    }

    #[test]
    fn withdrawal_is_offered_only_to_bidders_who_may_withdraw() {
        let texts = Texts::read(None).expect("built in");
        for (language, _) in BUILT_IN {
            for kind in [MailKind::LeadingAgain, MailKind::LotChanged] {
                let [bound, free] = [false, true]
                    .map(|may| text_with(&texts, language, kind, &json!({"may_withdraw": may})));
                assert!(bound.len() < free.len(), "{language} {kind:?}: {bound}");
            }
        }
    }

    #[test]
    fn statements_localise_every_amount_and_explain_the_balance() {
        let texts = Texts::read(None).expect("built in");
        let kind = MailKind::StatementIssued;
        let german = text_with(&texts, "de", kind, &json!({}));
        for amount in ["1.500,00", "178,50", "1.321,50", "-176,20", "1.145,30"] {
            assert!(german.contains(amount), "{amount}: {german}");
        }
        for (balance, wanted) in [
            (json!("5.00 EUR"), "payable to you: 5.00 EUR"),
            (json!("-5.00 EUR"), "in the auction house's favour"),
            (Value::Null, "through your wallet"),
        ] {
            let text = text_with(&texts, "en", kind, &json!({"balance": balance}));
            assert!(text.contains(wanted), "{text}");
        }
    }

    #[test]
    fn amounts_are_written_as_the_language_does() {
        let texts = Texts::read(None).expect("built in");
        for (language, money, rendered) in [
            ("en", "1234567.50 EUR", "1,234,567.50 EUR"),
            ("de", "1200.00 EUR", "1.200,00 EUR"),
            ("ru", "35200 JPY", "35\u{a0}200 JPY"),
            ("fr", "0.500 KWD", "0,500 KWD"),
            ("en", "-378.00 EUR", "-378.00 EUR"),
            ("de", "-123456.00 EUR", "-123.456,00 EUR"),
        ] {
            assert_eq!(texts.languages[language].format_money(money), rendered);
        }
    }

    #[test]
    fn times_name_the_zone_of_the_hall() {
        let rendered = |at: &str, format| format_date(&at.parse().expect("a time"), format);
        let plain = "%H:%M";
        let new_york = "2027-07-09T20:00:00-04:00[America/New_York]";
        assert_eq!(rendered(new_york, plain).as_deref(), Some("20:00 EDT"));
        let sao_paulo = "2027-07-09T20:00:00-03:00[America/Sao_Paulo]";
        assert_eq!(rendered(sao_paulo, plain).as_deref(), Some("20:00 UTC-03"));
        // A format that names the zone gets no second one.
        let custom = rendered(new_york, "%H:%M (%Q)");
        assert_eq!(custom.as_deref(), Some("20:00 (America/New_York)"));
    }

    #[test]
    fn an_unknown_language_falls_back_to_the_nearest_one() {
        let texts = Texts::read(None).expect("built in");
        let subject = |language| {
            let rendered = texts.render(language, MailKind::Code, &sample_values());
            rendered.expect("written").subject
        };
        assert_eq!(subject(Some("de-AT")), "012345 ist Ihr Code");
        assert_eq!(subject(Some("xx")), "012345 is your code");
        assert_eq!(subject(None), "012345 is your code");
    }

    #[test]
    fn a_template_file_that_lacks_newer_emails_still_works() {
        let folder = tempfile::tempdir().expect("temporary");
        let (older, _) = BUILT_IN[1]
            .1
            .split_once("[payment_promised]")
            .expect("in it");
        for name in ["it.toml", "de.toml"] {
            std::fs::write(folder.path().join(name), older).expect("written");
        }
        let texts = Texts::read(Some(folder.path())).expect("readable");
        let subject = |language, kind| {
            let rendered = texts.render(Some(language), kind, &sample_values());
            rendered.expect("written").subject
        };
        assert_eq!(subject("de", MailKind::Code), "012345 is your code");
        let arrived = MailKind::RefundArrived;
        assert_eq!(
            subject("de", arrived),
            "Ihre Erstattung von 378.00 EUR ist angekommen",
            "the language's built-in one"
        );
        assert_eq!(
            subject("it", arrived),
            "Your refund of 378.00 EUR has arrived"
        );
    }

    #[test]
    fn the_operators_templates_take_precedence_and_their_errors_are_reported() {
        let folder = tempfile::tempdir().expect("temporary");
        let custom = BUILT_IN[1].1.replace("is your code", "it is");
        let path = folder.path().join("IT.toml");
        std::fs::write(&path, format!("\u{feff}{custom}").replace('\n', "\r\n")).expect("written");
        let texts = Texts::read(Some(folder.path())).expect("readable");
        let rendered = texts.render(Some("it"), MailKind::Code, &sample_values());
        assert_eq!(rendered.expect("written").subject, "012345 it is");

        for (from, to, named) in [
            ("[event_moved]", "[event_movd]", "event_mov"),
            ("{{ code }} is", "{{ code is", "in: {{ code is"),
            ("%H:%M", "%!", "date"),
        ] {
            std::fs::write(&path, BUILT_IN[1].1.replacen(from, to, 1)).expect("written");
            let error = Texts::read(Some(folder.path()))
                .expect_err("wrong")
                .to_string();
            assert!(
                error.contains("IT.toml") && error.contains(named),
                "{error}"
            );
        }
    }
}
