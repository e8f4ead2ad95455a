//! The applications' part of the `grid` binary: their subcommands, their additions to the platform's, the demo and the showcase.

mod accounts;
mod archive;
mod auctions;
mod cli;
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

use app_rules::Unit;
use clap::ArgMatches;
use cli_platform::application::{AppCommand, Application, NodeServices, Task};
use cli_platform::commands::sql::replay::ReplayArgs;
use cli_platform::commands::up::extension::{Extension, Startup};
use cli_platform::comparison::{ComparedCounts, Entities, Totals, Verification};
use cli_platform::doctor::Finding;
use cli_shared::api::Api;
use cli_shared::context::Context;
use futures_util::TryFutureExt as _;
use gateway::Gateway;
use grid::{GridClient, NodeStatus};
use grid_config::Settings;
use outbox::Progress;
use processing_unit::UnitKind;
use serde_json::Value;
use uuid::Uuid;

/// Ticketing and auctions, with payments, accounts and the desk.
#[derive(Debug)]
pub struct Apps;

impl Application for Apps {
    fn kind(&self) -> &'static dyn UnitKind {
        &app_rules::WithApps
    }

    fn extend_command_line(&self, grid: clap::Command) -> clap::Command {
        cli::extend(grid)
    }

    fn parse(&self, matches: &ArgMatches) -> Option<Box<dyn AppCommand>> {
        Some(Box::new(cli::parse(matches)?))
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

    fn gauges(&self, client: GridClient<Unit>, outbox: Progress) -> Box<dyn Fn() + Send + Sync> {
        let gauges = server::gauges::Gauges::new(client);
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
        Box::pin(comparison::money::verify(run).map_ok(Some))
    }

    fn entities<'a>(&self, api: &'a Api, only: Option<Uuid>) -> Task<'a, Entities> {
        Box::pin(comparison::entities::list(api, only))
    }

    fn replay<'a>(&self, context: &'a Context, args: &'a ReplayArgs) -> Task<'a, ()> {
        Box::pin(replay::run(context, args))
    }
}
