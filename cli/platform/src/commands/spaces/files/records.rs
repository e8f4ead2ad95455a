//! Splits text into lines or CSV records.
//!
//! The `csv` crate accepts an unclosed quote, which would join the following rows into one cell without an error.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek};

use super::text::bad_line;

const RECORD_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Copy, PartialEq)]
enum State {
    Plain,
    Quoted,
    Closed,
}

pub(super) struct Records {
    file: BufReader<File>,
    line: u64,
    /// Without one, each line is one cell, and quotes have no meaning.
    pub(super) separator: Option<u8>,
}

impl Records {
    pub(super) fn new(file: File) -> Self {
        Self {
            file: BufReader::new(file),
            line: 1,
            separator: None,
        }
    }

    /// Continues at the start of a line, counted from 1.
    pub(super) fn go_to(&mut self, line: u64) -> io::Result<()> {
        self.file.rewind()?;
        self.line = 1;
        while self.line < line && self.byte()?.is_some() {}
        Ok(())
    }

    fn byte(&mut self) -> io::Result<Option<u8>> {
        let byte = self.file.fill_buf()?.first().copied();
        self.file.consume(usize::from(byte.is_some()));
        if byte == Some(b'\n')
            || (byte == Some(b'\r') && self.file.fill_buf()?.first() != Some(&b'\n'))
        {
            self.line += 1;
        }
        Ok(byte)
    }

    /// The next record that is not blank, with its first line.
    pub(super) fn read(&mut self) -> anyhow::Result<Option<(u64, Vec<String>)>> {
        while !self.file.fill_buf()?.is_empty() {
            let (line, cells) = (self.line, self.record()?);
            if cells.iter().any(|cell| !cell.trim().is_empty()) {
                return Ok(Some((line, cells)));
            }
        }
        Ok(None)
    }

    fn record(&mut self) -> anyhow::Result<Vec<String>> {
        let (line, mut state) = (self.line, State::Plain);
        let (mut cells, mut cell) = (Vec::new(), Vec::new());
        for _ in 0..RECORD_BYTES_MAX {
            match (state, self.byte()?) {
                (State::Quoted, Some(b'"')) => state = State::Closed,
                (State::Quoted, Some(byte)) => cell.push(byte),
                (State::Plain | State::Closed, None | Some(b'\n' | b'\r')) => {
                    cells.push(String::from_utf8(cell)?);
                    return Ok(cells);
                }
                (_, Some(byte)) if Some(byte) == self.separator => {
                    cells.push(String::from_utf8(std::mem::take(&mut cell))?);
                    state = State::Plain;
                }
                (State::Closed, Some(b'"')) => {
                    cell.push(b'"');
                    state = State::Quoted;
                }
                (State::Closed, Some(b' ')) => {}
                (State::Quoted | State::Closed, _) => {
                    return Err(bad_line(
                        line,
                        "a quote is not closed at the end of its cell; within a cell, write it twice",
                    ));
                }
                (State::Plain, Some(b'"'))
                    if self.separator.is_some() && cell.trim_ascii().is_empty() =>
                {
                    cell.clear();
                    state = State::Quoted;
                }
                (State::Plain, Some(byte)) => cell.push(byte),
            }
        }
        Err(bad_line(
            line,
            "longer than 1 MiB: put each entry on its own line, and close each quote",
        ))
    }
}
