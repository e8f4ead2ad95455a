//! Determines the database that a node writes to. Under `grid up`, the URL arrives on standard input.
//!
//! The URL contains a password, and command lines are visible to all users of a machine. So the URL can also be given in a file
//! or in the environment.

use cli_shared::failure::Failure;
use data_pump::database::{DATABASE_URL_VARIABLE, follow_url_file};

use super::node_args::NodeArgs;

/// The database URL, if it is known at startup: from the command line, a file that it names, or the environment. A node that
/// `joins` a running grid gets the URL from that grid, unless the command line gives one.
pub(crate) fn address(args: &NodeArgs, joins: bool) -> Result<Option<String>, Failure> {
    if let Some(path) = &args.database_url_file {
        let url = follow_url_file(path).map_err(|error| {
            let path = path.display();
            Failure::Usage(format!(
                "--database-url-file: {path} cannot be read ({error}); it must contain the database URL"
            ))
        })?;
        return Ok(Some(url));
    }
    let ignores_environment = joins || args.supervised || args.no_database;
    if ignores_environment || args.database_url.is_some() {
        return Ok(args.database_url.clone());
    }
    let known = std::env::var(DATABASE_URL_VARIABLE).ok();
    Ok(known.filter(|url| !url.is_empty()))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        node: NodeArgs,
    }

    fn line(more: &[&str]) -> Result<NodeArgs, clap::Error> {
        let node = "node --grid-id=6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69 --node-id=1 --members=1=a:1 \
                    --raft-listen=127.0.0.1:1 --gateway-listen=127.0.0.1:2 --node-dir=d --ticket-key=t";
        let arguments = node.split_whitespace().chain(more.iter().copied());
        Line::try_parse_from(arguments).map(|line| line.node)
    }

    #[test]
    fn the_database_url_is_read_from_a_file_and_an_unreadable_file_is_named() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let path = folder.path().join("url");
        let node = line(&["--database-url-file", path.to_str().expect("a UTF-8 path")])
            .expect("valid flags");
        let error = address(&node, false).expect_err("no file");
        assert!(error.to_string().contains("url"), "{error}");
        std::fs::write(&path, "postgres://me:secret@db/grid\n").expect("written");
        let found = address(&node, false).expect("readable");
        assert_eq!(found.as_deref(), Some("postgres://me:secret@db/grid"));
    }

    #[test]
    fn a_node_has_one_database_or_none() {
        assert!(line(&["--database-url=a", "--database-url-file=b"]).is_err());
        assert!(line(&["--no-database", "--database-url-file=b"]).is_err());
        let none = line(&["--no-database"]).expect("valid flags");
        assert_eq!(address(&none, false).expect("no file to read"), None);
    }
}
