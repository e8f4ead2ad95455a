//! Classifies a mail server's rejections.
//!
//! The reply code alone is ambiguous: 550 can mean an unknown recipient, an untrusted sender or an exhausted daily quota. Most
//! servers also send the enhanced status codes of RFC 3463 before their text.

use std::error::Error as _;

use http_client::cause;
use lettre::transport::smtp::Error as SmtpError;

/// The length to which a mail server's error is truncated, in characters.
const REASON_CHARS_MAX: usize = 200;
/// The enhanced status codes (RFC 3463) of a mailbox or domain that does not exist. Exchange uses 5.1.10.
const UNKNOWN: [&str; 6] = ["5.1.1", "5.1.2", "5.1.3", "5.1.6", "5.1.10", "5.2.1"];
/// Phrases of servers that send no enhanced status code.
const UNKNOWN_WORDS: [&str; 10] = [
    "no such user",
    "user unknown",
    "unknown user",
    "no such mailbox",
    "no mailbox",
    "no such recipient",
    "recipient unknown",
    "unknown recipient",
    "invalid recipient",
    "not exist",
];
/// The temporary errors that mean a daily quota.
const QUOTA_WORDS: [&str; 3] = ["quota", "daily", "limit exceeded"];

/// Whether and when to retry an email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RetryAdvice {
    /// The address does not exist: do not retry.
    Never,
    /// The server rejects this email, or this sender, for now.
    Tomorrow,
    /// The server is down or busy, or rejects the login.
    Soon,
}

impl RetryAdvice {
    pub(super) fn of(error: &SmtpError) -> Self {
        Self::read(error.status().map(u16::from), &error.to_string())
    }

    fn read(code: Option<u16>, text: &str) -> Self {
        let text = text.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
        match code {
            // Authentication is required or has failed (RFC 4954), or the server accepts no email (RFC 5321).
            None | Some(521 | 530 | 534 | 535 | 538) => Self::Soon,
            Some(400..=499) if has(&QUOTA_WORDS) => Self::Tomorrow,
            Some(400..=499) => Self::Soon,
            Some(code) => {
                let is_unknown = match enhanced_code(&text) {
                    Some(enhanced) => UNKNOWN.contains(&enhanced),
                    None => matches!(code, 550 | 551 | 553) && has(&UNKNOWN_WORDS),
                };
                match is_unknown {
                    true => Self::Never,
                    false => Self::Tomorrow,
                }
            }
        }
    }
}

/// Whether an error is about the server, not about one mail: nothing is sent while it lasts.
pub(super) fn is_server_error(error: &SmtpError) -> bool {
    !error.is_client() && affects_all_emails(error.status().map(u16::from), &error.to_string())
}

fn affects_all_emails(code: Option<u16>, text: &str) -> bool {
    match code {
        None => true,
        // The server is shutting down (RFC 5321), or authentication is unavailable, required or has failed (RFC 4954).
        Some(421 | 432 | 454 | 521 | 530 | 534 | 535 | 538) => true,
        // RFC 3463: the mail system.
        Some(400..=499) => enhanced_code(text).is_some_and(|enhanced| enhanced.starts_with("4.3.")),
        Some(_) => false,
    }
}

/// The enhanced status code (RFC 3463) in a server's reply.
fn enhanced_code(text: &str) -> Option<&str> {
    let is_number = |word: &&str| {
        let parts = word.split('.');
        word.starts_with(['4', '5'])
            && parts.clone().count() == 3
            && parts.into_iter().all(|part| {
                (1..=3).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit())
            })
    };
    text.split(|character: char| character.is_whitespace() || "#:()[]-".contains(character))
        .find(is_number)
}

/// The error's text, without the recipient's address.
pub(super) fn reason(error: &SmtpError) -> String {
    let text = match (error.status(), error.source()) {
        // This is how lettre reports a truncated reply.
        (None, _) if error.is_response() => {
            "it cuts the connection, or is no mail server".to_owned()
        }
        (None, Some(source)) => cause(source),
        _ => error.to_string(),
    };
    let words = text.split_whitespace().filter(|word| !word.contains('@'));
    let text = words.collect::<Vec<_>>().join(" ");
    text.chars().take(REASON_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_address_that_does_not_exist_is_given_up() {
        for (code, text, meaning) in [
            (
                550,
                "5.1.1 The email account that you tried to reach does not exist",
                RetryAdvice::Never,
            ),
            (
                550,
                "5.1.10 RESOLVER.ADR.RecipientNotFound",
                RetryAdvice::Never,
            ),
            (550, "No such user here", RetryAdvice::Never),
            (550, "#5.1.1 unknown mailbox", RetryAdvice::Never),
            (
                550,
                "5.4.5 Daily user sending limit exceeded",
                RetryAdvice::Tomorrow,
            ),
            (
                554,
                "5.2.0 Submission quota exceeded",
                RetryAdvice::Tomorrow,
            ),
            (552, "5.2.2 The mailbox is full", RetryAdvice::Tomorrow),
            (
                550,
                "5.7.1 Unauthenticated email is not accepted from this domain",
                RetryAdvice::Tomorrow,
            ),
            (554, "Message rejected as spam", RetryAdvice::Tomorrow),
            (
                553,
                "5.1.8 Sender address does not exist",
                RetryAdvice::Tomorrow,
            ),
            (452, "4.5.3 Daily quota reached", RetryAdvice::Tomorrow),
            (450, "4.2.0 Greylisted, try again", RetryAdvice::Soon),
            (535, "5.7.8 Bad credentials", RetryAdvice::Soon),
            (421, "4.3.2 Shutting down", RetryAdvice::Soon),
        ] {
            let text = format!("permanent error ({code}): {text}");
            assert_eq!(RetryAdvice::read(Some(code), &text), meaning, "{text}");
        }
        assert_eq!(
            RetryAdvice::read(None, "Connection error"),
            RetryAdvice::Soon
        );
    }

    #[test]
    fn a_deferred_email_is_not_a_server_outage() {
        for (code, text, is_server_error) in [
            (None, "Connection error", true),
            (Some(421), "4.3.2 Shutting down", true),
            (Some(452), "4.3.1 Insufficient system storage", true),
            (Some(535), "5.7.8 Bad credentials", true),
            (Some(450), "4.2.0 Greylisted, try again", false),
            (Some(451), "Try again", false),
            (Some(550), "5.1.1 No such user", false),
        ] {
            assert_eq!(affects_all_emails(code, text), is_server_error, "{text}");
        }
    }
}
