//! Lists a unit's open requests, and takes an operator's final answer to one.

use std::time::Instant;

use axum::extract::Path;
use axum::http::Uri;
use processing_unit::LEVEL_UNIT_CHANGES;
use processing_unit::units::limits::{TASK_BYTES_MAX, TEXT_BYTES_MAX};
use processing_unit::units::requests::{FinalAnswer, Response};
use processing_unit::units::{Answer, Command, Query, check_name};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use uuid::Uuid;

use super::changes::{check_operator, refused};
use super::inspection::{bad_cursor, page, parameters, resolve_address};
use super::repairs::{parse, run};
use super::{query_all, require_deployed};
use crate::acts::Author;
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};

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
    message: Option<String>,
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
    ok(&json!({"request": id, "pending": closed == 0}))
}
