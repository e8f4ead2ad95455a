//! Serves the cluster requests of members, joining nodes (guests) and gateways.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid_core::codec;

use super::admin::{check_upgraded, handle_admin_request};
use super::disks::DiskReport;
use super::elastic::{reporter, requests};
use super::gateways::{
    Heartbeat, HeartbeatReply, RevokeRequest, SERVICE_DEPOSIT, SERVICE_HEARTBEAT, SERVICE_INQUIRY,
    SERVICE_KEY, SERVICE_LOAD, SERVICE_RESERVE, SERVICE_REVOKE,
};
use super::gossip::update_since;
use super::map::{ClusterMap, NodeInfo};
use super::messages::{
    GossipUpdate, IntroductionReply, JoinReply, SERVICE_ADMIN, SERVICE_DISK, SERVICE_GOSSIP,
    SERVICE_GROUP, SERVICE_INTRODUCE, SERVICE_JOIN, SERVICE_MAP, SERVICE_META, SERVICE_OPERATORS,
    SERVICE_POLICY, SERVICE_RETIREMENT, SERVICE_REVOCATIONS, SERVICE_SPOOL_FILE,
};
use super::meta::{execute_locally, execute_meta};
use super::operations;
use super::operators::sync;
use super::readiness;
use super::reconciler::serve_group_request;
use super::space::{MapCommand, Rejection};
use super::spool_files;
use crate::health::status::GatewayEntry;
use crate::node::components::Components;
use crate::platform::monotonic_now;
use crate::service::wire::{SERVICE_MEMORY, SERVICE_PACK_COPIES, reply_with, spawn_decoded};
use crate::transport::Replier;

/// Timeout for committing a join and seeing it in the local map.
const JOIN_WAIT: Duration = Duration::from_secs(5);
/// The upper bound on the timeout that a gateway asks for with a revocation.
const REVOKE_WAIT_MAX: Duration = Duration::from_millis(10_000);

/// Serves a member's request, or one of those that [`may_request`](super::may_request) lets gateways make.
pub(crate) fn serve(
    components: &Arc<Components>,
    from: u64,
    service: u8,
    payload: &Bytes,
    reply: Replier,
) {
    match service {
        SERVICE_INTRODUCE | SERVICE_JOIN => serve_visit(components, service, payload, reply),
        SERVICE_GOSSIP => {
            if let Ok(epoch) = codec::decode::<u64>(payload) {
                reply_with(reply, &update_since(components, epoch));
            }
        }
        SERVICE_MAP => {
            if let Ok(map) = codec::decode::<ClusterMap>(payload) {
                components.learn_map(map);
                reply.send(Bytes::new());
            }
        }
        SERVICE_META => spawn_decoded(
            components,
            payload,
            |components, (command, remaining_ms)| {
                let deadline = monotonic_now() + Duration::from_millis(remaining_ms);
                async move {
                    reply_with(
                        reply,
                        &execute_locally(&components, &command, deadline).await,
                    )
                }
            },
        ),
        SERVICE_GROUP => spawn_decoded(components, payload, async |components, request| {
            reply_with(reply, &serve_group_request(&components, request).await);
        }),
        SERVICE_ADMIN => spawn_decoded(components, payload, async |components, request| {
            reply_with(reply, &handle_admin_request(&components, request).await);
        }),
        SERVICE_REVOCATIONS => {
            if let Ok(serial) = codec::decode::<u64>(payload) {
                let update = components.revocations.borrow().since(serial);
                reply_with(reply, &update);
            }
        }
        SERVICE_DISK => {
            if let Ok(report) = codec::decode::<DiskReport>(payload) {
                reply_with(reply, &components.local_state.disks.record(&report));
            }
        }
        SERVICE_MEMORY => {
            if let Ok(partitions) = codec::decode(payload) {
                components.resources.memory.note_full_peer(from, partitions);
                reply_with(reply, &());
            }
        }
        SERVICE_HEARTBEAT => {
            if let Ok(report) = codec::decode(payload) {
                reply_with(reply, &answer_gateway_report(components, from, report));
            }
        }
        SERVICE_REVOKE => {
            spawn_decoded(
                components,
                payload,
                async |components, request: RevokeRequest| {
                    let wait = Duration::from_millis(request.remaining_ms).min(REVOKE_WAIT_MAX);
                    // The request has no time. Without an agreed one, no revocation expires.
                    let now_s = crate::time::if_agreed().unwrap_or_default().as_millis() / 1_000;
                    let command = operations::revoke_command(&components, request.order, now_s);
                    let result = execute_meta(&components, &command, monotonic_now() + wait).await;
                    // On failure, send no reply. The gateway retries.
                    if let Ok(Ok(_)) = result {
                        reply_with(reply, &());
                    }
                },
            )
        }
        SERVICE_OPERATORS => sync::serve(components, payload, reply),
        SERVICE_RETIREMENT => super::retirement::serve(components, payload, reply),
        SERVICE_LOAD => reporter::serve(components, from, payload, reply),
        SERVICE_POLICY | SERVICE_RESERVE => requests::serve(components, service, payload, reply),
        super::gateways::SERVICE_BROADCAST => {
            if let Some(report) = payload.strip_prefix(readiness::PREFIX) {
                return readiness::serve(components, from, report, reply);
            }
            if !components.gateway_jobs.record(from, payload) {
                components.observers.deliver(payload);
            }
            reply_with(reply, &());
        }
        SERVICE_PACK_COPIES => spawn_decoded(components, payload, |components, read| {
            crate::client::pack_copies::serve(components, read, reply)
        }),
        SERVICE_SPOOL_FILE => spool_files::serve(components, payload, reply),
        SERVICE_DEPOSIT => components.deposits.enqueue_remote(from, payload, reply),
        SERVICE_INQUIRY => components.inquiries.enqueue_remote(payload, reply),
        SERVICE_KEY => spawn_decoded(components, payload, async |components, request| {
            // Without a verdict, send no reply. The gateway retries.
            if let Some(verdict) = operations::serve_key_check(&components, request).await {
                reply_with(reply, &verdict);
            }
        }),
        _ => tracing::warn!(service, "a peer asked for an unknown service"),
    }
}

