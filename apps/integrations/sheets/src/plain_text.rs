//! Texts of files as plain text: auction programs keep markup in them, and spreadsheets odd characters.

use html_escape::decode_html_entities;
use unicode_normalization::UnicodeNormalization;

/// Markup that begins a new line.
const BREAKS: [&str; 7] = ["br", "p", "div", "li", "tr", "ul", "ol"];
/// Markup that changes how a text looks.
const STYLES: [&str; 15] = [
    "b", "i", "u", "em", "strong", "span", "font", "sup", "sub", "small", "a", "h1", "h2", "h3",
    "td",
];

/// The start of a terminal's colour code, such as `ESC [ 32 m`. The code ends with a letter.
const COLOUR: &str = "\u{1b}[";
/// The emphasis marks of chats and wikis.
const EMPHASIS: [&str; 2] = ["**", "__"];
/// The longest title that is derived from a description, in characters.
const TITLE_CHARS_MAX: usize = 80;

/// A text in one line, as a name has to be.
pub fn one_line(text: &str) -> String {
    plain_text(text).replace('\n', " ")
}

/// The first line of a text, cut between two words where it is long.
pub fn title_from(text: &str) -> String {
    let plain = plain_text(text);
    let line = plain.lines().next().unwrap_or_default();
    let Some((end, _)) = line.char_indices().nth(TITLE_CHARS_MAX) else {
        return line.to_owned();
    };
    let cut = line[..end].rsplit_once(' ');
    format!("{}…", cut.map_or(&line[..end], |(words, _)| words))
}

/// Turns `7.0` into `7`, because some programs export integers as floats.
pub fn strip_zero_fraction(text: &str) -> &str {
    match text.strip_suffix(".0") {
        Some(integer) if integer.bytes().all(|byte| byte.is_ascii_digit()) => integer,
        _ => text,
    }
}

/// Removes tags, entities, colour codes and control characters. Unknown tags stay.
pub fn plain_text(text: &str) -> String {
    let untagged = without_tags(&without_colours(text));
    let decoded = match untagged.contains('&') {
        true => decode_html_entities(&untagged).into_owned(),
        false => untagged,
    };
    let plain: String = decoded
        .replace("\\\"", "\"")
        .nfc()
        .map(|c| if c == '\u{a0}' || c == '\t' { ' ' } else { c })
        .filter(|c| *c == '\n' || !c.is_control())
        .collect();
    let lines: Vec<&str> = plain.lines().map(str::trim).collect();
    without_emphasis(lines.join("\n").trim()).to_owned()
}

fn without_emphasis(text: &str) -> &str {
    let inside = |mark: &&str| text.strip_prefix(mark)?.strip_suffix(mark);
    let found = EMPHASIS.iter().find_map(|mark| Some((mark, inside(mark)?)));
    match found {
        Some((mark, inside)) if !inside.contains(mark) => inside,
        _ => text,
    }
}

fn without_colours(text: &str) -> String {
    let mut parts = text.split(COLOUR);
    let first = parts.next().unwrap_or_default();
    let others = parts.filter_map(|part| part.split_once(|c: char| c.is_ascii_alphabetic()));
    std::iter::once(first)
        .chain(others.map(|(_, text)| text))
        .collect()
}

fn without_tags(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, tag)) = rest.split_once('<') {
        plain.push_str(before);
        let known = tag.split_once('>').and_then(|(inside, after)| {
            let inside = inside.trim_start_matches('/').trim_end_matches('/');
            let name = inside.split_whitespace().next()?.to_lowercase();
            let is_break = BREAKS.contains(&name.as_str());
            (is_break || STYLES.contains(&name.as_str())).then_some((is_break, after))
        });
        rest = match known {
            Some((is_break, after)) => {
                if is_break && !plain.ends_with('\n') {
                    plain.push('\n');
                }
                after
            }
            None => {
                plain.push('<');
                tag
            }
        };
    }
    plain + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_becomes_the_text_that_it_stood_for() {
        for (text, plain) in [
            (
                "Silver-gilt, 12 cm<br>Hallmarked; dents",
                "Silver-gilt, 12 cm\nHallmarked; dents",
            ),
            ("<b>No reserve</b>&nbsp;", "No reserve"),
            ("<P class=\"x\">One</P><p>Two</p>", "One\nTwo"),
            (
                r"Holder \&quot;Griffin\&quot; &#40;brass&#41;",
                "Holder \"Griffin\" (brass)",
            ),
            ("Cafe\u{301}\u{a0}set\u{0}", "Café set"),
            ("a < b, <unknown> & more", "a < b, <unknown> & more"),
            ("weighs <1 kg", "weighs <1 kg"),
            ("**Vase**", "Vase"),
            ("**Vase** or **bowl**", "**Vase** or **bowl**"),
            ("\u{1b}[1;32mVase\u{1b}[0m [blue]", "Vase [blue]"),
        ] {
            assert_eq!(plain_text(text), plain, "{text}");
        }
    }

    #[test]
    fn a_title_is_derived_from_a_description() {
        assert_eq!(title_from("Silver teapot<br>London 1790"), "Silver teapot");
        let long = "A teapot of silver ".repeat(9);
        let cut = title_from(&long);
        assert!(cut.ends_with("silver A…"), "{cut}");
        assert_eq!(title_from(&"é".repeat(99)).chars().count(), 81);
    }
}
