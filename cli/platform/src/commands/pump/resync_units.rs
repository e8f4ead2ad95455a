//! The part of `grid pump resync` that compares the rows of deployed units. A repair refills the whole partition.

use std::fmt::Write as _;

use serde::Serialize;

use crate::comparison::records::abridged;
use crate::comparison::{Differences, EXAMPLES_MAX};

/// A partition whose rows of deployed units differ from the grid's state.
#[derive(Debug, Serialize)]
pub(super) struct UnitDifference {
    partition: u32,
    rows: usize,
    /// Whether so many rows differ that not all were counted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_partial: bool,
    examples: Vec<String>,
    /// Whether the partition has dead letters. It is then not refilled, because the database might reject the same rows again.
    dead_lettered: bool,
    /// The number of rows that still differ after the repair; `None` without a repair.
    pub(super) left: Option<usize>,
}

impl UnitDifference {
    pub(super) fn new(partition: u32, found: &Differences, dead_lettered: bool) -> Self {
        let examples = found.iter().take(EXAMPLES_MAX).map(|(name, (grid, sql))| {
            let (grid, sql) = (abridged(grid), abridged(sql));
            format!("{name}: {grid} in the grid, {sql} in SQL")
        });
        Self {
            partition,
            rows: found.len(),
            is_partial: false,
            examples: examples.collect(),
            dead_lettered,
            left: None,
        }
    }

    pub(super) fn text(&self) -> String {
        let outcome = match (self.dead_lettered, self.left) {
            (true, _) => "the partition has dead letters: see `grid pump dlq`".to_owned(),
            (_, None) => "--repair refills the partition".to_owned(),
            (_, Some(0)) => "refilled from the grid's memory".to_owned(),
            (_, Some(left)) => format!("refilled, and {left} rows still differ"),
        };
        let (partition, rows) = (self.partition, self.rows);
        let at_least = if self.is_partial { "at least " } else { "" };
        let mut text =
            format!("partition {partition}: {at_least}{rows} rows of units differ; {outcome}\n");
        for example in &self.examples {
            let _ = writeln!(text, "  {example}");
        }
        text
    }
}
