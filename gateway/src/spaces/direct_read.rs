//! The short path of a `space_read` message. If this node holds the partition's lease, the read needs no future and no permit.
//!
//! Invariant: a request that is malformed, forbidden or otherwise unusual is left to the call's handler, so both paths answer alike.

use processing_unit::units::spaces::{Found, Key, Permission};
use serde::Deserialize;
use uuid::Uuid;

use super::access::Access;
use super::calls::{READ, entry_of};
use super::views::{ReadReply, SpaceFound};
use crate::auth::{Caller, second_factor};
use crate::calls::CallResult;
use crate::calls::handler::serialise_response;
use crate::failure::Failure;
use crate::protocol::request::CallMessage;
use crate::shared::Shared;

/// A string with escapes cannot be borrowed, and fails to decode.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields<'a> {
    space: &'a str,
    key: &'a str,
    stale: Option<bool>,
}

/// The space and the key of a linearizable read.
fn decode(json: &str) -> Option<(&str, &str)> {
    let fields: Fields<'_> = serde_json::from_str(json).ok()?;
    (fields.stale != Some(true)).then_some((fields.space, fields.key))
}

fn serialise(found: Found) -> Result<CallResult, Failure> {
    let entry = entry_of(found)?;
    serialise_response(&ReadReply(SpaceFound { entry }), Vec::new())
}

/// A linearizable read of one entry, by a caller whom the space's cached definition admits.
pub(crate) struct DirectRead {
    access: Access,
    id: Uuid,
}

impl DirectRead {
    /// `None` if the message needs its call's handler. It must have no unread fields, and must have passed the rate limits.
    pub(crate) fn admit(
        shared: &Shared,
        caller: &Caller,
        message: CallMessage<'_>,
    ) -> Option<Self> {
        if message.call.name != READ
            || message.json.len() > message.call.bytes_max
            || second_factor::is_restricted(caller)
            || grid::trace::is_enabled()
        {
            return None;
        }
        let (space, key) = decode(message.json)?;
        Some(Self {
            access: Access::from_cache(shared, caller, space, Permission::Read, key)?,
            id: Key::id_of(space, key).ok()?,
        })
    }

    /// `None` unless this node holds the lease.
    pub(crate) fn local(&self, shared: &Shared) -> Option<Result<CallResult, Failure>> {
        let found = self.access.read_local(shared, self.id)?;
        shared.metrics.direct_reads.increment(1);
        Some(found.and_then(serialise))
    }

    pub(crate) async fn queued(&self, shared: &Shared) -> Result<CallResult, Failure> {
        serialise(self.access.read_queued(shared, self.id).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_linearizable_read_takes_the_short_path() {
        for (rest, expected) in [
            (r#""key":"ü""#, Some(("a", "ü"))),
            (r#""key":"k","stale":false"#, Some(("a", "k"))),
            (r#""key":"k","stale":true"#, None),
            (r#""key":"k","stael":true"#, None),
            (r#""key":"k","key":"l""#, None),
            (r#""key":"k\/""#, None),
            (r#""key":7"#, None),
        ] {
            let json = format!(r#"{{"space":"a",{rest}}}"#);
            assert_eq!(decode(&json), expected, "{json}");
        }
    }
}
