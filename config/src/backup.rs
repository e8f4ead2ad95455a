//! Scheduled backups: the section `[backup]`.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::export::host_of;

const INTERVAL_S_MAX: u64 = 31 * 86_400;

/// Settings of scheduled backups, which should be equal on all nodes. Without `destination` there is no schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BackupSettings {
    /// `s3://bucket/prefix`, or the absolute path of a directory that all nodes share. Default none.
    pub destination: Option<String>,
    /// Public age keys. The secret key of any of them decrypts a backup. A node with a destination needs at least one.
    pub recipients: Vec<String>,
    /// From the start of one backup to the start of the next. Default 3,600 s.
    pub interval_s: u64,
    /// This many of the newest backups are kept. Default 24, at least 2.
    pub keep_last: usize,
    /// The last backup of this many days (UTC) is kept too. Days without a backup do not count. Default 7.
    pub keep_daily: usize,
    /// The same for weeks, which begin on Monday. Default 4.
    pub keep_weekly: usize,
    /// The S3 service's URL, without the bucket. Default none.
    pub endpoint: Option<String>,
    /// The region for which requests are signed. Default `us-east-1`.
    pub region: String,
    /// Whether the bucket is part of the path, rather than of the host name. Default true.
    pub path_style: bool,
    /// The CA that signed the endpoint's certificate, in PEM. Default: the system's CAs.
    pub ca_file: Option<PathBuf>,
    /// A file with the access key, read for each request. Default: the `AWS_*` variables.
    pub credentials_file: Option<PathBuf>,
    /// Whether an `http://` endpoint is allowed beyond loopback. Default `false`.
    pub allow_plaintext: bool,
}

impl Default for BackupSettings {
    fn default() -> Self {
        Self {
            destination: None,
            recipients: Vec::new(),
            interval_s: 3_600,
            keep_last: 24,
            keep_daily: 7,
            keep_weekly: 4,
            endpoint: None,
            region: "us-east-1".to_owned(),
            path_style: true,
            ca_file: None,
            credentials_file: None,
            allow_plaintext: false,
        }
    }
}

/// Whether a path segment needs no escaping, in which S3 services differ.
fn is_plain(segment: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    !["", ".", ".."].contains(&segment) && segment.bytes().all(is_allowed)
}

impl BackupSettings {
    /// The bucket and the prefix of an `s3://` destination. The prefix may be empty, and has no slash at its end.
    #[must_use]
    pub fn bucket_and_prefix(&self) -> Option<(&str, &str)> {
        let path = self.destination.as_ref()?.strip_prefix("s3://")?;
        let path = path.trim_end_matches('/');
        Some(path.split_once('/').unwrap_or((path, "")))
    }

    fn is_valid_endpoint(&self, url: &str) -> bool {
        let is_local = |host: &str| {
            host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
        };
        let parts = url.trim_end_matches('/').split_once("://");
        match parts.map(|(scheme, authority)| (scheme, host_of(authority))) {
            Some(("https", Some(_))) => true,
            Some(("http", Some(host))) => self.allow_plaintext || is_local(host),
            _ => false,
        }
    }

    /// The first invalid setting, and the rule that it breaks. No rule quotes a value, which may contain a password.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let bucket = self.bucket_and_prefix();
        let is_valid_destination = match bucket {
            Some((name, prefix)) => is_plain(name) && prefix.split_terminator('/').all(is_plain),
            None => self
                .destination
                .as_ref()
                .is_none_or(|path| Path::new(path).is_absolute()),
        };
        let rules = [
            (
                "backup.destination",
                is_valid_destination,
                "an absolute path, or s3://bucket/prefix in letters, digits, dots, hyphens and underscores",
            ),
            (
                "backup.endpoint",
                bucket.is_none() || self.endpoint.is_some(),
                "set for an s3:// destination, such as https://s3.eu-central-1.amazonaws.com",
            ),
            (
                "backup.endpoint",
                self.endpoint
                    .as_ref()
                    .is_none_or(|url| self.is_valid_endpoint(url)),
                "https://host or https://host:port, without bucket or password; http:// beyond loopback needs backup.allow_plaintext",
            ),
            (
                "backup.region",
                is_plain(&self.region),
                "a name such as eu-central-1",
            ),
            (
                "backup.interval_s",
                (1..=INTERVAL_S_MAX).contains(&self.interval_s),
                "between 1 and 2678400 (31 days)",
            ),
            (
                "backup.keep_last",
                self.keep_last >= 2,
                "at least 2, so that one damaged backup leaves another",
            ),
        ];
        let (setting, _, rule) = rules.into_iter().find(|(_, is_valid, _)| !is_valid)?;
        Some((setting, rule.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_is_named_in_full_and_without_a_password() {
        let tls = Some("https://s3.example/");
        for (destination, endpoint, expected) in [
            ("/mnt/backups", None, None),
            ("s3://shop", tls, None),
            ("s3://shop/a/b/", Some("http://127.0.0.1:8333"), None),
            ("backups", None, Some("backup.destination")),
            ("s3://", tls, Some("backup.destination")),
            ("s3://shop/../a", tls, Some("backup.destination")),
            ("s3://ann:secret@shop", tls, Some("backup.destination")),
            ("s3://shop", None, Some("backup.endpoint")),
            (
                "s3://shop",
                Some("http://s3.example"),
                Some("backup.endpoint"),
            ),
            (
                "s3://shop",
                Some("https://ann:secret@s3.example"),
                Some("backup.endpoint"),
            ),
        ] {
            let settings = BackupSettings {
                destination: Some(destination.to_owned()),
                endpoint: endpoint.map(str::to_owned),
                ..BackupSettings::default()
            };
            let found = settings.violation().map(|(setting, _)| setting);
            assert_eq!(found, expected, "{destination} at {endpoint:?}");
        }
    }
}
