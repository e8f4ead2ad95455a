//! `grid call`: lists, describes and makes the gateway's calls.
//!
//! Output shows standard names and paths. Requests use the released path, which older gateways also serve.

use std::collections::BTreeMap;
use std::io::Read as _;

use clap::Args;
use cli_shared::api::escape;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{comma_separated, table};
use data_pump::audit::indented_json;
use gateway::calls::{Call, CallTable, Permission};
use processing_unit::units::RawJson;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::call_unit::{self, UnitCall};
use crate::application::CliApplication;
use crate::common::confirm::confirm_on_terminal;

/// The longest JSON that is read from standard input, in bytes.
const INPUT_BYTES_MAX: u64 = 1 << 20;

/// `grid call`
#[derive(Debug, Args)]
pub(crate) struct CallArgs {
    /// Name of the call, or a deployed unit's entity as UNIT/TYPE/ID; omit it to list all calls
    pub(crate) name: Option<String>,
    /// The entity's command or query; omit it to list them
    handler: Option<String>,
    /// Request body as JSON; `-` reads it from standard input
    #[arg(long = "with", value_name = "JSON", allow_hyphen_values = true)]
    with: Option<String>,
    /// Idempotency key, which makes the command safe to retry
    #[arg(long)]
    key: Option<String>,
    /// Show the call's parameters without making the call
    #[arg(long)]
    describe: bool,
    /// Do not ask before a destructive call on a terminal
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(
    apps: &dyn CliApplication,
    context: &Context,
    args: CallArgs,
) -> anyhow::Result<()> {
    let calls = apps.calls();
    let Some(name) = &args.name else {
        return list(calls, context);
    };
    if name.contains('/') {
        let call = UnitCall {
            entity: name,
            name: args.handler.as_deref(),
            input: (!args.describe).then(|| input(&args)).transpose()?,
            key: args.key.as_deref(),
        };
        return call_unit::run(context, call).await;
    }
    if let Some(extra) = &args.handler {
        let advice = "give the input with --with, or write a unit's entity as UNIT/TYPE/ID";
        return Err(Failure::Usage(format!("unexpected argument {extra}: {advice}")).into());
    }
    let call = calls.named(name).ok_or_else(|| {
        let names = comma_separated(calls.iter().map(Call::standard_name));
        Failure::Usage(format!("there is no call {name}; there are {names}"))
    })?;
    if args.describe {
        let schema = call.request_schema().unwrap_or_else(|| json!({}));
        return context
            .output
            .result(&schema, || description(call, &schema));
    }
    let api = context.api()?;
    let mut request: Fields = input(&args)?;
    if call.destroys.is_some() {
        let fields = serde_json::to_value(&request)?;
        let effect = apps.preview(&api, call.standard_name(), &fields);
        confirm_on_terminal(context.output, args.yes, effect).await?;
    }
    let path = address(call, &mut request)?;
    let answer: RawJson = match call.is_command() {
        true => {
            api.command(call.method.clone(), &path, &request, args.key.as_deref())
                .await?
        }
        false => api.get(&format!("{path}{}", query(&request))).await?,
    };
    let text = || indented_json(answer.get());
    context.output.result(&answer, text)
}

/// A request's fields stay JSON text, so that their numbers are not rounded.
type Fields = BTreeMap<String, RawJson>;

fn as_text(value: &RawJson) -> Option<String> {
    serde_json::from_str(value.get()).ok()
}

/// The JSON of `--with`.
fn input<T: DeserializeOwned>(args: &CallArgs) -> anyhow::Result<T> {
    let mut text = args.with.as_deref().unwrap_or("{}").to_owned();
    if text == "-" {
        text.clear();
        let mut input = std::io::stdin().lock().take(INPUT_BYTES_MAX);
        input.read_to_string(&mut text)?;
    }
    let request = serde_json::from_str(&text);
    Ok(request.map_err(|error| Failure::Usage(format!("--with is not valid JSON: {error}")))?)
}

/// Builds the released path, moving its parameters out of the request body.
fn address(call: &Call, request: &mut Fields) -> Result<String, Failure> {
    let mut fields = call.path_params.iter();
    let parts = call.path.split('/').map(|part| {
        let Some(field) = part.starts_with('{').then(|| fields.next()).flatten() else {
            return Ok(part.to_owned());
        };
        let given = request.remove(field).as_ref().and_then(as_text);
        let given = given.as_deref().map(escape);
        given.ok_or_else(|| {
            Failure::Usage(format!("--with lacks `{field}`, which must be a string"))
        })
    });
    Ok(parts.collect::<Result<Vec<_>, _>>()?.join("/"))
}

/// Encodes a query's fields as a URL query string.
fn query(request: &Fields) -> String {
    let mut query = form_urlencoded::Serializer::new(String::new());
    for (name, value) in request {
        let text = as_text(value).unwrap_or_else(|| value.get().to_owned());
        query.append_pair(name, &text);
    }
    match query.finish() {
        empty if empty.is_empty() => empty,
        query => format!("?{query}"),
    }
}

fn list(calls: &CallTable, context: &Context) -> anyhow::Result<()> {
    let access = |call: &Call| match call.permission() {
        Permission::Public => "public",
        Permission::PublicByDefault => "public, unless viewing needs a login",
        Permission::Owner => "logged-in users, also by emailed link",
        Permission::LoggedIn => "logged-in users",
        Permission::Application(spec) => spec.description,
        Permission::Staff => "managers",
    };
    let all: Vec<_> = calls
        .iter()
        .map(|call| {
            json!({
                "name": call.name,
                "path": call.path,
                "standard_name": call.standard_name(),
                "standard_path": call.standard_path(),
                "who": access(call),
                "summary": call.summary(),
            })
        })
        .collect();
    context.output.result(&all, || {
        let mut rows = table(["call", "access", "description"]);
        for call in calls.iter() {
            rows.add_row([
                call.standard_name().to_owned(),
                access(call).to_owned(),
                call.summary(),
            ]);
        }
        format!("{rows}\n\ngrid call NAME --describe lists a call's parameters")
    })
}

fn description(call: &Call, schema: &Value) -> String {
    let mut rows = table(["field", "", "description"]);
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let is_required = required.contains(&json!(name));
        rows.add_row([
            name.clone(),
            if is_required { "" } else { "optional" }.to_owned(),
            field["description"].as_str().unwrap_or_default().to_owned(),
        ]);
    }
    format!(
        "{}: {} {}\n{}\n{rows}\n\n--json prints the whole schema",
        call.standard_name(),
        call.method,
        call.standard_path(),
        call.summary()
    )
}
