//! Typesets text for PDFs, in every script that an installed font covers, including right-to-left scripts.
//!
//! The built-in font comes first, then the operator's font, then the installed fonts. A character that no font has is omitted
//! instead of printed as a box, and logged.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use cosmic_text::fontdb::{Database, FaceInfo, ID, Language, Source, Weight};
use cosmic_text::{
    Attrs, Buffer, Ellipsize, EllipsizeHeightLimit, Fallback, Family, FontSystem, LayoutGlyph,
    Metrics, PlatformFallback, Shaping, Wrap,
};
use krilla::Data;
use krilla::geom::Point;
use krilla::surface::Surface;
use krilla::text::{Font, GlyphId, KrillaGlyph};

/// The family names of the built-in fonts, in order of preference.
const BUILT_IN_FAMILIES: [(&str, &[u8]); 3] = [
    ("Ticket", epaint_default_fonts::UBUNTU_LIGHT),
    ("Ticket Mono", epaint_default_fonts::HACK_REGULAR),
    ("Ticket Emoji", epaint_default_fonts::NOTO_EMOJI_REGULAR),
];
/// The family name of the operator's font.
const OPERATOR_FAMILY: &str = "Ticket House";
/// Colour emoji fonts are skipped, because a built-in font has their characters.
const COLOUR_EMOJI_FAMILIES: [&str; 3] =
    ["Noto Color Emoji", "Apple Color Emoji", "Segoe UI Emoji"];
/// The line height, as a multiple of the font size.
const LEADING: f32 = 1.25;
/// The number of missing characters that are remembered, so that each is logged once.
const MISSING_MAX: usize = 10_000;
/// The number of layouts that are reused. An event's tickets differ only in the seat and the holder.
const RECENT_LAYOUTS_MAX: usize = 32;

/// The fallback order after the built-in font: the operator's font, then fonts for the script.
struct FontFallback;

impl Fallback for FontFallback {
    fn common_fallback(&self) -> &[&'static str] {
        &["Ticket Mono", "Ticket Emoji"]
    }

    fn forbidden_fallback(&self) -> &[&'static str] {
        &COLOUR_EMOJI_FAMILIES
    }

    fn script_fallback(&self, script: unicode_script::Script, locale: &str) -> &[&'static str] {
        PlatformFallback.script_fallback(script, locale)
    }
}

/// The width in points and the number of lines at which a text is truncated.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct TextBounds {
    pub(crate) width: f32,
    pub(crate) lines: usize,
}

/// A text, its font size and its bounds.
type LayoutKey = (String, f32, TextBounds);

pub(crate) struct Typesetter {
    fonts: FontSystem,
    /// The fonts, converted for the PDF writer.
    pdf_fonts: BTreeMap<ID, Font>,
    missing: BTreeSet<char>,
    /// Most recently used first.
    recent_layouts: VecDeque<(LayoutKey, Buffer)>,
}

impl std::fmt::Debug for Typesetter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Typesetter")
    }
}

/// Registers a font under a family name, with normal weight, because fallback fonts are matched by weight.
fn add(fonts: &mut Database, name: &str, bytes: Arc<dyn AsRef<[u8]> + Send + Sync>) -> bool {
    let added = fonts.load_font_source(Source::Binary(bytes));
    for id in &added {
        if let Some(mut face) = fonts.face(*id).cloned() {
            fonts.remove_face(*id);
            face.families = vec![(name.to_owned(), Language::English_UnitedStates)];
            face.weight = Weight::NORMAL;
            fonts.push_face_info(face);
        }
    }
    !added.is_empty()
}

fn built_in_fonts() -> Database {
    let mut fonts = Database::new();
    for (name, bytes) in BUILT_IN_FAMILIES {
        add(&mut fonts, name, Arc::new(bytes));
    }
    fonts
}

/// Families for texts that the built-in font does not cover. One font for a whole line looks better than several.
const FALLBACK_FAMILIES: [&str; 8] = [
    OPERATOR_FAMILY,
    "Noto Sans",
    "DejaVu Sans",
    "Liberation Sans",
    "Open Sans",
    "Roboto",
    "Arial",
    "Segoe UI",
];

impl Typesetter {
    /// Loads the built-in fonts, the installed fonts and the operator's font. This is slow.
    pub(crate) fn new(operator_font: Option<Vec<u8>>) -> Self {
        let mut fonts = built_in_fonts();
        if operator_font.is_some_and(|bytes| !add(&mut fonts, OPERATOR_FAMILY, Arc::new(bytes))) {
            tracing::error!("`ticket_font_file` is no font: tickets are printed without it");
        }
        fonts.load_system_fonts();
        Self::with(fonts)
    }

