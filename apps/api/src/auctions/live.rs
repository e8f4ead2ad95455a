//! Calls for live lots: the clerk's actions and notices, online bids, and the registration of floor bidders.

use app_api_core::ContextExt;
use app_api_core::auctions::bids::live_bid_call;
use app_api_core::calls::{self, basic_command, check_allowed, query_with};
use app_rules::LEVEL_LIVE_SALES;
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{
    Announce, Answer, Paddle, RegisterFloorBidder, RingNotices, RingStatus, Rings, RingsQuery,
    RunRing, SetStream,
};
use app_rules::domains::{self, DomainQuery};
use gateway::Failure;
use gateway::calls::Permission::PublicByDefault;
use gateway::calls::{Call, CallContext};

pub(crate) fn calls() -> Vec<Call> {
    vec![
        basic_command::<RunRing, RingStatus>("run_ring", "/v1/saleroom/run-ring"),
        basic_command::<RegisterFloorBidder, Paddle>(
            "register_floor_bidder",
            "/v1/saleroom/register-floor-bidder",
        ),
        basic_command::<Announce, RingNotices>("announce", "/v1/saleroom/announce"),
        basic_command::<SetStream, RingNotices>("set_stream", "/v1/saleroom/set-stream"),
        live_bid_call(),
        query_with("rings", "/v1/saleroom/rings", PublicByDefault, rings),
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
    context.grid().require(LEVEL_LIVE_SALES, "live lots")?;
    let query = DomainQuery::from(which).with_caller(by);
    let found = calls::read(context.grid(), which.sale_id, query).await?;
    check_allowed(&found)?;
    match found {
        domains::Answer::Saleroom(Answer::Rings(rings)) => Ok(rings),
        _ => Err(Failure::unexpected("expected rings")),
    }
}
