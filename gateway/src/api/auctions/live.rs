//! Calls for live lots: the clerk's actions, online bids, and the registration of floor bidders.

use processing_unit::LEVEL_LIVE;
use processing_unit::auctions::saleroom::{
    Answer, BidLive, LiveBidResult, Paddle, ReceivedBid, RegisterFloorBidder, RingStatus, Rings,
    RingsQuery, RunRing,
};
use processing_unit::domains::Command;

use super::office::query_sale;
use crate::calls::builders::{
    DomainResult, as_caller, command, command_with, fingerprint_of, query_with,
};
use crate::calls::call::Call;
use crate::calls::context::CallContext;
use crate::convert;
use crate::failure::Failure;
use crate::people::authorisation::Who::{Bidder, Known, Watcher};

pub(crate) fn calls() -> Vec<Call> {
    vec![
        command::<RunRing, RingStatus>("run_ring", "/v1/saleroom/run-ring", Known),
        command::<RegisterFloorBidder, Paddle>(
            "register_floor_bidder",
            "/v1/saleroom/register-floor-bidder",
            Known,
        ),
        command_with("bid_live", "/v1/saleroom/bid-live", Bidder, bid),
        query_with("rings", "/v1/saleroom/rings", Watcher, rings),
    ]
}

async fn bid(context: CallContext<'_>, (): (), sent: BidLive) -> DomainResult<LiveBidResult> {
    let received = |at: grid_core::Timestamp| {
        Command::from(ReceivedBid {
            sent,
            received_at: at.into(),
        })
    };
    // A retry arrives later, and is still the same request.
    let fingerprint = fingerprint_of(&received(grid_core::Timestamp::from_millis(0)));
    as_caller(context, &fingerprint, received(convert::now())).await
}

async fn rings(context: CallContext<'_>, (): (), which: RingsQuery) -> Result<Rings, Failure> {
    if context.grid().client.feature_level() < LEVEL_LIVE {
        return Err(Failure::needs_upgrade("live lots"));
    }
    match query_sale(context, which.into()).await? {
        Answer::Rings(rings) => Ok(rings),
        _ => Err(Failure::unexpected("rings were asked for")),
    }
}
