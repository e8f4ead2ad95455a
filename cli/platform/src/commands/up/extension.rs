//! The hooks through which the applications take part in `grid up`.

use std::convert::Infallible;

use clap::ArgMatches;
use cli_shared::context::Context;
use cli_shared::data_dir::SandboxUrls;
use futures_util::future::{LocalBoxFuture, ok, pending};
use grid_config::Settings;
use serde_json::Value;
use tokio::sync::watch;

use super::database::DatabaseState;
use crate::application::Task;

/// The argument group of the applications' flags that `grid up` rejects for a grid without applications.
pub const NEEDS_APPS: &str = "needs_apps";

/// The state of `grid up` before it starts any process.
pub struct Startup<'a> {
    pub context: &'a Context,
    /// The options of `grid up`.
    pub matches: &'a ArgMatches,
    pub settings: &'a Settings,
    pub nodes: usize,
    pub database: watch::Receiver<DatabaseState>,
}

/// An extension's influence on the processes of `grid up`.
#[derive(Default)]
pub struct Controls {
    pub sandbox: Option<SandboxUrls>,
    /// The server that runs the console's scenarios.
    pub showcase_url: Option<String>,
    /// Variables for nodes and gateways.
    pub environment: Vec<(String, String)>,
    /// Turns the autoscaler on, with these settings.
    pub autoscaler: Option<Value>,
    /// Kills the node whose ID is sent.
    pub kill: watch::Sender<u64>,
    pub pause_database: watch::Sender<bool>,
}

/// An extension's part of the ready message.
#[derive(Default)]
pub struct Summary {
    /// Fields of the JSON document.
    pub fields: Vec<(&'static str, Value)>,
    /// Lines in the list of addresses.
    pub services: String,
    /// Commands to try.
    pub next_steps: String,
}

pub trait Extension {
    fn controls(&self) -> Controls {
        Controls::default()
    }

    /// Runs for as long as the nodes do.
    fn run_services<'a>(&'a self, _context: &'a Context) -> LocalBoxFuture<'a, Infallible> {
        Box::pin(pending())
    }

    /// Runs once the grid serves, and delays the ready message.
    fn before_ready<'a>(
        &'a self,
        _context: &'a Context,
        _database: &'a DatabaseState,
    ) -> Task<'a, ()> {
        Box::pin(ok(()))
    }

    fn summary(&self, gateway: &str) -> Summary {
        let next_steps = format!(
            "Open the console at {gateway}/console, and deploy a processing unit from another terminal:\n\
             \x20 grid unit new counter    creates a project, and prints how to build and deploy it\n\
             \x20 grid status\n"
        );
        Summary {
            next_steps,
            ..Summary::default()
        }
    }

    fn after_ready<'a>(&'a self, _context: &'a Context) -> Task<'a, ()> {
        Box::pin(ok(()))
    }
}
