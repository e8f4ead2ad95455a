//! A simulated node: the software of a turmoil host, and the state that it shares with the driver.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use app_rules::accounts::person::MailOutcome;
use app_rules::desk::webhook::WebhookOutcome;
use app_rules::domains::{Task, decode_task, encode_result};
use app_rules::{Answer, Query, Unit};
use grid::elastic::ScaleStatus;
use grid::simulation::{Listener, enter};
use grid::{
    Answered, FeedError, FeedSlice, GridClient, GridNode, MemberChange, NodeOptions, Read,
    StartError,
};
use grid_config::{ClusterSettings, NodeSettings};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{Cursor, PartitionId};
use tokio::time::Instant;

use crate::plan::Plan;
use crate::provider::Provider;
use crate::requests::{FeedBatch, Operation, REQUEST_TIMEOUT_MS, Request, RequestId, Response};

const PORT: u16 = 7_000;
/// Replaces [`REQUEST_TIMEOUT_MS`] under overload, so that the router retries an attempt that has timed out.
const OVERLOAD_REQUEST_TIMEOUT_MS: u64 = 8_000;
/// How often a node polls for requests.
const INBOX_PERIOD: Duration = Duration::from_millis(2);
/// How often a node checks for partitions whose change feed it does not follow yet.
const FOLLOW_PERIOD: Duration = Duration::from_millis(20);
/// How often a node runs its outbox jobs.
const OUTBOX_PERIOD: Duration = Duration::from_millis(100);
/// The pause before resubscribing to a feed that failed.
const FEED_PAUSE: Duration = Duration::from_millis(200);

/// Why a node stopped by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Stopped {
    /// It failed to start because its files are damaged.
    Damaged(String),
    /// It failed to start for another reason.
    NotStarted(String),
    /// It started, and failed later.
    Failed(String),
    /// The grid has removed it.
    Removed,
}

/// The state shared between the driver and a node.
#[derive(Default)]
pub(crate) struct Shared {
    pub(crate) inbox: VecDeque<Request>,
    pub(crate) results: Vec<(RequestId, Response)>,
    pub(crate) feed_batches: Vec<FeedBatch>,
    pub(crate) scale_statuses: Vec<ScaleStatus>,
    /// Set while the node runs.
    pub(crate) client: Option<GridClient<Unit>>,
    pub(crate) stopped: Option<Stopped>,
    /// Further seed addresses for the next start, besides the founding members.
    pub(crate) seeds: Vec<String>,
    /// The external payment provider, shared by all nodes.
    pub(crate) provider: Rc<RefCell<Provider>>,
}

pub(crate) fn host_name(node: u64) -> String {
    format!("node-{node}")
}

pub(crate) fn address(node: u64) -> String {
    format!("{}:{PORT}", host_name(node))
}

/// The zone of a node in a run with the autoscaler: one of three, in turn.
pub(crate) fn zone(node: u64) -> String {
    format!("zone-{}", node % 3)
}

/// The settings that all nodes share.
fn cluster_settings(plan: &Plan) -> ClusterSettings {
    ClusterSettings {
        partitions: plan.partitions,
        ..ClusterSettings::default()
    }
}

fn options(plan: &Plan, node: u64, listener: Listener, seeds: Vec<String>) -> NodeOptions {
    NodeOptions {
        grid_id: 7,
        node_id: node,
        members: (1..=plan.nodes)
            .map(|node| (node, address(node)))
            .collect::<BTreeMap<_, _>>(),
        seeds,
        peer_address: Some(address(node)),
        gateway_address: String::new(),
        listener,
        cluster: cluster_settings(plan),
        settings: NodeSettings {
            data_dir: format!("/{}", host_name(node)).into(),
            snapshot_every_entries: plan.snapshot_every_entries,
            feed_bytes_max: plan.feed_bytes_max,
            log_keep_bytes: 0,
            proposal_queue_max: match plan.is_overloaded() {
                true => 1,
                false => NodeSettings::default().proposal_queue_max,
            },
            zone: if plan.is_elastic {
                zone(node)
            } else {
                String::new()
            },
            tls_allow_plaintext: true,
            ..NodeSettings::default()
        },
        keep_for_pump: plan.has_pump,
    }
}

