//! YCSB on a space, over a WebSocket. Every write has an idempotency key, as in the client libraries, and reads are linearizable.

use std::fmt::Write as _;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use spacegrid_client::Socket;

use super::workload::Operation;
use crate::api::Api;

const SPACE: &str = "ycsb";
const RETRY_PAUSE: Duration = Duration::from_millis(10);

#[derive(Deserialize)]
struct Answer<'a> {
    code: Option<&'a str>,
    message: Option<String>,
    #[serde(borrow, default)]
    data: Data<'a>,
}

#[derive(Default, Deserialize)]
struct Data<'a> {
    #[serde(borrow)]
    answers: Option<Vec<Answer<'a>>>,
    #[serde(borrow)]
    entry: Option<Entry<'a>>,
    version: Option<u64>,
}

#[derive(Deserialize)]
struct Entry<'a> {
    #[serde(borrow)]
    value: &'a RawValue,
}

/// Creates the space with the default limits, unless it exists.
pub(super) async fn create(api: &Api, admits_tokens: bool) -> anyhow::Result<()> {
    let body = match admits_tokens {
        true => json!({"definition": {"roles": {"read": ["user"], "write": ["user"]}}}),
        false => json!({}),
    };
    let path = format!("/admin/v1/spaces/{SPACE}");
    let _: Value = api.post(&format!("{path}/create"), &body, None).await?;
    let space: Value = api.get(&path).await?;
    ensure!(
        space["pending"].is_null(),
        "the space `{SPACE}` is not ready: check `grid status`, and try again"
    );
    Ok(())
}

/// An operation with its ID, which is also its idempotency key.
type Call<'a> = (u64, &'a Operation);

fn encode(calls: &[Call<'_>]) -> anyhow::Result<String> {
    let (start, end) = match calls {
        [_] => ("", ""),
        _ => (r#"{"type":"batch","id":0,"calls":["#, "]}"),
    };
    let mut out = start.to_owned();
    for (id, Operation { key, record }) in calls {
        write!(out, r#"{{"id":{id},"#)?;
        match record {
            Some(value) => write!(
                out,
                r#""type":"space_write","key":"{id}","data":{{"value":{value},"#
            )?,
            None => out.push_str(r#""type":"space_read","data":{"#),
        }
        write!(out, r#""space":"{SPACE}","key":"{key}"}}}},"#)?;
    }
    out.pop();
    Ok(out + end)
}

/// Checks the answers, and returns the calls that must be sent again.
fn unfinished<'a>(calls: &[Call<'a>], text: &str) -> anyhow::Result<Vec<Call<'a>>> {
    let whole: Answer<'_> = serde_json::from_str(text)?;
    let mut again = Vec::new();
    for (index, &(id, operation)) in calls.iter().enumerate() {
        let answer = match &whole.data.answers {
            Some(answers) => answers
                .get(index)
                .context("the grid has left out an answer")?,
            None => &whole,
        };
        match answer.code {
            Some("overloaded" | "rate_limited" | "unavailable") => again.push((id, operation)),
            Some(code) => bail!("{code}: {}", answer.message.as_deref().unwrap_or_default()),
            None if operation.record.is_some() => {
                ensure!(answer.data.version.is_some(), "the grid answers {text}");
            }
            None => {
                let entry = answer.data.entry.as_ref();
                operation.check_read(entry.map(|entry| entry.value.get().as_bytes()))?;
            }
        }
    }
    Ok(again)
}

pub(super) struct Space {
    socket: Box<Socket>,
    next_id: u64,
}

impl Space {
    /// The socket's user must be new, so that its idempotency keys are unused. Each connection `number` has its own range of them.
    pub(super) fn new(socket: Socket, number: usize) -> Self {
        Self {
            socket: Box::new(socket),
            next_id: ((number as u64) << 32) + 1,
        }
    }

    /// Returns the number of retries. The caller's timeout limits them.
    pub(super) async fn execute(&mut self, batch: &[Operation]) -> anyhow::Result<u64> {
        let mut calls: Vec<Call<'_>> = (self.next_id..).zip(batch).collect();
        self.next_id += batch.len() as u64;
        let mut retries = 0;
        loop {
            let message = encode(&calls)?;
            self.socket.send(message.into()).await?;
            let answer = self.socket.receive().await?;
            calls = unfinished(&calls, answer.as_str())?;
            if calls.is_empty() {
                return Ok(retries);
            }
            retries += calls.len() as u64;
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}
