//! `grid outbox`: lists and controls outbox jobs.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Subcommand;
use cli_shared::api::{Api, Doubt, RequestError};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use cli_shared::view::ClusterView;
use outbox::webhooks::Secrets;
use serde::{Deserialize, Serialize};
use serde_json::json;
use uuid::Uuid;

use crate::common::confirm::confirm_on_terminal;
use crate::recovery::outbox_hold;
use crate::security::keys::{Keys as _, read_ticket_key};
use crate::status::cluster::ClusterStatus;

/// The timeout of one request to a gateway.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a command retries while a partition has no reachable leader.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// A gateway lists this many jobs of a partition.
const LISTED_MAX: usize = 1_000;
/// Ends `retry --all` if jobs fail again as fast as they are retried. Each request retries thousands.
const RETRY_REQUESTS_MAX: usize = 256;

/// `grid outbox …`
#[derive(Debug, Subcommand)]
pub(crate) enum OutboxCommand {
    /// List open outbox jobs
    List,
    /// Retry a failed job, or all of them
    Retry {
        /// Job ID as PARTITION:NUMBER, such as 3:17. Omit it with --all
        #[arg(required = true)]
        job: Option<String>,
        /// Retry every failed or suspended job
        #[arg(long, conflicts_with = "job")]
        all: bool,
        /// With --all, retry only the jobs of this kind
        #[arg(long, requires = "all", conflicts_with = "job")]
        kind: Option<String>,
    },
    /// Stop retrying a job. It counts as failed until `retry` or `drop`
    Suspend {
        /// Job ID as PARTITION:NUMBER, such as 3:17
        job: String,
    },
    /// Cancel a job: a payment counts as declined, a payout returns to its wallet, and a unit's request waits for `grid unit answer`
    Drop {
        /// Job ID as PARTITION:NUMBER, such as 3:17
        job: String,
        /// Do not ask for confirmation on a terminal
        #[arg(long)]
        yes: bool,
    },
    /// Show the secret that a receiver uses to verify outgoing webhooks
    Secret {
        /// Receiver ID, as returned by `grid call set_receivers` and `grid call webhooks`
        receiver: Uuid,
        /// File with the grid's ticket key [default: the key in the data directory]
        #[arg(long, value_name = "FILE")]
        ticket_key: Option<PathBuf>,
    },
    /// Allow a restored grid to run its outbox jobs on all partitions. Run this only once the old grid is permanently shut
    /// down
    Release,
}

/// Under `grid errands`, the help calls a job's ID by its released name.
pub(crate) fn with_released_value_names(command: clap::Command) -> clap::Command {
    command.mut_args(|argument| match argument.get_id() == "job" {
        true => argument.value_name("ERRAND"),
        false => argument,
    })
}

#[derive(Debug, Deserialize, Serialize)]
struct Job {
    partition: u32,
    number: u64,
    entity: String,
    opened_at: String,
    given_up: Option<String>,
    is_held: bool,
    /// Such as `payment`. Nodes of older builds omit this field and the following ones.
    #[serde(default)]
    kind: Option<String>,
    #[serde(default)]
    tries: Option<u32>,
    #[serde(default)]
    last_error: Option<String>,
    #[serde(default)]
    next_try_at: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    effect: Option<String>,
}

