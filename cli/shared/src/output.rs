//! Command output: one JSON document with `--json`, otherwise text and tables. Progress goes to standard error, and only to a
//! terminal.
//!
//! Control characters are escaped, so user input (names, references) cannot inject terminal commands.

use std::borrow::Cow;
use std::io::{IsTerminal, Write};
use std::time::Duration;

use comfy_table::{ContentArrangement, Table, presets};
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;

use crate::streams::STDOUT;

/// A progress bar appears only if the work takes longer than this.
const BAR_AFTER: Duration = Duration::from_secs(1);

/// Prints results to standard output.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    /// Whether to print JSON instead of text.
    pub json: bool,
}

impl Output {
    /// Prints the result: `value` with `--json`, otherwise `text`.
    ///
    /// # Errors
    /// If standard output cannot be written. A broken pipe is not an error.
    pub fn result(
        self,
        value: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> anyhow::Result<()> {
        if self.json {
            line(&serde_json::to_string(value)?)
        } else {
            line(&plain(text().trim_end()))
        }
    }

    /// Like [`Self::result`], but keeps escape sequences such as colours. The text must not contain user input.
    ///
    /// # Errors
    /// As [`Self::result`].
    pub fn coloured(
        self,
        value: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> anyhow::Result<()> {
        match self.json {
            true => self.result(value, String::new),
            false => line(text().trim_end()),
        }
    }

    /// Prints text, except with `--json`.
    ///
    /// # Errors
    /// As [`Self::result`].
    pub fn print(self, text: &str) -> anyhow::Result<()> {
        if self.json {
            Ok(())
        } else {
            line(&plain(text))
        }
    }

    /// Shows the elapsed time of work whose length is unknown, until the result is dropped.
    #[must_use]
    pub fn spinner(self, what: &str) -> ProgressBar {
        let style = ProgressStyle::with_template("{spinner} {msg} ({elapsed})");
        self.bar(0, what)
            .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
    }

    /// Creates a progress bar, which is hidden with `--json` or without a terminal.
    #[must_use]
    pub fn bar(self, total: u64, what: &str) -> ProgressBar {
        if self.json || !std::io::stderr().is_terminal() {
            return ProgressBar::hidden();
        }
        let bar = ProgressBar::new(total);
        let template = "{msg} [{bar:40}] {pos}/{len} ({eta} left)";
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style.progress_chars("=> "));
        }
        bar.set_message(what.to_owned());
        bar.enable_steady_tick(BAR_AFTER);
        bar
    }
}

/// Escapes control characters and bidirectional overrides, so that the text cannot move the cursor, change colours or be
/// displayed out of order. Newlines and tabs are kept.
#[must_use]
pub fn plain(text: &str) -> Cow<'_, str> {
    let needs_escape = |c: char| {
        let is_layout = matches!(c, '\n' | '\t');
        let reorders = matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        (c.is_control() && !is_layout) || reorders
    };
    if !text.contains(needs_escape) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len() + 16);
    for c in text.chars() {
        match needs_escape(c) {
            true => escaped.extend(c.escape_unicode()),
            false => escaped.push(c),
        }
    }
    Cow::Owned(escaped)
}

fn line(text: &str) -> anyhow::Result<()> {
    write_stdout(format!("{text}\n").as_bytes())
}

/// Writes the bytes unchanged, also with `--json`.
///
/// # Errors
/// If the write fails. A reader that has left, such as `head`, is no error.
pub fn write_stdout(bytes: &[u8]) -> anyhow::Result<()> {
    match (&STDOUT).write_all(bytes) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        written => Ok(written?),
    }
}

/// A path for a suggested command, quoted if a shell would otherwise split or expand it.
#[must_use]
pub fn shell_word(path: &std::path::Path) -> String {
    let text = path.to_string_lossy();
    match text.contains(|c: char| !c.is_alphanumeric() && !"/._-+:@,=".contains(c)) {
        true => format!("'{}'", text.replace('\'', r"'\''")),
        false => text.into_owned(),
    }
}

/// The escape sequence that clears the screen; empty if standard output is not a terminal.
#[must_use]
pub fn clear_screen() -> &'static str {
    if std::io::stdout().is_terminal() {
        "\u{1b}[2J\u{1b}[H"
    } else {
        ""
    }
}

/// A table with a header.
pub fn table<I, T>(header: I) -> Table
where
    I: IntoIterator<Item = T>,
    T: Into<comfy_table::Cell>,
{
    let mut table = Table::new();
    table
        .load_style(presets::UTF8_FULL_CONDENSED)
        .set_content_arrangement(ContentArrangement::Dynamic)
        .set_header(header.into_iter().map(Into::into).collect::<Vec<_>>());
    table
}

/// Formats a number with thousands separators.
#[must_use]
pub fn with_commas(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a count with its noun, whose plural must end in a plain `s`.
pub fn counted(count: impl ToString + Copy, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// Joins items with `, `.
pub fn comma_separated(items: impl IntoIterator<Item = impl ToString>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terminal_control_characters_are_escaped() {
        assert_eq!(plain("Café\n\t\u{5d0} €"), "Café\n\t\u{5d0} €");
        for (name, shown) in [
            ("\u{1b}]0;owned\u{7}", "\\u{1b}]0;owned\\u{7}"),
            ("a\rb", "a\\u{d}b"),
            ("\u{9b}2J", "\\u{9b}2J"),
            ("\u{202e}txt", "\\u{202e}txt"),
        ] {
            assert_eq!(plain(name), shown);
        }
    }

    #[test]
    fn a_path_in_a_suggested_command_is_one_word() {
        for (path, word) in [
            ("/var/daten-ü", "/var/daten-ü"),
            ("my data", "'my data'"),
            ("$o'n", r"'$o'\''n'"),
        ] {
            assert_eq!(shell_word(path.as_ref()), word);
        }
    }

    #[test]
    fn numbers_get_thousands_separators() {
        for (number, text) in [
            (0, "0"),
            (999, "999"),
            (1_000, "1,000"),
            (1_234_567, "1,234,567"),
        ] {
            assert_eq!(with_commas(number), text);
        }
    }
}
