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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_people_write_them() {
        for text in [
            "ann@example.com",
            "  ann@Example.COM. ",
            "Ann Lee <ann@example.com>",
            "MAILTO:ann@example.com",
            "<ann@example.com>",
        ] {
            assert_eq!(
                parse_email(text).as_deref(),
                Some("ann@example.com"),
                "{text}"
            );
        }
        for (text, expected) in [
            ("Ann.Lee+seats@mail.example", "Ann.Lee+seats@mail.example"),
            ("анна@почта.рф", "анна@почта.рф"),
            ("o'neill@example.ie", "o'neill@example.ie"),
        ] {
            assert_eq!(parse_email(text).as_deref(), Some(expected));
        }
    }

    #[test]
    fn invisible_characters_in_a_pasted_address_are_removed() {
        for text in [
            "\u{200b}ann@example.com\u{feff}",
            "ann@\u{2060}example.com",
            "\u{202a}ann@example.com\u{202c}",
        ] {
            let address = parse_email(&without_invisible(text));
            assert_eq!(address.as_deref(), Some("ann@example.com"), "{text:?}");
        }
    }

    #[test]
    fn text_that_is_not_exactly_one_address_is_rejected() {
        let long = format!("{}@example.com", "a".repeat(65));
        for text in [
            "",
            "ann",
            "ann@",
            "@example.com",
            "ann@example",
            "ann@example..com",
            "ann@example.com, ben@example.com",
            "ann@example.com ben@example.com",
            "ann@example.com\r\nBcc: all@example.com",
            "ann@@example.com",
            "Ann <ann@example.com",
            &long,
        ] {
            assert_eq!(parse_email(text), None, "{text:?}");
        }
    }
}
