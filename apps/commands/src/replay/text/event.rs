//! Describes an event's on-sale steps: time, time since the opening, seat counts, hold and action.

use std::fmt::Write as _;

use app_rules::domains::DomainChange;
use app_rules::ticketing::box_office::{
    Change, NewEvent, ReleaseReason, SeatIndex, SeatUse, SoldSeat, TicketEnd,
};
use app_rules::ticketing::order;
use app_rules::ticketing::show::{self, PaidBy, ShowTerms};
use app_rules::{HoldId, UserId};
use cli_platform::common::time_format;
use grid_core::Timestamp;

use super::edits;
use crate::replay::seats::SeatBoard;

/// The maximum number of seats named in a line; the rest are counted.
const SEATS_NAMED_MAX: usize = 6;
/// The number of digits shown of a hold ID, enough to distinguish the holds of one event.
const HOLD_DIGITS: usize = 8;

/// The state of an event during a text replay.
pub(super) struct EventText {
    terms: NewEvent,
    /// `None` until the first edit.
    show: Option<ShowTerms>,
    is_private: bool,
    /// Whether the next hold and sale reseat tickets that have just ended, rather than being a purchase.
    is_reseating: bool,
    board: SeatBoard,
}

impl EventText {
    pub(super) fn new(event: &NewEvent, is_private: bool) -> Self {
        Self {
            terms: event.clone(),
            show: None,
            is_private,
            is_reseating: false,
            board: SeatBoard::new(event),
        }
    }

    /// The event's details and the column headers.
    pub(super) fn heading(&self, host: UserId) -> String {
        let mut text = self.terms.name.clone();
        let place = [self.terms.artist.as_str(), self.terms.venue.as_str()];
        let place: Vec<&str> = place.into_iter().filter(|part| !part.is_empty()).collect();
        if !place.is_empty() {
            let _ = write!(text, " ({})", place.join(", "));
        }
        let _ = write!(text, "\nevent {}", self.terms.event_id);
        if self.is_private {
            let _ = write!(text, ", host {host}");
        }
        let _ = write!(
            text,
            "\n{} seats, on sale from {}, starts {}",
            self.board.counts().free,
            time_format::full(self.terms.on_sale_at),
            time_format::full(self.terms.starts_at)
        );
        let _ = write!(
            text,
            "\n\n{:<24}  {:>17}  {:>7} {:>7} {:>7}  {:<HOLD_DIGITS$}  what",
            "time", "since the opening", "free", "held", "sold", "hold"
        );
        text
    }

    pub(super) fn line(&mut self, at: Timestamp, change: &Change) -> Option<String> {
        self.board.apply(change, at);
        let (hold, buyer, what) = match change {
            Change::EventCreated { .. } => return None,
            Change::EventEdited { event, seats, .. } => return Some(self.edited(at, event, seats)),
            Change::SeatsKept {
                seats, seat_use, ..
            } => return Some(self.seat_use_changed(at, seats, *seat_use)),
            Change::SeatsHeld { .. } if self.is_reseating => return None,
            Change::SeatsHeld {
                hold_id,
                buyer,
                seats,
                expires_at,
                ..
            } => {
                let seats = self.seat_list("holds", seats);
                let until = time_format::formatted(*expires_at, "%H:%M:%S");
                (hold_id, buyer, format!("{seats}, until {until}"))
            }
            Change::SeatsReleased {
                hold_id,
                buyer,
                seats,
                reason,
                ..
            } => {
                let verb = match reason {
                    ReleaseReason::Released => "lets go of",
                    ReleaseReason::Expired => "loses by expiry",
                };
                (hold_id, buyer, self.seat_list(verb, seats))
            }
            Change::SeatsSold {
                hold_id,
                buyer,
                payment_reference,
                tickets,
                ..
            } => (hold_id, buyer, self.sold(tickets, payment_reference)),
            Change::HoldLengthened {
                hold_id,
                buyer,
                expires_at,
                ..
            } => {
                let until = time_format::formatted(*expires_at, "%H:%M:%S");
                (hold_id, buyer, format!("pays, until {until}"))
            }
            Change::EventMoved {
                starts_at, venue, ..
            } => {
                let (now, starts) = (time_format::full(at), time_format::full(*starts_at));
                return Some(format!("{now}  the event starts {starts}, at {venue}"));
            }
            Change::TicketsEnded {
                hold_id,
                buyer,
                tickets,
                end,
                ..
            } => {
                self.is_reseating = *end == TicketEnd::Moved;
                let verb = match end {
                    TicketEnd::Returned => "returns",
                    TicketEnd::PassedOn => "transfers",
                    TicketEnd::Cancelled => "loses, since the event is cancelled,",
                    TicketEnd::Moved => "is moved away from",
                    TicketEnd::TakenOut => "loses, since they are taken out,",
                };
                let seats: Vec<SeatIndex> = tickets.iter().map(|ended| ended.seat).collect();
                (hold_id, buyer, self.seat_list(verb, &seats))
            }
        };
        Some(self.step(at, *hold, *buyer, &what))
    }

