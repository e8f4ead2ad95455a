//! Converts the rejections of spaces into the errors that clients get.

use processing_unit::LEVEL_QUEUES;
use processing_unit::units::Roles;
use processing_unit::units::spaces::{Code, Rejection};
use serde_json::json;

use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;
use crate::units::denied;

pub(super) const VERSION_CONFLICT: &str = "version_conflict";
const LEASE_LOST: &str = "lease_lost";
const INVALID_ENTRY: &str = "invalid_entry";
const SPACE_FULL: &str = "space_full";
const INDEX_NEEDED: &str = "index_needed";
pub const CODES: [&str; 5] = [
    VERSION_CONFLICT,
    LEASE_LOST,
    INVALID_ENTRY,
    SPACE_FULL,
    INDEX_NEEDED,
];

/// The wait while an index is being filled, or an operator's share is used up.
const RETRY_AFTER_MS: u64 = 100;

fn missing(reason: &'static str, message: String) -> Failure {
    Failure::not_found(message).with(Detail::Reason { reason })
}

pub(crate) fn no_space(name: &str, advice: &str) -> Failure {
    missing("space", format!("there is no space `{name}`: {advice}"))
}

pub(crate) fn no_entry() -> Failure {
    missing("entry", "the space has no entry with this key".to_owned())
}

pub(crate) fn has_queues(shared: &Shared) -> bool {
    shared.grid.client.feature_level() >= LEVEL_QUEUES
}

/// Rejects a request that older nodes would misread.
pub(super) fn require_queues(shared: &Shared, what: &str) -> Result<(), Failure> {
    has_queues(shared).then_some(()).ok_or_else(|| {
        Failure::bad_request(format!(
            "{what} needs a newer feature level: upgrade every node, then run `grid upgrade finish`"
        ))
    })
}

/// The error for a caller with these roles.
pub(super) fn failure_of(rejection: Rejection, roles: Roles) -> Failure {
    let message = rejection.message;
    let failure = match rejection.code {
        Code::UnknownSpace => missing("space", message),
        Code::NotFound => missing("entry", message),
        // A partition's wording is replicated, so it cannot change there. No token carries the role of an owner.
        Code::Forbidden => denied(
            message.replace("the role Owner or ", "the entry's owner or the role "),
            roles,
        ),
        Code::BadRequest => Failure::bad_request(message),
        Code::NoIndex => Failure::refused(INDEX_NEEDED, message),
        Code::VersionConflict => {
            let detail = json!({"version": rejection.version.unwrap_or(0)});
            Failure::refused(VERSION_CONFLICT, message).with(Detail::DomainFields(detail))
        }
        Code::LeaseLost => Failure::refused(LEASE_LOST, message),
        Code::InvalidValue => Failure::refused(INVALID_ENTRY, message),
        Code::TooLarge => Failure::new(ErrorCode::MessageTooLarge, message),
        Code::SpaceFull => Failure::refused(SPACE_FULL, message),
        Code::MemoryFull => Failure::new(ErrorCode::MemoryFull, message),
        Code::Busy => return Failure::retry_after(ErrorCode::Overloaded, message, RETRY_AFTER_MS),
    };
    match rejection.operation {
        Some(position) => with_batch_position(failure, position as usize),
        None => failure,
    }
}

/// Adds the position in a batch to an error's details.
pub(super) fn with_batch_position(failure: Failure, position: usize) -> Failure {
    let mut detail = json!(failure.detail);
    detail["operation"] = position.into();
    failure.with(Detail::DomainFields(detail))
}
