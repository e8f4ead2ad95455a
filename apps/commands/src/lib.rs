//! The applications' part of the `grid` binary: their subcommands, their additions to the platform's, the demo and the showcase.

mod accounts;
mod archive;
mod auctions;
#[cfg(test)]
mod chart_tests;
mod cli;
mod client;
mod comparison;
mod database_queries;
mod demo;
mod doctor;
mod import;
mod parsers;
mod replay;
mod sample;
mod server;
mod showcase;
mod ticketing;
mod up;
mod video;

use std::path::Path;

use clap::ArgMatches;
use cli_platform::application::{AppCommand, CliApplication, NodeServices, Task};
use cli_platform::commands::sql::replay::ReplayArgs;
use cli_platform::commands::up::extension::{Extension, Startup};
use cli_platform::comparison::{ComparedCounts, Entities, Totals, Verification};
use cli_platform::doctor::Finding;
use cli_shared::api::Api;
use cli_shared::context::Context;
use data_pump::audit::Subject;
use data_pump::history::{HistoryError, StoredHistory};
use data_pump::pump::{StartTasks, Uploader};
use data_pump::verify::{DatabaseError, SqlRecord, Verifier};
use futures_util::TryFutureExt as _;
use gateway::calls::CallTable;
use gateway::{ApplicationFactory, Gateway};
use grid::{GridClient, NodeStatus};
use grid_config::Settings;
use outbox::Progress;
use processing_unit::Platform;
use serde_json::Value;
use uuid::Uuid;

/// Ticketing and auctions, with payments, accounts and the desk.
#[derive(Debug)]
pub struct Apps;

impl CliApplication for Apps {
    fn sql(&self) -> &'static dyn data_pump::SqlApplication {
        &app_sql::Apps
    }

    fn api(&self) -> ApplicationFactory {
        app_api::application
    }

    fn calls(&self) -> &'static CallTable {
        &app_api::CALLS
    }

    fn pump_tasks(&self) -> Option<StartTasks> {
        Some(app_sql::start_tasks)
    }

    fn uploader(&self, gateway: &Gateway, directory: &Path) -> Option<Uploader> {
        Some(server::purchase_uploader(gateway, directory))
    }

    fn extend_command_line(&self, grid: clap::Command) -> clap::Command {
        cli::extend(grid)
    }

    fn parse(&self, matches: &ArgMatches) -> Option<Box<dyn AppCommand>> {
        Some(Box::new(cli::parse(matches)?))
    }

    fn up_option_needing_apps(&self, matches: &ArgMatches) -> Option<&'static str> {
        ["demo", "showcase", "video"]
            .into_iter()
            .find(|flag| matches.get_flag(flag))
    }

    fn extend_up<'a>(&self, startup: Startup<'a>) -> Task<'a, Box<dyn Extension>> {
        Box::pin(up::start(startup))
    }

    fn node_services(&self, settings: &Settings) -> anyhow::Result<Box<dyn NodeServices>> {
        server::node_services(settings)
    }

    fn configure_standalone(&self, gateway: &Gateway, settings: &Settings) -> anyhow::Result<()> {
        server::configure_standalone(gateway, settings)
    }

    fn gauges(
        &self,
        client: GridClient<Platform>,
        outbox: Progress,
    ) -> Box<dyn Fn() + Send + Sync> {
        let gauges = server::gauges::Gauges::new(client.for_space());
        Box::new(move || gauges.publish(&outbox))
    }

    fn doctor_route(&self) -> Option<&'static str> {
        Some("/admin/v1/outbox/backlog")
    }

    fn diagnose(&self, statuses: &[&NodeStatus], response: &Value) -> Vec<Finding> {
        doctor::check(statuses, response)
    }

    fn verify_entities<'a>(
        &self,
        run: &'a mut Verification<'_>,
    ) -> Task<'a, Option<ComparedCounts>> {
        Box::pin(comparison::compare_entities(run).map_ok(Some))
    }

    fn verify_totals<'a>(&self, run: &'a mut Verification<'_>) -> Task<'a, Option<Totals>> {
        Box::pin(comparison::money::check(run).map_ok(Some))
    }

    fn verify_archive<'a>(&self, run: &'a mut Verification<'_>) -> Task<'a, ()> {
        Box::pin(comparison::find_missing_archives(run))
    }

    fn scan_records<'a>(
        &self,
        verifier: &'a mut Verifier,
        partition: u32,
        requests: Vec<Uuid>,
        visit: &'a mut (dyn FnMut(SqlRecord) + Send),
    ) -> Task<'a, (), DatabaseError> {
        Box::pin(app_sql::verify::scan_records(
            verifier, partition, requests, visit,
        ))
    }

    fn entities<'a>(&self, api: &'a Api, only: Option<Uuid>) -> Task<'a, Entities> {
        Box::pin(comparison::entities::list(api, only))
    }

    fn proof_subject(&self, bid: Option<Uuid>, ticket: Option<Uuid>) -> Option<Subject> {
        let bid = bid.map(app_sql::audit::bid);
        bid.or(ticket.map(app_sql::audit::ticket))
    }

    fn history<'a>(&self, url: &'a str, id: Uuid) -> Task<'a, Option<StoredHistory>, HistoryError> {
        Box::pin(app_sql::history::open(url, id))
    }

    fn replay<'a>(&self, context: &'a Context, args: &'a ReplayArgs) -> Task<'a, ()> {
        Box::pin(replay::run(context, args))
    }
}
