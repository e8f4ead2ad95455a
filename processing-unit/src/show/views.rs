//! What buyers and organisers are told of an event.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::model::{
    AboutEvent, EventBilling, EventDeed, EventStaff, HouseShare, PriceCode, PriceGroup, PricePhase,
    Right,
};
use crate::billing::{Party, Percent};
use crate::ids::{EventId, HoldId};
use crate::moment::Moment;
use crate::money::Money;
use crate::named::is_default;

/// An event as everybody sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Show {
    /// Which.
    pub event_id: EventId,
    /// Counts its edits.
    pub version: u32,
    /// Counts those of its hall: its layout is asked for by this.
    pub hall_version: u32,
    /// What it is called.
    pub name: String,
    /// Who performs.
    pub artist: String,
    /// Where.
    pub venue: String,
    /// When.
    pub starts_at: Moment,
    /// When its sale begins.
    pub on_sale_at: Moment,
    /// When that ends, if ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// Held and sold together.
    pub max_seats_per_buyer: u32,
    /// How long a hold lasts.
    pub hold_seconds: u64,
    /// What its page tells.
    pub about: AboutEvent,
    /// The different prices of its hall's list, ascending.
    pub prices: Vec<Money>,
    /// The first that has not ended says what seats cost; after the last, the list does.
    pub phases: Vec<PhasePrices>,
    /// Who pays less.
    pub groups: Vec<PriceGroup>,
    /// Whether it has any.
    pub takes_codes: bool,
    /// What invoices say.
    pub billing: EventBilling,
    /// The fee that each price contains.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee: Option<Money>,
}

/// What seats cost for a time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PhasePrices {
    /// What the time is called.
    pub name: String,
    /// When it ends.
    pub until: Moment,
    /// One for each of the list's that are told beside it, in their order.
    pub prices: Vec<Money>,
}

/// What lists show of an event beyond its terms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowCard {
    /// Counts its edits.
    pub version: u32,
    /// Counts those of its hall.
    pub hall_version: u32,
    /// Its best.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
    /// When people are let in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doors_at: Option<Moment>,
    /// In years.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub least_age: Option<u8>,
    /// Who performs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artist_id: Option<Uuid>,
    /// What all its dates have in common.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series_id: Option<Uuid>,
    /// When its sale ends, if ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// The lowest of the list ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price_from: Option<Money>,
    /// ... and the highest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price_to: Option<Money>,
    /// What those two are for a time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub phases: Vec<PhasePrices>,
    /// So many seats are held back or taken out; sections count them as `held`.
    pub not_for_sale: u32,
}

/// An event in a list by time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowLine {
    /// Which.
    pub event_id: EventId,
    /// What it is called.
    pub name: String,
    /// Who performs.
    pub artist: String,
    /// Where.
    pub venue: String,
    /// When.
    pub starts_at: Moment,
    /// When its sale begins.
    pub on_sale_at: Moment,
    /// By which clocks its times are told.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Whether it does not take place.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cancelled: bool,
    /// What else lists show.
    pub card: ShowCard,
    /// Seats that are free.
    pub available: u32,
    /// Seats that buyers hold.
    pub held: u32,
    /// Seats that are sold.
    pub sold: u32,
    /// What those cost, for who may see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takings: Option<Money>,
    /// What the caller may do for it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub may: BTreeSet<Right>,
}

/// What was said of an event, without its codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowTerms {
    /// Which.
    pub event_id: EventId,
    /// Counts its edits.
    pub version: u32,
    /// When its sale ends, where that was said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// What its page tells.
    pub about: AboutEvent,
    /// Prices by date.
    pub phases: Vec<PricePhase>,
    /// Prices by group.
    pub groups: Vec<PriceGroup>,
    /// What invoices say.
    pub billing: EventBilling,
    /// What the house keeps.
    pub share: HouseShare,
    /// Who works for it.
    pub staff: Vec<EventStaff>,
}

/// An event as those see it who run it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventOffice {
    /// What everybody sees.
    pub show: Show,
    /// What the caller may do.
    pub may: BTreeSet<Right>,
    /// For who may edit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terms: Option<ShowTerms>,
    /// The same.
    pub codes: Vec<PriceCode>,
    /// The same.
    pub code_uses: Vec<CodeUse>,
    /// The last 200, the newest first; the same.
    pub deeds: Vec<EventDeed>,
    /// Whether people are still being moved from seats that were taken out, or refunded.
    pub is_clearing: bool,
    /// The event's host. Nodes of older builds leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<crate::ids::UserId>,
}

/// How much a code is used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CodeUse {
    /// Which.
    pub code: String,
    /// Held and sold.
    pub seats: u32,
}

