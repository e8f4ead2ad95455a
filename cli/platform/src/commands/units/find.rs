//! `grid unit find`: reads a listing or an index, as the acting user.

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use processing_unit::units::RawJson;
use processing_unit::units::check_name;
use processing_unit::units::manifest::{EntityManifest, FieldType};
use serde::{Deserialize, Serialize};

use super::entities::{next_page_note, query_string};
use crate::commands::tools::call_unit::deployed_manifest;

#[derive(Debug, Args)]
pub(crate) struct FindArgs {
    /// The entity type
    #[arg(value_name = "UNIT/TYPE", value_parser = entity_type)]
    entity_type: String,
    /// The listing or index, as `grid unit describe` shows it
    name: String,
    /// Only the IDs, or the indexed texts, that start with this
    #[arg(long)]
    prefix: Option<String>,
    /// Value of the index's next field; repeatable
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    equal: Vec<String>,
    /// Lowest value of the field after those
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    from: Option<String>,
    /// Like --from, without the value itself
    #[arg(
        long,
        value_name = "VALUE",
        allow_negative_numbers = true,
        conflicts_with = "from"
    )]
    above: Option<String>,
    /// Highest value of that field
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    to: Option<String>,
    /// Like --to, without the value itself
    #[arg(
        long,
        value_name = "VALUE",
        allow_negative_numbers = true,
        conflicts_with = "to"
    )]
    below: Option<String>,
    /// Start with the highest values
    #[arg(long)]
    reverse: bool,
    /// Most items in a page [default: 100]
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// Continue after the page that printed this cursor
    #[arg(long, value_name = "CURSOR", allow_hyphen_values = true)]
    after: Option<String>,
    /// Print every page; with --json, one page on each line
    #[arg(long)]
    all: bool,
}

#[derive(Deserialize, Serialize)]
struct Found {
    items: Vec<Item>,
    next: Option<String>,
}

#[derive(Deserialize, Serialize)]
struct Item {
    id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    value: RawJson,
}

fn entity_type(text: &str) -> Result<String, String> {
    let parts = text.split_once('/').filter(|(_, rest)| !rest.contains('/'));
    let (unit, entity) = parts.ok_or("write it as UNIT/TYPE, without an ID")?;
    check_name(unit)?;
    check_name(entity).map(|()| text.to_owned())
}

impl FindArgs {
    /// Converts the values to JSON by their fields' types, so that `17` also finds the text "17". The gateway reports
    /// unknown names.
    fn convert_values(&mut self, entity: Option<&EntityManifest>) -> Result<(), String> {
        let mut types = Vec::new();
        if let Some(entity) = entity {
            for item in entity.items.iter().map(|one| &one.item) {
                if let Some(index) = item.index.as_ref().filter(|_| item.name == self.name) {
                    let fields = index.fields.iter().skip(usize::from(index.own));
                    let collection = item.collection.as_deref();
                    types.extend(fields.map(|field| entity.field_type(collection, &field.path)));
                }
            }
        }
        let bounded = self.equal.len();
        let bounds = [
            &mut self.from,
            &mut self.above,
            &mut self.to,
            &mut self.below,
        ];
        let bounds = bounds.into_iter().flatten().map(|value| (bounded, value));
        for (at, value) in self.equal.iter_mut().enumerate().chain(bounds) {
            let json = types.get(at).unwrap_or(&FieldType::Text).read(value);
            let json = json.map_err(|reason| format!("the value `{value}` {reason}"))?;
            json.as_str().clone_into(value);
        }
        Ok(())
    }

    fn path(&self) -> String {
        let equal = (!self.equal.is_empty()).then(|| format!("[{}]", self.equal.join(",")));
        let limit = self.limit.map(|limit| limit.to_string());
        let query = query_string(&[
            ("entity_type", Some(self.entity_type.as_str())),
            ("name", Some(self.name.as_str())),
            ("prefix", self.prefix.as_deref()),
            ("equal", equal.as_deref()),
            ("from", self.from.as_deref()),
            ("above", self.above.as_deref()),
            ("to", self.to.as_deref()),
            ("below", self.below.as_deref()),
            ("reverse", self.reverse.then_some("true")),
            ("limit", limit.as_deref()),
            ("after", self.after.as_deref()),
        ]);
        format!("/v1/unit-finds?{query}")
    }

    fn text(&self, page: &Found) -> String {
        let line = |item: &Item| {
            let row = item.key.as_ref().map(|key| format!("  row {key}"));
            format!(
                "{}/{}{}  {}",
                self.entity_type,
                item.id,
                row.unwrap_or_default(),
                item.value.get()
            )
        };
        let lines: Vec<String> = page.items.iter().map(line).collect();
        let note = next_page_note(page.next.as_deref().filter(|_| !self.all));
        match (lines.is_empty() && page.next.is_none(), &self.after) {
            (true, None) => {
                "no matches; for an index of each user's own rows, add --user".to_owned()
            }
            (true, Some(_)) if !self.all => "no further matches".to_owned(),
            _ => lines.join("\n") + &note,
        }
    }
}

pub(super) async fn run(context: &Context, mut args: FindArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let (unit, entity) = args.entity_type.split_once('/').unwrap_or_default();
    let manifest = deployed_manifest(&api, unit).await?;
    let entity = manifest.entity(entity);
    args.convert_values(entity).map_err(Failure::Usage)?;
    loop {
        let page: Found = api.get(&args.path()).await?;
        context.output.result(&page, || args.text(&page))?;
        args.after = page.next;
        if !args.all || args.after.is_none() {
            return Ok(());
        }
    }
}
