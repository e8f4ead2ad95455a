//! Arranges the sample lots as sales, with sections, sellers, shipping and tax rules.

use app_rules::auctions::saleroom::{Closing, NewLot, TaxRule};
use app_rules::{Money, UserId};
use sheets::catalogue::euro;
use uuid::Uuid;

use super::catalogue::{SampleLot, samples};

/// The sections in sale order, each with its categories and its shipping cost per lot, in euros.
const SECTIONS: [(&str, &[&str], Option<u64>); 6] = [
    (
        "Paintings, prints and photographs",
        &["paintings", "prints", "photographs"],
        Some(45),
    ),
    ("Jewellery and watches", &["jewellery", "watches"], Some(15)),
    ("Silver and ceramics", &["silver", "ceramics"], Some(25)),
    ("Furniture and instruments", &["furniture", "music"], None),
    ("Books and memorabilia", &["books", "memorabilia"], Some(9)),
    ("Wine", &["wine"], Some(30)),
];
/// The consignors; `None` is the auction house itself.
const SELLERS: [Option<u128>; 4] = [
    None,
    Some(0xaaaa_aaaa_aaaa_4aaa_8aaa_aaaa_aaaa_aaaa),
    Some(0xbbbb_bbbb_bbbb_4bbb_8bbb_bbbb_bbbb_bbbb),
    Some(0xcccc_cccc_cccc_4ccc_8ccc_cccc_cccc_cccc),
];
const CONDITIONS: [&str; 5] = [
    "Very good, with light wear that goes with its age.",
    "Good. Small scratches, seen from near.",
    "Restored with care some decades ago.",
    "Fair: signs of use throughout.",
    "Excellent. No damage was found.",
];
/// The objects donated to the charity.
const DONATIONS: [&str; 8] = [
    "match shirt",
    "six bottles",
    "archtop guitar",
    "Seven herons",
    "vase",
    "poster",
    "botanical plates",
    "pearl necklace",
];
/// The starting bid for a donated lot, in euros.
const DONATION_START: u64 = 10;
/// The live sale has one in this many lots.
const LIVE_EVERY: usize = 32;

fn numbered(lots: impl Iterator<Item = SampleLot>) -> Vec<SampleLot> {
    let lots = lots.zip(1..);
    lots.map(|(lot, number)| SampleLot { number, ..lot })
        .collect()
}

/// All lots, section by section.
pub(crate) fn sale() -> Vec<SampleLot> {
    let mut lots = samples();
    lots.sort_by_key(SampleLot::section);
    numbered(lots.into_iter())
}

/// A few donated lots for a silent auction.
pub(crate) fn charity() -> Vec<SampleLot> {
    let lots = samples();
    let first_lot_of = |object: &&str| {
        lots.iter()
            .find(|lot| lot.title.ends_with(&format!(", {object}")))
    };
    numbered(
        DONATIONS
            .iter()
            .filter_map(first_lot_of)
            .map(|lot| SampleLot {
                start: DONATION_START,
                reserve: None,
                is_donated: true,
                ..lot.clone()
            }),
    )
}

/// A selection from all sections, as live lots.
pub(crate) fn live() -> Vec<SampleLot> {
    numbered(sale().into_iter().step_by(LIVE_EVERY).map(|lot| SampleLot {
        reserve: None,
        is_live: true,
        ..lot
    }))
}

impl SampleLot {
    fn section(&self) -> Option<usize> {
        let mut sections = SECTIONS.iter();
        sections.position(|(_, categories, _)| categories.contains(&self.category.as_str()))
    }

    /// Builds the lot, without pictures.
    pub(crate) fn lot(&self) -> NewLot {
        let euros = |whole: u64| Money {
            minor: whole.cast_signed() * 100,
            currency: euro(),
        };
        let one_of = |count: usize| self.seed as usize % count;
        let section = self.section().map(|place| SECTIONS[place]);
        let seller = SELLERS[one_of(SELLERS.len())].filter(|_| !self.is_donated);
        NewLot {
            description: Some(self.description.clone()),
            condition: Some(CONDITIONS[one_of(CONDITIONS.len())].to_owned()),
            category: Some(self.category.clone()),
            section: section
                .filter(|_| !self.is_donated)
                .map(|(name, ..)| name.to_owned()),
            estimate_low: Some(euros(self.low)),
            estimate_high: Some(euros(self.high)),
            reserve: self.reserve.map(euros),
            seller: seller.map(|id| UserId(Uuid::from_u128(id))),
            closing: if self.is_donated {
                Closing::Silent
            } else if self.is_live {
                Closing::Live
            } else {
                Closing::Timed
            },
            shipping: section.and_then(|(.., shipping)| shipping).map(euros),
            tax_rule: (seller.is_some() && one_of(3) == 0).then_some(TaxRule::Margin),
            ..NewLot::new(
                self.number.to_string(),
                self.title.clone(),
                euros(self.start),
            )
        }
    }
}

/// Lots of [`sale`] in CSV.
pub(crate) fn table(lots: &[SampleLot]) -> anyhow::Result<String> {
    let heading = "lot,title,category,description,estimate_low,estimate_high,starting_price,reserve,currency,\
                   section,condition,seller,shipping,tax_rule";
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(heading.split(','))?;
    let amount = |money: Money| euro().format_amount(money.minor);
    for lot in lots.iter().map(SampleLot::lot) {
        let cells = [
            Some(lot.label),
            Some(lot.title),
            lot.category,
            lot.description,
            lot.estimate_low.map(amount),
            lot.estimate_high.map(amount),
            Some(amount(lot.start)),
            lot.reserve.map(amount),
            Some("EUR".to_owned()),
            lot.section,
            lot.condition,
            lot.seller.map(|seller| seller.0.to_string()),
            lot.shipping.map(amount),
            lot.tax_rule.map(|_| "margin".to_owned()),
        ];
        writer.write_record(cells.map(Option::unwrap_or_default))?;
    }
    Ok(String::from_utf8(writer.into_inner()?)?)
}
