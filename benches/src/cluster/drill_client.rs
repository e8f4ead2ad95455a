//! Runs the Rust client for the fault drills, as `benches/drivers/faults/client.js` runs the JavaScript one.
//!
//! Writes each key that arrives on standard input, watches the space, and reports both as lines of JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;

use clap::Args;
use futures_util::StreamExt as _;
use futures_util::stream::{self, FuturesUnordered};
use serde_json::{Value, json};
use spacegrid_client::spaces::{Change, Filter, Space};
use spacegrid_client::{Error, Gateways, Identity, SharedClient};
use tokio::io::{AsyncBufReadExt as _, BufReader};

use crate::api::random_uuid;

/// A client picks its gateway at random. Of this many, one begins at the faulty one of four in 97 % of the runs.
const CLIENTS: usize = 12;

#[derive(Debug, Args)]
pub(crate) struct DrillClientArgs {
    space: String,
    gateway_urls: Vec<String>,
}

pub(crate) async fn run(args: &DrillClientArgs) -> anyhow::Result<()> {
    let mut spaces = Vec::new();
    for _ in 0..CLIENTS {
        let identity = Identity::trusted(random_uuid()?);
        let client = SharedClient::connect(Gateways::new(&args.gateway_urls)?, identity).await?;
        spaces.push(client.space(&args.space));
    }
    tokio::select! {
        ended = write_keys(&spaces) => ended,
        ended = watch_keys(&spaces) => ended,
    }
}

async fn write_keys(spaces: &[Space<Value>]) -> anyhow::Result<()> {
    let mut keys = BufReader::new(tokio::io::stdin()).lines();
    let (mut writes, mut turns) = (FuturesUnordered::new(), spaces.iter().cycle());
    loop {
        tokio::select! {
            key = keys.next_line() => match key?.zip(turns.next()) {
                Some((key, space)) => writes.push(write_key(space, key)),
                None => return Ok(()),
            },
            Some(result) = writes.next() => report(&result)?,
        }
    }
}

async fn write_key(space: &Space<Value>, key: String) -> Value {
    let (outcome, error) = match space.write(&key, &json!(1)).await {
        Ok(_) => ("acknowledged", String::new()),
        Err(error @ Error::OutcomeUnknown) => ("unknown", error.to_string()),
        Err(error) => ("rejected", error.to_string()),
    };
    json!({"key": key, "outcome": outcome, "error": error})
}

/// Reports a key once the slowest client has seen it.
async fn watch_keys(spaces: &[Space<Value>]) -> anyhow::Result<()> {
    let mut steps = stream::SelectAll::new();
    for (client, space) in spaces.iter().enumerate() {
        let watch = space.watch(&Filter::all()).await?;
        steps.push(Box::pin(stream::unfold(
            watch,
            move |mut watch| async move { Some(((client, watch.next().await), watch)) },
        )));
    }
    let mut seen_by: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    let (mut is_synced, mut was_live) = ([false; CLIENTS], false);
    while let Some((client, step)) = steps.next().await {
        let (step, mut seen) = (step?, Vec::new());
        is_synced[client] = step.synced;
        for change in step.changes {
            let Change::Put(entry) = change else { continue };
            let clients = seen_by.entry(entry.key.clone()).or_default();
            if clients.insert(client) && clients.len() == CLIENTS {
                seen.push(entry.key);
            }
        }
        let is_live = !is_synced.contains(&false);
        if std::mem::replace(&mut was_live, is_live) != is_live || !seen.is_empty() {
            report(&json!({"seen": seen, "is_live": is_live}))?;
        }
    }
    Ok(())
}

fn report(message: &Value) -> std::io::Result<()> {
    writeln!(std::io::stdout(), "{message}")
}
