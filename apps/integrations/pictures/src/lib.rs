//! Converts uploaded photographs into the JPEGs that pages show.
//!
//! ```text
//!   JPEG, PNG, WebP ─► decoder: limits, pixels on white ─► smaller ─► upright, in sRGB ─► encoder: two JPEGs
//! ```
//!
//! Invariant: the output is encoded from pixels alone, so it has no metadata about location, time or camera.
//!
//! This is a separate crate so that it is optimised in every build.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

mod decoder;
mod encoder;
#[cfg(test)]
mod tests;

use ring::digest::{SHA256, digest};

pub use encoder::{Jpeg, jpeg};

pub const FILE_BYTES_MAX: usize = 25_000_000;
/// The limits of the large JPEG. Together with the small one it must fit into one request from a gateway, 512 KiB.
const LARGE: encoder::JpegLimits = encoder::JpegLimits {
    side_px: 1_600,
    bytes: 440 << 10,
};
const SMALL: encoder::JpegLimits = encoder::JpegLimits {
    side_px: 400,
    bytes: 48 << 10,
};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PictureError {
    /// Over [`FILE_BYTES_MAX`].
    #[error("the file has more than {} MB: save the picture smaller, as JPEG", FILE_BYTES_MAX / 1_000_000)]
    TooLong,
    /// It would take too much memory.
    #[error(
        "a picture of {0} × {1} pixels is too large: save it as JPEG in RGB of at most 64 megapixels"
    )]
    TooManyPixels(u32, u32),
    /// An unsupported picture format, with its name.
    #[error("the file is {0}, which is not read here: save it as JPEG, PNG or WebP")]
    OtherKind(&'static str),
    /// The first bytes match no known format.
    #[error("the file is no picture: send a JPEG, PNG or WebP file as it is")]
    NoPicture,
    /// The format is known, but decoding failed.
    #[error("the picture is damaged or cut off: open it and save it again ({0})")]
    Damaged(String),
}

/// A picture in the sizes in which it is shown.
#[derive(Debug)]
pub struct Prepared {
    /// At most 1,600 pixels wide and high.
    pub large: Jpeg,
    /// At most 400 pixels wide and high.
    pub small: Jpeg,
}

/// A file's ID: the first half of its SHA-256.
#[must_use]
pub fn id_of(file: &[u8]) -> [u8; 16] {
    let mut id = [0; 16];
    id.copy_from_slice(&digest(&SHA256, file).as_ref()[..16]);
    id
}

/// Formats an ID as it appears in lots and URLs.
#[must_use]
pub fn format_id(id: [u8; 16]) -> String {
    format!("{:032x}", u128::from_be_bytes(id))
}

/// Takes up to some seconds, and up to about 600 MB for the largest pictures.
///
/// # Errors
/// See [`PictureError`]. Sizes are checked before any pixel is decoded.
pub fn prepare(file: &[u8]) -> Result<Prepared, PictureError> {
    let pixels = decoder::read(file, LARGE.side_px)?;
    Ok(Prepared {
        large: encoder::encode_within(&pixels, LARGE)?,
        small: encoder::encode_within(&pixels, SMALL)?,
    })
}
