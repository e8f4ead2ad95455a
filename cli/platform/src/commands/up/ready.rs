//! Prints the ready line: one JSON document, or a summary for the operator.

use std::net::SocketAddr;
use std::time::Duration;

use cli_shared::admin_token;
use cli_shared::context::Context;
use cli_shared::data_dir::{GatewayPort, GridFile, NodeEntry};
use cli_shared::output::{Output, counted, shell_word};
use cli_shared::quick_build;
use grid_core::restore::is_staging_id;
use serde_json::json;

use super::database::DatabaseState;
use super::extension::{Extension, Summary};
use super::readiness::FailedProcess;
use crate::recovery::outbox_hold::Hold;
use crate::security::secret_argument::without_password;
use crate::status::cluster::ClusterStatus;
use crate::supervise::NodeProcess;

/// How long the ready line waits for the grid's status.
const STATUS_WAIT: Duration = Duration::from_secs(5);

/// `None` also if the grid does not answer, which must not fail its start.
pub(super) async fn find_hold(context: &Context, grid: &GridFile) -> Option<Hold> {
    if is_staging_id(grid.grid_id.as_u128()) {
        return Some(Hold::Staging);
    }
    // `--url` may name another grid.
    context.local_data_dir()?;
    let api = context.api().ok()?;
    let fetched = tokio::time::timeout(STATUS_WAIT, ClusterStatus::fetch(&api)).await;
    Hold::of(&fetched.ok()?.ok()?)
}

/// The content of the ready line.
pub(super) struct Ready<'a> {
    pub(super) context: &'a Context,
    pub(super) grid: &'a GridFile,
    /// The gateways' TLS addresses, those of the nodes first; empty without TLS.
    pub(super) tls: &'a [SocketAddr],
    pub(super) nodes: &'a [NodeProcess],
    /// The standalone gateways.
    pub(super) gateways: &'a [NodeProcess],
    /// The nodes and gateways that failed to start.
    pub(super) absent: &'a [FailedProcess],
    pub(super) state: DatabaseState,
    /// Whether the database has its tables and report views.
    pub(super) has_tables: bool,
    pub(super) hold: Option<Hold>,
    /// The startup time.
    pub(super) took: Duration,
}

