//! Standard output and standard error. A command writes to them directly. A server [detaches](detach) them, so that a reader that
//! stalls, or a log file on a hung disk, cannot block it.
//!
//! ```text
//!   any thread ─► queue (bounded in bytes) ─► one thread ─► pipe, terminal or file
//! ```
//!
//! A full queue drops its oldest lines, because the newest explain an exit. The number of dropped lines is logged as soon as the
//! stream works again.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const QUEUE_BYTES_MAX: usize = 4 << 20;
/// How long an exiting process waits for the reader of each stream.
const EXIT_WAIT: Duration = Duration::from_secs(1);

/// The process's standard output.
pub static STDOUT: Stream = Stream::new("stdout", |line| {
    let mut out = io::stdout().lock();
    out.write_all(line).and_then(|()| out.flush())
});
/// The process's standard error.
pub static STDERR: Stream = Stream::new("stderr", |line| io::stderr().write_all(line));

/// Makes all later writes non-blocking. Call it once, and call [`finish`] before the process exits.
///
/// # Errors
/// If a thread cannot be started.
pub fn detach() -> io::Result<()> {
    STDOUT.detach()?;
    STDERR.detach()
}

/// Waits a bounded time for the queued lines to be written.
pub fn finish() {
    for stream in [&STDOUT, &STDERR] {
        stream.drain(EXIT_WAIT);
    }
}

/// An output stream. Each `write` is kept or dropped as a whole, so it should be one complete line.
#[derive(Debug)]
pub struct Stream {
    name: &'static str,
    sink: fn(&[u8]) -> io::Result<()>,
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Debug)]
struct Queue {
    is_detached: bool,
    /// Whether a line is queued or being written.
    is_busy: bool,
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    dropped_lines: u64,
}

impl Queue {
    fn push(&mut self, line: &[u8]) {
        while self.bytes + line.len() > QUEUE_BYTES_MAX && self.pop().is_some() {
            self.dropped_lines += 1;
        }
        self.bytes += line.len();
        self.lines.push_back(line.to_vec());
    }

    fn pop(&mut self) -> Option<Vec<u8>> {
        let line = self.lines.pop_front()?;
        self.bytes -= line.len();
        Some(line)
    }
}

impl Stream {
    const fn new(name: &'static str, sink: fn(&[u8]) -> io::Result<()>) -> Self {
        Self {
            name,
            sink,
            queue: Mutex::new(Queue {
                is_detached: false,
                is_busy: false,
                lines: VecDeque::new(),
                bytes: 0,
                dropped_lines: 0,
            }),
            changed: Condvar::new(),
        }
    }

    /// The lines that were lost to a full queue or a failed write.
    pub fn dropped_lines(&self) -> u64 {
        self.queue().dropped_lines
    }

    /// Waits at most `timeout` for the queued lines to be written, and returns whether they were.
    pub fn drain(&self, timeout: Duration) -> bool {
        let waited = self
            .changed
            .wait_timeout_while(self.queue(), timeout, |queue| queue.is_busy);
        waited.is_ok_and(|(queue, _)| !queue.is_busy)
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn detach(&'static self) -> io::Result<()> {
        let thread = std::thread::Builder::new().name(self.name.to_owned());
        thread.spawn(move || self.write_queued())?;
        self.queue().is_detached = true;
        Ok(())
    }

    fn write_queued(&self) {
        let mut reported = 0;
        loop {
            if (self.sink)(&self.next_line()).is_err() {
                self.queue().dropped_lines += 1;
                continue;
            }
            // A report in a queue that is still full would only displace another line.
            let has_room = self.queue().bytes < QUEUE_BYTES_MAX / 2;
            let lines = self.dropped_lines() - reported;
            if lines > 0 && has_room {
                reported += lines;
                tracing::error!(
                    stream = self.name,
                    lines,
                    "lines were dropped: check the log collector, or the log file's disk"
                );
            }
        }
    }

    fn next_line(&self) -> Vec<u8> {
        let mut queue = self.queue();
        loop {
            if let Some(line) = queue.pop() {
                return line;
            }
            queue.is_busy = false;
            self.changed.notify_all();
            queue = self
                .changed
                .wait(queue)
                .unwrap_or_else(PoisonError::into_inner);
        }
    }
}

impl Write for &Stream {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut queue = self.queue();
        if queue.is_detached {
            queue.push(line);
            if !std::mem::replace(&mut queue.is_busy, true) {
                self.changed.notify_all();
            }
        } else {
            drop(queue);
            (self.sink)(line)?;
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stalled_reader_loses_the_oldest_lines_and_blocks_no_writer() {
        static READ: Mutex<Vec<u8>> = Mutex::new(Vec::new());
        static STREAM: Stream = Stream::new("test", |line| {
            READ.lock().unwrap().push(line[0]);
            Ok(())
        });
        STREAM.detach().unwrap();
        let stall = READ.lock().unwrap();
        for number in 0..10 {
            (&STREAM)
                .write_all(&vec![number; QUEUE_BYTES_MAX / 4])
                .unwrap();
        }
        assert!(!STREAM.drain(Duration::ZERO));
        drop(stall);
        assert!(STREAM.drain(Duration::from_secs(60)));
        let read = READ.lock().unwrap();
        assert!(read.ends_with(&[6, 7, 8, 9]) && read.len() <= 5, "{read:?}");
        assert_eq!(STREAM.dropped_lines(), 10 - read.len() as u64);
    }
}
