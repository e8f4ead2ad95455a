//! The table of admin routes.

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};

use super::{
    clock, elastic, feature_level, history, members, messages, operate, outbox, outbox_retry,
    sessions, status, suspended, units,
};
use crate::shared::Shared;

pub(crate) const PREFIX: &str = "/admin/v1";
/// Paths with this prefix require the admin token.
pub(super) const GUARDED: &str = "/admin/";

/// The admin routes, relative to [`PREFIX`].
pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/status", get(status::status))
        .route("/digests/{partition}", get(status::digests))
        .route("/node", get(operate::node))
        .route("/partitions/{partition}/rebuild", post(operate::rebuild))
        .route(
            "/partitions/{partition}/entries/{index}/{action}",
            post(elastic::resolve_halt),
        )
        .route(
            "/partitions/{partition}/snapshot",
            post(operate::take_snapshot).get(operate::fetch_snapshot),
        )
        .route(
            "/partitions/{partition}/leader/{node}",
            post(operate::move_leader),
        )
        .route("/outbox", get(outbox::list))
        .route("/outbox/retry", post(outbox_retry::retry))
        .route("/messages", get(messages::list))
        .route("/messages/unread", get(messages::unread))
        .route(
            "/messages/{partition}/{with}/settle",
            post(messages::settle),
        )
        .route("/outbox/{partition}/{number}/{step}", post(outbox::step))
        .route("/suspended", get(suspended::list))
        .route("/suspended/{entity}/resume", post(suspended::resume))
        .route("/suspended/{entity}/discard/{id}", post(suspended::discard))
        .route("/history/{id}", get(history::history))
        .route("/members", get(members::list))
        .route("/members/{id}/{action}", post(members::change))
        .route("/replicas", post(members::set_replicas))
        .route("/scale", get(elastic::scale).post(elastic::set_scale))
        .route(
            "/placement",
            get(elastic::placement).post(elastic::set_placement),
        )
        .route("/reservations/{id}/release", post(elastic::release))
        .route("/feature-level/raise", post(feature_level::raise_to_newest))
        .route("/clock/confirm", post(clock::confirm))
        .route("/sessions/{user}/revoke", post(sessions::revoke))
        .merge(units::routes())
        // The released paths of some routes above.
        .route("/errands", get(outbox::list))
        .route("/errands/{partition}/{number}/{step}", post(outbox::step))
        .route("/letters", get(messages::list))
        .route("/letters/unread", get(messages::unread))
        .route("/letters/{partition}/{with}/settle", post(messages::settle))
        .route("/rules/follow-newest", post(feature_level::raise_to_newest))
}
