//! Reads a node's copies of newly archived entities for a backup. The pump writes these files, and never changes a complete one.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::codec;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::NodeClient;
use crate::error::OperationError;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform;
use crate::platform::fs::{File, FileExt as _};
use crate::service::wire::{SERVICE_PACK_COPIES, reply_with};
use crate::storage::files;
use crate::transport::{Lane, Replier};

/// The folder, in a node's directory, with the copies of newly archived entities.
pub const PACK_COPIES: &str = "packs";
const CHUNK_BYTES: u64 = 1 << 20;
const REPLY_WAIT: Duration = Duration::from_secs(20);

/// A read of [`PACK_COPIES`]. Sent between nodes by position: add variants last.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PackCopyRead {
    /// The names of the complete files, one on each line.
    Names,
    /// At most 1 MiB of the named file from an offset; nothing at its end.
    Chunk(String, u64),
}

/// The partition of a complete copy; `None` for any other name, and for a path.
#[must_use]
pub fn pack_copy_partition(name: &str) -> Option<u32> {
    let (partition, rest) = name.strip_suffix(".packs")?.split_once('-')?;
    let is_plain = rest.chars().all(|c| c == '-' || c.is_ascii_hexdigit());
    partition.parse().ok().filter(|_| is_plain)
}

fn read_folder(folder: &Path, read: &PackCopyRead) -> io::Result<Vec<u8>> {
    let PackCopyRead::Chunk(name, offset) = read else {
        let paths = files::list(folder)?;
        let names: Vec<&str> = paths
            .iter()
            .filter_map(|path| path.file_name()?.to_str())
            .filter(|name| pack_copy_partition(name).is_some())
            .collect();
        return Ok(names.join("\n").into_bytes());
    };
    if pack_copy_partition(name).is_none() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let file = File::open(folder.join(name))?;
    let unread = file.metadata()?.len().saturating_sub(*offset);
    let mut chunk = vec![0_u8; unread.min(CHUNK_BYTES) as usize];
    file.read_exact_at(&mut chunk, *offset)?;
    Ok(chunk)
}

fn failed(error: impl std::fmt::Display) -> OperationError {
    OperationError::Failed(error.to_string())
}

async fn read_here(components: &Components, read: PackCopyRead) -> Result<Vec<u8>, OperationError> {
    let folder = components.storage.directory.path().join(PACK_COPIES);
    let bytes = platform::blocking(move || read_folder(&folder, &read)).await;
    let bytes = bytes.map_err(|_| failed("the node is stopping"))?;
    bytes.map_err(failed)
}

pub(crate) async fn serve(components: Arc<Components>, read: PackCopyRead, reply: Replier) {
    let bytes = read_here(&components, read).await;
    reply_with(reply, &bytes.map(ByteBuf::from));
}

impl NodeClient {
    /// Reads from a node's copies. A node of an older build counts as unreachable.
    #[async_recursion]
    pub async fn read_pack_copies(
        &self,
        node: NodeId,
        read: PackCopyRead,
    ) -> Result<Vec<u8>, OperationError> {
        if node == self.node_id() {
            return read_here(&self.components, read).await;
        }
        let payload = codec::encode(&read).map_err(failed)?;
        let transport = &self.components.transport;
        let reply = transport
            .request(
                node,
                Lane::Bulk,
                SERVICE_PACK_COPIES,
                payload.into(),
                REPLY_WAIT,
            )
            .await
            .map_err(|_| OperationError::Unreachable { node })?;
        let bytes = codec::decode::<Result<ByteBuf, OperationError>>(&reply).map_err(failed)?;
        bytes.map(ByteBuf::into_vec)
    }
}
