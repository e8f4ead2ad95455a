//! The table of admin routes.

use std::sync::Arc;

use super::table::AdminRoutes;
use super::{
    clock, elastic, feature_level, history, members, messages, operate, operators, outbox,
    outbox_retry, sessions, standby, status, suspended, units,
};
use crate::shared::Shared;

pub(crate) const PREFIX: &str = "/admin/v1";
/// Paths with this prefix require an operator's token.
pub(super) const GUARDED_PREFIX: &str = "/admin/";

/// The admin routes, relative to [`PREFIX`].
pub(crate) fn routes() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .read("/status", status::status)
        .read("/digests/{partition}", status::digests)
        .read("/node", operate::node)
        .change("/partitions/{partition}/rebuild", operate::rebuild)
        .change(
            "/partitions/{partition}/entries/{index}/{action}",
            elastic::resolve_halt,
        )
        .change("/partitions/{partition}/snapshot", operate::take_snapshot)
        .export("/partitions/{partition}/snapshot", operate::fetch_snapshot)
        .change(
            "/partitions/{partition}/leader/{node}",
            operate::move_leader,
        )
        .read("/outbox", outbox::list)
        .change("/outbox/retry", outbox_retry::retry)
        .read("/messages", messages::list)
        .read("/messages/unread", messages::undecodable)
        .change(
            "/messages/{partition}/{with}/settle",
            messages::resume_delivery,
        )
        .change("/outbox/{partition}/{number}/{step}", outbox::act_on_job)
        .read("/suspended", suspended::list)
        .change("/suspended/{entity}/resume", suspended::resume)
        .change("/suspended/{entity}/discard/{id}", suspended::discard)
        .export("/history/{id}", history::history)
        .read("/members", members::list)
        .change("/members/{id}/{action}", members::change)
        .change("/replicas", members::set_replicas)
        .read("/scale", elastic::scale)
        .change("/scale", elastic::set_scale)
        .heartbeat("/scale/driver", elastic::report_driver)
        .read("/placement", elastic::placement)
        .change("/placement", elastic::set_placement)
        .change("/reservations/{id}/release", elastic::release)
        .change("/feature-level/raise", feature_level::raise_to_newest)
        .change("/clock/confirm", clock::confirm)
        .change("/sessions/{user}/revoke", sessions::revoke)
        .export("/revocations", sessions::list)
        .export("/safeguards", standby::safeguards)
        .change("/retirement/{step}", standby::change_stage)
        .read("/operator", operators::whoami)
        .read("/routes", operators::routes)
        .read("/operators", operators::list)
        // An operator who could add another would outlast their own revocation, and act under any name.
        .admin_only("/operators/{name}/add", operators::add)
        .admin_only("/operators/{name}/revoke", operators::revoke)
        .merge(units::routes::routes())
        // Aliases of routes above, under their paths in earlier releases.
        .read("/errands", outbox::list)
        .change("/errands/{partition}/{number}/{step}", outbox::act_on_job)
        .read("/letters", messages::list)
        .read("/letters/unread", messages::undecodable)
        .change(
            "/letters/{partition}/{with}/settle",
            messages::resume_delivery,
        )
        .change("/rules/follow-newest", feature_level::raise_to_newest)
}
