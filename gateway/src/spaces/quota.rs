//! Charges a space's commands so that a caller whose quota is used up can still finish their work.

use processing_unit::units::spaces::{Action, Edit, Operation};

use crate::auth::Caller;
use crate::failure::Failure;
use crate::quotas::{self, FREE_BYTES, Meter, UnitQuota, Usage};
use crate::shared::Shared;
use crate::units::{self, CachedUnit};

/// One account's hourly bytes of results beyond its quotas. Without a bound, adding an `ack` would make any write free.
const RESULTS_RESERVE_BYTES: u64 = 1 << 30;

fn ends_lease(operation: &Operation) -> bool {
    matches!(operation.edit, Edit::Ack { .. } | Edit::Release { .. })
}

fn is_free(operation: &Operation) -> bool {
    ends_lease(operation)
        || matches!(
            operation.edit,
            Edit::Renew { .. } | Edit::Delete | Edit::Check
        )
}

pub(super) async fn charge(
    shared: &Shared,
    caller: Caller,
    space: &CachedUnit,
    (action, bytes): (&Action, usize),
) -> Result<(), Failure> {
    let has_result = match action {
        Action::One(operation) if is_free(operation) => return Ok(()),
        Action::Batch(all) if all.iter().all(is_free) => return Ok(()),
        Action::Batch(all) => all.iter().any(ends_lease),
        _ => false,
    };
    let charged = units::charge(shared, caller, space, bytes).await;
    if charged.is_ok() || !has_result {
        return charged;
    }
    let reserve = Usage {
        // No space can have this name.
        unit: UnitQuota::new("/results", Some(RESULTS_RESERVE_BYTES)),
        ..Usage::of(Meter::UnitCommandBytes, bytes.saturating_sub(FREE_BYTES))
    };
    quotas::charge(shared, caller, reserve).await.map(drop)
}
