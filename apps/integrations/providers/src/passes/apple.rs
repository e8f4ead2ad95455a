//! Apple's push service, which notifies phones that a ticket has changed. The phones then fetch the new pass themselves.

use axum::body::Bytes;
use axum::http::{Request, StatusCode};
use futures_util::{StreamExt, stream};
use http_client::{BoundedClient, Limits, tls};
use reqwest::redirect::Policy;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::Value;
use tickets::ApplePush;
use tokio::time::Duration;
use uuid::Uuid;

use crate::net::service::Retry;

/// The number of concurrent pushes, all over one connection.
const CONCURRENCY: usize = 64;
const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(10),
    response_bytes_max: 64 << 10,
};

/// A client that presents the operator's pass certificate and uses HTTP/2, which Apple requires.
fn connect(push: &ApplePush) -> Result<BoundedClient, String> {
    let (certificate, key) = &push.identity;
    let unreadable = |what: &str| format!("the certificate for passes: no {what} in PEM");
    let chain = CertificateDer::pem_slice_iter(certificate).collect::<Result<Vec<_>, _>>();
    let chain = chain.map_err(|_| unreadable("certificate"))?;
    let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| unreadable("key"))?;
    let roots = tls::system_roots().map_err(|error| error.to_string())?;
    let mut config = tls::trusting(roots)
        .with_client_auth_cert(chain, key)
        .map_err(|error| format!("the certificate for passes: {error}"))?;
    config.alpn_protocols = vec![b"h2".to_vec()];
    let builder = http_client::builder(config)
        .http2_prior_knowledge()
        .redirect(Policy::none());
    BoundedClient::from_builder(builder, LIMITS).map_err(|error| error.to_string())
}

/// Notifies one phone. Returns `false` if its push token is no longer valid.
async fn notify_one(apple: &BoundedClient, push: &ApplePush, to: &str) -> Result<bool, Retry> {
    // The token becomes part of the URL, so other characters are not allowed.
    if !to.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Ok(false);
    }
    let request = Request::post(format!("{}/3/device/{to}", push.url.trim_end_matches('/')))
        .header("apns-topic", &push.topic)
        .body(Bytes::from("{}"));
    let request = request.map_err(|error| error.to_string())?;
    let response = apple.send(request).await;
    let (head, body) = response
        .map_err(|error| format!("Apple: {error}"))?
        .into_parts();
    let error_body: Value = serde_json::from_slice(&body).unwrap_or_default();
    match (
        head.status,
        error_body["reason"].as_str().unwrap_or_default(),
    ) {
        // The pass was removed from the phone, or the token was never valid.
        (StatusCode::GONE, _) | (_, "BadDeviceToken") => Ok(false),
        (status, _) if status.is_success() => Ok(true),
        (status, reason) => Err(Retry::from_headers(
            &head.headers,
            format!("Apple says {status} {reason}"),
        )),
    }
}

/// Notifies phones, and returns those that can no longer be reached.
pub(super) async fn notify(
    push: &ApplePush,
    devices: Vec<(Uuid, String)>,
) -> Result<Vec<Uuid>, Retry> {
    let apple = connect(push)?;
    let pushes = devices.into_iter().map(|(device, to)| {
        let apple = &apple;
        async move { (device, notify_one(apple, push, &to).await) }
    });
    let mut pushes = stream::iter(pushes).buffer_unordered(CONCURRENCY);
    let mut unreachable = Vec::new();
    while let Some((device, result)) = pushes.next().await {
        if !result? {
            unreachable.push(device);
        }
    }
    Ok(unreachable)
}
