//! The values of the keyword `format`, as ranges of numbers or as patterns.

use std::sync::LazyLock;

use super::pattern::Pattern;

/// These formats restrict nothing.
pub(super) const HINTS: [&str; 7] = [
    "float", "double", "int128", "uint128", "password", "binary", "path",
];

/// Pydantic's formats that depend on the writer's machine or language. With the revised formats, these restrict nothing.
pub(super) const REVISED_HINTS: [&str; 6] = [
    "file-path",
    "directory-path",
    "regex",
    "color",
    "zoneinfo",
    "json-string",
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

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Format {
    pub(super) name: &'static str,
    pub(super) pattern: Pattern,
    is_revised: bool,
}

impl Format {
    fn new((name, source): (&'static str, String), is_revised: bool) -> Self {
        let pattern = Pattern::parse(&format!("^({source})$"), false).expect("a constant pattern");
        Self {
            name,
            pattern,
            is_revised,
        }
    }

    /// A revised format precedes the original one of the same name.
    pub(super) fn all(are_revised: bool) -> impl Iterator<Item = &'static Self> {
        let revised: &'static [Self] = if are_revised { REVISED.as_slice() } else { &[] };
        revised.iter().chain(ORIGINAL.iter())
    }

    /// Continues the message about a mismatch.
    pub(super) fn hint(&self) -> &'static str {
        match (self.name.ends_with("time"), self.is_revised) {
            (false, _) => "",
            (true, false) => ", which needs seconds and `Z` or an offset",
            (true, true) => ", which needs seconds",
        }
    }

    /// Whether a text that matches the pattern has second 60 outside the last minute of a day in UTC.
    pub(super) fn has_false_leap_second(&self, text: &str) -> bool {
        const DAY_MINUTES: i32 = 24 * 60;
        let is_time = self.is_revised && self.name.ends_with("time");
        let Some((clock, zone)) = text.split_once(":60").filter(|_| is_time) else {
            return false;
        };
        let trailing_minutes = |part: &str| {
            let numbers = part.rsplit(|c: char| !c.is_ascii_digit()).zip([1, 60]);
            numbers
                .map(|(digits, unit)| digits.parse::<i32>().unwrap_or(0) * unit)
                .sum::<i32>()
        };
        let offset = match zone.split_once(['+', '-']) {
            Some((_, offset)) if zone.contains('-') => -trailing_minutes(offset),
            Some((_, offset)) => trailing_minutes(offset),
            None => 0,
        };
        (trailing_minutes(clock) - offset + 1) % DAY_MINUTES != 0
    }
}

/// The patterns of IPv4 and IPv6 addresses.
fn ip_addresses() -> (String, String) {
    let ipv4 = format!(r"{OCTET}(\.{OCTET}){{3}}");
    let group = format!("{HEX}{{1,4}}");
    // With `::` there are at most seven groups, and an IPv4 address counts as two.
    let ipv6 = format!(
        r"({group}:){{6}}({group}:{group}|{ipv4})|(?!:*(\w+:+){{6}}\w+[:.]+\w)({group}(:{group})*)?::(({group}:)*({group}|{ipv4}))?"
    );
    (ipv4, ipv6)
}

static ORIGINAL: LazyLock<Vec<Format>> = LazyLock::new(|| {
    let (ipv4, ipv6) = ip_addresses();
    let words = format!(r"{EMAIL_WORD}(\.{EMAIL_WORD})*");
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
    sources.map(|source| Format::new(source, false)).into()
});

/// For schemas from `LEVEL_LEASES` on. Where Pydantic or Zod writes more than an RFC allows, their values pass.
static REVISED: LazyLock<Vec<Format>> = LazyLock::new(|| {
    let (ipv4, ipv6) = ip_addresses();
    let net4 = format!(r"{ipv4}(/(3[0-2]|[12]?\d))?");
    let net6 = format!(r"({ipv6})(/(12[0-8]|1[01]\d|[1-9]?\d))?");
    let label = r"(?!-)[^\x00-,./:-@\[-`{-\x7f\s]+";
    let email = format!(
        r#"({EMAIL_WORD}(\.{EMAIL_WORD})*|"([ !#-\[\]-~]|\\[ -~])*")@({label}(\.{label})*|\[({ipv4}|[Ii][Pp][Vv]6:({ipv6}))\])"#
    );
    // As in browsers, a URL may have letters of any script, brackets in its path, and `|` or braces in its query.
    let plain = r"\w.~!$&'()*+,;=%\u00c0-\uffff\-";
    let scheme = "[a-zA-Z][a-zA-Z0-9+.-]*:";
    let host = format!(r"(\[({ipv6}|[vV]{HEX}+\.[{plain}:]+)\]|[{plain}]*)(:\d*)?");
    let path = format!(r"[{plain}:@/\[\]]*");
    let rest = format!(
        r#"(?![^?#]*%(?!{HEX}{{2}}))(//([{plain}:]*@)?{host}(/{path})?|(?!//){path})([?#][^\x00-\x20"<>\x7f]*)?"#
    );
    let uuid = |version: u8| {
        format!("{HEX}{{8}}-{HEX}{{4}}-{version}{HEX}{{3}}-[89abAB]{HEX}{{3}}-{HEX}{{12}}")
    };
    let sources = [
        // The `?` makes the offset optional.
        ("date-time", format!("{DATE}[Tt ]{TIME}?")),
        ("time", format!("{TIME}?")),
        ("duration", DURATION.replace(r"\.", "[.,]")),
        ("name-email", format!("[^<>]*<{email}>|{email}")),
        ("email", email),
        ("uri", format!("{scheme}{rest}")),
        ("uri-reference", format!("({scheme}|(?![^/?#]*:)){rest}")),
        ("multi-host-uri", format!(r"{scheme}//\S*")),
        ("uuid1", uuid(1)),
        ("uuid3", uuid(3)),
        ("uuid4", uuid(4)),
        ("uuid5", uuid(5)),
        ("uuid6", uuid(6)),
        ("uuid7", uuid(7)),
        ("uuid8", uuid(8)),
        ("ipvanyaddress", format!("{ipv4}|{ipv6}")),
        ("ipvanyinterface", format!("{net4}|{net6}")),
        ("ipvanynetwork", format!("{net4}|{net6}")),
        ("ipv4interface", net4.clone()),
        ("ipv4network", net4),
        ("ipv6interface", net6.clone()),
        ("ipv6network", net6),
        ("base64", r"[A-Za-z0-9+/\r\n]*={0,2}\n?".to_owned()),
        ("base64url", r"[\w-]*={0,2}".to_owned()),
        ("fraction", r"-?\d+([./]\d+)?".to_owned()),
        ("jwt", r"[\w-]+\.[\w-]+\.[\w-]*".to_owned()),
    ];
    sources.map(|source| Format::new(source, true)).into()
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
