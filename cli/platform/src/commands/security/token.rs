//! `grid token`: issues tokens signed with the grid's identity key, for operators without an identity provider, for scripts, and
//! for services. It also revokes tokens of any issuer, and lists the revocations.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use gateway::TokenSpec;
use gateway::auth::unit_roles::is_unit_role;
use grid::time::now_s;
use grid_config::IdentitySettings;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::application::Build;
use crate::security::keys::{Keys as _, read_identity_key};

const ROLES: [&str; 9] = [
    "user", "service", "buyer", "bidder", "host", "manager", "admin", "cashier", "steward",
];
/// The longest token lifetime. By default, gateways accept lifetimes of up to a day.
const LIFE_S_MAX: u64 = 30 * 24 * 3_600;
const GATEWAY_TIMEOUT: Duration = Duration::from_secs(2);
const GATEWAYS_ASKED_MAX: usize = 3;

/// `grid token`
#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Sign a token for the user given by --user
    Issue(IssueArgs),
    /// Reject all tokens issued so far to the user or service given by --user, and close their connections
    Revoke,
    /// List the revocations whose tokens may not have expired yet; with --user, only that user's
    Revocations,
}

/// `grid token issue`
#[derive(Debug, Args)]
pub(crate) struct IssueArgs {
    /// Comma-separated roles: user, service, buyer, bidder, host, manager, admin, cashier, steward, or UNIT:NAME
    #[arg(long, value_name = "ROLES", value_delimiter = ',', default_value = "bidder", value_parser = role)]
    roles: Vec<String>,
    /// Lifetime of the token, such as 90s, 30m or 12h
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = life_s)]
    ttl: u64,
    /// File with the secret key that signs tokens issued by the grid [default: the key in the data directory]
    #[arg(long, value_name = "FILE")]
    identity_key: Option<PathBuf>,
    /// The gateways' settings file, which limits --ttl [default: ask a gateway]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

fn role(text: &str) -> Result<String, String> {
    match ROLES.contains(&text) || is_unit_role(text) {
        true => Ok(text.to_owned()),
        false => Err(format!(
            "the roles are {}, and a unit's or space's own as UNIT:NAME, such as chat:moderator",
            ROLES.join(", ")
        )),
    }
}

fn life_s(text: &str) -> Result<u64, String> {
    let wrong = || "a lifetime is a number with s, m or h, such as 30m; at most 720h".to_owned();
    let (number, unit_s) = match text.char_indices().next_back() {
        Some((place, 's')) => (&text[..place], 1),
        Some((place, 'm')) => (&text[..place], 60),
        Some((place, 'h')) => (&text[..place], 3_600),
        _ => return Err(wrong()),
    };
    let number: u64 = number.parse().map_err(|_| wrong())?;
    number
        .checked_mul(unit_s)
        .filter(|life_s| (1..=LIFE_S_MAX).contains(life_s))
        .ok_or_else(wrong)
}

pub(crate) async fn run(
    build: Build,
    context: &Context,
    command: TokenCommand,
) -> anyhow::Result<()> {
    let user = || {
        context
            .named_user
            .ok_or_else(|| Failure::Usage("name the token's user with --user".to_owned()))
    };
    match command {
        TokenCommand::Issue(args) => {
            let user = user()?;
            Box::pin(check_lifetime(build, context, &args)).await?;
            issue(context, user, &args)
        }
        TokenCommand::Revoke => Box::pin(revoke(context, user()?)).await,
        TokenCommand::Revocations => Box::pin(list_revocations(context)).await,
    }
}

#[derive(Deserialize, Serialize)]
struct RevocationList {
    revocations: Vec<Revocation>,
    all_issued_before: Option<String>,
    services_issued_before: Option<String>,
}

#[derive(Deserialize, Serialize)]
struct Revocation {
    /// A user, a service or an account's session.
    subject: Uuid,
    issued_before: String,
    kept_until: String,
}

