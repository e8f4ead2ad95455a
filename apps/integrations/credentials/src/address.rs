//! Canonical forms of email addresses, phone numbers and login names, so that each maps to one account.

use std::ops::RangeInclusive;

use phonenumber::Mode;
use phonenumber::metadata::DATABASE;
use unicode_normalization::UnicodeNormalization;

const LOGIN_CHARS: RangeInclusive<usize> = 3..=32;
/// Including the country calling code. E.164 sets the maximum; small islands have the minimum.
const PHONE_DIGITS: RangeInclusive<usize> = 7..=15;
const CALLING_CODE_DIGITS_MAX: usize = 3;
/// The limit for a typed phone number or login name, including separators.
const TYPED_BYTES_MAX: usize = 256;
/// The digit zero of each supported script. The digits one to nine follow it in Unicode.
const ZEROS: [char; 20] = [
    '0', '\u{660}', '\u{6f0}', '\u{7c0}', '\u{966}', '\u{9e6}', '\u{a66}', '\u{ae6}', '\u{b66}',
    '\u{be6}', '\u{c66}', '\u{ce6}', '\u{d66}', '\u{de6}', '\u{e50}', '\u{ed0}', '\u{f20}',
    '\u{1040}', '\u{17e0}', '\u{1810}',
];

/// The lookup key of an email address. Letters that only look alike, such as a Latin and a Cyrillic `a`, stay apart.
///
/// A mail server may distinguish spellings that have the same key. So login codes and links must go to the address that
/// is stored in the account, never to another spelling of it.
pub fn canonical_mail(address: &str) -> String {
    let Some((local, domain)) = address.trim().rsplit_once('@') else {
        return folded(address.trim());
    };
    let local = folded(local);
    let domain = idna::domain_to_ascii(domain).unwrap_or_else(|_| folded(domain));
    match domain.trim_end_matches('.') {
        // At other domains a dot or a tag may denote a different mailbox.
        "gmail.com" | "googlemail.com" => {
            let name = local.split('+').next().unwrap_or_default();
            format!("{}@gmail.com", name.replace('.', ""))
        }
        domain => format!("{local}@{domain}"),
    }
}

/// The same for all spellings of a mailbox. Unlike [`canonical_mail`], it ignores a `+tag` at every domain: most servers deliver
/// `ann+seats@` to `ann@`.
pub fn mailbox_name(address: &str) -> String {
    let address = canonical_mail(address);
    let (local, domain) = address.rsplit_once('@').unwrap_or((&address, ""));
    let local = local.split('+').next().unwrap_or(local);
    format!("{local}@{domain}")
}

fn folded(text: &str) -> String {
    let lower = text.nfkc().flat_map(char::to_lowercase);
    // Greek has two lower-case forms of sigma.
    let lower = lower.map(|symbol| if symbol == 'ς' { 'σ' } else { symbol });
    lower.nfkc().collect()
}

/// A typed phone number in E.164 form, such as `+491715550123`. Returns `None` if it has no known country calling code.
///
/// Numbers outside the assigned ranges are accepted, because ranges are assigned faster than this program is released.
pub fn read_phone(typed: &str) -> Option<String> {
    without_trunk_prefix(read_phone_as_typed(typed)?.strip_prefix('+')?)
}

/// The same with any trunk prefix left in, and without a check of the calling code. Earlier releases stored this form.
pub fn read_phone_as_typed(typed: &str) -> Option<String> {
    if typed.len() > TYPED_BYTES_MAX {
        return None;
    }
    let symbols = typed.nfkc().filter(|symbol| !is_spacing(*symbol));
    let text: String = symbols
        .map(|symbol| digit(symbol).unwrap_or(symbol))
        .collect();
    let text = text.trim_start_matches('(');
    let text = text.strip_prefix('+').or_else(|| text.strip_prefix("00"))?;
    // Italy's zero is dialled from abroad too.
    let zero = if text.starts_with("39") { "0" } else { "" };
    let digits = text.replacen("(0)", zero, 1).replace(['(', ')'], "");
    let is_number = digits.bytes().all(|symbol| symbol.is_ascii_digit())
        && PHONE_DIGITS.contains(&digits.len())
        && !digits.starts_with('0');
    is_number.then(|| format!("+{digits}"))
}

