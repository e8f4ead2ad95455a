//! What was stored of these domains means what it meant: the same bytes of log, replies, changes, letters, errands, answers and
//! slots, under each of the rules.
//!
//! The hashes below must never change: a log lives longer than a build.

use std::fmt::Write as _;

use app_rules::accounts::mailbox;
use app_rules::accounts::person::{
    self, ConfirmMail, EndLinks, ForgetPerson, GiveConsent, MailKind, MailOutcome, Mute,
    PersonQuery, SetPerson, ShowAccessCode, Subject,
};
use app_rules::auctions::auction::Actor;
use app_rules::domains::{Answer, Command, DomainQuery, Done, Task, decode_task, encode_result};
use app_rules::payments::payment::{
    self, DisputeState, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals, TaskResult,
};
use app_rules::payments::rates::{BaseRate, RATES_ID, SetRates};
use app_rules::payments::wallet::{
    self, EndPayment, Exchange, Quote, Rate, TopUp, Transfer, Withdraw,
};
use app_rules::ticketing::order::{
    self, CancelEvent, CheckIn, Checkout, LeaveSeats, MoveEvent, OrdersQuery, RefreshOrder,
    RetryRefunds, ReturnStep, ReturnTickets, RulesQuery, SetPayments, SetReturns, SetTimeZone,
    SettleRefund, TransferTicket, UndoCheckIn,
};
use app_rules::ticketing::passes;
use app_rules::{
    Currency, HoldId, LEVEL_DOMAINS, LEVEL_ORDERS, LEVEL_PAYMENT_TRACKING, LEVEL_TICKET_DELIVERY,
    Named, TicketId, UserId,
};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{Delivery, PartitionId, Slot, Space as _, Timestamp, codec};
use sha2::Digest as _;
use uuid::Uuid;

use crate::declared::payments::seat_payments::Event;
use crate::declared::test_grid::{PARTITIONS, TestGrid, money, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, STARTS_MS, check_out, grid_with_seats_at_level, hold, host,
};

const STEPS: u64 = 2_500;

/// Numbers that are the same in every run.
pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    pub(crate) fn roll(&mut self, sides: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % sides
    }

    fn toss(&mut self) -> bool {
        self.roll(2) == 0
    }

    fn pick<T: Clone>(&mut self, all: &[T]) -> Option<T> {
        let place = self.roll(all.len().max(1) as u64);
        all.get(place as usize).cloned()
    }
}

/// A house, with what people there remember.
struct Life {
    grid: TestGrid,
    dice: Dice,
    holds: Vec<(UserId, HoldId)>,
    /// Of quotes and payments.
    ids: Vec<Uuid>,
}

impl Life {
    fn wallet_order(&mut self) -> Command {
        let dice = &mut self.dice;
        let amount = money(dice.roll(9_000) as i64);
        let known = dice.pick(&self.ids).unwrap_or_default();
        let to = user(dice.roll(6).into());
        match dice.roll(7) {
            0 => Withdraw { money: amount }.into(),
            1 => Exchange { quote_id: known }.into(),
            2 => EndPayment { payment_id: known }.into(),
            3 => TopUp {
                money: amount,
                quote_id: dice.toss().then_some(known),
            }
            .into(),
            4 => {
                let rate = Rate {
                    sell: 100_000_000,
                    buy: 108_430_000,
                    margin: 100,
                };
                Quote {
                    sell: amount,
                    buy: Currency::from_code("USD").expect("known"),
                    rate: Some(rate),
                }
                .into()
            }
            _ => Transfer {
                from: (dice.roll(8) == 0).then_some(to),
                to,
                money: amount,
                note: dice.toss().then(|| "For the cake".to_owned()),
            }
            .into(),
        }
    }

