//! Lists a unit's open requests, and takes an operator's final answer to one.

use std::time::Instant;

use axum::extract::Path;
use axum::http::Uri;
use processing_unit::LEVEL_UNIT_CHANGES;
use processing_unit::units::compatibility::check_value;
use processing_unit::units::limits::{TASK_BYTES_MAX, TEXT_BYTES_MAX};
use processing_unit::units::requests::{FinalAnswer, Response};
use processing_unit::units::{Address, Answer, Command, Json, Kind, Query, check_name};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use super::changes::{check_operator, refused};
use super::inspection::{bad_cursor, page, parameters, resolve_address};
use super::repairs::{active_manifest, parse, run};
use super::{query_all, require_deployed};
use crate::acts::Author;
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};
use crate::units::query_latest;

/// Has exactly one of `ok`, `rejected` and `not_done`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AnswerRequest {
    /// `type/id`.
    entity: String,
    request: Uuid,
    /// The output, as JSON in a string.
    ok: Option<String>,
    /// The error code.
    rejected: Option<String>,
    #[serde(default)]
    not_done: bool,
    /// Explains `rejected` or `not_done`.
    message: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Answered {
    request: Uuid,
    /// The answer waits for the last attempt to end.
    pending: bool,
}

impl AnswerRequest {
    /// The answer's name, and the answer.
    fn response(&self) -> Result<(&'static str, Response), Failure> {
        let message = self.message.as_deref();
        let message = message
            .unwrap_or("an operator has ended the request")
            .to_owned();
        match (&self.ok, self.rejected.clone(), self.not_done) {
            _ if message.len() > TEXT_BYTES_MAX => Err(Failure::bad_request(format!(
                "the message has at most {TEXT_BYTES_MAX} bytes"
            ))),
            (Some(output), None, false) if self.message.is_none() => {
                Ok(("ok", Response::Ok(parse("output", output, TASK_BYTES_MAX)?)))
            }
            (None, Some(code), false) => {
                check_name(&code).map_err(Failure::bad_request)?;
                Ok(("rejected", Response::Rejected { code, message }))
            }
            (None, None, true) => Ok(("not_done", Response::NotDone(message))),
            _ => Err(Failure::bad_request(
                "send one of `ok`, `rejected` and `not_done`; `ok` takes no message",
            )),
        }
    }
}

fn check_feature_level(shared: &Shared) -> Result<(), Failure> {
    let advice = "requests can be listed and answered only after `grid upgrade finish`";
    match shared.grid.client.feature_level() >= LEVEL_UNIT_CHANGES {
        true => Ok(()),
        false => Err(refused(advice)),
    }
}

pub(super) async fn list(shared: SharedState, Path(unit): Path<String>, uri: Uri) -> HttpResult {
    check_feature_level(&shared)?;
    let [after] = parameters(&uri, ["after"])?;
    let after = after.map_or(Ok(Uuid::nil()), |text| text.parse::<Uuid>());
    let after = after.map_err(|_| bad_cursor())?;
    let query = |home| Query::Requests {
        home,
        unit: unit.clone(),
        after,
    };
    let (answers, unreachable) = query_all(&shared, query).await;
    let mut found = Vec::new();
    for (_, answer) in answers {
        if let Answer::Requests(requests) = answer {
            found.extend(requests);
        }
    }
    if found.is_empty() && !unreachable.contains(&0) {
        require_deployed(&shared, &unit).await?;
    }
    found.sort_by_key(|request| request.id);
    ok(&page(found, unreachable, |last| last.id.to_string()))
}

/// The reason why the output fits none of the schemas, if there are any.
fn mismatch<'a>(schemas: impl IntoIterator<Item = &'a Value>, output: &Json) -> Option<String> {
    let mut reason = None;
    for schema in schemas {
        reason = Some(check_value(schema, output).err()?);
    }
    reason
}

/// An answer cannot be taken back, so a typo in its output must not end the request.
async fn check_output(
    shared: &Shared,
    from: &Address,
    id: Uuid,
    output: &Json,
) -> Result<(), Failure> {
    let query = Query::Requests {
        home: from.key,
        unit: from.unit.clone(),
        after: Uuid::from_u128(id.as_u128().saturating_sub(1)),
    };
    let Answer::Requests(open) = query_latest(&shared.grid, query).await? else {
        return Err(Failure::unexpected("a unit's requests were expected"));
    };
    // The partition rejects a wrong ID or entity, and repeats its reply to a retry.
    let Some(request) = open
        .first()
        .filter(|first| first.id == id && first.entity == from.local_name())
    else {
        return Ok(());
    };
    let receiver = request.receiver.as_str();
    let receiver_type = receiver.split_once('/').map(|(name, _)| name);
    let manifest = active_manifest(shared, from).await?;
    let declaring_type = receiver_type.unwrap_or(&from.entity);
    let schemas = manifest
        .entities
        .iter()
        .filter(|entity| entity.name == declaring_type)
        .flat_map(|entity| &entity.items)
        .filter(|one| match one.item.kind {
            Kind::Service => one.item.name == receiver,
            // An open request does not record which of the entity's handlers it is for.
            Kind::Request => receiver_type.is_some(),
            _ => false,
        })
        .map(|one| &one.output);
    mismatch(schemas, output).map_or(Ok(()), |reason| {
        Err(Failure::bad_request(format!(
            "this is not an output of `{receiver}`: {reason}. Correct it, and answer again"
        )))
    })
}

pub(super) async fn answer(
    shared: SharedState,
    author: Author,
    Path(unit): Path<String>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    check_feature_level(&shared)?;
    let given: AnswerRequest = body.json().await?;
    let (name, response) = given.response()?;
    let from = resolve_address(&shared, &unit, &given.entity, Instant::now()).await?;
    if let Response::Ok(output) = &response {
        check_output(&shared, &from, given.request, output).await?;
    }
    let (id, by) = (given.request, Some(operator.caller.user.0));
    let target = format!("{from} {id} {name}");
    let command = Command::Answer(Box::new(FinalAnswer {
        from,
        id,
        response,
        by,
    }));
    let work = Box::pin(run(&shared, &operator, command));
    let closed = author
        .record(&shared.grid, Some("answer_request"), &target, work)
        .await?;
    ok(&Answered {
        request: id,
        pending: closed == 0,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_output_must_fit_one_of_the_receivers_schemas() {
        let (text, number) = (json!({"type": "string"}), json!({"type": "integer"}));
        let output = Json::parse(br#""c1""#, TASK_BYTES_MAX).unwrap();
        assert!(mismatch([&number], &output).is_some());
        assert_eq!(mismatch([&number, &text, &number], &output), None);
    }
}
