//! A visitor who buys: reads the price, pauses, holds seats for the total shown, pauses again, and pays.

use std::time::Duration;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Semaphore;
use uuid::Uuid;

use super::hall::{BALCONY, PARTY_MAX, label, picked};
use super::page::Page;
use crate::auctions::lots::euros;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::wire::HoldReply;
use crate::payments::submit_payment_page;

/// The most concurrent requests to payment pages. The process's file descriptors are needed for the pages' sockets.
const PAYING_AT_A_TIME: usize = 8;
/// The longest pause before holding, and before paying.
const THINKING_MS_MAX: u64 = 1_500;
/// In every group of this many shoppers, two are [`ShopperTiming::Early`] and two [`ShopperTiming::Hesitant`], one per section.
const TIMING_CYCLE: u32 = 20;

/// A client for the sandbox's payment pages.
#[derive(Debug)]
pub(super) struct SandboxClient {
    http: reqwest::Client,
    turns: Semaphore,
}

impl SandboxClient {
    pub(super) fn new() -> anyhow::Result<Self> {
        Ok(Self {
            http: http_client::plain(),
            turns: Semaphore::new(PAYING_AT_A_TIME),
        })
    }

    async fn pay(&self, url: &str) -> anyhow::Result<()> {
        let _turn = self.turns.acquire().await?;
        submit_payment_page(&self.http, url, "pay").await
    }
}

/// When a shopper acts. The first two timings overlap with an edit however fast the machine is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ShopperTiming {
    /// Holds before the first edit, and pays when the page shows another price.
    Early,
    /// Reads the price before the first edit, and tries to hold at that total after the price has changed.
    Hesitant,
    /// Arrives at a random time during the edits.
    Usual,
}

/// A shopper's outcome.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct Purchase {
    pub(super) buyer: Uuid,
    pub(super) quantity: u32,
    /// The price per seat that the page showed when the shopper chose, in cents.
    pub(super) shown_minor: u64,
    pub(super) hold_id: Option<Uuid>,
    /// Whether the shopper pays at the provider instead of confirming the hold.
    pub(super) is_paying: bool,
    pub(super) prices_changed: u32,
    /// Whether the page showed another price by the time that they paid.
    pub(super) was_repriced: bool,
    /// `confirmed`, an order's stage, or a rejection's code; `None` until the shopper has finished.
    pub(super) end: Option<String>,
}

impl Purchase {
    pub(super) fn has_bought(&self) -> bool {
        matches!(self.end.as_deref(), Some("paid" | "confirmed"))
    }
}

#[derive(Debug)]
pub(super) struct Shopper {
    timing: ShopperTiming,
    /// A row of the stalls and seats in it; `None` for the best available seats in the balcony.
    pub(super) picked: Option<(String, Vec<String>)>,
    random: SeededRng,
    pub(super) purchase: Purchase,
}

fn shown_price(page: &Page) -> anyhow::Result<u64> {
    let price = page.shown_layout.borrow().price;
    price.context("the layout has no price for a shopper's seats")
}

impl Shopper {
    pub(super) fn new(number: u32, buyer: Uuid, paying_percent: u8) -> Self {
        let mut random = SeededRng::new(buyer.as_u128() as u64);
        let quantity = 1 + random.below(PARTY_MAX.into()) as u32;
        Self {
            timing: match number % TIMING_CYCLE / 2 {
                0 => ShopperTiming::Early,
                1 => ShopperTiming::Hesitant,
                _ => ShopperTiming::Usual,
            },
            picked: number.is_multiple_of(2).then(|| picked(number, quantity)),
            purchase: Purchase {
                buyer,
                quantity,
                is_paying: random.below(100) < paying_percent.into(),
                ..Purchase::default()
            },
            random,
        }
    }

    /// The shopper's actions before the first edit.
    pub(super) async fn arrive(&mut self, page: &mut Page) -> anyhow::Result<()> {
        self.purchase.shown_minor = shown_price(page)?;
        if self.timing == ShopperTiming::Early {
            self.hold(page).await?;
        }
        Ok(())
    }

