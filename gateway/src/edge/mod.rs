//! Rate and connection limits per IP address and per user, across all their connections.
//!
//! ```text
//!   accept ─► Edge::connect (slots and rate of the address) ──► Peer ─┐
//!   first whole request ─► Handshake::finish                          │
//!   each HTTP request ─► Edge::request (rate of the address) ◄────────┘
//!                     └► Edge::user_request (rate of the user)
//!   upgrade ─► Edge::socket (slots of address and user) ─► Quota ─► each message
//!                                    an old cursor ─► Edge::replay (rate of the address)
//! ```
//!
//! Many users may share an IP address, and their browsers keep idle connections open. When an address reaches its
//! limit, a new connection evicts an idle one ([`exchange`]), so only connections in use count.
//!
//! The address is the connection's peer, or the one that trusted proxies report. In IPv6 it is a /64, the allocation
//! of one subscriber. Messages of anonymous callers count against their address.
//!
//! Invariants: every table is bounded; charging a message needs no lock and no lookup; every rejection is `rate_limited` with a retry
//! delay. Exempt addresses (this machine's by default) have none of these limits.
//!
//! This module does not limit the gateway's total load (see `connection::admission` and `connections_max`) or the traffic of one
//! connection (see `connection::session`).
//!
//! A slot is one unit of the limit on an address's or a user's open connections.

pub(crate) mod exchange;
pub(crate) mod handshakes;
mod rate;
mod rng;
mod table;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_config::{GatewaySettings, Network};
use metrics::Counter;

use crate::auth::{Caller, Role};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use handshakes::Handshakes;
pub(crate) use rate::{RateLimit, TokenBucket};
pub(crate) use rng::Rng;
use table::{ConnectionSlot, Limiters, Table};

/// The retry delay for an address or user with too many connections. One may have closed by then.
pub(crate) const SLOT_RETRY_AFTER_MS: u64 = 1_000;
/// The burst of log replays that one address may cause.
const ADDRESS_REPLAYS_MAX: u64 = 16;
/// After the burst, an address gets one replay per interval.
const ADDRESS_REPLAY_INTERVAL: Duration = Duration::from_secs(2);

/// A service gets these multiples of a user's limits.
const SERVICE_SOCKETS_FACTOR: usize = 64;
const SERVICE_REQUESTS_FACTOR: u64 = 2_500;

/// Logouts per address. The grid keeps each revocation for the lifetime of a token, and has room for a limited number.
const LOGOUTS: RateLimit = RateLimit::burst(1_000, Duration::from_secs(60));
/// After its burst, an address gets one login attempt and one one-time code per interval.
const LOGIN_INTERVAL: Duration = Duration::from_secs(1);
/// Rejected destructive calls, each of which stays in the journal.
const REJECTED_ACTS: RateLimit = RateLimit::burst(100, Duration::from_secs(30));
const ADDRESS_REPLAYS: RateLimit = RateLimit::burst(ADDRESS_REPLAYS_MAX, ADDRESS_REPLAY_INTERVAL);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ExceededLimit {
    AddressConnections,
    AddressConnectRate,
    AddressRequests,
    AddressLogouts,
    /// Requests for one-time codes.
    AddressCodes,
    AddressLogins,
    AddressReplays,
    UserSockets,
    UserRequests,
    RejectedActs,
}

