//! Validates terms, lots and addresses.

use std::ops::RangeInclusive;

use super::messages::{
    BID_MINOR_MAX, BankAccount, Closing, ConsignorDetails, Contact, FinePercent, LIMIT_MINOR_MAX,
    LOTS_AT_A_TIME_MAX, NewLot, PremiumTier, RINGS_MAX, Rejection, SaleTerms,
};
use crate::accounts::person::parse_email;
use crate::common::validation::{self, InvalidField, NOTE_BYTES_MAX, TEXT_BYTES_MAX, pictures};
pub(super) use crate::common::validation::{LINE_BYTES_MAX, party, text};
use crate::money::{Currency, Money};

const LABEL_BYTES_MAX: usize = 20;
/// The longest code, account number, phone number or payment reference, in bytes.
pub(super) const CODE_BYTES_MAX: usize = 140;
/// The most rows of a table of increments, tiers or weights.
const TABLE_ROWS_MAX: usize = 40;
const STAFF_MAX: usize = 50;
/// The highest shipping cost or fixed fee of one lot, in minor units. It keeps all lots together far below the largest amount.
const SHIPPING_MINOR_MAX: i64 = 10_000_000_000;
const DAY_S: u32 = 86_400;

pub(super) fn invalid<T>(field: &str, rule: &str) -> Result<T, Rejection> {
    Err(Rejection::Invalid(format!("{field}: {rule}")))
}

pub(super) fn require(condition: bool, field: &str, rule: &str) -> Result<(), Rejection> {
    Ok(validation::require(condition, field, rule)?)
}

pub(super) fn batch_size(field: &str, count: usize) -> Result<(), Rejection> {
    let rule = format!("from 1 to {LOTS_AT_A_TIME_MAX} at a time");
    require((1..=LOTS_AT_A_TIME_MAX).contains(&count), field, &rule)
}

pub(super) fn ring(ring: u32) -> Result<(), Rejection> {
    between("ring", ring, 1..=RINGS_MAX)
}

impl From<InvalidField> for Rejection {
    fn from(InvalidField(rule): InvalidField) -> Self {
        Self::Invalid(rule)
    }
}

/// Checks an amount's currency and range, and returns its minor units.
pub(super) fn amount(
    field: &str,
    (money, currency): (Money, Currency),
    range: RangeInclusive<i64>,
) -> Result<i64, Rejection> {
    if money.currency != currency {
        return invalid(field, &format!("in {currency}, as the sale is"));
    }
    if !range.contains(&money.minor) {
        let [min, max] = [range.start(), range.end()].map(|it| currency.format_amount(*it));
        return invalid(field, &format!("from {min} to {max}"));
    }
    Ok(money.minor)
}

fn amounts<const COUNT: usize>(
    currency: Currency,
    all: [(&str, Option<Money>, RangeInclusive<i64>); COUNT],
) -> Result<(), Rejection> {
    for (field, money, range) in all {
        money
            .map(|money| amount(field, (money, currency), range))
            .transpose()?;
    }
    Ok(())
}

fn between(field: &str, value: u32, range: RangeInclusive<u32>) -> Result<(), Rejection> {
    let rule = format!("from {} to {}", range.start(), range.end());
    require(range.contains(&value), field, &rule)
}

fn table(field: &str, currency: Currency, bounds: &[Money]) -> Result<(), Rejection> {
    require(
        bounds.len() <= TABLE_ROWS_MAX,
        field,
        &format!("at most {TABLE_ROWS_MAX} rows"),
    )?;
    for from in bounds {
        amount(field, (*from, currency), 0..=BID_MINOR_MAX)?;
    }
    let ascends = bounds.is_sorted_by(|one, next| one.minor < next.minor);
    let starts_at_0 = bounds.first().is_none_or(|first| first.minor == 0);
    require(
        ascends && starts_at_0,
        field,
        "the first row is from 0, and each further one from more",
    )
}

fn tiers(field: &str, currency: Currency, tiers: &[PremiumTier]) -> Result<(), Rejection> {
    let bounds: Vec<_> = tiers.iter().map(|tier| tier.from).collect();
    table(field, currency, &bounds)
}

