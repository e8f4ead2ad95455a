//! Starts deployments, rollbacks and removals. The gateway prepares the module and checks compatibility; the partitions then
//! finish the change by themselves.
//!
//! A unit's epoch numbers its changes. A request names the epoch that it expects, so that concurrent changes cannot overwrite
//! each other. A `Break` is a change that is incompatible with existing callers or stored state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::Path;
use axum::http::Uri;
use futures_util::future::join_all;
use processing_unit::LEVEL_UNITS;
use processing_unit::messages::Done;
use processing_unit::units::compatibility::{Break, Class, deployment_breaks, rollback_breaks};
use processing_unit::units::limits::{FILE_BYTES_MAX, MODULES_MAX};
use processing_unit::units::manifest::Manifest;
use processing_unit::units::{
    self, Action, ChangeRequest, Command, Interface, Kind, Reply, VersionInfo,
};
use serde::{Deserialize, Serialize};

use super::repairs::ResolvedTasks;
use super::{definition_of, description, has_large_units, require_deployed, statuses};
use crate::acts::Author;
use crate::admin::dry_run::mark_dry_run;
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

/// A typo in a unit's name must not remove or roll back a space.
fn reject_if_space(name: &str, found: &units::Description) -> Result<(), Failure> {
    match definition_of(found) {
        Some(_) => Err(refused(format!(
            "`{name}` is a space, not a unit: see `grid space --help`"
        ))),
        None => Ok(()),
    }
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

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct ChangeResponse {
    pub(super) unit: String,
    /// The change is complete once the unit's description has this epoch and no pending change.
    pub(super) epoch: u64,
    /// False if the unit was already as requested.
    pub(super) changed: bool,
    /// The breaking changes that `force` or `allow` has waived.
    pub(super) forced: Vec<String>,
}

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Deployed {
    #[serde(flatten)]
    change: ChangeResponse,
    #[serde(flatten)]
    plan: Option<Plan>,
}

#[derive(Serialize, schemars::JsonSchema)]
struct Plan {
    /// In a dry run: the breaking changes that are not waived.
    #[schemars(extend("nullable" = true))]
    refusal: Option<String>,
    /// In a dry run: their number.
    partitions: usize,
}

#[derive(Serialize, schemars::JsonSchema)]
#[serde(untagged)]
pub(super) enum ActionResponse {
    Started(ChangeResponse),
    Resolved(ResolvedTasks),
}

/// Rejects a deployment or rollback that has breaking changes, unless all are waived. Returns the waived ones.
pub(super) fn check_breaks(
    breaks: Vec<Break>,
    force: bool,
    allow: &[Class],
) -> Result<Vec<String>, Failure> {
    let (waived, unwaived): (Vec<_>, Vec<_>) = breaks
        .into_iter()
        .partition(|one| one.is_waived(force, allow));
    if unwaived.is_empty() {
        return Ok(describe_breaks(&waived));
    }
    let flags: BTreeSet<_> = unwaived
        .iter()
        .map(|one| format!("--allow {}", one.class.name()))
        .collect();
    let advice = match unwaived.iter().all(|one| one.is_waived(true, &[])) {
        true if unwaived.iter().any(|one| one.class == Class::Index) => {
            "fix it, since --allow accepts no rename of an indexed field".to_owned()
        }
        true => format!(
            "fix it, or repeat with {} (--force allows all)",
            Vec::from_iter(flags).join(" ")
        ),
        false => "fix it, since no flag allows a change of grouping".to_owned(),
    };
    Err(refused(format!(
        "this would break existing callers or state; {advice}:\n- {}",
        describe_breaks(&unwaived).join("\n- ")
    )))
}

fn describe_breaks(breaks: &[Break]) -> Vec<String> {
    let first = breaks.iter().take(BREAKS_LISTED_MAX);
    let more = breaks.len().saturating_sub(BREAKS_LISTED_MAX);
    let more = (more > 0).then(|| format!("and {more} more"));
    first.map(ToString::to_string).chain(more).collect()
}

pub(super) fn parse_break_class(name: &str) -> Result<Class, Failure> {
    name.parse::<Class>().map_err(Failure::bad_request)
}

/// Compares two manifests off the gateway's own threads, since large schemas take a while.
pub(super) async fn find_breaks(
    old: &VersionInfo,
    new: Manifest,
    check: fn(&Manifest, &Manifest) -> Vec<Break>,
) -> Result<Vec<Break>, Failure> {
    let old = manifest_of(old)?;
    run_blocking(move || check(&old, &new)).await
}

pub(super) async fn run_blocking<T: Send + 'static>(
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

/// Submits a change to the coordinator (partition 0), and returns the change's epoch.
pub(super) async fn start(
    shared: &Shared,
    operator: &AuthenticatedCaller,
    (unit, expected_epoch): (&str, u64),
    action: Action,
) -> Result<u64, Failure> {
    if let Action::Deploy(release) = &action
        && shared.grid.client.feature_level() < processing_unit::LEVEL_LEASES
        && let entities = &release.interface.entities
        && entities
            .iter()
            .flat_map(|entity| &entity.items)
            .any(units::Item::admits_owner)
    {
        return Err(refused(
            "owners' rights need a finished upgrade: upgrade every node, then run `grid upgrade finish`",
        ));
    }
    if let Action::Deploy(release) = &action
        && shared.grid.client.feature_level() < processing_unit::LEVEL_UNIT_CHANGES
        && let Some(import) = release.program.unit_changes_import()
    {
        return Err(refused(format!(
            "the module uses `{import}`, which needs a finished upgrade: upgrade every node, then run `grid upgrade finish`"
        )));
    }
    let digest = match &action {
        Action::Deploy(release) => release.digest.clone(),
        Action::Limit(limits) => format!("{limits:?}"),
        Action::Rollback | Action::Remove => String::new(),
    };
    let fingerprint = format!("{unit} {expected_epoch} {} {digest}", action.name());
    let request = ChangeRequest {
        unit: unit.to_owned(),
        home_keys: shared.units.home_keys.clone(),
        expected_epoch,
        action,
        by: operator.caller.user.0,
    };
    let command = Command::Change(Box::new(request));
    match execute(shared, operator, &fingerprint, command).await? {
        Reply::Started { epoch } => Ok(epoch),
        Reply::Refused(reason) => Err(refused(reason)),
        Reply::Called(_) | Reply::Found(_) | Reply::Space(_) => {
            Err(Failure::unexpected("a change's reply was expected"))
        }
    }
}

/// URLs by the name of a webhook or a service. An empty one turns it off.
type Urls = BTreeMap<String, String>;

#[derive(Default)]
struct DeployOptions {
    is_dry_run: bool,
    force: bool,
    allow: Vec<Class>,
    webhooks: Urls,
    services: Urls,
}

fn deploy_options(uri: &Uri) -> Result<DeployOptions, Failure> {
    let mut options = DeployOptions::default();
    for (option, value) in form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes()) {
        match (&*option, value.split_once('=')) {
            ("force", None) if matches!(&*value, "true" | "false") => {
                options.force = value == "true"
            }
            ("dry_run", None) if matches!(&*value, "true" | "false") => {
                options.is_dry_run = value == "true"
            }
            ("allow", None) => options.allow.push(parse_break_class(&value)?),
            ("webhook", Some((name, url))) => {
                check_url(Kind::Webhook, name, url)?;
                options.webhooks.insert(name.to_owned(), url.to_owned());
            }
            ("service", Some((name, url))) => {
                check_url(Kind::Service, name, url)?;
                options.services.insert(name.to_owned(), url.to_owned());
            }
            _ => {
                return Err(Failure::bad_request(
                    "the options are force=true, dry_run=true, allow=CLASS, webhook=NAME=URL and service=NAME=URL",
                ));
            }
        }
    }
    Ok(options)
}

