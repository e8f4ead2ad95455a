//! Serves peers that need a [route](crate::cluster::routes) through this node.

use std::time::Duration;

use bytes::Bytes;
use grid_core::codec;

use super::wire::ForwardHeader;
use crate::cluster::routes::{RouteReport, forwarding_service};
use crate::node::components::Components;
use crate::transport::{Lane, Replier};

const WAIT_MAX: Duration = Duration::from_secs(60);

pub(super) fn report(components: &Components) -> RouteReport {
    let mut report = RouteReport::default();
    let nodes = components.nodes().into_iter();
    report
        .reaches
        .extend(nodes.filter(|node| components.is_responsive(*node)));
    for (group, member) in components.replicas.all() {
        let leadership = *member.leadership.borrow();
        if let Some(leader) = leadership.leader
            && report.reaches.contains(&leader)
            && member.is_fresh()
        {
            report.fresh.insert(group, (leadership.term, leader));
        }
    }
    report
}

/// Passes a request on over the direct link, whose limits apply, and returns the reply unchanged. After any failure the sender
/// gets no reply, so it counts the outcome as unknown.
pub(super) fn forward(components: &Components, service: u8, payload: &Bytes, reply: Replier) {
    let Ok((header, request)) = codec::decode_prefix::<ForwardHeader>(payload) else {
        return;
    };
    if forwarding_service(header.service) != Some(service) {
        return;
    }
    let request = payload.slice_ref(request);
    let Ok(pending) =
        components
            .transport
            .send_request(header.to, Lane::Control, header.service, request)
    else {
        return;
    };
    metrics::counter!("grid_forwarded_requests_total").increment(1);
    let wait = Duration::from_millis(header.remaining_ms).min(WAIT_MAX);
    tokio::spawn(async move {
        if let Ok(Ok(bytes)) = tokio::time::timeout(wait, pending).await {
            reply.send(bytes);
        }
    });
}
