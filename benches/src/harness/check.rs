//! The consistency check after a run: every acknowledged write must exist exactly once, in the grid and in the database.
//! Every rejected write must be absent.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures_util::{StreamExt as _, stream};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::api::{Api, Money};
use crate::auctions::bidding::Lot;
use crate::database_query::{ComparisonResult, DatabaseQuery, SaleInDatabase};
use crate::failure::Failure;
use crate::harness::database::Database;
use crate::harness::identity::api_as;
use crate::output::Output;
use crate::seat_map::SeatMap;
use crate::ticketing::closed_loop::EventCopy;
use crate::ticketing::ledger::{AcknowledgedWrites, RejectedBuyer};

/// The most differences that are listed; the rest are only counted.
const DIFFERENCES_LISTED_MAX: usize = 20;
const READS_IN_FLIGHT_MAX: usize = 16;

/// The result of a consistency check.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Check {
    pub(crate) ok: bool,
    /// Whether the database was checked.
    pub(crate) sql: &'static str,
    /// Holds that were acknowledged over the run.
    pub(crate) acknowledged_holds: u64,
    /// Tickets, or bids, that were acknowledged.
    pub(crate) acknowledged: u64,
    /// Seats held in the grid.
    pub(crate) held_in_grid: u64,
    /// Seats sold, or bids, in the grid.
    pub(crate) in_grid: u64,
    /// The same in the database.
    pub(crate) in_sql: Option<u64>,
    /// Seats with more than one ticket.
    pub(crate) sold_twice: u64,
    /// Seats whose hold was acknowledged to two buyers at the same time.
    pub(crate) held_twice: u64,
    pub(crate) acknowledged_but_missing: u64,
    pub(crate) rejected_but_present: u64,
    /// Requests with an unknown outcome, which may or may not have been executed.
    pub(crate) unknown: u64,
    /// Descriptions of the inconsistencies.
    pub(crate) differences: Vec<String>,
}

impl Check {
    pub(crate) fn conclude(mut self) -> Self {
        let more = self
            .differences
            .len()
            .saturating_sub(DIFFERENCES_LISTED_MAX);
        self.ok = self.sold_twice == 0
            && self.held_twice == 0
            && self.acknowledged_but_missing == 0
            && self.rejected_but_present == 0
            && self.differences.is_empty();
        if more > 0 {
            self.differences.truncate(DIFFERENCES_LISTED_MAX);
            self.differences.push(format!("and {more} more"));
        }
        self
    }

    pub(crate) fn merge(checks: Vec<Self>) -> Self {
        let mut all = Self {
            sql: checks.first().map_or("not checked", |check| check.sql),
            ..Self::default()
        };
        all.ok = !checks.is_empty();
        for check in checks {
            all.ok &= check.ok;
            all.acknowledged_holds += check.acknowledged_holds;
            all.acknowledged += check.acknowledged;
            all.held_in_grid += check.held_in_grid;
            all.in_grid += check.in_grid;
            all.in_sql = match (all.in_sql, check.in_sql) {
                (None, found) | (found, None) => found,
                (Some(one), Some(other)) => Some(one + other),
            };
            all.sold_twice += check.sold_twice;
            all.held_twice += check.held_twice;
            all.acknowledged_but_missing += check.acknowledged_but_missing;
            all.rejected_but_present += check.rejected_but_present;
            all.unknown += check.unknown;
            all.differences.extend(check.differences);
        }
        all
    }

    pub(crate) fn text(&self, item_name: &str) -> String {
        let sql = self
            .in_sql
            .map_or_else(|| self.sql.to_owned(), |count| count.to_string());
        let mut text = format!(
            "check: {item_name} acknowledged: {}, in the grid: {}, in SQL: {sql}\n",
            self.acknowledged, self.in_grid
        );
        text.push_str(&format!("sold twice: {}\n", self.sold_twice));
        text.push_str(&format!("held twice: {}\n", self.held_twice));
        text.push_str(&format!(
            "acknowledged but missing: {}\n",
            self.acknowledged_but_missing
        ));
        text.push_str(&format!(
            "rejected but present: {}\n",
            self.rejected_but_present
        ));
        if self.unknown > 0 {
            text.push_str(&format!(
                "unanswered, so either outcome is correct: {}\n",
                self.unknown
            ));
        }
        for difference in &self.differences {
            text.push_str(&format!("DIFFERENCE {difference}\n"));
        }
        text
    }
}

/// A ticket as the grid lists it.
#[derive(Debug, Deserialize)]
struct Ticket {
    ticket_id: Uuid,
    seat_index: u32,
}

/// A bid as the grid lists it.
#[derive(Debug, Deserialize)]
struct Bid {
    bid_id: Uuid,
    amount: Money,
}

#[derive(Debug)]
pub(crate) struct Checker<'a> {
    output: Output,
    api: &'a Api,
    database: Option<Database>,
    timeout: Duration,
}

