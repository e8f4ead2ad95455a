//! Quotas on what a caller can make the grid store, send or guess. The module `edge` limits requests per
//! second; quotas limit their lasting effects per hour or day.
//!
//! Each use is counted for the account, the network address, the whole gateway and, for a message, the recipient. The address and
//! gateway buckets exist once per [`Class`] of caller. Guest identities are free to create, so guests can exhaust only the quota
//! of other guests.
//!
//! A use is charged before the work starts, so that concurrent requests cannot overdraw, and is refunded if the work had no
//! effect. Counts are in each gateway's memory: a flood that is rejected must not cost a log entry.

mod counters;
mod meter;
mod metered;

use std::net::IpAddr;
use std::time::{Duration, Instant};

use axum::http::{Extensions, HeaderMap};
use grid_config::{DefaultRole, QuotaLimits, QuotaSettings};
use smallvec::SmallVec;
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::auth::{Caller, Role};
use crate::body_budget::SMALL_BYTES_MAX;
use crate::effects;
use crate::failure::Failure;
use crate::protocol::code::{ErrorCode, QUOTA_EXCEEDED};
use crate::shared::Shared;
use counters::{Counters, CountersByMeter, Debit, Exhausted, Scope};
use meter::HOUR_S;
pub use meter::Meter;
pub(crate) use meter::{COMMAND_BYTES, COMMANDS, UNIT_COMMAND_BYTES, UNIT_COMMANDS};
pub use metered::Quota;
pub(crate) use metered::{FREE_BYTES, metered};

/// With a unit's own quota, one address may use as much as this many accounts.
const ACCOUNTS_PER_ADDRESS: u64 = 10;

/// Callers that share the buckets of an address and of the gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// Anonymous, or buying without an account.
    Guest,
    Account,
    /// A user whom the application trusts more, such as one who has paid.
    Customer,
    Staff,
}

/// Whether every logged-in user has the host role. Running an event then proves nothing about a caller.
pub fn is_hosting_open(shared: &Shared) -> bool {
    let roles = &shared.settings.identity.default_roles;
    roles.contains(&DefaultRole::Host)
}

impl Class {
    pub fn by_token(shared: &Shared, caller: Caller) -> Self {
        let is_host = caller.roles.has(Role::HOST) && !is_hosting_open(shared);
        if caller.is_manager || is_host || caller.roles.has_other_staff_role() {
            Self::Staff
        } else if caller.is_anonymous || caller.roles.is_guest() {
            Self::Guest
        } else {
            Self::Account
        }
    }
}

/// Whether the caller has a role that the operator granted, or is trusted anyway.
pub(crate) fn has_staff_role(shared: &Shared, caller: Caller) -> bool {
    shared.identity.is_trusted() || Class::by_token(shared, caller) == Class::Staff
}

/// Whether quotas apply to the caller at all.
pub fn is_subject_to_quotas(shared: &Shared, caller: &Caller) -> bool {
    !shared.identity.is_trusted() && !caller.is_manager && !shared.edge.is_exempt(caller.address)
}

/// Selects a deployed unit's buckets. The default selects the gateway's own.
#[derive(Clone, Copy, Debug, Default)]
pub struct UnitQuota {
    salt: u64,
    /// An operator's limit for one account, in place of the settings.
    hourly: Option<u64>,
    /// The use always succeeds. Its debt delays the caller's later uses.
    pub(crate) may_overdraw: bool,
}

impl UnitQuota {
    /// A changed limit begins with full buckets.
    pub(crate) fn new(unit: &str, hourly: Option<u64>) -> Self {
        let salt = xxh3_64_with_seed(unit.as_bytes(), hourly.unwrap_or(0));
        Self {
            salt,
            hourly,
            may_overdraw: false,
        }
    }
}

/// One use of a resource.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    pub meter: &'static Meter,
    pub amount: u64,
    /// The keyed hash of a message's canonical recipient.
    pub recipient: Option<Uuid>,
    pub unit: UnitQuota,
}

impl Usage {
    pub const fn one(meter: &'static Meter) -> Self {
        Self::of(meter, 1)
    }

    pub const fn of(meter: &'static Meter, amount: usize) -> Self {
        Self {
            meter,
            amount: amount as u64,
            recipient: None,
            unit: UnitQuota {
                salt: 0,
                hourly: None,
                may_overdraw: false,
            },
        }
    }
}

/// A use that was counted. Dropping it keeps the count, so a client gains nothing by disconnecting.
#[derive(Debug, Default)]
pub struct Charge<'a>(Option<(&'a Counters, SmallVec<Debit, 4>)>);

impl Charge<'_> {
    pub fn refund(&self) {
        if let Some((counters, debits)) = &self.0 {
            counters.refund(debits);
        }
    }

    /// Refunds the use if the work was rejected. After `unavailable` the work may have been done.
    pub fn settle<T>(&self, result: Result<T, Failure>) -> Result<T, Failure> {
        let result = result.map_err(effects::resolve);
        if matches!(&result, Err(failure) if failure.code != ErrorCode::Unavailable) {
            self.refund();
        }
        result
    }
}

