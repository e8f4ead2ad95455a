//! The exporter: publishes chosen change events to a NATS JetStream stream, as CloudEvents.
//!
//! ```text
//!   feed of a partition ───────────┐
//!   (only on its leader)           ├─► selection ──► CloudEvent ──► conditional publish ──► stream
//!   `changes`, if the log is gone ─┘                                                          │
//!        ▲                                                                                    │
//!        └────────── after any failure, resume from the stream's last message or the checkpoint
//! ```
//!
//! Invariants:
//! - The stream has each selected event once, in its partition's order. The broker enforces this (see [`publisher`]), so the
//!   guarantee depends neither on the duplicate window nor on a leader knowing that it was deposed.
//! - A stream that has lost its events gets them again, or a gap in their place.
//! - The exporter retains no log and buffers one page of events per partition. Commands and the pump never wait for it.
//! - Only [`SqlApplication::exportable`] and a unit's own declaration make data exportable.

mod backlog;
mod broker;
mod checkpoint;
mod cloud_event;
mod connect;
mod error;
mod partition;
mod publisher;
mod selection;
mod status;
mod stream;

use std::sync::Arc;
use std::time::Duration;

use grid::GridClient;
use grid::jobs::{Job, JobSpec};
use grid_config::ExportSettings;
use processing_unit::Platform;
use tokio::sync::watch;

use crate::application::SqlApplication;
use crate::pump::thread::PumpThread;
use backlog::Backlog;
use broker::Broker;
use cloud_event::Encoder;
pub use error::SetupError;
use partition::PartitionExporter;
use selection::Selection;
use status::Progress;
pub use status::{ExportState, ExportStatus, Gap};

/// How often the lag is measured.
const LAG_INTERVAL: Duration = Duration::from_secs(1);

static JOB: JobSpec = JobSpec::new(
    "export",
    "exports events to NATS",
    "see `grid export status`; check that the broker runs, the settings in [export], the NATS user's permissions and the stream's limits",
)
.outward();
static LAG_JOB: JobSpec =
    JobSpec::internal("export_lag", "measures the export's lag").every(LAG_INTERVAL);

/// Checks what the settings' own validation cannot: the chosen events, and the files with credentials.
pub fn check(
    application: &dyn SqlApplication,
    settings: &ExportSettings,
) -> Result<(), SetupError> {
    if settings.is_enabled() {
        Selection::parse(application.export_types(), &settings.events)?;
        connect::connect_options(settings)?;
    }
    Ok(())
}

/// The parts that all partitions of a node use.
struct Shared {
    client: GridClient<Platform>,
    encoder: Encoder,
    broker: Broker,
    backlog: Backlog,
}

/// A running exporter, on a thread of its own. Dropping the exporter stops it; the next leader resumes from the stream.
pub struct Exporter {
    shared: Arc<Shared>,
    partitions: Arc<[watch::Sender<Progress>]>,
    _thread: PumpThread,
}

impl Exporter {
    /// Starts a task for every partition and returns immediately. The broker need not be reachable. If the node
    /// `expects_database`, events that have left the log wait for [`Self::use_database`]; otherwise they are a gap.
    pub fn start(
        application: &'static dyn SqlApplication,
        client: GridClient<Platform>,
        settings: &ExportSettings,
        expects_database: bool,
    ) -> Result<Self, SetupError> {
        let grid_id = uuid::Uuid::from_u128(client.grid_id());
        let shared = Arc::new(Shared {
            encoder: Encoder {
                application,
                grid_id,
                subject_prefix: settings.subject_prefix.clone(),
                selection: Selection::parse(application.export_types(), &settings.events)?,
                since_ms: settings.since_ms(),
            },
            broker: Broker::new(settings.clone()),
            backlog: Backlog::new(expects_database),
            client,
        });
        let thread = PumpThread::start(1).map_err(SetupError::Thread)?;
        let jobs = shared.client.jobs();
        let mut partitions = Vec::new();
        for partition in shared.client.layout().iter() {
            let job = jobs.register_for(&JOB, format!("partition {partition}"));
            let progress = watch::Sender::new(Progress::new(partition, job.clone()));
            partitions.push(progress.clone());
            let exporter =
                PartitionExporter::new(Arc::clone(&shared), partition, progress, job.clone());
            thread.handle().spawn(job.run(exporter.run()));
        }
        let partitions: Arc<[_]> = partitions.into();
        let measuring = jobs.run(&LAG_JOB, |job| {
            measure_lag(shared.client.clone(), Arc::clone(&partitions), job)
        });
        thread.handle().spawn(measuring);
        Ok(Self {
            shared,
            partitions,
            _thread: thread,
        })
    }

    /// Names the pump's database, from which the exporter reads events that have left the log.
    pub fn use_database(&self, url: &str) {
        self.shared.backlog.use_database(url);
    }

    /// Returns a function that reads the status of the partitions that this node leads.
    pub fn status_reader(&self) -> impl Fn() -> Vec<ExportStatus> + Send + Sync + 'static {
        let (client, partitions) = (self.shared.client.clone(), Arc::clone(&self.partitions));
        move || {
            let statuses = partitions.iter().map(|one| one.borrow().status(&client));
            statuses.flatten().collect()
        }
    }
}

async fn measure_lag(
    client: GridClient<Platform>,
    partitions: Arc<[watch::Sender<Progress>]>,
    job: Job,
) {
    loop {
        for progress in partitions.iter() {
            progress.send_modify(|progress| progress.measure(&client));
        }
        job.succeeded();
        tokio::time::sleep(LAG_INTERVAL).await;
    }
}
