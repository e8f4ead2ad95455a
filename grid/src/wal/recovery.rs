//! Reads the log at startup to recover its votes, marks and entries, and the position of the next record.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use super::error::io_error;
use super::header::{HEADER_BYTES, Header};
use super::locations::{Locations, RecordLocation};
use super::manifest::Bounds;
use super::read_ahead::ReadAhead;
use super::record::{self, ALIGNMENT, Kind, ParsedRecord};
use super::scan::{Buffers, FoundRecord, ScannedSegment};
use super::segment::Segment;
use super::{RecoveredGroup, TornTail, WalError, WalOptions, checkpoint, manifest};
use crate::platform::fs::{self, File, FileExt as _};

/// The position at which the writer continues.
#[derive(Debug)]
pub(super) struct Tail {
    /// The last segment, if there is one, and the end of its last record.
    pub(super) segment: Option<(Arc<Segment>, u64)>,
    /// The number of the last record.
    pub(super) number: u64,
}

#[derive(Debug)]
pub(super) struct Recovery {
    pub(super) groups: BTreeMap<u32, RecoveredGroup>,
    pub(super) entries: BTreeMap<u32, Locations>,
    pub(super) segments: BTreeMap<u64, Arc<Segment>>,
    pub(super) torn_tail: Option<TornTail>,
    pub(super) tail: Tail,
}

/// Reads all segments in order.
///
/// # Errors
/// See [`WalError`]. A corrupt log is left unchanged on disk.
pub(super) fn recover(options: &WalOptions) -> Result<Recovery, WalError> {
    let mut recovery = Recovery {
        groups: BTreeMap::new(),
        entries: BTreeMap::new(),
        segments: BTreeMap::new(),
        torn_tail: None,
        tail: Tail {
            segment: None,
            number: 0,
        },
    };
    let files = segment_files(options)?;
    let bounds = check_against_manifest(options, &files)?;
    let last = files.keys().next_back().copied();
    let mut expected = files.keys().next().copied();
    let paths: Vec<_> = files.values().cloned().collect();
    let mut read_ahead = ReadAhead::start(&paths, options.cache_bytes_max)
        .map_err(io_error("read", &options.directory))?;
    let mut torn = None;
    let mut unused_segment = None;
    let mut bad_end = None;
    for (number, path) in files {
        let corrupt = |what: &str| damage(&path, 0, what);
        if expected != Some(number) {
            return Err(corrupt("the segment before this one is missing"));
        }
        expected = Some(number + 1);
        let is_last = last == Some(number);
        let Some(read) = read_ahead.next() else {
            return Err(corrupt("the segment was not read"));
        };
        let ScannedSegment {
            file,
            header,
            buffers,
            end,
            is_bad,
        } = read?;
        let bytes = &buffers.bytes;
        let is_manifest_newest = bounds.is_some_and(|bounds| bounds.newest == number);
        if is_manifest_newest
            && bounds.is_some_and(|bounds| (bytes.len() as u64) < bounds.newest_bytes)
        {
            return Err(damage(&path, bytes.len(), "the end of the file is missing"));
        }
        let header = match header {
            Ok(Some(header)) => header,
            // A header is synced before its segment's first record. So a torn header without records means that the segment was
            // never used.
            Ok(None) | Err(WalError::Corrupt { .. })
                if is_last
                    && !is_manifest_newest
                    && (recovery.tail.segment.is_some() || number == 1)
                    && bytes
                        .iter()
                        .skip(HEADER_BYTES as usize)
                        .all(|byte| *byte == 0) =>
            {
                bad_end.map_or(Ok(()), Err)?;
                unused_segment = Some(path);
                break;
            }
            Ok(None) => return Err(corrupt("the segment's header is missing")),
            Err(error) => return Err(error),
        };
        check_owner(options, &header, &path)?;
        let previous_number = header.first_number.checked_sub(1);
        let previous_number =
            previous_number.filter(|n| recovery.segments.is_empty() || *n == recovery.tail.number);
        if header.segment != number {
            return Err(corrupt("the file has another segment's name"));
        }
        let Some(previous_number) = previous_number else {
            return Err(
                bad_end.unwrap_or_else(|| corrupt("records are missing before this segment"))
            );
        };
        recovery.tail.number = previous_number;
        let segment = Arc::new(Segment {
            path,
            file,
            header,
            bytes: bytes.len() as u64,
            records: OnceLock::new(),
        });
        recovery.replay(&segment, &buffers)?;
        bad_end =
            (is_bad && !is_last).then(|| damage(&segment.path, end, "a record fails its checksum"));
        // With leftovers, only the next header shows whether a record is lost, or just the end marker.
        if let Some(error) = bad_end.take_if(|_| !header.has_leftovers) {
            return Err(error);
        }
        if is_last {
            torn = recovery.find_torn(&segment, bytes, end)?;
        }
        recovery.segments.insert(number, Arc::clone(&segment));
        recovery.tail.segment = Some((segment, end as u64));
        read_ahead.done(buffers);
    }
    // A truncation may have left a record whose remaining entries are all purged.
    recovery.drop_purged();
    recovery.check_complete()?;
    recovery.repair_and_sync(options, torn, unused_segment.as_deref())?;
    Ok(recovery)
}

