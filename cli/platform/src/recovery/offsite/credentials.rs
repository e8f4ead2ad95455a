//! The credentials of an S3 store: an access key, or a session that STS gives in exchange for a web identity token.
//!
//! STS has no default address, so the token goes only where the operator sends it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;

use grid_config::BackupSettings;
use http_client::{BoundedClient, Limits};
use hyper::body::Bytes;
use hyper::{Request, header};
use jiff::Timestamp;
use rusty_s3::Credentials;
use url::{Host, Url};

use super::responses::{AttemptError, element, error_detail, with_tls_advice};

const REQUIRED: &str = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE, AWS_ROLE_ARN and AWS_ENDPOINT_URL_STS";

enum Identity {
    Key(Credentials),
    Web(WebIdentity),
}

struct WebIdentity {
    token_file: String,
    /// MinIO can take the permissions from the token instead.
    role: Option<String>,
    session_name: Option<String>,
    endpoint: Option<String>,
}

#[derive(Clone)]
struct Session {
    credentials: Credentials,
    expires_at_s: i64,
    renew_at_s: i64,
}

pub(super) struct CredentialSource {
    settings: BackupSettings,
    session: RefCell<Option<Session>>,
}

fn permanent(text: String) -> AttemptError {
    (io::Error::other(text), false)
}

impl CredentialSource {
    pub(super) fn new(settings: &BackupSettings) -> Self {
        Self {
            settings: settings.clone(),
            session: RefCell::new(None),
        }
    }

    /// Renews a session after half of its remaining life, so that a long upload outlasts a short outage of STS.
    pub(super) async fn current(&self, now_s: i64) -> Result<Credentials, AttemptError> {
        let identity = match self.identity().map_err(permanent)? {
            Identity::Key(credentials) => return Ok(credentials),
            Identity::Web(identity) => identity,
        };
        let cached = self.session.borrow().clone();
        let cached = cached.filter(|session| now_s < session.expires_at_s);
        if let Some(session) = &cached
            && now_s < session.renew_at_s
        {
            return Ok(session.credentials.clone());
        }
        let (credentials, expires_at_s) = match (self.exchange(&identity).await, cached) {
            (Ok(renewed), _) => renewed,
            (Err((error, _)), Some(session)) => {
                tracing::warn!(%error, "the backup store's session was not renewed, but is still valid");
                (session.credentials, session.expires_at_s)
            }
            (Err(error), None) => return Err(error),
        };
        *self.session.borrow_mut() = Some(Session {
            credentials: credentials.clone(),
            expires_at_s,
            renew_at_s: now_s + (expires_at_s - now_s) / 2,
        });
        Ok(credentials)
    }

    fn identity(&self) -> Result<Identity, String> {
        let Some(path) = &self.settings.credentials_file else {
            return identity_from(|name| std::env::var(name).ok()).ok_or_else(|| {
                format!("the store's credentials are missing: set backup.credentials_file, or {REQUIRED}")
            });
        };
        let unusable = |why: &str| {
            format!(
                "the credentials in {} cannot be used: {why}",
                path.display()
            )
        };
        let text = std::fs::read_to_string(path).map_err(|error| unusable(&error.to_string()))?;
        parse_identity(&text).ok_or_else(|| {
            unusable(&format!("it needs `name = value` lines, without a profile or under [default], for {REQUIRED}"))
        })
    }

