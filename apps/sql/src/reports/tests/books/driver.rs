//! One partition of the real processing unit, with a clock, a payment provider and the seeded random numbers.

use app_rules::domains::{self, Task, decode_task, encode_result};
use app_rules::payments::payment::{self, TaskResult};
use app_rules::ticketing::show;
use app_rules::{Answer, Command, Currency, Moment, Money, Named, Query, Reply, Unit};
use grid_core::relay::messages::{MessageBatch, Receipt};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{
    CommandRecord, Delivery, IdempotencyKey, Outcome, PartitionId, PartitionState, SlotLayout,
    Space as _, Timestamp, codec,
};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::tests::fixtures::{Entry, START_MS, id};

pub(super) const HOST: Uuid = Uuid::from_u128(1);
pub(super) const SELLER: Uuid = Uuid::from_u128(2);
/// A second manager, with a till of their own.
pub(super) const CASHIER: Uuid = Uuid::from_u128(3);
pub(super) const CUSTOMERS: usize = 5;
pub(super) const DAY_MS: u64 = 86_400_000;
const PARTITION: PartitionId = PartitionId(0);

/// The customer with this number, from 0.
pub(super) fn customer(number: usize) -> Uuid {
    id(101 + number as u128)
}

/// The two cashiers take turns.
pub(super) fn cashier_at(ms: u64) -> Uuid {
    [HOST, CASHIER][(ms / 1_000 % 2) as usize]
}

pub(super) fn money(minor: i64, currency: &str) -> Money {
    let currency = Currency::from_code(currency).expect("a currency");
    Money { minor, currency }
}

pub(super) fn euros(cents: i64) -> Money {
    money(cents, "EUR")
}

pub(super) fn moment(ms: u64) -> Moment {
    Moment(Timestamp::from_millis(ms))
}

/// An entry of the test's own ledger, in euro cents. A negative amount reverses the movement.
pub(super) struct Posting {
    pub(super) at: u64,
    pub(super) movement: &'static str,
    pub(super) person: Option<Uuid>,
    pub(super) accounts: (&'static str, &'static str),
    pub(super) cents: i64,
}

/// An entry of the test's own cash book. A negative amount leaves the till.
pub(super) struct CashEntry {
    pub(super) at: u64,
    pub(super) cashier: Uuid,
    pub(super) booked_by: Uuid,
    pub(super) method: &'static str,
    pub(super) kind: &'static str,
    pub(super) money: Money,
}

pub(super) struct Driver {
    state: PartitionState<Unit>,
    seed: u64,
    random: u64,
    pub(super) now: u64,
    /// The entries that the database does not have yet.
    pub(super) log: Vec<Entry>,
    pub(super) ledger: Vec<Posting>,
    pub(super) cash_book: Vec<CashEntry>,
    pub(super) erased: Vec<Uuid>,
}

