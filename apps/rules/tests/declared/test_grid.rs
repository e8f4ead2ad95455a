//! A fixture of several partitions that are driven entry by entry, with a simulated relay between them.

use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Command, Done, Notice, Rejection, Task, decode_task};
use app_rules::payments::payment::TaskResult;
use app_rules::payments::wallet::{self, Account, Answer, Books, Query, TopUp, Transfer};
use app_rules::{Change, Currency, Money, Named, Reply, Unit, UserId};
use grid_core::directives::Directives;
use grid_core::relay::messages::{MessageBatch, Receipt, SentMessage};
use grid_core::relay::outbox::{JobUpdate, OutboxJob};
use grid_core::snapshot::Restore;
use grid_core::{
    CommandRecord, Delivery, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState,
    SlotLayout, Space as _, Timestamp, codec,
};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

pub(crate) const PARTITIONS: u32 = 3;

pub(crate) fn euro() -> Currency {
    Currency::from_code("EUR").expect("known")
}

pub(crate) fn money(minor: i64) -> Money {
    Money {
        minor,
        currency: euro(),
    }
}

pub(crate) fn user(number: u128) -> UserId {
    UserId(Uuid::from_u128(number + 1))
}

/// In-process partitions. The test performs the leaders' work, one step at a time.
pub(crate) struct TestGrid {
    pub(crate) partitions: Vec<PartitionState<Unit>>,
    pub(crate) layout: SlotLayout,
    pub(crate) now: u64,
    /// The feature level of new entries.
    pub(crate) rules: u16,
    /// Whether all rules are checked after each entry.
    pub(crate) is_checked: bool,
    /// The idempotency key of the latest entry.
    pub(crate) last_key: u128,
    /// The skips apply only to the next entry.
    pub(crate) directives: Directives,
    /// The mark of an outage, for the next entry.
    pub(crate) outage_ends_at: Option<Timestamp>,
    /// The record of a restore, for the next entry.
    pub(crate) restore: Option<grid_core::Restore>,
    /// The change events of all entries, if the test enables it.
    pub(crate) changes: Option<Vec<Change>>,
    /// Each partition's wallet postings, with the index of their entry.
    pub(crate) postings: Vec<Vec<(u64, wallet::Posted)>>,
    /// A running hash of all stored bytes, if the test enables it.
    pub(crate) hasher: Option<Sha256>,
}

impl TestGrid {
    pub(crate) fn new() -> Self {
        let layout = SlotLayout::new(PARTITIONS).expect("in range");
        Self {
            partitions: layout.iter().map(PartitionState::new).collect(),
            layout,
            now: 1_000,
            rules: Unit::RULES,
            is_checked: true,
            last_key: 0,
            directives: Directives::default(),
            outage_ends_at: None,
            restore: None,
            changes: None,
            postings: vec![Vec::new(); PARTITIONS as usize],
            hasher: None,
        }
    }

    /// Has its next entry be the same as the other's.
    pub(crate) fn continue_after(&mut self, other: &Self) {
        (self.now, self.last_key) = (other.now, other.last_key);
    }

    pub(crate) fn add_to_hash(&mut self, bytes: &[u8]) {
        if let Some(hasher) = &mut self.hasher {
            hasher.update(bytes);
        }
    }

    pub(crate) fn state(&mut self, partition: PartitionId) -> &mut PartitionState<Unit> {
        &mut self.partitions[partition.0 as usize]
    }

