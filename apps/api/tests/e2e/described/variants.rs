//! Generates variants of a valid command from its entry in the call table: with each field in each wrong place or of a wrong
//! type, and repeated under its key over every transport. The [tester](super::api_tester) does so for each command that succeeds in it.

use gateway::calls::Call;
use reqwest::header::HeaderMap;
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::api_tester::fill_path;
use super::submitted;
use crate::harness::PARTITIONS;
use crate::harness::{Client, Grid, person, with_timeout};

/// The commands that store nothing, and return a new secret each time.
const FRESH_SECRETS: [&str; 4] = [
    "passkey_challenge",
    "renew_login",
    "start_totp",
    "video_key",
];
/// The other commands that store nothing.
const READ_ONLY: [&str; 6] = [
    "read_plan",
    "read_lots",
    "find_event_staff",
    "find_place",
    "find_sale_user",
    "check_video_key",
];

type Fields = Map<String, Value>;
/// A command's result, or the code and text of its error.
type Outcome = Result<Value, String>;

/// A way to send a command, named after the place of its extra fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Placement {
    QueryString,
    Body,
    BesideType,
    Data,
    /// The command's own fields are beside `type`.
    DataOfFlatMessage,
    BesideTypeInBatch,
    /// The key is the batch's.
    BesideCalls,
    DataOfBatch,
}

pub(super) struct RequestVariants<'a> {
    grid: &'a Grid,
    call: &'static Call,
    credentials: HeaderMap,
    socket: Client,
    key: String,
    /// Including the path's parameters.
    fields: Fields,
    pub(super) faults: Vec<String>,
}

