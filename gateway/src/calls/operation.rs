//! Builds the command that a handler sends to the grid, for HTTP and WebSocket requests alike.
//!
//! A handler parses the request, finds the partition, gives the command its idempotency key and its fingerprint, and
//! converts the reply to wire types. The fingerprint hashes the request, not the IDs that the gateway mints. Those IDs derive from
//! the key, so that a retry goes to the same partition.
//!
//! The grid stores the *fingerprint* with the key, to detect an idempotency key that is reused for a different request.

use bytes::Bytes;
use futures_util::TryFutureExt as _;
use grid::{CommandClass, EncodedCommand, REQUEST_LOG};
use grid_core::PartitionId;
use processing_unit::messages::{Command, Done, Issued, Rejection};
use processing_unit::{Actor, Envelope, UserId, budget};
use serde::Serialize;
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

use crate::auth::Caller;
use crate::effects;
use crate::failure::Failure;
use crate::grid::{CommandKey, Grid};
use crate::protocol::code::ErrorCode;

/// A caller, with the idempotency key of their request if they sent one.
#[derive(Clone, Copy, Debug)]
pub struct Requester<'a> {
    pub caller: Caller,
    pub key: Option<&'a str>,
}

impl Requester<'_> {
    pub fn user(&self) -> UserId {
        self.caller.user
    }

    /// The user for whom a response is personalised, for example by marking their bids; `None` if the caller is anonymous.
    pub fn viewer(&self) -> Option<UserId> {
        (!self.caller.is_anonymous).then_some(self.caller.user)
    }

    /// The viewer, if their roles let them host (organise) entities, and so see the private fields of their own.
    pub fn hosting_viewer(&self) -> Option<UserId> {
        self.viewer().filter(|_| self.caller.may_host())
    }

    pub fn key(&self, grid: &Grid) -> Result<CommandKey, Failure> {
        grid.command_key(self.caller.user, self.key)
    }
}

/// Pseudorandom bits derived from the idempotency key, so that a retry gets the same ones. `purpose` separates a command's IDs.
pub fn derived_bits(key: CommandKey, purpose: &[u8]) -> u128 {
    key.subkey(purpose).key.0
}

pub fn derived_id(key: CommandKey, purpose: &[u8]) -> Uuid {
    uuid::Builder::from_random_bytes(derived_bits(key, purpose).to_be_bytes()).into_uuid()
}

/// A builder for a command's partition, idempotency key and fingerprint. `text`, `json`, `id` and `number` each add one part of the
/// request to the fingerprint.
///
/// The fingerprint covers the caller and each part of the request with its length, so that no two requests have the same bytes.
pub struct Operation {
    key: CommandKey,
    partition: PartitionId,
    class: CommandClass,
    /// Hashed in one step: a streaming hasher has 576 bytes, which each builder call would move.
    fingerprint_input: Vec<u8>,
}

impl Operation {
    /// Starts a command for the partition of `entity`. `name` is part of the fingerprint, so it must never change.
    pub fn new(grid: &Grid, key: CommandKey, name: &str, entity: Uuid) -> Self {
        let operation = Self {
            key,
            partition: grid.layout.partition_of(entity),
            class: CommandClass::New,
            fingerprint_input: key.fingerprint_input(),
        };
        operation.text(name)
    }

    /// Creates an entity whose ID derives from the key, so that only the request's content distinguishes two requests. `canonical`
    /// is its body with the fields in a fixed order.
    pub fn create(grid: &Grid, key: CommandKey, name: &str, entity: Uuid, canonical: &str) -> Self {
        Self::new(grid, key, name, entity).text(canonical)
    }

    /// Starts a command to an existing entity, whose ID is part of the fingerprint.
    pub fn on(
        grid: &Grid,
        requester: Requester<'_>,
        name: &str,
        entity: Uuid,
    ) -> Result<Self, Failure> {
        Ok(Self::new(grid, requester.key(grid)?, name, entity).id(entity))
    }

