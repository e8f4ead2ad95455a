//! Invariant `live_lots`, judged from the commands in the log and their replies:
//!
//! * No lot is sold twice, unless a clerk has undone the hammer or reopened the lot, and no lot is on two invoices at a time.
//! * A lot is sold and invoiced at its highest accepted bid, to that bid's leader, unless the desk has changed the result. No lot
//!   with a winning bid is passed.
//! * No accepted bid is lost: only `undo` removes a bid, and only the latest one.
//!
//! `accepted_is_kept` checks that the replies that clients received are those of the log.

use std::collections::BTreeMap;

use app_rules::auctions::saleroom::{self, ClerkAction, LiveBidOutcome, LotNow, LotState, RunRing};
use app_rules::domains::{self, DomainChange, Done};
use app_rules::{Change, Command, Named};
use grid_core::{Entry, Outcome, codec};
use uuid::Uuid;

use super::check::{Invariant, RunEvent};
use crate::history::{Committed, History};

/// The price and the leader after an accepted bid.
#[derive(Clone, Copy, Debug)]
struct Bid {
    price: i64,
    /// Absent for a floor bidder whom the clerk names at the hammer.
    leader: Option<u32>,
}

#[derive(Debug, Default)]
struct Lot {
    /// The accepted bids that were not undone, oldest first.
    bids: Vec<Bid>,
    /// The ask in the latest reply.
    ask: Option<i64>,
    /// The buyer's paddle.
    sold_to: Option<u32>,
    /// The number of the invoice that charges for it.
    invoice: Option<u32>,
}

impl Lot {
    fn price(&self) -> Option<i64> {
        self.bids.last().map(|bid| bid.price)
    }

    fn accept(
        &mut self,
        amount: Option<i64>,
        now: &LotNow,
        is_identified: bool,
    ) -> Result<(), String> {
        let price = now.price.map_or(0, |price| price.minor);
        if self.sold_to.is_some() || Some(price) < amount.max(self.price()) {
            return Err(format!(
                "a bid of {amount:?} was accepted after the hammer, or is above the price"
            ));
        }
        // A leader's new maximum leaves the price as it is.
        if Some(price) != self.price() {
            let leader = now.leader.filter(|_| is_identified);
            self.bids.push(Bid { price, leader });
        }
        Ok(())
    }

    fn act(&mut self, request: &RunRing, now: &LotNow) -> Result<(), String> {
        match request.action {
            ClerkAction::FloorBid | ClerkAction::PhoneBid => {
                let amount = request.amount.map(|amount| amount.minor).or(self.ask);
                let is_outbid =
                    now.live.and_then(|live| live.channel) != Some(saleroom::Channel::Floor);
                return self.accept(amount, now, request.paddle.is_some() || is_outbid);
            }
            ClerkAction::Sell if self.sold_to.is_some() => return Err("it was sold twice".into()),
            ClerkAction::Sell if self.bids.is_empty() => {
                return Err("it was sold without a bid".into());
            }
            ClerkAction::Sell => self.sold_to = request.paddle.or(now.leader),
            ClerkAction::Pass if !self.bids.is_empty() && now.reserve_met != Some(false) => {
                return Err("it was passed with a winning bid".into());
            }
            ClerkAction::Undo | ClerkAction::Reopen if self.invoice.is_some() => {
                return Err("it was reopened after its invoice".into());
            }
            ClerkAction::Undo
                if self.sold_to.is_none() && now.price.map(|price| price.minor) != self.price() =>
            {
                self.bids.pop();
            }
            ClerkAction::Undo | ClerkAction::Reopen => self.sold_to = None,
            _ => {}
        }
        Ok(())
    }

    /// Replaces the result. Without an agreed price, the lot must be sold, and keeps its hammer price.
    fn award(&mut self, paddle: u32, agreed: Option<i64>) -> Result<(), String> {
        let is_sold = self.sold_to.replace(paddle).is_some();
        match agreed
            .or(self.price())
            .filter(|_| is_sold == agreed.is_none())
        {
            Some(price) => {
                self.bids = vec![Bid {
                    price,
                    leader: Some(paddle),
                }];
                Ok(())
            }
            None => Err("the desk sold it twice, or changed the buyer of an unsold lot".into()),
        }
    }

    fn check_state(&mut self, now: &LotNow) -> Result<(), String> {
        self.ask = now.ask.map(|ask| ask.minor);
        let leader = self.bids.last().and_then(|bid| bid.leader).or(self.sold_to);
        if now.price.map(|price| price.minor) != self.price()
            || (leader.is_some() && leader != now.leader)
        {
            return Err("its price and leader are not those of the highest accepted bid".into());
        }
        if (now.state == LotState::Sold) != self.sold_to.is_some() {
            return Err("its state does not follow the clerk's actions".into());
        }
        Ok(())
    }
}