async fn list_revocations(context: &Context) -> anyhow::Result<()> {
    let mut list: RevocationList = context.api()?.get("/admin/v1/revocations").await?;
    list.revocations
        .retain(|one| context.named_user.is_none_or(|user| user == one.subject));
    context.output.result(&list, || {
        let mut rows = table([
            "user, service or session",
            "tokens issued before",
            "kept until",
        ]);
        for (who, before) in [
            ("everybody", &list.all_issued_before),
            ("all services", &list.services_issued_before),
        ] {
            rows.add_rows(before.iter().map(|before| [who, before, ""]));
        }
        rows.add_rows(list.revocations.iter().map(|one| {
            [
                one.subject.to_string(),
                one.issued_before.clone(),
                one.kept_until.clone(),
            ]
        }));
        if rows.is_empty() {
            "no token is revoked".to_owned()
        } else {
            rows.to_string()
        }
    })
}

async fn revoke(context: &Context, user: Uuid) -> anyhow::Result<()> {
    let path = format!("/admin/v1/sessions/{user}/revoke");
    let revoked: Value = context.api()?.admin_request(&path, &json!({})).await?;
    // The revocation covers the rest of this second, in which a script would issue the next token.
    tokio::time::sleep(Duration::from_secs(1)).await;
    context
        .output
        .result(&revoked, || format!("revoked all tokens of {user}"))
}

/// The setting `token_life_max_s` of the first gateway that reports it.
async fn reported_life_max_s(context: &Context) -> Option<u64> {
    let api = Api::new(context.gateways().ok()?, context.user).ok()?;
    for gateway in api.gateways().iter().take(GATEWAYS_ASKED_MAX) {
        let reply = api.get_once::<Value>(gateway, "/v1/caller", GATEWAY_TIMEOUT);
        if let Ok(caller) = reply.await {
            return caller["token_life_max_s"].as_u64();
        }
    }
    None
}

/// Refuses a lifetime that the gateways would reject. If their limit is unknown, it only warns: scripts issue tokens offline.
async fn check_lifetime(build: Build, context: &Context, args: &IssueArgs) -> Result<(), Failure> {
    let known = match args.config.as_deref() {
        Some(file) => {
            let settings = build.load_settings(Some(file))?;
            Some(settings.gateway.identity.token_life_max_s)
        }
        None => reported_life_max_s(context).await,
    };
    let max_s = known.unwrap_or_else(|| IdentitySettings::default().token_life_max_s);
    if args.ttl <= max_s {
        return Ok(());
    }
    if known.is_none() {
        eprintln!(
            "warning: gateways reject tokens that last longer than {max_s}s, unless you have raised gateway.identity.token_life_max_s; pass --url or --config to check"
        );
        return Ok(());
    }
    Err(Failure::Usage(format!(
        "gateways reject tokens that last longer than {max_s}s: shorten --ttl, or raise gateway.identity.token_life_max_s"
    )))
}

fn issue(context: &Context, user: Uuid, args: &IssueArgs) -> anyhow::Result<()> {
    let key = match &args.identity_key {
        Some(path) => read_identity_key(path)?,
        None => context.data_dir.known_identity_key()?.ok_or_else(|| {
            let path = context.data_dir.identity_key_path();
            Failure::Usage(format!(
                "there is no {}; name the grid's key with --identity-key, or its directory with \
                 --data-dir",
                path.display()
            ))
        })?,
    };
    let issued_at_s = now_s();
    let token = key.issue(&TokenSpec {
        user,
        roles: &args.roles,
        issued_at_s,
        life_s: args.ttl,
    })?;
    let document = json!({
        "token": token,
        "user_id": user,
        "roles": args.roles,
        "expires_at_s": issued_at_s + args.ttl,
    });
    context.output.result(&document, || token.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_units_role_needs_its_units_name() {
        assert!(role("host").is_ok() && role("chat:moderator").is_ok());
        for text in ["moderator", "chat:", "chat:Moderator", "a:b:c"] {
            assert!(role(text).is_err(), "{text}");
        }
    }

    #[test]
    fn lifetimes_are_parsed_with_their_unit() {
        assert_eq!(life_s("90s"), Ok(90));
        assert_eq!(life_s("30m"), Ok(1_800));
        assert_eq!(life_s("12h"), Ok(43_200));
        let wrong = ["", "h", "0s", "-1h", "1d", "1.5h", "721h", "1é"];
        for text in wrong {
            assert!(life_s(text).is_err(), "{text}");
        }
        assert!(life_s("99999999999999999999h").is_err());
    }
}
