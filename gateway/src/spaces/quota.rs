//! Charges a space's commands so that a caller whose quota is used up can still finish their work.

use processing_unit::units::spaces::{Action, Edit, Operation, Precondition};

use super::access::{Access, operations_of};
use crate::auth::Caller;
use crate::effects;
use crate::failure::Failure;
use crate::quotas::{self, FREE_BYTES, Meter, UnitQuota, Usage};
use crate::shared::Shared;
use crate::units;

/// One account's hourly bytes of progress and results beyond its quotas. Without a bound, adding an `ack` would make any write free.
const RESULTS_RESERVE_BYTES: u64 = 1 << 30;

fn needs_lease(operation: &Operation) -> bool {
    matches!(
        operation.edit,
        Edit::Ack { .. } | Edit::Release { .. } | Edit::Renew { .. } | Edit::Confirm { .. }
    )
}

fn is_free(operation: &Operation) -> bool {
    needs_lease(operation) || matches!(operation.edit, Edit::Delete | Edit::Check)
}

/// The key and the version with which a holder would update its entry.
fn named_version(operation: &Operation) -> Option<(&str, u64)> {
    let Some(Precondition::OneOf(versions)) = &operation.condition else {
        return None;
    };
    let version = *versions.first()?;
    (version > 0).then_some((operation.key.text.as_str(), version))
}

async fn is_from_holder(shared: &Shared, access: &Access, operations: &[Operation]) -> bool {
    if operations.iter().any(needs_lease) {
        return true;
    }
    let Some((key, version)) = operations.iter().find_map(named_version) else {
        return false;
    };
    // The check changes nothing, so it must not turn a refusal into an unknown outcome.
    let held = effects::scope(Box::pin(access.is_held(shared, key, version, None))).await;
    held.unwrap_or(false)
}

pub(super) async fn charge(
    shared: &Shared,
    caller: Caller,
    access: &Access,
    (action, bytes): (&Action, usize),
) -> Result<(), Failure> {
    let operations = operations_of(action);
    if !operations.is_empty() && operations.iter().all(is_free) {
        return Ok(());
    }
    let charged = units::charge(shared, caller, &access.cached_unit, bytes).await;
    if charged.is_ok() || !is_from_holder(shared, access, operations).await {
        return charged;
    }
    let reserve = Usage {
        // No space can have this name.
        unit: UnitQuota::new("/results", Some(RESULTS_RESERVE_BYTES)),
        ..Usage::of(Meter::UnitCommandBytes, bytes.max(FREE_BYTES))
    };
    quotas::charge(shared, caller, reserve).await.map(drop)
}
