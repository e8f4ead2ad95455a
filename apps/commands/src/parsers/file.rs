//! Reads input files, with a size limit.

use std::path::Path;

use cli_shared::failure::Failure;

/// Matches the gateway's limit for request bodies.
const FILE_BYTES_MAX: u64 = 16 << 20;

pub(crate) fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    read_within(path, FILE_BYTES_MAX)
}

/// Like [`read`], with a custom size limit.
pub(crate) fn read_within(path: &Path, bytes_max: u64) -> anyhow::Result<Vec<u8>> {
    let bad_input = |why: String| Failure::BadInput(format!("{}: {why}", path.display()));
    let length = std::fs::metadata(path)
        .map_err(|error| bad_input(error.to_string()))?
        .len();
    if length > bytes_max {
        return Err(bad_input(format!("larger than {} MiB", bytes_max >> 20)).into());
    }
    Ok(std::fs::read(path).map_err(|error| bad_input(error.to_string()))?)
}
