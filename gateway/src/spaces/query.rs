//! The call `space_query`. Each partition returns its first matches after the cursor, and the gateway merges them. A page is
//! linearizable for each partition only.

use axum::http::{Method, Uri};
use futures_util::{StreamExt as _, stream};
use processing_unit::units::RawJson;
use processing_unit::units::limits::{FIND_ROWS_MAX, PAYLOAD_BYTES_MAX};
use processing_unit::units::spaces::{Filter, Found, Page, Permission, Read, State};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

use super::access::Access;
use super::errors::require_queues;
use super::views::{ENTRY_OVERHEAD_BYTES, SpaceEntry};
use crate::calls::Permission::PublicByDefault;
use crate::calls::{Call, CallContext, Cost, Decoded, RawRequest};
use crate::failure::Failure;
use crate::grid::scatter::{Coverage, Partial, share_of};
use crate::shared::Shared;
use crate::units::{ITEMS_BYTES_MAX, PARTITIONS_AT_A_TIME};

pub(crate) const QUERY: &str = "space_query";
/// The call's second route, with the space in its path.
pub(crate) const ENTRIES_PATH: &str = "/v1/spaces/{space}/entries";

const DEFAULT_LIMIT: u32 = 100;

pub(super) fn call() -> Call {
    Call::with_reader(
        QUERY,
        (Method::GET, "/v1/space-queries"),
        PublicByDefault,
        serve,
        decode,
    )
    .described_as("Get a page of a space's entries, by key prefix or by indexed fields.")
    .rate_cost(Cost::AllPartitions)
    .body_limit(PAYLOAD_BYTES_MAX)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SpaceQuery {
    /// The space's name.
    space: String,
    /// The start of the keys.
    prefix: Option<String>,
    /// For each indexed field a value, or a range with `gt`, `gte`, `lt` or `lte`. In a URL it is JSON text.
    #[serde(rename = "where")]
    #[schemars(with = "Option<Value>")]
    conditions: Option<RawJson>,
    /// The most entries in the page: 100 by default, and up to 1,000.
    limit: Option<u32>,
    /// The `next` of the previous page.
    after: Option<String>,
    /// Whether the highest entry comes first.
    reverse: Option<bool>,
    /// Selects only the entries in this state.
    state: Option<SpaceState>,
}

/// The state of an entry, as in the reply of `space_count`.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum SpaceState {
    Waiting,
    Delayed,
    Leased,
    Dead,
    Result,
}

impl From<SpaceState> for State {
    fn from(state: SpaceState) -> Self {
        match state {
            SpaceState::Waiting => Self::Waiting,
            SpaceState::Delayed => Self::Delayed,
            SpaceState::Leased => Self::Leased,
            SpaceState::Dead => Self::Dead,
            SpaceState::Result => Self::Result,
        }
    }
}

pub(super) fn conditions_in_url(text: Option<String>) -> Result<Option<RawJson>, Failure> {
    let advice =
        r#"`where` must be JSON, such as {"state":"new"}: with curl, use -G --data-urlencode"#;
    let conditions = text.map(RawJson::parse).transpose();
    conditions.map_err(|_| Failure::bad_request(advice))
}

/// One routing key for each partition that can have matches.
pub(super) fn home_keys_of(shared: &Shared, space: &str, filter: &Filter) -> Vec<Uuid> {
    match filter.route(space) {
        Some(home) => vec![home],
        None => shared.units.home_keys.clone(),
    }
}

/// A page of a space's entries.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SpacePage {
    /// In the order of the indexed values, then of the keys.
    items: Vec<SpaceEntry>,
    /// Pass it as `after`. It is null on the last page; an earlier page may be short.
    next: Option<String>,
}

fn decode(_: &Call, sent: RawRequest<'_>) -> Decoded<SpaceQuery> {
    let query = match sent {
        RawRequest::Query(uri) => SpaceQuery::from_url(uri, None)?.0,
        _ => sent.read_with_hints()?,
    };
    Ok((query, Vec::new()))
}

async fn serve(
    context: CallContext<'_>,
    (): (),
    sent: SpaceQuery,
) -> Result<Partial<SpacePage>, Failure> {
    let access = Access::of(
        context.shared,
        &context.by.caller,
        &sent.space,
        Permission::Read,
        sent.prefix(),
    )
    .await?;
    sent.page(context.shared, &access, context.coverage).await
}

/// A query as the parameters of a URL.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UrlQuery {
    /// Only if the path names none.
    space: Option<String>,
    /// The start of the keys.
    prefix: Option<String>,
    /// A JSON object. For each indexed field a value, or a range with `gt`, `gte`, `lt` or `lte`.
    #[serde(rename = "where")]
    conditions: Option<String>,
    /// From 1 to 1,000.
    limit: Option<u32>,
    /// The `next` of the previous page.
    after: Option<String>,
    /// Begin with the last entry.
    reverse: Option<bool>,
    /// Only the entries in this state.
    state: Option<SpaceState>,
    /// Leave out the partitions that are down or late.
    partial: Option<bool>,
}

impl SpaceQuery {
    pub(super) fn prefix(&self) -> &str {
        self.prefix.as_deref().unwrap_or_default()
    }

