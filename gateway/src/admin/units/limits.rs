//! Shows and sets the limits of a unit or a space. A change passes through all partitions, like a deployment.

use axum::extract::Path;
use processing_unit::LEVEL_UNIT_CHANGES;
use processing_unit::units::{Action, Limits};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::changes::{ChangeResponse, check_operator, refused, start};
use super::{definition_of, has_large_units, require_deployed};
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::Failure;
use crate::quotas::{self, Meter};
use crate::shared::{Shared, SharedState};
use crate::units::with_space_quotas;

/// A limit that is left out stays as it is.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LimitsRequest {
    /// The logical size of one entity.
    entity_bytes: Option<u64>,
    /// The logical size of all entities in one partition.
    unit_bytes: Option<u64>,
    /// Fuel per ms for calls in one partition.
    call_share: Option<u64>,
    /// Fuel per ms for background work in one partition.
    background_share: Option<u64>,
    /// One account's commands in an hour. 0 means no limit.
    quota_commands: Option<u64>,
    /// Likewise for their bytes beyond the first 2 KiB of each.
    quota_bytes: Option<u64>,
    /// Returns the limits that are left out to their defaults.
    #[serde(default)]
    reset: bool,
    /// The epoch that the operator has seen.
    epoch: Option<u64>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct ShownLimits {
    unit: String,
    #[schemars(with = "std::collections::BTreeMap<String, u64>")]
    limits: Value,
    #[schemars(with = "std::collections::BTreeMap<String, u64>")]
    defaults: Value,
    pending: bool,
}

/// The limits as JSON, with defaults filled in. The default quotas come from this gateway's settings.
fn effective(shared: &Shared, limits: &Limits) -> Value {
    let hourly = |meter: &Meter| meter.hourly_for_account(&shared.settings.quotas);
    let entity_bytes = match has_large_units(shared) {
        true => limits.entity_bytes(),
        false => processing_unit::units::limits::ENTITY_BYTES_MAX,
    };
    json!({
        "entity_bytes": entity_bytes,
        "unit_bytes": limits.unit_bytes(),
        "call_share": limits.call_share(),
        "background_share": limits.background_share(),
        "quota_commands": limits.quota_commands.unwrap_or(hourly(quotas::UNIT_COMMANDS)),
        "quota_bytes": limits.quota_bytes.unwrap_or(hourly(quotas::UNIT_COMMAND_BYTES)),
    })
}

pub(super) async fn show(shared: SharedState, Path(unit): Path<String>) -> HttpResult {
    let current = require_deployed(&shared, &unit).await?;
    let mut current_and_default = [current.limits, Limits::default()];
    if definition_of(&current).is_some() {
        current_and_default = current_and_default.map(with_space_quotas);
    } else if shared.grid.client.feature_level() >= LEVEL_UNIT_CHANGES {
        current_and_default = current_and_default.map(Limits::with_large_unit_default);
    }
    let [limits, defaults] = current_and_default.map(|limits| effective(&shared, &limits));
    ok(&ShownLimits {
        unit,
        limits,
        defaults,
        pending: current.pending.is_some(),
    })
}

pub(super) async fn set(
    shared: SharedState,
    Path(unit): Path<String>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    let sent: LimitsRequest = body.json().await?;
    if !has_large_units(&shared) {
        let advice = "a unit's limits need a newer feature level: upgrade every node, then run `grid upgrade finish`";
        return Err(refused(advice).into());
    }
    let current = require_deployed(&shared, &unit).await?;
    let old = match sent.reset {
        true => Limits::default(),
        false => current.limits,
    };
    let limits = Limits {
        entity_bytes: sent.entity_bytes.or(old.entity_bytes),
        unit_bytes: sent.unit_bytes.or(old.unit_bytes),
        call_share: sent.call_share.or(old.call_share),
        background_share: sent.background_share.or(old.background_share),
        quota_commands: sent.quota_commands.or(old.quota_commands),
        quota_bytes: sent.quota_bytes.or(old.quota_bytes),
    };
    limits.check().map_err(Failure::bad_request)?;
    let changed = limits != current.limits || current.pending.is_some();
    let mut epoch = current.epoch;
    if changed {
        let expected = (unit.as_str(), sent.epoch.unwrap_or(epoch));
        epoch = start(&shared, &operator, expected, Action::Limit(limits)).await?;
    }
    ok(&ChangeResponse {
        unit,
        epoch,
        changed,
        forced: Vec::new(),
    })
}
