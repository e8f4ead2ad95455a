//! Renders a history as a time-lapse SVG, without scripts.
//!
//! Viewers without animation support show the complete picture. Others reveal it from left to right, on load and again on a click.
//!
//! Memory is bounded regardless of the history's length: excess points are downsampled evenly.

mod animation;
mod auction;
mod downsample;
mod event;

use std::io::Write;

use app_rules::Change;
use cli_platform::replay::{Entry, Renderer};
use cli_shared::failure::Failure;
use cli_shared::svg::{Anchor, FAINT_INK, INK, Svg};

use super::lot::of_sale;
use auction::AuctionPicture;
use event::EventPicture;

/// Collects a history and draws it to `out` at the end.
pub(crate) struct Picture<W> {
    /// Whether to show data that is restricted to the host and staff.
    is_private: bool,
    out: W,
    entity: Option<EntityPicture>,
    rendered_count: u64,
}

enum EntityPicture {
    Auction(Box<AuctionPicture>),
    Event(Box<EventPicture>),
}

impl<W: Write> Picture<W> {
    pub(crate) fn new(is_private: bool, out: W) -> Self {
        Self {
            is_private,
            out,
            entity: None,
            rendered_count: 0,
        }
    }
}

impl<W: Write> Renderer<Change> for Picture<W> {
    fn entry(&mut self, entry: &Entry<Change>, is_shown: bool) -> anyhow::Result<()> {
        use app_rules::auctions::auction::Change as AuctionChange;
        use app_rules::ticketing::box_office::Change as EventChange;

        for (_, change) in &entry.changes {
            match (change, &mut self.entity) {
                (Change::Auction(AuctionChange::AuctionCreated { auction, .. }), entity) => {
                    let picture = AuctionPicture::new(auction, self.is_private);
                    *entity = Some(EntityPicture::Auction(Box::new(picture)));
                }
                (Change::BoxOffice(EventChange::EventCreated { event, .. }), entity) => {
                    *entity = Some(EntityPicture::Event(Box::new(EventPicture::new(event))));
                }
                (Change::Auction(change), Some(EntityPicture::Auction(picture))) => {
                    picture.step(entry.at, change, is_shown);
                    self.rendered_count += u64::from(is_shown);
                }
                (Change::BoxOffice(change), Some(EntityPicture::Event(picture))) => {
                    picture.step(entry.at, change, is_shown);
                    self.rendered_count += u64::from(is_shown);
                }
                (_, None) if of_sale(change).is_some() => {
                    let text = "a sale with lots cannot be drawn: use --format text or json";
                    return Err(Failure::Usage(text.to_owned()).into());
                }
                (Change::WaitingRoom(_) | Change::Domain(_), _) => {}
                (Change::Auction(_) | Change::BoxOffice(_), _) => {
                    return Err(app_api::MissingCreation.into());
                }
            }
        }
        Ok(())
    }

    fn finish(&mut self) -> anyhow::Result<u64> {
        let drawn = match self.entity.take() {
            Some(EntityPicture::Auction(picture)) => picture.draw(),
            Some(EntityPicture::Event(picture)) => picture.draw(),
            None => return Err(app_api::MissingCreation.into()),
        };
        self.out.write_all(drawn.as_bytes())?;
        self.out.flush()?;
        Ok(self.rendered_count)
    }
}

fn draw_heading(svg: &mut Svg, title: &str, summary: &str) {
    svg.text((18.0, 32.0), Anchor::Start, (INK, 20), title);
    svg.text((18.0, 54.0), Anchor::Start, (FAINT_INK, 13), summary);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::sample;

    fn drawn(history: &[Entry<Change>], is_private: bool) -> String {
        let mut picture = Picture::new(is_private, Vec::new());
        for entry in history {
            picture.entry(entry, true).expect("a valid entry");
        }
        picture.finish().expect("drawn");
        String::from_utf8(picture.out).expect("text")
    }

    #[test]
    fn an_auction_becomes_a_picture() {
        let svg = drawn(&sample::auction(), false);
        insta::assert_snapshot!("auction", svg);
        // User input is escaped, and the reserve is private.
        assert!(svg.contains("Clock &lt;with&gt; chimes"), "{svg}");
        assert!(!svg.contains("reserve 120.00"), "{svg}");
        let private = drawn(&sample::auction(), true);
        assert!(private.contains("reserve 120.00"), "{private}");
    }

    #[test]
    fn a_sale_becomes_a_picture() {
        insta::assert_snapshot!("event", drawn(&sample::event(), false));
    }

    #[test]
    fn a_hall_is_drawn_as_its_edits_have_left_it() {
        let svg = drawn(&sample::edited_event(), false);
        for text in [
            "Winter concert",
            "6 of 44 seats sold",
            "not for sale 4",
            ">Box<",
        ] {
            assert!(svg.contains(text), "{text}: {svg}");
        }
    }

    #[test]
    fn an_auction_without_bids_is_drawn() {
        let svg = drawn(&sample::auction()[..1], false);
        assert!(svg.contains("no bids"), "{svg}");
        assert!(!svg.contains("NaN") && !svg.contains("inf"), "{svg}");
    }

    #[test]
    fn picture_size_is_bounded_for_a_long_history() {
        use app_rules::auctions::auction::Change as AuctionChange;

        let mut history = sample::auction();
        let bid = history[2].clone();
        let end = history.split_off(3).pop().expect("the hammer");
        for number in 1..30_000_u64 {
            let mut entry = bid.clone();
            entry.index += number;
            entry.at = entry.at + number * 100;
            if let (_, Change::Auction(AuctionChange::BidPlaced { amount, alias, .. })) =
                &mut entry.changes[0]
            {
                *amount += i64::try_from(number).expect("small") * 500;
                *alias = u32::try_from(number % 90).expect("small") + 1;
            }
            history.push(entry);
        }
        history.push(end);
        let svg = drawn(&history, false);
        assert!(svg.len() < 600_000, "{} bytes", svg.len());
    }
}
