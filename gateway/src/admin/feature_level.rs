//! Finishes an upgrade by raising the grid to the highest feature level that its nodes support.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::Serialize;

use super::members::membership_refused;
use crate::connection::http::{AuthenticatedCaller, Problem, ok};
use crate::shared::Shared;

#[derive(Serialize)]
struct Followed {
    /// The grid's feature level after the request.
    rules: u16,
}

pub(super) async fn follow_newest(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
) -> Result<Response, Problem> {
    known.must_manage("only a manager ends an upgrade")?;
    let followed = shared
        .node()?
        .raise_feature_level(shared.grid.deadline())
        .await?;
    match followed {
        Ok(rules) => ok(&Followed { rules }),
        Err(rejection) => Err(membership_refused(&rejection).into()),
    }
}
