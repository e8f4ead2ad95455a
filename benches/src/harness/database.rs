//! The database, as `grid` reads it for the load generator: see [`crate::database_query`].

use std::time::Duration;

use anyhow::Context as _;
use serde::de::DeserializeOwned;
use tokio::process::Command;

use crate::context::{Context, DATABASE_URL_VARIABLE};
use crate::database_query::{COMMAND, DatabaseQuery};
use crate::failure::{ErrorReport, Failure};
use crate::harness::identity;
use crate::harness::worker::Worker;
use crate::programs::GRID;

/// No limit: queries have their own timeouts, and reading a whole log can take very long.
const RESPONSE_TIMEOUT: Duration = Duration::MAX;

/// A `grid` child process that runs database queries. When this is dropped, the process restores a hidden database and
/// exits.
#[derive(Debug)]
pub(crate) struct Database(Worker);

impl Database {
    /// Connects to the database at `url`. The URL is passed in the environment, to hide it from other users of the
    /// machine.
    pub(crate) fn open(context: &Context, url: &str) -> anyhow::Result<Self> {
        let mut command = Command::new(GRID.find()?);
        command
            .args(context.arguments())
            .arg(COMMAND)
            .env(DATABASE_URL_VARIABLE, url)
            // Ctrl-C must not reach the child, which may still have to restore the database.
            .process_group(0);
        if let Some(token) = identity::manager_token(context.user) {
            command.env(cli_shared::token::VARIABLE, token);
        }
        Worker::start(&mut command, RESPONSE_TIMEOUT).map(Self)
    }

    /// Runs a query. `T` is the result type that [`DatabaseQuery`] documents for it.
    pub(crate) async fn query<T: DeserializeOwned>(
        &mut self,
        query: &DatabaseQuery,
    ) -> anyhow::Result<T> {
        let exchange = async {
            self.0.send(&serde_json::to_string(query)?).await?;
            self.0.receive::<Result<T, ErrorReport>>().await
        };
        let answer = exchange
            .await
            .context("`grid` does not answer about the database; is it of the same build?")?;
        Ok(answer.map_err(Failure::Remote)?)
    }
}
