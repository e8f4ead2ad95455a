//! Reads the responses and errors that S3 and STS have in common.

use std::io;

const MESSAGE_CHARS_MAX: usize = 200;

/// An error, and whether a retry may help.
pub(super) type AttemptError = (io::Error, bool);

/// The text of an XML element, for the responses that `rusty-s3` does not parse: errors, lists of uploads, and sessions.
pub(super) fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = xml.split_once(&format!("<{name}>"))?;
    rest.split('<').next()
}

/// A response's status, code and message, without the secrets that it may quote.
pub(super) fn error_detail(status: u16, body: &str, secrets: &[&str]) -> String {
    let [code, message] = ["Code", "Message"].map(|name| element(body, name).unwrap_or_default());
    let mut detail = format!("{status} {code} {message}");
    for secret in secrets.iter().copied().filter(|secret| !secret.is_empty()) {
        detail = detail.replace(secret, "…");
    }
    detail.trim().chars().take(MESSAGE_CHARS_MAX).collect()
}

pub(super) fn with_tls_advice(mut error: String) -> String {
    if error.contains("UnknownIssuer") {
        error.push_str("; name its CA's certificate in backup.ca_file or --store-ca-file");
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_authority_names_the_setting() {
        let text = with_tls_advice("invalid peer certificate: UnknownIssuer".to_owned());
        assert!(text.contains("backup.ca_file"), "{text}");
        assert_eq!(with_tls_advice("refused".to_owned()), "refused");
    }
}
