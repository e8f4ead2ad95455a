//! Updates the passes in phone wallets after an event was moved or cancelled.
//!
//! Google shows its stored copy of the event, so that copy is updated. Apple devices get a push, and then fetch the pass from the
//! gateway.

mod apple;
mod google;

use std::sync::Arc;

use app_rules::EventId;
use futures_util::future::BoxFuture;
use tickets::{ApplePush, GoogleClass};
use uuid::Uuid;

use crate::net::service::Retry;

#[derive(Clone, Debug, Default)]
pub struct SavedPasses {
    /// The event as Google should store it.
    pub google: Option<GoogleClass>,
    /// The settings for Apple's push service, and each device's ID and push token.
    pub apple: Option<(ApplePush, Vec<(Uuid, String)>)>,
}

/// Looks up an event's saved passes. Errors are retryable.
type LookUpPasses =
    dyn Fn(EventId) -> BoxFuture<'static, Result<SavedPasses, String>> + Send + Sync;
/// Removes the devices that can no longer be reached.
type RemoveDevices = dyn Fn(Vec<Uuid>) -> BoxFuture<'static, ()> + Send + Sync;

/// Updates saved passes at Apple and Google.
#[derive(Clone)]
pub struct PassUpdater {
    look_up: Arc<LookUpPasses>,
    remove_devices: Arc<RemoveDevices>,
}

impl std::fmt::Debug for PassUpdater {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PassUpdater")
    }
}

impl PassUpdater {
    /// Takes its callbacks from a gateway, which knows the tickets' content.
    pub fn new(
        look_up: impl Fn(EventId) -> BoxFuture<'static, Result<SavedPasses, String>>
        + Send
        + Sync
        + 'static,
        remove_devices: impl Fn(Vec<Uuid>) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    ) -> Self {
        Self {
            look_up: Arc::new(look_up),
            remove_devices: Arc::new(remove_devices),
        }
    }

    pub(crate) async fn notify(&self, event_id: EventId) -> Result<(), Retry> {
        let SavedPasses { google, apple } = (self.look_up)(event_id).await?;
        if let Some(class) = google {
            google::upsert_event(&class).await?;
        }
        if let Some((push, devices)) = apple.filter(|(_, devices)| !devices.is_empty()) {
            let unreachable = apple::notify(&push, devices).await?;
            if !unreachable.is_empty() {
                (self.remove_devices)(unreachable).await;
            }
        }
        Ok(())
    }
}

/// Registers an event with Google, so that the links that save its tickets can be short. Returns whether that succeeded.
pub async fn register_google_event(class: GoogleClass) -> bool {
    match google::upsert_event(&class).await {
        Ok(()) => true,
        Err(retry) => {
            tracing::warn!(
                error = retry.reason,
                "cannot register an event with Google; its wallet links will carry the event's details"
            );
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use axum::body::Bytes;
    use axum::extract::State;
    use axum::http::{HeaderMap, Method, Request, Response, StatusCode, Uri};
    use axum::{Json, Router};
    use http_body_util::Full;
    use hyper_util::rt::{TokioExecutor, TokioIo};
    use parking_lot::Mutex;
    use serde_json::{Value, json};

    use super::*;

    type ReceivedRequests = Arc<Mutex<Vec<(Method, String, String)>>>;

    /// A mock of Google's API that knows no events at first.
    async fn google() -> (String, ReceivedRequests) {
        let requests = ReceivedRequests::default();
        let answer = |State(requests): State<ReceivedRequests>,
                      method: Method,
                      uri: Uri,
                      headers: HeaderMap| async move {
            let authorization = headers
                .get("authorization")
                .map(|authorization| authorization.to_str());
            let authorization = authorization.and_then(Result::ok).unwrap_or_default();
            let line = (method, uri.path().to_owned(), authorization.to_owned());
            requests.lock().push(line.clone());
            match (line.0, line.1.as_str()) {
                (_, "/token") => (StatusCode::OK, Json(json!({"access_token": "t"}))),
                (Method::PATCH, _) => (StatusCode::NOT_FOUND, Json(Value::Null)),
                _ => (StatusCode::OK, Json(Value::Null)),
            }
        };
        let router = Router::new()
            .fallback(answer)
            .with_state(Arc::clone(&requests));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
        let listener = listener.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        tokio::spawn(async move { axum::serve(listener, router).await });
        (url, requests)
    }

    #[tokio::test]
    async fn an_event_that_google_does_not_know_is_created_there() {
        let (url, requests) = google().await;
        let class = GoogleClass {
            api_url: url.clone(),
            token_url: format!("{url}/token"),
            assertion: "signed".to_owned(),
            class: json!({"id": "1.2"}),
        };
        google::upsert_event(&class).await.expect("accepted");
        let bearer = "Bearer t".to_owned();
        assert_eq!(
            *requests.lock(),
            [
                (Method::POST, "/token".to_owned(), String::new()),
                (
                    Method::PATCH,
                    "/eventTicketClass/1.2".to_owned(),
                    bearer.clone()
                ),
                (Method::POST, "/eventTicketClass".to_owned(), bearer),
            ]
        );
    }

    /// A mock of Apple's push service, for which one phone has removed its pass.
    async fn apple() -> String {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
        let listener = listener.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let answer = |request: Request<hyper::body::Incoming>| async move {
            let is_right = request
                .headers()
                .get("apns-topic")
                .is_some_and(|topic| topic == "pass.house");
            let status = match request.uri().path() {
                "/3/device/a1" if is_right => StatusCode::OK,
                "/3/device/b2" if is_right => StatusCode::GONE,
                _ => StatusCode::BAD_REQUEST,
            };
            let answer = Response::builder()
                .status(status)
                .header("retry-after", 900)
                .body(Full::<Bytes>::default());
            Ok::<_, Infallible>(answer.expect("an answer"))
        };
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let service = hyper::service::service_fn(answer);
                let http2 = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
                tokio::spawn(http2.serve_connection(TokioIo::new(stream), service));
            }
        });
        url
    }

    #[tokio::test]
    async fn notifying_phones_returns_those_with_invalid_tokens() {
        let made = rcgen::generate_simple_self_signed(["house".to_owned()]).expect("made");
        let push = ApplePush {
            url: apple().await,
            topic: "pass.house".to_owned(),
            identity: (
                made.cert.pem().into_bytes(),
                made.signing_key.serialize_pem().into_bytes(),
            ),
        };
        let device = |number: u128, to: &str| (Uuid::from_u128(number), to.to_owned());
        let devices = vec![device(1, "a1"), device(2, "b2"), device(3, "../x")];
        let mut unreachable = apple::notify(&push, devices).await.expect("accepted");
        unreachable.sort_unstable();
        assert_eq!(unreachable, [Uuid::from_u128(2), Uuid::from_u128(3)]);
        let wrong = apple::notify(&push, vec![device(1, "zz")]).await;
        let wrong = wrong.expect_err("not understood");
        assert!(wrong.reason.contains("400"));
        assert_eq!(wrong.after.as_secs(), 900);
    }
}
