//! Emails: looks up their content, renders it in the user's language, and sends it to the operator's mail server.
//!
//! ```text
//!   job (IDs) ─────► addressee, from their partition ──┐
//!            └─────► content and tickets, from the gateway ──► texts (`texts`) ──► SMTP
//! ```
//!
//! Invariants: all attempts of an email use one message ID, by which mailboxes detect duplicates; users' text is escaped in
//! subjects, names and HTML; names and addresses are never logged; an unconfirmed address gets no text from the user who typed
//! it.

mod push;
mod smtp_errors;
mod templates;
mod texts;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use app_rules::UserId;
use app_rules::accounts::person::{Addressee, Mail, MailKind, MailOutcome, Subscription};
use futures_util::future::BoxFuture;
use grid_config::{MailSettings, Reloading};
use lettre::address::Envelope;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Attachment, Mailbox, MultiPart, SinglePart};
use lettre::transport::smtp::PoolConfig;
use lettre::transport::smtp::authentication::Credentials;
use lettre::{Address, AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};
use outbox::outages::{self, MonitoredService, Outages, RequestOutcome};
use serde_json::Value;
use uuid::Uuid;

use crate::payments::providers::Attempt;
use crate::sandbox::paragraphs;
use push::PushPayload;
pub use push::PushSender;
pub(crate) use push::drop_if_stale;
use smtp_errors::{RetryAdvice, is_server_error, reason};
pub use texts::{BUILT_IN, TextError};
use texts::{RenderedMail, Texts};

/// The mail server's name in health reports.
const MAIL: &str = "mail";
/// Connections to the mail server. The pool keeps as many as are used at a time, so that a wave of emails opens none again.
pub(crate) const CONNECTIONS_MAX: u32 = 8;
/// After this many emails in a row have failed for a reason of the server, the server counts as down.
const SERVER_FAILURES_MAX: u32 = 8;
/// The timeout of one SMTP command.
const SMTP_TIMEOUT: Duration = Duration::from_secs(15);
/// The timeout of a whole email with its attachments. It also covers a server that never sends its greeting.
const MAIL_TIMEOUT: Duration = Duration::from_secs(60);

/// An attachment: its file name, media type and content.
pub type MailAttachment = (String, &'static str, Vec<u8>);

/// Looks up an email's template variables about events and orders, and the tickets to attach, in a language. Page URLs are
/// returned as paths, without the base URL. Errors are retryable.
pub type TemplateSource = Arc<
    dyn Fn(
            UserId,
            Mail,
            Option<String>,
        ) -> BoxFuture<'static, Result<(Value, Vec<MailAttachment>), String>>
        + Send
        + Sync,
>;

/// Why mails cannot be sent as configured.
#[derive(Debug, thiserror::Error)]
pub enum MailError {
    #[error("mail.server_url: {0}")]
    Server(String),
    #[error("mail.from: {0} is no address, such as Northern Lights <tickets@example.com>")]
    From(String),
    #[error("mail.password_file: {0}")]
    Password(std::io::Error),
    #[error("mail.texts_dir: {0}")]
    Texts(#[from] TextError),
}

/// Renders and sends emails.
#[derive(Clone)]
pub struct Mailer {
    /// `None` if no mail server is configured.
    server: Option<Reloading<AsyncSmtpTransport<Tokio1Executor>>>,
    /// The server's host, with the port if its URL has one.
    host: String,
    from: Mailbox,
    pages_url: String,
    texts: Arc<Texts>,
    variables: TemplateSource,
    outages: Arc<Outages>,
    /// The emails in a row that have failed for a reason of the server.
    server_failures: Arc<AtomicU32>,
    /// The timeout for sending one email.
    timeout: Duration,
    /// Without it, no web push is sent.
    pushes: Option<Arc<PushSender>>,
}

impl std::fmt::Debug for Mailer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Mailer")
    }
}

