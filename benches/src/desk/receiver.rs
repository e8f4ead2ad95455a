//! A receiver of the grid's outgoing webhooks. It accepts and counts all of them.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Empty;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::sync::Notify;

/// The number of deliveries of each webhook, by its ID.
#[derive(Debug, Default)]
struct Deliveries {
    counts: Mutex<BTreeMap<String, usize>>,
    arrived: Notify,
}

/// Runs until the program exits.
#[derive(Debug)]
pub(super) struct Receiver {
    address: SocketAddr,
    deliveries: Arc<Deliveries>,
}

impl Receiver {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let deliveries = Arc::new(Deliveries::default());
        let shared = Arc::clone(&deliveries);
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let deliveries = Arc::clone(&shared);
                let record = service_fn(move |request| {
                    deliveries.record(&request);
                    std::future::ready(Ok::<_, Infallible>(Response::new(Empty::<Bytes>::new())))
                });
                let serving = http1::Builder::new().serve_connection(TokioIo::new(socket), record);
                // Errors can be ignored: the sender retries after a broken connection.
                tokio::spawn(async move { drop(serving.await) });
            }
        });
        Ok(Self {
            address,
            deliveries,
        })
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Waits until `wanted` distinct webhooks have arrived, or none arrives for `idle_timeout`. Returns the numbers of distinct
    /// webhooks and of duplicates.
    pub(super) async fn wait_for(&self, wanted: usize, idle_timeout: Duration) -> (usize, usize) {
        loop {
            let arrived = self.deliveries.arrived.notified();
            let (distinct, all) = self.deliveries.count();
            let waiting = tokio::time::timeout(idle_timeout, arrived);
            if distinct >= wanted || waiting.await.is_err() {
                return (distinct, all - distinct);
            }
        }
    }
}

impl Deliveries {
    fn record(&self, request: &Request<Incoming>) {
        let id = request.headers().get("webhook-id");
        let id = id.and_then(|id| id.to_str().ok()).unwrap_or_default();
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.entry(id.to_owned()).or_default() += 1;
        self.arrived.notify_waiters();
    }

    fn count(&self) -> (usize, usize) {
        let counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        (counts.len(), counts.values().sum())
    }
}