pub(crate) async fn run(context: &Context, command: OutboxCommand) -> anyhow::Result<()> {
    let api = || context.api();
    match command {
        OutboxCommand::List => {
            let api = api()?;
            let all = fetch_jobs(&api).await?.into_iter();
            let mut all: Vec<Job> = all.map(|(_, job)| job).collect();
            // A gateway knows only its own partitions, and the hold also covers those that never had a job.
            let cluster = ClusterStatus::fetch(&api).await?;
            if !outbox_hold::held_partitions(cluster.statuses()).is_empty() {
                let untried = all.iter_mut().filter(|job| job.tries == Some(0));
                untried.for_each(|job| job.is_held |= job.given_up.is_none());
            }
            let replicas = cluster.statuses().flat_map(|status| {
                let replicas = status.replicas.iter();
                replicas.filter(|replica| replica.leader == Some(status.node_id))
            });
            let open: u64 = replicas.map(|replica| replica.post.errands_open).sum();
            context.output.result(&all, || match all.len() {
                0 if cluster
                    .health
                    .partitions
                    .iter()
                    .any(|health| health.leader.is_none()) =>
                {
                    "the list of jobs is incomplete: some partitions did not answer".to_owned()
                }
                listed if listed >= LISTED_MAX && open > listed as u64 => {
                    format!("{}\nthe oldest {listed} of {open} open jobs", text(&all))
                }
                _ => text(&all),
            })
        }
        OutboxCommand::Retry { job: Some(job), .. } => step(context, &api()?, &job, "retry").await,
        OutboxCommand::Retry { kind, .. } => retry_all(context, &api()?, kind.as_deref()).await,
        OutboxCommand::Suspend { job } => step(context, &api()?, &job, "suspend").await,
        OutboxCommand::Drop { job, yes } => {
            let api = api()?;
            confirm_on_terminal(context.output, yes, Box::pin(drop_effect(&api, &job))).await?;
            step(context, &api, &job, "drop").await
        }
        OutboxCommand::Secret {
            receiver,
            ticket_key,
        } => {
            let path = ticket_key.unwrap_or_else(|| context.data_dir.ticket_key_path());
            let secret = Secrets::new(&read_ticket_key(&path)?).of(receiver);
            let document = json!({"receiver": receiver, "secret": secret});
            context.output.result(&document, || secret)
        }
        OutboxCommand::Release => {
            let count = outbox_hold::release(&api()?).await?;
            let text = || match count {
                0 => "no partition was held".to_owned(),
                _ => format!("released {count} partitions: the grid now runs its outbox jobs"),
            };
            context.output.result(&json!({"partitions": count}), text)
        }
    }
}

/// The open jobs of all partitions, each with a gateway that reaches its partition's leader.
async fn fetch_jobs(api: &Api) -> anyhow::Result<Vec<(String, Job)>> {
    let deadline = Instant::now() + RETRY_TIMEOUT;
    loop {
        let (mut all, missing) = fetch_jobs_once(api).await?;
        match missing {
            Some(_) if Instant::now() < deadline => tokio::time::sleep(RETRY_PAUSE).await,
            missing => {
                if let Some(why) = missing {
                    tracing::warn!(why, "some outbox jobs may be missing");
                }
                all.sort_by_key(|(_, job)| (job.partition, job.number));
                return Ok(all);
            }
        }
    }
}

/// One pass over the gateways: the jobs found, and the reason if some may be missing.
async fn fetch_jobs_once(api: &Api) -> anyhow::Result<(Vec<(String, Job)>, Option<String>)> {
    let mut all = Vec::new();
    let mut missing = None;
    let mut denied = None;
    let mut answered = 0;
    for gateway in api.gateways() {
        let listing = api.get_once::<Vec<Job>>(gateway, "/admin/v1/errands", REQUEST_TIMEOUT);
        match listing.await {
            Ok(jobs) => {
                answered += 1;
                all.extend(jobs.into_iter().map(|job| (gateway.clone(), job)));
            }
            // A node that is down leads nothing.
            Err(RequestError::Refused(_)) => {}
            Err(error) if error.is_retryable() => {
                missing = Some(format!("{gateway}: {}", Failure::from(error)));
            }
            // A standalone gateway has no outbox jobs.
            Err(error) => denied = Some(error),
        }
    }
    if let Some(error) = denied.filter(|_| answered == 0 && missing.is_none()) {
        return Err(Failure::from(error).into());
    }
    let view = ClusterView::fetch(api).await?;
    if answered < view.statuses().count() && !add_jobs_of_other_nodes(api, &mut all).await {
        tracing::warn!("some outbox jobs may be missing: name every node's gateway in --url");
    }
    let led = view.applied();
    let mut partitions = view.partitions().into_iter();
    if let Some(partition) = partitions.find(|partition| !led.contains_key(partition)) {
        missing = Some(format!("partition {partition} has no leader just now"));
    }
    Ok((all, missing))
}

