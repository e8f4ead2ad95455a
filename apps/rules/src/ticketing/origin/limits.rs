//! Decides whether a user may have a place or seats. The decision changes nothing: the caller records it once the request succeeded.

use super::messages::{BUYERS_PER_MAILBOX_MAX, GUESTS_PER_ADDRESS_DEFAULT, Origin, Rejection};
use super::space::{Buyer, Group, OriginDomain};
use crate::ids::{EventId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::waiting_room::JOINS_PER_BUYER_MAX;

/// How many buyers of a full group one request examines for one who has nothing.
const SEARCH_MAX: usize = GUESTS_PER_ADDRESS_DEFAULT as usize;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Applicant {
    pub(crate) event_id: EventId,
    pub(crate) user: UserId,
    pub(crate) origin: Origin,
}

/// How a user is counted if their request succeeds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    /// That of the user's own record, or of the one that it replaces.
    position: Option<u32>,
    buyer: Buyer,
    is_stored: bool,
    /// Whether the user was an unconfirmed guest until now.
    pub(crate) has_reservation: bool,
}

/// An event's settings.
#[derive(Clone, Copy)]
struct Policy {
    guests_per_address: Option<u32>,
    confirmed_buyers: bool,
}

fn policy_of(sales: &OnSales, event_id: EventId) -> Policy {
    let settings = sales.box_office.settings(event_id).map(|(_, it)| it);
    Policy {
        guests_per_address: settings.and_then(|it| it.guests_per_address),
        confirmed_buyers: settings.is_some_and(|it| it.confirmed_buyers),
    }
}

impl OriginDomain {
    /// Finds the user's slot. `None` if the user is admitted without being counted.
    pub(crate) fn admit(
        &self,
        context: Context,
        sales: &OnSales,
        applicant: Applicant,
    ) -> Result<Option<Slot>, Rejection> {
        let Applicant {
            event_id,
            user,
            origin,
        } = applicant;
        let policy = policy_of(sales, event_id);
        let can_confirm = !matches!(
            origin,
            Origin::Address {
                can_confirm: false,
                ..
            }
        );
        let is_removed = |address| {
            let event = self.event(event_id);
            can_confirm && event.is_some_and(|(event, _)| event.removed.contains(&address))
        };
        let known = self.buyer(event_id, user);
        let is_admitted = known.is_some_and(|(_, buyer)| match buyer.group {
            Group::Mailbox(_) => true,
            Group::Address(address) => !policy.confirmed_buyers && !is_removed(address),
            Group::Unconfirmed(_) => false,
        });
        if let Some((position, buyer)) = known.filter(|_| is_admitted) {
            return Ok(Some(Slot {
                position: Some(position),
                buyer,
                is_stored: true,
                has_reservation: false,
            }));
        }
        let unconfirmed = Rejection::EmailConfirmationNeeded {};
        let (group, limit, beyond) = match origin {
            Origin::Mailbox(id) => (
                Group::Mailbox(id),
                BUYERS_PER_MAILBOX_MAX,
                Rejection::TooManyBuyers {},
            ),
            _ if policy.confirmed_buyers => return Err(unconfirmed),
            Origin::Registered if policy.guests_per_address.is_some() => return Err(unconfirmed),
            Origin::Unlimited | Origin::Registered => return Ok(None),
            Origin::Address { id, .. } if can_confirm => {
                // Otherwise a removed guest would only need another address.
                if known.is_some() || is_removed(id) {
                    return Err(unconfirmed);
                }
                let limit = policy.guests_per_address;
                let limit = limit.unwrap_or(GUESTS_PER_ADDRESS_DEFAULT);
                (Group::Address(id), limit, unconfirmed)
            }
            Origin::Address { id, .. } => {
                let limit = policy.guests_per_address.unwrap_or(0);
                let limit = limit.max(GUESTS_PER_ADDRESS_DEFAULT);
                (Group::Address(id), limit, Rejection::TooManyBuyers {})
            }
        };
        let mut position = known.map(|(position, _)| position);
        if self.size_of(event_id, group) >= limit {
            // A known user needs their own position, so they cannot take that of another.
            let idle = self.idle_member(context, sales, (event_id, group));
            position = Some(idle.filter(|_| known.is_none()).ok_or(beyond)?);
        }
        let joins = known.map_or(0, |(_, buyer)| buyer.joins);
        Ok(Some(Slot {
            position,
            buyer: Buyer { user, group, joins },
            is_stored: false,
            has_reservation: known.is_some_and(|(_, it)| matches!(it.group, Group::Unconfirmed(_))),
        }))
    }

