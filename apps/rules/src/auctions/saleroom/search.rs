//! Searches for lots in all sales and single auctions, with bounded work per step.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::checks::{LINE_BYTES_MAX, require};
use super::messages::{
    FindLots, FoundLot, FoundLots, LotGroup, LotOrder, LotState, ROWS_DEFAULT, ROWS_MAX, Rejection,
    SEARCH_RESULTS_MAX, SaleStage, SearchCursor, label_key,
};
use super::state::Sale;
use super::words::{SearchWord, folded, label_in};
use crate::auctions::auction::{self, AuctionDomain, AuctionView, Outcome, Status};
use crate::ids::AuctionId;
use crate::moment::Moment;
use crate::money::Money;

/// The most lots and sales that one step of a search reads. Commands wait for that step.
const READS_MAX: usize = 256;
/// The most words of a query.
const WORDS_MAX: usize = 8;
const CATEGORIES_MAX: usize = 100;

/// A search, with its results so far.
#[derive(Debug)]
pub struct Search<'a> {
    request: &'a FindLots,
    words: Vec<SearchWord>,
    /// The lot number that the query consists of.
    label: Option<String>,
    place: Vec<SearchWord>,
    total: u32,
    /// By their names in lower case.
    categories: BTreeMap<String, LotGroup>,
    lots: Vec<FoundLot>,
}

impl<'a> Search<'a> {
    /// Starts a search.
    ///
    /// # Errors
    /// The query exceeds a limit.
    pub fn new(request: &'a FindLots) -> Result<Self, Rejection> {
        let parse = |field, text: &Option<String>| {
            let text = text.as_deref().unwrap_or_default();
            let rule = format!("at most {WORDS_MAX} words and {LINE_BYTES_MAX} bytes");
            require(text.len() <= LINE_BYTES_MAX, field, &rule)?;
            let words = SearchWord::parse_all(text);
            require(words.len() <= WORDS_MAX, field, &rule).map(|()| words)
        };
        require(
            request.skip < SEARCH_RESULTS_MAX,
            "skip",
            &format!("below {SEARCH_RESULTS_MAX}: narrow the search"),
        )?;
        Ok(Self {
            request,
            words: parse("q", &request.q)?,
            label: request.q.as_deref().and_then(label_in),
            place: parse("place", &request.place)?,
            total: 0,
            categories: BTreeMap::new(),
            lots: Vec::new(),
        })
    }

    /// The folded words that the search words of a sale must contain for one of its lots to match without typos.
    #[must_use]
    pub fn required_words(&self) -> Vec<String> {
        let words = self
            .words
            .iter()
            .filter(|_| self.label.is_none())
            .chain(&self.place);
        words.map(|word| word.text.clone()).collect()
    }

    /// The number of typos with which a lot matches all filters except its category. Typos are not tolerated in `extra`.
    fn match_typos(
        &self,
        (label, words, extra): (&str, &str, &str),
        price: Money,
        ends_at: Moment,
    ) -> Option<u32> {
        let (request, unit) = (self.request, 10_i128.pow(price.currency.minor_digits()));
        let (minor, code) = (i128::from(price.minor), price.currency.code());
        let matches = request
            .currency
            .as_ref()
            .is_none_or(|it| it.eq_ignore_ascii_case(code))
            && request
                .price_from
                .is_none_or(|from| minor >= i128::from(from) * unit)
            && request
                .price_to
                .is_none_or(|to| minor <= i128::from(to) * unit)
            && request.ends_after.is_none_or(|after| ends_at > after)
            && request.ends_before.is_none_or(|before| ends_at < before);
        if matches
            && self
                .label
                .as_ref()
                .is_some_and(|wanted| *wanted == label_key(label))
        {
            return Some(0);
        }
        let typos = |word: &SearchWord| {
            word.matches_exactly(extra)
                .then_some(0)
                .or_else(|| word.typos(words))
        };
        matches.then(|| self.words.iter().map(typos).sum())?
    }

