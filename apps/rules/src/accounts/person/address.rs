//! Parses email addresses as users type or paste them.

/// The longest address that mail servers accept, in bytes.
const ADDRESS_BYTES_MAX: usize = 254;
/// The longest part before the `@`.
const LOCAL_BYTES_MAX: usize = 64;

/// Removes invisible characters. Copying from other programs leaves them in a text, and they make an address undeliverable.
#[must_use]
pub fn without_invisible(text: &str) -> String {
    let is_invisible = |c: &char| {
        matches!(
            c,
            '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}' | '\u{feff}'
        )
    };
    text.chars().filter(|c| !is_invisible(c)).collect()
}

/// Extracts the email address from a text, including `Ann Lee <ann@example.com>` and `mailto:ann@example.com`. Returns
/// `None` unless there is exactly one. Checks only the syntax, not that the mailbox exists.
#[must_use]
pub fn parse_email(text: &str) -> Option<String> {
    let text = text.trim();
    let text = match text.split_once('<') {
        Some((_, rest)) => rest.strip_suffix('>')?,
        None => text,
    };
    let has_scheme = text
        .get(..7)
        .is_some_and(|scheme| scheme.eq_ignore_ascii_case("mailto:"));
    let text = if has_scheme { &text[7..] } else { text };
    let text = text.trim().trim_end_matches('.');
    let (local, domain) = text.rsplit_once('@')?;
    let is_plain = |part: &str| {
        let is_forbidden =
            |c: char| c.is_whitespace() || c.is_control() || "@<>()[],;:\\\"".contains(c);
        !part.is_empty() && !part.contains(is_forbidden)
    };
    let has_valid_dots = |part: &str| !part.split('.').any(str::is_empty);
    let is_address = is_plain(local)
        && is_plain(domain)
        && has_valid_dots(local)
        && has_valid_dots(domain)
        && domain.contains('.')
        && local.len() <= LOCAL_BYTES_MAX
        && text.len() <= ADDRESS_BYTES_MAX;
    // Domains are case-insensitive; the case of the local part is up to the receiving server.
    is_address.then(|| format!("{local}@{}", domain.to_lowercase()))
}
