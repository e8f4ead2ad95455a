//! Framed art, books and memorabilia.

use super::pen::Ink::{Fade, Flat, Glow, Lit, Metal, Round, Veil};
use super::pen::{BLACK, Colour, DEEP, GOLD, PAPER, Pen, Shape, WHITE, WOODS};
use super::pen::{disc, oval, panel, tone};
use super::scenes;

const SEPIA: Colour = 0xff_e6_c4;

/// Draws a scene, clipped to the given half-width and half-height.
fn view(pen: &mut Pen, title: &str, (across, down): (f32, f32), tint: Option<Colour>) {
    pen.within(&panel(across, down), |pen| {
        let scale = (across / 130.).max(down / 100.);
        pen.tinted(tint, |pen| {
            pen.at(0., 0., scale, |pen| scenes::draw(pen, title))
        });
    });
    pen.line(panel(across, down), 1., Veil(BLACK, 0.45));
}

fn across_of(title: &str) -> f32 {
    match title.to_lowercase().starts_with("portrait") {
        true => 78.,
        false => 130.,
    }
}

pub(super) fn painting(pen: &mut Pen, title: &str) {
    let (across, width) = (across_of(title), pen.between(18., 27.));
    let frame = pen.pick(&[GOLD, GOLD, 0xb98a3a, 0x3a2618]);
    pen.lift(&panel(across + width, 100. + width));
    for (part, light) in [(1., -0.2), (0.85, 0.2), (0.6, -0.3), (0.4, 0.)] {
        let moulding = panel(across + width * part, 100. + width * part);
        pen.solid(moulding, Lit(tone(frame, light)));
    }
    pen.solid(panel(across + 4., 104.), Metal(GOLD));
    for down in [-1., 1.] {
        let (x, y) = (across + width * 0.6, down * (100. + width * 0.6));
        let leaf = |pen: &mut Pen| pen.solid(oval(0., 0., 2.6, 5.), Lit(GOLD));
        pen.both(|pen| pen.at(x, y, 1., |pen| pen.around(8, (6., 6.), leaf)));
    }
    view(pen, title, (across, 100.), None);
}

fn mounted(pen: &mut Pen, title: &str, tint: Option<Colour>) {
    let across = across_of(title) * 0.92;
    let frame = pen.pick(&[BLACK, WOODS[0], WOODS[4], 0x3a3f4a]);
    pen.lift(&panel(across + 36., 128.));
    pen.solid(panel(across + 36., 128.), Lit(frame));
    pen.solid(panel(across + 29., 121.), Fade(0xfbf8f0, PAPER));
    pen.at(0., -4., 1., |pen| view(pen, title, (across, 92.), tint));
    pen.at(across - 40., 98., 1., signature);
}

fn signature(pen: &mut Pen) {
    let mut stroke = "M0 3q5 -14 4 0".to_owned();
    for _ in 0..7 {
        stroke.push_str(&format!("q6 {} 4 0", pen.between(-9., 4.)));
    }
    pen.line(stroke, 0.6, Veil(BLACK, 0.75));
}

pub(super) fn print(pen: &mut Pen, title: &str, remark: &str) {
    let is_etched = remark == "etching" && !title.ends_with("red");
    mounted(pen, title, is_etched.then_some(SEPIA));
}

pub(super) fn photograph(pen: &mut Pen, title: &str) {
    let tint = pen.pick(&[WHITE, WHITE, SEPIA]);
    mounted(pen, title, Some(tint));
}

fn sprig(pen: &mut Pen) {
    pen.line("M0 62Q-8 10 0 -34", 1.6, Flat(0x47642f));
    for y in [48., 26., 4.] {
        let size = pen.between(0.7, 1.1);
        let leaf = |pen: &mut Pen| pen.solid("M0 0Q10 -26 38 -22Q28 2 0 0Z", Lit(0x5d8240));
        pen.at(-3., y, size, |pen| pen.both(leaf));
    }
    let (colour, petals) = (tone(pen.pick(&DEEP), 0.35), pen.pick(&[5, 6, 9]));
    pen.at(0., -42., 1., |pen| {
        pen.around(petals, (13., 13.), |pen| {
            pen.solid(oval(0., 0., 7., 12.), Lit(colour))
        });
        pen.solid(disc(0., 0., 6.), Flat(GOLD));
    });
}

