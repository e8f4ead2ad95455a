//! Conversion of valid, oversized and damaged pictures.

use image::codecs::png::PngEncoder;
use image::codecs::webp::WebPEncoder;
use image::{ExtendedColorType, ImageEncoder, RgbImage};
use jpeg_encoder::{ColorType, Encoder};

use super::*;

const RED: [u8; 3] = [200, 30, 30];
const BLUE: [u8; 3] = [30, 30, 200];

/// Blue, and red in the upper left quarter.
fn photograph(width: u16, height: u16, set: impl FnOnce(&mut Encoder<&mut Vec<u8>>)) -> Vec<u8> {
    let (across, down) = (u32::from(width), u32::from(height));
    let pixels = RgbImage::from_fn(across, down, |x, y| {
        let is_corner = x < across / 2 && y < down / 2;
        if is_corner { RED } else { BLUE }.into()
    });
    let mut file = Vec::new();
    let mut encoder = Encoder::new(&mut file, 90);
    set(&mut encoder);
    let written = encoder.encode(&pixels, width, height, ColorType::Rgb);
    written.expect("a JPEG");
    file
}

/// The colour at so many quarters from the left and from the top.
fn colour(jpeg: &Jpeg, (x, y): (u32, u32)) -> [u8; 3] {
    let pixels = decoder::read(&jpeg.bytes, u32::MAX).expect("a JPEG");
    assert_eq!(pixels.dimensions(), (jpeg.width, jpeg.height));
    pixels[(jpeg.width * x / 4, jpeg.height * y / 4)].0
}

fn is_near(one: [u8; 3], other: [u8; 3]) -> bool {
    one.iter().zip(other).all(|(a, b)| a.abs_diff(b) < 6)
}

#[test]
fn a_photograph_is_turned_upright_and_loses_its_location() {
    let corners = [(1, 1), (3, 1), (3, 3), (1, 3)];
    for (orientation, red) in (1..=8).zip(corners.into_iter().cycle()) {
        let mut exif = b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0".to_vec();
        exif.push(orientation);
        exif.extend(b"\0\0\0\0\0\0at 52 north");
        let file = photograph(96, 64, |to| to.add_exif_metadata(&exif).expect("fits"));
        let Prepared { large, .. } = prepare(&file).expect("accepted");
        let size = if orientation > 4 { (64, 96) } else { (96, 64) };
        assert_eq!((large.width, large.height), size);
        assert!(is_near(colour(&large, red), RED), "{orientation}");
        let has_location = |file: &[u8]| file.windows(8).any(|part| part == b"52 north");
        assert!(has_location(&file) && !has_location(&large.bytes));
    }
}

#[test]
fn large_pictures_shrink_in_proportion_and_small_ones_stay() {
    for (size, large, small) in [
        ((3_300, 1_100), (1_600, 533), (400, 133)),
        ((2, 9_000), (1, 1_600), (1, 400)),
        ((1, 1), (1, 1), (1, 1)),
    ] {
        let file = photograph(size.0, size.1, |to| to.set_progressive(true));
        let prepared = prepare(&file).expect("accepted");
        assert_eq!((prepared.large.width, prepared.large.height), large);
        assert_eq!((prepared.small.width, prepared.small.height), small);
    }
}

#[test]
fn incompressible_noise_fits_the_size_limits() {
    let mut state = 1_u32;
    let noise = std::iter::repeat_with(|| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 24) as u8
    });
    let noise: Vec<u8> = noise.take(1_200 * 1_200 * 4).collect();
    let file = jpeg(&noise, 1_200, 1_200).expect("a JPEG").bytes;
    let Prepared { large, small } = prepare(&file).expect("accepted");
    assert!(large.bytes.len() <= LARGE.bytes && small.bytes.len() <= SMALL.bytes);
    assert!((600..1_200).contains(&large.width), "{}", large.width);
}

#[test]
fn transparent_pixels_become_white() {
    let png = |pixel: &[u8], colours| {
        let mut file = Vec::new();
        let written = PngEncoder::new(&mut file).write_image(&pixel.repeat(64), 8, 8, colours);
        written.map(|()| file).expect("a PNG")
    };
    let mut webp = Vec::new();
    let half_red = [255, 0, 0, 128].repeat(64);
    let encoder = WebPEncoder::new_lossless(&mut webp);
    let written = encoder.write_image(&half_red, 8, 8, ExtendedColorType::Rgba8);
    written.expect("a WebP");
    for (file, expected) in [
        (png(&[0, 0, 0, 0], ExtendedColorType::Rgba8), [255; 3]),
        (png(&[0, 0, 128, 128], ExtendedColorType::La16), [127; 3]),
        (png(&[60], ExtendedColorType::L8), [60; 3]),
        (webp, [255, 127, 127]),
    ] {
        let seen = colour(&prepare(&file).expect("accepted").small, (1, 1));
        assert!(is_near(seen, expected), "{seen:?} for {expected:?}");
    }
}

#[test]
fn wide_gamut_colours_keep_their_saturation() {
    let profile = moxcms::ColorProfile::new_adobe_rgb().encode();
    let profile = profile.expect("a profile");
    let file = photograph(64, 64, |to| to.add_icc_profile(&profile).expect("fits"));
    let seen = colour(&prepare(&file).expect("accepted").large, (1, 1));
    assert!(is_near(seen, [233, 24, 24]), "{seen:?}");
}

