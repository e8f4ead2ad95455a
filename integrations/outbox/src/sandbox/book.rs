//! The sandbox's storage: an append-only file with a line per change.
//!
//! Future changes, such as the completion of a pending refund, are stored from the start with their time. They therefore take effect
//! without a request, and survive a restart.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::time::Duration;

use jiff::Timestamp;
use processing_unit::Currency;
use processing_unit::payments::payment::{DisputeState, SentBackState};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::payments::plain::{PaymentRequest, State};

/// The lifetime of an unpaid payment.
const LAPSE_MS: i64 = 3_600_000;
/// And a card holds money for so long.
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

    /// How long it is until then.
    pub(super) fn wait(&self) -> Duration {
        let left_ms = self.at_ms.saturating_sub(now_ms());
        Duration::from_millis(u64::try_from(left_ms).unwrap_or(0))
    }

    /// Applies the states that are due, and returns the time of the last.
    fn carry_out(state: &mut T, next: &mut Vec<Self>, now_ms: i64) -> Option<i64> {
        let due = next.iter().filter(|next| next.at_ms <= now_ms);
        let last = due.max_by_key(|next| next.at_ms).copied()?;
        *state = last.state;
        next.retain(|next| next.at_ms > now_ms);
        Some(last.at_ms)
    }
}

/// A payment in the book.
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
    /// Whether a bank confirms it later, or has.
    #[serde(default)]
    pub(super) was_slow: bool,
    /// Whether the operator accepts payments that a bank confirms later.
    #[serde(default)]
    pub(super) may_take_days: bool,
    /// Whether a card is only to hold the money.
    #[serde(default)]
    pub(super) is_hold: bool,
    #[serde(default)]
    pub(super) refunds: Vec<StoredRefund>,
    #[serde(default)]
    pub(super) disputes: Vec<StoredDispute>,
    /// When money last went or came back, or was disputed.
    #[serde(default)]
    pub(super) went_back_at_ms: i64,
}

/// Money that went back, or was to.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredRefund {
    /// The sandbox's ID.
    #[serde(default)]
    pub(super) reference: String,
    /// The grid's ID; absent for a refund made outside the grid.
    pub(super) refund_id: Option<Uuid>,
    pub(super) amount: String,
    #[serde(default = "sent")]
    pub(super) state: SentBackState,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) next: Vec<ScheduledState<SentBackState>>,
}

const fn sent() -> SentBackState {
    SentBackState::Sent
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
    Timestamp::now().as_millisecond()
}

impl StoredPayment {
    /// The same with everything that has become of it since.
    fn grown(mut self, now_ms: i64) -> Self {
        ScheduledState::carry_out(&mut self.state, &mut self.next, now_ms);
        let age_ms = now_ms - self.opened_at_s * 1_000;
        match self.state {
            State::Open if age_ms > LAPSE_MS => self.state = State::Lapsed,
            State::Held if age_ms > HOLD_MS => self.state = State::Lapsed,
            _ => {}
        }
        let refunds = self.refunds.iter_mut();
        let refunds =
            refunds.map(|sent| ScheduledState::carry_out(&mut sent.state, &mut sent.next, now_ms));
        let disputes = self.disputes.iter_mut();
        let disputes =
            disputes.map(|one| ScheduledState::carry_out(&mut one.state, &mut one.next, now_ms));
        let last = refunds.chain(disputes).flatten().max();
        self.went_back_at_ms = self.went_back_at_ms.max(last.unwrap_or(0));
        self
    }

    /// Notes money that goes back.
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
    pub(super) fn left(&self) -> i64 {
        let minor = |amount: &String| self.minor(amount).unwrap_or(0);
        let refunds = self.refunds.iter();
        let refunds = refunds.filter(|sent| sent.state != SentBackState::Failed);
        let disputes = self.disputes.iter();
        let disputes = disputes.filter(|one| one.state != DisputeState::Won);
        let gone: i64 = refunds
            .map(|sent| minor(&sent.amount))
            .chain(disputes.map(|one| minor(&one.amount)))
            .sum();
        minor(&self.amount) - gone
    }

    /// As decimal text.
    pub(super) fn written(&self, minor: i64) -> String {
        let currency = Currency::from_code(&self.currency);
        currency.map_or_else(String::new, |currency| currency.format_amount(minor))
    }
}

/// A line of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    /// Where pages are to be found again.
    Port(u16),
    Payment(String, Box<StoredPayment>),
}

/// See the module.
pub(super) struct Book {
    file: File,
    pub(super) port: u16,
    /// By the key that it was asked under, which is also its reference.
    payments: BTreeMap<String, StoredPayment>,
}

impl Book {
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
                Ok(Line::Payment(reference, kept)) => {
                    book.payments.insert(reference, *kept);
                }
                // The last one was cut off when the machine stopped.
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

    pub(super) fn listens_on(&mut self, port: u16) -> io::Result<()> {
        self.port = port;
        self.write(&Line::Port(port))
    }

