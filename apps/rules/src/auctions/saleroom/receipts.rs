//! Records bids in their lot's [ledger](super::ledger), seals results, and answers the queries for receipts and seals.

use std::sync::Arc;

use super::ledger::{BidKind, Ledger, Receipts, RecordedBid};
use super::messages::{
    BidsRecorded, Change, LotReceipts, LotSealed, LotState, ReceiptsQuery, Rejection, SealPage,
    SealQuery, SealStatus, TreeHash,
};
use super::sizes::RECORDED_BID_BYTES;
use super::state::Sale;
use crate::ids::Actor;
use crate::messages::Context;

/// A change event for each bid would cost SQL as much as the bid's step, and would show when a leader changes their maximum.
const COMMITMENT_BATCH: usize = 256;
/// The cost of one commitment, in steps of the work budget.
const COMMITMENT_STEPS: u64 = 256;
/// A page of commitments keeps its partition busy for 1 to 2 ms.
/// With its seal, a page must fit into a WebSocket reply of 128 KiB.
const COMMITMENTS_LISTED_MAX: usize = 1_536;
/// A gateway signs a page of receipts in about 2 ms.
const RECEIPTS_LISTED_MAX: usize = 100;

impl Sale {
    /// `None` in a sale without receipts, and before the lot's first bid or seal.
    fn receipts(&self, number: u32) -> Option<Receipts<'_>> {
        Some(Receipts {
            issuer: self.receipt_issuer.as_ref()?,
            sale_id: self.sale_id,
            lot: number,
            currency: self.terms.currency,
            bids: &self.lot(number).ledger.as_ref()?.bids,
        })
    }

    fn ledger_mut(&mut self, number: u32) -> &mut Ledger {
        self.lot_mut(number).ledger.get_or_insert_default()
    }

    /// Records an accepted bid, after its step if it is public.
    pub(super) fn record_bid(
        &mut self,
        context: Context,
        number: u32,
        (paddle, kind, minor): (u32, BidKind, i64),
        is_public: bool,
    ) {
        let Some(issuer) = &mut self.receipt_issuer else {
            return;
        };
        let bid = RecordedBid {
            paddle,
            kind,
            minor,
            grid: issuer.grid_number(context.restore()),
            step: self.lot(number).step,
            at: context.now(),
        };
        self.content_bytes += RECORDED_BID_BYTES;
        let ledger = self.ledger_mut(number);
        ledger.bids.push(bid);
        ledger.public_bids += u64::from(is_public);
        if ledger.bids.len().is_multiple_of(COMMITMENT_BATCH) {
            self.emit_commitments(context, number);
        }
    }

    pub(super) fn latest_receipt(&self, number: u32) -> Option<String> {
        let receipts = self.receipts(number)?;
        receipts.text(receipts.bids.len().checked_sub(1)?)
    }

    /// Adds the remaining bids to the tree.
    fn emit_commitments(&mut self, context: Context, number: u32) {
        let first = self.ledger_mut(number).tree.leaves();
        let Some(receipts) = self.receipts(number) else {
            return;
        };
        let commitments: Vec<_> = receipts.commitments_from(first as usize).collect();
        if commitments.is_empty() {
            return;
        }
        context.spend(commitments.len() as u64 * COMMITMENT_STEPS);
        let tree = &mut self.ledger_mut(number).tree;
        commitments.iter().for_each(|hash| tree.push(hash.0));
        context.emit(Change::Committed(BidsRecorded {
            sale_id: self.sale_id,
            lot: number,
            first,
            commitments,
        }));
    }

    /// Seals the result that the lot's latest step has published.
    pub(super) fn seal(&mut self, context: Context, number: u32) {
        let Some(issuer) = &mut self.receipt_issuer else {
            return;
        };
        let grid = issuer.grid_number(context.restore());
        let (grid, restores) = (issuer.grid(grid), issuer.latest_restores());
        self.emit_commitments(context, number);
        let (sale_id, now) = (self.sale_id, self.lot_now(number));
        let (ledger, is_sold) = (self.ledger_mut(number), now.state == LotState::Sold);
        let seal = LotSealed {
            sale_id,
            lot: number,
            number: ledger.seal.as_ref().map_or(0, |seal| seal.number) + 1,
            grid,
            step: now.step,
            at: context.now().into(),
            size: ledger.tree.leaves(),
            root: TreeHash(ledger.tree.root()),
            public_bids: ledger.public_bids,
            state: now.state,
            winner: now.leader.filter(|_| is_sold),
            price: now.price.filter(|_| is_sold),
            restores,
        };
        ledger.seal = Some(Arc::new(seal.clone()));
        context.emit(Change::Sealed(Box::new(seal)));
    }

    pub(super) fn seal_page(&self, request: &SealQuery) -> Result<SealPage, Rejection> {
        let lot = self.find_lot(request.lot)?;
        // After an undo, an earlier seal's price could show a maximum.
        let ledger = lot.ledger.as_ref().filter(|_| !lot.is_unfinished());
        let seal = ledger.and_then(|ledger| ledger.seal.as_deref()).cloned();
        let receipts = self.receipts(request.lot).filter(|_| seal.is_some());
        let commitments = receipts.iter().flat_map(|receipts| {
            let rest = receipts.commitments_from(request.skip as usize);
            rest.take(COMMITMENTS_LISTED_MAX)
        });
        Ok(SealPage {
            status: match seal {
                Some(_) => SealStatus::Sealed,
                None if self.receipt_issuer.is_some() => SealStatus::NotYet,
                None => SealStatus::NoSeal,
            },
            commitments: commitments.collect(),
            seal,
            note: None,
        })
    }

    pub(super) fn receipts_page(
        &self,
        by: Actor,
        request: &ReceiptsQuery,
    ) -> Result<LotReceipts, Rejection> {
        self.find_lot(request.lot)?;
        let own = self.paddles.get(&by.user).copied();
        let other = request.paddle.filter(|paddle| Some(*paddle) != own);
        if let Some(paddle) = other {
            self.check_staff(by)?;
            self.find_bidder(paddle)?;
        }
        let is_listed = |bid: &RecordedBid| match other {
            Some(paddle) => bid.paddle == paddle && bid.kind.is_entered_by_clerk(),
            None => Some(bid.paddle) == own,
        };
        let mut page = LotReceipts {
            has_receipts: self.receipt_issuer.is_some(),
            total: 0,
            receipts: Vec::new(),
        };
        let Some(receipts) = self.receipts(request.lot) else {
            return Ok(page);
        };
        let bids = receipts.bids.iter().enumerate();
        for (position, _) in bids.filter(|(_, bid)| is_listed(bid)) {
            if page.total >= request.skip && page.receipts.len() < RECEIPTS_LISTED_MAX {
                page.receipts.extend(receipts.text(position));
            }
            page.total += 1;
        }
        Ok(page)
    }
}
