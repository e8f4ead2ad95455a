//! All domains of a partition, and the dispatch of commands, cross-partition messages, queries and deadlines to them.
//!
//! The [table](crate::table) lists the domains. A table in the gateway defines the client calls and their permissions.

mod archived;
mod budgets;
mod obligations;
mod suspended_payments;

use grid_core::relay::outbox::OutboxJob;
use grid_core::{PartitionMessage, Slot, Timestamp};
use processing_unit::acts::ActDomain;
use processing_unit::jobs::decode_result;
use serde_bytes::ByteBuf;

use crate::accounts::erasure::{ErasureDomain, Obligation};
use crate::accounts::follow::FollowDomain;
use crate::accounts::gift::GiftDomain;
use crate::accounts::handle::HandleDomain;
use crate::accounts::mailbox::MailboxDomain;
use crate::accounts::person::PersonDomain;
use crate::accounts::similar::SimilarDomain;
use crate::archive::ended::{ArchiveDomain, Waiting};
use crate::auctions::auction::AuctionDomain;
use crate::auctions::reputation::ReputationDomain;
use crate::auctions::saleroom::SaleroomDomain;
use crate::budget::{BudgetDomain, Reserves};
use crate::desk::DeskDomain;
use crate::domain::Domain;
use crate::domain::records::{RECORD_PAGE_BYTES_MAX, RecordPage};
use crate::domain::set::DomainSet;
use crate::domain::unread_messages::{self, Unread};
use crate::feature_level::LEVEL_ACCESS_CONTROL;
use crate::host::HostDomain;
use crate::ids::UserId;
use crate::messages::{Change, Context};
use crate::payments::rates::RatesDomain;
use crate::payments::reconciliation::ReconciliationDomain;
use crate::payments::wallet::{self, WalletDomain};
use crate::suspension::{SuspensionDomain, Work, WorkDetails};
use crate::table::domains;
use crate::ticketing::box_office;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::order::OrderDomain;
use crate::ticketing::origin::OriginDomain;
use crate::ticketing::passes::PassDomain;
use crate::ticketing::show::ShowDomain;
use crate::units::UnitsDomain;
use obligations::{Inquiry, Obligations as _};
use suspended_payments::PaymentDetails;
use uuid::Uuid;

pub use crate::domain::message::{Audience, ChangeKind, JobKind, RecordKey};
pub use crate::messages::{
    Answer, Command, DomainChange, DomainQuery, Done, Issued, Notice, REJECTION_CODES, Record,
    RecordData, Rejection, Task, UserOverview, decode_task, job_kind,
};
pub use processing_unit::messages::{UnreadMessages, encode_result};

/// Keeps a statement only if the list before it is not empty.
macro_rules! if_any {
    ([] $statement:expr) => {};
    ([$($item:ident)+] $statement:expr) => {
        $statement
    };
}

