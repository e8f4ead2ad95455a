//! Renders a history as text, one line per step.

mod auction;
mod edits;
mod event;
mod invoices;
mod live;
mod sale;

use std::io::Write;

use app_rules::auctions::saleroom::{self, SaleStage};
use app_rules::{Change, Named};
use cli_platform::replay::{Entry, Renderer};
use cli_shared::output::plain;

use super::lot::of_sale;
use auction::AuctionText;
pub(crate) use auction::alias_of;
pub(super) use auction::count;
use event::EventText;
use sale::SaleText;

/// Writes lines to `out`.
pub(crate) struct Text<W> {
    /// Whether to show data that is restricted to the host and staff.
    is_private: bool,
    is_of_one_lot: bool,
    out: W,
    entity: Option<EntityText>,
    /// Built from the entity's creation, and printed above the first line.
    heading: String,
    rendered_count: u64,
}

enum EntityText {
    Auction(Box<AuctionText>),
    Event(Box<EventText>),
    Sale(Box<SaleText>),
}

impl<W: Write> Text<W> {
    pub(crate) fn new(is_private: bool, out: W) -> Self {
        Self {
            is_private,
            is_of_one_lot: false,
            out,
            entity: None,
            heading: String::new(),
            rendered_count: 0,
        }
    }

    /// Whether the entries are narrowed to one lot of a sale.
    pub(crate) fn of_one_lot(mut self, is_of_one_lot: bool) -> Self {
        self.is_of_one_lot = is_of_one_lot;
        self
    }

    fn sale_line(
        &mut self,
        entry: &Entry<Change>,
        sale_change: &saleroom::Change,
    ) -> anyhow::Result<Option<String>> {
        match (sale_change, &mut self.entity) {
            (saleroom::Change::Set(sale), None) if sale.stage == SaleStage::Draft => {
                let text = SaleText::new(self.is_private, self.is_of_one_lot);
                self.heading = text.heading(sale);
                self.entity = Some(EntityText::Sale(Box::new(text)));
                Ok(None)
            }
            (_, None) => Err(app_api::MissingCreation.into()),
            (_, Some(EntityText::Sale(text))) => Ok(text.line(entry.at, sale_change)),
            (saleroom::Change::Invoice(invoice), Some(EntityText::Auction(text))) => {
                Ok(text.invoice(entry.at, invoice))
            }
            (_, Some(EntityText::Auction(_) | EntityText::Event(_))) => Ok(None),
        }
    }

    fn line(&mut self, entry: &Entry<Change>, change: &Change) -> anyhow::Result<Option<String>> {
        use app_rules::auctions::auction::Change as AuctionChange;
        use app_rules::ticketing::box_office::Change as EventChange;

        if let Some(sale_change) = of_sale(change) {
            return self.sale_line(entry, sale_change);
        }
        match (change, &mut self.entity) {
            (Change::Auction(AuctionChange::AuctionCreated { host, auction, .. }), entity) => {
                let text = AuctionText::new(auction, self.is_private);
                self.heading = text.heading(*host);
                *entity = Some(EntityText::Auction(Box::new(text)));
                Ok(None)
            }
            (Change::BoxOffice(EventChange::EventCreated { host, event }), entity) => {
                let text = EventText::new(event, self.is_private);
                self.heading = text.heading(*host);
                *entity = Some(EntityText::Event(Box::new(text)));
                Ok(None)
            }
            (Change::Auction(change), Some(EntityText::Auction(text))) => {
                Ok(text.line(entry.at, change))
            }
            (Change::BoxOffice(change), Some(EntityText::Event(text))) => {
                Ok(text.line(entry.at, change))
            }
            (Change::Domain(Named(domain_change)), Some(EntityText::Event(text))) => {
                Ok(text.domain_change(entry.at, domain_change))
            }
            (Change::WaitingRoom(_) | Change::Domain(_), _) => Ok(None),
            (Change::Auction(_) | Change::BoxOffice(_), _) => Err(app_api::MissingCreation.into()),
        }
    }
}

impl<W: Write> Renderer<Change> for Text<W> {
    fn entry(&mut self, entry: &Entry<Change>, is_shown: bool) -> anyhow::Result<()> {
        for (_, change) in &entry.changes {
            let line = self.line(entry, change)?;
            if let Some(line) = line.filter(|_| is_shown) {
                if !self.heading.is_empty() {
                    writeln!(self.out, "{}", plain(&std::mem::take(&mut self.heading)))?;
                }
                writeln!(self.out, "{}", plain(line.trim_end()))?;
                self.rendered_count += 1;
            }
        }
        Ok(())
    }

    fn finish(&mut self) -> anyhow::Result<u64> {
        if !self.heading.is_empty() {
            writeln!(self.out, "{}\n(nothing happened)", plain(&self.heading))?;
        }
        self.out.flush()?;
        Ok(self.rendered_count)
    }
}

#[cfg(test)]
mod tests {
    use app_rules::auctions::auction;
    use app_rules::domains::DomainChange;
    use app_rules::{Currency, Moment, Money};
    use grid_core::Timestamp;
    use serde_json::json;
    use uuid::Uuid;

