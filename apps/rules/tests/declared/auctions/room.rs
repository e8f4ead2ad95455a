//! A fixture with one sale and a simulated payment provider. It takes commands and queries as JSON.

use app_rules::accounts::person::MailKind;
use app_rules::auctions::auction::Actor;
use app_rules::domains::{Task, decode_task};
use app_rules::payments::payment::{self, TaskResult};
use app_rules::payments::wallet::Account;
use app_rules::{LEVEL_RECEIPTS, Moment, UserId};
use grid_core::PartitionId;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::declared::accounts::logins::{SESSION, start_session, wait};
use crate::declared::accounts::profiles::{kinds, mails};
use crate::declared::test_grid::{TestGrid, euro, money, user};

pub(crate) const SALE: Uuid = Uuid::from_u128(0x5a1e << 112);
pub(super) const GRID: Uuid = Uuid::from_u128(0x621d << 112);
pub(crate) const HOST: u128 = 50;
pub(super) const SELLER: u128 = 51;
pub(super) const MANAGER: u128 = 52;
pub(super) const HOUR_MS: u64 = 3_600_000;
pub(super) const DAY_MS: u64 = 24 * HOUR_MS;

fn actor(number: u128) -> Actor {
    let is_manager = number == MANAGER;
    Actor::new(user(number), is_manager)
}

/// A value without its enclosing enum variants.
pub(super) fn payload(value: &impl serde::Serialize) -> Value {
    let mut value = json!(value);
    while let Some((name, payload)) = value.as_object().and_then(|fields| fields.iter().next())
        && name.starts_with(char::is_uppercase)
    {
        value = payload.clone();
    }
    value
}

/// Whether the tests run in their long form.
pub(super) fn is_full_run() -> bool {
    std::env::var_os("TEST_FULL").is_some_and(|value| value == "1")
}

/// An amount in cents, or 0 if it is absent.
pub(super) fn cents(money: &Value) -> i64 {
    let digits = money["amount"].as_str().unwrap_or("0").replace('.', "");
    digits.parse().expect("an amount")
}

pub(crate) fn billing(name: &str) -> Value {
    json!({"name": name, "address": "1 High Street\nYork"})
}

pub(crate) struct Room {
    pub(crate) grid: TestGrid,
    /// The auction house's balance at the provider, by the provider's count.
    pub(super) cash: i64,
    /// The amount of each payment at the provider, and whether it is paid.
    payments: std::collections::BTreeMap<Uuid, (i64, bool)>,
}

impl Room {
    /// A published sale whose lots start at 100.00, with these changes to its terms and to each lot.
    pub(crate) fn new(changes: &Value, lots: &[Value]) -> Self {
        Self::on_grid(TestGrid::new(), changes, lots)
    }

    pub(crate) fn on_grid(grid: TestGrid, changes: &Value, lots: &[Value]) -> Self {
        let mut terms = json!({
            "title": "Winter sale", "currency": "EUR", "first_end": Moment(grid_core::Timestamp::from_millis(2 * HOUR_MS)),
            "pace_s": 0, "extension_s": 0, "issuer": billing("Hall & Sons"), "deposit": money(5_000),
            "premium": [{"from": money(0), "percent": "25"}, {"from": money(20_000), "percent": "10"}],
            "commission": "10", "tax": "19",
        });
        let change = |to: &mut Value, changes: &Value| {
            for (field, value) in changes.as_object().expect("fields") {
                to[field] = value.clone();
            }
        };
        change(&mut terms, changes);
        let mut room = Self {
            grid,
            cash: 0,
            payments: Default::default(),
        };
        room.grid.pay_in(user(HOST), 100_000);
        let receipts = json!({"secret": vec![9; 32], "grid": GRID});
        let receipts = (room.grid.rules >= LEVEL_RECEIPTS).then_some(receipts);
        let create = json!({"terms": terms, "seed": vec![7; 32], "receipts": receipts});
        room.run(HOST, "Create", create);
        let lots = lots.iter().zip(1..).map(|(changes, label): (_, u32)| {
            let mut lot = json!({"label": label.to_string(), "title": "Vase", "start": money(10_000), "seller": user(SELLER)});
            change(&mut lot, changes);
            lot
        });
        room.run(HOST, "SetLots", json!({"lots": lots.collect::<Vec<_>>()}));
        room.run(HOST, "Publish", json!({}));
        room
    }

