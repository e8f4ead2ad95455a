//! Dispatches peers' requests and streams to their handlers. The message types are in [`wire`].

mod clients;
mod filtered_feed;
mod forwarding;
pub(crate) mod wire;

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use grid_core::{PartitionId, codec};

use crate::client::{admin, leader_commands, restore_time, snapshot_stream};
use crate::clock;
use crate::cluster;
use crate::error::OperationError;
use crate::feed::{Reach, ReplayPriority};
use crate::node::components::Components;
use crate::proposer::piggyback::Urgency;
use crate::raft::{
    SERVICE_APPEND_STREAM, SERVICE_RAFT, SERVICE_SNAPSHOT, SnapshotHeader, decode_envelope,
};
use crate::recovery::rebuild::{self, FetchRequest};
use crate::replica::divergence::{self, DivergenceNotice, HashesRequest};
use crate::transport::{Handler, Replier, StreamReceiver, StreamSender};

use clients::{
    applied_indexes, execute, execute_gathered, execute_traced, feed, query, query_each,
    receive_batch,
};
use wire::{
    SERVICE_APPLIED_INDEXES, SERVICE_BACKUP, SERVICE_DIGEST, SERVICE_DIVERGED, SERVICE_EXECUTE,
    SERVICE_EXECUTE_GATHERED, SERVICE_EXECUTE_TRACED, SERVICE_FEED, SERVICE_FETCH,
    SERVICE_FILTERED_FEED, SERVICE_FORWARD, SERVICE_FORWARD_FOR_NODE, SERVICE_HASHES,
    SERVICE_LEADER_COMMAND, SERVICE_MESSAGE_BATCH, SERVICE_PROVIDED, SERVICE_QUERY,
    SERVICE_QUERY_EACH, SERVICE_READ_INDEX, SERVICE_REBUILD, SERVICE_REPLAY, SERVICE_ROUTES,
    SERVICE_STATUS, SERVICE_TAKE_SNAPSHOT, reply_with, spawn_decoded,
};

/// Serves the peers. Requests get no reply until the node's components exist and have been set.
#[derive(Default)]
pub(crate) struct Services {
    components: OnceLock<Arc<Components>>,
}

impl Services {
    /// Starts serving requests.
    pub(crate) fn open(&self, components: Arc<Components>) {
        // The node calls this once. A second call would be a bug, and is ignored.
        let _ = self.components.set(components);
    }
}

fn serve_raft(components: &Components, from: u64, payload: &[u8], reply: Replier) {
    let Some((group, request)) = decode_envelope(payload) else {
        return;
    };
    if !components.resources.disk_approvals.is_approved_by(from) {
        return;
    }
    // A node that is about to stop ignores leadership transfers. The sender stays leader or tries another node.
    if request.is_leadership_transfer() && components.local_state.is_draining() {
        return;
    }
    if let Some(member) = components.replicas.group(PartitionId(group)) {
        let group = member.group.clone();
        tokio::spawn(async move { group.serve(request, reply).await });
    }
}

