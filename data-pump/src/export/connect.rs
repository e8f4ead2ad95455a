//! Connects to NATS: credentials, TLS, and errors that name the setting to check.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use async_nats::{Client, ConnectErrorKind, ConnectOptions, ServerAddr};
use async_recursion::async_recursion;
use grid_config::ExportSettings;

use super::error::{ExportError, SetupError};

/// The timeout for connecting, and for each reply.
pub(super) const BROKER_TIMEOUT: Duration = Duration::from_secs(5);
/// The length of an NKey seed. A user's seed starts with `SU`.
const SEED_BYTES: usize = 58;

fn read_file(setting: &'static str, path: &Path) -> Result<String, SetupError> {
    let text = std::fs::read_to_string(path).map_err(|source| SetupError::File {
        setting,
        path: path.to_owned(),
        source,
    })?;
    Ok(text
        .trim_start_matches('\u{feff}')
        .trim_end_matches(['\r', '\n'])
        .to_owned())
}

/// The client reads certificates itself, but its errors do not name the file.
fn readable(setting: &'static str, path: &Path) -> Result<PathBuf, SetupError> {
    read_file(setting, path).map(|_| path.to_owned())
}

/// Reads a `.creds` file, or a file with only an NKey seed.
fn with_credentials(options: ConnectOptions, path: &Path) -> Result<ConnectOptions, SetupError> {
    let setting = "export.credentials_file";
    let text = read_file(setting, path)?;
    let text = text.trim();
    if text.len() == SEED_BYTES && text.starts_with("SU") {
        return Ok(options.nkey(text.to_owned()));
    }
    // The client's parser allows no indentation, and needs a final line break.
    let lines: String = text.lines().flat_map(|line| [line.trim(), "\n"]).collect();
    options.credentials(&lines).map_err(|_| SetupError::File {
        setting,
        path: path.to_owned(),
        source: io::Error::other("it must have a user's JWT and seed, as `nsc generate creds` writes them, or only a user's NKey seed"),
    })
}

pub(super) fn connect_options(settings: &ExportSettings) -> Result<ConnectOptions, SetupError> {
    let mut options = ConnectOptions::new()
        .name("spacegrid-export")
        .connection_timeout(BROKER_TIMEOUT)
        // The client counts one attempt per server.
        .max_reconnects(settings.nats_urls.len())
        .ignore_discovered_servers();
    if let Some(path) = &settings.token_file {
        options = options.token(read_file("export.token_file", path)?);
    }
    if let (Some(user), Some(path)) = (&settings.user, &settings.password_file) {
        options = options.user_and_password(user.clone(), read_file("export.password_file", path)?);
    }
    if let Some(path) = &settings.credentials_file {
        options = with_credentials(options, path)?;
    }
    if settings.tls_first {
        options = options.tls_first();
    }
    if let Some(path) = &settings.tls_ca_file {
        options = options.add_root_certificates(readable("export.tls_ca_file", path)?);
    }
    if let (Some(certificate), Some(key)) = (&settings.tls_certificate_file, &settings.tls_key_file)
    {
        options = options.add_client_certificate(
            readable("export.tls_certificate_file", certificate)?,
            readable("export.tls_key_file", key)?,
        );
    }
    Ok(options)
}

/// Leaves out the brokers whose name lookups stall, because the client's own lookups would pile up. The client reports all other errors.
async fn without_stalled_names(urls: &[String]) -> Vec<String> {
    let checks = urls.iter().map(|url| async move {
        if let Ok(server) = url.parse::<ServerAddr>() {
            let lookup = resolver::resolve(server.host(), server.port());
            let _ = tokio::time::timeout(BROKER_TIMEOUT, lookup).await.ok()?;
        }
        Some(url.clone())
    });
    let checked = futures_util::future::join_all(checks).await;
    checked.into_iter().flatten().collect()
}