    /// The shopper's actions during the edits.
    pub(super) async fn shop(
        &mut self,
        page: &mut Page,
        sandbox: &SandboxClient,
        editing_time: Duration,
    ) -> anyhow::Result<()> {
        page.during(tokio::time::sleep(
            editing_time.mul_f64(self.random.fraction()),
        ))
        .await;
        if self.timing == ShopperTiming::Usual {
            self.purchase.shown_minor = shown_price(page)?;
            self.think(page).await;
        } else {
            self.await_other_price(page).await;
        }
        if self.timing != ShopperTiming::Early {
            self.hold(page).await?;
            self.think(page).await;
        }
        let Some(hold_id) = self.purchase.hold_id else {
            return Ok(());
        };
        self.purchase.was_repriced = shown_price(page)? != self.purchase.shown_minor;
        self.purchase.end = Some(match self.purchase.is_paying {
            true => pay(page, sandbox, hold_id).await?,
            false => {
                let paid = json!({"hold_id": hold_id, "payment_reference": hold_id});
                let rejection = page.request("confirm_hold", paid).await?.err();
                rejection.unwrap_or_else(|| "confirmed".to_owned())
            }
        });
        Ok(())
    }

    async fn think(&mut self, page: &mut Page) {
        let time = Duration::from_millis(self.random.below(THINKING_MS_MAX));
        page.during(tokio::time::sleep(time)).await;
    }

    async fn await_other_price(&self, page: &mut Page) {
        let before = Some(self.purchase.shown_minor);
        page.until(|page| page.shown_layout.borrow().price != before)
            .await;
    }

    /// Holds the seats. After `price_changed`, it retries with the new price from the page, not from the rejection.
    async fn hold(&mut self, page: &mut Page) -> anyhow::Result<()> {
        let quantity = self.purchase.quantity;
        let mut seat_request = match &self.picked {
            Some((row, seats)) => {
                json!({"seats": seats.iter().map(|seat| label(row, seat)).collect::<Vec<_>>()})
            }
            None => json!({"quantity": quantity, "section": BALCONY}),
        };
        loop {
            seat_request["total"] = euros(self.purchase.shown_minor * u64::from(quantity));
            match page.request("hold_seats", seat_request.clone()).await? {
                Ok(held) => {
                    self.purchase.hold_id = Some(HoldReply::deserialize(held)?.hold_id);
                    return Ok(());
                }
                Err(code) if code == "price_changed" => {
                    self.purchase.prices_changed += 1;
                    self.await_other_price(page).await;
                    self.purchase.shown_minor = shown_price(page)?;
                }
                Err(code) => {
                    self.purchase.end = Some(code);
                    return Ok(());
                }
            }
        }
    }
}

/// The stage of the page's order, once it cannot be paid any more.
fn final_stage(page: &Page) -> Option<&str> {
    let stage = page.order.as_ref()?.stage.as_str();
    Some(stage).filter(|stage| !matches!(*stage, "opening" | "open" | "promised"))
}

async fn pay(page: &mut Page, sandbox: &SandboxClient, hold_id: Uuid) -> anyhow::Result<String> {
    if let Err(code) = page
        .request("check_out", json!({"hold_id": hold_id}))
        .await?
    {
        return Ok(code);
    }
    let url = |page: &Page| page.order.as_ref()?.url.clone();
    page.until(|page| url(page).is_some() || final_stage(page).is_some())
        .await;
    if let Some(url) = url(page) {
        let paid = page.during(sandbox.pay(&url)).await;
        // A payment is closed when its seats are taken out; the order's stage then shows that.
        if let Err(error) = paid {
            tracing::warn!(%error, "a payment page rejected the payment");
        }
        // Errors can be ignored: without the refresh, the update only arrives later.
        let _ = page
            .request("look_again", json!({"order_id": hold_id}))
            .await?;
    }
    page.until(|page| final_stage(page).is_some()).await;
    Ok(final_stage(page).unwrap_or_default().to_owned())
}
