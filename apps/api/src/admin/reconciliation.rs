//! The admin routes of `grid reconcile`.

use std::borrow::Cow;
use std::sync::Arc;

use app_api_core::{CoreExt, calls};
use app_rules::payments::reconciliation::{
    Answer, Command, ItemKey, ProviderRecord, Query, Resolution,
};
use app_rules::{LEVEL_RECOVERY, UserId, domains};
use axum::extract::{Path, State};
use axum::http::Uri;
use gateway::calls::RawRequest;
use gateway::connection::http::{self, Body, HttpResult, ok};
use gateway::protocol::page::{Page, Paging};
use gateway::{Author, Failure, Shared};
use grid::Read;
use serde::Deserialize;
use serde_json::json;
use uuid::Uuid;

#[derive(Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Action {
    Status,
    Confirm,
    Book,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub(super) struct ActionRequest {
    action: Action,
    #[schemars(with = "Option<serde_json::Map<String, serde_json::Value>>")]
    record: Option<Box<ProviderRecord>>,
    #[serde(default)]
    resolution: Resolution,
}

/// Describes the variants of the rules' `Done` that an action can have.
pub(super) struct ActionResponse;

impl schemars::JsonSchema for ActionResponse {
    fn schema_name() -> Cow<'static, str> {
        "ReconciliationResult".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let (object, text) = (json!({"type": "object"}), json!({"type": "string"}));
        let fields = json!({"not_restored": object, "progress": object, "state": text});
        schemars::json_schema!({"type": "object", "properties": fields})
    }
}

fn check_upgraded(shared: &Shared) -> Result<(), Failure> {
    match shared.grid.client.feature_level() >= LEVEL_RECOVERY {
        true => Ok(()),
        false => Err(Failure::bad_request("run `grid upgrade finish` first")),
    }
}

/// An operator's decision is final, so its author is recorded.
const fn act_name(resolution: Resolution) -> Option<&'static str> {
    match resolution {
        Resolution::Retry => None,
        Resolution::Wallet | Resolution::NewWallet => Some("book_lost_payment"),
        Resolution::Dismissed => Some("dismiss_lost_payment"),
    }
}

/// Every action is idempotent.
pub(super) async fn act(
    State(shared): State<Arc<Shared>>,
    author: Author,
    body: Body,
) -> HttpResult {
    check_upgraded(&shared)?;
    let request: ActionRequest = RawRequest::Body(&body.text().await?).read()?;
    let command = match (request.action, request.record) {
        (Action::Status, None) => Command::Status {},
        (Action::Confirm, None) => Command::Confirm {},
        (Action::Book, Some(record)) => Command::Book(record, request.resolution),
        _ => {
            return Err(Failure::bad_request("record: required for `book`, and only there").into());
        }
    };
    let (name, target) = match &command {
        Command::Book(record, resolution) => (
            act_name(*resolution),
            format!("{}/{}", record.entity, record.key().2),
        ),
        _ => (None, String::new()),
    };
    let command = domains::Command::Reconciliation(command);
    let core = shared.core();
    let work = Box::pin(calls::execute_for(
        &core.grid,
        UserId(Uuid::nil()),
        "reconcile",
        command,
    ));
    match author.record(&shared.grid, name, &target, work).await? {
        domains::Done::Reconciliation(done) => ok(&done),
        _ => Err(Failure::unexpected("expected the result of a reconciliation").into()),
    }
}

fn parse_cursor(cursor: &str) -> Result<ItemKey, Failure> {
    let ids: Result<Vec<_>, _> = cursor.split('_').map(Uuid::try_parse).collect();
    match ids.as_deref() {
        Ok(&[entity, payment, id]) => Ok((entity, payment, id)),
        _ => Err(Failure::bad_request("`after` is not a cursor of this list")),
    }
}

pub(super) async fn list(
    State(shared): State<Arc<Shared>>,
    Path(partition): Path<String>,
    uri: Uri,
) -> HttpResult {
    check_upgraded(&shared)?;
    let paging: Paging = RawRequest::Query(&uri).read()?;
    let after = paging
        .after
        .get::<String>()?
        .as_deref()
        .map(parse_cursor)
        .transpose()?;
    let (grid, partition) = (shared.app_grid(), http::partition(&partition)?);
    let response = grid.query_domain(
        partition,
        Query::Items { after }.into(),
        Read::Linearizable,
        grid.deadline(),
    );
    let domains::Answer::Reconciliation(Answer::Items { items, next }) = response.await?.0 else {
        return Err(Failure::unexpected("expected the items of a reconciliation").into());
    };
    let next = next.map(|(entity, payment, id)| format!("{entity}_{payment}_{id}"));
    ok(&Page { items, next })
}
