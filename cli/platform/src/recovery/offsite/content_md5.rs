//! The header `Content-MD5` (RFC 1864, RFC 1321). A bucket with Object Lock demands a checksum with each upload, and S3 services
//! differ in which newer ones they accept. It only detects damage in transit: age authenticates the objects.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

const BLOCK_BYTES: usize = 64;
const ROTATIONS: [[u32; 4]; 4] = [
    [7, 12, 17, 22],
    [5, 9, 14, 20],
    [4, 11, 16, 23],
    [6, 10, 15, 21],
];

pub(super) fn content_md5(body: &[u8]) -> String {
    let sines: [u32; 64] =
        std::array::from_fn(|step| (((step + 1) as f64).sin().abs() * 4_294_967_296.0) as u32);
    let (blocks, rest) = body.as_chunks::<BLOCK_BYTES>();
    let mut padded = rest.to_vec();
    padded.push(0x80);
    padded.resize((padded.len() + 8).next_multiple_of(BLOCK_BYTES) - 8, 0);
    padded.extend((body.len() as u64 * 8).to_le_bytes());
    let mut state: [u32; 4] = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476];
    for block in blocks.iter().chain(padded.as_chunks::<BLOCK_BYTES>().0) {
        let (words, _) = block.as_chunks::<4>();
        let [mut a, mut b, mut c, mut d] = state;
        for (step, sine) in sines.iter().enumerate() {
            let (mixed, index) = match step / 16 {
                0 => ((b & c) | (!b & d), step),
                1 => ((d & b) | (!d & c), 5 * step + 1),
                2 => (b ^ c ^ d, 3 * step + 5),
                _ => (c ^ (b | !d), 7 * step),
            };
            let word = u32::from_le_bytes(words[index % 16]);
            let sum = a.wrapping_add(mixed).wrapping_add(*sine).wrapping_add(word);
            let rotated = sum.rotate_left(ROTATIONS[step / 16][step % 4]);
            (a, b, c, d) = (d, b.wrapping_add(rotated), b, c);
        }
        for (total, added) in state.iter_mut().zip([a, b, c, d]) {
            *total = total.wrapping_add(added);
        }
    }
    STANDARD.encode(state.map(u32::to_le_bytes).as_flattened())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_right_at_each_boundary_of_the_padding() {
        for (length, expected) in [
            (0_u8, "1B2M2Y8AsgTpgAmY7PhCfg=="),
            (55, "aRLuZf/y2fnOJQjN34vNoA=="),
            (56, "Uf3RrNpyQF39+gP8uFiW1w=="),
            (64, "stP1a8GX/ZhdWWUHm15xSA=="),
            (200, "+3AB00uOgsm1eb5QBdWwpQ=="),
        ] {
            let body: Vec<u8> = (0..length).collect();
            assert_eq!(content_md5(&body), expected, "{length}");
        }
    }
}