impl ExceededLimit {
    /// All variants in declaration order, with the metric labels `by` and `what` and the error message.
    const ALL: [(Self, &'static str, &'static str, &'static str); 10] = [
        (
            Self::AddressConnections,
            "address",
            "connections",
            "too many connections from your address",
        ),
        (
            Self::AddressConnectRate,
            "address",
            "connects",
            "your address connects too often",
        ),
        (
            Self::AddressRequests,
            "address",
            "requests",
            "too many requests from your address",
        ),
        (
            Self::AddressLogouts,
            "address",
            "logouts",
            "too many logouts from your address",
        ),
        (
            Self::AddressCodes,
            "address",
            "codes",
            "too many codes were requested from your address",
        ),
        (
            Self::AddressLogins,
            "address",
            "logins",
            "too many logins from your address",
        ),
        (
            Self::AddressReplays,
            "address",
            "replays",
            "too many replays from your address: subscribe again later, or without `from`",
        ),
        (
            Self::UserSockets,
            "user",
            "sockets",
            "you have too many open WebSockets",
        ),
        (
            Self::UserRequests,
            "user",
            "requests",
            "you have sent too many requests",
        ),
        (
            Self::RejectedActs,
            "address",
            "rejected_acts",
            "too many of your cancellations, refunds or erasures were rejected",
        ),
    ];
}

/// A connection's IP address, and its slot among that address's connections.
#[derive(Clone, Debug)]
pub struct Peer {
    pub address: IpAddr,
    slot: Option<Arc<ConnectionSlot>>,
}

/// The rate limit that one WebSocket's messages count against, and the connection slots that it holds.
#[derive(Debug, Default)]
pub struct Quota {
    /// Held only to be released on drop.
    _slots: [Option<ConnectionSlot>; 2],
    /// The buckets to charge, their rate, and the limit that a rejection names; `None` for an exempt address.
    charged_to: Option<(Arc<Limiters>, RateLimit, ExceededLimit)>,
}

/// The limits of each user, or of each service.
struct CallerLimits {
    table: Table,
    sockets_max: usize,
    requests: RateLimit,
}

pub struct Edge {
    addresses: Table,
    users: CallerLimits,
    services: CallerLimits,
    exempt: Vec<Network>,
    proxies: Vec<Network>,
    address_connections_max: usize,
    address_connects: RateLimit,
    address_requests: RateLimit,
    address_logins: RateLimit,
    address_codes: RateLimit,
    pub(crate) handshakes: Arc<Handshakes>,
    pub rng: Rng,
    started: Instant,
    rejections: [Counter; ExceededLimit::ALL.len()],
}

impl std::fmt::Debug for Edge {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Edge").finish_non_exhaustive()
    }
}

fn networks(texts: &[String]) -> Vec<Network> {
    let networks = texts.iter().filter_map(|text| Network::parse(text));
    networks.collect()
}

/// The key of one subscriber: a whole IPv4 address, or the /64 prefix of an IPv6 address. They cannot collide, because
/// the upper 64 bits of an IPv4 key are zero.
pub(crate) fn key_of(address: IpAddr) -> u128 {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_ipv6_mapped().to_bits(),
        IpAddr::V6(address) => address.to_bits() >> 64 << 64,
    }
}

impl Edge {
    /// `seed` is a random number.
    pub(crate) fn new(settings: &GatewaySettings, seed: u64) -> Self {
        let edge = &settings.edge;
        let limits = |sockets: usize, requests: u64| CallerLimits {
            table: Table::new(seed),
            sockets_max: edge.user_sockets_max.saturating_mul(sockets),
            requests: RateLimit::per_s(edge.user_requests_per_s.saturating_mul(requests)),
        };
        Self {
            addresses: Table::new(seed),
            users: limits(1, 1),
            services: limits(SERVICE_SOCKETS_FACTOR, SERVICE_REQUESTS_FACTOR),
            exempt: networks(&edge.exempt),
            proxies: networks(&settings.identity.trusted_proxies),
            address_connections_max: edge.address_connections_max,
            address_connects: RateLimit::per_s(edge.address_connects_per_s),
            address_requests: RateLimit::per_s(edge.address_requests_per_s),
            address_logins: RateLimit::burst(edge.address_logins_max.into(), LOGIN_INTERVAL),
            address_codes: RateLimit::burst(edge.address_codes_max.into(), LOGIN_INTERVAL),
            handshakes: Handshakes::new(edge.handshakes_max),
            rng: Rng::new(seed),
            started: Instant::now(),
            rejections: ExceededLimit::ALL.map(|(_, by, what, _)| {
                metrics::counter!("gateway_limited_total", "by" => by, "what" => what)
            }),
        }
    }

