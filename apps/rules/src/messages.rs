//! The inputs and outputs of a partition, across all domains. Every stored or transmitted enum is assembled here from the domains'
//! own message types.
//!
//! Messages of the domains in the [table](crate::table) are stored by the names of their variants and fields (see
//! [`Named`](crate::Named)), so new variants and fields can be added.

use grid_core::{ApplyContext, PartitionMessage, Timestamp};
use processing_unit::budget::messages as budget;
pub(crate) use processing_unit::jobs::{JobClass, encode_body};
use processing_unit::{acts, webhook};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};
use uuid::Uuid;

use crate::accounts::erasure::messages as erasure;
use crate::accounts::follow::messages as follow;
use crate::accounts::gift::messages as gift;
use crate::accounts::handle::messages as handle;
use crate::accounts::mailbox::messages as mailbox;
use crate::accounts::person::messages as person;
use crate::accounts::similar::messages as similar;
use crate::archive::ended::messages as ended;
use crate::auctions::auction::messages as auction;
use crate::auctions::reputation::messages as reputation;
use crate::auctions::saleroom::messages as saleroom;
use crate::common::named::{Named, from_bytes};
use crate::common::requests::ClientMessage;
use crate::desk::messages as desk;
use crate::domain::message::{self, JobKind};
use crate::domain::unread_messages::UnreadMessages;
use crate::feature_level::LEVEL_REPAIRS;
use crate::host::messages as host;
use crate::ids::{Actor, EventId, UserId};
use crate::payments::payment;
use crate::payments::rates::messages as rates;
use crate::payments::reconciliation::messages as reconciliation;
use crate::payments::wallet::messages as wallet;
use crate::suspension::messages as suspension;
use crate::table::domains;
use crate::ticketing::box_office::messages as box_office;
use crate::ticketing::order::desk_refunds;
use crate::ticketing::order::messages as order;
use crate::ticketing::origin::messages as origin;
use crate::ticketing::passes::messages as passes;
use crate::ticketing::show::messages as show;
use crate::ticketing::waiting_room::messages as waiting_room;
use crate::units::messages as units;

/// The context of the log entry that is being applied: its time and entropy, and the sink for change events.
pub(crate) type Context<'a, 'b> = &'a mut ApplyContext<'b, Change>;

