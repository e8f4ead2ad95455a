//! Check-in: a ticket admits one person.

use grid_core::ShardedMap;

use super::messages::{
    Admission, Change, CheckIn, CheckedIn, DOOR_BYTES_MAX, Done, Rejection, UndoCheckIn,
};
use super::space::{OrderDomain, check_text, invalid, keeps_terms, tracks_payments};
use super::state::{EventState, admission_bytes};
use crate::common::named::Named;
use crate::feature_level::LEVEL_TICKET_DELIVERY;
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::Context;
use crate::moment::Moment;
use crate::ticketing::box_office::BoxOfficeDomain;
use crate::ticketing::on_sale::OnSales;

impl OrderDomain {
    /// A ticket's valid check-in.
    pub(super) fn admission(&self, event_id: EventId, ticket_id: TicketId) -> Option<Admission> {
        let number = *self.indexes.get(&event_id)?.admitted.get(&ticket_id)?;
        let Named(admission) = self.event(event_id)?.admissions.get(number as usize)?;
        Some(admission.clone())
    }

    /// When the valid tickets were checked in. Tickets that have ended since do not count.
    pub(super) fn check_in_times(
        &self,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
    ) -> impl Iterator<Item = Moment> {
        let event = self.event(event_id).into_iter();
        event
            .flat_map(EventState::valid_admissions)
            .filter_map(move |(_, admission)| {
                let ticket = box_office.ticket(event_id, &admission.seat, admission.ticket_id);
                ticket.map(|_| admission.at)
            })
    }

    /// Rejects a ticket whose payment was refunded or is disputed. Tickets of external shops have no order, and pass.
    pub(super) fn check_paid(
        &self,
        event_id: EventId,
        ticket_id: TicketId,
    ) -> Result<(), Rejection> {
        match self.order_of(event_id, ticket_id) {
            Some((_, order)) if order.is_disputed() => Err(Rejection::PaymentDisputed {}),
            Some((_, order)) if order.is_unpaid() => Err(Rejection::TicketEnded {}),
            _ => Ok(()),
        }
    }

    pub(super) fn check_in(
        &mut self,
        context: Context,
        sales: &OnSales,
        by: UserId,
        scanned: CheckIn,
    ) -> Result<Done, Rejection> {
        let CheckIn {
            event_id,
            ticket_id,
            seat,
            door,
            at,
            ..
        } = scanned;
        check_text("door", door.as_ref(), DOOR_BYTES_MAX)?;
        let (Some(ticket_id), Some(seat)) = (ticket_id, seat) else {
            return Err(invalid("code: what was scanned"));
        };
        let valid = sales.box_office.ticket(event_id, &seat, ticket_id);
        let valid = valid.ok_or(Rejection::TicketEnded {})?;
        // Tickets stay in the box office until the cancellation's batches reach them.
        if keeps_terms(context) && self.is_cancelled(event_id) {
            return Err(Rejection::EventCancelled {});
        }
        let now = context.now().into();
        // A scanner's clock may run ahead.
        let at = at.map_or(now, |at| at.min(now));
        let has_lapsed = self.has_lapsed(event_id, at);
        if let Some(first) = self.admission(event_id, ticket_id).filter(|_| !has_lapsed) {
            return Err(Rejection::AlreadyLetIn { first });
        }
        self.check_paid(event_id, ticket_id)?;
        let admission = Admission {
            group: sales.box_office.group_of(event_id, &seat),
            ticket_id,
            seat,
            at,
            door,
            by: (context.feature_level() >= LEVEL_TICKET_DELIVERY).then_some(by),
            undone: has_lapsed,
        };
        // An offline scan for the old date, uploaded after the move, must not use up the ticket.
        if has_lapsed {
            return Ok(Done::Admission(admission));
        }
        let event = self.event_mut(event_id);
        let number = event.admissions.len() as u32;
        event.admissions.push(Named(admission.clone()));
        if let Some(index) = self.indexes.get_mut(&event_id) {
            index.admitted.insert(ticket_id, number);
            index.bytes += admission_bytes(&admission);
        }
        let check_in = CheckedIn {
            event_id,
            admission: admission.clone(),
        };
        context.emit(Change::CheckedIn(check_in));
        self.update_order_check_in(context, (event_id, Some(valid.hold_id)), &admission);
        Ok(Done::Admission(admission))
    }

    fn has_lapsed(&self, event_id: EventId, checked_in_at: Moment) -> bool {
        let event = self.event(event_id);
        event.is_some_and(|event| event.rules.0.has_lapsed(checked_in_at))
    }

    /// Voids all check-ins so far. The orders follow in batches: see [`Self::clear_lapsed_check_ins`].
    pub(super) fn lapse_check_ins(&mut self, event_id: EventId, now: Moment) {
        self.event_mut(event_id).rules.0.check_ins_lapsed_at = Some(now);
        if let Some(index) = self.indexes.get_mut(&event_id) {
            index.admitted = ShardedMap::default();
        }
    }

    /// Removes the lapsed check-ins from the order of a ticket.
    pub(super) fn clear_lapsed_check_ins(
        &mut self,
        context: Context,
        event_id: EventId,
        ticket_id: TicketId,
    ) {
        let Some((number, order)) = self.order_of(event_id, ticket_id) else {
            return;
        };
        let mut cleared = order.clone();
        for ticket in &mut cleared.tickets {
            ticket.let_in = ticket.let_in.filter(|at| !self.has_lapsed(event_id, *at));
        }
        if cleared != *order {
            self.store(context, number, &cleared);
        }
    }

    /// Undoes a check-in, so that the ticket can be used again.
    pub(super) fn undo_check_in(
        &mut self,
        context: Context,
        (by, is_staff): (UserId, bool),
        UndoCheckIn {
            event_id,
            ticket_id,
        }: UndoCheckIn,
    ) -> Result<Done, Rejection> {
        let check_in = self.admission(event_id, ticket_id);
        let check_in = check_in.ok_or(Rejection::NotLetIn {})?;
        if !is_staff && check_in.by != Some(by) {
            return Err(Rejection::Forbidden {});
        }
        let index = self.indexes.get_mut(&event_id);
        let number = index.and_then(|index| index.admitted.remove(&ticket_id));
        let admission = Admission {
            undone: true,
            ..check_in
        };
        let event = self.event_mut(event_id);
        let stored = number.and_then(|number| event.admissions.get_mut(number as usize));
        if let Some(Named(stored)) = stored {
            *stored = admission.clone();
        }
        let undone = CheckedIn {
            event_id,
            admission: admission.clone(),
        };
        context.emit(Change::CheckInUndone(undone));
        self.update_order_check_in(context, (event_id, None), &admission);
        Ok(Done::Admission(admission))
    }

    /// Records a check-in in the ticket's order, if it has one. Older feature levels find the order by the ticket's hold.
    fn update_order_check_in(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, Option<HoldId>),
        admission: &Admission,
    ) {
        let order = match hold_id.filter(|_| !tracks_payments(context)) {
            Some(hold_id) => self.order(event_id, hold_id),
            None => self.order_of(event_id, admission.ticket_id),
        };
        let Some((number, order)) = order else {
            return;
        };
        let mut order = order.clone();
        let mut tickets = order.tickets.iter_mut();
        let ticket = tickets.find(|ticket| ticket.ticket_id == admission.ticket_id);
        // A full message queue must not delay the door, so the order is then left as it is.
        if let Some(ticket) = ticket
            && context.may_request()
        {
            ticket.let_in = (!admission.undone).then_some(admission.at);
            self.store(context, number, &order);
        }
    }
}
