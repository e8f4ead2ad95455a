//! Invariant `feed_is_the_log`: a feed delivers each change event of the log once, in order and byte for byte, on any node and
//! across restarts.

use std::collections::BTreeMap;
use std::ops::Bound;

use grid_core::PartitionId;

use super::check::{Invariant, RunEvent};
use crate::history::History;

#[derive(Default)]
pub(super) struct ChangeFeed {
    /// For each node and partition: the current feed's number, and the index up to which it has delivered.
    covered: BTreeMap<(u64, PartitionId), (u64, u64)>,
}

impl Invariant for ChangeFeed {
    fn name(&self) -> &'static str {
        "feed_is_the_log"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::FeedDelivered { node, delivered } => {
                let partition = delivered.partition;
                let context = format!("node {node} partition {partition}");
                let covered = self.covered.get(&(*node, partition));
                // A replica that was removed and added again has a new feed.
                let covered = covered.filter(|(feed, _)| *feed == delivered.feed);
                // A feed whose cursor was older than the retained log restarted at a later index.
                let after = covered
                    .map_or(0, |(_, upto)| *upto)
                    .max(delivered.began_after);
                let upto = delivered.slice.upto_index;
                if upto < after {
                    return Err(format!(
                        "{context}: the feed goes back from {after} to {upto}"
                    ));
                }
                let log = history.get(partition);
                let log = log.ok_or_else(|| format!("{context}: a feed without a log"))?;
                let range = (Bound::Excluded(after), Bound::Included(upto));
                let expected = (upto > after)
                    .then(|| log.entries.range(range))
                    .into_iter()
                    .flatten()
                    .filter_map(|(_, entry)| entry.batch.as_ref());
                if !expected.eq(&delivered.slice.batches) {
                    return Err(format!(
                        "{context}: the feed differs from the log in {}..={upto}",
                        after + 1
                    ));
                }
                self.covered
                    .insert((*node, partition), (delivered.feed, upto));
            }
            RunEvent::Crashed { node } => {
                self.covered.retain(|(feed_node, _), _| feed_node != node)
            }
            _ => {}
        }
        Ok(())
    }
}
