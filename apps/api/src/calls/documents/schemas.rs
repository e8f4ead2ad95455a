//! The schemas of all requests, responses and events.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use app_api_core::protocol::view::{
    AuctionEventData, AuctionView, EventSnapshotData, HoldExpiredData, PriceChangedData,
    SeatsChangedData,
};
use app_api_core::protocol::waiting::{PassView, PositionData};
use app_api_core::topics::compact::{CompactSnapshotData, SeatsPackedData};
use app_api_core::topics::table::TOPIC_KINDS;
use gateway::calls::{cached, partial};
use gateway::protocol::schema::{SchemaFn, describe};
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};

use crate::calls::{CALLS, domain_codes};

/// Marks the generated parts of a document.
pub(super) const MARK: &str = "x-declared";

/// The released and the current name of each renamed type. Clients may still import or refer to the released one.
pub(super) const RENAMED_TYPES: &[(&str, &str)] = &[
    ("AskWhom", "RecipientQuery"),
    ("ChatStands", "ChatPosition"),
    ("InvoiceStands", "InvoiceStatus"),
    ("LoginSays", "LoginProfile"),
    ("NewsCame", "NotificationAdded"),
    ("SpanFigures", "IntervalFigures"),
    ("Staff2", "StaffList"),
    ("TicketCame", "TicketReceived"),
    ("WayFigures", "PaymentMethodFigures"),
    ("Whom", "Recipient"),
    ("Why", "AssignmentReason"),
];

