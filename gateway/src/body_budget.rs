//! One memory budget for all large bodies of a gateway: JSON over HTTP and WebSockets, and uploads.
//!
//! A body reserves its length before it is received, and the estimated size of its parsed form before it is parsed. The two
//! come from separate pools, so requests that wait to be parsed cannot block each other for ever. Callers who are not
//! staff have small pools of their own, and never queue ahead of staff.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// The longest body that needs no reservation and is parsed on a request worker.
pub(crate) const SMALL_BYTES_MAX: usize = 16 << 10;
/// How long a request waits for memory before it is rejected with `overloaded`.
const RESERVE_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_AFTER_MS: u64 = 1_000;
/// The limit on large staff requests that are parsed or handled concurrently. Each has a thread.
const STAFF_THREADS_MAX: u32 = 16;
/// The same for other callers, who must leave the processor to short requests.
const PUBLIC_THREADS_MAX: u32 = 2;

/// The part of the budget that a request uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tier {
    Staff,
    Public,
}

/// Memory that returns to the budget when this is dropped.
pub(crate) type Reservation = OwnedSemaphorePermit;

/// Counts KiB, because a semaphore hands out at most `u32::MAX` permits at once.
#[derive(Debug)]
struct Pool {
    free_kib: Arc<Semaphore>,
    kib: u32,
}

fn kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(1 << 10)).unwrap_or(u32::MAX)
}

impl Pool {
    fn new(bytes: usize) -> Self {
        let kib = kib(bytes);
        Self {
            free_kib: Arc::new(Semaphore::new(kib as usize)),
            kib,
        }
    }

    async fn reserve(&self, kib: u32, wait: Duration) -> Result<Reservation, Failure> {
        if kib > self.kib {
            let text =
                "this body needs more memory than the gateway allows: send it in smaller parts";
            return Err(Failure::new(ErrorCode::MessageTooLarge, text));
        }
        let free = Arc::clone(&self.free_kib);
        let reserved = match wait.is_zero() {
            true => free.try_acquire_many_owned(kib).ok(),
            false => {
                let waited = tokio::time::timeout(wait, free.acquire_many_owned(kib));
                waited.await.ok().and_then(Result::ok)
            }
        };
        reserved.ok_or_else(|| {
            let text = "many large requests are under way: send this one again in a moment";
            Failure::retry_after(ErrorCode::Overloaded, text, RETRY_AFTER_MS)
        })
    }
}

#[derive(Debug)]
pub struct BodyBudget {
    staff_received: Pool,
    staff_parsed: Pool,
    public_received: Pool,
    public_parsed: Pool,
}

impl BodyBudget {
    pub(crate) fn new(bytes: usize) -> Self {
        let share = |parts_of_128: usize| Pool::new(bytes / 128 * parts_of_128);
        Self {
            staff_received: share(24),
            staff_parsed: share(101),
            public_received: share(1),
            public_parsed: share(2),
        }
    }

    /// Reserves memory for the bytes of a body. Only staff wait for it.
    pub async fn reserve_receive(&self, tier: Tier, bytes: usize) -> Result<Reservation, Failure> {
        let (pool, wait) = match tier {
            Tier::Staff => (&self.staff_received, RESERVE_TIMEOUT),
            Tier::Public => (&self.public_received, Duration::ZERO),
        };
        pool.reserve(kib(bytes), wait).await
    }

    /// Reserves memory for a parsed body, and with it one of the tier's threads.
    pub(crate) async fn reserve_parse(
        &self,
        tier: Tier,
        bytes: usize,
    ) -> Result<Reservation, Failure> {
        let (pool, threads) = match tier {
            Tier::Staff => (&self.staff_parsed, STAFF_THREADS_MAX),
            Tier::Public => (&self.public_parsed, PUBLIC_THREADS_MAX),
        };
        pool.reserve(kib(bytes).max(pool.kib / threads), RESERVE_TIMEOUT)
            .await
    }

    /// Reserves memory for decoding an upload. Only the decoder knows the real size, so an estimate above the pool reserves the whole pool.
    pub async fn reserve_decode(&self, bytes: usize) -> Result<Reservation, Failure> {
        let pool = &self.staff_parsed;
        pool.reserve(kib(bytes).min(pool.kib), RESERVE_TIMEOUT)
            .await
    }
}

/// An estimate of the memory that parsing takes, from the document's shape. Length alone says little: `{"a":1}` becomes a
/// tree node of over 600 bytes.
pub(crate) fn parsing_bytes(json: &str) -> usize {
    let weight = |byte| match byte {
        b'{' => 768,
        b'[' => 160,
        b',' => 96,
        _ => 4,
    };
    json.bytes().map(weight).sum()
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    const MIB: usize = 1 << 20;

    #[tokio::test]
    async fn strangers_exhaust_only_their_own_share() {
        let budget = BodyBudget::new(64 * MIB);
        let held = budget
            .reserve_receive(Tier::Public, MIB / 2)
            .await
            .expect("room");
        let full = budget
            .reserve_receive(Tier::Public, 1)
            .await
            .expect_err("full");
        assert_eq!(full.code, ErrorCode::Overloaded);
        let staff = budget.reserve_receive(Tier::Staff, 12 * MIB).await;
        drop((staff.expect("reserved for staff"), held));
        drop(
            budget
                .reserve_receive(Tier::Public, MIB / 2)
                .await
                .expect("freed"),
        );
    }

    #[tokio::test]
    async fn parsing_waits_for_memory_and_rejects_a_body_that_can_never_fit() {
        let budget = BodyBudget::new(64 * MIB);
        let first = budget
            .reserve_parse(Tier::Staff, 30 * MIB)
            .await
            .expect("room");
        let mut second = Box::pin(budget.reserve_parse(Tier::Staff, 30 * MIB));
        assert!(second.as_mut().now_or_never().is_none());
        drop(first);
        drop(second.await.expect("its turn"));
        let never = budget.reserve_parse(Tier::Staff, 51 * MIB).await;
        assert_eq!(
            never.expect_err("too large").code,
            ErrorCode::MessageTooLarge
        );
    }
}
