//! `grid certs`: creates and shows the certificates for mutual TLS between nodes, and between gateways and nodes.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use cli_shared::context::Context;
use cli_shared::output::table;

use crate::security::certs::{CA_DAYS, Certificate, Certificates, NODE_DAYS};
use crate::security::keys::Keys as _;

/// `grid certs`
#[derive(Debug, Subcommand)]
pub(crate) enum CertsCommand {
    /// Create a private certificate authority (CA)
    CreateCa(CreateCaArgs),
    /// Create or renew a node's certificate and key; running nodes reload them automatically
    CreateNode(CreateNodeArgs),
    /// Create or renew the certificate and key of a standalone gateway
    CreateGateway(CreateGatewayArgs),
    /// Show the certificates and when they expire
    Show(CertsDirectory),
}

/// The location of the certificate files.
#[derive(Debug, Args)]
pub(crate) struct CertsDirectory {
    /// Certificate directory [default: certs in the data directory]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// `grid certs create-ca`
#[derive(Debug, Args)]
pub(crate) struct CreateCaArgs {
    #[command(flatten)]
    place: CertsDirectory,
    /// Validity period in days
    #[arg(long, value_name = "DAYS", default_value_t = CA_DAYS, value_parser = clap::value_parser!(u32).range(1..=36_500))]
    days: u32,
}

/// `grid certs create-node`
#[derive(Debug, Args)]
pub(crate) struct CreateNodeArgs {
    /// Node name: node-N, where N is the node ID
    #[arg(long, value_name = "NAME", value_parser = node_number)]
    name: u64,
    /// IP address or host name of the node; may be repeated
    #[arg(long, value_name = "ADDRESS")]
    address: Vec<String>,
    #[command(flatten)]
    place: CertsDirectory,
    /// Validity period in days
    #[arg(long, value_name = "DAYS", default_value_t = NODE_DAYS, value_parser = clap::value_parser!(u32).range(1..=36_500))]
    days: u32,
}

/// `grid certs create-gateway`
#[derive(Debug, Args)]
pub(crate) struct CreateGatewayArgs {
    /// Gateway name: gateway-N, where N is unique to this gateway
    #[arg(long, value_name = "NAME", value_parser = gateway_number)]
    name: u64,
    #[command(flatten)]
    place: CertsDirectory,
    /// Validity period in days
    #[arg(long, value_name = "DAYS", default_value_t = NODE_DAYS, value_parser = clap::value_parser!(u32).range(1..=36_500))]
    days: u32,
}

/// Parses the N of `gateway-N`.
pub(crate) fn gateway_number(name: &str) -> Result<u64, String> {
    name.strip_prefix("gateway-")
        .and_then(|number| number.parse().ok())
        .filter(|number| *number > 0)
        .ok_or_else(|| "a gateway's name is gateway-N, with a number from 1".to_owned())
}

fn node_number(name: &str) -> Result<u64, String> {
    name.strip_prefix("node-")
        .and_then(|number| number.parse().ok())
        .filter(|number| *number > 0)
        .ok_or_else(|| "a node's name is node-N, with its number from 1".to_owned())
}

pub(crate) fn run(context: &Context, command: CertsCommand) -> anyhow::Result<()> {
    let open = |place: CertsDirectory| match place.dir {
        Some(directory) => Certificates::new(directory),
        None => context.data_dir.certificates(),
    };
    let made = match command {
        CertsCommand::CreateCa(args) => vec![open(args.place).create_ca(args.days)?],
        CertsCommand::CreateNode(args) => {
            vec![open(args.place).create_node(args.name, &args.address, args.days)?]
        }
        CertsCommand::CreateGateway(args) => {
            vec![open(args.place).create_gateway(args.name, args.days)?]
        }
        CertsCommand::Show(place) => open(place).list()?,
    };
    let document = serde_json::json!({ "certificates": made });
    context.output.result(&document, || text(&made))
}

fn text(certificates: &[Certificate]) -> String {
    let mut rows = table(["file", "subject", "for", "valid until", "days left"]);
    for found in certificates {
        let names = match found.is_ca {
            true => "signing nodes".to_owned(),
            false => found.names.join(", "),
        };
        let left = match found.days_left {
            days if days < 0 => "expired".to_owned(),
            days => days.to_string(),
        };
        rows.add_row([
            found.file.display().to_string(),
            found.subject.clone(),
            names,
            found.not_after.clone(),
            left,
        ]);
    }
    rows.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_names_contain_the_node_id() {
        assert_eq!(node_number("node-12"), Ok(12));
        assert_eq!(gateway_number("gateway-3"), Ok(3));
        assert!(gateway_number("node-3").is_err());
        for wrong in ["node-0", "node-", "12", "node-1.example"] {
            assert!(node_number(wrong).is_err(), "{wrong}");
        }
    }
}
