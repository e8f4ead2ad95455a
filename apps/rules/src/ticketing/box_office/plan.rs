//! The details of a row: marks, prices and coordinates. Seats are numbered by their place in the row, from 0.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::named::is_default;

/// Replaces `-` in the name of a row or a seat. It looks the same, and a label is still read from its end.
pub const ESCAPED_HYPHEN: &str = "\u{2010}";
/// The most corners of an outline.
pub const CORNERS_MAX: usize = 200;

/// A point on a hall's drawing: x to the right, y down. Adjacent seats are about 30 apart.
pub type Point = [i32; 2];

/// The type of a row, which determines how its places are grouped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RowKind {
    /// Seats side by side.
    #[default]
    Seats,
    /// Standing places, which have no neighbours.
    Standing,
    /// A table, whose free seats are sold together.
    Table,
}

/// Whether a seat is available for sale.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum SeatUse {
    /// On sale to the public.
    #[default]
    OnSale,
    /// Held back: only the organiser can assign it, for example at the counter.
    HeldBack,
    /// Removed from the hall; it cannot be sold.
    TakenOut,
}

/// The plan of one row: its seats with their marks, prices and coordinates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RowPlan {
    /// The number of seats.
    pub count: u32,
    /// The seats' names; empty if they are numbered from 1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<String>,
    /// Seats, standing places or a table.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: RowKind,
    /// Seats that an aisle separates from the next seat.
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
    /// On a section's first row: the section's rank, from 1. Defaults to its position among the sections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section_rank: Option<u32>,
    /// The row's rank, from 1. Defaults to its position in the section.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rank: Option<u32>,
    /// On a section's first row: whether the section continues an earlier one of the same name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_added: bool,
    /// The drawing that the row is on, if the hall has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floor: Option<String>,
    /// The position of each seat, or empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub points: Vec<Point>,
    /// The outline of a standing area or a table.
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

    /// Whether the plan has any detail besides the number and names of its seats.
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

    /// Puts a seat on sale, holds it back, or removes it.
    pub fn set_use(&mut self, place: u32, seat_use: SeatUse) {
        match seat_use {
            SeatUse::OnSale => self.uses.remove(&place),
            SeatUse::HeldBack | SeatUse::TakenOut => self.uses.insert(place, seat_use),
        };
    }

    /// Whether a seat is on sale, held back, or removed.
    #[must_use]
    pub fn use_of(&self, place: u32) -> SeatUse {
        self.uses.get(&place).copied().unwrap_or_default()
    }
}
