//! `grid unit failed`, `retry` and `discard`: the timers, messages and webhooks that have failed.

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use processing_unit::Moment;
use processing_unit::units::limits::PAGE_ITEMS_MAX;
use processing_unit::units::{Address, FailedTask, Page, TaskId, check_name};
use serde_json::{Value, json};

use super::entities::{page_notes, path};
use crate::common::confirm::confirm;

/// A whole unit, or one of its entities.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    unit: String,
    /// `type/id`.
    entity: Option<String>,
}

impl Scope {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        if !text.contains('/') {
            return check_name(text).map(|()| Self {
                unit: text.to_owned(),
                entity: None,
            });
        }
        let address = Address::parse(text)?;
        Ok(Self {
            entity: Some(address.local_name()),
            unit: address.unit,
        })
    }
}

#[derive(Debug, Args)]
pub(crate) struct Selection {
    /// A unit, or one entity as UNIT/TYPE/ID
    #[arg(value_name = "NAME", value_parser = Scope::parse)]
    scope: Scope,
    /// Only this task of the entity, as `grid unit failed` shows it
    #[arg(long, value_parser = |text: &str| TaskId::try_from(text.to_owned()))]
    task: Option<TaskId>,
}

impl Selection {
    const fn is_whole_unit(&self) -> bool {
        self.scope.entity.is_none() && self.task.is_none()
    }
}

#[derive(Debug, Args)]
pub(crate) struct RetryArgs {
    #[command(flatten)]
    selection: Selection,
    /// Replace the task's input
    #[arg(
        long,
        value_name = "JSON",
        requires = "task",
        allow_hyphen_values = true
    )]
    with: Option<String>,
    /// Accept an input that does not fit the unit's schema
    #[arg(long, requires = "with")]
    force: bool,
}

async fn fetch(api: &Api, scope: &Scope, after: Option<&str>) -> anyhow::Result<Page<FailedTask>> {
    let path = path(
        &scope.unit,
        "failed",
        &[("entity", scope.entity.as_deref()), ("after", after)],
    );
    api.get(&path).await
}

fn listing(unit: &str, tasks: &[FailedTask]) -> String {
    let describe = |one: &FailedTask| {
        let FailedTask {
            entity,
            task,
            name,
            input,
            ..
        } = one;
        let sender = one.sender.as_ref().map(|sender| format!(" from {sender}"));
        let time = one
            .failed_at
            .map(|at| format!(", failed at {}", Moment(at)));
        format!(
            "{unit}/{entity}, task {task}: {} {name}{}{}\n  input  {input}\n  error  {}",
            one.kind.name(),
            sender.unwrap_or_default(),
            time.unwrap_or_default(),
            one.error.replace('\n', " ")
        )
    };
    match tasks {
        [] => "no failed tasks".to_owned(),
        _ => tasks.iter().map(describe).collect::<Vec<_>>().join("\n"),
    }
}

pub(super) async fn list(
    context: &Context,
    scope: &Scope,
    after: Option<&str>,
) -> anyhow::Result<()> {
    let page = fetch(&context.api()?, scope, after).await?;
    context.output.result(&page, || {
        listing(&scope.unit, &page.items) + &page_notes(&page)
    })
}

async fn select(
    api: &Api,
    Selection { scope, task }: &Selection,
) -> anyhow::Result<Vec<FailedTask>> {
    if task.is_some() && scope.entity.is_none() {
        return Err(
            Failure::Usage("--task needs its entity: write it as UNIT/TYPE/ID".to_owned()).into(),
        );
    }
    let refused = |code: &str, message: String| Err(Failure::refused(code, message).into());
    let (mut tasks, mut after) = (Vec::new(), None);
    loop {
        let page = fetch(api, scope, after.as_deref()).await?;
        if !page.unreachable.is_empty() {
            let advice = "did not answer: try again later, or name one entity";
            return refused(
                "unavailable",
                format!("the partitions {:?} {advice}", page.unreachable),
            );
        }
        tasks.extend(
            page.items
                .into_iter()
                .filter(|one| task.as_ref().is_none_or(|task| *task == one.task)),
        );
        after = page.next;
        match task {
            _ if after.is_some() => {}
            Some(task) if tasks.is_empty() => {
                return refused(
                    "not_found",
                    format!(
                        "the entity has no failed task {task}: see `grid unit failed {}`",
                        scope.unit
                    ),
                );
            }
            _ => return Ok(tasks),
        }
    }
}

/// Resolves these tasks, or all of the unit's for `None`. Returns the number that the grid has found.
async fn resolve(
    api: &Api,
    (unit, action): (&str, &str),
    tasks: Option<&[FailedTask]>,
    mut request: Value,
) -> anyhow::Result<u64> {
    #[derive(serde::Deserialize)]
    struct Resolved {
        found: u64,
    }

    let Some(tasks) = tasks else {
        let path = format!("/admin/v1/units/{unit}/{action}");
        return Ok(api.post::<Resolved>(&path, &json!({}), None).await?.found);
    };
    let (path, mut found) = (format!("/admin/v1/units/{unit}/failed/{action}"), 0);
    for chunk in tasks.chunks(PAGE_ITEMS_MAX) {
        request["tasks"] = chunk
            .iter()
            .map(|one| json!({"entity": one.entity, "task": one.task}))
            .collect();
        found += api.post::<Resolved>(&path, &request, None).await?.found;
    }
    Ok(found)
}

pub(super) async fn retry(context: &Context, args: RetryArgs) -> anyhow::Result<()> {
    let (api, unit) = (context.api()?, &args.selection.scope.unit);
    let tasks = match args.selection.is_whole_unit() {
        true => None,
        false => Some(select(&api, &args.selection).await?),
    };
    let request = json!({"input": args.with, "force": args.force});
    let found = resolve(&api, (unit, "retry"), tasks.as_deref(), request).await?;
    context.output.result(&json!({"unit": unit, "found": found}), || {
        format!("retrying {found} failed tasks; `grid unit failed {unit}` lists those that fail again")
    })
}

/// Whether the grid's feature level is too old to list failed tasks, or its build lacks the route.
fn cannot_list(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(Failure::Refused { code, .. }) if code == "deployment_refused" || code == "bad_request")
}

/// Drops only the tasks that it has shown, so one that fails meanwhile is kept.
pub(super) async fn discard(
    context: &Context,
    selection: &Selection,
    yes: bool,
) -> anyhow::Result<()> {
    let (api, unit) = (context.api()?, &selection.scope.unit);
    let (effect, tasks) = match select(&api, selection).await {
        Ok(tasks) => {
            context.output.print(&listing(unit, &tasks))?;
            (
                format!("drops {} failed tasks of `{unit}`", tasks.len()),
                Some(tasks),
            )
        }
        Err(error) if selection.is_whole_unit() && cannot_list(&error) => (
            format!(
                "drops all failed tasks of `{unit}`, which can be listed and recorded only after `grid upgrade finish`"
            ),
            None,
        ),
        Err(error) => return Err(error),
    };
    confirm(context.output, yes, &effect).await?;
    let found = resolve(&api, (unit, "discard"), tasks.as_deref(), json!({})).await?;
    let result = json!({"unit": unit, "found": found, "tasks": tasks});
    context
        .output
        .result(&result, || format!("discarded {found} failed tasks"))
}
