//! Amounts as people and their programs write them: `1,250.50`, `1.250,50 €`, `1 250`, `١٬٢٥٠٫٥٠`.
//!
//! Some texts are ambiguous: `35,200` can be thirty-five dinars or thirty-five thousand. The file's other amounts decide; if they do
//! not, the text is rejected. An amount is never misread as another.

use app_rules::Currency;
use app_rules::money::AmountError;
use unicode_normalization::UnicodeNormalization;

/// The digit zero of each script in which pages show amounts, and its full-width form.
const ZEROS: [char; 7] = ['0', '٠', '۰', '०', '০', '၀', '０'];
const DASHES: [char; 4] = ['-', '–', '—', '−'];
/// The Arabic decimal separator, which has no other use.
const ARABIC_DECIMAL: char = '٫';

/// How currencies are written beside their codes, without points and spaces and in lower case.
const SYMBOLS: &[(&str, &[&str])] = &[
    ("AED", &["دإ", "dh", "dhs"]),
    ("ARS", &["$", "ar$", "$ar"]),
    ("AUD", &["$", "a$", "au$", "$au"]),
    ("BGN", &["лв"]),
    ("BHD", &["دب"]),
    ("BRL", &["r$", "br$"]),
    ("BYN", &["р", "br", "руб"]),
    ("CAD", &["$", "c$", "ca$", "$ca"]),
    ("CHF", &["fr", "sfr"]),
    ("CLP", &["$", "cl$", "$cl"]),
    ("CNY", &["¥", "cn¥", "¥cn", "元"]),
    ("COP", &["$", "co$", "$co"]),
    ("CZK", &["kč"]),
    ("DKK", &["kr", "dkr"]),
    ("EGP", &["e£", "£e", "جم"]),
    ("EUR", &["€"]),
    ("GBP", &["£", "uk£", "£gb"]),
    ("GEL", &["₾"]),
    ("HKD", &["$", "hk$", "$hk"]),
    ("HUF", &["ft"]),
    ("IDR", &["rp"]),
    ("ILS", &["₪"]),
    ("INR", &["₹", "rs"]),
    ("ISK", &["kr"]),
    ("JPY", &["¥", "jp¥", "円"]),
    ("KRW", &["₩"]),
    ("KWD", &["دك"]),
    ("KZT", &["₸"]),
    ("MXN", &["$", "mx$", "$mx"]),
    ("MYR", &["rm"]),
    ("NOK", &["kr", "nkr"]),
    ("NZD", &["$", "nz$", "$nz"]),
    ("OMR", &["رع"]),
    ("PHP", &["₱"]),
    ("PLN", &["zł", "zl"]),
    ("RON", &["lei", "leu"]),
    ("RSD", &["din"]),
    ("RUB", &["₽", "руб"]),
    ("SAR", &["رس", "sr"]),
    ("SEK", &["kr"]),
    ("SGD", &["$", "s$", "$sg"]),
    ("THB", &["฿"]),
    ("TND", &["دت"]),
    ("TRY", &["₺", "tl"]),
    ("TWD", &["$", "nt$"]),
    ("UAH", &["₴", "грн"]),
    ("USD", &["$", "us$", "$us"]),
    ("UZS", &["soʻm"]),
    ("VND", &["₫", "đ"]),
    ("ZAR", &["r"]),
];

/// Words that precede an estimate.
const APPROXIMATION_WORDS: [&str; 10] = [
    "about",
    "around",
    "approx",
    "approximately",
    "c",
    "ca",
    "circa",
    "env",
    "environ",
    "etwa",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecimalSign {
    /// 1,250.50
    Point,
    /// 1.250,50
    Comma,
}

/// The known or likely decimal sign of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notation {
    /// Implied by other amounts, or given as an option.
    Known(DecimalSign),
    /// No amount implies a sign, and this one is usual for the file's format.
    Usual(DecimalSign),
    /// Some amounts show one sign, and some the other.
    Mixed,
}

