//! Calls for a user's profile: name, email address, consent and erasure.

use std::collections::BTreeSet;

use app_api_core::calls::{
    DomainResult, as_caller, basic_command_with, command, command_with, fingerprint_of, query,
    query_with,
};
use app_api_core::meters;
use app_rules::accounts::person::{
    self, ConfirmMail, GiveConsent, Person, PersonQuery, PersonSaved, Subject,
};
use gateway::calls::Permission::{LoggedIn, Owner, Staff};
use gateway::calls::{Call, CallContext, Cost};
use gateway::quotas::Quota;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{codes, erasure, guests, personal_data, profile};

pub(crate) fn calls() -> Vec<Call> {
    vec![
        query::<PersonQuery, Person>("person", "/v1/person", Owner),
        command_with("set_person", "/v1/person/set", LoggedIn, set_person)
            .quota(Quota::Each(meters::RECORDS)),
        basic_command_with("confirm_mail", "/v1/person/confirm-mail", confirm_mail),
        command::<GiveConsent, PersonSaved>("give_consent", "/v1/person/consent", LoggedIn)
            .quota(Quota::Each(meters::RECORDS)),
        basic_command_with("forget_person", "/v1/person/forget", erasure::forget_person)
            .rate_cost(Cost::AllPartitions),
        query_with(
            "personal_data",
            "/v1/person/data",
            Staff,
            personal_data::personal_data,
        ),
    ]
}

/// Update the caller's profile. An omitted field keeps its value; an empty string clears it.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SetPerson {
    /// The name to print on tickets.
    name: Option<String>,
    /// The email address. A new address takes effect once its code is confirmed.
    mail: Option<String>,
    /// The language of emails, such as `de` or `pt-BR`.
    language: Option<String>,
    /// The subjects for which the user wants no emails.
    muted: Option<BTreeSet<Subject>>,
    /// The subjects for which the user wants no push notifications.
    muted_push: Option<BTreeSet<Subject>>,
}

/// Adds whether the caller's identity provider has verified the email address.
async fn set_person(
    context: CallContext<'_>,
    (): (),
    sent: SetPerson,
) -> DomainResult<PersonSaved> {
    let set = person::SetPerson {
        name: sent.name,
        mail: sent.mail,
        language: sent.language,
        muted: sent.muted,
        muted_push: sent.muted_push,
        is_proven: None,
    };
    let fingerprint = fingerprint_of(&set.clone().into());
    let set = profile::complete(context.shared, context.by, set).await?;
    let (shared, user) = (context.shared, context.by.user());
    if set.mail.as_ref().is_none_or(|mail| !mail.trim().is_empty()) {
        return as_caller(context, &fingerprint, set.into()).await;
    }
    let before = guests::confirmed_address(shared, user).await?;
    let done = as_caller(context, &fingerprint, set.into()).await?;
    Box::pin(guests::follow_address(shared, user, before)).await?;
    Ok(done)
}

/// Also joins a guest to the account of the confirmed address.
async fn confirm_mail(
    context: CallContext<'_>,
    (): (),
    sent: ConfirmMail,
) -> DomainResult<PersonSaved> {
    let (shared, user) = (context.shared, context.by.user());
    let code = codes::digits(&sent.code);
    let fingerprint = fingerprint_of(&sent.into());
    let before = guests::confirmed_address(shared, user).await?;
    let done = as_caller(context, &fingerprint, ConfirmMail { code }.into()).await?;
    Box::pin(guests::follow_address(shared, user, before)).await?;
    Ok(done)
}