/// What an edit of a hall does, or would.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HallEffect {
    /// The event's, afterwards.
    pub version: u32,
    /// Whether anything is different.
    pub is_changed: bool,
    /// Seats that are new.
    pub added: u32,
    /// Seats with another price in the list.
    pub repriced: u32,
    /// Seats that were not held back before.
    pub held_back: u32,
    /// Seats that were not on sale before.
    pub released: u32,
    /// Seats that are not there any more ...
    pub taken_out: u32,
    /// ... so many of them on hold, or being paid for ...
    pub on_hold: u32,
    /// ... and so many sold ...
    pub tickets: u32,
    /// ... for this: the most that goes back.
    pub paid: Money,
    /// So many have those, and are told.
    pub people: u32,
    /// Free seats that cost no less than the cheapest of those tickets' seats.
    pub equal_free: u32,
}

impl HallEffect {
    pub(crate) const fn nothing(paid: Money, version: u32) -> Self {
        Self {
            version,
            is_changed: false,
            added: 0,
            repriced: 0,
            held_back: 0,
            released: 0,
            taken_out: 0,
            on_hold: 0,
            tickets: 0,
            paid,
            people: 0,
            equal_free: 0,
        }
    }
}

/// How a section stands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SectionFigures {
    /// Which.
    pub name: String,
    /// Seats that are free.
    pub available: u32,
    /// Seats that buyers hold.
    pub held: u32,
    /// Seats that are sold.
    pub sold: u32,
    /// Seats that the house keeps.
    pub held_back: u32,
    /// Seats that are not there.
    pub taken_out: u32,
    /// What the sold ones cost.
    pub takings: Money,
}

/// What a group has bought.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupFigures {
    /// None for those who pay in full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Good ones.
    pub tickets: u32,
    /// What they cost.
    pub takings: Money,
}

/// How an order was paid.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum PaidBy {
    /// At a payment provider, or from a wallet.
    Online,
    /// At the counter.
    Cash,
    /// At the counter, by card, with a machine that the grid does not know.
    Terminal,
}

/// What came in one way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WayFigures {
    /// Which.
    pub way: PaidBy,
    /// Paid ones.
    pub orders: u32,
    /// What they brought.
    pub paid: Money,
    /// What of that went back, or is to.
    pub gone_back: Money,
}

/// What happened in a span of time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SpanFigures {
    /// When it begins.
    pub at: Moment,
    /// Tickets, or people.
    pub count: u32,
    /// What they were sold for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
}

/// Figures over time; spans in which nothing happened are left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FiguresOverTime {
    /// How long each is.
    pub span_seconds: u32,
    /// The earliest first.
    pub spans: Vec<SpanFigures>,
}

/// What is the host's, as things stand.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostSettlement {
    /// All that buyers paid, in all ways.
    pub paid: Money,
    /// What went back, or is to.
    pub gone_back: Money,
    /// What the difference contains.
    pub tax: Money,
    /// The house's, of the good tickets.
    pub fees: Money,
    /// The house's, of the rest.
    pub commission: Money,
    /// Paid, less what went back, fees and commission.
    pub for_host: Money,
    /// What tickets cost that have no order: their money is a shop's, and in none of the above.
    pub by_shops: Money,
}

/// Money, sales and doors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventFigures {
    /// By section.
    pub sections: Vec<SectionFigures>,
    /// By group.
    pub groups: Vec<GroupFigures>,
    /// By the way of paying.
    pub ways: Vec<WayFigures>,
    /// Paid orders, by when they were begun.
    pub sales: FiguresOverTime,
    /// People who came in.
    pub doors: FiguresOverTime,
    /// All of those.
    pub let_in: u32,
    /// Orders that can still be paid.
    pub being_paid: u32,
    /// Orders whose money needs somebody of the house.
    pub needing_somebody: u32,
    /// What is the host's.
    pub settlement: HostSettlement,
}

/// A line of an invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketInvoiceLine {
    /// None for what the house had kept or returned besides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat: Option<String>,
    /// For whom it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// With tax.
    pub price: Money,
}

/// Money that went back after an invoice was written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketCreditNote {
    /// The invoice's, and which of its notes.
    pub number: String,
    /// When.
    pub issued_at: Moment,
    /// What it is for.
    pub seats: Vec<String>,
    /// With tax.
    pub total: Money,
    /// What that contains.
    pub tax: Money,
}

/// The invoice of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketInvoice {
    /// The event's mark, and a number without gaps in the event.
    pub number: String,
    /// For which event.
    pub event_id: EventId,
    /// For which order.
    pub order_id: HoldId,
    /// When.
    pub issued_at: Moment,
    /// From whom.
    pub issuer: Party,
    /// To whom.
    pub to: Party,
    /// For what.
    pub lines: Vec<TicketInvoiceLine>,
    /// With tax; it is paid.
    pub total: Money,
    /// At which rate.
    pub tax_rate: Percent,
    /// What the total contains.
    pub tax: Money,
    /// What went back since.
    pub credit_notes: Vec<TicketCreditNote>,
}
