//! The sandbox's storage: an append-only file with a line per change.
//!
//! Future changes, such as the completion of a pending refund, are stored from the start with their time. They therefore take effect
//! without a request, and survive a restart.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::time::Duration;

use app_rules::Currency;
use app_rules::payments::payment::{DisputeState, ProviderRefundState};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::payments::plain::{PaymentRequest, State};

/// The lifetime of an unpaid payment.
const LAPSE_MS: i64 = 3_600_000;
/// The lifetime of a card hold.
const HOLD_MS: i64 = 7 * 86_400_000;

/// A state that begins at a time.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct ScheduledState<T> {
    at_ms: i64,
    state: T,
}

impl<T: Copy> ScheduledState<T> {
    pub(super) fn new(now_ms: i64, after_ms: u64, state: T) -> Self {
        let at_ms = now_ms.saturating_add_unsigned(after_ms);
        Self { at_ms, state }
    }

    /// The time until the state begins.
    pub(super) fn wait(&self) -> Duration {
        let left_ms = self.at_ms.saturating_sub(now_ms());
        Duration::from_millis(u64::try_from(left_ms).unwrap_or(0))
    }

    /// Applies the states that are due, and returns the time of the last.
    fn apply_due(state: &mut T, next: &mut Vec<Self>, now_ms: i64) -> Option<i64> {
        let due = next.iter().filter(|next| next.at_ms <= now_ms);
        let last = due.max_by_key(|next| next.at_ms).copied()?;
        *state = last.state;
        next.retain(|next| next.at_ms > now_ms);
        Some(last.at_ms)
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredPayment {
    pub(super) payment_id: Uuid,
    #[serde(default)]
    pub(super) entity: Uuid,
    pub(super) amount: String,
    pub(super) currency: String,
    #[serde(default)]
    pub(super) what: String,
    pub(super) state: State,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) next: Vec<ScheduledState<State>>,
    pub(super) opened_at_s: i64,
    /// Whether it can be paid after it was closed.
    #[serde(default)]
    pub(super) stays_open: bool,
    /// Whether it was paid by a delayed payment method.
    #[serde(default)]
    pub(super) was_slow: bool,
    /// Whether the operator accepts payments that a bank confirms later.
    #[serde(default)]
    pub(super) may_take_days: bool,
    /// Whether the amount is only authorised.
    #[serde(default)]
    pub(super) is_hold: bool,
    #[serde(default)]
    pub(super) is_payout: bool,
    #[serde(default)]
    pub(super) refunds: Vec<StoredRefund>,
    #[serde(default)]
    pub(super) disputes: Vec<StoredDispute>,
    /// The time of the last change to its refunds or disputes.
    #[serde(default)]
    pub(super) went_back_at_ms: i64,
}

/// A refund, which may be pending or failed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredRefund {
    #[serde(default)]
    pub(super) reference: String,
    /// The grid's ID; absent for a refund made outside the grid.
    pub(super) refund_id: Option<Uuid>,
    #[serde(default)]
    pub(super) created_at_ms: i64,
    pub(super) amount: String,
    #[serde(default = "sent")]
    pub(super) state: ProviderRefundState,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) next: Vec<ScheduledState<ProviderRefundState>>,
}

const fn sent() -> ProviderRefundState {
    ProviderRefundState::Sent
}

/// A chargeback.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredDispute {
    pub(super) reference: String,
    pub(super) amount: String,
    pub(super) state: DisputeState,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) next: Vec<ScheduledState<DisputeState>>,
}

pub(super) fn now_ms() -> i64 {
    grid::time::now_utc().as_millisecond()
}

impl StoredPayment {
    /// The payment after all scheduled changes that are due.
    fn with_due_states(mut self, now_ms: i64) -> Self {
        ScheduledState::apply_due(&mut self.state, &mut self.next, now_ms);
        let age_ms = now_ms - self.opened_at_s * 1_000;
        match self.state {
            State::Open if age_ms > LAPSE_MS => self.state = State::Lapsed,
            State::Held if age_ms > HOLD_MS => self.state = State::Lapsed,
            _ => {}
        }
        let refunds = self.refunds.iter_mut();
        let refunds =
            refunds.map(|sent| ScheduledState::apply_due(&mut sent.state, &mut sent.next, now_ms));
        let disputes = self.disputes.iter_mut();
        let disputes =
            disputes.map(|one| ScheduledState::apply_due(&mut one.state, &mut one.next, now_ms));
        let last = refunds.chain(disputes).flatten().max();
        self.went_back_at_ms = self.went_back_at_ms.max(last.unwrap_or(0));
        self
    }

