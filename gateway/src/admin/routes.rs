//! The table of admin routes.

use std::sync::Arc;

use processing_unit::suspension;

use super::table::AdminRoutes;
use super::{
    clock, elastic, feature_level, history, members, messages, operate, operators, outbox,
    outbox_retry, sessions, standby, status, suspended, units,
};
use crate::protocol::message::Empty;
use crate::shared::Shared;

pub const PREFIX: &str = "/admin/v1";
/// Paths with this prefix require an operator's token.
pub(super) const GUARDED_PREFIX: &str = "/admin/";

/// The admin routes, relative to [`PREFIX`].
pub fn routes() -> AdminRoutes<Arc<Shared>> {
    of_replicas()
        .merge(of_waiting_work())
        .merge(of_the_cluster())
        .merge(of_security())
        .merge(units::routes::routes())
}

fn of_replicas() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .read("/status", status::status)
        .described("status", "Get every node's state and the grid's health.")
        .read("/digests/{partition}", status::digests)
        .described("digests", "Get the state hash of every replica.")
        .returns::<status::Digests>()
        .read("/node", operate::node)
        .described(
            "node",
            "Get this node's state, without contacting other nodes.",
        )
        .change("/partitions/{partition}/rebuild", operate::rebuild)
        .described("rebuild", "Rebuild a replica from its leader.")
        .takes::<operate::Target>()
        .change(
            "/partitions/{partition}/entries/{index}/{action}",
            elastic::resolve_halt,
        )
        .described(
            "resolveHalt",
            "Skip or retry the log entry at which a partition has halted.",
        )
        .choice("action", &["retry", "skip", "skip-accepting-data-loss"])
        .change("/partitions/{partition}/snapshot", operate::take_snapshot)
        .described("takeSnapshot", "Take a snapshot of a replica.")
        .takes::<operate::Target>()
        .returns::<operate::SnapshotTaken>()
        .export("/partitions/{partition}/snapshot", operate::fetch_snapshot)
        .described(
            "fetchSnapshot",
            "Download the newest snapshot of this node's replica, or a snapshot at a given time.",
        )
        .query::<operate::Moment>()
        .returns_file("application/octet-stream")
        .header("x-snapshot-index", "The log index of the snapshot.")
        .change(
            "/partitions/{partition}/leader/{node}",
            operate::move_leader,
        )
        .described("moveLeader", "Transfer a partition's leadership to a node.")
}

fn of_waiting_work() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .read("/outbox", outbox::list)
        .described(
            "outboxJobs",
            "List the open outbox jobs of this node's partitions.",
        )
        .query::<outbox::ListOptions>()
        .returns::<outbox::JobLists>()
        .released_as("/errands", "errands")
        .change("/outbox/retry", outbox_retry::retry)
        .described(
            "retryOutboxJobs",
            "Retry the failed outbox jobs of all nodes, at most 2,048 of each kind and node.",
        )
        .query::<outbox_retry::RetryOptions>()
        .returns::<outbox_retry::Retried>()
        .read("/messages", messages::list)
        .described(
            "blockedMessages",
            "List this node's partitions that have stopped sending messages to another, because \
             the two were restored to different points in time.",
        )
        .returns::<Vec<messages::SuspendedDelivery>>()
        .released_as("/letters", "disagreements")
        .read("/messages/unread", messages::undecodable)
        .described(
            "unreadMessages",
            "List the cross-partition messages that their receivers cannot read yet, by sender.",
        )
        .returns::<Vec<messages::UndecodableMessages>>()
        .released_as("/letters/unread", "unreadLetters")
        .change(
            "/messages/{partition}/{with}/settle",
            messages::resume_delivery,
        )
        .described(
            "settleMessages",
            "Let two partitions exchange messages again.",
        )
        .returns::<Empty>()
        .released_as("/letters/{partition}/{with}/settle", "settle")
        .change("/outbox/{partition}/{number}/{step}", outbox::act_on_job)
        .described(
            "changeOutboxJob",
            "Retry, suspend or drop an outbox job, or release the jobs that a copied grid holds.",
        )
        .choice("step", &["retry", "suspend", "drop", "release"])
        .returns::<Empty>()
        .released_as("/errands/{partition}/{number}/{step}", "stepErrand")
        .read("/suspended", suspended::list)
        .described(
            "suspendedWork",
            "List the deadlines, messages and job results that are suspended after a skip.",
        )
        .parameter::<Option<String>>(
            "read",
            "With `stale`, partitions without a leader answer too.",
        )
        .returns::<suspended::SuspendedWork>()
        .change("/suspended/{entity}/resume", suspended::resume)
        .described(
            "resumeWork",
            "Resume an entity's suspended work. `items` is 0 if it had none.",
        )
        .returns::<suspension::Done>()
        .change("/suspended/{entity}/discard/{id}", suspended::discard)
        .described(
            "discardWork",
            "Delete one suspended message or job result. `items` is 0 if there was none.",
        )
        .returns::<suspension::Done>()
        .export("/history/{id}", history::history)
        .described(
            "history",
            "Stream every change of an entity, one JSON document per line.",
        )
        .parameter::<Option<u64>>("after", "Begin after this log index.")
        .parameter::<Option<String>>(
            "facts",
            "With `all`, include the changes that belong to its parts.",
        )
        .parameter::<Option<String>>(
            "of",
            "With `unit`, the ID is the key of a deployed unit's entity.",
        )
        .returns_file("application/x-ndjson")
}