    fn with(fonts: Database) -> Self {
        let locale = "en-US".to_owned();
        Self {
            fonts: FontSystem::new_with_locale_and_db_and_fallback(locale, fonts, FontFallback),
            pdf_fonts: BTreeMap::new(),
            missing: BTreeSet::new(),
            recent_layouts: VecDeque::new(),
        }
    }

    fn lay_out(&mut self, text: &str, size: f32, bounds: TextBounds, family: &str) -> Buffer {
        let metrics = Metrics::new(size, size * LEADING);
        let mut buffer = Buffer::new(&mut self.fonts, metrics);
        buffer.set_size(Some(bounds.width), None);
        buffer.set_wrap(Wrap::WordOrGlyph);
        buffer.set_ellipsize(Ellipsize::End(EllipsizeHeightLimit::Lines(bounds.lines)));
        let attributes = Attrs::new().family(Family::Name(family));
        buffer.set_text(text, &attributes, Shaping::Advanced, None);
        buffer.shape_until_scroll(&mut self.fonts, false);
        buffer
    }

    /// The text in the first family that has all of it, else in several.
    fn lay_out_best(&mut self, text: &str, size: f32, bounds: TextBounds) -> Buffer {
        // Emoji always use their own font.
        let is_emojis = |face: &&FaceInfo| {
            face.families
                .iter()
                .any(|(name, _)| name == BUILT_IN_FAMILIES[2].0)
        };
        let emojis = self.fonts.db().faces().find(is_emojis).map(|face| face.id);
        let built_in = self.lay_out(text, size, bounds, BUILT_IN_FAMILIES[0].0);
        if is_of_one_font(&built_in, emojis) {
            return built_in;
        }
        for family in FALLBACK_FAMILIES {
            let is_known = |(name, _): &(String, Language)| name == family;
            let faces = self.fonts.db().faces();
            let is_installed = faces.flat_map(|face| &face.families).any(is_known);
            if !is_installed {
                continue;
            }
            let other = self.lay_out(text, size, bounds, family);
            if is_of_one_font(&other, emojis) {
                return other;
            }
        }
        built_in
    }

    /// Writes a text below `top`, and returns where it ends.
    pub(crate) fn write(
        &mut self,
        surface: &mut Surface<'_>,
        text: &str,
        (left, top): (f32, f32),
        (size, bounds): (f32, TextBounds),
    ) -> f32 {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let key = (text.clone(), size, bounds);
        let recent = &mut self.recent_layouts;
        let position = recent.iter().position(|(known, _)| *known == key);
        let cached = position.and_then(|position| recent.remove(position));
        let mut laid_out = match cached {
            Some((_, laid_out)) => laid_out,
            None => self.lay_out_best(&text, size, bounds),
        };
        let missing = missing(&laid_out);
        if !missing.is_empty() {
            self.log_missing(&missing);
            let is_printable = |character: &char| !missing.contains(character);
            let rest: String = text.chars().filter(is_printable).collect();
            laid_out = self.lay_out_best(rest.trim(), size, bounds);
        }
        let mut bottom = top;
        for line in laid_out.layout_runs().take(bounds.lines) {
            let y = top + line.line_y;
            bottom = top + line.line_top + line.line_height;
            // Sorts into visual order: right-to-left runs are listed in reverse.
            let mut glyphs: Vec<&LayoutGlyph> = line.glyphs.iter().collect();
            glyphs.sort_by(|a, b| a.x.total_cmp(&b.x));
            for run in
                glyphs.chunk_by(|a, b| a.font_id == b.font_id && (a.x + a.w - b.x).abs() < 0.01)
            {
                let Some((first, font)) = run
                    .first()
                    .and_then(|first| Some((first, self.font(first.font_id)?)))
                else {
                    continue;
                };
                let start = Point::from_xy(left + first.x, y);
                let converted: Vec<KrillaGlyph> =
                    run.iter().map(|glyph| pdf_glyph(glyph, size)).collect();
                surface.draw_glyphs(start, &converted, font, line.text, size, false);
            }
        }
        // Missing characters must be counted on every ticket.
        if missing.is_empty() {
            self.recent_layouts.push_front((key, laid_out));
            self.recent_layouts.truncate(RECENT_LAYOUTS_MAX);
        }
        bottom
    }

    /// Converts a font for the PDF writer.
    fn font(&mut self, id: ID) -> Option<Font> {
        if let Some(known) = self.pdf_fonts.get(&id) {
            return Some(known.clone());
        }
        let read = |bytes: &[u8], index| Font::new(Data::from(bytes.to_vec()), index);
        let font = self.fonts.db().with_face_data(id, read)??;
        self.pdf_fonts.insert(id, font.clone());
        Some(font)
    }