macro_rules! messages {
    ($($field:ident: $Space:ty = $Name:ident {
        command $Command:ty => $apply:ident($($apply_with:ident),*) -> $Done:ty $(| $Rejection:ty)?,
        $(query $Query:ty => $query:ident($($query_with:ident),*) -> $Answer:ty,)?
        $(change $Change:ty,)?
        $(message $Message:ident($Notice:ty) => $receive:ident($($receive_with:ident),*),)*
        $(job $Job:ident($Task:ty) => $finish:ident($($finish_with:ident),*),)*
        $(record $Kind:ident($Record:ty),)*
        $(due $due:ident => $fire:ident($($fire_with:ident),*),)?
    })*) => {
        processing_unit::domain_enums! {
            /// A command of any domain in the table.
            Command: message::Command { $($Name($Command),)* }

            /// The reason why a domain rejected a command.
            #[derive(thiserror::Error)]
            Rejection: message::Rejection { $($(#[error(transparent)] $Name($Rejection),)?)* }

            /// A change event of any domain in the table.
            DomainChange: message::ChangeEvent { $($($Name($Change),)?)* }

            /// The body of a cross-partition message.
            Notice: message::Notice { $($($Message($Notice),)*)* }

            /// The current state of an object: one row in SQL, which a newer record with the same key replaces.
            Record: message::Record { $($($Kind($Record),)*)* }
        }

        /// The result of a successful command.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "one variant per domain")]
        pub enum Done {
            $($Name($Done),)*
        }

        /// A query of any domain in the table, or across domains.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "one variant per domain")]
        pub enum DomainQuery {
            $($($Name($Query),)?)*
            /// The exchange rates.
            Rates,
            /// A user's wallets, payments, orders and support requests.
            Own {
                user: UserId,
            },
            /// The current records of all domains, starting at the slot `first`.
            Records {
                first: u16,
            },
            /// Like `Records`, in pages that are also bounded in bytes. Since feature level 16.
            RecordPage {
                first: u16,
                /// How many records of the first slot to leave out.
                skip: u64,
            },
            /// The cross-partition messages that cannot be decoded yet.
            Unread,
            /// The notifications that wait for the outbox. Since feature level 26.
            Backlog,
            /// The reasons in this partition why these users cannot be erased. Since feature level 37.
            Obligations {
                users: Vec<UserId>,
                now: Timestamp,
            },
        }

        /// The response to a [`DomainQuery`].
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "one variant per domain")]
        pub enum Answer {
            $($($Name($Answer),)?)*
            Rates(Option<rates::Rates>),
            Own(UserOverview),
            Records {
                records: Vec<Record>,
                /// The first slot of the next page, if there is one.
                next: Option<u16>,
            },
            RecordPage {
                records: Vec<Record>,
                /// The `first` and `skip` of the next page, if there is one.
                next: Option<(u16, u64)>,
            },
            Unread(Vec<UnreadMessages>),
            Backlog(person::BacklogStatus),
            Obligations(Vec<erasure::Obligation>),
        }

        /// The body of an outbox job. The variant selects the domain that gets the result.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "one variant per handler of the result")]
        pub enum Task {
            $($($Job($Task),)*)*
            /// Updates the wallet passes of an event that has changed. No domain waits for the result.
            Passes(EventId),
        }

        impl Serialize for RecordData<'_> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match self.0 {
                    $($(Record::$Kind(record) => {
                        message::Record::data(record).serialize(serializer)
                    })*)*
                }
            }
        }

        /// The error codes that are specific to domains.
        pub const REJECTION_CODES: [&str; {
            box_office::Rejection::CODES.len() $($(+ <$Rejection>::CODES.len())?)*
        }] = together(&[$($(<$Rejection>::CODES,)?)* box_office::Rejection::CODES]);

        $($(impl From<$Query> for DomainQuery {
            fn from(request: $Query) -> Self {
                Self::$Name(request)
            }
        })?)*

        impl DomainQuery {
            /// The entity whose slot answers the query when `by` sends it.
            #[must_use]
            pub fn entity(&self, by: UserId) -> Uuid {
                match self {
                    $($(Self::$Name(request) => <$Query as message::Query>::entity(request, by),)?)*
                    Self::Rates => rates::RATES_ID,
                    Self::Own { user } => user.0,
                    Self::Records { .. } | Self::RecordPage { .. } | Self::Unread | Self::Backlog | Self::Obligations { .. } => by.0,
                }
            }

            /// Records the caller in the query, if the answer depends on the caller.
            #[must_use]
            pub fn with_caller(mut self, by: Actor) -> Self {
                match &mut self {
                    $($(Self::$Name(request) => <$Query as message::Query>::set_caller(request, by),)?)*
                    Self::Rates | Self::Own { .. } | Self::Records { .. } | Self::RecordPage { .. } => {}
                    Self::Unread | Self::Backlog | Self::Obligations { .. } => {}
                }
                self
            }
        }

        impl DomainChange {
            /// The records that this change replaces, in their new state.
            #[must_use]
            pub fn records(&self) -> Vec<Record> {
                let mut records = Vec::new();
                $($(
                    if let Self::$Name(change) = self {
                        let after = <$Record as message::Record>::after(change);
                        records.extend(after.map(Record::$Kind));
                    }
                )*)*
                records
            }
        }

        /// The kind of the outbox job with this body.
        #[must_use]
        pub fn job_kind(body: &[u8]) -> JobKind {
            match decode_task(body) {
                $($(Some(Task::$Job(task)) => message::Task::kind(&task),)*)*
                Some(Task::Passes(_)) => crate::job_kinds::PHONE,
                None => JobKind::UNKNOWN,
            }
        }
    };
}