macro_rules! states {
    ($($field:ident: $Space:ty = $Name:ident {
        command $Command:ty => $apply:ident($($apply_with:ident),*) -> $Done:ty $(| $Rejection:ty)?,
        $(query $Query:ty => $query:ident($($query_with:ident),*) -> $Answer:ty,)?
        $(change $Change:ty,)?
        $(message $Message:ident($Notice:ty) => $receive:ident($($receive_with:ident),*),)*
        $(job $Job:ident($Task:ty) => $finish:ident($($finish_with:ident),*),)*
        $(record $Kind:ident($Record:ty),)*
        $(due $due:ident => $fire:ident($($fire_with:ident),*),)?
    })*) => {
        /// The states of all domains in one partition.
        #[derive(Debug, Default)]
        #[expect(missing_docs, reason = "one field a domain")]
        pub struct Domains {
            pub(crate) auctions: AuctionDomain,
            pub(crate) sales: OnSales,
            $(pub $field: $Space,)*
            unread: Unread,
            pub(crate) reserves: Reserves,
        }

        impl Domains {
            /// The domains of the table, with the names of their parts in a slot's snapshot.
            pub(crate) fn named(&self) -> Vec<(&'static str, &dyn Domain)> {
                vec![
                    $((stringify!($field), &self.$field as &dyn Domain),)*
                    ("unread", &self.unread),
                    ("reserves", &self.reserves),
                ]
            }

            pub(crate) fn named_mut(&mut self) -> Vec<(&'static str, &mut dyn Domain)> {
                vec![
                    $((stringify!($field), &mut self.$field as &mut dyn Domain),)*
                    ("unread", &mut self.unread),
                    ("reserves", &mut self.reserves),
                ]
            }

            /// The logical size of an entity over all domains. Called for every hold and bid, so it avoids dynamic dispatch.
            fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
                self.auctions.bytes_of(slot, entity)
                    + self.sales.box_office.bytes_of(slot, entity)
                    + self.sales.waiting_rooms.bytes_of(slot, entity)
                    $(+ self.$field.bytes_of(slot, entity))*
            }

            /// The earliest deadline. Called for every hold and bid, so it avoids dynamic dispatch.
            pub(crate) fn next_deadline(&self) -> Option<Timestamp> {
                self.deadlines().flatten().min()
            }

            /// Like [`Self::next_deadline`], but the followers' deadline counts as late as they allow.
            pub(crate) fn next_tick(&self) -> Option<Timestamp> {
                let mut followers = self.follows.next_deadline();
                let others = self.deadlines().flatten().filter(|at| followers.take_if(|own| *own == *at).is_none());
                others.chain(self.follows.next_tick()).min()
            }

            /// The earliest deadline of each domain.
            fn deadlines(&self) -> impl Iterator<Item = Option<Timestamp>> {
                [
                    self.suspensions.next_deadline(),
                    self.auctions.next_deadline(),
                    self.sales.next_deadline(),
                    $($(self.$field.$due(),)?)*
                    self.unread.next_deadline(),
                ]
                .into_iter()
            }

            /// The entity that `fire_next` takes next. The retry of unread messages has no entity, and is left out.
            pub(crate) fn next_deadline_entity(&self) -> Option<Uuid> {
                let due = [
                    (self.suspensions.next_deadline(), self.suspensions.next_deadline_entity()),
                    (self.auctions.next_deadline(), self.auctions.next_deadline_entity()),
                    (self.sales.next_deadline(), self.sales.next_deadline_entity()),
                    $($((self.$field.$due(), self.$field.next_deadline_entity()),)?)*
                ];
                due.into_iter().filter(|(at, _)| at.is_some()).min_by_key(|(at, _)| *at)?.1
            }

            /// Applies a command.
            ///
            /// # Errors
            /// The domain's rejection.
            pub(crate) fn apply(
                &mut self,
                context: Context,
                Issued { mut by, command }: Issued,
            ) -> Result<Done, Rejection> {
                // Replicas of older builds ignore these fields, and all replicas must decide alike.
                by.lacks_host_role &= context.feature_level() >= LEVEL_ACCESS_CONTROL;
                by.lacks_second_factor &= context.feature_level() >= LEVEL_ACCESS_CONTROL;
                match command {
                    $(Command::$Name(command) => {
                        let done = self.$field.$apply(context, by, command $(, &mut self.$apply_with)*);
                        done.map(Done::$Name).map_err(Rejection::from)
                    })*
                }
            }

            fn add_built_in_records(&self, slot: Slot, page: &mut RecordPage<Record>) {
                $(if stringify!($field) != "units" {
                    if_any!([$($Kind)*] self.$field.records(slot, page));
                })*
            }

            fn obligations(&self, user: UserId, now: Timestamp) -> Vec<Obligation> {
                let inquiry = Inquiry { user, now, domains: self };
                [self.auctions.obligations(inquiry), self.sales.obligations(inquiry), $(self.$field.obligations(inquiry),)*].concat()
            }

            pub(crate) fn query(&self, query: &DomainQuery) -> Answer {
                match query {
                    $($(DomainQuery::$Name(query) => {
                        Answer::$Name(self.$field.$query(query $(, &self.$query_with)*))
                    })?)*
                    DomainQuery::Rates => Answer::Rates(self.rates.rates().cloned()),
                    DomainQuery::Own { user } => Answer::Own(self.own(*user)),
                    DomainQuery::Unread => Answer::Unread(self.unread.by_sender()),
                    DomainQuery::Backlog => Answer::Backlog(self.people.backlog()),
                    DomainQuery::Obligations { users, now } => {
                        Answer::Obligations(users.iter().flat_map(|user| self.obligations(*user, *now)).collect())
                    }
                    DomainQuery::Records { first } => {
                        let (records, next) = self.record_page(*first, RecordPage::new(0, u64::MAX));
                        Answer::Records { records, next: next.map(|(slot, _)| slot) }
                    }
                    DomainQuery::RecordPage { first, skip } => {
                        let page = RecordPage::new(*skip, RECORD_PAGE_BYTES_MAX);
                        let (records, next) = self.record_page(*first, page);
                        Answer::RecordPage { records, next }
                    }
                }
            }
        }

        impl DomainSet<Change> for Domains {
            type Notice = Notice;

            fn suspensions(&mut self) -> &mut SuspensionDomain<impl WorkDetails> {
                &mut self.suspensions
            }

            fn unread(&mut self) -> &mut Unread {
                &mut self.unread
            }

            fn set_suspended(&mut self, entity: Uuid, is_suspended: bool) {
                self.suspensions.set_suspended(entity, is_suspended);
                self.auctions.set_suspended(entity, is_suspended);
                self.sales.set_suspended(entity, is_suspended);
                $($(
                    // Naming `$due` selects the domains that have deadlines.
                    _ = stringify!($due);
                    self.$field.set_suspended(entity, is_suspended);
                )?)*
            }

            fn fire_next(&mut self, context: Context) -> bool {
                let due = self.next_deadline().filter(|at| *at <= context.now());
                if due.is_none() {
                    return false;
                }
                if let Some(work) = self.suspensions.take_due() {
                    self.deliver_work(context, work);
                } else if self.auctions.next_deadline() == due {
                    self.auctions.fire_next(context);
                } else if self.sales.next_deadline() == due {
                    if !self.orders.postpone_expiry(context, &mut self.sales)
                        && let Some(hold) = self.sales.fire_next(context)
                    {
                        self.orders.on_hold_expired(context, hold);
                    }
                } $($(else if self.$field.$due() == due {
                    self.$field.$fire(context $(, &mut self.$fire_with)*);
                })?)*
                true
            }

            fn deliver(&mut self, context: Context, message: &PartitionMessage) {
                let notice = unread_messages::read(context.feature_level(), message);
                if self.queue_if_archived(context, message, notice.as_ref()) {
                    return;
                }
                match notice {
                    Some(notice) if self.reject_if_full(context, message, &notice) => {}
                    $($(Some(Notice::$Message(notice)) => {
                        self.$field.$receive(context, message, notice $(, &mut self.$receive_with)*);
                    })*)*
                    None => self.unread.store(context.now(), message),
                }
            }

            fn finish_job(
                &mut self,
                context: Context,
                job: &OutboxJob,
                result: Option<&[u8]>,
            ) {
                let task = decode_task(&job.body);
                if let Some(pack) = task.as_ref().and_then(|task| self.archive_for_job(job, task)) {
                    let waiting = Waiting::Errand(job.clone(), result.map(ByteBuf::from));
                    return self.ended.queue_input(pack.entity, waiting);
                }
                match task {
                    $($(Some(Task::$Job(task)) => {
                        let result = decode_result(result);
                        self.$field
                            .$finish(context, job, &task, result.as_ref() $(, &mut self.$finish_with)*);
                    })*)*
                    Some(Task::Passes(_)) | None => {}
                }
            }
        }
    };
}

