//! Gateway discovery: `GET /v1/route`.
//!
//! By default each response lists the gateways in a new random order, which spreads 100,000 clients over six gateways evenly to
//! within one percent. With `gateway.gateways_per_topic`, the clients of one auction, event or sale are steered to the same few
//! gateways, so that the others need not receive its change events. Those gateways are chosen by rendezvous hashing: every
//! gateway computes the same ones, and a gateway that starts or stops changes at most one of them. Connected clients are not moved.
//!
//! Gateways that are not ready are left out. Loopback and unspecified addresses are returned only to clients on this machine, and
//! private addresses only to clients in a private network.

use std::net::IpAddr;

use axum::extract::{Extension, Query};
use axum::http::{HeaderMap, Uri};
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

use super::answer::ok;
use super::problem::HttpResult;
use crate::auth::{PeerAddress, is_private_address, is_private_request};
use crate::failure::Failure;
use crate::shared::SharedState;

/// The maximum number of gateways in a response.
const ROUTE_GATEWAYS_MAX: usize = 16;

/// The entity that the client is about to use.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RouteQuery {
    auction_id: Option<Uuid>,
    event_id: Option<Uuid>,
    sale_id: Option<Uuid>,
}

#[derive(Serialize)]
struct Route {
    /// In the order in which the client should try them.
    gateways: Vec<GatewayAddress>,
    /// The retry delay if no gateway responds.
    retry_after_ms: u64,
}

#[derive(Serialize)]
struct GatewayAddress {
    url: String,
    websocket: String,
}

impl GatewayAddress {
    /// Returns `None` unless the URL is HTTP or HTTPS.
    fn at(url: String) -> Option<Self> {
        let rest = url.strip_prefix("http")?;
        let websocket = format!("ws{}/v1/ws", rest.trim_end_matches('/'));
        Some(Self { url, websocket })
    }
}

/// Whether a URL reaches the same gateway from another machine, in a private network or else on the internet.
fn is_remotely_reachable(url: &str, is_private_client: bool) -> bool {
    let Ok(url) = url.parse::<Uri>() else {
        return false;
    };
    let host = url.host().unwrap_or_default();
    let address = host.trim_start_matches('[').trim_end_matches(']');
    match address
        .parse::<IpAddr>()
        .map(|address| address.to_canonical())
    {
        Ok(address) if address.is_loopback() || address.is_unspecified() => false,
        Ok(address) => is_private_client || !is_private_address(address),
        Err(_) => !host.is_empty() && !host.eq_ignore_ascii_case("localhost"),
    }
}

pub(super) async fn route(
    shared: SharedState,
    peer: Option<Extension<PeerAddress>>,
    headers: HeaderMap,
    query: Result<Query<RouteQuery>, axum::extract::rejection::QueryRejection>,
) -> HttpResult {
    let Query(query) = query.map_err(|_| {
        Failure::bad_request("`auction_id`, `event_id` or `sale_id` may be given, as a UUID")
    })?;
    let mut topics = [query.auction_id, query.event_id, query.sale_id]
        .into_iter()
        .flatten();
    let topic = topics.next();
    if topics.next().is_some() {
        return Err(Failure::bad_request(
            "give only one of `auction_id`, `event_id` and `sale_id`",
        )
        .into());
    }
    let is_ready = shared.unready_reason().is_none();
    let mut gateways = shared.grid.client.ready_gateways(is_ready);
    let peer = peer.map(|Extension(peer)| peer);
    if !shared.identity.is_local_request(peer, &headers) {
        let is_private_client = is_private_request(peer, &headers);
        gateways.retain(|url| is_remotely_reachable(url, is_private_client));
    }
    // Nodes behind one balancer share its address.
    gateways.sort_unstable();
    gateways.dedup();
    let preferred = match (topic, shared.settings.gateways_per_topic) {
        (Some(topic), count @ 1..) => rank_by_affinity(&mut gateways, topic, count),
        _ => &mut gateways,
    };
    shuffle(preferred, || shared.edge.rng.unique());
    let addresses = gateways.into_iter().filter_map(GatewayAddress::at);
    ok(&Route {
        gateways: addresses.take(ROUTE_GATEWAYS_MAX).collect(),
        retry_after_ms: shared.edge.rng.retry_after_ms(),
    })
}

/// Sorts the gateways by their affinity to a topic, and returns the first `count`.
fn rank_by_affinity(gateways: &mut [String], topic: Uuid, count: usize) -> &mut [String] {
    gateways.sort_by_cached_key(|url| xxh3_64(&[topic.as_bytes(), url.as_bytes()].concat()));
    let count = count.min(gateways.len());
    &mut gateways[..count]
}

/// An unbiased Fisher-Yates shuffle.
fn shuffle<T>(items: &mut [T], mut random: impl FnMut() -> u128) {
    for last in (1..items.len()).rev() {
        items.swap(last, (random() % (last as u128 + 1)) as usize);
    }
}

#[cfg(test)]
mod tests {
    use xxhash_rust::xxh3;

    use super::*;

    #[test]
    fn topics_are_spread_over_the_gateways_and_keep_theirs_when_another_starts() {
        let urls = |count| {
            (0..count)
                .map(|number| format!("http://gateway-{number}"))
                .collect::<Vec<_>>()
        };
        let mut firsts = std::collections::BTreeSet::new();
        for topic in (0..100).map(Uuid::from_u128) {
            let (mut six, mut seven) = (urls(6), urls(7));
            let (before, after) = (
                rank_by_affinity(&mut six, topic, 2),
                rank_by_affinity(&mut seven, topic, 2),
            );
            assert!(
                after
                    .iter()
                    .all(|url| before.contains(url) || url.ends_with('6'))
            );
            firsts.insert(before[0].clone());
        }
        assert_eq!(firsts.len(), 6);
    }

    #[test]
    fn watchers_are_spread_evenly() {
        let mut number = 0_u64;
        let mut random = || {
            number += 1;
            xxh3::xxh3_128_with_seed(&number.to_le_bytes(), 7)
        };
        let mut firsts = [0_u32; 6];
        for _ in 0..60_000 {
            let mut gateways = [0, 1, 2, 3, 4, 5];
            shuffle(&mut gateways, &mut random);
            firsts[gateways[0]] += 1;
            gateways.sort_unstable();
            assert_eq!(gateways, [0, 1, 2, 3, 4, 5]);
        }
        assert!(
            firsts.iter().all(|count| count.abs_diff(10_000) < 400),
            "{firsts:?}"
        );
    }

    #[test]
    fn loopback_addresses_are_not_advertised_to_remote_clients() {
        for url in [
            "http://10.0.0.1:7700",
            "https://grid.example",
            "https://grid.example/some/path",
            "http://[2001:db8::1]:7700",
        ] {
            assert!(is_remotely_reachable(url, true), "{url}");
        }
        for url in [
            "http://0.0.0.0:7700",
            "http://127.0.0.1:7700",
            "http://127.9.9.9",
            "http://[::]:7700",
            "http://[::1]:7700",
            "http://[::ffff:127.0.0.1]:7700",
            "http://localhost:7700",
            "",
        ] {
            assert!(!is_remotely_reachable(url, true), "{url}");
        }
    }

    #[test]
    fn the_websocket_url_is_derived_from_the_gateways_url() {
        let place = GatewayAddress::at("https://grid.example/".to_owned()).expect("HTTP");
        assert_eq!(place.websocket, "wss://grid.example/v1/ws");
        assert!(GatewayAddress::at(String::new()).is_none());
    }
}