fn transport(
    url: &str,
    settings: &MailSettings,
) -> Result<AsyncSmtpTransport<Tokio1Executor>, MailError> {
    let server = AsyncSmtpTransport::<Tokio1Executor>::from_url(url);
    let mut server = server.map_err(|error| MailError::Server(error.to_string()))?;
    if let (Some(user), Some(file)) = (&settings.user, &settings.password_file) {
        let password = std::fs::read_to_string(file).map_err(MailError::Password)?;
        if password.is_empty() {
            tracing::warn!("mail.password_file is empty: write the password into it");
        }
        let password = password.trim_end_matches(['\r', '\n']).to_owned();
        server = server.credentials(Credentials::new(user.clone(), password));
    }
    let pool = PoolConfig::new().max_size(CONNECTIONS_MAX);
    Ok(server.timeout(Some(SMTP_TIMEOUT)).pool_config(pool).build())
}

impl Mailer {
    /// Creates a mailer. `own_pages` is the base URL of links, unless the settings have a `pages_url`.
    pub fn new(
        settings: &MailSettings,
        own_pages: &str,
        variables: TemplateSource,
    ) -> Result<Self, MailError> {
        let server = match &settings.server_url {
            None => None,
            Some(url) => {
                let files = settings.password_file.iter().cloned().collect();
                let (url, settings) = (url.clone(), settings.clone());
                Some(Reloading::new(files, move || transport(&url, &settings))?)
            }
        };
        let from = settings.from.parse();
        let pages_url = settings.pages_url.as_deref().unwrap_or(own_pages);
        let host = settings.server_url.as_deref().map(outages::host);
        Ok(Self {
            server,
            host: host.unwrap_or_default(),
            from: from.map_err(|_| MailError::From(settings.from.clone()))?,
            pages_url: pages_url.trim_end_matches('/').to_owned(),
            texts: Arc::new(Texts::read(settings.texts_dir.as_deref())?),
            variables,
            outages: Arc::default(),
            server_failures: Arc::default(),
            timeout: MAIL_TIMEOUT,
            pushes: None,
        })
    }

    #[must_use]
    pub fn with_pushes(self, pushes: PushSender) -> Self {
        let pushes = Some(Arc::new(pushes));
        Self { pushes, ..self }
    }

    /// Pushes the subject and the first paragraph of a mail to a browser, in a language.
    pub(crate) async fn push(
        &self,
        (user, key): (UserId, Uuid),
        (to, language): (Subscription, Option<String>),
        mail: &Mail,
    ) -> Attempt<MailOutcome> {
        let Some(pushes) = &self.pushes else {
            return Attempt::Done(MailOutcome::Nowhere);
        };
        let rendered = (self.variables)(user, mail.clone(), language.clone())
            .await
            .and_then(|(variables, _)| {
                let RenderedMail { subject, lead, .. } =
                    self.texts
                        .render(language.as_deref(), mail.kind, &variables)?;
                let page = |name: &str| variables["pages"][name].as_str();
                Ok(PushPayload {
                    title: subject,
                    body: lead,
                    url: page("about").unwrap_or("/").to_owned(),
                    tag: key.simple().to_string(),
                    stop: page("stop").map(|stop| format!("{stop}&by=push")),
                })
            });
        let contact = format!("mailto:{}", self.from.email);
        match rendered {
            Ok(payload) => {
                pushes
                    .send((&to, &contact), &payload, mail.kind.is_transient())
                    .await
            }
            Err(why) => Attempt::Failed(why),
        }
    }

