//! The admin routes in `openapi.json`.

use std::collections::BTreeSet;

use gateway::admin::description::{Content, Description};
use gateway::admin::routes::PREFIX;
use gateway::admin::table::AdminRoute;
use gateway::protocol::schema::SchemaFn;
use processing_unit::UnitKind as _;
use schemars::SchemaGenerator;
use serde_json::{Map, Value, json};

use super::openapi::{add_alias, in_path, in_query};
use super::schemas::{ApiSchemas, MARK, name_choices, never_null, without_nulls};

/// The admin routes' own types are written in place, except for these, which releases have named.
const NAMED: [&str; 4] = ["Bidder", "Holder", "OutboxJob", "SpaceSummary"];

/// The paths that a gateway without applications has too.
pub(super) fn platform_paths() -> BTreeSet<String> {
    let routes =
        gateway::admin::routes::routes().merge(gateway::admin::records::platform_records_route());
    let paths = routes.table.iter().map(|route| route.path);
    paths.map(|path| format!("{PREFIX}{path}")).collect()
}

pub(super) fn amend(described: &ApiSchemas, document: &mut Value) {
    let mut writer = Writer {
        generators: described.generators.clone(),
        of_calls: &described.schemas,
        named: Map::new(),
    };
    let routes = gateway::admin::routes::routes()
        .merge(crate::admin::admin_routes())
        .table;
    let released: Vec<_> = routes
        .iter()
        .filter_map(|route| Some(route.description.released?.0))
        .collect();
    for route in routes
        .iter()
        .filter(|route| !released.contains(&route.path))
    {
        let Description {
            id,
            summary,
            released,
            ..
        } = route.description;
        assert!(summary.len() > 10, "{} is not described", route.path);
        let (first_path, first_id) = released.unwrap_or((route.path, id));
        let (method, first_path) = (route.method.to_lowercase(), format!("{PREFIX}{first_path}"));
        document["paths"][&first_path][&method] = writer.operation(route, first_id);
        if released.is_some() {
            add_alias(
                document,
                [&method, &first_path, &format!("{PREFIX}{}", route.path), id],
            );
        }
    }
    let job_kinds = json!(app_rules::WithApps.job_kinds());
    writer.named["OutboxJob"]["properties"]["kind"]["enum"] = job_kinds.clone();
    document["paths"]["/admin/v1/outbox/retry"]["post"]["parameters"][0]["schema"]["enum"] =
        job_kinds;
    for (name, schema) in writer.named {
        document["components"]["schemas"][name] = schema;
    }
}

struct Writer<'a> {
    /// For requests, and for responses.
    generators: [SchemaGenerator; 2],
    of_calls: &'a Map<String, Value>,
    named: Map<String, Value>,
}

impl Writer<'_> {
    fn schema(&mut self, describe: SchemaFn, is_response: bool) -> Value {
        let generator = &mut self.generators[usize::from(is_response)];
        let mut schema = describe(generator).to_value();
        let definitions = generator.definitions().clone();
        self.write_in_place(&mut schema, &definitions);
        match is_response {
            true => without_nulls(schema),
            false => schema,
        }
    }

    fn write_in_place(&mut self, schema: &mut Value, definitions: &Map<String, Value>) {
        let name = schema["$ref"]
            .as_str()
            .and_then(|to| to.rsplit('/').next())
            .unwrap_or_default()
            .to_owned();
        if let Some(mut own) = definitions
            .get(&name)
            .filter(|_| !self.of_calls.contains_key(&name))
            .cloned()
        {
            self.write_in_place(&mut own, definitions);
            name_choices(&mut own);
            if NAMED.contains(&name.as_str()) {
                own[MARK] = true.into();
                self.named.insert(name, without_nulls(own));
            } else {
                let beside = schema
                    .as_object()
                    .into_iter()
                    .flatten()
                    .filter(|(key, _)| *key != "$ref");
                beside.for_each(|(key, value)| own[key] = value.clone());
                *schema = own;
            }
            return;
        }
        match schema {
            Value::Object(fields) => fields
                .values_mut()
                .for_each(|it| self.write_in_place(it, definitions)),
            Value::Array(items) => items
                .iter_mut()
                .for_each(|it| self.write_in_place(it, definitions)),
            _ => {}
        }
    }

    fn content(&mut self, content: Content, is_response: bool) -> Value {
        match content {
            Content::Json(describe) => {
                json!({"application/json": {"schema": self.schema(describe, is_response)}})
            }
            Content::Other(media_type) => json!({media_type: {}}),
        }
    }

    fn parameters(
        &mut self,
        AdminRoute {
            path, description, ..
        }: &AdminRoute,
    ) -> Vec<Value> {
        let mut all = in_path(path);
        for (name, values) in &description.choices {
            let parameter = all.iter_mut().find(|parameter| parameter["name"] == *name);
            parameter.expect("a parameter of the path")["schema"]["enum"] = json!(values);
        }
        if let Some(query) = description.query {
            let schema = self.schema(query, false);
            let named = schema["$ref"]
                .as_str()
                .and_then(|to| self.of_calls.get(to.rsplit('/').next()?));
            all.extend(in_query(named.unwrap_or(&schema)));
        }
        for (name, help, describe) in &description.parameters {
            let with_null = self.schema(*describe, false);
            let mut schema = with_null.clone();
            never_null(&mut schema);
            all.push(json!({"name": name, "in": "query", "required": schema == with_null, "description": help, "schema": schema}));
        }
        let key = json!({"$ref": "#/components/parameters/IdempotencyKey"});
        all.extend(description.takes_idempotency_key.then_some(key));
        all
    }

    fn operation(&mut self, route: &AdminRoute, id: &str) -> Value {
        let description = &route.description;
        let report =
            json!({"application/json": {"schema": {"$ref": "#/components/schemas/Report"}}});
        let content = description
            .response
            .map_or(report, |response| self.content(response, true));
        let mut operation = json!({
            MARK: true,
            "operationId": id,
            "summary": description.summary,
            "security": [{"admin": []}],
            "parameters": self.parameters(route),
            "responses": {"200": {"description": "Success.", "content": content}},
        });
        for (name, meaning) in &description.headers {
            operation["responses"]["200"]["headers"][name] =
                json!({"description": meaning, "schema": {"type": "string"}});
        }
        if let Some(body) = description.body {
            operation["requestBody"] =
                json!({"required": true, "content": self.content(body, false)});
        }
        let too_large = description.body.map(|_| "413");
        for status in ["400", "401", "403", "404", "409", "503"]
            .into_iter()
            .chain(too_large)
        {
            operation["responses"][status] = json!({"$ref": "#/components/responses/Problem"});
        }
        operation
    }
}
