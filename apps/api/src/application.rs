//! Installs the applications in a gateway.

use std::any::{Any, TypeId};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use app_api_core::CoreExt;
use app_api_core::protocol::codes::ERROR_CODES;
use app_api_core::roles::ROLES;
use app_api_core::state::{CoreState, start_notifier, time_zone};
use app_api_core::topics::subscribe::AppTopics;
use app_rules::UserId;
use axum::Router;
use axum::http::HeaderMap;
use axum::response::Response;
use gateway::application::{ApiApplication, JsonResult, Setup};
use gateway::auth::authorisation::{Action, RouteRule};
use gateway::auth::login::Login;
use gateway::auth::tokens::issuers::TokenIssuers;
use gateway::auth::{Caller, Role};
use gateway::calls::{CallTable, Cost, RawRequest};
use gateway::grid::Grid;
use gateway::quotas::Class;
use gateway::topics::source::TopicSource;
use gateway::{AdminRoutes, ErrorCode, Failure, GatewayError, Pending, Shared};
use grid::{CommandClass, Read};
use grid_core::{Cursor, PartitionId};
use processing_unit::AnyChange;
use processing_unit::units::RawJson;
use uuid::Uuid;

use crate::accounts::guest_access::revoke_links;
use crate::accounts::sessions::end_all;
use crate::accounts::store::account;
use crate::admin::admin_routes;
use crate::admin::history::{concerns, position_of};
use crate::calls::CALLS;
use crate::pages::Pages;
use crate::payments::webhooks::is_provider_webhook;
use crate::quotas::caller_status::{class_of, status_of};
use crate::routes::{ROUTE_RULES, client_routes, route_cost};
use crate::state::AppState;

/// The applications' [`gateway::ApplicationFactory`]. Fails if the settings for tickets or wallet passes are unusable.
pub fn application(setup: &Setup<'_>) -> Result<Box<dyn ApiApplication>, GatewayError> {
    let settings = setup.settings;
    let login = Login::new(setup.mode, &settings.identity, false);
    Ok(Box::new(Apps {
        core: CoreState::new(setup)?,
        state: AppState::new(setup),
        pages: Pages::new(
            setup.web_files,
            login.provider_origin(),
            time_zone(settings),
            &settings.house,
            settings.video.as_ref(),
        ),
    }))
}

#[derive(Debug)]
struct Apps {
    core: CoreState,
    state: AppState,
    pages: Arc<Pages>,
}

impl ApiApplication for Apps {
    fn state(&self, wanted: TypeId) -> &dyn Any {
        match wanted == TypeId::of::<CoreState>() {
            true => &self.core,
            false => &self.state,
        }
    }

    fn calls(&self) -> &'static CallTable {
        &CALLS
    }

    fn topics(&self) -> Box<dyn TopicSource> {
        let grid = Arc::clone(&self.core.grid);
        Box::new(AppTopics { grid })
    }

    fn roles(&self) -> &'static [Role] {
        ROLES
    }

    fn error_codes(&self) -> &'static [ErrorCode] {
        &ERROR_CODES
    }

    fn start(&self, shared: &Arc<Shared>) {
        start_notifier(Arc::clone(shared));
    }

    fn probe<'a>(
        &'a self,
        _: &'a Grid,
        partition: PartitionId,
        deadline: Instant,
    ) -> Pending<'a, ()> {
        let grid = &self.core.grid;
        let read = grid.probe(partition, Read::Linearizable, deadline);
        Box::pin(async { read.await.map(drop) })
    }

    fn routes(&self) -> Router<Arc<Shared>> {
        client_routes()
    }

    fn route_rules(&self) -> &'static [RouteRule] {
        ROUTE_RULES
    }

    fn route_cost(&self, path: &str) -> Cost {
        route_cost(path)
    }

    fn route_class(&self, path: &str) -> CommandClass {
        match is_provider_webhook(path) {
            true => CommandClass::Draining,
            false => CommandClass::New,
        }
    }

    /// Apple Wallet sends the token of its pass.
    fn authenticates(&self, path: &str) -> bool {
        path.starts_with("/passes/v1/")
    }

    fn admin_routes(&self) -> AdminRoutes<Arc<Shared>> {
        admin_routes()
    }

    fn pages(&self) -> Router<Arc<Shared>> {
        self.pages.router()
    }

    fn not_found_page(&self, request: &HeaderMap) -> Option<Response> {
        Some(self.pages.missing(request))
    }

    fn token_issuers(&self) -> TokenIssuers {
        self.state.logins.issuers()
    }

    fn has_sessions<'a>(&self, shared: &'a Shared, user: UserId) -> Pending<'a, bool> {
        Box::pin(async move { Ok(account(shared.app_grid(), user).await?.is_some()) })
    }

    fn end_sessions<'a>(&self, shared: &'a Shared, user: UserId) -> Pending<'a, ()> {
        Box::pin(async move {
            end_all(shared, user).await?;
            revoke_links(shared, user).await
        })
    }

    fn note_denial(
        &self,
        caller: Option<&Caller>,
        action: Action,
        sent: RawRequest<'_>,
        why: &Failure,
    ) {
        self.core.purchases.note_denial(caller, action, sent, why);
    }

    fn caller_class<'a>(&self, shared: &'a Shared, caller: Caller) -> Pending<'a, (Class, bool)> {
        Box::pin(async move {
            let status = status_of(shared, caller, None).await?;
            Ok((class_of(shared, status), status.is_partial))
        })
    }

    fn history_end(&self, entity: Uuid) -> Pending<'_, Cursor> {
        Box::pin(position_of(&self.core.grid, entity))
    }

    fn history_json(&self, change: &dyn AnyChange, of: (Uuid, bool)) -> Option<JsonResult> {
        let change = change.downcast()?;
        concerns(change, of).then(|| RawJson::of(change))
    }
}