    fn person_order(&mut self) -> Command {
        let (dice, of) = (&mut self.dice, user(2));
        let code = format!("{:06}", dice.roll(3));
        match dice.roll(12) {
            0 => ConfirmMail { code }.into(),
            1 => Command::Person(person::Command::ShowAccessCode(ShowAccessCode { code })),
            2 => Command::Person(person::Command::AskAccessCode {}),
            3 => Command::Person(person::Command::EndLinks(EndLinks { user: of })),
            4 => {
                let user = dice.toss().then_some(of);
                ForgetPerson { user }.into()
            }
            5 => {
                let subject = Subject::Events;
                Command::Person(person::Command::Mute(Mute {
                    user: of,
                    subject,
                    is_of_push: false,
                }))
            }
            6 => GiveConsent {
                purpose: "news".to_owned(),
                is_given: dice.toss(),
            }
            .into(),
            _ => SetPerson {
                name: Some("Ann Lee".to_owned()),
                mail: Some(format!("ann{}@example.com", dice.roll(3))),
                language: dice.toss().then(|| "de".to_owned()),
                muted: (dice.roll(4) == 0).then(|| [Subject::Payments].into()),
                muted_push: None,
                is_proven: dice.toss().then_some(true),
            }
            .into(),
        }
    }

    fn other_order(&mut self) -> Command {
        let dice = &mut self.dice;
        // Slots with parts of many domains.
        let ids = [user(1).0, RATES_ID];
        let device = dice.pick(&ids).expect("two");
        let ticket_id = TicketId(Uuid::from_u128(dice.roll(5).into()));
        match dice.roll(4) {
            0 => {
                let mailbox = dice.pick(&ids).expect("two");
                Command::Mailbox(mailbox::CountCode { mailbox })
            }
            1 => Command::Passes(passes::Command::Drop {
                device,
                ticket_id: dice.toss().then_some(ticket_id),
            }),
            2 => Command::Passes(passes::Command::Keep {
                device,
                push: "token".to_owned(),
                pass: passes::SavedPass {
                    event_id: EVENT,
                    ticket_id,
                    seat: "A-1-1".to_owned(),
                },
            }),
            _ => SetRates {
                base: Currency::from_code("EUR").expect("known"),
                date: format!("1970-01-{:02}", dice.roll(9)),
                anyway: dice.roll(4) == 0,
                margin: 100,
                rates: [(
                    "USD".to_owned(),
                    BaseRate::parse("1.0843").expect("a number"),
                )]
                .into(),
            }
            .into(),
        }
    }

    /// One of the event's orders, with one of its tickets and one of its refunds.
    fn any_order(&mut self) -> (order::Order, (TicketId, String), Uuid) {
        let partition = self.grid.layout.partition_of(EVENT.0);
        let orders = &self.grid.state(partition).space().domains().orders;
        let orders: Vec<_> = orders.in_slot(Slot::of(EVENT.0)).collect();
        let order = self.dice.pick(&orders).expect("one was made");
        let ticket = self.dice.pick(&order.tickets);
        let ticket = ticket.map(|ticket| (ticket.ticket_id, ticket.seat));
        let refund = self.dice.pick(&order.refunds);
        let refund_id = refund.map_or(Uuid::nil(), |refund| refund.refund_id);
        let none = (TicketId(Uuid::nil()), String::new());
        (order, ticket.unwrap_or(none), refund_id)
    }

