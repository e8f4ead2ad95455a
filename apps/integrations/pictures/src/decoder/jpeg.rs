//! Decodes JPEGs. A large one is reduced while it is decoded, so its full-size pixels are never in memory.

use image::RgbImage;
use image::metadata::Orientation;
use moxcms::{DataColorSpace, Layout};
use zune_jpeg::errors::DecodeErrors;
use zune_jpeg::zune_core::bytestream::ZCursor;
use zune_jpeg::zune_core::colorspace::ColorSpace;
use zune_jpeg::zune_core::options::DecoderOptions;
use zune_jpeg::{JpegDecoder, JpegScale};

use super::{Decoded, UNPACKED_BYTES_MAX, to_srgb};
use crate::PictureError;

/// Limits the time to decode. The largest phone cameras make 16,320 × 12,240 pixels.
const PIXELS_MAX: u64 = 200_000_000;
/// Limits the memory of a progressive JPEG, whose decoder keeps two bytes for each sample until the last scan. This allows
/// 66 megapixels in RGB and 50 in CMYK.
const COEFFICIENT_BYTES_MAX: u64 = 400_000_000;
/// With the divisor of each side, the smallest result first.
const SCALES: [(JpegScale, usize); 3] = [
    (JpegScale::Eighth, 8),
    (JpegScale::Quarter, 4),
    (JpegScale::Half, 2),
];
const START_OF_SCAN: u8 = 0xda;
const END_OF_IMAGE: [u8; 2] = [0xff, 0xd9];

/// Whether a JPEG lacks its end; a decoder would fill the rest with grey. The Exif thumbnail has an end marker too.
fn is_cut_off(jpeg: &[u8]) -> bool {
    let mut rest = &jpeg[2..];
    while let [0xff, kind, high, low, ..] = *rest {
        match kind {
            START_OF_SCAN => return !rest.windows(2).any(|mark| mark == END_OF_IMAGE),
            0xff => rest = &rest[1..],
            _ => {
                let length = 2 + usize::from(u16::from_be_bytes([high, low]));
                rest = rest.get(length..).unwrap_or_default();
            }
        }
    }
    false
}

/// Decodes at the smallest scale that leaves the longer side at least `side_px` long.
pub(super) fn decode(file: &[u8], side_px: u32) -> Result<Decoded, PictureError> {
    if is_cut_off(file) {
        return Err(PictureError::Damaged("its end is missing".to_owned()));
    }
    let damaged = |error: DecodeErrors| PictureError::Damaged(error.to_string().trim().to_owned());
    let options = DecoderOptions::default()
        .set_strict_mode(false)
        .set_max_width(usize::MAX)
        .set_max_height(usize::MAX);
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(file), options);
    decoder.decode_headers().map_err(damaged)?;
    let (width, height) = decoder.dimensions().ok_or(PictureError::NoPicture)?;
    let source = decoder.input_colorspace().ok_or(PictureError::NoPicture)?;
    let is_cmyk = matches!(source, ColorSpace::CMYK | ColorSpace::YCCK);
    let target = if is_cmyk {
        ColorSpace::CMYK
    } else {
        ColorSpace::RGB
    };
    let is_enough = |(scale, divisor): &(JpegScale, usize)| {
        width.max(height) / divisor >= side_px as usize
            && decoder.scaled_dimensions(*scale).is_some()
    };
    let scale = SCALES.into_iter().find(is_enough).map(|(scale, _)| scale);
    decoder.set_options(
        options
            .jpeg_set_out_colorspace(target)
            .jpeg_set_scale(scale),
    );

    let pixels = width as u64 * height as u64;
    let coefficient_bytes = match decoder.buffers_all_coefficients() {
        Some(false) => 0,
        _ => 2 * pixels * source.num_components() as u64,
    };
    let bytes = decoder
        .output_buffer_size()
        .ok_or(PictureError::NoPicture)?;
    // A lossless JPEG has no coefficients to scale, and is held at full size with wider samples.
    let is_scalable = decoder.scaled_dimensions(JpegScale::Half).is_some();
    let bytes_max = if is_scalable {
        UNPACKED_BYTES_MAX
    } else {
        UNPACKED_BYTES_MAX / 4
    };
    if pixels > PIXELS_MAX || coefficient_bytes > COEFFICIENT_BYTES_MAX || bytes as u64 > bytes_max
    {
        return Err(PictureError::TooManyPixels(width as u32, height as u32));
    }
    let (width, height) = decoder
        .output_dimensions()
        .filter(|_| bytes > 0)
        .ok_or(PictureError::NoPicture)?;
    let orientation = decoder
        .exif()
        .and_then(|exif| Orientation::from_exif_chunk(exif));
    let mut profile = decoder.icc_profile();
    let mut samples = vec![0; bytes];
    decoder.decode_into(&mut samples).map_err(damaged)?;
    drop(decoder);
    if is_cmyk {
        samples = from_cmyk(samples, profile.take().as_deref());
    }
    Ok(Decoded {
        pixels: RgbImage::from_raw(width as u32, height as u32, samples)
            .ok_or(PictureError::NoPicture)?,
        orientation: orientation.unwrap_or(Orientation::NoTransforms),
        profile,
    })
}

/// Converts to sRGB by the print profile. Without a usable profile the inks count as ideal, which gives garish colours.
fn from_cmyk(mut inks: Vec<u8>, profile: Option<&[u8]>) -> Vec<u8> {
    // JPEGs store 255 for no ink, as Photoshop does; profiles expect 0.
    inks.iter_mut().for_each(|ink| *ink = 255 - *ink);
    let source = (DataColorSpace::Cmyk, Layout::Rgba);
    let converted = profile.and_then(|profile| to_srgb(&inks, source, profile));
    converted.unwrap_or_else(|| {
        let light = |ink: u8| u16::from(255 - ink);
        let ideal =
            |pixel: &[u8; 4]| [0, 1, 2].map(|at| (light(pixel[at]) * light(pixel[3]) / 255) as u8);
        inks.as_chunks().0.iter().flat_map(ideal).collect()
    })
}
