//! The text of a file, whatever its encoding.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_16BE, UTF_16LE, WINDOWS_1252};

use crate::input_error::InputError;

/// Pairs of bytes that are looked at to recognise UTF-16 without its mark.
const SAMPLED_PAIRS: usize = 100;
/// The lead bytes of western letters in UTF-8. A truncated letter also looks like this.
const LEAD_BYTES: [u8; 6] = [0xc2, 0xc3, 0xc5, 0xc6, 0xcb, 0xe2];
/// The magic numbers of files that users mistake for a plan or list: PDF, PNG, JPEG, GIF, WebP and gzip.
const BINARY_MAGIC_NUMBERS: [&[u8]; 6] = [
    b"%PDF-",
    b"\x89PNG",
    b"\xff\xd8\xff",
    b"GIF8",
    b"RIFF",
    b"\x1f\x8b",
];

/// A decoded text, with a note for the user.
#[derive(Debug)]
pub struct Decoded {
    /// Without a byte order mark.
    pub text: String,
    /// Set where the encoding was guessed.
    pub note: Option<String>,
}

/// An encoding by its name, such as `windows-1250`.
pub fn encoding(name: &str) -> Result<&'static Encoding, String> {
    Encoding::for_label(name.as_bytes())
        .ok_or_else(|| "unknown encoding; use a name such as windows-1252".to_owned())
}

/// Decodes a file: by its byte order mark, else as `named`, else by detection.
pub fn decode(bytes: &[u8], named: Option<&'static Encoding>) -> Result<Decoded, InputError> {
    let (known, start) = match Encoding::for_bom(bytes) {
        Some((encoding, length)) => (Some(encoding), length),
        None => (named.or_else(|| utf16_without_mark(bytes)), 0),
    };
    let body = &bytes[start..];
    let Some(encoding) = known else {
        return match std::str::from_utf8(body) {
            Ok(text) => Ok(Decoded {
                text: text.to_owned(),
                note: None,
            }),
            Err(error) => code_page(body, line_at(body, error.valid_up_to())),
        };
    };
    let (text, is_damaged) = encoding.decode_without_bom_handling(body);
    if is_damaged {
        let before = text.split('\u{fffd}').next().unwrap_or_default();
        let line = line_at(before.as_bytes(), before.len());
        return Err(InputError::of_line(
            line,
            format!("not {}", encoding.name()),
        ));
    }
    Ok(Decoded {
        text: text.into_owned(),
        note: None,
    })
}

/// Whether a file is a picture, a PDF or the like, and no text in any encoding.
pub fn is_binary(bytes: &[u8]) -> bool {
    BINARY_MAGIC_NUMBERS
        .iter()
        .any(|start| bytes.starts_with(start))
}

fn line_at(bytes: &[u8], at: usize) -> u64 {
    1 + bytes[..at].iter().filter(|byte| **byte == b'\n').count() as u64
}

/// Half of the bytes of western text in UTF-16 are zero, always the same half.
fn utf16_without_mark(bytes: &[u8]) -> Option<&'static Encoding> {
    let pairs = || bytes.as_chunks::<2>().0.iter().take(SAMPLED_PAIRS);
    let half = pairs().count() / 2;
    let zeros = |place: usize| pairs().filter(|pair| pair[place] == 0).count();
    match (zeros(0), zeros(1)) {
        (0, low) if low > half => Some(UTF_16LE),
        (high, 0) if high > half => Some(UTF_16BE),
        _ => None,
    }
}

/// Decodes text that is not UTF-8. Only Windows-1252 is detected. Any other code page must be named, because a wrong guess would corrupt
/// names.
fn code_page(bytes: &[u8], line: u64) -> Result<Decoded, InputError> {
    let as_utf8 = String::from_utf8_lossy(bytes);
    let letters = || as_utf8.chars().filter(|c| !c.is_ascii());
    let broken = letters().filter(|c| *c == '\u{fffd}').count();
    if letters().count() >= 2 * broken {
        let reason = "a character here is not UTF-8, and the rest of the file is: type it again";
        let text = decode_mixed(bytes).ok_or_else(|| InputError::of_line(line, reason))?;
        let note = format!(
            "line {line}: a character that is not UTF-8 is read as Windows-1252: {}",
            first_word(text.lines().nth(line as usize - 1).unwrap_or_default())
        );
        return Ok(Decoded {
            text,
            note: Some(note),
        });
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    let guess = detector.guess(None, Utf8Detection::Deny);
    if guess != WINDOWS_1252 {
        let invalid_line = bytes.split(|byte| *byte == b'\n').nth(line as usize - 1);
        let sample_in = |encoding: &'static Encoding| {
            let (text, _) = encoding.decode_without_bom_handling(invalid_line.unwrap_or_default());
            format!("“{}” in {}", first_word(&text), encoding.name())
        };
        let reason = format!(
            "not UTF-8. There is {}, or {}: say which with --encoding",
            sample_in(guess),
            sample_in(WINDOWS_1252)
        );
        return Err(InputError::of_line(line, reason));
    }
    let (text, _) = WINDOWS_1252.decode_without_bom_handling(bytes);
    Ok(Decoded {
        text: text.into_owned(),
        note: Some("read as Windows-1252; --encoding names another code page".to_owned()),
    })
}

