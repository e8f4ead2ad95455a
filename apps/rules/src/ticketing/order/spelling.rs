//! Distinguishes a corrected spelling of a venue from another venue.

/// Shorter words, such as the `A` of `Hall A`, are too easily another name.
const TYPO_LETTERS_MIN: usize = 4;

fn words(venue: &str) -> Vec<Vec<char>> {
    let folded = crate::fold(venue);
    let words = folded.split(|letter: char| !letter.is_alphanumeric());
    let words = words.filter(|word| !word.is_empty());
    words.map(|word| word.chars().collect()).collect()
}

/// Whether two different words differ by one letter that is added, dropped, replaced, or swapped with its neighbour.
fn is_typo(one: &[char], other: &[char]) -> bool {
    let (short, long) = match one.len() <= other.len() {
        true => (one, other),
        false => (other, one),
    };
    // Digits and Roman numerals number halls. In Chinese, Japanese and Korean one character is a syllable or a word.
    let is_plain_word = |word: &[char]| {
        let is_letter = |letter: &char| letter.is_alphabetic() && *letter < '\u{1100}';
        word.iter().all(is_letter) && !word.iter().all(|letter| "ivx".contains(*letter))
    };
    if long.len() < TYPO_LETTERS_MIN || !is_plain_word(short) || !is_plain_word(long) {
        return false;
    }
    let same = short.iter().zip(long).take_while(|(a, b)| a == b).count();
    match (&short[same..], &long[same..]) {
        (short, [_, long @ ..]) if short == long => true,
        ([_, short @ ..], [_, long @ ..]) if short == long => true,
        ([a, b, short @ ..], [c, d, long @ ..]) => (a, b) == (d, c) && short == long,
        _ => false,
    }
}

/// Whether `new` names the same venue as `old`: it differs only in case, accents, spaces and punctuation, or by one typo in one
/// word. Naming a venue for the first time also counts.
pub fn is_same_venue(old: &str, new: &str) -> bool {
    let (old_words, new_words) = (words(old), words(new));
    if old.trim().is_empty() || old_words.concat() == new_words.concat() {
        return true;
    }
    let mut different = old_words.iter().zip(&new_words).filter(|(a, b)| a != b);
    old_words.len() == new_words.len()
        && different.next().is_some_and(|(a, b)| is_typo(a, b))
        && different.next().is_none()
}
