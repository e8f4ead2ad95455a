//! Wall clock jumps. Fewer than half of the clocks are wrong at a time, which is the limit that the grid tolerates. A corrected
//! clock counts as wrong until the other nodes have discarded its earlier readings.

use std::collections::{BTreeMap, BTreeSet};

use grid::simulation;

use crate::plan::Plan;
use crate::random::Random;

/// The largest jump: an hour, as with a daylight saving mistake.
const JUMP_MS_MAX: u64 = 3_600_000;
const SMALL_JUMP_MS_MAX: u64 = 60_000;
/// The chance that a clock stays wrong until the end of the run.
const PERMANENT_PERCENT: u64 = 30;
/// How long other nodes use a clock's reading, plus a margin.
const READING_LIFETIME_MS: u64 = 12_000;

/// The clocks that are wrong, or were recently.
pub(super) struct Clocks {
    wrong_max: usize,
    may_stay_wrong: bool,
    /// The time until which each node's clock counts as wrong.
    wrong: BTreeMap<u64, u64>,
    permanently_wrong: BTreeSet<u64>,
}

impl Clocks {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            wrong_max: plan.wrong_clocks_max(),
            // If a bit flip takes a node down permanently, one wrong clock may be half of the remaining clocks.
            may_stay_wrong: !plan.faults.bit_flips,
            wrong: BTreeMap::new(),
            permanently_wrong: BTreeSet::new(),
        }
    }

    /// Makes a node's clock jump, unless too many clocks would be wrong; returns whether it jumped.
    pub(super) fn jump(&mut self, random: &mut Random, node: u64, now_ms: u64) -> bool {
        self.wrong.retain(|_, until_ms| *until_ms > now_ms);
        if !self.wrong.contains_key(&node) && self.wrong.len() >= self.wrong_max {
            return false;
        }
        let jump_ms = match random.between(0, 9) {
            0..=4 => JUMP_MS_MAX,
            5..=7 => random.between(0, JUMP_MS_MAX),
            _ => random.between(0, SMALL_JUMP_MS_MAX),
        } as i64;
        let skew_ms = if random.chance(50) { jump_ms } else { -jump_ms };
        if self.may_stay_wrong && random.chance(PERMANENT_PERCENT) {
            self.permanently_wrong.insert(node);
        }
        simulation::trace_note(&format!("clock {node} {skew_ms}"));
        simulation::set_wall_skew(node, skew_ms);
        self.wrong.insert(node, u64::MAX);
        true
    }

    /// Corrects a node's clock, unless it was chosen to stay wrong.
    pub(super) fn correct(&mut self, node: u64, now_ms: u64) {
        if self.permanently_wrong.contains(&node) {
            return;
        }
        simulation::trace_note(&format!("clock {node} right"));
        simulation::set_wall_skew(node, 0);
        self.wrong.insert(node, now_ms + READING_LIFETIME_MS);
    }
}