/// The counts of one gateway.
#[derive(Debug)]
pub(crate) struct Quotas {
    counters: CountersByMeter,
    /// Random, so that callers cannot choose colliding keys.
    seed: u64,
    started: Instant,
}

impl Quotas {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            counters: CountersByMeter::default(),
            seed,
            started: Instant::now(),
        }
    }

    fn take(
        &self,
        settings: &QuotaSettings,
        (caller, class): (Caller, Class),
        usage: Usage,
    ) -> Result<Charge<'_>, Exhausted> {
        if usage.amount == 0 || (class == Class::Staff && usage.meter.is_free_for_staff) {
            return Ok(Charge::default());
        }
        let limits = match usage.unit.hourly {
            None => (usage.meter.limits)(settings),
            Some(account) => QuotaLimits {
                account,
                address: account.saturating_mul(ACCOUNTS_PER_ADDRESS),
                total: 0,
                period_s: HOUR_S,
            },
        };
        let period_ns = limits.period_s * 1_000_000_000;
        let debit = |scope, id: u128, salt: u64, limit| {
            let key = xxh3_64_with_seed(&id.to_le_bytes(), self.seed ^ salt ^ usage.unit.salt);
            Debit::new((scope, key), usage.amount, (limit, period_ns))
        };
        let per_recipient = (usage.meter.per_recipient)(settings);
        let (account, network) = (caller.user.0.as_u128(), network_of(caller.address));
        let recipient = usage.recipient.map(|recipient| recipient.as_u128());
        let debits = [
            debit(Scope::Account, account, 0, limits.account).filter(|_| !caller.is_anonymous),
            recipient.and_then(|recipient| debit(Scope::Recipient, recipient, 0, per_recipient)),
            debit(Scope::Address, network, class as u64, limits.address),
            debit(Scope::Total, 0, class as u64, limits.total),
        ];
        // Only the narrowest bucket goes into debt, so that neighbours do not repay it.
        let (buckets, capacity_ns) = match usage.unit.may_overdraw {
            true => (1, u64::MAX),
            false => (debits.len(), period_ns),
        };
        let debits: SmallVec<_, _> = debits.into_iter().flatten().take(buckets).collect();
        let counters = self.counters.of(usage.meter.name);
        counters.take(
            &debits,
            capacity_ns,
            self.started.elapsed().as_nanos() as u64,
        )?;
        Ok(Charge(Some((counters, debits))))
    }
}

/// An IPv4 address, or the /56 of an IPv6 address: many providers give one household all 256 of its /64 networks.
pub fn network_of(address: IpAddr) -> u128 {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_ipv6_mapped().to_bits(),
        IpAddr::V6(address) => address.to_bits() >> 72 << 72,
    }
}

/// Counts a use. The caller's status in the application may give them a higher class than their token does.
/// It is normally looked up only when the quota of their token's class is exhausted.
///
/// # Errors
/// `quota_exceeded`, with a time to wait; `rate_limited` while the caller's status cannot be read.
pub async fn charge(shared: &Shared, caller: Caller, usage: Usage) -> Result<Charge<'_>, Failure> {
    if usage.amount == 0 || !is_subject_to_quotas(shared, &caller) {
        return Ok(Charge::default());
    }
    let mut class = Class::by_token(shared, caller);
    // One large body from an entity's staff would empty the buckets that they share with plain accounts.
    if class < Class::Staff
        && usage.meter.is_free_for_staff
        && usage.amount > SMALL_BYTES_MAX as u64
    {
        class = class.max(shared.app.caller_class(shared, caller).await?.0);
    }
    let settings = &shared.settings.quotas;
    let exhausted = match shared.quotas.take(settings, (caller, class), usage) {
        Ok(charge) => return Ok(charge),
        Err(exhausted) => exhausted,
    };
    let is_shared = matches!(exhausted.scope, Scope::Address | Scope::Total);
    if class < Class::Staff && (is_shared || usage.meter.is_free_for_staff) {
        let (verified_class, is_partial) = shared.app.caller_class(shared, caller).await?;
        if verified_class > class {
            return charge_as(shared, (caller, verified_class), usage);
        }
        if is_partial {
            return Err(status_unavailable());
        }
    }
    Err(rejection(usage.meter.name, exhausted))
}

/// Counts an anonymous HTTP request as a command of its sender's address. Each `purpose` has buckets of its own, which visitors
/// cannot use up; it begins with a slash, unlike a unit's name.
///
/// # Errors
/// `quota_exceeded`, with a time to wait.
pub async fn charge_sender(
    shared: &Shared,
    (extensions, headers): (&Extensions, &HeaderMap),
    purpose: &str,
) -> Result<(), Failure> {
    let address = shared
        .identity
        .address_of(extensions.get().copied(), headers);
    let mut usage = Usage::one(COMMANDS);
    usage.unit = UnitQuota::new(purpose, None);
    let sender = Caller::anonymous(Uuid::nil(), address);
    charge(shared, sender, usage).await.map(drop)
}

