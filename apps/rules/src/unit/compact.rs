//! The compact encoding of a bid on a lot, from feature level 24 on: its command, its reply, and its change event in the state hash.
//!
//! Field names are two thirds of these messages in their [`Named`] form, and every replica reads or writes all three for each bid.
//! Here fields and variants are stored by position, so their order must never change. A bid or reply that uses a field added later
//! must take the named form.

use grid_core::{CodecError, codec};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::auctions::saleroom::{
    BidOnLot, LiveStatus, LotBidTaken, LotNow, LotState, LotStep, PriceReason,
};
use crate::common::named::Named;
use crate::ids::{Actor, UserId};
use crate::moment::Moment;
use crate::money::Money;

/// Starts a step in the state hash. The other change events start with the index of their variant, which is lower.
const STEP_TAG: u8 = 250;

/// A bid on a lot, with its caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompactBid {
    #[serde(with = "ActorFields")]
    pub(super) by: Actor,
    #[serde(with = "BidFields")]
    pub(super) bid: BidOnLot,
}

/// The reply to an accepted [`CompactBid`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompactBidReply(#[serde(with = "ReplyFields")] pub(super) LotBidTaken);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Actor")]
struct ActorFields {
    user: UserId,
    is_manager: bool,
    lacks_host_role: bool,
    lacks_second_factor: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "BidOnLot")]
struct BidFields {
    sale_id: Uuid,
    lot: u32,
    amount: Option<Money>,
    maximum: Option<Money>,
    #[serde(skip)]
    receipt: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "LotBidTaken")]
struct ReplyFields {
    #[serde(with = "LotFields")]
    now: LotNow,
    is_leading: bool,
    is_limited: bool,
    #[serde(skip)]
    receipt: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "LotNow")]
struct LotFields {
    lot: u32,
    step: u64,
    state: LotState,
    price: Option<Money>,
    why: Option<PriceReason>,
    leader: Option<u32>,
    ask: Option<Money>,
    bids: u32,
    ends_at: Moment,
    reserve_met: Option<bool>,
    #[serde(serialize_with = "write_live", deserialize_with = "read_live")]
    live: Option<LiveStatus>,
}

/// Absentee bids on live lots are rare, so this part keeps its names.
fn write_live<S: serde::Serializer>(live: &Option<LiveStatus>, to: S) -> Result<S::Ok, S::Error> {
    live.map(Named).serialize(to)
}

fn read_live<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<LiveStatus>, D::Error> {
    Ok(Option::deserialize(from)?.map(|Named(live)| live))
}

pub(super) fn encode_bid_step(step: &LotStep, out: &mut Vec<u8>) -> Result<(), CodecError> {
    #[derive(Serialize)]
    struct Lot<'a>(#[serde(with = "LotFields")] &'a LotNow);

    let LotStep {
        sale_id,
        event: _,
        paddle,
        amount,
        now,
    } = step;
    codec::encode_into(&(STEP_TAG, sale_id, paddle, amount, Lot(now)), out)
}