    /// Logs each unprintable character once.
    fn log_missing(&mut self, missing: &BTreeSet<char>) {
        metrics::counter!("gateway_ticket_characters_missing_total")
            .increment(missing.len() as u64);
        let new = missing.difference(&self.missing).copied();
        let new: Vec<char> = new.collect();
        if new.is_empty() || self.missing.len() >= MISSING_MAX {
            return;
        }
        let characters = new.iter().map(|one| format!("U+{:04X}", u32::from(*one)));
        tracing::warn!(
            characters = characters.collect::<Vec<_>>().join(" "),
            "no font has some characters on a ticket, so they were left out: install a font that has them (Debian: fonts-noto), or name \
             it as gateway.ticket_font_file"
        );
        self.missing.extend(new);
    }
}

fn pdf_glyph(glyph: &LayoutGlyph, size: f32) -> KrillaGlyph {
    KrillaGlyph::new(
        GlyphId::new(u32::from(glyph.glyph_id)),
        glyph.w / size,
        glyph.x_offset,
        glyph.y_offset,
        0.0,
        glyph.start..glyph.end,
        None,
    )
}

/// Whether one font covers a text, apart from characters that always use another font.
fn is_of_one_font(laid_out: &Buffer, besides: Option<ID>) -> bool {
    let glyphs = laid_out.layout_runs().flat_map(|line| line.glyphs);
    let mut fonts = glyphs
        .map(|glyph| glyph.font_id)
        .filter(|id| Some(*id) != besides);
    let first = fonts.next();
    missing(laid_out).is_empty() && fonts.all(|id| Some(id) == first)
}

/// The characters that no font has.
fn missing(laid_out: &Buffer) -> BTreeSet<char> {
    let mut missing = BTreeSet::new();
    for line in laid_out.layout_runs() {
        let boxes = line.glyphs.iter().filter(|glyph| glyph.glyph_id == 0);
        for one in boxes {
            let cluster = line.text.get(one.start..one.end).unwrap_or_default();
            missing.extend(cluster.chars().filter(|one| !one.is_whitespace()));
        }
    }
    missing
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: TextBounds = TextBounds {
        width: 340.0,
        lines: 3,
    };

    /// The text of each line, in visual order.
    fn visual_lines(typesetter: &mut Typesetter, text: &str) -> Vec<String> {
        let laid_out = typesetter.lay_out_best(text, 13.0, BOUNDS);
        let line = |line: cosmic_text::LayoutRun<'_>| {
            let mut glyphs: Vec<&LayoutGlyph> = line.glyphs.iter().collect();
            glyphs.sort_by(|a, b| a.x.total_cmp(&b.x));
            let parts = glyphs
                .iter()
                .map(|glyph| &line.text[glyph.start..glyph.end]);
            parts.collect::<String>()
        };
        laid_out.layout_runs().map(line).collect()
    }

    #[test]
    fn numbers_in_lines_from_right_to_left_are_read_as_numbers() {
        let mut typesetter = Typesetter::new(None);
        for text in ["יציע, row 12, seat 34", "أولئك 2027", "פסטיבל 2027"] {
            let lines = visual_lines(&mut typesetter, text).join(" ");
            for number in ["12", "34", "2027"]
                .iter()
                .filter(|one| text.contains(**one))
            {
                assert!(lines.contains(*number), "{text}: {lines}");
            }
        }
        let hebrew = visual_lines(&mut typesetter, "אב 12").join("");
        assert_eq!(
            hebrew, "12 בא",
            "the number is at the end, which is on the left"
        );
    }

    #[test]
    fn these_names_have_no_boxes_on_a_machine_without_fonts() {
        let mut typesetter = Typesetter::with(built_in_fonts());
        for text in [
            "Jazz 🎷🎉",
            "Ночь джаза",
            "Nguyễn Thị Ánh Tuyết",
            "Ọláyínká Ṣóyínká",
            "e\u{301}te\u{301}",
        ] {
            let laid_out = typesetter.lay_out_best(text, 13.0, BOUNDS);
            assert_eq!(missing(&laid_out), BTreeSet::new(), "{text}");
        }
    }

    #[test]
    fn long_text_is_truncated_to_the_page_width() {
        let mut typesetter = Typesetter::new(None);
        for text in ["a b c ".repeat(60), "W".repeat(300), "夜".repeat(300)] {
            let laid_out = typesetter.lay_out_best(&text, 24.0, BOUNDS);
            assert_eq!(laid_out.layout_runs().count(), BOUNDS.lines);
            let widest = laid_out.layout_runs().map(|line| line.line_w);
            assert!(widest.fold(0.0, f32::max) <= BOUNDS.width + 0.5);
        }
    }
}
