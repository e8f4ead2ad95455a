//! YCSB on a space, over a WebSocket. Every write has an idempotency key, as in the client libraries, and reads are linearizable.

use std::io::Write as _;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use grid_core::SlotLayout;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::frames::Frames;
use super::workload::Operation;
use crate::api::{Api, random_uuid};
use crate::harness::frames::HEAD_BYTES_MAX;
use crate::harness::session::GatewayAddresses;

pub(super) const SPACE: &str = "ycsb";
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

fn encode(calls: &[Call<'_>], out: &mut Vec<u8>) -> anyhow::Result<()> {
    let (start, end) = match calls {
        [_] => ("", ""),
        _ => (r#"{"type":"batch","id":0,"calls":["#, "]}"),
    };
    out.resize(HEAD_BYTES_MAX, 0);
    out.extend(start.as_bytes());
    for (id, Operation { key, record }) in calls {
        write!(out, r#"{{"id":{id},"#)?;
        match record {
            Some(value) => write!(
                out,
                r#""type":"space_write","key":"{id}","data":{{"value":{value},"#
            )?,
            None => out.extend(br#""type":"space_read","data":{"#),
        }
        write!(out, r#""space":"{SPACE}","key":"{key}"}}}},"#)?;
    }
    out.pop();
    out.extend(end.as_bytes());
    Ok(())
}

/// Checks the usual successes without parsing their records, which have no inner braces. `None` for any other reply.
fn check_usual(calls: &[Call<'_>], text: &str) -> Option<()> {
    let mut rest = match calls {
        [_] => text,
        _ => text.strip_prefix(r#"{"type":"reply","id":0,"data":{"answers":["#)?,
    };
    for (_, operation) in calls {
        let answer = rest
            .trim_start_matches(',')
            .strip_prefix(r#"{"type":"reply","#)?;
        let (data, after) = answer.split_once('{')?.1.split_once('}')?;
        rest = if operation.record.is_some() {
            data.strip_prefix(r#""version":"#)
                .and(after.strip_prefix('}'))?
        } else {
            let entry = data.strip_prefix(r#""entry":{"#)?;
            operation
                .check_read(Some(&entry.as_bytes()[entry.find('{')?..]))
                .ok()?;
            after.split_once('}')?.1.strip_prefix("}}")?
        };
    }
    Some(())
}

/// Checks the answers, and returns the calls that must be sent again.
fn unfinished<'a>(calls: &[Call<'a>], text: &str) -> anyhow::Result<Vec<Call<'a>>> {
    if check_usual(calls, text).is_some() {
        return Ok(Vec::new());
    }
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

/// The gateway of each partition's leader at the start of a run.
#[derive(Clone)]
pub(super) struct Routes {
    layout: SlotLayout,
    gateways: Vec<usize>,
}

impl Routes {
    /// `None` if a gateway does not say what it leads, or if none leads anything.
    pub(super) async fn ask(
        addresses: &GatewayAddresses,
        count: usize,
    ) -> anyhow::Result<Option<Self>> {
        #[derive(Deserialize)]
        struct Reply {
            partitions: u16,
            leads: Vec<usize>,
        }
        let mut gateways = Vec::new();
        for gateway in 0..count {
            let mut socket = addresses.open(gateway, random_uuid()?).await?;
            let ping = json!({"type": "ping", "routes": []}).to_string();
            socket.send(ping.into()).await?;
            let pong: Value = serde_json::from_str(socket.receive().await?.as_str())?;
            let Ok(reply) = Reply::deserialize(&pong["data"]["routes"]) else {
                return Ok(None);
            };
            for partition in reply.leads {
                gateways.resize(usize::from(reply.partitions), 0_usize);
                *gateways
                    .get_mut(partition)
                    .context("an unknown partition")? = gateway;
            }
        }
        Ok(SlotLayout::new(gateways.len() as u32).map(|layout| Self { layout, gateways }))
    }

    fn gateway_of(&self, key: &str) -> usize {
        let hash = Sha256::digest(format!("spacegrid-entity/{SPACE}/entry/{key}/"));
        let id = uuid::Builder::from_custom_bytes(std::array::from_fn(|index| hash[index]));
        self.gateways[self.layout.partition_of(id.into_uuid()).0 as usize]
    }
}

pub(super) struct Space {
    /// With routes, one for each gateway.
    sockets: Vec<Frames>,
    routes: Option<Routes>,
    next_id: u64,
    buffer: Vec<u8>,
}

impl Space {
    /// The sockets' user must be new, so that its idempotency keys are unused. Each connection `number` has its own range of them.
    pub(super) fn new(sockets: Vec<Frames>, routes: Option<Routes>, number: usize) -> Self {
        Self {
            sockets,
            routes,
            next_id: ((number as u64) << 32) + 1,
            buffer: Vec::new(),
        }
    }

    /// Returns the number of retries. The caller's timeout limits them.
    pub(super) async fn execute(&mut self, batch: &[Operation]) -> anyhow::Result<u64> {
        let mut calls: Vec<Call<'_>> = (self.next_id..).zip(batch).collect();
        self.next_id += batch.len() as u64;
        let route = self.routes.as_ref().zip(batch.first());
        let gateway = route.map_or(0, |(routes, first)| routes.gateway_of(&first.key));
        let socket = &mut self.sockets[gateway];
        let mut retries = 0;
        loop {
            encode(&calls, &mut self.buffer)?;
            calls = unfinished(&calls, socket.call(&mut self.buffer).await?)?;
            if calls.is_empty() {
                return Ok(retries);
            }
            retries += calls.len() as u64;
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_success_with_the_right_record_passes_the_quick_check() {
        let [read, write] = [None, Some(String::new())].map(|record| Operation {
            key: "user1".to_owned(),
            record,
        });
        let calls = [(1, &read), (2, &write)];
        let reply = concat!(
            r#"{"type":"reply","id":0,"data":{"answers":["#,
            r#"{"type":"reply","id":1,"data":{"entry":{"key":"user1","value":{"field0":"user1x"},"version":7}}},"#,
            r#"{"type":"reply","id":2,"data":{"version":8,"created":false}}]}}"#
        );
        assert_eq!(check_usual(&calls, reply), Some(()));
        assert!(unfinished(&calls, &reply.replace("user1x", "user2x")).is_err());
        let shed = reply.replace(r#""reply","id":2"#, r#""error","code":"overloaded","id":2"#);
        assert_eq!(unfinished(&calls, &shed).expect("a retry")[0].0, 2);
    }
}
