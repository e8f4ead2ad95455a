//! Serves the routing clients of other processes: commands, cross-partition messages, queries and change feeds.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid_core::relay::messages::MessageBatch;
use grid_core::{PartitionId, codec};

use super::wire::{
    BATCH_TIMEOUT, BatchReply, ExecuteReply, ExecuteRequest, FeedHeader, QueryReply, QueryRequest,
    encode_answer, encode_decision, encode_slice, reply_encoded, reply_with,
};
use crate::feed::{ReplayPriority, Slice, pieces};
use crate::node::components::Components;
use crate::platform;
use crate::proposer::command::{EncodedCommand, Handling};
use crate::proposer::piggyback::Urgency;
use crate::raft::ProposalError;
use crate::replica::member::ReplicaAnswer;
use crate::trace::SpanContext;
use crate::transport::{PAYLOAD_BYTES_MAX, Replier, StreamReceiver, StreamSender};

/// Slices of a remote feed sent and not yet acknowledged.
pub(super) const FEED_SLICES_IN_FLIGHT_MAX: usize = 8;
/// The size of the reply to a batched query. The caller requests the answers that do not fit one by one.
const ANSWERS_BYTES_MAX: usize = 4 << 20;

pub(super) fn execute(
    components: &Arc<Components>,
    payload: &Bytes,
    urgency: Urgency,
    parent: Option<SpanContext>,
    reply: Replier,
) {
    let Ok(request) = codec::decode_borrowed::<ExecuteRequest<'_>>(payload) else {
        return;
    };
    let Some(member) = components.replicas.get(request.partition) else {
        return reply_with(reply, &ExecuteReply::UnknownPartition);
    };
    let command = EncodedCommand {
        partition: request.partition,
        key: request.key,
        fingerprint: request.fingerprint,
        class: request.class,
        body: payload.slice_ref(request.body),
    };
    let now = platform::monotonic_now();
    let deadline = now + Duration::from_millis(request.remaining_ms);
    let handling = Handling { urgency, parent };
    member.submit_traced((command, handling), (now, deadline), move |decision| {
        reply_encoded(reply, encode_decision(decision))
    });
}

pub(super) fn execute_traced(components: &Arc<Components>, payload: &Bytes, reply: Replier) {
    if let Ok((parent, request)) = codec::decode_prefix(payload) {
        let request = payload.slice_ref(request);
        execute(
            components,
            &request,
            Urgency::Immediate,
            Some(parent),
            reply,
        );
    }
}

pub(super) fn execute_gathered(components: &Arc<Components>, payload: &Bytes, reply: Replier) {
    if let Ok((parent, request)) = codec::decode_prefix(payload) {
        let request = payload.slice_ref(request);
        execute(components, &request, Urgency::Gathered, parent, reply);
    }
}

/// Accepts a batch of cross-partition messages.
pub(super) async fn receive_batch(components: &Components, payload: &Bytes, reply: Replier) {
    if let Ok((partition, batch)) = codec::decode::<(PartitionId, MessageBatch)>(payload) {
        reply_with(reply, &accept_batch(components, partition, batch).await);
    }
}

async fn accept_batch(
    components: &Components,
    partition: PartitionId,
    batch: MessageBatch,
) -> BatchReply {
    let Some(member) = components.replicas.get(partition) else {
        return BatchReply::NotLeader(None);
    };
    let accepting = member.accept_batch(&components.resources.clock, batch);
    match tokio::time::timeout(BATCH_TIMEOUT, accepting).await {
        Ok(Ok(ack)) => BatchReply::Told(ack),
        Ok(Err(ProposalError::NotLeader(leader))) => BatchReply::NotLeader(leader),
        Ok(Err(_)) | Err(_) => BatchReply::NotNow,
    }
}

