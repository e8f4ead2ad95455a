//! Accounts while the mail server is down and nodes are killed.

use std::path::Path;

use app_providers::sandbox::Sandbox;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::support::nodes::NODES;
use crate::support::{Grid, sigkill, text, wait_for};

/// A mail server that the test can take down. It is also the only push service.
pub(crate) struct MailServer {
    pub(crate) sandbox: Sandbox,
    is_up: watch::Sender<bool>,
    /// The configuration of a grid that uses this server.
    pub(crate) config: String,
}

impl MailServer {
    pub(crate) async fn start(folder: &Path) -> Self {
        let started = app_providers::sandbox::start(&folder.join("book")).await;
        let sandbox = started.expect("the sandbox listens");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let settings = format!(
            "[mail]\nserver_url = \"smtp://{}\"\n[gateway.identity]\npush_services = [\"{}\"]\n",
            listener.local_addr().expect("bound"),
            sandbox.url
        );
        let config = folder.join("mails.toml");
        std::fs::write(&config, settings).expect("written");
        let server = sandbox.mail_url.trim_start_matches("smtp://").to_owned();
        let (is_up, availability) = watch::channel(true);
        tokio::spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                let (mut availability, server) = (availability.clone(), server.clone());
                tokio::spawn(async move {
                    let mut server = TcpStream::connect(server).await.expect("the sandbox");
                    tokio::select! {
                        biased;
                        _ = availability.wait_for(|is_up| !is_up) => {}
                        _ = tokio::io::copy_bidirectional(&mut client, &mut server) => {}
                    }
                });
            }
        });
        Self {
            sandbox,
            is_up,
            config: config.display().to_string(),
        }
    }

    /// The texts of the emails to `address` that contain `words`.
    async fn to(&self, address: &str, words: &str) -> Vec<String> {
        let response = http_client::plain()
            .get(format!("{}/mail.json", self.sandbox.url))
            .send()
            .await;
        let all: Vec<Value> = response.expect("mails").json().await.expect("JSON");
        let received = all.iter().filter(|mail| mail["to"] == address);
        let texts = received.map(|mail| text(&mail["text"]).to_owned());
        texts.filter(|text| text.contains(words)).collect()
    }

    /// Requests the first login code for an address, and reads it from the email.
    pub(crate) async fn code(&self, grid: &Grid, address: &str) -> String {
        send(grid, None, "/v1/accounts/code", json!({ "who": address })).await;
        let mail = wait_for("the code", async || {
            self.to(address, "10 minutes").await.pop()
        })
        .await;
        let is_code = |word: &&str| word.len() == 6 && word.parse::<u32>().is_ok();
        mail.split_whitespace()
            .find(is_code)
            .expect("a code")
            .to_owned()
    }
}

/// Sends a command with a login's token. The command must succeed.
pub(crate) async fn send(grid: &Grid, login: Option<&Value>, path: &str, body: Value) -> Value {
    let mut request = http_client::plain().post(format!("{}{path}", grid.gateway(0)));
    if let Some(login) = login {
        request = request.bearer_auth(text(&login["access_token"]));
    }
    let response = request.json(&body).send().await.expect("an answer");
    let (status, reply): (_, Value) = (response.status(), response.json().await.expect("JSON"));
    assert!(status.is_success(), "{path}: {reply}");
    reply
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_old_address_is_notified_despite_a_mail_outage_and_killed_leaders() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let mails = MailServer::start(folder.path()).await;
    let arguments = ["--no-database", "--config", &mails.config];
    let grid = Grid::up_with(&folder.path().join("data"), &arguments);
    let (old, new) = ("ann@example.com", "ann@new.example");
    let login = json!({"who": old, "code": mails.code(&grid, old).await});
    let ann = send(&grid, None, "/v1/accounts/login", login).await;
    let change = json!({"mail": new, "code": mails.code(&grid, new).await});

    mails.is_up.send_replace(false);
    send(&grid, Some(&ann), "/v1/account/change", change).await;
    for node in NODES {
        sigkill(grid.node_pid(node));
    }
    let notice_count = async |address| mails.to(address, "was changed").await.len();
    assert_eq!(notice_count(old).await, 0);
    mails.is_up.send_replace(true);
    wait_for("both addresses are notified", async || {
        (notice_count(old).await > 0 && notice_count(new).await > 0).then_some(())
    })
    .await;
    grid.stop().await;
}