fn open_book(pen: &mut Pen, title: &str, leather: Colour) {
    pen.lift(&panel(162., 108.));
    pen.solid(panel(162., 108.), Lit(leather));
    pen.both(|pen| {
        pen.solid(
            "M0 -98Q70 -106 156 -101V103Q70 100 0 105Z",
            Flat(tone(PAPER, -0.15)),
        );
        pen.solid("M0 -98Q50 -114 150 -104V98Q50 90 0 104Z", Flat(PAPER));
    });
    pen.fill(oval(0., 0., 16., 125.), Glow(BLACK, 0.2));
    pen.at(-78., -78., 1., |pen| pen.words(2, 36., 5., Flat(0x8c1f2b)));
    pen.at(-78., -44., 1., |pen| {
        pen.words(22, 55., 2.3, Veil(BLACK, 0.6))
    });
    pen.at(78., -4., 1., |pen| match title {
        "botanical plates" => pen.at(0., 0., 1.2, sprig),
        "sea atlas" => view(pen, "Harbour at dusk", (56., 78.), Some(SEPIA)),
        "travels in Persia" => view(pen, "View of a bridge", (56., 78.), Some(SEPIA)),
        _ => view(pen, "Seven herons", (56., 78.), None),
    });
}

pub(super) fn book(pen: &mut Pen, title: &str) {
    let leather = tone(pen.pick(&DEEP), -0.15);
    if title != "collected poems" {
        let tilt = pen.between(-5., 5.);
        return pen.tilted(tilt, |pen| open_book(pen, title, leather));
    }
    pen.shadow(110., 135.);
    let (volumes, label) = (pen.pick(&[2, 3, 4]), pen.pick(&DEEP));
    pen.at(-15. - 15. * f32::from(volumes), 5., 1., |pen| {
        pen.row(volumes, 31., |pen| {
            pen.solid(panel(15., 105.), Round(leather));
            pen.line(
                "M-14 -92h28M-14 -70h28M-14 -25h28M-14 15h28M-14 55h28M-14 94h28",
                2.,
                Metal(GOLD),
            );
            pen.fill([-12., -63., 24., 30.], Round(label));
            pen.at(0., -56., 1., |pen| pen.words(3, 9., 2.4, Flat(GOLD)));
            pen.fill(
                "M0 -11l5 6l-5 6l-5 -6ZM0 29l5 6l-5 6l-5 -6ZM0 69l5 6l-5 6l-5 -6Z",
                Flat(GOLD),
            );
        });
    });
    pen.at(66., 5., 1., |pen| {
        pen.solid(panel(72., 105.), Lit(leather));
        pen.line(panel(60., 93.), 2., Metal(GOLD));
        pen.line(panel(55., 88.), 0.7, Flat(GOLD));
        pen.at(0., -66., 1., |pen| pen.words(2, 38., 5., Flat(GOLD)));
        let points = pen.pick(&[6, 8, 12]);
        let leaf = |pen: &mut Pen| pen.line(oval(0., 0., 7., 17.), 1., Flat(GOLD));
        pen.at(0., 22., 1., |pen| pen.around(points, (20., 24.), leaf));
    });
}

fn poster(pen: &mut Pen, maker: &str) {
    let (ground, letters) = (pen.pick(&DEEP), pen.pick(&[PAPER, 0xf2c64a]));
    pen.lift(&panel(90., 126.));
    pen.solid(panel(90., 126.), Flat(PAPER));
    pen.fill(panel(84., 120.), Lit(ground));
    pen.within(&panel(84., 120.), |pen| {
        let ray = |pen: &mut Pen| pen.fill("M0 0L-16 -170H16Z", Veil(letters, 0.25));
        pen.around(16, (0., 0.), ray);
    });
    pen.fill(disc(0., 0., 54.), Lit(letters));
    match maker {
        "Football" => {
            let patch = |pen: &mut Pen| pen.fill("M0 14L-14 4L-9 -9H9L14 4Z", Flat(BLACK));
            pen.at(0., -1., 1.2, patch);
            pen.around(5, (43., 43.), patch);
        }
        "Film" => {
            pen.around(6, (33., 33.), |pen| {
                pen.fill(disc(0., 0., 12.), Flat(ground))
            });
            pen.fill(disc(0., 0., 6.), Flat(ground));
        }
        "Olympic" => {
            pen.fill("M-16 -2H16L5 48H-5Z", Round(ground));
            pen.fill(
                "M-12 -6C-28 -26 0 -28 -2 -50C22 -34 24 -16 12 -6Z",
                Lit(0xe0532c),
            );
        }
        _ => pen.at(0., 0., 0.42, |pen| pen.tilted(25., super::music::guitar)),
    }
    pen.at(0., -104., 1., |pen| pen.words(1, 72., 17., Flat(letters)));
    pen.at(0., 72., 1., |pen| pen.words(3, 66., 6., Flat(letters)));
}

