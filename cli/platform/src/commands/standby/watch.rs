//! `grid standby watch`: measures what a promotion would lose, and rehearses one to learn that it works and how long it takes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::routing::get;
use clap::Args;
use cli_shared::context::Context;
use cli_shared::data_dir::DataDir;
use cli_shared::failure::Failure;
use data_pump::standby::SiteDatabase;
use grid_core::Timestamp;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::net::TcpListener;
use tokio::time::sleep;

use crate::application::Build;
use crate::common::time_format::{lifetime_ms, to_jiff};
use crate::common::to_failure::ToFailure;
use crate::recovery::new_grid::clean_up;
use crate::recovery::restore::restore;
use crate::recovery::restore_args::{Purpose, RestoreArgs, SiteArgs};

const POLL_PAUSE: Duration = Duration::from_secs(1);
/// A line is printed at every change of state, and otherwise this often.
const PRINT_PERIOD: Duration = Duration::from_secs(60);
/// The alert `StandbyBehind` has the same limit.
const LOSS_S_MAX: f64 = 60.0;
/// A replica cancels queries that hold up its replay, so one failure means little.
const ATTEMPTS_MAX: u32 = 3;
/// The pause after a failed rehearsal, unless they are more frequent anyway.
const RETRY_PAUSE: Duration = Duration::from_secs(300);

#[derive(Debug, Args)]
pub(crate) struct WatchArgs {
    #[command(flatten)]
    site: SiteArgs,
    /// Time between two rehearsals, which need disk space for a grid in --data-dir
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = lifetime_ms)]
    rehearse_every: u64,
    /// Address at which to serve /metrics, such as 127.0.0.1:7790. They need no token
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// Measure and rehearse once. The exit code is 1 if a promotion would fail, or lose more than a minute
    #[arg(long, conflicts_with = "listen")]
    once: bool,
}

/// The standby's state.
#[derive(Clone, Debug, Default, Serialize)]
struct Report {
    /// Clients that have both sites' addresses can be given this.
    lineage: Option<String>,
    /// The replica has every write that was acknowledged by this time.
    complete_until: Option<jiff::Timestamp>,
    /// The writes of this many seconds may be lost.
    loss_s: Option<f64>,
    is_handed_over: bool,
    /// Why the replica cannot be measured.
    error: Option<String>,
    /// The duration of the last successful rehearsal.
    rehearsal_s: Option<f64>,
    /// Why the last one failed.
    rehearsal_error: Option<String>,
}

#[derive(Default)]
struct Watch {
    report: Report,
    /// When `complete_until` last moved, and the loss at that moment. So the loss grows whatever the clocks do.
    advanced: Option<(Instant, Duration)>,
}

impl Watch {
    fn note(&mut self, complete_at: Timestamp, database_time: Timestamp) {
        if self.report.complete_until.replace(to_jiff(complete_at)) != Some(to_jiff(complete_at)) {
            self.advanced = Some((
                Instant::now(),
                Duration::from_millis(database_time.millis_since(complete_at)),
            ));
        }
    }

    fn report(&self) -> Report {
        let loss_s = self
            .advanced
            .map(|(at, loss)| (loss + at.elapsed()).as_secs_f64());
        Report {
            loss_s: if self.report.is_handed_over {
                Some(0.0)
            } else {
                loss_s
            },
            ..self.report.clone()
        }
    }
}

impl Report {
    fn is_current(&self) -> bool {
        self.error.is_none() && self.loss_s.is_some_and(|loss_s| loss_s <= LOSS_S_MAX)
    }

    fn text(&self) -> String {
        let loss = match self.loss_s.zip(self.complete_until) {
            _ if self.is_handed_over => {
                "The first site has handed over, and a promotion loses nothing".to_owned()
            }
            Some((loss_s, at)) => {
                format!("A promotion would lose up to {loss_s:.1} s of writes: those after {at:.0}")
            }
            None => "What a promotion would lose is unknown".to_owned(),
        };
        let rehearsal = match (&self.rehearsal_error, self.rehearsal_s) {
            (Some(error), _) => format!("The last rehearsal FAILED: {error}"),
            (None, Some(seconds)) => format!("The last rehearsal took {seconds:.1} s"),
            (None, None) => "The first rehearsal is running".to_owned(),
        };
        let error = self
            .error
            .as_ref()
            .map_or_else(String::new, |error| format!(" ({error})"));
        format!("{loss}{error}. {rehearsal}")
    }

    fn metrics(&self) -> String {
        let gauges = [
            (
                "loss_seconds",
                "the seconds of writes that a promotion may lose; +Inf if unknown",
                self.loss_s,
            ),
            (
                "rehearsal_seconds",
                "the duration of the last successful rehearsal; +Inf without one",
                self.rehearsal_s,
            ),
            (
                "rehearsal_failed",
                "1 if the last rehearsal failed",
                Some(f64::from(u8::from(self.rehearsal_error.is_some()))),
            ),
        ];
        let lines = gauges.map(|(name, help, value)| {
            let value = value.map_or("+Inf".to_owned(), |value| value.to_string());
            format!("# HELP standby_{name} {help}\n# TYPE standby_{name} gauge\nstandby_{name} {value}\n")
        });
        lines.concat()
    }
}

