//! Folds names and codes, so that they match regardless of accents, case, width, dash forms and invisible characters.
//!
//! Commands compare folded text, so every build must fold identically. Unicode guarantees that the decomposition and the lower
//! case of an assigned character never change, but each version assigns new characters. The Unicode tables are therefore consulted
//! only for [`STABLE_RANGES`], and a test pins the result for every character. A change of the result needs a feature level.

use std::ops::RangeInclusive;

use unicode_normalization::char::decompose_compatible;

/// The characters that are decomposed and lower-cased. All others are compared literally.
const STABLE_RANGES: [RangeInclusive<char>; 19] = [
    '\u{80}'..='\u{52f}',      // Latin, Greek, Cyrillic
    '\u{531}'..='\u{556}',     // Armenian capitals
    '\u{600}'..='\u{6ff}',     // Arabic
    '\u{900}'..='\u{97f}',     // Devanagari
    '\u{1c90}'..='\u{1cba}',   // Georgian capitals
    '\u{1d00}'..='\u{1dbf}',   // superscript letters
    '\u{1e00}'..='\u{1fff}',   // more Latin, including Vietnamese, and more Greek
    '\u{2000}'..='\u{208e}',   // punctuation, superscripts, subscripts
    '\u{2100}'..='\u{218b}',   // letter-like symbols, Roman numerals
    '\u{2460}'..='\u{24ff}',   // circled letters and digits
    '\u{3000}'..='\u{30ff}',   // CJK punctuation, kana
    '\u{3131}'..='\u{318e}',   // Hangul letters
    '\u{ac00}'..='\u{d7a3}',   // Hangul syllables
    '\u{f900}'..='\u{fa6d}',   // CJK compatibility ideographs
    '\u{fb00}'..='\u{fb06}',   // Latin ligatures
    '\u{fb1d}'..='\u{fbb1}',   // Hebrew and Arabic presentation forms
    '\u{fe30}'..='\u{fefc}',   // small forms, more Arabic presentation forms
    '\u{ff01}'..='\u{ffee}',   // full-width and half-width forms
    '\u{1d400}'..='\u{1d7ff}', // bold and italic letters, as pasted from social media
];

/// The form in which names are compared: lower case, without accents and invisible characters, with `-` for every dash, `'` for
/// every apostrophe, and single spaces between words. The result is for comparing only, and can be longer than the text.
#[must_use]
pub fn fold(text: &str) -> String {
    let mut folded = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_ascii() {
            push(&mut folded, character.to_ascii_lowercase());
        } else if character == '´' {
            // Typed as an apostrophe, but its decomposition is a space with an accent.
            folded.push('\'');
        } else if STABLE_RANGES.iter().any(|range| range.contains(&character)) {
            decompose_compatible(character, |part| {
                part.to_lowercase().for_each(|part| push(&mut folded, part));
            });
        } else {
            push(&mut folded, character);
        }
    }
    folded.truncate(folded.trim_end_matches(' ').len());
    folded
}

/// The form in which codes are compared: as [`fold`], and without spaces.
#[must_use]
pub fn fold_code(text: &str) -> String {
    let mut folded = fold(text);
    folded.retain(|character| character != ' ');
    folded
}

/// Appends a decomposed, lower-case character in its folded form.
fn push(folded: &mut String, character: char) {
    match character {
        'a'..='z' | '0'..='9' => folded.push(character),
        ' ' | '\t'..='\r' | '\u{85}' | '\u{1680}' | '\u{2028}' | '\u{2029}' => {
            if !folded.is_empty() && !folded.ends_with(' ') {
                folded.push(' ');
            }
        }
        '\u{2010}'..='\u{2015}' | '\u{2043}' | '\u{2212}' | '\u{2e3a}' | '\u{2e3b}' => {
            folded.push('-');
        }
        // The Armenian and Hebrew hyphens.
        '\u{58a}' | '\u{5be}' => folded.push('-'),
        '`' | '‘' | '’' | '‛' | '′' | 'ʹ' | 'ʻ' | 'ʼ' => folded.push('\''),
        '“' | '”' | '„' | '«' | '»' => folded.push('"'),
        // Unicode has no decomposition for these letters, but people type them without their strokes and ligatures.
        'ß' => folded.push_str("ss"),
        'æ' => folded.push_str("ae"),
        'œ' => folded.push_str("oe"),
        'þ' => folded.push_str("th"),
        'đ' | 'ð' => folded.push('d'),
        'ħ' => folded.push('h'),
        'ı' => folded.push('i'),
        'ł' => folded.push('l'),
        'ø' => folded.push('o'),
        'ς' => folded.push('σ'),
        _ if is_accent(character) || is_invisible(character) => {}
        _ => folded.push(character),
    }
}

/// Combining accents, and the optional vowel marks of Hebrew and Arabic. The marks of Indic scripts and of kana are essential
/// parts of a word, and stay.
fn is_accent(character: char) -> bool {
    matches!(
        character,
        '\u{300}'..='\u{36f}'
            | '\u{591}'..='\u{5bd}'
            | '\u{5bf}'
            | '\u{5c1}'..='\u{5c2}'
            | '\u{640}'
            | '\u{64b}'..='\u{65f}'
            | '\u{670}'
            | '\u{1ab0}'..='\u{1aff}'
            | '\u{1dc0}'..='\u{1dff}'
            | '\u{20d0}'..='\u{20ff}'
            | '\u{fe20}'..='\u{fe2f}'
    )
}

/// Control characters, soft hyphens, zero-width characters, direction marks, fillers and variation selectors.
fn is_invisible(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{ad}'
                | '\u{61c}'
                | '\u{115f}'..='\u{1160}'
                | '\u{17b4}'..='\u{17b5}'
                | '\u{180b}'..='\u{180f}'
                | '\u{200b}'..='\u{200f}'
                | '\u{202a}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}'
                | '\u{fe00}'..='\u{fe0f}'
                | '\u{feff}'
                | '\u{e0000}'..='\u{e0fff}'
        )
}
