//! A backup store in an S3 bucket. `rusty-s3` signs the URLs, which are therefore secret, and `http-client` sends the requests.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use grid_config::BackupSettings;
use http_client::{BoundedClient, Limits};
use hyper::body::Bytes;
use hyper::{Request, Response, header};
use md5::{Digest as _, Md5};
use rusty_s3::actions::{CreateMultipartUpload, ListObjectsV2};
use rusty_s3::{Bucket, Credentials, Method, UrlStyle};
use tokio::runtime::Runtime;

use super::credentials::CredentialSource;
use super::responses::{AttemptError, element, error_detail, with_tls_advice};
use super::store::{LOCKED, PART_BYTES, Store, Upload};

/// Enough for one part at 70 kB a second.
const OBJECT_TIMEOUT: Duration = Duration::from_secs(120);
/// Every use of the store begins with a listing, so this is how soon a silent store is noticed.
const LIST_TIMEOUT: Duration = Duration::from_secs(20);
const ATTEMPTS_MAX: u32 = 5;
/// Doubles with each attempt.
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(250);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);
const SIGNATURE_LIFE_S: u64 = 900;
/// A page has up to 1,000 objects.
const PAGES_MAX: usize = 500;

pub(super) struct S3 {
    bucket: Bucket,
    /// Empty, or ends with a slash.
    prefix: String,
    credentials: CredentialSource,
    client: BoundedClient,
    /// Keeps TLS and copying on the caller's thread.
    runtime: Runtime,
}

/// One request.
struct Call<'a> {
    method: Method,
    /// Empty for the bucket itself.
    key: &'a str,
    query: BTreeMap<&'a str, &'a str>,
    range: Option<String>,
    body: Bytes,
}

impl<'a> Call<'a> {
    fn new(method: Method, key: &'a str, query: &[(&'a str, &'a str)]) -> Self {
        Self {
            method,
            key,
            query: query.iter().copied().collect(),
            range: None,
            body: Bytes::new(),
        }
    }

    fn with_body(self, body: impl Into<Bytes>) -> Self {
        Self {
            body: body.into(),
            ..self
        }
    }
}

impl S3 {
    pub(super) fn open(settings: &BackupSettings, bucket: &str, prefix: &str) -> io::Result<Self> {
        let endpoint = settings.endpoint.as_deref().unwrap_or_default();
        let style = match settings.path_style {
            true => UrlStyle::Path,
            false => UrlStyle::VirtualHost,
        };
        let url = url::Url::parse(endpoint).map_err(io::Error::other)?;
        let bucket = Bucket::new(url, style, bucket.to_owned(), settings.region.clone());
        let limits = Limits {
            timeout: OBJECT_TIMEOUT,
            response_bytes_max: PART_BYTES,
        };
        Ok(Self {
            bucket: bucket.map_err(|error| {
                io::Error::other(format!(
                    "{error}; check backup.endpoint and backup.path_style"
                ))
            })?,
            prefix: prefix
                .split_terminator('/')
                .flat_map(|segment| [segment, "/"])
                .collect(),
            credentials: CredentialSource::new(settings),
            client: BoundedClient::new(endpoint, settings.ca_file.as_deref(), limits)?,
            runtime: tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?,
        })
    }

    fn sign(&self, call: &Call<'_>, credentials: &Credentials) -> io::Result<Request<Bytes>> {
        let url = match call.key {
            "" => self.bucket.base_url().clone(),
            key => self.bucket.object_url(&format!("{}{key}", self.prefix)),
        };
        // Object Lock demands a checksum, and S3 services differ in which newer ones they accept.
        let digest = (call.method == Method::Put).then(|| STANDARD.encode(Md5::digest(&call.body)));
        // Amazon rejects a checksum that the signature does not cover.
        let checksum = digest.as_deref().map(|digest| ("content-md5", digest));
        let url = rusty_s3::signing::sign(
            &grid::time::now_utc(),
            call.method,
            url,
            credentials.key(),
            credentials.secret(),
            credentials.token(),
            self.bucket.region(),
            SIGNATURE_LIFE_S,
            call.query.iter().map(|(name, value)| (*name, *value)),
            checksum.into_iter(),
        );
        let mut request = Request::builder()
            .method(call.method.to_str())
            .uri(url.as_str());
        if let Some(range) = &call.range {
            request = request.header(header::RANGE, range);
        }
        if let Some((name, digest)) = checksum {
            request = request.header(name, digest);
        }
        // Some services want the length of an empty body too.
        if call.method == Method::Post {
            request = request.header(header::CONTENT_LENGTH, call.body.len());
        }
        request.body(call.body.clone()).map_err(io::Error::other)
    }

