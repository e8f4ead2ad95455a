//! The result of an import: a hall in the API's format, and notes for the organiser.

use app_rules::Currency;
use app_rules::ticketing::box_office::Point;
use schemars::JsonSchema;
use serde::Serialize;

/// The format of a seating plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "PlanFormat")]
pub enum Format {
    /// A seating plan of pretix.
    Pretix,
    /// A chart of seats.io.
    Seatsio,
    /// A draft for the editor of Seatmap.pro.
    SeatmapPro,
    /// A table of ranges or seats.
    Table,
    /// A hall in the API's own format.
    Spacegrid,
}

impl Format {
    /// The format's name in messages.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pretix => "a plan of pretix",
            Self::Seatsio => "a chart of seats.io",
            Self::SeatmapPro => "a draft of Seatmap.pro",
            Self::Table => "a table",
            Self::Spacegrid => "a venue",
        }
    }
}

/// An imported seating plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "HallPlan")]
pub struct Plan {
    /// The format of the file.
    pub format: Format,
    /// The plan's own title.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The currency of the prices.
    #[serde(skip)]
    pub currency: Option<Currency>,
    /// The number of seats, including standing places and seats that are not on sale.
    pub seats: u32,
    /// The categories that have seats.
    pub categories: Vec<Category>,
    /// The hall's sections, best first. Seats without a price cost `0` here.
    pub sections: Vec<Section>,
    /// The value for the event's `about.landmarks`.
    pub landmarks: Vec<Landmark>,
    /// Guesses and omissions, in English.
    pub notes: Vec<String>,
}

/// Seats that have one price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "PlanCategory")]
pub struct Category {
    /// The name in the plan.
    pub name: String,
    /// The number of seats.
    pub seats: u32,
    /// Absent if neither the plan nor the request gives a price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub price: Option<String>,
    /// Whether all its seats are held back.
    pub held_back: bool,
}

/// A section of an imported hall.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "PlanSection")]
pub struct Section {
    /// Unique in the hall.
    pub name: String,
    /// The price of seats without their own.
    pub price: String,
    /// The rank, from 1. Absent if it equals the section's position.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rank: Option<u32>,
    /// The rows, best first.
    pub rows: Vec<Row>,
}

/// A row, a table or a standing area. Its lists refer to seats by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "PlanRow")]
pub struct Row {
    /// Unique in its section.
    pub name: String,
    /// The seats, in their order along the row.
    pub seats: Seats,
    /// Whether it is a standing area.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub standing: bool,
    /// Whether it is a table that is sold whole.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub table: bool,
    /// The seats that are followed by an aisle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub aisles_after: Vec<String>,
    /// The seats that are sold only at the counter.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held_back: Vec<String>,
    /// The seats that are removed from the hall.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taken_out: Vec<String>,
    /// Places for wheelchairs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accessible: Vec<String>,
    /// The companion seats of wheelchair places.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub companion: Vec<String>,
    /// The seats with a restricted view.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub poor_view: Vec<String>,
    /// The prices that differ from the section's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prices: Vec<RowPrice>,
    /// The rank, from 1. Absent if it equals the row's position.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rank: Option<u32>,
    /// The row's floor, if the hall has several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub floor: Option<String>,
    /// The coordinates of each seat.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub points: Vec<Point>,
    /// The outline of a standing area or a table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outline: Vec<Point>,
}

/// A row's seats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(rename = "PlanSeats")]
pub enum Seats {
    /// Numbered from 1.
    Count(u32),
    /// The names as they are printed.
    Names(Vec<String>),
}

impl Seats {
    /// The number of seats.
    #[must_use]
    pub const fn count(&self) -> u32 {
        match self {
            Self::Count(count) => *count,
            Self::Names(names) => names.len() as u32,
        }
    }
}

/// The price of some seats in a row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "PlanPrice")]
pub struct RowPrice {
    /// The price of each seat.
    pub price: String,
    /// The names of the seats.
    pub seats: Vec<String>,
}

/// A labelled shape, such as a stage or a bar.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "PlanLandmark")]
pub struct Landmark {
    /// The text on the landmark.
    pub label: String,
    /// The corners of its outline; a single point for a text.
    pub outline: Vec<Point>,
    /// The landmark's floor, if the hall has several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub floor: Option<String>,
}
