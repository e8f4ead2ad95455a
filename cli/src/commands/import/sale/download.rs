//! Downloads the pictures that a table lists as URLs.

use std::time::Duration;

use anyhow::{Context as _, bail};
use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::{Request, header};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use pictures::{FILE_BYTES_MAX, Unfit};
use reqwest::Url;

/// The timeout for downloading one picture.
const FETCH_WAIT: Duration = Duration::from_secs(60);
/// The most redirects for one picture.
const REDIRECTS_MAX: usize = 5;

/// An HTTP client for pictures.
pub(super) struct Downloader(Client<HttpsConnector<HttpConnector>, String>);

impl Downloader {
    pub(super) fn new() -> anyhow::Result<Self> {
        let connector = HttpsConnectorBuilder::new()
            .with_provider_and_native_roots(rustls::crypto::ring::default_provider())
            .context("--fetch-pictures needs the system's certificate authorities")?
            .https_or_http()
            .enable_http1()
            .build();
        Ok(Self(Client::builder(TokioExecutor::new()).build(connector)))
    }

    pub(super) async fn fetch(&self, address: &str) -> anyhow::Result<Vec<u8>> {
        let fetched = tokio::time::timeout(FETCH_WAIT, self.follow(address.parse()?)).await;
        fetched.ok().context("it did not come in time")?
    }

    async fn follow(&self, mut address: Url) -> anyhow::Result<Vec<u8>> {
        for _ in 0..=REDIRECTS_MAX {
            let request = Request::get(address.as_str()).header(header::USER_AGENT, "spacegrid");
            let answer = self.0.request(request.body(String::new())?).await?;
            let status = answer.status();
            match answer.headers().get(header::LOCATION) {
                Some(next) if status.is_redirection() => address = address.join(next.to_str()?)?,
                _ if !status.is_success() => bail!("its server answers {status}"),
                _ => {
                    let body = Limited::new(answer.into_body(), FILE_BYTES_MAX);
                    return match body.collect().await {
                        Ok(body) => Ok(body.to_bytes().into()),
                        Err(error) if error.is::<LengthLimitError>() => Err(Unfit::TooLong.into()),
                        Err(error) => bail!("it broke off: {error}"),
                    };
                }
            }
        }
        bail!("it leads on more than {REDIRECTS_MAX} times")
    }
}
