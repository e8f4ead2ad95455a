//! Starts deployments, rollbacks and removals. The gateway prepares the module and checks compatibility; the partitions then
//! finish the change by themselves.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::Path;
use axum::http::Uri;
use futures_util::future::try_join_all;
use processing_unit::LEVEL_UNITS;
use processing_unit::messages::Done;
use processing_unit::units::compatibility::{deployment_breaks, rollback_breaks};
use processing_unit::units::limits::{FILE_BYTES_MAX, MODULES_MAX};
use processing_unit::units::manifest::Manifest;
use processing_unit::units::{
    self, Action, ChangeRequest, Command, Kind, Release, Reply, VersionInfo,
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{description, existing, statuses};
use crate::calls::Operation;
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::{Shared, SharedState};
use crate::units::{DEPLOYMENT_REFUSED, manifest_of};

const URL_BYTES_MAX: usize = 2_000;
/// The limit on breaking changes that a rejection lists.
const BREAKS_LISTED_MAX: usize = 20;

pub(super) fn refused(reason: impl Into<String>) -> Failure {
    Failure::refused(DEPLOYMENT_REFUSED, reason.into())
}

pub(super) fn check_operator(
    shared: &Shared,
    operator: &AuthenticatedCaller,
) -> Result<(), Failure> {
    operator.require_manager("only a manager can change units")?;
    match shared.grid.client.feature_level() >= LEVEL_UNITS {
        true => Ok(()),
        false => Err(refused(
            "the grid still runs at the feature level of an earlier build, which has no units: upgrade every node, then run \
             `grid upgrade finish`",
        )),
    }
}

#[derive(Serialize)]
struct Started {
    unit: String,
    /// The change is complete once the unit's description has this epoch and no pending change.
    epoch: u64,
    /// False if this module with these webhooks was active already.
    changed: bool,
    /// The breaking changes that `force` has overridden.
    forced: Vec<String>,
}

/// Rejects a deployment or rollback that has breaking changes, unless it is forced.
fn check_breaks(mut breaks: Vec<String>, force: bool) -> Result<Vec<String>, Failure> {
    if breaks.len() > BREAKS_LISTED_MAX {
        let more = breaks.split_off(BREAKS_LISTED_MAX).len();
        breaks.push(format!("and {more} more"));
    }
    match breaks.is_empty() || force {
        true => Ok(breaks),
        false => Err(refused(format!(
            "this would break existing callers or state; fix it, or repeat with --force:\n- {}",
            breaks.join("\n- ")
        ))),
    }
}

/// Compares two manifests off the gateway's own threads, since large schemas take a while.
async fn compare(
    old: &VersionInfo,
    new: Manifest,
    check: fn(&Manifest, &Manifest) -> Vec<String>,
) -> Result<Vec<String>, Failure> {
    let old = manifest_of(old)?;
    off_thread(move || check(&old, &new)).await
}

async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Failure> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|_| Failure::new(ErrorCode::Internal, "the module could not be checked"))
}

pub(super) async fn execute(
    shared: &Shared,
    operator: &AuthenticatedCaller,
    fingerprint: &str,
    command: Command,
) -> Result<Reply, Failure> {
    let key = operator.requester().key(&shared.grid)?;
    let operation = Operation::create(&shared.grid, key, "change_unit", command.key(), fingerprint);
    let by = operator.caller.actor();
    match operation.execute(&shared.grid, by, command.into()).await? {
        Done::Units(reply) => Ok(reply),
        _ => Err(Failure::unexpected("a unit's reply was expected")),
    }
}

/// Returns the change's epoch.
async fn start(
    shared: &Shared,
    operator: &AuthenticatedCaller,
    (unit, expected_epoch): (&str, u64),
    action: Action,
) -> Result<u64, Failure> {
    let digest = match &action {
        Action::Deploy(release) => &release.digest,
        Action::Rollback | Action::Remove => "",
    };
    let fingerprint = format!("{unit} {expected_epoch} {} {digest}", action.name());
    let request = ChangeRequest {
        unit: unit.to_owned(),
        homes: shared.units.homes.clone(),
        expected_epoch,
        action,
        by: operator.caller.user.0,
    };
    let command = Command::Change(Box::new(request));
    match execute(shared, operator, &fingerprint, command).await? {
        Reply::Started { epoch } => Ok(epoch),
        Reply::Refused(reason) => Err(refused(reason)),
        Reply::Called(_) | Reply::Found(_) => {
            Err(Failure::unexpected("a change's reply was expected"))
        }
    }
}

/// Reads `force=true` and each `webhook=NAME=URL` from a query string.
fn deploy_options(uri: &Uri) -> Result<(bool, BTreeMap<String, String>), Failure> {
    let (mut force, mut webhooks) = (false, BTreeMap::new());
    for (option, value) in form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes()) {
        match (&*option, value.split_once('=')) {
            ("force", None) if matches!(&*value, "true" | "false") => force = value == "true",
            ("webhook", Some((name, url))) => {
                let is_web = |url: Uri| matches!(url.scheme_str(), Some("http" | "https"));
                if !url.is_empty() && (url.len() > URL_BYTES_MAX || !url.parse().is_ok_and(is_web))
                {
                    return Err(Failure::bad_request(format!(
                        "the webhook `{name}` needs a URL such as https://example.com/hook"
                    )));
                }
                webhooks.insert(name.to_owned(), url.to_owned());
            }
            _ => {
                return Err(Failure::bad_request(
                    "the options are force=true and webhook=NAME=URL",
                ));
            }
        }
    }
    Ok((force, webhooks))
}

