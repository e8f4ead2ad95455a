//! Calls for live lots: the clerk's actions and notices, online bids, and the registration of floor bidders.

use app_api_core::ContextExt;
use app_api_core::auctions::bids::live_bid_call;
use app_api_core::calls::{answer, check_allowed, command, query_with};
use app_rules::LEVEL_LIVE;
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{
    Announce, Answer, Paddle, RegisterFloorBidder, RingNotices, RingStatus, Rings, RingsQuery,
    RunRing, SetStream,
};
use app_rules::domains::{self, DomainQuery};
use gateway::Failure;
use gateway::calls::Permission::{Known, Watcher};
use gateway::calls::{Call, CallContext};
use gateway::quotas::Quota;
use grid::Read;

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
        live_bid_call(),
        query_with("rings", "/v1/saleroom/rings", Watcher, rings),
    ]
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
