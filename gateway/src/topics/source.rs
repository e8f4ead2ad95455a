//! The seam between the hub and the application's topics.

use std::fmt::Debug;
use std::time::Instant;

use futures_util::future::BoxFuture;
use grid::Read;
use grid_core::erased::Batch;
use grid_core::{Cursor, PartitionId};
use processing_unit::NoApps;

use super::codec::EventCodec;
use super::hub::Hub;
use super::resume::SubscriptionStart;
use super::subscribe::{InitialMessages, Subscriber};
use crate::failure::{Failure, Pending};
use crate::protocol::topic::Topic;

pub trait TopicSource: Debug + Send + Sync {
    fn codec(&self) -> &'static dyn EventCodec;

    /// Admits and registers a subscriber of any topic but a unit's, and returns its first messages.
    fn open<'a>(
        &'a self,
        hub: &'a Hub,
        subscriber: &'a Subscriber,
        topic: Topic,
        start: SubscriptionStart,
    ) -> Pending<'a, InitialMessages>;

    /// The log position that a read reflects. During a rolling upgrade, nodes of older releases must be able to answer the query.
    fn position<'a>(
        &'a self,
        hub: &'a Hub,
        partition: PartitionId,
        read: Read,
        deadline: Instant,
    ) -> Pending<'a, Cursor> {
        hub.grid.position(partition, read, deadline)
    }

    /// Work that must end before the batch is dispatched, such as disconnecting subscribers who may no longer see a topic.
    fn before_dispatch<'a>(
        &'a self,
        _: &'a Hub,
        _: PartitionId,
        _: &dyn Batch,
    ) -> Option<BoxFuture<'a, ()>> {
        None
    }
}

impl TopicSource for NoApps {
    fn codec(&self) -> &'static dyn EventCodec {
        &Self
    }

    fn open(
        &self,
        _: &Hub,
        _: &Subscriber,
        _: Topic,
        _: SubscriptionStart,
    ) -> Pending<'_, InitialMessages> {
        Box::pin(async { Err(Failure::not_found("no such topic")) })
    }
}
