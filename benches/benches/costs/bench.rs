//! One partition that owns all slots, with the work of its leader, and a stopwatch around `apply`.

use std::time::{Duration, Instant};

use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Issued};
use app_rules::payments::payment::TaskResult;
use app_rules::{Answer, Command, EventId, Named, Prepare, Query, Reply, Unit, UserId};
use grid_core::relay::messages::{BATCH_BYTES_MAX, BATCH_MESSAGES_MAX, MessageBatch, Receipt};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{
    CommandRecord, Delivery, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState,
    SlotLayout, Space, Timestamp, codec,
};
use serde_json::{Value, json};
use uuid::Uuid;

const PARTITION: PartitionId = PartitionId(0);
/// The number of commands per entry during set-up, as under load.
const ENTRY_COMMANDS: usize = 256;

/// The manager, who hosts everything.
pub(crate) const HOST: u128 = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sender {
    Buyer,
    Staff,
    /// Deadlines, cross-partition messages, job results, and the pump's commands.
    Grid,
}

impl Sender {
    pub(crate) const ALL: [Self; 3] = [Self::Buyer, Self::Staff, Self::Grid];

    /// The section title, and the cost limit as a multiple of an ordinary hold.
    pub(crate) const fn title_and_bound(self) -> (&'static str, u128) {
        match self {
            Self::Buyer => ("buyers and bidders", 1_000),
            Self::Staff => ("staff", 50_000),
            Self::Grid => ("the grid's own entries", 50_000),
        }
    }
}

pub(crate) const fn user(number: u128) -> UserId {
    // Scattered like real IDs, so that lookups do not benefit from sequential keys.
    UserId(Uuid::from_u128(
        (number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835),
    ))
}

pub(crate) const fn actor(number: u128) -> Actor {
    Actor::new(user(number), number == HOST)
}

pub(crate) fn euros(whole: u128) -> Value {
    json!({"amount": format!("{whole}.00"), "currency": "EUR"})
}

pub(crate) fn issued(by: u128, command: impl Into<domains::Command>) -> Command {
    Command::Domain(Named(Issued {
        by: actor(by),
        command: command.into(),
    }))
}

/// A command of a declared domain, written as `{"Domain": {"Command": fields}}`.
pub(crate) fn domain_command(by: u128, (domain, name): (&str, &str), fields: &Value) -> Command {
    let command = serde_json::from_value::<domains::Command>(json!({domain: {name: fields}}));
    issued(
        by,
        command.unwrap_or_else(|error| panic!("{name}: {error}")),
    )
}

fn is_accepted(reply: &Reply) -> bool {
    matches!(
        reply,
        Reply::Auction(Ok(_))
            | Reply::BoxOffice(Ok(_))
            | Reply::WaitingRoom(Ok(_))
            | Reply::Domain(Named(Ok(_)))
    )
}

pub(crate) struct Bench {
    state: PartitionState<Unit>,
    pub(crate) now_ms: u64,
    last_key: u128,
    costs: Vec<(Sender, String, Duration)>,
}

impl Bench {
    pub(crate) fn new() -> Self {
        Self {
            state: PartitionState::new(PARTITION),
            now_ms: 1_000,
            last_key: 0,
            costs: Vec::new(),
        }
    }

    pub(crate) fn into_costs(self) -> Vec<(Sender, String, Duration)> {
        self.costs
    }

    fn apply(
        &mut self,
        commands: &[Command],
        deliveries: Vec<Delivery>,
    ) -> (Duration, Vec<Outcome<Reply>>) {
        let bodies: Vec<_> = commands
            .iter()
            .map(|command| codec::encode(command).expect("plain"))
            .collect();
        let index = self.state.applied_index() + 1;
        let mut entry = Entry::tick(Timestamp::from_millis(self.now_ms), index.into())
            .with_deliveries(deliveries);
        entry.rules = Unit::RULES;
        for body in &bodies {
            self.last_key += 1;
            entry.commands.push(CommandRecord {
                key: IdempotencyKey(user(self.last_key).0.as_u128()),
                fingerprint: 0,
                body,
            });
        }
        let bytes = entry.encode().expect("plain");
        let began = Instant::now();
        let applied = self.state.apply(index, &bytes).expect("well-formed");
        let took = began.elapsed();
        // A node runs these on another thread.
        applied
            .preparations
            .into_iter()
            .for_each(grid_core::Preparation::run);
        (took, applied.outcomes)
    }

