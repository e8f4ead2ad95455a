//! Posters for the demo's shows. They have no text, and their subject is centred, because pages crop them to fit.

use super::music;
use super::pen::Ink::{Ball, Fade, Flat, Glow, Lit, Round, Veil};
use super::pen::{BLACK, Colour, GOLD, PAPER, Pen, WHITE, disc, oval, panel};
use crate::sample::programme::Motif;

const NIGHT: Colour = 0x07_09_18;

pub(super) fn draw(pen: &mut Pen, motif: Motif) {
    match motif {
        Motif::Aurora => aurora(pen),
        Motif::Moon => moon(pen),
        Motif::Trumpet => trumpet(pen),
        Motif::Candles => candles(pen),
    }
}

fn stars(pen: &mut Pen) {
    let star = |pen: &mut Pen| pen.fill(disc(0., -40., 0.8), Veil(WHITE, 0.8));
    pen.strewn(90, (200., 110.), star);
}

/// Heads and raised arms along the lower edge.
fn crowd(pen: &mut Pen, y: f32, scale: f32, colour: Colour) {
    pen.at(0., y, scale, |pen| {
        pen.row(27, 16., |pen| {
            let (x, y) = (pen.between(-3., 3.), pen.between(-5., 4.));
            let reach = pen.between(-14., 14.);
            pen.at(x, y, 1., |pen| {
                pen.fill(disc(0., 0., 5.5), Flat(colour));
                pen.fill("M-12 70V14Q-12 6 0 6T12 14V70Z", Flat(colour));
                if reach.abs() > 7. {
                    let (shoulder, hand) = (reach.signum() * 8., reach * 1.1);
                    pen.line(format!("M{shoulder} 11L{hand} -17"), 3.4, Flat(colour));
                }
            });
        });
    });
}

fn aurora(pen: &mut Pen) {
    pen.fill(panel(200., 150.), Fade(0x0a0f33, 0x0f4a5c));
    stars(pen);
    for (colour, y, phase) in [
        (0xb45cff, -72., 0.),
        (0x2fd8ff, -42., 2.),
        (0x4dffa6, -14., 4.),
    ] {
        for step in 0..70_u8 {
            let x = f32::from(step) * 6. - 207.;
            let y = y + 24. * (x / 58. + phase).sin() - x / 9.;
            let height = pen.between(30., 58.);
            pen.fill(oval(x, y, 9., height), Glow(colour, 0.42));
        }
    }
    let ridge = "M-200 70L-150 38L-118 56L-70 22L-24 60L20 44L62 64L122 28L164 54L200 40V150H-200Z";
    pen.fill(ridge, Fade(0x0c1d38, 0x1c6a72));
    pen.fill(oval(0., 92., 210., 42.), Glow(0x8dffd0, 0.75));
    crowd(pen, 92., 0.95, 0x0b1830);
    crowd(pen, 120., 1.35, NIGHT);
}

fn moon(pen: &mut Pen) {
    pen.fill(panel(200., 150.), Fade(0x1b1450, 0xc2527a));
    stars(pen);
    pen.fill(disc(0., -10., 150.), Glow(0xffe2b0, 0.65));
    pen.fill(disc(0., -10., 84.), Lit(0xfff4d6));
    for fold in ["M-60 -69L22 71", "M-83 2L70 -56", "M30 -88L58 50"] {
        pen.line(fold, 0.8, Veil(0xb08a50, 0.35));
    }
    let silk = "M-200 96C-120 40 -60 120 10 88S130 50 200 92V150H-200Z";
    pen.fill(silk, Fade(0x6a2c78, 0x1d1140));
    let dancer = Flat(0x1a1038);
    pen.fill(oval(-17., -52., 6.5, 8.), dancer);
    pen.fill(disc(-12., -61., 4.), dancer);
    pen.line("M-16 -46L-13 -36", 4.5, dancer);
    pen.fill(
        "M-21 -38Q-12 -42 -4 -38Q-4 -22 4 -8L-10 -3Q-13 -22 -21 -38Z",
        dancer,
    );
    pen.line("M-19 -37Q-38 -48 -52 -68", 3.8, dancer);
    pen.line("M-6 -38Q14 -36 36 -44", 3.8, dancer);
    pen.fill(
        "M-10 -9L3 -13Q24 -20 40 -12Q24 16 -30 14Q-24 0 -10 -9Z",
        dancer,
    );
    pen.line("M-4 4L-5 36", 7., dancer);
    pen.line("M-5 36L-4 70L-5 92", 4.4, dancer);
    pen.line("M6 -3L38 -9", 7., dancer);
    pen.line("M38 -9L62 -19L76 -27", 4.2, dancer);
    pen.line(
        "M-52 -68C-84 -104 -108 -40 -140 -62S-180 -50 -200 -70",
        2.,
        Veil(PAPER, 0.85),
    );
    let wave = "M-200 124C-110 90 -40 140 40 116S150 100 200 122V150H-200Z";
    pen.fill(wave, Fade(0x35195c, NIGHT));
}

