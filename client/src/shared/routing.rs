//! Sends a call's first attempt to the gateway of its partition's leader.
//!
//! A busy client opens a *direct connection* to each other gateway that it was given, and asks once a second which
//! partitions are led there. No call waits for such a connection, and every retry uses the main one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde::Deserialize;
use serde_json::json;
use tokio::sync::mpsc::{Sender, WeakSender};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::partition::{Target, is_routable};
use super::task;
use crate::engine::{self, Attempt, Call, Connection, Driver, Failure, Kind, Mode};
use crate::gateways::Gateways;
use crate::identity::Identity;
use crate::socket::SocketError;

const TICK: Duration = Duration::from_secs(1);
/// Fewer calls in a tick would save less than the pings cost.
const BUSY_CALLS_MIN: usize = 10;
const QUIET_TICKS_MAX: u32 = 30;
/// For a ping, and for the last calls of a direct connection.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
const RECONNECT_PAUSE: Duration = Duration::from_secs(10);
/// Calls for further or longer entity types use the main connection.
const ENTITY_TYPES_MAX: usize = 64;
const ENTITY_TYPE_BYTES_MAX: usize = 160;
/// Above the IDs of calls, and below the session's own.
const PING_ID: u64 = 1 << 51;

#[derive(Deserialize)]
struct Pong {
    /// `None` from an older gateway, and from one that has no connections to spare.
    routes: Option<Routes>,
}

#[derive(Debug, Deserialize)]
struct Routes {
    /// Differs between grids.
    grid: Option<String>,
    partitions: u16,
    leads: BTreeSet<u16>,
    grouped: BTreeMap<String, bool>,
}

#[derive(Debug, Default)]
struct State {
    /// The main gateway's answer. `None` while the client does not route.
    main: Option<Arc<Routes>>,
    /// By gateway: the partitions that are led there, and the connection.
    direct: BTreeMap<usize, (BTreeSet<u16>, Sender<Attempt>)>,
    entity_types: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub(super) struct Router {
    pub(super) main_gateway: AtomicUsize,
    /// Since the last tick.
    calls: AtomicUsize,
    state: Mutex<State>,
}

impl Router {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The direct connection for a call, if there is one.
    pub(super) fn route(&self, name: &str, data: &str) -> Option<Sender<Attempt>> {
        if !is_routable(name) {
            return None;
        }
        self.calls.fetch_add(1, Ordering::Relaxed);
        let main = self.state().main.clone()?;
        let target: Target<'_> = serde_json::from_str(data).ok()?;
        let is_grouped = match target.entity_type() {
            Some(entity_type) => self.is_grouped(&main, entity_type)?,
            None => false,
        };
        let partition = target.partition(main.partitions, is_grouped)?;
        let state = self.state();
        let mut direct = state.direct.values();
        let (_, sender) = direct.find(|(leads, _)| leads.contains(&partition))?;
        Some(sender.clone())
    }

    /// An unknown type is added to the next ping.
    fn is_grouped(&self, main: &Routes, entity_type: &str) -> Option<bool> {
        let known = main.grouped.get(entity_type).copied();
        if known.is_none() && entity_type.len() <= ENTITY_TYPE_BYTES_MAX {
            let mut state = self.state();
            if state.entity_types.len() < ENTITY_TYPES_MAX {
                state.entity_types.insert(entity_type.to_owned());
            }
        }
        known
    }

    /// Never returns. Dropping the future closes the direct connections.
    pub(super) async fn run(
        self: Arc<Self>,
        main: WeakSender<Attempt>,
        gateways: Gateways,
        identity: Identity,
    ) {
        let (mut tasks, mut ticks_left) = (JoinSet::new(), 0_u32);
        loop {
            sleep(TICK).await;
            ticks_left = match self.calls.swap(0, Ordering::Relaxed) >= BUSY_CALLS_MIN {
                true => QUIET_TICKS_MAX,
                false => ticks_left.saturating_sub(1),
            };
            let Some(sender) = main.upgrade().filter(|_| ticks_left > 0) else {
                self.state().main = None;
                continue;
            };
            let entity_types = self.state().entity_types.clone();
            if let Some(pong) = ping(sender, entity_types).await {
                self.state().main = pong.routes.map(Arc::new);
            }
            for gateway in tasks.len()..gateways.count() {
                let router = Arc::clone(&self);
                tasks.spawn(router.keep_connected(gateway, gateways.clone(), identity.clone()));
            }
        }
    }

    fn wants(&self, gateway: usize) -> bool {
        self.state().main.is_some() && gateway != self.main_gateway.load(Ordering::Relaxed)
    }

    async fn keep_connected(
        self: Arc<Self>,
        gateway: usize,
        gateways: Gateways,
        identity: Identity,
    ) {
        loop {
            while !self.wants(gateway) {
                sleep(TICK).await;
            }
            let mut connection =
                Connection::new(gateways.clone(), gateway, identity.clone(), Mode::Shared);
            if let Err(error) = connection.connect().await {
                tracing::debug!(%error, "no direct connection");
            }
            // Renewals use the main connection.
            let (sender, _, mut attempts) = task::Inbox::new();
            tokio::select! {
                () = task::serve(&mut connection, &mut attempts) => {}
                () = self.follow_leaders(gateway, sender) => {}
            }
            self.state().direct.remove(&gateway);
            // Fails the unanswered attempts, which are then retried.
            drop((connection, attempts));
            sleep(RECONNECT_PAUSE).await;
        }
    }

