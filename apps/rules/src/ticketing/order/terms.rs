//! The terms that an order keeps from its checkout: the return policy, the operator's share, the tax rate and the event's details.
//!
//! An order stores only a version number. The current version is the event's own settings, so an event that is never edited stores
//! nothing. The first edit after a checkout copies the replaced settings to the event's list of past terms.
//!
//! Refund deadlines only accumulate. An order has those of its own version and of every later one: a better return policy or a
//! rescheduling benefits all earlier orders, and a worse policy takes nothing away.

use std::cmp::Reverse;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::changes::{Change, TermsReplaced};
use super::model::Order;
use super::space::OrderDomain;
use crate::common::named::{Named, is_default};
use crate::common::validation::{InvalidField, require};
use crate::common::weight::logical_size;
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::ids::EventId;
use crate::messages::Context;
use crate::moment::Moment;
use crate::payments::billing::Percent;
use crate::ticketing::box_office::BoxOfficeDomain;
use crate::ticketing::show::commands::EditEvent;
use crate::ticketing::show::model::OperatorShare;
use crate::ticketing::show::views::InvoicedEvent;

/// The most past versions of an event's terms. Each has at most 100 deadlines, and weighs less than 2 KiB.
pub const PAST_TERMS_MAX: usize = 256;

const HOUR_MS: u64 = 3_600_000;

/// One version of an event's terms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Terms {
    pub(crate) event: InvoicedEvent,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) tax: Percent,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) share: OperatorShare,
    /// They apply to the orders of this version and of all earlier ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    deadlines: Vec<Deadline>,
    /// The upgrade to [`LEVEL_ORDER_TERMS`] adds no rows to SQL. Its version equals the event's own settings, which reports use instead,
    /// so it gets its record with the next edit.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) lacks_record: bool,
}

/// The right to a refund of `percent` of a ticket's price, up to and including `until`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Deadline {
    pub(super) until: Moment,
    pub(super) percent: u8,
}

/// The deadlines that no other one beats in both time and percentage, earliest first.
fn best_deadlines(mut all: Vec<Deadline>) -> Vec<Deadline> {
    all.sort_unstable_by_key(|deadline| Reverse((deadline.until, deadline.percent)));
    let mut best_percent = 0;
    all.retain(|deadline| {
        let is_better = deadline.percent > best_percent;
        best_percent = best_percent.max(deadline.percent);
        is_better
    });
    all.reverse();
    all
}

/// An event's terms before an edit, to be passed to [`OrderDomain::keep_terms`] after it.
#[derive(Debug)]
pub(crate) struct TermsBefore(EventId, Option<Terms>);

impl OrderDomain {
    /// The version that a new order gets.
    pub(super) fn terms_version(&self, event_id: EventId) -> u16 {
        let event = self.event(event_id);
        event.map_or(0, |event| event.rules.0.past_terms.len() as u16)
    }

    fn current_terms(&self, events: &BoxOfficeDomain, event_id: EventId) -> Option<Terms> {
        let (event, settings) = events.settings(event_id)?;
        let rules = self.rules(event_id);
        let deadlines = rules.returns.iter().map(|step| Deadline {
            until: (event.starts_at - u64::from(step.hours_before) * HOUR_MS).into(),
            percent: step.percent,
        });
        Some(Terms {
            event: InvoicedEvent {
                name: event.name.clone(),
                venue: event.venue.clone(),
                starts_at: event.starts_at.into(),
                time_zone: rules.time_zone.clone(),
            },
            tax: settings.billing.tax,
            share: settings.share,
            deadlines: best_deadlines(deadlines.collect()),
            lacks_record: false,
        })
    }

    pub(super) fn past_terms(&self, event_id: EventId, version: u16) -> Option<&Terms> {
        let past = &self.event(event_id)?.rules.0.past_terms;
        past.get(usize::from(version))
    }

    /// The terms at an order's checkout.
    pub(crate) fn terms_of(&self, events: &BoxOfficeDomain, order: &Order) -> Option<Terms> {
        let past = self.past_terms(order.event_id, order.terms_version);
        past.cloned()
            .or_else(|| self.current_terms(events, order.event_id))
    }

    /// An order's refund deadlines, earliest first. None lies after the event's current start.
    pub(super) fn deadlines_of(&self, events: &BoxOfficeDomain, order: &Order) -> Vec<Deadline> {
        let Some(current) = self.current_terms(events, order.event_id) else {
            return Vec::new();
        };
        let versions = order.terms_version..self.terms_version(order.event_id);
        let past = versions.filter_map(|version| self.past_terms(order.event_id, version));
        let all = past.chain([&current]).flat_map(|terms| &terms.deadlines);
        let capped = all.map(|deadline| Deadline {
            until: deadline.until.min(current.event.starts_at),
            ..*deadline
        });
        best_deadlines(capped.collect())
    }

    fn has_order_at_current_terms(&self, event_id: EventId) -> bool {
        let newest = self.event_orders(event_id).next_back();
        newest.is_some_and(|order| order.terms_version == self.terms_version(event_id))
    }