    /// What those who run the event want.
    fn host_order(&mut self) -> Command {
        let (order::Order { order_id, .. }, (ticket_id, seat), refund_id) = self.any_order();
        let (dice, event_id) = (&mut self.dice, EVENT);
        match dice.roll(24) {
            0 => MoveEvent {
                event_id,
                starts_at: Timestamp::from_millis(STARTS_MS + dice.roll(3) * 86_400_000).into(),
                venue: dice.toss().then(|| "Town hall".to_owned()),
                time_zone: dice.toss().then(|| "Europe/Vienna".to_owned()),
                return_until: None,
            }
            .into(),
            1 => SetReturns {
                event_id,
                steps: vec![ReturnStep {
                    hours_before: 1,
                    percent: 50 + dice.roll(51) as u8,
                }],
            }
            .into(),
            2 => SetPayments {
                event_id,
                bank_days: dice.roll(3) as u8,
            }
            .into(),
            3 => SetTimeZone {
                event_id,
                time_zone: Some("America/New_York".to_owned()),
            }
            .into(),
            4..9 => RetryRefunds { event_id, order_id }.into(),
            9..12 => SettleRefund {
                method: None,
                is_reversal: false,
                event_id,
                order_id,
                refund_id,
            }
            .into(),
            12..15 => UndoCheckIn {
                event_id,
                ticket_id,
            }
            .into(),
            _ => CheckIn {
                event_id,
                code: None,
                ticket_id: Some(ticket_id),
                seat: Some(seat),
                door: dice.toss().then(|| "North".to_owned()),
                at: None,
            }
            .into(),
        }
    }

    /// What buyers want, with who it is.
    fn buyer_order(&mut self) -> (UserId, Command) {
        let newest = self.holds.len().saturating_sub(6);
        let (holder, hold_id) = self.dice.pick(&self.holds[newest..]).expect("held before");
        let event_id = EVENT;
        if self.dice.toss() {
            let other = self.dice.pick(&self.holds[newest..]);
            let other = other.filter(|(user, other)| *user == holder && *other != hold_id);
            let checkout = Checkout {
                event_id,
                hold_id,
                with: other.map(|(_, hold_id)| hold_id).into_iter().collect(),
                from_wallet: (self.dice.roll(3) == 0)
                    .then(|| money(1 + self.dice.roll(6_000) as i64)),
            };
            return (holder, checkout.into());
        }
        let (
            order::Order {
                order_id, buyer, ..
            },
            (ticket_id, seat),
            _,
        ) = self.any_order();
        let dice = &mut self.dice;
        let order = match dice.roll(8) {
            0 => {
                let seats = vec![format!("A-1-{}", 1 + dice.roll(20))];
                let leave = LeaveSeats {
                    event_id,
                    hold_id,
                    seats,
                };
                return (holder, leave.into());
            }
            1..4 => RefreshOrder { event_id, order_id }.into(),
            4..6 => ReturnTickets {
                event_id,
                order_id,
                tickets: dice.toss().then(|| vec![ticket_id]),
                to_wallet: dice.toss(),
            }
            .into(),
            _ => TransferTicket {
                event_id,
                ticket_id,
                seat,
                to: user(dice.roll(6).into()),
            }
            .into(),
        };
        (buyer, order)
    }

    fn order(&mut self) {
        let anybody = user(self.dice.roll(5).into());
        let kinds = match self.grid.rules {
            LEVEL_DOMAINS => 8,
            _ => 20,
        };
        let (user, order) = match self.dice.roll(kinds) {
            0..4 => (anybody, self.wallet_order()),
            4..7 => (anybody, self.person_order()),
            7 => (anybody, self.other_order()),
            8..11 => (host(), self.host_order()),
            _ => self.buyer_order(),
        };
        let is_manager = self.dice.roll(16) == 0;
        let by = Actor::new(user, is_manager);
        if order.since() > self.grid.rules {
            return;
        }
        match self.grid.submit_as(by, order) {
            Ok(Done::Wallet(wallet::Done::Quoted(quoted))) => self.ids.push(quoted.quote_id),
            Ok(Done::Wallet(wallet::Done::Payment(payment))) => self.ids.push(payment.payment_id),
            _ => {}
        }
    }

