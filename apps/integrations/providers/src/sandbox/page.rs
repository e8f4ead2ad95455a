//! The sandbox's pages: the payment page, the list of payments, and their common frame.

use app_rules::payments::payment::DisputeState;
use axum::http::header;
use axum::response::{Html, IntoResponse, Response};
use serde::Serialize;

use super::ledger::StoredPayment;
use crate::payments::plain::State;

/// The most payments that the ledger's page lists.
const BOOK_PAYMENTS_MAX: usize = 100;

pub(super) fn checkout(stored: &StoredPayment, back: &str) -> Response {
    let escape = |text: &str| html_escape::encode_double_quoted_attribute(text).into_owned();
    // Only to a web page: `javascript:` would run here.
    let is_page = back.starts_with("http://") || back.starts_with("https://");
    let back = if is_page { escape(back) } else { String::new() };
    let sum = format!("{} {}", escape(&stored.amount), escape(&stored.currency));
    let for_what = escape(&stored.what);
    let back_link = match back.as_str() {
        "" => "<p>You can close this page.</p>".to_owned(),
        back => format!("<p><a class=\"button\" href=\"{back}\">Back to the shop</a></p>"),
    };
    let transfers = match stored.may_take_days {
        true => TRANSFERS,
        false => "",
    };
    let (action, only_held) = match stored.is_hold {
        true => ("Have your card hold", ONLY_HELD),
        false => ("Pay", ""),
    };
    let what = match stored.state {
        State::Processing | State::WithBank | State::NoFunds | State::TryLater => {
            format!("<p role=\"status\">The bank takes its time.</p>{back_link}")
        }
        State::Open => format!(
            "{only_held}<form method=\"post\"><input type=\"hidden\" name=\"back\" value=\"{back}\">\
             <button name=\"choice\" value=\"pay\">{action} {sum}</button>{transfers}\
             <button class=\"quiet\" name=\"choice\" value=\"decline\">Have it declined</button></form>\
             <p class=\"hint\">Leave this page, and the payment lapses by itself.</p>"
        ),
        State::Held => {
            format!("<p role=\"status\">Your card holds {sum}.</p>{ONLY_HELD}{back_link}")
        }
        State::Paid => format!("<p role=\"status\">Paid: {sum}.</p>{back_link}"),
        State::Declined => {
            format!("<p role=\"status\">Declined. Nothing was paid.</p>{back_link}")
        }
        State::Lapsed => format!("<p role=\"status\">This payment has lapsed.</p>{back_link}"),
    };
    let main = format!("<h1>{sum}</h1><p>{for_what}</p>{what}");
    html_page("Sandbox payment", "Sandbox: no money moves", &main)
}

const ONLY_HELD: &str =
    "<p>The money is only held. Unless the shop takes it, it is yours again within seven days.</p>";

/// The buttons of delayed payment methods.
const TRANSFERS: &str = "<button class=\"quiet\" name=\"choice\" value=\"transfer\">Pay by bank transfer (takes a moment)</button>\
<button class=\"quiet\" name=\"choice\" value=\"transfer-refused\">Pay by bank transfer that the bank refuses</button>";

/// The list of payments, newest first, with the actions of the operator and the banks.
pub(super) fn book<'a>(payments: impl Iterator<Item = (&'a String, StoredPayment)>) -> Response {
    let mut payments: Vec<_> = payments.collect();
    payments.sort_by_key(|(_, stored)| std::cmp::Reverse(stored.opened_at_s));
    let count = payments.len();
    payments.truncate(BOOK_PAYMENTS_MAX);
    let rows = payments
        .iter()
        .map(|(reference, stored)| row(reference, stored));
    let main = format!(
        "<h1 class=\"small\">Payments: {count}</h1><ul>{}</ul>",
        rows.collect::<String>()
    );
    html_page(
        "Sandbox book",
        "Sandbox: no money moves. The newest payments:",
        &main,
    )
}

/// A state in words: `with_bank` is "with bank".
fn words(state: &impl Serialize) -> String {
    let name = serde_json::to_value(state).unwrap_or_default();
    name.as_str().unwrap_or_default().replace('_', " ")
}

