//! A SeaweedFS server on loopback with one bucket, behind a proxy that injects the faults of a network.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use axum::body::{Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use rusty_s3::{Bucket, Credentials, S3Action, UrlStyle};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use crate::free_ports::free_ports;
use crate::support::nodes::free_address;
use crate::support::wait_for;

pub(crate) const ACCESS_KEY: &str = "AKIAGRID";
pub(crate) const SECOND_ACCESS_KEY: &str = "AKIASECOND";
pub(crate) const SECRET_KEY: &str = "secret-of-the-store";
const REGION: &str = "us-east-1";
/// Each has an HTTP port and a gRPC port.
const SERVERS: [&str; 4] = ["master", "volume", "filer", "s3"];
const OPTIONS: &str = "server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.peers=none -s3 -s3.port.iceberg=0 \
    -s3.config=s3.json -filer.localSocket=filer.sock -s3.localSocket=s3.sock -master.volumeSizeLimitMB=64 -volume.max=32 -volume.minFreeSpace=0";
const SIGNATURE_LIFE: Duration = Duration::from_secs(600);
const SIGNATURE_LIFE_S_MAX: i64 = 7 * 86_400;
const CLOCK_SKEW_S_MAX: i64 = 15 * 60;

#[derive(Default)]
pub(crate) struct Faults {
    /// The next upload of a second part never ends. The proxy clears this when it holds one.
    pub(super) hangs: AtomicBool,
    /// Uploads lose their last byte, and the checksum by which the store would notice.
    pub(super) truncates: AtomicBool,
    /// Only [`SECOND_ACCESS_KEY`] is accepted.
    pub(crate) rejects_first_key: AtomicBool,
}

pub(crate) struct S3Server {
    child: Child,
    ports: Vec<u16>,
    bucket: Bucket,
    credentials: Credentials,
    proxy: Option<JoinHandle<()>>,
    /// The proxy's address.
    pub(crate) address: SocketAddr,
    pub(crate) faults: Arc<Faults>,
}

/// Signs the URL of an upload again, for a request whose only signed header is `Host`.
fn signed_without_checksum(url: &str) -> String {
    let url: reqwest::Url = url.parse().expect("a URL");
    let mut query: Vec<(String, String)> = url.query_pairs().into_owned().collect();
    query.retain(|(name, _)| !name.starts_with("X-Amz-"));
    let query = query.iter();
    let signed = rusty_s3::signing::sign(
        &jiff::Timestamp::now(),
        rusty_s3::Method::Put,
        url,
        ACCESS_KEY,
        SECRET_KEY,
        None,
        REGION,
        SIGNATURE_LIFE.as_secs(),
        query.map(|(name, value)| (name.as_str(), value.as_str())),
        std::iter::empty(),
    );
    signed.into()
}

/// The rules of Amazon's query string authentication (Signature Version 4) that SeaweedFS does not enforce. It verifies the
/// signature itself.
fn broken_rule(url: &str, headers: &HeaderMap) -> Option<String> {
    let url: reqwest::Url = url.parse().expect("a URL");
    let query: BTreeMap<_, _> = url.query_pairs().collect();
    let parameter = |name: &str| {
        query
            .get(format!("X-Amz-{name}").as_str())
            .map(ToString::to_string)
            .unwrap_or_default()
    };
    let signed = parameter("SignedHeaders");
    let must_be_signed = |name: &&str| {
        ["host", "content-md5", "content-type"].contains(name) || name.starts_with("x-amz-")
    };
    let mut names = headers
        .keys()
        .map(header::HeaderName::as_str)
        .filter(must_be_signed);
    if let Some(name) = names.find(|name| signed.split(';').all(|one| one != *name)) {
        return Some(format!("the header {name} is not signed"));
    }
    let (date, life_s) = (
        parameter("Date"),
        parameter("Expires").parse::<i64>().unwrap_or(0),
    );
    let signed_at = date.parse::<jiff::Timestamp>().unwrap_or_default();
    let age_s = jiff::Timestamp::now().duration_since(signed_at).as_secs();
    let scope = format!(
        "/{}/{REGION}/s3/aws4_request",
        date.get(..8).unwrap_or_default()
    );
    let rules = [
        (
            parameter("Algorithm") == "AWS4-HMAC-SHA256",
            "the algorithm is wrong",
        ),
        (
            signed.split(';').is_sorted(),
            "the signed headers are not sorted",
        ),
        (
            parameter("Credential").ends_with(&scope),
            "the scope is not of this day and region",
        ),
        (
            (1..=SIGNATURE_LIFE_S_MAX).contains(&life_s),
            "the lifetime is invalid",
        ),
        (
            (-CLOCK_SKEW_S_MAX..=life_s).contains(&age_s),
            "the request has expired, or is not yet valid",
        ),
        (
            !headers.contains_key(header::AUTHORIZATION),
            "it has two signatures",
        ),
    ];
    rules
        .iter()
        .find(|(holds, _)| !holds)
        .map(|(_, rule)| (*rule).to_owned())
}

