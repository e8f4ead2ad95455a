//! The operations of a backup store, and streams that read and write its objects in bounded memory.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read, Write};

use grid_config::BackupSettings;

use super::directory::Directory;
use super::s3::S3;

/// The most bytes of an object that one request carries. S3 wants at least 5 MiB in a part, and at most 10,000 parts.
pub(super) const PART_BYTES: usize = 8 << 20;
/// The kind of error for deleting an object whose retention has not ended.
pub(super) const LOCKED: io::ErrorKind = io::ErrorKind::ResourceBusy;

/// Keys are relative to the destination. A `folder` is empty, or ends with a slash.
pub(crate) trait Store {
    /// The keys and sizes of all objects below a folder.
    fn list(&self, folder: &str) -> io::Result<BTreeMap<String, u64>>;
    /// Returns fewer than `length` bytes only at the object's end.
    fn read(&self, key: &str, offset: u64, length: u64) -> io::Result<Vec<u8>>;
    fn create(&self, key: &str) -> io::Result<Box<dyn Upload + '_>>;
    /// A missing object is no error.
    fn delete(&self, key: &str) -> io::Result<()>;
    /// Distinguishes an outage from one bad object, so that a caller does not wait for a timeout of each further object.
    fn probe(&self, folder: &str) -> io::Result<()> {
        self.list(&format!("{folder}probe/")).map(drop)
    }
    /// Frees the parts of unfinished uploads that [`Self::list`] does not show.
    fn abort_uploads(&self, _folder: &str) -> io::Result<()> {
        Ok(())
    }
}

/// An object that appears under its key with its last part.
pub(crate) trait Upload {
    fn append(&mut self, part: Vec<u8>, is_last: bool) -> io::Result<()>;
}

pub(crate) fn open(settings: &BackupSettings) -> io::Result<Box<dyn Store>> {
    if let Some((bucket, prefix)) = settings.bucket_and_prefix() {
        return Ok(Box::new(S3::open(settings, bucket, prefix)?));
    }
    let path = settings.destination.clone().unwrap_or_default();
    Ok(Box::new(Directory::open(path.into())?))
}

pub(super) struct ObjectWriter<'a> {
    store: &'a dyn Store,
    key: String,
    upload: Box<dyn Upload + 'a>,
    part: Vec<u8>,
    written: blake3::Hasher,
}

impl<'a> ObjectWriter<'a> {
    pub(super) fn new(store: &'a dyn Store, key: String) -> io::Result<Self> {
        Ok(Self {
            store,
            upload: store.create(&key)?,
            key,
            part: Vec::new(),
            written: blake3::Hasher::new(),
        })
    }

    /// Completes the object, reads it back, and returns its size.
    pub(super) fn finish(mut self) -> io::Result<u64> {
        self.upload.append(self.part, true)?;
        let bytes = self.written.count();
        let mut stored = blake3::Hasher::new();
        stored.update_reader(ObjectReader::new(self.store, self.key.clone(), bytes))?;
        if stored.finalize() != self.written.finalize() {
            let text = format!(
                "the store returns other bytes for {} than it was sent; check its disks",
                self.key
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, text));
        }
        Ok(bytes)
    }
}

impl Write for ObjectWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // A full part waits for more bytes, so that the last one is never empty. Some services need parts of equal size.
        if self.part.len() == PART_BYTES && !bytes.is_empty() {
            self.upload.append(std::mem::take(&mut self.part), false)?;
            self.part.reserve_exact(PART_BYTES);
        }
        let taken = &bytes[..bytes.len().min(PART_BYTES - self.part.len())];
        self.part.extend_from_slice(taken);
        self.written.update(taken);
        Ok(taken.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads an object of a known size.
pub(super) struct ObjectReader<'a> {
    store: &'a dyn Store,
    key: String,
    bytes: u64,
    offset: u64,
    part: Cursor<Vec<u8>>,
}

impl<'a> ObjectReader<'a> {
    pub(super) fn new(store: &'a dyn Store, key: String, bytes: u64) -> Self {
        Self {
            store,
            key,
            bytes,
            offset: 0,
            part: Cursor::default(),
        }
    }
}

impl Read for ObjectReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.part.position() == self.part.get_ref().len() as u64 && self.offset < self.bytes {
            let length = (self.bytes - self.offset).min(PART_BYTES as u64);
            let part = self.store.read(&self.key, self.offset, length)?;
            if part.len() as u64 != length {
                let text = format!(
                    "{} is truncated in the store: it should have {} bytes",
                    self.key, self.bytes
                );
                return Err(io::Error::new(io::ErrorKind::InvalidData, text));
            }
            self.offset += length;
            self.part = Cursor::new(part);
        }
        self.part.read(buffer)
    }
}
