//! Finds and uploads the pictures of a table's lots.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use futures_util::{StreamExt, TryStreamExt, stream};
use pictures::{FILE_BYTES_MAX, Unfit};
use processing_unit::auctions::saleroom::{LotEdit, PICTURES_MAX};
use serde::Serialize;
use sheets::catalogue::pictures::{files_in, is_address};

use super::SaleArgs;
use super::download::Downloader;
use super::files::{Folders, by_number};
use crate::api::Api;
use crate::commands::auctions::sale_client::{self, UploadOutcome};
use crate::failure::Failure;
use crate::import::lots::Lot;
use crate::output::Output;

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
    /// Each picture with the index of its lot.
    all: Vec<(usize, PictureSource)>,
    pub(super) left_out: Vec<SkippedPicture>,
}

impl PictureSource {
    fn name(&self) -> String {
        match self {
            Self::File(path) => path.display().to_string(),
            Self::Address(address) => address.clone(),
        }
    }

    async fn read(&self, web: Option<&Downloader>) -> anyhow::Result<Vec<u8>> {
        match self {
            Self::File(path) => Ok(tokio::fs::read(path).await?),
            Self::Address(address) => web.context("it is not fetched")?.fetch(address).await,
        }
    }

    /// Checks the file's size without reading it.
    fn is_too_long(&self) -> bool {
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
                let text = format!("--pictures: {} is no folder", other.display());
                return Err(Failure::Usage(text).into());
            }
            None => (vec![Vec::new(); lots.len()], Vec::new()),
        };
        let beside = table.parent().filter(|folder| *folder != Path::new(""));
        let roots = [args.pictures.as_deref(), beside.or(Some(Path::new(".")))];
        let mut folders = Folders::new(roots.into_iter().flatten().map(Path::to_owned).collect());
        let (mut all, mut left_out, mut addresses) = (Vec::new(), Vec::new(), 0);
        for (place, (lot, numbered)) in lots.iter().zip(numbered).enumerate() {
            let mut leave_out = |picture: String, reason: String| {
                let lot = lot.number.clone();
                left_out.push(SkippedPicture {
                    lot,
                    picture,
                    reason,
                });
            };
            let mut own = Vec::new();
            for cell in &lot.images {
                match is_address(cell) {
                    true if args.fetch_pictures => own.push(PictureSource::Address(cell.clone())),
                    true => addresses += 1,
                    false => {
                        for (name, file) in files_in(cell, |name| folders.find(name)) {
                            let reason = "there is no such file beside the table or in --pictures";
                            match file {
                                Some(path) => own.push(PictureSource::File(path)),
                                None => leave_out(name.to_owned(), reason.to_owned()),
                            }
                        }
                    }
                }
            }
            if own.is_empty() {
                own.extend(numbered.into_iter().map(PictureSource::File));
            }
            for (count, source) in own.into_iter().enumerate() {
                others
                    .retain(|other| !matches!(&source, PictureSource::File(path) if path == other));
                if count >= PICTURES_MAX {
                    leave_out(source.name(), format!("a lot has at most {PICTURES_MAX}"));
                } else if source.is_too_long() {
                    leave_out(source.name(), Unfit::TooLong.to_string());
                } else {
                    all.push((place, source));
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
        Ok(Self { all, left_out })
    }

    pub(super) fn count(&self) -> usize {
        self.all.len()
    }

    /// Uploads the pictures, and sets their IDs in the lots. Returns how many were new.
    pub(super) async fn send(
        &mut self,
        api: &Api,
        output: Output,
        lots: &mut [LotEdit],
    ) -> anyhow::Result<usize> {
        let is_fetched =
            |(_, source): &(usize, PictureSource)| matches!(source, PictureSource::Address(_));
        let web = self
            .all
            .iter()
            .any(is_fetched)
            .then(Downloader::new)
            .transpose()?;
        let bar = output.bar(self.all.len() as u64, "pictures");
        let sending = self.all.iter().map(async |(_, source)| {
            let sent = match source.read(web.as_ref()).await {
                Ok(file) => sale_client::send_picture(api, &file).await,
                Err(error) => Ok(UploadOutcome::Unfit(format!("{error:#}"))),
            };
            bar.inc(1);
            sent.with_context(|| format!("{} was not sent", source.name()))
        });
        let sending = stream::iter(sending).buffered(PICTURES_IN_FLIGHT_MAX);
        let sent: anyhow::Result<Vec<UploadOutcome>> = sending.try_collect().await;
        bar.finish_and_clear();
        let mut new = 0;
        for ((place, source), sent) in self.all.iter().zip(sent?) {
            let lot = &mut lots[*place];
            new += usize::from(matches!(sent, UploadOutcome::New(_)));
            match sent {
                UploadOutcome::New(id) | UploadOutcome::Known(id) => {
                    let pictures = lot.pictures.get_or_insert_default();
                    if !pictures.contains(&id) {
                        pictures.push(id);
                    }
                }
                UploadOutcome::Unfit(reason) => self.left_out.push(SkippedPicture {
                    lot: lot.label.clone(),
                    picture: source.name(),
                    reason,
                }),
            }
        }
        Ok(new)
    }
}