    pub(crate) fn apply(
        &mut self,
        partition: PartitionId,
        command: Option<app_rules::Command>,
        deliveries: Vec<Delivery>,
    ) -> (Option<Reply>, Vec<Change>) {
        self.now += 1;
        self.last_key += 1;
        let (now, key) = (Timestamp::from_millis(self.now), self.last_key);
        let body = command.map(|command| codec::encode(&command).expect("plain"));
        let mut entry = Entry::tick(now, key).with_deliveries(deliveries);
        entry.rules = self.rules;
        entry.commands.extend(body.iter().map(|body| CommandRecord {
            key: IdempotencyKey(key),
            fingerprint: 0,
            body,
        }));
        let mut bytes = entry.encode().expect("plain");
        if let Some(ends_at) = self.outage_ends_at.take() {
            bytes = grid_core::outage::mark(&bytes, ends_at).expect("plain");
        }
        if let Some(restore) = self.restore.take() {
            bytes = restore.add_to(&bytes).expect("plain");
        }
        if self.directives != Directives::default() {
            bytes = self.directives.add_to(&bytes).expect("plain");
            self.directives.skips.clear();
        }
        let state = self.state(partition);
        let index = state.applied_index() + 1;
        let mut applied = state.apply(index, &bytes).expect("well-formed");
        if self.is_checked {
            self.state(partition)
                .check_invariants()
                .expect("the invariants hold");
        }
        let reply = applied.outcomes.pop().map(|outcome| match outcome {
            Outcome::Reply { reply, .. } => reply,
            other => panic!("{other:?}"),
        });
        if self.hasher.is_some() {
            let output = codec::encode(&(&reply, &applied.batch.changes)).expect("plain");
            self.add_to_hash(&[bytes, output].concat());
        }
        let changes = applied.batch.changes.clone();
        if let Some(all) = &mut self.changes {
            all.extend_from_slice(&changes);
        }
        for change in &changes {
            if let Change::Domain(Named(domain_change)) = change
                && let domains::DomainChange::Wallet(wallet::Change::Posted(posted)) =
                    &**domain_change
            {
                self.postings[partition.0 as usize].push((index, posted.clone()));
            }
        }
        (reply, changes)
    }

    pub(crate) fn submit(&mut self, by: UserId, command: Command) -> Result<Done, Rejection> {
        let is_manager = false;
        self.submit_as(Actor::new(by, is_manager), command)
    }

    pub(crate) fn submit_as(
        &mut self,
        by: Actor,
        domain_command: Command,
    ) -> Result<Done, Rejection> {
        let partition = self.layout.partition_of(domain_command.entity(by.user));
        let command = app_rules::Command::of_domain(
            domains::Issued {
                by,
                command: domain_command,
            },
            self.rules,
        );
        let (reply, _) = self.apply(partition, Some(command), vec![]);
        reply
            .clone()
            .and_then(Reply::into_domain)
            .unwrap_or_else(|| panic!("{reply:?}"))
    }

    pub(crate) fn query(&mut self, by: UserId, query: domains::DomainQuery) -> domains::Answer {
        let is_manager = false;
        let by = Actor::new(by, is_manager);
        self.query_as(by, query)
    }

