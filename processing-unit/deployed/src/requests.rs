//! The types and limits of requests with answers, to other entities and to outside services. Their field names are stored.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::json::Json;
use crate::limits::TEXT_BYTES_MAX;
use crate::names::{Address, truncate, webhook_receiver};

/// The longest timeout of a request.
pub const TIMEOUT_MS_MAX: u64 = 3_600_000;
/// A unit's unanswered requests from one partition to one service, or to all entities.
pub const OPEN_REQUESTS_MAX: u32 = 4_096;
/// All unanswered requests of a unit in one partition.
pub const UNIT_REQUESTS_MAX: usize = 16_384;
/// How long a request to a service is repeated. Many services forget an idempotency key after 24 hours.
pub const RETRY_PERIOD_MS: u64 = 23 * 3_600_000;
/// Why a request is not repeated after [`RETRY_PERIOD_MS`].
pub const KEY_EXPIRED: &str = "after 23 hours the service may have forgotten the key: check its records, then retry or discard this one task";
/// The longest attempt of a request to a service.
pub const ATTEMPT_MS_MAX: u64 = 60_000;
/// The longest wait of an operator's answer: for one attempt, and the commit of its result.
pub const ANSWER_WAIT_MS: u64 = ATTEMPT_MS_MAX + 5_000;
pub(crate) const CONTRADICTED: &str = "the receiver's answer contradicts an operator's: check the entity, correct it if needed, then discard this failed task";
/// The path and query that a handler appends to a service's URL.
const PATH_BYTES_MAX: usize = 1 << 10;

/// The result of a request, as its reply handler receives it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// The receiver's output.
    Ok(Json),
    /// The receiver has declined.
    Rejected {
        /// The receiver's error code.
        code: String,
        /// The receiver's explanation.
        message: String,
    },
    /// The request has had no effect, and never will.
    NotDone(String),
    /// The request may have had its effect, or may still have it. Only this response is not final.
    Unknown(String),
}

impl Response {
    /// The field `answer` of a reply handler's input.
    pub(crate) fn to_json(&self) -> Json {
        let text = |text: &str| Json::text(truncate(text, TEXT_BYTES_MAX));
        Json::object(&[match self {
            Self::Ok(output) => ("ok", output.clone()),
            Self::Rejected { code, message } => (
                "rejected",
                Json::object(&[("code", text(code)), ("message", text(message))]),
            ),
            Self::NotDone(reason) => ("not_done", text(reason)),
            Self::Unknown(reason) => ("unknown", text(reason)),
        }])
    }
}

/// A request's final answer that does not come as the result of its outbox job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinalAnswer {
    /// The requesting entity.
    pub from: Address,
    /// See [`ListedRequest::id`].
    pub id: Uuid,
    /// Never [`Response::Unknown`].
    pub response: Response,
    /// The operator's user ID. `None` for the service's own answer, from an attempt that has outlived its job or its leader.
    pub by: Option<Uuid>,
}

/// An open request, as operators see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListedRequest {
    /// A service knows it as the `Idempotency-Key`.
    pub id: Uuid,
    /// The requesting entity, as `type/id`.
    pub entity: String,
    /// A service's name, or an entity's `type/id`.
    pub receiver: String,
    /// The note for the reply handler, as JSON text.
    pub context: String,
    /// Whether the entity was sent `unknown`.
    pub is_overdue: bool,
    /// Whether an operator's answer waits for the last attempt to end.
    pub is_answered: bool,
}

/// The correlation ID and the deadline of a request to an entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestHeader {
    /// The correlation ID, which the response repeats.
    pub id: Uuid,
    /// The receiver does not run the handler after this time.
    pub deadline: Timestamp,
}

/// The HTTP method of a request to a service, and the part of the URL that the handler chooses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// In capitals.
    pub method: String,
    /// Empty, or begins with `/` or `?`.
    pub path: String,
}

