//! The calls' types in `calls.d.ts`.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::schemas::{ApiSchemas, RENAMED_TYPES};
use crate::calls::{CALLS, domain_codes};

/// The type that a schema describes.
fn typescript(schema: &Value) -> String {
    if let Some(reference) = schema["$ref"].as_str() {
        return reference.rsplit('/').next().unwrap_or_default().to_owned();
    }
    if let Some(value) = schema.get("const") {
        return value.to_string();
    }
    for choice in ["anyOf", "oneOf"] {
        if let Some(types) = schema[choice].as_array() {
            return types.iter().map(typescript).collect::<Vec<_>>().join(" | ");
        }
    }
    if let Some(values) = schema["enum"].as_array() {
        let values = values.iter().map(ToString::to_string);
        return values.collect::<Vec<_>>().join(" | ");
    }
    match &schema["type"] {
        Value::Array(types) => {
            let types = types.iter().map(|kind| {
                let mut one = schema.clone();
                one["type"] = kind.clone();
                typescript(&one)
            });
            types.collect::<Vec<_>>().join(" | ")
        }
        Value::String(kind) => match kind.as_str() {
            "integer" | "number" => "number".to_owned(),
            "array" => format!("Array<{}>", typescript(&schema["items"])),
            "object" => match schema
                .get("additionalProperties")
                .filter(|of| of.is_object())
            {
                Some(of) => format!("Record<string, {}>", typescript(of)),
                None => fields(schema),
            },
            other => other.to_owned(),
        },
        _ => "unknown".to_owned(),
    }
}

fn fields(schema: &Value) -> String {
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let mut text = "{\n".to_owned();
    let properties = schema["properties"].as_object().into_iter().flatten();
    for (name, property) in properties {
        if let Some(words) = property["description"].as_str() {
            let words = words.replace('\n', " ");
            writeln!(text, "  /** {words} */").expect("in memory");
        }
        let mark = if required.contains(&json!(name)) {
            ""
        } else {
            "?"
        };
        let kind = typescript(property);
        writeln!(text, "  {name}{mark}: {kind};").expect("in memory");
    }
    text + "}"
}

pub(super) fn types(described: &ApiSchemas) -> String {
    let mut text =
        "/** The request and response types of `Spacegrid.call`, generated from the gateway's call table. */\n"
            .to_owned();
    for (name, schema) in &described.schemas {
        if let Some(words) = schema["description"].as_str() {
            write!(text, "\n/** {} */", words.replace('\n', " ")).expect("in memory");
        }
        let kind = typescript(schema);
        write!(text, "\nexport type {name} = {kind};\n").expect("in memory");
    }
    for (released, current) in RENAMED_TYPES {
        writeln!(text, "\n/** @deprecated Use `{current}`. */").expect("in memory");
        writeln!(text, "export type {released} = {current};").expect("in memory");
    }
    let codes = format!("\"{}\"", domain_codes().join("\" | \""));
    write!(
        text,
        "\n/** The code of a rejection. */\nexport type RefusalCode = {codes};\n"
    )
    .expect("in memory");
    text.push_str(
        "\n/** The request and the response of each call, by its released name. */\nexport interface Calls {\n",
    );
    for (name, (sent, answer)) in &described.calls {
        let with_path_params = CALLS
            .named(name)
            .filter(|call| !call.path_params.is_empty());
        let sent = with_path_params.map_or_else(|| sent.clone(), |call| call.request_schema());
        let mut sent = sent.as_ref().map_or("undefined".to_owned(), typescript);
        if CALLS
            .named(name)
            .is_some_and(|call| call.takes_partial && !call.takes_input())
        {
            sent.push_str(" | undefined");
        }
        let answer = typescript(answer);
        writeln!(text, "  {name}: {{ sent: {sent}; answer: {answer} }};").expect("in memory");
    }
    text + "}\n"
}
