//! What a buyer decides and waits for. The visit says which requests that causes.

mod waiting;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use reqwest::StatusCode;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use uuid::Uuid;

use super::network::Network;
use super::report::{BuyerOutcome, Group, PAID};
use super::tab::{Rejection, Tab};
use super::visit::Action;
use super::{Behaviour, STEP_TIMEOUT, Shared, Shopping};
use crate::harness::identity;
use crate::harness::seeded_rng::SeededRng;
use crate::payments::submit_payment_page;

/// The shares of a buyer's time for choosing seats, for their name and address, and on the payment page.
const CHOOSING: f64 = 0.1;
const TYPING: f64 = 0.1;
const PAYING: f64 = 0.8;
/// How long a buyer still waits for the event's page once the others give up.
const LAST_PAGE_WAIT: Duration = Duration::from_secs(10);
/// These three are the timers of `checkoutqueue.js`.
const READ_QUEUE_AFTER: Duration = Duration::from_secs(2);
const READ_QUEUE_PAUSE_MIN: Duration = Duration::from_secs(4);
const READ_QUEUE_PAUSE_MAX: Duration = Duration::from_secs(60);
/// How soon a person tries again when no seat is free, or the payment page is down.
const RETRY_PAUSE: Duration = Duration::from_secs(15);

pub(super) struct Buyer {
    shared: Arc<Shared>,
    id: Uuid,
    tab: Tab,
    random: SeededRng,
    outcome: BuyerOutcome,
}

fn is_rejection(error: &anyhow::Error, code: &str) -> bool {
    error
        .downcast_ref::<Rejection>()
        .is_some_and(|rejection| rejection.0 == code)
}

impl Buyer {
    pub(super) fn new(shared: Arc<Shared>, gateway: usize, (id, group): (Uuid, Group)) -> Self {
        let mut tab = Tab::new(Network::new(&shared.endpoints, gateway, id));
        tab.values.insert("buyer", id.simple().to_string());
        Self {
            shared,
            id,
            tab,
            random: SeededRng::new(id.as_u64_pair().0),
            outcome: BuyerOutcome {
                group,
                ..BuyerOutcome::default()
            },
        }
    }

    /// `place` is the buyer's place in the crowd, from 0 to 1.
    pub(super) async fn run(mut self, place: f64) -> anyhow::Result<BuyerOutcome> {
        let behaviour = self.shared.plan.behaviour;
        let end = match behaviour {
            // The others would wait for ever for a buyer who has failed.
            Behaviour::AtOnce { seats, within } => self.pay_at_once(place, seats, within).await?,
            Behaviour::OnlyPage => {
                self.arrive(place).await?;
                // The server keeps the connection open, as a gateway does for the next requests.
                sleep_until(
                    self.shared.first_arrival + self.shared.plan.connect_within.unwrap_or_default(),
                )
                .await;
                "loaded".to_owned()
            }
            Behaviour::Shopping(shopping) => match self.shop(place, shopping).await {
                Ok(end) => end,
                Err(error) if is_rejection(&error, "sold_out") => "sold_out".to_owned(),
                Err(error) if is_rejection(&error, "checkout_queue_full") => {
                    "queue_full".to_owned()
                }
                Err(error) => {
                    self.outcome.error = Some(format!("{error:#}"));
                    "failed".to_owned()
                }
            },
        };
        Ok(BuyerOutcome {
            end,
            ended_at: self.shared.first_arrival.elapsed(),
            connection_retries: self.tab.network.failures,
            missed_deadlines: self.tab.network.missed_deadlines,
            requests: self.tab.network.requests,
            ..self.outcome
        })
    }

    async fn perform(&mut self, action: Action) -> anyhow::Result<()> {
        let performed = Box::pin(self.tab.perform(&self.shared.plan.visit, action)).await;
        performed.with_context(|| format!("{action:?}"))
    }

    async fn think(&mut self, time: Duration) -> anyhow::Result<()> {
        self.tab.idle_until(Instant::now() + time).await
    }

    fn is_among(&mut self, percent: u8) -> bool {
        self.random.below(100) < u64::from(percent)
    }

