//! Finds the lots that an earlier import put on sale, even if the file was corrected since.
//!
//! An unchanged file is recognised by its idempotency keys. A corrected file is recognised by its lots: if most of them are in
//! a running sale with the same number and title, the file belongs to that sale, and no lot is imported twice.

use std::collections::BTreeMap;

use cli_shared::api::Money;
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::lots::Lot;
use crate::client::{Auction, Item};

/// The minimum similarity, from 0 to 1, of two titles that differ only by a typo.
const TITLE_SIMILARITY_MIN: f64 = 0.85;
/// The tolerance for the start times of lots from the same import.
const START_TOLERANCE: SignedDuration = SignedDuration::from_mins(1);

/// For each lot, the auction that an earlier import of the same sale created, if any.
pub(crate) fn find<'a>(lots: &[Lot], auctions: &'a [Auction]) -> Vec<Option<&'a Auction>> {
    let mut by_number: BTreeMap<&str, Vec<(&str, &Auction)>> = BTreeMap::new();
    for auction in auctions {
        let parts = auction.title.strip_prefix("Lot ");
        if let Some((number, name)) = parts.and_then(|rest| rest.split_once(": "))
            && auction.status != "cancelled"
        {
            by_number.entry(number).or_default().push((name, auction));
        }
    }
    let candidates = |lot: &Lot| {
        by_number
            .get(lot.number.as_str())
            .map_or(&[][..], Vec::as_slice)
    };
    let mut found: Vec<Option<&Auction>> = lots
        .iter()
        .map(|lot| {
            let similarity = |name: &str| strsim::normalized_damerau_levenshtein(name, &lot.name);
            candidates(lot)
                .iter()
                .map(|(name, auction)| (similarity(name), auction.can_still_sell(), *auction))
                .filter(|(similarity, ..)| *similarity >= TITLE_SIMILARITY_MIN)
                .max_by(|one, other| one.0.total_cmp(&other.0).then(one.1.cmp(&other.1)))
                .map(|(.., auction)| auction)
        })
        .collect();
    let known: Vec<&Auction> = found.iter().flatten().copied().collect();
    if known.len() * 2 < lots.len() || !known.iter().any(|auction| auction.can_still_sell()) {
        return vec![None; lots.len()];
    }
    let opened = known.iter().map(|auction| auction.start_time);
    let (Some(first), Some(last)) = (opened.clone().min(), opened.max()) else {
        return found;
    };
    let is_of_the_sale = |auction: &Auction| {
        first.duration_since(auction.start_time) <= START_TOLERANCE
            && auction.start_time.duration_since(last) <= START_TOLERANCE
    };
    for (lot, found) in lots.iter().zip(&mut found) {
        if found.is_none() {
            let mut of_the_sale = candidates(lot)
                .iter()
                .filter(|(_, auction)| is_of_the_sale(auction));
            *found = of_the_sale.next().map(|(_, auction)| *auction);
        }
    }
    found
}

/// The names of the fields in which a lot's request differs from its existing auction.
pub(crate) fn differences(request: &Value, auction: &Auction, item: &Item) -> Vec<&'static str> {
    let amount = |money: &Option<Money>| money.as_ref().map(|money| json!(money.amount));
    let estimate = auction.estimate.as_ref();
    let estimate = estimate.map(|it| json!({"low": it.low.amount, "high": it.high.amount}));
    let existing_values = [
        ("title", Some(json!(auction.title))),
        ("category", Some(json!(auction.category))),
        ("currency", Some(json!(auction.currency))),
        ("starting_price", Some(json!(auction.starting_price.amount))),
        ("reserve_price", amount(&auction.reserve_price)),
        ("estimate", estimate),
    ];
    let mut different: Vec<&str> = existing_values
        .into_iter()
        .filter(|(field, value)| request.get(*field) != value.as_ref())
        .map(|(field, _)| field)
        .collect();
    if request["item"]["description"] != json!(item.description) {
        different.push("description");
    }
    if request["item"]["images"] != json!(item.images) {
        different.push("images");
    }
    different
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use uuid::Uuid;

    use super::*;
    use crate::parsers::columns::Columns;
    use crate::parsers::lots::{Defaults, FIELDS, REPEATED, read};
    use crate::parsers::table::{self, Format};

    fn lots(names: &[&str]) -> Vec<Lot> {
        let mut text = "lot,title,starting_price\n".to_owned();
        for (place, name) in names.iter().enumerate() {
            text.push_str(&format!("{},{name},1.00\n", place + 1));
        }
        let columns = Columns::new(FIELDS, REPEATED, &[], &[]).expect("known fields");
        let table = table::read(text.as_bytes(), Format::default(), &columns).expect("a table");
        read(&table, &Defaults::default(), &mut Vec::new()).expect("valid")
    }

    /// Builds auctions from their title, status and start time in Unix seconds.
    fn auctions(shown: &[(&str, &str, i64)]) -> Vec<Auction> {
        let auction = |(title, status, second): &(&str, &str, i64)| {
            let start = Timestamp::from_second(*second).expect("a time");
            let price = json!({"amount": "1.00", "currency": "EUR"});
            serde_json::from_value(json!({
                "auction_id": Uuid::nil(), "item_id": Uuid::nil(), "host_id": Uuid::nil(), "title": title,
                "category": "", "currency": "EUR", "status": status, "bids": 0, "start_time": start,
                "starting_price": price, "minimum_next": price, "end_time": start, "extensions": 0,
            }))
            .expect("an auction")
        };
        shown.iter().map(auction).collect()
    }

    fn found(names: &[&str], auctions: &[Auction]) -> Vec<Option<String>> {
        let found = find(&lots(names), auctions).into_iter();
        found
            .map(|auction| auction.map(|auction| auction.title.clone()))
            .collect()
    }

    #[test]
    fn a_corrected_file_is_matched_to_the_existing_lots() {
        let sale = auctions(&[
            ("Lot 1: Clock", "open", 100),
            ("Lot 2: Oak chiar", "open", 100),
            ("Lot 3: Thing", "open", 101),
            ("Lot 4: Bowl", "cancelled", 101),
            ("Lot 3: Silver spoon", "open", 9_000),
        ]);
        let names = ["Clock", "Oak chair", "Meissen figure", "Bowl"];
        let [clock, chair, figure, bowl] = found(&names, &sale).try_into().expect("four");
        assert_eq!(clock.as_deref(), Some("Lot 1: Clock"));
        assert_eq!(chair.as_deref(), Some("Lot 2: Oak chiar"));
        assert_eq!(figure.as_deref(), Some("Lot 3: Thing"), "a new title");
        assert_eq!(bowl, None, "a cancelled lot can be imported again");
    }

    #[test]
    fn another_sale_has_its_own_lots() {
        let other = auctions(&[("Lot 1: Clock", "open", 100), ("Lot 2: Ring", "open", 100)]);
        assert_eq!(found(&["Clock", "Vase", "Cup"], &other), [None, None, None]);
        let over = auctions(&[
            ("Lot 1: Clock", "ended", 100),
            ("Lot 2: Vase", "ended", 100),
        ]);
        assert_eq!(found(&["Clock", "Vase", "Cup"], &over), [None, None, None]);
    }
}