    fn not_in_title(&self, label: &str, title: &str) -> u32 {
        if self.words.is_empty() || self.label.as_ref() == Some(&label_key(label)) {
            return 0;
        }
        let title = folded(title);
        self.words
            .iter()
            .filter(|word| word.typos(&title).is_none())
            .count() as u32
    }

    fn count_category(&mut self, group: LotGroup) {
        let lots = group.lots;
        let known = self.categories.entry(group.name.to_lowercase());
        known
            .and_modify(|known| known.lots += lots)
            .or_insert(group);
    }

    fn add(&mut self, lot: FoundLot) {
        if let Some(name) = lot.category.clone() {
            self.count_category(LotGroup { name, lots: 1 });
        }
        let lower = |name: &Option<String>| name.as_ref().map(|name| name.to_lowercase());
        if self.request.category.is_none() || lower(&self.request.category) == lower(&lot.category)
        {
            self.total += 1;
            self.lots.push(lot);
        }
    }

    /// Adds a single auction to the results if it matches.
    pub fn consider_auction(&mut self, auction: &AuctionView) {
        let terms = &auction.terms;
        let minor = auction.current_price.unwrap_or(terms.starting_price);
        let (price, ends_at) = (
            Money {
                minor,
                currency: terms.currency,
            },
            auction.end_time.into(),
        );
        let words = folded(&format!("{} {}", terms.title, terms.category));
        let may_match = self.place.is_empty() && self.request.sale_id.is_none();
        let Some(typos) = self
            .match_typos(("", &words, ""), price, ends_at)
            .filter(|_| may_match)
        else {
            return;
        };
        self.add(FoundLot {
            id: terms.auction_id.0,
            lot: None,
            label: None,
            title: terms.title.clone(),
            category: Some(terms.category.clone()).filter(|name| !name.is_empty()),
            picture: None,
            place: None,
            price,
            bids: auction.bids,
            ends_at,
            state: match auction.outcome {
                Some(Outcome::Sold { .. }) => LotState::Sold,
                Some(Outcome::NotSold { .. }) => LotState::Passed,
                None if auction.status == Status::Cancelled => LotState::Withdrawn,
                None => LotState::Open,
            },
            mistakes: typos,
            not_in_title: self.not_in_title("", &terms.title),
            live: None,
        });
    }

    fn may_match(&self, sale: &Sale) -> bool {
        let is_in_place = |word: &SearchWord| {
            word.typos(&folded(sale.terms.place.as_deref().unwrap_or_default()))
                .is_some()
        };
        let has_candidates = match self.request.ended {
            true => sale.lots.len() > sale.unfinished as usize,
            false => sale.unfinished > 0,
        };
        has_candidates
            && sale.stage != SaleStage::Draft
            && !sale.is_single
            && self.place.iter().all(is_in_place)
    }

    fn consider_lot(&mut self, sale: &Sale, number: u32) {
        let lot = sale.lot(number);
        if lot.is_unfinished() == self.request.ended || lot.state == LotState::Withdrawn {
            return;
        }
        let price = lot
            .lead
            .map_or(lot.entry.start, |lead| sale.money(lead.price));
        if let Some(typos) = self.match_typos(
            (&lot.entry.label, &lot.words, &lot.extra_words),
            price,
            lot.ends_at.into(),
        ) {
            self.add(FoundLot {
                id: sale.sale_id,
                lot: Some(number),
                label: Some(lot.entry.label.clone()),
                title: lot.entry.title.clone(),
                category: lot.entry.category.clone(),
                picture: lot.entry.pictures.first().cloned(),
                place: sale.terms.place.clone(),
                price,
                bids: lot.bids,
                ends_at: lot.ends_at.into(),
                state: lot.state,
                mistakes: typos,
                not_in_title: self.not_in_title(&lot.entry.label, &lot.entry.title),
                live: lot.live_status(),
            });
        }
    }

