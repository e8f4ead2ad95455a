//! `grid operator`: gives each person or program a token of their own for the admin routes.

use anyhow::Context as _;
use clap::Subcommand;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{comma_separated, table};
use gateway::AdminToken;
use grid::{NodeId, Operators};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const PATH: &str = "/admin/v1/operators";

/// `grid operator`
#[derive(Debug, Subcommand)]
pub(crate) enum OperatorCommand {
    /// Create a token for an operator, and print it once. Needs the admin token
    Add {
        /// Name in the audit log, such as ann or autoscaler
        name: String,
        /// Allow status, doctor, metrics and the console, but no changes, backups or users' data
        #[arg(long)]
        read_only: bool,
    },
    /// List the operators, including revoked ones
    List,
    /// Invalidate an operator's token on all nodes, and close their consoles. Needs the admin token
    Revoke {
        /// The operator's name, as `grid operator list` shows it
        name: String,
    },
}

#[derive(Deserialize, Serialize)]
struct Listing {
    operators: Vec<ListedOperator>,
}

#[derive(Deserialize, Serialize)]
struct ListedOperator {
    name: String,
    read_only: bool,
    added_at: String,
    revoked_at: Option<String>,
}

#[derive(Deserialize)]
struct Changed {
    unconfirmed_nodes: Vec<NodeId>,
}

pub(crate) async fn run(context: &Context, command: OperatorCommand) -> anyhow::Result<()> {
    let result = match command {
        OperatorCommand::Add { name, read_only } => add(context, &name, read_only).await,
        OperatorCommand::List => list(context).await,
        OperatorCommand::Revoke { name } => revoke(context, &name).await,
    };
    result.map_err(|error| match Failure::is_not_found(&error) {
        true => error.context("this node's build has no named operators; upgrade all nodes, then run `grid upgrade finish`"),
        false => error,
    })
}

/// Returns the nodes that have not confirmed the change.
async fn change(
    context: &Context,
    name: &str,
    action: &str,
    body: &Value,
) -> anyhow::Result<Vec<NodeId>> {
    // A token in place of the name must not reach the audit log.
    Operators::check_name(name).map_err(Failure::Usage)?;
    let (api, path) = (context.api()?, format!("{PATH}/{name}/{action}"));
    let changed: Changed = api.post(&path, body, None).await?;
    Ok(changed.unconfirmed_nodes)
}

async fn add(context: &Context, name: &str, read_only: bool) -> anyhow::Result<()> {
    let token = AdminToken::random().context("cannot generate a token")?;
    let hash = token.sha256().map(|byte| format!("{byte:02x}")).concat();
    let body = json!({"token_sha256": hash, "read_only": read_only});
    let unconfirmed = change(context, name, "add", &body).await?;
    if !context.output.json {
        // Standard output has only the token, so that it can be redirected to a file.
        eprintln!(
            "Added {name} with {} access. The token is shown only once: use it with --admin-token-file, in \
             SPACEGRID_ADMIN_TOKEN or in the console.{}",
            access(read_only),
            unconfirmed_note(&unconfirmed, "reject")
        );
    }
    let document = json!({"name": name, "read_only": read_only, "token": token.reveal(), "unconfirmed_nodes": unconfirmed});
    context.output.result(&document, || token.reveal())
}

async fn revoke(context: &Context, name: &str) -> anyhow::Result<()> {
    let unconfirmed = change(context, name, "revoke", &json!({})).await?;
    let document = json!({"name": name, "unconfirmed_nodes": unconfirmed});
    let note = unconfirmed_note(&unconfirmed, "accept");
    context.output.result(&document, || {
        format!("The token of {name} is revoked.{note}")
    })
}

async fn list(context: &Context) -> anyhow::Result<()> {
    let listing: Listing = context.api()?.get(PATH).await?;
    context.output.result(&listing, || {
        if listing.operators.is_empty() {
            return "There are no named operators. Add one with `grid operator add NAME`."
                .to_owned();
        }
        let mut rows = table(["operator", "access", "added", "revoked"]);
        for operator in &listing.operators {
            rows.add_row([
                operator.name.as_str(),
                access(operator.read_only),
                operator.added_at.as_str(),
                operator.revoked_at.as_deref().unwrap_or_default(),
            ]);
        }
        rows.to_string()
    })
}

fn access(read_only: bool) -> &'static str {
    if read_only { "read-only" } else { "full" }
}

fn unconfirmed_note(nodes: &[NodeId], verb: &str) -> String {
    match nodes {
        [] => String::new(),
        _ => format!(
            "\nThese nodes have not confirmed it, and may {verb} the token until they reach another node: {}. See `grid doctor`.",
            comma_separated(nodes)
        ),
    }
}