    /// Sends a request, and repeats it after an error that may pass.
    fn send(&self, call: &Call<'_>) -> io::Result<Response<Bytes>> {
        let timeout = if call.key.is_empty() {
            LIST_TIMEOUT
        } else {
            OBJECT_TIMEOUT
        };
        let unreachable = |why: &str| {
            io::Error::other(format!(
                "the store at {} cannot be reached: {why}",
                self.bucket.base_url()
            ))
        };
        let mut attempt = 1;
        loop {
            let mut pause = RETRY_PAUSE_MIN * 2_u32.pow(attempt - 1);
            let current = self.credentials.current(grid::time::now_utc().as_second());
            let credentials = match self.runtime.block_on(current) {
                Ok(credentials) => credentials,
                Err((_, true)) if attempt < ATTEMPTS_MAX => {
                    attempt += 1;
                    std::thread::sleep(pause);
                    continue;
                }
                Err((error, _)) => return Err(error),
            };
            let sending = Box::pin(self.client.send(self.sign(call, &credentials)?));
            let sent = self
                .runtime
                .block_on(async { tokio::time::timeout(timeout, sending).await });
            let error = match sent {
                Err(_) => unreachable("it does not answer in time"),
                Ok(Err(error)) => unreachable(&with_tls_advice(error.to_string())),
                Ok(Ok(response)) => {
                    let Some((error, may_pass)) = rejection(call, &response, &credentials) else {
                        return Ok(response);
                    };
                    if !may_pass {
                        return Err(error);
                    }
                    let wanted = outbox::retry_after(response.headers()).unwrap_or_default();
                    pause = pause.max(wanted.min(RETRY_AFTER_MAX));
                    error
                }
            };
            if attempt == ATTEMPTS_MAX {
                return Err(error);
            }
            attempt += 1;
            std::thread::sleep(pause);
        }
    }

    fn text(&self, call: &Call<'_>) -> io::Result<String> {
        Ok(String::from_utf8_lossy(self.send(call)?.body()).into_owned())
    }

    /// For a request whose repetition finds its object or upload gone, because only the first response was lost.
    fn send_final(&self, call: &Call<'_>) -> io::Result<()> {
        match self.send(call) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            sent => sent.map(drop),
        }
    }
}

/// AWS accepts the deletion of a locked object, and adds a delete marker. Services without versions reject it, each in its own words.
fn reports_lock(detail: &str) -> bool {
    let detail = detail.to_ascii_lowercase();
    [
        "objectlockedbybucketpolicy",
        "retentionpolicynotmet",
        "by object lock",
        "worm protected",
    ]
    .into_iter()
    .any(|words| detail.contains(words))
}