fn check_url(kind: Kind, name: &str, url: &str) -> Result<(), Failure> {
    if url.is_empty() {
        return Ok(());
    }
    let parsed = url.parse::<Uri>().unwrap_or_default();
    let has_login = parsed
        .authority()
        .is_some_and(|host| host.as_str().contains('@'));
    let rule = if url.len() > URL_BYTES_MAX
        || !matches!(parsed.scheme_str(), Some("http" | "https"))
    {
        "such as https://example.com/hook"
    } else if kind == Kind::Service && (has_login || url.contains('#')) {
        // The URL enters the log.
        "without a login or a fragment: put secrets into the `headers_file` of a section [services.LABEL]"
    } else {
        return Ok(());
    };
    let text = format!("the {} `{name}` needs a URL {rule}", kind.name());
    Err(Failure::bad_request(text))
}

/// Assigns each declared webhook or service its given URL, or else the URL that it has had.
fn assign_urls(
    interface: &Interface,
    kind: Kind,
    mut urls: Urls,
    old: Option<&Urls>,
) -> Result<Urls, Failure> {
    let declared: BTreeSet<_> = interface.items(kind).map(|(_, item)| &item.name).collect();
    let kind = kind.name();
    if let Some(name) = urls.keys().find(|name| !declared.contains(name)) {
        return Err(refused(format!("the unit declares no {kind} `{name}`")));
    }
    for name in declared {
        let url = urls.remove(name).or_else(|| old?.get(name).cloned());
        let missing = || {
            refused(format!(
                "the {kind} `{name}` has no URL: add --{kind} {name}=URL, or --{kind} {name}= to send none"
            ))
        };
        urls.insert(name.clone(), url.ok_or_else(missing)?);
    }
    Ok(urls)
}