impl Ready<'_> {
    pub(super) fn print(&self, output: Output, extension: &dyn Extension) -> anyhow::Result<()> {
        let nodes: Vec<_> = self
            .grid
            .nodes
            .iter()
            .zip(self.nodes)
            .map(|(entry, node)| {
                json!({
                    "id": entry.id,
                    "pid": node.state().pid,
                    "gateway": entry.gateway_url(),
                    "raft": format!("127.0.0.1:{}", entry.raft_port),
                    "log": node.log(),
                    "stays_out": self.why_absent(node),
                })
            })
            .collect();
        let gateways: Vec<_> = self
            .grid
            .gateways
            .iter()
            .zip(self.gateways)
            .map(|(place, gateway)| {
                json!({
                    "id": place.id,
                    "pid": gateway.state().pid,
                    "gateway": place.url(),
                    "log": gateway.log(),
                    "stays_out": self.why_absent(gateway),
                })
            })
            .collect();
        let database = match &self.state {
            DatabaseState::None => json!(null),
            DatabaseState::Starting => json!({"state": "starting"}),
            DatabaseState::Running {
                url,
                source,
                version,
                durable,
            } => json!({
                "state": "running", "url": url, "source": source, "version": version,
                "durable": durable, "has_tables": self.has_tables,
            }),
            DatabaseState::Failed(error) => json!({"state": "failed", "error": error}),
        };
        let mut document = json!({
            "ready": true,
            "grid_id": self.grid.grid_id,
            "partitions": self.grid.partitions,
            "gateways": self.grid.gateway_urls(),
            "tls_gateways": self.tls.iter().map(|at| format!("https://{at}")).collect::<Vec<_>>(),
            "nodes": nodes,
            "gateway_processes": gateways,
            "data_dir": self.context.data_dir.path(),
            "config": self.grid.saved_options.config,
            "database": database,
            "hold": self.hold,
            "started_in_ms": cli_shared::rolling::millis(self.took),
            "build_warning": quick_build::warning(),
        });
        let gateway = self.started_nodes().next().map(NodeEntry::gateway_url);
        let summary = extension.summary(&gateway.unwrap_or_default());
        for (name, value) in &summary.fields {
            document[name] = value.clone();
        }
        output.result(&document, || self.text(&summary))
    }

    /// Why the process failed to start; `None` if it did start.
    fn why_absent(&self, process: &NodeProcess) -> Option<&str> {
        let name = process.name();
        let mut absent = self.absent.iter();
        absent
            .find(|absent| absent.name == name)
            .map(|absent| absent.reason.as_str())
    }

    /// The nodes that started.
    fn started_nodes(&self) -> impl Iterator<Item = &NodeEntry> {
        let nodes = self.grid.nodes.iter().zip(self.nodes);
        nodes
            .filter(move |(_, process)| self.why_absent(process).is_none())
            .map(|(node, _)| node)
    }

    /// Names the token's place, and never the token.
    fn console_line(&self) -> Option<String> {
        let token = match self.context.admin_token_file() {
            Some(path) => path.display().to_string(),
            None if std::env::var_os(admin_token::VARIABLE).is_some() => {
                format!("${}", admin_token::VARIABLE)
            }
            None => self
                .context
                .data_dir
                .admin_token_path()
                .display()
                .to_string(),
        };
        let url = self.started_nodes().next()?.gateway_url();
        Some(format!(
            "  console     {url}/console   with the token in {token}\n"
        ))
    }

    fn text(&self, summary: &Summary) -> String {
        let (all, started) = (self.grid.nodes.len(), self.started_nodes().count());
        let nodes = match started == all {
            true => counted(all, "node"),
            false => format!("{started} of {all} nodes"),
        };
        let mut text = format!(
            "The grid {}: {nodes}, {} partitions, in {:.1} s.\n\n",
            if matches!(self.hold, Some(Hold::OutOfService)) {
                "has started"
            } else {
                "is ready"
            },
            self.grid.partitions,
            self.took.as_secs_f64()
        );
        text.push_str(self.hold.map_or("", Hold::paragraph));
        for absent in self.absent {
            let FailedProcess {
                name, reason, log, ..
            } = absent;
            text.push_str(&format!(
                "  {name} cannot start: {reason}\n  It keeps being restarted, and joins the others once \
                 the cause is fixed. Its log: {}\n\n",
                log.display()
            ));
        }
        for node in self.started_nodes() {
            let port = node.gateway_port;
            let url = node.gateway_url();
            text.push_str(&format!(
                "  gateway {}   {url}   ws://127.0.0.1:{port}/v1/ws\n",
                node.id
            ));
        }
        for (node, address) in self.grid.nodes.iter().zip(self.tls) {
            text.push_str(&format!(
                "  with TLS {}  https://{address}   wss://{address}/v1/ws\n",
                node.id
            ));
        }
        let tls = self.tls.get(self.grid.nodes.len()..).unwrap_or_default();
        text.push_str(&standalone_gateway_lines(&self.grid.gateways, tls));
        let directory = self.context.data_dir.path().display();
        text.push_str(&format!("  data        {directory}\n"));
        text.push_str(&self.console_line().unwrap_or_default());
        if let Some(config) = &self.grid.saved_options.config {
            text.push_str(&format!("  settings    {}\n", config.display()));
        }
        let database = match &self.state {
            DatabaseState::None => "none; changes are not written to SQL".to_owned(),
            DatabaseState::Starting => "still starting; the grid does not wait for it".to_owned(),
            DatabaseState::Running {
                url,
                source,
                version,
                durable,
            } => {
                let version = version.as_deref().unwrap_or("not reached yet");
                let durable = if *durable {
                    ""
                } else {
                    "; not safe against power loss"
                };
                let tables = match self.has_tables {
                    true => "",
                    false => "; its tables are still being created, and reports wait for them",
                };
                let url = without_password(url);
                format!("{source}, PostgreSQL {version}{durable}{tables}\n              {url}")
            }
            DatabaseState::Failed(error) => format!("none: {error}"),
        };
        text.push_str(&summary.services);
        text.push_str(&format!("  database    {database}\n\n"));
        text.push_str(&summary.next_steps);
        if self.context.data_dir.path() != std::path::Path::new("data")
            && self.context.data_dir.path()
                != std::env::current_dir().unwrap_or_default().join("data")
        {
            let directory = shell_word(self.context.data_dir.path());
            text.push_str(&format!("(each with --data-dir {directory})\n"));
        }
        text.push_str(&path_advice().unwrap_or_default());
        text.push_str("Ctrl-C stops the grid; its data stays.\n");
        if let Some(warning) = quick_build::warning() {
            text.push_str(&format!("\n{warning}\n"));
        }
        text
    }
}

/// How to make `grid` mean this program, unless it does already.
fn path_advice() -> Option<String> {
    let own = cli_shared::programs::current_exe().ok()?;
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found =
        std::env::split_paths(&path).find_map(|folder| folder.join("grid").canonicalize().ok());
    let folder = shell_word(own.parent()?);
    (found.as_ref() != Some(&own)).then(|| {
        format!("To get the commands `grid` and `grid load` in another terminal:\n  export PATH={folder}:\"$PATH\"\n")
    })
}

/// One line for each standalone gateway, with its plain and TLS addresses.
fn standalone_gateway_lines(gateways: &[GatewayPort], tls: &[SocketAddr]) -> String {
    let mut text = String::new();
    for (place, gateway) in gateways.iter().enumerate() {
        let (id, port, url) = (gateway.id, gateway.port, gateway.url());
        text.push_str(&format!(
            "  gateway-{id}   {url}   ws://127.0.0.1:{port}/v1/ws   a process of its own\n"
        ));
        if let Some(address) = tls.get(place) {
            text.push_str(&format!(
                "  with TLS    https://{address}   wss://{address}/v1/ws\n"
            ));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separate_gateways_are_listed_with_their_tls_addresses() {
        let gateways = [1, 2].map(|id| GatewayPort {
            id,
            port: 7702 + id as u16,
        });
        let tls = ["0.0.0.0:7746", "0.0.0.0:7747"].map(|at| at.parse().expect("an address"));
        let text = standalone_gateway_lines(&gateways, &tls);
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines[2].contains("http://127.0.0.1:7704 "), "{text}");
        assert!(lines[3].contains("https://0.0.0.0:7747 "), "{text}");
        assert_eq!(standalone_gateway_lines(&gateways, &[]).lines().count(), 2);
    }
}
