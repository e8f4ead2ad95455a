//! Computes the overview: the document that an open console receives every period.
//!
//! Each source has a short deadline. A source that does not answer is `null` in the document, and delays no other.

use std::time::{Duration, Instant};

use futures_util::future::OptionFuture;
use grid::jobs::Job;
use grid::time::now_ms;
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::history::SETTLE_MS;
use super::pulse::{PERIOD_MS, next_period};
use super::{Monitor, job_table, topology};
use crate::doctor::{self, SlowObservations};
use crate::status::cluster::ClusterStatus;
use crate::status::jobs::by_process;
use crate::status::sizes::fullest_first;

/// A node that takes longer counts as down.
const STATUS_WAIT: Duration = Duration::from_secs(2);
/// The wait for the meta leader, which a grid without a quorum does not have.
const META_WAIT: Duration = Duration::from_secs(1);
/// The pause between two probes of the database and the deployed units.
const SLOW_PAUSE: Duration = Duration::from_secs(10);
/// The least time between two overviews, however many consoles connect.
const PAUSE_MIN: Duration = Duration::from_millis(250);
/// An overview repeats this many periods, so that a console misses none.
const PERIODS_REPEATED: u64 = 4;
const LARGEST_MAX: usize = 10;
const MOVES_MAX: usize = 10;

pub(super) async fn keep_publishing(monitor: &Monitor, job: &Job) {
    let slow = Mutex::new(SlowObservations::default());
    let is_watched = || monitor.overviews.receiver_count() > 0;
    let publishing = async {
        loop {
            tokio::select! {
                () = monitor.refresh.notified() => {}
                () = next_period(SETTLE_MS + 20) => {}
            }
            if is_watched() {
                job.working();
                let slow = slow.lock().clone();
                let overview = Box::pin(compute(monitor, slow)).await.to_string();
                monitor.overviews.send_replace(overview.into());
                job.succeeded();
                tokio::time::sleep(PAUSE_MIN).await;
            } else {
                job.idle();
            }
        }
    };
    let probing = async {
        loop {
            if is_watched() {
                let found = Box::pin(observe_slowly(monitor)).await;
                *slow.lock() = found;
                tokio::time::sleep(SLOW_PAUSE).await;
            } else {
                *slow.lock() = SlowObservations::default();
                next_period(0).await;
            }
        }
    };
    tokio::select! {
        () = publishing => {}
        () = probing => {}
    }
}

pub(super) async fn observe_slowly(monitor: &Monitor) -> SlowObservations {
    // The embedded database has one connection, which the pump needs.
    let database = monitor
        .database
        .get()
        .filter(|database| !database.single_connection);
    let url = database.map(|database| database.url.clone());
    SlowObservations::gather(monitor.apps, &monitor.api, url).await
}

pub(super) async fn compute(monitor: &Monitor, slow: SlowObservations) -> Value {
    let (node, started) = (&monitor.node, Instant::now());
    let showcase = OptionFuture::from(monitor.showcase.as_ref().map(|showcase| showcase.state()));
    let (reports, scale, membership, showcase) = tokio::join!(
        node.cluster_status(started + STATUS_WAIT),
        tokio::time::timeout(META_WAIT, node.scale(None, started + META_WAIT)),
        tokio::time::timeout(META_WAIT, node.membership(started + META_WAIT)),
        showcase,
    );
    let scale = scale.ok().and_then(Result::ok).and_then(Result::ok);
    let moves = membership.ok().and_then(Result::ok).map(|status| {
        let next = &status.moves[..status.moves.len().min(MOVES_MAX)];
        json!({"planned": status.moves.len(), "next": next, "activity": status.activity})
    });
    let cluster = ClusterStatus {
        node_id: node.node_id(),
        health: node.assess(&reports),
        nodes: reports,
    };
    let map = node.cluster_map().borrow().clone();
    let map = map.as_deref();
    let mut largest = fullest_first(cluster.statuses());
    largest.truncate(LARGEST_MAX);
    let jobs = || cluster.leaders().map(|(_, replica)| &replica.post);
    let mut overview = json!({
        "node_id": cluster.node_id,
        "health": cluster.health.state,
        "nodes": map.map(|map| topology::nodes(map, &cluster.nodes, &cluster.health)).unwrap_or_default(),
        "partitions": map.map(|map| topology::partitions(map, &cluster.health, scale.as_ref().map(|scale| &scale.load))).unwrap_or_default(),
        "gateways": cluster.gateways(),
        "moves": moves,
        "scale": scale.as_ref().map(|scale| json!({
            "settings": scale.policy.scaling,
            "assessment": scale.assessment,
            "history": scale.policy.history,
            "is_frozen": scale.policy.is_frozen,
            "peaks": scale.load.peaks(),
        })),
        "largest": largest,
        "outbox": {
            "open": jobs().map(|post| post.errands_open).sum::<u64>(),
            "failed": jobs().map(|post| post.errands_given_up).sum::<u64>(),
        },
        "has_database": monitor.database.get().is_some(),
        "build_warning": cli_shared::quick_build::warning(),
        "backups": monitor.backups.state(),
        "showcase": showcase,
    });
    overview["jobs"] = json!(job_table::rows(by_process(cluster.statuses())));
    let observed = slow.with_cluster(monitor.apps, cluster, map);
    overview["findings"] = json!(doctor::examine(&observed));
    let (history, at_ms) = (monitor.history.lock(), now_ms());
    if !monitor.apps.sql().has_apps() {
        overview["no_apps"] = json!(true);
    }
    overview["at_ms"] = json!(at_ms);
    overview["points"] = json!(history.points(at_ms, PERIODS_REPEATED * PERIOD_MS));
    overview["objectives"] = json!(history.objectives(&monitor.objectives));
    overview["hottest"] = json!(history.hottest(at_ms));
    overview["errors"] = json!(history.errors);
    overview
}