/// Decodes UTF-8 with single Windows-1252 letters, as in a text joined from two files. Returns `None` if those bytes could be anything
/// else.
fn decode_mixed(bytes: &[u8]) -> Option<String> {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        let (_, _, has_other_letters) = WINDOWS_1252.encode(chunk.valid());
        let is_stray = match chunk.invalid() {
            [] => true,
            [byte] => !LEAD_BYTES.contains(byte),
            _ => false,
        };
        if has_other_letters || !is_stray {
            return None;
        }
        text.push_str(chunk.valid());
        let (stray, _) = WINDOWS_1252.decode_without_bom_handling(chunk.invalid());
        text.push_str(&stray);
    }
    Some(text)
}

/// The first word with a letter that is not ASCII, to be recognised by.
fn first_word(line: &str) -> &str {
    let mut words = line.split(|c: char| c.is_whitespace() || ",;|\"".contains(c));
    words.find(|word| !word.is_ascii()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(bytes: &[u8]) -> Option<String> {
        decode(bytes, None).ok().map(|decoded| decoded.text)
    }

    #[test]
    fn a_text_is_read_in_the_encoding_that_it_was_saved_in() {
        let words = "lot,title\n1,Café “Müller” – Straße\n2,Vase à décor\n";
        let utf16 = |bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            words.encode_utf16().flat_map(bytes).collect()
        };
        let (latin, _, _) = WINDOWS_1252.encode(words);
        for bytes in [
            words.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", words.as_bytes()].concat(),
            [b"\xff\xfe".to_vec(), utf16(u16::to_le_bytes)].concat(),
            [b"\xfe\xff".to_vec(), utf16(u16::to_be_bytes)].concat(),
            utf16(u16::to_le_bytes),
            latin.to_vec(),
        ] {
            assert_eq!(text(&bytes).as_deref(), Some(words), "{bytes:?}");
        }
    }

    #[test]
    fn a_code_page_that_could_be_another_has_to_be_named() {
        let words = "lot,title\n1,Подсвечник бронза\n2,Медаль серебро\n";
        let cyrillic = encoding("windows-1251").expect("known");
        let (bytes, _, _) = cyrillic.encode(words);
        let error = decode(&bytes, None).expect_err("not guessed");
        let choice = "“Подсвечник” in windows-1251, or “Ïîäñâå÷íèê” in windows-1252";
        assert!(error.reason.contains(choice), "{error}");
        let named = decode(&bytes, Some(cyrillic)).expect("named");
        assert_eq!(named.text, words);
        assert!(encoding("latin").is_err());
    }

    #[test]
    fn one_character_of_another_encoding_is_read_and_a_broken_one_is_reported_by_line() {
        let stray = decode(b"lot\nCaf\xc3\xa9 M\xc3\xbcller\nA vas\xe9\n", None).expect("read");
        assert_eq!(stray.text, "lot\nCafé Müller\nA vasé\n");
        assert!(stray.note.is_some_and(|note| note.ends_with("vasé")));
        for broken in [
            &b"lot\nCaf\xc3\xa9 M\xc3\xbcller\nVas\xc3\n"[..],
            "lot\nŁódź Gdańsk\n".as_bytes(),
        ] {
            let broken = [broken, b"Vas\xe9\n"].concat();
            assert!(decode(&broken, None).is_err());
        }
        let cut_off = decode(b"lot\nCaf\xc3\xa9 M\xc3\xbcller\nVas\xc3\n", None);
        assert_eq!(cut_off.expect_err("broken").line, 3);
    }
}
