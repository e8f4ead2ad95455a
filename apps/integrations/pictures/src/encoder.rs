//! Encodes pixels as a JPEG within a size limit.

use std::borrow::Cow;

use image::RgbImage;
use image::imageops::{FilterType, resize, thumbnail};
use jpeg_encoder::{ChromaSubsamplingMethod, ColorType, Encoder};

use crate::PictureError;

/// Tried in this order, before a picture is made smaller to fit.
const QUALITIES: [u8; 3] = [85, 75, 60];

#[derive(Clone, Copy, Debug)]
pub(crate) struct JpegLimits {
    pub(crate) side_px: u32,
    pub(crate) bytes: usize,
}

#[derive(Debug)]
pub struct Jpeg {
    pub width: u32,
    pub height: u32,
    pub bytes: Vec<u8>,
}

/// The picture at most `side_px` wide and high.
pub(crate) fn downscaled(pixels: &RgbImage, side_px: u32) -> Cow<'_, RgbImage> {
    let longer = pixels.width().max(pixels.height());
    if longer <= side_px {
        return Cow::Borrowed(pixels);
    }
    let scaled = |side: u32| {
        let longer = u64::from(longer);
        ((u64::from(side) * u64::from(side_px) + longer / 2) / longer).max(1) as u32
    };
    let (width, height) = (scaled(pixels.width()), scaled(pixels.height()));
    // Averaging is fast and needs no extra memory, but is even only for whole factors.
    let averaged = match longer / side_px {
        1 => None,
        factor => {
            let part = |side: u32| (side / factor).max(1);
            let (width, height) = (part(pixels.width()), part(pixels.height()));
            Some(thumbnail(pixels, width, height))
        }
    };
    Cow::Owned(match averaged {
        Some(averaged) if averaged.dimensions() == (width, height) => averaged,
        _ => {
            let source = averaged.as_ref().unwrap_or(pixels);
            resize(source, width, height, FilterType::CatmullRom)
        }
    })
}

fn encoded(
    samples: &[u8],
    colours: ColorType,
    (width, height): (u32, u32),
    quality: u8,
) -> Result<Jpeg, PictureError> {
    let side = |px| u16::try_from(px).map_err(|_| PictureError::TooManyPixels(width, height));
    let mut bytes = Vec::new();
    let mut encoder = Encoder::new(&mut bytes, quality);
    encoder.set_chroma_subsampling_method(ChromaSubsamplingMethod::Average);
    let written = encoder.encode(samples, side(width)?, side(height)?, colours);
    written.map_err(|error| PictureError::Damaged(error.to_string()))?;
    Ok(Jpeg {
        width,
        height,
        bytes,
    })
}

/// The best JPEG that fits.
pub(crate) fn encode_within(pixels: &RgbImage, limits: JpegLimits) -> Result<Jpeg, PictureError> {
    let mut side_px = limits.side_px;
    loop {
        let pixels = downscaled(pixels, side_px);
        for quality in QUALITIES {
            let jpeg = encoded(&pixels, ColorType::Rgb, pixels.dimensions(), quality)?;
            if jpeg.bytes.len() <= limits.bytes {
                return Ok(jpeg);
            }
        }
        side_px = pixels.width().max(pixels.height()) * 3 / 4;
    }
}

/// Encodes opaque RGBA pixels as a JPEG.
///
/// # Errors
/// If there are fewer pixels than `width` times `height`.
pub fn jpeg(rgba: &[u8], width: u32, height: u32) -> Result<Jpeg, PictureError> {
    encoded(rgba, ColorType::Rgba, (width, height), 90)
}
