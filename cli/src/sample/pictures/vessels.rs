//! Tableware: silver, ceramics and wine.

use super::pen::Ink::{Ball, Flat, Glow, Lit, Metal, Round, Veil};
use super::pen::{BLACK, Colour, DEEP, GOLD, PAPER, Pen, SILVER, Shape, WHITE, WOODS};
use super::pen::{disc, oval, panel, tone, turned};

const PORCELAIN: Colour = 0xf2_f4_f4;
const COBALT: Colour = 0x24_44_9a;

/// A lathe-turned shape with evenly spaced radii, from `top` down to the floor.
fn thrown(top: f32, radii: &[f32]) -> Shape {
    let step = (110. - top) / (radii.len() - 1) as f32;
    let heights = (0..).map(|place| top + step * place as f32);
    turned(&radii.iter().copied().zip(heights).collect::<Vec<_>>())
}

/// Silver with its reflections and its engraved bands.
fn polished(pen: &mut Pen, shape: &Shape, bands: &[f32]) {
    pen.solid(shape, Metal(SILVER));
    pen.within(shape, |pen| {
        for y in bands {
            pen.line(format!("M-99 {y}q99 10 198 0"), 2.4, Veil(BLACK, 0.3));
            pen.line(format!("M-99 {}q99 10 198 0", y + 2.), 1., Veil(WHITE, 0.7));
        }
    });
}

fn engraving(pen: &mut Pen, radius: f32) {
    let leaves = pen.pick(&[6, 9, 12]);
    let leaf = |pen: &mut Pen| pen.line(oval(0., 0., radius / 3., radius), 0.7, Veil(BLACK, 0.45));
    pen.around(leaves, (radius, radius), leaf);
}

pub(super) fn silver(pen: &mut Pen, thing: &str) {
    let (belly, waist) = (pen.between(62., 84.), pen.between(0.55, 1.));
    match thing {
        "teapot" => {
            pen.shadow(110., 80.);
            let handle = pen.pick(&[BLACK, WOODS[0], PAPER]);
            pen.line("M44 -8C140 -64 146 66 56 70", 11., Round(handle));
            pen.solid(
                "M-50 82C-118 80 -92 10 -136 -22L-122 -28C-78 -6 -92 38 -50 34Z",
                Metal(SILVER),
            );
            let radii = [
                4.,
                34.,
                40.,
                belly * waist,
                belly,
                belly + 4.,
                belly - 6.,
                26.,
                48.,
            ];
            polished(pen, &thrown(-52., &radii), &[-24., 88.]);
            pen.solid(disc(0., -59., 9.), Ball(handle));
            pen.at(0., 38., 1., |pen| engraving(pen, 11.));
        }
        "pair of candlesticks" => pen.row(2, 130., |pen| {
            pen.shadow(110., 42.);
            pen.solid([-6., -128., 12., 62.], Round(PAPER));
            pen.line("M0 -128V-134", 1., Flat(BLACK));
            let knop = belly / 3.5;
            let radii = [
                20.,
                9.,
                14.,
                3.,
                knop,
                11. * waist,
                9.,
                7.,
                5.,
                knop,
                5.,
                16.,
                44.,
                46.,
            ];
            polished(pen, &thrown(-72., &radii), &[-68., 52., 98.]);
        }),
        "salver" => pen.stretched(1. + waist / 3., 1., |pen| {
            let scallops = pen.pick(&[12, 18, 28]);
            let size = 390. / f32::from(scallops);
            pen.lift(&disc(0., 0., 110.));
            let scallop = |pen: &mut Pen| pen.solid(oval(0., 0., size, 15.), Ball(SILVER));
            pen.around(scallops, (102., 102.), scallop);
            pen.solid(disc(0., 0., 104.), Lit(SILVER));
            pen.solid(disc(0., 0., 90.), Metal(SILVER));
            engraving(pen, 18.);
            pen.around(12, (70., 70.), |pen| engraving(pen, 5.));
        }),
        "sugar caster" => {
            pen.shadow(110., 46.);
            let belly = belly * 0.7;
            let radii = [
                2.,
                12.,
                2.,
                26.,
                29.,
                30.,
                36.,
                26.,
                belly * waist,
                belly,
                belly,
                12.,
                16.,
                42.,
            ];
            polished(pen, &thrown(-126., &radii), &[-24., 36., 98.]);
            for y in [-68., -56., -44., -32.] {
                pen.row(5, 9., |pen| pen.fill(oval(0., y, 1.7, 3.4), Flat(BLACK)));
            }
        }
        _ => flatware(pen),
    }
}

