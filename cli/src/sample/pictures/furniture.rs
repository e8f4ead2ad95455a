//! Furniture, seen from the front and a little from above.

use super::pen::Ink::{Ball, Flat, Lit, Round, Veil};
use super::pen::{BLACK, Colour, DEEP, GOLD, Pen, Shape, WOODS, disc, oval, tone, turned};

/// The style shared by all parts of one piece.
#[derive(Clone, Copy)]
struct Style {
    wood: Colour,
    has_turned_legs: bool,
}

pub(super) fn draw(pen: &mut Pen, thing: &str, maker: &str) {
    let wood = match maker {
        "Gustavian" => pen.pick(&[0xc9cdc4, 0xa9b8bc, 0xd8d0b8]),
        _ => pen.pick(&WOODS),
    };
    let make = Style {
        wood,
        has_turned_legs: matches!(maker, "Georgian" | "Gustavian"),
    };
    let more = pen.between(0., 18.);
    pen.shadow(110., 135.);
    match thing {
        "writing desk" => {
            make.legs(pen, 100. + more, 6.);
            make.case(pen, (112. + more, -28., 8.), (3, 1));
            make.case(pen, (92. + more, -84., -36.), (4, 2));
        }
        "chest of drawers" => {
            make.legs(pen, 78. + more, 80.);
            let drawers = (pen.pick(&[1, 1, 2]), pen.pick(&[3, 4, 5]));
            make.case(pen, (90. + more, -82., 84.), drawers);
        }
        "sideboard" => {
            make.legs(pen, 118. + more, 56.);
            let doors = pen.pick(&[2, 3, 4]);
            make.case(pen, (138. + more, -16., 60.), (doors, 1));
            make.case(pen, (138. + more, -44., -16.), (doors, 1));
        }
        "dining table" => {
            make.legs(pen, 112. + more, -8.);
            pen.solid(
                [-122. - more, -24., 244. + 2. * more, 24.],
                Lit(tone(wood, -0.2)),
            );
            pen.solid(oval(0., -26., 152. + more, 24.), Flat(tone(wood, -0.3)));
            make.board(pen, &oval(0., -32., 152. + more, 24.));
        }
        _ => {
            let (cloth, back) = (tone(pen.pick(&DEEP), 0.15), pen.between(-118., -84.));
            pen.row(2, 156., |pen| make.armchair(pen, cloth, back));
        }
    }
}

impl Style {
    fn board(self, pen: &mut Pen, shape: &Shape) {
        pen.solid(shape, Lit(tone(self.wood, 0.1)));
        let grain = |pen: &mut Pen| pen.line("M-170 0Q-60 -5 0 0T170 0", 0.7, Veil(BLACK, 0.1));
        pen.within(shape, |pen| pen.strewn(50, (30., 100.), grain));
    }

    /// Draws four legs, `x` from the centre, from `top` down to the floor.
    fn legs(self, pen: &mut Pen, x: f32, top: f32) {
        let at = |part: f32| top + (112. - top) * part;
        let radii: &[f32] = match self.has_turned_legs {
            true => &[8., 8., 3., 11., 8., 7., 6., 5., 3., 7., 3.],
            false => &[8., 3.5],
        };
        let parts = (0..).map(|step| at(step as f32 / (radii.len() - 1) as f32));
        let leg = turned(&radii.iter().copied().zip(parts).collect::<Vec<_>>());
        for (x, y, light) in [(x - 22., -12., -0.4), (x, 0., 0.)] {
            for x in [-x, x] {
                pen.at(x, y, 1., |pen| {
                    pen.solid(&leg, Round(tone(self.wood, light)))
                });
            }
        }
    }

    /// Draws a cabinet body from its half-width, top and bottom, with a grid of drawer fronts.
    fn case(self, pen: &mut Pen, (half, top, foot): (f32, f32, f32), (across, down): (u16, u16)) {
        self.board(pen, &[-half, top, 2. * half, foot - top].into());
        let (edge, back) = (half + 5., half - 14.);
        let plate = format!(
            "M-{edge} {top}v-4L-{back} {}H{back}L{edge} {}v4Z",
            top - 15.,
            top - 4.
        );
        pen.solid(plate, Lit(tone(self.wood, 0.2)));
        let width = (2. * half - 10.) / f32::from(across);
        let height = (foot - top - 6.) / f32::from(down);
        for row in 0..down {
            let y = top + 3. + height * f32::from(row);
            pen.row(across, width, |pen| {
                let front = [3. - width / 2., y + 2., width - 6., height - 4.];
                pen.fill(front, Veil(tone(self.wood, 0.5), 0.14));
                pen.line(front, 1.2, Veil(BLACK, 0.5));
                let y = y + height / 2.;
                pen.row(if across == 1 { 2 } else { 1 }, width / 2., |pen| {
                    if self.has_turned_legs {
                        pen.line(format!("M-8 {y}q8 12 16 0"), 1.8, Flat(GOLD));
                    }
                    pen.solid(disc(0., y - 1., 3.4), Ball(GOLD));
                });
            });
        }
    }

    fn armchair(self, pen: &mut Pen, cloth: Colour, top: f32) {
        self.legs(pen, 48., 44.);
        let back = Shape::from(format!(
            "M-38 24L-46 {0}Q0 {1} 46 {0}L38 24Z",
            top + 26.,
            top - 10.
        ));
        pen.fill(&back, Ball(cloth));
        pen.line(&back, 7., Lit(self.wood));
        for y in [-48., -26., -4.] {
            pen.row(3, 20., |pen| pen.fill(disc(0., y, 1.8), Veil(BLACK, 0.4)));
        }
        pen.solid(
            "M-40 14H40Q60 28 57 44H-57Q-60 28 -40 14Z",
            Lit(tone(cloth, 0.12)),
        );
        pen.solid([-58., 42., 116., 11.], Lit(self.wood));
        pen.both(|pen| pen.line("M42 -22Q70 -18 62 2Q54 20 55 44", 7., Lit(self.wood)));
    }
}