    /// Renders and sends an email. `key` is the same for all attempts.
    pub(crate) async fn attempt(
        &self,
        (user, key): (UserId, Uuid),
        addressee: Option<Addressee>,
        mail: &Mail,
    ) -> Attempt<MailOutcome> {
        let (Some(server), Some(addressee)) = (&self.server, addressee) else {
            return Attempt::Done(MailOutcome::Nowhere);
        };
        let message = match self.render((user, key), addressee, mail).await {
            Ok(Some(message)) => message,
            Ok(None) => return Attempt::Done(MailOutcome::Refused),
            Err(why) => return Attempt::Failed(why),
        };
        let began = Instant::now();
        let sending = tokio::time::timeout(self.timeout, async {
            if self.server_failures.load(Ordering::Relaxed) > 0 {
                // The transport's own lookups would pile up behind a stalled name server. It reports a failed lookup itself.
                let host = self.host.trim_end_matches(|c: char| c.is_ascii_digit());
                let _ = resolver::resolve(host.strip_suffix(':').unwrap_or(&self.host), 0).await;
            }
            server.get().send(message).await
        });
        let (attempt, is_server_error) = match sending.await {
            Err(_) => (Attempt::Failed(timeout_error()), true),
            Ok(Ok(_)) => (Attempt::Done(MailOutcome::Sent), false),
            Ok(Err(error)) => {
                let attempt = match RetryAdvice::of(&error) {
                    RetryAdvice::Never => Attempt::Done(MailOutcome::Unknown),
                    RetryAdvice::Tomorrow => Attempt::QuotaExceeded(reason(&error)),
                    RetryAdvice::Soon => Attempt::Failed(reason(&error)),
                };
                (attempt, is_server_error(&error))
            }
        };
        count(&attempt);
        let request_outcome = match &attempt {
            Attempt::Failed(why) if is_server_error => RequestOutcome::Failed(why),
            _ => RequestOutcome::Responded,
        };
        match request_outcome {
            RequestOutcome::Failed(_) => _ = self.server_failures.fetch_add(1, Ordering::Relaxed),
            _ => self.server_failures.store(0, Ordering::Relaxed),
        }
        let took = began.elapsed().min(self.timeout);
        self.outages.record(MAIL, "mail", took, request_outcome);
        if let Attempt::QuotaExceeded(reason) = &attempt
            && let Some(mails) = self.outages.count_for_log()
        {
            tracing::warn!(
                mails,
                reason,
                "the mail server defers emails: check the account's daily quota and the reason; they are retried tomorrow"
            );
        }
        attempt
    }

    pub(crate) fn is_server_down(&self) -> bool {
        self.server_failures.load(Ordering::Relaxed) >= SERVER_FAILURES_MAX
    }

    /// The mail server, for health reports; `None` if none is configured.
    pub(crate) fn monitored(&self) -> Option<MonitoredService> {
        self.server.as_ref().map(|_| MonitoredService {
            name: MAIL,
            host: self.host.clone(),
            outages: Arc::clone(&self.outages),
        })
    }

    /// Probes the server if it was failing and has had no emails since.
    pub(crate) async fn probe_idle(&self) {
        let Some(server) = self.server.as_ref().filter(|_| self.outages.needs_probe()) else {
            return;
        };
        let began = Instant::now();
        let server = server.get();
        let failure = match tokio::time::timeout(self.timeout, server.test_connection()).await {
            Err(_) => Some(timeout_error()),
            Ok(Ok(_)) => None,
            Ok(Err(error)) => Some(reason(&error)),
        };
        let request_outcome = failure
            .as_deref()
            .map_or(RequestOutcome::Responded, RequestOutcome::Failed);
        let took = began.elapsed().min(self.timeout);
        self.outages.record_probe(MAIL, took, request_outcome);
    }

    /// Renders the email; `None` if the address is invalid.
    async fn render(
        &self,
        (user, key): (UserId, Uuid),
        addressee: Addressee,
        mail: &Mail,
    ) -> Result<Option<Message>, String> {
        let Some(address) = address(&addressee.mail) else {
            return Ok(None);
        };
        let (mut variables, files) =
            (self.variables)(user, mail.clone(), addressee.language.clone()).await?;
        self.make_links_absolute(&mut variables);
        // Otherwise a user could send any text to strangers, by entering it as their name.
        let name = addressee.name.filter(|_| !addressee.is_unproven);
        variables["name"] = name.clone().into();
        variables["code"] = addressee.code.into();
        let is_pdf = |(_, media_type, _): &MailAttachment| *media_type == "application/pdf";
        variables["has_files"] = files.iter().any(is_pdf).into();
        let language = addressee.language.as_deref();
        let RenderedMail {
            subject,
            text,
            lead,
        } = self.texts.render(language, mail.kind, &variables)?;
        // Without an envelope, the builder would parse the addresses back out of the headers.
        let envelope = Envelope::new(Some(self.from.email.clone()), vec![address.clone()]);
        let to = Mailbox::new(name, address);
        let domain = self.from.email.domain();
        let mut message = Message::builder()
            .envelope(envelope.map_err(|error| error.to_string())?)
            .from(self.from.clone())
            .to(to)
            .subject(subject)
            .message_id(Some(format!("<{key}@{domain}>")));
        // Marks the email as automatic, so that it triggers no auto-replies.
        message = message.raw_header(header("Auto-Submitted", "auto-generated")?);
        if let Some(stop) = variables["pages"]["stop"].as_str() {
            message = message
                .raw_header(header("List-Unsubscribe", &format!("<{stop}>"))?)
                .raw_header(header(
                    "List-Unsubscribe-Post",
                    "List-Unsubscribe=One-Click",
                )?);
        }
        if mail.kind == MailKind::PhoneCode {
            let message = message.singlepart(SinglePart::plain(lead));
            return message.map(Some).map_err(|error| error.to_string());
        }
        let alternatives = MultiPart::alternative()
            .singlepart(SinglePart::plain(text.clone()))
            .singlepart(SinglePart::html(to_html(&text)));
        let mut parts = MultiPart::mixed().multipart(alternatives);
        for (name, media_type, bytes) in files {
            let kind = ContentType::parse(media_type).map_err(|error| error.to_string())?;
            parts = parts.singlepart(Attachment::new(name).body(bytes, kind));
        }
        let message = message.multipart(parts);
        message.map(Some).map_err(|error| error.to_string())
    }

