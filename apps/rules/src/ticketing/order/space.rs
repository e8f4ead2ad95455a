//! The state machine of orders: commands, messages to users, records and restore.

use std::sync::Arc;

use grid_core::{
    ApplyContext, CodecError, FixedHashMap, PartitionMessage, Slot, SlotMap, Timestamp,
};
use uuid::Uuid;

use super::holders::notify_of_end;
use super::mails;
use super::messages::{
    BANK_DAYS_MAX, CHECKOUT_EXTENSION_MS, Change, Done, EventNotification, Notice, OrderChanged,
    OrderCommand, RETURN_STEPS_MAX, Rejection, Reschedule, RulesSet, SetPayments, SetReturns,
    ZONE_BYTES_MAX,
};
use super::model::{Order, SaleRules, Stage};
use super::rights::{activity_of, right_for};
use super::state::{EventIndex, EventState, OrderSlot, PersonState};
use crate::accounts::gift::GiftDomain;
use crate::accounts::person::{MailKind, PersonDomain};
use crate::common::deadlines::Deadlines;
use crate::common::named::Named;
use crate::common::slots::{SlotState as _, SlotsView};
use crate::common::validation::InvalidField;
use crate::common::weight::logical_size;
use crate::domain::Domain;
use crate::domain::records::RecordPage;
use crate::feature_level::{
    LEVEL_CHECKOUT_QUEUE, LEVEL_HALLS, LEVEL_ORDER_TERMS, LEVEL_PAYMENT_TRACKING,
    LEVEL_TICKET_DELIVERY,
};
use crate::ids::{Actor, EventId, HoldId, TicketId, UserId};
use crate::messages::{Context, Record, write};
use crate::ticketing::box_office::BoxOfficeDomain;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::model::ActivityEntry;

/// All orders of a partition. An order is stored in its event's slot, with a copy in its buyer's.
///
/// Invariants: every event here has an index that equals a freshly built one; `due` has every event with a running round.
#[derive(Debug, Default)]
pub struct OrderDomain {
    pub(super) slots: SlotMap<OrderSlot>,
    pub(super) indexes: FixedHashMap<EventId, EventIndex>,
    pub(super) due: Deadlines<EventId>,
    /// Events that were restored from the archive. Derived from the archive's state.
    pub(super) returned: std::collections::BTreeSet<EventId>,
}

/// Sends a buyer the copy of an order, without a notification.
pub(super) fn return_copy(context: Context, order: &Order) {
    let notice = Notice::Returned(Arc::new(order.buyer_view()));
    write(context, (order.event_id.0, order.buyer.0), notice);
}

/// Whether late payments, refunds and disputes are tracked. Older feature levels behave as they did.
pub(super) fn tracks_payments(context: &ApplyContext<'_, crate::Change>) -> bool {
    context.feature_level() >= LEVEL_PAYMENT_TRACKING
}

/// Whether orders keep the terms of their checkout: see [`super::terms`].
pub(super) fn keeps_terms(context: &ApplyContext<'_, crate::Change>) -> bool {
    context.feature_level() >= LEVEL_ORDER_TERMS
}

/// Whether orders have a place in a [queue](super::queue), and a [final deadline](super::deadlines).
pub(super) fn queues_checkouts(context: &ApplyContext<'_, crate::Change>) -> bool {
    context.feature_level() >= LEVEL_CHECKOUT_QUEUE
}

/// Rejects a command while the outbox or the queue of cross-partition messages is full.
pub(super) fn check_capacity(context: Context) -> Result<(), Rejection> {
    let has_room = context.may_open_job() && context.may_request();
    has_room.then_some(()).ok_or(Rejection::Busy {})
}

impl From<InvalidField> for Rejection {
    fn from(InvalidField(rule): InvalidField) -> Self {
        Self::Invalid(rule)
    }
}

pub(super) fn invalid(rule: impl Into<String>) -> Rejection {
    Rejection::Invalid(rule.into())
}

pub(super) fn check_text(
    field: &str,
    text: Option<&String>,
    bytes_max: usize,
) -> Result<(), Rejection> {
    match text {
        Some(text) if text.len() > bytes_max => {
            Err(invalid(format!("{field}: at most {bytes_max} bytes")))
        }
        _ => Ok(()),
    }
}

