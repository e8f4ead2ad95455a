//! Buyers' actions besides paying: changing seats while the payment page is open, trying another card, returning tickets, and
//! paying partly from the wallet.
//!
//! The on-sale runs on its own connections, and hands these buyers over to this module, which serves a few at a time over HTTP. If
//! the queue is full, a buyer just pays.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use uuid::Uuid;

use super::top_up;
use crate::api::{Api, Money};
use crate::failure::Failure;
use crate::harness::identity::api_as;
use crate::harness::seeded_rng::SeededRng;

/// The capacity of the queue; further buyers just pay.
const WAITING_MAX: usize = 1_000;
/// Buyers who are served at a time.
const SERVED_AT_A_TIME: usize = 32;
/// How long a buyer waits for a payment's outcome. Deliberately late payments take longer.
const WATCH_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_PAUSE: Duration = Duration::from_millis(250);
/// The wallet's share of an order, in cents.
const WALLET_MINOR: i64 = 1_00;
/// The balance that funds all wallets, in cents.
const TREASURY_MINOR: i64 = 10_000_000;

/// The share of buyers with each behaviour, in percent.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BehaviourShares {
    /// Start a checkout, then add or remove a seat.
    pub(crate) baskets: u8,
    /// Try again after a declined card.
    pub(crate) second_tries: u8,
    /// Return a ticket.
    pub(crate) returns: u8,
    /// Pay partly from the wallet.
    pub(crate) wallets: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Behaviour {
    OneSeatMore,
    OneSeatFewer,
    AnotherCard,
    ReturnTicket,
    FromWallet,
}

impl Behaviour {
    const fn name(self) -> &'static str {
        match self {
            Self::OneSeatMore => "one seat more",
            Self::OneSeatFewer => "one seat fewer",
            Self::AnotherCard => "another card",
            Self::ReturnTicket => "ticket given back",
            Self::FromWallet => "part from the wallet",
        }
    }
}

impl BehaviourShares {
    /// Sets up the behaviours' prerequisites: funds for the wallets, and a return policy.
    pub(crate) async fn prepare(&self, api: &Api, event_id: Uuid) -> anyhow::Result<()> {
        if self.wallets > 0 {
            top_up(api, TREASURY_MINOR, "pay").await?;
        }
        if self.returns > 0 {
            let steps = json!([{"hours_before": 0, "percent": 100}]);
            let rules = json!({"event_id": event_id, "steps": steps});
            let _: Value = api.post("/v1/sales/returns", &rules, None).await?;
        }
        Ok(())
    }

    fn draw(&self, sequence: &mut SeededRng) -> Option<Behaviour> {
        let drawn = sequence.below(100) as u8;
        let basket = match drawn % 2 {
            0 => Behaviour::OneSeatMore,
            _ => Behaviour::OneSeatFewer,
        };
        let behaviours = [
            (self.baskets, basket),
            (self.second_tries, Behaviour::AnotherCard),
            (self.returns, Behaviour::ReturnTicket),
            (self.wallets, Behaviour::FromWallet),
        ];
        let mut upto = 0_u8;
        behaviours.into_iter().find_map(|(percent, behaviour)| {
            upto = upto.saturating_add(percent);
            (drawn < upto).then_some(behaviour)
        })
    }
}

/// A buyer who does more than pay.
#[derive(Debug)]
struct Buyer {
    user: Uuid,
    hold_id: Uuid,
    seats: Vec<String>,
    behaviour: Behaviour,
}

/// The queue through which the on-sale hands buyers over.
#[derive(Clone, Debug)]
pub(crate) struct Buyers {
    behaviours: BehaviourShares,
    waiting: mpsc::Sender<Buyer>,
}

/// The counts of completed and of rejected actions.
#[derive(Debug, Default, Serialize)]
pub(crate) struct ActionCounts {
    pub(crate) done: BTreeMap<&'static str, u64>,
    /// By code. For example, the hold may have expired, or the payment arrived meanwhile.
    pub(crate) refused: BTreeMap<String, u64>,
}

impl ActionCounts {
    pub(crate) fn text(&self) -> String {
        if self.done.is_empty() && self.refused.is_empty() {
            return String::new();
        }
        let done = listed(self.done.iter().map(|(name, count)| (*name, *count)));
        let refused = self.refused.iter();
        let refused = listed(refused.map(|(code, count)| (code.as_str(), *count)));
        format!("buyers who did more than pay: {done}; refused: {refused}\n")
    }
}

