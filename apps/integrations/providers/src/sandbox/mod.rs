//! A fake payment provider and mail server for demos and tests. It keeps a ledger and serves pages, but moves no money and
//! delivers no email.
//!
//! ```text
//!   POST /payments ─► GET /payments/R ─► POST /payments/R/close │ /payments/R/refunds      POST /payouts
//!   POST /payments/R/capture │ /payments/R/release: for card holds
//!   GET /changes?since=S: refunds and disputes since a time
//!   /pay/R: the checkout page            /book: the whole ledger, as a page or JSON
//!   POST /payments/R/refunds-elsewhere │ /payments/R/disputes: changes that the grid did not order
//!   POST /behaviour: fault injection     /mail: the received emails
//! ```
//!
//! The ledger is an append-only file with one line per change, so payments survive a restart. [`Behaviour`] configures the faults.
//! A payment's reference determines whether a fault affects it, so that a test run can be verified.

mod behaviour;
mod ledger;
mod mailbox;
mod page;
mod records;
mod refunds;
mod webhooks;

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use app_rules::payments::payment::DisputeState;
use axum::extract::{Form, Path as UrlPath, Query, State as AppState};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::net::TcpListener;

use crate::payments::plain::{DisputeResponse, PaymentRequest, RefundResponse, State};
pub use behaviour::{Banks, Behaviour, DashboardRefunds, Disputes, Refunds, ResponseFaults};
use behaviour::{Choice, PlannedOutcome};
use ledger::{Ledger, ScheduledState, StoredPayment, now_ms};
pub use mailbox::smtp::serve as serve_smtp;
pub(crate) use page::paragraphs;
use refunds::DashboardAction;
pub use webhooks::WebhookEndpoint;

struct Provider {
    address: SocketAddr,
    book: Mutex<Ledger>,
    behaviour: Mutex<Behaviour>,
}

#[derive(Debug)]
pub struct Sandbox {
    /// The base URL, such as `http://127.0.0.1:40123`.
    pub url: String,
    /// Its mail server, such as `smtp://127.0.0.1:40124`; `/mail` shows the received emails.
    pub mail_url: String,
}

/// Starts the sandbox on this machine, with its ledger in `file`.
///
/// # Errors
/// If the ledger cannot be read, or there is no port to listen on.
pub async fn start(file: &Path) -> io::Result<Sandbox> {
    let mut book = Ledger::open(file)?;
    let listener = match TcpListener::bind(("127.0.0.1", book.port)).await {
        Ok(listener) => listener,
        Err(_) => TcpListener::bind(("127.0.0.1", 0)).await?,
    };
    let address = listener.local_addr()?;
    book.save_port(address.port())?;
    let provider = Arc::new(Provider {
        address,
        book: Mutex::new(book),
        behaviour: Mutex::new(Behaviour::default()),
    });
    let api = Router::new()
        .route("/payments", post(open))
        .route("/payments/{reference}", get(show))
        .route("/payments/{reference}/close", post(close))
        .route("/payments/{reference}/capture", post(capture))
        .route("/payments/{reference}/release", post(release))
        .route("/payments/{reference}/refunds", post(refunds::send_refund))
        .route("/payouts", post(pay_out))
        .route("/changes", get(refunds::changes))
        .layer(axum::middleware::from_fn_with_state(
            Arc::clone(&provider),
            inject_request_faults,
        ));
    let (mail_address, mails) = mailbox::start().await?;
    let router = Router::new()
        .merge(api)
        .route(
            "/payments/{reference}/refunds-elsewhere",
            post(refunds::refund_in_dashboard),
        )
        .route("/payments/{reference}/disputes", post(refunds::dispute))
        .route("/book", get(all))
        .route("/book/{reference}", post(dashboard_action))
        .route("/behaviour", post(set_behaviour))
        .route("/pay/{reference}", get(checkout_page).post(choose))
        .with_state(provider)
        .merge(mails);
    tokio::spawn(async move {
        if let Err(error) = axum::serve(listener, router).await {
            tracing::error!(%error, "the sandbox for payments has ended");
        }
    });
    Ok(Sandbox {
        url: format!("http://{address}"),
        mail_url: format!("smtp://{mail_address}"),
    })
}

impl Provider {
    /// The response to a request that reads or changes a payment.
    fn payment_response(&self, reference: &str, stored: &StoredPayment, state: State) -> Response {
        let refunds = stored.refunds.iter().map(|sent| RefundResponse {
            reference: sent.reference.clone(),
            refund_id: sent.refund_id,
            amount: sent.amount.clone(),
            state: sent.state,
        });
        let disputes = stored.disputes.iter().map(|disputed| DisputeResponse {
            reference: disputed.reference.clone(),
            amount: disputed.amount.clone(),
            state: disputed.state,
        });
        let state = match self.behaviour.lock().responds_with_unknown_status() {
            true => json!("under_review"),
            false => json!(state),
        };
        Json(json!({
            "reference": reference,
            "state": state,
            "url": format!("http://{}/pay/{reference}", self.address),
            "currency": stored.currency,
            "refunds": refunds.collect::<Vec<_>>(),
            "disputes": disputes.collect::<Vec<_>>(),
        }))
        .into_response()
    }