fn commission(field: &str, currency: Currency, rows: &[PremiumTier]) -> Result<(), Rejection> {
    tiers(field, currency, rows)?;
    let is_allowed = |tier: &PremiumTier| tier.percent.0 <= FinePercent::ALL.0 / 2;
    require(rows.iter().all(is_allowed), field, "at most 50 percent")
}

fn draw_weights(terms: &SaleTerms) -> Result<(), Rejection> {
    let (field, rules) = ("promoter_weights", &terms.promoter_weights);
    validation::at_most(field, rules.len(), TABLE_ROWS_MAX)?;
    require(
        rules.is_empty() || terms.promoter.is_some(),
        field,
        "only with a promoter",
    )?;
    for rule in rules {
        between("promoter_weights.weight", rule.weight.into(), 1..=100)?;
        let reputation = rule.reputation_from.unwrap_or(0);
        between(
            "promoter_weights.reputation_from",
            reputation.into(),
            0..=100,
        )?;
        let bounds = [rule.bid_from, rule.bid_to];
        amounts(
            terms.currency,
            bounds.map(|bound| (field, bound, 0..=BID_MINOR_MAX)),
        )?;
    }
    Ok(())
}

/// Whether an account number has the right IBAN check digits, or is not an IBAN (ISO 13616).
fn has_valid_check_digits(number: &str) -> bool {
    let letters: Vec<char> = number.chars().filter(|it| it.is_alphanumeric()).collect();
    let is_iban = matches!(letters[..], [a, b, c, d, _, _, _, _, ..]
        if a.is_ascii_alphabetic() && b.is_ascii_alphabetic() && c.is_ascii_digit() && d.is_ascii_digit());
    if !is_iban {
        return true;
    }
    let remainder = letters[4..]
        .iter()
        .chain(&letters[..4])
        .try_fold(0, |remainder, letter| {
            let value = letter.to_digit(36)?;
            Some((remainder * if value < 10 { 10 } else { 100 } + value) % 97)
        });
    remainder == Some(1)
}

fn bank(account: Option<&BankAccount>) -> Result<(), Rejection> {
    let Some(account) = account else {
        return Ok(());
    };
    text("bank.holder", Some(&account.holder), LINE_BYTES_MAX)?;
    text("bank.number", Some(&account.number), CODE_BYTES_MAX)?;
    text("bank.bank_code", account.bank_code.as_ref(), CODE_BYTES_MAX)?;
    let rule = "this IBAN has a typo, because its check digits do not match";
    require(has_valid_check_digits(&account.number), "bank.number", rule)
}

fn mail(address: Option<&String>) -> Result<(), Rejection> {
    let is_address = address.is_none_or(|it| parse_email(it).as_ref() == Some(it));
    require(is_address, "mail", "one address, such as ann@example.com")
}

pub(super) fn contact(contact: &Contact) -> Result<(), Rejection> {
    mail(contact.mail.as_ref())?;
    Ok(text("phone", contact.phone.as_ref(), CODE_BYTES_MAX)?)
}

/// Checks a consignor's details, for a sale in this currency.
///
/// # Errors
/// The first invalid field.
pub fn consignor(details: &ConsignorDetails, currency: Currency) -> Result<(), Rejection> {
    text("name", details.name.as_ref(), LINE_BYTES_MAX)?;
    text("address", details.address.as_ref(), NOTE_BYTES_MAX / 4)?;
    text("tax_id", details.tax_id.as_ref(), CODE_BYTES_MAX)?;
    text("language", details.language.as_ref(), LABEL_BYTES_MAX)?;
    mail(details.mail.as_ref())?;
    bank(details.bank.as_ref())?;
    commission(
        "commission",
        currency,
        details.commission.as_deref().unwrap_or_default(),
    )?;
    amounts(
        currency,
        [(
            "commission_minimum",
            details.commission_minimum,
            0..=BID_MINOR_MAX,
        )],
    )
}

