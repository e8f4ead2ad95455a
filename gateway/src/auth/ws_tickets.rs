//! One-time tickets for WebSockets. Browsers cannot set headers on a WebSocket, and a token must not
//! appear in a URL, which proxies and browser histories record.
//!
//! A ticket is 256 random bits that this gateway stores for a few seconds, together with its caller.
//! Redeeming removes it, so it works once, and other gateways do not know it. A client therefore
//! connects to the gateway that issued the ticket, and requests a new one when it is redirected.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use processing_unit::UserId;
use serde::Serialize;
use tokio::time::Instant;

use super::caller::Caller;
use super::roles::Role;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// The retry delay when there are too many tickets.
const FULL_RETRY_AFTER_MS: u64 = 250;

/// The limit for unused tickets of all users (about 2 MB). Further requests are rejected.
const TICKETS_MAX: usize = 16_384;
/// The limit for one user's unused tickets.
const TICKETS_PER_USER_MAX: usize = 16;
/// All processes of a service may connect at once.
const TICKETS_PER_SERVICE_MAX: usize = 1_024;
const SECRET_BYTES: usize = 32;

type Secret = [u8; SECRET_BYTES];

#[derive(Debug, Default)]
struct TicketStore {
    unredeemed: BTreeMap<Secret, (Caller, Instant)>,
    /// In order of expiry. May include tickets that were redeemed.
    order: VecDeque<(Instant, Secret)>,
    count_by_user: BTreeMap<UserId, usize>,
}

impl TicketStore {
    fn take(&mut self, secret: &Secret) -> Option<(Caller, Instant)> {
        let (caller, expires_at) = self.unredeemed.remove(secret)?;
        if let Some(count) = self.count_by_user.get_mut(&caller.user) {
            *count -= 1;
            if *count == 0 {
                self.count_by_user.remove(&caller.user);
            }
        }
        Some((caller, expires_at))
    }

    fn drop_expired(&mut self, now: Instant) {
        while let Some((expires_at, secret)) = self.order.front().copied() {
            if expires_at > now && self.unredeemed.contains_key(&secret) {
                return;
            }
            self.order.pop_front();
            self.take(&secret);
        }
    }
}

#[derive(Debug)]
pub(super) struct WsTickets {
    store: Mutex<TicketStore>,
    ttl: Duration,
}

/// A ticket as it is returned to the client. It must not be logged.
#[derive(Serialize)]
pub(crate) struct IssuedTicket {
    ticket: String,
    expires_in_ms: u64,
}

impl WsTickets {
    pub(super) fn new(life_s: u64) -> Self {
        Self {
            store: Mutex::default(),
            ttl: Duration::from_secs(life_s),
        }
    }

    /// Issues a ticket for the caller.
    ///
    /// # Errors
    /// `rate_limited` if the user has too many unused tickets, `overloaded` if the gateway has.
    pub(super) fn issue(&self, caller: &Caller, now: Instant) -> Result<IssuedTicket, Failure> {
        let mut secret = [0; SECRET_BYTES];
        getrandom::fill(&mut secret)
            .map_err(|_| Failure::new(ErrorCode::Internal, "the system has no random bytes"))?;
        let mut store = self.store.lock();
        store.drop_expired(now);
        let unused = store.count_by_user.get(&caller.user).copied().unwrap_or(0);
        let full = |code, text| Err(Failure::retry_after(code, text, FULL_RETRY_AFTER_MS));
        let unused_max = match caller.roles.has(Role::SERVICE) {
            true => TICKETS_PER_SERVICE_MAX,
            false => TICKETS_PER_USER_MAX,
        };
        if unused >= unused_max {
            let text = "you have too many unused WebSocket tickets";
            return full(ErrorCode::RateLimited, text);
        }
        if store.unredeemed.len() >= TICKETS_MAX || store.order.len() >= 2 * TICKETS_MAX {
            let text = "the gateway has too many unused WebSocket tickets";
            return full(ErrorCode::Overloaded, text);
        }
        store.unredeemed.insert(secret, (*caller, now + self.ttl));
        store.order.push_back((now + self.ttl, secret));
        *store.count_by_user.entry(caller.user).or_default() += 1;
        Ok(IssuedTicket {
            ticket: URL_SAFE_NO_PAD.encode(secret),
            expires_in_ms: u64::try_from(self.ttl.as_millis()).unwrap_or(u64::MAX),
        })
    }

    /// Consumes a ticket, and returns its caller unless it has expired.
    pub(super) fn redeem(&self, text: &str, now: Instant) -> Option<Caller> {
        let secret: Secret = URL_SAFE_NO_PAD.decode(text).ok()?.try_into().ok()?;
        let (caller, expires_at) = self.store.lock().take(&secret)?;
        (expires_at > now).then_some(caller)
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use uuid::Uuid;

    use super::*;
    use crate::auth::roles::Roles;

    fn caller(number: u128) -> Caller {
        let user = UserId(Uuid::from_u128(number));
        Caller::known(user, Roles::default(), 0, None, Ipv4Addr::LOCALHOST.into())
    }

    #[test]
    fn a_ticket_is_single_use_and_expires() {
        let (tickets, now) = (WsTickets::new(30), Instant::now());
        let first = tickets.issue(&caller(1), now).expect("room").ticket;
        let second = tickets.issue(&caller(2), now).expect("room").ticket;
        assert_ne!(first, second);
        assert_eq!(tickets.redeem(&first, now), Some(caller(1)));
        assert_eq!(tickets.redeem(&first, now), None, "used");
        let now = now + Duration::from_secs(30);
        assert_eq!(tickets.redeem(&second, now), None, "too old");
        assert_eq!(tickets.redeem("nonsense", now), None);
        assert_eq!(tickets.redeem("", now), None);
    }

    #[test]
    fn tickets_are_bounded_per_user_and_in_total() {
        let (tickets, now) = (WsTickets::new(30), Instant::now());
        for _ in 0..TICKETS_PER_USER_MAX {
            tickets.issue(&caller(1), now).map(drop).expect("room");
        }
        let refused = tickets
            .issue(&caller(1), now)
            .map(drop)
            .expect_err("too many");
        assert_eq!(refused.code, ErrorCode::RateLimited);
        let mut user = 2;
        let refused = loop {
            match tickets.issue(&caller(user), now) {
                Ok(_) => user += 1,
                Err(refused) => break refused,
            }
        };
        assert_eq!(refused.code, ErrorCode::Overloaded);
        assert_eq!(tickets.store.lock().unredeemed.len(), TICKETS_MAX);
        let now = now + Duration::from_secs(31);
        tickets
            .issue(&caller(1), now)
            .map(drop)
            .expect("room again");
        let store = tickets.store.lock();
        assert_eq!(
            (
                store.unredeemed.len(),
                store.order.len(),
                store.count_by_user.len()
            ),
            (1, 1, 1)
        );
    }
}
