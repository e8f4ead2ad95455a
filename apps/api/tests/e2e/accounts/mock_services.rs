//! Mock external services for a grid, and helpers that read its emails.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use app_api::{CALLS, GatewayExt};
use grid_config::{MailSettings, PaymentSettings};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio_util::sync::{CancellationToken, DropGuard};
use uuid::Uuid;

use crate::accounts::identity_provider::bearer;
use crate::harness::{Grid, text, with_timeout};

pub(crate) const PASSWORD: &str = "three tired otters";

/// Provides a grid's mail server, payments and pushes until it is dropped.
pub(crate) struct MockServices<'a> {
    pub(crate) grid: &'a Grid,
    /// The sandbox's URL.
    pub(crate) url: String,
    read_mails: Mutex<BTreeSet<u64>>,
    _book: tempfile::TempDir,
    _stop: DropGuard,
}

/// A request's credentials.
#[derive(Clone, Copy)]
pub(crate) enum Auth<'a> {
    Anonymous,
    /// In mode `trusted`.
    UserId(Uuid),
    /// The response to a login.
    Login(&'a Value),
    Token(&'a str),
}

/// Polls until `attempt` returns a value.
pub(crate) async fn poll_until<T>(awaited: &str, attempt: impl AsyncFn() -> Option<T>) -> T {
    with_timeout(awaited, async {
        loop {
            match attempt().await {
                Some(value) => return value,
                None => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
    })
    .await
}

pub(crate) fn user_id(login: &Value) -> Uuid {
    text(&login["user"]).parse().expect("a number")
}

pub(crate) fn code_in(mail: &Value) -> String {
    let text = text(&mail["text"]);
    let is_code = |word: &&str| word.len() == 6 && word.bytes().all(|one| one.is_ascii_digit());
    let code = text.split_whitespace().find(is_code);
    code.unwrap_or_else(|| panic!("no code: {text}")).to_owned()
}

/// The rest of the link in an email that starts with `before`.
pub(crate) fn link_in(mail: &Value, before: &str) -> Option<String> {
    let text = text(&mail["text"]);
    let (_, rest) = text.split_once(before)?;
    rest.split_whitespace().next().map(str::to_owned)
}

impl<'a> MockServices<'a> {
    pub(crate) async fn start(grid: &'a Grid, push_services: &[String]) -> Self {
        let book = tempfile::tempdir().expect("temporary directory");
        let started = app_providers::sandbox::start(&book.path().join("book")).await;
        let sandbox = started.expect("it listens");
        let payments = PaymentSettings {
            provider_url: Some(sandbox.url.clone()),
            ..PaymentSettings::default()
        };
        let mail = MailSettings {
            server_url: Some(sandbox.mail_url),
            ..MailSettings::default()
        };
        let content = grid
            .gateway
            .as_ref()
            .expect("it runs")
            .mail_content_source();
        let mailer = app_providers::Mailer::new(&mail, "http://pages.test", Arc::new(content));
        let pushes =
            app_providers::PushSender::new(app_api::push_key(&[7; 32]), push_services.to_vec());
        let runner = app_providers::AppJobRunner {
            providers: app_providers::Providers::new(&payments).expect("a client"),
            mailer: Some(
                mailer
                    .expect("texts")
                    .with_pushes(pushes.expect("a client")),
            ),
            passes: None,
        };
        let client = grid.node.as_ref().expect("it runs").client();
        let stop = CancellationToken::new();
        let outbox = outbox::Outbox::new(&app_rules::WithApps, Arc::new(runner), None);
        outbox.spawn(client.for_space(), stop.clone());
        Self {
            grid,
            url: sandbox.url,
            read_mails: Mutex::default(),
            _book: book,
            _stop: stop.drop_guard(),
        }
    }

    /// The oldest mail to an address that has these words and was not read yet.
    pub(crate) async fn mail(&self, to: &str, words: &str) -> Value {
        poll_until(&format!("a mail to {to} with {words:?}"), async || {
            let request = self.grid.http.get(format!("{}/mail.json", self.url)).send();
            let all: Vec<Value> = request.await.expect("mails").json().await.expect("JSON");
            let mut oldest_first = all.into_iter().rev();
            oldest_first.find(|mail| {
                mail["to"] == to
                    && mail.to_string().contains(words)
                    && self
                        .read_mails
                        .lock()
                        .insert(mail["number"].as_u64().expect("a number"))
            })
        })
        .await
    }

    /// Returns a call's response, which may be a rejection.
    pub(crate) async fn call(&self, by: Auth<'_>, name: &str, data: Value) -> Value {
        let call = CALLS.named(name).expect("in the table");
        let mut request = self
            .grid
            .http
            .request(call.method.clone(), self.grid.url(call.path));
        request = match by {
            Auth::Anonymous => request,
            Auth::UserId(user) => request.header("x-user-id", user.to_string()),
            Auth::Login(login) => {
                request.header("authorization", bearer(&text(&login["access_token"])))
            }
            Auth::Token(token) => request.header("authorization", bearer(token)),
        };
        request = match call.is_command() {
            true => request.json(&data),
            false => request.query(&data),
        };
        let answered = with_timeout(name, request.send()).await.expect("an answer");
        answered.json().await.expect("JSON")
    }

    pub(crate) async fn call_ok(&self, by: Auth<'_>, name: &str, data: Value) -> Value {
        let answer = self.call(by, name, data).await;
        assert!(answer["code"].is_null(), "{name}: {answer}");
        answer
    }

    /// The code of a rejection; empty if the call succeeded.
    pub(crate) async fn rejection_code(&self, by: Auth<'_>, name: &str, data: Value) -> String {
        let answer = self.call(by, name, data).await;
        answer["code"].as_str().unwrap_or_default().to_owned()
    }

    /// Requests a code, and returns its email.
    pub(crate) async fn code_mail(&self, by: Auth<'_>, who: &str, to: &str) -> Value {
        self.call_ok(by, "ask_code", json!({ "who": who })).await;
        self.mail(to, "10 minutes").await
    }

    /// Logs in with an emailed code. `more` adds fields to the request.
    pub(crate) async fn log_in_with(&self, by: Auth<'_>, mail: &str, mut more: Value) -> Value {
        more["code"] = code_in(&self.code_mail(Auth::Anonymous, mail, mail).await).into();
        more["who"] = mail.into();
        self.call_ok(by, "log_in", more).await
    }

    pub(crate) async fn log_in(&self, mail: &str) -> Value {
        self.log_in_with(Auth::Anonymous, mail, json!({})).await
    }

    pub(crate) async fn renew_session(&self, login: &Value) -> Value {
        let renew = json!({"refresh_token": login["refresh_token"]});
        self.call(Auth::Anonymous, "renew_login", renew).await
    }

    /// Waits until both tokens of a session are rejected.
    pub(crate) async fn await_session_end(&self, login: &Value) {
        assert_eq!(self.renew_session(login).await["code"], "unauthenticated");
        self.await_token_rejected(&text(&login["access_token"]))
            .await;
    }

    pub(crate) async fn await_token_rejected(&self, token: &str) {
        poll_until("the token's end", async || {
            let rejection = self
                .rejection_code(Auth::Token(token), "person", json!({}))
                .await;
            (rejection == "unauthenticated").then_some(())
        })
        .await;
    }
}