fn garment(pen: &mut Pen, is_jacket: bool) {
    let (cloth, trim) = (pen.pick(&DEEP), pen.pick(&[WHITE, 0xf2c64a]));
    let outline = Shape::from(match is_jacket {
        true => {
            "M-22 -108H22L68 -92Q92 -40 108 84L80 90L60 -20L62 104H-62L-60 -20L-80 90L-108 84Q-92 -40 -68 -92Z"
        }
        false => {
            "M-24 -108Q0 -84 24 -108L70 -92L118 -36L86 -10L64 -34V112H-64V-34L-86 -10L-118 -36L-70 -92Z"
        }
    });
    pen.line(
        "M-60 -92L0 -118L60 -92M0 -118V-126Q12 -134 0 -139",
        3.,
        Flat(WOODS[2]),
    );
    pen.lift(&outline);
    pen.solid(&outline, Round(cloth));
    if is_jacket {
        pen.fill("M-22 -108H22L0 -10Z", Flat(BLACK));
        pen.line("M0 -10V104", 1.2, Veil(BLACK, 0.6));
        return pen.both(|pen| {
            pen.solid(
                "M22 -108L42 -74L30 -68L38 -58L0 -10Z",
                Lit(tone(cloth, -0.35)),
            );
            pen.line(
                "M8 6H40M8 28H37M8 50H34M8 72H31M79 76L105 70M40 -99L68 -90",
                4.,
                Metal(GOLD),
            );
        });
    }
    let (stripes, tilt) = (pen.pick(&[1, 3, 5]), pen.pick(&[0., 0., 90., 35.]));
    pen.within(&outline, |pen| {
        let stripe = |pen: &mut Pen| pen.fill(panel(9., 170.), Veil(trim, 0.85));
        pen.tilted(tilt, |pen| pen.row(stripes, 38., stripe));
        pen.line(
            "M-24 -108Q0 -84 24 -108M118 -36L86 -10M-118 -36L-86 -10",
            12.,
            Flat(trim),
        );
    });
    pen.solid("M24 -66H48V-50Q46 -40 36 -36Q26 -40 24 -50Z", Metal(GOLD));
}

pub(super) fn memorabilia(pen: &mut Pen, thing: &str, maker: &str) {
    match thing {
        "poster" => poster(pen, maker),
        "signed programme" => pen.tilted(-7., |pen| {
            pen.at(0., 0., 0.92, |pen| poster(pen, maker));
            pen.at(-40., 30., 2.6, signature);
        }),
        "lobby cards" => {
            let cards = [
                (-70., -48., "Paris street"),
                (72., -30., "Harbour at dusk"),
                (-8., 54., "jazz club"),
            ];
            for (x, y, title) in cards {
                let tilt = pen.between(-12., 12.);
                let card = |pen: &mut Pen| {
                    pen.lift(&panel(88., 68.));
                    pen.solid(panel(88., 68.), Flat(PAPER));
                    pen.at(0., -8., 1., |pen| view(pen, title, (81., 53.), None));
                    pen.at(0., 52., 1., |pen| pen.words(1, 70., 8., Flat(0x8c1f2b)));
                };
                pen.at(x, y, 1., |pen| pen.tilted(tilt, card));
            }
        }
        _ => garment(pen, thing.ends_with("jacket")),
    }
}
