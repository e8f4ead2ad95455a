//! The staff's view of where an event's places and seats concentrate, and the removal of one origin.

use std::cmp::Reverse;

use uuid::Uuid;

use super::messages::{
    Answer, BuyersRemoved, EventOrigins, OriginKind, OriginRemoved, OriginSummary, Query,
    Rejection, RemoveOrigin,
};
use super::space::{Group, OriginDomain};
use crate::ids::{Actor, EventId, UserId};
use crate::messages::Context;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;
use crate::ticketing::show::model::{ActivityEntry, ActivityKind, Right};

const LISTED_MAX: usize = 50;
/// Only this many origins, those with the most buyers, are added up, so that a query does not examine every buyer of an arena.
const CANDIDATES_MAX: usize = 500;
/// The most places and holds that one command ends. Each hold may need an outbox job that closes its payment page.
const REMOVALS_MAX: u32 = 500;

impl OriginDomain {
    pub(crate) fn query(&self, &Query { event_id, by }: &Query, sales: &OnSales) -> Answer {
        if !sales.box_office.has_right(event_id, by, Right::Orders) {
            return Answer::Refused(Rejection::Forbidden {});
        }
        let groups = self.event(event_id).map(|(_, index)| &index.of_group);
        let mut candidates: Vec<_> = (groups.into_iter().flatten())
            .filter(|(group, _)| !matches!(group, Group::Unconfirmed(_)))
            .map(|(group, members)| (Reverse(members.len()), *group))
            .collect();
        if candidates.len() > CANDIDATES_MAX {
            candidates.select_nth_unstable(CANDIDATES_MAX);
            candidates.truncate(CANDIDATES_MAX);
        }
        let summaries = candidates.into_iter();
        let mut origins: Vec<_> = summaries
            .map(|(_, group)| self.summary(sales, event_id, group))
            .collect();
        origins.sort_by_key(|it| {
            (
                Reverse((it.places + it.held + it.sold, it.buyers)),
                it.origin_id,
            )
        });
        origins.truncate(LISTED_MAX);
        Answer::Origins(EventOrigins { origins })
    }

    fn summary(&self, sales: &OnSales, event_id: EventId, group: Group) -> OriginSummary {
        let (origin_id, kind) = match group {
            Group::Address(id) | Group::Unconfirmed(id) => (id, OriginKind::Address),
            Group::Mailbox(id) => (id, OriginKind::Mailbox),
        };
        let event = self.event(event_id);
        let mut summary = OriginSummary {
            origin_id,
            kind,
            buyers: self.size_of(event_id, group),
            places: 0,
            held: 0,
            sold: 0,
            unconfirmed: self.size_of(event_id, Group::Unconfirmed(origin_id)),
            removed: event.is_some_and(|(event, _)| event.removed.contains(&origin_id)),
        };
        for (_, buyer) in self.members(event_id, group) {
            let holds = sales.box_office.open_holds(event_id, buyer.user);
            let held: u32 = holds.map(|(_, seats)| seats).sum();
            summary.places += u32::from(sales.waiting_rooms.has_place(event_id, buyer.user));
            summary.held += held;
            summary.sold += sales.box_office.seats_of(event_id, buyer.user) - held;
        }
        summary
    }

    pub(crate) fn remove(
        &mut self,
        context: Context,
        by: Actor,
        RemoveOrigin {
            event_id,
            origin_id,
        }: RemoveOrigin,
        sales: &mut OnSales,
        orders: &mut OrderDomain,
    ) -> Result<OriginRemoved, Rejection> {
        if !sales.box_office.has_right(event_id, by, Right::Orders) {
            return Err(Rejection::Forbidden {});
        }
        let users = self.users_of(event_id, origin_id);
        if users.is_empty() {
            return Err(Rejection::NotFound {});
        }
        if !context.may_open_job() || !context.may_request() {
            return Err(Rejection::Busy {});
        }
        if self.size_of(event_id, Group::Address(origin_id)) > 0
            && let Some(event) = self.event_mut(event_id)
        {
            event.removed.insert(origin_id);
        }
        context.spend(users.len() as u64);
        let (mut done, mut buyers, mut removals) = (OriginRemoved::default(), Vec::new(), 0);
        for user in users {
            let before = removals;
            let holds: Vec<_> = sales.box_office.open_holds(event_id, user).collect();
            for (hold_id, seats) in holds {
                if removals < REMOVALS_MAX
                    && orders.end_unpaid_hold(context, sales, (event_id, hold_id))
                {
                    removals += 1;
                    done.seats += seats;
                }
            }
            if removals < REMOVALS_MAX
                && sales
                    .waiting_rooms
                    .remove(context, &sales.box_office, event_id, user)
            {
                removals += 1;
                done.places += 1;
            }
            buyers.extend((removals > before).then_some(user));
        }
        done.has_more = removals == REMOVALS_MAX;
        sales.update_waiting_room(event_id);
        if let Some(settings) = sales.box_office.settings_mut(event_id) {
            let kind = ActivityKind::BuyersRemoved;
            settings.log_activity(ActivityEntry::new(context.now(), by.user, kind, done.seats));
        }
        context.emit(BuyersRemoved {
            event_id,
            by: by.user,
            buyers,
            places: done.places,
            seats: done.seats,
        });
        Ok(done)
    }

    fn users_of(&self, event_id: EventId, origin_id: Uuid) -> Vec<UserId> {
        let groups = [Group::Address(origin_id), Group::Mailbox(origin_id)].into_iter();
        let members = groups.flat_map(|group| self.members(event_id, group));
        members.map(|(_, buyer)| buyer.user).collect()
    }
}