    /// What a payment provider says of a task.
    fn provider_says(&mut self, number: u64, task: &payment::Task) -> TaskResult {
        let dice = &mut self.dice;
        if let payment::Task::Open { .. } = task
            && dice.roll(8) > 0
        {
            return TaskResult::Opened {
                reference: format!("p-{number}"),
                url: "https://pay.example/1".to_owned(),
                receipt_due: dice.toss(),
            };
        }
        if let payment::Task::Review { .. } = task {
            let reference = format!("r-{}", dice.roll(3));
            let (money, refund_id) = (money(1_000), None);
            let states = [
                ProviderRefundState::Sent,
                ProviderRefundState::Failed,
                ProviderRefundState::WithBank,
            ];
            let state = dice.pick(&states).expect("three");
            let sent = ProviderRefund {
                reference: reference.clone(),
                refund_id,
                money,
                state,
            };
            let states = [DisputeState::Open, DisputeState::Won, DisputeState::Lost];
            let state = dice.pick(&states).expect("three");
            let disputed = ProviderDispute {
                reference,
                money,
                state,
            };
            return TaskResult::Reviewed(Reversals {
                refunds: vec![sent],
                disputes: dice.toss().then_some(disputed).into_iter().collect(),
            });
        }
        let all = [
            TaskResult::Declined,
            TaskResult::Lapsed,
            TaskResult::NotYet,
            TaskResult::Left,
            TaskResult::Promised,
            TaskResult::WithBank,
            TaskResult::NoFunds,
        ];
        let other = dice.pick(&all).filter(|_| dice.roll(3) == 0);
        other.unwrap_or(TaskResult::Paid)
    }

    /// Carries out one of a partition's errands, or gives it up.
    fn run(&mut self, partition: PartitionId) {
        let errands = self.grid.state(partition).post().outbox();
        let errands: Vec<_> = errands.iter().cloned().collect();
        let Some(job) = self.dice.pick(&errands) else {
            return;
        };
        let number = job.number;
        self.grid.add_to_hash(&job.body);
        let news = match decode_task(&job.body).expect("known") {
            _ if self.dice.roll(20) == 0 => JobUpdate::Drop { number },
            Task::Wallet(task) | Task::Order(task) | Task::Saleroom(task) => {
                let result = encode_result(&self.provider_says(number, &task));
                JobUpdate::Done { number, result }
            }
            Task::Signal(_) | Task::Push(_) | Task::UnitWebhook(_) | Task::UnitRequest(_) => {
                JobUpdate::Drop { number }
            }
            Task::Mail(_) | Task::Passes(_) => {
                let outcomes = [
                    MailOutcome::Sent,
                    MailOutcome::Refused,
                    MailOutcome::Unknown,
                ];
                let result = encode_result(&self.dice.pick(&outcomes).expect("three"));
                JobUpdate::Done { number, result }
            }
        };
        self.grid
            .apply(partition, None, vec![Delivery::Errand(news)]);
    }

    fn step(&mut self) {
        let partition = PartitionId(self.dice.roll(PARTITIONS.into()) as u32);
        match self.dice.roll(32) {
            0 if self.dice.roll(8) == 0 => self.restart(partition),
            1 => {
                let far = [10_000, 1_000_000, 10_000_000];
                let far = self.dice.pick(&far).expect("three");
                self.grid.now += self.dice.roll(far);
            }
            2..6 => {
                let from = PartitionId(self.dice.roll(PARTITIONS.into()) as u32);
                self.grid.deliver_batch(from, partition, usize::MAX);
                self.grid.acknowledge(partition, from);
            }
            6..9 => {
                let who = user(self.dice.roll(5).into());
                let seats = [1 + self.dice.roll(20) as u32];
                let held = hold(&mut self.grid, who, &seats).ok();
                self.holds.extend(held.map(|hold_id| (who, hold_id)));
            }
            9..18 => self.run(partition),
            _ => self.order(),
        }
    }

    fn restart(&mut self, partition: PartitionId) {
        let state = self.grid.state(partition);
        *state = restored(state);
        let digest = state.view().digest().expect("encodes").to_string();
        self.grid.add_to_hash(digest.as_bytes());
    }