fn check_owner(options: &WalOptions, header: &Header, file: &Path) -> Result<(), WalError> {
    let (grid_id, node_id) = (header.grid_id, header.node_id);
    match (grid_id, node_id) == (options.grid_id, options.node_id) {
        true => Ok(()),
        false => Err(WalError::ForeignLog {
            file: file.to_owned(),
            grid_id,
            node_id,
        }),
    }
}

fn damage(file: &Path, offset: usize, what: &str) -> WalError {
    WalError::Corrupt {
        file: file.to_owned(),
        offset: offset as u64,
        what: what.to_owned(),
    }
}

fn segment_files(options: &WalOptions) -> Result<BTreeMap<u64, PathBuf>, WalError> {
    let directory = &options.directory;
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(directory).map_err(io_error("read", directory))? {
        let path = entry.map_err(io_error("read", directory))?.path();
        if path.extension().is_none_or(|extension| extension != "seg") {
            continue;
        }
        let number = Segment::number_of(&path)
            .ok_or_else(|| damage(&path, 0, "the file's name is not a segment's"))?;
        files.insert(number, path);
    }
    Ok(files)
}

/// Returns the manifest's bounds. Rejects a log that has lost its first segment, its last segment or its manifest. If there are
/// no segments at all, the node's identity distinguishes a new disk from an emptied one.
fn check_against_manifest(
    options: &WalOptions,
    files: &BTreeMap<u64, PathBuf>,
) -> Result<Option<Bounds>, WalError> {
    let directory = &options.directory;
    let Some((first, last)) = files.keys().next().zip(files.keys().next_back()) else {
        return Ok(None);
    };
    let bounds = manifest::read(directory).map_err(io_error("read the manifest in", directory))?;
    let Some(bounds) = bounds else {
        return match options.has_manifest {
            false => Ok(None),
            true => Err(damage(
                &manifest::path(directory),
                0,
                "the manifest is gone or unreadable, and perhaps the end of the log with it",
            )),
        };
    };
    let missing = if *first > bounds.oldest {
        bounds.oldest
    } else if *last < bounds.newest {
        bounds.newest
    } else {
        return Ok(Some(bounds));
    };
    let path = Segment::path(directory, missing);
    Err(damage(&path, 0, "the segment is missing"))
}

impl Recovery {
    /// Applies one segment's records to the recovered state.
    fn replay(&mut self, segment: &Segment, read: &Buffers) -> Result<(), WalError> {
        for found in &read.records {
            let corrupt = |what: &str| damage(&segment.path, found.offset as usize, what);
            if found.number != self.tail.number + 1 {
                return Err(corrupt("a record is missing before this one"));
            }
            self.tail.number = found.number;
            self.apply_record(segment.header.segment, found, found.body(&read.bytes))
                .ok_or_else(|| corrupt("a record does not fit those before it"))?;
        }
        Ok(())
    }

    /// Decides whether the bytes at `offset` of the last segment are a torn tail.
    fn find_torn(
        &self,
        segment: &Segment,
        bytes: &[u8],
        offset: usize,
    ) -> Result<Option<TornTail>, WalError> {
        let rest = bytes.get(offset..).unwrap_or_default();
        let Some(last) = last_nonzero(rest) else {
            return Ok(None);
        };
        // If a later record shows that this one had already been synced, this is corruption and not a torn write.
        let missing = self.tail.number + 1;
        let (header, mut found_upto) = (&segment.header, 0);
        for at in (ALIGNMENT..=last).step_by(ALIGNMENT) {
            if record::may_be_after(&rest[at..], header, missing)
                && let ParsedRecord::Record(later) = record::read(&rest[at..], header)
            {
                if later.synced >= missing {
                    let what =
                        format!("record {missing} fails its checksum, and later ones follow");
                    return Err(damage(&segment.path, offset, &what));
                }
                found_upto = at + later.span;
            }
        }
        let bytes = match record::read(rest, header) {
            _ if !header.has_leftovers => last + 1,
            ParsedRecord::Record(first) if first.kind == Kind::End && found_upto == 0 => {
                return Ok(None);
            }
            // Only a valid record can be told from leftovers.
            _ => found_upto.max(ALIGNMENT),
        };
        let (offset, bytes) = (offset as u64, bytes as u64);
        Ok(Some(TornTail {
            file: segment.path.clone(),
            offset,
            bytes,
        }))
    }