fn plain(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

fn merged(mut object: Value, fields: &Fields) -> Value {
    for (name, value) in fields {
        object
            .as_object_mut()
            .expect("an object")
            .entry(name)
            .or_insert(value.clone());
    }
    object
}

impl<'a> RequestVariants<'a> {
    pub(super) async fn of(
        grid: &'a Grid,
        (call, ids): (&'static Call, &[&str]),
        request: &reqwest::Request,
    ) -> Self {
        let mut credentials = request.headers().clone();
        let key = credentials.remove("idempotency-key").expect("a key");
        let body = request.body().and_then(reqwest::Body::as_bytes);
        let mut fields: Fields = serde_json::from_slice(body.unwrap_or(b"{}")).expect("an object");
        fields.extend(
            call.path_params
                .iter()
                .cloned()
                .zip(ids.iter().map(|id| json!(id))),
        );
        let header = |name| Some((name, credentials.get(name)?.to_str().ok()?));
        let headers: Vec<_> = ["x-user-id", "x-roles", "authorization"]
            .into_iter()
            .filter_map(header)
            .collect();
        // Mode `trusted` has no anonymous WebSockets. The nil ID is that of anonymous HTTP callers.
        let socket = grid
            .try_connect(&format!("user_id={}", Uuid::nil()), &headers)
            .await;
        Self {
            grid,
            call,
            socket: socket.expect("a connection"),
            key: String::from_utf8_lossy(key.as_bytes()).into_owned(),
            credentials,
            fields,
            faults: Vec::new(),
        }
    }

    fn placements(&self) -> Vec<Placement> {
        let mut placements = vec![
            Placement::QueryString,
            Placement::Body,
            Placement::BesideType,
            Placement::Data,
        ];
        if self.call.is_flat {
            placements.push(Placement::DataOfFlatMessage);
        }
        if self.call.may_be_batched() {
            placements.extend([
                Placement::BesideTypeInBatch,
                Placement::BesideCalls,
                Placement::DataOfBatch,
            ]);
        }
        placements
    }

    async fn send(&mut self, placement: Placement, fields: &Fields, extra: &Fields) -> Outcome {
        let (name, key) = (self.call.name, &self.key);
        let keyed = |data| json!({"type": name, "key": key, "data": data});
        let batch = json!({"type": "batch", "key": key, "calls": [{"type": name, "data": fields}]});
        let message = match placement {
            Placement::QueryString => return self.by_http(fields, extra, &Fields::new()).await,
            Placement::Body => return self.by_http(fields, &Fields::new(), extra).await,
            Placement::BesideType => merged(keyed(json!(fields)), extra),
            Placement::Data => keyed(merged(json!(fields), extra)),
            Placement::DataOfFlatMessage => merged(keyed(json!(extra)), fields),
            Placement::BesideTypeInBatch => {
                json!({"type": "batch", "calls": [merged(keyed(json!(fields)), extra)]})
            }
            Placement::BesideCalls => merged(batch, extra),
            Placement::DataOfBatch => merged(
                batch,
                &Fields::from_iter([("data".to_owned(), json!(extra))]),
            ),
        };
        let reply = self.socket.request(message).await;
        let reply = reply.pointer("/data/answers/0").unwrap_or(&reply);
        match reply["type"] == "reply" {
            true => Ok(reply["data"].clone()),
            false => Err(format!(
                "{}: {}",
                plain(&reply["code"]),
                plain(&reply["message"])
            )),
        }
    }

    async fn by_http(&self, fields: &Fields, in_query: &Fields, in_body: &Fields) -> Outcome {
        let mut body = fields.clone();
        let ids: Vec<_> = self
            .call
            .path_params
            .iter()
            .filter_map(|name| body.remove(name))
            .map(|id| plain(&id))
            .collect();
        let path = fill_path(
            self.call.path,
            &ids.iter().map(String::as_str).collect::<Vec<_>>(),
        );
        let query: Vec<_> = in_query
            .iter()
            .map(|(name, value)| (name, plain(value)))
            .collect();
        let request = self
            .grid
            .http
            .request(self.call.method.clone(), self.grid.url(&path));
        let request = request
            .headers(self.credentials.clone())
            .header("idempotency-key", self.key.as_bytes());
        let request = request.query(&query).json(&merged(body.into(), in_body));
        let response = with_timeout("a response", request.send())
            .await
            .expect("a response");
        let is_success = response.status().is_success();
        let mut body: Fields = response.json().await.expect("an object");
        body.remove("ignored");
        match is_success {
            true => Ok(body.into()),
            false => Err(format!(
                "{}: {}",
                plain(&body["code"]),
                plain(&body["detail"])
            )),
        }
    }

    /// Expects a `bad_request` that names the field, and no command in the grid.
    async fn expect_rejected(
        &mut self,
        placement: Placement,
        name: &str,
        (fields, extra): (&Fields, &Fields),
    ) {
        submitted::take();
        let outcome = self.send(placement, fields, extra).await;
        let is_clear = |error: &String| {
            error.starts_with("bad_request")
                && error.contains(name)
                && !error.contains("struct ")
                && !error.contains(" column ")
        };
        if !outcome.as_ref().is_err_and(is_clear) || !submitted::take().is_empty() {
            self.faults.push(format!(
                "{:?}, {placement:?}, `{name}`, {extra:?}: {outcome:?}",
                self.call
            ));
        }
    }

    /// Run this before the command itself, while it would still succeed.
    pub(super) async fn misplace_each_field(&mut self) {
        let schema = self.call.request_schema().unwrap_or_default();
        let declared = schema["properties"]
            .as_object()
            .cloned()
            .unwrap_or_default();
        let (fields, names) = (
            self.fields.clone(),
            merged(json!({"key": 0, "dry_run": 0}), &declared),
        );
        for name in names.as_object().expect("an object").keys() {
            let in_path = self.call.path_params.contains(name);
            let only = |value: Value| Fields::from_iter([(name.clone(), value)]);
            let mut rest = fields.clone();
            let given = rest.remove(name).filter(|value| {
                ![json!(null), json!(false), declared[name]["default"].clone()].contains(value)
            });
            for placement in self.placements() {
                let is_wrong_place = match placement {
                    Placement::Body => in_path || !declared.contains_key(name),
                    Placement::Data => !declared.contains_key(name),
                    Placement::BesideType
                    | Placement::BesideTypeInBatch
                    | Placement::BesideCalls => name != "id" && name != "key",
                    Placement::QueryString
                    | Placement::DataOfFlatMessage
                    | Placement::DataOfBatch => true,
                };
                if !is_wrong_place {
                    continue;
                }
                // An ID beside `type` makes a message flat, and then the error may be about any field of its `data`.
                let named = if in_path && self.call.is_flat {
                    "`"
                } else {
                    name
                };
                self.expect_rejected(placement, named, (&fields, &only(json!(person(777)))))
                    .await;
                if let Some(value) = given.clone().filter(|_| !in_path) {
                    self.expect_rejected(placement, name, (&rest, &only(value)))
                        .await;
                }
            }
            // A unit's input, and a space's value or patch, may be any JSON.
            if declared.contains_key(name) && !["input", "value", "patch"].contains(&name.as_str())
            {
                let is_flag = declared[name]["type"].to_string().contains("boolean");
                rest.extend(only(if is_flag { json!([7]) } else { json!(true) }));
                for placement in [Placement::Body, Placement::Data] {
                    self.expect_rejected(placement, name, (&rest, &Fields::new()))
                        .await;
                }
            }
        }
    }

    /// Repeats the command that has just returned `first`: as it was, and with unknown and redundant fields.
    pub(super) async fn repeat(&mut self, first: &Value) {
        let (applied, fields, name) = (submitted::take(), self.fields.clone(), self.call.name);
        let is_fresh = FRESH_SECRETS.contains(&name);
        if applied.is_empty() && !is_fresh && !READ_ONLY.contains(&name) {
            self.faults.push(format!("{name} submitted no command"));
        }
        let harmless = merged(json!({"utm_source": "newsletter"}), &fields);
        for placement in self.placements() {
            let extra = harmless
                .as_object()
                .cloned()
                .filter(|_| placement != Placement::Body && placement != Placement::Data);
            let outcome = self
                .send(placement, &fields, &extra.unwrap_or_default())
                .await;
            let is_applied_once = match name {
                // Each attempt also adds the guest to a set, which completes an interrupted first attempt.
                "confirm_mail" => submitted::take().difference(&applied).count() == 1,
                // A repeated lease is confirmed by one command, which changes nothing.
                "space_take" | "space_renew" => submitted::take().difference(&applied).count() <= 1,
                // Each attempt renews the record of the bidder's mailbox, and of their billing details.
                "register_to_bid" => submitted::take().difference(&applied).count() <= 2,
                // Each attempt records its author and its outcome. A slow record goes to several partitions under one key.
                _ if self.call.destroys.is_some() => {
                    let commands = submitted::take();
                    let keys: std::collections::BTreeSet<_> = commands
                        .difference(&applied)
                        .map(|command| command.rsplit_once(' ').expect("a partition").0)
                        .collect();
                    // An erasure also begins and ends in each partition.
                    keys.len() == 2 + 2 * PARTITIONS as usize * usize::from(name == "forget_person")
                }
                _ => submitted::take().is_subset(&applied),
            };
            let is_right = match &outcome {
                // A replayed login must get no tokens.
                outcome if name == "log_in" => outcome
                    .as_ref()
                    .is_err_and(|error| error.starts_with("code_expired")),
                outcome => outcome
                    .as_ref()
                    .is_ok_and(|again| is_fresh || is_same(again, first)),
            };
            if !is_applied_once || !is_right {
                self.faults.push(format!("{name} repeated, {placement:?}, applied once: {is_applied_once}, {outcome:?} after {first}"));
            }
        }
    }
}

/// A waiting room's replies include its current state, which moves on by itself.
fn is_same(again: &Value, first: &Value) -> bool {
    again == first
        || first
            .get("commitment")
            .is_some_and(|commitment| again["commitment"] == *commitment)
}
