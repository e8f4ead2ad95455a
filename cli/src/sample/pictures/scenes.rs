//! The scenes in paintings, prints and photographs. Each fills 260 by 200 units.

use super::pen::Ink::{Ball, Fade, Flat, Glow, Lit, Round, Veil};
use super::pen::{BLACK, Colour, DEEP, GOLD, PAPER, Pen, WHITE, disc, oval, panel, tone};

const SKIN: Colour = 0xe2_b4_94;
/// The colours at the top and at the horizon.
const SKIES: [(Colour, Colour); 5] = [
    (0x3d4f7c, 0xf2a65e),
    (0x6f9cc4, 0xf1e6c8),
    (0x7a6a8c, 0xf0c08a),
    (0x8fa6ad, 0xece4d0),
    (0x2f5670, 0xe8c9a0),
];

/// Draws the scene of that title.
pub(super) fn draw(pen: &mut Pen, title: &str) {
    match title {
        "Harbour at dusk" | "Arctic expedition" => harbour(pen, title.starts_with("Arctic")),
        "Still life with pears" => pears(pen),
        "Portrait of a lady" => lady(pen),
        "portrait of a boxer" => boxer(pen),
        "Winter road" => road(pen),
        "Birches" => birches(pen),
        "View of a bridge" => bridge(pen),
        "Seven herons" => herons(pen),
        "Figures in rain" | "Paris street" => street(pen, title.ends_with("rain")),
        "jazz club" => club(pen),
        _ => abstraction(pen),
    }
}

/// Draws the sky, and returns its top and horizon colours.
fn sky(pen: &mut Pen, horizon: f32) -> (Colour, Colour) {
    let (above, below) = pen.pick(&SKIES);
    pen.fill([-130., -100., 260., 101. + horizon], Fade(above, below));
    let (x, y) = (pen.between(-90., 90.), horizon - pen.between(25., 60.));
    pen.fill(disc(x, y, 55.), Glow(0xfff3d0, 0.7));
    pen.fill(disc(x, y, 9.), Flat(0xfff6dc));
    let cloud = |pen: &mut Pen| pen.fill(oval(0., -60., 48., 9.), Glow(WHITE, 0.55));
    pen.strewn(7, (120., 28.), cloud);
    (above, below)
}

fn hills(pen: &mut Pen, y: f32, height: f32, colour: Colour) {
    let [a, b, c, d] = [(); 4].map(|()| y - pen.between(0., height));
    let ridge = format!("M-130 {a}C-70 {b} -50 {y} 0 {c}S90 {d} 130 {a}V100H-130Z");
    pen.fill(ridge, Lit(colour));
}

fn water(pen: &mut Pen, y: f32, (above, below): (Colour, Colour)) {
    pen.fill([-130., y, 260., 100. - y], Fade(below, tone(above, -0.35)));
    let ripple = |pen: &mut Pen| pen.line("M-9 0H9", 0.8, Veil(WHITE, 0.35));
    let reach = (100. - y) / 2.;
    pen.at(0., y + reach, 1., |pen| {
        pen.strewn(45, (125., reach), ripple)
    });
}

fn harbour(pen: &mut Pen, is_frozen: bool) {
    let colours = sky(pen, 25.);
    let land = if is_frozen {
        WHITE
    } else {
        tone(colours.0, -0.3)
    };
    hills(pen, 20., if is_frozen { 70. } else { 30. }, land);
    water(pen, 25., colours);
    for (y, scale) in [(32., 0.4), (46., 0.65), (70., 1.15)] {
        let (x, sail) = (pen.between(-85., 85.), pen.pick(&[PAPER, 0xa8552f, PAPER]));
        pen.at(x, y, scale, |pen| {
            pen.fill(oval(0., 8., 40., 10.), Glow(BLACK, 0.5));
            pen.fill("M-34 -10Q0 -4 38 -13L26 4H-27Z", Lit(0x3a2a22));
            pen.line("M0 -8V-92L37 -13", 1., Flat(0x2a201a));
            pen.fill(
                "M-2 -86Q-30 -55 -31 -15L-2 -13ZM3 -78Q24 -45 30 -17L3 -14Z",
                Round(sail),
            );
        });
    }
    if is_frozen {
        let floe = |pen: &mut Pen| pen.solid("M-28 90L-12 80L20 82L30 92L0 98Z", Lit(WHITE));
        pen.strewn(7, (125., 8.), floe);
    }
}