    /// Changes a payment and stores it.
    fn change<T>(
        &self,
        reference: &str,
        change: impl FnOnce(&mut StoredPayment) -> T,
    ) -> Result<(StoredPayment, T), StatusCode> {
        let changed = self.book.lock().change(reference, change);
        let changed = changed.map_err(|error| write_failed(&error))?;
        changed.ok_or(StatusCode::NOT_FOUND)
    }

    /// Runs an action after a delay.
    fn after(self: &Arc<Self>, wait: Duration, what: impl FnOnce(&Arc<Self>) + Send + 'static) {
        let provider = Arc::clone(self);
        tokio::spawn(async move {
            tokio::time::sleep(wait).await;
            what(&provider);
        });
    }

    /// Applies a user's real or simulated action on the payment page.
    fn settle(
        self: &Arc<Self>,
        reference: &str,
        choice: Choice,
    ) -> Result<StoredPayment, StatusCode> {
        let (stored, is_new) = self.change(reference, |stored| {
            if stored.state != State::Open {
                return false;
            }
            match choice.bank_ms {
                None if stored.is_hold && choice.state == State::Paid => stored.state = State::Held,
                None => stored.state = choice.state,
                Some(bank_ms) => {
                    stored.state = State::Processing;
                    stored.was_slow = true;
                    stored.next = vec![ScheduledState::new(now_ms(), bank_ms, choice.state)];
                }
            }
            true
        })?;
        if is_new {
            self.announce_status(reference, &stored);
        }
        Ok(stored)
    }

    /// Captures or releases a card hold. Any other payment stays unchanged.
    fn end_hold(
        self: &Arc<Self>,
        reference: &str,
        end: State,
    ) -> Result<StoredPayment, StatusCode> {
        let (stored, is_new) = self.change(reference, |stored| {
            let is_held = stored.state == State::Held;
            if is_held {
                stored.state = end;
            }
            is_held
        })?;
        if is_new {
            self.announce_status(reference, &stored);
        }
        Ok(stored)
    }

    /// Sends webhooks with a payment's status, now and when its bank has decided.
    fn announce_status(self: &Arc<Self>, reference: &str, stored: &StoredPayment) {
        self.send_payment_webhook(reference, stored);
        if let Some(wait) = stored.next.first().map(ScheduledState::wait) {
            let reference = reference.to_owned();
            self.after(wait, move |provider| {
                let known = provider.book.lock().get(&reference);
                if let Some(stored) = known {
                    provider.announce_status(&reference, &stored);
                }
            });
        } else if stored.state == State::Paid {
            self.inject_faults(reference);
        }
    }
}

fn write_failed(error: &io::Error) -> StatusCode {
    tracing::error!(%error, "the sandbox cannot write its book");
    StatusCode::INTERNAL_SERVER_ERROR
}

