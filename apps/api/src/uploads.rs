//! Parses the files that staff upload, one at a time and outside the threads that serve requests.

use gateway::{ErrorCode, Failure};
use sheets::InputError;
use tokio::sync::Semaphore;

/// The most errors that a response lists. It counts the rest.
const ERRORS_LISTED_MAX: usize = 20;
/// Errors quote the file, so they are truncated to this length.
const ERROR_BYTES_MAX: usize = 400;
/// The retry delay for a rejected caller, in ms.
const RETRY_AFTER_MS: u64 = 1_000;

/// The files that are being parsed or are waiting; one more is rejected. The limit is for the process, whose memory they take.
static QUEUE_PERMITS: Semaphore = Semaphore::const_new(8);
/// One file is parsed at a time, so that buyers keep the other cores.
static PARSER_PERMIT: Semaphore = Semaphore::const_new(1);

pub(crate) async fn parse<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let busy = || {
        let text = "many files are being read: send this one again in a moment";
        Failure::retry_after(ErrorCode::Overloaded, text, RETRY_AFTER_MS)
    };
    let queue_permit = QUEUE_PERMITS.try_acquire().map_err(|_| busy())?;
    let parser_permit = PARSER_PERMIT.acquire().await.map_err(|_| busy())?;
    let parsing = tokio::task::spawn_blocking(move || {
        // The work goes on when its client has gone.
        let _held = (queue_permit, parser_permit);
        work()
    });
    let panicked = |_| {
        Err(Failure::bad_request(
            "the file cannot be read: export it again",
        ))
    };
    parsing.await.unwrap_or_else(panicked)
}

/// The first errors, one per line.
pub(crate) fn error_lines(errors: &[InputError]) -> Vec<String> {
    let first = errors.iter().take(ERRORS_LISTED_MAX).map(|error| {
        let mut line = error.to_string().replace(char::is_control, " ");
        line.truncate(line.floor_char_boundary(ERROR_BYTES_MAX));
        line
    });
    let mut lines: Vec<String> = first.collect();
    if let more @ 1.. = errors.len() - lines.len() {
        lines.push(format!("and {more} more"));
    }
    lines
}
