//! A static file or a shared response as it is served: with a content type, a content hash as its `ETag`, and gzip for clients that accept it.
//!
//! Only content that is the same for all users is compressed. The compressed length of a response with a visitor's data could
//! leak that data.

use std::io::Write;
use std::sync::OnceLock;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use xxhash_rust::xxh3::xxh3_128;

/// For URLs that contain the content hash, and whose content therefore never changes.
const IMMUTABLE: HeaderValue = HeaderValue::from_static("public, max-age=31536000, immutable");
/// Cached but always revalidated, so that files of different builds are not mixed.
pub const REVALIDATE: HeaderValue = HeaderValue::from_static("no-cache");
/// For content that not every visitor may see.
pub const NO_STORE: HeaderValue = HeaderValue::from_static("no-store");

#[derive(Debug)]
pub struct File {
    content_type: &'static str,
    pub bytes: Bytes,
    /// The content hash, in hexadecimal.
    pub tag: String,
    /// The gzipped content, computed on first use. `None` if it is not shorter.
    gzipped: OnceLock<Option<Bytes>>,
    compression: Compression,
}

/// Compresses with gzip. Returns `None` if the result is not shorter.
pub fn gzip(bytes: &[u8]) -> Option<Bytes> {
    gzip_with(bytes, Compression::best())
}

fn gzip_with(bytes: &[u8], compression: Compression) -> Option<Bytes> {
    let mut encoder = GzEncoder::new(Vec::new(), compression);
    encoder.write_all(bytes).ok()?;
    let gzipped = encoder.finish().ok()?;
    (gzipped.len() < bytes.len()).then(|| gzipped.into())
}

/// Whether `Accept-Encoding` allows gzip.
fn accepts_gzip(request: &HeaderMap) -> bool {
    let values = request.get_all(header::ACCEPT_ENCODING).iter();
    values
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .any(|coding| {
            let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
            let weight = weight.trim().strip_prefix("q=").map(str::parse::<f32>);
            name.trim().eq_ignore_ascii_case("gzip") && weight != Some(Ok(0.0))
        })
}

fn content_type_of(name: &str) -> &'static str {
    match name.rsplit_once('.').map_or("", |(_, ending)| ending) {
        "html" => "text/html; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "py" => "text/x-python; charset=utf-8",
        "json" => "application/json",
        "webmanifest" => "application/manifest+json",
        "xml" => "application/xml",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        _ => "text/plain; charset=utf-8",
    }
}

impl File {
    /// The extension of `name` determines the content type.
    pub fn new(name: &str, bytes: Bytes) -> Self {
        Self {
            content_type: content_type_of(name),
            tag: format!("{:032x}", xxh3_128(&bytes)),
            bytes,
            gzipped: OnceLock::new(),
            compression: Compression::best(),
        }
    }

    /// JSON that is soon replaced, and so is not worth the best compression.
    pub(crate) fn short_lived(json: Bytes) -> Self {
        Self {
            compression: Compression::fast(),
            ..Self::new("response.json", json)
        }
    }

    /// The gzipped content, if that is shorter. The first call compresses it.
    pub fn gzipped(&self) -> Option<&Bytes> {
        let compress = || gzip_with(&self.bytes, self.compression);
        self.gzipped.get_or_init(compress).as_ref()
    }

    /// Responds with the file, or with 304 if the browser has it cached. `version` is the content hash in the URL.
    pub fn answer(&self, request: &HeaderMap, version: Option<&str>) -> Response {
        let caching = match version == Some(&self.tag) {
            true => IMMUTABLE,
            false => REVALIDATE,
        };
        self.respond_with(request, caching)
    }

