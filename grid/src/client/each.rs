//! Sends one query to all partitions with one request per leading node.

use std::any::Any;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use grid_core::erased::AnyValue;
use grid_core::{PartitionId, Space, codec};

use super::{Router, SpaceClient};
use crate::node_id::NodeId;
use crate::platform::remaining;
use crate::service::wire::SERVICE_QUERY_EACH;

/// A node that takes longer is left to the caller's queries of single partitions, which retry.
const ANSWER_WAIT: Duration = Duration::from_millis(500);

/// One node's answers for its partitions.
enum Answers {
    Local(Vec<Option<AnyValue>>),
    Remote(Bytes),
}

impl<S: Space, H: AsRef<Router>> SpaceClient<S, H> {
    /// Runs a linearizable query on every partition, and returns the answers by partition number. This is one attempt: the
    /// answer is `None` where the leader is unknown, has changed, is slow, or is local and runs another space than `S`.
    /// Use [`Self::query`] for those partitions.
    pub async fn query_each(&self, query: &S::Query, deadline: Instant) -> Vec<Option<S::Answer>> {
        let router = self.as_ref();
        let mut by_partition: Vec<Option<S::Answer>> =
            router.layout().iter().map(|_| None).collect();
        let Ok(encoded) = S::wire_codec().encode_query(query) else {
            return by_partition;
        };
        for (partitions, answers) in router.query_leaders(query, &encoded, deadline).await {
            let indexes = partitions.into_iter().map(|partition| partition.0 as usize);
            match answers {
                Answers::Local(answers) => {
                    for (index, answer) in indexes.zip(answers) {
                        by_partition[index] =
                            answer.and_then(|answer| Some(*answer.downcast().ok()?));
                    }
                }
                Answers::Remote(message) => {
                    let mut rest = &message[..];
                    for index in indexes {
                        (by_partition[index], rest) = match rest.split_first() {
                            Some((0, rest)) => (None, rest),
                            Some((_, rest)) => match S::wire_codec().decode_answer(rest) {
                                Ok((answer, rest)) => (Some(answer), rest),
                                Err(_) => break,
                            },
                            None => break,
                        };
                    }
                }
            }
        }
        by_partition
    }
}

impl Router {
    #[async_recursion]
    async fn query_leaders(
        &self,
        query: &(dyn Any + Send + Sync),
        encoded: &[u8],
        deadline: Instant,
    ) -> Vec<(Vec<PartitionId>, Answers)> {
        let grid_view = &self.grid_view;
        let mut by_leader: BTreeMap<NodeId, Vec<PartitionId>> = BTreeMap::new();
        if grid_view.has_elastic_services() {
            for (partition, leadership) in grid_view
                .leaderships
                .range(..PartitionId(grid_view.layout.partitions()))
            {
                if let Some(leader) = leadership.borrow().leader {
                    by_leader.entry(leader).or_default().push(*partition);
                }
            }
        }
        let requests = by_leader.into_iter().map(async |(node, partitions)| {
            let answers = match self.node().filter(|components| components.node == node) {
                Some(components) => {
                    Answers::Local(components.replicas.answer_each(&partitions, query).await)
                }
                None => {
                    let mut payload = codec::encode(&partitions).ok()?;
                    payload.extend_from_slice(encoded);
                    let wait = remaining(deadline).min(ANSWER_WAIT);
                    Answers::Remote(
                        grid_view
                            .request(node, SERVICE_QUERY_EACH, payload, wait)
                            .await
                            .ok()?,
                    )
                }
            };
            Some((partitions, answers))
        });
        let answered = futures_util::future::join_all(requests).await;
        answered.into_iter().flatten().collect()
    }
}
