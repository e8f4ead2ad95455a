//! `grid unit dev`: builds and deploys a project on each save, and shows the unit's log. No failed build or request ends it.

mod sources;

use std::convert::Infallible;
use std::path::PathBuf;

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::{Failure, report_outcome};

use self::sources::Sources;
use super::changes::{self, DeployOptions};
use super::logs::{Follower, POLL_INTERVAL};
use super::{cargo, types};

#[derive(Debug, Args)]
pub(crate) struct DevArgs {
    /// The project's folder
    #[arg(default_value = ".")]
    project: PathBuf,
    /// Write the TypeScript types to this file after each build
    #[arg(long, value_name = "FILE")]
    types: Option<PathBuf>,
    #[command(flatten)]
    options: DeployOptions,
    /// Further arguments for `cargo build`
    #[arg(last = true, value_name = "CARGO_ARGS")]
    cargo_arguments: Vec<String>,
}

/// The last successful build, and its state in the grid.
#[derive(Default)]
struct Session {
    /// Empty before the first successful build.
    unit: String,
    module: Vec<u8>,
    /// Whether the grid has yet to accept or refuse the module.
    is_due: bool,
    /// Whether the grid had the unit at the last request.
    exists: bool,
    /// `None` until the first response, whose lines are older than this session.
    log: Option<Follower>,
    api: Option<Api>,
}

fn report(context: &Context, error: anyhow::Error) {
    let _exit_code = report_outcome(context.output, Err(error));
}

/// Whether the grid would refuse the same module again.
fn is_final(error: &anyhow::Error) -> bool {
    let codes = [
        "deployment_refused",
        "bad_request",
        "forbidden",
        "unauthenticated",
    ];
    matches!(error.downcast_ref(), Some(Failure::Refused { code, .. }) if codes.contains(&code.as_str()))
}

impl Session {
    async fn build(&mut self, args: &DevArgs, sources: &mut Sources) -> anyhow::Result<()> {
        let path = cargo::build(&args.project, &args.cargo_arguments).await?;
        sources.set_inputs(cargo::inputs(&path));
        let module = cargo::read_module(&path)?;
        let manifest = types::manifest_of(&module)?;
        if manifest.name != self.unit {
            (self.unit, self.log, self.exists) = (manifest.name.clone(), None, false);
        }
        (self.module, self.is_due) = (module, true);
        match &args.types {
            Some(file) => types::write(file, &manifest),
            None => Ok(()),
        }
    }

    async fn show_log(&mut self, context: &Context, api: &Api) -> anyhow::Result<()> {
        let mut log = self.log.clone().unwrap_or_default();
        match log.fetch(api, &self.unit).await {
            Ok(fresh) => {
                self.exists = true;
                if self.log.is_some() {
                    fresh.print(context.output)?;
                }
            }
            // The unit was removed, or the grid was started afresh.
            Err(error) if Failure::is_not_found(&error) => {
                self.is_due |= std::mem::take(&mut self.exists);
            }
            Err(error) => return Err(error),
        }
        self.log = Some(log);
        Ok(())
    }

    async fn deploy(
        &mut self,
        context: &Context,
        api: &Api,
        options: &DeployOptions,
    ) -> anyhow::Result<()> {
        // The grid refuses a deployment while that of an earlier save is under way.
        changes::wait(context, api, changes::Subject::Unit, &self.unit, None).await?;
        match changes::upload(context, api, &self.module, options).await {
            Ok(()) => self.exists = true,
            Err(error) if is_final(&error) => report(context, error),
            Err(error) => return Err(error),
        }
        self.is_due = false;
        Ok(())
    }

    async fn poll(&mut self, context: &Context, options: &DeployOptions) -> anyhow::Result<()> {
        // An error drops the client, because a restarted grid may have other ports and tokens.
        let api = self.api.take().map_or_else(|| context.api(), Ok)?;
        self.show_log(context, &api).await?;
        if self.is_due {
            Box::pin(self.deploy(context, &api, options)).await?;
        }
        self.api = Some(api);
        Ok(())
    }

    /// Keeps the module deployed and shows the log, until the next save cancels this.
    async fn follow(&mut self, context: &Context, options: &DeployOptions) -> Infallible {
        let mut reported = String::new();
        loop {
            if !self.unit.is_empty() {
                match self.poll(context, options).await {
                    Ok(()) => reported.clear(),
                    Err(error) if error.to_string() == reported => {}
                    Err(error) => {
                        reported = error.to_string();
                        report(context, error.context("waiting for the grid"));
                    }
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

pub(super) async fn run(context: &Context, args: DevArgs) -> anyhow::Result<()> {
    let project = args.project.display().to_string();
    if !args.project.join("Cargo.toml").is_file() {
        let advice = "name a unit's folder, or create one with `grid unit new NAME`";
        return Err(Failure::Usage(format!("{project} has no Cargo.toml: {advice}")).into());
    }
    let (mut sources, mut session) = (Sources::new(&args.project)?, Session::default());
    context.output.print(&format!(
        "watching {project}; Ctrl-C ends this, and leaves the unit deployed"
    ))?;
    loop {
        if let Err(error) = session.build(&args, &mut sources).await {
            report(context, error);
        }
        tokio::select! {
            changed = sources.changed() => changed?,
            _ = session.follow(context, &args.options) => {}
        }
    }
}
