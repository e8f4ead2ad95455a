//! The interface through which a compiled-in application, such as ticketing, adds calls, routes, topics and pages to the gateway.

use std::any::{Any, TypeId};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use axum::Router;
use axum::http::HeaderMap;
use axum::response::Response;
use grid::{CommandClass, Read};
use grid_config::GatewaySettings;
use grid_core::{Cursor, PartitionId};
use processing_unit::units::RawJson;
use processing_unit::{AnyChange, UserId};
use uuid::Uuid;

use crate::admin::table::AdminRoutes;
use crate::auth::authorisation::{Action, RouteRule};
use crate::auth::login::Mode;
use crate::auth::tokens::issuers::TokenIssuers;
use crate::auth::{Caller, Role};
use crate::calls::{CallTable, Cost, RawRequest};
use crate::error::GatewayError;
use crate::failure::{Failure, Pending};
use crate::grid::Grid;
use crate::pages::folder::WebFiles;
use crate::protocol::code::ErrorCode;
use crate::quotas::Class;
use crate::shared::Shared;
use crate::topics::source::TopicSource;

/// Creates the application's part of one gateway: [`crate::no_apps()`], or an application's own function.
pub type ApplicationFactory = fn(&Setup<'_>) -> Result<Box<dyn ApiApplication>, GatewayError>;

pub struct Setup<'a> {
    pub settings: &'a GatewaySettings,
    pub mode: &'a Mode,
    pub master_key: &'a grid_config::KeyRing,
    pub grid: &'a Arc<Grid>,
    pub web_files: &'a WebFiles,
}

/// The defaults suit a gateway without applications.
pub trait ApiApplication: Debug + Send + Sync {
    /// The state of type `wanted`, for [`Shared::app_state`].
    fn state(&self, _wanted: TypeId) -> &dyn Any {
        &()
    }

    /// Must include [`crate::caller_call::calls()`], [`crate::units::calls()`] and [`crate::spaces::calls()`].
    fn calls(&self) -> &'static CallTable;

    fn topics(&self) -> Box<dyn TopicSource>;

    /// The application's roles, which tokens grant by name.
    fn roles(&self) -> &'static [Role] {
        &[]
    }

    /// The application's codes of the kind [`ErrorCode::Application`], by position.
    fn error_codes(&self) -> &'static [ErrorCode] {
        &[]
    }

    /// A linearizable read, which proves that the partition has a quorum. During a rolling upgrade, nodes of older releases must be
    /// able to answer it.
    fn probe<'a>(
        &'a self,
        grid: &'a Grid,
        partition: PartitionId,
        deadline: Instant,
    ) -> Pending<'a, ()> {
        let read = grid.position(partition, Read::Linearizable, deadline);
        Box::pin(async { read.await.map(drop) })
    }

    /// Starts the application's background tasks.
    fn start(&self, _: &Arc<Shared>) {}

    /// The clients' routes that are not calls, including `GET /v1/login`.
    fn routes(&self) -> Router<Arc<Shared>>;

    /// The permissions of those routes. A route under `/v1/` without one denies all requests.
    fn route_rules(&self) -> &'static [RouteRule] {
        &[]
    }

    /// What a request to this route counts against the rate limits.
    fn route_cost(&self, _path: &str) -> Cost {
        Cost::One
    }

    /// The priority under overload of a route that is not a call.
    fn route_class(&self, _path: &str) -> CommandClass {
        CommandClass::New
    }

    /// Whether the route's handler checks the `Authorization` header itself.
    fn authenticates(&self, _path: &str) -> bool {
        false
    }

    /// Further routes under `/admin/v1`.
    fn admin_routes(&self) -> AdminRoutes<Arc<Shared>>;

    /// All static files and pages, including the console.
    fn pages(&self) -> Router<Arc<Shared>>;

    fn not_found_page(&self, _: &HeaderMap) -> Option<Response> {
        None
    }

    fn token_issuers(&self) -> TokenIssuers {
        TokenIssuers::default()
    }

    /// Whether the user can have sessions of the application's own.
    fn has_sessions<'a>(&self, _: &'a Shared, _: UserId) -> Pending<'a, bool> {
        Box::pin(async { Ok(false) })
    }

    /// Ends the user's sessions in the application, after the user's tokens were revoked.
    fn end_sessions<'a>(&self, _: &'a Shared, _: UserId) -> Pending<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Called for a request that the caller's roles do not allow.
    fn note_denial(&self, _: Option<&Caller>, _: Action, _: RawRequest<'_>, _: &Failure) {}

    /// The quota class that the application's data gives a caller, and whether some of that data was unreachable.
    fn caller_class<'a>(&self, _: &'a Shared, _: Caller) -> Pending<'a, (Class, bool)> {
        Box::pin(async { Ok((Class::Guest, false)) })
    }

    /// The current end of the history of one of the application's entities.
    fn history_end(&self, _entity: Uuid) -> Pending<'_, Cursor> {
        Box::pin(async { Err(Failure::not_found("there is no such entity")) })
    }

    /// A change event as JSON, if it belongs to the history of the entity. `filter` has the entity's ID, and whether to include
    /// the events of declared domains, such as its orders and check-ins.
    fn history_json(&self, change: &dyn AnyChange, filter: (Uuid, bool)) -> Option<JsonResult>;
}

pub type JsonResult = serde_json::Result<RawJson>;
