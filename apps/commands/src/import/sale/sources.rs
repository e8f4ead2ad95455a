//! Finds and uploads the pictures of a table's lots.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use app_rules::auctions::saleroom::{LotEdit, NewLot, PICTURES_MAX};
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use cli_shared::output::Output;
use futures_util::{StreamExt, TryStreamExt, stream};
use pictures::{FILE_BYTES_MAX, PictureError};
use serde::Serialize;
use sheets::catalogue::pictures::{files_in, is_url};

use super::SaleArgs;
use super::download::Downloader;
use super::files::{PictureFolders, by_number};
use crate::auctions::sale_client::{self, UploadOutcome};
use crate::parsers::lots::Lot;

/// The number of concurrent uploads. A gateway converts one picture at a time.
const PICTURES_IN_FLIGHT_MAX: usize = 3;

enum PictureSource {
    File(PathBuf),
    Address(String),
}

/// A missing or rejected picture. Its lot is imported without it.
#[derive(Serialize)]
pub(super) struct SkippedPicture {
    pub(super) lot: String,
    pub(super) picture: String,
    pub(super) reason: String,
}

/// The pictures of a table.
pub(super) struct PictureSources {
    all: Vec<Picture>,
    pub(super) left_out: Vec<SkippedPicture>,
    /// The number of pictures that were uploaded.
    pub(super) sent: usize,
}

struct Picture {
    /// The index and the label of its lot.
    lot: (usize, String),
    source: PictureSource,
    /// Known once the picture has been read.
    id: Option<String>,
    /// Whether the grid has it.
    is_stored: bool,
}

/// What to do with the pictures that the grid lacks.
#[derive(Clone, Copy)]
pub(super) enum Action<'a> {
    /// Convert them as a gateway would, to find those that it would reject. Without a grid, all are converted.
    Inspect(Option<&'a Api>),
    Upload(&'a Api),
}

impl Action<'_> {
    async fn apply(self, file: Vec<u8>) -> anyhow::Result<UploadOutcome> {
        let id = pictures::format_id(pictures::id_of(&file));
        match self {
            Self::Upload(api) => return sale_client::send_picture(api, &file).await,
            Self::Inspect(Some(api)) if sale_client::has_picture(api, &id).await? => {
                return Ok(UploadOutcome::AlreadyStored(id));
            }
            Self::Inspect(_) => {}
        }
        // Converting on this thread keeps one decoded picture in memory at a time.
        Ok(match pictures::prepare(&file) {
            Ok(_) => UploadOutcome::New(id),
            Err(unfit) => UploadOutcome::Rejected(unfit.to_string()),
        })
    }
}

impl PictureSource {
    fn name(&self) -> String {
        match self {
            Self::File(path) => path.display().to_string(),
            Self::Address(address) => address.clone(),
        }
    }

    async fn read(&self, http: Option<&Downloader>) -> anyhow::Result<Vec<u8>> {
        match self {
            Self::File(path) => Ok(tokio::fs::read(path).await?),
            Self::Address(address) => http.context("it is not fetched")?.fetch(address).await,
        }
    }

    /// Checks the file's size without reading it.
    fn is_too_large(&self) -> bool {
        let is_long = |file: std::fs::Metadata| file.len() > FILE_BYTES_MAX as u64;
        matches!(self, Self::File(path) if path.metadata().is_ok_and(is_long))
    }
}

impl PictureSources {
    /// Finds the pictures, and adds remarks for the user to `notes`.
    pub(super) fn find(
        (table, lots): (&Path, &[Lot]),
        args: &SaleArgs,
        notes: &mut Vec<String>,
    ) -> anyhow::Result<Self> {
        let labels: Vec<&str> = lots.iter().map(|lot| lot.number.as_str()).collect();
        let (numbered, mut others) = match &args.pictures {
            Some(folder) if folder.is_dir() => by_number(folder, &labels),
            Some(other) => {
                let text = format!("--pictures: {} is not a folder", other.display());
                return Err(Failure::Usage(text).into());
            }
            None => (vec![Vec::new(); lots.len()], Vec::new()),
        };
        let parent = table.parent().filter(|folder| *folder != Path::new(""));
        let roots = [args.pictures.as_deref(), parent.or(Some(Path::new(".")))];
        let mut folders =
            PictureFolders::new(roots.into_iter().flatten().map(Path::to_owned).collect());
        let (mut all, mut left_out, mut addresses) = (Vec::new(), Vec::new(), 0);
        for (index, (lot, numbered)) in lots.iter().zip(numbered).enumerate() {
            let mut leave_out = |picture: String, reason: String| {
                let lot = lot.number.clone();
                left_out.push(SkippedPicture {
                    lot,
                    picture,
                    reason,
                });
            };
            let mut of_lot = Vec::new();
            for cell in &lot.images {
                match is_url(cell) {
                    true if args.fetch_pictures => {
                        of_lot.push(PictureSource::Address(cell.clone()))
                    }
                    true => addresses += 1,
                    false => {
                        for (name, file) in files_in(cell, |name| folders.find(name)) {
                            let reason = "there is no such file beside the table or in --pictures";
                            match file {
                                Some(path) => of_lot.push(PictureSource::File(path)),
                                None => leave_out(name.to_owned(), reason.to_owned()),
                            }
                        }
                    }
                }
            }
            if of_lot.is_empty() {
                of_lot.extend(numbered.into_iter().map(PictureSource::File));
            }
            for (count, source) in of_lot.into_iter().enumerate() {
                others
                    .retain(|other| !matches!(&source, PictureSource::File(path) if path == other));
                if count >= PICTURES_MAX {
                    leave_out(source.name(), format!("a lot has at most {PICTURES_MAX}"));
                } else if source.is_too_large() {
                    leave_out(source.name(), PictureError::TooLong.to_string());
                } else {
                    all.push(Picture {
                        lot: (index, lot.number.clone()),
                        source,
                        id: None,
                        is_stored: false,
                    });
                }
            }
        }
        if addresses > 0 {
            notes.push(format!(
                "addresses of pictures, fetched only with --fetch-pictures: {addresses}"
            ));
        }
        if let Some(one) = others.first() {
            let (count, one) = (others.len(), one.display());
            notes.push(format!(
                "pictures that belong to no lot: {count}, such as {one}"
            ));
        }
        Ok(Self {
            all,
            left_out,
            sent: 0,
        })
    }

