//! `grid space put`, `get`, `delete` and `query`.

use std::collections::BTreeMap;
use std::path::Path;

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use processing_unit::units::Json;
use processing_unit::units::limits::{FIND_ROWS_MAX, VALUE_BYTES_MAX};
use processing_unit::units::manifest::FieldType;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::admin::{Described, Operation, SpaceName, rejection};
use super::files::rules::Rules;
use super::files::text::read_json;
use crate::commands::units::entities::{next_page_note, query_string};
use crate::common::time_format::lifetime_ms;

/// Longer signs come first, since they begin with the shorter ones.
const COMPARISONS: [(&str, &str); 6] = [
    (">=", "gte"),
    ("<=", "lte"),
    ("==", "eq"),
    (">", "gt"),
    ("<", "lt"),
    ("=", "eq"),
];

#[derive(Debug, Args)]
pub(crate) struct EntryName {
    #[command(flatten)]
    space: SpaceName,
    /// Key of the entry
    #[arg(allow_negative_numbers = true)]
    key: String,
}

#[derive(Debug, Args)]
pub(crate) struct Target {
    #[command(flatten)]
    entry: EntryName,
    /// Only if the entry has this version; 0 if it must be absent
    #[arg(long, value_name = "N")]
    if_version: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct PutArgs {
    #[command(flatten)]
    target: Target,
    /// JSON, @FILE, or - for standard input
    #[arg(allow_negative_numbers = true)]
    value: String,
    /// Lifetime, such as 30m; 0 for no expiry [default: the space's]
    #[arg(long, value_name = "TIME", value_parser = lifetime_ms)]
    ttl: Option<u64>,
    /// Time until the entry can be taken, such as 5m
    #[arg(long, value_name = "TIME", value_parser = lifetime_ms)]
    delay: Option<u64>,
}

#[derive(Debug, Args)]
pub(super) struct Selection {
    #[command(flatten)]
    pub(super) space: SpaceName,
    /// Only the keys that start with this
    #[arg(long)]
    prefix: Option<String>,
    /// Such as status=open or 'priority>=3'; repeatable
    #[arg(long = "where", value_name = "CONDITION")]
    conditions: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct QueryArgs {
    #[command(flatten)]
    selection: Selection,
    /// Only the entries in this state
    #[arg(long, value_parser = ["waiting", "delayed", "leased", "dead", "result"])]
    state: Option<String>,
    /// Start with the highest keys or values
    #[arg(long)]
    reverse: bool,
    /// Most entries in a page
    #[arg(long, value_name = "N", default_value_t = 100)]
    limit: u32,
    /// Continue after the page that printed this cursor
    #[arg(long, value_name = "CURSOR", allow_hyphen_values = true)]
    after: Option<String>,
    /// Print every page; with --json, one page on each line
    #[arg(long)]
    all: bool,
}

#[derive(Deserialize, Serialize)]
pub(super) struct Entry {
    pub(super) key: String,
    pub(super) value: Json,
    version: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expires_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) leased_until: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deliveries: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failures: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) kind: Option<String>,
}

impl Entry {
    fn line(&self) -> String {
        let mut line = format!("{}  {}", self.key, self.value.as_str());
        line.extend(self.kind.iter().map(|kind| format!("  ({kind})")));
        let failures = self.failures.unwrap_or_default();
        line.extend(self.error.iter().map(|error| {
            format!(
                "\n    failures: {failures}; last error: {}",
                error.replace('\n', " ")
            )
        }));
        line
    }
}

#[derive(Deserialize, Serialize)]
pub(super) struct Page {
    pub(super) items: Vec<Entry>,
    pub(super) next: Option<String>,
}

impl Target {
    /// Without a value, it deletes the entry.
    async fn set(
        &self,
        api: &Api,
        value: Option<Json>,
        ttl_ms: Option<u64>,
        delay_ms: Option<u64>,
    ) -> anyhow::Result<Value> {
        let op = if value.is_some() { "write" } else { "delete" };
        let operation = Operation {
            value,
            ttl_ms,
            if_version: self.if_version,
            delay_ms,
            ..Operation::new(op, self.entry.key.clone())
        };
        let result = self
            .entry
            .space
            .apply(api, &[operation])
            .await?
            .pop()
            .unwrap_or_default();
        rejection(&result).map_or(Ok(result), |failure| Err(failure.into()))
    }
}

pub(super) async fn put(context: &Context, args: &PutArgs) -> anyhow::Result<()> {
    let value = match args
        .value
        .strip_prefix('@')
        .or((args.value == "-").then_some("-"))
    {
        Some(path) => read_json(Path::new(path))?,
        None => Json::parse_value(args.value.as_bytes(), VALUE_BYTES_MAX).map_err(|reason| {
            Failure::Usage(format!(
                r#"the value {reason}; write it like '{{"name":"Ann"}}', '"text"' or @FILE"#
            ))
        })?,
    };
    let result = args
        .target
        .set(&context.api()?, Some(value), args.ttl, args.delay)
        .await?;
    let verb = if result["created"] == true {
        "created"
    } else {
        "replaced"
    };
    context.output.result(&result, || {
        format!(
            "{verb} {}: version {}",
            args.target.entry.key, result["version"]
        )
    })
}