impl Handler for Services {
    fn on_request(&self, from: u64, service: u8, payload: Bytes, reply: Replier) {
        // Dropping the replier notifies the peer that there will be no reply.
        let Some(components) = self.components.get() else {
            return;
        };
        match service {
            SERVICE_EXECUTE => execute(components, &payload, Urgency::Immediate, None, reply),
            SERVICE_EXECUTE_TRACED => execute_traced(components, &payload, reply),
            SERVICE_EXECUTE_GATHERED => execute_gathered(components, &payload, reply),
            SERVICE_APPLIED_INDEXES => applied_indexes(components, &payload, reply),
            SERVICE_QUERY_EACH => {
                let components = Arc::clone(components);
                tokio::spawn(async move { query_each(&components, &payload, reply).await });
            }
            SERVICE_MESSAGE_BATCH => {
                let components = Arc::clone(components);
                tokio::spawn(async move { receive_batch(&components, &payload, reply).await });
            }
            SERVICE_RAFT => serve_raft(components, from, &payload, reply),
            SERVICE_ROUTES if payload == wire::HOLD_PROBE && components.jobs.is_held() => {
                reply.send(payload)
            }
            SERVICE_ROUTES if payload == wire::RESTORE_PROBE => {
                reply.send(restore_time::answer(components))
            }
            SERVICE_ROUTES => reply_with(reply, &forwarding::report(components)),
            SERVICE_FORWARD | SERVICE_FORWARD_FOR_NODE => {
                forwarding::forward(components, service, &payload, reply)
            }
            SERVICE_QUERY => {
                let components = Arc::clone(components);
                tokio::spawn(async move { query(&components, &payload, reply).await });
            }
            SERVICE_READ_INDEX => {
                spawn_decoded(components, &payload, async |components, partition| {
                    if let Some(member) = components.replicas.get(partition) {
                        reply_with(reply, &member.staleness.read_index().await);
                    }
                })
            }
            SERVICE_STATUS => match serde_json::to_vec(&components.status()) {
                Ok(bytes) => reply.send(bytes.into()),
                Err(error) => tracing::error!(%error, "a status could not be encoded"),
            },
            SERVICE_HASHES => {
                if let Ok(request) = codec::decode::<HashesRequest>(&payload) {
                    reply_with(reply, &divergence::answer(components, &request));
                }
            }
            SERVICE_DIVERGED => spawn_decoded(
                components,
                &payload,
                async |components, notice: DivergenceNotice| {
                    if let Some(member) = components.replicas.get(notice.partition) {
                        divergence::handle_notice(&member, notice).await;
                    }
                    reply_with(reply, &());
                },
            ),
            SERVICE_REBUILD => {
                spawn_decoded(components, &payload, async |components, partition| {
                    reply_with(reply, &rebuild::rebuild(&components, partition).await);
                })
            }
            SERVICE_TAKE_SNAPSHOT => {
                spawn_decoded(components, &payload, async |components, partition| {
                    let taken = match components.replicas.get(partition) {
                        Some(member) => rebuild::take_snapshot(&member).await,
                        None => Err(OperationError::NotHeld),
                    };
                    reply_with(reply, &taken);
                })
            }
            SERVICE_DIGEST => spawn_decoded(components, &payload, async |components, partition| {
                if let Some(member) = components.replicas.get(partition)
                    && let Some(digest) = admin::digest_of(&member).await
                {
                    reply_with(reply, &digest);
                }
            }),
            SERVICE_PROVIDED => {
                if let Some(data) = components.observers.read(&payload) {
                    reply.send(data);
                }
            }
            SERVICE_LEADER_COMMAND => {
                spawn_decoded(components, &payload, async |components, order| {
                    let result = leader_commands::execute_on_leader(&components, order).await;
                    reply_with(reply, &result);
                })
            }
            service if clock::is_clock_service(service) => clock::serve(components, service, reply),
            _ => cluster::serve(components, from, service, &payload, reply),
        }
    }

    fn may_gateway_request(&self, service: u8) -> bool {
        cluster::may_request(service)
    }

    fn may_gateway_follow(&self, service: u8) -> bool {
        cluster::may_follow(service)
    }

    fn on_stream(
        &self,
        from: u64,
        service: u8,
        header: Bytes,
        sender: StreamSender,
        receiver: StreamReceiver,
    ) {
        let Some(components) = self.components.get() else {
            return;
        };
        let is_raft = matches!(service, SERVICE_APPEND_STREAM | SERVICE_SNAPSHOT);
        if is_raft && !components.resources.disk_approvals.is_approved_by(from) {
            return;
        }
        match service {
            SERVICE_APPEND_STREAM => {
                let Ok(group) = codec::decode::<u32>(&header) else {
                    return;
                };
                if let Some(member) = components.replicas.group(PartitionId(group)) {
                    let group = member.group.clone();
                    tokio::spawn(async move { group.serve_appends(sender, receiver).await });
                }
            }
            SERVICE_SNAPSHOT => {
                let Ok(header) = codec::decode::<SnapshotHeader>(&header) else {
                    return;
                };
                if let Some(member) = components.replicas.group(PartitionId(header.group)) {
                    let jobs = components.jobs.clone();
                    tokio::spawn(async move {
                        member
                            .group
                            .serve_snapshot((&member.replica, &jobs), header, sender, receiver)
                            .await
                    });
                }
            }
            SERVICE_FETCH => spawn_decoded(
                components,
                &header,
                async |components, request: FetchRequest| {
                    if let Some(member) = components.replicas.get(request.partition) {
                        rebuild::serve_fetch(&member, request, sender, receiver).await;
                    }
                },
            ),
            SERVICE_BACKUP => spawn_decoded(components, &header, |components, request| {
                snapshot_stream::serve(components, request, sender, receiver)
            }),
            SERVICE_FEED => spawn_decoded(components, &header, |components, header| {
                feed(
                    components,
                    header,
                    ReplayPriority::Normal,
                    (sender, receiver),
                )
            }),
            SERVICE_FILTERED_FEED => {
                spawn_decoded(components, &header, async |components, header| {
                    filtered_feed::serve(&components, header, (sender, receiver)).await;
                })
            }
            SERVICE_REPLAY => spawn_decoded(components, &header, |components, (header, reach)| {
                feed(components, header, Reach::into(reach), (sender, receiver))
            }),
            _ => tracing::warn!(service, "a peer opened a stream to an unknown service"),
        }
    }

    fn on_visit(&self, _from: u64, service: u8, payload: Bytes, reply: Replier) {
        if let Some(components) = self.components.get() {
            cluster::serve_visit(components, service, &payload, reply);
        }
    }
}
