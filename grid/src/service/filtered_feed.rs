//! Serves a [filtered feed](crate::feed::filtered): sends another process only the change events of the keys that it follows.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid_core::erased::Batch;
use grid_core::{SpaceKind, codec};
use uuid::Uuid;

use super::clients::FEED_SLICES_IN_FLIGHT_MAX;
use super::wire::{FeedHeader, FilteredHead, KeyUpdate};
use crate::feed::filtered::KEYS_MAX;
use crate::feed::{FeedError, ReplayPriority, Slice, pieces};
use crate::node::components::Components;
use crate::platform::{monotonic_now, since};
use crate::transport::{StreamReceiver, StreamSender};

/// While no followed event occurs, the reader's position is advanced at most this often. After a lost connection the reader
/// resumes from there, so the position must stay within the events that the replicas have in memory.
const PROGRESS_PERIOD: Duration = Duration::from_millis(250);

/// The node's side of one stream.
struct Subscription {
    sender: StreamSender,
    receiver: StreamReceiver,
    /// `None` after an overflow.
    keys: Option<BTreeSet<Uuid>>,
    serial: u64,
    /// The serial in the last message; `None` before the first.
    sent_serial: Option<u64>,
    in_flight: usize,
}

/// Runs until the stream ends.
pub(super) async fn serve(
    components: &Components,
    header: FeedHeader,
    (sender, receiver): (StreamSender, StreamReceiver),
) -> Option<()> {
    let member = components
        .replicas
        .get(header.partition)
        .filter(|member| member.is_fresh())?;
    let mut reader = member.feed(header.from, ReplayPriority::Normal);
    reader.stop_when_stale();
    let mut subscription = Subscription {
        sender,
        receiver,
        keys: Some(BTreeSet::new()),
        serial: 0,
        sent_serial: None,
        in_flight: 0,
    };
    // A resuming reader must not miss events between its cursor and its first update.
    subscription.receive().await?;
    let mut sent_at = monotonic_now();
    loop {
        // Further updates may arrive while a message waits for the window.
        while subscription.sent_serial != Some(subscription.serial) {
            let message =
                subscription.message(components.kind, &[], reader.cursor().index, true)??;
            subscription.send(message).await?;
        }
        let slice = tokio::select! {
            biased;
            slice = reader.next() => slice,
            received = subscription.receive() => {
                received?;
                continue;
            }
        };
        let (batches, upto_index) = match slice {
            Ok(Slice::Local {
                batches,
                upto_index,
            }) => (batches, upto_index),
            Ok(Slice::Remote(_)) => return None,
            Err(error) => {
                return subscription
                    .send(codec::encode(&Err::<(), _>(error)).ok()?)
                    .await;
            }
        };
        reader.advance_past(upto_index);
        let is_due = since(sent_at) >= PROGRESS_PERIOD;
        if let Some(message) =
            subscription.message(components.kind, &batches, upto_index, is_due)?
        {
            subscription.send(message).await?;
            sent_at = monotonic_now();
        }
    }
}

impl Subscription {
    /// Handles one acknowledgement or update. `None` if the stream has ended. Cancel safe.
    async fn receive(&mut self) -> Option<()> {
        let frame: Bytes = self.receiver.recv().await?.ok()?;
        if frame.is_empty() {
            self.in_flight = self.in_flight.saturating_sub(1);
            return Some(());
        }
        let update: KeyUpdate = codec::decode(&frame).ok()?;
        self.serial = update.serial;
        if let Some(keys) = &mut self.keys {
            for key in &update.removed {
                keys.remove(key);
            }
            keys.extend(update.added);
        }
        self.keys
            .take_if(|keys| update.is_overflow || keys.len() > KEYS_MAX);
        Some(())
    }

    /// Encodes the followed events. The inner `None` means that there are none and no message is due.
    fn message(
        &mut self,
        kind: &dyn SpaceKind,
        batches: &[Arc<dyn Batch>],
        upto_index: u64,
        is_due: bool,
    ) -> Option<Option<Vec<u8>>> {
        let follows = |key| self.keys.as_ref().is_none_or(|keys| keys.contains(&key));
        let (mut numbers, mut encoded) = (Vec::new(), Vec::new());
        for batch in batches {
            let matching = kind
                .encode_filtered(&**batch, &follows, &mut encoded)
                .ok()?;
            if !matching.is_empty() {
                numbers.push(matching);
            }
        }
        if numbers.is_empty() && !is_due {
            return Some(None);
        }
        let (serial, count) = (self.serial, numbers.len() as u64);
        let head = Ok::<_, FeedError>(FilteredHead {
            serial,
            upto_index,
            numbers,
        });
        let mut message = codec::encode(&(head, count)).ok()?;
        message.append(&mut encoded);
        self.sent_serial = Some(serial);
        Some(Some(message))
    }

    async fn send(&mut self, message: Vec<u8>) -> Option<()> {
        for frame in pieces::split(message) {
            while self.in_flight >= FEED_SLICES_IN_FLIGHT_MAX {
                self.receive().await?;
            }
            self.sender.send(frame).await.ok()?;
            self.in_flight += 1;
        }
        Some(())
    }
}
