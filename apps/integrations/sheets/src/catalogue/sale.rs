//! Turns the lots of a table into edits of one sale.
//!
//! An import never destroys: an absent column or an empty cell keeps a lot's value, and only a cell such as `-` removes it.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use app_rules::accounts::person::parse_email;
use app_rules::auctions::saleroom::{
    BankAccount, Closing, ConsignorDetails, ConsignorEdit, FinePercent, LOTS_MAX, LotEdit,
    LotField, NewLot, PremiumTier, RINGS_MAX, TaxRate, TaxRule, check_consignor, check_lot,
    label_key,
};
use app_rules::{Moment, Money, UserId, fold, fold_code};
use jiff::Timestamp;
use uuid::Uuid;

use super::lots::{self, Lot, is_placeholder, missing_column};
use crate::columns::Field;
use crate::columns::Kind::{Amount, Exact};
use crate::plain_text::{one_line, plain_text};
use crate::table::Table;
use crate::{InputError, amount, ok_or_errors};

const MORE_FIELDS: &[Field] = &[
    Field::new("section", &["session", "chapter"]),
    Field::new("seller", &[]).of(Exact),
    Field::new(
        "consignor",
        &[
            "consigner",
            "consignorcode",
            "consignorid",
            "consignorno",
            "consignornumber",
            "sellercode",
            "vendor",
            "vendorcode",
            "vendorno",
            "source",
            "einlieferer",
        ],
    )
    .of(Exact),
    Field::new(
        "consignor_name",
        &["consignername", "sellername", "vendorname"],
    ),
    Field::new("consignor_address", &["selleraddress", "vendoraddress"]),
    Field::new(
        "consignor_mail",
        &["consignoremail", "selleremail", "vendoremail"],
    ),
    Field::new("consignor_iban", &["iban", "selleriban", "vendoriban"]).of(Exact),
    Field::new(
        "commission",
        &["sellerscommission", "vendorscommission", "commissionrate"],
    )
    .of(Exact),
    Field::new("premium", &["buyerspremium", "buyerpremium"]).of(Exact),
    Field::new("fee", &["lotfee", "buyersfee"]).of(Amount),
    Field::new("shipping", &["shippingcost", "shippingprice", "postage"]).of(Amount),
    Field::new("tax", &["taxrate", "vat", "vatrate"]).of(Exact),
    Field::new("tax_rule", &["taxscheme", "vatscheme"]),
    Field::new("hammer_tax", &["vatonhammer", "hammervat"]).of(Exact),
    Field::new("premium_tax", &["vatonpremium", "premiumvat"]).of(Exact),
    Field::new("commission_tax", &["vatoncommission", "commissionvat"]).of(Exact),
    Field::new("closing", &["biddingtype"]),
    Field::new(
        "ring",
        &["ringno", "ringnr", "ringnum", "ringnumber", "auctionring"],
    ),
];

/// The fields of a sale's table.
pub static FIELDS: LazyLock<Vec<Field>> = LazyLock::new(|| [lots::FIELDS, MORE_FIELDS].concat());

/// Parts of headings, in our five languages, that suggest an effect on who pays or gets how much.
const MONEY_STEMS: [&str; 36] = [
    "reserv",
    "price",
    "bid",
    "consign",
    "seller",
    "vendor",
    "owner",
    "commis",
    "premium",
    "shipping",
    "postage",
    "limit",
    "quantit",
    "preis",
    "ausruf",
    "aufgeld",
    "provision",
    "einliefer",
    "steuer",
    "prix",
    "vendeur",
    "frais",
    "precio",
    "vendedor",
    "comision",
    "impuesto",
    "цена",
    "резерв",
    "комисс",
    "продав",
    "комитент",
    "налог",
    "taxa",
    "taxe",
    "deposit",
    "increment",
];
/// Such headings that are too short to be searched for within words.
const MONEY_WORDS: [&str; 12] = [
    "tax", "vat", "gst", "fee", "fees", "qty", "mwst", "ust", "tva", "iva", "ндс", "bp",
];