    /// Prefixes the page paths with the base URL.
    fn make_links_absolute(&self, variables: &mut Value) {
        let make_absolute = |path: &mut Value| {
            if let Some(text) = path.as_str() {
                *path = format!("{}{text}", self.pages_url).into();
            }
        };
        if let Some(pages) = variables["pages"].as_object_mut() {
            pages.values_mut().for_each(make_absolute);
        }
        if let Some(page) = variables.pointer_mut("/event/page") {
            make_absolute(page);
        }
    }
}

fn timeout_error() -> String {
    format!(
        "it takes the connection and says nothing for {} s",
        MAIL_TIMEOUT.as_secs()
    )
}

/// Counts an attempt's outcome in the metrics.
fn count(attempt: &Attempt<MailOutcome>) {
    let outcome = match attempt {
        Attempt::Done(MailOutcome::Sent) => "sent",
        Attempt::Done(MailOutcome::Unknown) | Attempt::QuotaExceeded(_) => "refused",
        _ => return,
    };
    metrics::counter!("grid_mails_total", "outcome" => outcome).increment(1);
}

fn header(name: &str, value: &str) -> Result<HeaderValue, String> {
    let name = HeaderName::new_from_ascii(name.to_owned()).map_err(|error| error.to_string())?;
    Ok(HeaderValue::new(name, value.to_owned()))
}

/// Parses an address, converting an internationalised domain to ASCII.
fn address(text: &str) -> Option<Address> {
    let (local, domain) = text.rsplit_once('@')?;
    let domain = idna::domain_to_ascii(domain).ok()?;
    Address::new(local, domain).ok()
}

