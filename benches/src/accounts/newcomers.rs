//! Simulated users who register as the web pages do: request a code, read the email, log in.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::mailbox::Mailbox;
use crate::tls;

/// One user in this many sets a password.
const PASSWORD_EVERY: u32 = 100;
/// The timeout for a response, and for an email.
const STEP_TIMEOUT: Duration = Duration::from_secs(30);
/// The most attempts of a request that is rejected because the grid is busy.
const ATTEMPTS_MAX: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// The outcomes of the registrations.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Tally {
    pub(super) registered: u64,
    /// The registered users who set a password.
    pub(super) with_password: u64,
    /// Retried requests, by step and reason.
    pub(super) sent_again: BTreeMap<String, u64>,
    /// Failed registrations, by step and reason.
    pub(super) failed: BTreeMap<String, u64>,
    /// The time from each registration's scheduled start to its login.
    #[serde(skip)]
    pub(super) took: Vec<Duration>,
}

/// The simulated users of one run, identified by number.
#[derive(Debug)]
pub(super) struct NewUsers {
    http: reqwest::Client,
    gateways: Vec<String>,
    mailbox: Arc<Mailbox>,
    /// Makes the user IDs differ from those of earlier runs.
    seed: Uuid,
    tally: Mutex<Tally>,
}

impl NewUsers {
    pub(super) fn new(
        gateways: &[String],
        mailbox: Arc<Mailbox>,
        seed: Uuid,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            http: tls::client_builder(gateways)?
                .timeout(STEP_TIMEOUT)
                .build()?,
            gateways: gateways.to_vec(),
            mailbox,
            seed,
            tally: Mutex::default(),
        })
    }

    pub(super) fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers one user and counts the outcome.
    pub(super) async fn register_and_count(self: Arc<Self>, number: u32, due: Instant) {
        let outcome = self.register(number).await;
        let mut tally = self.tally();
        match outcome {
            Ok(()) => {
                tally.registered += 1;
                tally.with_password += u64::from(has_password(number));
                tally.took.push(due.elapsed());
            }
            Err(reason) => *tally.failed.entry(reason).or_default() += 1,
        }
    }

    /// Registers one user. The error names the step that failed, and the reason.
    pub(super) async fn register(&self, number: u32) -> Result<(), String> {
        let email = format!("{}@load.example", self.guest_id(number).simple());
        let mail = self.mailbox.expect(&email);
        let code = async {
            let body = json!({"who": email, "language": "en"});
            self.request(number, "code", &body).await?;
            let code = tokio::time::timeout(STEP_TIMEOUT, mail).await;
            let code = code.ok().and_then(Result::ok);
            code.ok_or_else(|| "mail: none came".to_owned())
        };
        let code = code.await;
        self.mailbox.forget(&email);
        let name = format!("Newcomer {number}");
        let mut body = json!({"who": email, "code": code?, "name": name, "language": "en"});
        if has_password(number) {
            body["new_password"] = format!("{number} owls ride the night tram").into();
        }
        let login = self.request(number, "login", &body).await?;
        match login["is_new"] == true && login["access_token"].is_string() {
            true => Ok(()),
            false => Err("login: no new account".to_owned()),
        }
    }

    /// The user's guest ID before the login.
    fn guest_id(&self, number: u32) -> Uuid {
        Uuid::from_u128(self.seed.as_u128() ^ u128::from(number))
    }

    async fn request(&self, number: u32, step: &str, body: &Value) -> Result<Value, String> {
        let gateway = &self.gateways[number as usize % self.gateways.len()];
        let guest_id = self.guest_id(number);
        let mut attempts = 1;
        loop {
            let request = self.http.post(format!("{gateway}/v1/accounts/{step}"));
            let request = request
                .header("x-user-id", guest_id.to_string())
                .header("idempotency-key", format!("{step}-{guest_id}"));
            let unanswered = |error: reqwest::Error| match error.is_connect() {
                true => format!("{step}: cannot connect to {gateway}"),
                false => format!("{step}: no answer"),
            };
            let response = request.json(body).send().await.map_err(unanswered)?;
            let status = response.status();
            let answer: Value = response.json().await.unwrap_or_default();
            if status.is_success() {
                return Ok(answer);
            }
            let reason = format!(
                "{step}: {}",
                answer["code"].as_str().unwrap_or(status.as_str())
            );
            if !matches!(status.as_u16(), 429 | 503) || attempts == ATTEMPTS_MAX {
                return Err(reason);
            }
            *self.tally().sent_again.entry(reason).or_default() += 1;
            attempts += 1;
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}

const fn has_password(number: u32) -> bool {
    number.is_multiple_of(PASSWORD_EVERY)
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr};

    use bytes::Bytes;
    use http_body_util::{BodyExt, Full};
    use hyper::body::Incoming;
    use hyper::server::conn::http1;
    use hyper::service::service_fn;
    use hyper::{Request, Response};
    use hyper_util::rt::TokioIo;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    /// A mock gateway that derives each code from the email address. It rejects user 2, and treats user 3 as already registered.
    async fn answer(
        request: Request<Incoming>,
        mailbox: SocketAddr,
    ) -> anyhow::Result<Response<Full<Bytes>>> {
        let is_login = request.uri().path() == "/v1/accounts/login";
        let body: Value = serde_json::from_slice(&request.collect().await?.to_bytes())?;
        let email = body["who"].as_str().expect("an address");
        let number = u32::from_str_radix(&email[..32], 16)?;
        let code = format!("{number:06}");
        let (status, answer) = if !is_login {
            let mut server = TcpStream::connect(mailbox).await?;
            let mail = format!(
                "EHLO a\r\nMAIL FROM:<a@b>\r\nRCPT TO:<{email}>\r\nDATA\r\nX: 999999\r\n\
                 Subject: {code} is your login code\r\n\r\n888888\r\n.\r\nQUIT\r\n"
            );
            server.write_all(mail.as_bytes()).await?;
            server.read_to_end(&mut Vec::new()).await?;
            (200, json!({}))
        } else if body["code"] != code || body["new_password"].is_string() != (number == 100) {
            (401, json!({"code": "wrong_login"}))
        } else if number == 2 {
            (403, json!({"code": "forbidden"}))
        } else {
            (200, json!({"is_new": number != 3, "access_token": "a"}))
        };
        Ok(Response::builder()
            .status(status)
            .body(answer.to_string().into())?)
    }

    #[tokio::test]
    async fn each_user_logs_in_with_their_own_code_and_only_new_accounts_count() {
        let mailbox = Mailbox::start(0).await.expect("a port");
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .await
            .expect("a port");
        let gateway = format!("http://{}", listener.local_addr().expect("bound"));
        let address = mailbox.address();
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let service = service_fn(move |request| answer(request, address));
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(socket), service));
            }
        });
        let newcomers =
            Arc::new(NewUsers::new(&[gateway], mailbox, Uuid::nil()).expect("a client"));
        let all = (1..=100)
            .map(|number| Arc::clone(&newcomers).register_and_count(number, Instant::now()));
        futures_util::future::join_all(all).await;
        let tally = newcomers.tally();
        assert_eq!(
            (tally.registered, tally.with_password, tally.took.len()),
            (98, 1, 98)
        );
        assert_eq!(
            json!(tally.failed),
            json!({"login: forbidden": 1, "login: no new account": 1})
        );
    }
}