impl OrderDomain {
    /// Applies a command. A rejection changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: OrderCommand,
        sales: &mut OnSales,
    ) -> Result<Done, Rejection> {
        let event_id = command.event_id();
        let rights = sales.box_office.rights(event_id, by);
        let rights = rights.ok_or(crate::ticketing::box_office::Rejection::EventNotFound)?;
        let (right, is_self_service) = right_for(&command);
        let is_staff = rights.contains(&right);
        if !is_self_service && !is_staff {
            return Err(Rejection::Forbidden {});
        }
        let kind =
            activity_of(&command).filter(|_| is_staff && context.feature_level() >= LEVEL_HALLS);
        let done = self.execute(context, sales, (by, is_staff), command)?;
        let seats = match &done {
            Done::GivenBack(returned) => returned.seats.len() as u32,
            _ => 0,
        };
        if let Some(kind) = kind
            && let Some(settings) = sales.box_office.settings_mut(event_id)
        {
            settings.log_activity(ActivityEntry::new(context.now(), by.user, kind, seats));
        }
        // A reply shows the staff no more than a query does.
        Ok(match done {
            Done::Order(order) if context.feature_level() < LEVEL_TICKET_DELIVERY => {
                Done::Order(order)
            }
            Done::Order(order) if order.buyer == by.user => {
                Done::Order(Box::new(order.buyer_view()))
            }
            Done::Order(order) => Done::Order(Box::new(order.staff_view())),
            done => done,
        })
    }

    fn execute(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (actor, is_staff): (Actor, bool),
        command: OrderCommand,
    ) -> Result<Done, Rejection> {
        let (event_id, by) = (command.event_id(), actor.user);
        match command {
            OrderCommand::Checkout(args) => self.check_out(context, sales, by, &args),
            OrderCommand::GiveBack(args) => {
                self.return_tickets(context, sales, (by, is_staff), (&args, None))
            }
            OrderCommand::PassOn(args) => {
                self.transfer_ticket(context, sales, (by, is_staff), (&args, false))
            }
            OrderCommand::LetIn(args) => self.check_in(context, sales, by, args),
            OrderCommand::UndoLetIn(args) => self.undo_check_in(context, (by, is_staff), args),
            OrderCommand::SetReturns(args) => self.set_returns(context, sales, args),
            OrderCommand::Cancel(args) => self.cancel(context, sales, args),
            OrderCommand::Move(args) => self.move_event(context, sales, (by, None), args),
            OrderCommand::Reschedule(Reschedule { moved, shift }) => {
                self.move_event(context, sales, (by, Some(&shift)), moved)
            }
            OrderCommand::RetryRefunds(args) => {
                self.retry_refunds(context, args.event_id, args.order_id)
            }
            OrderCommand::LookAgain(args) => self.refresh_order(context, (by, is_staff), args),
            OrderCommand::CheckPayment(args) => self.check_payment(context, args),
            OrderCommand::SetPace(args) => Ok(self.set_pace(context.now(), sales, args)),
            OrderCommand::Leave(args) => self.release_seats(context, sales, by, args),
            OrderCommand::SettleRefund(args) => self.settle_refund(context, by, args),
            OrderCommand::SetPayments(args) => self.set_payments(context, args),
            OrderCommand::ChoosePrices(args) => self.choose_prices(context, sales, by, &args),
            OrderCommand::SellAtCounter(args) => self.sell_at_counter(context, sales, by, &args),
            OrderCommand::MoveTicket(args) => self.move_ticket(context, sales, &args),
            OrderCommand::SendTickets(args) => self.send_tickets(context, args),
            OrderCommand::RefundOrder(args) => self.refund_part(context, sales, actor, &args),
            OrderCommand::SetTimeZone(args) => {
                check_text("time_zone", args.time_zone.as_ref(), ZONE_BYTES_MAX)?;
                let before = self.terms_before(&sales.box_office, event_id)?;
                self.event_mut(event_id).rules.0.time_zone = args.time_zone;
                self.keep_terms(context, &sales.box_office, before);
                Ok(self.emit_rules(context, event_id))
            }
        }
    }

    /// Handles a message from an event to a buyer or holder.
    pub(crate) fn deliver(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        notice: Notice,
        people: &mut PersonDomain,
        gifts: &mut GiftDomain,
    ) {
        let to = UserId(message.to);
        match notice {
            Notice::Changed(order) => {
                let before = self.person_mut(to).store(Arc::clone(&order));
                for mail in mails::for_order_change(before.as_deref(), &order) {
                    people.notify(context, to, mail);
                }
                let changed = OrderChanged { order };
                context.emit(Change::OwnChanged(changed));
            }
            Notice::Archived(event_id) => {
                self.drop_copies(to, event_id);
                people.drop_ticket_names(context, to, event_id);
            }
            Notice::Returned(order) => self.person_mut(to).insert_if_absent(order),
            Notice::TicketReceived(received) => {
                people.notify(context, to, mails::for_received_ticket(&received));
                context.emit(Change::TicketReceived(received));
            }
            Notice::Holder(notice) => {
                gifts.follow_tickets(context, to, &notice.tickets);
                people.notify(context, to, notice.mail);
            }
            Notice::EventChanged(changed) => {
                if changed.news == EventNotification::Cancelled && keeps_terms(context) {
                    gifts.fail_gifts_for_event(context, to, changed.event_id);
                }
                let kind = match changed.news {
                    EventNotification::Cancelled => MailKind::EventCancelled,
                    EventNotification::Moved => MailKind::EventMoved,
                    EventNotification::Begun => return,
                };
                people.notify_of_event(context, to, (changed.event_id, changed.at), kind);
            }
        }
    }

    fn set_returns(
        &mut self,
        context: Context,
        sales: &OnSales,
        SetReturns {
            event_id,
            mut steps,
        }: SetReturns,
    ) -> Result<Done, Rejection> {
        if steps.len() > RETURN_STEPS_MAX {
            return Err(invalid(format!("steps: at most {RETURN_STEPS_MAX}")));
        }
        if steps.iter().any(|step| step.percent > 100) {
            return Err(invalid("percent: at most 100"));
        }
        steps.sort_by_key(|step| std::cmp::Reverse(step.hours_before));
        if steps
            .windows(2)
            .any(|pair| pair[0].hours_before == pair[1].hours_before)
        {
            return Err(invalid("steps: one for the same hours_before"));
        }
        let before = self.terms_before(&sales.box_office, event_id)?;
        self.event_mut(event_id).rules.0.returns = steps;
        self.keep_terms(context, &sales.box_office, before);
        Ok(self.emit_rules(context, event_id))
    }

    fn set_payments(
        &mut self,
        context: Context,
        SetPayments {
            event_id,
            bank_days,
        }: SetPayments,
    ) -> Result<Done, Rejection> {
        if bank_days > BANK_DAYS_MAX {
            return Err(invalid(format!("bank_days: at most {BANK_DAYS_MAX}")));
        }
        self.event_mut(event_id).rules.0.bank_days = Some(bank_days).filter(|days| *days > 0);
        Ok(self.emit_rules(context, event_id))
    }

    /// Stores a new order without emitting it, and returns its number.
    pub(super) fn add(&mut self, order: &Order) -> u32 {
        let orders = &mut self.event_mut(order.event_id).orders;
        let number = orders.len() as u32;
        orders.push(Named(Arc::new(order.clone())));
        if let Some(index) = self.indexes.get_mut(&order.event_id) {
            index.add(number, order);
        }
        number
    }

    /// Stores and emits an order's new state.
    pub(super) fn store(&mut self, context: Context, number: u32, order: &Order) {
        let event_id = order.event_id;
        // The state and the change event share one copy.
        let order = &Arc::new(order.clone());
        let stored = self.event_mut(event_id).orders.get_mut(number as usize);
        let before = stored.map(|Named(stored)| std::mem::replace(stored, Arc::clone(order)));
        if let (Some(before), Some(index)) = (&before, self.indexes.get_mut(&event_id)) {
            index.remove(number, before);
            index.add(number, order);
        }
        self.emit_order(context, before.as_deref(), order);
        self.notify_desks(context, before.as_deref(), order);
        if let Some(before) = before.filter(|_| order.is_unpaid()) {
            notify_of_end(context, (&before, &order.tickets), None, None);
        }
    }

    /// An event's sales policy and status.
    pub(crate) fn rules(&self, event_id: EventId) -> SaleRules {
        let event = self.event(event_id);
        event
            .map(|event| event.rules.0.public())
            .unwrap_or_default()
    }

    pub(super) fn emit_rules(&self, context: Context, event_id: EventId) -> Done {
        let rules = self.rules(event_id);
        let set = RulesSet {
            event_id,
            rules: rules.clone(),
        };
        context.emit(Change::RulesSet(set));
        Done::Sale(rules)
    }

    /// Emits an order's new state, and sends the buyer their view of it.
    pub(super) fn emit_order(&self, context: Context, before: Option<&Order>, order: &Arc<Order>) {
        let changed = OrderChanged {
            order: Arc::clone(order),
        };
        context.emit(Change::Changed(changed));
        let buyers_view = if context.feature_level() >= LEVEL_TICKET_DELIVERY {
            let buyers_view = order.buyer_view();
            // The buyer may not see this change.
            let is_same = |before: &Order| *before != **order && before.buyer_view() == buyers_view;
            if before.is_some_and(is_same) {
                return;
            }
            Arc::new(buyers_view)
        } else {
            Arc::clone(order)
        };
        if let Some(before) = before.filter(|_| self.returned.contains(&order.event_id)) {
            // Without the old copy, the buyer would get all earlier emails again.
            return_copy(context, before);
        }
        let notice = Notice::Changed(buyers_view);
        write(context, (order.event_id.0, order.buyer.0), notice);
    }

    /// An event's orders for writing. Creates the state if it is missing.
    pub(super) fn event_mut(&mut self, event_id: EventId) -> &mut EventState {
        self.indexes.entry(event_id).or_default();
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        Arc::make_mut(slot.events.entry(event_id).or_default())
    }

    pub(super) fn event(&self, event_id: EventId) -> Option<&EventState> {
        let slot = self.slots.get(Slot::of(event_id.0))?;
        slot.events.get(&event_id).map(|event| &**event)
    }

    pub(super) fn person_mut(&mut self, user: UserId) -> &mut PersonState {
        let slot = self.slots.get_mut(Slot::of(user.0));
        Arc::make_mut(slot.people.entry(user).or_default())
    }

    /// The order that a hold belongs to.
    pub(super) fn order(&self, event_id: EventId, hold_id: HoldId) -> Option<(u32, &Order)> {
        let number = *self.indexes.get(&event_id)?.by_hold.get(&hold_id)?;
        let Named(order) = self.event(event_id)?.orders.get(number as usize)?;
        Some((number, order))
    }

    /// The payment deadline of a hold; `None` if its buyer has nothing left to do. The seats are held longer, for the provider's
    /// response.
    pub(crate) fn payment_deadline(
        &self,
        sales: &OnSales,
        (event_id, hold_id): (EventId, HoldId),
        buyer: UserId,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let hold = sales
            .box_office
            .open_hold(event_id, hold_id, buyer, now)
            .ok()?;
        match self.order(event_id, hold_id) {
            None => Some(hold.expires_at),
            // The time to pay does not run while the buyer waits for the page, so no reminder is due.
            Some((_, order)) if order.queued.is_some() => {
                Some(order.pay_until?.0.max(now + CHECKOUT_EXTENSION_MS))
            }
            Some((_, order)) => order
                .pay_until
                .map(|until| until.0)
                .filter(|until| now < *until),
        }
    }

    /// The order of a valid ticket. Tickets of external shops have none.
    pub(super) fn order_of(&self, event_id: EventId, ticket_id: TicketId) -> Option<(u32, &Order)> {
        let number = *self.indexes.get(&event_id)?.by_ticket.get(&ticket_id)?;
        Some((number, self.by_number(event_id, number)?))
    }

    pub(super) fn by_number(&self, event_id: EventId, number: u32) -> Option<&Order> {
        let Named(order) = self.event(event_id)?.orders.get(number as usize)?;
        Some(order)
    }

    /// Whether an event is cancelled.
    #[must_use]
    pub fn is_cancelled(&self, event_id: EventId) -> bool {
        let event = self.event(event_id);
        event.is_some_and(|event| event.rules.0.cancelled.is_some())
    }

    /// The orders of a slot's events.
    pub fn in_slot(&self, slot: Slot) -> impl Iterator<Item = Order> + '_ {
        let events = self.slots.get(slot).into_iter();
        let events = events.flat_map(|slot| slot.events.values());
        events.flat_map(|event| event.orders.iter().map(|Named(order)| Order::clone(order)))
    }

    /// The sales policies of a slot's events.
    pub fn rules_in_slot(&self, slot: Slot) -> impl Iterator<Item = RulesSet> + '_ {
        let events = self.slots.get(slot).into_iter();
        let events = events.flat_map(|slot| slot.events.iter());
        events.filter_map(|(event_id, event)| {
            let rules = event.rules.0.public();
            let is_set = rules != SaleRules::default();
            is_set.then_some(RulesSet {
                event_id: *event_id,
                rules,
            })
        })
    }

    /// Checks the orders against their indexes and the box office's tickets.
    pub(crate) fn check_invariants_with(&self, box_office: &BoxOfficeDomain) -> Result<(), String> {
        let mut due = Deadlines::default();
        for (_, slot) in self.slots.iter() {
            for (event_id, event) in &slot.events {
                let violation = |problem: &str| format!("orders of event {event_id}: {problem}");
                if self.indexes.get(event_id) != Some(&EventIndex::new(event)) {
                    return Err(violation("the index differs from a recount"));
                }
                due.extend(event.round.iter().map(|Named(one)| (one.at, *event_id)));
                for Named(order) in event.orders.iter() {
                    check(box_office, order).map_err(|problem| violation(&problem))?;
                }
            }
        }
        match due == self.due {
            true => Ok(()),
            false => Err("the rounds through buyers differ from a recount".to_owned()),
        }
    }

    pub(crate) fn records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        let events = self.slots.get(slot).into_iter();
        for (event_id, event) in events.flat_map(|slot| slot.events.iter()) {
            for Named(order) in event.orders.iter() {
                page.add(|| Record::Order(Order::clone(order)));
            }
            let versions = (0..).zip(event.rules.0.past_terms.iter());
            for (version, terms) in versions.filter(|(_, terms)| !terms.lacks_record) {
                page.add(|| Record::OrderTerms(terms.record(*event_id, version)));
            }
        }
        for rules in self.rules_in_slot(slot) {
            page.add(|| Record::SaleRules(rules));
        }
    }
}