/// Middleware that injects the configured outages, rate limits and errors.
async fn inject_request_faults(
    AppState(provider): AppState<Arc<Provider>>,
    request: axum::extract::Request,
    next: axum::middleware::Next,
) -> Response {
    let behaviour = provider.behaviour.lock().clone();
    if behaviour.is_down() {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    if behaviour.is_rate_limited() {
        let later = [(header::RETRY_AFTER, "1")];
        return (StatusCode::TOO_MANY_REQUESTS, later).into_response();
    }
    if behaviour.responds_with_html() {
        return Html("<!doctype html><title>Back soon</title><p>We are back soon.").into_response();
    }
    let is_change = request.method() == axum::http::Method::POST;
    let answer = next.run(request).await;
    match is_change && behaviour.fails_now() {
        true => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        false => answer,
    }
}

async fn open(
    AppState(provider): AppState<Arc<Provider>>,
    Json(params): Json<PaymentRequest>,
) -> Result<Response, StatusCode> {
    let opened = provider.book.lock().create(params, State::Open);
    let (reference, stored, is_new) = opened.map_err(|error| write_failed(&error))?;
    let behaviour = provider.behaviour.lock().clone();
    let planned = behaviour.planned_outcome(&reference, stored.may_take_days);
    if let Some(planned) = planned.filter(|_| is_new) {
        let PlannedOutcome {
            after_ms,
            choice,
            is_late,
        } = planned;
        provider.change(&reference, |stored| stored.stays_open = is_late)?;
        let reference = reference.clone();
        provider.after(Duration::from_millis(after_ms), move |provider| {
            // It may have been closed meanwhile.
            let _ = provider.settle(&reference, choice);
        });
    }
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

async fn pay_out(
    AppState(provider): AppState<Arc<Provider>>,
    Json(params): Json<PaymentRequest>,
) -> Result<Response, StatusCode> {
    let paid = provider.book.lock().create(params, State::Paid);
    let (reference, stored, _) = paid.map_err(|error| write_failed(&error))?;
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

async fn show(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
) -> Result<Response, StatusCode> {
    let known = provider.book.lock().get(&reference);
    let stored = known.ok_or(StatusCode::NOT_FOUND)?;
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

async fn close(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
) -> Result<Response, StatusCode> {
    let (stored, is_new) = provider.change(&reference, |stored| {
        // A payment that is planned to arrive late stays open.
        let is_open = stored.state == State::Open && !stored.stays_open;
        if is_open {
            stored.state = State::Lapsed;
        }
        is_open
    })?;
    if is_new {
        provider.announce_status(&reference, &stored);
    }
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

async fn capture(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
) -> Result<Response, StatusCode> {
    let stored = provider.end_hold(&reference, State::Paid)?;
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

async fn release(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
) -> Result<Response, StatusCode> {
    let stored = provider.end_hold(&reference, State::Lapsed)?;
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

#[derive(Serialize)]
struct Entry<'a> {
    reference: &'a str,
    #[serde(flatten)]
    stored: StoredPayment,
}

/// Lists all payments: as a page for browsers, and as JSON for other clients.
async fn all(AppState(provider): AppState<Arc<Provider>>, headers: HeaderMap) -> Response {
    let accepted = headers.get(header::ACCEPT);
    let accepted = accepted.and_then(|accepted| accepted.to_str().ok());
    let book = provider.book.lock();
    if accepted.is_some_and(|accepted| accepted.contains("text/html")) {
        return page::book(book.payments());
    }
    let entries = book.payments();
    let entries = entries.map(|(reference, stored)| Entry { reference, stored });
    Json(entries.collect::<Vec<_>>()).into_response()
}

async fn set_behaviour(
    AppState(provider): AppState<Arc<Provider>>,
    Json(behaviour): Json<Behaviour>,
) -> StatusCode {
    *provider.behaviour.lock() = behaviour.started();
    StatusCode::NO_CONTENT
}

/// The shop's URL, to which the payer returns.
#[derive(Debug, Deserialize)]
struct ReturnQuery {
    #[serde(default)]
    back: String,
}

#[derive(Debug, Deserialize)]
struct CheckoutForm {
    choice: String,
    #[serde(default)]
    back: String,
}

async fn checkout_page(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
    Query(ReturnQuery { back }): Query<ReturnQuery>,
) -> Result<Response, StatusCode> {
    let known = provider.book.lock().get(&reference);
    let stored = known.ok_or(StatusCode::NOT_FOUND)?;
    Ok(page::checkout(&stored, &back))
}

async fn choose(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
    Form(CheckoutForm { choice, back }): Form<CheckoutForm>,
) -> Result<Response, StatusCode> {
    let behaviour = provider.behaviour.lock().clone();
    let known = provider.book.lock().get(&reference);
    let takes_slow_banks =
        known.is_some_and(|stored| stored.may_take_days) || behaviour.banks.unasked;
    let (state, is_slow) = match choice.as_str() {
        "pay" => (State::Paid, false),
        "transfer" => (State::Paid, true),
        "transfer-refused" => (State::Declined, true),
        _ => (State::Declined, false),
    };
    if is_slow && !takes_slow_banks {
        return Err(StatusCode::BAD_REQUEST);
    }
    let bank_ms = is_slow.then(|| behaviour.bank_ms());
    let stored = provider.settle(&reference, Choice { state, bank_ms })?;
    Ok(page::checkout(&stored, &back))
}

/// Applies an action from the page that lists the payments.
async fn dashboard_action(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
    Form(CheckoutForm { choice, .. }): Form<CheckoutForm>,
) -> Result<Redirect, StatusCode> {
    let all = DashboardAction::default();
    match choice.as_str() {
        "lapse" => provider.end_hold(&reference, State::Lapsed),
        "send-back" => provider.refund_in_dashboard(&reference, &all),
        "dispute" => provider.dispute(&reference, &all),
        "won" => provider.dispute(&reference, &DashboardAction::decided(DisputeState::Won)),
        "lost" => provider.dispute(&reference, &DashboardAction::decided(DisputeState::Lost)),
        _ => return Err(StatusCode::BAD_REQUEST),
    }?;
    Ok(Redirect::to("/book"))
}

#[cfg(test)]
mod tests;
