//! Consent to the processing of personal data: at registration, and to a newer version of the terms.

use app_api_core::{ContextExt, CoreExt};
use app_rules::accounts::person::{AccountCommand, Person, Rejection};
use gateway::calls::CallContext;
use gateway::{Failure, Shared};
use schemars::JsonSchema;
use serde::Deserialize;

use super::{profile, store};

/// Consent to the current terms on the processing of personal data.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AcceptTerms {
    /// The version that the user has seen: `accounts.consent.version` of `GET /v1/login`.
    consent: String,
}

fn needed((version, url): (&str, &str)) -> Failure {
    let (version, url) = (version.to_owned(), url.to_owned());
    store::refused(Rejection::ConsentNeeded { version, url })
}

/// The version to record for a login that sends `consent`.
///
/// Only a registration is rejected: if it names another version than the current one, or none although the operator requires it.
pub(super) fn at_login(
    shared: &Shared,
    consent: Option<&str>,
    is_new: bool,
) -> Result<Option<String>, Failure> {
    let settings = &shared.settings.identity;
    let Some(terms @ (version, _)) = settings.terms() else {
        return Ok(None);
    };
    if is_new && settings.consent_required {
        store::check_second_factors(shared.app_grid())?;
    }
    match consent {
        // During an upgrade consent cannot be stored. The account page asks for it later.
        _ if !store::has_second_factors(shared.app_grid()) => Ok(None),
        Some(accepted) if accepted == version => Ok(Some(version.to_owned())),
        _ if is_new && (consent.is_some() || settings.consent_required) => Err(needed(terms)),
        _ => Ok(None),
    }
}

pub(super) async fn accept(
    context: CallContext<'_>,
    (): (),
    sent: AcceptTerms,
) -> Result<Person, Failure> {
    let (grid, user) = (context.grid(), context.by.user());
    let terms = context.shared.settings.identity.terms();
    let terms =
        terms.ok_or_else(|| Failure::not_found("the operator has set no terms to accept"))?;
    if sent.consent != terms.0 {
        return Err(needed(terms));
    }
    store::check_second_factors(grid)?;
    let command = AccountCommand::AcceptTerms(sent.consent);
    store::submit_once(grid, store::request_key(context)?, user, command).await?;
    profile::of(grid, user).await
}