    pub(super) fn count(&self) -> usize {
        self.all.len()
    }

    /// The indices of the lots that get pictures.
    pub(super) fn lots(&self) -> BTreeSet<usize> {
        self.all.iter().map(|picture| picture.lot.0).collect()
    }

    /// Reads the pictures that the grid may lack, learns their IDs, and leaves out the rejected ones. Returns whether there were any.
    pub(super) async fn read(
        &mut self,
        action: Action<'_>,
        output: Output,
    ) -> anyhow::Result<bool> {
        let pending: Vec<&PictureSource> = self
            .all
            .iter()
            .filter(|it| !it.is_stored)
            .map(|it| &it.source)
            .collect();
        if pending.is_empty() {
            return Ok(false);
        }
        let is_fetched = pending
            .iter()
            .any(|source| matches!(source, PictureSource::Address(_)));
        let http = is_fetched.then(Downloader::new).transpose()?;
        let bar = output.bar(pending.len() as u64, "pictures");
        let reading = pending.into_iter().map(async |source| {
            let outcome = match source.read(http.as_ref()).await {
                Ok(file) => action.apply(file).await,
                Err(error) => Ok(UploadOutcome::Rejected(format!("{error:#}"))),
            };
            bar.inc(1);
            outcome.with_context(|| {
                format!(
                    "the grid cannot store {}, and nothing was imported",
                    source.name()
                )
            })
        });
        let reading = stream::iter(reading).buffered(PICTURES_IN_FLIGHT_MAX);
        let outcomes: anyhow::Result<Vec<UploadOutcome>> = reading.try_collect().await;
        bar.finish_and_clear();
        let mut outcomes = outcomes?.into_iter();
        let is_upload = matches!(action, Action::Upload(_));
        self.all.retain_mut(|picture| {
            if picture.is_stored {
                return true;
            }
            match outcomes.next() {
                None => {}
                Some(UploadOutcome::AlreadyStored(id)) => {
                    (picture.id, picture.is_stored) = (Some(id), true)
                }
                Some(UploadOutcome::New(id)) => {
                    (picture.id, picture.is_stored) = (Some(id), is_upload);
                    self.sent += usize::from(is_upload);
                }
                Some(UploadOutcome::Rejected(reason)) => {
                    self.left_out.push(picture.skipped(reason));
                    return false;
                }
            }
            true
        });
        Ok(true)
    }

    /// The edits with the pictures that have been read, and the number of pictures that their lots keep beyond those. `entries` has
    /// the lots whose existing pictures stay.
    pub(super) fn add_to_edits(
        &mut self,
        edits: &[LotEdit],
        entries: &[Option<NewLot>],
    ) -> (Vec<LotEdit>, usize) {
        let existing = |index: usize| {
            let entry = entries.get(index).and_then(Option::as_ref);
            entry.map_or(&[][..], |lot| &lot.pictures)
        };
        let mut edits = edits.to_vec();
        self.all.retain(|picture| {
            let (Some(id), index) = (&picture.id, picture.lot.0) else {
                return true;
            };
            let of_lot = edits[index].pictures.get_or_insert_default();
            let existing = existing(index);
            let added = of_lot.iter().filter(|it| !existing.contains(it)).count();
            if of_lot.contains(id) {
                return true;
            }
            let has_room = existing.contains(id) || existing.len() + added < PICTURES_MAX;
            match has_room {
                true => of_lot.push(id.clone()),
                false => self.left_out.push(picture.skipped(format!(
                    "a lot has at most {PICTURES_MAX}: see --replace-pictures"
                ))),
            }
            has_room
        });
        let mut retained = 0;
        for (index, edit) in edits.iter_mut().enumerate() {
            if let Some(of_lot) = &mut edit.pictures {
                let all = merged(existing(index), of_lot);
                retained += all.len() - of_lot.len();
                *of_lot = all;
            }
        }
        (edits, retained)
    }
}

impl Picture {
    fn skipped(&self, reason: String) -> SkippedPicture {
        SkippedPicture {
            lot: self.lot.1.clone(),
            picture: self.source.name(),
            reason,
        }
    }
}

/// A lot's pictures after an import. A file that has them all gives their order; otherwise its new ones come last.
fn merged(existing: &[String], imported: &[String]) -> Vec<String> {
    if existing.iter().all(|id| imported.contains(id)) {
        return imported.to_vec();
    }
    let added = imported.iter().filter(|id| !existing.contains(id));
    existing.iter().chain(added).cloned().collect()
}