fn rejection(
    call: &Call<'_>,
    response: &Response<Bytes>,
    credentials: &Credentials,
) -> Option<AttemptError> {
    let status = response.status();
    let body = || String::from_utf8_lossy(response.body());
    // Completing an upload can fail after the status 200 has been sent.
    if status.is_success() && !(call.method == Method::Post && body().contains("<Error")) {
        return None;
    }
    let (body, status) = (body(), status.as_u16());
    let code = element(&body, "Code").unwrap_or_default();
    let secrets = [
        credentials.key(),
        credentials.secret(),
        credentials.token().unwrap_or_default(),
    ];
    let detail = error_detail(status, &body, &secrets);
    let is_locked = call.method == Method::Delete && reports_lock(&detail);
    let is_full = status == 507 || code.contains("Quota") || code.contains("StorageFull");
    let (advice, may_pass) = match (status, code) {
        _ if is_full => ("it is full: free space or raise the quota", false),
        _ if is_locked => ("wait until its retention ends", false),
        (_, "BadDigest") => ("the upload was damaged in transit: check the network", true),
        (_, "KMS.ThrottlingException") => ("raise the key service's request quota", true),
        (400..500, _) if code.starts_with("KMS.") => (
            "enable the object's server-side key, and permit its use",
            false,
        ),
        (_, "NoSuchBucket") => ("create the bucket, or correct backup.destination", false),
        (_, "RequestTimeTooSkewed") => ("correct this machine's clock", false),
        (_, "NoSuchKey" | "NoSuchUpload" | "InvalidRange") => {
            ("the object was deleted or truncated meanwhile", false)
        }
        (_, "InvalidObjectState") => ("move the object out of cold storage", false),
        (401 | 403, _) | (_, "ExpiredToken" | "InvalidToken") => (
            "check the credentials, their permissions and this machine's clock",
            false,
        ),
        (200 | 408 | 429 | 500.., _) | (_, "RequestTimeout") => {
            ("it may be full or overloaded: see its log", true)
        }
        _ => (
            "check backup.endpoint, backup.region and backup.path_style",
            false,
        ),
    };
    let kind = match code {
        "NoSuchKey" | "NoSuchUpload" => ErrorKind::NotFound,
        _ if is_locked => LOCKED,
        _ => ErrorKind::Other,
    };
    let text = format!(
        "the store rejects {} /{} ({detail}); {advice}",
        call.method, call.key
    );
    Some((io::Error::new(kind, text), may_pass))
}

fn not_s3(error: impl std::fmt::Display) -> io::Error {
    io::Error::other(format!(
        "the store does not answer like S3 ({error}); check backup.endpoint"
    ))
}

impl Store for S3 {
    fn list(&self, folder: &str) -> io::Result<BTreeMap<String, u64>> {
        let prefix = format!("{}{folder}", self.prefix);
        let (mut objects, mut next) = (BTreeMap::new(), None::<String>);
        for _ in 0..PAGES_MAX {
            let mut query = vec![("list-type", "2"), ("prefix", prefix.as_str())];
            query.extend(next.as_deref().map(|token| ("continuation-token", token)));
            let text = self.text(&Call::new(Method::Get, "", &query))?;
            let page = ListObjectsV2::parse_response(&text).map_err(not_s3)?;
            for object in page.contents {
                if let Some(key) = object.key.strip_prefix(&self.prefix) {
                    objects.insert(key.to_owned(), object.size.unwrap_or_default());
                }
            }
            next = page.next_continuation_token;
            if next.is_none() {
                return Ok(objects);
            }
        }
        Err(io::Error::other(
            "the store has too many objects to list; give the backups a prefix of their own",
        ))
    }

    fn read(&self, key: &str, offset: u64, length: u64) -> io::Result<Vec<u8>> {
        let mut call = Call::new(Method::Get, key, &[]);
        call.range = Some(format!("bytes={offset}-{}", offset + length - 1));
        Ok(self.send(&call)?.into_body().into())
    }

    fn create(&self, key: &str) -> io::Result<Box<dyn Upload + '_>> {
        Ok(Box::new(S3Upload {
            store: self,
            key: key.to_owned(),
            id: String::new(),
            etags: Vec::new(),
        }))
    }

    fn delete(&self, key: &str) -> io::Result<()> {
        self.send_final(&Call::new(Method::Delete, key, &[]))
    }

    /// Reads one page: a failed backup leaves one upload, and every backup calls this.
    fn abort_uploads(&self, folder: &str) -> io::Result<()> {
        let prefix = format!("{}{folder}", self.prefix);
        let text = self.text(&Call::new(
            Method::Get,
            "",
            &[("prefix", prefix.as_str()), ("uploads", "")],
        ))?;
        let mut result = Ok(());
        for upload in text.split("<Upload>").skip(1) {
            if let Some(key) = element(upload, "Key").filter(|key| key.starts_with(&prefix))
                && let Some(id) = element(upload, "UploadId")
                && let Err(error) = self.send_final(&Call::new(
                    Method::Delete,
                    &key[self.prefix.len()..],
                    &[("uploadId", id)],
                ))
            {
                self.probe(folder)?;
                result = Err(error);
            }
        }
        result
    }
}