    pub(super) fn add_refund(&mut self, sent: StoredRefund) {
        self.refunds.push(sent);
        self.went_back_at_ms = now_ms();
    }

    /// An amount of its currency, in minor units.
    pub(super) fn minor(&self, amount: &str) -> Option<i64> {
        Currency::from_code(&self.currency)?
            .parse_amount(amount)
            .ok()
    }

    /// The amount that the operator still has, in minor units.
    pub(super) fn remaining(&self) -> i64 {
        let minor = |amount: &String| self.minor(amount).unwrap_or(0);
        let refunds = self.refunds.iter();
        let refunds = refunds.filter(|sent| sent.state != ProviderRefundState::Failed);
        let disputes = self.disputes.iter();
        let disputes = disputes.filter(|one| one.state != DisputeState::Won);
        let gone: i64 = refunds
            .map(|sent| minor(&sent.amount))
            .chain(disputes.map(|one| minor(&one.amount)))
            .sum();
        minor(&self.amount) - gone
    }

    pub(super) fn format_amount(&self, minor: i64) -> String {
        let currency = Currency::from_code(&self.currency);
        currency.map_or_else(String::new, |currency| currency.format_amount(minor))
    }
}

/// A line of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    /// The HTTP port, which is reused so that checkout URLs survive a restart.
    Port(u16),
    Payment(String, Box<StoredPayment>),
}

/// The ledger of payments, in memory and in its file.
pub(super) struct Ledger {
    file: File,
    pub(super) port: u16,
    /// By idempotency key, which is also the payment's reference.
    payments: BTreeMap<String, StoredPayment>,
}