#[test]
fn the_proxy_rejects_a_header_that_amazon_wants_signed() {
    let url = signed_without_checksum("http://127.0.0.1/backups/one");
    assert_eq!(broken_rule(&url, &HeaderMap::new()), None);
    for name in ["content-md5", "x-amz-acl"] {
        let headers = HeaderMap::from_iter([(header::HeaderName::from_static(name), 1.into())]);
        assert!(broken_rule(&url, &headers).is_some_and(|rule| rule.contains(name)));
    }
}

async fn forward(
    State((port, faults)): State<(u16, Arc<Faults>)>,
    request: Request,
) -> (StatusCode, HeaderMap, Bytes) {
    let (mut head, body) = request.into_parts();
    let Ok(mut body) = to_bytes(body, usize::MAX).await else {
        return (StatusCode::BAD_REQUEST, HeaderMap::new(), Bytes::new());
    };
    // As a bucket with Object Lock does.
    if head.method == Method::PUT && !head.headers.contains_key("content-md5") {
        return (StatusCode::BAD_REQUEST, HeaderMap::new(), Bytes::new());
    }
    let mut url = format!("http://127.0.0.1:{port}{}", head.uri);
    if let Some(rule) = broken_rule(&url, &head.headers) {
        let error = format!("<Error><Code>AccessDenied</Code><Message>{rule}</Message></Error>");
        return (StatusCode::FORBIDDEN, HeaderMap::new(), error.into());
    }
    if url.contains(ACCESS_KEY) && faults.rejects_first_key.load(Ordering::SeqCst) {
        return (StatusCode::FORBIDDEN, HeaderMap::new(), Bytes::new());
    }
    if url.contains("partNumber=2") && faults.hangs.swap(false, Ordering::SeqCst) {
        std::future::pending::<()>().await;
    }
    if head.method == Method::PUT && faults.truncates.load(Ordering::SeqCst) {
        body.truncate(body.len() - 1);
        head.headers.remove(header::CONTENT_LENGTH);
        head.headers.remove("content-md5");
        head.headers.remove(header::HOST);
        url = signed_without_checksum(&url);
    }
    // The signature covers the header `Host`, which is passed on.
    let request = http_client::plain()
        .request(head.method, url)
        .headers(head.headers);
    let response = request.body(body).send().await.expect("SeaweedFS answers");
    let (status, mut headers) = (response.status(), response.headers().clone());
    headers.remove(header::TRANSFER_ENCODING);
    (status, headers, response.bytes().await.expect("a body"))
}

