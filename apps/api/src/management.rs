//! Managers' calls that apply to entities of several areas: budgets, and transfers to another host.

use app_api_core::ContextExt;
use app_api_core::calls::{DomainResult, command, command_with, forward};
use app_rules::UserId;
use app_rules::accounts::person::StaffRole;
use app_rules::budget::{EntityBudget, SetBudget};
use app_rules::domains::Command;
use app_rules::host::{self, HostSet, HostedKind};
use gateway::Failure;
use gateway::calls::{Call, CallContext, Permission};
use schemars::JsonSchema;
use serde::Deserialize;
use uuid::Uuid;

use crate::accounts::store;

pub(crate) fn calls() -> Vec<Call> {
    vec![
        command::<SetBudget, EntityBudget>("set_budget", "/v1/budgets", Permission::Staff),
        command_with("set_host", "/v1/hosts/set", Permission::Staff, set_host),
    ]
}

/// Transfer an event, an auction, a sale or an artist to another host.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SetHost {
    /// The entity's kind.
    kind: HostedKind,
    /// The entity's ID.
    id: Uuid,
    /// The new host's user ID, or their account's email address, login name or phone number.
    who: String,
}

async fn set_host(context: CallContext<'_>, (): (), sent: SetHost) -> DomainResult<HostSet> {
    let SetHost { kind, id, who } = sent;
    // Users of an identity provider have no account here, and only their tokens have their roles.
    let host = match Uuid::try_parse(who.trim()) {
        Ok(user) => UserId(user),
        Err(_) => store::user_named(context.shared, &who).await?,
    };
    if !context.shared.identity.is_trusted()
        && let Some(account) = store::account(context.grid(), host).await?
        && account.linked.is_empty()
        && !account.roles.contains(&StaffRole::Host)
        && !account.roles.contains(&StaffRole::Manager)
    {
        let text = "who: give this account the role host first";
        return Err(Failure::bad_request(text));
    }
    let command = Command::from(host::SetHost { kind, id, host });
    forward(context, command).await
}