/// Runs a node until its host is crashed.
pub(crate) async fn run(plan: Plan, node: u64, shared: Rc<RefCell<Shared>>) -> turmoil::Result {
    enter(node);
    let listener = Listener::bind(PORT).await?;
    let seeds = shared.borrow().seeds.clone();
    let started = GridNode::<Unit>::start(options(&plan, node, listener, seeds)).await;
    let running = match started {
        Ok(running) => running,
        Err(error) => {
            let text = error.to_string();
            let stopped = match error {
                StartError::Damaged(_) => Stopped::Damaged(text),
                StartError::Removed { .. } => Stopped::Removed,
                _ => Stopped::NotStarted(text),
            };
            shared.borrow_mut().stopped = Some(stopped);
            return std::future::pending().await;
        }
    };
    let client = running.client();
    tokio::task::spawn_local(follow_local_partitions(client.clone(), Rc::clone(&shared)));
    tokio::task::spawn_local(run_outbox_jobs(
        client.clone(),
        Rc::clone(&shared.borrow().provider),
    ));
    shared.borrow_mut().client = Some(client.clone());
    let timeout = Duration::from_millis(match plan.is_overloaded() {
        true => OVERLOAD_REQUEST_TIMEOUT_MS,
        false => REQUEST_TIMEOUT_MS,
    });
    let serving = async {
        loop {
            let requests = std::mem::take(&mut shared.borrow_mut().inbox);
            for request in requests {
                let served = serve(client.clone(), request, timeout, Rc::clone(&shared));
                tokio::task::spawn_local(served);
            }
            tokio::time::sleep(INBOX_PERIOD).await;
        }
    };
    tokio::select! {
        biased;
        reason = running.failed() => {
            let stopped = if running.was_removed() {
                Stopped::Removed
            } else {
                Stopped::Failed(reason)
            };
            shared.borrow_mut().stopped = Some(stopped);
        }
        () = serving => {}
    }
    std::future::pending().await
}

/// Like a gateway, which sends a query only if its own node's replica cannot answer.
async fn read_locally(
    client: &GridClient<Unit>,
    partition: PartitionId,
    query: &Query,
) -> Option<Answered<Answer>> {
    let read = |state: &dyn grid_core::Partition| {
        let whole = state
            .answer(query, None)
            .filter(|part| part.looked_upto.is_none())?;
        Some(Answered {
            answer: *whole.answer.downcast::<Answer>().ok()?,
            position: Cursor::after_entry(partition, state.applied_index()),
            age: None,
        })
    };
    match client.read_under_lease(partition, read) {
        Some(answered) => answered,
        None => client.begin_follower_read(partition)?.finish(read).await?,
    }
}

async fn serve(
    client: GridClient<Unit>,
    request: Request,
    timeout: Duration,
    shared: Rc<RefCell<Shared>>,
) {
    let deadline = (Instant::now() + timeout).into_std();
    let Request {
        request_id,
        partition,
        operation,
    } = request;
    let result = match operation {
        Operation::Execute(command) => {
            Response::Executed(client.execute(partition, command, deadline).await)
        }
        Operation::Query(query, read) => {
            let local = match read {
                Read::Linearizable => read_locally(&client, partition, &query).await,
                _ => None,
            };
            Response::Answered(match local {
                Some(answered) => Ok(answered),
                None => client.query(partition, query, read, deadline).await,
            })
        }
        Operation::Pumped(index) => {
            // If this checkpoint is lost, the next one covers it.
            let _ = match index.is_multiple_of(2) {
                true => client.record_pumped(partition, index, deadline).await,
                false => client.queue_pumped(partition, index),
            };
            Response::Pumped
        }
        Operation::ChangeMembers(action) => {
            let change = MemberChange {
                action,
                dry_run: false,
            };
            let answered = client.change_members(change, deadline).await;
            Response::Ordered(format!("{answered:?}"))
        }
        Operation::Scale(settings) => {
            let status = client
                .scale(settings, deadline)
                .await
                .ok()
                .and_then(|decided| decided.ok());
            let text = format!(
                "{:?}",
                status
                    .as_ref()
                    .map(|status| (&status.members, &status.assessment))
            );
            shared.borrow_mut().scale_statuses.extend(status);
            Response::Ordered(text)
        }
        Operation::ResolveHalt(index, remedy) => {
            let decided = client
                .resolve_halt(partition, index, remedy, deadline)
                .await;
            Response::Ordered(format!("{decided:?}"))
        }
        Operation::SetLeaderPreferences(leaders) => {
            let answered = client.placement(Some(leaders), false, deadline).await;
            Response::Ordered(format!(
                "{:?}",
                answered.map(|decided| decided.map(|status| status.transfers))
            ))
        }
    };
    shared.borrow_mut().results.push((request_id, result));
}

