//! Escapes CSV fields against formula injection in spreadsheets.
//!
//! Spreadsheets treat a field that begins with `=`, `+`, `-` or `@` as a formula, which may fetch URLs or start programs. Such a
//! field is prefixed with an apostrophe, the spreadsheets' own marker for text. Numbers are unchanged.

use std::io::{self, Write};

/// Characters that can start a formula. Tabs and line breaks are included because some programs skip them first.
const FORMULA_STARTS: &[u8] = b"=+-@\t\r\n";
/// Full-width forms of the same characters, which some programs treat like the ASCII ones.
const WIDE_STARTS: [&str; 4] = ["\u{ff1d}", "\u{ff0b}", "\u{ff0d}", "\u{ff20}"];

/// Escapes PostgreSQL's CSV output as a stream. Each field is buffered until it is complete.
pub(super) struct CsvEscaper<'a> {
    out: &'a mut (dyn Write + Send),
    field: Vec<u8>,
    is_inside_quotes: bool,
}

impl<'a> CsvEscaper<'a> {
    pub(super) fn new(out: &'a mut (dyn Write + Send)) -> Self {
        Self {
            out,
            field: Vec::new(),
            is_inside_quotes: false,
        }
    }

    /// Processes the next chunk, which may end in the middle of a field.
    pub(super) fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        let mut plain = Vec::with_capacity(bytes.len() + 16);
        for &byte in bytes {
            // An escaped quote is doubled, so it toggles the flag twice.
            self.is_inside_quotes ^= byte == b'"';
            if self.is_inside_quotes || !matches!(byte, b',' | b'\n') {
                self.field.push(byte);
                continue;
            }
            self.end_field(&mut plain);
            plain.push(byte);
        }
        self.out.write_all(&plain)
    }

    /// Writes the last buffered field and flushes.
    pub(super) fn finish(mut self) -> io::Result<()> {
        let mut plain = Vec::new();
        self.end_field(&mut plain);
        self.out.write_all(&plain)?;
        self.out.flush()
    }

    fn end_field(&mut self, plain: &mut Vec<u8>) {
        let (quote, text) = match self.field.strip_prefix(b"\"") {
            Some(text) => (&b"\""[..], text),
            None => (&b""[..], &self.field[..]),
        };
        plain.extend_from_slice(quote);
        if is_formula(text) {
            plain.push(b'\'');
        }
        plain.extend_from_slice(text);
        self.field.clear();
    }
}

fn is_formula(text: &[u8]) -> bool {
    let is_wide = || {
        WIDE_STARTS
            .iter()
            .any(|start| text.starts_with(start.as_bytes()))
    };
    match text.first() {
        Some(b'-' | b'+') => !is_number(&text[1..]),
        Some(first) => FORMULA_STARTS.contains(first) || is_wide(),
        None => false,
    }
}

/// Whether the text is digits with at most one decimal point.
fn is_number(text: &[u8]) -> bool {
    let is_digit = |byte: &u8| byte.is_ascii_digit();
    let points = text.iter().filter(|byte| **byte == b'.').count();
    text.first().is_some_and(is_digit)
        && points <= 1
        && text.iter().all(|byte| is_digit(byte) || *byte == b'.')
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Escapes `csv`, and checks that every chunk size gives the same output.
    fn escape(csv: &str) -> String {
        let in_pieces = |length: usize| {
            let mut out = Vec::new();
            let mut plain = CsvEscaper::new(&mut out);
            for piece in csv.as_bytes().chunks(length) {
                plain.write(piece).expect("written");
            }
            plain.finish().expect("written");
            String::from_utf8(out).expect("UTF-8")
        };
        let whole = in_pieces(csv.len());
        for length in 1..csv.len() {
            assert_eq!(in_pieces(length), whole, "in pieces of {length}");
        }
        whole
    }

    #[test]
    fn no_buyers_text_is_a_formula() {
        assert_eq!(
            escape(
                "name,paid,by\n=1+1,@SUM(A1),+49 30 1\n-2+3,\"=HYPERLINK(\"\"x\"\",1)\",\"\tb\"\n"
            ),
            "name,paid,by\n'=1+1,'@SUM(A1),'+49 30 1\n'-2+3,\"'=HYPERLINK(\"\"x\"\",1)\",\"'\tb\"\n"
        );
        assert_eq!(escape("\u{ff1d}1,\"a\n=b\"\n"), "'\u{ff1d}1,\"a\n=b\"\n");
    }

    #[test]
    fn fields_that_are_not_formulas_stay_unchanged() {
        for csv in [
            "a,b\n-5.00,+3\n,\n",
            "\"say \"\"hi\"\", then\",2026-01-31 19:00:00+00,1=1\n",
            "caf\u{e9},a-b,\"\"\n",
        ] {
            assert_eq!(escape(csv), csv);
        }
    }
}
