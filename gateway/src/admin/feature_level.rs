//! Finishes an upgrade by raising the grid to the highest feature level that its nodes support.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::Serialize;

use super::members::membership_refused;
use crate::connection::http::{AuthenticatedCaller, Problem, ok};
use crate::shared::Shared;

#[derive(Serialize)]
struct RaisedLevel {
    /// The grid's feature level after the request.
    rules: u16,
}

pub(super) async fn raise_to_newest(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
) -> Result<Response, Problem> {
    known.must_manage("only a manager can finish an upgrade")?;
    let followed = shared
        .node()?
        .raise_feature_level(shared.grid.deadline())
        .await?;
    match followed {
        Ok(rules) => ok(&RaisedLevel { rules }),
        Err(rejection) => Err(membership_refused(&rejection).into()),
    }
}
