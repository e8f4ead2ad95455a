//! The ledger of a lot's accepted bids, from which their receipts and the seals of the lot's results are made.
//!
//! ```text
//!   bid ─► ledger ─► receipt, with a salt ─► commitment, its hash ─► Merkle tree ─► seal
//! ```
//!
//! The sale's secret gives each bid its salt, so a command needs none, and a receipt can be made again at any time.
//!
//! Invariants: a ledger only grows, whatever happens to its bids; a receipt's text never changes; a receipt or a salt appears only
//! in responses to its bidder, or to the staff who entered the bid; clients get no commitment that a current seal does not cover,
//! because it could show that a leader has changed their maximum.

use std::fmt::Write as _;
use std::sync::Arc;

use grid_core::{CowVec, Timestamp};
use processing_unit::merkle::{self, Frontier};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use super::messages::{Channel, LotSealed, ReceiptSetup, SaleRestore, TreeHash};
use crate::common::hex::Hex;
use crate::moment::Moment;
use crate::money::{Currency, Money};

/// A rival knows nearly all else in a receipt, and so has these to guess.
const SALT_BYTES: usize = 16;
/// More than the longest receipt.
const RECEIPT_BYTES: usize = 320;
/// The latest restores that a seal lists.
const RESTORES_SEALED_MAX: usize = 8;

/// How a bid was placed. It is stored as its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct BidKind(u8);

impl BidKind {
    pub(super) const AMOUNT: Self = Self(0);
    pub(super) const MAXIMUM: Self = Self(1);
    pub(super) const WRITTEN: Self = Self(2);
    const ONLINE: Self = Self(3);
    const PHONE: Self = Self(4);
    const FLOOR: Self = Self(5);

    pub(super) const fn of_live_bid(channel: Channel) -> Self {
        match channel {
            Channel::Floor => Self::FLOOR,
            Channel::Phone => Self::PHONE,
            Channel::Online | Channel::Absentee => Self::ONLINE,
        }
    }

    pub(super) const fn is_entered_by_clerk(self) -> bool {
        matches!(self, Self::PHONE | Self::FLOOR)
    }

    const fn name(self) -> &'static str {
        match self {
            Self::AMOUNT => "amount",
            Self::MAXIMUM => "maximum",
            Self::WRITTEN => "written",
            Self::ONLINE => "online",
            Self::PHONE => "phone",
            _ => "floor",
        }
    }
}

/// A ledger may have millions of bids, so they are stored by position.
type StoredBid = (u32, BidKind, i64, u64, Timestamp, u16);

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(from = "StoredBid", into = "StoredBid")]
pub(super) struct RecordedBid {
    pub(super) paddle: u32,
    pub(super) kind: BidKind,
    pub(super) minor: i64,
    /// The lot's step after the bid.
    pub(super) step: u64,
    pub(super) at: Timestamp,
    /// See [`Issuer::grid_number`].
    pub(super) grid: u16,
}

impl From<StoredBid> for RecordedBid {
    fn from((paddle, kind, minor, step, at, grid): StoredBid) -> Self {
        Self {
            paddle,
            kind,
            minor,
            step,
            at,
            grid,
        }
    }
}

impl From<RecordedBid> for StoredBid {
    fn from(bid: RecordedBid) -> Self {
        (bid.paddle, bid.kind, bid.minor, bid.step, bid.at, bid.grid)
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Ledger {
    pub(super) bids: CowVec<RecordedBid>,
    /// Covers the bids whose commitments were emitted.
    pub(super) tree: Frontier,
    /// See [`LotSealed::public_bids`].
    pub(super) public_bids: u64,
    /// The latest. It is outdated while the lot is open again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) seal: Option<Arc<LotSealed>>,
}

/// What a sale's receipts have in common.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Issuer {
    setup: ReceiptSetup,
    /// The restored grids in which the sale has recorded a bid or a seal, oldest first. Only an operator adds one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    restored: Vec<(Uuid, SaleRestore)>,
}

impl Issuer {
    pub(super) const fn new(setup: ReceiptSetup) -> Self {
        let restored = Vec::new();
        Self { setup, restored }
    }

    /// The number of the grid that is running: 0 for the one that created the sale.
    pub(super) fn grid_number(&mut self, restore: Option<grid_core::Restore>) -> u16 {
        let latest = self.restored.len() as u16;
        let is_new = |restore: &grid_core::Restore| restore.grid != self.grid(latest);
        let Some(restore) = restore.filter(is_new).filter(|_| latest < u16::MAX) else {
            return latest;
        };
        let known = SaleRestore {
            from_grid: restore.from_grid,
            complete_until: restore.state_at.into(),
        };
        self.restored.push((restore.grid, known));
        latest + 1
    }

    pub(super) fn grid(&self, number: u16) -> Uuid {
        let position = usize::from(number).checked_sub(1);
        let restored = position.and_then(|position| self.restored.get(position));
        restored.map_or(self.setup.grid, |(grid, _)| *grid)
    }

    pub(super) fn latest_restores(&self) -> Vec<SaleRestore> {
        let first = self.restored.len().saturating_sub(RESTORES_SEALED_MAX);
        self.restored[first..].iter().map(|(_, it)| *it).collect()
    }
}

/// Writes the receipts of one lot.
#[derive(Clone, Copy)]
pub(super) struct Receipts<'a> {
    pub(super) issuer: &'a Issuer,
    pub(super) sale_id: Uuid,
    pub(super) lot: u32,
    pub(super) currency: Currency,
    pub(super) bids: &'a CowVec<RecordedBid>,
}

impl Receipts<'_> {
    /// The position makes equal bids differ. The bid's own numbers keep a bidder whose bid a restore has lost from knowing the
    /// salt of the bid that took its position.
    fn salt(&self, position: usize, bid: &RecordedBid) -> [u8; 32] {
        Sha256::new_with_prefix(self.issuer.setup.secret)
            .chain_update(self.lot.to_be_bytes())
            .chain_update((position as u64).to_be_bytes())
            .chain_update(bid.paddle.to_be_bytes())
            .chain_update(bid.minor.to_be_bytes())
            .chain_update(bid.at.as_millis().to_be_bytes())
            .finalize()
            .into()
    }

    fn write(&self, position: usize, bid: &RecordedBid, out: &mut String) {
        // Writing to a string cannot fail.
        let _ = writeln!(
            out,
            "spacegrid-receipt-1\ngrid {}\nsale {}\nlot {}\npaddle {}\nkind {}\namount {}\nstep {}\nat {}\nsalt {}",
            self.issuer.grid(bid.grid),
            self.sale_id,
            self.lot,
            bid.paddle,
            bid.kind.name(),
            Money {
                minor: bid.minor,
                currency: self.currency
            },
            bid.step,
            Moment(bid.at),
            Hex(&self.salt(position, bid)[..SALT_BYTES]),
        );
    }

    /// The receipt without its signature, which a gateway adds.
    pub(super) fn text(&self, position: usize) -> Option<String> {
        let mut text = String::with_capacity(RECEIPT_BYTES);
        self.write(position, self.bids.get(position)?, &mut text);
        Some(text)
    }

    pub(super) fn commitments_from(&self, first: usize) -> impl Iterator<Item = TreeHash> {
        let mut text = String::with_capacity(RECEIPT_BYTES);
        let bids = (first..).zip(self.bids.iter_from(first));
        bids.map(move |(position, bid)| {
            text.clear();
            self.write(position, bid, &mut text);
            TreeHash(merkle::leaf(text.as_bytes()))
        })
    }
}