    /// The position of a buyer who has no seats, and has never had a place: an entry takes up the room's capacity for good.
    fn idle_member(
        &self,
        context: Context,
        sales: &OnSales,
        (event_id, group): (EventId, Group),
    ) -> Option<u32> {
        let size = self.size_of(event_id, group) as usize;
        // Each entry of the log begins elsewhere, so that all members of a large group are examined in time.
        let first = (context.index() as usize).checked_rem(size)?;
        let members = self.members(event_id, group);
        let examined = members.clone().skip(first).chain(members);
        context.spend(size as u64);
        let mut examined = examined.take(size.min(SEARCH_MAX));
        let (position, _) = examined.find(|(_, buyer)| {
            buyer.joins == 0
                && sales.box_office.seats_of(event_id, buyer.user) == 0
                && !sales.waiting_rooms.has_place(event_id, buyer.user)
        })?;
        Some(position)
    }

    /// The slot of a guest who may have a reserved place while they confirm an email address.
    pub(crate) fn admit_unconfirmed(&self, applicant: Applicant) -> Option<Slot> {
        let Applicant { event_id, user, .. } = applicant;
        let Origin::Address { id, .. } = applicant.origin else {
            return None;
        };
        let group = Group::Unconfirmed(id);
        let has_room = self.size_of(event_id, group) < GUESTS_PER_ADDRESS_DEFAULT;
        (has_room && self.buyer(event_id, user).is_none()).then_some(Slot {
            position: None,
            buyer: Buyer {
                user,
                group,
                joins: 0,
            },
            is_stored: false,
            has_reservation: false,
        })
    }

    /// The slot of a place's holder, for a user who takes the place over. `None` unless only the holder is counted.
    pub(crate) fn inherit(&self, event_id: EventId, (from, to): (UserId, UserId)) -> Option<Slot> {
        let (position, buyer) = self.buyer(event_id, from)?;
        self.buyer(event_id, to).is_none().then_some(Slot {
            position: Some(position),
            buyer: Buyer { user: to, ..buyer },
            is_stored: false,
            has_reservation: false,
        })
    }

    /// The other user IDs of the slot's mailbox, if the event treats them as one buyer.
    fn aliases(&self, sales: &OnSales, event_id: EventId, slot: Option<Slot>) -> Vec<UserId> {
        let Some(Slot { buyer, .. }) = slot else {
            return Vec::new();
        };
        if !matches!(buyer.group, Group::Mailbox(_)) || !policy_of(sales, event_id).confirmed_buyers
        {
            return Vec::new();
        }
        let users = self.members(event_id, buyer.group).map(|(_, it)| it.user);
        users.filter(|user| *user != buyer.user).collect()
    }

    /// Checks that the user may get a place. `giver` holds that place, if it is transferred.
    pub(crate) fn check_place(
        &self,
        sales: &OnSales,
        Applicant { event_id, user, .. }: Applicant,
        (slot, giver): (Option<Slot>, Option<UserId>),
    ) -> Result<(), Rejection> {
        let rooms = &sales.waiting_rooms;
        let mut aliases = self.aliases(sales, event_id, slot).into_iter();
        if aliases.any(|alias| Some(alias) != giver && rooms.has_place(event_id, alias)) {
            return Err(Rejection::MailboxHasPlace {});
        }
        let joins = slot.map_or(0, |slot| slot.buyer.joins);
        match giver.is_some() || joins.max(rooms.joins_of(event_id, user)) < JOINS_PER_BUYER_MAX {
            true => Ok(()),
            false => Err(Rejection::TooManyJoins {}),
        }
    }

    /// Applies the event's seat limit to all user IDs of a mailbox together.
    pub(crate) fn check_seats(
        &self,
        sales: &OnSales,
        Applicant { event_id, user, .. }: Applicant,
        (slot, quantity): (Option<Slot>, u32),
    ) -> Result<(), box_office::Rejection> {
        let aliases = self.aliases(sales, event_id, slot);
        if aliases.is_empty() {
            return Ok(());
        }
        let users = aliases.into_iter().chain([user]);
        let has = users.map(|user| sales.box_office.seats_of(event_id, user));
        sales
            .box_office
            .check_seat_limit(event_id, has.sum(), quantity)
    }

    /// Counts a buyer whose request has succeeded.
    pub(crate) fn record(
        &mut self,
        context: Context,
        event_id: EventId,
        (slot, has_joined): (Option<Slot>, bool),
    ) {
        if let Some(mut slot) = slot.filter(|slot| has_joined || !slot.is_stored) {
            slot.buyer.joins = slot.buyer.joins.saturating_add(has_joined.into());
            self.store(context.now(), event_id, (slot.position, slot.buyer));
        }
    }

    pub(crate) fn counts(&self, event_id: EventId, user: UserId) -> bool {
        self.buyer(event_id, user).is_some()
    }
}