    use super::*;
    use crate::replay::sample;

    fn rendered(history: &[Entry<Change>], is_private: bool) -> String {
        let mut text = Text::new(is_private, Vec::new());
        for entry in history {
            text.entry(entry, true).expect("written");
        }
        text.finish().expect("written");
        String::from_utf8(text.out).expect("text")
    }

    #[test]
    fn an_auction_is_rendered_with_its_clock_and_prices() {
        insta::assert_snapshot!("auction", rendered(&sample::auction(), false));
    }

    #[test]
    fn the_private_view_identifies_bidders() {
        insta::assert_snapshot!("auction_private", rendered(&sample::auction(), true));
    }

    #[test]
    fn an_event_is_rendered_with_its_remaining_seats() {
        insta::assert_snapshot!("event", rendered(&sample::event(), false));
        let private = rendered(&sample::event(), true);
        assert!(private.contains("payment pay-1"), "{private}");
        assert!(!rendered(&sample::event(), false).contains("pay-1"));
    }

    #[test]
    fn changes_of_declared_domains_are_rendered_by_name_only() {
        let [event, other, order, buyer, ticket] = [5, 6, 77, 88, 99].map(Uuid::from_u128);
        let total = Money {
            minor: 5_000,
            currency: Currency::from_code("EUR").expect("known"),
        };
        let at = Moment::from(Timestamp::from_millis(sample::START_MS));
        let ordered = |event| {
            json!({"order": {"order_id": order, "event_id": event, "buyer": buyer, "ordered_at": at,
                "seats": ["Floor-1-1"], "total": total, "stage": "open", "url": "https://pay.example/secret"}})
        };
        let let_in = json!({"event_id": event,
            "admission": {"ticket_id": ticket, "seat": "Floor-1-1", "at": at, "by": buyer}});
        let order_changes = [
            json!({"Changed": ordered(event)}),
            json!({"OwnChanged": ordered(event)}),
            json!({"Changed": ordered(other)}),
            json!({"LetIn": let_in}),
        ];
        let mut history = sample::event();
        let last = history.last_mut().expect("the history has an entry");
        last.changes
            .extend((100..).zip(order_changes).map(|(seq, change)| {
                let change = DomainChange::Tickets(
                    serde_json::from_value(change).expect("a valid change event of an order"),
                );
                (seq, Change::Domain(Named(Box::new(change))))
            }));

        let public = rendered(&history, false);
        let added = public.strip_prefix(&rendered(&sample::event(), false));
        let columns =
            "2026-01-31 19:05:00.200Z      +00:04:59.200       37       2       6          ";
        let expected = format!("{columns}  order changed\n{columns}  let in\n");
        assert_eq!(added, Some(&*expected));
        let private = rendered(&history, true);
        let named = format!("order changed  (order {order})\n");
        assert!(private.contains(&named), "{private}");
        assert!(!private.contains("secret") && !private.contains(&buyer.to_string()));
    }

    #[test]
    fn edits_and_seat_moves_are_described() {
        let private = rendered(&sample::edited_event(), true);
        assert!(!private.contains("Harbour Lane"), "{private}");
        let public = rendered(&sample::edited_event(), false);
        let added = public.strip_prefix(&rendered(&sample::event(), false));
        let lines = added.expect("as before").lines().map(|line| {
            let words: Vec<&str> = line.split_whitespace().skip(3).collect();
            words.join(" ")
        });
        let expected = [
            "40 2 6 the event is edited: it is called Winter concert, 3 seats added, 1 seat repriced",
            "38 2 6 the organiser holds back 2: Floor-1-5 Floor-1-6",
            "38 2 6 edit 1: on sale until 2026-01-31 19:00:00.000Z, invoices",
            "40 2 4 00000001 is moved away from 2: Floor-1-1 Floor-1-2",
            "38 2 4 the organiser takes out 2: Floor-1-1 Floor-1-2",
            "36 2 6 00000007 gets instead 2: Box-1-1 Box-1-2",
        ];
        assert_eq!(lines.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn control_characters_in_titles_are_escaped() {
        let mut history = sample::auction();
        for (_, change) in &mut history[0].changes {
            if let Change::Auction(auction::Change::AuctionCreated { auction, .. }) = change {
                auction.title.insert_str(0, "\u{1b}[2J");
            }
        }
        let shown = rendered(&history, false);
        assert!(shown.contains("\\u{1b}[2JClock"), "{shown:?}");
        assert!(!shown.contains('\u{1b}'), "{shown:?}");
    }

    #[test]
    fn changes_before_the_range_are_applied_but_not_shown() {
        let history = sample::auction();
        let mut text = Text::new(false, Vec::new());
        for (place, entry) in history.iter().enumerate() {
            text.entry(entry, place + 1 == history.len())
                .expect("written");
        }
        assert_eq!(text.finish().expect("written"), 1);
        let shown = String::from_utf8(text.out).expect("text");
        assert!(shown.contains("Clock"), "{shown}");
        assert!(shown.contains("sold for"), "{shown}");
        assert!(!shown.contains("bids 1"), "{shown}");
    }
}