pub(super) async fn run(build: Build, context: &Context, args: &WatchArgs) -> anyhow::Result<()> {
    let url = &super::database_url(context, args.site.database_url.as_deref())?;
    let (watch, mut database) = (Arc::new(Mutex::new(Watch::default())), None);
    if args.once {
        rehearse(build, context, (url, &args.site), &watch).await;
        measure(url, &mut database, &watch).await;
        let report = watch.lock().report();
        context.output.result(&report, || {
            format!(
                "{}\nThe grid's lineage is {}",
                report.text(),
                report.lineage.as_deref().unwrap_or("unknown")
            )
        })?;
        anyhow::ensure!(
            report.is_current() && report.rehearsal_error.is_none(),
            Failure::Reported
        );
        return Ok(());
    }
    if let Some(address) = args.listen {
        let listener = TcpListener::bind(address)
            .await
            .map_err(|error| Failure::Usage(format!("--listen {address}: {error}")))?;
        let watch = Arc::clone(&watch);
        let metrics = get(move || std::future::ready(watch.lock().report().metrics()));
        tokio::spawn(
            axum::serve(listener, axum::Router::new().route("/metrics", metrics)).into_future(),
        );
    }
    let rehearsing = async {
        let period = Duration::from_millis(args.rehearse_every).max(POLL_PAUSE);
        loop {
            let has_worked = rehearse(build, context, (url, &args.site), &watch).await;
            sleep(if has_worked {
                period
            } else {
                period.min(RETRY_PAUSE)
            })
            .await;
        }
    };
    let measuring = async {
        let mut printed = None;
        loop {
            measure(url, &mut database, &watch).await;
            let report = watch.lock().report();
            let state = (
                report.is_current(),
                report.is_handed_over,
                report.rehearsal_s,
                report.rehearsal_error.is_some(),
            );
            if printed.is_none_or(|(last, at): (_, Instant)| {
                last != state || at.elapsed() >= PRINT_PERIOD
            }) {
                context.output.result(&report, || report.text())?;
                printed = Some((state, Instant::now()));
            }
            sleep(POLL_PAUSE).await;
        }
    };
    tokio::select! {
        never = rehearsing => never,
        failed = measuring => failed,
    }
}

async fn measure(url: &str, kept: &mut Option<SiteDatabase>, watch: &Mutex<Watch>) {
    let measuring = async {
        let (database, state) = match kept.take() {
            Some(mut database) => {
                let state = database.state().await.map_err(ToFailure::failure)?;
                (database, state)
            }
            None => super::open(url, "the replica").await?,
        };
        *kept = Some(database);
        let mut watch = watch.lock();
        watch.report.lineage = Some(gateway::lineage_of(state.owner.as_u128()));
        anyhow::ensure!(
            state.is_replica,
            "this database is no replica: it has been promoted, or the URL is the first site's"
        );
        let heartbeat = state
            .heartbeat
            .as_ref()
            .and_then(|heartbeat| Some((heartbeat, heartbeat.complete_at?)));
        let Some((heartbeat, complete_at)) = heartbeat else {
            anyhow::bail!(
                "the grid has written no heartbeat yet: that takes a few seconds, nodes of this build, and a pump that keeps up"
            );
        };
        watch.report.is_handed_over = heartbeat.is_handed_over;
        watch.note(complete_at, heartbeat.read_at);
        Ok(())
    };
    let error = measuring.await.err().map(|error| error.to_string());
    watch.lock().report.error = error;
}

/// Returns whether it worked.
async fn rehearse(
    build: Build,
    context: &Context,
    (url, site): (&str, &SiteArgs),
    watch: &Mutex<Watch>,
) -> bool {
    let (options, mut attempt) = (RestoreArgs::of_site(site, Purpose::Rehearsal), 1);
    let directory = context.data_dir.path().join("rehearsal");
    let mut context = context.clone();
    context.data_dir = DataDir::new(directory.clone());
    let restored = loop {
        // A watch that was killed has left its files.
        clean_up(&directory);
        let restored = Box::pin(restore(build, &mut context, url, &options)).await;
        if attempt == ATTEMPTS_MAX
            || !matches!(
                restored.as_ref().map_err(anyhow::Error::downcast_ref),
                Err(Some(Failure::Database(_)))
            )
        {
            break restored;
        }
        attempt += 1;
        sleep(POLL_PAUSE).await;
    };
    clean_up(&directory);
    let report = &mut watch.lock().report;
    report.rehearsal_error = restored.as_ref().err().map(|error| format!("{error:#}"));
    report.rehearsal_s = restored
        .as_ref()
        .ok()
        .map(|restored| restored.took_ms as f64 / 1_000.0)
        .or(report.rehearsal_s);
    restored.is_ok()
}
