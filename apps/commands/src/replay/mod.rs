//! Replays the history of an auction, event or sale step by step.
//!
//! ```text
//!   database ──┐                      ┌─► wire     the messages that subscribers received
//!              ├─► changes by entry ──┼─► text     one line per step
//!   grid's log ┘   (source)           └─► picture  animated SVG
//! ```
//!
//! A picture's data and a sale's lots, paddles and invoices stay in memory, and are bounded.
//!
//! This module does not decide which data is public. The wire format is the gateway's. Text and pictures show users by their
//! public aliases and hide reserves, unless the operator passes `--private`.

mod lot;
mod picture;
#[cfg(test)]
mod sample;
mod seats;
mod text;
mod wire;

use app_api::MissingCreation;
use app_rules::{Change, UserId};
use cli_platform::commands::sql::replay::{self, Format, ReplayArgs};
use cli_platform::replay::{Entry, Renderer};
use cli_shared::context::Context;
use cli_shared::failure::Failure;

pub(crate) use lot::of_sale;
use picture::Picture;
pub(crate) use text::{Text, alias_of};
use wire::Wire;

pub(crate) async fn run(context: &Context, args: &ReplayArgs) -> anyhow::Result<()> {
    let renderer = |format, out| -> Box<dyn Renderer> {
        let inner: Box<dyn Renderer<Change>> = match format {
            Format::Json => Box::new(Wire::new(args.viewer.map(UserId), out)),
            Format::Text => Box::new(Text::new(args.private, out).of_one_lot(args.lot.is_some())),
            Format::Svg => Box::new(Picture::new(args.private, out)),
        };
        Box::new(Adapter {
            inner,
            lot: args.lot,
            expects_listing: args.lot.is_some() && args.until.is_none(),
        })
    };
    match replay::run(&app_sql::Apps, context, args, &renderer).await {
        Err(error) if error.is::<MissingCreation>() => Err(incomplete().into()),
        outcome => outcome,
    }
}

fn incomplete() -> Failure {
    Failure::Refused {
        code: "history_incomplete".to_owned(),
        message:
            "the available history does not begin with the creation of the auction or event: its \
                  first changes have expired, or are older than the database"
                .to_owned(),
    }
}

/// Gives the changes their type, and applies `--lot`.
struct Adapter {
    inner: Box<dyn Renderer<Change>>,
    lot: Option<u32>,
    /// Whether a later entry must still list the lot.
    expects_listing: bool,
}

impl Renderer for Adapter {
    fn entry(&mut self, entry: &Entry, is_shown: bool) -> anyhow::Result<()> {
        let changes = entry.changes.iter();
        let changes =
            changes.filter_map(|(seq, change)| Some((*seq, change.downcast::<Change>()?.clone())));
        let mut entry = Entry {
            partition: entry.partition,
            index: entry.index,
            at: entry.at,
            changes: changes.collect(),
        };
        if let Some(lot) = self.lot {
            self.expects_listing &= !lot::narrow_to(&mut entry, lot);
        }
        self.inner.entry(&entry, is_shown)
    }

    fn finish(&mut self) -> anyhow::Result<u64> {
        if self.expects_listing {
            let text = "--lot: the entity is not a sale, or has no lot with that number";
            return Err(Failure::Usage(text.to_owned()).into());
        }
        self.inner.finish()
    }
}