/// Repeating a deployment is harmless: the same module is recognised while it is pending, and once it is active.
pub(crate) async fn deploy(
    shared: SharedState,
    author: Author,
    operator: AuthenticatedCaller,
    uri: Uri,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    let options = deploy_options(&uri)?;
    let upload_lock = Arc::clone(&shared.units.uploads).lock_owned().await;
    let file = body.bytes(FILE_BYTES_MAX).await?;
    let prepared = run_blocking(move || (units::module::prepare(&file), upload_lock))
        .await?
        .0;
    let (mut release, manifest) = prepared.map_err(refused)?;
    if manifest.version > 1 && !has_large_units(&shared) {
        let advice = "this module uses interface 2, which needs a newer feature level: upgrade every node, then run \
                      `grid upgrade finish`; or build the module with the SDK's feature `interface-1`";
        return Err(refused(advice).into());
    }
    let unit = manifest.name.clone();
    let current = description(&shared, &unit).await?;
    if let Some(current) = &current {
        reject_if_space(&unit, current)?;
    }
    let (epoch, active, pending) = current.map_or((0, None, None), |current| {
        (current.epoch, current.active, current.pending)
    });
    let (webhooks, services) = active
        .as_ref()
        .map(|old| (&old.webhooks, &old.services))
        .unzip();
    release.webhooks = assign_urls(
        &release.interface,
        Kind::Webhook,
        options.webhooks,
        webhooks,
    )?;
    release.services = assign_urls(
        &release.interface,
        Kind::Service,
        options.services,
        services,
    )?;
    let mut started = ChangeResponse {
        unit,
        epoch,
        changed: true,
        forced: Vec::new(),
    };
    if options.is_dry_run {
        if pending.is_some() {
            return Err(refused("another change of the unit is under way: wait for it").into());
        }
        let waivers = (options.force, options.allow.as_slice());
        return Box::pin(plan(&shared, started, active.as_ref(), manifest, waivers)).await;
    }
    match (pending, &active) {
        (Some(pending), _) if pending.digest.as_ref() == Some(&release.digest) => {
            return ok(&ChangeResponse {
                epoch: pending.epoch,
                ..started
            });
        }
        // The coordinator rejects a second concurrent change, and gives the reason.
        (Some(_), _) | (None, None) => {}
        (None, Some(active))
            if active.digest == release.digest
                && active.webhooks == release.webhooks
                && active.services == release.services =>
        {
            return ok(&ChangeResponse {
                changed: false,
                ..started
            });
        }
        (None, Some(active)) => {
            let breaks = find_breaks(active, manifest, deployment_breaks).await?;
            started.forced = check_breaks(breaks, options.force, &options.allow)?;
            check_module_limit(&shared, &started.unit).await?;
        }
    }
    let act = (!started.forced.is_empty()).then_some("force_unit_change");
    let work = Box::pin(start(
        &shared,
        &operator,
        (&started.unit, epoch),
        Action::Deploy(Arc::new(release)),
    ));
    started.epoch = author
        .record(&shared.grid, act, &started.unit, work)
        .await?;
    ok(&started)
}

