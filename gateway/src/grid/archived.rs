//! The way to what has left the grid's memory: a node's pump answers from SQL, and brings back what is to be changed.

use std::time::Instant;

use grid::EncodedCommand;
use grid_core::{IdempotencyKey, codec};
use processing_unit::ended::Away;
use processing_unit::inquiry::{Finding, Inquiry};
use processing_unit::{Answer, Query, Reply};
use xxhash_rust::xxh3::xxh3_128;

use super::Grid;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// What a client is told to wait while the database cannot be asked.
const RETRY_AFTER_MS: u64 = 2_000;

fn later() -> Failure {
    let text = "that is archived, and the database cannot be asked just now";
    Failure::later(ErrorCode::Unavailable, text, RETRY_AFTER_MS)
}

impl Grid {
    /// Asks a pump.
    ///
    /// # Errors
    /// `unavailable` while none reaches the database; `internal` where that has lost the pack.
    pub(crate) async fn inquire(
        &self,
        inquiry: &Inquiry,
        deadline: Instant,
    ) -> Result<Finding, Failure> {
        let payload = codec::encode(inquiry).map_err(|_| later())?;
        let told = self.client.inquire(payload.into(), deadline).await;
        match told.and_then(|told| codec::decode(&told).ok()) {
            None | Some(Finding::Later) => Err(later()),
            Some(Finding::Lost) => {
                let text = "that is archived, and the database has lost it: tell the house";
                Err(Failure::new(ErrorCode::Internal, text))
            }
            Some(finding) => Ok(finding),
        }
    }

    pub(super) async fn ask_archived(
        &self,
        pack: Away,
        query: Query,
        deadline: Instant,
    ) -> Result<Answer, Failure> {
        let inquiry = Inquiry::Ask(pack, Box::new(query));
        match self.inquire(&inquiry, deadline).await? {
            Finding::Answer(answer) => Ok(*answer),
            _ => Err(Failure::unexpected("an archived answer was asked for")),
        }
    }

    /// The grid remembers under the command's key that it was away, so the second try has a key of its own, which a client's retry
    /// comes to as well.
    pub(super) async fn execute_archived(
        &self,
        pack: Away,
        command: &EncodedCommand,
    ) -> Result<Reply, Failure> {
        let deadline = self.deadline();
        let inquiry = Inquiry::Try(pack, command.body.to_vec().into());
        match self.inquire(&inquiry, deadline).await? {
            Finding::Refusal(reply) => return Ok(*reply),
            Finding::Back => {}
            _ => return Err(Failure::unexpected("something was to be brought back")),
        }
        let seed = [&command.key.0.to_le_bytes()[..], &pack.digest.0].concat();
        let again = EncodedCommand {
            key: IdempotencyKey(xxh3_128(&seed)),
            ..command.clone()
        };
        match self.client.execute_encoded(&again, deadline).await?.reply {
            Reply::Away(_) => Err(later()),
            reply => Ok(reply),
        }
    }
}