    /// Returns when the direct connection should close.
    async fn follow_leaders(&self, gateway: usize, sender: Sender<Attempt>) {
        while self.wants(gateway) {
            let Some(pong) = ping(sender.clone(), BTreeSet::new()).await else {
                return;
            };
            let Some(routes) = pong.routes.filter(|routes| !routes.leads.is_empty()) else {
                break;
            };
            let Some(main) = self.state().main.clone() else {
                break;
            };
            if routes.grid != main.grid {
                tracing::warn!(
                    gateway,
                    "the addresses belong to different grids: list only one grid's gateways"
                );
                return;
            }
            self.state()
                .direct
                .insert(gateway, (routes.leads, sender.clone()));
            sleep(TICK).await;
        }
        let was_used = self.state().direct.remove(&gateway).is_some();
        if was_used {
            sleep(ANSWER_TIMEOUT).await;
        }
    }
}

async fn ping(connection: Sender<Attempt>, entity_types: BTreeSet<String>) -> Option<Pong> {
    let text = json!({"type": "ping", "id": PING_ID, "routes": entity_types}).to_string();
    let call = Call::new(PING_ID, text, Kind::Query);
    let reply = engine::send(connection, call, ANSWER_TIMEOUT).await.ok()?;
    serde_json::from_str(&reply).ok()
}

/// The connections for one call.
pub(super) struct Route {
    pub(super) direct: Option<Sender<Attempt>>,
    pub(super) main: Sender<Attempt>,
}

impl Driver for Route {
    async fn attempt(&mut self, call: Arc<Call>) -> Result<String, Failure> {
        let Some(direct) = self.direct.take() else {
            return self.main.attempt(call).await;
        };
        let (attempt, response) = Attempt::new(call);
        direct
            .send(attempt)
            .await
            .map_err(|_| SocketError::Closed)?;
        // An attempt that enters a closing channel is dropped only with the last sender.
        drop(direct);
        response.await.map_err(|_| SocketError::Closed)?
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;

    use super::*;

    const ENTRY: &str = r#"{"space":"jobs","key":"a"}"#;

    #[tokio::test]
    async fn calls_go_directly_while_the_gateway_leads() {
        let routes = json!({"partitions": 1, "leads": [0], "grouped": {}});
        let router = Router::default();
        router.state().main = Some(Arc::new(Routes::deserialize(&routes).unwrap()));
        let (sender, mut pings) = mpsc::channel::<Attempt>(1);
        let gateway = async {
            let pong = json!({"routes": routes}).to_string();
            pings.recv().await.unwrap().reply.send(Ok(pong)).unwrap();
            let second = pings.recv().await.unwrap();
            assert!(router.route("space_write", ENTRY).is_some());
            assert!(router.route("space_take", ENTRY).is_none());
            assert!(
                router
                    .route("unit_query", r#"{"entity":"a/b/c"}"#)
                    .is_none()
            );
            assert!(router.state().entity_types.contains("a/b"));
            second.reply.send(Ok("{}".to_owned())).unwrap();
        };
        tokio::join!(router.follow_leaders(1, sender), gateway);
        assert!(router.route("space_write", ENTRY).is_none());
    }

    #[tokio::test]
    async fn a_gateway_of_another_grid_gets_no_calls() {
        let routes = |grid| json!({"grid": grid, "partitions": 1, "leads": [0], "grouped": {}});
        let router = Router::default();
        router.state().main = Some(Arc::new(Routes::deserialize(&routes("a")).unwrap()));
        let (sender, mut pings) = mpsc::channel::<Attempt>(1);
        let gateway = async {
            let pong = json!({"routes": routes("b")}).to_string();
            pings.recv().await.unwrap().reply.send(Ok(pong)).unwrap();
            assert!(pings.recv().await.is_none(), "the connection is given up");
        };
        tokio::join!(router.follow_leaders(1, sender), gateway);
        assert!(router.route("space_write", ENTRY).is_none());
    }

    #[tokio::test]
    async fn the_main_connection_retries_a_lost_attempt() {
        let (direct, mut lost) = mpsc::channel::<Attempt>(1);
        let (main, mut retries) = mpsc::channel::<Attempt>(1);
        let route = Route {
            direct: Some(direct),
            main,
        };
        let gateways = async {
            drop(lost.recv().await.unwrap());
            let retry = retries.recv().await.unwrap();
            retry.reply.send(Ok("7".to_owned())).unwrap();
        };
        let call = Call::new(1, String::new(), Kind::Write);
        let (reply, ()) = tokio::join!(
            engine::send(route, call, engine::DEADLINE_DEFAULT),
            gateways
        );
        assert_eq!(reply.unwrap(), "7");
    }
}
