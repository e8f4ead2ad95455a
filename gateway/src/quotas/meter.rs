//! Charges a call's quota around its work.

use futures_util::FutureExt as _;
use uuid::Uuid;

use super::{
    Class, Meter, QUOTA_EXCEEDED, Usage, caller_status, charge, charge_as, desk_room, status_of,
};
use crate::calls::context::{CallResult, Work};
use crate::calls::sent::Sent;
use crate::failure::Failure;
use crate::people::{Caller, Role};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// The part of a command that `command_bytes` does not count. Purchases, bids and logins fit into it, so a flood of long
/// commands does not block them.
const FREE_BYTES: usize = 2 << 10;

/// The quota that a call names. Every command also counts for `commands` and `command_bytes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quota {
    /// A query stores nothing, and counts only for the edge's request rates.
    Requests,
    /// No further quota, for a command that is bounded in another way:
    /// - logins: the edge and the grid limit wrong passwords and codes;
    /// - bids, and steps that finish or undo earlier ones: the entity's byte budget;
    /// - a unit's commands: its share of time and its byte limits;
    /// - commands for an entity's staff: a stranger's attempt leaves only one rejected log entry.
    Commands,
    /// One unit per call that succeeds.
    Each(Meter),
    /// `desk_requests` and `desk_bytes`.
    DeskRequest,
    /// `desk_bytes`.
    DeskMessage,
    /// `wrong_codes`, if the call has a price code that is unknown.
    PriceCode,
    /// `mails` or `texts`, which the handler charges when it knows the recipient.
    Messages,
}

/// Runs a command's work, which has not started yet, within the caller's quotas.
pub(crate) fn metered<'a>(
    (shared, caller): (&'a Shared, Caller),
    (quota, sent): (Quota, Sent<'a>),
    work: Work<'a>,
) -> Work<'a> {
    async move {
        // A rejected command is a log entry too, so these two are not refunded once the work has started.
        let command = charge(shared, caller, Usage::one(Meter::Commands)).await?;
        let bytes = sent.json().len().saturating_sub(FREE_BYTES);
        let bytes = charge(shared, caller, Usage::of(Meter::CommandBytes, bytes));
        let bytes = command.settle(bytes.await)?;
        let result = match quota {
            Quota::Requests | Quota::Commands | Quota::Messages => work.await,
            Quota::Each(meter) => match charge(shared, caller, Usage::one(meter)).await {
                Ok(charge) => charge.settle(work.await),
                Err(failure) => Err(failure),
            },
            Quota::DeskRequest | Quota::DeskMessage => {
                Box::pin(at_desk((shared, caller), (quota, sent), work)).await
            }
            Quota::PriceCode => with_price_code((shared, caller), sent, work).await,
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

/// An exhausted quota also rejects valid codes: any other response would reveal which code is valid.
async fn with_price_code<'a>(
    (shared, caller): (&'a Shared, Caller),
    sent: Sent<'a>,
    work: Work<'a>,
) -> Result<CallResult, Failure> {
    // Serde also reads a struct from an array, so a body that is no object may have a code.
    let has_none = sent
        .field("code")
        .is_ok_and(|code| code.is_none_or(|code| code.as_str().is_empty()));
    // A shop's server forwards the codes of all its buyers.
    if has_none || caller.roles.has(Role::Cashier) {
        return work.await;
    }
    let charge = charge(shared, caller, Usage::one(Meter::WrongCodes)).await?;
    let result = work.await;
    if !matches!(&result, Err(failure) if failure.name() == "code_unknown") {
        charge.refund();
    }
    result
}

/// Looks up the caller's status first, so that staff replies do not use the clients' quota.
async fn at_desk<'a>(
    (shared, caller): (&'a Shared, Caller),
    (quota, sent): (Quota, Sent<'a>),
    work: Work<'a>,
) -> Result<CallResult, Failure> {
    let desk_id = sent.field("desk_id")?;
    let desk_id = desk_id.map(|id| Uuid::try_parse(id.as_str())).transpose();
    let desk_id = desk_id.map_err(|_| Failure::bad_request("`desk_id` must be a UUID"))?;
    let status = status_of(shared, caller, desk_id).await?;
    if status.is_desk_staff {
        return work.await;
    }
    let class = Class::by_token(shared, caller).max(Class::by_status(shared, status));
    let is_new = quota == Quota::DeskRequest;
    let result = async {
        let requests = Usage::of(Meter::DeskRequests, is_new.into());
        let requests = charge_as(shared, (caller, class), requests)?;
        let bytes = Usage::of(Meter::DeskBytes, sent.json().len());
        let bytes = requests.settle(charge_as(shared, (caller, class), bytes))?;
        let result = match desk_room::check(shared, class, desk_id, is_new).await {
            Ok(()) => work.await,
            Err(failure) => Err(failure),
        };
        requests.settle(bytes.settle(result))
    };
    let may_be_customer = status.is_partial && class < Class::Customer;
    match result.await {
        Err(failure) if may_be_customer && failure.name() == QUOTA_EXCEEDED => {
            Err(caller_status::unknown())
        }
        result => result,
    }
}
