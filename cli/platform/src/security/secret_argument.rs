//! Keeps the password of `--database-url` off the command line, which all local users can read.
//!
//! The program re-executes itself with the password masked in its arguments and the full URL in its environment, which only the
//! process's owner can read. Other users can see the password until then; `DATABASE_URL` avoids even that.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

const OPTION: &str = "--database-url";
/// Carries the full URL across the `exec`.
const VARIABLE: &str = "GRID_WHOLE_DATABASE_URL";
/// Replaces the password.
const HIDDEN: &str = "***";

/// Masks the password in a URL.
pub(crate) fn without_password(url: &str) -> String {
    let mut shown = url.to_owned();
    if let Some(begin) = url.find("://").map(|place| place + 3) {
        let end = url[begin..].find(['/', '?', '#']);
        let authority = &url[begin..end.map_or(url.len(), |end| begin + end)];
        if let Some(at) = authority.rfind('@')
            && let Some(colon) = authority[..at].find(':')
        {
            shown.replace_range(begin + colon + 1..begin + at, HIDDEN);
        }
    }
    const PARAMETER: &str = "password=";
    if let Some(begin) = shown.find(PARAMETER).map(|place| place + PARAMETER.len()) {
        let end = shown[begin..]
            .find('&')
            .map_or(shown.len(), |end| begin + end);
        shown.replace_range(begin..end, HIDDEN);
    }
    shown
}

/// The index of the argument that holds the URL, and the URL's offset within it.
fn find(arguments: &[OsString]) -> Option<(usize, usize)> {
    let texts = arguments.iter().map(|argument| argument.to_str());
    for (place, text) in texts.enumerate() {
        let Some(rest) = text.and_then(|text| text.strip_prefix(OPTION)) else {
            continue;
        };
        if rest.is_empty() && place + 1 < arguments.len() {
            return Some((place + 1, 0));
        }
        if rest.starts_with('=') {
            return Some((place, OPTION.len() + 1));
        }
    }
    None
}

/// The process's arguments with the full URL. Re-executes the program first if they expose a password.
pub(crate) fn arguments() -> Vec<OsString> {
    let mut arguments: Vec<OsString> = std::env::args_os().collect();
    let Some((place, begin)) = find(&arguments) else {
        return arguments;
    };
    let Some(text) = arguments[place].to_str().map(str::to_owned) else {
        return arguments;
    };
    let (option, url) = text.split_at(begin);
    let from_environment = std::env::var(VARIABLE).ok();
    if let Some(whole) = from_environment.filter(|whole| without_password(whole) == url) {
        arguments[place] = format!("{option}{whole}").into();
        return arguments;
    }
    let shown = without_password(url);
    if shown != url
        && let Ok(program) = std::env::current_exe()
    {
        let whole = url.to_owned();
        let mut shown_arguments = arguments.clone();
        shown_arguments[place] = format!("{option}{shown}").into();
        // `exec` returns only on failure; the program then continues with its original arguments.
        let _ = Command::new(program)
            .arg0(&shown_arguments[0])
            .args(&shown_arguments[1..])
            .env(VARIABLE, whole)
            .exec();
    }
    arguments
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_password_is_redacted() {
        for (url, shown) in [
            (
                "postgres://grid:s:e@cret@sql/grid",
                "postgres://grid:***@sql/grid",
            ),
            (
                "postgres://grid@sql:5432/grid",
                "postgres://grid@sql:5432/grid",
            ),
            (
                "postgres://sql/grid?user=a&password=b&x=c",
                "postgres://sql/grid?user=a&password=***&x=c",
            ),
            ("postgres://sql/a:b@c", "postgres://sql/a:b@c"),
            ("no address", "no address"),
        ] {
            assert_eq!(without_password(url), shown);
            assert_eq!(without_password(shown), shown, "once is enough");
        }
    }

    #[test]
    fn the_url_is_found_in_both_option_syntaxes() {
        let find = |arguments: &[&str]| {
            let arguments: Vec<OsString> = arguments.iter().map(OsString::from).collect();
            find(&arguments)
        };
        assert_eq!(find(&["grid", "up", "--database-url", "u"]), Some((3, 0)));
        assert_eq!(find(&["grid", "--database-url=u", "up"]), Some((1, 15)));
        assert_eq!(find(&["grid", "up", "--database-url"]), None);
        assert_eq!(find(&["grid", "up", "--database-urls=u"]), None);
    }
}