impl Route {
    /// Parses `METHOD` or `METHOD /path?query`. An empty text means `POST`.
    ///
    /// # Errors
    /// A message that states the rule.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (method, path) = match text {
            "" => ("POST", ""),
            _ => text.split_once(' ').unwrap_or((text, "")),
        };
        if !["GET", "POST", "PUT", "PATCH", "DELETE"].contains(&method) {
            return Err("a request's method is GET, POST, PUT, PATCH or DELETE".to_owned());
        }
        let is_plain =
            |byte: u8| byte.is_ascii_alphanumeric() || b"-._~%!$&'()*+,;=:@/?".contains(&byte);
        // The operator's secret must reach only paths below the assigned URL.
        let has_path_traversal = || {
            let segments = path.split('?').next().unwrap_or_default();
            let decoded = segments.to_ascii_lowercase().replace("%2e", ".");
            decoded.contains("..")
        };
        let has_valid_start = path.is_empty() || path.starts_with(['/', '?']);
        if !has_valid_start
            || path.len() > PATH_BYTES_MAX
            || !path.bytes().all(is_plain)
            || has_path_traversal()
        {
            return Err(format!(
                "a request's path begins with / or ?, is percent-encoded, and has at most {PATH_BYTES_MAX} bytes and no `..`"
            ));
        }
        Ok(Self {
            method: method.to_owned(),
            path: path.to_owned(),
        })
    }
}

#[derive(Debug)]
pub(crate) enum Target {
    Entity(Address),
    Service(Route),
}

/// A request among a call's effects.
#[derive(Debug)]
pub(crate) struct Outgoing {
    pub(crate) target: Target,
    /// The name of the receiver's handler, or of the service.
    pub(crate) name: String,
    pub(crate) input: Json,
    /// The reply handler's name.
    pub(crate) reply: String,
    pub(crate) context: Json,
    pub(crate) timeout_ms: u64,
}

impl Outgoing {
    pub(crate) fn new(
        target: Target,
        name: String,
        input: Json,
        (reply, context): (String, Json),
        timeout_ms: u64,
    ) -> Result<Self, String> {
        if !(1..=TIMEOUT_MS_MAX).contains(&timeout_ms) {
            return Err(format!("a request's timeout is 1 to {TIMEOUT_MS_MAX} ms"));
        }
        Ok(Self {
            target,
            name,
            input,
            reply,
            context,
            timeout_ms,
        })
    }
}

/// An outbox job of a request to a service. It has no URL: each attempt uses the one that is assigned then.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceRequest {
    /// The `Idempotency-Key`. It is random, because a restore or a re-created unit would repeat a counter.
    pub key: Uuid,
    /// The requesting entity.
    pub from: Address,
    /// The declared name.
    pub service: String,
    /// The method and path.
    pub route: Route,
    /// The body.
    pub input: Json,
    /// The time of the call, or of an operator's retry. The timeout and [`RETRY_PERIOD_MS`] count from it.
    pub at: Timestamp,
    /// The handler's timeout.
    pub timeout_ms: u64,
    /// A request's first job only finds out whether the service is reachable, and its result opens the job that sends. So the log
    /// shows whether any leader can have sent the request.
    pub may_send: bool,
}

impl ServiceRequest {
    /// The error for operators, who need the key to look the request up at the service.
    pub(crate) fn failure(&self, reason: &str) -> String {
        format!(
            "the request with the key {} has no usable answer: {reason}",
            self.key
        )
    }
}

/// The ID by which the outbox limits the concurrent attempts of one service.
#[must_use]
pub fn service_receiver(unit: &str, service: &str) -> Uuid {
    webhook_receiver(unit, &format!("service {service}"))
}

/// The result of a [`ServiceRequest`]'s job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceResult {
    /// From the reachability check: the request may be sent.
    Reachable,
    /// From the reachability check: the request will not be sent, for this reason.
    NotSent(String),
    /// The service has accepted or rejected the request.
    Answered(Response),
    /// The attempts have ended without a usable answer, for this reason.
    Failed(String),
    /// An operator has dropped the job.
    Dropped,
}