/// The headings of the unused columns that may affect money. Nothing must be published until the user maps or excludes them.
#[must_use]
pub fn money_columns(table: &Table) -> Vec<String> {
    let affects_money = |heading: &&String| {
        let place = table
            .layout
            .headings
            .iter()
            .position(|known| known == *heading);
        let cells = || {
            table
                .rows
                .iter()
                .filter_map(|row| place.map(|place| row.cell(place)))
        };
        let name = fold(heading);
        let mut words = name.split(|letter: char| !letter.is_alphanumeric());
        let is_quantity = name.contains("quantit") || name.contains("qty");
        let is_neutral = |cell: &str| {
            cell.is_empty() || is_placeholder(cell) || cell == if is_quantity { "1" } else { "0" }
        };
        let is_amount = |cell: &str| {
            let has_unit = cell.ends_with('%') || !amount::currency_signs(cell).is_empty();
            has_unit && cell.len() <= 20 && cell.contains(|it: char| it.is_ascii_digit())
        };
        let has_money_heading = table.layout.misspelt.contains(heading)
            || MONEY_STEMS.iter().any(|stem| name.contains(stem))
            || words.any(|word| MONEY_WORDS.contains(&word));
        !cells().all(is_neutral)
            && (has_money_heading || cells().all(|cell| is_neutral(cell) || is_amount(cell)))
    };
    table
        .layout
        .unused
        .iter()
        .filter(affects_money)
        .cloned()
        .collect()
}

/// Converts a timestamp to the grid's type.
#[must_use]
pub fn moment(time: Timestamp) -> Moment {
    Moment::from_millis(u64::try_from(time.as_millisecond()).unwrap_or(0))
}

/// Reads `19`, `7,7` and `8.875 %`.
pub fn percent(text: &str) -> Result<FinePercent, String> {
    let number = text.trim_end_matches('%').trim().replace(',', ".");
    // A workbook's format may add zeros beyond the third decimal.
    let number = match number.split_once('.') {
        Some((_, decimals)) if decimals.len() > 3 => {
            number.trim_end_matches('0').trim_end_matches('.')
        }
        _ => &number,
    };
    FinePercent::read(number).ok_or_else(|| format!("{text} is no percentage such as 19 or 7.7"))
}

/// Like [`percent`], but rejects a fraction: spreadsheets store 20 % as 0.2, and some exports write that.
fn percent_cell(text: &str) -> Result<FinePercent, String> {
    match percent(text)? {
        FinePercent(1..1_000) if !text.contains('%') => Err(format!(
            "{text} may be a fraction or a percentage: write it with %, such as 20%"
        )),
        percent => Ok(percent),
    }
}

/// Reads `20`, `20 % added`, `19 % included` and `incl. 19%`.
pub fn tax_rate(text: &str) -> Result<TaxRate, String> {
    let lower = text.to_lowercase();
    let words = lower
        .split(|letter: char| !letter.is_alphabetic())
        .filter(|word| !word.is_empty());
    let is_included = match words.collect::<Vec<_>>()[..] {
        [] | ["added" | "plus" | "excl" | "zzgl"] => false,
        ["included" | "incl" | "inclusive" | "inkl"] => true,
        _ => return Err(format!("{text} is no tax rate such as 20% or 20% included")),
    };
    let percent = percent_cell(
        lower.trim_matches(|it: char| !it.is_ascii_digit() && it != '%' && it != '-'),
    )?;
    Ok(TaxRate {
        percent,
        is_included,
    })
}

/// Reads the name of a rule, however it is spaced.
pub fn tax_rule(text: &str) -> Result<TaxRule, String> {
    match text.to_lowercase().replace([' ', '-'], "_").as_str() {
        "premium_only" => Ok(TaxRule::PremiumOnly),
        "standard" => Ok(TaxRule::Standard),
        "margin" | "margin_scheme" => Ok(TaxRule::Margin),
        "included" => Ok(TaxRule::Included),
        _ => Err(format!(
            "{text} is none of premium_only, standard, margin and included"
        )),
    }
}

