//! Draws the pictures of the sample lots and shows, so that the repository needs no image files or third-party artwork.

mod furniture;
mod jewels;
mod music;
mod paper;
mod pen;
mod posters;
mod scenes;
mod vessels;

use anyhow::Context as _;
use tiny_skia::Pixmap;

use super::catalogue::Sample;
use super::programme::Motif;
use pen::{Ink, Pen, oval, panel, tone};

const WIDTH_PX: u32 = 800;
const HEIGHT_PX: u32 = 600;
const BACKDROPS: [pen::Colour; 6] = [0xd9d4cb, 0xcfd4d8, 0xd8d0c0, 0xc9d0c8, 0xdad2d0, 0xc4c8d0];

/// The number of pictures of a lot: an overview, a close-up, and for every second lot one on a dark backdrop.
pub(crate) const fn count(lot: &Sample) -> u64 {
    2 + lot.seed % 2
}

/// Draws one of a lot's pictures as a JPEG. `view` starts at 0.
pub(crate) fn draw(lot: &Sample, view: u64) -> anyhow::Result<Vec<u8>> {
    let paper = Pixmap::new(WIDTH_PX, HEIGHT_PX).context("no room for a picture")?;
    let mut pen = Pen::new(paper, lot.seed);
    // Every view consumes these random numbers, so that the object itself looks the same in all views.
    let (backdrop, near) = (pen.pick(&BACKDROPS), pen.between(1.8, 2.3));
    let (x, y) = (pen.between(-45., 45.), pen.between(-40., 40.));
    // These objects have an empty centre, so the close-up aims at their edge.
    let is_hollow = matches!(lot.thing, "pearl necklace" | "gold bracelet");
    let y = if is_hollow { -65. * near } else { y };
    let backdrop = if view == 2 {
        tone(backdrop, -0.7)
    } else {
        backdrop
    };
    pen.fill(panel(200., 150.), Ink::Fade(backdrop, tone(backdrop, -0.1)));
    pen.fill(
        oval(0., -10., 230., 170.),
        Ink::Glow(tone(backdrop, 0.6), 0.7),
    );
    match view {
        0 => thing(&mut pen, lot),
        1 => pen.at(x, y, near, |pen| thing(pen, lot)),
        _ => pen.at(0., 0., 0.85, |pen| thing(pen, lot)),
    }
    Ok(pictures::jpeg(pen.paper.data(), WIDTH_PX, HEIGHT_PX)?.bytes)
}

/// The JPEG of a show's poster, which is shown larger than a lot.
pub(crate) fn poster(motif: Motif) -> anyhow::Result<Vec<u8>> {
    let (width, height) = (WIDTH_PX * 3 / 2, HEIGHT_PX * 3 / 2);
    let paper = Pixmap::new(width, height).context("no room for a poster")?;
    let mut pen = Pen::new(paper, 1);
    posters::draw(&mut pen, motif);
    Ok(pictures::jpeg(pen.paper.data(), width, height)?.bytes)
}

fn thing(pen: &mut Pen, lot: &Sample) {
    let Sample { thing, maker, .. } = *lot;
    match lot.category {
        "paintings" => paper::painting(pen, thing),
        "prints" => paper::print(pen, thing, lot.remark),
        "photographs" => paper::photograph(pen, thing),
        "books" => paper::book(pen, thing),
        "furniture" => furniture::draw(pen, thing, maker),
        "jewellery" => jewels::jewel(pen, thing),
        "watches" => jewels::watch(pen, thing),
        "silver" => vessels::silver(pen, thing),
        "ceramics" => vessels::ceramic(pen, thing, maker),
        "wine" => vessels::wine(pen, thing, maker),
        "music" => music::draw(pen, thing),
        _ => paper::memorabilia(pen, thing, maker),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::sample::catalogue::samples;

    #[test]
    fn every_poster_is_drawn_and_none_like_another() {
        let drawn = [Motif::Aurora, Motif::Moon, Motif::Trumpet, Motif::Candles].map(|motif| {
            let mut pen = Pen::new(Pixmap::new(80, 60).expect("room"), 1);
            posters::draw(&mut pen, motif);
            pen.paper.take()
        });
        assert_eq!(BTreeSet::from(drawn).len(), 4);
    }

    /// Also checks that all SVG paths parse, because an invalid one panics.
    #[test]
    fn every_kind_of_thing_is_drawn_and_none_like_another() {
        let kind = |lot: Sample| {
            let is_by_maker = matches!(lot.thing, "poster" | "magnum");
            ((lot.thing, is_by_maker.then_some(lot.maker)), lot)
        };
        let kinds: BTreeMap<_, _> = samples().into_iter().map(kind).collect();
        let drawn = |lot| {
            let mut pen = Pen::new(Pixmap::new(80, 60).expect("room"), 1);
            thing(&mut pen, lot);
            pen.paper.take()
        };
        let mut things: BTreeMap<Vec<u8>, BTreeSet<&str>> = BTreeMap::new();
        for lot in kinds.values() {
            things.entry(drawn(lot)).or_default().insert(lot.thing);
        }
        for (pixels, alike) in things {
            assert!(
                alike.len() == 1 && pixels.iter().any(|part| *part > 0),
                "{alike:?}"
            );
        }
    }
}
