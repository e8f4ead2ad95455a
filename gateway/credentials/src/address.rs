//! One spelling of each mail address, phone number and login name, so that each has one account.

use std::ops::RangeInclusive;

use unicode_normalization::UnicodeNormalization;

const LOGIN_CHARS: RangeInclusive<usize> = 3..=32;
/// With the country's. E.164 sets the most; the least is that of small islands.
const PHONE_DIGITS: RangeInclusive<usize> = 7..=15;
/// Nobody types more of a number or a login name, whatever they put between.
const TYPED_BYTES_MAX: usize = 256;
/// The zeros of the scripts that people write numbers in, each followed by its one to nine.
const ZEROS: [char; 20] = [
    '0', '\u{660}', '\u{6f0}', '\u{7c0}', '\u{966}', '\u{9e6}', '\u{a66}', '\u{ae6}', '\u{b66}',
    '\u{be6}', '\u{c66}', '\u{ce6}', '\u{d66}', '\u{de6}', '\u{e50}', '\u{ed0}', '\u{f20}',
    '\u{1040}', '\u{17e0}', '\u{1810}',
];

/// What an address is looked up by. Letters that only look alike, such as a Latin and a Cyrillic `a`, stay apart.
///
/// A server may keep apart what is one here: what lets somebody into an account has to be sent to the address that
/// the account has, never to another spelling of it.
pub fn canonical_mail(address: &str) -> String {
    let Some((local, domain)) = address.trim().rsplit_once('@') else {
        return folded(address.trim());
    };
    let local = folded(local);
    let domain = idna::domain_to_ascii(domain).unwrap_or_else(|_| folded(domain));
    match domain.trim_end_matches('.') {
        // Elsewhere a dot or a tag may make it another person's.
        "gmail.com" | "googlemail.com" => {
            let name = local.split('+').next().unwrap_or_default();
            format!("{}@gmail.com", name.replace('.', ""))
        }
        domain => format!("{local}@{domain}"),
    }
}

fn folded(text: &str) -> String {
    let lower = text.nfkc().flat_map(char::to_lowercase);
    // Greek has two small letters for one capital.
    let lower = lower.map(|sign| if sign == 'ς' { 'σ' } else { sign });
    lower.nfkc().collect()
}

/// A phone number as E.164 writes it, `+491715550123`, of what somebody typed. Nothing where it names no country.
pub fn read_phone(typed: &str) -> Option<String> {
    if typed.len() > TYPED_BYTES_MAX {
        return None;
    }
    let signs = typed.nfkc().filter(|sign| !is_spacing(*sign));
    let text: String = signs.map(|sign| digit(sign).unwrap_or(sign)).collect();
    let text = text.trim_start_matches('(');
    let text = text.strip_prefix('+').or_else(|| text.strip_prefix("00"))?;
    // Italy's zero is dialled from abroad too.
    let zero = if text.starts_with("39") { "0" } else { "" };
    let digits = text.replacen("(0)", zero, 1).replace(['(', ')'], "");
    let is_number = digits.bytes().all(|sign| sign.is_ascii_digit())
        && PHONE_DIGITS.contains(&digits.len())
        && !digits.starts_with('0');
    is_number.then(|| format!("+{digits}"))
}

