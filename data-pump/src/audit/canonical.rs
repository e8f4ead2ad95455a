//! Canonical JSON: the unique text of a JSON value, used to hash a change's payload.
//!
//! PostgreSQL's `jsonb` preserves values but not formatting: it orders an object's keys by length, adds spaces after commas, and
//! chooses its own escapes. The hashed form must be derivable from both the grid's value and the text that the database returns.
//! It has keys sorted by code point, no whitespace, the shortest escapes, and unchanged integers. Python produces the same text
//! with `json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)`.
//!
//! Numbers are copied digit by digit. Only deployed units write fractions, and their exponents are already written out. `jsonb`
//! preserves such a number with its trailing zeros, but a parser that converts it to floating point does not.

use std::borrow::Cow;

/// More deeply nested values are rejected. A unit's value has at most 32 levels, and its change adds four.
const DEPTH_MAX: usize = 64;

/// Returns the canonical form of a JSON text, or `None` if the text is invalid, has a duplicate key, or is nested more than 64
/// levels deep.
#[must_use]
pub fn canonical_json(json: &str) -> Option<String> {
    let mut scanner = Scanner {
        text: json,
        next: 0,
    };
    let mut out = String::with_capacity(json.len());
    scanner.value(&mut out, 0)?;
    scanner.skip_whitespace();
    (scanner.next == json.len()).then_some(out)
}

/// Lays out a JSON text without whitespace, such as a canonical one, on indented lines. Numbers keep all their digits.
#[must_use]
pub fn indented_json(json: &str) -> String {
    let mut out = String::with_capacity(2 * json.len());
    let (mut depth, mut is_in_string, mut is_escaped) = (0_usize, false, false);
    let mut previous = ' ';
    for next in json.chars() {
        if is_in_string {
            is_in_string = is_escaped || next != '"';
            is_escaped = !is_escaped && next == '\\';
        } else {
            let (opened, closes) = (matches!(previous, '{' | '['), matches!(next, '}' | ']'));
            depth = (depth + usize::from(opened)).saturating_sub(closes.into());
            if opened != closes || previous == ',' {
                out.push('\n');
                out.push_str(&"  ".repeat(depth.min(DEPTH_MAX)));
            } else if previous == ':' {
                out.push(' ');
            }
            is_in_string = next == '"';
        }
        out.push(next);
        previous = next;
    }
    out
}

struct Scanner<'a> {
    text: &'a str,
    next: usize,
}

/// An object field's name and its byte range in the output.
struct Field<'a> {
    name: Cow<'a, str>,
    start: usize,
    end: usize,
}