    fn apply_one(&mut self, command: Command) -> (Duration, Reply) {
        let (took, outcomes) = self.apply(&[command], Vec::new());
        match &outcomes[..] {
            [Outcome::Reply { reply, .. }] => (took, reply.clone()),
            other => panic!("{other:?}"),
        }
    }

    /// Measures a command that may be rejected.
    pub(crate) fn attempt(&mut self, sender: Sender, label: &str, command: Command) -> Reply {
        let (took, reply) = self.apply_one(command);
        self.record(sender, label, took);
        reply
    }

    /// Measures a command that must be accepted, and the messages that it causes.
    pub(crate) fn measure(&mut self, sender: Sender, label: &str, command: Command) -> Reply {
        let reply = self.attempt(sender, label, command);
        assert!(is_accepted(&reply), "{label}: {reply:?}");
        let took = self.deliver();
        self.record(Sender::Grid, &format!("messages after: {label}"), took);
        reply
    }

    /// Measures both entries of a large hall's creation or edit, as a gateway sends them.
    pub(crate) fn measure_prepared(&mut self, label: &str, event_id: EventId, command: Command) {
        let preparation = Prepare {
            event_id,
            command: codec::encode(&command).expect("plain").into(),
        };
        let prepare = Command::Prepare(preparation.into());
        self.attempt(Sender::Staff, &format!("announce: {label}"), prepare);
        self.measure(Sender::Staff, label, command);
    }

    /// Records a measurement, keeping the maximum for each name.
    fn record(&mut self, sender: Sender, label: &str, took: Duration) {
        match self
            .costs
            .iter_mut()
            .find(|(by, known, _)| *by == sender && known == label)
        {
            Some((.., longest)) => *longest = took.max(*longest),
            None => self.costs.push((sender, label.to_owned(), took)),
        }
    }

    /// Applies commands that must be accepted, and returns the time that their entries took.
    pub(crate) fn set_up(&mut self, commands: impl IntoIterator<Item = Command>) -> Duration {
        let (mut commands, mut waiting, mut total) =
            (commands.into_iter().fuse(), Vec::new(), Duration::ZERO);
        loop {
            let room = ENTRY_COMMANDS - waiting.len();
            waiting.extend(commands.by_ref().take(room));
            if waiting.is_empty() {
                return total;
            }
            let (took, outcomes) = self.apply(&waiting, Vec::new());
            total += took;
            let mut outcomes = outcomes.into_iter();
            waiting.retain(|_| match outcomes.next() {
                Some(Outcome::Deferred) => true,
                Some(Outcome::Reply { reply, .. }) if is_accepted(&reply) => false,
                other => panic!("the set-up failed: {other:?}"),
            });
            self.deliver();
        }
    }

    /// Delivers all messages, and returns the time of the longest entry.
    fn deliver(&mut self) -> Duration {
        let mut longest = Duration::ZERO;
        loop {
            let (messages, mut bytes) = (self.state.post().messages(), 0);
            let fitting = messages.after(0, BATCH_MESSAGES_MAX).take_while(|sent| {
                bytes += sent.letter.body.len();
                bytes == sent.letter.body.len() || bytes <= BATCH_BYTES_MAX
            });
            let batch = MessageBatch {
                from: PARTITION,
                after: messages.acknowledged(PARTITION).mark,
                letters: fitting.cloned().collect(),
            };
            if batch.letters.is_empty() {
                return longest;
            }
            longest = longest.max(self.apply(&[], vec![Delivery::Parcel(batch)]).0);
            let taken = self.state.post().messages().taken(PARTITION);
            let layout = SlotLayout::new(1).expect("one partition");
            let receipt = Receipt {
                by: PARTITION,
                layout,
                mark: taken.mark,
                answers: taken.answers,
                is_present: false,
            };
            longest = longest.max(self.apply(&[], vec![Delivery::Receipt(receipt)]).0);
        }
    }