    pub(crate) fn query_as(
        &mut self,
        by: Actor,
        domain_query: domains::DomainQuery,
    ) -> domains::Answer {
        let partition = self.layout.partition_of(domain_query.entity(by.user));
        let domain_query = domain_query.with_caller(by);
        let query = app_rules::Query::Domain(Named(domain_query));
        match self.state(partition).space().query(&query) {
            app_rules::Answer::Domain(Named(answer)) => answer,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn wallet(
        &mut self,
        by: UserId,
        command: wallet::Command,
    ) -> Result<wallet::Done, Rejection> {
        match self.submit(by, Command::Wallet(command))? {
            Done::Wallet(done) => Ok(done),
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn transfer(
        &mut self,
        from: UserId,
        to: UserId,
        minor: i64,
    ) -> Result<wallet::Done, Rejection> {
        let command = Transfer {
            from: None,
            to,
            money: money(minor),
            note: None,
        };
        self.wallet(from, wallet::Command::Transfer(command))
    }

    /// Finishes a user's oldest payment job with this result.
    pub(crate) fn finish_user_job(&mut self, of: UserId, result: &TaskResult) {
        self.finish_job_of(of.0, result);
    }

    /// The same for any entity.
    pub(crate) fn finish_job_of(&mut self, entity: Uuid, result: &TaskResult) {
        let partition = self.layout.partition_of(entity);
        let jobs = self.state(partition).post().outbox();
        let is_theirs = |job: &OutboxJob| {
            let is_for_phones = matches!(decode_task(&job.body), Some(Task::Passes(_)));
            job.entity == entity && !is_for_phones
        };
        let job = jobs.iter().find(|job| is_theirs(job));
        let number = job.expect("one is open").number;
        self.finish_job(partition, number, result);
    }

    pub(crate) fn finish_job(&mut self, partition: PartitionId, number: u64, result: &TaskResult) {
        let result = rmp_serde::to_vec_named(result).expect("plain");
        let update = JobUpdate::Done { number, result };
        self.apply(partition, None, vec![Delivery::Errand(update)]);
    }

    pub(crate) fn pay_in(&mut self, by: UserId, minor: i64) {
        let command = TopUp {
            money: money(minor),
            quote_id: None,
        };
        self.wallet(by, wallet::Command::TopUp(command))
            .expect("begun");
        let opened = TaskResult::Opened {
            reference: "p-1".to_owned(),
            url: "http://127.0.0.1/p-1".to_owned(),
            receipt_due: false,
        };
        self.finish_user_job(by, &opened);
        self.finish_user_job(by, &TaskResult::Paid);
    }

    /// The unacknowledged messages from one partition to another.
    pub(crate) fn batch(
        &mut self,
        from: PartitionId,
        to: PartitionId,
        limit: usize,
    ) -> MessageBatch {
        let layout = self.layout;
        let messages = self.state(from).post().messages();
        let for_them = |sent: &&SentMessage| layout.partition_of(sent.letter.to) == to;
        let waiting = messages.after(0, usize::MAX).filter(for_them);
        MessageBatch {
            from,
            after: messages.acknowledged(to).mark,
            letters: waiting.take(limit).cloned().collect(),
        }
    }

    pub(crate) fn deliver_batch(&mut self, from: PartitionId, to: PartitionId, limit: usize) {
        let batch = self.batch(from, to, limit);
        self.apply(to, None, vec![Delivery::Parcel(batch)]);
    }

    pub(crate) fn acknowledge(&mut self, by: PartitionId, to: PartitionId) {
        self.deliver_receipt(by, to, false);
    }

    /// Delivers the receipt of the partition `by` for the messages that `to` has sent it.
    pub(crate) fn deliver_receipt(&mut self, by: PartitionId, to: PartitionId, is_present: bool) {
        let taken = self.state(by).post().messages().taken(to);
        let receipt = Receipt {
            by,
            layout: self.layout,
            mark: taken.mark,
            answers: taken.answers,
            is_present,
        };
        self.apply(to, None, vec![Delivery::Receipt(receipt)]);
    }

    /// Money that has left one wallet and not reached the other.
    pub(crate) fn money_in_transit(&self) -> i128 {
        let mut sum = 0;
        for (from, state) in (0..).map(PartitionId).zip(&self.partitions) {
            let sent = state.post().messages().after(0, usize::MAX).filter(|sent| {
                let to = self.layout.partition_of(sent.letter.to);
                let taken = self.partitions[to.0 as usize].post().messages().taken(from);
                sent.number > taken.mark.number
            });
            let suspended = state.space().domains().suspensions.messages();
            for message in sent.map(|sent| &sent.letter).chain(suspended) {
                let notice: Notice = rmp_serde::from_slice(&message.body).expect("a notice");
                if let Notice::Wallet(
                    wallet::Notice::Credit { money, .. } | wallet::Notice::Returned { money, .. },
                ) = notice
                {
                    sum += i128::from(money.minor);
                }
            }
        }
        sum
    }

    pub(crate) fn books(&self) -> Books {
        let mut books = Books::default();
        for state in &self.partitions {
            books.merge(&state.space().domains().wallets.books());
        }
        books
    }

    pub(crate) fn check(&self) {
        let books = self.books();
        books.check().expect("zero");
        let clearing = books.0.get(&(euro(), Account::Clearing)).copied();
        assert_eq!(clearing.unwrap_or(0), self.money_in_transit());
    }

    pub(crate) fn deliver_all(&mut self) {
        for _ in 0..3 {
            for from in self.layout.iter() {
                for to in self.layout.iter() {
                    self.deliver_batch(from, to, usize::MAX);
                    self.acknowledge(to, from);
                }
            }
        }
        assert_eq!(self.money_in_transit(), 0);
    }

    pub(crate) fn available(&mut self, of: UserId, currency: &str) -> i64 {
        let partition = self.layout.partition_of(of.0);
        let wallets = &self.state(partition).space().domains().wallets;
        let Answer::Wallets(all) = wallets.query(&Query::Wallets { user: of });
        let mut balances = all.wallets.iter().map(|wallet| wallet.balance.available);
        let found = balances.find(|money| money.currency.code() == currency);
        found.map_or(0, |money| money.minor)
    }
}

pub(crate) fn restored(state: &PartitionState<Unit>) -> PartitionState<Unit> {
    let mut restore: Restore<Unit> = Restore::default();
    let written = state.view().write_sections(|section| {
        restore.section(section).expect("as written");
        Ok::<(), grid_core::CodecError>(())
    });
    written.expect("encodes");
    let copy = restore.finish().expect("complete");
    let digest = |state: &PartitionState<Unit>| state.view().digest().expect("encodes");
    assert_eq!(digest(&copy), digest(state));
    copy
}