/// Like [`charge`], for a caller whose class is known. It does not check whether quotas apply to the caller.
pub fn charge_as(
    shared: &Shared,
    who: (Caller, Class),
    usage: Usage,
) -> Result<Charge<'_>, Failure> {
    let settings = &shared.settings.quotas;
    let taken = shared.quotas.take(settings, who, usage);
    taken.map_err(|exhausted| rejection(usage.meter.name, exhausted))
}

fn rejection(name: &'static str, exhausted: Exhausted) -> Failure {
    let whose = match exhausted.scope {
        Scope::Account => "your account",
        Scope::Recipient => "this recipient",
        Scope::Address => "your network address",
        Scope::Total => "this gateway",
    };
    let wait_s = exhausted.retry_after_ms.div_ceil(1_000);
    let text = format!("the quota `{name}` of {whose} is used up: try again in {wait_s} s");
    let labels = (exhausted.scope.label(), name);
    exceeded(labels, text, exhausted.retry_after_ms)
}

/// Counts and builds a `quota_exceeded` error; `by` and `what` are the metric labels for the scope and the quota.
/// It has its own code, because clients retry `rate_limited` automatically and this wait may be hours.
pub fn exceeded(
    (by, what): (&'static str, &'static str),
    text: String,
    retry_after_ms: u64,
) -> Failure {
    metrics::counter!("gateway_limited_total", "by" => by, "what" => what).increment(1);
    Failure {
        domain_code: Some(QUOTA_EXCEEDED),
        ..Failure::retry_after(ErrorCode::RateLimited, text, retry_after_ms)
    }
}

/// The rejection for a caller who may be entitled to reserved capacity, but whose lookup was partial. Clients retry it, unlike
/// `quota_exceeded`.
pub fn status_unavailable() -> Failure {
    let text = "the room for new users is used up, and your status cannot be looked up right now: try again shortly";
    Failure::retry_after(
        ErrorCode::RateLimited,
        text,
        UNKNOWN_STATUS_TTL.as_millis() as u64,
    )
}

/// How long the status of a plain caller is cached. It is short, because the status may be about to change.
pub const UNKNOWN_STATUS_TTL: Duration = Duration::from_secs(3);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_unit_has_its_own_quota_with_room_for_thousands_of_long_commands() {
        let (quotas, settings) = (Quotas::new(7), QuotaSettings::default());
        let mut caller = Caller::anonymous(Uuid::nil(), IpAddr::from([192, 0, 2, 1]));
        caller.is_anonymous = false;
        let saves = |unit, hourly| {
            let usage = Usage {
                unit: UnitQuota::new(unit, hourly),
                ..Usage::of(UNIT_COMMAND_BYTES, 14 << 10)
            };
            let save = || quotas.take(&settings, (caller, Class::Account), usage).ok();
            std::iter::from_fn(save).take(9_000).count()
        };
        assert!((4_600..9_000).contains(&saves("notes", None)));
        assert_eq!(saves("notes", Some(30 << 10)), 2);
        assert_eq!(saves("chat", Some(30 << 10)), 2);
        assert_eq!(saves("chat", Some(30 << 10)), 0);
        assert_eq!(saves("chat", Some(0)), 9_000);
    }

    #[test]
    fn an_overdraft_always_passes_and_delays_only_its_own_account() {
        let (quotas, settings) = (Quotas::new(7), QuotaSettings::default());
        let passes = |user: u128, may_overdraw: bool| {
            let mut caller = Caller::anonymous(Uuid::nil(), IpAddr::from([192, 0, 2, 1]));
            (caller.user.0, caller.is_anonymous) = (Uuid::from_u128(user), false);
            let mut usage = Usage::one(UNIT_COMMAND_BYTES);
            usage.unit = UnitQuota::new("jobs", Some(1));
            usage.unit.may_overdraw = may_overdraw;
            quotas
                .take(&settings, (caller, Class::Account), usage)
                .is_ok()
        };
        assert!((0..2 * ACCOUNTS_PER_ADDRESS).all(|_| passes(1, true)));
        assert!(!passes(1, false));
        assert!(passes(2, false));
    }

    #[test]
    fn a_household_is_one_network() {
        let network = |text: &str| network_of(text.parse().expect("an address"));
        assert_eq!(network("2001:db8:0:1::1"), network("2001:db8:0:ff::2"));
        assert_ne!(network("2001:db8:0:1::1"), network("2001:db8:0:100::1"));
        assert_eq!(network("192.0.2.1"), network("::ffff:192.0.2.1"));
        assert_ne!(network("192.0.2.1"), network("192.0.2.2"));
    }
}
