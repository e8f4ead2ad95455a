//! Reads a service's `headers_file`: secret headers, such as an API key, that are added to units' requests to that service.
//! Error messages never quote a value from the file.

use std::path::Path;

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use tokio::io::AsyncReadExt;

const FILE_BYTES_MAX: u64 = 16 << 10;
/// A shorter value is not redacted: a version or a date may be part of any response.
const SECRET_BYTES_MIN: usize = 12;
/// The headers that the grid's guarantees depend on.
const RESERVED: [&str; 5] = [
    "idempotency-key",
    "host",
    "connection",
    "content-length",
    "transfer-encoding",
];

pub(super) async fn read(path: &Path) -> Result<HeaderMap, String> {
    let describe = |reason: String| format!("the headers_file {}: {reason}", path.display());
    let file = tokio::fs::File::open(path).await;
    let file = file.map_err(|error| describe(error.to_string()))?;
    let mut bytes = Vec::new();
    let read = file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).await;
    read.map_err(|error| describe(error.to_string()))?;
    parse(&bytes).map_err(describe)
}

fn parse(bytes: &[u8]) -> Result<HeaderMap, String> {
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(format!("it is longer than {FILE_BYTES_MAX} bytes"));
    }
    let text = str::from_utf8(bytes).map_err(|_| "save it as UTF-8".to_owned())?;
    let mut headers = HeaderMap::new();
    for (number, line) in (1_u32..).zip(text.trim_start_matches('\u{feff}').lines()) {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (name, value) = line.split_once(':').unwrap_or_default();
        let (Ok(name), Ok(mut value)) = (
            name.trim().parse::<HeaderName>(),
            HeaderValue::from_bytes(value.trim().as_bytes()),
        ) else {
            return Err(format!("write line {number} as `Name: value`"));
        };
        if RESERVED.contains(&name.as_str()) {
            return Err(format!(
                "remove line {number}, because the grid sets `{name}`"
            ));
        }
        value.set_sensitive(true);
        headers.append(name, value);
    }
    match headers.is_empty() {
        true => Err("it has no line such as `Name: value`".to_owned()),
        false => Ok(headers),
    }
}

/// Removes the secrets that a service has echoed, because its answer enters the log.
pub(super) fn redact(mut text: String, secrets: &HeaderMap) -> String {
    let values = secrets
        .values()
        .filter_map(|value| str::from_utf8(value.as_bytes()).ok());
    for secret in values.flat_map(|value| [value].into_iter().chain(value.split(' '))) {
        if secret.len() >= SECRET_BYTES_MIN {
            // Some JSON encoders escape slashes.
            text = text
                .replace(secret, "[secret]")
                .replace(&secret.replace('/', r"\/"), "[secret]");
        }
    }
    text
}
