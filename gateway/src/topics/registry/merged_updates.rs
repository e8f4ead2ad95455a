//! Publishes merged updates and current states, to all subscribers of one pace at once.
//!
//! Invariant: at every pace, a message's cursor covers everything before it. A pending merged update is therefore sent before
//! any event that is sent immediately.

use std::iter;
use std::task::Poll;

use super::{Dispatch, PendingUpdates, Registry};
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;
use crate::topics::ring::RingEvent;
use crate::topics::stream::Stream;
use crate::topics::subscribers::Audience;
use crate::topics::subscription::{Delivery, IfSlow};

impl Registry {
    /// The paces that have pending updates.
    pub fn pending(&self) -> impl Iterator<Item = Pace> {
        Pace::all().filter(|pace| !self.pending[pace.index()].is_empty())
    }

    /// Publishes the pending updates of a pace: one message per changed topic, with its current state.
    pub fn publish(&mut self, pace: Pace) {
        for topic in std::mem::take(&mut self.pending[pace.index()]) {
            match self.streams.get_mut(&topic) {
                Some(stream) => {
                    let audience = stream.subscribers.at(pace);
                    self.dispatches
                        .extend(stream.publish_merged(topic, audience));
                }
                None => self.publish_state(topic, pace),
            }
        }
    }

    fn publish_state(&mut self, topic: Topic, pace: Pace) {
        let cursor = self.cursor();
        let Some(state) = self.states.get_mut(&topic) else {
            return;
        };
        if !state.subscribers().has(pace) {
            return;
        }
        let Poll::Ready(update) = state.update(topic, pace, (cursor, &self.epoch)) else {
            self.pending[pace.index()].insert(topic);
            return;
        };
        self.dispatches.extend(update.map(|message| Dispatch {
            delivery: Delivery::new((topic, cursor), &message, IfSlow::CatchUp),
            audience: state.subscribers().at(pace),
        }));
    }
}

impl Stream {
    /// Flushes the pending merged update to the subscribers that are about to get `next` immediately.
    pub(super) fn flush_merged_before(
        &mut self,
        topic: Topic,
        next: &RingEvent,
        pending: &mut PendingUpdates,
    ) -> Vec<Dispatch> {
        let mut dispatches = Vec::new();
        for pace in Pace::merged() {
            let pending = &mut pending[pace.index()];
            let audience = match (&next.update, &next.private) {
                (None, _) if pending.remove(&topic) => self.subscribers.at(pace),
                (Some(_), Some((owner, _))) if pending.contains(&topic) => {
                    self.subscribers.of(*owner, iter::once(pace))
                }
                _ => continue,
            };
            dispatches.extend(self.publish_merged(topic, audience));
        }
        dispatches
    }

    /// The latest merged update; `None` if the last event was unmergeable or the audience is empty.
    fn publish_merged(&self, topic: Topic, audience: Audience) -> Option<Dispatch> {
        let &(ref update, cursor) = self.merged.as_ref().filter(|_| !audience.is_empty())?;
        let message = update.message(topic, cursor);
        Some(Dispatch {
            delivery: Delivery::new((topic, cursor), &message, IfSlow::KeepLatest),
            audience,
        })
    }
}
