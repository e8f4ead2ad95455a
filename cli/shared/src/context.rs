//! A command's context: its output format, data directory, gateways and database.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clap::Args;
use uuid::Uuid;

use crate::admin_token::{self, AdminToken};
use crate::api::{Api, Signer};
use crate::data_dir::{DataDir, GridFile};
use crate::failure::Failure;
use crate::output::Output;
use crate::tls::{self, TlsFlags};
use crate::token::{self, Token};
use crate::view::ClusterView;

/// How long a failed command waits to learn whether the grid has the applications.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

/// The environment variable that holds the database URL.
pub const DATABASE_URL_VARIABLE: &str = "DATABASE_URL";

/// The default data directory.
const DATA_DIR: &str = "data";
/// The data directory of the packaged system services.
const DATA_DIR_OF_SERVICE: &str = "/var/lib/spacegrid";

/// The operator's user ID, which is the default for `--user`.
const OPERATOR: Uuid = Uuid::from_u128(0x0e7a_7042_0000_4000_8000_0000_0000_0001);

/// Options that every command accepts.
#[derive(Clone, Debug, Args)]
pub struct GlobalArgs {
    /// Print one JSON document on standard output; logs go to standard error
    #[arg(long, global = true)]
    pub json: bool,
    /// Data directory of `grid up`, where other commands find the running grid. If it holds no grid, they use the grid that
    /// runs as a system service on this machine [default: data]
    #[arg(long, global = true, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Comma-separated gateway URLs (http:// or https://), instead of the gateways in the data directory
    #[arg(long, global = true, value_name = "URL", value_delimiter = ',')]
    pub url: Vec<String>,
    #[command(flatten)]
    tls: TlsFlags,
    /// File with the admin token or an operator's token, instead of SPACEGRID_ADMIN_TOKEN or the token in the data directory
    #[arg(long, global = true, value_name = "FILE")]
    pub admin_token_file: Option<PathBuf>,
    /// File with the acting user's token, for gateways that require one, instead of SPACEGRID_TOKEN or a token signed with
    /// the key in the data directory
    #[arg(long, global = true, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// ID of the user to act as [default: the operator, who has the manager role]
    #[arg(long, global = true, value_name = "UUID")]
    pub user: Option<Uuid>,
}

/// Creates a signer from a data directory's identity key; `None` if the directory has no such key.
pub type SignerSource = fn(&DataDir) -> anyhow::Result<Option<Signer>>;

/// A signer that returns the same token for every user.
fn fixed_signer(token: Token) -> Signer {
    Box::new(move |_| Some(token.reveal().to_owned()))
}

/// The resolved global options of a command.
#[derive(Clone, Debug)]
pub struct Context {
    /// The output format.
    pub output: Output,
    /// The grid's data directory.
    pub data_dir: DataDir,
    /// The acting user: `--user`, or else the operator.
    pub user: Uuid,
    /// The value of `--user`, if given.
    pub named_user: Option<Uuid>,
    urls: Vec<String>,
    admin_token_file: Option<PathBuf>,
    token_file: Option<PathBuf>,
    signers: Option<SignerSource>,
    named_signer: Option<fn(Uuid) -> Option<String>>,
    resolved_database_url: Arc<OnceLock<String>>,
}

impl Context {
    /// Builds the context from the global options, and applies their TLS flags to the process.
    #[must_use]
    pub fn new(global: GlobalArgs) -> Self {
        global.tls.install(&global.url);
        let data_dir = global.data_dir.unwrap_or_else(|| DATA_DIR.into());
        Self {
            output: Output { json: global.json },
            data_dir: DataDir::new(data_dir),
            user: global.user.unwrap_or(OPERATOR),
            named_user: global.user,
            urls: global.url,
            admin_token_file: global.admin_token_file,
            token_file: global.token_file,
            signers: None,
            named_signer: None,
            resolved_database_url: Arc::default(),
        }
    }

    /// Like [`Self::new`], for commands that use an existing grid: falls back to the system service's data directory.
    #[must_use]
    pub fn for_existing_grid(mut global: GlobalArgs) -> Self {
        // With `--url`, the gateways may belong to a different grid than the service's.
        if global.data_dir.is_none() && global.url.is_empty() {
            global.data_dir = Some(known_data_dir(
                DATA_DIR.as_ref(),
                DATA_DIR_OF_SERVICE.as_ref(),
            ));
        }
        Self::new(global)
    }