    /// Every question, as nodes ask and answer each other.
    fn query(&mut self) {
        let (ann, event_id) = (user(1), EVENT);
        let ticket = DomainQuery::Tickets(order::Query::Ticket {
            event_id,
            seat: "A-1-1".to_owned(),
            ticket_id: TicketId(EVENT.0),
        });
        let questions = [
            DomainQuery::Wallet(wallet::Query::Wallets { user: ann }),
            DomainQuery::Rates,
            DomainQuery::Tickets(order::Query::Own { user: ann }),
            DomainQuery::Tickets(order::Query::Cancelled {
                among: vec![event_id],
            }),
            DomainQuery::Tickets(order::Query::About {
                among: vec![event_id],
            }),
            RulesQuery { event_id }.into(),
            OrdersQuery {
                event_id,
                needing_somebody: false,
                before: None,
            }
            .into(),
            ticket,
            PersonQuery { user: Some(ann) }.into(),
            DomainQuery::Person(person::Query::Addressee {
                user: ann,
                kind: MailKind::Code,
                about: None,
            }),
            DomainQuery::Person(person::Query::Payer { user: ann }),
            DomainQuery::Person(person::Query::LinksEnded { user: ann }),
            DomainQuery::Passes(passes::Query::OfDevice { device: RATES_ID }),
            DomainQuery::Passes(passes::Query::OfEvent { event_id, first: 0 }),
            DomainQuery::Own { user: ann },
            DomainQuery::Records { first: 0 },
            DomainQuery::Unread,
        ];
        for question in questions {
            let by = Actor::new(host(), true);
            for partition in self.grid.layout.iter() {
                let query = app_rules::Query::Domain(Named(question.clone().with_caller(by)));
                let mut answer = self.grid.state(partition).space().query(&query);
                // A later addition to the answer, which is derived from its orders and never stored.
                if let app_rules::Answer::Domain(Named(Answer::Tickets(order::Answer::Own(own)))) =
                    &mut answer
                {
                    own.cancelled_tickets.clear();
                }
                self.grid
                    .add_to_hash(&codec::encode(&query).expect("plain"));
                self.grid
                    .add_to_hash(&codec::encode(&answer).expect("plain"));
            }
        }
    }
}

/// The hash of everything that is stored in a long life under these rules.
fn stored(rules: u16) -> String {
    let mut life = Life {
        grid: grid_with_seats_at_level(rules, 20),
        dice: Dice(rules.into()),
        holds: Vec::new(),
        ids: Vec::new(),
    };
    life.grid.is_checked = false;
    life.grid.hasher = Some(sha2::Sha256::new());
    for seat in [1, 2] {
        let hold_id = hold(&mut life.grid, user(1), &[seat]).expect("free");
        life.holds.push((user(1), hold_id));
    }
    if rules >= LEVEL_ORDERS {
        check_out(&mut life.grid, user(1), life.holds[0].1);
    }
    for step in 0..STEPS {
        if step == STEPS * 7 / 8 && rules >= LEVEL_ORDERS {
            let (event_id, reason) = (EVENT, Some("Rain".to_owned()));
            let cancel = CancelEvent { event_id, reason };
            life.grid.submit(host(), cancel.into()).expect("cancelled");
        }
        life.step();
    }
    let unknown = vec![0x81, 0xa3, b'N', b'e', b'w', 1];
    for person in [user(1), UserId(RATES_ID)] {
        Event::new().send_bytes(&mut life.grid, person, unknown.clone());
    }
    life.query();
    life.grid
        .layout
        .iter()
        .for_each(|partition| life.restart(partition));
    let digest = life.grid.hasher.take().expect("begun").finalize();
    digest[..8].iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

#[test]
fn what_was_stored_under_any_rules_is_the_same_bytes() {
    let rules = [
        LEVEL_DOMAINS,
        LEVEL_ORDERS,
        LEVEL_PAYMENT_TRACKING,
        LEVEL_TICKET_DELIVERY,
    ];
    let recorded = [
        "a349b8608429c844",
        "e4dd9fffbcb2b384",
        "96f1e097f4f26f9f",
        "d0c959960a017cfb",
    ];
    assert_eq!(rules.map(stored), recorded);
}
