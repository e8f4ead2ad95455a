//! The values of the keyword `format`, as ranges of numbers or as patterns.

use std::sync::LazyLock;

use super::pattern::Pattern;

/// These formats restrict nothing.
pub(super) const HINTS: [&str; 8] = [
    "float",
    "double",
    "int128",
    "uint128",
    "password",
    "binary",
    "path",
    "uri-reference",
];

/// The days that every year has, or 29 February of a leap year.
const DATE: &str = concat!(
    r"(\d{4}-((0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)",
    r"|(\d\d(0[48]|[2468][048]|[13579][26])|([02468][048]|[13579][26])00)-02-29)"
);
const TIME: &str =
    r"([01]\d|2[0-3]):[0-5]\d:([0-5]\d|60)(\.\d+)?([Zz]|[+-]([01]\d|2[0-3]):[0-5]\d)";
const DURATION: &str =
    r"-?P(?!$)(\d+W|(\d+Y)?(\d+M)?(\d+D)?(T(?!$)(\d+H)?(\d+M)?(\d+(\.\d+)?S)?)?)";
const HEX: &str = "[0-9a-fA-F]";
const OCTET: &str = r"(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)";
const LABEL: &str = "[0-9a-zA-Z]([0-9a-zA-Z-]{0,61}[0-9a-zA-Z])?";
/// Addresses may have letters of any script.
const EMAIL_WORD: &str = r#"[^\x00-\x20\s@.,;:<>()\[\]\\"]+"#;

/// The formats of strings, by name.
pub(super) static STRING_FORMATS: LazyLock<Vec<(&str, Pattern)>> = LazyLock::new(|| {
    let ipv4 = format!(r"{OCTET}(\.{OCTET}){{3}}");
    let words = format!(r"{EMAIL_WORD}(\.{EMAIL_WORD})*");
    let group = format!("{HEX}{{1,4}}");
    // With `::` there are at most seven groups, and an IPv4 address counts as two.
    let ipv6 = format!(
        r"({group}:){{6}}({group}:{group}|{ipv4})|(?!:*(\w+:+){{6}}\w+[:.]+\w)({group}(:{group})*)?::(({group}:)*({group}|{ipv4}))?"
    );
    let sources = [
        ("date-time", format!("{DATE}[Tt ]{TIME}")),
        ("date", DATE.to_owned()),
        ("time", TIME.to_owned()),
        ("duration", DURATION.to_owned()),
        ("decimal", r"-?\d+(\.\d+)?([eE][+-]?\d{1,3})?".to_owned()),
        ("uuid", format!("{HEX}{{8}}(-{HEX}{{4}}){{3}}-{HEX}{{12}}")),
        ("email", format!("{words}@{words}")),
        ("hostname", format!(r"(?!.{{254}}){LABEL}(\.{LABEL})*")),
        (
            "uri",
            r"[a-zA-Z][a-zA-Z0-9+.-]*:[!#-;=?-\[\]_a-z~]*".to_owned(),
        ),
        ("ipv4", ipv4),
        ("ipv6", ipv6),
    ];
    let whole = |source| Pattern::parse(&format!("^({source})$")).expect("a constant pattern");
    sources.map(|(name, source)| (name, whole(source))).into()
});

/// The lowest and the highest value of an integer format.
pub(crate) fn integer_range(format: &str) -> Option<(i128, i128)> {
    Some(match format {
        "int8" => (i8::MIN.into(), i8::MAX.into()),
        "int16" => (i16::MIN.into(), i16::MAX.into()),
        "int32" | "int" => (i32::MIN.into(), i32::MAX.into()),
        "int64" => (i64::MIN.into(), i64::MAX.into()),
        "uint8" => (0, u8::MAX.into()),
        "uint16" => (0, u16::MAX.into()),
        "uint32" | "uint" => (0, u32::MAX.into()),
        "uint64" | "unix-millis" => (0, u64::MAX.into()),
        _ => return None,
    })
}
