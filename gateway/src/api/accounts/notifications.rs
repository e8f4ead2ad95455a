//! Calls for notifications: following, listing, marking as read, and push subscriptions.

use app_rules::UserId;
use app_rules::accounts::follow::{Follow, Followed};
use app_rules::accounts::person::{self, OwnNotifications, PersonSaved, ReadNotifications};
use app_rules::domains::DomainQuery;

use crate::calls::builders::{
    DomainResult, OwnQuery, as_caller, command, command_with, fingerprint_of, own_query,
};
use crate::calls::call::Call;
use crate::calls::context::CallContext;
use crate::people::SetPush;
use crate::people::authorisation::Who;
use crate::quotas::{Meter, Quota};

pub(crate) fn calls() -> Vec<Call> {
    vec![
        command::<Follow, Followed>("follow", "/v1/news/follow", Who::Known)
            .quota(Quota::Each(Meter::Records))
            .alias("follow", "/v1/notifications/follow"),
        own_query::<OwnNotifications>("news", "/v1/news", Who::Known)
            .alias("notifications", "/v1/notifications"),
        command::<ReadNotifications, PersonSaved>("read_news", "/v1/news/read", Who::Known)
            .quota(Quota::Commands)
            .alias("read_notifications", "/v1/notifications/read"),
        command_with("set_push", "/v1/news/push", Who::Known, set_push)
            .quota(Quota::Each(Meter::Records))
            .alias("set_push", "/v1/notifications/push"),
    ]
}

impl OwnQuery for OwnNotifications {
    fn for_user(user: UserId) -> DomainQuery {
        person::Query::News { user }.into()
    }
}

/// Ties the subscription to the caller's session, so that it ends at logout.
async fn set_push(context: CallContext<'_>, (): (), sent: SetPush) -> DomainResult<PersonSaved> {
    let services = &context.shared.settings.identity.push_services;
    let command = sent.checked(services, context.by.caller.session)?.into();
    as_caller(context, &fingerprint_of(&command), command).await
}