/// Adds the jobs of nodes whose gateways are out of reach, as behind a tunnel. Returns `false` if a node sent no list, as older builds do.
async fn add_jobs_of_other_nodes(api: &Api, all: &mut Vec<(String, Job)>) -> bool {
    type Lists = BTreeMap<u64, Option<Vec<Job>>>;

    let gateway = api.current_gateway();
    let listing = api.get_once::<Lists>(gateway, "/admin/v1/outbox?all=true", REQUEST_TIMEOUT);
    let Ok(lists) = listing.await else {
        return false;
    };
    let is_complete = lists.values().all(Option::is_some);
    let jobs = lists.into_values().flatten().flatten();
    all.extend(jobs.map(|job| (gateway.to_owned(), job)));
    all.sort_by_key(|(_, job)| (job.partition, job.number));
    all.dedup_by_key(|(_, job)| (job.partition, job.number));
    is_complete
}

async fn retry_all(context: &Context, api: &Api, kind: Option<&str>) -> anyhow::Result<()> {
    #[derive(Deserialize)]
    struct Batch {
        retried: u64,
        has_more: bool,
    }

    let query = kind.map(|kind| format!("?kind={kind}")).unwrap_or_default();
    let path = format!("/admin/v1/outbox/retry{query}");
    let (mut retried, mut has_more) = (0, true);
    for _ in 0..RETRY_REQUESTS_MAX {
        let batch: Batch = api.admin_request(&path, &json!({})).await?;
        (retried, has_more) = (retried + batch.retried, batch.has_more);
        if !has_more {
            break;
        }
    }
    let text = || match retried {
        0 => "no failed job to retry".to_owned(),
        _ if has_more => {
            format!("retried {retried} jobs, and more have failed: `grid outbox list` shows why")
        }
        _ => format!("retried {retried} jobs"),
    };
    let result = json!({"retried": retried, "has_more": has_more});
    context.output.result(&result, text)
}

async fn step(context: &Context, api: &Api, job: &str, step: &str) -> anyhow::Result<()> {
    let invalid_id = || {
        Failure::Usage(format!(
            "{job} is not a job ID: write its partition and number, such as 3:17"
        ))
    };
    let (partition, number) = job.split_once(':').ok_or_else(invalid_id)?;
    let place = (
        partition.parse().map_err(|_| invalid_id())?,
        number.parse().map_err(|_| invalid_id())?,
    );
    if !send_to_leader(api, place, step).await? {
        let message = format!("there is no outbox job {job}");
        return Err(Failure::refused("not_found", message).into());
    }
    let done = json!({"errand": job, "step": step});
    context.output.result(&done, || format!("{job}: {step}"))
}

async fn drop_effect(api: &Api, id: &str) -> anyhow::Result<String> {
    let mut jobs = fetch_jobs(api).await?.into_iter().map(|(_, job)| job);
    let job = jobs.find(|job| format!("{}:{}", job.partition, job.number) == id);
    let job = job.ok_or_else(|| anyhow::anyhow!("job {id} is not listed"))?;
    let kind = job.kind.as_deref().unwrap_or("outbox");
    let effect = job
        .effect
        .map(|effect| format!(", which {effect}"))
        .unwrap_or_default();
    Ok(format!(
        "drops the {kind} job that {} opened at {}{effect}",
        job.entity, job.opened_at
    ))
}

