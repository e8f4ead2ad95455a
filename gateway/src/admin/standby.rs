//! The admin routes that a second site needs: the stages of a handover, and the grid's safeguards.

use axum::extract::Path;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use grid::ServiceStage;
use serde_json::json;

use crate::connection::http::{HttpResult, ok};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::SharedState;

pub(super) async fn change_stage(shared: SharedState, Path(step): Path<String>) -> HttpResult {
    let stage = match step.as_str() {
        "pause" => ServiceStage::Paused,
        "resume" => ServiceStage::Serving,
        "retire" => ServiceStage::Retired,
        _ => return Err(Failure::bad_request("the steps are pause, resume and retire").into()),
    };
    let node = shared.node()?;
    let unconfirmed = node.change_stage(stage).await;
    ok(&json!({"stage": node.retirement().stage, "unconfirmed_nodes": unconfirmed}))
}

/// For backups.
pub(super) async fn safeguards(shared: SharedState) -> HttpResult {
    let encoded = shared.node()?.safeguards().encode();
    let encoded = encoded.map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))?;
    ok(&json!({"safeguards": STANDARD.encode(encoded)}))
}