/// With the marks of direction that phones put around a number that is copied.
fn is_spacing(sign: char) -> bool {
    let is_dash = matches!(
        sign,
        '-' | '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{30fc}'
    );
    let is_mark =
        matches!(sign, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    sign.is_whitespace() || matches!(sign, '.' | '/') || is_dash || is_mark
}

fn digit(sign: char) -> Option<char> {
    let after = |zero: &char| u32::from(sign).checked_sub(u32::from(*zero));
    let mut values = ZEROS.iter().filter_map(after);
    values.find_map(|value| char::from_digit(value, 10))
}

/// A login name in its one spelling. Only ASCII, so that no two look alike, and never like an address or a number.
pub fn read_login(typed: &str) -> Option<String> {
    if typed.len() > TYPED_BYTES_MAX {
        return None;
    }
    let login = folded(typed.trim());
    let is_allowed = |sign: char| sign.is_ascii_alphanumeric() || matches!(sign, '.' | '_' | '-');
    let is_login = LOGIN_CHARS.contains(&login.len())
        && login.starts_with(|sign: char| sign.is_ascii_lowercase())
        && login.chars().all(is_allowed);
    is_login.then_some(login)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_mailbox_are_one_address() {
        for (typed, wanted) in [
            (" Ann.Lee@Example.COM ", "ann.lee@example.com"),
            ("ａｎｎ@ｅｘａｍｐｌｅ。com.", "ann@example.com"),
            ("Jo\u{308}rg@MÜNCHEN.example", "jörg@xn--mnchen-3ya.example"),
            ("JÖRG@XN--MNCHEN-3YA.example", "jörg@xn--mnchen-3ya.example"),
            ("АННА@Пример.РФ", "анна@xn--e1afmkfd.xn--p1ai"),
            ("ΝΙΚΟΣ@example.com", "νικοσ@example.com"),
            ("νικος@example.com", "νικοσ@example.com"),
            ("A.n.n+shop+x@GoogleMail.com", "ann@gmail.com"),
            ("a.nn@gmail.com.", "ann@gmail.com"),
        ] {
            assert_eq!(canonical_mail(typed), wanted);
            assert_eq!(canonical_mail(wanted), wanted);
        }
    }

    #[test]
    fn what_may_be_another_persons_stays_apart() {
        for (one, other) in [
            ("a.nn@example.com", "ann@example.com"),
            ("ann+shop@example.com", "ann@example.com"),
            ("a.nn@gmail.com.example", "ann@gmail.com.example"),
            ("\u{430}nn@example.com", "ann@example.com"),
            ("ann@ex\u{430}mple.com", "ann@example.com"),
            ("ann@straße.example", "ann@strasse.example"),
        ] {
            assert_ne!(canonical_mail(one), canonical_mail(other));
        }
    }

    #[test]
    fn a_number_is_read_as_people_type_it() {
        for typed in [
            "+49 171 555-0123",
            "0049 (0) 171 / 555.01.23",
            "(+49) (171) 555\u{2013}0123",
            "\u{202a}+49\u{a0}171\u{2011}5550123\u{202c}",
            "＋４９１７１５５５０１２３",
            "٠٠٤٩ ١٧١ ٥٥٥٠١٢٣",
            "+४९ १७१ ५५५०१२३",
        ] {
            assert_eq!(
                read_phone(typed).as_deref(),
                Some("+491715550123"),
                "{typed}"
            );
        }
        let rome = read_phone("+39 (0)6 5550 1234");
        assert_eq!(rome.as_deref(), Some("+390655501234"));
    }

    #[test]
    fn what_has_no_country_or_is_no_number_is_none() {
        let spaced = format!("+49{}1715550123", " ".repeat(TYPED_BYTES_MAX));
        for typed in [
            "",
            "+",
            "0171 5550123",
            "491715550123",
            "+0171 5550123",
            "+49 1715",
            "+49 171 5550123 4567",
            "+49 171 CALL ANN",
            "+49 171+5550123",
            "+491715550123@example.com",
            &spaced,
        ] {
            assert_eq!(read_phone(typed), None, "{typed}");
        }
    }

    #[test]
    fn a_login_name_is_plain_ascii_and_begins_with_a_letter() {
        assert_eq!(read_login(" Ａnn_L.e-3 ").as_deref(), Some("ann_l.e-3"));
        assert_eq!(read_login("Ann").as_deref(), Some("ann"));
        assert!(read_login(&"a".repeat(32)).is_some());
        let long = "a".repeat(33);
        for typed in [
            "",
            "an",
            "4nn",
            ".ann",
            "a nn",
            "a@b.c",
            "\u{430}nn",
            "jörg",
            &long,
        ] {
            assert_eq!(read_login(typed), None, "{typed}");
        }
    }
}