/// Serves a request from a node that is not a member yet.
pub(crate) fn serve_visit(
    components: &Arc<Components>,
    service: u8,
    payload: &Bytes,
    reply: Replier,
) {
    match service {
        SERVICE_INTRODUCE => {
            let introduced = match components.current_map() {
                Some(map) => IntroductionReply::Founded(ClusterMap::clone(&map)),
                None => IntroductionReply::Blank(components.info.clone()),
            };
            reply_with(reply, &introduced);
        }
        SERVICE_JOIN => spawn_decoded(components, payload, async |components, info| {
            reply_with(reply, &join(&components, info).await);
        }),
        _ => tracing::warn!(
            service,
            "a guest requested a service that is not open to guests"
        ),
    }
}

async fn join(components: &Arc<Components>, info: NodeInfo) -> JoinReply {
    let deadline = monotonic_now() + JOIN_WAIT;
    let node = info.node;
    let Ok(result) = execute_meta(components, &MapCommand::Join(info), deadline).await else {
        return JoinReply::NotNow;
    };
    if result == Err(Rejection::TooManyNodes) && check_upgraded(components).is_ok() {
        // Removed nodes must not fill up the map. The joining node retries once there is room.
        return match execute_meta(components, &MapCommand::ForgetRemoved, deadline).await {
            Ok(Err(rejection)) => JoinReply::Refused(rejection),
            Ok(Ok(_)) | Err(_) => JoinReply::NotNow,
        };
    }
    let epoch = match result {
        Ok(epoch) => epoch,
        Err(rejection) => return JoinReply::Refused(rejection),
    };
    tracing::info!(node, epoch, "a node has asked to join");
    let mut map = components.map.subscribe();
    let known = map.wait_for(|map| map.as_ref().is_some_and(|map| map.epoch >= epoch));
    match tokio::time::timeout_at(deadline.into(), known).await {
        Ok(Ok(map)) => match &*map {
            Some(map) => JoinReply::Noted(ClusterMap::clone(map)),
            None => JoinReply::NotNow,
        },
        _ => JoinReply::NotNow,
    }
}

fn answer_gateway_report(components: &Components, from: u64, report: Heartbeat) -> HeartbeatReply {
    let entry = GatewayEntry {
        id: from,
        url: report.url,
        version: report.version,
    };
    components.gateways.record(entry, monotonic_now());
    let revocations = components.revocations.borrow().since(report.revocations);
    HeartbeatReply {
        grid_id: components.grid_id,
        news: GossipUpdate {
            clock: components.resources.clock.now().unwrap_or_default(),
            ..update_since(components, report.epoch)
        },
        revocations,
        gateways: components.gateways.live(),
    }
}