fn flatware(pen: &mut Pen) {
    let (wood, lining) = (pen.pick(&WOODS), pen.pick(&DEEP));
    pen.lift(&panel(170., 120.));
    pen.solid(panel(170., 120.), Lit(wood));
    pen.solid(panel(160., 110.), Lit(tone(lining, -0.25)));
    let heads = [
        "M-2 -10L-3 -50Q-10 -56 -9 -96H-6.500V-68H-4V-96H-1.500V-68H1.500V-96H4V-68H6.500V-96H9Q10 -56 3 -50L2 -10Z",
        "M-3 -10V-100Q12 -84 8 -22L3 -10Z",
        "M-2 -10V-52C-17 -60 -11 -96 0 -97C11 -96 17 -60 2 -52V-10Z",
    ];
    for (x, head) in [-102., 0., 102.].into_iter().zip(heads) {
        let piece = |pen: &mut Pen| {
            pen.solid(head, Metal(SILVER));
            pen.solid(
                "M-2.500 -12H2.500L4 50C14 104 -14 104 -4 50Z",
                Metal(SILVER),
            );
        };
        pen.at(x, 3., 1., |pen| pen.row(4, 24., piece));
    }
}

fn blossom(pen: &mut Pen, colour: Colour) {
    let leaf = |pen: &mut Pen| pen.fill("M8 6Q22 0 30 14Q16 20 8 6Z", Veil(colour, 0.55));
    pen.both(leaf);
    let petal = |pen: &mut Pen| pen.fill(oval(0., 0., 3.6, 6.), Veil(colour, 0.85));
    pen.around(7, (8., 8.), petal);
}

/// A glazed shape, with borders at two heights and flowers between them.
fn glazed(pen: &mut Pen, shape: &Shape, (glaze, paint): (Colour, Colour), borders: [f32; 2]) {
    pen.solid(shape, Round(glaze));
    pen.within(shape, |pen| {
        for y in borders {
            pen.line(format!("M-150 {y}h300m0 12h-300"), 1.6, Flat(paint));
            pen.row(26, 11., |pen| {
                pen.fill(oval(0., y + 6., 3.5, 3.5), Veil(paint, 0.8))
            });
        }
        let (size, room) = (pen.between(0.8, 1.2), borders[1] - borders[0] - 12.);
        let rows = (room / 36.).max(1.) as u16;
        for row in 0..rows {
            let y = borders[0] + 12. + room * (f32::from(row) + 0.45) / f32::from(rows);
            pen.at(0., y, size, |pen| {
                pen.row(5 + row % 2, 56., |pen| blossom(pen, paint))
            });
        }
        pen.fill(oval(-26., borders[0] + 40., 14., 46.), Glow(WHITE, 0.55));
    });
}

pub(super) fn ceramic(pen: &mut Pen, thing: &str, maker: &str) {
    let colour = pen.pick(&DEEP);
    let colours @ (glaze, paint) = match maker {
        "Studio" => (tone(colour, 0.2), PAPER),
        "Meissen" => (PORCELAIN, tone(colour, 0.15)),
        "Qing" => pen.pick(&[
            (0xa9c7b0, 0x3e6a54),
            (0xe6c24a, COBALT),
            (PORCELAIN, COBALT),
        ]),
        _ => (PORCELAIN, COBALT),
    };
    let (wide, neck) = (pen.between(0.85, 1.15), pen.between(14., 30.));
    pen.stretched(
        if thing == "charger" { 1. } else { wide },
        1.,
        |pen| match thing {
            "vase" => {
                pen.shadow(110., 50.);
                let low = pen.between(44., 78.);
                let radii = [
                    neck + 12.,
                    neck - 4.,
                    neck,
                    122. - low,
                    74.,
                    low,
                    low - 12.,
                    30.,
                    38.,
                ];
                glazed(pen, &thrown(-122., &radii), colours, [-66., 80.]);
            }
            "tureen with cover" => {
                pen.shadow(110., 80.);
                pen.both(|pen| pen.line("M96 22C146 0 140 62 88 60", 8., Lit(paint)));
                let radii = [8., 60., 92., 108., 104., 104., 84., 40., 66.];
                glazed(pen, &thrown(-48., &radii), colours, [-14., 66.]);
                pen.line("M-106 8H106", 3.5, Metal(GOLD));
                pen.solid(oval(0., -58., 13., 12.), Ball(paint));
            }
            "bowl" => {
                pen.shadow(110., 70.);
                let radii = [130., 124., 118., 104., 80., 42., 48.];
                glazed(pen, &thrown(-40., &radii), colours, [-8., 66.]);
                pen.solid(oval(0., -40., 130., 24.), Lit(tone(glaze, -0.1)));
                pen.line(oval(0., -40., 129., 23.), 2.4, Flat(paint));
            }
            "charger" => {
                pen.lift(&disc(0., 0., 124.));
                pen.solid(disc(0., 0., 124.), Lit(glaze));
                for radius in [120., 82., 77.] {
                    pen.line(disc(0., 0., radius), 2., Flat(paint));
                }
                let (outer, inner) = (pen.pick(&[8, 10, 12]), pen.pick(&[4, 5, 6]));
                pen.around(outer, (103., 103.), |pen| blossom(pen, paint));
                pen.around(inner, (52., 52.), |pen| blossom(pen, paint));
                pen.at(0., 0., 1.3, |pen| blossom(pen, paint));
            }
            _ => shepherd(pen, tone(paint, 0.3)),
        },
    );
}