struct S3Upload<'a> {
    store: &'a S3,
    key: String,
    /// The multipart upload, from the first part on.
    id: String,
    etags: Vec<String>,
}

impl Upload for S3Upload<'_> {
    fn append(&mut self, part: Vec<u8>, is_last: bool) -> io::Result<()> {
        let (store, key) = (self.store, self.key.as_str());
        if self.etags.is_empty() {
            if is_last {
                return store
                    .send(&Call::new(Method::Put, key, &[]).with_body(part))
                    .map(drop);
            }
            let text = store.text(&Call::new(Method::Post, key, &[("uploads", "")]))?;
            let created = CreateMultipartUpload::parse_response(&text).map_err(not_s3)?;
            self.id = created.upload_id().to_owned();
        }
        let (upload, number) = (
            ("uploadId", self.id.as_str()),
            (self.etags.len() + 1).to_string(),
        );
        let response = store.send(
            &Call::new(Method::Put, key, &[upload, ("partNumber", number.as_str())])
                .with_body(part),
        )?;
        let etag = response
            .headers()
            .get(header::ETAG)
            .and_then(|etag| etag.to_str().ok());
        self.etags
            .push(etag.ok_or_else(|| not_s3("a part has no ETag"))?.to_owned());
        if is_last {
            let etags = self.etags.iter().map(String::as_str);
            let parts = store
                .bucket
                .complete_multipart_upload(None, key, &self.id, etags)
                .body()
                .map_err(|_| not_s3("a part's ETag cannot be written as XML"))?;
            // If the upload is gone, reading the object back shows whether it was completed.
            store.send_final(&Call::new(Method::Post, key, &[upload]).with_body(parts))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_distinguished_from_a_missing_permission() {
        for (code, message, is_locked) in [
            ("ObjectLockedByBucketPolicy", "", true),
            ("InvalidRequest", "Object is WORM protected", true),
            ("AccessDenied", "object protected by object lock", true),
            ("AccessDenied", "Access Denied", false),
        ] {
            let body = format!("<Code>{code}</Code><Message>{message}</Message>");
            let response = Response::builder().status(403_u16).body(Bytes::from(body));
            let (call, key) = (
                Call::new(Method::Delete, "a", &[]),
                Credentials::new("AKIA", "hunter2"),
            );
            let (error, _) = rejection(&call, &response.unwrap(), &key).unwrap();
            assert_eq!(error.kind() == LOCKED, is_locked, "{error}");
        }
    }

    #[test]
    fn an_error_has_advice_and_no_secret_even_under_the_status_200() {
        let credentials = Credentials::new_with_token("AKIA", "hunter2", "hunter3");
        for (status, code, advice, is_retried) in [
            (200_u16, "InternalError", "see its log", true),
            (503, "SlowDown", "overloaded", true),
            (507, "XMinioStorageFull", "it is full", false),
            (403, "QuotaExceeded", "it is full", false),
            (400, "ExpiredToken", "credentials", false),
            (400, "BadDigest", "in transit", true),
            (400, "KMS.DisabledException", "server-side key", false),
            (301, "PermanentRedirect", "backup.region", false),
        ] {
            let body = format!(" <Error><Code>{code}</Code><Message>hunter3</Message></Error>");
            let response = Response::builder()
                .status(status)
                .body(Bytes::from(body))
                .unwrap();
            let (error, may_pass) =
                rejection(&Call::new(Method::Post, "a", &[]), &response, &credentials).unwrap();
            let text = error.to_string();
            assert!(text.contains(advice) && !text.contains("hunter"), "{text}");
            assert_eq!(may_pass, is_retried, "{code}");
        }
    }
}
