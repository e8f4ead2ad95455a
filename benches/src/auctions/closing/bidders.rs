//! Bidders who leave a deposit, bid until the bidding is over, and pay their invoices.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::ensure;
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::model::AcceptedBid;
use crate::api::{Api, Money};
use crate::auctions::lots::{Bidder, STEP_MINOR, Sale, euros};
use crate::harness::identity::api_as;
use crate::harness::seeded_rng::SeededRng;

/// A bidder's initial wallet balance, in cents.
pub(super) const WALLET_MINOR: u64 = 10_000_000;
pub(super) const DEPOSIT_MINOR: u64 = 5_000;
/// The longest pause between a bidder's bids, in ms.
const THINKING_MS_MAX: u64 = 400;
/// By how many increments a maximum may exceed the current bid.
const MAXIMUM_STEPS_MAX: u64 = 8;
/// How long a transfer, a deposit or a payment may take.
const MONEY_WAIT: Duration = Duration::from_secs(60);
const POLL_PAUSE: Duration = Duration::from_millis(100);

/// A lot that is bid for.
#[derive(Debug)]
struct OpenLot {
    lot: u32,
    until: Instant,
    /// The highest amount sent so far, in cents.
    highest: u64,
}

/// The lots that the bidders choose from; `None` once the bidding is over.
#[derive(Debug)]
pub(super) struct OpenLots(Mutex<Option<Vec<OpenLot>>>);

impl OpenLots {
    pub(super) fn new() -> Self {
        Self(Mutex::new(Some(Vec::new())))
    }

    fn lock(&self) -> MutexGuard<'_, Option<Vec<OpenLot>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn offer(&self, lot: u32, until: Instant) {
        if let Some(all) = &mut *self.lock() {
            all.push(OpenLot {
                lot,
                until,
                highest: 0,
            });
        }
    }

    pub(super) fn close(&self) {
        *self.lock() = None;
    }

    /// A lot, every other time the newest, and an amount for it.
    fn choose(&self, random: &mut SeededRng) -> Option<(u32, u64)> {
        let mut all = self.lock();
        let all = all.as_mut()?;
        all.retain(|lot| lot.until > Instant::now());
        let newest = all.len().checked_sub(1)?;
        let place = match random.below(2) {
            0 => newest,
            _ => random.below(all.len() as u64) as usize,
        };
        all[place].highest += (1 + random.below(3)) * STEP_MINOR;
        Some((all[place].lot, all[place].highest))
    }
}

/// The way in which a buyer pays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PaymentMethod {
    Wallet,
    /// A recorded transfer of the total.
    Transfer,
    /// A recorded transfer of the total less the deposit, which then counts automatically.
    TransferLessDeposit,
    /// `use_deposit`, and the wallet for the rest.
    DepositAndWallet,
}

impl PaymentMethod {
    pub(super) const ALL: [Self; 4] = [
        Self::Wallet,
        Self::Transfer,
        Self::TransferLessDeposit,
        Self::DepositAndWallet,
    ];

    /// The part of an invoice's total that leaves the buyer's wallet, including the deposit.
    pub(super) fn wallet_share(self, total: u64) -> u64 {
        match self {
            Self::Wallet | Self::DepositAndWallet => total,
            Self::Transfer => 0,
            Self::TransferLessDeposit => total.min(DEPOSIT_MINOR),
        }
    }
}

/// A bidder's invoices and wallet after paying, in cents.
#[derive(Debug)]
pub(super) struct Paid {
    /// The total of each paid invoice, and the payment that completed the invoice.
    pub(super) invoices: Vec<(i64, String)>,
    pub(super) available: i64,
    pub(super) held: i64,
}

/// A bidder, with the replies to their bids.
pub(super) struct SimulatedBidder {
    bidder: Bidder,
    random: SeededRng,
    pub(super) accepted: Vec<AcceptedBid>,
    pub(super) refused: u64,
}

#[derive(Deserialize)]
struct BidderAccount {
    paddle: OwnPaddle,
    #[serde(default)]
    invoices: Vec<OwnInvoice>,
}

#[derive(Deserialize)]
struct OwnPaddle {
    deposit: String,
}

#[derive(Deserialize)]
struct OwnInvoice {
    number: u32,
    state: String,
    total: Money,
    paid_with: Option<String>,
}

/// The caller's available and held balances, in cents.
async fn wallet(api: &Api) -> anyhow::Result<(i64, i64)> {
    #[derive(Deserialize)]
    struct Wallets {
        wallets: Vec<Wallet>,
    }
    #[derive(Deserialize)]
    struct Wallet {
        balance: Balance,
    }
    #[derive(Deserialize)]
    struct Balance {
        available: Money,
        held: Money,
    }
    let Wallets { wallets } = api.get("/v1/wallets").await?;
    match wallets.first() {
        Some(Wallet { balance }) => Ok((balance.available.minor()?, balance.held.minor()?)),
        None => Ok((0, 0)),
    }
}