pub(super) fn terms(terms: &SaleTerms) -> Result<(), Rejection> {
    let currency = terms.currency;
    text("title", Some(&terms.title), LINE_BYTES_MAX)?;
    text("description", terms.description.as_ref(), TEXT_BYTES_MAX)?;
    text("place", terms.place.as_ref(), LINE_BYTES_MAX)?;
    party("issuer", &terms.issuer)?;
    let opens_before = terms.opens_at.is_none_or(|at| at < terms.first_end);
    require(opens_before, "opens_at", "before first_end")?;
    between("pace_s", terms.pace_s, 0..=DAY_S)?;
    between("extension_s", terms.extension_s, 0..=3_600)?;
    between("grace_ms", terms.grace_ms, 0..=60_000)?;
    between("pay_s", terms.pay_s, 60..=90 * DAY_S)?;
    between("keep_years", terms.keep_years, 0..=30)?;
    require(
        terms.staff.len() <= STAFF_MAX,
        "staff",
        &format!("at most {STAFF_MAX}"),
    )?;
    require(
        terms.commission.0 <= FinePercent::ALL.0 / 2,
        "commission",
        "at most 50",
    )?;
    let steps: Vec<_> = terms.steps.iter().map(|step| step.from).collect();
    table("steps", currency, &steps)?;
    for step in &terms.steps {
        amount("steps", (step.step, currency), 1..=BID_MINOR_MAX)?;
    }
    tiers("premium", currency, &terms.premium)?;
    commission("commission_tiers", currency, &terms.commission_tiers)?;
    let has_one_commission = terms.commission.0 == 0 || terms.commission_tiers.is_empty();
    require(
        has_one_commission,
        "commission",
        "either this or commission_tiers",
    )?;
    text("tax_note", terms.tax_note.as_ref(), NOTE_BYTES_MAX / 4)?;
    bank(terms.bank.as_ref())?;
    draw_weights(terms)?;
    if let Some(promoter) = terms.promoter {
        between("promoter.every_s", promoter.every_s, 1..=30 * DAY_S)?;
        between("promoter.one_in", promoter.one_in, 1..=1_000_000)?;
    }
    amounts(
        currency,
        [
            ("deposit", terms.deposit, 1..=BID_MINOR_MAX),
            ("fee", terms.fee, 0..=SHIPPING_MINOR_MAX),
            (
                "commission_minimum",
                terms.commission_minimum,
                0..=BID_MINOR_MAX,
            ),
            ("limit", terms.limit, 0..=LIMIT_MINOR_MAX),
            (
                "promoter.most",
                terms.promoter.map(|it| it.most),
                1..=BID_MINOR_MAX,
            ),
            (
                "promoter.budget",
                terms.promoter.map(|it| it.budget),
                1..=BID_MINOR_MAX,
            ),
        ],
    )
}

/// Checks a lot by itself, for a sale in this currency.
///
/// # Errors
/// The first invalid field.
pub fn lot(lot: &NewLot, currency: Currency) -> Result<(), Rejection> {
    text("label", Some(&lot.label), LABEL_BYTES_MAX)?;
    text("title", Some(&lot.title), LINE_BYTES_MAX)?;
    text("description", lot.description.as_ref(), TEXT_BYTES_MAX)?;
    text("condition", lot.condition.as_ref(), NOTE_BYTES_MAX)?;
    text("category", lot.category.as_ref(), LINE_BYTES_MAX)?;
    text("section", lot.section.as_ref(), LINE_BYTES_MAX)?;
    pictures("pictures", &lot.pictures)?;
    text("consignor", lot.consignor.as_ref(), CODE_BYTES_MAX)?;
    tiers(
        "premium",
        currency,
        lot.premium.as_deref().unwrap_or_default(),
    )?;
    require(
        lot.seller.is_none_or(|seller| !seller.0.is_nil()),
        "seller",
        "somebody",
    )?;
    if let Some(ring) = lot.ring {
        require(
            lot.closing == Closing::Live,
            "ring",
            "only a live lot has one",
        )?;
        self::ring(ring)?;
    }
    let low = lot.estimate_low.map_or(1, |low| low.minor);
    amounts(
        currency,
        [
            ("start", Some(lot.start), 1..=BID_MINOR_MAX),
            ("reserve", lot.reserve, lot.start.minor..=BID_MINOR_MAX),
            ("estimate_low", lot.estimate_low, 1..=BID_MINOR_MAX),
            ("estimate_high", lot.estimate_high, low..=BID_MINOR_MAX),
            ("fee", lot.fee, 0..=SHIPPING_MINOR_MAX),
            ("shipping", lot.shipping, 0..=SHIPPING_MINOR_MAX),
        ],
    )
}