/// Assigns each declared webhook its given URL, or else the URL that it has had.
fn assign_webhooks(
    release: &mut Release,
    mut given: BTreeMap<String, String>,
    active: Option<&VersionInfo>,
) -> Result<(), Failure> {
    let declared: BTreeSet<_> = release
        .interface
        .items(Kind::Webhook)
        .map(|(_, item)| &item.name)
        .collect();
    if let Some(name) = given.keys().find(|name| !declared.contains(name)) {
        return Err(refused(format!("the unit declares no webhook `{name}`")));
    }
    for name in declared {
        let url = given
            .remove(name)
            .or_else(|| active?.webhooks.get(name).cloned());
        let missing = || {
            refused(format!(
                "the webhook `{name}` has no URL: add --webhook {name}=URL, or --webhook {name}= to send none"
            ))
        };
        release
            .webhooks
            .insert(name.clone(), url.ok_or_else(missing)?);
    }
    Ok(())
}

/// Repeating a deployment is harmless: the same module is recognised while it is pending, and once it is active.
pub(crate) async fn deploy(
    shared: SharedState,
    operator: AuthenticatedCaller,
    uri: Uri,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    let (force, webhooks) = deploy_options(&uri)?;
    let upload_lock = Arc::clone(&shared.units.uploads).lock_owned().await;
    let file = body.bytes(FILE_BYTES_MAX).await?;
    let prepared = off_thread(move || (units::module::prepare(&file), upload_lock))
        .await?
        .0;
    let (mut release, manifest) = prepared.map_err(refused)?;
    let unit = manifest.name.clone();
    let (epoch, active, pending) = description(&shared, &unit)
        .await?
        .map_or((0, None, None), |current| {
            (current.epoch, current.active, current.pending)
        });
    assign_webhooks(&mut release, webhooks, active.as_ref())?;
    let mut started = Started {
        unit,
        epoch,
        changed: true,
        forced: Vec::new(),
    };
    match (pending, &active) {
        (Some(pending), _) if pending.digest.as_ref() == Some(&release.digest) => {
            return ok(&Started {
                epoch: pending.epoch,
                ..started
            });
        }
        // The coordinator rejects a second concurrent change, and gives the reason.
        (Some(_), _) | (None, None) => {}
        (None, Some(active))
            if active.digest == release.digest && active.webhooks == release.webhooks =>
        {
            return ok(&Started {
                changed: false,
                ..started
            });
        }
        (None, Some(active)) => {
            started.forced =
                check_breaks(compare(active, manifest, deployment_breaks).await?, force)?;
            check_module_limit(&shared, &started.unit).await?;
        }
    }
    started.epoch = start(
        &shared,
        &operator,
        (&started.unit, epoch),
        Action::Deploy(Arc::new(release)),
    )
    .await?;
    ok(&started)
}

/// A partition keeps old modules while entities need their migrations.
async fn check_module_limit(shared: &Shared, unit: &str) -> Result<(), Failure> {
    let (units, _) = statuses(shared).await;
    match units.get(unit).map(|listed| &listed.status) {
        Some(status) if status.modules >= MODULES_MAX as u64 => Err(refused(format!(
            "the grid holds {MODULES_MAX} modules of `{unit}`, because {} entities still need their migrations: see `grid unit \
             logs {unit}`, then roll back to the version whose migration fails, and fix it",
            status.unmigrated
        ))),
        _ => Ok(()),
    }
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct Options {
    /// The epoch that the operator has seen. With an idempotency key, it makes a retry return the first result.
    epoch: Option<u64>,
    #[serde(default)]
    force: bool,
}

pub(crate) async fn change(
    shared: SharedState,
    Path((unit, action)): Path<(String, String)>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    let Options { epoch, force } = body.json().await?;
    let action = match action.as_str() {
        "rollback" => Action::Rollback,
        "remove" => Action::Remove,
        "retry" | "discard" => {
            return resolve_failed(&shared, &operator, &unit, action == "discard").await;
        }
        _ => {
            return Err(
                Failure::not_found("the actions are rollback, remove, retry and discard").into(),
            );
        }
    };
    let current = match epoch {
        Some(_) => description(&shared, &unit).await?,
        None => Some(existing(&shared, &unit).await?),
    };
    let expected = epoch
        .or(current.as_ref().map(|current| current.epoch))
        .unwrap_or(0);
    let mut forced = Vec::new();
    if let Some(current) =
        current.filter(|current| action == Action::Rollback && current.epoch == expected)
        && let Some((active, previous)) = current.active.zip(current.previous)
    {
        forced = check_breaks(
            compare(&active, manifest_of(&previous)?, rollback_breaks).await?,
            force,
        )?;
    }
    let epoch = start(&shared, &operator, (&unit, expected), action).await?;
    ok(&Started {
        unit,
        epoch,
        changed: true,
        forced,
    })
}

async fn resolve_failed(
    shared: &Shared,
    operator: &AuthenticatedCaller,
    unit: &str,
    discard: bool,
) -> HttpResult {
    existing(shared, unit).await?;
    let fingerprint = format!("{unit} {discard}");
    let commands = shared.units.homes.iter().map(|home| {
        let command = Command::Failed {
            home: *home,
            unit: unit.to_owned(),
            discard,
        };
        execute(shared, operator, &fingerprint, command)
    });
    let count = |reply| match reply {
        Reply::Found(count) => count,
        _ => 0,
    };
    let found: u64 = try_join_all(commands).await?.into_iter().map(count).sum();
    ok(&json!({"unit": unit, "found": found}))
}
