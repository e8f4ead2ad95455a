//! The live sale of `grid up --showcase`, and the scripted clerk who conducts it until a person takes over.

use std::path::Path;
use std::time::Duration;

use app_rules::auctions::saleroom::{ClerkAction, LivePhase, LotNow, RingStatus, Rings};
use cli_shared::api::Api;
use jiff::Timestamp;
use serde_json::{Value, json};
use uuid::Uuid;

use super::test_video;
use crate::client::rejection_code;
use crate::demo::sales::Sale;

/// The time between two actions of the clerk.
const ACTION_PAUSE: Duration = Duration::from_secs(3);
/// The number of sales after which the showcase starts no further one. They take about a day.
const SALES_MAX: usize = 200;
/// The bidders in the room, who are registered at the desk.
const FLOOR_BIDDERS: [&str; 2] = ["Simulated floor bidder A", "Simulated floor bidder B"];
const WELCOME: &str =
    "Welcome. A scripted clerk conducts this sale until a person acts in the clerk's console.";
const FAREWELL: &str = "This sale has ended. The next one is listed under Auctions.";

/// The room stops bidding after this many bids on a lot, so that an online bidder can always win.
const fn floor_bids_max(lot: u32) -> u32 {
    3 + lot % 4
}

fn next_action(ring: &RingStatus, now: Timestamp) -> Option<ClerkAction> {
    let current = ring.current_lot.and_then(|lot| Some((lot, lot.live?)));
    let Some((lot, live)) =
        current.filter(|(_, live)| !matches!(live.phase, LivePhase::Closed | LivePhase::Waiting))
    else {
        return Some(match (ring.notices.late_bid, ring.waiting) {
            (Some(_), _) => ClerkAction::Reopen,
            (None, 0) => ClerkAction::EndSale,
            (None, _) => ClerkAction::Open,
        });
    };
    let is_grace_over = live
        .hammer_from
        .is_none_or(|from| i128::from(from.0.as_millis()) <= i128::from(now.as_millisecond()));
    match live.phase {
        LivePhase::FairWarning if !is_grace_over => None,
        LivePhase::FairWarning if lot.leader.is_some() && lot.reserve_met != Some(false) => {
            Some(ClerkAction::Sell)
        }
        LivePhase::FairWarning => Some(ClerkAction::Pass),
        _ if lot.bids < floor_bids_max(lot.lot) => Some(ClerkAction::FloorBid),
        _ => Some(ClerkAction::FairWarning),
    }
}

struct Clerk<'a> {
    api: &'a Api,
    user: Uuid,
    sale_id: Uuid,
}

/// Why the clerk stopped.
enum End {
    SaleEnded,
    TakenOver,
}

impl Clerk<'_> {
    async fn call(&self, name: &str, mut body: Value) -> anyhow::Result<Value> {
        body["sale_id"] = json!(self.sale_id);
        self.api
            .post(&format!("/v1/saleroom/{name}"), &body, None)
            .await
    }

    async fn act(&self, paddles: &[Value]) -> anyhow::Result<Option<End>> {
        let rings: Rings = self
            .api
            .get(&format!("/v1/saleroom/rings?sale_id={}", self.sale_id))
            .await?;
        let is_ours = |ring: &&RingStatus| ring.clerk.is_none_or(|clerk| clerk.0 == self.user);
        let Some(ring) = rings.rings.first().filter(is_ours) else {
            return Ok(Some(End::TakenOver));
        };
        let Some(action) = next_action(ring, grid::time::now_utc()) else {
            return Ok(None);
        };
        let mut body = json!({"action": action, "step": ring.step});
        if action == ClerkAction::FloorBid {
            let leader = json!(ring.current_lot.and_then(|lot: LotNow| lot.leader));
            body["paddle"] = json!(paddles.iter().find(|paddle| **paddle != leader));
        }
        self.call("run-ring", body).await?;
        Ok((action == ClerkAction::EndSale).then_some(End::SaleEnded))
    }

    async fn conduct(&self) -> anyhow::Result<End> {
        self.call("announce", json!({"text": WELCOME})).await?;
        let mut paddles = Vec::new();
        for name in FLOOR_BIDDERS {
            let billing =
                json!({"billing": {"name": name, "address": "Musterkai 1\n20457 Hamburg"}});
            paddles.push(self.call("register-floor-bidder", billing).await?["paddle"].take());
        }
        loop {
            tokio::time::sleep(ACTION_PAUSE).await;
            match self.act(&paddles).await {
                Ok(Some(end)) => return Ok(end),
                Ok(None) => {}
                Err(error) if rejection_code(&error) == Some("sale_not_open") => {
                    return Ok(End::TakenOver);
                }
                // An online bid came first, or a node is restarting. The next turn reads the ring again.
                Err(error) => tracing::debug!("the scripted clerk's action failed: {error:#}"),
            }
        }
    }
}

/// Conducts `first`, then one new sale after another. `pictures_max` is the number of lots that get pictures in the new ones.
pub(super) async fn run(
    api: &Api,
    user: Uuid,
    first: &Sale,
    (pictures_max, ffmpeg): (usize, Option<&Path>),
    announce: impl Fn(Uuid),
) -> anyhow::Result<()> {
    let mut successor: Option<Sale> = None;
    for _ in 0..SALES_MAX {
        let sale = successor.as_ref().unwrap_or(first);
        announce(sale.id);
        if let Some(new) = &successor
            && let Err(error) = new.add_pictures(api, pictures_max).await
        {
            tracing::warn!("the live lots have no pictures: {error:#}");
        }
        let clerk = Clerk {
            api,
            user,
            sale_id: sale.id,
        };
        let end = tokio::select! {
            end = clerk.conduct() => end?,
            never = test_video::run(api, ffmpeg, sale.id) => match never {},
        };
        match end {
            End::TakenOver => return clerk.call("announce", json!({})).await.map(drop),
            End::SaleEnded => successor = Some(Sale::live(api).await?),
        }
        clerk.call("announce", json!({"text": FAREWELL})).await?;
    }
    Ok(())
}
