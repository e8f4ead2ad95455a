//! A ticket's QR code: its modules, and its SVG image.

use std::fmt::Write as _;

use qrcode::canvas::{Canvas, MaskPattern};
use qrcode::types::QrError;
use qrcode::{Color, EcLevel, bits, ec};

use super::{Issuer, PrintedTicket, RenderError, TicketFormat};

/// The quiet zone around the code, in modules.
const QUIET_MODULES: usize = 4;
const MODULE_PX: usize = 4;

/// A QR code with its quiet zone, measured in modules.
pub(super) struct Modules {
    pub(super) width: usize,
    /// Each horizontal run of dark modules: its column, row and length.
    pub(super) runs: Vec<(usize, usize, usize)>,
}

impl Modules {
    pub(super) fn of(text: &str) -> Result<Self, QrError> {
        // Screens are scratched and dim, and paper is folded: a sixth of it may be unreadable.
        let level = EcLevel::M;
        let bits = bits::encode_auto(text.as_bytes(), level)?;
        let version = bits.version();
        let (data, correction) = ec::construct_codewords(&bits.into_bytes(), version, level)?;
        let mut canvas = Canvas::new(version, level);
        canvas.draw_all_functional_patterns();
        canvas.draw_data(&data, &correction);
        // Scanners read all eight masks. Choosing one takes most of an encoder's time, and gains little for random IDs and signatures.
        canvas.apply_mask(MaskPattern::VerticalLines);
        let (colours, mut runs) = (canvas.into_colors(), Vec::new());
        let width = colours.len().isqrt();
        for (y, row) in (QUIET_MODULES..).zip(colours.chunks(width)) {
            let mut x = QUIET_MODULES;
            for run in row.chunk_by(|left, right| left == right) {
                if run[0] == Color::Dark {
                    runs.push((x, y, run.len()));
                }
                x += run.len();
            }
        }
        Ok(Self {
            width: width + 2 * QUIET_MODULES,
            runs,
        })
    }
}

pub(super) struct Picture;

impl TicketFormat for Picture {
    fn name(&self) -> &'static str {
        "qr"
    }

    fn media_type(&self) -> &'static str {
        "image/svg+xml"
    }

    fn write(&self, ticket: &PrintedTicket, _: &Issuer) -> Result<Vec<u8>, RenderError> {
        let picture = picture(&ticket.code);
        let picture = picture.map_err(|error| RenderError(error.to_string()))?;
        Ok(picture.into_bytes())
    }
}

/// Renders text as a QR code in SVG, black on white, with its quiet zone.
///
/// # Errors
/// For a text that is too long for a QR code, far beyond any ticket's.
pub fn picture(code: &str) -> Result<String, QrError> {
    let Modules { width, runs } = Modules::of(code)?;
    let px = width * MODULE_PX;
    let mut svg = format!(
        r##"<?xml version="1.0" standalone="yes"?><svg xmlns="http://www.w3.org/2000/svg" width="{px}" height="{px}" viewBox="0 0 {width} {width}" shape-rendering="crispEdges"><rect width="{width}" height="{width}" fill="#fff"/><path fill="#000" d=""##
    );
    for (x, y, length) in runs {
        let _ = write!(svg, "M{x} {y}h{length}v1H{x}");
    }
    svg.push_str(r#""/></svg>"#);
    Ok(svg)
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::TicketSigner;

    /// The library picks one of eight masks, so some of its codes must equal ours.
    #[test]
    fn the_runs_are_the_librarys_code_if_it_picks_the_same_mask() {
        let is_same = |number: u32| {
            let text = format!("ticket {number}");
            let code = qrcode::QrCode::new(&text).expect("it fits");
            let mut drawn = vec![Color::Light; code.width().pow(2)];
            for (x, y, length) in Modules::of(&text).expect("it fits").runs {
                let start = (y - QUIET_MODULES) * code.width() + x - QUIET_MODULES;
                drawn[start..start + length].fill(Color::Dark);
            }
            drawn == code.to_colors()
        };
        assert!((0..200).any(is_same));
    }

    #[test]
    fn a_code_fits_its_picture_however_long_the_seats_name_is() {
        let signer = TicketSigner::new(&[7; 32]);
        let seat = format!("{}-{}-{}", "S".repeat(80), "R".repeat(80), "9".repeat(80));
        let code = signer.code(Uuid::from_u128(1), Uuid::from_u128(2), &seat);
        let picture = picture(&code).expect("it fits");
        assert!(picture.contains("<svg"), "{picture}");
    }
}
