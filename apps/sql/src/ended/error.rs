//! Errors of storing, reading and reloading packs.

use app_rules::archive::ended;
use data_pump::pump::WriterFailure;
use grid::GridError;
use uuid::Uuid;

/// All variants but [`Self::Lost`] may be temporary.
#[derive(Debug, thiserror::Error)]
pub(super) enum PackError {
    #[error(transparent)]
    Database(#[from] WriterFailure),
    #[error(transparent)]
    Grid(#[from] GridError),
    #[error("a copy on this node's disk is unusable: {0}")]
    Disk(#[from] std::io::Error),
    #[error("{0}")]
    Refused(#[from] ended::Rejection),
    #[error(
        "the database has no pack of {0} that opens; restore the table `packs` from its backup, or name the key of its time in \
         pump.earlier_ticket_key_files"
    )]
    Lost(Uuid),
    #[error("{0}")]
    Other(&'static str),
}