fn of_the_cluster() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .read("/members", members::list)
        .described(
            "members",
            "List the nodes, the replica groups and the moves in progress.",
        )
        .change("/members/{id}/{action}", members::change)
        .described("changeMember", "Drain, activate, remove or replace a node.")
        .choice("action", &["drain", "activate", "remove", "replace"])
        .takes::<members::MemberBody>()
        .change("/replicas", members::set_replicas)
        .described(
            "setReplicas",
            "Set the replica count of every partition: 1, 3, 5 or 7.",
        )
        .takes::<members::ReplicasBody>()
        .read("/scale", elastic::scale)
        .described(
            "scale",
            "Get the autoscaler's settings, target, reasons and history, and the grid's load.",
        )
        .change("/scale", elastic::set_scale)
        .described("setScale", "Change the autoscaler's settings.")
        .takes::<elastic::ScaleBody>()
        .heartbeat("/scale/driver", elastic::report_driver)
        .described(
            "reportScaleDriver",
            "Report that the autoscaler's driver runs, with its current error.",
        )
        .takes::<elastic::DriverBody>()
        .read("/placement", elastic::placement)
        .described(
            "placement",
            "Get the leaders, replicas and weights of the partitions, and the planned moves with \
             their reasons.",
        )
        .change("/placement", elastic::set_placement)
        .described(
            "setPlacement",
            "Set the preferences for leaders, or with `dry_run` only plan their effect. An absent \
             list keeps its value.",
        )
        .takes::<elastic::PlacementBody>()
        .change("/reservations/{id}/release", elastic::release)
        .described(
            "releaseReservation",
            "End the reservation of a dedicated partition.",
        )
        .change("/feature-level/raise", feature_level::raise_to_newest)
        .described(
            "raiseFeatureLevel",
            "Raise every partition to the highest feature level that all nodes support.",
        )
        .released_as("/rules/follow-newest", "followNewestRules")
        .change("/clock/confirm", clock::confirm)
        .described(
            "confirmClock",
            "Confirm that every node's clock is correct.",
        )
        .returns::<clock::Confirmed>()
}

fn of_security() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .change("/sessions/{user}/revoke", sessions::revoke)
        .described(
            "revokeSessions",
            "Mode `token`: revoke all of a user's existing tokens on every gateway, and close \
             their WebSockets.",
        )
        .returns::<sessions::Revoked>()
        .export("/revocations", sessions::list)
        .described(
            "revocations",
            "List the revocations of tokens that may not have expired.",
        )
        .export("/safeguards", standby::safeguards)
        .described(
            "safeguards",
            "Get the revocations, operators, record of keys and placement policy, encoded for a \
             backup.",
        )
        .change("/retirement/{step}", standby::change_stage)
        .described(
            "changeStage",
            "Pause, resume or retire the grid, for a handover. A retirement is final.",
        )
        .choice("step", &["pause", "resume", "retire"])
        .read("/operator", operators::whoami)
        .described(
            "ownOperator",
            "Get the name of the token's operator, and whether the token is read-only.",
        )
        .read("/routes", operators::routes)
        .described(
            "adminRoutes",
            "List the admin routes, with the access that each needs.",
        )
        .read("/operators", operators::list)
        .described(
            "operators",
            "List the named operators, including revoked ones.",
        )
        // An operator who could add another would outlast their own revocation, and act under any name.
        .admin_only("/operators/{name}/add", operators::add)
        .described(
            "addOperator",
            "Add an operator. Needs the admin token itself.",
        )
        .takes::<operators::NewOperator>()
        .admin_only("/operators/{name}/revoke", operators::revoke)
        .described(
            "revokeOperator",
            "Revoke an operator's token. Needs the admin token itself.",
        )
}
