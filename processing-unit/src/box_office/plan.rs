//! The details of a row: marks, prices and coordinates. Seats are numbered by their place in the row, from 0.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::named::is_default;

/// Replaces `-` in the name of a row or a seat. It looks the same, and a label is still read from its end.
pub const HYPHEN: &str = "\u{2010}";
/// The most corners of an outline.
pub const CORNERS_MAX: usize = 200;

/// A place on a hall's drawing: to the right, and down. Seats side by side are about 30 apart.
pub type Point = [i32; 2];

/// How a row's places belong together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RowKind {
    /// Each has its neighbours.
    #[default]
    Seats,
    /// None has neighbours.
    Standing,
    /// Those that are free are sold together.
    Table,
}

/// Whom a seat is there for.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum SeatUse {
    /// Everybody.
    #[default]
    OnSale,
    /// Whomever the house gives it to at its counter.
    HeldBack,
    /// Nobody: it is not there.
    TakenOut,
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RowPlan {
    /// How many seats it has.
    pub count: u32,
    /// Their names; none where they are numbered from 1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<String>,
    /// How they belong together.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: RowKind,
    /// Seats that are not beside the next one.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub aisles_after: BTreeSet<u32>,
    /// Prices that differ from the section's, in minor units.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub prices: BTreeMap<u32, i64>,
    /// Places for wheelchairs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub accessible: BTreeSet<u32>,
    /// Seats for the companions of wheelchair users.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub companion: BTreeSet<u32>,
    /// Seats with a restricted view.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub poor_view: BTreeSet<u32>,
    /// The seats that are not on sale.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub uses: BTreeMap<u32, SeatUse>,
    /// Of a section's first row: the section's rank, if not its place among the sections, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section_rank: Option<u32>,
    /// The row's, if not its place in the section, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rank: Option<u32>,
    /// Of a section's first row: the section goes on with an earlier one of its name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_added: bool,
    /// The drawing that it is on, where there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floor: Option<String>,
    /// The position of each seat, or empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub points: Vec<Point>,
    /// Around a standing area or a table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outline: Vec<Point>,
}

/// The sets of places that a [`RowPlan`] has.
#[derive(Clone, Copy, Debug)]
pub(super) enum SeatMark {
    AisleAfter,
    Accessible,
    Companion,
    PoorView,
}

impl SeatMark {
    pub(super) const ALL: [Self; 4] = [
        Self::AisleAfter,
        Self::Accessible,
        Self::Companion,
        Self::PoorView,
    ];
}

impl RowPlan {
    pub(super) const fn marked(&self, mark: SeatMark) -> &BTreeSet<u32> {
        match mark {
            SeatMark::AisleAfter => &self.aisles_after,
            SeatMark::Accessible => &self.accessible,
            SeatMark::Companion => &self.companion,
            SeatMark::PoorView => &self.poor_view,
        }
    }

    pub(super) const fn marked_mut(&mut self, mark: SeatMark) -> &mut BTreeSet<u32> {
        match mark {
            SeatMark::AisleAfter => &mut self.aisles_after,
            SeatMark::Accessible => &mut self.accessible,
            SeatMark::Companion => &mut self.companion,
            SeatMark::PoorView => &mut self.poor_view,
        }
    }

    /// Whether it says anything besides the number and the names of its seats.
    pub(super) fn has_details(&self) -> bool {
        let Self {
            count: _,
            labels: _,
            kind,
            aisles_after,
            prices,
            accessible,
            companion,
            poor_view,
            uses,
            section_rank,
            rank,
            is_added,
            floor,
            points,
            outline,
        } = self;
        let is_plain = points.is_empty()
            && outline.is_empty()
            && *kind == RowKind::Seats
            && [aisles_after, accessible, companion, poor_view]
                .into_iter()
                .all(BTreeSet::is_empty)
            && prices.is_empty()
            && uses.is_empty()
            && (section_rank, rank, floor) == (&None, &None, &None)
            && !is_added;
        !is_plain
    }

    /// Puts a seat on sale, holds it back, or takes it out.
    pub fn set_use(&mut self, place: u32, seat_use: SeatUse) {
        match seat_use {
            SeatUse::OnSale => self.uses.remove(&place),
            SeatUse::HeldBack | SeatUse::TakenOut => self.uses.insert(place, seat_use),
        };
    }

    /// Whether a seat is on sale, held back, or taken out.
    #[must_use]
    pub fn use_of(&self, place: u32) -> SeatUse {
        self.uses.get(&place).copied().unwrap_or_default()
    }
}