    async fn arrive(&mut self, place: f64) -> anyhow::Result<()> {
        let shared = Arc::clone(&self.shared);
        let arrival = shared.first_arrival + shared.plan.arrival(self.outcome.group, place);
        sleep_until(arrival).await;
        let _turn = shared.connecting.acquire().await?;
        let has_waiting_page = shared.plan.visit.has_waiting_page();
        self.perform(if has_waiting_page {
            Action::WaitingPage
        } else {
            Action::Open
        })
        .await?;
        self.outcome.connected_at = Some(shared.first_arrival.elapsed());
        self.outcome.connect = Some(arrival.elapsed());
        Ok(())
    }

    async fn pay_at_once(
        &mut self,
        place: f64,
        seats: u32,
        within: Duration,
    ) -> anyhow::Result<String> {
        self.tab.network.identity = Some(identity::header(self.id));
        self.arrive(place).await?;
        let began = Instant::now();
        self.perform(if seats == 1 {
            Action::HoldOne
        } else {
            Action::Hold
        })
        .await?;
        self.outcome.hold = Some(began.elapsed());
        let url = self
            .check_out()
            .await?
            .context("an order ended without a payment page")?;
        let mut go = self.shared.go.clone();
        self.shared.at_payment_page.send(()).await?;
        // Keep reading, or the gateway closes the connection as dead.
        loop {
            tokio::select! {
                changed = go.changed() => break changed?,
                polled = self.tab.poll(Instant::now() + STEP_TIMEOUT) => polled?,
            }
        }
        let start = *go.borrow_and_update();
        self.tab.idle_until(start + within.mul_f64(place)).await?;
        self.pay(&url).await
    }

    /// Returns how the visit ended.
    async fn shop(&mut self, place: f64, shopping: Shopping) -> anyhow::Result<String> {
        let time = shopping.buying_time.mul_f64(0.5 + self.random.fraction());
        let give_up_at = self.shared.first_arrival + shopping.give_up_after;
        let arriving = timeout_at(give_up_at + LAST_PAGE_WAIT, self.arrive(place));
        let Ok(arrived) = arriving.await else {
            return Ok("not_connected".to_owned());
        };
        arrived?;
        let end = if self.shared.plan.visit.has_waiting_page() {
            self.wait_on_page(give_up_at).await?
        } else if shopping.has_room {
            self.perform(Action::SeeRoom).await?;
            self.perform(Action::LogIn).await?;
            self.wait_in_shop(give_up_at).await?
        } else {
            self.perform(Action::LogIn).await?;
            None
        };
        if let Some(end) = end {
            return Ok(end.to_owned());
        }
        self.think(time.mul_f64(CHOOSING)).await?;
        // With a pass, it is worth waiting for the seats of buyers who have left.
        let retry_until = if shopping.has_room {
            give_up_at
        } else {
            Instant::now()
        };
        if !self.hold(retry_until).await? {
            return Ok("no_seats".to_owned());
        }
        self.perform(Action::Basket).await?;
        self.think(time.mul_f64(TYPING)).await?;
        let mut page = self.check_out().await?;
        self.tab.leave();
        self.think(time.mul_f64(PAYING / 2.0)).await?;
        if page.is_some()
            && self.tab.values.contains_key("second_seat")
            && self.is_among(shopping.baskets)
        {
            self.perform(Action::Open).await?;
            if shopping.has_room {
                self.perform(Action::Rejoin).await?;
            }
            self.perform(Action::Edit).await?;
            page = self.check_out().await?;
            self.tab.leave();
        }
        let Some(url) = page else {
            return Ok("no_page".to_owned());
        };
        if self.outcome.group != Group::Script
            && self.is_among(shopping.leave)
            && self.shared.first_arrival.elapsed() < shopping.leave_within
        {
            return Ok("left".to_owned());
        }
        // Stripe's page stays open after a decline, and asks for another card.
        if self.is_among(shopping.declines) {
            self.submit(&url, "decline").await?;
        }
        self.think(time.mul_f64(PAYING / 2.0)).await?;
        self.pay(&url).await
    }

