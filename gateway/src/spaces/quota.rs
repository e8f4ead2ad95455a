//! Charges a space's commands so that a caller whose quota is used up can still finish their work.
//!
//! Ending or renewing a lease is free. A holder's writes fall back on a reserve, which the batch that ends the lease may overdraw.
//! The account then takes no new work until the debt is repaid.

use processing_unit::units::spaces::{Action, Edit, Operation, Precondition};

use crate::auth::{Caller, Role};
use crate::failure::Failure;
use crate::quotas::{self, Class, FREE_BYTES, UnitQuota, Usage};
use crate::shared::Shared;
use crate::units::{self, CachedUnit};

/// One account's hourly bytes of progress and results beyond its quotas. Without a bound, adding an `ack` would make any write free.
const RESULTS_RESERVE_BYTES: u64 = 1 << 30;

pub(super) fn operations_of(action: &Action) -> &[Operation] {
    match action {
        Action::One(operation) => std::slice::from_ref(operation),
        Action::Batch(all) => all,
        Action::Take(_) => &[],
    }
}

pub(super) fn bytes_of(operation: &Operation) -> usize {
    let payload = match &operation.edit {
        Edit::Write { value: json, .. } | Edit::Patch { patch: json, .. } => json.as_str().len(),
        Edit::Increment { field, by, .. } => {
            field.as_ref().map_or(0, String::len) + by.as_str().len()
        }
        _ => 0,
    };
    operation.key.text.len() + payload
}

fn is_free(operation: &Operation) -> bool {
    operation.edit.needs_lease() || matches!(operation.edit, Edit::Delete | Edit::Check)
}

/// The key and the version with which a holder would update its entry.
fn named_version(operation: &Operation) -> Option<(&str, u64)> {
    let Some(Precondition::OneOf(versions)) = &operation.condition else {
        return None;
    };
    let version = *versions.first()?;
    (version > 0).then_some((operation.key.text.as_str(), version))
}

fn ended_lease(operation: &Operation) -> Option<(&str, u64)> {
    match operation.edit {
        Edit::Ack { version } | Edit::Release { version } | Edit::Fail { version, .. } => {
            Some((operation.key.text.as_str(), version))
        }
        _ => None,
    }
}

/// The key and the version of the lease that would entitle a refused command to [`charge_holder`].
pub(super) fn claimed_lease(action: &Action) -> Option<(&str, u64)> {
    let operations = operations_of(action);
    let ended = operations.iter().find_map(ended_lease);
    ended.or_else(|| operations.iter().find_map(named_version))
}

fn from_reserve(bytes: usize) -> Usage {
    Usage {
        // No space can have this name.
        unit: UnitQuota::new("/results", Some(RESULTS_RESERVE_BYTES)),
        ..Usage::of(quotas::UNIT_COMMAND_BYTES, bytes)
    }
}

pub(super) async fn charge(
    shared: &Shared,
    caller: Caller,
    unit: &CachedUnit,
    action: &Action,
) -> Result<(), Failure> {
    let operations = operations_of(action);
    let is_take = matches!(action, Action::Take(_));
    if caller.roles.has(Role::SERVICE) || (!is_take && operations.iter().all(is_free)) {
        return Ok(());
    }
    if is_take {
        // One byte is refused only while the reserve is overdrawn.
        quotas::charge(shared, caller, from_reserve(1)).await?;
    }
    let bytes: usize = operations.iter().map(bytes_of).sum();
    let charged = units::charge(shared, caller, unit, bytes).await;
    if charged.is_ok() || !operations.iter().any(|one| one.edit.needs_lease()) {
        return charged;
    }
    // The lease is not checked here, so that a retry still gets the reply of the batch that has ended it.
    let usage = from_reserve(bytes.max(FREE_BYTES));
    quotas::charge(shared, caller, usage).await.map(drop)
}

/// Never refuses a command that ends the lease.
pub(super) fn charge_holder(
    shared: &Shared,
    caller: Caller,
    action: &Action,
) -> Result<(), Failure> {
    let operations = operations_of(action);
    let bytes: usize = operations.iter().map(bytes_of).sum();
    let mut usage = from_reserve(bytes.max(FREE_BYTES));
    usage.unit.may_overdraw = operations.iter().any(|one| ended_lease(one).is_some());
    quotas::charge_as(shared, (caller, Class::by_token(shared, caller)), usage).map(drop)
}