    /// Lets time pass, and measures the longest entry of the deadlines that fire.
    pub(crate) fn wait_until(&mut self, label: &str, until_ms: u64) {
        while let Some(due) = self
            .state
            .next_deadline()
            .filter(|due| due.as_millis() <= until_ms)
        {
            self.now_ms = self.now_ms.max(due.as_millis());
            let took = self.apply(&[], Vec::new()).0.max(self.deliver());
            self.record(Sender::Grid, label, took);
        }
        self.now_ms = self.now_ms.max(until_ms);
    }

    /// Has the payment provider open the newest payment, and then report it as paid.
    pub(crate) fn pay(&mut self, label: &str) {
        let (reference, url) = ("payment".to_owned(), "http://127.0.0.1/".to_owned());
        for result in [
            TaskResult::Opened {
                reference,
                url,
                receipt_due: false,
            },
            TaskResult::Paid,
        ] {
            let number = self.state.post().outbox().opened();
            let update = JobUpdate::Done {
                number,
                result: domains::encode_result(&result),
            };
            let took = self
                .apply(&[], vec![Delivery::Errand(update)])
                .0
                .max(self.deliver());
            self.record(Sender::Grid, label, took);
        }
    }

    pub(crate) fn query(&self, query: impl Into<domains::DomainQuery>) -> domains::Answer {
        match self
            .state
            .space()
            .query(&Query::Domain(Named(query.into())))
        {
            Answer::Domain(Named(answer)) => answer,
            other => panic!("{other:?}"),
        }
    }

    /// Prints an entity's logical size, for the table of the combined budget.
    pub(crate) fn report_size(&self, label: &str, entity: Uuid) {
        let (bytes, budget_bytes) = self.state.space().domains().size_of(entity);
        eprintln!(
            "  {label}: {:.1} of {} MiB",
            bytes as f64 / f64::from(1 << 20),
            budget_bytes >> 20
        );
    }

    /// Archives an entity and brings it back, as the pump does.
    pub(crate) fn archive_and_restore(&mut self, label: &str, entity: Uuid) {
        use app_rules::archive::ended::{self, ArchiveRef, PIECE_BYTES_MAX};

        let (leaving, returning) = (format!("archive {label}"), format!("bring back {label}"));
        self.measure(
            Sender::Grid,
            &leaving,
            issued(HOST, ended::Command::Prepare { entity }),
        );
        let (now, mut packed) = (Timestamp::from_millis(self.now_ms).into(), Vec::new());
        let pack = loop {
            match self.query(ended::Query::PackPart {
                entity,
                now,
                offset: packed.len() as u64,
            }) {
                domains::Answer::Ended(ended::Answer::PackPart {
                    digest,
                    length,
                    bytes,
                }) => {
                    packed.extend_from_slice(&bytes);
                    if packed.len() as u64 == length {
                        break ArchiveRef { entity, digest };
                    }
                }
                other => panic!("{other:?}"),
            }
        };
        eprintln!("  the pack of {label}: {} MiB", packed.len() >> 20);
        self.measure(
            Sender::Grid,
            &leaving,
            issued(HOST, ended::Command::Leave(pack)),
        );
        let (length, mut offset) = (packed.len() as u64, 0);
        for piece in packed.chunks(PIECE_BYTES_MAX).chain([&[][..]]) {
            let bring = ended::Command::Bring {
                pack,
                length,
                offset,
                piece: piece.to_vec().into(),
            };
            self.measure(Sender::Grid, &returning, issued(HOST, bring));
            offset += piece.len() as u64;
        }
        self.report_size(&format!("{label}, back from the archive"), entity);
    }
}