    /// Like [`Self::answer`], with this `Cache-Control` header.
    pub fn respond_with(&self, request: &HeaderMap, caching: HeaderValue) -> Response {
        let gzipped = accepts_gzip(request).then(|| self.gzipped()).flatten();
        // RFC 9110 requires a distinct ETag for each encoding.
        let encoding_suffix = gzipped.map_or("", |_| "-gzip");
        let etag = format!("\"{}{encoding_suffix}\"", self.tag);
        let mut response = if matches_etag(request, &etag) {
            StatusCode::NOT_MODIFIED.into_response()
        } else {
            gzipped.unwrap_or(&self.bytes).clone().into_response()
        };
        let has_body = response.status() == StatusCode::OK;
        let headers = response.headers_mut();
        if has_body {
            headers.insert(
                header::CONTENT_TYPE,
                HeaderValue::from_static(self.content_type),
            );
        }
        if has_body && gzipped.is_some() {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        if let Ok(etag) = HeaderValue::from_str(&etag) {
            headers.insert(header::ETAG, etag);
        }
        headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
        headers.insert(header::CACHE_CONTROL, caching);
        response
    }
}

/// Adds a header's name to a response's only `Vary` line. Some caches, such as nginx before 1.23, obey only the last of several.
pub fn add_vary(headers: &mut HeaderMap, name: &'static str) {
    let joined = headers.get(header::VARY).and_then(|earlier| {
        HeaderValue::from_bytes(&[earlier.as_bytes(), b", ", name.as_bytes()].concat()).ok()
    });
    headers.insert(
        header::VARY,
        joined.unwrap_or_else(|| HeaderValue::from_static(name)),
    );
}

/// Whether `If-None-Match` matches the tag, by the weak comparison that RFC 9110 requires.
fn matches_etag(request: &HeaderMap, etag: &str) -> bool {
    let tags = request.get_all(header::IF_NONE_MATCH).iter();
    tags.filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .map(str::trim)
        .any(|tag| tag == "*" || tag.strip_prefix("W/").unwrap_or(tag) == etag)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header_map(headers: &[(header::HeaderName, &str)]) -> HeaderMap {
        let headers = headers.iter();
        headers
            .map(|(name, value)| (name.clone(), value.parse().expect("a header")))
            .collect()
    }

    #[test]
    fn a_matching_etag_gets_a_response_without_a_body() {
        let file = File::new("a.css", Bytes::from_static(b"a { color: red }"));
        let first = file.answer(&HeaderMap::new(), None);
        assert_eq!(first.status(), StatusCode::OK);
        let etag = first.headers()[header::ETAG].to_str().expect("text");
        for known in [etag.to_owned(), format!("\"other\", W/{etag}")] {
            let again = file.answer(&header_map(&[(header::IF_NONE_MATCH, &known)]), None);
            assert_eq!(again.status(), StatusCode::NOT_MODIFIED);
            assert_eq!(again.headers()[header::ETAG], etag);
        }
        let other = header_map(&[(header::IF_NONE_MATCH, "\"other\"")]);
        assert_eq!(file.answer(&other, None).status(), StatusCode::OK);
    }

    #[test]
    fn gzip_is_served_if_accepted_and_shorter() {
        let long = File::new("a.js", "let a;\n".repeat(99).into());
        let short = File::new("b.js", "let b;\n".into());
        for (accepted, is_gzipped) in [
            ("gzip, deflate, br", true),
            ("br;q=1.0, GZIP;q=0.5", true),
            ("gzip;q=0", false),
            ("br", false),
        ] {
            let request = header_map(&[(header::ACCEPT_ENCODING, accepted)]);
            let headers = long.answer(&request, None).headers().clone();
            assert_eq!(headers.contains_key(header::CONTENT_ENCODING), is_gzipped);
            assert_eq!(headers[header::VARY], "accept-encoding");
            let headers = short.answer(&request, None).headers().clone();
            assert!(!headers.contains_key(header::CONTENT_ENCODING));
        }
    }

    #[test]
    fn only_a_url_with_the_content_hash_is_immutable() {
        let file = File::new("a.js", "let a;\n".into());
        let cache_control = |version| {
            let response = file.answer(&HeaderMap::new(), version);
            response.headers()[header::CACHE_CONTROL].clone()
        };
        assert_eq!(cache_control(Some(&file.tag)), IMMUTABLE);
        assert_eq!(cache_control(Some("an older program's")), REVALIDATE);
        assert_eq!(cache_control(None), REVALIDATE);
    }
}
