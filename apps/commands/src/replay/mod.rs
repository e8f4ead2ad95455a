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

use app_rules::UserId;
use cli_platform::commands::sql::replay::{self, Format, ReplayArgs};
use cli_platform::replay::{Entry, Renderer};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use gateway::NoBeginning;

use lot::OneLot;
pub(crate) use lot::of_sale;
use picture::Picture;
pub(crate) use text::{Text, alias_of};
use wire::Wire;

pub(crate) async fn run(context: &Context, args: &ReplayArgs) -> anyhow::Result<()> {
    let renderer = |format, out| -> Box<dyn Renderer> {
        let inner: Box<dyn Renderer> = match format {
            Format::Json => Box::new(Wire::new(args.viewer.map(UserId), out)),
            Format::Text => Box::new(Text::new(args.private, out).of_one_lot(args.lot.is_some())),
            Format::Svg => Box::new(Picture::new(args.private, out)),
        };
        match args.lot {
            Some(lot) => Box::new(OneLot {
                inner,
                lot,
                expects_listing: args.until.is_none(),
            }),
            None => inner,
        }
    };
    match replay::run(context, args, &renderer).await {
        Err(error) if error.is::<NoBeginning>() => Err(incomplete().into()),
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
