//! Selects and monitors the database of commands that query it directly.

use std::sync::OnceLock;
use std::time::Duration;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::database::until_unreachable;

/// The polling interval until a command has resolved its database's URL.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The option that selects a database.
#[derive(Debug, Args)]
pub struct DatabaseArgs {
    /// Database URL [default: DATABASE_URL, or the running grid's database]
    #[arg(long, value_name = "URL")]
    database_url: Option<String>,
}

impl DatabaseArgs {
    /// The URL from the option, the environment or the running grid.
    ///
    /// # Errors
    /// If no database is known.
    pub fn url(&self, context: &Context) -> anyhow::Result<String> {
        let url = context.database_url(self.database_url.as_deref())?;
        Ok(url.ok_or_else(unknown)?)
    }
}

/// The error for a command that needs a database when none is known.
pub fn unknown() -> Failure {
    let text = "no database is known: is the grid up, and with a database? Otherwise give \
                --database-url";
    Failure::Database(text.to_owned())
}

/// Waits until the command's database, once its URL is in `url_in_use`, stops responding to new connections.
pub(crate) async fn await_unresponsive(url_in_use: &OnceLock<String>) -> Failure {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Some(url) = url_in_use.get() {
            return Failure::Database(until_unreachable(url).await.to_string());
        }
    }
}
