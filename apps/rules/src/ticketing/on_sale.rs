//! Combines the box office with the waiting rooms in front of it. Orders use both.

use grid_core::Timestamp;
use uuid::Uuid;

use crate::feature_level::{LEVEL_FAIR_ON_SALE, LEVEL_REPAIRS};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::{
    BoxOfficeDomain, Command, NewEvent, Rejection, Reply, TicketEnd, TicketView,
};
use crate::ticketing::show::messages::{Change, Show, ShowEdited};
use crate::ticketing::show::settings::ShowSettings;
use crate::ticketing::waiting_room::WaitingRoomDomain;

/// A partition's ticket on-sales. Auction sales are in `saleroom`.
#[derive(Debug, Default)]
pub(crate) struct OnSales {
    pub(crate) box_office: BoxOfficeDomain,
    pub(crate) waiting_rooms: WaitingRoomDomain,
}

impl OnSales {
    /// Applies a box office command. Holding seats of an event with a waiting room needs a pass. A rejection changes nothing.
    pub(crate) fn apply(&mut self, context: Context, command: Command) -> Result<Reply, Rejection> {
        let bought = match &command {
            Command::HoldSeats {
                event_id, buyer, ..
            }
            | Command::HoldBestAvailable {
                event_id, buyer, ..
            }
            | Command::Hold {
                event_id, buyer, ..
            } => {
                let now = context.now();
                if !self.waiting_rooms.may_hold(*event_id, *buyer, now)
                    && !self.is_presale(context, &command)
                {
                    return Err(Rejection::WaitingRoomRequired);
                }
                None
            }
            Command::Confirm {
                event_id, hold_id, ..
            }
            | Command::ConfirmPaid {
                event_id, hold_id, ..
            } => {
                let buyer = self.box_office.buyer_of(*event_id, *hold_id);
                buyer.map(|buyer| (*event_id, buyer))
            }
            _ => None,
        };
        let draft = match &command {
            Command::CreateDraft { host, event } => Some((event.event_id, *host)),
            _ => None,
        };
        let reply = self.box_office.apply(context, command)?;
        if let Some((event_id, by)) = draft
            && context.feature_level() >= LEVEL_REPAIRS
            && let Some(settings) = self.box_office.settings_mut(event_id)
        {
            settings.has_initial_record = true;
            let terms = settings.terms(event_id);
            context.emit(Change::Edited(Box::new(ShowEdited { by, terms })));
        }
        if let Some((event_id, buyer)) = bought
            && !matches!(reply, Reply::AlreadyConfirmed(_))
        {
            self.waiting_rooms
                .on_purchase(context, &self.box_office, event_id, buyer);
        }
        Ok(reply)
    }

    /// Whether a hold has a code and precedes the general on-sale. The room is for the general on-sale, so only the code decides.
    fn is_presale(&self, context: Context, command: &Command) -> bool {
        let Command::Hold { event_id, wish, .. } = command else {
            return false;
        };
        let sale = self.box_office.on_sale_status(*event_id);
        context.feature_level() >= LEVEL_FAIR_ON_SALE
            && wish.code.is_some()
            && sale.is_some_and(|sale| context.now() < sale.on_sale_at)
    }

    /// Replaces an event's terms and settings, and moves its room's draw with the start of the on-sale.
    pub(crate) fn set_settings(
        &mut self,
        context: Context,
        terms: NewEvent,
        settings: ShowSettings,
    ) -> Result<(), Rejection> {
        let (event_id, to) = (terms.event_id, terms.on_sale_at);
        let before = self.box_office.on_sale_status(event_id);
        self.box_office.set_settings(context, terms, settings)?;
        if let Some(before) = before.filter(|before| before.on_sale_at != to) {
            self.waiting_rooms
                .move_draw(context, event_id, (before.on_sale_at, to));
        }
        Ok(())
    }