fn pears(pen: &mut Pen) {
    let wall = pen.pick(&DEEP);
    pen.fill(panel(130., 100.), Ball(tone(wall, -0.55)));
    pen.fill([-130., 42., 260., 58.], Lit(0x6b4226));
    pen.fill("M-75 42H60L85 100H-40L-62 78Z", Round(PAPER));
    let (x, jug) = (pen.between(-70., 70.), pen.pick(&DEEP));
    pen.at(x, 0., 1., |pen| {
        pen.line("M14 -45C52 -52 50 0 26 8", 5., Flat(jug));
        pen.fill(
            "M-20 -62H16C8 -30 48 -5 22 50H-22C-48 -5 -6 -30 -20 -62Z",
            Round(jug),
        );
    });
    let count = pen.pick(&[3, 4, 5]);
    pen.row(count, 34., |pen| {
        let (y, tilt) = (pen.between(42., 58.), pen.between(-30., 30.));
        let skin = pen.pick(&[0xb9ad3c, 0xd0a238, 0x97a440, 0xc4742e]);
        pen.fill(oval(6., y + 16., 26., 7.), Glow(BLACK, 0.6));
        pen.at(0., y, 1., |pen| {
            pen.tilted(tilt, |pen| {
                pen.line("M0 -28Q1 -35 5 -38", 1.6, Flat(0x3a2414));
                pen.fill(
                    "M0 -30C10 -30 7 -17 14 -9C26 8 12 18 0 18S-26 8 -14 -9C-7 -17 -10 -30 0 -30Z",
                    Ball(skin),
                );
            });
        });
    });
}

fn head(pen: &mut Pen, hair: Colour) {
    pen.fill("M-9 -12H9L13 22H-13Z", Round(tone(SKIN, -0.1)));
    pen.fill(oval(0., -36., 26., 28.), Ball(hair));
    pen.fill(oval(0., -27., 20., 26.), Ball(SKIN));
    pen.fill(
        "M-22 -30Q-22 -58 0 -56Q22 -58 22 -30Q14 -46 2 -48Q-14 -46 -22 -30Z",
        Flat(hair),
    );
    pen.both(|pen| {
        pen.fill(oval(8., -29., 2.6, 1.6), Flat(0x33241c));
        pen.line("M4 -34Q9 -36.5 13 -33", 0.9, Flat(hair));
        pen.fill(disc(11., -19., 7.), Glow(0xc8605a, 0.3));
    });
    pen.line("M1 -27L3 -19H0", 0.7, Veil(BLACK, 0.3));
    pen.fill(
        "M-5.500 -12Q0 -15 5.500 -12Q0 -8 -5.500 -12Z",
        Flat(0xa8504a),
    );
}

fn lady(pen: &mut Pen) {
    let (wall, dress) = (pen.pick(&DEEP), pen.pick(&DEEP));
    let hair = pen.pick(&[0x2c1c14, 0x6e3a1a, 0xa87c3c]);
    pen.fill(panel(130., 100.), Ball(tone(wall, -0.6)));
    pen.fill(disc(0., -66., 14.), Ball(hair));
    pen.fill("M-46 50Q-44 20 -10 12H10Q44 20 46 50Z", Lit(SKIN));
    head(pen, hair);
    pen.fill(
        "M-43 28Q0 68 43 28Q66 50 68 100H-68Q-66 50 -43 28Z",
        Round(dress),
    );
    pen.line("M-43 28Q0 68 43 28", 4., Flat(PAPER));
    for step in -5_i8..=5 {
        let step = f32::from(step);
        pen.fill(disc(step * 3.2, 29. - step * step * 0.55, 2.), Ball(PAPER));
    }
}

fn boxer(pen: &mut Pen) {
    let wall = pen.pick(&[0x4a4a4a, 0x777777, 0x2e2e2e]);
    pen.fill(panel(130., 100.), Ball(wall));
    pen.line("M-130 20H130M-130 52H130M-130 84H130", 3., Veil(WHITE, 0.5));
    pen.fill(
        "M-40 100L-58 40Q-56 14 -10 8H10Q56 14 58 40L40 100Z",
        Round(SKIN),
    );
    pen.at(0., -6., 1., |pen| head(pen, BLACK));
    for x in [-34., 34.] {
        let y = pen.between(12., 50.);
        pen.line(
            format!("M{} 35L{} 88L{x} {y}", x * 1.5, x * 1.8),
            20.,
            Round(SKIN),
        );
        pen.solid([x - 12., y + 12., 24., 14.], Round(WHITE));
        pen.solid(oval(x, y, 19., 21.), Ball(0x6a1a1a));
    }
}

