//! Computes an event's revenue, sales and check-ins on request. The work is linear in the number of orders and check-ins.

use std::collections::BTreeMap;

use grid_core::Timestamp;

use super::model::{Order, Stage};
use super::space::OrderDomain;
use crate::ids::EventId;
use crate::money::Money;
use crate::payments::billing::{part, within};
use crate::ticketing::box_office::{BoxOfficeDomain, NewEvent};
use crate::ticketing::show::settings::ShowSettings;
use crate::ticketing::show::views::{
    EventFigures, FiguresOverTime, GroupFigures, HostSettlement, IntervalFigures, PaidBy,
    PaymentMethodFigures, SectionFigures,
};

/// The interval lengths of a chart, in seconds. It uses the first that needs at most [`SPANS_MAX`] intervals.
const SPANS_S: [u32; 7] = [60, 300, 900, 3_600, 21_600, 86_400, 604_800];
const SPANS_MAX: u64 = 96;

fn sum(all: impl Iterator<Item = i64>) -> i64 {
    all.fold(0, i64::saturating_add)
}

fn over_time(all: &[(Timestamp, u32, Option<Money>)]) -> FiguresOverTime {
    let times = all.iter().map(|(at, ..)| at.as_millis());
    let length_s = (times.clone().max().unwrap_or(0) - times.min().unwrap_or(0)) / 1_000;
    let fitting = SPANS_S
        .into_iter()
        .find(|span| length_s / u64::from(*span) < SPANS_MAX);
    let span_seconds = fitting.unwrap_or(SPANS_S[SPANS_S.len() - 1]);
    let span_ms = u64::from(span_seconds) * 1_000;
    let mut spans: BTreeMap<u64, IntervalFigures> = BTreeMap::new();
    for (at, count, money) in all {
        let begins = at.as_millis() / span_ms * span_ms;
        let at = Timestamp::from_millis(begins).into();
        let span = spans.entry(begins).or_insert(IntervalFigures {
            at,
            count: 0,
            money: None,
        });
        span.count += count;
        span.money = money.map(|money| {
            money.with(
                money
                    .minor
                    .saturating_add(span.money.map_or(0, |sum| sum.minor)),
            )
        });
    }
    FiguresOverTime {
        span_seconds,
        spans: spans.into_values().collect(),
    }
}

impl OrderDomain {
    /// Settles the orders of each version of the terms by themselves, so that an edit changes no earlier sum.
    /// `report_host_settlements` rounds in the same way.
    fn settlement(
        &self,
        (event_id, settings): (EventId, &ShowSettings),
        paid: &[&Order],
        takings: Money,
    ) -> HostSettlement {
        let total = |orders: &[&Order]| sum(orders.iter().map(|order| order.total.minor));
        let refunded = |orders: &[&Order]| sum(orders.iter().map(|order| order.refunded_minor()));
        let (mut tax, mut fees, mut commission) = (0, 0, 0);
        for orders in paid.chunk_by(|one, next| one.terms_version == next.terms_version) {
            let past = self.past_terms(event_id, orders[0].terms_version);
            let (rate, share) = past.map_or((settings.billing.tax, settings.share), |terms| {
                (terms.tax, terms.share)
            });
            let net = total(orders) - refunded(orders);
            let fee = share.fee.map_or(0, |fee| fee.minor);
            let tickets = orders.iter().flat_map(|order| &order.tickets);
            let own_fees = sum(tickets.map(|ticket| ticket.refundable().minor.min(fee))).min(net);
            tax = within(net, rate).saturating_add(tax);
            fees = own_fees.saturating_add(fees);
            commission = part(net - own_fees, share.commission).saturating_add(commission);
        }
        let tickets = paid.iter().flat_map(|order| &order.tickets);
        HostSettlement {
            paid: takings.with(total(paid)),
            gone_back: takings.with(refunded(paid)),
            tax: takings.with(tax),
            fees: takings.with(fees),
            commission: takings.with(commission),
            for_host: takings.with(total(paid) - refunded(paid) - fees - commission),
            by_shops: takings.with(takings.minor - sum(tickets.map(|ticket| ticket.price.minor))),
        }
    }

    pub(crate) fn figures(
        &self,
        box_office: &BoxOfficeDomain,
        terms: &NewEvent,
        settings: &ShowSettings,
        (sections, groups): (Vec<SectionFigures>, Vec<GroupFigures>),
    ) -> EventFigures {
        let event_id = terms.event_id;
        let money = |minor| Money {
            minor,
            currency: terms.currency,
        };
        let paid: Vec<&Order> = self
            .event_orders(event_id)
            .filter(|order| order.stage == Stage::Paid)
            .collect();
        let way = |way| {
            let matching = || {
                paid.iter().filter(move |order| {
                    order.counter.map_or(PaidBy::Online, |counter| counter.way) == way
                })
            };
            PaymentMethodFigures {
                way,
                orders: matching().count() as u32,
                paid: money(sum(matching().map(|order| order.total.minor))),
                gone_back: money(sum(matching().map(|order| order.refunded_minor()))),
            }
        };
        let sales: Vec<_> = paid
            .iter()
            .map(|order| {
                (
                    order.ordered_at.0,
                    order.seats.len() as u32,
                    Some(order.total),
                )
            })
            .collect();
        let tickets_sold: Vec<_> = paid
            .iter()
            .filter(|order| !order.tickets.is_empty())
            .map(|order| {
                let prices = sum(order.tickets.iter().map(|ticket| ticket.price.minor));
                (
                    order.ordered_at.0,
                    order.tickets.len() as u32,
                    Some(money(prices)),
                )
            })
            .collect();
        let doors: Vec<_> = self
            .check_in_times(box_office, event_id)
            .map(|at| (at.0, 1, None))
            .collect();
        let newest = self
            .event_orders(event_id)
            .next_back()
            .map(|order| order.ordered_at.0)
            .unwrap_or_default();
        EventFigures {
            ways: [PaidBy::Online, PaidBy::Cash, PaidBy::Terminal]
                .map(way)
                .into(),
            sales: over_time(&sales),
            tickets_sold: Some(over_time(&tickets_sold)),
            doors: over_time(&doors),
            let_in: doors.len() as u32,
            being_paid: self
                .indexes
                .get(&event_id)
                .map_or(0, |index| index.open.len() as u32),
            needing_somebody: self
                .event_orders(event_id)
                .filter(|order| order.needs_attention(newest))
                .count() as u32,
            settlement: self.settlement(
                (event_id, settings),
                &paid,
                money(sum(sections.iter().map(|section| section.takings.minor))),
            ),
            sections,
            groups,
        }
    }
}