    fn now_ns(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    pub(crate) fn is_exempt(&self, address: IpAddr) -> bool {
        self.exempt.iter().any(|network| network.contains(address))
    }

    pub(crate) fn is_proxy(&self, address: IpAddr) -> bool {
        self.proxies.iter().any(|proxy| proxy.contains(address))
    }

    fn reject(&self, exceeded: ExceededLimit, retry_after_ms: u64) -> Failure {
        self.rejections[exceeded as usize].increment(1);
        let (_, _, _, text) = ExceededLimit::ALL[exceeded as usize];
        Failure::retry_after(ErrorCode::RateLimited, text, retry_after_ms)
    }

    /// Takes a connection slot of an address, subject to its connect rate.
    fn slot(&self, address: IpAddr) -> Result<ConnectionSlot, Failure> {
        let now_ns = self.now_ns();
        let limiters = self.addresses.limiters(key_of(address), now_ns);
        limiters
            .connects
            .take(self.address_connects, now_ns)
            .map_err(|wait_ms| self.reject(ExceededLimit::AddressConnectRate, wait_ms))?;
        let slot = limiters.open(self.address_connections_max);
        slot.ok_or_else(|| self.reject(ExceededLimit::AddressConnections, SLOT_RETRY_AFTER_MS))
    }

    /// Admits a connection. A client behind a trusted proxy is counted later, when a request gives its address.
    pub(crate) fn connect(&self, address: IpAddr) -> Result<Peer, Failure> {
        let address = address.to_canonical();
        let slot = if self.is_proxy(address) || self.is_exempt(address) {
            None
        } else {
            Some(Arc::new(self.slot(address)?))
        };
        Ok(Peer { address, slot })
    }

    /// Charges `cost` requests to the client's address.
    pub fn request(&self, peer: &Peer, client: IpAddr, cost: u64) -> Result<(), Failure> {
        let Some(slot) = &peer.slot else {
            return self.extra_requests(client, cost);
        };
        let requests = &slot.limiters().requests;
        let taken = requests.take_many(cost, self.address_requests, self.now_ns());
        taken.map_err(|wait_ms| self.reject(ExceededLimit::AddressRequests, wait_ms))
    }

    fn limits_of(&self, caller: &Caller) -> &CallerLimits {
        match caller.roles.has(Role::SERVICE) {
            true => &self.services,
            false => &self.users,
        }
    }

    /// Charges `cost` requests to the user or service, after [`Self::request`].
    pub(crate) fn user_request(&self, caller: &Caller, cost: u64) -> Result<(), Failure> {
        if self.is_exempt(caller.address) {
            return Ok(());
        }
        let now_ns = self.now_ns();
        let limits = self.limits_of(caller);
        let limiters = limits.table.limiters(caller.user.0.as_u128(), now_ns);
        let taken = limiters.requests.take_many(cost, limits.requests, now_ns);
        taken.map_err(|wait_ms| self.reject(ExceededLimit::UserRequests, wait_ms))?;
        // The address had to pay before the token was verified.
        if caller.roles.has(Role::SERVICE) {
            let address = self.addresses.limiters(key_of(caller.address), now_ns);
            address.requests.refund(cost, self.address_requests);
        }
        Ok(())
    }

    /// Charges the client's address for work that a request causes beyond its cost.
    pub fn extra_requests(&self, client: IpAddr, count: u64) -> Result<(), Failure> {
        self.charge(client, count, ExceededLimit::AddressRequests)
    }

    /// Charges a logout to the caller's address.
    pub fn logout(&self, caller: &Caller) -> Result<(), Failure> {
        self.charge(caller.address, 1, ExceededLimit::AddressLogouts)
    }

    /// Charges the sending of a one-time code to the caller's address.
    pub fn code(&self, caller: &Caller) -> Result<(), Failure> {
        self.charge(caller.address, 1, ExceededLimit::AddressCodes)
    }

    /// Charges a login attempt, an account change or an account lookup to the caller's address.
    pub fn charge_login_attempt(&self, caller: &Caller) -> Result<(), Failure> {
        self.charge(caller.address, 1, ExceededLimit::AddressLogins)
    }

    /// Charges a log replay, for a client that resumes from an old cursor, to its address.
    pub fn replay(&self, client: IpAddr) -> Result<(), Failure> {
        self.charge(client, 1, ExceededLimit::AddressReplays)
    }

    /// Charges a destructive call, until [`Self::refund_act`].
    pub(crate) fn charge_act(&self, caller: &Caller) -> Result<(), Failure> {
        let Some(limiters) = self.limiters_of_acts(caller) else {
            return Ok(());
        };
        let taken = limiters.acts.take(REJECTED_ACTS, self.now_ns());
        taken.map_err(|wait_ms| self.reject(ExceededLimit::RejectedActs, wait_ms))
    }

    pub(crate) fn refund_act(&self, caller: &Caller) {
        if let Some(limiters) = self.limiters_of_acts(caller) {
            limiters.acts.refund(1, REJECTED_ACTS);
        }
    }

    /// Customers can make new user IDs, so they share their address's limit. Staff must not depend on the customers beside them.
    fn limiters_of_acts(&self, caller: &Caller) -> Option<Arc<Limiters>> {
        let is_staff = caller.is_manager
            || caller.roles.has(Role::HOST)
            || caller.roles.has_other_staff_role();
        (!self.is_exempt(caller.address)).then(|| match is_staff {
            true => self
                .users
                .table
                .limiters(caller.user.0.as_u128(), self.now_ns()),
            false => self
                .addresses
                .limiters(key_of(caller.address), self.now_ns()),
        })
    }

    /// Takes tokens from the address's bucket for a rate limit.
    fn charge(&self, client: IpAddr, count: u64, exceeded: ExceededLimit) -> Result<(), Failure> {
        if self.is_exempt(client) {
            return Ok(());
        }
        let now_ns = self.now_ns();
        let limiters = self.addresses.limiters(key_of(client), now_ns);
        let (rate, limit) = match exceeded {
            ExceededLimit::AddressLogouts => (&limiters.logouts, LOGOUTS),
            ExceededLimit::AddressCodes => (&limiters.codes, self.address_codes),
            ExceededLimit::AddressLogins => (&limiters.logins, self.address_logins),
            ExceededLimit::AddressReplays => (&limiters.replays, ADDRESS_REPLAYS),
            _ => (&limiters.requests, self.address_requests),
        };
        let taken = rate.take_many(count, limit, now_ns);
        taken.map_err(|wait_ms| self.reject(exceeded, wait_ms))
    }

    /// Admits a WebSocket.
    pub(crate) fn socket(&self, peer: &Peer, caller: &Caller) -> Result<Quota, Failure> {
        if peer.slot.is_none() && self.is_exempt(caller.address) {
            return Ok(Quota::default());
        }
        let forwarded = match &peer.slot {
            Some(_) => None,
            None => Some(self.slot(caller.address)?),
        };
        if caller.is_anonymous {
            let slot = forwarded.as_ref().or(peer.slot.as_deref());
            let limiters = slot.map(|slot| Arc::clone(slot.limiters()));
            let limit = self.address_requests;
            return Ok(Quota {
                charged_to: limiters
                    .map(|limiters| (limiters, limit, ExceededLimit::AddressRequests)),
                _slots: [forwarded, None],
            });
        }
        let limits = self.limits_of(caller);
        let limiters = limits
            .table
            .limiters(caller.user.0.as_u128(), self.now_ns());
        let slot = limiters
            .open(limits.sockets_max)
            .ok_or_else(|| self.reject(ExceededLimit::UserSockets, SLOT_RETRY_AFTER_MS))?;
        Ok(Quota {
            _slots: [forwarded, Some(slot)],
            charged_to: Some((limiters, limits.requests, ExceededLimit::UserRequests)),
        })
    }

    /// Whether the caller or its address has used more than half of its connections.
    pub(crate) fn is_crowded(&self, caller: &Caller) -> bool {
        if self.is_exempt(caller.address) {
            return false;
        }
        let (limits, now_ns) = (self.limits_of(caller), self.now_ns());
        let address = self.addresses.limiters(key_of(caller.address), now_ns);
        let user = || limits.table.limiters(caller.user.0.as_u128(), now_ns);
        address.is_crowded(self.address_connections_max)
            || (!caller.is_anonymous && user().is_crowded(limits.sockets_max))
    }

    /// Charges a WebSocket message as `cost` requests.
    pub fn message(&self, quota: &Quota, cost: u64, received: Instant) -> Result<(), Failure> {
        let Some((limiters, limit, exceeded)) = &quota.charged_to else {
            return Ok(());
        };
        let now_ns = received.saturating_duration_since(self.started).as_nanos() as u64;
        let taken = limiters.requests.take_many(cost, *limit, now_ns);
        taken.map_err(|wait_ms| self.reject(*exceeded, wait_ms))
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn edge(change: impl FnOnce(&mut GatewaySettings)) -> Edge {
        let mut settings = GatewaySettings::default();
        change(&mut settings);
        Edge::new(&settings, 7)
    }

    fn address(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn the_order_of_the_counters_is_that_of_the_enum() {
        for (slot, (exceeded, ..)) in ExceededLimit::ALL.into_iter().enumerate() {
            assert_eq!(exceeded as usize, slot);
        }
    }

    #[test]
    fn a_rate_limit_key_is_one_address_or_one_network() {
        let key = |text: &str| key_of(address(text));
        assert_eq!(key("2001:db8::1"), key("2001:db8::ffff:1"));
        assert_ne!(key("2001:db8::1"), key("2001:db8:0:1::1"));
        assert_ne!(key("192.0.2.1"), key("192.0.2.2"));
        assert_eq!(key("192.0.2.1"), key("::ffff:192.0.2.1"));
        assert_ne!(key("::2"), key("0.0.0.0"));
    }

    #[test]
    fn connections_are_limited_per_address_except_for_loopback() {
        let edge = edge(|settings| settings.edge.address_connections_max = 2);
        let peers: Vec<_> = std::iter::from_fn(|| edge.connect(address("192.0.2.1")).ok())
            .take(9)
            .collect();
        assert_eq!(peers.len(), 2);
        assert!(edge.connect(address("192.0.2.2")).is_ok(), "another");
        drop(peers);
        assert!(edge.connect(address("192.0.2.1")).is_ok(), "again");
        let local: Vec<_> = (0..9)
            .map(|_| edge.connect(address("127.0.0.1")).expect("exempt"))
            .collect();
        assert_eq!(local.len(), 9);
    }

    #[test]
    fn a_service_has_its_own_limits_and_leaves_its_address_rate_to_others() {
        let edge = edge(|settings| {
            settings.edge.user_sockets_max = 1;
            settings.edge.user_requests_per_s = 1;
            settings.edge.address_requests_per_s = 1;
        });
        let peer = edge.connect(address("192.0.2.1")).expect("a slot");
        let mut user = Caller::anonymous(Uuid::nil(), peer.address);
        user.is_anonymous = false;
        let mut service = user;
        service.roles.insert(Role::SERVICE);
        for _ in 0..1_000 {
            edge.request(&peer, peer.address, 1).expect("refunded");
            edge.user_request(&service, 1).expect("within its rate");
        }
        assert!((0..1_000).any(|_| edge.user_request(&user, 1).is_err()));
        let sockets = [service, user]
            .map(|caller| Vec::from_iter((0..99).filter_map(|_| edge.socket(&peer, &caller).ok())));
        assert_eq!(sockets.map(|open| open.len()), [SERVICE_SOCKETS_FACTOR, 1]);
    }

    #[test]
    fn logouts_are_limited_per_address() {
        let edge = edge(|_| ());
        let logged_out = |from: &str| {
            let from = address(from);
            let mut users =
                (0..5_000).map(|number| Caller::anonymous(Uuid::from_u128(number), from));
            users.position(|user| edge.logout(&user).is_err())
        };
        assert_eq!(logged_out("192.0.2.1"), Some(1_000));
        assert_eq!(logged_out("192.0.2.2"), Some(1_000), "another");
        assert_eq!(logged_out("127.0.0.1"), None, "this machine");
    }

    #[test]
    fn behind_a_proxy_each_client_has_its_own_rate() {
        let edge = edge(|settings| {
            settings.identity.trusted_proxies = vec!["10.0.0.1".to_owned()];
            settings.edge.address_requests_per_s = 1;
            settings.edge.address_connects_per_s = 1;
        });
        for _ in 0..99 {
            edge.connect(address("10.0.0.1")).expect("a proxy");
        }
        let proxy = edge.connect(address("10.0.0.1")).expect("a proxy");
        let passed = |client: &str| {
            let client = address(client);
            let all = std::iter::from_fn(|| edge.request(&proxy, client, 1).ok());
            all.take(99).count()
        };
        for client in ["192.0.2.1", "192.0.2.2"] {
            let passed = passed(client);
            assert!((5..99).contains(&passed), "{passed} of {client}");
        }
    }
}