    /// Enables per-request tokens, for gateways that require authentication.
    #[must_use]
    pub fn with_signers(mut self, signers: SignerSource) -> Self {
        self.signers = Some(signers);
        self
    }

    /// Signs tokens with a key that the user has named, so they may go to a `--url` too.
    #[must_use]
    pub fn with_named_signer(mut self, sign: fn(Uuid) -> Option<String>) -> Self {
        self.named_signer = Some(sign);
        self
    }

    /// The arguments that give another of the project's programs the same context.
    #[must_use]
    pub fn arguments(&self) -> Vec<OsString> {
        let mut arguments: Vec<OsString> = vec!["--data-dir".into(), self.data_dir.path().into()];
        if self.output.json {
            arguments.push("--json".into());
        }
        for url in &self.urls {
            arguments.extend(["--url".into(), url.into()]);
        }
        if let Some(path) = &self.admin_token_file {
            arguments.extend(["--admin-token-file".into(), path.into()]);
        }
        if let Some(path) = &self.token_file {
            arguments.extend(["--token-file".into(), path.into()]);
        }
        if let Some(user) = self.named_user {
            arguments.extend(["--user".into(), user.to_string().into()]);
        }
        arguments.extend(tls::arguments());
        arguments
    }

    /// Reads the data directory's `grid.json`.
    ///
    /// # Errors
    /// [`Failure::Unreachable`] if it is missing, [`Failure::DataDirectory`] if it cannot be read.
    pub fn grid_file(&self) -> anyhow::Result<GridFile> {
        self.data_dir.read()?.ok_or_else(|| {
            let path = self.data_dir.path().display();
            let text = format!(
                "there is no grid in {path}; start one with `grid up`, or name its directory with \
                 --data-dir or a gateway with --url"
            );
            Failure::Unreachable(text).into()
        })
    }

    /// The target grid's data directory; `None` with `--url`, because those gateways may belong to another grid.
    #[must_use]
    pub fn local_data_dir(&self) -> Option<&DataDir> {
        self.urls.is_empty().then_some(&self.data_dir)
    }

    /// Whether `grid.json` says that the grid has no applications.
    #[must_use]
    pub fn local_grid_lacks_apps(&self) -> bool {
        self.local_data_dir().is_some() && self.grid_file().is_ok_and(|grid| grid.no_apps)
    }

    /// Whether the nodes report that they have no applications; `false` if their status cannot be read.
    pub async fn running_grid_lacks_apps(&self) -> bool {
        let Ok(api) = self.api() else { return false };
        let status = tokio::time::timeout(STATUS_TIMEOUT, ClusterView::fetch(&api)).await;
        matches!(status, Ok(Ok(cluster)) if cluster.statuses().any(|node| node.attached.no_apps))
    }

    /// The gateways' base URLs, such as `http://127.0.0.1:7700`.
    ///
    /// # Errors
    /// As [`Self::grid_file`]; [`Failure::Usage`] for an invalid URL.
    pub fn gateways(&self) -> anyhow::Result<Vec<String>> {
        if self.urls.is_empty() {
            return Ok(self.grid_file()?.gateway_urls());
        }
        Ok(gateway_urls(&self.urls)?)
    }

    /// Creates a gateway client that acts as the command's user, with the manager role.
    ///
    /// # Errors
    /// As [`Self::gateways`], or if a secret cannot be read.
    pub fn api(&self) -> anyhow::Result<Api> {
        let api = Api::new(self.gateways()?, self.user)?;
        let signer = match (token::read(self.token_file.as_deref())?, self.signers) {
            (Some(token), _) => Some(fixed_signer(token)),
            // Like the admin token, the data directory's key is used only for that directory's gateways.
            (None, Some(signer_of)) if self.urls.is_empty() => signer_of(&self.data_dir)?,
            (None, _) => self.named_signer.map(|sign| Box::new(sign) as Signer),
        };
        Ok(api
            .with_admin_token(self.admin_token()?)
            .with_signer(signer))
    }

