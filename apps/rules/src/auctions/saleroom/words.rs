//! Compares search words regardless of case and accents, and with tolerance for typos.

use std::collections::BTreeSet;

use super::messages::{NewLot, label_key};

/// The start of a description in which typos are tolerated, in bytes. Finding them in whole descriptions would delay bids.
const DESCRIPTION_BYTES: usize = 500;
/// Longer search words are truncated to this length.
const WORD_LETTERS_MAX: usize = 24;
/// Accented letters, and the plain letters that users type for them.
const ACCENTS: [(&str, &str); 19] = [
    ("àáâãäåāăą", "a"),
    ("çćč", "c"),
    ("ďđ", "d"),
    ("èéêëēėęě", "e"),
    ("ìíîïīı", "i"),
    ("ł", "l"),
    ("ñńň", "n"),
    ("òóôõöøōő", "o"),
    ("ř", "r"),
    ("śşšș", "s"),
    ("ťț", "t"),
    ("ùúûüūůű", "u"),
    ("ýÿ", "y"),
    ("źżž", "z"),
    ("ß", "ss"),
    ("æ", "ae"),
    ("œ", "oe"),
    ("ё", "е"),
    ("й", "и"),
];

/// The most letters that are joined with an adjacent number, as in `MS-65`.
const PREFIX_LETTERS_MAX: usize = 4;

/// A text in lower case, without accents, and with spaces in place of punctuation.
fn normalise(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for letter in text.chars().flat_map(char::to_lowercase) {
        let accented = || {
            ACCENTS
                .iter()
                .find(|(accented, _)| accented.contains(letter))
        };
        match (!letter.is_ascii()).then(accented).flatten() {
            Some((_, without)) => plain.push_str(without),
            // An accent that follows its letter.
            None if ('\u{300}'..'\u{370}').contains(&letter) => {}
            None if letter.is_alphanumeric() => plain.push(letter),
            None => plain.push(' '),
        }
    }
    plain
}

/// The distinct words of a text, separated by spaces.
pub fn folded(text: &str) -> String {
    let plain = normalise(text);
    let mut words: Vec<&str> = plain.split_whitespace().collect();
    words.sort_unstable();
    words.dedup();
    words.join(" ")
}

/// The words of a lot that are searched with tolerance for typos.
pub(super) fn words_of_lot(lot: &NewLot) -> String {
    let description = lot.description.as_deref().unwrap_or_default();
    let description = &description[..description.floor_char_boundary(DESCRIPTION_BYTES)];
    let [category, section] =
        [&lot.category, &lot.section].map(|it| it.as_deref().unwrap_or_default());
    folded(&[&lot.label, &lot.title, category, section, description].join(" "))
}

/// The further words of a lot: the rest of its description, and the other spellings of its label and of codes such as `MS-65`.
pub(super) fn extra_words_of_lot(lot: &NewLot) -> String {
    let text = normalise(&format!(
        "{}. {}",
        lot.title,
        lot.description.as_deref().unwrap_or_default()
    ));
    let tokens: Vec<&str> = text.split_whitespace().collect();
    let is_digit = |letter: char| letter.is_ascii_digit();
    let is_short = |word: &str| word.len() <= PREFIX_LETTERS_MAX && !word.contains(is_digit);
    let mut words = BTreeSet::from([normalise(&label_key(&lot.label)).replace(' ', "")]);
    for (place, token) in tokens.iter().enumerate() {
        words.insert((*token).to_owned());
        let parts = token
            .as_bytes()
            .chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
        words.extend(parts.map(|part| String::from_utf8_lossy(part).into_owned()));
        if let Some(next) = tokens.get(place + 1)
            && ((is_short(token) && next.starts_with(is_digit))
                || (token.ends_with(is_digit) && is_short(next)))
        {
            words.insert(format!("{token}{next}"));
        }
    }
    for word in words_of_lot(lot).split(' ') {
        words.remove(word);
    }
    Vec::from_iter(words).join(" ")
}

/// The label that a query such as `lot 250` or `#12a` names, as [`label_key`] has it.
pub(super) fn label_in(query: &str) -> Option<String> {
    let query = crate::fold(query);
    let names = ["lote", "lot", "los", "лот", "#"];
    let rest = names.iter().find_map(|name| query.strip_prefix(name))?;
    let rest = rest.trim_start_matches([' ', '.', '#']);
    let is_label = rest.starts_with(|it: char| it.is_ascii_digit()) && !rest.contains(' ');
    is_label.then(|| label_key(rest))
}

#[derive(Debug)]
pub struct SearchWord {
    pub(super) text: String,
    letters: Vec<char>,
}

impl SearchWord {
    pub fn parse_all(text: &str) -> Vec<Self> {
        let typed = |word: &str| {
            let letters: Vec<char> = word.chars().take(WORD_LETTERS_MAX).collect();
            Self {
                text: letters.iter().collect(),
                letters,
            }
        };
        folded(text).split_whitespace().map(typed).collect()
    }

    fn is_number(&self) -> bool {
        self.letters.iter().any(char::is_ascii_digit)
    }

    pub(super) fn matches_exactly(&self, words: &str) -> bool {
        let is_number = self.is_number();
        // Compounds, and scripts without spaces, have words within words.
        let may_be_within = self.text.len() >= 4 && !is_number;
        let is_match =
            |word: &str| word == self.text || (!is_number && word.starts_with(&self.text));
        words.contains(&self.text) && (may_be_within || words.split(' ').any(is_match))
    }

    /// The fewest typos with which it is among folded words, if that many are tolerated.
    pub fn typos(&self, words: &str) -> Option<u32> {
        if self.matches_exactly(words) {
            return Some(0);
        }
        let tolerated = (self.letters.len() / 4).min(2) * usize::from(!self.is_number());
        let is_long_enough =
            |word: &&str| tolerated > 0 && word.len() + tolerated >= self.letters.len();
        let distances = words.split(' ').filter(is_long_enough);
        let distances = distances.filter_map(|word| self.distance(word, tolerated));
        distances.min().map(|typos| typos as u32)
    }

    /// The edit distance (insertions, deletions, substitutions, swaps) to a word or, from six letters on, to its prefix.
    fn distance(&self, word: &str, max: usize) -> Option<usize> {
        let typed = &self.letters;
        let mut rows = [[0; WORD_LETTERS_MAX + 1]; 3];
        rows[1] = std::array::from_fn(|place| place);
        let (mut best, mut before) = (usize::MAX, None);
        for (count, letter) in (1..).zip(word.chars()) {
            let [older, old, new] = &mut rows;
            new[0] = count;
            for (at, own) in typed.iter().enumerate() {
                let mut cost = (old[at] + usize::from(*own != letter))
                    .min(old[at + 1] + 1)
                    .min(new[at] + 1);
                if at > 0 && Some(*own) == before && typed[at - 1] == letter {
                    cost = cost.min(older[at - 1] + 1);
                }
                new[at + 1] = cost;
            }
            best = if typed.len() >= 6 {
                best.min(new[typed.len()])
            } else {
                new[typed.len()]
            };
            if new[..=typed.len()].iter().all(|typos| *typos > max) {
                break;
            }
            rows.rotate_left(1);
            before = Some(letter);
        }
        Some(best).filter(|best| *best <= max)
    }
}