pub(super) async fn get(context: &Context, args: &EntryName) -> anyhow::Result<()> {
    let path = args.space.path("/entry?") + &query_string(&[("key", Some(args.key.as_str()))]);
    let entry: Entry = context.api()?.get(&path).await?;
    context
        .output
        .result(&entry, || entry.value.as_str().to_owned())
}

pub(super) async fn delete(context: &Context, args: &Target) -> anyhow::Result<()> {
    let result = args.set(&context.api()?, None, None, None).await?;
    let verb = if result["deleted"] == true {
        "deleted"
    } else {
        "there was no entry"
    };
    context
        .output
        .result(&result, || format!("{verb} {}", args.entry.key))
}

/// The API's `where`. The schema decides whether `17` is a number or a text.
fn where_json(conditions: &[String], rules: &Rules) -> Result<String, String> {
    if let [json] = conditions
        && json.starts_with('{')
    {
        return Ok(json.clone());
    }
    let mut fields: BTreeMap<&str, BTreeMap<&str, Json>> = BTreeMap::new();
    for condition in conditions {
        let (field, rest) = condition.split_at(condition.find(['=', '<', '>', '!']).unwrap_or(0));
        let found = COMPARISONS
            .iter()
            .find_map(|(sign, name)| Some((*name, rest.strip_prefix(sign)?.trim())));
        let (name, text) = found.filter(|_| !rest.starts_with("<>") && !rest.starts_with("=>")).ok_or_else(|| {
            format!("`{condition}` needs one of = < <= > >=, and quotes in a shell, as in 'priority>=3'")
        })?;
        let kind = if text.starts_with('"') {
            FieldType::Any
        } else {
            rules.field_type(field.trim())
        };
        let value = kind
            .read(text)
            .map_err(|reason| format!("the value in `{condition}` {reason}"))?;
        let bounds = fields.entry(field.trim()).or_default();
        if bounds.insert(name, value).is_some() || (bounds.len() > 1 && bounds.contains_key("eq")) {
            return Err(format!("give `{field}` one value, or one range"));
        }
    }
    let mut parts = Vec::new();
    for (field, bounds) in fields {
        let json = match bounds.get("eq") {
            Some(value) => value.as_str().to_owned(),
            None => serde_json::to_string(&bounds).map_err(|error| error.to_string())?,
        };
        parts.push(format!("{}:{json}", Value::from(field)));
    }
    Ok(format!("{{{}}}", parts.join(",")))
}

impl Selection {
    /// The path of the first page. Without a limit, pages are as long as possible.
    pub(super) fn path(&self, found: &Described, limit: Option<u32>) -> anyhow::Result<String> {
        let conditions = match self.conditions.is_empty() {
            true => None,
            false => Some(
                where_json(
                    &self.conditions,
                    &Rules::new(&found.space, found.active()?)?,
                )
                .map_err(Failure::Usage)?,
            ),
        };
        let limit = limit.map_or(FIND_ROWS_MAX.to_string(), |limit| limit.to_string());
        let query = query_string(&[
            ("limit", Some(limit.as_str())),
            ("prefix", self.prefix.as_deref()),
            ("where", conditions.as_deref()),
        ]);
        Ok(self.space.path("/entries?") + &query)
    }
}

/// The next page that has entries, or the last page.
pub(super) async fn page(
    api: &Api,
    first: &str,
    mut after: Option<String>,
) -> anyhow::Result<Page> {
    loop {
        let path = format!("{first}&{}", query_string(&[("after", after.as_deref())]));
        let page: Page = api.get(path.trim_end_matches('&')).await?;
        if !page.items.is_empty() || page.next.is_none() {
            return Ok(page);
        }
        after = page.next;
    }
}

pub(super) async fn query(context: &Context, args: &QueryArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let found = args.selection.space.describe(&api).await?;
    let path = args.selection.path(&found, Some(args.limit))?
        + if args.reverse { "&reverse=true" } else { "" }
        + &args
            .state
            .as_ref()
            .map(|state| format!("&state={state}"))
            .unwrap_or_default();
    let has_digits = args
        .selection
        .conditions
        .iter()
        .any(|text| text.ends_with(|c: char| c.is_ascii_digit()));
    let mut after = args.after.clone();
    loop {
        let none = match after {
            Some(_) => "no further matches",
            None if has_digits => {
                r#"no matches; digits that are stored as text need quotes, as in 'zip="10115"'"#
            }
            None => "no matches",
        };
        let page = page(&api, &path, after).await?;
        context.output.result(&page, || {
            let lines: Vec<String> = page.items.iter().map(Entry::line).collect();
            match lines.is_empty() {
                true => none.to_owned(),
                false => {
                    lines.join("\n") + &next_page_note(page.next.as_deref().filter(|_| !args.all))
                }
            }
        })?;
        after = page.next;
        if !args.all || after.is_none() {
            return Ok(());
        }
    }
}