    /// A payment that is asked for, the same one for the same key; and whether it is new.
    pub(super) fn take(
        &mut self,
        asked: PaymentRequest,
        state: State,
    ) -> io::Result<(String, StoredPayment, bool)> {
        let reference = asked.key;
        if let Some(kept) = self.get(&reference) {
            return Ok((reference, kept, false));
        }
        let kept = StoredPayment {
            payment_id: asked.payment_id,
            entity: asked.entity,
            amount: asked.amount,
            currency: asked.currency,
            what: asked.what,
            state,
            next: Vec::new(),
            opened_at_s: Timestamp::now().as_second(),
            stays_open: false,
            was_slow: false,
            may_take_days: asked.may_take_days,
            is_hold: asked.hold,
            refunds: Vec::new(),
            disputes: Vec::new(),
            went_back_at_ms: 0,
        };
        self.write(&Line::Payment(reference.clone(), Box::new(kept.clone())))?;
        self.payments.insert(reference.clone(), kept.clone());
        Ok((reference, kept, true))
    }

    /// The current state of a payment.
    pub(super) fn get(&self, reference: &str) -> Option<StoredPayment> {
        let kept = self.payments.get(reference)?;
        Some(kept.clone().grown(now_ms()))
    }

    /// All of them.
    pub(super) fn payments(&self) -> impl Iterator<Item = (&String, StoredPayment)> {
        let now_ms = now_ms();
        let payments = self.payments.iter();
        payments.map(move |(reference, kept)| (reference, kept.clone().grown(now_ms)))
    }

    /// Changes a payment, if it exists. Returns its new state and the result of the change.
    pub(super) fn change<T>(
        &mut self,
        reference: &str,
        change: impl FnOnce(&mut StoredPayment) -> T,
    ) -> io::Result<Option<(StoredPayment, T)>> {
        let Some(mut kept) = self.get(reference) else {
            return Ok(None);
        };
        let said = change(&mut kept);
        let line = Line::Payment(reference.to_owned(), Box::new(kept.clone()));
        self.write(&line)?;
        self.payments.insert(reference.to_owned(), kept.clone());
        Ok(Some((kept, said)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As releases wrote it that knew of nothing but refunds that are made.
    const WRITTEN_BEFORE: &str = r#"{"port":40123}
{"payment":["k1",{"payment_id":"00000000-0000-0000-0000-000000000008","entity":"00000000-0000-0000-0000-000000000001","amount":"12.50","currency":"EUR","what":"Concert","state":"open","opened_at_s":1798000000,"stays_open":false,"refunds":[]}]}
{"payment":["k1",{"payment_id":"00000000-0000-0000-0000-000000000008","entity":"00000000-0000-0000-0000-000000000001","amount":"12.50","currency":"EUR","what":"Concert","state":"paid","opened_at_s":1798000000,"stays_open":false,"refunds":[{"refund_id":"00000000-0000-0000-0000-000000000003","amount":"2.50"}]}]}
{"payment":["k1",{"payment_id":"0000"#;

    #[test]
    fn what_released_builds_wrote_opens() {
        let file = tempfile::NamedTempFile::new().expect("temporary");
        std::fs::write(file.path(), WRITTEN_BEFORE).expect("written");
        let book = Book::open(file.path()).expect("readable");
        let kept = book.get("k1").expect("there");
        assert_eq!(
            (book.port, kept.state, kept.left()),
            (40_123, State::Paid, 1_000)
        );
        assert_eq!(kept.refunds[0].state, SentBackState::Sent);
        assert_eq!(kept.refunds[0].refund_id, Some(Uuid::from_u128(3)));
        for port in [1, 2] {
            let mut book = Book::open(file.path()).expect("readable after a line that was cut off");
            book.listens_on(port).expect("written");
        }
    }

    #[test]
    fn a_refund_becomes_what_is_written_of_it_also_after_a_start() {
        let file = tempfile::NamedTempFile::new().expect("temporary");
        std::fs::write(file.path(), WRITTEN_BEFORE.lines().nth(2).expect("a line")).expect("kept");
        let mut book = Book::open(file.path()).expect("readable");
        let now_ms = now_ms();
        let state_at = |book: &Book, ms| {
            let kept = book.payments["k1"].clone().grown(now_ms + ms);
            (kept.refunds[0].state, kept.left())
        };
        book.change("k1", |kept| {
            let sent = &mut kept.refunds[0];
            sent.state = SentBackState::WithBank;
            sent.next = vec![
                ScheduledState::new(now_ms, 60_000, SentBackState::Sent),
                ScheduledState::new(now_ms, 90_000, SentBackState::Failed),
            ];
        })
        .expect("written");
        let again = Book::open(file.path()).expect("readable");
        for book in [&book, &again] {
            assert_eq!(state_at(book, 0), (SentBackState::WithBank, 1_000));
            assert_eq!(state_at(book, 60_000), (SentBackState::Sent, 1_000));
            assert_eq!(state_at(book, 90_000), (SentBackState::Failed, 1_250));
        }
    }
}
