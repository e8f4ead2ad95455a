//! Calls for notifications: following, listing, marking as read, and push subscriptions.

use app_api_core::calls::{DomainResult, basic_command, command, command_with, forward, own_query};
use app_api_core::meters;
use app_rules::accounts::follow::{Follow, Followed};
use app_rules::accounts::person::{self, OwnNotifications, PersonSaved, ReadNotifications};
use gateway::calls::{Call, CallContext, Permission};
use gateway::quotas::Quota;

use super::pushes::SetPush;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        command::<Follow, Followed>("follow", "/v1/news/follow", Permission::LoggedIn)
            .quota(Quota::Each(meters::RECORDS))
            .alias("follow", "/v1/notifications/follow"),
        own_query::<OwnNotifications>("news", "/v1/news", Permission::LoggedIn, |user| {
            person::Query::News { user }.into()
        })
        .alias("notifications", "/v1/notifications"),
        basic_command::<ReadNotifications, PersonSaved>("read_news", "/v1/news/read")
            .alias("read_notifications", "/v1/notifications/read"),
        command_with("set_push", "/v1/news/push", Permission::LoggedIn, set_push)
            .quota(Quota::Each(meters::RECORDS))
            .alias("set_push", "/v1/notifications/push"),
    ]
}

/// Ties the subscription to the caller's session, so that it ends at logout.
async fn set_push(context: CallContext<'_>, (): (), sent: SetPush) -> DomainResult<PersonSaved> {
    let services = &context.shared.settings.identity.push_services;
    let command = sent.checked(services, context.by.caller.session)?.into();
    forward(context, command).await
}