    /// Calls `AssumeRoleWithWebIdentity`, which needs no signature. Returns the credentials and their expiry.
    async fn exchange(&self, identity: &WebIdentity) -> Result<(Credentials, i64), AttemptError> {
        let url = sts_url(identity.endpoint.as_deref(), self.settings.allow_plaintext)
            .map_err(permanent)?;
        // Kubernetes replaces the token before it expires.
        let token = std::fs::read_to_string(&identity.token_file).map_err(|error| {
            permanent(format!("the file in AWS_WEB_IDENTITY_TOKEN_FILE cannot be read: {error}; check its path and permissions"))
        })?;
        let token = token.trim();
        let session_name = identity
            .session_name
            .as_deref()
            .unwrap_or("spacegrid-backup");
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("Action", "AssumeRoleWithWebIdentity")
            .append_pair("Version", "2011-06-15")
            .append_pair("RoleSessionName", session_name)
            .append_pair("WebIdentityToken", token)
            .extend_pairs(identity.role.as_deref().map(|role| ("RoleArn", role)))
            .finish();
        let request = Request::post(url.as_str())
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(Bytes::from(form))
            .map_err(|error| permanent(format!("{error}; check AWS_ENDPOINT_URL_STS")))?;
        let client = BoundedClient::new(
            url.as_str(),
            self.settings.ca_file.as_deref(),
            Limits::default(),
        )
        .map_err(|error| (error, false))?;
        let response = Box::pin(client.send(request)).await.map_err(|error| {
            let text = format!("STS at {url} cannot be reached: {error}");
            (io::Error::other(with_tls_advice(text)), true)
        })?;
        let (status, body) = (
            response.status().as_u16(),
            String::from_utf8_lossy(response.body()),
        );
        if status == 200 {
            return parse_session(&body).ok_or_else(|| {
                permanent(format!(
                    "{url} does not answer like STS; check AWS_ENDPOINT_URL_STS"
                ))
            });
        }
        let may_pass = matches!(status, 408 | 429 | 500..)
            || matches!(
                element(&body, "Code"),
                Some("IDPCommunicationError" | "Throttling")
            );
        let text = format!(
            "STS at {url} rejects the web identity ({}); check AWS_ROLE_ARN, the role's trust policy, and the token's audience and expiry",
            error_detail(status, &body, &[token])
        );
        Err((io::Error::other(text), may_pass))
    }
}

fn sts_url(endpoint: Option<&str>, allow_plaintext: bool) -> Result<Url, String> {
    let is_allowed = |url: &Url| {
        let is_local = match url.host() {
            Some(Host::Domain(name)) => name == "localhost",
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.is_loopback(),
            None => false,
        };
        let is_plain_allowed = url.scheme() == "http" && (is_local || allow_plaintext);
        url.password().is_none() && (url.scheme() == "https" || is_plain_allowed)
    };
    let url = endpoint.and_then(|endpoint| Url::parse(endpoint).ok());
    url.filter(is_allowed).ok_or_else(|| {
        "a web identity needs AWS_ENDPOINT_URL_STS, such as https://sts.eu-central-1.amazonaws.com, without a password; \
         http:// beyond loopback needs backup.allow_plaintext".to_owned()
    })
}

fn parse_session(xml: &str) -> Option<(Credentials, i64)> {
    let text = |name: &str| element(xml, name).map(str::trim);
    let expires_at: Timestamp = text("Expiration")?.parse().ok()?;
    let credentials = Credentials::new_with_token(
        text("AccessKeyId")?,
        text("SecretAccessKey")?,
        text("SessionToken")?,
    );
    Some((credentials, expires_at.as_second()))
}

/// An access key takes precedence, as in AWS's tools.
fn identity_from(lookup: impl Fn(&str) -> Option<String>) -> Option<Identity> {
    let value = |name: &str| {
        let value = lookup(name)?.trim().trim_matches(['"', '\'']).to_owned();
        (!value.is_empty()).then_some(value)
    };
    let Some(key) = value("AWS_ACCESS_KEY_ID") else {
        return Some(Identity::Web(WebIdentity {
            token_file: value("AWS_WEB_IDENTITY_TOKEN_FILE")?,
            role: value("AWS_ROLE_ARN"),
            session_name: value("AWS_ROLE_SESSION_NAME"),
            endpoint: value("AWS_ENDPOINT_URL_STS"),
        }));
    };
    let secret = value("AWS_SECRET_ACCESS_KEY")?;
    Some(Identity::Key(match value("AWS_SESSION_TOKEN") {
        Some(token) => Credentials::new_with_token(key, secret, token),
        None => Credentials::new(key, secret),
    }))
}