impl S3Server {
    pub(crate) async fn start(directory: &Path) -> Self {
        std::fs::create_dir(directory).expect("a directory");
        let keys = [ACCESS_KEY, SECOND_ACCESS_KEY]
            .map(|key| json!({"accessKey": key, "secretKey": SECRET_KEY}));
        let config = json!({"identities": [{"name": "grid", "credentials": keys, "actions": ["Admin", "Read", "Write", "List"]}]});
        std::fs::write(directory.join("s3.json"), config.to_string()).expect("written");
        let ports = free_ports(2 * SERVERS.len()).expect("free ports");
        let mut command = Command::new("weed");
        command
            .args(OPTIONS.split(' '))
            .current_dir(directory)
            .env("TMPDIR", directory);
        for (name, ports) in SERVERS.iter().zip(ports.chunks(2)) {
            command.arg(format!("-{name}.port={}", ports[0]));
            command.arg(format!("-{name}.port.grpc={}", ports[1]));
        }
        let url = format!("http://127.0.0.1:{}", ports[6])
            .parse()
            .expect("a URL");
        let mut server = Self {
            child: command
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .expect("weed starts"),
            ports,
            bucket: Bucket::new(url, UrlStyle::Path, "backups", REGION).expect("a bucket"),
            credentials: Credentials::new(ACCESS_KEY, SECRET_KEY),
            proxy: None,
            address: free_address(),
            faults: Arc::default(),
        };
        let create = server
            .bucket
            .create_bucket(&server.credentials)
            .sign(SIGNATURE_LIFE);
        wait_for("SeaweedFS creates the bucket", async || {
            let response = http_client::plain().put(create.clone()).send().await.ok()?;
            response.status().is_success().then_some(())
        })
        .await;
        server.connect().await;
        server
    }

    pub(super) async fn connect(&mut self) {
        let listener = TcpListener::bind(self.address).await.expect("a free port");
        let routes: Router = Router::new()
            .fallback(forward)
            .with_state((self.ports[6], Arc::clone(&self.faults)));
        self.proxy = Some(tokio::spawn(async move {
            axum::serve(listener, routes).await.expect("the proxy runs")
        }));
    }

    /// Refuses new connections until [`Self::connect`].
    pub(super) fn disconnect(&mut self) {
        self.proxy.take().expect("connected").abort();
    }

    /// Makes the bucket read-only, as SeaweedFS does with one that exceeds its quota.
    pub(super) fn set_full(&self, is_full: bool) {
        let ports = &self.ports;
        let mut shell = Command::new("weed")
            .arg("shell")
            .arg(format!("-master=127.0.0.1:{}.{}", ports[0], ports[1]))
            .arg(format!("-filer=127.0.0.1:{}.{}", ports[4], ports[5]))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("weed starts");
        let flag = if is_full { "-readOnly" } else { "-delete" };
        let line = format!("fs.configure -locationPrefix=/buckets/backups/ {flag} -apply\n");
        shell
            .stdin
            .take()
            .expect("piped")
            .write_all(line.as_bytes())
            .expect("written");
        assert!(shell.wait().expect("our child").success());
    }

    /// The number of multipart uploads that are neither completed nor aborted.
    pub(super) async fn open_uploads(&self) -> usize {
        let mut list = self.bucket.get_object(Some(&self.credentials), "");
        list.query_mut().insert("uploads", "");
        let response = http_client::plain()
            .get(list.sign(SIGNATURE_LIFE))
            .send()
            .await;
        let text = response.expect("a response").text().await.expect("text");
        assert!(text.contains("<ListMultipartUploadsResult"), "{text}");
        text.matches("<Upload>").count()
    }

    /// Cuts a stored object to the start of its age header.
    pub(super) async fn truncate(&self, key: &str) {
        let url = self
            .bucket
            .put_object(Some(&self.credentials), key)
            .sign(SIGNATURE_LIFE);
        let response = http_client::plain().put(url).body("age-").send().await;
        assert_eq!(response.expect("a response").status(), 200);
    }
}

impl Drop for S3Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        // No option moves these sockets.
        for (name, ports) in SERVERS.iter().zip(self.ports.chunks(2)) {
            let _ = std::fs::remove_file(format!("/tmp/seaweedfs-{name}-grpc-{}.sock", ports[1]));
        }
    }
}