    /// Marks the command as one that finishes earlier work, so that it may use the capacity reserved for that under overload.
    pub fn draining(mut self) -> Self {
        self.class = CommandClass::Draining;
        self
    }

    pub fn text(mut self, part: &str) -> Self {
        self.fingerprint_input
            .extend_from_slice(&(part.len() as u64).to_le_bytes());
        self.fingerprint_input.extend_from_slice(part.as_bytes());
        self
    }

    /// Equals [`Self::text`] of the value's JSON, without a string in between.
    pub fn json(mut self, value: &impl Serialize) -> Self {
        append_json(&mut self.fingerprint_input, value);
        self
    }

    pub fn id(mut self, id: Uuid) -> Self {
        self.fingerprint_input.extend_from_slice(id.as_bytes());
        self
    }

    pub fn number(mut self, number: i64) -> Self {
        self.fingerprint_input
            .extend_from_slice(&number.to_le_bytes());
        self
    }

    /// The command to send. `body` is `None` if the command could not be encoded. The grid then rejects it as malformed.
    pub fn with_body(self, body: Option<Bytes>) -> EncodedCommand {
        let (key, partition) = (self.key.key, self.partition);
        tracing::debug!(target: REQUEST_LOG, command = %format_args!("{:032x}", key.0), %partition, "handed to the grid");
        EncodedCommand {
            partition,
            key,
            fingerprint: xxh3_64(&self.fingerprint_input),
            class: self.class,
            body: body.unwrap_or_default(),
        }
    }

    /// Runs a platform command, such as one for a unit or a space, as opposed to a command of a built-in application.
    pub(crate) fn execute(
        self,
        grid: &Grid,
        by: Actor,
        command: Command,
    ) -> impl Future<Output = Result<Done, Failure>> {
        self.execute_or_replay(grid, by, command)
            .map_ok(|(done, _)| done)
    }

    /// Like [`Self::execute`]. Also returns whether the reply was recorded for an earlier attempt.
    pub(crate) async fn execute_or_replay(
        self,
        grid: &Grid,
        by: Actor,
        command: Command,
    ) -> Result<(Done, bool), Failure> {
        // Commands are counted per entity; "other" is the entity's kind in those statistics.
        grid.command_counts.add(command.entity(by.user), "other");
        let body = grid
            .client
            .command_body(&Envelope::new(Issued { by, command }));
        let command = self.with_body(body.ok());
        let executed = grid.client.execute_encoded(&command, grid.deadline());
        let executed = executed.await.inspect_err(effects::observe)?;
        let is_replayed = executed.replayed;
        executed
            .reply
            .into_content()
            .map(|done| (done, is_replayed))
            .inspect(|(done, _)| {
                // A transient reply only asks for a retry. After any other, later errors must not claim that nothing was done.
                if !matches!(done, Done::Units(reply) if reply.is_transient()) {
                    effects::record();
                }
            })
            .map_err(|rejection| match rejection {
                Rejection::Budget(budget::Rejection::MemoryFull {}) => {
                    Failure::new(ErrorCode::MemoryFull, rejection.to_string())
                }
                _ => Failure::from_code(rejection.code(), rejection.to_string()),
            })
    }
}

/// Appends the length of a value's JSON, then the JSON. A value that has no JSON counts as empty.
fn append_json(input: &mut Vec<u8>, value: &impl Serialize) {
    let length_at = input.len();
    input.extend_from_slice(&0_u64.to_le_bytes());
    let start = input.len();
    if serde_json::to_writer(&mut *input, value).is_err() {
        input.truncate(start);
    }
    let length = (input.len() - start) as u64;
    input[length_at..start].copy_from_slice(&length.to_le_bytes());
}

#[cfg(test)]
mod tests {

    #[test]
    fn json_enters_a_fingerprint_in_its_released_form() {
        let mut input = b"head".to_vec();
        super::append_json(&mut input, &[1, 20]);
        assert_eq!(input, b"head\x06\0\0\0\0\0\0\0[1,20]");
    }
}