impl<'a> Scanner<'a> {
    fn skip_whitespace(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.next += 1;
        }
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.next).copied()
    }

    fn take(&mut self, byte: u8) -> Option<()> {
        self.skip_whitespace();
        (self.peek()? == byte).then(|| self.next += 1)
    }

    fn value(&mut self, out: &mut String, depth: usize) -> Option<()> {
        if depth > DEPTH_MAX {
            return None;
        }
        self.skip_whitespace();
        match self.peek()? {
            b'{' => self.object(out, depth),
            b'[' => self.array(out, depth),
            b'"' => self.string(out).map(drop),
            b't' => self.word("true", out),
            b'f' => self.word("false", out),
            b'n' => self.word("null", out),
            _ => self.number(out),
        }
    }

    fn word(&mut self, word: &str, out: &mut String) -> Option<()> {
        self.text[self.next..].starts_with(word).then(|| {
            self.next += word.len();
            out.push_str(word);
        })
    }

    fn number(&mut self, out: &mut String) -> Option<()> {
        let start = self.next;
        while matches!(
            self.peek(),
            Some(b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E')
        ) {
            self.next += 1;
        }
        let text = &self.text[start..self.next];
        let digits = text.strip_prefix('-').unwrap_or(text);
        digits
            .starts_with(|first: char| first.is_ascii_digit())
            .then(|| out.push_str(text))
    }

    /// Copies a string to `out` with the shortest escapes, and returns its unescaped value.
    fn string(&mut self, out: &mut String) -> Option<Cow<'a, str>> {
        let start = self.next;
        let mut has_escapes = false;
        loop {
            self.next += 1;
            match self.peek()? {
                b'"' => break,
                b'\\' => {
                    has_escapes = true;
                    self.next += 1;
                }
                0..0x20 => return None,
                _ => {}
            }
        }
        self.next += 1;
        let quoted = self.text.get(start..self.next)?;
        if !has_escapes {
            out.push_str(quoted);
            return Some(Cow::Borrowed(&quoted[1..quoted.len() - 1]));
        }
        let unescaped: String = serde_json::from_str(quoted).ok()?;
        out.push_str(&serde_json::to_string(&unescaped).ok()?);
        Some(Cow::Owned(unescaped))
    }

    fn array(&mut self, out: &mut String, depth: usize) -> Option<()> {
        self.take(b'[')?;
        out.push('[');
        self.skip_whitespace();
        if self.peek()? != b']' {
            loop {
                self.value(out, depth + 1)?;
                if self.take(b',').is_none() {
                    break;
                }
                out.push(',');
            }
        }
        self.take(b']')?;
        out.push(']');
        Some(())
    }

    fn object(&mut self, out: &mut String, depth: usize) -> Option<()> {
        self.take(b'{')?;
        out.push('{');
        let first = out.len();
        let mut fields: Vec<Field<'a>> = Vec::new();
        self.skip_whitespace();
        if self.peek()? != b'}' {
            loop {
                self.skip_whitespace();
                let start = out.len();
                if self.peek()? != b'"' {
                    return None;
                }
                let name = self.string(out)?;
                self.take(b':')?;
                out.push(':');
                self.value(out, depth + 1)?;
                let end = out.len();
                fields.push(Field { name, start, end });
                if self.take(b',').is_none() {
                    break;
                }
                out.push(',');
            }
        }
        self.take(b'}')?;
        if !fields.is_sorted_by(|one, other| one.name < other.name) {
            fields.sort_by(|one, other| one.name.cmp(&other.name));
            if fields.windows(2).any(|pair| pair[0].name == pair[1].name) {
                return None;
            }
            let unsorted = out.split_off(first);
            for (index, field) in fields.iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                out.push_str(&unsorted[field.start - first..field.end - first]);
            }
        }
        out.push('}');
        Some(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;

    #[test]
    fn fields_are_in_order_and_blanks_are_gone() {
        let spelled =
            " { \"b\" : [ 1 , -2, {\"z\":null,\"aa\":true} ] , \"a\":\"x\\u00e9\\/\\n\" } ";
        assert_eq!(
            canonical_json(spelled).as_deref(),
            Some("{\"a\":\"xé/\\n\",\"b\":[1,-2,{\"aa\":true,\"z\":null}]}")
        );
        assert_eq!(canonical_json("{}").as_deref(), Some("{}"));
        assert_eq!(canonical_json("[]").as_deref(), Some("[]"));
    }

    #[test]
    fn invalid_json_has_no_canonical_form() {
        for wrong in [
            "",
            "{",
            "{]",
            "[1,]",
            "{\"a\":1,\"a\":2}",
            "{\"a\" 1}",
            "tru",
            "\"a",
            "\"\u{1}\"",
            "1 2",
            "-",
            "{1:2}",
            "\"\\\"",
        ] {
            assert_eq!(canonical_json(wrong), None, "{wrong}");
        }
        let deep = "[".repeat(100_000);
        assert_eq!(canonical_json(&deep), None);
    }

    pub(crate) fn any_json() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            any::<u64>().prop_map(Value::from),
            "[^\u{0}]{0,12}".prop_map(Value::from),
        ];
        leaf.prop_recursive(4, 40, 6, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..6).prop_map(Value::from),
                prop::collection::btree_map("[^\u{0}]{0,8}", inner, 0..6)
                    .prop_map(|fields| Value::Object(fields.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn equivalent_json_texts_have_one_canonical_form(value in any_json()) {
            let plain = canonical_json(&value.to_string());
            let pretty = canonical_json(&serde_json::to_string_pretty(&value).expect("JSON"));
            prop_assert_eq!(&plain, &pretty);
            let compact = value.to_string();
            prop_assert_eq!(indented_json(&compact), serde_json::to_string_pretty(&value).expect("JSON"));
            let read: Value = serde_json::from_str(&plain.clone().expect("JSON")).expect("JSON");
            prop_assert_eq!(read, value);
            prop_assert_eq!(canonical_json(plain.as_deref().expect("JSON")), plain.clone());
        }
    }
}