    /// `in_path` is the space that the URL's path names.
    pub(crate) fn from_url(uri: &Uri, in_path: Option<&str>) -> Result<(Self, Coverage), Failure> {
        let sent: UrlQuery = RawRequest::Query(uri).read_with_hints()?;
        let space = sent.space.xor(in_path.map(str::to_owned));
        let query = Self {
            space: space
                .ok_or_else(|| Failure::bad_request("the URL must name the `space` once"))?,
            prefix: sent.prefix,
            conditions: conditions_in_url(sent.conditions)?,
            limit: sent.limit,
            after: sent.after,
            reverse: sent.reverse,
            state: sent.state,
        };
        Ok(match sent.partial {
            Some(true) => (query, Coverage::partial()),
            _ => (query, Coverage::Complete),
        })
    }

    pub(crate) async fn page(
        &self,
        shared: &Shared,
        access: &Access,
        coverage: Coverage,
    ) -> Result<Partial<SpacePage>, Failure> {
        let conditions = self.conditions.as_ref().map(RawJson::get);
        let filter = Filter::parse(None, self.prefix.as_deref(), conditions)
            .map_err(Failure::bad_request)?;
        let (limit, reverse) = (
            self.limit.unwrap_or(DEFAULT_LIMIT),
            self.reverse == Some(true),
        );
        if !(1..=FIND_ROWS_MAX).contains(&limit) {
            let text = format!("`limit` is from 1 to {FIND_ROWS_MAX}: follow `next` for more");
            return Err(Failure::bad_request(text));
        }
        // The tag prefixes each cursor, so that a cursor from another sort order is rejected instead of skipping entries.
        let order = format!("{} {reverse} {:?}", self.space, filter.conditions.keys());
        let tag = format!("{:08x}", xxh3_64(order.as_bytes()) as u32);
        let invalid_cursor = || {
            Failure::bad_request("`after` takes the `next` of the previous page of the same query")
        };
        let after = self.after.as_deref();
        let after = after
            .map(|cursor| cursor.strip_prefix(tag.as_str()).ok_or_else(invalid_cursor))
            .transpose()?;
        if self.state.is_some() {
            require_queues(shared, "`state`")?;
        }
        let search = Search {
            shared,
            access,
            coverage,
            home_keys: home_keys_of(shared, &self.space, &filter),
            filter,
            reverse,
            state: self.state.map(State::from),
        };
        let (page, missing) = search.fill(after, limit).await?;
        let page = SpacePage {
            next: page.next().map(|cursor| format!("{tag}{cursor}")),
            items: page.rows.into_iter().map(|row| row.entry.into()).collect(),
        };
        Ok(Partial::new(page, missing))
    }
}

struct Search<'a> {
    shared: &'a Shared,
    access: &'a Access,
    coverage: Coverage,
    home_keys: Vec<Uuid>,
    filter: Filter,
    reverse: bool,
    state: Option<State>,
}

impl Search<'_> {
    /// Entries are usually spread evenly, so each partition is first asked only for its share. Also returns the number of
    /// missing partitions.
    async fn fill(&self, after: Option<&str>, limit: u32) -> Result<(Page, usize), Failure> {
        let share = match self.coverage {
            Coverage::Complete => share_of(limit as usize, self.home_keys.len()) as u32,
            // A second round would wait for the missing partitions again.
            Coverage::Partial { .. } => limit,
        };
        let (mut page, missing) = self.gather(after, share, limit).await?;
        let room = limit - page.rows.len() as u32;
        if !truncate_to_fit(&mut page)
            && share < limit
            && room > 0
            && let Some(after) = page.next()
        {
            let (rest, _) = self.gather(Some(&after), room, room).await?;
            page.rows.extend(rest.rows);
            page.has_more = rest.has_more;
            truncate_to_fit(&mut page);
        }
        Ok((page, missing))
    }

    async fn gather(
        &self,
        after: Option<&str>,
        rows_each: u32,
        limit: u32,
    ) -> Result<(Page, usize), Failure> {
        let mut queries = Vec::new();
        for home in &self.home_keys {
            let read = Read::Page {
                home: *home,
                filter: self.filter.clone(),
                after: after.map(str::to_owned),
                reverse: self.reverse,
                limit: rows_each,
                state: self.state,
            };
            let query = self
                .access
                .read(self.shared, read, grid::Read::Linearizable);
            queries.push(self.coverage.wait(Box::pin(query)));
        }
        let mut answers = stream::iter(queries).buffer_unordered(PARTITIONS_AT_A_TIME);
        let (mut merged, mut missing) = (Page::default(), 0);
        while let Some(answer) = answers.next().await {
            match answer? {
                Some((Found::Page(page), _)) => {
                    merged = Page::merge([merged, page], self.reverse, limit)
                }
                Some(_) => return Err(Failure::unexpected("a space's page was expected")),
                None => missing += 1,
            }
        }
        Ok((merged, missing))
    }
}

/// Leaves the entries that fit into a WebSocket reply, which one always does. Returns whether there were more.
fn truncate_to_fit(page: &mut Page) -> bool {
    let mut bytes = 0;
    let first_excess = page.rows.iter().position(|row| {
        // Escapes can double a key and an error.
        let texts = row.entry.key.len() + row.entry.error.as_ref().map_or(0, String::len);
        bytes += ENTRY_OVERHEAD_BYTES + 2 * texts + row.entry.value.as_str().len();
        bytes > ITEMS_BYTES_MAX
    });
    if let Some(count) = first_excess {
        page.rows.truncate(count);
        page.has_more = true;
    }
    first_excess.is_some()
}