impl Domain for OrderDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (state, rest) = OrderSlot::decode(bytes)?;
        for (event_id, event) in &state.events {
            self.indexes.insert(*event_id, EventIndex::new(event));
            if let Some(Named(round)) = &event.round {
                self.due.insert((round.at, *event_id));
            }
        }
        *self.slots.get_mut(slot) = state;
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        let Some(slot) = self.slots.get(slot) else {
            return 0;
        };
        let copies = slot
            .people
            .get(&UserId(entity))
            .into_iter()
            .flat_map(|person| &person.orders);
        let of_event = self
            .indexes
            .get(&EventId(entity))
            .map_or(0, |index| index.bytes);
        of_event + copies.map(|Named(order)| logical_size(order)).sum::<u64>()
    }
}

fn check(box_office: &BoxOfficeDomain, order: &Order) -> Result<(), String> {
    let violation = |problem: &str| Err(format!("{} {problem}", order.order_id));
    for ticket in &order.tickets {
        let valid = box_office.ticket(order.event_id, &ticket.seat, ticket.ticket_id);
        if valid.is_none_or(|valid| valid.buyer != ticket.holder(order.buyer)) {
            return violation("has an invalid ticket");
        }
        if ticket.refundable().minor < 0 {
            return violation("has a ticket with partial refunds above its price");
        }
    }
    if order.queued.is_some() && order.stage != Stage::Opening {
        return violation("is in the queue, but needs no page");
    }
    let refunded = order.refunded_minor();
    if refunded > order.total.minor {
        return violation("has refunds above the amount paid");
    }
    if refunded > 0 && !order.has_payment() {
        return violation("has a refund but no payment");
    }
    Ok(())
}
