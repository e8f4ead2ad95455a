//! `grid call UNIT/TYPE/ID NAME`: calls a deployed unit, or lists an entity's handlers.

use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{comma_separated, table};
use data_pump::audit::indented_json;
use processing_unit::units::manifest::{EntityManifest, Manifest};
use processing_unit::units::{Address, Json, Kind, RawJson};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) struct UnitCall<'a> {
    pub(super) entity: &'a str,
    pub(super) name: Option<&'a str>,
    /// `None` to describe the handler instead of calling it.
    pub(super) input: Option<RawJson>,
    pub(super) key: Option<&'a str>,
}

#[derive(Deserialize)]
struct Described {
    manifest: Json,
}

#[derive(Serialize)]
struct Request<'a> {
    entity: &'a str,
    name: &'a str,
    input: &'a RawJson,
}

fn pretty(value: &Value) -> String {
    serde_json::to_string_pretty(value).unwrap_or_default()
}

/// The manifest of a unit's active version. It needs no admin token.
pub(crate) async fn deployed_manifest(api: &Api, unit: &str) -> anyhow::Result<Manifest> {
    let described: Described = api.get(&format!("/v1/units/{unit}")).await?;
    Manifest::parse(&described.manifest).map_err(anyhow::Error::msg)
}

pub(super) async fn run(context: &Context, call: UnitCall<'_>) -> anyhow::Result<()> {
    let to = Address::parse(call.entity).map_err(Failure::Usage)?;
    let api = context.api()?;
    let manifest = deployed_manifest(&api, &to.unit).await?;
    let (index, _) = manifest
        .interface()
        .entity(&to.entity)
        .map_err(Failure::Usage)?;
    let entity = &manifest.entities[index];
    let Some(name) = call.name else {
        return list(context, entity);
    };
    let handler = entity
        .items
        .iter()
        .find(|one| one.item.kind.has_callers() && one.item.name == name);
    let unknown = || {
        Failure::Usage(format!(
            "there is no handler `{name}`: `grid call {to}` lists them"
        ))
    };
    let handler = handler.ok_or_else(unknown)?;
    let Some(input) = &call.input else {
        let schemas = json!({"input": handler.input, "output": handler.output});
        return context.output.result(&schemas, || pretty(&schemas));
    };
    let entity = call.entity;
    let output: RawJson = match handler.item.kind {
        Kind::Command => {
            api.post(
                "/v1/unit-commands",
                &Request {
                    entity,
                    name,
                    input,
                },
                call.key,
            )
            .await?
        }
        _ => {
            let fields = [("entity", entity), ("name", name), ("input", input.get())];
            let fields = form_urlencoded::Serializer::new(String::new())
                .extend_pairs(fields)
                .finish();
            api.get(&format!("/v1/unit-queries?{fields}")).await?
        }
    };
    context
        .output
        .result(&output, || indented_json(output.get()))
}

fn list(context: &Context, entity: &EntityManifest) -> anyhow::Result<()> {
    let handlers = || {
        entity
            .items
            .iter()
            .filter(|one| one.item.kind.has_callers())
    };
    let all: Vec<_> = handlers().map(|one| &one.item).collect();
    context.output.result(&all, || {
        let mut rows = table(["call", "kind", "access", "description"]);
        for one in handlers() {
            rows.add_row([
                one.item.name.as_str(),
                one.item.kind.name(),
                &comma_separated(one.item.role_names()),
                &one.description,
            ]);
        }
        rows.to_string()
    })
}
