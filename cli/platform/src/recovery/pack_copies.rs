//! Carries the nodes' copies of newly archived entities in a backup, because the database's last backup may lack those entities.
//!
//! A restore only puts the files back. The new grid's pumps then write the packs that its state uses and the database lacks, as after
//! a failover. They skip replaced packs, so erased data does not return.
//!
//! All copies share one file, since there may be tens of thousands. Each has a line with its name, then chunks that begin with
//! their length (32 bits, little-endian), then the length 0 or [`ABANDONED`].

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read as _, Write};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use grid::{NodeId, OperationError, PackCopyRead, pack_copy_partition};
use grid_core::PartitionId;

use crate::recovery::restore_keys::private_file;

pub(super) const FILE: &str = "pack-copies.bin";
/// Ends a copy that a node did not send in full. The same copy may follow from another node.
const ABANDONED: u32 = u32::MAX;
const NAME_BYTES_MAX: u64 = 256;

/// Reads from a node. The outer error ends the backup. The inner one does not, since the snapshots matter more.
type Fetch<'a> = &'a dyn Fn(NodeId, PackCopyRead) -> io::Result<Result<Vec<u8>, OperationError>>;
/// The names of copies, with the nodes that have each.
type Listing = BTreeMap<String, Vec<NodeId>>;

/// Must follow the backup's moment: a copy is on a majority of its replicas before its entities leave the state.
pub(super) fn list(nodes: Vec<NodeId>, fetch: Fetch<'_>) -> io::Result<Listing> {
    let mut listing = Listing::new();
    for node in nodes {
        let names = fetch(node, PackCopyRead::Names)?.unwrap_or_else(|error| {
            tracing::warn!(node, %error, "the backup has only the other nodes' copies of archived entities");
            Vec::new()
        });
        for name in String::from_utf8_lossy(&names).lines() {
            listing.entry(name.to_owned()).or_default().push(node);
        }
    }
    Ok(listing)
}

pub(super) fn write(listing: &Listing, fetch: Fetch<'_>, output: &mut dyn Write) -> io::Result<()> {
    let mut unreachable = Vec::new();
    'copies: for (name, nodes) in listing {
        for &node in nodes {
            if unreachable.contains(&node) {
                continue;
            }
            writeln!(output, "{name}")?;
            let mut offset = 0;
            let error = loop {
                let chunk = match fetch(node, PackCopyRead::Chunk(name.clone(), offset))? {
                    Ok(chunk) => chunk,
                    Err(error) => break error,
                };
                let length = u32::try_from(chunk.len()).map_err(io::Error::other)?;
                output.write_all(&length.to_le_bytes())?;
                if length == 0 {
                    continue 'copies;
                }
                output.write_all(&chunk)?;
                offset += u64::from(length);
            };
            output.write_all(&ABANDONED.to_le_bytes())?;
            tracing::info!(node, copy = %name, %error, "a node did not send a copy of archived entities");
            if matches!(error, OperationError::Unreachable { .. }) {
                unreachable.push(node);
            }
        }
        tracing::warn!(copy = %name, "the backup lacks a copy of archived entities; unless it has just expired, back the database up");
    }
    Ok(())
}

/// Puts a backup's copies, if it has any, into the folders for their partitions. Blocking.
pub(super) fn install(
    backup: &Path,
    folder_of: &dyn Fn(PartitionId) -> PathBuf,
) -> anyhow::Result<()> {
    let path = backup.join(FILE);
    if !path.try_exists()? {
        return Ok(());
    }
    extract(&path, folder_of).with_context(|| format!("{} cannot be restored", path.display()))
}

fn extract(path: &Path, folder_of: &dyn Fn(PartitionId) -> PathBuf) -> anyhow::Result<()> {
    let mut input = BufReader::new(File::open(path)?);
    while !input.fill_buf()?.is_empty() {
        let mut line = String::new();
        (&mut input).take(NAME_BYTES_MAX).read_line(&mut line)?;
        let name = line.trim_end();
        let partition =
            pack_copy_partition(name).context("it is damaged; unpack the backup again")?;
        let folder = folder_of(PartitionId(partition));
        fs::create_dir_all(&folder)?;
        let mut file = private_file(&folder.join(name))?;
        loop {
            let mut length = [0_u8; 4];
            input.read_exact(&mut length)?;
            match u32::from_le_bytes(length) {
                0 => break file.sync_all(),
                ABANDONED => break fs::remove_file(folder.join(name)),
                length => _ = io::copy(&mut (&mut input).take(u64::from(length)), &mut file)?,
            }
        }?;
        File::open(&folder)?.sync_all()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_outlasts_a_node_that_dies_while_sending_it() {
        let fetch: Fetch<'_> = &|node, read| {
            Ok(match (node, read) {
                (1, PackCopyRead::Names) => Ok(b"0-a.packs\n0-b.packs".to_vec()),
                (_, PackCopyRead::Names) => Ok(b"0-a.packs".to_vec()),
                (_, PackCopyRead::Chunk(_, 0)) => Ok(b"one".to_vec()),
                (1, _) => Err(OperationError::Unreachable { node }),
                (_, PackCopyRead::Chunk(_, 3)) => Ok(b"two".to_vec()),
                _ => Ok(Vec::new()),
            })
        };
        let listing = list(vec![1, 2], fetch).expect("listed");
        let mut bytes: Vec<u8> = Vec::new();
        write(&listing, fetch, &mut bytes).expect("written");
        let folder = tempfile::tempdir().expect("temporary directory");
        let folder = folder.path();
        let restore = |name: &str, content: &[u8]| {
            fs::write(folder.join(FILE), content).expect("written");
            install(folder, &|_| folder.join(name))
        };
        restore("whole", &bytes).expect("installed");
        let copy = fs::read(folder.join("whole/0-a.packs")).expect("a copy");
        assert_eq!(copy, b"onetwo");
        assert!(!folder.join("whole/0-b.packs").exists());
        restore("cut", &bytes[..bytes.len() - 5]).expect_err("truncated");
        restore("path", b"0-a/b.packs\n\0\0\0\0").expect_err("not a name");
    }
}
