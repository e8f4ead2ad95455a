//! Requests to the Kubernetes API server, with a service account's token.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use http_client::{BoundedClient, Limits};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use hyper::{Method, Request, StatusCode};
use serde_json::Value;

/// The pause after a 429 without `Retry-After`.
const THROTTLE_PAUSE: Duration = Duration::from_secs(5);
/// A longer `Retry-After` is shortened to this, so that one faulty response cannot stop the scaling for a day.
const THROTTLE_PAUSE_MAX: Duration = Duration::from_secs(600);

pub(super) struct Client {
    http: BoundedClient,
    server: String,
    service_account: PathBuf,
    /// The end of the pause that the server has requested, and the error until then.
    throttled: Option<(Instant, String)>,
}

/// Reads one of a service account's files.
pub(super) fn read_account(service_account: &Path, file: &str) -> anyhow::Result<String> {
    let path = service_account.join(file);
    grid_config::read_trimmed(&path)
        .with_context(|| format!("{} cannot be read; see --service-account", path.display()))
}

impl Client {
    pub(super) fn new(server: &str, service_account: &Path) -> anyhow::Result<Self> {
        read_account(service_account, "token")?;
        Ok(Self {
            http: BoundedClient::new(
                server,
                Some(&service_account.join("ca.crt")),
                Limits::default(),
            )?,
            server: server.trim_end_matches('/').to_owned(),
            service_account: service_account.to_owned(),
            throttled: None,
        })
    }

    /// Returns `None` if the object does not exist, or has changed since it was read. During a requested pause the call fails
    /// instead of waiting, because the caller's decision would be outdated afterwards.
    pub(super) async fn call(
        &mut self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> anyhow::Result<Option<Value>> {
        if let Some((until, error)) = &self.throttled
            && Instant::now() < *until
        {
            bail!("{error}");
        }
        // The token is read each time, because the kubelet replaces it every hour.
        let token = read_account(&self.service_account, "token")?;
        let request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.server))
            .header(AUTHORIZATION, format!("Bearer {token}"))
            .header(CONTENT_TYPE, "application/json")
            .body(body.map(|body| body.to_string().into()).unwrap_or_default())?;
        let response = self
            .http
            .send(request)
            .await
            .context("the Kubernetes API")?;
        let status = response.status();
        let parsed = serde_json::from_slice::<Value>(response.body());
        if status.is_success() {
            return parsed
                .map(Some)
                .with_context(|| format!("the response for {path} is not JSON; see --api-server"));
        }
        let mut error = format!("Kubernetes answers {status} for {path}");
        if let Some(message) = parsed.unwrap_or_default()["message"].as_str() {
            error = format!("{error}: {message}");
        }
        let pause = match (status, outbox::retry_after(response.headers())) {
            (StatusCode::NOT_FOUND | StatusCode::CONFLICT, _) => return Ok(None),
            (StatusCode::FORBIDDEN, _) => bail!("{error}; allow it in the Role of autoscaler.yaml"),
            (_, Some(pause)) => pause.min(THROTTLE_PAUSE_MAX),
            (StatusCode::TOO_MANY_REQUESTS, None) => THROTTLE_PAUSE,
            _ => bail!("{error}"),
        };
        let error = format!("{error}; the driver pauses for {} s", pause.as_secs());
        self.throttled = Some((Instant::now() + pause, error.clone()));
        bail!("{error}")
    }

    pub(super) async fn get(&mut self, path: &str) -> anyhow::Result<Value> {
        let found = self.call(Method::GET, path, None).await?;
        found.with_context(|| {
            format!("{path} does not exist; see --namespace, --statefulset and --deployment")
        })
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::get;

    use super::*;

    #[tokio::test]
    async fn no_request_is_sent_during_the_pause_that_the_server_requests() {
        let busy = |status: StatusCode, seconds: &'static str| {
            get(move || std::future::ready((status, [("retry-after", seconds)], "Try later")))
        };
        let routes = axum::Router::new()
            .route("/ok", get(|| std::future::ready("{}")))
            .route("/brief", busy(StatusCode::TOO_MANY_REQUESTS, "0"))
            .route("/long", busy(StatusCode::TOO_MANY_REQUESTS, "300"))
            .route("/endless", busy(StatusCode::SERVICE_UNAVAILABLE, "99999"));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move { axum::serve(listener, routes).await });
        let account = tempfile::tempdir().unwrap();
        std::fs::write(account.path().join("token"), "any\r\n").unwrap();
        for (path, pause_s) in [("/brief", 0), ("/long", 300), ("/endless", 600)] {
            let mut client = Client {
                http: BoundedClient::new(&server, None, Limits::default()).unwrap(),
                server: server.clone(),
                service_account: account.path().to_owned(),
                throttled: None,
            };
            let error = client.get(path).await.unwrap_err().to_string();
            assert!(error.ends_with(&format!("for {pause_s} s")), "{error}");
            assert_eq!(client.get("/ok").await.is_ok(), pause_s == 0, "{path}");
        }
    }
}
