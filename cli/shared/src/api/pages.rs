//! Reads the lists that gateways return in pages.

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::Api;

/// Items requested per page.
const PAGE_LIMIT: usize = 1_000;

#[derive(Debug, Deserialize)]
struct Page<T> {
    items: Vec<T>,
    next: Option<String>,
}

/// Reads a list one page at a time.
#[derive(Debug)]
pub struct Pages<'a> {
    api: &'a Api,
    first: String,
    next: Option<String>,
}

impl Pages<'_> {
    /// Fetches the next page, or returns `None` after the last.
    ///
    /// # Errors
    /// As [`Api::get`].
    pub async fn fetch<T: DeserializeOwned>(&mut self) -> anyhow::Result<Option<Vec<T>>> {
        let Some(path) = &self.next else {
            return Ok(None);
        };
        let page: Page<T> = self.api.get(path).await?;
        self.next = page
            .next
            .map(|after| format!("{}&after={after}", self.first));
        Ok(Some(page.items))
    }
}

impl Api {
    /// Fetches all pages of a list. `path` may include a query string.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn list<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<Vec<T>> {
        let (mut items, mut pages) = (Vec::new(), self.pages(path));
        while let Some(page) = pages.fetch::<T>().await? {
            items.extend(page);
        }
        Ok(items)
    }

    /// Like [`Self::list`], for a list that need not fit into memory.
    #[must_use]
    pub fn pages(&self, path: &str) -> Pages<'_> {
        let separator = if path.contains('?') { '&' } else { '?' };
        let first = format!("{path}{separator}limit={PAGE_LIMIT}");
        Pages {
            api: self,
            next: Some(first.clone()),
            first,
        }
    }
}
