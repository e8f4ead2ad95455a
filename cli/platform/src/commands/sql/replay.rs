//! `grid replay`: the history of an auction, an event, a sale or a unit's entity, as text, as its subscribers' messages, or as
//! a picture.

use std::fs::File;
use std::io::{BufWriter, IsTerminal, Write};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use clap::{Args, ValueEnum};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::SqlApplication;
use grid_core::Timestamp;
use indicatif::ProgressBar;
use processing_unit::units::Address;
use processing_unit::units::spaces::{ENTRY_TYPE, Key};
use serde_json::json;
use uuid::Uuid;

use super::database;
use crate::commands::tools::call_unit::deployed_manifest;
use crate::common::moment::Moment;
use crate::common::time_format::to_jiff;
use crate::replay::{Entry, HistorySources, Renderer, SourceChoice, UnitFormat, UnitHistory};

/// A replay also works without a grid, so it waits only this long for a unit's manifest.
const MANIFEST_TIMEOUT: Duration = Duration::from_secs(2);

/// `grid replay`
#[derive(Clone, Debug, Args)]
pub struct ReplayArgs {
    /// ID of the auction, event or sale with lots; or UNIT/TYPE/ID; or SPACE/entry/KEY
    #[arg(value_name = "ID", value_parser = Subject::parse)]
    subject: Subject,
    /// For a sale, show only this lot and its invoices; lots are numbered in the order they were added
    #[arg(long, value_name = "N")]
    pub lot: Option<u32>,
    /// Replay up to and including this point: a time (2026-03-01T09:00Z; UTC if it has no zone), a date, or an age (90m, 7d)
    #[arg(long, value_name = "TIME", value_parser = Moment::from_str)]
    pub until: Option<Moment>,
    /// Show only the steps from this point on
    #[arg(long, value_name = "TIME", value_parser = Moment::from_str)]
    since: Option<Moment>,
    /// Output format [default: text; json with --json]
    #[arg(long, value_enum)]
    format: Option<Format>,
    /// Write to this file instead of standard output; required for svg
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Include data that only the host and staff may see: user IDs, the reserve, payment references, a unit's stored values
    #[arg(long)]
    pub private: bool,
    /// With json: show the messages as this user received them, with their own bids marked
    #[arg(long = "as", value_name = "USER")]
    pub viewer: Option<Uuid>,
    /// Source of the history
    #[arg(long, value_enum, default_value = "both")]
    from: SourceChoice,
    /// Database URL [default: DATABASE_URL, or the running grid's database]
    #[arg(long, value_name = "URL")]
    database_url: Option<String>,
}

/// The entity whose history is replayed.
#[derive(Clone, Debug)]
struct Subject {
    /// Its ID in `changes`.
    id: Uuid,
    /// Set for an entity of a deployed unit.
    address: Option<Address>,
}

impl Subject {
    fn parse(text: &str) -> Result<Self, String> {
        if let Ok(id) = text.parse() {
            return Ok(Self { id, address: None });
        }
        if !text.contains('/') {
            return Err(
                "expected a UUID, or UNIT/TYPE/ID such as counter/counter/visits".to_owned(),
            );
        }
        let address = Address::parse(text).or_else(|error| space_entry(text).ok_or(error))?;
        Ok(Self {
            id: address.key,
            address: Some(address),
        })
    }
}

/// Reads `SPACE/entry/KEY`. Spaces allow more keys than units do, and group them differently.
fn space_entry(text: &str) -> Option<Address> {
    let (space, rest) = text.split_once('/')?;
    let key = Key::new(space, rest.strip_prefix(ENTRY_TYPE)?.strip_prefix('/')?).ok()?;
    Some(Address {
        unit: space.to_owned(),
        entity: ENTRY_TYPE.to_owned(),
        id: key.text,
        key: key.id,
    })
}

/// The output format of a replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// One human-readable line per step
    Text,
    /// The messages that subscribers received, one per line
    Json,
    /// An animated picture
    Svg,
}

impl Format {
    fn of(context: &Context, args: &ReplayArgs) -> anyhow::Result<Self> {
        let by_name = |file: &Path| file.extension().is_some_and(|extension| extension == "svg");
        let format = match args.format {
            Some(format) => format,
            None if args.out.as_deref().is_some_and(by_name) => Self::Svg,
            None if context.output.json => Self::Json,
            None => Self::Text,
        };
        let is_of_unit = args.subject.address.is_some();
        let problem = if is_of_unit && (format == Self::Svg || args.lot.is_some()) {
            "a unit's entity has no picture and no lots: use --format text or json, without --lot"
        } else if format == Self::Svg && args.out.is_none() {
            "--format svg: name the picture's file with --out FILE.svg"
        } else if format != Self::Json && args.viewer.is_some() {
            "--as is for --format json; the other formats show users by alias, unless you add --private"
        } else if format == Self::Json && args.private {
            "--private is for text and pictures; messages are as clients got them"
        } else {
            return Ok(format);
        };
        Err(Failure::Usage(problem.to_owned()).into())
    }
}