fn road(pen: &mut Pen) {
    sky(pen, 15.);
    hills(pen, 8., 35., 0x9fb0c6);
    hills(pen, 24., 12., 0xf2f4f8);
    let bend = pen.between(-50., 50.);
    let way = format!(
        "M{bend} 24Q{} 50 -55 100H45Q{} 50 {} 24Z",
        bend - 40.,
        bend - 8.,
        bend + 5.
    );
    pen.fill(way, Fade(0xb9bfcc, 0x8d8c96));
    pen.at(bend + 34., 30., 1., |pen| {
        pen.fill([-14., -14., 28., 15.], Lit(0x9a3c28));
        pen.solid("M-17 -13L-8 -25H9L17 -13Z", Flat(WHITE));
        pen.fill([-3., -9., 5., 5.], Flat(0xffd978));
    });
    for (y, scale) in [(34., 0.45), (48., 0.7), (70., 1.), (96., 1.4)] {
        for side in [-1., 1.] {
            let x = side * pen.between(70., 125.);
            pen.at(x, y, scale, |pen| {
                pen.fill(
                    "M0 -72L12 -46H6L18 -25H10L24 -4H2V3H-2V-4H-24L-10 -25H-18L-6 -46H-12Z",
                    Round(0x25443a),
                );
                pen.fill(
                    "M0 -72L7 -56L-7 -57ZM-6 -46H6L11 -38L-12 -35Z",
                    Veil(WHITE, 0.8),
                );
            });
        }
    }
}

fn birches(pen: &mut Pen) {
    sky(pen, 40.);
    let leaves = pen.pick(&[0xd9a62e, 0x7da23e, 0xc9702a, 0x9db84c]);
    hills(pen, 30., 25., tone(leaves, -0.45));
    hills(pen, 55., 14., tone(leaves, -0.15));
    pen.row(8, 31., |pen| {
        let (foot, tilt) = (pen.between(60., 100.), pen.between(-5., 5.));
        pen.tilted(tilt, |pen| {
            let width = foot / 11.;
            pen.fill([-width / 2., -110., width, 110. + foot], Round(0xf4f0e6));
            let scar = |pen: &mut Pen| pen.line("M-1.500 0H1.500", 1.5, Veil(BLACK, 0.75));
            pen.strewn(13, (1.8, foot - 4.), scar);
        });
    });
    pen.strewn(170, (130., 34.), |pen| {
        let light = pen.between(-0.25, 0.35);
        pen.fill(oval(0., -72., 6., 3.5), Veil(tone(leaves, light), 0.8));
    });
}

fn bridge(pen: &mut Pen) {
    let colours = sky(pen, 35.);
    hills(pen, 0., 60., tone(colours.0, 0.15));
    hills(pen, 25., 25., 0x4c6a4e);
    water(pen, 38., colours);
    let arches = pen.pick(&[3, 4, 5]);
    pen.stretched(4. / f32::from(arches), 1., |pen| {
        pen.row(arches, 65., |pen| {
            pen.fill("M-33 -2H33V58H24C24 4 -24 4 -24 58H-33Z", Lit(0xb79c78));
            pen.line(
                "M24 58C24 4 -24 4 -24 58M-33 4H33M-33 -2H33",
                1.6,
                Veil(BLACK, 0.5),
            );
            pen.fill(
                "M-33 58H-24Q-22 78 -10 86H-33ZM33 58H24Q22 78 10 86H33Z",
                Veil(BLACK, 0.2),
            );
        });
    });
    pen.at(0., -2., 0.28, |pen| pen.strewn(5, (400., 0.), walker));
}

fn herons(pen: &mut Pen) {
    let ground = pen.pick(&[0xd9c28a, 0x9db7b4, 0x5e7c96, 0xd6a880]);
    pen.fill(panel(130., 100.), Fade(tone(ground, 0.4), ground));
    let x = pen.between(-80., 80.);
    pen.fill(disc(x, -52., 28.), Flat(0xc2402e));
    water(pen, 48., (ground, tone(ground, 0.2)));
    let reed = |pen: &mut Pen| pen.line("M0 70Q2 30 12 5", 1., Flat(0x4a5c38));
    pen.strewn(26, (125., 10.), reed);
    pen.row(7, 33., |pen| {
        let (y, side) = (pen.between(10., 45.), pen.pick(&[-1., 1.]));
        pen.at(0., y, 0.85, |pen| {
            pen.stretched(side, 1., |pen| {
                pen.line("M-2 10V54M3 10L7 30L3 54M8 -50L24 -46", 1.2, Flat(BLACK));
                pen.solid("M-24 18Q-14 -12 7 -9C14 -18 -6 -34 1 -50Q7 -57 12 -48Q4 -46 7 -38C20 -18 20 14 -24 18Z", Lit(WHITE));
                pen.fill("M-24 18L-16 4Q-10 10 -4 14Z", Flat(0x3a3f4a));
            });
        });
    });
}