fn trumpet(pen: &mut Pen) {
    pen.fill(panel(200., 150.), Fade(0x2a0a1c, 0x8c1f2b));
    for (radius, colour) in [
        (190., 0xb0302a),
        (140., 0xd8552a),
        (95., 0xf08a34),
        (55., 0xffc35a),
    ] {
        pen.fill(disc(70., -22., radius), Veil(colour, 0.6));
    }
    pen.strewn(16, (200., 130.), |pen| {
        pen.fill(disc(0., 0., 13.), Glow(0xffe2b0, 0.4))
    });
    let dark = Flat(0x160810);
    pen.at(-6., 0., 1.1, |pen| {
        pen.tilted(-16., |pen| {
            pen.line("M-112 0H50", 6., dark);
            pen.line(
                "M20 0H-62C-88 0 -88 34 -62 34H28C52 34 52 13 28 13H-40",
                5.5,
                dark,
            );
            pen.fill("M30 -3.5Q84 -5 104 -38V38Q84 5 30 3.5Z", dark);
            pen.fill(oval(104., 0., 7., 38.), Ball(GOLD));
            pen.fill("M-126 -7Q-116 -6 -110 -2V2Q-116 6 -126 7Z", dark);
            pen.at(-20., 0., 1., |pen| {
                pen.row(3, 15., |pen| {
                    pen.line("M0 -10V40", 8., dark);
                    pen.line("M0 -10V-22M-4 -22H4", 3., dark);
                });
            });
        });
    });
    pen.at(0., 112., 1., |pen| {
        pen.row(21, 20., |pen| pen.solid([-10., 0., 20., 40.], Lit(PAPER)));
        for key in (0..21_u8).filter(|key| !matches!(key % 7, 2 | 6)) {
            pen.fill([f32::from(key) * 20. - 196., 0., 12., 24.], Flat(BLACK));
        }
    });
}

fn candle(pen: &mut Pen) {
    let top = -pen.between(8., 44.);
    pen.fill(disc(0., top - 8., 26.), Glow(0xffb347, 0.5));
    pen.fill([-5., top, 10., 150.], Round(0xe9c48a));
    pen.at(0., top - 1., 1., |pen| {
        pen.fill("M0 0C-6 -4 -2 -10 0 -16C2 -10 6 -4 0 0Z", Flat(0xfff2c2));
    });
}

fn candles(pen: &mut Pen) {
    pen.fill(panel(200., 150.), Fade(0x0d1414, 0x3d2410));
    pen.strewn(60, (200., 120.), |pen| {
        pen.fill(disc(0., 0., 7.), Glow(0xffc35a, 0.55))
    });
    pen.fill(disc(0., -5., 170.), Glow(0xffa63d, 0.7));
    pen.at(0., 92., 0.62, |pen| pen.row(25, 27., candle));
    pen.at(0., -8., 0.8, |pen| music::draw(pen, "violin"));
    pen.at(0., 140., 1., |pen| pen.row(13, 33., candle));
}
