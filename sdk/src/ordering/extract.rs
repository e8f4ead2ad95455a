//! Finds a field in stored JSON, which is valid and has no whitespace, without building a tree.

use std::borrow::Cow;

/// The JSON text at a dotted path.
pub(crate) fn field<'a>(json: &'a str, path: &str) -> Option<&'a str> {
    let rest = path.split('.').try_fold(json, member)?;
    rest.get(..value_length(rest.as_bytes())?)
}

/// The suffix of `json` that starts at the value of the member `name`. `json` must start with an object.
fn member<'a>(json: &'a str, name: &str) -> Option<&'a str> {
    let mut rest = json.strip_prefix('{')?;
    while rest.starts_with('"') {
        let (quoted, after) = rest.split_at_checked(string_length(rest.as_bytes())?)?;
        let value = after.strip_prefix(':')?;
        if unquote(quoted)? == name {
            return Some(value);
        }
        rest = value
            .get(value_length(value.as_bytes())?..)?
            .strip_prefix(',')?;
    }
    None
}

/// The content of a JSON string.
pub(crate) fn unquote(quoted: &str) -> Option<Cow<'_, str>> {
    match quoted.as_bytes().contains(&b'\\') {
        true => serde_json::from_str(quoted).ok().map(Cow::Owned),
        false => quoted
            .strip_prefix('"')?
            .strip_suffix('"')
            .map(Cow::Borrowed),
    }
}

pub(crate) fn string_length(json: &[u8]) -> Option<usize> {
    let mut at = 1;
    loop {
        at += match json.get(at)? {
            b'"' => return Some(at + 1),
            b'\\' => 2,
            _ => 1,
        };
    }
}

/// The length of a member's value, which a comma or a brace follows.
pub(crate) fn value_length(json: &[u8]) -> Option<usize> {
    let (mut at, mut depth) = (0, 0_usize);
    loop {
        match json.get(at)? {
            b',' | b'}' | b']' if depth == 0 => return Some(at),
            b'"' => at += string_length(&json[at..])? - 1,
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth -= 1,
            _ => {}
        }
        at += 1;
    }
}