/// Reads an environment file, or the default profile of an AWS credentials file.
fn parse_identity(text: &str) -> Option<Identity> {
    let (mut values, mut is_default) = (BTreeMap::new(), true);
    for line in text.trim_start_matches('\u{feff}').lines().map(str::trim) {
        if line.starts_with('[') {
            is_default = line == "[default]";
        } else if is_default
            && let Some((name, value)) = line.trim_start_matches("export ").split_once('=')
        {
            values.insert(name.trim().to_ascii_uppercase(), value.to_owned());
        }
    }
    identity_from(|name| values.get(name).cloned())
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use hyper::StatusCode;

    use super::*;

    #[test]
    fn credentials_are_read_as_people_save_them() {
        for text in [
            "\u{feff}aws_access_key_id = a \r\naws_secret_access_key = b=\r\n",
            "export AWS_ACCESS_KEY_ID=\"a\"\nAWS_SECRET_ACCESS_KEY='b='\nAWS_SESSION_TOKEN=\n",
            "[default]\naws_access_key_id=a\naws_secret_access_key=b=\n[other]\naws_access_key_id=c\n",
        ] {
            let expected = Credentials::new("a", "b=");
            assert!(
                matches!(parse_identity(text), Some(Identity::Key(key)) if key == expected),
                "{text}"
            );
        }
        assert!(parse_identity("a:b").is_none());
    }

    #[test]
    fn sts_has_no_default_address_and_needs_tls() {
        assert!(sts_url(None, true).is_err());
        assert!(sts_url(Some("http://sts.example"), false).is_err());
        assert!(sts_url(Some("http://sts.example"), true).is_ok());
        assert!(sts_url(Some("https://sts.example"), false).is_ok());
    }

    /// Its sessions have the token as their key, and expire at 3,600 s.
    async fn sts(body: Bytes) -> (StatusCode, String) {
        let form: BTreeMap<String, String> = form_urlencoded::parse(&body).into_owned().collect();
        assert_eq!(form["Action"], "AssumeRoleWithWebIdentity");
        assert_eq!(form["RoleArn"], "arn:aws:iam::1:role/a+b");
        let token = form["WebIdentityToken"].as_str();
        if token == "withdrawn" {
            let error = format!("<Code>InvalidIdentityToken</Code><Message>{token}</Message>");
            return (StatusCode::BAD_REQUEST, error);
        }
        let session = format!(
            "<AccessKeyId>{token}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>\
             <SessionToken>t</SessionToken><Expiration>1970-01-01T01:00:00Z</Expiration>"
        );
        (StatusCode::OK, session)
    }

    #[tokio::test]
    async fn a_session_is_renewed_with_the_current_token_and_outlasts_a_failed_renewal() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let folder = tempfile::tempdir().unwrap();
        let [file, token_file] = ["credentials", "token"].map(|name| folder.path().join(name));
        let lines = format!(
            "AWS_WEB_IDENTITY_TOKEN_FILE={}\nAWS_ROLE_ARN=arn:aws:iam::1:role/a+b\nAWS_ENDPOINT_URL_STS=http://{}",
            token_file.display(),
            listener.local_addr().unwrap()
        );
        std::fs::write(&file, lines).unwrap();
        let routes: Router = Router::new().fallback(sts);
        tokio::spawn(async move { axum::serve(listener, routes).await });
        let source = CredentialSource::new(&BackupSettings {
            credentials_file: Some(file),
            ..BackupSettings::default()
        });
        for (now_s, token, key) in [
            (0, "first\n", "first"),
            (1_799, "second", "first"),
            (1_800, "second", "second"),
            (3_000, "withdrawn", "second"),
        ] {
            std::fs::write(&token_file, token).unwrap();
            let expected = Credentials::new_with_token(key, "s", "t");
            assert_eq!(source.current(now_s).await.unwrap(), expected);
        }
        let (error, may_pass) = source.current(3_600).await.unwrap_err();
        let text = error.to_string();
        assert!(
            text.contains("InvalidIdentityToken") && !text.contains("withdrawn"),
            "{text}"
        );
        assert!(!may_pass);
    }
}