fn listed<'a>(counts: impl Iterator<Item = (&'a str, u64)>) -> String {
    let counts: Vec<String> = counts
        .map(|(name, count)| format!("{count} {name}"))
        .collect();
    match counts.is_empty() {
        true => "none".to_owned(),
        false => counts.join(", "),
    }
}

impl Buyers {
    /// Returns the queue, and a future that serves it until all senders are dropped.
    pub(crate) fn serve(
        api: &Api,
        event_id: Uuid,
        behaviours: BehaviourShares,
    ) -> (Self, impl Future<Output = anyhow::Result<ActionCounts>>) {
        let (waiting, queue) = mpsc::channel(WAITING_MAX);
        let serving = serve(api, event_id, queue);
        (
            Self {
                behaviours,
                waiting,
            },
            serving,
        )
    }

    /// Draws a buyer's behaviour. Returns `None` if this module takes over the checkout; otherwise the caller checks out.
    pub(crate) fn check_out(
        &self,
        sequence: &mut SeededRng,
        held: BuyerHold<'_>,
    ) -> Option<AfterCheckout> {
        let behaviour = self.behaviours.draw(sequence);
        match behaviour {
            Some(Behaviour::FromWallet) if self.hand_over(held, Behaviour::FromWallet) => None,
            Some(Behaviour::FromWallet) | None => Some(AfterCheckout(None)),
            behaviour => Some(AfterCheckout(behaviour)),
        }
    }

    /// Queues a buyer's follow-up action, if any, after the checkout.
    pub(crate) fn queue_follow_up(&self, held: BuyerHold<'_>, after: AfterCheckout) {
        if let AfterCheckout(Some(behaviour)) = after {
            self.hand_over(held, behaviour);
        }
    }

    fn hand_over(&self, held: BuyerHold<'_>, behaviour: Behaviour) -> bool {
        let buyer = Buyer {
            user: held.user,
            hold_id: held.hold_id,
            seats: held.seats.iter().map(|seat| (*seat).to_owned()).collect(),
            behaviour,
        };
        self.waiting.try_send(buyer).is_ok()
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct BuyerHold<'a> {
    pub(crate) user: Uuid,
    pub(crate) hold_id: Uuid,
    pub(crate) seats: &'a [&'a str],
}

/// A buyer's follow-up action after the checkout.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AfterCheckout(Option<Behaviour>);

async fn serve(
    api: &Api,
    event_id: Uuid,
    queue: mpsc::Receiver<Buyer>,
) -> anyhow::Result<ActionCounts> {
    let queue = stream::unfold(queue, |mut queue| async move {
        let buyer = queue.recv().await?;
        Some((buyer, queue))
    });
    let served = queue.map(|buyer| async move {
        let own = api_as(api, buyer.user);
        let client = BuyerClient {
            api: &own,
            event_id,
        };
        (buyer.behaviour, client.serve(api, &buyer).await)
    });
    let mut served = std::pin::pin!(served.buffer_unordered(SERVED_AT_A_TIME));
    let mut all = ActionCounts::default();
    while let Some((behaviour, outcome)) = served.next().await {
        let error = match outcome {
            Ok(true) => {
                *all.done.entry(behaviour.name()).or_default() += 1;
                continue;
            }
            Ok(false) => continue,
            Err(error) => error,
        };
        let code = match error.downcast::<Failure>()? {
            Failure::Refused { code, .. } => code,
            Failure::Unreachable(_) | Failure::Unanswered(_) => "unreachable".to_owned(),
            Failure::OutcomeUnknown(_) => "unavailable".to_owned(),
            other => return Err(other.into()),
        };
        *all.refused.entry(code).or_default() += 1;
    }
    Ok(all)
}

#[derive(Debug, Deserialize)]
struct Orders {
    orders: Vec<Order>,
}

#[derive(Debug, Deserialize)]
struct Order {
    order_id: Uuid,
    stage: String,
    #[serde(default)]
    tickets: Vec<Ticket>,
}

#[derive(Debug, Deserialize)]
struct Ticket {
    ticket_id: Uuid,
}

#[derive(Debug, Deserialize)]
struct Hold {
    hold_id: Option<Uuid>,
}

