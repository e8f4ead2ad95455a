//! A mail server that stores and displays emails, and delivers none.

pub(super) mod smtp;

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{Path as UrlPath, State as AppState};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use mail_parser::{Message, MessageParser};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::page::{html_page, paragraphs};

/// Beyond these limits, the oldest emails are dropped.
const MAILS_MAX: usize = 500;
const BYTES_MAX: usize = 64 << 20;

/// The received emails, oldest first.
#[derive(Debug, Default)]
struct Mails {
    first: usize,
    stored: VecDeque<Vec<u8>>,
}

impl Mails {
    fn push(&mut self, mail: Vec<u8>) {
        self.stored.push_back(mail);
        let bytes = |stored: &VecDeque<Vec<u8>>| stored.iter().map(Vec::len).sum::<usize>();
        while self.stored.len() > MAILS_MAX
            || (self.stored.len() > 1 && bytes(&self.stored) > BYTES_MAX)
        {
            self.stored.pop_front();
            self.first += 1;
        }
    }

    fn get(&self, number: usize) -> Option<&Vec<u8>> {
        self.stored.get(number.checked_sub(self.first)?)
    }

    /// With their numbers, the newest first.
    fn iter(&self) -> impl Iterator<Item = (usize, &Vec<u8>)> {
        let stored = self.stored.iter().enumerate().rev();
        stored.map(|(index, mail)| (self.first + index, mail))
    }
}

type SharedMails = Arc<Mutex<Mails>>;

/// Starts the SMTP server on loopback. Returns its address, and the pages that show its emails.
///
/// # Errors
/// When there is no port to listen on.
pub(super) async fn start() -> io::Result<(SocketAddr, Router)> {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
    let address = listener.local_addr()?;
    let mails = SharedMails::default();
    let inbox = Arc::clone(&mails);
    tokio::spawn(smtp::serve(listener, move |mail| inbox.lock().push(mail)));
    let pages = Router::new()
        .route("/mail", get(list))
        .route("/mail.json", get(all))
        .route("/mail/{number}", get(show))
        .route("/mail/{number}/{file}", get(file))
        .with_state(mails);
    Ok((address, pages))
}

fn escaped(text: &str) -> String {
    html_escape::encode_double_quoted_attribute(text).into_owned()
}

fn to(mail: &Message<'_>) -> String {
    let to = mail.to().and_then(|to| to.first());
    to.and_then(|to| to.address())
        .unwrap_or_default()
        .to_owned()
}

fn titled_page(title: &str, main: &str) -> Response {
    let title = escaped(title);
    let main = format!("<h1 class=\"small\">{title}</h1>{main}");
    html_page(&title, "Sandbox: no email is delivered", &main)
}

async fn list(AppState(mails): AppState<SharedMails>) -> Response {
    let mails = mails.lock();
    let parser = MessageParser::default();
    let item = |(number, bytes): (usize, &Vec<u8>)| {
        let mail = parser.parse(bytes)?;
        let subject = escaped(mail.subject().unwrap_or("No subject"));
        let to = escaped(&to(&mail));
        Some(format!(
            "<li><a href=\"/mail/{number}\">{subject}</a><span class=\"hint\">{to}</span></li>"
        ))
    };
    let items: String = mails.iter().filter_map(item).collect();
    let main = match items.is_empty() {
        true => "<p>Nothing was sent yet.</p>".to_owned(),
        false => format!("<ul>{items}</ul>"),
    };
    titled_page("Mails", &main)
}

async fn show(
    AppState(mails): AppState<SharedMails>,
    UrlPath(number): UrlPath<usize>,
) -> Result<Response, StatusCode> {
    let mails = mails.lock();
    let parser = MessageParser::default();
    let mail = mails.get(number).and_then(|bytes| parser.parse(bytes));
    let mail = mail.ok_or(StatusCode::NOT_FOUND)?;
    let files: String = (0..)
        .zip(mail.attachments())
        .map(|(index, part)| {
            let name = escaped(part.attachment_name().unwrap_or("file"));
            format!("<li><a href=\"/mail/{number}/{index}\">{name}</a></li>")
        })
        .collect();
    let text = mail.body_text(0).unwrap_or_default();
    let to = escaped(&to(&mail));
    let main = format!(
        "<p class=\"hint\">To {to}</p>{}<ul>{files}</ul><p><a href=\"/mail\">All mails</a></p>",
        paragraphs(&text)
    );
    Ok(titled_page(mail.subject().unwrap_or("No subject"), &main))
}

async fn file(
    AppState(mails): AppState<SharedMails>,
    UrlPath((number, index)): UrlPath<(usize, usize)>,
) -> Result<Response, StatusCode> {
    let mails = mails.lock();
    let parser = MessageParser::default();
    let mail = mails.get(number).and_then(|bytes| parser.parse(bytes));
    let mail = mail.ok_or(StatusCode::NOT_FOUND)?;
    let part = mail.attachments().nth(index).ok_or(StatusCode::NOT_FOUND)?;
    let bytes = part.decoded().into_owned();
    let is_pdf = part.is_content_type("application", "pdf");
    // Other types are downloads, so that an attachment cannot run scripts.
    let kind = match is_pdf {
        true => "application/pdf",
        false => "application/octet-stream",
    };
    Ok(([(header::CONTENT_TYPE, kind)], bytes).into_response())
}

/// All emails as JSON, newest first.
async fn all(AppState(mails): AppState<SharedMails>) -> Json<Vec<Value>> {
    let mails = mails.lock();
    let parser = MessageParser::default();
    let summaries = mails.iter().filter_map(|(number, bytes)| {
        let mail = parser.parse(bytes)?;
        let files = mail.attachments().map(|part| part.attachment_name());
        Some(json!({
            "number": number,
            "message_id": mail.message_id(),
            "to": to(&mail),
            "subject": mail.subject(),
            "text": mail.body_text(0),
            "page": mail.body_html(0),
            "files": files.collect::<Vec<_>>(),
        }))
    });
    Json(summaries.collect())
}