/// An amount parsed without the context of its file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ParsedAmount {
    /// One amount, in minor units, and the decimal sign that it shows.
    Exact(i64, Option<DecimalSign>),
    /// One separator before three digits: decimals, if it is this sign, or else thousands.
    Ambiguous {
        sign: DecimalSign,
        /// The amount if the sign separates decimals.
        decimal: Result<i64, AmountError>,
        /// The amount if the sign separates thousands.
        thousands: i64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotAnAmount {
    /// No number, negative, or not in the currency's units.
    #[error(transparent)]
    Amount(#[from] AmountError),
    /// The text beside the number is not the currency.
    #[error("“{sign}” is not a symbol of {currency}")]
    Sign { sign: String, currency: Currency },
    /// A formula's error, such as `#DIV/0!`.
    #[error("an error of the spreadsheet")]
    FormulaError,
    /// A spreadsheet has rounded the number, as in `1.2E+03`.
    #[error("the spreadsheet has rounded it: make the column wider and save it again")]
    Rounded,
    #[error("may be {0} or {1}: write it with all its decimals")]
    Ambiguous(String, String),
}

/// Removes a leading word such as "about" from an estimate.
pub fn strip_approximation(text: &str) -> &str {
    let text = text.trim_start_matches(['~', '≈']).trim_start();
    match text.split_once(char::is_whitespace) {
        Some((word, amount)) => {
            let word = word.trim_end_matches('.').to_lowercase();
            match APPROXIMATION_WORDS.contains(&word.as_str()) {
                true => amount.trim_start(),
                false => text,
            }
        }
        None => text,
    }
}

/// Parses a single amount, as on a command line.
pub fn parse_minor(text: &str, currency: Currency) -> Result<i64, NotAnAmount> {
    read(text, currency)?.minor(Notation::Usual(DecimalSign::Point), currency)
}

/// Parses an amount without the context of its file.
pub fn read(text: &str, currency: Currency) -> Result<ParsedAmount, NotAnAmount> {
    if text.starts_with('#') {
        return Err(NotAnAmount::FormulaError);
    }
    let plain: String = text.chars().filter_map(plain).collect();
    let is_digit = |c: char| c.is_ascii_digit();
    let (Some(first), Some(last)) = (plain.find(is_digit), plain.rfind(is_digit)) else {
        return Err(AmountError::NotANumber.into());
    };
    let (before, number, after) = (&plain[..first], &plain[first..=last], &plain[last + 1..]);
    // `100.–` and `100,-` say that there are no cents.
    let after = match after.strip_prefix(['.', ',']) {
        Some(dashes) if dashes.starts_with(DASHES) => dashes.trim_start_matches(DASHES),
        _ => after,
    };
    if before.contains(DASHES) || before.contains('(') || after.starts_with(DASHES) {
        return Err(AmountError::Negative.into());
    }
    for sign in [before.trim(), after.trim()] {
        if !sign.is_empty() && !is_symbol_of(sign, currency) {
            let sign = sign.to_owned();
            return Err(NotAnAmount::Sign { sign, currency });
        }
    }
    if let Some((mantissa, exponent)) = number.split_once(['e', 'E']) {
        return scientific(mantissa, exponent, currency);
    }
    digits(number, currency).map_err(Into::into)
}

/// A number such as `1.25050E+03`, where it has every digit down to the currency's smallest unit.
fn scientific(
    mantissa: &str,
    exponent: &str,
    currency: Currency,
) -> Result<ParsedAmount, NotAnAmount> {
    let exponent = exponent.trim_start_matches('+').parse::<usize>();
    let exponent = exponent.map_err(|_| AmountError::NotANumber)?;
    let (whole, fraction) = mantissa.split_once(['.', ',']).unwrap_or((mantissa, ""));
    if fraction.len() < exponent.saturating_add(currency.minor_digits() as usize) {
        return Err(NotAnAmount::Rounded);
    }
    let (more, fraction) = fraction
        .split_at_checked(exponent)
        .ok_or(AmountError::NotANumber)?;
    let minor = match fraction {
        "" => currency.parse_amount(&format!("{whole}{more}")),
        // With zeros behind them three decimals are not taken for thousands.
        fraction => currency.parse_amount(&format!("{whole}{more}.{fraction}000")),
    };
    Ok(ParsedAmount::Exact(minor?, None))
}

/// Normalises a character of a number. Returns `None` for direction marks.
fn plain(c: char) -> Option<char> {
    let digit = ZEROS.iter().find_map(|zero| {
        let value = u32::from(c).checked_sub(u32::from(*zero))?;
        char::from_digit(value, 10)
    });
    match c {
        _ if digit.is_some() => digit,
        '\u{200e}' | '\u{200f}' | '\u{61c}' => None,
        '．' => Some('.'),
        '，' => Some(','),
        // They separate thousands and nothing else.
        '\'' | '’' | '_' | '٬' => Some(' '),
        c if c.is_whitespace() => Some(' '),
        c => Some(c),
    }
}

/// Whether a sign or a code is one of the currency's.
pub fn is_symbol_of(sign: &str, currency: Currency) -> bool {
    let sign = normalise_symbol(sign);
    let known = SYMBOLS.iter().find(|(code, _)| *code == currency.code());
    sign.eq_ignore_ascii_case(currency.code())
        || known.is_some_and(|(_, signs)| signs.contains(&sign.as_str()))
}

/// The currency that a code or a sign names; none for a sign that several have, as `$`.
pub fn currency(text: &str) -> Option<Currency> {
    let sign = normalise_symbol(text);
    let mut named = SYMBOLS
        .iter()
        .filter(|(code, signs)| sign.eq_ignore_ascii_case(code) || signs.contains(&sign.as_str()));
    match (named.next(), named.next()) {
        (Some((code, _)), None) => Currency::from_code(code),
        _ => None,
    }
}

/// Like [`currency`], with an error message for a command-line option.
pub fn named_currency(text: &str) -> Result<Currency, String> {
    currency(text).ok_or_else(|| "no currency this build knows; one is EUR".to_owned())
}

/// The signs and codes of currencies in a heading such as `Estimate (£)`.
pub fn currency_signs(heading: &str) -> Vec<&str> {
    let words = heading.split(|c: char| c.is_whitespace() || "()[]_:,/".contains(c));
    let is_sign = |word: &&str| {
        let sign = normalise_symbol(word);
        let has_no_letters = !sign.is_empty() && !sign.contains(char::is_alphanumeric);
        let is_among = |signs: &[&str]| has_no_letters && signs.contains(&sign.as_str());
        SYMBOLS
            .iter()
            .any(|(code, signs)| word == code || is_among(signs))
    };
    words.filter(is_sign).collect()
}

/// A sign as [`SYMBOLS`] has it.
fn normalise_symbol(sign: &str) -> String {
    sign.nfkc()
        .filter(|c| !c.is_whitespace() && *c != '.')
        .flat_map(char::to_lowercase)
        .collect()
}

/// Reads digits with their separators.
fn digits(number: &str, currency: Currency) -> Result<ParsedAmount, AmountError> {
    let whole = |text: &str, separator: char| {
        let text = ungrouped(text, separator).ok_or(AmountError::NotANumber)?;
        currency.parse_amount(&text)
    };
    let decimal = |at: usize, sign: char, separator: char| {
        let text = ungrouped(&number[..at], separator).ok_or(AmountError::NotANumber)?;
        let fraction = &number[at + sign.len_utf8()..];
        // Drops trailing zeros beyond the currency's decimals.
        let length = fraction.trim_end_matches('0').len();
        let length = length.max(fraction.len().min(currency.minor_digits() as usize));
        match &fraction[..length] {
            "" => currency.parse_amount(&text),
            fraction => currency.parse_amount(&format!("{text}.{fraction}")),
        }
    };
    if let Some(at) = number.find(ARABIC_DECIMAL) {
        return Ok(ParsedAmount::Exact(decimal(at, ARABIC_DECIMAL, ' ')?, None));
    }
    let Some((at, last)) = number.rmatch_indices(['.', ',']).next() else {
        return Ok(ParsedAmount::Exact(whole(number, ' ')?, None));
    };
    let (sign, shown, other, opposite) = match last {
        "." => ('.', DecimalSign::Point, ',', DecimalSign::Comma),
        _ => (',', DecimalSign::Comma, '.', DecimalSign::Point),
    };
    let before = &number[..at];
    if before.contains(sign) {
        // A repeated sign separates thousands.
        return Ok(ParsedAmount::Exact(whole(number, sign)?, Some(opposite)));
    }
    let separator = if before.contains(other) { other } else { ' ' };
    let may_be_thousands = number.len() - at == 4
        && (1..=3).contains(&before.len())
        && !before.starts_with('0')
        && before.bytes().all(|byte| byte.is_ascii_digit());
    if may_be_thousands {
        return Ok(ParsedAmount::Ambiguous {
            sign: shown,
            decimal: decimal(at, sign, separator),
            thousands: whole(number, sign)?,
        });
    }
    Ok(ParsedAmount::Exact(
        decimal(at, sign, separator)?,
        Some(shown),
    ))
}

/// Removes the separators between groups of three digits, or between pairs before the last three, as in India.
fn ungrouped(text: &str, separator: char) -> Option<String> {
    let groups: Vec<&str> = text.split(separator).collect();
    let is_number =
        |group: &&str| !group.is_empty() && group.bytes().all(|byte| byte.is_ascii_digit());
    if !groups.iter().all(is_number) {
        return None;
    }
    if let [first, middle @ .., last] = groups.as_slice() {
        let are_groups_of = |length| {
            first.len() <= length && middle.iter().all(|group: &&str| group.len() == length)
        };
        if last.len() != 3 || !(are_groups_of(3) || are_groups_of(2)) {
            return None;
        }
    }
    Some(groups.concat())
}

impl ParsedAmount {
    /// The amount in minor units, given the file's decimal sign.
    pub fn minor(&self, notation: Notation, currency: Currency) -> Result<i64, NotAnAmount> {
        let (sign, decimal, thousands) = match *self {
            Self::Exact(minor, _) => return Ok(minor),
            Self::Ambiguous {
                sign,
                decimal,
                thousands,
            } => (sign, decimal, thousands),
        };
        // Three decimals are usual where the currency has three, and nowhere else.
        let has_three = currency.minor_digits() == 3;
        match notation {
            Notation::Known(known) if known == sign => Ok(decimal?),
            Notation::Known(_) => Ok(thousands),
            Notation::Usual(usual) if usual == sign && has_three => Ok(decimal?),
            Notation::Usual(usual) if usual != sign && !has_three => Ok(thousands),
            _ => {
                let [thousands, decimal] = [Ok(thousands), decimal].map(|minor| match minor {
                    Ok(minor) => currency.format_amount(minor),
                    Err(_) => "a fraction".to_owned(),
                });
                Err(NotAnAmount::Ambiguous(thousands, decimal))
            }
        }
    }
}

/// The decimal sign that a file's amounts imply.
pub fn notation<'a>(
    parsed_amounts: impl IntoIterator<Item = &'a ParsedAmount>,
    usual: DecimalSign,
) -> Notation {
    let mut notation = Notation::Usual(usual);
    for reading in parsed_amounts {
        let ParsedAmount::Exact(_, Some(shown)) = *reading else {
            continue;
        };
        notation = match notation {
            Notation::Usual(_) => Notation::Known(shown),
            Notation::Known(known) if known == shown => notation,
            _ => Notation::Mixed,
        };
    }
    notation
}

#[cfg(test)]
mod tests {
    use super::*;

    fn currency(code: &str) -> Currency {
        Currency::from_code(code).expect("known")
    }

    #[test]
    fn amounts_as_pages_display_them_parse_to_the_same_value() {
        for (code, text, minor) in [
            ("EUR", "1250.5", 125_050),
            ("EUR", "€1,250.50", 125_050),
            ("EUR", "1.250,50 €", 125_050),
            ("EUR", "1\u{202f}250,50\u{a0}€", 125_050),
            ("EUR", "1’250.50", 125_050),
            ("EUR", "1,250", 125_000),
            ("EUR", "1,250,000", 125_000_000),
            ("EUR", "100,-", 10_000),
            ("EUR", "0.5000", 50),
            ("EUR", "1.25050E+03", 125_050),
            ("JPY", "1.25E+02", 125),
            ("INR", "₹12,34,567.00", 123_456_700),
            ("USD", "US$ 5", 500),
            ("JPY", "￥１２，５００", 12_500),
            ("JPY", "12.0", 12),
            ("EGP", "\u{200f}١٬٢٥٠٫٥٠\u{a0}ج.م.\u{200f}", 125_050),
            ("KWD", "35.200", 35_200),
            ("KWD", "1 250,500", 1_250_500),
            ("KWD", "0,500", 500),
            ("KWD", "1.250,500 د.ك.", 1_250_500),
        ] {
            assert_eq!(
                parse_minor(text, currency(code)),
                Ok(minor),
                "{text} {code}"
            );
        }
    }

    #[test]
    fn ambiguous_amounts_are_rejected() {
        for (code, text) in [
            ("KWD", "35,200"),
            ("EUR", "1.250"),
            ("EUR", "1.255"),
            ("EUR", "$5.00"),
            ("EUR", "about 5"),
            ("EUR", "5 or 6"),
            ("EUR", ".50"),
            ("EUR", "5."),
            ("EUR", "-5"),
            ("EUR", "(5)"),
            ("EUR", "1.1E+03"),
            ("EUR", "12,34,5"),
            ("EUR", "1,25.50"),
            ("EUR", "1.250,50.00"),
            ("EUR", "10²"),
            ("EUR", ""),
            ("JPY", "12,50"),
        ] {
            assert!(parse_minor(text, currency(code)).is_err(), "{text} {code}");
        }
    }

    #[test]
    fn the_other_amounts_of_a_file_resolve_an_ambiguous_one() {
        use DecimalSign::{Comma, Point};

        let dinar = currency("KWD");
        let decide = |texts: &[&str]| {
            let parsed_amounts = texts
                .iter()
                .map(|text| read(text, dinar).expect("a number"));
            let parsed_amounts: Vec<ParsedAmount> = parsed_amounts.collect();
            parsed_amounts[0].minor(notation(&parsed_amounts, Point), dinar)
        };
        assert_eq!(decide(&["35,200", "1 250,500"]), Ok(35_200));
        assert_eq!(decide(&["35,200", "1250.500"]), Ok(35_200_000));
        assert!(decide(&["35,200", "1250.500", "1250,500"]).is_err());
        assert!(decide(&["35,200", "12.500"]).is_err());
        let euro = currency("EUR");
        let thousands = read("1.250", euro).expect("a number");
        assert_eq!(thousands.minor(Notation::Usual(Comma), euro), Ok(125_000));
        assert_eq!(thousands.minor(Notation::Known(Point), euro), Ok(125));
    }
}