fn closing(text: &str) -> Result<Closing, String> {
    match text.to_lowercase().as_str() {
        "timed" => Ok(Closing::Timed),
        "silent" => Ok(Closing::Silent),
        "live" | "live auction" | "webcast" | "live webcast" | "simulcast" => Ok(Closing::Live),
        _ => Err(format!(
            "{text} is not timed, silent or live; for times say --map end_time=COLUMN"
        )),
    }
}

/// Reads `2` and `Ring 2`.
fn ring(text: &str) -> Result<u32, String> {
    let lower = text.to_lowercase();
    let number = lower.strip_prefix("ring").unwrap_or(&lower).trim().parse();
    let number = number.ok().filter(|ring| (1..=RINGS_MAX).contains(ring));
    number.ok_or_else(|| {
        format!("{text} is no ring number from 1 to {RINGS_MAX}; for another kind of column say --leave-out COLUMN")
    })
}

impl Lot {
    /// A cell that has a value.
    fn value(&self, name: &str) -> Option<&str> {
        self.cells
            .get(name)
            .map(String::as_str)
            .filter(|cell| !is_placeholder(cell))
    }

    fn parsed<T>(
        &self,
        name: &str,
        read: fn(&str) -> Result<T, String>,
        errors: &mut Vec<InputError>,
    ) -> Option<T> {
        let report = |reason| errors.push(InputError::at(self.line, name, reason));
        read(self.value(name)?).map_err(report).ok()
    }

    const fn money(&self, minor: i64) -> Money {
        Money {
            minor,
            currency: self.currency,
        }
    }

    fn flat_rate(&self, name: &str, errors: &mut Vec<InputError>) -> Option<Vec<PremiumTier>> {
        let (from, percent) = (self.money(0), self.parsed(name, percent_cell, errors)?);
        Some(vec![PremiumTier { from, percent }])
    }

    fn user(&self) -> Option<UserId> {
        Uuid::try_parse(self.value("seller")?).ok().map(UserId)
    }

    /// Other software has the consignor's code or name in the column `seller`.
    fn consignor(&self) -> Option<String> {
        let seller = self.value("seller").filter(|_| self.user().is_none());
        let code = self.value("consignor").or(seller);
        let name = self
            .value("consignor_name")
            .filter(|_| self.user().is_none());
        code.or(name).map(one_line)
    }

    fn edit(&self, is_new: bool, errors: &mut Vec<InputError>) -> LotEdit {
        let money = |minor: Option<i64>| minor.map(|minor| self.money(minor));
        let text = |name| {
            self.value(name)
                .map(plain_text)
                .filter(|text| !text.is_empty())
        };
        // Values that the file only implies are for new lots.
        let has = |name| is_new || self.value(name).is_some();
        let estimate = self.estimate().filter(|_| is_new);
        let mut edit = LotEdit {
            label: self.number.clone(),
            title: Some(self.name.clone()).filter(|name| has("title") && !name.is_empty()),
            start: money(self.starting_price.filter(|_| has("starting_price"))),
            closing: self.parsed("closing", closing, errors),
            description: text("description"),
            condition: text("condition"),
            category: text("category"),
            section: self.value("section").map(one_line),
            estimate_low: money(self.estimate_low.or(estimate.map(|it| it.low))),
            estimate_high: money(self.estimate_high.or(estimate.map(|it| it.high))),
            reserve: money(self.reserve),
            seller: self.user(),
            consignor: self.consignor(),
            shipping: money(self.shipping),
            premium: self.flat_rate("premium", errors),
            fee: money(self.fee),
            tax: self.parsed("tax", percent_cell, errors),
            tax_rule: self.parsed("tax_rule", tax_rule, errors),
            hammer_tax: self.parsed("hammer_tax", tax_rate, errors),
            premium_tax: self.parsed("premium_tax", tax_rate, errors),
            commission_tax: self.parsed("commission_tax", tax_rate, errors),
            ends_at: self.end.map(moment),
            ring: self.parsed("ring", ring, errors),
            ..LotEdit::default()
        };
        // Without a closing in the file, only the sale knows whether an existing lot is live.
        let is_not_live = edit.closing.map_or(is_new, |it| it != Closing::Live);
        if edit.ring.take_if(|_| is_not_live).is_some() {
            let reason =
                "only a live lot has a ring: write live in the column closing, or empty this cell";
            errors.push(InputError::at(self.line, "ring", reason));
        }
        let is_removed = |field: &&LotField| {
            let cell = self.cells.get(field.as_str());
            let is_zero_reserve = **field == LotField::Reserve && self.reserve.is_none();
            !is_new
                && field.is_optional()
                && cell.is_some_and(|cell| is_placeholder(cell) || is_zero_reserve)
        };
        edit.clear = LotField::ALL.iter().filter(is_removed).copied().collect();
        edit
    }

