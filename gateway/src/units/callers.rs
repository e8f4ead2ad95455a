//! Converts a caller into the user ID, roles and claims that a deployed unit's handlers see, and charges the caller's quotas in that unit.

use std::time::Duration;

use grid_core::PartitionId;
use processing_unit::units::limits::OWN_ROLES_MAX;
use processing_unit::units::{self, Limits, Roles};
use processing_unit::{LEVEL_LARGE_UNITS, LEVEL_QUEUES, LEVEL_UNIT_CHANGES};
use uuid::Uuid;

use super::catalog::CachedUnit;
use crate::auth::{Caller, Role};
use crate::failure::Failure;
use crate::quotas::{self, FREE_BYTES, UnitQuota, Usage};
use crate::shared::Shared;

/// The longest time for which a response waits while the unit's quotas are read again.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(250);
/// One account's hourly quotas in a space. The caller is often a server that works for many users.
const SPACE_QUOTA_COMMANDS: u64 = 1_000_000;
const SPACE_QUOTA_BYTES: u64 = 1 << 30;

/// The user ID, the built-in roles and the unit's own roles.
type UnitCaller = (Option<Uuid>, Roles, Vec<String>);

/// A guest who came by an emailed link counts as anonymous.
pub(crate) fn identity(
    shared: &Shared,
    caller: &Caller,
    unit: &str,
) -> Result<UnitCaller, Failure> {
    use units::Role as SdkRole;

    if caller.is_anonymous || caller.roles.has(Role::HOLDER) {
        return Ok((None, Roles::from_iter([SdkRole::Anyone]), Vec::new()));
    }
    let is_granted = |role: &SdkRole| match role {
        SdkRole::Anyone | SdkRole::User => true,
        SdkRole::Manager => caller.is_manager,
        _ => caller.roles.has(Role::sdk(*role)),
    };
    // Undeclared names are passed on too: the cached manifest may lack a role that the partition's version has.
    let mut own_roles = shared
        .identity
        .unit_roles
        .names_in_unit(caller.unit_roles, unit)?;
    if !own_roles.is_empty() && shared.grid.client.feature_level() < LEVEL_LARGE_UNITS {
        own_roles.clear();
    }
    if own_roles.len() > OWN_ROLES_MAX {
        return Err(Failure::bad_request(format!(
            "the token has more than {OWN_ROLES_MAX} roles of `{unit}`: grant only those that the unit declares"
        )));
    }
    let roles = SdkRole::ALL.into_iter().filter(is_granted).collect();
    Ok((Some(caller.user.0), roles, own_roles))
}

/// See [`units::Call::is_service`].
pub(super) fn is_service(shared: &Shared, caller: &Caller) -> bool {
    caller.roles.has(Role::SERVICE) && shared.grid.client.feature_level() >= LEVEL_QUEUES
}

/// See [`units::Call::claims`].
pub(super) fn claims(shared: &Shared, caller: &Caller, unit: &str) -> Result<String, Failure> {
    let claims = shared
        .identity
        .unit_claims
        .for_unit(caller.unit_claims, unit)?;
    // Below that level, no module that reads claims can be deployed.
    if !claims.is_empty() && shared.grid.client.feature_level() < LEVEL_UNIT_CHANGES {
        return Ok(String::new());
    }
    Ok(claims)
}

/// Fills in a space's default quotas.
pub(crate) fn with_space_quotas(limits: Limits) -> Limits {
    Limits {
        quota_commands: limits.quota_commands.or(Some(SPACE_QUOTA_COMMANDS)),
        quota_bytes: limits.quota_bytes.or(Some(SPACE_QUOTA_BYTES)),
        ..limits
    }
}

/// Counts a command with an input of this length. It is not refunded, since a rejected command is a log entry too.
pub(crate) async fn charge(
    shared: &Shared,
    caller: Caller,
    unit: &CachedUnit,
    input_bytes: usize,
) -> Result<(), Failure> {
    // A service is bounded by its request rate and by the unit's budgets.
    if caller.roles.has(Role::SERVICE) {
        return Ok(());
    }
    let name = &unit.manifest.name;
    let (kind, limits) = match unit.space {
        Some(_) => ("space", with_space_quotas(unit.limits)),
        None => ("unit", unit.limits),
    };
    let usage = |meter, amount, hourly| Usage {
        unit: UnitQuota::new(name, hourly),
        ..Usage::of(meter, amount)
    };
    let add_advice = |failure: Failure| Failure {
        message: format!(
            "{}; an operator sets it with `grid {kind} limits {name}`",
            failure.message
        )
        .into(),
        ..failure
    };
    let one = usage(quotas::UNIT_COMMANDS, 1, limits.quota_commands);
    let command = quotas::charge(shared, caller, one)
        .await
        .map_err(add_advice)?;
    if input_bytes > FREE_BYTES {
        let bytes = usage(
            quotas::UNIT_COMMAND_BYTES,
            input_bytes - FREE_BYTES,
            limits.quota_bytes,
        );
        let charged = quotas::charge(shared, caller, bytes).await;
        command.settle(charged).map_err(add_advice)?;
    }
    Ok(())
}

/// Reads the unit's quotas again for later commands. The old ones stay if that fails.
pub(crate) async fn refresh_quotas(shared: &Shared, unit: &CachedUnit, partition: PartitionId) {
    let lookup = shared
        .units
        .fetch(&shared.grid, &unit.manifest.name, partition);
    let _ = tokio::time::timeout(REFRESH_TIMEOUT, lookup).await;
}