fn shepherd(pen: &mut Pen, coat: Colour) {
    let breeches = tone(pen.pick(&DEEP), 0.45);
    pen.shadow(110., 66.);
    pen.solid(thrown(84., &[56., 66., 60., 72.]), Round(PORCELAIN));
    pen.line("M-68 106H68", 2.5, Metal(GOLD));
    pen.line("M-46 84V-100C-46 -124 -20 -120 -26 -102", 3., Flat(GOLD));
    pen.solid(
        "M-20 30H-7L-9 78L-4 85H-22L-17 76ZM2 30H15L13 76L20 85H3L6 78Z",
        Round(PORCELAIN),
    );
    pen.solid("M-22 -10H18L17 42H1L-2 10L-6 42H-22Z", Round(breeches));
    pen.line(
        "M-20 -54L-32 -28L-44 -36M16 -54L32 -28L18 -12",
        10.,
        Round(coat),
    );
    pen.solid(
        "M-22 -60Q-2 -70 18 -60L16 -24L28 16L6 6L-2 -30L-10 6L-32 16L-20 -24Z",
        Round(coat),
    );
    pen.solid(disc(-46., -37., 5.), Ball(0xf0d2bc));
    pen.solid(oval(-2., -79., 12., 14.), Ball(0xf0d2bc));
    pen.line(
        "M-7 -80h0.500M3 -80h0.500M-3.500 -72h3",
        1.6,
        Flat(0x6b3420),
    );
    pen.solid(
        "M-26 -86Q-16 -90 -13 -99Q-2 -106 9 -99Q12 -90 22 -86Z",
        Ball(breeches),
    );
    pen.line("M32 70V84M54 70V84", 4., Flat(0x8a8078));
    let fleece = |pen: &mut Pen| pen.solid(disc(0., 0., 7.), Ball(PORCELAIN));
    pen.at(43., 62., 1., |pen| pen.strewn(22, (14., 7.), fleece));
    pen.solid(oval(63., 51., 8., 6.), Ball(0x8a8078));
}

pub(super) fn wine(pen: &mut Pen, thing: &str, region: &str) {
    let outline = Shape::from(match region {
        "Burgundy" | "Mosel" => {
            "M-7 -200H7V-160C8 -130 25 -125 25 -90V-4Q25 0 20 0H-20Q-25 0 -25 -4V-90C-25 -125 -8 -130 -7 -160Z"
        }
        _ => {
            "M-7 -200H7L8 -150Q24 -146 24 -124V-4Q24 0 20 0H-20Q-24 0 -24 -4V-124Q-24 -146 -8 -150Z"
        }
    });
    let glass = if region == "Mosel" {
        0x4c6a22
    } else {
        0x1c2a1a
    };
    let (mut foil, label) = (pen.pick(&DEEP), pen.pick(&[PAPER, WHITE, 0xe8d8a8]));
    let mut bottle = |pen: &mut Pen| {
        if thing == "mixed case" {
            foil = pen.pick(&DEEP);
        }
        pen.solid(&outline, Round(glass));
        pen.line("M-15 -112V-10", 2.5, Veil(WHITE, 0.25));
        pen.solid([-8., -202., 16., 40.], Round(foil));
        pen.fill([-23., -88., 46., 60.], Round(label));
        pen.line([-19., -84., 38., 52.], 0.7, Flat(GOLD));
        pen.fill("M-10 -64V-73L-7 -78L-4 -73H4L7 -78L10 -73V-64Z", Flat(foil));
        pen.at(0., -57., 1., |pen| {
            pen.words(4, 14., 2.2, Veil(BLACK, 0.75))
        });
    };
    pen.shadow(112., if thing == "magnum" { 70. } else { 140. });
    if thing == "magnum" {
        let wood = pen.pick(&WOODS);
        pen.solid([4., -134., 76., 242.], Lit(tone(wood, 0.45)));
        pen.at(48., -60., 1., |pen| pen.words(4, 22., 5., Veil(BLACK, 0.5)));
        return pen.at(-22., 114., 1.18, bottle);
    }
    if thing == "twelve bottles" {
        pen.at(0., 84., 0.98, |pen| pen.row(6, 47., &mut bottle));
    }
    pen.at(0., 112., 1., |pen| pen.row(6, 53., &mut bottle));
}
