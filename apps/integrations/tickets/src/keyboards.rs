//! Corrects codes that a hand scanner has typed on a computer with another keyboard layout.
//!
//! Such a scanner presses the keys of an American keyboard. A German computer reads a `z` where it pressed `y`, an Italian one
//! a `?` for `_`. The signature identifies the layout, because only the right reading verifies.

/// The characters that codes consist of.
const KEYS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";

/// The characters that each layout produces for [`KEYS`].
const KEYBOARDS: [&str; 13] = [
    // Italian, Spanish, Portuguese, Latin American.
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789'?",
    // German, Austrian.
    "abcdefghijklmnopqrstuvwxzyABCDEFGHIJKLMNOPQRSTUVWXZY0123456789ß?",
    // Swiss, Croatian, Slovenian.
    "abcdefghijklmnopqrstuvwxzyABCDEFGHIJKLMNOPQRSTUVWXZY0123456789'?",
    // French.
    "qbcdefghijkl,noparstuvzxywQBCDEFGHIJKL?NOPARSTUVZXYWà&é\"'(-è_ç)°",
    // Belgian.
    "qbcdefghijkl,noparstuvzxywQBCDEFGHIJKL?NOPARSTUVZXYWà&é\"'(§è!ç)°",
    // Danish, Finnish, Norwegian, Swedish.
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+?",
    // Polish, as typewriters had it.
    "abcdefghijklmnopqrstuvwxzyABCDEFGHIJKLMNOPQRSTUVWXZY0123456789+?",
    // Dutch.
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/?",
    // Czech.
    "abcdefghijklmnopqrstuvwxzyABCDEFGHIJKLMNOPQRSTUVWXZYé+ěščřžýáí=%",
    // Slovak.
    "abcdefghijklmnopqrstuvwxzyABCDEFGHIJKLMNOPQRSTUVWXZYé+ľščťžýáí=%",
    // Hungarian.
    "abcdefghijklmnopqrstuvwxzyABCDEFGHIJKLMNOPQRSTUVWXZYö123456789üÜ",
    // Turkish.
    "abcdefghıjklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789*?",
    // Russian.
    "фисвуапршолдьтщзйкыегмцчняФИСВУАПРШОЛДЬТЩЗЙКЫЕГМЦЧНЯ0123456789-_",
];

/// Maps a text from one layout back to [`KEYS`]; `None` if the layout lacks one of its characters.
fn from_layout(text: &str, keyboard: &str) -> Option<String> {
    let key = |typed: char| {
        let place = keyboard.chars().position(|one| one == typed)?;
        KEYS.chars().nth(place)
    };
    text.chars().map(key).collect()
}

/// Swaps upper and lower case, as Caps Lock does.
fn with_other_case(text: &str) -> String {
    let other = |one: char| -> Vec<char> {
        match one.is_uppercase() {
            true => one.to_lowercase().collect(),
            false if one == 'ß' => vec![one],
            false => one.to_uppercase().collect(),
        }
    };
    text.chars().flat_map(other).collect()
}

/// The possible readings of a text, the likeliest first.
pub(crate) fn readings(text: &str) -> impl Iterator<Item = String> {
    let texts = [text.to_owned(), with_other_case(text)];
    let plain = texts.clone().into_iter();
    let keyboards = texts.into_iter().flat_map(|text| {
        let read = move |keyboard: &&str| from_layout(&text, keyboard);
        KEYBOARDS.iter().filter_map(read)
    });
    plain.chain(keyboards)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_keyboard_types_every_key_differently() {
        for keyboard in KEYBOARDS {
            let mut typed: Vec<char> = keyboard.chars().collect();
            assert_eq!(typed.len(), KEYS.len(), "{keyboard}");
            typed.sort_unstable();
            typed.dedup();
            assert_eq!(typed.len(), KEYS.len(), "{keyboard}");
        }
    }

    #[test]
    fn the_original_code_is_among_the_readings_of_each_layout() {
        let code = "AQzy_-0189aM";
        for keyboard in KEYBOARDS {
            let place = |one: char| KEYS.chars().position(|key| key == one).expect("a key");
            let typed: String = code
                .chars()
                .filter_map(|one| keyboard.chars().nth(place(one)))
                .collect();
            assert!(readings(&typed).any(|reading| reading == code), "{typed}");
        }
        assert!(readings("aqZY_-0189Am").any(|reading| reading == code));
    }
}
