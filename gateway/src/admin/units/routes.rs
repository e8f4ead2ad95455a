//! The admin routes of units and spaces, each with its access.

use std::sync::Arc;

use super::{changes, describe, inspection, limits, list, logs, repairs, requests, spaces};
use crate::admin::table::AdminRoutes;
use crate::shared::Shared;

pub(in crate::admin) fn routes() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .read("/units", list)
        .change("/units", changes::deploy)
        .read("/units/{unit}", describe)
        .read("/units/{unit}/limits", limits::show)
        .change("/units/{unit}/limits", limits::set)
        .export("/units/{unit}/logs", logs)
        .export("/units/{unit}/copy", inspection::copy)
        .export("/units/{unit}/entities", inspection::entities)
        .export("/units/{unit}/entity", inspection::entity)
        .export("/units/{unit}/failed", inspection::failed)
        .export("/units/{unit}/requests", requests::list)
        .change("/units/{unit}/requests", requests::answer)
        .change("/units/{unit}/entities/{action}", repairs::edit)
        .change("/units/{unit}/failed/{action}", repairs::resolve)
        .change("/units/{unit}/{action}", changes::change)
        .read("/spaces", spaces::list)
        .read("/spaces/{space}", spaces::describe)
        .read("/spaces/{space}/limits", limits::show)
        .change("/spaces/{space}/limits", limits::set)
        .export("/spaces/{space}/entries", spaces::query)
        .change("/spaces/{space}/entries", spaces::bulk)
        .export("/spaces/{space}/entry", spaces::entry)
        .change("/spaces/{space}/{action}", spaces::change)
}
