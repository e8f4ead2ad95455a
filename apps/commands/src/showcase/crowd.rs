//! The showcase's simulated buyers and bidders, and the auctions that replace those that have ended.

use std::time::Duration;

use futures_util::future::join_all;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use tokio::time::sleep;
use uuid::Uuid;

use super::world::{ShowcaseEnv, simulated_user};
use crate::client::{Auction, submit};
use crate::demo::sales::Sale;
use crate::demo::{AUCTIONS, Demo, create_auction};

const PURCHASE_PAUSE: Duration = Duration::from_secs(2);
const BID_PAUSE: Duration = Duration::from_secs(9);
/// Simulated bidders stop this long before the end, so that a visitor can win and the soft close lets the auction end.
const LAST_BID: SignedDuration = SignedDuration::from_secs(90);
const BIDDERS_PER_AUCTION: usize = 3;
/// A little less than the 500 lots of the catalogue take.
const CATALOGUE_PAUSE: Duration = Duration::from_hours(4);

/// A failure is expected while a scenario runs, and the next turn tries again.
fn log_failure(outcome: anyhow::Result<()>) {
    if let Err(error) = outcome {
        tracing::debug!("a simulated user's request failed: {error:#}");
    }
}

/// A new simulated user, under a name that says so.
pub(super) async fn named_user(world: &ShowcaseEnv, role: &str) -> anyhow::Result<Uuid> {
    let user = simulated_user()?;
    let name = json!({"name": format!("Simulated {role} {:04x}", user.as_u128() as u16)});
    submit(&world.client(user), "/v1/person/set", &name).await?;
    Ok(user)
}

async fn purchase(world: &ShowcaseEnv) -> anyhow::Result<()> {
    world.keep_seats_on_sale().await?;
    world
        .buy(&world.arena(), named_user(world, "buyer").await?)
        .await
}

/// One of the demo's auctions, and its successors.
struct AuctionSlot {
    id: String,
    index: usize,
    bidders: Vec<Uuid>,
}

impl AuctionSlot {
    async fn bid_or_replace(&mut self, world: &ShowcaseEnv) -> anyhow::Result<()> {
        let auction: Auction = world.api.get(&format!("/v1/auctions/{}", self.id)).await?;
        if !auction.can_still_sell() {
            self.id = create_auction(&world.api, &AUCTIONS[self.index], true).await?;
            return Ok(());
        }
        let end_time: Timestamp = auction.end_time.parse()?;
        if !world.can_simulate || grid::time::now_utc() + LAST_BID >= end_time {
            return Ok(());
        }
        while self.bidders.len() < BIDDERS_PER_AUCTION {
            self.bidders.push(named_user(world, "bidder").await?);
        }
        self.bidders.rotate_left(1);
        let path = format!("/v1/auctions/{}/bids", self.id);
        let bid = json!({"amount": auction.minimum_next.amount});
        submit(&world.client(self.bidders[0]), &path, &bid).await
    }

    async fn run(mut self, world: &ShowcaseEnv) {
        sleep(BID_PAUSE * self.index as u32 / AUCTIONS.len() as u32).await;
        loop {
            log_failure(self.bid_or_replace(world).await);
            sleep(BID_PAUSE).await;
        }
    }
}

pub(super) async fn run(world: &ShowcaseEnv, demo: &Demo) {
    let buying = async {
        if world.can_simulate {
            loop {
                log_failure(purchase(world).await);
                sleep(PURCHASE_PAUSE).await;
            }
        }
    };
    let slots = demo.auctions.iter().enumerate();
    let slots = slots.map(|(index, id)| {
        AuctionSlot {
            id: id.clone(),
            index,
            bidders: Vec::new(),
        }
        .run(world)
    });
    let cataloguing = async {
        loop {
            sleep(CATALOGUE_PAUSE).await;
            match Sale::of_auction_house(&world.api).await {
                Ok(sale) => log_failure(
                    sale.add_pictures(&world.api, demo.options.pictures_max)
                        .await,
                ),
                Err(error) => tracing::warn!("the showcase has no new catalogue: {error:#}"),
            }
        }
    };
    tokio::join!(buying, join_all(slots), cataloguing);
}
