//! Decodes a file to upright sRGB pixels.

mod jpeg;

use std::borrow::Cow;
use std::io::Cursor;

use image::codecs::png::PngDecoder;
use image::codecs::webp::WebPDecoder;
use image::imageops::{flip_horizontal, flip_vertical, rotate90, rotate180, rotate270};
use image::metadata::Orientation;
use image::{ColorType, ImageDecoder, ImageError, Limits, RgbImage};
use moxcms::{ColorProfile, DataColorSpace, Layout, TransformOptions};

use crate::encoder::downscaled;
use crate::{FILE_BYTES_MAX, PictureError};

/// The limit for the decoded pixels of a file.
const UNPACKED_BYTES_MAX: u64 = 256 << 20;
/// The limit for PNG and WebP, which are decoded at full size. A "64 megapixel" camera makes up to 64.5 million pixels.
const PIXELS_MAX: u64 = UNPACKED_BYTES_MAX / 4;
/// The limit for a PNG's decompressed texts and colour profile.
const PNG_EXTRAS_BYTES_MAX: u64 = 16 << 20;

/// Pixels as a file stores them.
struct Decoded {
    pixels: RgbImage,
    orientation: Orientation,
    /// The ICC profile, unless it is applied already.
    profile: Option<Vec<u8>>,
}

fn damaged(error: &ImageError) -> PictureError {
    PictureError::Damaged(error.to_string().trim().to_owned())
}

/// Chooses the decoder by the file's first bytes. The result may be larger than `side_px`.
fn decode(file: &[u8], side_px: u32) -> Result<Decoded, PictureError> {
    fn boxed<'a>(decoder: impl ImageDecoder + 'a) -> Box<dyn ImageDecoder + 'a> {
        Box::new(decoder)
    }
    let has = |at: usize, mark: &[u8]| file.get(at..).is_some_and(|rest| rest.starts_with(mark));
    let source = Cursor::new(file);
    let decoder = if has(0, b"\xff\xd8\xff") {
        return jpeg::decode(file, side_px);
    } else if has(0, b"\x89PNG") {
        let mut limits = Limits::default();
        limits.max_alloc = Some(PNG_EXTRAS_BYTES_MAX);
        PngDecoder::with_limits(source, limits).map(boxed)
    } else if has(0, b"RIFF") && has(8, b"WEBP") {
        WebPDecoder::new(source).map(boxed)
    } else {
        let others: [(usize, &[u8], &str); 9] = [
            (4, b"ftypavi", "AVIF"),
            (4, b"ftyphe", "HEIC"),
            (4, b"ftypmif1", "HEIC"),
            (0, b"GIF8", "GIF"),
            (0, b"II*\0", "TIFF or a camera's raw data"),
            (0, b"MM\0*", "TIFF or a camera's raw data"),
            (0, b"BM", "BMP"),
            (0, b"%PDF", "PDF"),
            (0, b"<svg", "SVG"),
        ];
        let other = others.iter().find(|(at, mark, _)| has(*at, mark));
        return Err(other.map_or(PictureError::NoPicture, |(_, _, kind)| {
            PictureError::OtherKind(kind)
        }));
    };
    decode_whole(decoder.map_err(|error| damaged(&error))?)
}

fn decode_whole(mut decoder: Box<dyn ImageDecoder + '_>) -> Result<Decoded, PictureError> {
    let ((width, height), colours) = (decoder.dimensions(), decoder.color_type());
    let bytes = decoder.total_bytes();
    if u64::from(width) * u64::from(height) > PIXELS_MAX || bytes > UNPACKED_BYTES_MAX {
        return Err(PictureError::TooManyPixels(width, height));
    }
    // Unreadable metadata is no reason to reject a picture.
    let orientation = decoder.orientation().unwrap_or(Orientation::NoTransforms);
    let profile = decoder.icc_profile().ok().flatten();
    let mut samples = vec![0; bytes as usize];
    let unpacked = decoder.read_image_boxed(&mut samples);
    unpacked.map_err(|error| damaged(&error))?;
    let pixels = RgbImage::from_raw(width, height, on_white(samples, colours));
    Ok(Decoded {
        pixels: pixels
            .filter(|_| bytes > 0)
            .ok_or(PictureError::NoPicture)?,
        orientation,
        profile,
    })
}

