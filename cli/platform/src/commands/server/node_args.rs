//! The command line of one node.

use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::Args;
use grid::NodeId;
use grid_config::PARTITIONS_MAX;
use uuid::Uuid;

use super::gateway::public_url;
use super::rejoin::Instance;

/// `grid node` without an action
#[derive(Debug, Args)]
pub(crate) struct NodeArgs {
    /// Grid ID
    #[arg(long, value_name = "UUID")]
    pub(crate) grid_id: Uuid,
    /// Node ID
    #[arg(long, value_name = "N")]
    pub(crate) node_id: NodeId,
    /// Initial members of the grid and their peer addresses, such as 1=127.0.0.1:7801,2=127.0.0.1:7802; a node that is not
    /// in the list joins them
    #[arg(long, value_delimiter = ',', value_parser = parse_member, required = true)]
    pub(crate) members: Vec<(NodeId, String)>,
    /// Additional peer addresses of running nodes to contact
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',')]
    pub(crate) seed: Vec<String>,
    /// Address that other nodes use, if it differs from the listen address
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) peer_address: Option<String>,
    /// Failure domain of the node, such as a rack; overrides the configuration
    #[arg(long, value_name = "NAME")]
    pub(crate) zone: Option<String>,
    /// Listen address for other nodes
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) raft_listen: SocketAddr,
    /// Listen address for clients; must be a loopback address unless clients authenticate with tokens
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) gateway_listen: SocketAddr,
    /// Listen address for TLS clients; overrides the configuration
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) gateway_tls_listen: Option<SocketAddr>,
    /// URL that clients use for this node's gateway, if it differs from the listen address; overrides the configuration
    #[arg(long, value_name = "URL", value_parser = public_url)]
    pub(crate) public_url: Option<String>,
    /// Directory for the node's log and snapshots
    #[arg(long, value_name = "DIR")]
    pub(crate) node_dir: PathBuf,
    /// File with the secret key for ticket codes and the log archive in the database, in hexadecimal; must be the same on
    /// all nodes
    #[arg(long, value_name = "FILE")]
    pub(crate) ticket_key: PathBuf,
    /// File with the secret key that signs the audit trail, in hexadecimal; must be the same on all nodes. Without this
    /// option or pump.audit_key_file, this node's audit trail is chained but not signed
    #[arg(long, value_name = "FILE")]
    pub(crate) audit_key: Option<PathBuf>,
    /// File with the secret key that signs tokens issued by the grid, in hexadecimal; must be the same on all nodes. Without
    /// it, mode `token` accepts only an identity provider's tokens
    #[arg(long, value_name = "FILE")]
    pub(crate) identity_key: Option<PathBuf>,
    /// Directory with ca.crt, node-N.crt and node-N.key, for mutual TLS between nodes
    #[arg(long, value_name = "DIR")]
    pub(crate) certs: Option<PathBuf>,
    /// Allow unencrypted connections to nodes on other machines
    #[arg(long, conflicts_with = "certs")]
    pub(crate) allow_plaintext: bool,
    /// Number of partitions; overrides the configuration
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(PARTITIONS_MAX)))]
    pub(crate) partitions: Option<u32>,
    /// Configuration file
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// URL of the database to write to (or set DATABASE_URL)
    #[arg(long, value_name = "URL", conflicts_with = "no_database")]
    pub(crate) database_url: Option<String>,
    /// File that contains the database URL
    #[arg(long, value_name = "FILE", conflicts_with_all = ["database_url", "no_database"])]
    pub(crate) database_url_file: Option<PathBuf>,
    /// Run without a database, and do not retain the log for one
    #[arg(long)]
    pub(crate) no_database: bool,
    /// Run without the ticketing and auction applications; must be the same on all nodes, and can never change
    #[arg(long)]
    pub(crate) no_apps: bool,
    /// URL of the payment provider; overrides the configuration
    #[arg(long, value_name = "URL", value_parser = public_url)]
    pub(crate) payments: Option<String>,
    /// URL of the mail server; overrides the configuration
    #[arg(long, value_name = "URL")]
    pub(crate) mail: Option<String>,
    /// For the demo: the gateway that links point to, unless the configuration sets one. Codes for phones go to the demo's
    /// mailbox
    #[arg(long, value_name = "URL", hide = true)]
    pub(crate) demo_pages: Option<String>,
    /// Directory for the backups that operators start in the console
    #[arg(long, value_name = "DIR", overrides_with = "backup_dir")]
    pub(crate) backup_dir: Option<PathBuf>,
    /// For the showcase: the server in `grid up` that runs the console's scenarios
    #[arg(long, value_name = "URL", hide = true)]
    pub(crate) showcase_url: Option<String>,
    /// Number of threads for clients and replication; the data pump has its own [default: one per core]
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<NonZeroUsize>,
    /// Replace the grid's lost or leaked keys with this node's, after stopping all nodes. Users must log in again. With a new
    /// ticket key, tickets sold so far fail at check-in, and the log archive in the database can no longer be decrypted
    #[arg(long)]
    pub(crate) new_keys: bool,
    /// ID of this deployment of the node, such as a pod's UID. A removed node that starts with a different ID than it last
    /// ran with discards its replicas and rejoins, instead of exiting with code 8
    #[arg(long, value_name = "ID", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) instance_id: Option<String>,
    /// Read instructions from standard input and stop when it closes; used by `grid up`
    #[arg(long)]
    pub(crate) supervised: bool,
    /// Write logs as JSON
    #[arg(long)]
    pub(crate) log_json: bool,
}

impl NodeArgs {
    pub(super) fn instance(&self) -> Option<Instance> {
        Some(Instance {
            id: self.instance_id.clone()?,
            node_dir: self.node_dir.clone(),
        })
    }
}

fn parse_member(text: &str) -> Result<(NodeId, String), String> {
    let (id, address) = text.split_once('=').ok_or("a member is NUMBER=ADDRESS")?;
    let id = id.parse().map_err(|_| format!("{id} is not a node ID"))?;
    Ok((id, address.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_parsed() {
        assert_eq!(
            parse_member("2=127.0.0.1:99"),
            Ok((2, "127.0.0.1:99".to_owned()))
        );
        assert!(parse_member("127.0.0.1:99").is_err());
        assert!(parse_member("one=127.0.0.1:99").is_err());
    }
}
