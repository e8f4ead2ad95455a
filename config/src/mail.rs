//! Outgoing email: the section `[mail]`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Settings for sending email. Without `server_url` no email is sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MailSettings {
    /// The SMTP server: `smtps://smtp.example.com` for implicit TLS, or `smtp://smtp.example.com?tls=required` for STARTTLS.
    /// Default none.
    pub server_url: Option<String>,
    /// The SMTP user name.
    pub user: Option<String>,
    /// A file with the SMTP password.
    pub password_file: Option<PathBuf>,
    /// The sender, such as `Northern Lights <tickets@example.com>`. Default `Tickets <tickets@localhost>`.
    pub from: String,
    /// The base URL of links in emails, such as `https://tickets.example.com`. Default: the gateway of the sending node.
    pub pages_url: Option<String>,
    /// A folder with custom email templates, one file per language such as `de.toml`. `grid texts` exports the built-in ones.
    pub texts_dir: Option<PathBuf>,
}

impl Default for MailSettings {
    fn default() -> Self {
        Self {
            server_url: None,
            user: None,
            password_file: None,
            from: "Tickets <tickets@localhost>".to_owned(),
            pages_url: None,
            texts_dir: None,
        }
    }
}

impl MailSettings {
    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        if let Some(url) = &self.server_url {
            let is_loopback = ["127.0.0.1", "localhost", "[::1]"].iter().any(|host| {
                let rest = url
                    .strip_prefix("smtp://")
                    .and_then(|rest| rest.strip_prefix(host));
                rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '/']))
            });
            let uses_tls = url.starts_with("smtps://")
                || (url.starts_with("smtp://") && url.ends_with("?tls=required"));
            if url.contains('@') {
                let rule = "a URL without a user name; set that in mail.user";
                return Some(("mail.server_url", rule.to_owned()));
            }
            if !is_loopback && !uses_tls {
                let rule = "smtps://…, or smtp://…?tls=required: names and tickets must not be sent unencrypted";
                return Some(("mail.server_url", rule.to_owned()));
            }
        }
        if self.user.is_some() != self.password_file.is_some() {
            let rule = "set together with mail.password_file";
            return Some(("mail.user", rule.to_owned()));
        }
        let is_base_url = |url: &String| {
            let is_web = url.starts_with("https://") || url.starts_with("http://");
            is_web && !url.contains(['?', '#', ' '])
        };
        let rule = "an address such as https://tickets.example.com";
        let url = self.pages_url.as_ref()?;
        (!is_base_url(url)).then(|| ("mail.pages_url", rule.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn smtp_needs_tls_except_on_loopback() {
        let violation = |url: &str| {
            let settings = MailSettings {
                server_url: Some(url.to_owned()),
                ..MailSettings::default()
            };
            settings.violation().map(|(name, _)| name)
        };
        for valid in [
            "smtps://smtp.example.com",
            "smtp://smtp.example.com:587?tls=required",
            "smtp://127.0.0.1:2525",
            "smtp://localhost",
        ] {
            assert_eq!(violation(valid), None, "{valid}");
        }
        for invalid in [
            "smtp.example.com",
            "smtp://smtp.example.com",
            "smtp://127.0.0.1.example.com",
            "smtps://ann:secret@smtp.example.com",
        ] {
            assert_eq!(violation(invalid), Some("mail.server_url"), "{invalid}");
        }
    }
}