    /// Captures an event's terms before a command changes them.
    ///
    /// # Errors
    /// The replaced terms would exceed [`PAST_TERMS_MAX`].
    pub(super) fn terms_before(
        &self,
        events: &BoxOfficeDomain,
        event_id: EventId,
    ) -> Result<TermsBefore, InvalidField> {
        let has_room = usize::from(self.terms_version(event_id)) < PAST_TERMS_MAX
            || !self.has_order_at_current_terms(event_id);
        let rule = "its name, date, venue, tax, share and return policy have changed too often \
                    since its first order; sell further tickets as a new event";
        require(has_room, "event_id", rule)?;
        Ok(TermsBefore(event_id, self.current_terms(events, event_id)))
    }

    /// [`Self::terms_before`] for an edit of the event. An edit that leaves the terms alone is never rejected.
    pub(crate) fn terms_before_edit(
        &self,
        events: &BoxOfficeDomain,
        edit: &EditEvent,
    ) -> Result<TermsBefore, InvalidField> {
        let changes_terms = events
            .settings(edit.event_id)
            .is_some_and(|(event, settings)| {
                let tax = edit.billing.as_ref().map(|billing| billing.tax);
                edit.name.as_ref().is_some_and(|name| *name != event.name)
                    || tax.is_some_and(|tax| tax != settings.billing.tax)
                    || edit.share.is_some_and(|share| share != settings.share)
            });
        match changes_terms {
            true => self.terms_before(events, edit.event_id),
            false => Ok(TermsBefore(edit.event_id, None)),
        }
    }

    /// Keeps the replaced terms for the existing orders, if the command changed them.
    pub(crate) fn keep_terms(
        &mut self,
        context: Context,
        events: &BoxOfficeDomain,
        TermsBefore(event_id, before): TermsBefore,
    ) {
        if let Some(before) = before
            && self.current_terms(events, event_id).as_ref() != Some(&before)
        {
            self.retire_terms(context, event_id, before);
        }
    }

    /// Keeps the replaced terms for the existing orders, and gives those orders the right to a full refund.
    pub(super) fn keep_terms_with_full_refund(
        &mut self,
        context: Context,
        TermsBefore(event_id, before): TermsBefore,
        until: Moment,
    ) {
        if let Some(mut before) = before {
            let percent = 100;
            before.deadlines.push(Deadline { until, percent });
            self.retire_terms(context, event_id, before);
        }
    }

    /// Stores replaced terms. If no order was made under them, only their deadlines matter, and join those of the last version.
    fn retire_terms(&mut self, context: Context, event_id: EventId, mut terms: Terms) {
        if context.feature_level() < LEVEL_ORDER_TERMS
            || self.event_orders(event_id).next().is_none()
        {
            return;
        }
        let now = context.now();
        let is_new_version = self.has_order_at_current_terms(event_id);
        let version = self.terms_version(event_id);
        let past = &mut self.event_mut(event_id).rules.0.past_terms;
        let (mut removed, mut added) = (0, 0);
        if let Some(previous) = version.checked_sub(1)
            && let Some(last) = past.get_mut(previous.into())
        {
            removed = logical_size(last);
            if std::mem::take(&mut last.lacks_record) {
                context.emit(Change::TermsReplaced(last.record(event_id, previous)));
            }
            if !is_new_version {
                last.deadlines.append(&mut terms.deadlines);
                last.prune(now);
            }
            added = logical_size(last);
        }
        if is_new_version || version == 0 {
            terms.prune(now);
            if !terms.lacks_record {
                context.emit(Change::TermsReplaced(terms.record(event_id, version)));
            }
            added += logical_size(&terms);
            past.push(terms);
        }
        if let Some(index) = self.indexes.get_mut(&event_id) {
            index.bytes = index.bytes + added - removed;
        }
    }

    /// Runs once, at the upgrade to [`LEVEL_ORDER_TERMS`]. Until then, the refund right of a rescheduled event applied to all its orders;
    /// the existing orders keep it.
    pub(crate) fn keep_refund_rights(&mut self, context: Context, events: &BoxOfficeDomain) {
        let all = self.slots.iter().flat_map(|(_, slot)| slot.events.iter());
        let moved = all.filter_map(|(event_id, event)| {
            let Named(rules) = &event.rules;
            Some((*event_id, rules.moved?.return_until))
        });
        let open: Vec<_> = moved.filter(|(_, until)| context.now() < until.0).collect();
        for (event_id, until) in open {
            let terms = self.current_terms(events, event_id).map(|terms| Terms {
                lacks_record: true,
                ..terms
            });
            self.keep_terms_with_full_refund(context, TermsBefore(event_id, terms), until);
        }
    }
}

impl Terms {
    /// Drops the deadlines that have passed, or that a better one covers.
    fn prune(&mut self, now: Timestamp) {
        self.deadlines.retain(|deadline| now <= deadline.until.0);
        self.deadlines = best_deadlines(std::mem::take(&mut self.deadlines));
    }

    pub(super) const fn record(&self, event_id: EventId, version: u16) -> TermsReplaced {
        TermsReplaced {
            event_id,
            version,
            tax: self.tax,
            share: self.share,
        }
    }
}
