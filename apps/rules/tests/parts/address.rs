//! Reading email addresses.

use app_rules::accounts::person::{parse_email, without_invisible};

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
