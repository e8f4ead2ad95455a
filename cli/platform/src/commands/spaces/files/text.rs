//! Copies a file of any encoding into a temporary UTF-8 file, which cannot change between two passes.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::Path;

use anyhow::Context as _;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use cli_shared::failure::Failure;
use encoding_rs::{DecoderResult, Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use processing_unit::units::Json;
use processing_unit::units::limits::VALUE_BYTES_MAX;

const CHUNK_BYTES: u64 = 1 << 20;
/// Workbooks, gzip and PDF.
const MAGIC_NUMBERS: [&[u8]; 4] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0", b"\x1f\x8b", b"%PDF-"];
pub(super) const NO_ROOM: &str = "cannot write a temporary file; set TMPDIR to a folder with room";

pub(super) fn bad_line(line: u64, reason: &str) -> anyhow::Error {
    Failure::BadInput(format!("line {line}: {reason}")).into()
}

/// `None` if the start of a file does not reveal its encoding.
fn marked_encoding(start: &[u8]) -> Option<&'static Encoding> {
    match start {
        [1..=127, 0, ..] => Some(UTF_16LE),
        [0, 1..=127, ..] => Some(UTF_16BE),
        _ => Encoding::for_bom(start).map(|(encoding, _)| encoding),
    }
}

/// Only Windows-1252 is guessed, since a wrong guess would corrupt names.
fn is_windows_1252(bytes: &[u8]) -> bool {
    let (mut letters, mut broken) = (0, 0);
    for chunk in bytes.utf8_chunks() {
        letters += chunk.valid().chars().filter(|c| !c.is_ascii()).count();
        broken += usize::from(!chunk.invalid().is_empty());
    }
    if letters >= broken {
        return false;
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, false);
    detector.guess(None, Utf8Detection::Deny).decode(bytes).0 == WINDOWS_1252.decode(bytes).0
}

/// Returns the copy and the number of its lines. The path `-` is standard input.
pub(super) fn decode(
    path: &Path,
    mut known: Option<&'static Encoding>,
    notes: &mut Vec<String>,
) -> anyhow::Result<(File, u64)> {
    let unreadable =
        |error: io::Error| Failure::BadInput(format!("cannot read {}: {error}", path.display()));
    let mut source: Box<dyn Read> = match path == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(File::open(path).map_err(unreadable)?),
    };
    let mut read = |length: u64, chunk: &mut Vec<u8>| {
        source
            .by_ref()
            .take(length)
            .read_to_end(chunk)
            .map_err(unreadable)
    };
    let mut chunk = Vec::new();
    read(CHUNK_BYTES, &mut chunk)?;
    if MAGIC_NUMBERS.iter().any(|start| chunk.starts_with(start)) {
        return Err(bad_line(
            1,
            "this is not text: unpack it, or save it as CSV",
        ));
    }
    known = marked_encoding(&chunk).or(known);
    let mut decoder = known.unwrap_or(UTF_8).new_decoder_with_bom_removal();
    let (mut copy, mut line) = (tempfile::tempfile().context(NO_ROOM)?, 1);
    // Some files end their lines with a carriage return alone.
    let mut returns = 0;
    loop {
        if known.is_none() && !chunk.is_ascii() {
            // The first letter beyond ASCII may be cut off at the end of the chunk.
            read(CHUNK_BYTES, &mut chunk)?;
            if is_windows_1252(&chunk) {
                notes.push("read as Windows-1252; --encoding names another code page".to_owned());
                decoder = WINDOWS_1252.new_decoder_without_bom_handling();
            }
            known = Some(decoder.encoding());
        }
        let room = decoder.max_utf8_buffer_length_without_replacement(chunk.len());
        let mut text = String::with_capacity(room.unwrap_or_default());
        let (result, _) =
            decoder.decode_to_string_without_replacement(&chunk, &mut text, chunk.is_empty());
        line += text.matches('\n').count() as u64;
        returns += text.matches('\r').count() as u64;
        if result != DecoderResult::InputEmpty {
            let name = decoder.encoding().name();
            return Err(bad_line(
                line,
                &format!("not {name}: save the file as UTF-8, or import it with --encoding"),
            ));
        }
        copy.write_all(text.as_bytes()).context(NO_ROOM)?;
        if chunk.is_empty() {
            copy.rewind()?;
            return Ok((copy, u64::max(line, returns + 1)));
        }
        chunk.clear();
        read(CHUNK_BYTES, &mut chunk)?;
    }
}

/// Reads a file with one JSON value.
pub(crate) fn read_json(path: &Path) -> anyhow::Result<Json> {
    let (file, _) = decode(path, Some(UTF_8), &mut Vec::new())?;
    let mut bytes = Vec::new();
    file.take(CHUNK_BYTES + 1).read_to_end(&mut bytes)?;
    // Indentation does not count towards the limit.
    let compact = Json::parse_value(&bytes, CHUNK_BYTES as usize);
    compact
        .and_then(|json| Json::parse(json.as_str().as_bytes(), VALUE_BYTES_MAX))
        .map_err(|reason| {
            let place = serde_json::from_slice::<Json>(&bytes)
                .err()
                .map(|error| format!(": {error}"));
            Failure::BadInput(format!(
                "{} {reason}{}",
                path.display(),
                place.unwrap_or_default()
            ))
            .into()
        })
}
