//! Sets up logging to standard error.
//!
//! Log lines may contain untrusted input. Control characters are escaped, so that they cannot control the reader's terminal.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::panic::PanicHookInfo;
use std::time::Duration;

use cli_shared::output::plain;
use cli_shared::streams::{self, STDERR};
use tracing::Subscriber;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, fmt};

use crate::cli::Command;
use crate::security::audit_log;

/// How long a panic waits for its message to be written, in case the process aborts next.
const PANIC_WAIT: Duration = Duration::from_millis(100);

/// Writes the queued lines when `main` returns or unwinds.
pub(crate) struct FinishOnDrop;

impl Drop for FinishOnDrop {
    fn drop(&mut self) {
        streams::finish();
    }
}

/// Installs the logger. Nodes and gateways default to level `info`, and other commands to `warn`.
pub(crate) fn init(command: &Command) -> io::Result<()> {
    if command.is_server() || matches!(command, Command::Up(_)) {
        streams::detach()?;
        std::panic::set_hook(Box::new(report_panic));
    }
    let default = if command.is_server() {
        "info,openraft=error,audit=off"
    } else {
        "warn"
    };
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(default));
    tracing_subscriber::registry()
        .with(lines(command.logs_json(), || &STDERR).with_filter(filter))
        .with(audit_log::layer())
        .with(super::recent_errors::layer("openraft"))
        .init();
    Ok(())
}

/// Replaces the default hook, which blocks on standard error. A node survives most panics, so it must not hang in one.
fn report_panic(panic: &PanicHookInfo<'_>) {
    let thread = std::thread::current();
    let mut text = format!(
        "thread '{}' {panic}\n",
        thread.name().unwrap_or("<unnamed>")
    );
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        text += &format!("stack backtrace:\n{backtrace}");
    }
    // Writes to a detached stream cannot fail.
    let _ = PlainLines(&STDERR).write_all(text.as_bytes());
    STDERR.drain(PANIC_WAIT);
}

/// A layer that writes text or JSON lines to the writer that `open` returns.
fn lines<S, W>(
    is_json: bool,
    open: impl Fn() -> W + Send + Sync + 'static,
) -> Box<dyn Layer<S> + Send + Sync>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    W: Write + 'static,
{
    let lines = fmt::layer().with_ansi(false);
    let lines = lines.with_writer(move || PlainLines(open()));
    match is_json {
        true => lines.json().boxed(),
        false => lines.boxed(),
    }
}

/// Escapes control characters. Each `write` call receives one whole line.
struct PlainLines<W>(W);

impl<W: Write> Write for PlainLines<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(line);
        self.0.write_all(plain(&text).as_bytes())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Seek};

    use super::*;

    #[test]
    fn control_characters_in_log_lines_are_escaped() {
        let mut log = tempfile::tempfile().expect("temporary file");
        let name = "\u{1b}[2Jmanager";
        for is_json in [false, true] {
            let file = log.try_clone().expect("a file");
            let open = move || file.try_clone().expect("a file");
            let subscriber = tracing_subscriber::registry().with(lines(is_json, open));
            let emit = || tracing::warn!(%name, "{name} came");
            tracing::subscriber::with_default(subscriber, emit);
        }
        log.rewind().expect("a file");
        let mut text = String::new();
        log.read_to_string(&mut text).expect("text");
        assert_eq!(text.matches("[2Jmanager").count(), 4, "{text:?}");
        assert!(!text.contains('\u{1b}'), "{text:?}");
        assert_eq!(text.lines().count(), 2, "{text:?}");
    }
}