/// Performs one buyer's requests.
struct BuyerClient<'a> {
    /// Authenticated as that buyer.
    api: &'a Api,
    event_id: Uuid,
}

impl BuyerClient<'_> {
    /// Performs the buyer's action; returns whether it was applicable.
    async fn serve(&self, treasurer: &Api, buyer: &Buyer) -> anyhow::Result<bool> {
        let (event_id, hold_id) = (self.event_id, buyer.hold_id);
        match buyer.behaviour {
            Behaviour::OneSeatMore => {
                let path = format!("/v1/events/{event_id}/holds");
                let one = json!({"quantity": 1, "best_available": true});
                let more: Hold = self.api.post(&path, &one, None).await?;
                self.check_out(json!({"hold_id": hold_id, "with": [more.hold_id]}))
                    .await?;
            }
            Behaviour::OneSeatFewer => {
                let Some((last, [_, ..])) = buyer.seats.split_last() else {
                    return Ok(false);
                };
                let left = json!({"event_id": event_id, "hold_id": hold_id, "seats": [last]});
                let path = "/v1/orders/leave-seats";
                let left: Hold = self.api.post(path, &left, None).await?;
                self.check_out(json!({"hold_id": left.hold_id})).await?;
            }
            Behaviour::AnotherCard => match self.outcome(hold_id).await? {
                Some(order) if order.stage == "declined" => {
                    self.check_out(json!({"hold_id": hold_id})).await?;
                }
                _ => return Ok(false),
            },
            Behaviour::ReturnTicket => {
                let order = self.outcome(hold_id).await?;
                let tickets = order.map(|order| order.tickets).unwrap_or_default();
                let Some(ticket) = tickets.first() else {
                    return Ok(false);
                };
                let back = json!({"event_id": event_id, "order_id": hold_id, "tickets": [ticket.ticket_id]});
                let _: Value = self.api.post("/v1/orders/give-back", &back, None).await?;
            }
            Behaviour::FromWallet => {
                let part = Money {
                    amount: format!("{}.{:02}", WALLET_MINOR / 100, WALLET_MINOR % 100),
                    currency: "EUR".to_owned(),
                };
                let transfer = json!({"to": buyer.user, "money": part});
                let _: Value = treasurer
                    .post("/v1/wallets/transfer", &transfer, None)
                    .await?;
                self.check_out(json!({"hold_id": hold_id, "from_wallet": part}))
                    .await?;
            }
        }
        Ok(true)
    }

    async fn check_out(&self, mut body: Value) -> anyhow::Result<()> {
        body["event_id"] = json!(self.event_id);
        let _: Value = self.api.post("/v1/orders/check-out", &body, None).await?;
        Ok(())
    }

    /// Polls for a payment's outcome; `None` after [`WATCH_TIMEOUT`].
    async fn outcome(&self, order_id: Uuid) -> anyhow::Result<Option<Order>> {
        let until = Instant::now() + WATCH_TIMEOUT;
        while Instant::now() < until {
            tokio::time::sleep(POLL_PAUSE).await;
            let own: Orders = self.api.get("/v1/orders").await?;
            let mut own = own.orders.into_iter();
            let order = own.find(|order| order.order_id == order_id);
            let is_open =
                |order: &Order| matches!(order.stage.as_str(), "opening" | "open" | "promised");
            match order {
                Some(order) if !is_open(&order) => return Ok(Some(order)),
                _ => {}
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn behaviours_are_drawn_in_their_configured_shares() {
        let behaviours = BehaviourShares {
            baskets: 20,
            second_tries: 10,
            returns: 0,
            wallets: 5,
        };
        let mut sequence = SeededRng::new(7);
        let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
        for _ in 0..10_000 {
            let drawn = behaviours.draw(&mut sequence);
            *counts
                .entry(drawn.map_or("pays", Behaviour::name))
                .or_default() += 1;
        }
        for (name, percent) in [
            ("one seat more", 10),
            ("one seat fewer", 10),
            ("another card", 10),
            ("part from the wallet", 5),
            ("pays", 65),
        ] {
            let count = counts.remove(name).unwrap_or_default();
            assert!(count.abs_diff(percent * 100) < 200, "{name}: {count}");
        }
        assert!(counts.is_empty(), "{counts:?}");
    }
}
