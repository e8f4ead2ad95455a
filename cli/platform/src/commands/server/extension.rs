//! The hooks through which the applications take part in a node or a standalone gateway.

use std::path::Path;
use std::sync::Arc;

use cli_shared::data_dir::SECRET_BYTES;
use data_pump::pump::{StartTasks, Uploader};
use gateway::{ApplicationFactory, Gateway};
use grid::GridClient;
use grid_config::Settings;
use outbox::{JobRunner, Progress};
use processing_unit::{NoApps, Platform};

use crate::telemetry::catalogue::Section;

#[derive(Clone, Copy, Debug)]
pub enum ServerKind {
    Node,
    StandaloneGateway,
}

/// The defaults add nothing. Only a node calls the last three methods.
pub trait ServerExtension {
    fn api(&self) -> ApplicationFactory {
        gateway::no_apps
    }

    /// Runs as soon as the gateway has started.
    fn configure(&self, _gateway: &Gateway, _settings: &Settings) -> anyhow::Result<()> {
        Ok(())
    }

    /// Takes a gateway's own records to the database, through files in the process's directory.
    fn uploader(&self, _gateway: &Gateway, _directory: &Path) -> Option<Uploader> {
        None
    }

    fn metrics(&self) -> &'static [Section] {
        &[]
    }

    /// Returns a function that updates the gauges of the process's directory on each scrape.
    fn directory_gauges(&self, _directory: &Path) -> Box<dyn Fn() + Send + Sync> {
        Box::new(|| ())
    }

    fn pump_tasks(&self) -> Option<StartTasks> {
        None
    }

    fn job_runner(
        &self,
        _gateway: &Gateway,
        _settings: &Settings,
        _ticket_key: &[u8; SECRET_BYTES],
    ) -> anyhow::Result<Arc<dyn JobRunner>> {
        Ok(Arc::new(NoApps))
    }

    /// Returns a function that updates the gauges on each scrape.
    fn gauges(
        &self,
        _client: GridClient<Platform>,
        _outbox: Progress,
    ) -> Box<dyn Fn() + Send + Sync> {
        Box::new(|| ())
    }
}
