//! Derives the next policy from the load: weights, pins, releases, the freeze and the autoscaler's target. Pure.

use std::collections::BTreeMap;

use grid_core::idempotency::LIFETIME_MS;
use grid_core::{PartitionId, SlotLayout, Timestamp};
use uuid::Uuid;

use super::autoscaler::{Autoscaler, Observation};
use super::hysteresis::{Hysteresis, Periods};
use super::load::{GridLoad, Phase};
use super::pins::Pinner;
use super::policy::{Policy, Reservation, ScaleEvent};
use super::settings::ms;
use super::status::Assessment;
use crate::cluster::rejection::Rejection;

/// A partition's weight is a power of two up to this.
const WEIGHT_MAX: u32 = 32;
/// The capacity of one node divided by this is the load that counts as one unit of weight, and below which a sale is quiet.
const WEIGHT_UNITS_PER_NODE: u32 = 20;
/// A weight rises this many times more slowly than the autoscaler grows, since every rise may move data.
const WEIGHT_RISE_FACTOR: u64 = 3;
/// A peak freezes the placement if it brings at least the capacity of one node divided by this.
const FREEZING_SHARE: u32 = 10;
/// A reservation is released after this time if its sale does not exist, as when the creation was rejected.
const CREATION_MS_MAX: u64 = 60_000;
/// The most reservations in the policy, released ones included.
const RESERVATIONS_MAX: usize = 256;

/// The controller's memory of recent load.
#[derive(Debug, Default)]
pub(super) struct Controller {
    autoscaler: Autoscaler,
    weights: BTreeMap<PartitionId, Hysteresis>,
}

impl Controller {
    /// Returns the next policy, with the same serial, and the autoscaler's assessment. `now` is the grid's time.
    pub(super) fn step(
        &mut self,
        policy: &Policy,
        observed: Observation<'_>,
        now: Timestamp,
    ) -> (Policy, Assessment) {
        let mut next = policy.clone();
        self.update_weights(&mut next, observed);
        update_reservations(&mut next, observed, now);
        next.is_frozen = is_frozen(&next, observed.load);
        let assessment = self.autoscaler.assess(&next, observed);
        next.target = next.scaling.enabled.then_some(assessment.wanted);
        if let Some(target) = next.target.filter(|target| Some(*target) != policy.target) {
            let has_same_nodes = policy
                .target
                .is_some_and(|before| before.nodes == target.nodes);
            let gateways_reason = assessment
                .gateways_reason
                .as_ref()
                .filter(|_| has_same_nodes);
            let reason = gateways_reason.unwrap_or(&assessment.nodes_reason).clone();
            next.record(ScaleEvent {
                at: now,
                target,
                reason,
            });
        }
        (next, assessment)
    }

    fn update_weights(&mut self, policy: &mut Policy, observed: Observation<'_>) {
        let periods = Periods {
            rise_ms: WEIGHT_RISE_FACTOR * ms(policy.scaling.grow_after_s),
            fall_ms: ms(policy.scaling.shrink_after_s),
        };
        self.weights
            .retain(|partition, _| observed.load.partitions.contains_key(partition));
        for (partition, load) in &observed.load.partitions {
            let units = (load.commands_per_s / weight_unit(policy)).saturating_add(1);
            let need = 1 << units.min(WEIGHT_MAX.into()).ilog2();
            let hysteresis = self.weights.entry(*partition).or_default();
            match hysteresis.follow(policy.weight(*partition), need, observed.now_ms, periods) {
                1 => policy.weights.remove(partition),
                weight => policy.weights.insert(*partition, weight),
            };
        }
    }
}

fn weight_unit(policy: &Policy) -> u64 {
    (policy.scaling.node_commands_per_s / WEIGHT_UNITS_PER_NODE)
        .max(1)
        .into()
}

