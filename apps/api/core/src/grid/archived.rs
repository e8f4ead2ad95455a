//! Access to archived entities: a node's pump answers queries from SQL, and loads an entity back for a command.

use std::time::Instant;

use app_rules::archive::ended::ArchiveRef;
use app_rules::archive::pump_api::{PumpRequest, PumpResponse};
use app_rules::auctions::auction;
use app_rules::{Answer, AuctionId, Query, Reply};
use async_recursion::async_recursion;
use gateway::{ErrorCode, Failure};
use grid::{EncodedCommand, Read};
use grid_core::IdempotencyKey;
use xxhash_rust::xxh3::xxh3_128;

use super::{AppGrid, reply_of};

/// The retry delay suggested to clients while the database is unreachable.
const RETRY_AFTER_MS: u64 = 2_000;
/// How many times one command may find its entity archived.
const ARCHIVINGS_MAX: usize = 16;

fn database_unavailable() -> Failure {
    let text = "this entity is archived, and the database is unreachable: try again later";
    Failure::retry_after(ErrorCode::Unavailable, text, RETRY_AFTER_MS)
}

impl AppGrid {
    /// Sends a request to a node's data pump.
    ///
    /// # Errors
    /// `unavailable` while no pump reaches the database; `internal` if the database has lost the archived pack.
    #[async_recursion]
    pub async fn inquire(
        &self,
        inquiry: &PumpRequest,
        deadline: Instant,
    ) -> Result<PumpResponse, Failure> {
        let payload = inquiry.encode().map_err(|_| database_unavailable())?;
        let response = self.client.inquire(payload.into(), deadline).await;
        match response.and_then(|response| PumpResponse::decode(&response).ok()) {
            None | Some(PumpResponse::Unavailable) => Err(database_unavailable()),
            Some(PumpResponse::Lost) => {
                let text =
                    "this entity is archived, and the database has lost it: contact the operator";
                Err(Failure::new(ErrorCode::Internal, text))
            }
            Some(finding) => Ok(finding),
        }
    }

    pub(super) async fn query_archive(
        &self,
        pack: ArchiveRef,
        query: Query,
        deadline: Instant,
    ) -> Result<Answer, Failure> {
        let inquiry = PumpRequest::Query(pack, Box::new(query));
        match self.inquire(&inquiry, deadline).await? {
            PumpResponse::Answer(answer) => Ok(*answer),
            _ => Err(Failure::unexpected("expected an archived answer")),
        }
    }

    /// Runs a command whose entity was found archived in `pack`.
    ///
    /// The grid stores "archived" as the reply for the command's key, so the next attempt needs another key. That key derives
    /// from the previous key and the pack. A client's retry therefore walks the same chain of keys and ends at the first real
    /// reply, however often the entity was archived since.
    pub(super) async fn execute_archived(
        &self,
        mut pack: ArchiveRef,
        mut command: EncodedCommand,
    ) -> Result<Reply, Failure> {
        let deadline = self.deadline();
        for _ in 0..ARCHIVINGS_MAX {
            // A stored reply may name an outdated pack, which can neither be loaded nor decide a rejection.
            if self.is_current(pack, deadline).await? {
                let inquiry = PumpRequest::TryCommand(pack, command.body.to_vec().into());
                match self.inquire(&inquiry, deadline).await? {
                    PumpResponse::Rejection(reply) => return Ok(*reply),
                    PumpResponse::Reloaded => {}
                    _ => {
                        return Err(Failure::unexpected(
                            "expected the reply to restoring an archived entity",
                        ));
                    }
                }
            }
            let seed = [&command.key.0.to_le_bytes()[..], &pack.digest.0].concat();
            command.key = IdempotencyKey(xxh3_128(&seed));
            match reply_of(self.client.execute_encoded(&command, deadline).await)? {
                Reply::Away(newer) => pack = newer,
                reply => return Ok(reply),
            }
        }
        Err(database_unavailable())
    }

    /// Whether the entity is archived in exactly this pack now.
    async fn is_current(&self, pack: ArchiveRef, deadline: Instant) -> Result<bool, Failure> {
        // The grid answers this query with the pack for an archived ID of any kind.
        let auction_id = AuctionId(pack.entity);
        let query = Query::Auction(auction::Query::Auction { auction_id });
        let partition = self.layout.partition_of(pack.entity);
        let found = self
            .client
            .query(partition, query, Read::Linearizable, deadline);
        Ok(matches!(found.await?.answer, Answer::Away(current) if current == pack))
    }
}