    /// Rejects a log whose oldest segments are missing.
    fn check_complete(&self) -> Result<(), WalError> {
        let Some(oldest) = self.segments.values().next() else {
            return Ok(());
        };
        for (group, locations) in &self.entries {
            let Some(first) = locations.first() else {
                continue;
            };
            let purged = self
                .groups
                .get(group)
                .and_then(|state| state.purged.as_ref());
            let is_complete = match purged {
                Some((purged, _)) => first.first_index <= purged.saturating_add(1),
                None => oldest.header.segment == 1 || first.first_index <= 1,
            };
            if !is_complete {
                let what = format!("group {group} misses entries before {}", first.first_index);
                return Err(damage(&oldest.path, 0, &what));
            }
        }
        Ok(())
    }

    /// Zeroes the torn tail and syncs all recovered records, because the writer treats them as synced from now on.
    fn repair_and_sync(
        &mut self,
        options: &WalOptions,
        torn: Option<TornTail>,
        unused_segment: Option<&Path>,
    ) -> Result<(), WalError> {
        if let Some(path) = unused_segment {
            fs::remove_file(path).map_err(io_error("remove", path))?;
        }
        if let (Some(torn), Some((segment, _))) = (&torn, &self.tail.segment) {
            let bytes = match segment.header.has_leftovers {
                true => segment.bytes - torn.offset,
                false => torn.bytes,
            };
            let zeros = vec![0; bytes as usize];
            let path = &segment.path;
            segment
                .file
                .write_all_at(&zeros, torn.offset)
                .map_err(io_error("cut", path))?;
            segment.file.sync_all().map_err(io_error("sync", path))?;
        }
        self.torn_tail = torn;
        if options.sync {
            for segment in self.segments.values() {
                segment
                    .file
                    .sync_all()
                    .map_err(io_error("sync", &segment.path))?;
            }
            let directory = &options.directory;
            let opened = File::open(directory).map_err(io_error("open", directory))?;
            opened.sync_all().map_err(io_error("sync", directory))?;
        }
        Ok(())
    }

    fn apply_record(&mut self, segment: u64, found: &FoundRecord, body: &[u8]) -> Option<()> {
        let copy_body = || Some(Bytes::copy_from_slice(body));
        match found.kind {
            Kind::Vote => self.groups.entry(found.group).or_default().vote = copy_body(),
            Kind::Committed => self.groups.entry(found.group).or_default().committed = copy_body(),
            Kind::PurgeTo => {
                let purged = record::decode_purge(body)?;
                self.purge(found.group, purged.0);
                self.groups
                    .entry(found.group)
                    .or_default()
                    .advance_purged(Some(purged));
            }
            Kind::TruncateAfter => {
                let end = record::decode_truncate(body)?.map_or(0, |last| last.saturating_add(1));
                self.truncate(found.group, end);
            }
            Kind::Entries => {
                let (first_index, count) = found.entries?;
                // Look the group up only once: startup processes millions of these records.
                let locations = self.entries.entry(found.group).or_default();
                locations.truncate(first_index);
                if locations.is_empty() {
                    self.groups.entry(found.group).or_default();
                }
                let before = locations.last();
                if count == 0 || before.is_some_and(|before| before.end() != first_index) {
                    return None;
                }
                let location = RecordLocation {
                    first_index,
                    segment,
                    offset: found.offset,
                    span: found.span,
                    count,
                };
                locations.push(location);
            }
            Kind::Forget => {
                match checkpoint::decode_forget(body)? {
                    Some(retained) => self.groups.insert(found.group, retained),
                    None => self.groups.remove(&found.group),
                };
                self.entries.remove(&found.group);
            }
            Kind::End => return None,
            Kind::Checkpoint | Kind::CheckpointWithoutFloors => {
                let has_floors = found.kind == Kind::Checkpoint;
                self.groups = checkpoint::decode(body, has_floors)?;
                self.drop_purged();
            }
        }
        Some(())
    }

    fn truncate(&mut self, group: u32, end: u64) {
        if let Some(locations) = self.entries.get_mut(&group) {
            locations.truncate(end);
        }
    }

    fn drop_purged(&mut self) {
        let purged = |(group, state): (&u32, &RecoveredGroup)| {
            state.purged.as_ref().map(|(index, _)| (*group, *index))
        };
        let purged: Vec<_> = self.groups.iter().filter_map(purged).collect();
        for (group, index) in purged {
            self.purge(group, index);
        }
    }

    fn purge(&mut self, group: u32, index: u64) {
        if let Some(locations) = self.entries.get_mut(&group) {
            locations.purge_to(index);
        }
    }
}

/// The position of the last byte that is not zero. Most of a segment is zeros, so whole blocks are compared first.
fn last_nonzero(bytes: &[u8]) -> Option<usize> {
    static ZEROS: [u8; 4096] = [0; 4096];
    let mut blocks = bytes.chunks(ZEROS.len()).enumerate();
    let (number, block) = blocks.rfind(|(_, block)| **block != ZEROS[..block.len()])?;
    let within = block.iter().rposition(|byte| *byte != 0)?;
    Some(number * ZEROS.len() + within)
}
