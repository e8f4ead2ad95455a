//! Password policy and hashing.

use std::cmp::Reverse;

use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use argon2::{Algorithm, Argon2, Params, Version};
use passwords::analyzer::is_common_password;
use unicode_normalization::UnicodeNormalization;

const CHARS_MIN: usize = 10;
const CHARS_MAX: usize = 256;
/// Shorter parts of an address or a name are ignored, because they occur in any sentence.
const WORD_CHARS_MIN: usize = 3;
/// The minimum length of a password after the words from its context are removed.
const REMAINDER_CHARS_MIN: usize = 6;

// The Argon2id parameters of OWASP's Password Storage Cheat Sheet. Each hash records its parameters, so these can
// be raised.
const MEMORY_KIB: u32 = 19 * 1024;
const PASSES: u32 = 2;
const LANES: u32 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WeakPassword {
    #[error("choose a password of at least {CHARS_MIN} characters")]
    Short,
    #[error("choose a password of at most {CHARS_MAX} characters")]
    Long,
    /// It is a common password, or consists of public details of its owner.
    #[error("this password is easy to guess: choose another")]
    Common,
}

impl WeakPassword {
    /// The reason that clients receive.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Short => "short",
            Self::Long => "long",
            Self::Common => "common",
        }
    }
}

/// Checks a new password against the policy. `context` holds the words that an attacker would try first: the email
/// address, the name, the site.
pub fn check(password: &str, context: &[&str]) -> Result<(), WeakPassword> {
    match password.chars().take(CHARS_MAX + 1).count() {
        chars if chars < CHARS_MIN => return Err(WeakPassword::Short),
        chars if chars > CHARS_MAX => return Err(WeakPassword::Long),
        _ => {}
    }
    let normalised = normalised(password);
    if is_common_password(password)
        || is_common_password(&normalised)
        || is_made_of(&normalised, context)
    {
        return Err(WeakPassword::Common);
    }
    Ok(())
}

fn normalised(text: &str) -> String {
    text.trim().nfkc().flat_map(char::to_lowercase).collect()
}

fn is_made_of(password: &str, context: &[&str]) -> bool {
    let context: Vec<String> = context.iter().map(|text| normalised(text)).collect();
    let mut words: Vec<String> = Vec::new();
    for text in &context {
        let parts = || text.split(|symbol: char| !symbol.is_alphanumeric());
        words.push(parts().collect());
        words.extend(parts().map(str::to_owned));
    }
    words.retain(|word| word.chars().count() >= WORD_CHARS_MIN);
    // Longest first, or removing a short word would break up a longer one that contains it.
    words.sort_by_key(|word| Reverse(word.len()));
    let alphanumeric = password.replace(|symbol: char| !symbol.is_alphanumeric(), "");
    let mut remainder = alphanumeric.clone();
    for word in &words {
        remainder = remainder.replace(word, "");
    }
    remainder != alphanumeric
        && (remainder.chars().count() < REMAINDER_CHARS_MIN || is_common_password(&remainder))
}

/// Hashes a password into a PHC string. The salt must be random. Takes tens of milliseconds of CPU and 19 MiB, and
/// returns `None` if that memory is unavailable.
pub fn hash(password: &str, salt: [u8; 16]) -> Option<String> {
    let params = Params::new(MEMORY_KIB, PASSES, LANES, None).ok()?;
    let hasher = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    let hash = hasher.hash_password_with_salt(password.as_bytes(), &salt);
    Some(hash.ok()?.to_string())
}

/// Verifies a password exactly as given. Takes the same time without a hash, so that timing does not reveal which
/// accounts exist.
pub fn verify(password: &str, hash: Option<&str>) -> bool {
    let Some(stored) = hash.and_then(|text| PasswordHash::new(text).ok()) else {
        std::hint::black_box(self::hash(password, [0; 16]));
        return false;
    };
    let checked = Argon2::default().verify_password(password.as_bytes(), &stored);
    checked.is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn length_is_counted_in_characters_of_any_script() {
        assert_eq!(check("жёлтыйслон", &[]), Ok(()));
        assert_eq!(check("жёлтыйкот", &[]), Err(WeakPassword::Short));
        assert_eq!(check("", &[]), Err(WeakPassword::Short));
        assert_eq!(check(&"яж".repeat(128), &[]), Ok(()));
        assert_eq!(
            check(&("яж".repeat(128) + "a"), &[]),
            Err(WeakPassword::Long)
        );
        for password in ["8305172946", "two owls on a tram", "🎻🚋🦉🌧🧀🎈🪁🍋🧦🐌"]
        {
            assert_eq!(check(password, &[]), Ok(()), "{password}");
        }
    }

    #[test]
    fn common_passwords_are_rejected_in_any_spelling() {
        for password in [
            "1234567890",
            "qwertyuiop",
            "PassWord123",
            "ｐａｓｓｗｏｒｄ１２３",
            " basketball ",
            "!@#$%^&*()",
            "morrowind1",
        ] {
            assert_eq!(
                check(password, &[]),
                Err(WeakPassword::Common),
                "{password}"
            );
        }
    }

    #[test]
    fn passwords_made_of_the_users_address_and_name_are_rejected() {
        let context = [
            "ann.lee@seaside.example",
            "Jo Лебедева",
            "",
            "+491715550123",
        ];
        for password in [
            "Ann.Lee@seaside.example",
            "annlee2026!",
            "LeeAnnLeeAnn",
            "ЛЕБЕДЕВА1987",
            "seaside-password",
            "+49 171 5550123",
        ] {
            assert_eq!(
                check(password, &context),
                Err(WeakPassword::Common),
                "{password}"
            );
            assert_eq!(check(password, &[]), Ok(()), "{password}");
        }
        assert_eq!(check("ann's banner sleeps in Jo's tram", &context), Ok(()));
    }

    #[test]
    fn only_the_exact_password_matches_its_hash() {
        let password = "x".repeat(200) + "Owl ";
        let stored = hash(&password, [7; 16]).expect("hashed");
        assert!(
            stored.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"),
            "{stored}"
        );
        assert_ne!(Some(&stored), hash(&password, [8; 16]).as_ref());
        assert!(verify(&password, Some(&stored)));
        assert!(!verify(password.trim(), Some(&stored)));
        assert!(!verify(&password.to_lowercase(), Some(&stored)));
    }

    #[test]
    fn a_hash_is_verified_with_its_own_parameters() {
        // Made by the reference implementation.
        let stored = "$argon2id$v=19$m=64,t=3,p=2$WZhdbrOA1GCUIAGr7bPMog$hxqcynhofGLYgUF3SuhOps/Epn9sls3T+Bq9OYdNqHo";
        assert!(verify("two owls on a tram", Some(stored)));
        assert!(!verify("two owls on a bus", Some(stored)));
    }

    #[test]
    fn no_password_matches_a_missing_or_damaged_hash() {
        let cut = "$argon2id$v=19$m=19456,t=2,p=1$BwcHBwcHBwcHBwcHBwcHBw";
        for stored in [None, Some(""), Some("owl"), Some(cut)] {
            assert!(!verify("owl", stored) && !verify("", stored), "{stored:?}");
        }
    }
}
