//! Admin routes that add, list and revoke named operators, and that tell an operator their access.

use axum::extract::{Extension, Path};
use grid::{OperatorChange, Rejection};
use serde::Deserialize;
use serde_json::json;

use super::access::Operator;
use crate::connection::http::{Body, HttpResult, ok};
use crate::convert;
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};

/// The client generates the token, so that a retry at another node adds the same one.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOperator {
    /// The SHA-256 of the token's 64 lower-case digits, in hexadecimal.
    token_sha256: String,
    read_only: bool,
}

pub(super) async fn whoami(Extension(operator): Extension<Operator>) -> HttpResult {
    ok(&operator)
}

pub(super) async fn routes(shared: SharedState) -> HttpResult {
    let routes: Vec<_> = shared.admin()?.routes().collect();
    ok(&json!({"routes": routes}))
}

/// Lists this node's copy of the operators, so it needs no quorum.
pub(super) async fn list(shared: SharedState) -> HttpResult {
    let list = shared.admin()?.operators.borrow().clone();
    let operators = list.records().iter().map(|record| {
        json!({
            "name": record.name,
            "read_only": record.read_only,
            "added_at": convert::time(record.added_at),
            "revoked_at": record.revoked_at.map(convert::time),
        })
    });
    ok(&json!({"operators": operators.collect::<Vec<_>>()}))
}

pub(super) async fn add(shared: SharedState, Path(name): Path<String>, body: Body) -> HttpResult {
    let NewOperator {
        token_sha256,
        read_only,
    } = body.json().await?;
    let token_hash = parse_hash(&token_sha256)
        .ok_or_else(|| Failure::bad_request("`token_sha256` has 64 hexadecimal digits"))?;
    if token_hash == shared.admin()?.token.sha256() {
        return Err(Failure::bad_request("that is the admin token; generate a new one").into());
    }
    submit(
        &shared,
        OperatorChange::Add {
            name,
            read_only,
            token_hash,
        },
    )
    .await
}

pub(super) async fn revoke(shared: SharedState, Path(name): Path<String>) -> HttpResult {
    submit(&shared, OperatorChange::Revoke { name }).await
}

async fn submit(shared: &Shared, change: OperatorChange) -> HttpResult {
    let changing = shared
        .node()?
        .change_operators(change, shared.grid.deadline());
    let unconfirmed = changing.await?.map_err(|rejection| match rejection {
        Rejection::Operator { reason } => Failure::bad_request(reason),
        rejection => rejection.into(),
    })?;
    ok(&json!({"unconfirmed_nodes": unconfirmed}))
}

fn parse_hash(text: &str) -> Option<[u8; 32]> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16);
    let bytes = text
        .as_bytes()
        .chunks(2)
        .map(|pair| u8::try_from(digit(pair.first()?)? * 16 + digit(pair.get(1)?)?).ok());
    bytes.collect::<Option<Vec<u8>>>()?.try_into().ok()
}
