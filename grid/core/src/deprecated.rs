//! Released names that have been replaced. Each is an alias of its replacement, or forwards to it.
//! Variants cannot be imported through a type alias, so enums are re-exported, although a re-export cannot warn.
//!
//! Four more have to stay in the module or trait that released them: `entry::RULES_FIRST`, `erased::Done`,
//! `idempotency::Seen` and `SpaceKind::rules`.

use uuid::Uuid;

use crate::partition::PartitionState;
use crate::relay::Post;
use crate::relay::messages::MessageQueues;
use crate::relay::outbox::Outbox;
use crate::space::{ApplyContext, Space};

/// Former name of [`crate::PartitionMessage`].
#[deprecated(note = "renamed to `PartitionMessage`")]
pub type Letter = crate::PartitionMessage;

/// Former name of [`crate::relay`].
#[deprecated(note = "renamed to `relay`")]
pub mod courier {
    /// Former name of [`crate::relay::Delivery`].
    pub use crate::relay::Delivery;

    /// Former name of [`crate::relay::Post`].
    #[deprecated(note = "renamed to `relay::Post`")]
    pub type Post = crate::relay::Post;

    /// Former name of [`crate::relay::messages`].
    #[deprecated(note = "renamed to `relay::messages`")]
    pub mod letters {
        /// Former name of [`crate::relay::messages::REQUESTS_OPEN_MAX`].
        #[deprecated(note = "renamed to `relay::messages::REQUESTS_OPEN_MAX`")]
        pub const REQUESTS_OPEN_MAX: usize = crate::relay::messages::REQUESTS_OPEN_MAX;

        /// Former name of [`crate::relay::messages::BATCH_MESSAGES_MAX`].
        #[deprecated(note = "renamed to `relay::messages::BATCH_MESSAGES_MAX`")]
        pub const PARCEL_LETTERS_MAX: usize = crate::relay::messages::BATCH_MESSAGES_MAX;

        /// Former name of [`crate::relay::messages::BATCH_BYTES_MAX`].
        #[deprecated(note = "renamed to `relay::messages::BATCH_BYTES_MAX`")]
        pub const PARCEL_BYTES_MAX: usize = crate::relay::messages::BATCH_BYTES_MAX;

        /// Former name of [`crate::relay::messages::PartitionMessage`].
        #[deprecated(note = "renamed to `relay::messages::PartitionMessage`")]
        pub type Letter = crate::relay::messages::PartitionMessage;

        /// Former name of [`crate::relay::messages::SentMessage`].
        #[deprecated(note = "renamed to `relay::messages::SentMessage`")]
        pub type SentLetter = crate::relay::messages::SentMessage;

        /// Former name of [`crate::relay::messages::Mark`].
        #[deprecated(note = "renamed to `relay::messages::Mark`")]
        pub type Mark = crate::relay::messages::Mark;

        /// Former name of [`crate::relay::messages::MessageBatch`].
        #[deprecated(note = "renamed to `relay::messages::MessageBatch`")]
        pub type Parcel = crate::relay::messages::MessageBatch;

        /// Former name of [`crate::relay::messages::Receipt`].
        #[deprecated(note = "renamed to `relay::messages::Receipt`")]
        pub type Receipt = crate::relay::messages::Receipt;

        /// Former name of [`crate::relay::messages::OutboundProgress`].
        #[deprecated(note = "renamed to `relay::messages::OutboundProgress`")]
        pub type Acknowledged = crate::relay::messages::OutboundProgress;

        /// Former name of [`crate::relay::messages::InboundProgress`].
        #[deprecated(note = "renamed to `relay::messages::InboundProgress`")]
        pub type Taken = crate::relay::messages::InboundProgress;

        /// Former name of [`crate::relay::messages::MessageQueues`].
        #[deprecated(note = "renamed to `relay::messages::MessageQueues`")]
        pub type Letters = crate::relay::messages::MessageQueues;
    }

    /// Former name of [`crate::relay::outbox`].
    #[deprecated(note = "renamed to `relay::outbox`")]
    pub mod errands {
        /// Former name of [`crate::relay::outbox::JOBS_OPEN_MAX`].
        #[deprecated(note = "renamed to `relay::outbox::JOBS_OPEN_MAX`")]
        pub const ERRANDS_OPEN_MAX: usize = crate::relay::outbox::JOBS_OPEN_MAX;

        /// Former name of [`crate::relay::outbox::OutboxJob`].
        #[deprecated(note = "renamed to `relay::outbox::OutboxJob`")]
        pub type Errand = crate::relay::outbox::OutboxJob;

        /// Former name of [`crate::relay::outbox::JobUpdate`].
        pub use crate::relay::outbox::JobUpdate as ErrandNews;

        /// Former name of [`crate::relay::outbox::Outbox`].
        #[deprecated(note = "renamed to `relay::outbox::Outbox`")]
        pub type Errands = crate::relay::outbox::Outbox;
    }
}

impl<C> ApplyContext<'_, C> {
    /// Former name of [`Self::feature_level`].
    #[deprecated(note = "renamed to `feature_level`")]
    #[must_use]
    pub fn rules(&self) -> u16 {
        self.feature_level()
    }

    /// Former name of [`Self::may_open_job`].
    #[deprecated(note = "renamed to `may_open_job`")]
    #[must_use]
    pub fn may_open_errand(&self) -> bool {
        self.may_open_job()
    }

    /// Former name of [`Self::may_open_minor_job`].
    #[deprecated(note = "renamed to `may_open_minor_job`")]
    #[must_use]
    pub fn may_open_minor_errand(&self) -> bool {
        self.may_open_minor_job()
    }

    /// Former name of [`Self::open_job`].
    #[deprecated(note = "renamed to `open_job`")]
    pub fn open_errand(&mut self, entity: Uuid, body: Vec<u8>) -> Uuid {
        self.open_job(entity, body)
    }
}

impl<S: Space> PartitionState<S> {
    /// Former name of [`Self::feature_level`].
    #[deprecated(note = "renamed to `feature_level`")]
    #[must_use]
    pub fn rules(&self) -> u16 {
        self.feature_level()
    }
}

impl Post {
    /// Former name of [`Self::messages`].
    #[deprecated(note = "renamed to `messages`")]
    #[must_use]
    pub fn letters(&self) -> &MessageQueues {
        self.messages()
    }

    /// Former name of [`Self::outbox`].
    #[deprecated(note = "renamed to `outbox`")]
    #[must_use]
    pub fn errands(&self) -> &Outbox {
        self.outbox()
    }
}