domains!(messages);

impl From<std::convert::Infallible> for Rejection {
    fn from(never: std::convert::Infallible) -> Self {
        match never {}
    }
}

/// Concatenates lists at compile time.
const fn together<const LENGTH: usize>(lists: &[&[&'static str]]) -> [&'static str; LENGTH] {
    let mut all = [""; LENGTH];
    let (mut list, mut place, mut next) = (0, 0, 0);
    while list < lists.len() {
        if place == lists[list].len() {
            (list, place) = (list + 1, 0);
        } else {
            all[next] = lists[list][place];
            (place, next) = (place + 1, next + 1);
        }
    }
    all
}

/// A change event of any domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "one variant per domain")]
pub enum Change {
    Auction(auction::Change),
    BoxOffice(box_office::Change),
    WaitingRoom(waiting_room::Change),
    /// Boxed, because every replica keeps its recent changes, and a bid's change is a third of the size of an order's.
    Domain(Named<Box<DomainChange>>),
}

macro_rules! oldest {
    ($($domain:ident => $Name:ident),*) => {
        $(impl From<$domain::Change> for Change {
            fn from(change: $domain::Change) -> Self {
                Self::$Name(change)
            }
        })*
    };
}

oldest!(auction => Auction, box_office => BoxOffice, waiting_room => WaitingRoom);

impl<F> From<F> for Change
where
    DomainChange: From<F>,
{
    fn from(change: F) -> Self {
        Self::Domain(Named(Box::new(change.into())))
    }
}

// Each client request is a struct of its own, which converts through its domain's enum.
impl<T: ClientMessage> From<T> for Command
where
    Self: From<T::Wrapper>,
{
    fn from(sent: T) -> Self {
        Self::from(sent.wrapped())
    }
}

impl<T: ClientMessage> From<T> for DomainQuery
where
    Self: From<T::Wrapper>,
{
    fn from(sent: T) -> Self {
        Self::from(sent.wrapped())
    }
}

/// A record's content, without its key.
#[derive(Clone, Copy, Debug)]
pub struct RecordData<'a>(&'a Record);

impl Record {
    /// The content to serialise into the record's row.
    #[must_use]
    pub const fn data(&self) -> RecordData<'_> {
        RecordData(self)
    }
}

/// A command with its caller.
pub type Issued = processing_unit::messages::Issued<Command>;

/// The current state of a user's wallets, payments, orders and support requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Own")]
pub struct UserOverview {
    /// The user's ID, which other users send money and tickets to.
    pub user: UserId,
    /// One wallet per currency.
    pub wallets: Vec<wallet::WalletView>,
    /// Pending top-ups and withdrawals.
    pub payments: Vec<wallet::Payment>,
    /// The user's orders, newest first.
    pub orders: Vec<order::Order>,
    /// The user's support requests, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<desk::OwnRequest>,
}

/// Decodes the body of an outbox job; `None` if this build does not know the task.
#[must_use]
pub fn decode_task(body: &[u8]) -> Option<Task> {
    from_bytes(body).ok()
}

/// Whether to send a message with a notification. Since feature level 26 it may exceed the limit of the queue, so a command that can
/// notify again and again must check for room first.
pub(crate) fn may_notify(context: Context) -> bool {
    context.may_request() || context.feature_level() >= LEVEL_REPAIRS
}

pub(crate) fn enqueue_job(context: Context, entity: Uuid, task: &Task) {
    context.open_job(entity, encode_body(task));
}

/// Sends a message from one entity to another.
pub(crate) fn write(context: Context, (from, to): (Uuid, Uuid), notice: impl Into<Notice>) {
    context.request(from, to, encode_body(&notice.into()));
}

/// Answers a message, at most once.
pub(crate) fn answer(context: Context, message: &PartitionMessage, notice: impl Into<Notice>) {
    context.answer(message, encode_body(&notice.into()));
}