    /// The value of `--admin-token-file`, if given.
    #[must_use]
    pub fn admin_token_file(&self) -> Option<&Path> {
        self.admin_token_file.as_deref()
    }

    /// Finds the admin token. The data directory's token is used only for that directory's gateways, and is never sent to a
    /// `--url`.
    ///
    /// # Errors
    /// If the token's file or variable is unusable.
    pub fn admin_token(&self) -> anyhow::Result<Option<AdminToken>> {
        if let Some(path) = &self.admin_token_file {
            return admin_token::from_file(path).map(Some);
        }
        match admin_token::from_environment()? {
            None if self.urls.is_empty() => self.data_dir.existing_admin_token(),
            token => Ok(token),
        }
    }

    /// The database URL for reports and checks: `given`, else `DATABASE_URL`, else the one in `grid.json`.
    ///
    /// # Errors
    /// [`Failure::DataDirectory`] if `grid.json` cannot be read.
    pub fn database_url(&self, given: Option<&str>) -> anyhow::Result<Option<String>> {
        let url = self.find_database_url(given)?;
        if let Some(url) = &url {
            // A command uses only one database, so the first URL is kept.
            let _ = self.resolved_database_url.set(url.clone());
        }
        Ok(url)
    }

    /// A cell that holds the database URL once [`Self::database_url`] has resolved it.
    #[must_use]
    pub fn resolved_database_url(&self) -> Arc<OnceLock<String>> {
        Arc::clone(&self.resolved_database_url)
    }

    fn find_database_url(&self, given: Option<&str>) -> anyhow::Result<Option<String>> {
        if let Some(url) = given {
            return Ok(Some(url.to_owned()));
        }
        if let Some(url) = std::env::var(DATABASE_URL_VARIABLE)
            .ok()
            .filter(|url| !url.is_empty())
        {
            return Ok(Some(url));
        }
        Ok(self.data_dir.read()?.and_then(|file| file.database_url))
    }
}

/// Checks and normalises the values of `--url`.
pub fn gateway_urls(given: &[String]) -> Result<Vec<String>, Failure> {
    let uses_tls = tls::any_https(given);
    let check = |text: &String| {
        let parts = text.trim().split_once("://");
        let url = parts.map(|(scheme, rest)| {
            format!(
                "{}://{}",
                scheme.to_ascii_lowercase(),
                rest.trim_end_matches('/')
            )
        });
        let url = url.unwrap_or_default();
        let problem = match reqwest::Url::parse(&url).as_ref().map(reqwest::Url::scheme) {
            // A failover would silently give up the encryption.
            Ok("http") if uses_tls => "use https:// for all gateways or for none",
            Ok("http" | "https") => return Ok(url),
            _ => "a gateway's address begins with http:// or https://, followed by a host",
        };
        Err(Failure::Usage(format!("--url {text}: {problem}")))
    };
    given.iter().map(check).collect()
}

/// Returns `here`, unless only the service's directory holds a grid. A directory without access permission counts as holding
/// one, so that the command reports the permission error.
fn known_data_dir(here: &Path, service: &Path) -> PathBuf {
    let has_grid = |directory: &Path| match directory.join("grid.json").try_exists() {
        Ok(is_there) => is_there,
        Err(error) => error.kind() == std::io::ErrorKind::PermissionDenied,
    };
    match !has_grid(here) && has_grid(service) {
        true => service.to_owned(),
        false => here.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_normalised_and_never_mix_tls_with_plain_http() {
        let parse = |list: &str| gateway_urls(&Vec::from_iter(list.split(',').map(str::to_owned)));
        let urls = parse("HTTPS://a.test/, https://[::1]:7743").expect("valid");
        assert_eq!(urls, ["https://a.test", "https://[::1]:7743"]);
        for wrong in [
            "a.test:7700",
            "https://",
            "ws://a.test",
            "https://a.test,http://b.test",
        ] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_service_data_directory_is_used_without_a_local_grid() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let [here, service] = ["data", "service"].map(|name| folder.path().join(name));
        let known = || known_data_dir(&here, &service);
        assert_eq!(known(), here);
        for directory in [&service, &here] {
            std::fs::create_dir(directory).expect("made");
            std::fs::write(directory.join("grid.json"), "{}").expect("written");
            assert_eq!(known(), *directory);
        }
    }
}