    /// Searches a batch of lots of these sales, skipping `skip` of the first. Returns where to continue.
    pub(super) fn search_sales<'s>(
        &mut self,
        sales: impl Iterator<Item = &'s Sale>,
        mut skip: u32,
    ) -> Option<SearchCursor> {
        let (mut reads, only) = (0, self.request.sale_id);
        for sale in sales.take_while(|sale| only.is_none_or(|id| id == sale.sale_id)) {
            let lots = if self.may_match(sale) {
                sale.lots.len() as u32
            } else {
                0
            };
            // A sale that is skipped counts as one read.
            for number in std::mem::take(&mut skip)..lots.max(1) {
                if reads >= READS_MAX {
                    return Some(SearchCursor::Sale(sale.sale_id, number));
                }
                reads += 1;
                if number < lots {
                    self.consider_lot(sale, number + 1);
                }
            }
        }
        self.request
            .sale_id
            .is_none()
            .then_some(SearchCursor::Auctions(None))
    }

    /// Searches a batch of single auctions. Returns where to continue.
    pub(super) fn search_auctions(
        &mut self,
        auctions: &AuctionDomain,
        after: Option<AuctionId>,
    ) -> Option<SearchCursor> {
        let status = Some(if self.request.ended {
            Status::Ended
        } else {
            Status::Open
        });
        let query = auction::Query::Auctions {
            status,
            category: None,
            text: None,
            after,
            limit: READS_MAX,
        };
        let part = auctions.query(&query, None);
        let auction::Answer::Auctions(rows) = part.answer else {
            return None;
        };
        rows.iter()
            .for_each(|auction| self.consider_auction(auction));
        let scanned_to = part
            .looked_upto
            .map(|id| AuctionId(uuid::Uuid::from_u128(id)));
        let last = rows.last().filter(|_| rows.len() >= READS_MAX);
        let after = scanned_to.or(last.map(|auction| auction.terms.auction_id))?;
        Some(SearchCursor::Auctions(Some(after)))
    }

    /// Adds another step's results.
    pub fn merge(&mut self, part: FoundLots) {
        self.total += part.total;
        part.categories
            .into_iter()
            .for_each(|group| self.count_category(group));
        self.lots.extend(part.lots);
        self.sort_and_truncate();
    }

    /// Keeps the lots up to the end of the requested page.
    fn sort_and_truncate(&mut self) {
        let request = self.request;
        self.lots.sort_by_cached_key(|lot| {
            let end = i128::from(lot.ends_at.0.as_millis());
            // In thousandths of a unit, whatever the currency's digits.
            let price = i128::from(lot.price.minor) * 1_000
                / 10_i128.pow(lot.price.currency.minor_digits());
            let place = match request.sort {
                LotOrder::End if request.ended => -end,
                LotOrder::End => end,
                LotOrder::Cheapest => price,
                LotOrder::Dearest => -price,
            };
            (lot.mistakes, lot.not_in_title, place, lot.id, lot.lot)
        });
        let end = request.skip + request.limit.unwrap_or(ROWS_DEFAULT).min(ROWS_MAX);
        self.lots.truncate(end.min(SEARCH_RESULTS_MAX) as usize);
    }

    /// The results to merge with those of other steps.
    #[must_use]
    pub fn into_partial(mut self) -> FoundLots {
        self.sort_and_truncate();
        FoundLots {
            total: self.total,
            is_partial: false,
            categories: self.categories.into_values().collect(),
            lots: self.lots,
        }
    }

    /// The requested page of the merged results.
    #[must_use]
    pub fn page(self) -> FoundLots {
        let skip = self.request.skip as usize;
        let mut found = self.into_partial();
        found.lots.drain(..skip.min(found.lots.len()));
        found.categories.sort_by_key(|group| Reverse(group.lots));
        found.categories.truncate(CATEGORIES_MAX);
        found
    }
}