    /// Sells a paid hold. If the hold has expired, sells the same seats if they are still free.
    pub(crate) fn sell_paid_hold(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, HoldId),
        reference: &str,
        (seats, paid): (&[String], i64),
    ) -> Result<Vec<TicketView>, Rejection> {
        let buyer = self.box_office.buyer_of(event_id, hold_id);
        match self.box_office.confirm_paid(
            context,
            (event_id, hold_id),
            reference,
            (seats, Some(paid)),
        )? {
            Reply::Confirmed { tickets, .. } => {
                if let Some(buyer) = buyer {
                    self.waiting_rooms
                        .on_purchase(context, &self.box_office, event_id, buyer);
                }
                Ok(tickets)
            }
            // Another payment has bought the hold, so this one is a duplicate.
            _ => Err(Rejection::HoldNotFound),
        }
    }

    /// Expires a hold now, although it was extended for a payment.
    pub(crate) fn expire(&mut self, context: Context, (event_id, hold_id): (EventId, HoldId)) {
        let now = context.now();
        // The new expiry is emitted first, so that subscribers never see a hold expire early.
        self.box_office.extend_hold(context, event_id, hold_id, now);
        self.box_office.expire(context, event_id, hold_id);
    }

    /// Ends tickets, so that the waiting room can admit more buyers.
    pub(crate) fn end_tickets(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, HoldId),
        tickets: &[TicketId],
        end: TicketEnd,
    ) {
        self.box_office
            .end_tickets(context, (event_id, hold_id), tickets, end);
        self.update_waiting_room(event_id);
    }

    /// Updates the waiting room after the number of unsold seats has changed.
    pub(crate) fn update_waiting_room(&mut self, event_id: EventId) {
        self.waiting_rooms
            .refresh_admission(&self.box_office, event_id);
    }

    /// Publishes an edited event to the log, to subscribers and to its waiting room.
    pub(crate) fn emit_edit(
        &mut self,
        context: Context,
        event_id: EventId,
        by: UserId,
    ) -> Option<Show> {
        self.waiting_rooms
            .follow_sale(context, &self.box_office, event_id);
        let terms = self.box_office.settings(event_id)?.1.terms(event_id);
        let show = self.box_office.show(event_id)?;
        context.emit(Change::Edited(Box::new(ShowEdited { by, terms })));
        context.emit(Change::Changed(Box::new(show.clone())));
        Some(show)
    }

    /// The next expiry of a hold, deadline of a waiting room, or end of a retention period of invoices.
    pub(crate) fn next_deadline(&self) -> Option<Timestamp> {
        let due = [
            self.box_office.next_deadline(),
            self.waiting_rooms.next_deadline(),
            self.box_office.invoice_erasures.next_deadline(),
        ];
        due.into_iter().flatten().min()
    }

    pub(crate) fn next_deadline_entity(&self) -> Option<Uuid> {
        let due = self.next_deadline();
        if self.box_office.next_deadline() == due {
            self.box_office.next_deadline_entity()
        } else if self.waiting_rooms.next_deadline() == due {
            self.waiting_rooms.next_deadline_entity()
        } else {
            self.box_office.invoice_erasures.next_deadline_entity()
        }
    }

    pub(crate) fn set_suspended(&mut self, entity: Uuid, is_suspended: bool) {
        self.box_office.set_suspended(entity, is_suspended);
        self.waiting_rooms.set_suspended(entity, is_suspended);
        let erasures = &mut self.box_office.invoice_erasures;
        erasures.set_suspended(entity, is_suspended);
    }

    /// Fires the earliest deadline. On a tie, the hold expires first. Returns the hold, if one has expired.
    pub(crate) fn fire_next(&mut self, context: Context) -> Option<(EventId, HoldId)> {
        let due = self.next_deadline();
        if self.box_office.next_deadline() == due {
            return self.box_office.fire_next(context);
        }
        if self.waiting_rooms.next_deadline() == due {
            self.waiting_rooms.fire_next(context, &self.box_office);
        } else {
            self.box_office.erase_due_recipients(context);
        }
        None
    }
}