    /// Holds two adjacent seats, or else one. Returns false if there is none. The measured time includes the retries.
    async fn hold(&mut self, retry_until: Instant) -> anyhow::Result<bool> {
        let (began, mut action) = (Instant::now(), Action::Hold);
        while let Err(error) = self.perform(action).await {
            if is_rejection(&error, "email_confirmation_needed") {
                if self.outcome.group == Group::Script {
                    return Ok(false);
                }
                self.confirm_mail().await?;
                continue;
            }
            if action == Action::HoldOne && is_rejection(&error, "waiting_room_required") {
                return Ok(false);
            }
            if !is_rejection(&error, "not_enough_seats") {
                return Err(error);
            }
            if action == Action::HoldOne {
                if retry_until <= Instant::now() {
                    return Ok(false);
                }
                self.think(RETRY_PAUSE).await?;
            }
            action = Action::HoldOne;
        }
        self.outcome.hold = Some(began.elapsed());
        Ok(true)
    }

    /// Returns the payment page's URL, or `None` if the order ended without one.
    async fn check_out(&mut self) -> anyhow::Result<Option<String>> {
        let began = Instant::now();
        if self.outcome.page.is_none() {
            self.perform(Action::Details).await?;
        }
        self.perform(Action::CheckOut).await?;
        let mut read_at = Instant::now() + READ_QUEUE_AFTER;
        while self
            .tab
            .order()
            .is_none_or(|order| order.stage == "opening")
        {
            ensure!(
                began.elapsed() < STEP_TIMEOUT,
                "the payment page did not open"
            );
            if read_at <= Instant::now() {
                self.perform(Action::ReadQueue).await?;
                read_at = Instant::now()
                    + (self.tab.estimate / 4).clamp(READ_QUEUE_PAUSE_MIN, READ_QUEUE_PAUSE_MAX);
            } else {
                self.tab.poll(read_at).await?;
            }
        }
        self.outcome.page = self.outcome.page.max(Some(began.elapsed()));
        Ok(self.tab.order().and_then(|order| order.url.clone()))
    }

    /// Submits the payment page, and waits out an outage. Returns false if the grid has closed the page.
    async fn submit(&mut self, url: &str, choice: &str) -> anyhow::Result<bool> {
        let began = Instant::now();
        loop {
            let turn = self.shared.paying.acquire().await?;
            let Err(error) = Box::pin(submit_payment_page(&self.shared.http, url, choice)).await
            else {
                return Ok(true);
            };
            drop(turn);
            let status = error
                .downcast_ref::<reqwest::Error>()
                .and_then(reqwest::Error::status);
            if status == Some(StatusCode::GONE) {
                return Ok(false);
            }
            if status != Some(StatusCode::SERVICE_UNAVAILABLE) || began.elapsed() > STEP_TIMEOUT {
                return Err(error);
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// The order's stage and number of tickets, once its payment has an outcome.
    fn result(&self) -> Option<(String, usize)> {
        let order = self.tab.order()?;
        let is_pending = matches!(order.stage.as_str(), "opening" | "open" | "promised");
        (!is_pending).then(|| (order.stage.clone(), order.tickets.len()))
    }

    async fn pay(&mut self, url: &str) -> anyhow::Result<String> {
        if !self.submit(url, "pay").await? {
            return Ok("page_closed".to_owned());
        }
        let paid_at = Instant::now();
        self.outcome.has_paid = true;
        self.perform(Action::Return).await?;
        // The page ignores a rejected refresh too: the update only arrives later.
        if self.result().is_none()
            && let Err(error) = self.perform(Action::Unconfirmed).await
            && !error.is::<Rejection>()
        {
            return Err(error);
        }
        let (stage, seats) = loop {
            if let Some(result) = self.result() {
                break result;
            }
            ensure!(
                paid_at.elapsed() < STEP_TIMEOUT,
                "the payment was not confirmed"
            );
            self.tab.poll(paid_at + STEP_TIMEOUT).await?;
        };
        if stage == PAID {
            self.outcome.seats = seats;
            self.perform(Action::Tickets).await?;
            self.outcome.tickets = Some(paid_at.elapsed());
            self.perform(Action::Background).await?;
        }
        Ok(stage)
    }
}