/// Runs the outbox jobs of the partitions that the node leads, in place of the payment provider and the mail server. A job's result
/// may be reported twice.
async fn run_outbox_jobs(client: GridClient<Unit>, provider: Rc<RefCell<Provider>>) {
    loop {
        tokio::time::sleep(OUTBOX_PERIOD).await;
        for partition in client.local_partitions() {
            let open = client.jobs_after(partition, 0).into_iter();
            for job in open.flat_map(|open| open.errands) {
                let result = match decode_task(&job.body) {
                    Some(Task::Wallet(task) | Task::Order(task) | Task::Saleroom(task)) => {
                        encode_result(&provider.borrow_mut().answer(job.key, &task))
                    }
                    Some(Task::Mail(_) | Task::Push(_)) => encode_result(&MailOutcome::Sent),
                    Some(Task::Passes(_)) => Vec::new(),
                    Some(Task::Signal(_) | Task::UnitWebhook(_)) => {
                        encode_result(&WebhookOutcome::Delivered { status: 200 })
                    }
                    Some(Task::UnitRequest(request)) => {
                        let Some(result) = provider.borrow_mut().service.answer(&request) else {
                            continue;
                        };
                        encode_result(&result)
                    }
                    None => continue,
                };
                let number = job.number;
                let deadline = Instant::now() + Duration::from_millis(REQUEST_TIMEOUT_MS);
                let update = JobUpdate::Done { number, result };
                // If the update is lost, the job runs again.
                let _ = client
                    .update_job(partition, update, deadline.into_std())
                    .await;
            }
        }
    }
}

/// Follows each partition that the node holds, as long as it holds it.
async fn follow_local_partitions(client: GridClient<Unit>, shared: Rc<RefCell<Shared>>) {
    let followed = Rc::new(RefCell::new(BTreeSet::new()));
    let mut feeds = 0;
    loop {
        for partition in client.local_partitions() {
            if !followed.borrow_mut().insert(partition) {
                continue;
            }
            feeds += 1;
            let following = feed(client.clone(), partition, feeds, Rc::clone(&shared));
            let ended = Rc::clone(&followed);
            tokio::task::spawn_local(async move {
                following.await;
                ended.borrow_mut().remove(&partition);
            });
        }
        tokio::time::sleep(FOLLOW_PERIOD).await;
    }
}

/// Follows a partition's change feed from index 0, or from the applied index if the log is truncated, until the node no longer
/// holds the partition.
async fn feed(
    client: GridClient<Unit>,
    partition: PartitionId,
    number: u64,
    shared: Rc<RefCell<Shared>>,
) {
    let mut from = Cursor::after_entry(partition, 0);
    while client.local_partitions().any(|held| held == partition) {
        let began_after = from.index;
        let mut feed = client.follow(partition, Some(from));
        loop {
            match feed.next().await {
                Ok(slice) => {
                    from = feed.cursor();
                    shared.borrow_mut().feed_batches.push(FeedBatch {
                        partition,
                        feed: number,
                        began_after,
                        slice,
                    });
                }
                Err(FeedError::CursorTooOld) => {
                    let applied = client.inspect(partition, |state| state.applied_index());
                    // Wait if the local replica is behind the position that another node's replica has delivered.
                    let Some(applied) = applied.filter(|applied| *applied > from.index) else {
                        break;
                    };
                    from = Cursor::after_entry(partition, applied);
                    // Report the new position now: an idle partition would deliver no slice that carries it.
                    shared.borrow_mut().feed_batches.push(FeedBatch {
                        partition,
                        feed: number,
                        began_after: applied,
                        slice: FeedSlice {
                            batches: Vec::new(),
                            upto_index: applied,
                        },
                    });
                    break;
                }
                Err(FeedError::CursorAhead | FeedError::Stopped) => break,
            }
        }
        tokio::time::sleep(FEED_PAUSE).await;
    }
}