/// Polls until the condition holds. Returns `false` after [`MONEY_WAIT`].
async fn poll_until(
    mut condition: impl AsyncFnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<bool> {
    let until = Instant::now() + MONEY_WAIT;
    while Instant::now() < until {
        if condition().await? {
            return Ok(true);
        }
        tokio::time::sleep(POLL_PAUSE).await;
    }
    Ok(false)
}

impl SimulatedBidder {
    /// Funds the user's wallet from the host's, and registers with a deposit.
    pub(super) async fn arrive(api: &Api, sale: &Sale<'_>, user: Uuid) -> anyhow::Result<Self> {
        let transfer = json!({"to": user, "money": euros(WALLET_MINOR)});
        let _: Value = api.post("/v1/wallets/transfer", &transfer, None).await?;
        let user_api = api_as(api, user);
        let has_money = poll_until(async || Ok(wallet(&user_api).await?.0 > 0)).await?;
        ensure!(has_money, "a bidder's money does not arrive");
        let mut person = Self {
            bidder: sale.register(user).await?,
            random: SeededRng::new(user.as_u128() as u64),
            accepted: Vec::new(),
            refused: 0,
        };
        let is_held =
            poll_until(async || Ok(person.account().await?.paddle.deposit == "in_wallet"));
        ensure!(
            is_held.await?,
            "a bidder's wallet does not hold the deposit"
        );
        Ok(person)
    }

    pub(super) fn paddle(&self) -> u32 {
        self.bidder.paddle
    }

    /// Consecutive paddles pay in different ways.
    pub(super) fn method(&self) -> PaymentMethod {
        PaymentMethod::ALL[self.paddle() as usize % PaymentMethod::ALL.len()]
    }

    /// Places a bid and records the reply. Returns whether the bidder leads, or `None` if the bid is rejected.
    pub(super) async fn place_bid(
        &mut self,
        lot: u32,
        minor: u64,
        is_maximum: bool,
    ) -> anyhow::Result<Option<bool>> {
        let Some(now) = self.bidder.bid(lot, minor, is_maximum).await? else {
            self.refused += 1;
            return Ok(None);
        };
        let (step, paddle) = (now.step, self.paddle());
        self.accepted.push(AcceptedBid {
            step,
            lot,
            paddle,
            minor,
            is_maximum,
        });
        Ok(Some(now.leader == Some(paddle)))
    }

    async fn account(&mut self) -> anyhow::Result<BidderAccount> {
        let query = json!({"sale_id": self.bidder.sale_id});
        Ok(self.bidder.client.call("my_sale", &query).await?)
    }

    /// Bids until the bidding is over. The client repeats a bid under its key until it has an answer.
    pub(super) async fn bid(&mut self, lots: &OpenLots) -> anyhow::Result<()> {
        // A leader's new maximum produces no step, so the model could not place it among the bids.
        let mut may_lead = BTreeSet::new();
        while lots.lock().is_some() {
            tokio::time::sleep(Duration::from_millis(self.random.below(THINKING_MS_MAX))).await;
            let Some((lot, mut minor)) = lots.choose(&mut self.random) else {
                continue;
            };
            let is_maximum = !may_lead.contains(&lot) && self.random.below(2) == 0;
            if is_maximum {
                minor += self.random.below(MAXIMUM_STEPS_MAX) * STEP_MINOR;
            }
            match self.place_bid(lot, minor, is_maximum).await? {
                Some(true) => may_lead.insert(lot),
                Some(false) => may_lead.remove(&lot),
                None => continue,
            };
        }
        Ok(())
    }

    async fn pay_invoice(&mut self, sale: &Sale<'_>, invoice: &OwnInvoice) -> anyhow::Result<()> {
        let total = invoice.total.minor()?.cast_unsigned();
        let (transferred, calls): (u64, &[&str]) = match self.method() {
            PaymentMethod::Wallet => (0, &["pay_invoice"]),
            PaymentMethod::Transfer => (total, &[]),
            _ if total <= DEPOSIT_MINOR => (0, &["use_deposit"]),
            PaymentMethod::TransferLessDeposit => (total - DEPOSIT_MINOR, &[]),
            PaymentMethod::DepositAndWallet => (0, &["use_deposit", "pay_invoice"]),
        };
        if transferred > 0 {
            let payment = json!({"number": invoice.number, "amount": euros(transferred), "method": "bank_transfer"});
            sale.command("invoices/record-payment", payment).await?;
        }
        let fields = json!({"sale_id": sale.id, "number": invoice.number});
        for call in calls {
            let _: Value = self.bidder.client.call(call, &fields).await?;
        }
        Ok(())
    }

    /// Pays the bidder's invoice, if there is one, and waits until the deposit is returned or applied, at most [`MONEY_WAIT`].
    pub(super) async fn pay(&mut self, sale: &Sale<'_>, user_api: &Api) -> anyhow::Result<Paid> {
        let mut is_paying = false;
        poll_until(async || {
            let BidderAccount { paddle, invoices } = self.account().await?;
            let open = invoices.iter().find(|invoice| invoice.state == "open");
            if let Some(invoice) = open.filter(|_| !is_paying) {
                is_paying = true;
                self.pay_invoice(sale, invoice).await?;
            }
            let is_released = matches!(paddle.deposit.as_str(), "returned" | "applied");
            Ok(open.is_none() && is_released && wallet(user_api).await?.1 == 0)
        })
        .await?;
        let mut invoices = Vec::new();
        for invoice in self.account().await?.invoices {
            if let Some(paid_with) = invoice.paid_with {
                invoices.push((invoice.total.minor()?, paid_with));
            }
        }
        let (available, held) = wallet(user_api).await?;
        Ok(Paid {
            invoices,
            available,
            held,
        })
    }
}