    fn consignor_details(&self, errors: &mut Vec<InputError>) -> ConsignorDetails {
        let name = self.value("consignor_name").map(one_line);
        let holder = name
            .clone()
            .or_else(|| self.consignor())
            .unwrap_or_default();
        let bank = |number| BankAccount {
            holder,
            number,
            bank_code: None,
        };
        let mail = self.value("consignor_mail").map(one_line);
        let details = ConsignorDetails {
            name,
            address: self.value("consignor_address").map(plain_text),
            mail: mail.map(|mail| parse_email(&mail).unwrap_or(mail)),
            bank: self.value("consignor_iban").map(one_line).map(bank),
            commission: self.flat_rate("commission", errors),
            ..ConsignorDetails::default()
        };
        self.check_details(&details, errors);
        details
    }

    /// Checks each detail by itself, so that all errors are found, each with its column.
    fn check_details(&self, details: &ConsignorDetails, errors: &mut Vec<InputError>) {
        type Select = fn(&mut ConsignorDetails, &ConsignorDetails);
        let parts: [(&str, Select); 5] = [
            ("consignor_name", |one, all| one.name.clone_from(&all.name)),
            ("consignor_address", |one, all| {
                one.address.clone_from(&all.address)
            }),
            ("consignor_mail", |one, all| one.mail.clone_from(&all.mail)),
            // A row without a consignor has no holder, which is reported by itself.
            ("consignor_iban", |one, all| {
                one.bank = all.bank.clone().filter(|it| !it.holder.is_empty())
            }),
            ("commission", |one, all| {
                one.commission.clone_from(&all.commission)
            }),
        ];
        for (name, select) in parts {
            let mut one = ConsignorDetails::default();
            select(&mut one, details);
            if let Err(rejection) = check_consignor(&one, self.currency) {
                errors.push(InputError::at(self.line, name, rejection.to_string()));
            }
        }
    }
}

/// The requests for a table.
#[derive(Debug, Default)]
pub struct SaleEdits {
    /// One for each lot, in the order of the file, and without pictures.
    pub lots: Vec<LotEdit>,
    /// The consignors of whom the file has details.
    pub consignors: Vec<ConsignorEdit>,
}

/// A new lot as its edit would create it.
#[must_use]
pub fn new_lot(edit: &LotEdit) -> Option<NewLot> {
    let lot = NewLot::new(edit.label.clone(), edit.title.clone()?, edit.start?);
    Some(edit.applied_to(lot))
}

/// Takes a consignor's details from a further row, or returns the field in which the rows contradict each other.
fn merge(known: &mut ConsignorDetails, more: ConsignorDetails) -> Result<(), &'static str> {
    fn take<T: PartialEq>(
        name: &'static str,
        known: &mut Option<T>,
        more: Option<T>,
    ) -> Result<(), &'static str> {
        match (known.as_ref(), more) {
            (Some(known), Some(more)) if *known != more => return Err(name),
            (None, more) => *known = more,
            _ => {}
        }
        Ok(())
    }
    take("consignor_name", &mut known.name, more.name)?;
    take("consignor_address", &mut known.address, more.address)?;
    take("consignor_mail", &mut known.mail, more.mail)?;
    take("commission", &mut known.commission, more.commission)?;
    let numbers = known.bank.as_ref().zip(more.bank.as_ref());
    let is_same =
        numbers.is_some_and(|(one, other)| fold_code(&one.number) == fold_code(&other.number));
    take(
        "consignor_iban",
        &mut known.bank,
        more.bank.filter(|_| !is_same),
    )
}