pub(super) async fn query(components: &Arc<Components>, payload: &Bytes, reply: Replier) {
    let Ok((request, query)) = codec::decode_prefix::<QueryRequest>(payload) else {
        return;
    };
    let Some(member) = components.replicas.get(request.partition) else {
        return reply_with(reply, &QueryReply::UnknownPartition);
    };
    let deadline = platform::monotonic_now() + Duration::from_millis(request.remaining_ms);
    // A query that this build cannot decode gets no reply. Dropping the replier notifies the caller.
    let Ok(query) = components.kind.decode_query(query) else {
        return;
    };
    match member.answer(&*query, request.freshness, deadline).await {
        Ok(ReplicaAnswer {
            answer,
            index,
            age_ms,
        }) => {
            let encoded = components.kind.encode_answer(&*answer);
            let bytes = encoded.and_then(|answer| encode_answer(&answer, index, age_ms));
            match bytes {
                Ok(bytes) if bytes.len() > PAYLOAD_BYTES_MAX => {
                    reply_with(reply, &QueryReply::TooLarge)
                }
                bytes => reply_encoded(reply, bytes),
            }
        }
        Err(rejection) => reply_with(reply, &rejection),
    }
}

pub(super) fn applied_indexes(components: &Components, payload: &Bytes, reply: Replier) {
    let Ok(partitions) = codec::decode::<Vec<PartitionId>>(payload) else {
        return;
    };
    let index_of = |partition| {
        let member = components
            .replicas
            .get(partition)
            .filter(|member| member.group.holds_lease())?;
        Some((partition, member.replica.settled_index()?))
    };
    reply_with(
        reply,
        &partitions
            .into_iter()
            .filter_map(index_of)
            .collect::<BTreeMap<_, _>>(),
    );
}

/// Replies with a flag for each requested partition, followed by its answer if the flag is set.
pub(super) async fn query_each(components: &Components, payload: &Bytes, reply: Replier) {
    let Ok((partitions, query)) = codec::decode_prefix::<Vec<PartitionId>>(payload) else {
        return;
    };
    let Ok(query) = components.kind.decode_query(query) else {
        return;
    };
    let mut message = Vec::new();
    for answer in components.replicas.answer_each(&partitions, &*query).await {
        let encoded = answer.and_then(|answer| components.kind.encode_answer(&*answer).ok());
        let encoded = encoded.filter(|bytes| message.len() + bytes.len() <= ANSWERS_BYTES_MAX);
        message.push(u8::from(encoded.is_some()));
        message.extend(encoded.unwrap_or_default());
    }
    reply.send(message.into());
}

pub(super) async fn feed(
    components: Arc<Components>,
    header: FeedHeader,
    priority: ReplayPriority,
    (sender, mut receiver): (StreamSender, StreamReceiver),
) {
    let member = components.replicas.get(header.partition);
    let Some(member) = member.filter(|member| member.is_serving()) else {
        return;
    };
    let mut reader = member.feed(header.from, priority);
    let mut in_flight = 0;
    if header.from.is_none() {
        let Ok(start_position) = encode_slice(&[], reader.cursor().index) else {
            return;
        };
        if sender.send(start_position.into()).await.is_err() {
            return;
        }
        in_flight += 1;
    }
    loop {
        if !await_window(&mut receiver, &mut in_flight).await {
            return;
        }
        let slice = {
            let mut next = reader.next();
            loop {
                tokio::select! {
                    biased;
                    slice = &mut next => break slice,
                    acknowledged = receiver.recv() => match acknowledged {
                        Some(Ok(_)) => in_flight -= 1,
                        _ => return,
                    },
                }
            }
        };
        let ended = slice.is_err();
        let message = match &slice {
            Ok(Slice::Local {
                batches,
                upto_index,
            }) => {
                reader.advance_past(*upto_index);
                encode_slice(batches, *upto_index)
            }
            // The slice came from another node: forward it unchanged.
            Ok(Slice::Remote(message)) => Ok(message.to_vec()),
            Err(error) => codec::encode(&Err::<(), _>(error)),
        };
        let Ok(message) = message else { return };
        for frame in pieces::split(message) {
            if !await_window(&mut receiver, &mut in_flight).await
                || sender.send(frame).await.is_err()
            {
                return;
            }
            in_flight += 1;
        }
        if ended {
            return;
        }
    }
}

/// Waits until the reader's acknowledgements leave room for another frame. Returns `false` if the stream has ended.
async fn await_window(receiver: &mut StreamReceiver, in_flight: &mut usize) -> bool {
    while *in_flight >= FEED_SLICES_IN_FLIGHT_MAX {
        match receiver.recv().await {
            Some(Ok(_)) => *in_flight -= 1,
            _ => return false,
        }
    }
    true
}
