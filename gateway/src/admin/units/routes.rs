//! The admin routes of units and spaces.

use std::sync::Arc;

use processing_unit::units::requests::ListedRequest;
use processing_unit::units::{self, EntityDetails, EntitySummary, FailedTask, Page};

use super::{
    Logs, UnitList, changes, describe, inspection, limits, list, logs, repairs, requests, spaces,
};
use crate::admin::table::AdminRoutes;
use crate::shared::Shared;
use crate::spaces::batch::{Bulk, BulkResults};
use crate::spaces::query::SpacePage;
use crate::spaces::query::UrlQuery;
use crate::spaces::views::SpaceEntry;

const NEXT: &str = "The `next` of the previous page.";

pub(in crate::admin) fn routes() -> AdminRoutes<Arc<Shared>> {
    of_deployments().merge(of_entities()).merge(of_spaces())
}

fn of_deployments() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .read("/units", list)
        .described(
            "unit_statuses",
            "List the deployed units with their figures.",
        )
        .returns::<UnitList>()
        .change("/units", changes::deploy)
        .described(
            "deploy_unit",
            "Start the deployment of a WebAssembly module.",
        )
        .parameter::<Option<bool>>("dry_run", "Check the module, and start nothing.")
        .parameter::<Option<bool>>("force", "Accept all breaking changes.")
        .parameter::<Option<Vec<String>>>(
            "allow",
            "The classes of breaking changes to accept: `data`, `tasks`, `api` or `access`.",
        )
        .parameter::<Option<Vec<String>>>("webhook", "`NAME=URL`, once for each webhook.")
        .parameter::<Option<Vec<String>>>("service", "`NAME=URL`, once for each outside service.")
        .takes_file("application/wasm")
        .returns::<changes::Deployed>()
        .read("/units/{unit}", describe)
        .described(
            "unit_description",
            "Get a unit's versions, its history and its pending change.",
        )
        .returns::<units::Description>()
        .read("/units/{unit}/limits", limits::show)
        .described("unit_limits", "Get a unit's limits and their defaults.")
        .returns::<limits::ShownLimits>()
        .change("/units/{unit}/limits", limits::set)
        .described(
            "set_unit_limits",
            "Start a change of a unit's limits. Those left out stay, unless `reset` is true.",
        )
        .takes::<limits::LimitsRequest>()
        .returns::<changes::ChangeResponse>()
        .export("/units/{unit}/logs", logs)
        .described(
            "unit_logs",
            "Get a unit's recent log lines, each with its partition's number.",
        )
        .returns::<Logs>()
}

fn of_entities() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .export("/units/{unit}/copy", inspection::copy)
        .described(
            "unit_copy",
            "Get a page of a unit's data for a dry run, in an internal format.",
        )
        .parameter::<Option<u32>>("partition", "By default 0.")
        .parameter::<Option<String>>("after", NEXT)
        .returns::<inspection::CopiedPage>()
        .export("/units/{unit}/entities", inspection::entities)
        .described("unit_entities", "List a page of a unit's entities.")
        .parameter::<Option<String>>("after", NEXT)
        .returns::<Page<EntitySummary>>()
        .export("/units/{unit}/entity", inspection::entity)
        .described(
            "unit_entity",
            "Get a page of an entity's values and timers. Values are JSON in strings.",
        )
        .parameter::<String>("entity", "`TYPE/ID`.")
        .parameter::<Option<String>>(
            "prefix",
            "The start of `COLLECTION/KEY`, or of a timer's `@NAME/KEY`.",
        )
        .parameter::<Option<String>>("after", NEXT)
        .parameter::<Option<u32>>(
            "limit",
            "From 1 to 4,096. Below feature level 28, the page is always the whole entity.",
        )
        .returns::<EntityDetails>()
        .export("/units/{unit}/failed", inspection::failed)
        .described(
            "unit_failed_tasks",
            "List a page of a unit's failed messages, timers and webhooks.",
        )
        .parameter::<Option<String>>("entity", "Only the tasks of this `TYPE/ID`.")
        .parameter::<Option<String>>("after", NEXT)
        .returns::<Page<FailedTask>>()
        .export("/units/{unit}/requests", requests::list)
        .described("unit_requests", "List a page of a unit's open requests.")
        .parameter::<Option<String>>("after", NEXT)
        .returns::<Page<ListedRequest>>()
        .change("/units/{unit}/requests", requests::answer)
        .described(
            "answer_unit_request",
            "Give a request its final answer: `ok`, `rejected` or `not_done`.",
        )
        .takes::<requests::AnswerRequest>()
        .returns::<requests::Answered>()
        .change("/units/{unit}/entities/{action}", repairs::edit)
        .described(
            "edit_unit_entity",
            "`repair` or `delete` an entity or one of its rows.",
        )
        .choice("action", &["repair", "delete"])
        .takes::<repairs::EditRequest>()
        .returns::<repairs::Edited>()
        .change("/units/{unit}/failed/{action}", repairs::resolve)
        .described(
            "resolve_unit_tasks",
            "`retry` or `discard` single failed tasks.",
        )
        .choice("action", &["retry", "discard"])
        .takes::<repairs::ResolveRequest>()
        .returns::<repairs::ResolvedTasks>()
        .change("/units/{unit}/{action}", changes::change)
        .described(
            "change_unit",
            "Start a `rollback` or `remove`, or `retry` or `discard` the failed timers and \
             messages.",
        )
        .choice("action", &["rollback", "remove", "retry", "discard"])
        .takes::<changes::Options>()
        .returns::<changes::ActionResponse>()
}

fn of_spaces() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .read("/spaces", spaces::list)
        .described("space_statuses", "List the spaces with their figures.")
        .returns::<spaces::SpaceList>()
        .read("/spaces/{space}", spaces::describe)
        .described("space_status", "Get a space's definition and figures.")
        .returns::<spaces::SpaceSummary>()
        .read("/spaces/{space}/limits", limits::show)
        .described("space_limits", "Get a space's limits and their defaults.")
        .returns::<limits::ShownLimits>()
        .change("/spaces/{space}/limits", limits::set)
        .described(
            "set_space_limits",
            "Start a change of a space's limits. Those left out stay, unless `reset` is true.",
        )
        .takes::<limits::LimitsRequest>()
        .returns::<changes::ChangeResponse>()
        .export("/spaces/{space}/entries", spaces::query)
        .described(
            "inspect_entries",
            "Get a page of a space's entries, whatever its roles.",
        )
        .query::<UrlQuery>()
        .returns::<SpacePage>()
        .change("/spaces/{space}/entries", spaces::bulk)
        .described(
            "change_entries",
            "Run up to 1,000 independent operations. They are not atomic.",
        )
        .idempotent()
        .takes::<Bulk>()
        .returns::<BulkResults>()
        .export("/spaces/{space}/entry", spaces::entry)
        .described("inspect_entry", "Get an entry, whatever its space's roles.")
        .query::<spaces::EntryKey>()
        .returns::<SpaceEntry>()
        .change("/spaces/{space}/{action}", spaces::change)
        .described("change_space", "Create, alter or drop a space.")
        .choice("action", &["create", "alter", "drop"])
        .idempotent()
        .takes::<spaces::SpaceChange>()
        .returns::<spaces::SpaceChanged>()
}