/// The picture upright, on white, in sRGB, and at most `side_px` wide and high.
pub(crate) fn read(file: &[u8], side_px: u32) -> Result<RgbImage, PictureError> {
    if file.len() > FILE_BYTES_MAX {
        return Err(PictureError::TooLong);
    }
    let Decoded {
        pixels,
        orientation,
        profile,
    } = decode(file, side_px)?;
    let pixels = match downscaled(&pixels, side_px) {
        Cow::Owned(downscaled) => downscaled,
        Cow::Borrowed(_) => pixels,
    };
    let pixels = upright(pixels, orientation);
    // Phones save in Display P3 and studios in Adobe RGB, which look pale without their profile.
    let converted = profile
        .and_then(|profile| to_srgb(&pixels, (DataColorSpace::Rgb, Layout::Rgb), &profile))
        .and_then(|samples| RgbImage::from_raw(pixels.width(), pixels.height(), samples));
    Ok(converted.unwrap_or(pixels))
}

/// Converts grey or colour samples of 8 or 16 bits to RGB8, and blends any transparency onto white.
fn on_white(samples: Vec<u8>, colours: ColorType) -> Vec<u8> {
    if colours == ColorType::Rgb8 {
        return samples;
    }
    let channels = usize::from(colours.channel_count());
    let pixel_bytes = usize::from(colours.bytes_per_pixel());
    let (is_16_bit, has_alpha) = (pixel_bytes > channels, colours.has_alpha());
    let rgb_channels = if channels > 2 { [0, 1, 2] } else { [0; 3] };
    let mut rgb = Vec::with_capacity(samples.len() / pixel_bytes * 3);
    for pixel in samples.chunks_exact(pixel_bytes) {
        let sample = |channel: usize| match is_16_bit {
            true => u16::from_ne_bytes([pixel[2 * channel], pixel[2 * channel + 1]]) >> 8,
            false => u16::from(pixel[channel]),
        };
        let opacity = if has_alpha { sample(channels - 1) } else { 255 };
        rgb.extend(
            rgb_channels.map(|channel| 255 - ((255 - sample(channel)) * opacity / 255) as u8),
        );
    }
    rgb
}

fn upright(pixels: RgbImage, orientation: Orientation) -> RgbImage {
    match orientation {
        Orientation::NoTransforms => pixels,
        Orientation::Rotate90 => rotate90(&pixels),
        Orientation::Rotate180 => rotate180(&pixels),
        Orientation::Rotate270 => rotate270(&pixels),
        Orientation::FlipHorizontal => flip_horizontal(&pixels),
        Orientation::FlipVertical => flip_vertical(&pixels),
        Orientation::Rotate90FlipH => flip_horizontal(&rotate90(&pixels)),
        Orientation::Rotate270FlipH => flip_horizontal(&rotate270(&pixels)),
    }
}

/// Converts samples by their ICC profile. Returns `None` if the profile is damaged or describes another colour space.
fn to_srgb(
    samples: &[u8],
    (space, layout): (DataColorSpace, Layout),
    profile: &[u8],
) -> Option<Vec<u8>> {
    let profile = ColorProfile::new_from_slice(profile).ok()?;
    if profile.color_space != space {
        return None;
    }
    let (srgb, options) = (ColorProfile::new_srgb(), TransformOptions::default());
    let transform = profile.create_transform_8bit(layout, &srgb, Layout::Rgb, options);
    let mut converted = vec![0; samples.len() / layout.channels() * 3];
    transform.ok()?.transform(samples, &mut converted).ok()?;
    Some(converted)
}