/// How a topic is named in its messages.
#[derive(Clone, Copy)]
pub(super) enum Topic {
    /// By the field that has its id.
    By(&'static str),
    Named(&'static str),
}

/// A message of a topic.
pub(super) struct Event {
    pub(super) name: String,
    pub(super) topic: Topic,
    pub(super) summary: String,
    pub(super) data: Value,
    /// Which of `cursor` and `timestamp` it always has.
    pub(super) has: &'static [&'static str],
}

pub(super) struct ApiSchemas {
    /// The request and response schemas, by call name.
    pub(super) calls: BTreeMap<&'static str, (Option<Value>, Value)>,
    pub(super) events: Vec<Event>,
    pub(super) snapshots: Vec<(Topic, Value)>,
    pub(super) schemas: Map<String, Value>,
    /// For requests, and for responses. They know the names of those schemas.
    pub(super) generators: [SchemaGenerator; 2],
}

/// The fields of an event that is sent singly, in the feed's order.
const EACH: &[&str] = &["cursor", "timestamp"];

fn generator(settings: SchemaSettings) -> SchemaGenerator {
    let settings = settings.with(|settings| {
        settings.definitions_path = "/components/schemas".into();
        settings.meta_schema = None;
    });
    settings.into_generator()
}

impl ApiSchemas {
    pub(super) fn new() -> Self {
        let mut reading = generator(SchemaSettings::draft2020_12());
        let mut writing = generator(SchemaSettings::draft2020_12().for_serialize());
        let mut output_schema =
            |describe: SchemaFn| without_nulls(describe(&mut writing).to_value());
        let calls = CALLS.iter().map(|call| {
            let sent = call.request.map(|sent| sent(&mut reading).to_value());
            (call.name, (sent, output_schema(call.response)))
        });
        let mut calls: BTreeMap<_, _> = calls.collect();
        let mut events = of_auctions_and_events(&mut output_schema);
        let mut snapshots = vec![
            (
                Topic::By("auction_id"),
                output_schema(describe::<AuctionView>),
            ),
            (
                Topic::By("event_id"),
                output_schema(describe::<EventSnapshotData<'_>>),
            ),
            (
                Topic::By("event_id"),
                output_schema(describe::<CompactSnapshotData<'_>>),
            ),
        ];
        for declared in TOPIC_KINDS {
            let topic = Topic::Named(declared.kind.name);
            snapshots.push((topic, output_schema(declared.snapshot)));
            events.extend(declared.events.iter().map(|(name, data)| Event {
                name: (*name).to_owned(),
                topic,
                summary: format!(
                    "Sent to the subscribers of the topic `{}` that it concerns.",
                    declared.kind.name
                ),
                data: output_schema(*data),
                has: EACH,
            }));
        }
        let generators = [reading.clone(), writing.clone()];
        let outputs = writing.take_definitions(true).into_iter();
        let mut schemas: Map<_, _> = outputs
            .map(|(name, of)| (name, without_nulls(of)))
            .collect();
        // A type that is both sent and returned keeps its request schema, which requires less.
        schemas.extend(reading.take_definitions(true));
        for call in CALLS.iter().filter(|call| call.takes_partial) {
            let (sent, answer) = calls.get_mut(call.name).expect("described above");
            partial::describe_request(resolve(sent.get_or_insert_default(), &mut schemas));
            describe_response(resolve(answer, &mut schemas));
        }
        for call in CALLS.iter().filter(|call| call.has_read_field()) {
            let (sent, _) = calls.get_mut(call.name).expect("described above");
            cached::describe_request(resolve(sent.get_or_insert_default(), &mut schemas));
        }
        for schema in schemas.values_mut() {
            name_choices(schema);
            schema[MARK] = true.into();
        }
        Self {
            calls,
            events,
            snapshots,
            schemas,
            generators,
        }
    }

    /// Adds the schemas that a document refers to, and the error codes.
    pub(super) fn add_schemas(&self, document: &mut Value) {
        let mut wanted = BTreeSet::new();
        named_in(document, &mut wanted);
        let schemas = &mut document["components"]["schemas"];
        while let Some(name) = wanted.pop_first() {
            match (schemas.get(&name), self.schemas.get(&name)) {
                (None, Some(schema)) => {
                    named_in(schema, &mut wanted);
                    schemas[&name] = schema.clone();
                }
                (Some(known), Some(_)) => {
                    assert!(is_declared(known), "{name} is described by hand too")
                }
                (known, None) => assert!(known.is_some(), "{name} is not described"),
            }
        }
        for &(released, current) in RENAMED_TYPES {
            assert!(self.schemas.contains_key(current), "{current} is gone");
            assert!(!self.schemas.contains_key(released), "{released} is reused");
            if schemas.get(current).is_some() {
                let target = format!("#/components/schemas/{current}");
                schemas[released] = json!({"$ref": target, "deprecated": true, MARK: true});
            }
        }
        let codes = schemas["Code"]["enum"].as_array_mut().expect("codes");
        codes.extend(domain_codes().into_iter().map(Value::from));
    }
}

/// The schema itself, or the named one that it refers to.
fn resolve<'a>(schema: &'a mut Value, named: &'a mut Map<String, Value>) -> &'a mut Value {
    let name = schema["$ref"].as_str().and_then(|to| to.rsplit('/').next());
    match name.and_then(|name| named.get_mut(name)) {
        Some(target) => target,
        None => schema,
    }
}

fn of_auctions_and_events(output_schema: &mut impl FnMut(SchemaFn) -> Value) -> Vec<Event> {
    let event = |name: &str, field, has, summary: &str, data| Event {
        name: name.to_owned(),
        topic: Topic::By(field),
        summary: summary.to_owned(),
        data,
        has,
    };
    let mut events = vec![
        event(
            "price_changed",
            "auction_id",
            EACH,
            "Replaces bid and extension events for subscribers who requested merged updates.",
            output_schema(describe::<PriceChangedData>),
        ),
        event(
            "seats_changed",
            "event_id",
            &["cursor"],
            "Merged seat changes: at most one message every 200 ms, with the latest states.",
            output_schema(describe::<SeatsChangedData<'_>>),
        ),
        event(
            "seats_packed",
            "event_id",
            &["cursor"],
            "Replaces `seats_changed` for subscribers with `compact`.",
            output_schema(describe::<SeatsPackedData>),
        ),
        event(
            "hold_expired",
            "event_id",
            &[],
            "Sent only to the hold's buyer.",
            output_schema(describe::<HoldExpiredData<'_>>),
        ),
        event(
            "queue_position",
            "event_id",
            &[],
            "A waiting user's latest position. Older positions are dropped.",
            output_schema(describe::<PositionData>),
        ),
        event(
            "admitted",
            "event_id",
            &[],
            "The pass that is needed to hold this event's seats.",
            output_schema(describe::<PassView>),
        ),
    ];
    let each = output_schema(describe::<AuctionEventData>);
    for data in each["anyOf"].as_array().expect("one schema per event") {
        let name = data["title"].as_str().expect("its type");
        events.push(event(
            name,
            "auction_id",
            EACH,
            "Sent to all of the auction's subscribers.",
            data.clone(),
        ));
    }
    events
}

/// An optional field of a response is omitted and never null, unless it is marked `nullable`.
pub(super) fn without_nulls(mut schema: Value) -> Value {
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let fields = schema.get_mut("properties").and_then(Value::as_object_mut);
    for (name, field) in fields.into_iter().flatten() {
        if !required.contains(&json!(name)) && field.get("nullable").is_none() {
            never_null(field);
        }
    }
    let inner: Vec<&mut Value> = match &mut schema {
        Value::Object(fields) => fields.values_mut().collect(),
        Value::Array(items) => items.iter_mut().collect(),
        _ => Vec::new(),
    };
    for value in inner {
        *value = without_nulls(value.take());
    }
    schema
}

pub(super) fn never_null(field: &mut Value) {
    if let Some(Value::Array(values)) = field.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if let Some([kind, null]) = field["type"].as_array().map(Vec::as_slice)
        && null == "null"
    {
        field["type"] = kind.clone();
    }
    if let Some([Value::Object(kind), null]) = field["anyOf"].as_array().cloned().as_deref()
        && null["type"] == "null"
        && let Some(field) = field.as_object_mut()
    {
        field.remove("anyOf");
        field.extend(kind.clone());
    }
}

/// The names of the schemas that a value refers to.
pub(super) fn named_in(value: &Value, names: &mut BTreeSet<String>) {
    match value {
        Value::String(text) => names.extend(
            text.strip_prefix("#/components/schemas/")
                .map(str::to_owned),
        ),
        Value::Array(items) => items.iter().for_each(|item| named_in(item, names)),
        Value::Object(fields) => fields.values().for_each(|field| named_in(field, names)),
        _ => {}
    }
}

/// Writes a choice of constants as an `enum`, which all client generators understand.
pub(super) fn name_choices(schema: &mut Value) {
    let Some(fields) = schema.as_object_mut() else {
        return;
    };
    let choices = fields.get("oneOf").and_then(Value::as_array).cloned();
    let is_constant = |choice: &Value| choice["const"].is_string();
    if let Some(choices) = choices.filter(|choices| choices.iter().all(is_constant)) {
        let mut words = fields["description"]
            .as_str()
            .unwrap_or_default()
            .to_owned();
        for choice in &choices {
            let of_choice = choice["description"].as_str().unwrap_or_default();
            write!(words, "\n{}: {of_choice}", choice["const"]).expect("in memory");
        }
        fields.remove("oneOf");
        fields.insert("type".to_owned(), "string".into());
        fields.insert("description".to_owned(), words.into());
        let values = choices.iter().map(|choice| choice["const"].clone());
        fields.insert("enum".to_owned(), values.collect());
    }
    let properties = fields.get_mut("properties").and_then(Value::as_object_mut);
    properties
        .into_iter()
        .flatten()
        .for_each(|(_, property)| name_choices(property));
}

fn is_declared(value: &Value) -> bool {
    value.get(MARK).is_some()
}

/// Adds the fields of `Partial` to the schema of a response.
fn describe_response(schema: &mut Value) {
    schema["properties"]["is_partial"] = json!({
        "type": "boolean",
        "description": "True if the list may be incomplete: partitions are missing, or a search reached its work limit.",
    });
    schema["properties"]["missing_partitions"] = json!({
        "type": "integer",
        "minimum": 1,
        "description": "How many partitions did not answer. Only with `partial`.",
    });
}
