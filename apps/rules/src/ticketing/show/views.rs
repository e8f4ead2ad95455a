//! The views of an event that buyers and organisers get.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use super::invoice_documents::*;
use super::model::{
    AboutEvent, ActivityEntry, EventBilling, EventStaff, OperatorShare, PriceCode, PriceGroup,
    PricePhase, Right,
};
use crate::common::named::is_default;
use crate::ids::EventId;
use crate::moment::Moment;
use crate::money::Money;

/// The public view of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Show {
    /// The ID of the event.
    pub event_id: EventId,
    /// The event's version, which each edit increments.
    pub version: u32,
    /// The hall's version, which each edit of the hall increments. Use it to request the layout.
    pub hall_version: u32,
    /// The event's name.
    pub name: String,
    /// The performer's name.
    pub artist: String,
    /// The venue's name.
    pub venue: String,
    /// When the event starts.
    pub starts_at: Moment,
    /// When the on-sale starts.
    pub on_sale_at: Moment,
    /// When the on-sale ends, if it has an end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// The most seats per buyer, counting held, bought and transferred seats together.
    pub max_seats_per_buyer: u32,
    /// How long a hold lasts.
    pub hold_seconds: u64,
    /// The content of the event's page.
    pub about: AboutEvent,
    /// The distinct list prices in the hall, ascending.
    pub prices: Vec<Money>,
    /// Prices by date. The first phase that has not ended applies; after the last one, list prices do.
    pub phases: Vec<PhasePrices>,
    /// The discount groups that buyers can choose.
    pub groups: Vec<PriceGroup>,
    /// Whether the event has discount or presale codes.
    pub takes_codes: bool,
    /// The issuer and tax rate of invoices.
    pub billing: EventBilling,
    /// The fee that each price includes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee: Option<Money>,
    /// Whether the event is an unpublished draft, which only its host and staff see.
    #[serde(default, skip_serializing_if = "is_default")]
    pub draft: bool,
    /// Whether the on-sale waits for the organiser to open it. `on_sale_at` is then only a placeholder.
    #[serde(default, skip_serializing_if = "is_default")]
    pub opens_by_hand: bool,
    /// Whether the organiser has closed the on-sale. It stays closed when the event is moved.
    #[serde(default, skip_serializing_if = "is_default")]
    pub closed_by_hand: bool,
}

/// Seat prices during one phase.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PhasePrices {
    /// The phase's name.
    pub name: String,
    /// When the phase ends.
    pub until: Moment,
    /// The phase's price for each of the accompanying list prices, in the same order.
    pub prices: Vec<Money>,
}

/// The additional details that lists show for an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowCard {
    /// The event's version, which each edit increments.
    pub version: u32,
    /// The hall's version, which each edit of the hall increments. Use it to request the layout.
    pub hall_version: u32,
    /// The ID of the event's main picture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
    /// When the doors open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doors_at: Option<Moment>,
    /// The minimum age, in years.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub least_age: Option<u8>,
    /// The ID of the performer's artist page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artist_id: Option<Uuid>,
    /// The ID that all dates of the same show share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series_id: Option<Uuid>,
    /// When the on-sale ends, if it has an end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// The lowest list price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price_from: Option<Money>,
    /// The highest list price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price_to: Option<Money>,
    /// The lowest and highest price in each phase.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub phases: Vec<PhasePrices>,
    /// How many seats are held back or taken out. Sections count them as `held`.
    pub not_for_sale: u32,
    /// Whether the event is an unpublished draft, which only its host and staff see.
    #[serde(default, skip_serializing_if = "is_default")]
    pub draft: bool,
    /// Whether the on-sale waits for the organiser to open it. `on_sale_at` is then only a placeholder.
    #[serde(default, skip_serializing_if = "is_default")]
    pub opens_by_hand: bool,
    /// Whether the organiser has closed the on-sale. It stays closed when the event is moved.
    #[serde(default, skip_serializing_if = "is_default")]
    pub closed_by_hand: bool,
    /// Whether the event has a code with which seats can be held before the on-sale starts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_presale: bool,
}

