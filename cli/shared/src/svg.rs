//! A minimal SVG writer.

use std::fmt::Write as _;

/// A colour-blind-safe palette (Okabe and Ito), with darker colours at the end.
pub const COLOURS: [&str; 8] = [
    "#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00", "#5a3c8c", "#6e6e6e",
];
/// The colour of primary text.
pub const INK: &str = "#222";
/// The colour of secondary text and axes.
pub const FAINT_INK: &str = "#777";
/// The colour of grid lines.
pub const GRID: &str = "#e4e4e4";

/// The SVG `text-anchor` attribute.
#[derive(Clone, Copy, Debug)]
pub enum Anchor {
    /// The text begins at the point.
    Start,
    /// The text is centred on the point.
    Middle,
    /// The text ends at the point.
    End,
}

/// An SVG document under construction.
#[derive(Debug)]
pub struct Svg {
    text: String,
}

impl Svg {
    /// Starts a document with a white background.
    #[must_use]
    pub fn new(width: u32, height: u32, title: &str) -> Self {
        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = write!(
            text,
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" \
             width=\"{width}\" height=\"{height}\" font-family=\"sans-serif\" font-size=\"13\">\n\
             <title>{}</title>\n<rect width=\"{width}\" height=\"{height}\" fill=\"#fff\"/>\n",
            escaped(title)
        );
        Self { text }
    }

    /// Appends markup. The caller must escape any user input.
    pub fn raw(&mut self, markup: &str) {
        self.text.push_str(markup);
        self.text.push('\n');
    }

    /// Draws one line of text, which is escaped.
    pub fn text(
        &mut self,
        (x, y): (f64, f64),
        anchor: Anchor,
        (colour, size_px): (&str, u32),
        text: &str,
    ) {
        self.raw(&text_element(
            (x, y),
            anchor,
            (colour, size_px),
            text,
            "",
            "",
        ));
    }

    /// `style` holds SVG attributes, and is not escaped.
    pub fn line(&mut self, from: (f64, f64), to: (f64, f64), style: &str) {
        let (x1, y1, x2, y2) = (px(from.0), px(from.1), px(to.0), px(to.1));
        self.raw(&format!(
            "<line x1=\"{x1}\" y1=\"{y1}\" x2=\"{x2}\" y2=\"{y2}\" {style}/>"
        ));
    }

    /// A negative size counts as 0.
    pub fn rect(&mut self, (x, y): (f64, f64), (width, height): (f64, f64), style: &str) {
        let (x, y, width, height) = (px(x), px(y), px(width.max(0.0)), px(height.max(0.0)));
        self.raw(&format!(
            "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" {style}/>"
        ));
    }

    /// Returns the document's text.
    #[must_use]
    pub fn finish(mut self) -> String {
        self.text.push_str("</svg>\n");
        self.text
    }
}

/// Builds a `<text>` element with extra attributes and child elements.
#[must_use]
pub fn text_element(
    (x, y): (f64, f64),
    anchor: Anchor,
    (colour, size_px): (&str, u32),
    text: &str,
    attributes: &str,
    inside: &str,
) -> String {
    let anchor = match anchor {
        Anchor::Start => "",
        Anchor::Middle => " text-anchor=\"middle\"",
        Anchor::End => " text-anchor=\"end\"",
    };
    let size = if size_px == 13 {
        String::new()
    } else {
        format!(" font-size=\"{size_px}\"")
    };
    let (x, y, text) = (px(x), px(y), escaped(text));
    format!(
        "<text x=\"{x}\" y=\"{y}\" fill=\"{colour}\"{anchor}{size}{attributes}>{text}{inside}</text>"
    )
}

/// Formats a length with at most one decimal.
#[must_use]
pub fn px(value: f64) -> String {
    let text = format!("{value:.1}");
    match text.strip_suffix(".0") {
        Some("-0") => "0".to_owned(),
        Some(whole) => whole.to_owned(),
        None => text,
    }
}

/// Escapes text for XML. Characters that XML forbids become U+FFFD.
#[must_use]
pub fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\t' | '\n' | '\r' => escaped.push(' '),
            character
                if character.is_control() || ('\u{fffe}'..='\u{ffff}').contains(&character) =>
            {
                escaped.push('\u{fffd}');
            }
            character => escaped.push(character),
        }
    }
    escaped
}

/// Truncates text to `chars_max` characters, including the ellipsis.
#[must_use]
pub fn shortened(text: &str, chars_max: usize) -> String {
    if text.chars().count() <= chars_max {
        return text.to_owned();
    }
    let prefix: String = text.chars().take(chars_max.saturating_sub(1)).collect();
    format!("{prefix}…")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_in_user_text_is_escaped() {
        assert_eq!(
            escaped("a<b>&\"c\"\0\n"),
            "a&lt;b&gt;&amp;&quot;c&quot;\u{fffd} "
        );
        assert_eq!(shortened("Philharmonie", 5), "Phil…");
        assert_eq!(
            (px(1.0), px(-0.01), px(2.25)),
            ("1".to_owned(), "0".to_owned(), "2.2".to_owned())
        );
    }
}
