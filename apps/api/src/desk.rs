//! Calls for support desks: requests, chats, staff and outgoing webhooks.

use std::collections::BTreeMap;

use app_api_core::ContextExt;
use app_api_core::calls::{
    DomainResult, as_caller, basic_command, basic_command_with, client_json, command,
    fingerprint_of, own_query, query, query_entity, query_with,
};
use app_rules::desk::{
    self, Assign, BePresent, CancelRequest, ChatPosition, DeskFigures, DeskNow, DeskQuery,
    DeskReceivers, DeskRequest, DeskSettings, DeskWebhooks, FiguresQuery, FileRequest, MarkRead,
    OwnRequest, OwnRequestList, Presence, RefundRequest, RequestLines, RequestNow, RequestQuery,
    RequestsQuery, SendAgain, SetDesk, SetReceivers, SetStatus, WebhookStatus, WebhooksQuery,
    WriteMessage, WriteNote,
};
use app_rules::domains::{Answer, DomainQuery};
use app_rules::{LEVEL_ACCESS_CONTROL, UserId};
use gateway::Failure;
use gateway::calls::Permission::{LoggedIn, Owner, Staff};
use gateway::calls::{Call, CallContext};

use crate::accounts::store;
use crate::quotas::desk_room::{DESK_MESSAGE_QUOTA, DESK_REQUEST_QUOTA};
use crate::ticketing::order_search::names;

/// A desk names its own staff, so most of these calls need no role in the token.
pub(crate) fn calls() -> Vec<Call> {
    vec![
        own_query::<OwnRequestList>("requests", "/v1/requests", Owner, |user| {
            desk::Query::Own { user }.into()
        }),
        query_with("request", "/v1/request", LoggedIn, request),
        command::<FileRequest, OwnRequest>("file_request", "/v1/requests/file", LoggedIn)
            .quota(DESK_REQUEST_QUOTA),
        basic_command::<CancelRequest, OwnRequest>("cancel_request", "/v1/requests/cancel"),
        command::<WriteMessage, ChatPosition>("write_message", "/v1/requests/write", LoggedIn)
            .quota(DESK_MESSAGE_QUOTA),
        basic_command::<MarkRead, ChatPosition>("mark_read", "/v1/requests/mark-read"),
        basic_command::<WriteNote, ChatPosition>("write_note", "/v1/requests/note"),
        basic_command::<SetStatus, DeskRequest>("set_status", "/v1/requests/status"),
        basic_command::<Assign, DeskRequest>("assign", "/v1/requests/assign"),
        basic_command_with("refund_request", "/v1/requests/refund", refund_request),
        query_with("desk", "/v1/desk", LoggedIn, desk),
        query::<RequestsQuery, RequestLines>("desk_requests", "/v1/desk/requests", LoggedIn),
        query::<FiguresQuery, DeskFigures>("desk_figures", "/v1/desk/figures", LoggedIn),
        basic_command::<BePresent, Presence>("be_present", "/v1/desk/present"),
        basic_command::<SetDesk, DeskSettings>("set_desk", "/v1/desk/set"),
        query::<WebhooksQuery, DeskWebhooks>("signals", "/v1/desk/signals", LoggedIn)
            .alias("webhooks", "/v1/desk/webhooks"),
        command::<SetReceivers, DeskReceivers>("set_receivers", "/v1/desk/receivers", Staff),
        basic_command::<SendAgain, WebhookStatus>("send_again", "/v1/desk/send-again")
            .alias("resend_webhook", "/v1/desk/resend-webhook"),
    ]
}

async fn query_desk(
    context: CallContext<'_>,
    query: impl Into<DomainQuery>,
) -> Result<desk::Answer, Failure> {
    let query = query.into();
    match query_entity(context, query.entity(context.by.user()), query).await? {
        Answer::Desk(answer) => Ok(answer),
        _ => Err(Failure::unexpected("expected a desk's answer")),
    }
}

/// The names in users' profiles. The desk keeps working while their partitions are unavailable, without those names.
async fn profile_names(context: CallContext<'_>, users: Vec<UserId>) -> BTreeMap<UserId, String> {
    let found = names(context.partial(), users, "").await;
    let people = found.into_iter().flat_map(|found| found.list);
    people
        .filter_map(|person| Some((person.user, person.name?)))
        .collect()
}

/// Adds the client's name for staff.
async fn request(context: CallContext<'_>, (): (), sent: RequestQuery) -> DomainResult<RequestNow> {
    let desk::Answer::Request(Some(mut found)) = query_desk(context, sent).await? else {
        return Err(Failure::not_found("there is nothing yet"));
    };
    if let Some(client) = found.desk.as_ref().map(|request| request.client) {
        found.client_name = profile_names(context, vec![client]).await.remove(&client);
    }
    Ok(client_json(&found).into())
}

/// Adds the names of the staff.
async fn desk(context: CallContext<'_>, (): (), sent: DeskQuery) -> DomainResult<DeskNow> {
    let desk::Answer::Desk(mut found) = query_desk(context, sent).await? else {
        return Err(Failure::unexpected("expected a desk's answer"));
    };
    let staff = found.staff.iter().map(|member| member.user).collect();
    let mut names = profile_names(context, staff).await;
    for member in &mut found.staff {
        member.profile_name = names.remove(&member.user);
    }
    Ok(client_json(&found).into())
}

/// Adds the user IDs under which the request's client bought as a guest, so that those orders count as theirs.
async fn refund_request(
    context: CallContext<'_>,
    (): (),
    mut refund: RefundRequest,
) -> DomainResult<DeskRequest> {
    refund.client_moved_in.clear();
    let fingerprint = fingerprint_of(&refund.clone().into());
    if context.grid().client.feature_level() >= LEVEL_ACCESS_CONTROL {
        let query = RequestQuery {
            desk_id: refund.desk_id,
            request_id: refund.request_id,
            after: None,
        };
        let found = query_desk(context, query).await?;
        // The desk rejects the command of a caller who gets no such answer.
        if let desk::Answer::Request(Some(found)) = found
            && let Some(request) = found.desk
            && let Some(account) = store::account(context.grid(), request.client).await?
        {
            refund.client_moved_in = account.moved_in;
        }
    }
    as_caller(context, &fingerprint, refund.into()).await
}