    /// Describes a declared domain's change event, if it belongs to this event. Most are shown by name only, because this module
    /// cannot know which of their content is public. The private form adds the keys of their SQL records.
    pub(super) fn domain_change(
        &mut self,
        at: Timestamp,
        domain_change: &DomainChange,
    ) -> Option<String> {
        let kind = domain_change.kind();
        if kind.entity != self.terms.event_id.0 {
            return None;
        }
        let what = match domain_change {
            DomainChange::Show(show::Change::Edited(edited)) => {
                return Some(self.show_edited(at, edited));
            }
            // This change follows every edit, only to notify clients that have the event's page open.
            DomainChange::Show(show::Change::Changed(_)) => return None,
            DomainChange::Tickets(order::Change::Changed(changed)) => match changed.order.counter {
                Some(counter) if counter.way == PaidBy::Cash => {
                    "order changed, at the counter, in cash"
                }
                Some(_) => "order changed, at the counter, by card",
                None => kind.name,
            },
            _ => kind.name,
        };
        let mut text = self.columns(at, "", &what.replace('_', " "));
        if self.is_private {
            for record in domain_change.records() {
                let key = record.key();
                let name = format!("{} {}", key.kind, key.part);
                let _ = write!(text, "  ({})", name.trim_end());
            }
        }
        Some(text)
    }

    fn edited(&mut self, at: Timestamp, event: &NewEvent, seats: &[SeatIndex]) -> String {
        let what = edits::describe_terms_edit(&self.terms, event, seats);
        self.terms.clone_from(event);
        self.columns(at, "", &what)
    }

    fn show_edited(&mut self, at: Timestamp, edited: &show::ShowEdited) -> String {
        let mut what = edits::describe_show_edit(self.show.as_ref(), &edited.terms);
        self.show = Some(edited.terms.clone());
        if self.is_private {
            let _ = write!(what, "  ({})", edited.by);
        }
        self.columns(at, "", &what)
    }

    fn seat_use_changed(&self, at: Timestamp, seats: &[SeatIndex], seat_use: SeatUse) -> String {
        let verb = match seat_use {
            SeatUse::OnSale => "the organiser releases",
            SeatUse::HeldBack => "the organiser holds back",
            SeatUse::TakenOut => "the organiser takes out",
        };
        self.columns(at, "", &self.seat_list(verb, seats))
    }

    fn sold(&mut self, tickets: &[SoldSeat], payment_reference: &str) -> String {
        let seats: Vec<SeatIndex> = tickets.iter().map(|sold| sold.seat).collect();
        if std::mem::take(&mut self.is_reseating) {
            return self.seat_list("gets instead", &seats);
        }
        let currency = self.terms.currency;
        let total = currency.format_amount(tickets.iter().map(|sold| sold.price).sum());
        let mut what = format!(
            "{} for {total} {}",
            self.seat_list("buys", &seats),
            currency.code()
        );
        if self.is_private {
            let _ = write!(what, ", payment {payment_reference}");
        }
        what
    }

    fn step(&self, at: Timestamp, hold: HoldId, buyer: UserId, what: &str) -> String {
        let mut text = self.columns(at, &hold.0.simple().to_string(), what);
        if self.is_private {
            let _ = write!(text, "  ({buyer})");
        }
        text
    }

    fn columns(&self, at: Timestamp, hold: &str, what: &str) -> String {
        let counts = self.board.counts();
        format!(
            "{}  {:>17}  {:>7} {:>7} {:>7}  {hold:HOLD_DIGITS$.HOLD_DIGITS$}  {what}",
            time_format::full(at),
            time_format::offset(at, self.terms.on_sale_at),
            counts.free,
            counts.held,
            counts.sold,
        )
    }

    fn seat_list(&self, verb: &str, seats: &[SeatIndex]) -> String {
        let names: Vec<&str> = seats
            .iter()
            .take(SEATS_NAMED_MAX)
            .map(|seat| self.board.label(*seat))
            .collect();
        let more = match seats.len().saturating_sub(SEATS_NAMED_MAX) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        format!("{verb} {}: {}{more}", seats.len(), names.join(" "))
    }
}