/// Draws a pedestrian with an umbrella, with the feet at the origin.
fn walker(pen: &mut Pen) {
    let (coat, umbrella) = (pen.pick(&DEEP), pen.pick(&DEEP));
    pen.line("M-3 -18L-6 0M3 -18L6 0", 3., Flat(BLACK));
    pen.fill("M-7 -48Q0 -53 7 -48L11 -16H-11Z", Round(tone(coat, -0.3)));
    pen.fill(disc(0., -55., 4.5), Flat(SKIN));
    pen.line("M6 -38L2 -72", 0.8, Flat(BLACK));
    pen.fill("M-19 -61Q0 -86 23 -57Z", Ball(umbrella));
}

fn street(pen: &mut Pen, is_raining: bool) {
    let colours = sky(pen, 30.);
    pen.fill([-130., 30., 260., 70.], Fade(colours.1, 0x5a5c66));
    pen.fill(
        "M0 -78L3 -30L8 0L19 30H10Q0 12 -10 30H-19L-8 0L-3 -30Z",
        Veil(0x3a3f4a, 0.55),
    );
    for side in [-1., 1.] {
        for scale in [0.36, 0.52, 0.75, 1.08] {
            let (wall, high) = (pen.between(-0.45, 0.), pen.between(0.85, 1.15));
            pen.at(side * 112. * scale, 26. + 34. * scale, scale, |pen| {
                pen.stretched(1., high, |pen| house(pen, tone(0xdccdb0, wall)));
            });
        }
    }
    for (y, scale) in [(48., 0.45), (60., 0.65), (76., 0.9), (95., 1.2)] {
        let x = pen.between(-62., 62.) * scale;
        pen.fill(oval(x, y + 4., 16. * scale, 9.), Glow(BLACK, 0.5));
        pen.at(x, y, scale, walker);
    }
    let drop = |pen: &mut Pen| pen.line("M4 -14L-4 14", 0.5, Veil(WHITE, 0.55));
    pen.strewn(if is_raining { 110 } else { 0 }, (130., 95.), drop);
}

fn house(pen: &mut Pen, wall: Colour) {
    pen.solid([-24., -118., 48., 118.], Lit(wall));
    pen.fill("M-25 -118L-18 -136H18L25 -118Z", Lit(0x444a58));
    let windows = "M-3.500 -108h7v15h-7ZM-3.500 -82h7v15h-7ZM-3.500 -56h7v15h-7ZM-5 -24h10v24h-10Z";
    pen.row(3, 14., |pen| pen.fill(windows, Veil(BLACK, 0.65)));
}

fn club(pen: &mut Pen) {
    pen.fill(panel(130., 100.), Fade(0x15151a, 0x3a3a44));
    let side = pen.pick(&[-1., 1.]);
    pen.stretched(side, 1., |pen| {
        pen.fill("M-110 -100H-85L110 100H-70Z", Veil(WHITE, 0.22));
        pen.strewn(6, (70., 50.), |pen| {
            pen.fill(disc(0., -10., 70.), Glow(WHITE, 0.3))
        });
        let x = pen.between(-55., -15.);
        pen.at(x, 0., 1., |pen| {
            pen.fill(
                "M-30 100L-34 10Q-30 -14 -8 -18V-26H8V-16Q28 -10 28 20L24 100Z",
                Round(0x202026),
            );
            pen.fill(oval(2., -38., 14., 17.), Ball(0x5a4034));
            pen.fill(
                "M-20 -44L-13 -49Q-12 -68 10 -62L14 -53L25 -54Z",
                Flat(BLACK),
            );
            pen.line("M16 -33L72 -46M34 -37V-27L62 -33V-43", 3., Flat(GOLD));
            pen.fill("M66 -47Q84 -52 90 -64L96 -38Q84 -46 67 -42Z", Ball(GOLD));
            pen.line("M8 0L40 8L46 -28", 12., Flat(0x202026));
            pen.fill(disc(46., -35., 6.), Ball(0x5a4034));
        });
    });
}

fn abstraction(pen: &mut Pen) {
    pen.fill(panel(130., 100.), Flat(PAPER));
    pen.strewn(14, (90., 62.), |pen| {
        let colour = pen.pick(&[0xc22a22, 0xe0532c, 0x8c1f2b, 0xc22a22, BLACK, GOLD]);
        let (size, tilt) = (pen.between(14., 46.), pen.pick(&[0., 0., 30., 90.]));
        let shapes = [
            disc(0., 0., size),
            panel(size, size * 0.7),
            panel(size * 1.8, 2.),
        ];
        let shape = &shapes[pen.pick(&[0, 1, 2])];
        pen.tilted(tilt, |pen| pen.fill(shape, Veil(colour, 0.85)));
    });
}
