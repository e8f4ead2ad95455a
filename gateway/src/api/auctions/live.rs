//! Calls for live lots: the clerk's actions and notices, online bids, and the registration of floor bidders.

use app_rules::LEVEL_LIVE;
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{
    Announce, Answer, BidLive, LiveBidResult, Paddle, ReceivedBid, RegisterFloorBidder,
    RingNotices, RingStatus, Rings, RingsQuery, RunRing, SetStream,
};
use app_rules::domains::{self, Command, DomainQuery};
use grid::Read;

use crate::calls::builders::{
    DomainResult, as_caller, command, command_with, fingerprint_of, query_with,
};
use crate::calls::call::Call;
use crate::calls::context::CallContext;
use crate::calls::domains::{answer, check_allowed};
use crate::convert;
use crate::failure::Failure;
use crate::people::authorisation::Who::{Bidder, Known, Watcher};
use crate::quotas::Quota;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        command::<RunRing, RingStatus>("run_ring", "/v1/saleroom/run-ring", Known)
            .quota(Quota::Commands),
        command::<RegisterFloorBidder, Paddle>(
            "register_floor_bidder",
            "/v1/saleroom/register-floor-bidder",
            Known,
        )
        .quota(Quota::Commands),
        command::<Announce, RingNotices>("announce", "/v1/saleroom/announce", Known)
            .quota(Quota::Commands),
        command::<SetStream, RingNotices>("set_stream", "/v1/saleroom/set-stream", Known)
            .quota(Quota::Commands),
        command_with("bid_live", "/v1/saleroom/bid-live", Bidder, bid).quota(Quota::Commands),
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
    rings_for(context, context.by.caller.actor(), which).await
}

/// Fails if this user may not see the sale.
pub(super) async fn rings_for(
    context: CallContext<'_>,
    by: Actor,
    which: RingsQuery,
) -> Result<Rings, Failure> {
    if context.grid().client.feature_level() < LEVEL_LIVE {
        return Err(Failure::needs_upgrade("live lots"));
    }
    let query = DomainQuery::from(which).with_caller(by);
    let (found, _) = answer(context.grid(), which.sale_id, query, Read::Linearizable).await?;
    check_allowed(&found)?;
    match found {
        domains::Answer::Saleroom(Answer::Rings(rings)) => Ok(rings),
        _ => Err(Failure::unexpected("expected rings")),
    }
}