    /// Sends a command as the user `who`. Returns the reply or the rejection's code, and delivers no messages.
    pub(crate) fn try_run(
        &mut self,
        who: u128,
        variant: &str,
        mut fields: Value,
    ) -> Result<Value, &'static str> {
        if variant != "BidLive" {
            fields["sale_id"] = json!(SALE);
        }
        if variant == "Enrol" {
            let reputation = self.reputation(who)["counts"].clone();
            fields = json!({"sent": fields, "reputation": reputation});
        }
        let command =
            serde_json::from_value(json!({"Saleroom": {variant: fields}})).expect("a command");
        let done = self.grid.submit_as(actor(who), command);
        done.map(|done| payload(&done))
            .map_err(|rejection| rejection.code())
    }

    /// Sends a command that must succeed, and delivers the resulting messages.
    #[track_caller]
    pub(crate) fn run(&mut self, who: u128, variant: &str, fields: Value) -> Value {
        let done = self.try_run(who, variant, fields).expect(variant);
        self.deliver_all();
        done
    }

    pub(crate) fn query(&mut self, who: u128, variant: &str, mut fields: Value) -> Value {
        fields["sale_id"] = json!(SALE);
        let request = json!({"Saleroom": {"by": actor(who), "wanted": {variant: fields}}});
        let request = serde_json::from_value(request).expect("a query");
        payload(&self.grid.query_as(actor(who), request))
    }

    pub(super) fn reputation(&mut self, who: u128) -> Value {
        let request = app_rules::auctions::reputation::Query::Of { user: user(who) };
        payload(&self.grid.query(user(who), request.into()))
    }

    pub(super) fn register(&mut self, who: u128, method: &str) {
        let sent = json!({"billing": billing(&format!("Bidder {who}")), "deposit_with": method, "agrees_to_promoter": true});
        self.run(who, "Enrol", sent);
    }

    pub(crate) fn register_funded(&mut self, who: u128, minor: i64) {
        self.grid.pay_in(user(who), minor);
        self.register(who, "wallet");
    }

    pub(crate) fn bid(&mut self, who: u128, lot: u32, minor: i64) {
        self.run(who, "Bid", json!({"lot": lot, "amount": money(minor)}));
    }

    pub(super) fn deposit(&mut self, who: u128) -> Value {
        self.query(who, "Own", json!({}))["paddle"]["deposit"].clone()
    }

    pub(super) fn invoice(&mut self, number: u32) -> Value {
        self.query(HOST, "Invoice", json!({"number": number}))
    }

    pub(super) fn reach_first_end(&mut self) {
        for before in [1_000, 500, 0] {
            let ms = 2 * HOUR_MS - before - self.grid.now;
            wait(&mut self.grid, ms);
        }
    }

    pub(crate) fn end(&mut self) {
        self.reach_first_end();
        assert_eq!(self.query(1, "Head", json!({}))["stage"], "ended");
    }

    pub(crate) fn partition(&self) -> PartitionId {
        self.grid.layout.partition_of(SALE)
    }

    /// Runs the due timers, and delivers messages until none is left.
    pub(super) fn deliver_all(&mut self) {
        self.grid.apply(self.partition(), None, vec![]);
        let pairs = (0..9).map(|pair| (PartitionId(pair / 3), PartitionId(pair % 3)));
        while let Some((from, to)) = pairs
            .clone()
            .find(|(from, to)| !self.grid.batch(*from, *to, 1).letters.is_empty())
        {
            self.grid.deliver_batch(from, to, usize::MAX);
            self.grid.acknowledge(to, from);
        }
    }

    pub(super) fn provider_jobs(&mut self) -> Vec<(u64, payment::Task)> {
        let jobs = self.grid.state(self.partition()).post().outbox().iter();
        let tasks = jobs.filter_map(|job| match decode_task(&job.body)? {
            Task::Saleroom(task) => Some((job.number, task)),
            _ => None,
        });
        tasks.collect()
    }

    /// Answers a task as a provider with its own books would.
    pub(super) fn answer_job(
        &mut self,
        (number, task): &(u64, payment::Task),
        outcome: TaskResult,
    ) {
        use payment::Task::{Follow, Open, Refund};
        let result = match (task, self.payments.get_mut(&task.payment_id())) {
            (
                Open {
                    payment_id, money, ..
                },
                _,
            ) => {
                self.payments.insert(*payment_id, (money.minor, false));
                let (reference, url) = (payment_id.to_string(), "http://127.0.0.1/pay".to_owned());
                TaskResult::Opened {
                    reference,
                    url,
                    receipt_due: true,
                }
            }
            (
                Refund {
                    money, refund_id, ..
                },
                _,
            ) => {
                self.payments.insert(*refund_id, (money.minor, false));
                self.cash -= money.minor * i64::from(outcome == TaskResult::Paid);
                outcome
            }
            (Follow { refund_id, .. }, _) => {
                self.cash -= self.payments[refund_id].0 * i64::from(outcome == TaskResult::Paid);
                outcome
            }
            (payment::Task::Review { .. }, _) => outcome,
            (_, Some((_, true))) => TaskResult::Paid,
            (_, Some((minor, is_paid))) if outcome == TaskResult::Paid => {
                (self.cash, *is_paid) = (self.cash + *minor, true);
                outcome
            }
            (_, Some(_)) if matches!(outcome, TaskResult::Lapsed | TaskResult::Declined) => {
                self.payments.remove(&task.payment_id());
                outcome
            }
            (_, Some(_)) => outcome,
            (_, None) => TaskResult::Lapsed,
        };
        self.grid.finish_job(self.partition(), *number, &result);
    }

    /// Opens all requested checkout pages, then finishes the oldest job, which must be of this kind.
    #[track_caller]
    pub(super) fn finish_provider_job(&mut self, kind: &str, result: TaskResult) {
        while let Some(open) = self
            .provider_jobs()
            .into_iter()
            .find(|(_, task)| matches!(task, payment::Task::Open { .. }))
        {
            self.answer_job(&open, TaskResult::Paid);
        }
        let task = self.provider_jobs().remove(0);
        assert!(json!(task.1).get(kind).is_some(), "{task:?}");
        self.answer_job(&task, result);
        self.deliver_all();
    }

    pub(super) fn balance(&mut self, who: u128) -> i64 {
        self.grid.available(user(who), "EUR")
    }

    pub(super) fn ledger_sum(&self, account: Account) -> i128 {
        self.grid
            .books()
            .0
            .get(&(euro(), account))
            .copied()
            .unwrap_or(0)
    }

    /// Checks that no money is held or in escrow, and that no provider job is open.
    #[track_caller]
    pub(super) fn check_settled(&mut self) {
        self.grid.check();
        assert_eq!(
            [Account::Escrow, Account::Held].map(|it| self.ledger_sum(it)),
            [0, 0]
        );
        assert_eq!(self.provider_jobs(), []);
    }

    /// Registers a bidder who has a confirmed email address, and pays their deposit from their wallet.
    pub(super) fn add_bidder(&mut self, who: u128, minor: i64) {
        start_session(&mut self.grid, user(who), SESSION);
        self.register_funded(who, minor);
    }

    /// The emails that wait to be sent to a user.
    pub(super) fn mails(&mut self, who: u128) -> Vec<MailKind> {
        kinds(&mut self.grid, user(who))
    }

    pub(super) fn last_mail(&mut self, who: u128) -> Option<MailKind> {
        self.mails(who).pop()
    }

    /// The newest entry in the log of corrections.
    pub(super) fn last_correction(&mut self) -> Value {
        self.query(HOST, "Corrections", json!({}))["corrections"][0].take()
    }

    /// Registers a bidder without an account, under a chosen number.
    pub(super) fn add_desk_bidder(&mut self, paddle: u32) {
        let sent = json!({"billing": billing(&format!("Visitor {paddle}")), "paddle": paddle});
        self.run(HOST, "RegisterFloorBidder", sent);
    }

    /// The emails that wait to be sent to consignors, with their numbers.
    pub(super) fn consignor_mails(&mut self) -> Vec<(u32, MailKind)> {
        let all = mails(&mut self.grid, UserId(SALE)).into_iter();
        all.filter_map(|(_, mail)| Some((mail.consignor?, mail.kind)))
            .collect()
    }

    /// Confirms and applies an edit of one lot.
    pub(super) fn edit(&mut self, lot: Value) -> Result<Value, &'static str> {
        let fields = json!({"lots": Value::Array(vec![lot]), "confirm": true});
        let edited = self.try_run(HOST, "EditLots", fields);
        self.deliver_all();
        edited
    }

    pub(super) fn lot_status(&mut self, lot: u32) -> Value {
        self.query(HOST, "Lot", json!({"lot": lot}))["now"].clone()
    }

    pub(super) fn transfer(&mut self, number: u32, minor: i64) -> Value {
        self.run(
            HOST,
            "RecordPayment",
            json!({"number": number, "amount": money(minor), "method": "bank_transfer"}),
        )
    }

    pub(super) fn snapshot_has(&mut self, text: &str) -> bool {
        let mut bytes = Vec::new();
        let view = self.grid.state(self.partition()).view();
        let encoded = view.write_sections(|section| {
            bytes.extend_from_slice(section);
            Ok::<(), grid_core::CodecError>(())
        });
        encoded.expect("encodes");
        bytes
            .windows(text.len())
            .any(|part| part == text.as_bytes())
    }
}
