//! The partition writers' connection pool: a few connections, or a single one used in turns.
//!
//! A connection returns to the pool only through an explicit release, when the caller knows that it is reusable. A lease that
//! ends in any other way, including task cancellation, closes the connection. A session that is still busy or holds a lock is
//! therefore never reused, and its pool slot is free at once.
//!
//! A single-connection database serves other clients only while the pump is disconnected. The writers therefore share one
//! connection for a round and then close it. A report that is waiting to connect is served before the next round.

use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use sqlx::{Connection, Executor, PgConnection};
use tokio::sync::{Semaphore, SemaphorePermit, watch};
use uuid::Uuid;

use super::claim::{PUMP_APPLICATION, admit_session};
use crate::database::{Address, wait_for_outage, within};

/// How long a writer waits for a free connection.
pub(super) const ACQUIRE_WAIT: Duration = Duration::from_secs(10);
/// The timeout for one transaction, after which its connection is discarded.
pub const WRITE_WAIT: Duration = Duration::from_secs(90);
/// The timeout for configuring a new session.
const SESSION_WAIT: Duration = Duration::from_secs(10);
/// How long an idle connection is kept.
const IDLE_MAX: Duration = Duration::from_secs(300);
/// The maximum age of a connection, because the address may later resolve to another server.
const LIFETIME_MAX: Duration = Duration::from_secs(1_800);
/// The timeout for closing a connection gracefully.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest that the writers keep a single-connection database to themselves.
const ROUND_MAX: Duration = Duration::from_millis(250);

/// Session settings for all pump connections. The updates join a small array with a large table. That is cheap only through the
/// table's key, so other plans are disabled, regardless of a new table's statistics. Plans are not cached, because a plan for a
/// table of a few rows would still read all of it once it has grown. The timeouts release the lock on the checkpoint
/// row if a pump hangs.
pub(super) const SESSION: &str = "SET jit = off; SET enable_hashjoin = off; SET enable_mergejoin = off; \
     SET enable_seqscan = off; SET plan_cache_mode = force_custom_plan; SET statement_timeout = '60s'; \
     SET idle_in_transaction_session_timeout = '60s'";

/// The connection pool.
#[derive(Debug)]
pub struct Connections {
    address: Address,
    /// Whether the database serves only one connection at a time.
    is_single: bool,
    /// The grid whose database every new connection must reach.
    grid_id: OnceLock<Uuid>,
    /// One permit for each connection that may be open.
    permits: Semaphore,
    idle: Mutex<Vec<OpenConnection>>,
    waiting: AtomicUsize,
    /// Whether the last attempt to connect failed.
    is_unreachable: watch::Sender<bool>,
}

#[derive(Debug)]
struct OpenConnection {
    connection: PgConnection,
    opened_at: Instant,
    used_at: Instant,
}

/// A connection checked out of the pool.
#[derive(Debug)]
pub struct Lease<'a> {
    // Drop order matters: the connection must close before its permit is released.
    open: OpenConnection,
    permit: SemaphorePermit<'a>,
    pool: &'a Connections,
}

impl Connections {
    pub fn new(url: &str, is_single: bool, connections_max: u32) -> Result<Arc<Self>, sqlx::Error> {
        let permits = match is_single {
            true => 1,
            false => usize::try_from(connections_max)
                .unwrap_or(usize::MAX)
                .max(1),
        };
        Ok(Arc::new(Self {
            address: Address::parse(url)?,
            is_single,
            permits: Semaphore::new(permits.min(Semaphore::MAX_PERMITS)),
            idle: Mutex::default(),
            grid_id: OnceLock::new(),
            waiting: AtomicUsize::new(0),
            is_unreachable: watch::Sender::new(false),
        }))
    }

    pub(super) fn restrict_to(&self, grid_id: Uuid) {
        self.grid_id.get_or_init(|| grid_id);
    }

    pub(super) fn address(&self) -> &Address {
        &self.address
    }

    pub(super) fn is_single(&self) -> bool {
        self.is_single
    }