/// An event in a chronological list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowLine {
    /// The ID of the event.
    pub event_id: EventId,
    /// The event's name.
    pub name: String,
    /// The performer's name.
    pub artist: String,
    /// The venue's name.
    pub venue: String,
    /// When the event starts.
    pub starts_at: Moment,
    /// When the on-sale starts.
    pub on_sale_at: Moment,
    /// The time zone in which the event's times are shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Whether the event is cancelled.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cancelled: bool,
    /// Further details for lists.
    pub card: ShowCard,
    /// The number of free seats.
    pub available: u32,
    /// The number of seats that buyers hold.
    pub held: u32,
    /// The number of sold seats.
    pub sold: u32,
    /// The revenue from sold seats. Only for callers who may see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takings: Option<Money>,
    /// The caller's rights in this event.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub may: BTreeSet<Right>,
}

/// An event's editable settings, without its codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowTerms {
    /// The ID of the event.
    pub event_id: EventId,
    /// The event's version, which each edit increments.
    pub version: u32,
    /// When the on-sale ends, if that was set explicitly or the on-sale was closed by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// The content of the event's page.
    pub about: AboutEvent,
    /// Prices by date.
    pub phases: Vec<PricePhase>,
    /// Prices by group.
    pub groups: Vec<PriceGroup>,
    /// The issuer and tax rate of invoices.
    pub billing: EventBilling,
    /// The operator's fee and commission.
    pub share: OperatorShare,
    /// The event's staff and their rights.
    pub staff: Vec<EventStaff>,
    /// Whether the event is an unpublished draft, which only its host and staff see.
    #[serde(default, skip_serializing_if = "is_default")]
    pub draft: bool,
    /// Whether the on-sale waits for the organiser to open it. `on_sale_at` is then only a placeholder.
    #[serde(default, skip_serializing_if = "is_default")]
    pub opens_by_hand: bool,
    /// Whether the organiser has closed the on-sale. It stays closed when the event is moved.
    #[serde(default, skip_serializing_if = "is_default")]
    pub closed_by_hand: bool,
    /// How many guests of one network address can queue and buy without confirming an email address, if that was set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guests_per_address: Option<u32>,
    /// Whether every buyer needs a confirmed email address.
    #[serde(default, skip_serializing_if = "is_default")]
    pub confirmed_buyers: bool,
    /// The time to pay, from the opening of a basket's first payment page: 5 to 60 minutes. With 0, the default, it ends five
    /// minutes after the hold would have.
    #[serde(default, skip_serializing_if = "is_default")]
    pub pay_minutes: u8,
    /// Whether the event is deleted. Only SQL has the terms of such an event.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deleted: bool,
}

/// The view of an event for its host and staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventOffice {
    /// The public view.
    pub show: Show,
    /// The caller's rights in this event.
    pub may: BTreeSet<Right>,
    /// The editable settings. Only with the right `edit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terms: Option<ShowTerms>,
    /// The discount and presale codes. Empty without the right `edit`.
    pub codes: Vec<PriceCode>,
    /// How much each code is used. Empty without the right `edit`.
    pub code_uses: Vec<CodeUse>,
    /// The codes whose limit also counts on other dates of the show. Empty without the right `edit`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_codes: Vec<SharedCodeUse>,
    /// The last 200 activity entries, newest first. Empty without the right `edit`.
    pub deeds: Vec<ActivityEntry>,
    /// Whether holders of seats that were taken out are still being reseated or refunded.
    pub is_clearing: bool,
    /// The event's host. Nodes of older builds leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<crate::ids::UserId>,
}

/// The usage of a code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CodeUse {
    /// The discount or presale code.
    pub code: String,
    /// How many seats are held or sold with it.
    pub seats: u32,
}

/// A code whose limit counts for several dates of a show together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SharedCodeUse {
    /// The discount or presale code.
    pub code: String,
    /// The date whose `seats_max` applies, and on which it can be changed. Absent if that is this date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_at: Option<EventId>,
    /// How many of this date's `seats_max` other dates have used or set aside. Unused ones come back when they are needed.
    pub lent: u32,
}

