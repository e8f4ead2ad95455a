//! Copies the segments of a ring's recording that show a lot, and describes what they lack.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;

use anyhow::Context as _;
use app_rules::Moment;
use app_rules::auctions::saleroom::Recording;
use grid_core::Timestamp;

use super::selection::{Selection, Span};
use crate::video::hash_file;

/// A shorter time between two segments is no interruption, in ms. A segment's end is only its file's modification time.
const GAP_MS_MIN: u64 = 1_000;

#[derive(Debug, Default)]
pub(super) struct Clip {
    /// The copies, relative to the export's folder.
    pub(super) files: Vec<String>,
    /// Sentences that locate each hammer and name the missing parts.
    pub(super) notes: Vec<String>,
    /// Whether a logged segment has no file.
    pub(super) lacks_files: bool,
}

fn name_of(segment: &Recording) -> String {
    format!("video/ring-{}-{}", segment.ring, segment.file)
}

impl Clip {
    pub(super) fn copy(
        selection: &Selection,
        recordings: &Path,
        out: &Path,
    ) -> anyhow::Result<Self> {
        let (mut clip, mut copied, mut seen) = (Self::default(), Vec::new(), BTreeSet::new());
        // If a file was logged twice, its first hash counts.
        let segments = selection.segments.iter();
        for segment in segments.filter(|segment| seen.insert(name_of(segment))) {
            if clip.add(segment, recordings, out)? {
                copied.push(segment);
            }
        }
        copied.sort_by_key(|segment| segment.started_at);
        for span in &selection.spans {
            clip.notes.extend(describe(span, &copied));
        }
        if selection.spans.is_empty() {
            let note = "There is no video, because no clerk has opened this lot.";
            clip.notes.push(note.to_owned());
        }
        Ok(clip)
    }

    /// Returns whether the segment's file exists and has the logged hash.
    fn add(&mut self, segment: &Recording, recordings: &Path, out: &Path) -> anyhow::Result<bool> {
        let name = name_of(segment);
        anyhow::ensure!(
            !segment.file.contains('/'),
            "a recording's name is a path, so the database was edited; see `grid audit verify`"
        );
        let ring_folder = recordings.join(format!("{}_{}", segment.sale_id, segment.ring));
        let (source, copy) = (ring_folder.join(&segment.file), out.join(&name));
        fs::create_dir_all(out.join("video"))?;
        // `fs::copy` would keep the recording's permissions, and a recipient could not read the copy.
        let opened = File::open(&source);
        match opened.and_then(|mut file| io::copy(&mut file, &mut File::create(&copy)?)) {
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.lacks_files = true;
                self.notes.push(format!(
                    "{name} is left out: it was recorded, but its file is gone. Its retention period may have passed."
                ));
                return Ok(false);
            }
            Err(error) => {
                return Err(error).with_context(|| format!("cannot copy {}", source.display()));
            }
        }
        if hash_file(&copy)?.0 != segment.sha256 {
            fs::remove_file(&copy)?;
            self.notes.push(format!(
                "{name} is left out: its file was CHANGED after its hash was logged."
            ));
            return Ok(false);
        }
        self.files.push(name);
        Ok(true)
    }
}

/// `segments` are sorted by their start.
fn describe(span: &Span, segments: &[&Recording]) -> Vec<String> {
    let segments = || segments.iter().filter(|segment| segment.ring == span.ring);
    let (ring, from, to) = (span.ring, Moment(span.from), Moment(span.to));
    let mut notes = vec![format!(
        "The lot was open in ring {ring} from {from} to {to}."
    )];
    let covered = segments().map(|segment| (segment.started_at.0, segment.ended_at.0));
    notes.extend(
        gaps(span, covered).into_iter().map(|(from, to)| {
            format!("There is no video from {} to {}.", Moment(from), Moment(to))
        }),
    );
    let last = segments().rfind(|segment| (segment.started_at..=segment.ended_at).contains(&to));
    match last.filter(|_| span.ends_with_hammer) {
        Some(segment) => {
            let ms = span.to.millis_since(segment.started_at.0);
            let (seconds, tenths, name) = (ms / 1_000, ms % 1_000 / 100, name_of(segment));
            notes.push(format!("The hammer is about {seconds}.{tenths} s into {name}."));
        }
        None if span.ends_with_hammer => notes.push(
            "No segment shows the hammer. A segment is logged when it has ended, so a later export may have it."
                .to_owned(),
        ),
        None => {}
    }
    notes
}

/// The parts of a span that lie in none of the `covered` intervals, which are sorted by their start.
fn gaps(
    span: &Span,
    covered: impl Iterator<Item = (Timestamp, Timestamp)>,
) -> Vec<(Timestamp, Timestamp)> {
    let (mut gaps, mut reached) = (Vec::new(), span.from);
    for (from, to) in covered.chain([(span.to, span.to)]) {
        let from = from.min(span.to);
        if from.millis_since(reached) >= GAP_MS_MIN {
            gaps.push((reached, from));
        }
        reached = reached.max(to);
    }
    gaps
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All times are in seconds. The lot is open from 100 to 200.
    fn gaps_of(covered: &[(u64, u64)]) -> Vec<(u64, u64)> {
        let at = |seconds: u64| Timestamp::from_millis(seconds * 1_000);
        let span = Span {
            ring: 1,
            from: at(100),
            to: at(200),
            ends_with_hammer: true,
        };
        let found = gaps(&span, covered.iter().map(|(from, to)| (at(*from), at(*to))));
        let seconds = |at: Timestamp| at.as_millis() / 1_000;
        let found = found.into_iter();
        found.map(|it| (seconds(it.0), seconds(it.1))).collect()
    }

    #[test]
    fn only_uncovered_time_within_the_span_is_a_gap() {
        assert_eq!(gaps_of(&[]), [(100, 200)]);
        assert_eq!(gaps_of(&[(90, 150), (149, 210)]), []);
        assert_eq!(gaps_of(&[(30, 95), (205, 265)]), [(100, 200)]);
        assert_eq!(
            gaps_of(&[(110, 150), (120, 130), (160, 190)]),
            [(100, 110), (150, 160), (190, 200)]
        );
    }
}