/// Reads the files again, so that renewed credentials need no restart.
#[async_recursion]
pub(super) async fn connect(settings: &ExportSettings) -> Result<Client, ExportError> {
    let options = connect_options(settings).map_err(ExportError::unavailable)?;
    let urls = without_stalled_names(&settings.nats_urls).await;
    if urls.is_empty() {
        let text = "looking up the hosts of export.nats_urls has timed out; check the name server";
        return Err(ExportError::Unavailable(text.to_owned()));
    }
    let connected = options.connect(&urls).await;
    connected.map_err(|error| {
        let hint = match error.kind() {
            ConnectErrorKind::Authentication | ConnectErrorKind::AuthorizationViolation => {
                "; check that the credentials in [export] are right and have not expired"
            }
            // A broker that waits for a handshake stays silent, or closes the connection.
            ConnectErrorKind::TimedOut | ConnectErrorKind::Io if settings.uses_tls() => {
                "; if it is running, check that export.tls_first matches its `handshake_first`"
            }
            _ => "",
        };
        ExportError::Unavailable(format!("{error}{hint}"))
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustls::ServerConfig;
    use rustls::pki_types::PrivateKeyDer;
    use serde_json::Value;
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;

    use super::*;

    /// The key that consists of zeros.
    const SEED: &str = "SUAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAEQ";

    /// Indented as in a YAML file, and saved on Windows without a final line break.
    fn creds(seed: &str) -> String {
        let block = |name: &str, text: &str| {
            format!("  -----BEGIN {name}-----\r\n  {text} \r\n  ------END {name}------")
        };
        format!(
            "\u{feff}{}\r\n\r\n{}",
            block("NATS USER JWT", "a.b.c"),
            block("USER NKEY SEED", seed)
        )
    }

    /// Returns the `CONNECT` that a TLS-first broker receives. NATS 2.9 lacks that mode, so the test plays the broker.
    async fn login_with(credentials: &str) -> Value {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            std::fs::write(folder.path().join(name), text).unwrap();
            Some(folder.path().join(name))
        };
        let issued = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(issued.signing_key.serialize_der().into());
        let config = ServerConfig::builder_with_provider(http_client::tls::provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![issued.cert.der().clone()], key);
        let acceptor = TlsAcceptor::from(Arc::new(config.unwrap()));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let settings = ExportSettings {
            nats_urls: vec![format!("tls://{}", listener.local_addr().unwrap())],
            tls_first: true,
            tls_ca_file: file("ca", &issued.cert.pem()),
            credentials_file: file("creds", credentials),
            ..ExportSettings::default()
        };
        let broker = tokio::spawn(async move {
            let (socket, _) = listener.accept().await.unwrap();
            let mut stream = BufReader::new(acceptor.accept(socket).await.unwrap());
            stream
                .write_all(b"INFO {\"nonce\":\"once\"}\r\n")
                .await
                .unwrap();
            stream.flush().await.unwrap();
            let mut line = String::new();
            stream.read_line(&mut line).await.unwrap();
            stream.write_all(b"PONG\r\n").await.unwrap();
            stream.flush().await.unwrap();
            (line, stream)
        });
        connect(&settings).await.unwrap();
        let (line, _stream) = broker.await.unwrap();
        serde_json::from_str(line.strip_prefix("CONNECT ").unwrap()).unwrap()
    }

    #[tokio::test]
    async fn a_tls_first_broker_gets_its_nonce_signed_with_creds_or_a_seed() {
        let by_creds = login_with(&creds(SEED)).await;
        let by_seed = login_with(&format!("{SEED}\n")).await;
        assert_eq!(by_creds["jwt"], "a.b.c");
        assert!(by_seed["nkey"].as_str().unwrap().starts_with('U'));
        assert!(by_seed["sig"].is_string());
        assert_eq!(by_creds["sig"], by_seed["sig"]);
    }

    #[test]
    fn damaged_creds_are_named_and_not_quoted() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, creds(&SEED.replace("AEQ", "BEQ"))).unwrap();
        let read = with_credentials(ConnectOptions::new(), file.path());
        let error = read.map(drop).unwrap_err().to_string();
        assert!(
            error.starts_with("export.credentials_file") && !error.contains("SUAAAAAA"),
            "{error}"
        );
    }
}