/// The range of entry timestamps to replay.
#[derive(Clone, Copy, Debug)]
struct TimeRange {
    since: Option<Timestamp>,
    until: Option<Timestamp>,
}

impl TimeRange {
    fn of(args: &ReplayArgs) -> anyhow::Result<Self> {
        let now = grid::time::now_utc();
        let at = |moment: Option<Moment>, option| -> anyhow::Result<Option<Timestamp>> {
            let at = moment
                .map(|moment| moment.timestamp(option, now))
                .transpose()?;
            // Times before the epoch become 0, and precision is limited to milliseconds.
            let millis = at.map(|at| u64::try_from(at.as_millisecond()).unwrap_or(0));
            Ok(millis.map(Timestamp::from_millis))
        };
        let range = Self {
            since: at(args.since, "--since")?,
            until: at(args.until, "--until")?,
        };
        match (range.since, range.until) {
            (Some(since), Some(until)) if since > until => {
                Err(Failure::Usage("--since is later than --until".to_owned()).into())
            }
            _ => Ok(range),
        }
    }

    /// Renders an entry, or breaks at the first one after `until`, since entry timestamps never decrease.
    fn render(self, renderer: &mut dyn Renderer, entry: &Entry) -> anyhow::Result<ControlFlow<()>> {
        if self.until.is_some_and(|until| entry.at > until) {
            return Ok(ControlFlow::Break(()));
        }
        let is_shown = self.since.is_none_or(|since| entry.at >= since);
        renderer.entry(entry, is_shown)?;
        Ok(ControlFlow::Continue(()))
    }
}

impl ReplayArgs {
    pub fn unit_entity(&self) -> Option<&Address> {
        self.subject.address.as_ref()
    }
}

/// Whether the entity's type is grouped; `None` if no running grid has that type.
async fn is_grouped(context: &Context, entity: &Address) -> Option<bool> {
    let api = context.api().ok()?;
    let manifest =
        tokio::time::timeout(MANIFEST_TIMEOUT, deployed_manifest(&api, &entity.unit)).await;
    Some(manifest.ok()?.ok()?.entity(&entity.entity)?.grouped)
}

/// An entity's key depends on whether its type is grouped. If that is unknown, each possible key is tried.
pub(crate) async fn of_unit(
    apps: &'static dyn SqlApplication,
    context: &Context,
    args: &ReplayArgs,
    entity: &Address,
) -> anyhow::Result<()> {
    let grouped = match args.from {
        SourceChoice::Database => None,
        SourceChoice::Both | SourceChoice::Grid => is_grouped(context, entity).await,
    };
    let of_space = space_entry(&entity.to_string()).filter(|entry| entry.key != entity.key);
    let plain = (grouped != Some(true)).then(|| entity.clone());
    let member = (grouped != Some(false)).then(|| entity.clone().into_grouped());
    // Without a grid, a key that the database lacks ends in the attempt to read the grid's log.
    let is_missing = |error: &anyhow::Error| {
        Failure::is_not_found(error)
            || matches!(error.downcast_ref(), Some(Failure::Unreachable(_)))
    };
    let (mut args, mut outcome) = (args.clone(), Ok(()));
    for address in [of_space, plain, member].into_iter().flatten() {
        args.subject.id = address.key;
        outcome = of_address(apps, context, &args, &address).await;
        if !outcome.as_ref().is_err_and(is_missing) {
            break;
        }
    }
    outcome
}

async fn of_address(
    apps: &'static dyn SqlApplication,
    context: &Context,
    args: &ReplayArgs,
    entity: &Address,
) -> anyhow::Result<()> {
    let renderer = |format, out| {
        let format = match (format, args.private) {
            (Format::Json, _) => UnitFormat::Messages,
            (_, true) => UnitFormat::PrivateText,
            (_, false) => UnitFormat::Text,
        };
        Box::new(UnitHistory::new(entity.clone(), format, out)) as _
    };
    Box::pin(run(apps, context, args, &renderer)).await
}

/// Creates the renderer for a format and a destination.
pub type NewRenderer<'a> = &'a dyn Fn(Format, Box<dyn Write>) -> Box<dyn Renderer>;