/// Answers a dry run. Breaking changes do not end it, since the operator wants to learn which values they affect.
async fn plan(
    shared: &Shared,
    mut change: ChangeResponse,
    active: Option<&VersionInfo>,
    manifest: Manifest,
    (force, allow): (bool, &[Class]),
) -> HttpResult {
    let mut breaks = Vec::new();
    if let Some(active) = active {
        breaks = find_breaks(active, manifest, deployment_breaks).await?;
        check_module_limit(shared, &change.unit).await?;
    }
    let (forced, refusal) = match check_breaks(breaks, force, allow) {
        Ok(forced) => (forced, None),
        Err(failure) => (Vec::new(), Some(failure.message.into_owned())),
    };
    (change.changed, change.forced) = (false, forced);
    let partitions = shared.units.home_keys.len();
    let plan = Some(Plan {
        refusal,
        partitions,
    });
    let response = ok(&Deployed { change, plan })?;
    Ok(mark_dry_run(response, true))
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
    /// The classes of breaking changes that a rollback may have: `data`, `tasks`, `api` or `access`.
    #[serde(default)]
    allow: Vec<String>,
}

pub(crate) async fn change(
    shared: SharedState,
    author: Author,
    Path((unit, action)): Path<(String, String)>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    let Options {
        epoch,
        force,
        allow,
    } = body.json().await?;
    let allow = allow
        .iter()
        .map(|name| parse_break_class(name))
        .collect::<Result<Vec<_>, _>>()?;
    let action = match action.as_str() {
        "rollback" => Action::Rollback,
        "remove" => Action::Remove,
        "retry" | "discard" => {
            let act = (action == "discard").then_some("discard_failed_tasks");
            let work = Box::pin(resolve_failed(&shared, &operator, &unit, act.is_some()));
            let found = author.record(&shared.grid, act, &unit, work).await?;
            return ok(&ActionResponse::Resolved(ResolvedTasks { unit, found }));
        }
        _ => {
            return Err(
                Failure::not_found("the actions are rollback, remove, retry and discard").into(),
            );
        }
    };
    let current = match epoch {
        Some(_) => description(&shared, &unit).await?,
        None => Some(require_deployed(&shared, &unit).await?),
    };
    if let Some(current) = &current {
        reject_if_space(&unit, current)?;
    }
    let expected = epoch
        .or(current.as_ref().map(|current| current.epoch))
        .unwrap_or(0);
    let mut forced = Vec::new();
    if let Some(current) =
        current.filter(|current| action == Action::Rollback && current.epoch == expected)
        && let Some((active, previous)) = current.active.zip(current.previous)
    {
        forced = check_breaks(
            find_breaks(&active, manifest_of(&previous)?, rollback_breaks).await?,
            force,
            &allow,
        )?;
    }
    let act = match action {
        Action::Remove => Some("remove_unit"),
        _ => (!forced.is_empty()).then_some("force_unit_change"),
    };
    let work = Box::pin(start(&shared, &operator, (&unit, expected), action));
    let epoch = author.record(&shared.grid, act, &unit, work).await?;
    ok(&ActionResponse::Started(ChangeResponse {
        unit,
        epoch,
        changed: true,
        forced,
    }))
}

/// Retries or discards all of a unit's failed tasks. `home_keys` has one routing key per partition.
async fn resolve_failed(
    shared: &Shared,
    operator: &AuthenticatedCaller,
    unit: &str,
    discard: bool,
) -> Result<u64, Failure> {
    require_deployed(shared, unit).await?;
    let fingerprint = format!("{unit} {discard}");
    let commands = shared.units.home_keys.iter().map(|home| {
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
    // Every command runs to its end, so that an error accounts for the effects of the others.
    let replies = join_all(commands).await.into_iter();
    replies.map(|reply| reply.map(count)).sum()
}