domains!(states);

impl Domains {
    /// The three oldest domains, whose parts in a slot's snapshot are identified by position.
    pub(crate) fn oldest(&self) -> [&dyn Domain; 3] {
        let sales = &self.sales;
        [&self.auctions, &sales.box_office, &sales.waiting_rooms]
    }

    pub(crate) fn oldest_mut(&mut self) -> [&mut dyn Domain; 3] {
        let sales = &mut self.sales;
        [
            &mut self.auctions,
            &mut sales.box_office,
            &mut sales.waiting_rooms,
        ]
    }

    /// Applies a box office command, and keeps orders consistent with it: the box office does not know about orders.
    pub(crate) fn sell(
        &mut self,
        context: Context,
        command: box_office::Command,
    ) -> Result<box_office::Reply, box_office::Rejection> {
        use box_office::Command::{Hold, HoldBestAvailable, HoldSeats, Release};

        let mut released = None;
        match &command {
            HoldSeats { event_id, .. }
            | HoldBestAvailable { event_id, .. }
            | Hold { event_id, .. }
                if self.orders.is_cancelled(*event_id) =>
            {
                return Err(box_office::Rejection::EventCancelled);
            }
            Release {
                event_id, hold_id, ..
            } => released = Some((*event_id, *hold_id)),
            _ => {}
        }
        let reply = self.sales.apply(context, command)?;
        if let Some(hold) = released {
            self.orders.on_hold_released(context, hold);
        }
        Ok(reply)
    }

