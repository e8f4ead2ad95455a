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
    let pixels = reading::read(&jpeg.bytes, u32::MAX).expect("a JPEG");
    assert_eq!(pixels.dimensions(), (jpeg.width, jpeg.height));
    pixels[(jpeg.width * x / 4, jpeg.height * y / 4)].0
}

fn is_near(one: [u8; 3], other: [u8; 3]) -> bool {
    one.iter().zip(other).all(|(a, b)| a.abs_diff(b) < 6)
}

#[test]
fn a_photograph_is_upright_however_the_camera_was_held_and_tells_no_place() {
    let corners = [(1, 1), (3, 1), (3, 3), (1, 3)];
    for (orientation, red) in (1..=8).zip(corners.into_iter().cycle()) {
        let mut exif = b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0".to_vec();
        exif.push(orientation);
        exif.extend(b"\0\0\0\0\0\0at 52 north");
        let file = photograph(96, 64, |to| to.add_exif_metadata(&exif).expect("fits"));
        let Prepared { large, .. } = prepare(&file).expect("taken");
        let size = if orientation > 4 { (64, 96) } else { (96, 64) };
        assert_eq!((large.width, large.height), size);
        assert!(is_near(colour(&large, red), RED), "{orientation}");
        let tells = |file: &[u8]| file.windows(8).any(|part| part == b"52 north");
        assert!(tells(&file) && !tells(&large.bytes));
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
        let prepared = prepare(&file).expect("taken");
        assert_eq!((prepared.large.width, prepared.large.height), large);
        assert_eq!((prepared.small.width, prepared.small.height), small);
    }
}

#[test]
fn noise_fits_too() {
    let mut state = 1_u32;
    let noise = std::iter::repeat_with(|| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 24) as u8
    });
    let noise: Vec<u8> = noise.take(1_200 * 1_200 * 4).collect();
    let file = jpeg(&noise, 1_200, 1_200).expect("a JPEG").bytes;
    let Prepared { large, small } = prepare(&file).expect("taken");
    assert!(large.bytes.len() <= LARGE.bytes && small.bytes.len() <= SMALL.bytes);
    assert!((600..1_200).contains(&large.width), "{}", large.width);
}

#[test]
fn what_shines_through_is_white() {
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
        let seen = colour(&prepare(&file).expect("taken").small, (1, 1));
        assert!(is_near(seen, expected), "{seen:?} for {expected:?}");
    }
}

#[test]
fn the_colours_of_a_wider_space_stay_as_strong() {
    let profile = moxcms::ColorProfile::new_adobe_rgb().encode();
    let profile = profile.expect("a profile");
    let file = photograph(64, 64, |to| to.add_icc_profile(&profile).expect("fits"));
    let seen = colour(&prepare(&file).expect("taken").large, (1, 1));
    assert!(is_near(seen, [233, 24, 24]), "{seen:?}");
}

#[test]
fn a_refusal_names_its_cause() {
    let mut bomb = photograph(8, 8, |_| ());
    let frame = bomb.windows(2).position(|mark| mark == b"\xff\xc0");
    bomb[frame.expect("a frame") + 5..][..4].fill(0xf0);
    let refusal = |file: &[u8]| prepare(file).expect_err("refused");
    assert_eq!(refusal(&bomb), Unfit::TooManyPixels(61_680, 61_680));
    assert_eq!(refusal(&vec![0; FILE_BYTES_MAX + 1]), Unfit::TooLong);
    assert_eq!(refusal(b"\0\0\0\x18ftypheic"), Unfit::OtherKind("HEIC"));
    assert_eq!(refusal(b""), Unfit::NoPicture);
    assert_eq!(refusal(b"<html>"), Unfit::NoPicture);
    let preview = photograph(8, 8, |_| ());
    let whole = photograph(64, 64, |to| to.add_exif_metadata(&preview).expect("fits"));
    for length in [30, whole.len() - 20] {
        assert!(matches!(refusal(&whole[..length]), Unfit::Damaged(_)));
    }
}