impl Driver {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            state: PartitionState::new(PARTITION),
            seed,
            random: seed,
            now: START_MS,
            log: Vec::new(),
            ledger: Vec::new(),
            cash_book: Vec::new(),
            erased: Vec::new(),
        }
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.random = self
            .random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % bound
    }

    pub(super) fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    /// An amount from 1 to `most`.
    pub(super) fn up_to(&mut self, most: i64) -> i64 {
        1 + self.below(most as usize) as i64
    }

    pub(super) fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    /// The index of a random item that fits.
    pub(super) fn find<T>(&mut self, all: &[T], fits: impl Fn(&T) -> bool) -> Option<usize> {
        let places: Vec<_> = (0..all.len()).filter(|place| fits(&all[*place])).collect();
        (!places.is_empty()).then(|| self.pick(&places))
    }

    pub(super) fn any_customer(&mut self) -> Uuid {
        customer(self.below(CUSTOMERS))
    }

    pub(super) fn new_id(&self) -> Uuid {
        id(u128::from(self.state.applied_index()) << 96)
    }

    pub(super) fn post(
        &mut self,
        movement: &'static str,
        person: Option<Uuid>,
        accounts: (&'static str, &'static str),
        cents: i64,
    ) {
        if cents != 0 {
            self.ledger.push(Posting {
                at: self.now,
                movement,
                person,
                accounts,
                cents,
            });
        }
    }

    pub(super) fn cashier_on_duty(&self) -> Uuid {
        cashier_at(self.now)
    }

    pub(super) fn book_manually(
        &mut self,
        by: Uuid,
        method: &'static str,
        kind: &'static str,
        money: Money,
    ) {
        self.cash_book.push(CashEntry {
            at: self.now,
            cashier: by,
            booked_by: by,
            method,
            kind,
            money,
        });
    }

    /// The figures that an event's dashboard and settlement show.
    pub(super) fn figures(&self, event_id: Uuid) -> Value {
        let query = json!({"Show": {"wanted": {"Figures": {"event_id": event_id}}, "by": {"user": HOST, "is_manager": true}}});
        let query = Query::Domain(Named(serde_json::from_value(query).expect("a query")));
        match self.state.space().query(&query) {
            Answer::Domain(Named(domains::Answer::Show(show::Answer::Figures(figures)))) => {
                json!(figures)
            }
            other => panic!("{other:?}"),
        }
    }

    fn apply(&mut self, command: Option<&Command>, deliveries: Vec<Delivery>) -> Option<Reply> {
        let index = self.state.applied_index() + 1;
        let body = command.map(|command| codec::encode(command).expect("encoded"));
        let mut entry = grid_core::Entry::tick(Timestamp::from_millis(self.now), index.into())
            .with_deliveries(deliveries);
        entry.rules = Unit::RULES;
        let key = IdempotencyKey(index.into());
        entry
            .commands
            .extend(body.as_deref().map(|body| CommandRecord {
                key,
                fingerprint: 0,
                body,
            }));
        let bytes = entry.encode().expect("encoded");
        let mut applied = self.state.apply(index, &bytes).expect("applied");
        self.log.push(applied.batch);
        match applied.outcomes.pop()? {
            Outcome::Reply { reply, .. } => Some(reply),
            other => panic!("{other:?}"),
        }
    }

    /// Applies a command that must succeed, as in `Tickets/Checkout`. Returns its reply without the variants' names.
    pub(super) fn call(&mut self, user: Uuid, path: &str, fields: Value) -> Value {
        let (area, name) = path.split_once('/').expect("area/name");
        let mut sent = Value::Null;
        sent[area][name] = fields;
        let command = match area {
            "Auction" | "BoxOffice" | "WaitingRoom" => serde_json::from_value(sent.clone()),
            _ => serde_json::from_value(
                json!({"by": {"user": user, "is_manager": user == HOST || user == CASHIER}, "order": sent}),
            )
            .map(|issued| Command::Domain(Named(issued))),
        };
        let mut reply = match self.apply(Some(&command.expect(path)), Vec::new()) {
            Some(Reply::Domain(Named(Ok(done)))) => json!(done),
            Some(Reply::Auction(Ok(done))) => json!(done),
            Some(Reply::BoxOffice(Ok(done))) => json!(done),
            Some(Reply::WaitingRoom(Ok(done))) => json!(done),
            other => panic!("TEST_SEED={}: {sent}: {other:?}", self.seed),
        };
        while let Some((name, inner)) = reply.as_object().and_then(|fields| fields.iter().next())
            && name.starts_with(char::is_uppercase)
        {
            reply = inner.clone();
        }
        self.wait(0);
        reply
    }

    fn payment_job(&self) -> Option<(u64, payment::Task)> {
        self.state
            .post()
            .outbox()
            .iter()
            .find_map(|job| match decode_task(&job.body)? {
                Task::Wallet(task) | Task::Order(task) | Task::Saleroom(task) => {
                    Some((job.number, task))
                }
                _ => None,
            })
    }

    /// Gives the provider's result for the open payment job.
    pub(super) fn answer(&mut self, result: &TaskResult) {
        let (number, _) = self.payment_job().expect("an open job");
        let result = encode_result(result);
        self.apply(
            None,
            vec![Delivery::Errand(JobUpdate::Done { number, result })],
        );
        self.wait(0);
    }

    /// Returns whether there were any.
    fn deliver_messages(&mut self) -> bool {
        let messages = self.state.post().messages();
        let letters: Vec<_> = messages.after(0, usize::MAX).cloned().collect();
        if letters.is_empty() {
            return false;
        }
        let batch = MessageBatch {
            from: PARTITION,
            after: messages.acknowledged(PARTITION).mark,
            letters,
        };
        self.apply(None, vec![Delivery::Parcel(batch)]);
        let taken = self.state.post().messages().taken(PARTITION);
        let layout = SlotLayout::new(1).expect("in range");
        let receipt = Receipt {
            by: PARTITION,
            layout,
            mark: taken.mark,
            answers: taken.answers,
            is_present: false,
        };
        self.apply(None, vec![Delivery::Receipt(receipt)]);
        true
    }

    /// Lets time pass. Deadlines fire on time, messages arrive at once, and the provider opens pages and sends money at once.
    pub(super) fn wait(&mut self, ms: u64) {
        let until = self.now + ms;
        for _ in 0..10_000 {
            let due = self.state.space().next_deadline().map(Timestamp::as_millis);
            match (self.payment_job().map(|(_, task)| task), due) {
                (Some(payment::Task::Open { payment_id, .. }), _) => {
                    self.answer(&TaskResult::Opened {
                        reference: payment_id.to_string(),
                        url: "https://pay.example/".to_owned(),
                        receipt_due: false,
                    })
                }
                (Some(payment::Task::Refund { .. } | payment::Task::PayOut { .. }), _) => {
                    self.answer(&TaskResult::Paid)
                }
                _ if self.deliver_messages() => {}
                (_, Some(due)) if due <= until => {
                    self.now = self.now.max(due);
                    self.apply(None, Vec::new());
                }
                _ => return self.now = until,
            }
        }
        panic!("TEST_SEED={}: the partition never becomes idle", self.seed);
    }

    /// Waits for one or two seconds.
    pub(super) fn pause(&mut self) {
        let ms = self.pick(&[1_000, 2_000]);
        self.wait(ms);
    }
}