fn row(reference: &str, stored: &StoredPayment) -> String {
    let escape = |text: &str| html_escape::encode_double_quoted_attribute(text).into_owned();
    let currency = escape(&stored.currency);
    let refunds = stored.refunds.iter().map(|sent| {
        let origin = match sent.refund_id {
            Some(_) => "",
            None => ", from here",
        };
        let (amount, state) = (escape(&sent.amount), words(&sent.state));
        format!("<br>{amount} {currency} back: {state}{origin}")
    });
    let disputes = stored.disputes.iter().map(|disputed| {
        let (amount, state) = (escape(&disputed.amount), words(&disputed.state));
        format!("<br>{amount} {currency} disputed: {state}")
    });
    let is_disputed = stored
        .disputes
        .iter()
        .any(|one| one.state == DisputeState::Open);
    let choices: &[_] = match (
        is_disputed,
        stored.state == State::Paid && stored.remaining() > 0,
    ) {
        (true, _) => &[("won", "The house wins"), ("lost", "The bank takes it")],
        (_, true) => &[
            ("send-back", "Send it back"),
            ("dispute", "The bank wants it back"),
        ],
        _ if stored.state == State::Held => &[("lapse", "The hold lapses")],
        _ => &[],
    };
    let buttons = choices.iter().map(|(choice, words)| {
        format!("<button class=\"quiet\" name=\"choice\" value=\"{choice}\">{words}</button>")
    });
    let (reference, what) = (escape(reference), escape(&stored.what));
    let (amount, state) = (escape(&stored.amount), words(&stored.state));
    let (back, disputed) = (refunds.collect::<String>(), disputes.collect::<String>());
    format!(
        "<li><a href=\"/pay/{reference}\">{amount} {currency}: {state}</a>{what}{back}{disputed}\
         <form method=\"post\" action=\"/book/{reference}\">{}</form></li>",
        buttons.collect::<String>()
    )
}

/// A page of the sandbox, from its title, hint and content in HTML.
pub(super) fn html_page(title: &str, hint: &str, main: &str) -> Response {
    let page = format!(
        "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\
         <title>{title}</title><style>{STYLE}</style></head><body><main>\
         <p class=\"hint\">{hint}</p>{main}</main></body></html>"
    );
    let policy =
        "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'";
    let headers = [
        (header::CONTENT_SECURITY_POLICY, policy),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, Html(page)).into_response()
}

/// A text as paragraphs, with links that can be followed.
pub(crate) fn paragraphs(text: &str) -> String {
    let word = |word: &str| {
        let is_link = word.starts_with("https://") || word.starts_with("http://");
        let shown = html_escape::encode_double_quoted_attribute(word);
        match is_link {
            true => format!("<a href=\"{shown}\">{shown}</a>"),
            false => shown.into_owned(),
        }
    };
    let line = |line: &str| line.split(' ').map(word).collect::<Vec<_>>().join(" ");
    let paragraph = |paragraph: &str| {
        let lines = paragraph.trim().lines().map(line);
        format!("<p>{}</p>", lines.collect::<Vec<_>>().join("<br>"))
    };
    let text = text.replace("\r\n", "\n");
    text.split("\n\n").map(paragraph).collect()
}

pub(super) const STYLE: &str = "body{font:18px/1.5 system-ui,sans-serif;margin:0;background:#f6f6f9;color:#16171d}\
main{max-width:26rem;margin:0 auto;padding:24px 16px}h1{font-size:2rem;margin:.2em 0 .8em}\
button,.button{display:block;width:100%;box-sizing:border-box;min-height:52px;margin:0 0 12px;padding:12px;border:1px solid #3730a3;\
border-radius:12px;background:#3730a3;color:#fff;font:inherit;font-weight:650;text-align:center;text-decoration:none;cursor:pointer}\
button.quiet{background:none;color:inherit}.hint{color:#585b69;font-size:.9rem}h1.small{font-size:1.3rem;overflow-wrap:anywhere}ul{list-style:none;padding:0}\
li{padding:10px 0;border-top:1px solid #ddd}li a{display:block;min-height:28px}p{overflow-wrap:anywhere}";
