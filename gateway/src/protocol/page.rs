//! Pagination of lists.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::failure::Failure;

/// The maximum page size.
pub const PAGE_LIMIT_MAX: usize = 1_000;
const PAGE_LIMIT_DEFAULT: usize = 100;

/// The page size: 100 by default, at most 1,000.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct Limit(Option<usize>);

impl Limit {
    pub fn get(self) -> usize {
        let requested = self.0.unwrap_or(PAGE_LIMIT_DEFAULT);
        requested.clamp(1, PAGE_LIMIT_MAX)
    }
}

/// The `next` value of the previous page.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct After(Option<String>);

impl After {
    /// Parses the cursor as the list's sort key.
    pub fn get<T: FromStr>(&self) -> Result<Option<T>, Failure> {
        let read = self.0.as_deref().map(str::parse).transpose();
        read.map_err(|_| Failure::bad_request("`after` is not a cursor of this list"))
    }
}

/// Selects a page of a list.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Paging {
    pub limit: Limit,
    pub after: After,
}

/// The size limit of a list that has no further pages.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FirstOnes {
    pub limit: Limit,
}

/// One page of a list.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct Page<T> {
    pub items: Vec<T>,
    /// Send it as `after` to get the next page. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl<T> Page<T> {
    /// A list without further pages.
    pub fn only(items: impl Iterator<Item = T>) -> Self {
        Self {
            items: items.collect(),
            next: None,
        }
    }

    /// Builds a page. If it has `limit` items, `next` is the cursor of the last one.
    pub fn of<C: ToString>(items: Vec<T>, limit: usize, cursor: impl Fn(&T) -> C) -> Self {
        let last = items.last().filter(|_| items.len() == limit);
        Self {
            next: last.map(|last| cursor(last).to_string()),
            items,
        }
    }
}