pub async fn run(
    apps: &'static dyn SqlApplication,
    context: &Context,
    args: &ReplayArgs,
    renderer: NewRenderer<'_>,
) -> anyhow::Result<()> {
    let format = Format::of(context, args)?;
    let range = TimeRange::of(args)?;
    let sources = sources(apps, context, args)?;
    let out = Destination::new(args.out.as_deref());
    let mut renderer = renderer(format, out.writer()?);
    let bar = if out.is_terminal() {
        ProgressBar::hidden()
    } else {
        context.output.bar(0, "reading")
    };
    let mut beginning = None;
    let mut take = |entry: Entry| {
        beginning.get_or_insert(entry.at);
        range.render(&mut *renderer, &entry)
    };
    let read = sources.read(args.subject.id, &bar, &mut take).await;
    let too_early =
        beginning.filter(|beginning| range.until.is_some_and(|until| until < *beginning));
    if let Some(beginning) = too_early {
        let note = format!(
            "the entity did not exist yet: it was created at {}",
            to_jiff(beginning)
        );
        match format {
            Format::Svg => return Err(Failure::Usage(format!("--until: {note}")).into()),
            Format::Text if args.out.is_none() && !context.output.json => {
                context.output.print(&note)?
            }
            Format::Text | Format::Json => tracing::warn!("{note}"),
        }
    }
    let rendered_count = read.and_then(|summary| Ok((renderer.finish()?, summary)));
    let (rendered_count, summary) = match rendered_count {
        Ok(rendered_count) => rendered_count,
        // The reader closed the pipe, which is not an error.
        Err(error) if is_broken_pipe(&error) => return Ok(()),
        Err(error) => return Err(error),
    };
    drop(renderer);
    out.persist()?;
    for note in &summary.notes {
        tracing::warn!("{note}");
    }
    let Some(file) = &args.out else {
        return Ok(());
    };
    let document = json!({
        "id": args.subject.id, "out": file, "told": rendered_count, "database_upto_index": summary.database_upto,
        "grid_upto_index": summary.grid_upto, "notes": summary.notes,
    });
    context.output.result(&document, || {
        let what = match format {
            Format::Svg => "steps are drawn in",
            Format::Text | Format::Json => "steps are in",
        };
        format!("{rendered_count} {what} {}", file.display())
    })
}

fn is_broken_pipe(error: &anyhow::Error) -> bool {
    error
        .downcast_ref::<std::io::Error>()
        .is_some_and(|error| error.kind() == std::io::ErrorKind::BrokenPipe)
}

fn sources(
    apps: &'static dyn SqlApplication,
    context: &Context,
    args: &ReplayArgs,
) -> anyhow::Result<HistorySources> {
    let database_url = match args.from {
        SourceChoice::Grid => None,
        SourceChoice::Both | SourceChoice::Database => {
            context.database_url(args.database_url.as_deref())?
        }
    };
    let api = match args.from {
        SourceChoice::Database => None,
        SourceChoice::Grid => Some(context.api()?),
        // The database alone is sufficient, so a running grid is optional.
        SourceChoice::Both if database_url.is_some() => context.api().ok(),
        SourceChoice::Both => Some(context.api()?),
    };
    if api.is_none() && database_url.is_none() {
        return Err(database::unknown().into());
    }
    Ok(HistorySources {
        apps,
        needs_database: api.is_none() || args.database_url.is_some(),
        database_url,
        api,
        is_of_unit: args.subject.address.is_some(),
    })
}

/// Standard output, or a file that is written under a temporary name and renamed when it is complete.
struct Destination {
    file: Option<(PathBuf, PathBuf)>,
}

impl Destination {
    fn new(file: Option<&Path>) -> Self {
        let with_part = |file: &Path| {
            let mut name = file.file_name().unwrap_or_default().to_owned();
            name.push(".part");
            (file.to_owned(), file.with_file_name(name))
        };
        Self {
            file: file.map(with_part),
        }
    }

    fn is_terminal(&self) -> bool {
        self.file.is_none() && std::io::stdout().is_terminal()
    }

    fn writer(&self) -> anyhow::Result<Box<dyn Write>> {
        let Some((file, part)) = &self.file else {
            return Ok(Box::new(BufWriter::new(std::io::stdout())));
        };
        let made = File::create(part).map_err(|error| unwritable(file, &error))?;
        Ok(Box::new(BufWriter::new(made)))
    }

    fn persist(&self) -> anyhow::Result<()> {
        if let Some((file, part)) = &self.file {
            std::fs::rename(part, file).map_err(|error| unwritable(file, &error))?;
        }
        Ok(())
    }
}

impl Drop for Destination {
    fn drop(&mut self) {
        if let Some((_, part)) = &self.file {
            // After `persist`, the temporary file no longer exists.
            let _ = std::fs::remove_file(part);
        }
    }
}

fn unwritable(file: &Path, error: &std::io::Error) -> Failure {
    Failure::Usage(format!("--out {}: {error}", file.display()))
}