impl Ledger {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let mut options = OpenOptions::new();
        let file = options.create(true).read(true).append(true).open(path)?;
        let mut book = Self {
            file: file.try_clone()?,
            port: 0,
            payments: BTreeMap::new(),
        };
        for line in BufReader::new(file).lines() {
            match serde_json::from_str(&line?) {
                Ok(Line::Port(port)) => book.port = port,
                Ok(Line::Payment(reference, stored)) => {
                    book.payments.insert(reference, *stored);
                }
                // A line that was torn by a crash.
                Err(error) if error.is_eof() => {}
                Err(error) => return Err(error.into()),
            }
        }
        // Ends a torn line, so that the next one is not appended to it.
        book.file.write_all(b"\n")?;
        Ok(book)
    }

    fn write(&mut self, line: &Line) -> io::Result<()> {
        let mut text = serde_json::to_vec(line)?;
        text.push(b'\n');
        self.file.write_all(&text)
    }

    pub(super) fn save_port(&mut self, port: u16) -> io::Result<()> {
        self.port = port;
        self.write(&Line::Port(port))
    }

    /// Creates a payment, or finds the one with the same key. Also returns whether it is new.
    pub(super) fn create(
        &mut self,
        request: PaymentRequest,
        state: State,
    ) -> io::Result<(String, StoredPayment, bool)> {
        let reference = request.key;
        if let Some(stored) = self.get(&reference) {
            return Ok((reference, stored, false));
        }
        let stored = StoredPayment {
            payment_id: request.payment_id,
            entity: request.entity,
            amount: request.amount,
            currency: request.currency,
            what: request.what,
            state,
            next: Vec::new(),
            opened_at_s: grid::time::now_utc().as_second(),
            stays_open: false,
            was_slow: false,
            may_take_days: request.may_take_days,
            is_hold: request.hold,
            // Only a payout is paid from the start.
            is_payout: state == State::Paid,
            refunds: Vec::new(),
            disputes: Vec::new(),
            went_back_at_ms: 0,
        };
        self.write(&Line::Payment(reference.clone(), Box::new(stored.clone())))?;
        self.payments.insert(reference.clone(), stored.clone());
        Ok((reference, stored, true))
    }

    pub(super) fn get(&self, reference: &str) -> Option<StoredPayment> {
        let stored = self.payments.get(reference)?;
        Some(stored.clone().with_due_states(now_ms()))
    }

    pub(super) fn payments(&self) -> impl Iterator<Item = (&String, StoredPayment)> {
        let now_ms = now_ms();
        let payments = self.payments.iter();
        payments.map(move |(reference, stored)| (reference, stored.clone().with_due_states(now_ms)))
    }

    /// Changes a payment, if it exists. Returns its new state and the result of the change.
    pub(super) fn change<T>(
        &mut self,
        reference: &str,
        change: impl FnOnce(&mut StoredPayment) -> T,
    ) -> io::Result<Option<(StoredPayment, T)>> {
        let Some(mut stored) = self.get(reference) else {
            return Ok(None);
        };
        let result = change(&mut stored);
        let line = Line::Payment(reference.to_owned(), Box::new(stored.clone()));
        self.write(&line)?;
        self.payments.insert(reference.to_owned(), stored.clone());
        Ok(Some((stored, result)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A ledger of a release whose refunds had no status.
    const RELEASED_LEDGER: &str = r#"{"port":40123}
{"payment":["k1",{"payment_id":"00000000-0000-0000-0000-000000000008","entity":"00000000-0000-0000-0000-000000000001","amount":"12.50","currency":"EUR","what":"Concert","state":"open","opened_at_s":1798000000,"stays_open":false,"refunds":[]}]}
{"payment":["k1",{"payment_id":"00000000-0000-0000-0000-000000000008","entity":"00000000-0000-0000-0000-000000000001","amount":"12.50","currency":"EUR","what":"Concert","state":"paid","opened_at_s":1798000000,"stays_open":false,"refunds":[{"refund_id":"00000000-0000-0000-0000-000000000003","amount":"2.50"}]}]}
{"payment":["k1",{"payment_id":"0000"#;

    #[test]
    fn a_ledger_of_a_released_build_opens() {
        let file = tempfile::NamedTempFile::new().expect("temporary");
        std::fs::write(file.path(), RELEASED_LEDGER).expect("written");
        let book = Ledger::open(file.path()).expect("readable");
        let stored = book.get("k1").expect("there");
        assert_eq!(
            (book.port, stored.state, stored.remaining()),
            (40_123, State::Paid, 1_000)
        );
        assert_eq!(stored.refunds[0].state, ProviderRefundState::Sent);
        assert_eq!(stored.refunds[0].refund_id, Some(Uuid::from_u128(3)));
        for port in [1, 2] {
            let mut book =
                Ledger::open(file.path()).expect("readable after a line that was cut off");
            book.save_port(port).expect("written");
        }
    }

    #[test]
    fn a_refund_reaches_its_scheduled_states_also_after_a_restart() {
        let file = tempfile::NamedTempFile::new().expect("temporary");
        std::fs::write(file.path(), RELEASED_LEDGER.lines().nth(2).expect("a line")).expect("kept");
        let mut book = Ledger::open(file.path()).expect("readable");
        let now_ms = now_ms();
        let state_at = |book: &Ledger, ms| {
            let stored = book.payments["k1"].clone().with_due_states(now_ms + ms);
            (stored.refunds[0].state, stored.remaining())
        };
        book.change("k1", |stored| {
            let sent = &mut stored.refunds[0];
            sent.state = ProviderRefundState::WithBank;
            sent.next = vec![
                ScheduledState::new(now_ms, 60_000, ProviderRefundState::Sent),
                ScheduledState::new(now_ms, 90_000, ProviderRefundState::Failed),
            ];
        })
        .expect("written");
        let again = Ledger::open(file.path()).expect("readable");
        for book in [&book, &again] {
            assert_eq!(state_at(book, 0), (ProviderRefundState::WithBank, 1_000));
            assert_eq!(state_at(book, 60_000), (ProviderRefundState::Sent, 1_000));
            assert_eq!(state_at(book, 90_000), (ProviderRefundState::Failed, 1_250));
        }
    }
}