/// Sends an idempotent request to the partition's leader. Returns `false` if the job does not exist.
async fn send_to_leader(
    api: &Api,
    (partition, number): (u32, u64),
    step: &str,
) -> anyhow::Result<bool> {
    let path = format!("/admin/v1/errands/{partition}/{number}/{step}");
    let deadline = Instant::now() + RETRY_TIMEOUT;
    let (mut has_existed, doubt) = (false, Doubt::default());
    loop {
        let all = fetch_jobs(api)
            .await
            .map_err(|error| doubt.resolve(error, None))?;
        let mut known = all.iter();
        let found = known.find(|(_, one)| (one.partition, one.number) == (partition, number));
        let Some((gateway, _)) = found else {
            // An earlier request may have ended the job, although its response was lost.
            return Ok(has_existed);
        };
        has_existed = true;
        let sent = api.post_once(gateway, &path, REQUEST_TIMEOUT).await;
        match sent.inspect_err(|error| doubt.raise_if(error.may_be_applied())) {
            Ok(()) => return Ok(true),
            // The partition may have another leader by now.
            Err(error) if error.is_retryable() && Instant::now() < deadline => {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            Err(error) => return Err(doubt.resolve(Failure::from(error).into(), None)),
        }
    }
}

fn text(all: &[Job]) -> String {
    if all.is_empty() {
        return "the outbox is empty".to_owned();
    }
    let mut rows = table([
        "job", "kind", "since", "whose", "tries", "next try", "state",
    ]);
    for job in all {
        let is_tried = job.given_up.is_none() && !job.is_held;
        let next = match &job.next_try_at {
            Some(at) => at,
            None if is_tried => "now",
            None => "",
        };
        rows.add_row([
            format!("{}:{}", job.partition, job.number),
            job.kind.clone().unwrap_or_default(),
            job.opened_at.clone(),
            job.entity.clone(),
            job.tries.map(|tries| tries.to_string()).unwrap_or_default(),
            next.to_owned(),
            state(job),
        ]);
    }
    rows.to_string()
}

fn state(job: &Job) -> String {
    match (&job.given_up, &job.last_error) {
        _ if job.is_held => "held until `grid outbox release`".to_owned(),
        (Some(reason), _) => format!("failed permanently: {reason}"),
        (None, Some(error)) => format!("last attempt failed: {error}"),
        (None, None) => "in progress".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_retry_waits_for_a_leader_that_accepts_it() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let gateway = format!("http://{}", listener.local_addr().expect("bound"));
        let job = json!([{"partition": 3, "number": 17, "entity": "e", "opened_at": "o", "is_held": true}]);
        let (busy, view) = (json!({"code": "unavailable"}), json!({"nodes": []}));
        let exchanges = [
            ("GET /admin/v1/errands", 503, &busy),
            ("GET /admin/v1/status", 200, &view),
            ("GET /admin/v1/errands", 200, &job),
            ("GET /admin/v1/status", 200, &view),
            ("POST /admin/v1/errands/3/17/retry", 503, &busy),
            ("GET /admin/v1/errands", 200, &job),
            ("GET /admin/v1/status", 200, &view),
            ("POST /admin/v1/errands/3/17/retry", 200, &Value::Null),
            ("GET /admin/v1/errands", 200, &job),
            ("GET /admin/v1/status", 200, &view),
        ];
        let api = Api::new(vec![gateway], Uuid::nil()).expect("a client");
        let client = async {
            let is_done = send_to_leader(&api, (3, 17), "retry")
                .await
                .expect("the retry is accepted");
            let is_there = send_to_leader(&api, (3, 18), "retry")
                .await
                .expect("answered");
            (is_done, is_there)
        };
        let server = async {
            for (request_line, status, answer) in exchanges {
                let (mut socket, _) = listener.accept().await.expect("a client");
                let mut request = vec![0; 4_096];
                let read = socket.read(&mut request).await.expect("a request");
                let request = String::from_utf8_lossy(&request[..read]);
                assert!(
                    request.starts_with(request_line),
                    "{request_line}: {request}"
                );
                let answer = format!("HTTP/1.1 {status} So\r\nconnection: close\r\n\r\n{answer}");
                socket.write_all(answer.as_bytes()).await.expect("sent");
            }
        };
        assert_eq!(tokio::join!(client, server).0, (true, false));
    }

    #[test]
    fn the_list_shows_a_jobs_last_error_and_next_attempt() {
        let common = r#""partition":3,"number":17,"entity":"e","opened_at":"o","is_held":false"#;
        let read = |more: &str| -> Job {
            let text = format!("{{{common}{more}}}");
            serde_json::from_str(&text).expect("a gateway's response")
        };
        let away =
            r#","kind":"mail","tries":4,"last_error":"connection refused","next_try_at":"t""#;
        let shown = text(&[read(away)]);
        for word in [
            "3:17",
            "mail",
            " 4 ",
            " t ",
            "last attempt failed: connection refused",
        ] {
            assert!(shown.contains(word), "{word}: {shown}");
        }
        let shown = text(&[read("")]);
        assert!(shown.contains("in progress"), "an older node's: {shown}");
    }
}
