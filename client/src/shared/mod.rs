//! A client that many tasks use at once.

mod partition;
mod routing;
mod task;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use uuid::Uuid;

use self::routing::{Route, Router};
use crate::code::Code;
use crate::engine::{
    self, Attempt, Call, Connection, DEADLINE_DEFAULT, Kind, MESSAGE_BYTES_MAX, Mode,
};
use crate::error::Error;
use crate::finite;
use crate::gateways::Gateways;
use crate::identity::Identity;
use crate::message::{Quoted, Request};

/// Retries must end before the grid forgets their idempotency key, after ten minutes.
const DEADLINE_MAX: Duration = Duration::from_secs(8 * 60);

/// The caller as the grid sees it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Caller {
    /// The ID that spaces and units see; `None` without a token.
    pub user: Option<Uuid>,
    /// Built-in roles, and those of spaces and units as `NAME:ROLE`.
    pub roles: Vec<String>,
    /// The end of the token's lifetime, in RFC 3339.
    pub expires_at: Option<String>,
}

/// One user's connection to a grid, for concurrent calls and for [spaces](crate::spaces).
///
/// Clones share one WebSocket, which closes when the last clone, space and watch is dropped. A background task keeps it
/// alive, renews the token and fails over to the next gateway. A command is retried with the same idempotency key until
/// its deadline. Concurrent calls run in any order, and a call whose future is dropped may still run.
///
/// A busy client also connects to its other gateways, and sends each call for an entry or an entity to its leader's gateway.
#[derive(Clone, Debug)]
pub struct SharedClient {
    attempts: mpsc::Sender<Attempt>,
    renewals: mpsc::Sender<Attempt>,
    /// Whether a rejected token may be followed by a valid one.
    pub(crate) can_renew: bool,
    /// `None` with a single gateway.
    router: Option<Arc<Router>>,
    /// Random, so that the user's other clients have other idempotency keys.
    seed: u128,
    next_id: Arc<AtomicU64>,
    deadline: Duration,
}

impl SharedClient {
    /// Connects to one of the gateways, chosen at random. Connecting and each later call have a deadline of 30 seconds.
    pub async fn connect(gateways: Gateways, identity: Identity) -> Result<Self, Error> {
        Self::connect_within(gateways, identity, DEADLINE_DEFAULT).await
    }

    /// Like [`Self::connect`], with a custom deadline. A deadline beyond eight minutes counts as eight minutes.
    pub async fn connect_within(
        gateways: Gateways,
        identity: Identity,
        deadline: Duration,
    ) -> Result<Self, Error> {
        let mut random = [0; 16];
        getrandom::fill(&mut random).map_err(|error| Error::unreachable(&error))?;
        let (attempts, renewals, receiver) = task::Inbox::new();
        let (can_renew, identity) = (identity.has_source(), identity.serialised());
        let connection = Connection::new(
            gateways.clone(),
            random[0].into(),
            identity.clone(),
            Mode::Shared,
        );
        let router = (gateways.count() > 1).then(Arc::<Router>::default);
        if let Some(router) = router.clone() {
            let routing = Arc::clone(&router).run(attempts.downgrade(), gateways, identity);
            let routing = tokio::spawn(routing);
            let on_connect =
                move |gateway: usize| router.main_gateway.store(gateway, Ordering::Relaxed);
            tokio::spawn(async move {
                task::run(connection, receiver, on_connect).await;
                routing.abort();
            });
        } else {
            tokio::spawn(task::run(connection, receiver, |_| {}));
        }
        let client = Self {
            attempts,
            renewals,
            can_renew,
            router,
            seed: u128::from_le_bytes(random),
            next_id: Arc::default(),
            deadline: deadline.min(DEADLINE_MAX),
        };
        let id = client.new_id();
        client
            .send(id, Request::Ping.write(id), Kind::Query)
            .await?;
        Ok(client)
    }

    /// Makes any call that the gateway's `asyncapi.json` lists with its fields in `data`, such as `unit_command`.
    pub async fn call<R: DeserializeOwned>(
        &self,
        name: &str,
        data: &impl Serialize,
    ) -> Result<R, Error> {
        let data = encode(data).map_err(|error| Error::unsendable(&error))?;
        self.request(name, data, Kind::Command).await
    }

    /// Gets the user ID and the roles that the grid has derived from this client's identity.
    pub async fn whoami(&self) -> Result<Caller, Error> {
        let data = "{}".to_owned();
        self.request("get_caller", data, Kind::Query).await
    }

    pub(crate) fn new_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    /// The idempotency key or the topic ID of a request.
    pub(crate) fn unique(&self, id: u64) -> Uuid {
        Uuid::from_u128(self.seed ^ u128::from(id))
    }

    pub(crate) async fn request<R: DeserializeOwned>(
        &self,
        name: &str,
        data: String,
        kind: Kind,
    ) -> Result<R, Error> {
        let direct = self
            .router
            .as_ref()
            .filter(|_| !matches!(kind, Kind::Renewal))
            .and_then(|router| router.route(name, &data));
        let (id, name) = (self.new_id(), Quoted(name));
        let text = match kind.is_mutation() {
            true => {
                let key = self.unique(id);
                format!(r#"{{"type":{name},"id":{id},"key":"{key}","data":{data}}}"#)
            }
            false => format!(r#"{{"type":{name},"id":{id},"data":{data}}}"#),
        };
        drop(data);
        decode(&self.send_via(direct, id, text, kind).await?)
    }

    /// Retries a message until it gets a final response or its deadline passes. Returns the reply's data.
    pub(crate) async fn send(&self, id: u64, text: String, kind: Kind) -> Result<String, Error> {
        self.send_via(None, id, text, kind).await
    }

    async fn send_via(
        &self,
        direct: Option<mpsc::Sender<Attempt>>,
        id: u64,
        text: String,
        kind: Kind,
    ) -> Result<String, Error> {
        if text.len() > MESSAGE_BYTES_MAX {
            let message = format!(
                "the call has {} bytes, and a message at most {MESSAGE_BYTES_MAX}: split the value or the batch",
                text.len()
            );
            return Err(Error::local(Code::MessageTooLarge, message, Value::Null));
        }
        let main = match kind {
            Kind::Renewal => self.renewals.clone(),
            _ => self.attempts.clone(),
        };
        let call = Call::new(id, text, kind);
        engine::send(Route { direct, main }, call, self.deadline).await
    }
}

/// Rejects NaN and the infinities, which the grid would receive as `null`.
pub(crate) fn encode(data: &impl Serialize) -> Result<String, String> {
    let json = finite::to_vec(data).map_err(|error| error.to_string())?;
    String::from_utf8(json).map_err(|error| error.to_string())
}

/// The error keeps the reply, which may be the only copy of a taken entry.
pub(crate) fn decode<R: DeserializeOwned>(reply: &str) -> Result<R, Error> {
    serde_json::from_str(reply).map_err(|error| {
        let message = format!("the call succeeded, but its reply does not fit the Rust type ({error}): read it as a `Value`");
        Error::local(Code::Other, message, json!({"code": "unexpected_type", "reply": reply}))
    })
}
