//! Downloads the pictures that a table lists as URLs.

use std::time::Duration;

use anyhow::{Context as _, bail};
use http_client::{BoundedClient, Limits, SendError, tls};
use hyper::Request;
use hyper::body::Bytes;
use pictures::{FILE_BYTES_MAX, PictureError};
use reqwest::Url;
use reqwest::redirect::Policy;

const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(60),
    response_bytes_max: FILE_BYTES_MAX,
};
/// The most redirects for one picture.
const REDIRECTS_MAX: usize = 5;

/// An HTTP client for pictures.
pub(super) struct Downloader(BoundedClient);

impl Downloader {
    pub(super) fn new() -> anyhow::Result<Self> {
        let roots = tls::system_roots().context("--fetch-pictures cannot verify servers")?;
        let builder = http_client::builder(tls::trusting(roots).with_no_client_auth())
            .user_agent("spacegrid")
            .referer(false)
            .redirect(Policy::limited(REDIRECTS_MAX));
        Ok(Self(BoundedClient::from_builder(builder, LIMITS)?))
    }

    pub(super) async fn fetch(&self, address: &str) -> anyhow::Result<Vec<u8>> {
        // Parsing encodes the spaces and non-ASCII characters that a table's URLs may contain.
        let request = Request::get(Url::parse(address)?.as_str()).body(Bytes::new())?;
        match self.0.send(request).await {
            Ok(response) if response.status().is_success() => Ok(response.into_body().into()),
            Ok(response) => bail!("its server answers {}", response.status()),
            Err(SendError::TooLong(_)) => Err(PictureError::TooLong.into()),
            Err(error) => Err(error.into()),
        }
    }
}