/// Describes the inconsistencies in an event's change events in the database.
fn change_event_errors(
    sale: &SaleInDatabase,
    event_id: Uuid,
    writes: &AcknowledgedWrites,
) -> Vec<String> {
    let mut found: Vec<String> = sale
        .contradictions
        .iter()
        .map(|example| {
            format!("event {event_id}: the change events contradict each other at {example}")
        })
        .collect();
    if sale.other_seats > 0 {
        let rows = sale.other_seats;
        found.push(format!(
            "event {event_id}: {rows} seats differ from the state that their change events imply"
        ));
    }
    if sale.holds < writes.holds {
        let (acknowledged, written) = (writes.holds, sale.holds);
        found.push(format!(
            "event {event_id}: {acknowledged} holds were acknowledged, {written} have a change event"
        ));
    }
    if sale.torn_entries > 0 {
        found.push(format!(
            "{} log entries are written in part",
            sale.torn_entries
        ));
    }
    found
}

/// The number of a buyer's holds that only rejected requests can explain.
async fn rejected_holds(api: &Api, buyer: RejectedBuyer) -> anyhow::Result<u64> {
    match api_as(api, buyer.user)
        .list::<IgnoredAny>("/v1/me/holds")
        .await
    {
        Ok(holds) => Ok(holds.len().saturating_sub(buyer.holds_max) as u64),
        // The systems that the grid is compared with lack this route.
        Err(error) if Failure::is_not_found(&error) => Ok(0),
        Err(error) => Err(error),
    }
}

impl<'a> Checker<'a> {
    /// Without a database, only the grid is checked.
    pub(crate) fn new(
        output: Output,
        api: &'a Api,
        database: Option<Database>,
        timeout: Duration,
    ) -> Self {
        Self {
            output,
            api,
            database,
            timeout,
        }
    }

    /// Waits until the database has everything that the grid has now.
    async fn await_database(&mut self) -> anyhow::Result<Instant> {
        let (deadline, patience) = (Instant::now() + self.timeout, self.timeout);
        if let Some(database) = &mut self.database {
            let written = DatabaseQuery::AwaitWritten { patience };
            database.query::<()>(&written).await?;
        }
        Ok(deadline)
    }

    fn empty_check(&self) -> Check {
        let sql = if self.database.is_some() {
            "checked"
        } else {
            "not checked: no database"
        };
        Check {
            sql,
            ..Check::default()
        }
    }

    /// Checks an on-sale against its acknowledged holds and tickets.
    pub(crate) async fn sale(
        mut self,
        event_id: Uuid,
        writes: &AcknowledgedWrites,
    ) -> anyhow::Result<Check> {
        let deadline = self.await_database().await?;
        let mut check = self.empty_check();
        check.acknowledged = writes.tickets.len() as u64;
        check.acknowledged_holds = writes.holds;
        check.held_twice = writes.held_twice;
        check.unknown = writes.unknown.len() as u64;
        let map = SeatMap::read(self.api, event_id).await?;
        let path = format!("/v1/events/{event_id}/tickets");
        let tickets: Vec<Ticket> = self.api.list(&path).await?;
        check.in_grid = tickets.len() as u64;
        check.held_in_grid = map.count(b'h');
        if map.count(b's') != check.in_grid {
            let (sold, tickets) = (map.count(b's'), check.in_grid);
            check.differences.push(format!(
                "{sold} seats are sold, but there are {tickets} tickets"
            ));
        }
        let by_seat: BTreeMap<u32, Uuid> = tickets
            .iter()
            .map(|ticket| (ticket.seat_index, ticket.ticket_id))
            .collect();
        check.sold_twice += tickets.len() as u64 - by_seat.len() as u64;
        let mut acknowledged: BTreeMap<u32, Uuid> = BTreeMap::new();
        for ticket in &writes.tickets {
            if acknowledged
                .insert(ticket.seat, ticket.ticket_id)
                .is_some_and(|other| other != ticket.ticket_id)
            {
                check.sold_twice += 1;
            }
            if by_seat.get(&ticket.seat) != Some(&ticket.ticket_id) {
                check.acknowledged_but_missing += 1;
            }
        }
        let unknown: BTreeSet<u32> = writes.unknown.iter().copied().collect();
        let lost = writes.outstanding.iter().filter(|seat| {
            map.states.get(**seat as usize) != Some(&b'h') && !unknown.contains(seat)
        });
        check.acknowledged_but_missing += lost.count() as u64;
        let sold_unpaid = writes.unpaid.iter().filter(|&seat| {
            by_seat.contains_key(seat)
                && !acknowledged.contains_key(seat)
                && !unknown.contains(seat)
        });
        check.rejected_but_present += sold_unpaid.count() as u64;
        let api = self.api;
        let mut counts = stream::iter(writes.rejected_buyers.clone())
            .map(|buyer| rejected_holds(api, buyer))
            .buffer_unordered(READS_IN_FLIGHT_MAX);
        while let Some(count) = counts.next().await {
            check.rejected_but_present += count?;
        }
        if let Some(database) = &mut self.database {
            let patience = deadline.saturating_duration_since(Instant::now());
            let sale = DatabaseQuery::Sale { event_id, patience };
            let mut sale: SaleInDatabase = database.query(&sale).await?;
            check.differences.append(&mut sale.differences);
            check.sold_twice += sale.sold_twice;
            check.in_sql = Some(sale.tickets.len() as u64);
            check
                .differences
                .extend(change_event_errors(&sale, event_id, writes));
            let written: BTreeSet<Uuid> = sale.tickets.into_iter().collect();
            let missing = writes
                .tickets
                .iter()
                .filter(|ticket| !written.contains(&ticket.ticket_id))
                .count();
            if missing > 0 {
                check.acknowledged_but_missing += missing as u64;
                check
                    .differences
                    .push(format!("{missing} acknowledged tickets are not in SQL"));
            }
        }
        Ok(check.conclude())
    }