/// The model of each lot, by sale and lot number.
#[derive(Default)]
pub(super) struct LiveLots(BTreeMap<(Uuid, u32), Lot>);

impl LiveLots {
    fn check_reply(
        &mut self,
        command: &saleroom::Command,
        done: &saleroom::Done,
    ) -> Result<(), String> {
        use saleroom::{Command as C, Done as D};
        let (sale_id, now) = match (command, done) {
            (C::Bid(bid), D::Bid(accepted)) => (bid.sale_id, Some(accepted.now)),
            (C::EnterWrittenBid(bid), D::Bid(accepted)) => (bid.sale_id, Some(accepted.now)),
            (C::ChangeBuyer(request), D::Lot(now)) => (request.sale_id, Some(*now)),
            (C::SellLot(request), D::Lot(now)) => (request.sale_id, Some(*now)),
            (C::BidLive(bid), D::LiveBid(result)) => (bid.sent.sale_id, Some(result.now)),
            (C::RunRing(request), D::Ring(ring)) => (request.sale_id, ring.current_lot),
            _ => return Ok(()),
        };
        let Some(now) = now.filter(|now| now.live.is_some()) else {
            return Ok(());
        };
        let lot = self.0.entry((sale_id, now.lot)).or_default();
        let applied = match (command, done) {
            (C::RunRing(request), _) => lot.act(request, &now),
            (C::ChangeBuyer(request), _) => lot.award(request.paddle, None),
            (C::SellLot(request), _) => {
                lot.award(request.paddle, request.price.map(|price| price.minor))
            }
            (_, D::LiveBid(result)) if result.outcome != LiveBidOutcome::Accepted => Ok(()),
            (_, D::LiveBid(_)) => lot.accept(lot.ask, &now, true),
            _ => lot.accept(None, &now, true),
        };
        let checked = applied.and_then(|()| lot.check_state(&now));
        checked.map_err(|problem| {
            format!(
                "lot {}: {problem}: {command:?} gave {now:?} on {lot:?}",
                now.lot
            )
        })
    }

    fn check_invoice(&mut self, invoice: &saleroom::Invoice) -> Result<(), String> {
        for line in &invoice.lines {
            let Some(lot) = self.0.get_mut(&(invoice.sale_id, line.lot)) else {
                continue;
            };
            if invoice.credited.contains(&line.lot) {
                lot.invoice.take_if(|number| *number == invoice.number);
                continue;
            }
            let billed = (Some(invoice.paddle), Some(line.cost.hammer.minor));
            if *lot.invoice.get_or_insert(invoice.number) != invoice.number
                || billed != (lot.sold_to, lot.price())
            {
                return Err(format!("{invoice:?} does not match {lot:?}"));
            }
        }
        Ok(())
    }

    fn check_entry(&mut self, committed: &Committed) -> Result<(), String> {
        let Some(bytes) = &committed.entry else {
            return Ok(());
        };
        let entry = Entry::decode(bytes).map_err(|error| error.to_string())?;
        for (record, (_, outcome)) in entry.commands.iter().zip(&committed.outcomes) {
            if let Outcome::Reply {
                reply,
                replayed: false,
            } = outcome
                && let Some(Ok(Done::Saleroom(done))) = &reply.clone().into_domain()
                && let Some(issued) = codec::decode::<Command>(record.body)
                    .map_err(|error| error.to_string())?
                    .into_domain()
                && let domains::Command::Saleroom(command) = &issued.command
            {
                self.check_reply(command, done)?;
            }
        }
        // The lots are in their state after the whole entry, so only each invoice's last version can match them.
        let mut invoices = BTreeMap::new();
        for change in committed.batch.iter().flat_map(|batch| &batch.changes) {
            if let Change::Domain(Named(change)) = change
                && let DomainChange::Saleroom(saleroom::Change::Invoice(invoice)) = &**change
                && invoice.corrects.is_none()
            {
                invoices.insert((invoice.sale_id, invoice.number), invoice);
            }
        }
        invoices
            .into_values()
            .try_for_each(|invoice| self.check_invoice(invoice))
    }
}

impl Invariant for LiveLots {
    fn name(&self) -> &'static str {
        "live_lots"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        let RunEvent::Committed(entry) = run_event else {
            return Ok(());
        };
        let checked = self.check_entry(entry);
        checked.map_err(|problem| {
            format!(
                "partition {} entry {}: {problem}",
                entry.partition, entry.index
            )
        })
    }
}