    /// Delivers the messages and job results that waited for an entity just restored from the archive.
    pub(crate) fn deliver_released(&mut self, context: Context) {
        for waiting in self.ended.take_released() {
            match waiting {
                Waiting::Letter(message) => self.deliver_late(context, Work::Message(message)),
                Waiting::Erasure {
                    desk_id,
                    client,
                    at,
                } => self.desks.erase_texts(context, desk_id, client, at),
                Waiting::Errand(job, result) => {
                    self.deliver_late(context, Work::JobResult(job, result));
                }
            }
        }
    }

    fn own(&self, user: UserId) -> UserOverview {
        let wallet::Answer::Wallets(has) = self.wallets.query(&wallet::Query::Wallets { user });
        UserOverview {
            user,
            wallets: has.wallets,
            payments: has.payments,
            orders: self.orders.user_orders(user).orders,
            requests: self.desks.own(user),
        }
    }

    /// The deployed units.
    #[must_use]
    pub const fn units(&self) -> &UnitsDomain {
        &self.units
    }

    /// The current state of a slot as records, apart from [`UnitsDomain::next_rows`].
    #[must_use]
    pub fn records(&self, slot: Slot) -> Vec<Record> {
        let mut page = RecordPage::without_unit_rows();
        self.add_records(slot, &mut page);
        page.records
    }

    fn add_records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        self.add_built_in_records(slot, page);
        for terms in self.sales.box_office.terms_in(slot) {
            page.add(|| Record::Show(terms));
        }
        // The rows of units must end the slot, because gateways continue them by key.
        self.units.records(slot, page);
    }

    fn record_page(
        &self,
        first: u16,
        page: RecordPage<Record>,
    ) -> (Vec<Record>, Option<(u16, u64)>) {
        page.fill(first, |slot, page| self.add_records(slot, page))
    }

    /// # Errors
    /// The first violated invariant.
    pub(crate) fn check_invariants(&self) -> Result<(), String> {
        let named = self.named().into_iter().map(|(_, domain)| domain);
        let mut all = self.oldest().into_iter().chain(named);
        all.try_for_each(|domain| domain.check_invariants())?;
        let box_office = &self.sales.box_office;
        self.sales.waiting_rooms.check_invariants_with(box_office)?;
        self.orders.check_invariants_with(box_office)?;
        self.ended.check_invariants_with(self.spaces())
    }
}
