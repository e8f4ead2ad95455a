//! A gateway without applications: deployed units, spaces, admin routes and the console.

use std::fmt::Debug;
use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::extract::State;
use axum::routing::get;
use processing_unit::units::RawJson;
use processing_unit::{AnyChange, Change, NoApps};
use uuid::Uuid;

use crate::admin::records::platform_records_route;
use crate::admin::table::AdminRoutes;
use crate::application::{ApiApplication, JsonResult, Setup};
use crate::calls::CallTable;
use crate::connection::http::ok;
use crate::error::GatewayError;
use crate::pages::platform_pages;
use crate::shared::Shared;
use crate::topics::source::TopicSource;
use crate::{caller_call, spaces, units};

pub static PLATFORM_CALLS: LazyLock<CallTable> = LazyLock::new(|| {
    let calls = units::calls().into_iter().chain(spaces::calls());
    CallTable::new(calls.chain(caller_call::calls()).collect(), Vec::new())
});

/// The [`ApplicationFactory`](crate::ApplicationFactory) of the platform alone.
pub fn no_apps(setup: &Setup<'_>) -> Result<Box<dyn ApiApplication>, GatewayError> {
    Ok(Box::new(PlatformOnly(platform_pages(setup.web_files))))
}

#[derive(Debug)]
struct PlatformOnly(Router<Arc<Shared>>);

impl ApiApplication for PlatformOnly {
    fn calls(&self) -> &'static CallTable {
        &PLATFORM_CALLS
    }

    fn topics(&self) -> Box<dyn TopicSource> {
        Box::new(NoApps)
    }

    fn routes(&self) -> Router<Arc<Shared>> {
        let login = async |State(shared): State<Arc<Shared>>| ok(shared.identity.login());
        Router::new().route("/v1/login", get(login))
    }

    fn admin_routes(&self) -> AdminRoutes<Arc<Shared>> {
        platform_records_route()
    }

    fn pages(&self) -> Router<Arc<Shared>> {
        self.0.clone()
    }

    fn history_json(&self, change: &dyn AnyChange, (id, _): (Uuid, bool)) -> Option<JsonResult> {
        let typed: &Change = change.downcast()?;
        (change.as_domain_event()?.kind().entity == id).then(|| RawJson::of(typed))
    }
}
