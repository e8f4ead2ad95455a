//! The PDF ticket: one page with the event, the seat, the price and the QR code.

use krilla::color::rgb;
use krilla::geom::{PathBuilder, Transform};
use krilla::metadata::Metadata;
use krilla::num::NormalizedF32;
use krilla::page::PageSettings;
use krilla::paint::{Fill, LineCap, Stroke};
use krilla::surface::Surface;
use krilla::{Document, SerializeSettings};

use super::picture::Modules;
use super::text::{TextBounds, Typesetter};
use super::{Issuer, PrintedTicket, RenderError, TicketFormat};

/// A5, in points: it prints well on A4 and on letter paper.
const PAGE: (f32, f32) = (420.0, 595.0);
const MARGIN: f32 = 40.0;
const CODE_SIZE: f32 = 230.0;
/// Longer titles and other texts are truncated, so that the QR code always fits on the page.
const TITLE_LINES_MAX: usize = 3;
const LINES_MAX: usize = 2;
/// The title's font size, in points.
const TITLE_SIZE: f32 = 24.0;

pub(super) struct PdfPage;

/// Text from the top of a page down.
struct Column<'a, 'b> {
    surface: &'a mut Surface<'b>,
    typesetter: &'a mut Typesetter,
    y: f32,
}

impl Column<'_, '_> {
    fn write(&mut self, text: &str, size: f32) {
        let bounds = TextBounds {
            width: PAGE.0 - 2.0 * MARGIN,
            lines: if size < TITLE_SIZE {
                LINES_MAX
            } else {
                TITLE_LINES_MAX
            },
        };
        let at = (MARGIN, self.y);
        self.y = self
            .typesetter
            .write(self.surface, text, at, (size, bounds));
    }
}

fn black() -> Fill {
    Fill {
        paint: rgb::Color::new(0, 0, 0).into(),
        opacity: NormalizedF32::ONE,
        ..Fill::default()
    }
}

/// Draws the code at the position of its top left corner.
fn draw_code(
    surface: &mut Surface<'_>,
    code: &str,
    (left, top): (f32, f32),
) -> Result<(), RenderError> {
    let code = Modules::of(code).map_err(|error| RenderError(error.to_string()))?;
    let dot = CODE_SIZE / code.width as f32;
    let mut path = PathBuilder::new();
    for (x, y, length) in code.runs {
        // A line that is one module wide takes half the points of a rectangle.
        path.move_to(x as f32, y as f32);
        path.line_to((x + length) as f32, y as f32);
    }
    if let Some(path) = path.finish() {
        let middle = top + dot / 2.0;
        // The path is in modules, because thousands of fractions are slow to format and to compress.
        surface.push_transform(&Transform::from_row(dot, 0.0, 0.0, dot, left, middle));
        surface.set_fill(None);
        surface.set_stroke(Some(Stroke {
            paint: black().paint,
            width: 1.0,
            line_cap: LineCap::Butt,
            ..Stroke::default()
        }));
        surface.draw_path(&path);
        surface.set_stroke(None);
        surface.set_fill(Some(black()));
        surface.pop();
    }
    Ok(())
}

impl TicketFormat for PdfPage {
    fn name(&self) -> &'static str {
        "pdf"
    }

    fn media_type(&self) -> &'static str {
        "application/pdf"
    }

    fn write(&self, ticket: &PrintedTicket, issuer: &Issuer) -> Result<Vec<u8>, RenderError> {
        pages(std::slice::from_ref(ticket), issuer)
    }
}

/// One PDF with a page for each ticket.
pub fn pages(tickets: &[PrintedTicket], issuer: &Issuer) -> Result<Vec<u8>, RenderError> {
    let mut document = Document::new_with(SerializeSettings {
        // Emails attach a PDF for each ticket sold, and compressing its one page is slow for the little that it saves.
        compress_content_streams: tickets.len() > 1,
        ..SerializeSettings::default()
    });
    if let Some(first) = tickets.first() {
        let metadata = Metadata::new().title(first.event.name.clone());
        document.set_metadata(metadata.language(first.language.tag.to_owned()));
    }
    for ticket in tickets {
        add_page(&mut document, ticket, issuer)?;
    }
    document
        .finish()
        .map_err(|error| RenderError(format!("{error:?}")))
}

fn add_page(
    document: &mut Document,
    ticket: &PrintedTicket,
    issuer: &Issuer,
) -> Result<(), RenderError> {
    let mut typesetter = issuer.typesetter();
    let event = &ticket.event;
    let settings = PageSettings::from_wh(PAGE.0, PAGE.1);
    let settings = settings.ok_or_else(|| RenderError("a page of no size".to_owned()))?;
    let mut page = document.start_page_with(settings);
    let mut surface = page.surface();
    surface.set_fill(Some(black()));
    let mut column = Column {
        surface: &mut surface,
        typesetter: &mut typesetter,
        y: MARGIN - 10.0,
    };
    column.write(&event.name, TITLE_SIZE);
    column.write(&event.place, 13.0);
    column.y += 8.0;
    column.write(&ticket.language.date(&event.starts_at(issuer)), 13.0);
    column.y += 8.0;
    column.write(&ticket.seat, 18.0);
    if let Some(holder) = &ticket.holder {
        column.write(holder, 13.0);
    }
    let price = ticket.language.money(&ticket.price);
    match &ticket.group {
        Some(group) => column.write(&format!("{group}: {price}"), 13.0),
        None => column.write(&price, 11.0),
    }
    let top = column.y + 14.0;
    draw_code(
        &mut surface,
        &ticket.code,
        ((PAGE.0 - CODE_SIZE) / 2.0, top),
    )?;
    let mut column = Column {
        surface: &mut surface,
        typesetter: &mut typesetter,
        y: top + CODE_SIZE + 4.0,
    };
    for sentence in ticket.language.admission.split_inclusive(". ") {
        column.write(sentence.trim_end(), 9.0);
    }
    surface.finish();
    page.finish();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::ticket;
    use super::*;

    #[test]
    fn a_page_is_a_pdf_whatever_the_event_is_called() {
        for event in [
            "Jazz",
            "Ночь джаза",
            "夜のジャズ",
            &"long ".repeat(60),
            &"x".repeat(300),
            "",
        ] {
            let page = PdfPage.write(&ticket(event), &Issuer::default());
            let page = page.expect("written");
            assert!(
                page.starts_with(b"%PDF-") && page.len() < 200_000,
                "{event}: {}",
                page.len()
            );
        }
    }

    #[test]
    fn reused_layouts_do_not_change_a_page() {
        let issuer = Issuer::default();
        let [first, other, again] = ["Jazz", "Rock", "Jazz"]
            .map(|event| PdfPage.write(&ticket(event), &issuer).expect("written"));
        assert!(first == again && first != other);
    }

    #[test]
    fn several_tickets_have_a_page_each() {
        let written = pages(&[ticket("Jazz"), ticket("Jazz")], &Issuer::default());
        let written = written.expect("written");
        assert!(String::from_utf8_lossy(&written).contains("/Count 2"));
    }
}
