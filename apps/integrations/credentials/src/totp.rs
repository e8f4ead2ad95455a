//! Time-based one-time passwords (RFC 6238) with the parameters that all authenticator apps support: SHA-1, six digits, 30 seconds.

use ring::hmac;
use url::form_urlencoded::byte_serialize;

use crate::base32;

/// 160 bits, as RFC 4226 recommends.
pub const SECRET_BYTES: usize = 20;
pub(crate) const STEP_S: u64 = 30;
const DIGITS: usize = 6;
/// Codes of this many steps before and after the current one are accepted, for clock drift and slow typing.
const DRIFT_STEPS: u64 = 1;

fn number(secret: &[u8], step: u64) -> u32 {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret);
    let tag = hmac::sign(&key, &step.to_be_bytes());
    let tag = tag.as_ref();
    let offset = usize::from(tag[tag.len() - 1] & 0xf);
    let word = u32::from_be_bytes(std::array::from_fn(|at| tag[offset + at]));
    (word & 0x7fff_ffff) % 1_000_000
}

pub(crate) fn code(secret: &[u8], step: u64) -> String {
    format!("{:0DIGITS$}", number(secret, step))
}

/// The time step of a typed code, if the code is valid at `now_s`. The caller must reject steps that were used.
#[must_use]
pub fn matching_step(secret: &[u8], typed: &str, now_s: u64) -> Option<u64> {
    let digits = Some(base32::normalise(typed)).filter(|digits| digits.len() == DIGITS)?;
    let (typed, now) = (digits.parse::<u32>().ok()?, now_s / STEP_S);
    let steps = now.saturating_sub(DRIFT_STEPS)..=now + DRIFT_STEPS;
    // If two steps have the same code, the later one is used up, or the code would work twice.
    steps.filter(|step| number(secret, *step) == typed).max()
}

/// The secret as a user types it into an app.
#[must_use]
pub fn key(secret: &[u8; SECRET_BYTES]) -> String {
    base32::encode(secret)
}

/// The `otpauth:` URI for a QR code.
#[must_use]
pub fn uri(secret: &[u8; SECRET_BYTES], issuer: &str, account: &str) -> String {
    // Apps split the label at a colon, even an escaped one, and some show a plus sign in place of a space.
    let [issuer, account] = [issuer, account].map(|text| {
        let escaped: String = byte_serialize(text.replace(':', "").as_bytes()).collect();
        escaped.replace('+', "%20")
    });
    let key = key(secret);
    format!("otpauth://totp/{issuer}:{account}?secret={key}&issuer={issuer}")
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &[u8; SECRET_BYTES] = b"12345678901234567890";

    /// Appendix B has eight digits, and a six-digit code is their end.
    #[test]
    fn codes_match_the_vectors_of_rfc_6238() {
        for (time_s, eight_digits) in [
            (59, "94287082"),
            (1_111_111_109, "07081804"),
            (1_111_111_111, "14050471"),
            (1_234_567_890, "89005924"),
            (2_000_000_000, "69279037"),
            (20_000_000_000, "65353130"),
        ] {
            let (step, expected) = (time_s / STEP_S, &eight_digits[2..]);
            assert_eq!(code(SECRET, step), expected);
            assert_eq!(matching_step(SECRET, expected, time_s), Some(step));
        }
    }

    #[test]
    fn one_step_of_drift_and_any_spacing_are_accepted() {
        let at_s = 1_234_567_890;
        let is_valid = |typed, now_s| matching_step(SECRET, typed, now_s).is_some();
        let times = [at_s - 31, at_s - 30, at_s + 59, at_s + 60];
        let valid = times.map(|now_s| is_valid("005924", now_s));
        assert_eq!(valid, [false, true, true, false]);
        for typed in [
            "005 924",
            " 005-924\n",
            "\u{200e}005\u{a0}924",
            "００５９２４",
        ] {
            assert!(is_valid(typed, at_s), "{typed}");
        }
        for typed in ["", "5924", "+05924", "0005924", "005924x", "005925"] {
            assert!(!is_valid(typed, at_s), "{typed}");
        }
    }

    #[test]
    fn the_uri_has_no_padding_no_plus_sign_and_one_colon_in_its_label() {
        assert_eq!(
            uri(SECRET, "Hall & Sons: York", "ann+x@example.com"),
            "otpauth://totp/Hall%20%26%20Sons%20York:ann%2Bx%40example.com\
             ?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&issuer=Hall%20%26%20Sons%20York"
        );
    }
}
