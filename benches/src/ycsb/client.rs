//! YCSB on a space, through the shipped Rust client. Its retries are not counted.

use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use serde_json::value::RawValue;
use spacegrid_client::spaces::Space;
use spacegrid_client::{Identity, SharedClient};

use super::space::SPACE;
use super::workload::Operation;
use crate::harness::session::client_gateways;

/// A client connects to the other gateways after its first busy second.
const WARM_UP: Duration = Duration::from_millis(1_500);

#[derive(Clone)]
pub(super) struct Client(Space<Box<RawValue>>);

impl Client {
    pub(super) async fn connect(urls: &[String], identity: Identity) -> anyhow::Result<Self> {
        let gateways = client_gateways(urls)?;
        let shared = SharedClient::connect(gateways, identity).await?;
        let (client, start) = (Self(shared.space(SPACE)), Instant::now());
        while start.elapsed() < WARM_UP {
            client.0.read("warm-up").await?;
        }
        Ok(client)
    }

    pub(super) async fn execute(&self, batch: &[Operation]) -> anyhow::Result<()> {
        let mut calls = Vec::with_capacity(batch.len());
        for operation in batch {
            calls.push(self.call(operation));
        }
        try_join_all(calls).await?;
        Ok(())
    }

    async fn call(&self, operation: &Operation) -> anyhow::Result<()> {
        if let Some(record) = &operation.record {
            let value = RawValue::from_string(record.clone())?;
            self.0.write(&operation.key, &value).await?;
            return Ok(());
        }
        let entry = self.0.read(&operation.key).await?;
        operation.check_read(entry.as_ref().map(|entry| entry.value.get().as_bytes()))
    }
}