    /// Checks the events that the closed loop used.
    pub(crate) async fn closed_loop(
        mut self,
        copies: &[std::sync::Arc<EventCopy>],
    ) -> anyhow::Result<Check> {
        let deadline = self.await_database().await?;
        let mut check = self.empty_check();
        let mut in_sql = 0;
        let bar = self.output.bar(copies.len() as u64, "events checked");
        for copy in copies {
            let map = SeatMap::read(self.api, copy.event_id).await?;
            let acknowledged: Vec<usize> = copy.acknowledged().collect();
            check.acknowledged += acknowledged.len() as u64;
            check.unknown += copy.unknown().count() as u64;
            check.in_grid += map.count(b'h');
            let present = copy
                .rejected()
                .filter(|seat| map.states.get(*seat) == Some(&b'h'));
            check.rejected_but_present += present.count() as u64;
            let missing = acknowledged
                .iter()
                .filter(|seat| map.states.get(**seat) != Some(&b'h'));
            check.acknowledged_but_missing += missing.count() as u64;
            if let Some(database) = &mut self.database {
                let held = DatabaseQuery::HeldSeats {
                    event_id: copy.event_id,
                    patience: deadline.saturating_duration_since(Instant::now()),
                };
                let held: ComparisonResult = database.query(&held).await?;
                check.differences.extend(held.differences);
                in_sql += held.count;
            }
            bar.inc(1);
        }
        bar.finish_and_clear();
        check.held_in_grid = check.in_grid;
        check.acknowledged_holds = check.acknowledged;
        check.in_sql = self.database.is_some().then_some(in_sql);
        let surplus = check.in_grid.saturating_sub(check.acknowledged);
        if surplus > check.unknown {
            check.differences.push(format!(
                "{surplus} seats are held without an acknowledged hold"
            ));
        }
        Ok(check.conclude())
    }

    /// Checks auctions.
    pub(crate) async fn bids(mut self, lots: &[std::sync::Arc<Lot>]) -> anyhow::Result<Check> {
        let deadline = self.await_database().await?;
        let mut check = self.empty_check();
        let mut in_sql = 0;
        let bar = self.output.bar(lots.len() as u64, "auctions checked");
        for lot in lots {
            let path = format!("/v1/auctions/{}/bids", lot.auction_id);
            let bids: Vec<Bid> = self.api.list(&path).await?;
            let mut amounts: BTreeMap<Uuid, u64> = BTreeMap::new();
            for bid in &bids {
                let amount = u64::try_from(bid.amount.minor()?)?;
                check.rejected_but_present += u64::from(lot.was_rejected(amount));
                if amounts.insert(bid.bid_id, amount).is_some() {
                    check
                        .differences
                        .push(format!("bid {} is listed twice", bid.bid_id));
                }
            }
            let accepted = lot.accepted();
            check.acknowledged += accepted.len() as u64;
            check.unknown += lot.unknown();
            check.in_grid += bids.len() as u64;
            let missing = accepted
                .iter()
                .filter(|bid| amounts.get(&bid.bid_id) != Some(&bid.amount));
            check.acknowledged_but_missing += missing.count() as u64;
            if let Some(database) = &mut self.database {
                let bids = DatabaseQuery::Bids {
                    auction_id: lot.auction_id,
                    patience: deadline.saturating_duration_since(Instant::now()),
                };
                let bids: ComparisonResult = database.query(&bids).await?;
                check.differences.extend(bids.differences);
                in_sql += bids.count;
            }
            bar.inc(1);
        }
        bar.finish_and_clear();
        check.in_sql = self.database.is_some().then_some(in_sql);
        Ok(check.conclude())
    }
}
