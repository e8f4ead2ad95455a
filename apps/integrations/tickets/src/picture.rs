//! A ticket's QR code as an SVG image.

use qrcode::render::svg;
use qrcode::types::QrError;
use qrcode::{EcLevel, QrCode};

use super::{Issuer, PrintedTicket, RenderError, TicketFormat};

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
    // Screens are scratched and dim, and paper is folded: a sixth of it may be unreadable.
    let matrix = QrCode::with_error_correction_level(code, EcLevel::M)?;
    let mut renderer = matrix.render::<svg::Color<'_>>();
    Ok(renderer.module_dimensions(4, 4).build())
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::TicketSigner;

    #[test]
    fn a_code_fits_its_picture_however_long_the_seats_name_is() {
        let signer = TicketSigner::new(&[7; 32]);
        let seat = format!("{}-{}-{}", "S".repeat(80), "R".repeat(80), "9".repeat(80));
        let code = signer.code(Uuid::from_u128(1), Uuid::from_u128(2), &seat);
        let picture = picture(&code).expect("it fits");
        assert!(picture.contains("<svg"), "{picture}");
    }
}
