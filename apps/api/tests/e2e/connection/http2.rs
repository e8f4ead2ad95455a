//! HTTP/2 on the TLS listener: who gets it, and how the connection limits count its streams.

use std::net::IpAddr;

use futures_util::future::join_all;
use gateway::Mode;
use grid_config::GatewaySettings;
use reqwest::{Client, Response, StatusCode, Version};
use rustls::pki_types::CertificateDer;

use super::tls::{issue, options};
use crate::harness::{Grid, with_timeout};

const OPEN_WINDOW: u32 = 65_535;
/// The gateway can begin a response, and continues only as the test reads it.
const TINY_WINDOW: u32 = 4;

struct Server {
    grid: Grid,
    url: String,
    certificate: CertificateDer<'static>,
    _directory: tempfile::TempDir,
}

impl Server {
    async fn start(change: fn(&mut GatewaySettings)) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let certificate = issue(directory.path());
        let tls = options(directory.path(), "127.0.0.1:0");
        let grid = Grid::with_tls(Mode::Trusted, tls, move |settings: &mut GatewaySettings| {
            settings.edge.exempt = vec!["127.0.0.1".to_owned()];
            change(settings);
        })
        .await;
        let address = grid.gateway.as_ref().expect("running").tls_address();
        let port = address.expect("it listens").port();
        Self {
            grid,
            url: format!("https://localhost:{port}/v1/login"),
            certificate,
            _directory: directory,
        }
    }

    /// Offers both versions, from an address that is not exempt.
    fn client(&self, window_bytes: u32) -> Client {
        let mut roots = rustls::RootCertStore::empty();
        roots.add(self.certificate.clone()).expect("a certificate");
        let mut config = http_client::tls::trusting(roots).with_no_client_auth();
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        http_client::builder(config)
            .local_address(IpAddr::from([127, 0, 0, 2]))
            .http2_initial_stream_window_size(window_bytes)
            .build()
            .expect("a client")
    }

    async fn get(&self, client: &Client) -> Response {
        let response = with_timeout("a response", client.get(&self.url).send()).await;
        response.expect("a response")
    }

    async fn retry_until_admitted(&self, client: &Client) {
        let is_ok = |response: Response| response.status() == StatusCode::OK;
        let retrying = async { while !client.get(&self.url).send().await.is_ok_and(is_ok) {} };
        with_timeout("a free slot", retrying).await;
    }
}

#[tokio::test]
async fn hundreds_of_open_streams_block_no_request_and_a_drain_finishes_a_response() {
    let server = Server::start(|_| ()).await;
    let client = server.client(TINY_WINDOW);
    let first = server.get(&client).await;
    assert_eq!(first.version(), Version::HTTP_2);
    for response in join_all((0..250).map(|_| server.get(&client))).await {
        assert_eq!(response.status(), StatusCode::OK);
    }
    let (_, body) = tokio::join!(server.grid.stop(), with_timeout("the body", first.text()));
    assert!(body.expect("the whole body").contains("mode"));
}

#[tokio::test]
async fn an_unread_response_holds_a_slot_of_its_address_until_it_is_cancelled() {
    let server = Server::start(|settings| settings.edge.address_connections_max = 2).await;
    let client = server.client(TINY_WINDOW);
    let unread = [server.get(&client).await, server.get(&client).await];
    assert_eq!(unread[1].status(), StatusCode::OK);
    let rejected = server.get(&client).await;
    assert_eq!(rejected.status(), StatusCode::TOO_MANY_REQUESTS);
    assert_eq!(rejected.headers()["retry-after"], "1");
    drop(unread);
    server.retry_until_admitted(&client).await;
    server.grid.stop().await;
}

#[tokio::test]
async fn streams_count_against_the_gateways_connections() {
    let server = Server::start(|settings| settings.connections_max = 8).await;
    let client = server.client(TINY_WINDOW);
    let mut unread = Vec::new();
    for _ in 0..9 {
        unread.push(server.get(&client).await);
    }
    let is_rejected = |response: Response| response.status() == StatusCode::SERVICE_UNAVAILABLE;
    assert!(unread.into_iter().any(is_rejected));
    server.grid.stop().await;
}

#[tokio::test]
async fn a_connection_without_open_streams_is_evicted_for_a_new_one() {
    let server = Server::start(|settings| settings.edge.address_connections_max = 1).await;
    let clients = [server.client(OPEN_WINDOW), server.client(OPEN_WINDOW)];
    for client in &clients {
        server.retry_until_admitted(client).await;
    }
    server.grid.stop().await;
}

#[tokio::test]
async fn a_response_behind_a_closed_window_times_out() {
    let server = Server::start(|settings| settings.edge.answer_timeout_ms = 300).await;
    let client = server.client(0);
    let response = server.get(&client).await;
    assert!(with_timeout("the end", response.bytes()).await.is_err());
    server.grid.stop().await;
}

#[tokio::test]
async fn a_trusted_proxy_stays_on_http1() {
    let server = Server::start(|settings| {
        settings.identity.trusted_proxies = vec!["127.0.0.2".to_owned()];
    })
    .await;
    let version = server.get(&server.client(OPEN_WINDOW)).await.version();
    assert_eq!(version, Version::HTTP_11);
    server.grid.stop().await;
}