/// The effect of a hall edit, or of its dry run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HallEffect {
    /// The event's version after the edit.
    pub version: u32,
    /// Whether the edit changes anything.
    pub is_changed: bool,
    /// The number of seats added.
    pub added: u32,
    /// The number of seats with a new list price.
    pub repriced: u32,
    /// The number of seats newly held back.
    pub held_back: u32,
    /// The number of seats newly put on sale.
    pub released: u32,
    /// The number of seats taken out of the hall.
    pub taken_out: u32,
    /// How many of the seats taken out are on hold or being paid for.
    pub on_hold: u32,
    /// How many of the seats taken out are sold.
    pub tickets: u32,
    /// The amount paid for those tickets, which is the most that can be refunded.
    pub paid: Money,
    /// How many users have those seats, and are notified.
    pub people: u32,
    /// How many free seats cost at least as much as the cheapest sold seat that is taken out.
    pub equal_free: u32,
}

impl HallEffect {
    pub(crate) const fn empty(paid: Money, version: u32) -> Self {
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

/// A section's seat counts and revenue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SectionFigures {
    /// The section's name.
    pub name: String,
    /// The number of free seats.
    pub available: u32,
    /// The number of seats that buyers hold.
    pub held: u32,
    /// The number of sold seats.
    pub sold: u32,
    /// The number of seats that the organiser holds back.
    pub held_back: u32,
    /// The number of seats taken out of the hall.
    pub taken_out: u32,
    /// The revenue from sold seats.
    pub takings: Money,
}

/// The sales in one price group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupFigures {
    /// The group's name. Absent for full-price tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The number of valid tickets.
    pub tickets: u32,
    /// The revenue from those tickets.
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
    /// In cash at the counter.
    Cash,
    /// By card at the counter, on a terminal that is not connected to the grid.
    Terminal,
}

/// The sales by one payment method.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PaymentMethodFigures {
    /// The payment method.
    pub way: PaidBy,
    /// The number of paid orders.
    pub orders: u32,
    /// The total of those orders.
    pub paid: Money,
    /// The part of the total that is refunded, or due to be.
    pub gone_back: Money,
}

/// The sales or check-ins in one interval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IntervalFigures {
    /// The start of the interval.
    pub at: Moment,
    /// The number of tickets sold, or of people checked in.
    pub count: u32,
    /// The total of the orders. Absent for check-ins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
}

/// A time series. Intervals without activity are omitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FiguresOverTime {
    /// The length of each interval, in seconds.
    pub span_seconds: u32,
    /// The intervals, earliest first.
    pub spans: Vec<IntervalFigures>,
}

/// The host's current share of the event's revenue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostSettlement {
    /// The total that buyers paid, by all methods.
    pub paid: Money,
    /// The amount that is refunded, or due to be.
    pub gone_back: Money,
    /// The tax included in `paid` less `gone_back`.
    pub tax: Money,
    /// The operator's fees for the valid tickets.
    pub fees: Money,
    /// The operator's commission on the amount left after refunds and fees.
    pub commission: Money,
    /// The host's share: `paid` less refunds, fees and commission.
    pub for_host: Money,
    /// The price of tickets without an order. An external shop took that money, so the other amounts exclude it.
    pub by_shops: Money,
}

/// An event's revenue, sales and check-ins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventFigures {
    /// Seats and revenue by section.
    pub sections: Vec<SectionFigures>,
    /// Sales by price group.
    pub groups: Vec<GroupFigures>,
    /// Sales by payment method.
    pub ways: Vec<PaymentMethodFigures>,
    /// Paid orders over time, by the start of their checkout.
    pub sales: FiguresOverTime,
    /// The valid tickets of those orders, at their prices. Absent if a node of an earlier release answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets_sold: Option<FiguresOverTime>,
    /// Check-ins over time.
    pub doors: FiguresOverTime,
    /// The number of valid tickets that are checked in.
    pub let_in: u32,
    /// The number of orders that can still be paid.
    pub being_paid: u32,
    /// The number of orders with a payment or refund that needs the staff's attention.
    pub needing_somebody: u32,
    /// The host's share of the revenue.
    pub settlement: HostSettlement,
}