#[test]
fn a_rejection_names_its_cause() {
    let mut bomb = photograph(8, 8, |_| ());
    let frame = bomb.windows(2).position(|mark| mark == b"\xff\xc0");
    bomb[frame.expect("a frame") + 5..][..4].fill(0xf0);
    let rejection = |file: &[u8]| prepare(file).expect_err("refused");
    assert_eq!(
        rejection(&bomb),
        PictureError::TooManyPixels(61_680, 61_680)
    );
    assert_eq!(
        rejection(&vec![0; FILE_BYTES_MAX + 1]),
        PictureError::TooLong
    );
    assert_eq!(
        rejection(b"\0\0\0\x18ftypheic"),
        PictureError::OtherKind("HEIC")
    );
    assert_eq!(rejection(b""), PictureError::NoPicture);
    assert_eq!(rejection(b"<html>"), PictureError::NoPicture);
    let preview = photograph(8, 8, |_| ());
    let whole = photograph(64, 64, |to| to.add_exif_metadata(&preview).expect("fits"));
    for length in [30, whole.len() - 20] {
        assert!(matches!(
            rejection(&whole[..length]),
            PictureError::Damaged(_)
        ));
    }
}

/// A press that prints grey without ink, and black with any full ink. Ideal inks would give white and bright colours.
fn grey_paper_profile() -> Vec<u8> {
    use moxcms::{DataColorSpace, LutDataType, LutStore, LutType, LutWarehouse};

    // L*, a* and b* at the 16 corners of the CMYK cube.
    let mut corners = [0, 0x8000, 0x8000].repeat(16);
    corners[0] = 0x7f80;
    let table = LutDataType {
        num_input_channels: 4,
        num_output_channels: 3,
        num_clut_grid_points: 2,
        matrix: moxcms::Matrix3d::IDENTITY,
        num_input_table_entries: 2,
        num_output_table_entries: 2,
        input_table: LutStore::Store16([0, u16::MAX].repeat(4)),
        clut_table: LutStore::Store16(corners),
        output_table: LutStore::Store16([0, u16::MAX].repeat(3)),
        lut_type: LutType::Lut16,
    };
    let mut profile = moxcms::ColorProfile::default();
    profile.profile_class = moxcms::ProfileClass::OutputDevice;
    (profile.color_space, profile.pcs) = (DataColorSpace::Cmyk, DataColorSpace::Lab);
    profile.lut_a_to_b_perceptual = Some(LutWarehouse::Lut(table));
    profile.encode().expect("a profile")
}

#[test]
fn a_cmyk_picture_is_converted_by_its_profile_or_else_as_ideal_inks() {
    let printed = |inks: [u8; 4], colours, profile: &[u8]| {
        let mut file = Vec::new();
        let mut encoder = Encoder::new(&mut file, 90);
        encoder.add_icc_profile(profile).expect("fits");
        // Wide enough to be reduced while it is decoded.
        let written = encoder.encode(&inks.repeat(3_200 * 16), 3_200, 16, colours);
        written.expect("a JPEG");
        colour(&prepare(&file).expect("accepted").large, (1, 1))
    };
    for colours in [ColorType::Cmyk, ColorType::CmykAsYcck] {
        let paper = printed([0; 4], colours, &grey_paper_profile());
        assert!(is_near(paper, [119; 3]), "{paper:?}");
        let ideal = printed([255, 0, 128, 51], colours, b"damaged");
        assert!(is_near(ideal, [0, 204, 102]), "{ideal:?}");
    }
}

/// A small JPEG whose header claims another size. The decoder fills the missing blocks.
fn claiming(width: u16, height: u16, is_progressive: bool) -> Vec<u8> {
    let mut file = photograph(64, 64, |to| to.set_progressive(is_progressive));
    let marker = if is_progressive {
        b"\xff\xc2"
    } else {
        b"\xff\xc0"
    };
    let frame = file.windows(2).position(|mark| mark == marker);
    let size = [height.to_be_bytes(), width.to_be_bytes()].concat();
    file[frame.expect("a frame") + 5..][..4].copy_from_slice(&size);
    file
}

#[test]
fn a_64_megapixel_photograph_is_accepted_and_larger_progressive_ones_are_not() {
    let large = prepare(&claiming(9_248, 6_936, false))
        .expect("accepted")
        .large;
    assert_eq!((large.width, large.height), (1_600, 1_200));
    let rejection = prepare(&claiming(12_000, 9_000, true)).expect_err("too much memory");
    assert_eq!(rejection, PictureError::TooManyPixels(12_000, 9_000));
    assert!(prepare(&claiming(64, 0, false)).is_err());
}

#[test]
fn a_grey_jpeg_stays_grey() {
    for width in [8, 3_200] {
        let mut file = Vec::new();
        let pixels = vec![60; usize::from(width) * 16];
        let written = Encoder::new(&mut file, 90).encode(&pixels, width, 16, ColorType::Luma);
        written.expect("a JPEG");
        let seen = colour(&prepare(&file).expect("accepted").large, (1, 1));
        assert!(is_near(seen, [60; 3]), "{seen:?}");
    }
}