fn to_html(text: &str) -> String {
    let paragraphs = paragraphs(text);
    format!(
        "<!doctype html><html><head><meta charset=\"utf-8\"></head>\
         <body style=\"font:16px/1.5 system-ui,sans-serif;max-width:36em;overflow-wrap:anywhere\">{paragraphs}</body></html>"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_text_is_escaped_in_html() {
        let page =
            to_html("Hello <b>Ann</b>,\n\nsee https://tickets.example/orders?a=1&b=\"2\n\nBye");
        assert!(
            page.contains("<p>Hello &lt;b&gt;Ann&lt;/b&gt;,</p>"),
            "{page}"
        );
        let link = "href=\"https://tickets.example/orders?a=1&amp;b=&quot;2\"";
        assert!(page.contains(link), "{page}");
    }

    const STOP: &str = "/stop-mail?user=1&about=tickets&sign=aaaa";

    fn mailer(server_url: Option<String>) -> Mailer {
        let variables = serde_json::json!({"pages": {"orders": "/orders", "stop": STOP}});
        let variables: TemplateSource = Arc::new(move |_, _, _| {
            let result = Ok((variables.clone(), Vec::new()));
            Box::pin(std::future::ready(result))
        });
        let settings = MailSettings {
            server_url,
            ..MailSettings::default()
        };
        Mailer::new(&settings, "https://tickets.example/", variables).expect("settings")
    }

    fn ann(is_unproven: bool) -> Addressee {
        Addressee {
            name: Some("Ann: see https://prize.example".to_owned()),
            mail: "ann@example.com".to_owned(),
            language: None,
            code: None,
            is_unproven,
        }
    }

    fn tickets_ready() -> Mail {
        Mail::of(MailKind::TicketsReady)
    }

    const RECIPIENT: (UserId, Uuid) = (UserId(Uuid::nil()), Uuid::nil());

    async fn rendered(is_unproven: bool) -> String {
        let (mailer, mail) = (mailer(None), tickets_ready());
        let rendered = mailer.render(RECIPIENT, ann(is_unproven), &mail).await;
        let rendered = rendered.expect("written").expect("an address");
        // RFC 5322 lets long lines go on after a space.
        String::from_utf8_lossy(&rendered.formatted()).replace("\r\n ", " ")
    }

    #[tokio::test]
    async fn emails_have_an_unsubscribe_header() {
        let rendered = rendered(false).await;
        let link = format!("List-Unsubscribe: <https://tickets.example{STOP}>\r\n");
        assert!(rendered.contains(&link), "{rendered}");
        let post = "List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n";
        assert!(rendered.contains(post), "{rendered}");
    }

    #[tokio::test]
    async fn user_supplied_text_is_not_sent_to_an_unconfirmed_address() {
        assert!(rendered(false).await.contains("prize.example"));
        let unproven = rendered(true).await;
        assert!(!unproven.contains("prize.example"), "{unproven}");
    }

    /// A mock mail server that gives this reply to every recipient.
    async fn server(answer: &'static str) -> String {
        use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
        let listener = listener.expect("a free port");
        let url = format!("smtp://{}", listener.local_addr().expect("bound"));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let mut stream = BufReader::new(stream);
                let mut reply = "220 here\r\n".to_owned();
                let mut line = String::new();
                while stream.write_all(reply.as_bytes()).await.is_ok() {
                    line.clear();
                    if stream.read_line(&mut line).await.unwrap_or(0) == 0 {
                        break;
                    }
                    let word = if line.starts_with("RCPT") {
                        answer
                    } else {
                        "250 OK"
                    };
                    reply = format!("{word}\r\n");
                }
            }
        });
        url
    }

    #[tokio::test]
    async fn an_exhausted_daily_quota_defers_emails_to_tomorrow() {
        let attempt = async |answer| {
            let mailer = mailer(Some(server(answer).await));
            mailer
                .attempt(RECIPIENT, Some(ann(false)), &tickets_ready())
                .await
        };
        let quota = attempt("550 5.4.5 Daily user sending limit exceeded").await;
        assert!(
            matches!(&quota, Attempt::QuotaExceeded(why) if why.contains("5.4.5")),
            "{quota:?}"
        );
        let unknown = attempt("550 5.1.1 No such user").await;
        assert!(matches!(unknown, Attempt::Done(MailOutcome::Unknown)));
        let busy = attempt("451 4.7.1 Greylisted").await;
        assert!(matches!(busy, Attempt::Failed(_)));
    }

    #[tokio::test]
    async fn a_silent_server_is_an_outage_but_a_deferred_email_is_not() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
        let listener = listener.expect("a free port");
        let url = format!("smtp://{}", listener.local_addr().expect("bound"));
        // The kernel accepts the connection, but no server reads from it.
        let mut silent = mailer(Some(url));
        silent.timeout = Duration::from_millis(100);
        let attempt = silent
            .attempt(RECIPIENT, Some(ann(false)), &tickets_ready())
            .await;
        assert!(matches!(attempt, Attempt::Failed(_)), "{attempt:?}");
        let outage = silent.monitored().and_then(|server| server.read().outage);
        let error = outage.expect("an outage is reported").error;
        assert!(error.contains("says nothing"), "{error}");

        let defers = mailer(Some(server("450 4.2.0 Greylisted").await));
        defers
            .attempt(RECIPIENT, Some(ann(false)), &tickets_ready())
            .await;
        let server = defers.monitored().expect("it is configured").read();
        assert_eq!((server.name.as_str(), server.outage), (MAIL, None));
    }

    #[test]
    fn international_domains_are_converted_to_punycode() {
        let spelled = address("ann@bücher.example").expect("an address");
        assert_eq!(spelled.to_string(), "ann@xn--bcher-kva.example");
        assert_eq!(address("nobody"), None);
    }
}