/// A grid that uses neither the autoscaler nor dedicated sales never freezes. Without all reports, a freeze continues.
fn is_frozen(policy: &Policy, load: &GridLoad) -> bool {
    let settings = &policy.scaling;
    let opening = settings.commands_of(load.sum(|load| load.opening_users));
    let is_large = opening
        >= (settings.node_commands_per_s / FREEZING_SHARE)
            .max(1)
            .into();
    let applies = settings.enabled || policy.active().next().is_some();
    applies && (is_large || policy.is_frozen && load.silent_partitions > 0)
}

/// Pins hot sales, unpins postponed ones, and releases those that are over.
fn update_reservations(policy: &mut Policy, observed: Observation<'_>, now: Timestamp) {
    let quiet_below = weight_unit(policy);
    let Policy {
        reservations,
        leaders,
        weights,
        ..
    } = policy;
    // One more minute covers a creation that was in flight at the release.
    reservations.retain(|existing| {
        existing
            .released_at
            .is_none_or(|at| now <= at + LIFETIME_MS + 60_000)
    });
    let mut pinner = Pinner::new(observed.map, leaders, &observed.conditions.down);
    for reservation in reservations
        .iter_mut()
        .filter(|existing| existing.released_at.is_none())
    {
        let load = observed.load.partitions.get(&reservation.partition);
        let phase = load
            .and_then(|load| load.dedicated)
            .filter(|(entity, _)| *entity == reservation.entity);
        let is_busy = weights.contains_key(&reservation.partition)
            || load.is_some_and(|load| load.commands_per_s >= quiet_below);
        let was_hot = reservation.pin.is_some();
        let is_hot = match phase.map(|(_, phase)| phase) {
            None => was_hot,
            Some(Phase::Hot) => true,
            Some(Phase::Over) if is_busy => was_hot,
            Some(Phase::Waiting) => false,
            Some(Phase::Absent) if !was_hot && now <= reservation.made_at + CREATION_MS_MAX => {
                false
            }
            Some(Phase::Over | Phase::Absent) => {
                reservation.released_at = Some(now);
                false
            }
        };
        let current = reservation.pin.take().unwrap_or_default();
        reservation.pin = is_hot.then(|| pinner.pin(reservation.partition, &current));
    }
}

/// Reserves the partition with the fewest sales ahead and the least load, and returns the ID for the new sale. The same token
/// gives the same ID for as long as the policy remembers it.
///
/// # Errors
/// [`Rejection::NoPartitionFree`]: at least half of the partitions stay open to other sales.
pub(super) fn reserve(
    policy: &mut Policy,
    token: Uuid,
    (layout, load): (SlotLayout, &GridLoad),
    now: Timestamp,
) -> Result<Uuid, Rejection> {
    let most = layout.partitions() / 2;
    if let Some(index) = policy
        .reservations
        .iter()
        .position(|existing| existing.token == token)
    {
        let is_free = !policy.is_reserved(policy.reservations[index].partition)
            && (policy.active().count() as u32) < most;
        let existing = &mut policy.reservations[index];
        // The first attempt may have failed, and its reservation expired.
        if is_free {
            (existing.made_at, existing.released_at) = (now, None);
        }
        return Ok(existing.entity);
    }
    let has_room =
        (policy.active().count() as u32) < most && policy.reservations.len() < RESERVATIONS_MAX;
    let free = layout
        .iter()
        .filter(|partition| has_room && !policy.is_reserved(*partition));
    let usage = |partition: &PartitionId| match load.partitions.get(partition) {
        Some(load) => (load.peaks_ahead, load.commands_per_s),
        None => (u64::MAX, u64::MAX),
    };
    let partition = free
        .min_by_key(usage)
        .ok_or(Rejection::NoPartitionFree { most })?;
    let mut candidates = (0..).map(|step: u128| {
        let bits = token.as_u128().wrapping_add(step);
        uuid::Builder::from_random_bytes(bits.to_be_bytes()).into_uuid()
    });
    let entity = candidates
        .find(|id| layout.partition_of(*id) == partition)
        .unwrap_or(token);
    policy.reservations.push(Reservation {
        token,
        entity,
        partition,
        made_at: now,
        released_at: None,
        pin: None,
    });
    Ok(entity)
}