fn consignors(lots: &[Lot], errors: &mut Vec<InputError>) -> Vec<ConsignorEdit> {
    let (mut all, mut places) = (Vec::<ConsignorEdit>::new(), BTreeMap::new());
    for lot in lots {
        let details = lot.consignor_details(errors);
        if details == ConsignorDetails::default() {
            continue;
        }
        let Some(code) = lot
            .consignor()
            .or_else(|| lot.user().map(|user| user.to_string()))
        else {
            let reason = "the row has a consignor's details or commission, but no consignor";
            errors.push(InputError::at(lot.line, "consignor", reason));
            continue;
        };
        let place = *places.entry(fold_code(&code)).or_insert(all.len());
        match all
            .get_mut(place)
            .map(|known| merge(&mut known.details, details.clone()))
        {
            None => all.push(ConsignorEdit {
                code,
                details,
                clear: Vec::new(),
            }),
            Some(Ok(())) => {}
            Some(Err(name)) => {
                let reason = format!("an earlier row has another one for the consignor {code}");
                errors.push(InputError::at(lot.line, name, reason));
            }
        }
    }
    all
}

/// The errors of a lot that the sale does not have yet.
fn check_new(table: &Table, lot: &Lot, edit: &LotEdit, errors: &mut Vec<InputError>) {
    for (name, is_missing) in [
        ("title", edit.title.is_none()),
        ("starting_price", edit.start.is_none()),
    ] {
        let column = missing_column(table, name);
        match (is_missing, table.layout.heading(name)) {
            (true, None) if !errors.contains(&column) => errors.push(column),
            (true, Some(_)) if name == "title" => {
                errors.push(InputError::at(lot.line, name, "must not be empty"))
            }
            (true, Some(_)) => {
                let reason = "must not be empty; --starting-price gives one to lots without";
                errors.push(InputError::at(lot.line, name, reason));
            }
            _ => {}
        }
    }
    if let Some(Err(rejection)) = new_lot(edit).map(|new| check_lot(&new, lot.currency)) {
        errors.push(InputError::of_line(lot.line, rejection.to_string()));
    }
}

/// The edits that bring a table into a sale, or all its errors. `known` has the labels of the sale's lots, in catalogue order.
pub fn edits(table: &Table, lots: &[Lot], known: &[String]) -> Result<SaleEdits, Vec<InputError>> {
    let mut errors = Vec::new();
    let places: BTreeMap<String, usize> = known
        .iter()
        .map(|label| label_key(label))
        .zip(1..)
        .collect();
    let mut new = lots
        .iter()
        .filter(|lot| !places.contains_key(&label_key(&lot.number)));
    if let Some(lot) = new.nth(LOTS_MAX.saturating_sub(known.len())) {
        let reason = format!("a sale has at most {LOTS_MAX} lots: make another from here on");
        return Err(vec![InputError::of_line(lot.line, reason)]);
    }
    let (mut edits, mut above) = (Vec::with_capacity(lots.len()), None);
    for lot in lots {
        let (first, own) = (lots[0].currency, lot.currency);
        if own != first {
            let reason = format!("{own}, and the first lot is in {first}: a sale has one currency");
            errors.push(InputError::at(lot.line, "currency", reason));
        }
        let place = places.get(&label_key(&lot.number));
        let mut edit = lot.edit(place.is_none(), &mut errors);
        // A lot ends together with the one that it is put after, so those behind the sale's last lot name none.
        let is_inside = place.map_or(above.is_some(), |place| *place < known.len());
        let before = std::mem::replace(&mut above, is_inside.then(|| lot.number.clone()));
        if place.is_none() {
            edit.after = before;
            check_new(table, lot, &edit, &mut errors);
        }
        edits.push(edit);
    }
    let consignors = consignors(lots, &mut errors);
    errors.sort_by_key(|error| error.line);
    ok_or_errors(
        SaleEdits {
            lots: edits,
            consignors,
        },
        table.with_cell_refs(errors),
    )
}

#[cfg(test)]
mod tests;