    /// Returns a connection to a writable server as soon as one is free.
    pub async fn acquire(&self) -> Result<Lease<'_>, sqlx::Error> {
        let waiter = WaiterGuard::new(&self.waiting);
        let permit = match self.is_single {
            // No timeout is needed: waiters are served in order, and leases are short.
            true => self.permits.acquire().await,
            false => tokio::time::timeout(ACQUIRE_WAIT, self.permits.acquire())
                .await
                .map_err(|_| sqlx::Error::PoolTimedOut)?,
        };
        let permit = permit.map_err(|_| sqlx::Error::PoolClosed)?;
        drop(waiter);
        let open = self.take_idle();
        Ok(Lease {
            open: match open {
                Some(open) => open,
                None => self.open().await?,
            },
            permit,
            pool: self,
        })
    }

    fn idle(&self) -> MutexGuard<'_, Vec<OpenConnection>> {
        // A panic cannot leave the list inconsistent, so poisoning is ignored.
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the most recently used idle connection, after closing the expired ones.
    fn take_idle(&self) -> Option<OpenConnection> {
        let mut idle = self.idle();
        idle.retain(|open| {
            open.used_at.elapsed() < IDLE_MAX && open.opened_at.elapsed() < LIFETIME_MAX
        });
        idle.pop()
    }

    async fn open(&self) -> Result<OpenConnection, sqlx::Error> {
        let connected = self.address.connect_to_write(PUMP_APPLICATION).await;
        self.is_unreachable.send_replace(connected.is_err());
        let mut connection = connected?;
        within(SESSION_WAIT, connection.execute(SESSION)).await?;
        if let Some(grid_id) = self.grid_id.get() {
            within(SESSION_WAIT, admit_session(&mut connection, *grid_id)).await?;
        }
        Ok(OpenConnection {
            connection,
            opened_at: Instant::now(),
            used_at: Instant::now(),
        })
    }

    /// Completes when another task connects after the current outage. Never completes if there is no outage.
    pub(super) async fn outage_ended(&self) {
        let mut is_unreachable = self.is_unreachable.subscribe();
        if !*is_unreachable.borrow() {
            return std::future::pending().await;
        }
        // This cannot fail, because `self` owns the sender.
        let _ = is_unreachable
            .wait_for(|is_unreachable| !is_unreachable)
            .await;
    }

    /// Fails if the address leads to a connection pooler that shares sessions.
    pub(super) async fn reject_pooler(&self, lease: &mut Lease<'_>) -> Result<(), sqlx::Error> {
        match self.is_single {
            true => Ok(()),
            false => self.address.reject_pooler(lease).await,
        }
    }

    /// Waits until the server has become unreachable or no longer has a session with this process ID.
    pub(super) async fn wait_for_outage(&self, session: i32) -> sqlx::Error {
        wait_for_outage(&self.address, Some(session)).await
    }

    /// Closes the pool and its idle connections. Later calls to `acquire` fail.
    pub async fn close(&self) {
        self.permits.close();
        let idle = std::mem::take(&mut *self.idle());
        for open in idle {
            close_gracefully(open).await;
        }
    }
}

/// Counts a waiting task until it is dropped, which includes cancellation.
struct WaiterGuard<'a>(&'a AtomicUsize);

impl<'a> WaiterGuard<'a> {
    fn new(waiting: &'a AtomicUsize) -> Self {
        waiting.fetch_add(1, Ordering::Relaxed);
        Self(waiting)
    }
}

impl Drop for WaiterGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Lease<'_> {
    /// Releases a connection that the next writer can reuse.
    pub async fn release(self) {
        let (mut open, pool) = (self.open, self.pool);
        let has_waiters = pool.waiting.load(Ordering::Relaxed) > 0;
        let keep_open = match pool.is_single {
            true => has_waiters && open.opened_at.elapsed() < ROUND_MAX,
            false => !pool.permits.is_closed(),
        };
        if keep_open {
            // The driver would keep the buffers of its largest statement.
            open.connection.shrink_buffers();
            open.used_at = Instant::now();
            pool.idle().push(open);
        } else {
            close_gracefully(open).await;
        }
        drop(self.permit);
    }

    /// Releases the connection after a success, and discards it after an error.
    pub(super) async fn finish<T, E>(self, result: Result<T, E>) -> Result<T, E> {
        match result.is_ok() {
            true => self.release().await,
            false => self.discard(),
        }
        result
    }

    /// Closes a failed connection and all idle ones. They probably share the cause, such as a failover that left their server
    /// read-only.
    pub(super) fn discard(self) {
        self.pool.idle().clear();
    }
}

async fn close_gracefully(open: OpenConnection) {
    if let Err(error) = within(CLOSE_TIMEOUT, open.connection.close()).await {
        tracing::debug!(%error, "the database connection did not close in an orderly way");
    }
}

impl Deref for Lease<'_> {
    type Target = PgConnection;

    fn deref(&self) -> &PgConnection {
        &self.open.connection
    }
}

impl DerefMut for Lease<'_> {
    fn deref_mut(&mut self) -> &mut PgConnection {
        &mut self.open.connection
    }
}
