//! A grid as it is deployed: mode `token` with the settings of `deploy/kubernetes`, and a gateway process behind the nginx
//! of `docs/operating/machines.md`. Both files are read, and only paths and addresses of this machine are put into them.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;
use tokio::net::TcpSocket;

use super::accounts::login::token;
use super::ticketing::tickets::{click, fill};
use crate::support::browser::{Browser, Page, chromium};
use crate::support::{Grid, person, wait_for};

/// The `public_url` of both files. The browser resolves its host to the proxy.
pub(super) const SITE: &str = "https://tickets.example";
const SETTINGS: &str = include_str!("../../../deploy/kubernetes/settings.yaml");
const MACHINES: &str = include_str!("../../../docs/operating/machines.md");

/// Keeps the proxy and the grid's files until it is dropped.
pub(super) struct Deployment {
    nginx: Child,
    _folder: TempDir,
}

impl Drop for Deployment {
    fn drop(&mut self) {
        let _ = self.nginx.kill();
        let _ = self.nginx.wait();
    }
}

fn nginx() -> Option<PathBuf> {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders)
        .chain(["/usr/sbin".into()])
        .map(|folder| folder.join("nginx"))
        .find(|path| path.is_file());
    if found.is_none() {
        test_support::skip!(
            "the pages behind a proxy, because nginx is missing: `apt-get install nginx-light`"
        );
    }
    found
}

/// Replaces parts of a text, each of which must be in it.
fn replaced(text: &str, changes: &[(&str, &str)]) -> String {
    changes.iter().fold(text.to_owned(), |text, (old, new)| {
        assert!(text.contains(old), "{old} is no longer in {text}");
        text.replace(old, new)
    })
}

/// Returns the path of the grid's settings file.
fn write_settings(folder: &Path) -> String {
    let path = |name: &str| folder.join(name).display().to_string();
    std::fs::write(path("metrics.token"), "ab".repeat(32)).expect("written");
    let (_, settings) = SETTINGS
        .split_once("spacegrid.toml: |\n")
        .expect("the file");
    let changes = [
        ("/secrets/metrics.token", &*path("metrics.token")),
        ("10.0.0.0/8", "127.0.0.1"),
    ];
    std::fs::write(path("grid.toml"), replaced(settings, &changes)).expect("written");
    path("grid.toml")
}

fn start_proxy(program: &Path, folder: &Path, address: SocketAddr, gateway: &str) -> Child {
    let made = rcgen::generate_simple_self_signed(["tickets.example".to_owned()]);
    let made = made.expect("a certificate");
    let write =
        |name: &str, text: String| std::fs::write(folder.join(name), text).expect("written");
    write("tickets.example.crt", made.cert.pem());
    write("tickets.example.key", made.signing_key.serialize_pem());
    let (_, rest) = MACHINES
        .split_once("```nginx file: nginx.conf\n")
        .expect("the example");
    let (documented, _) = rest.split_once("```").expect("its end");
    let limit = format!(
        "client_max_body_size {}m;",
        pictures::FILE_BYTES_MAX / 1_000_000
    );
    assert!(documented.contains(&limit), "the largest picture must pass");
    // The defaults lie in system folders.
    let own_files = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|name| format!("{name}_temp_path {name};"))
        .concat();
    let changes = [
        ("listen 443", &*format!("listen {address}")),
        ("/etc/ssl", &folder.display().to_string()),
        (
            "server 127.0.0.1:7760; server 127.0.0.1:7761;",
            &format!("server {};", gateway.trim_start_matches("http://")),
        ),
        (
            "\nhttp {",
            &format!("\nhttp {{ access_log off; {own_files}"),
        ),
    ];
    write("nginx.conf", replaced(documented, &changes));
    Command::new(program)
        .arg("-p")
        .arg(folder)
        .args(["-c", "nginx.conf", "-e", "stderr"])
        .args(["-g", "daemon off; master_process off; pid nginx.pid;"])
        .stdin(Stdio::null())
        .spawn()
        .expect("nginx starts")
}

/// Starts a grid of one node with these further arguments and variables, its proxy, and a browser that reaches it at [`SITE`].
/// Returns `None` if the machine has no browser or no nginx.
pub(super) async fn deploy(
    arguments: &[&str],
    environment: &[(&str, &str)],
) -> Option<(Deployment, Grid, Browser)> {
    let (chromium, nginx) = (chromium()?, nginx()?);
    let folder = tempfile::tempdir().expect("temporary directory");
    let settings = write_settings(folder.path());
    let arguments = [
        &["--nodes=1", "--gateways=1", "--config", &settings],
        arguments,
    ]
    .concat();
    let grid = Grid::up_with_env(&folder.path().join("data"), &arguments, environment);

    // No other test is given this port while the socket is bound, but nginx may listen on it.
    let reserved = TcpSocket::new_v4().expect("a socket");
    reserved.set_reuseaddr(true).expect("an option");
    reserved
        .bind((Ipv4Addr::LOCALHOST, 0).into())
        .expect("a free port");
    let address = reserved.local_addr().expect("bound");
    let mut deployment = Deployment {
        nginx: start_proxy(&nginx, folder.path(), address, grid.gateway_process(0)),
        _folder: folder,
    };
    wait_for("nginx listens", async || {
        assert_eq!(deployment.nginx.try_wait().expect("our child"), None);
        TcpStream::connect(address).ok()
    })
    .await;
    let arguments = [
        format!("--host-resolver-rules=MAP tickets.example {address}"),
        "--ignore-certificate-errors".to_owned(),
    ];
    Some((deployment, grid, Browser::start_with(&chromium, &arguments)))
}

/// Issues a token for `person(number)`, which that user's requests to `grid` carry from now on.
pub(super) fn issue_token(grid: &mut Grid, number: u128, roles: &str) -> String {
    let token = token(grid, number, roles);
    grid.tokens.insert(person(number), token.clone());
    token
}

/// Logs in with a token on a new visitor's page, and goes on to `path`.
pub(super) async fn logged_in(
    browser: &Browser,
    token: &str,
    path: &str,
    size: (u32, u32),
) -> Page {
    let mut page = browser.page(&format!("{SITE}/login"), size).await;
    // It is open already if there is no other way to log in.
    let form = "document.querySelector('#token-part:not([hidden])')";
    page.until(&format!("{form} && ({form}.open = true)")).await;
    fill(&mut page, "token", token).await;
    click(&mut page, "#use-token").await;
    page.until("location.pathname === '/'").await;
    if path != "/" {
        super::languages::open(&mut page, path).await;
    }
    page
}