/// Drops the prefix for calls within the country, which people often leave in: the 0 of `+44 07…`, the 8 of `+7 8 9…`.
/// Returns `None` for an unknown calling code.
fn without_trunk_prefix(digits: &str) -> Option<String> {
    let (code, national, plans) = (1..=CALLING_CODE_DIGITS_MAX).find_map(|length| {
        let (code, national) = digits.split_at_checked(length)?;
        Some((
            code,
            national,
            DATABASE.by_code(&code.parse::<u16>().ok()?)?,
        ))
    })?;
    let typed = format!("+{digits}");
    let prefix = plans.iter().find_map(|plan| plan.national_prefix());
    let shortened = prefix.and_then(|prefix| national.strip_prefix(prefix));
    // An area code may begin with the same digit, as St Petersburg's 812 does.
    let shortened = shortened
        .map(|rest| format!("+{code}{rest}"))
        .filter(|shortened| is_assigned(shortened) && !is_assigned(&typed));
    Some(shortened.unwrap_or(typed))
}

/// Whether a number is valid exactly as it is written.
fn is_assigned(e164: &str) -> bool {
    phonenumber::parse(None, e164).is_ok_and(|number| {
        number.is_valid() && number.format().mode(Mode::E164).to_string() == e164
    })
}

/// Includes the bidirectional marks that phones put around a copied number.
fn is_spacing(symbol: char) -> bool {
    let is_dash = matches!(
        symbol,
        '-' | '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{30fc}'
    );
    let is_mark = matches!(symbol, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    symbol.is_whitespace() || matches!(symbol, '.' | '/') || is_dash || is_mark
}

fn digit(symbol: char) -> Option<char> {
    let after = |zero: &char| u32::from(symbol).checked_sub(u32::from(*zero));
    let mut values = ZEROS.iter().filter_map(after);
    values.find_map(|value| char::from_digit(value, 10))
}

/// The canonical form of a login name. It is ASCII only, to prevent homoglyphs, and never looks like an email address
/// or a phone number.
pub fn read_login(typed: &str) -> Option<String> {
    if typed.len() > TYPED_BYTES_MAX {
        return None;
    }
    let login = folded(typed.trim());
    let is_allowed =
        |symbol: char| symbol.is_ascii_alphanumeric() || matches!(symbol, '.' | '_' | '-');
    let is_login = LOGIN_CHARS.contains(&login.len())
        && login.starts_with(|symbol: char| symbol.is_ascii_lowercase())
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
    fn addresses_of_possibly_different_mailboxes_stay_distinct() {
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
        for (typed, wanted) in [
            ("+49 0171 5550123", "+491715550123"),
            ("+44 07400 123456", "+447400123456"),
            ("+7 8 912 345-67-89", "+79123456789"),
            ("+1 1 201 555 0123", "+12015550123"),
            ("+7 812 345-67-89", "+78123456789"),
            ("+44 7700 900123", "+447700900123"),
            ("+225 01 23 45 67 89", "+2250123456789"),
        ] {
            assert_eq!(read_phone(typed).as_deref(), Some(wanted), "{typed}");
        }
        let rome = read_phone("+39 (0)6 5550 1234");
        assert_eq!(rome.as_deref(), Some("+390655501234"));
    }

    /// Stored handles are hashes of this form, so it must never change for a real number.
    #[test]
    fn a_mobile_number_of_every_country_keeps_its_e164_form() {
        let mut count = 0;
        for plan in DATABASE.iter() {
            let mobile = plan.descriptors().mobile();
            if let Some(example) = mobile.and_then(|mobile| mobile.example()) {
                let number = format!("+{}{example}", plan.country_code());
                assert_eq!(read_phone(&number), Some(number));
                count += 1;
            }
        }
        assert!(count > 200, "{count}");
    }

    #[test]
    fn invalid_numbers_and_numbers_without_a_country_are_rejected() {
        let spaced = format!("+49{}1715550123", " ".repeat(TYPED_BYTES_MAX));
        for typed in [
            "",
            "+",
            "0171 5550123",
            "491715550123",
            "+0171 5550123",
            "+49 1715",
            "+999 171 5550123",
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
