//! Charges a command's quotas before its handler runs, and refunds some of them if the command is rejected.

use futures_util::FutureExt as _;

use super::{COMMAND_BYTES, COMMANDS, Meter, UnitQuota, Usage, charge};
use crate::auth::Caller;
use crate::calls::{RawRequest, Work};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// The part of a command that `command_bytes` does not count. Ordinary commands fit into it, so a flood of long
/// commands does not block them.
pub(crate) const FREE_BYTES: usize = 2 << 10;

/// The quota that a call names. Every built-in command also counts for `commands` and `command_bytes`.
#[derive(Clone, Copy, Debug)]
pub enum Quota {
    /// A query stores nothing, and counts only for the edge's request rates.
    Requests,
    /// No further quota, for a command that is bounded in another way:
    /// - logins: the edge and the grid limit wrong passwords and codes;
    /// - frequent writes, and steps that finish or undo earlier ones: the entity's byte budget;
    /// - commands for an entity's staff: an unauthorised attempt leaves only one rejected log entry.
    Commands,
    /// Like `Commands`, without `command_bytes`: the handler stores none of the request's text.
    CommandsOnly,
    /// One unit per call that succeeds.
    Each(&'static Meter),
    /// The function wraps the call's work in the application's own charges.
    Custom(for<'a> fn(&'a Shared, Caller, RawRequest<'a>, Work<'a>) -> Work<'a>),
    /// A quota on messages, which the handler charges when it knows the recipient.
    Messages,
    /// The quotas of a deployed unit, which the handler charges when it knows the unit.
    PerUnit,
}

/// Runs a command's work, which has not started yet, within the caller's quotas.
///
/// A draining command finishes earlier work. It falls back on a second allowance of `commands`, which no other command can use up.
pub(crate) fn metered<'a>(
    (shared, caller): (&'a Shared, Caller),
    (quota, raw): (Quota, RawRequest<'a>),
    is_draining: bool,
    work: Work<'a>,
) -> Work<'a> {
    async move {
        // A rejected command is a log entry too, so these two are not refunded once the work has started.
        let mut one = Usage::one(COMMANDS);
        let mut command = charge(shared, caller, one).await;
        if is_draining && command.is_err() {
            one.unit = UnitQuota::new("/draining", None);
            command = charge(shared, caller, one).await;
        }
        let command = command?;
        let bytes = match quota {
            Quota::CommandsOnly => 0,
            _ => raw.json().len().saturating_sub(FREE_BYTES),
        };
        let bytes = charge(shared, caller, Usage::of(COMMAND_BYTES, bytes));
        let bytes = command.settle(bytes.await)?;
        let result = match quota {
            Quota::Requests
            | Quota::Commands
            | Quota::CommandsOnly
            | Quota::Messages
            | Quota::PerUnit => work.await,
            Quota::Each(meter) => match charge(shared, caller, Usage::one(meter)).await {
                Ok(charge) => charge.settle(work.await),
                Err(failure) => Err(failure),
            },
            Quota::Custom(wrap) => wrap(shared, caller, raw, work).await,
        };
        // A caller who is over one quota must not drain the others for the rest of their class.
        if matches!(&result, Err(failure) if failure.code == ErrorCode::RateLimited) {
            command.refund();
            bytes.refund();
        }
        result
    }
    .boxed()
}
