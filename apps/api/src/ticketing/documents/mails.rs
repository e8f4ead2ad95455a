//! The template variables and attachments of emails, and the unsubscribe link.
//!
//! The recipient's name and email address are not among the variables: the mailer reads them from the user's partition.

use std::sync::Arc;

use app_api_core::convert::zoned_text;
use app_api_core::ticketing::views::{own_ticket, place_name};
use app_api_core::{CoreExt, calls};
use app_rules::accounts::person::{self, AccountPart, Mail, MailKind, Mute, Subject};
use app_rules::domains::{self, Command};
use app_rules::ticketing::{box_office, order};
use app_rules::{LEVEL_ORDER_TERMS, Moment, Named, UserId};
use axum::Router;
use axum::extract::{Query as QueryString, State};
use axum::routing::post;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use gateway::calls::Operation;
use gateway::connection::http::{HttpResult, ok};
use gateway::{Failure, Shared};
use serde::Deserialize;
use serde_json::{Value, json};
use tickets::{CALENDAR, Issuer, Language, PAGE, PrintedTicket, TicketSigner};
use uuid::Uuid;

use super::files::{self, KnownEvent, Reader};
use crate::accounts::guest_key::ReturnLink;
use crate::accounts::{gifts, guest_access, profile, store};
use crate::auctions::mails::{add_sale_details, page_of_lots};
use crate::state::StateExt;

/// An email with more tickets only links to them.
const ATTACHED_MAX: usize = 10;
/// The number of a user's tickets that are searched for an email's seats.
const TICKETS_MAX: usize = 1_000;
const HOUR_MS: u64 = 3_600_000;

/// An attachment: its file name, media type and content.
pub type MailAttachment = (String, &'static str, Vec<u8>);

/// An email's template variables and attachments. Errors are retryable.
pub type MailContent = Result<(Value, Vec<MailAttachment>), String>;

/// The unsubscribe route, for the page and for mail clients.
pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new().route("/stop-mail", post(stop))
}

/// An email's template variables and attachments. Seat names and tickets are in `language`, and page URLs start with `/`.
pub(crate) async fn content(
    shared: &Shared,
    user: UserId,
    mail: &Mail,
    language: Option<&str>,
) -> Result<(Value, Vec<MailAttachment>), Failure> {
    let language = Language::of(language);
    let mut fields = match mail.kind {
        MailKind::LoginCode => return Ok((login_link(shared, user.0).await?, Vec::new())),
        // An email with a code may go to an unconfirmed address, so it has no links that give access.
        kind if kind.has_code() => return Ok((json!({}), Vec::new())),
        MailKind::GiftOffered => gift_link(shared, user, mail.about.unwrap_or_default()).await?,
        // A consignor without an account has no pages.
        _ if mail.consignor.is_some() => json!({"pages": {}}),
        _ => json!({"pages": own_pages(shared, user, mail).await?}),
    };
    fields["title"] = mail.title.clone().into();
    fields["change"] = mail.change.map(AccountPart::as_str).into();
    fields["seats"] = seat_names(shared, mail, language).await?.into();
    fields["order"] = mail
        .order_id
        .map(|id| format!("{:.8}", id.to_string()))
        .into();
    fields["is_free"] = mail.money.is_some_and(|amount| amount.minor == 0).into();
    fields["money"] = mail.money.map(|money| money.to_string()).into();
    add_sale_details(shared, user, mail, &mut fields).await?;
    let Some(event_id) = mail.event_id else {
        return Ok((fields, Vec::new()));
    };
    let event = KnownEvent::of(shared.app_grid(), event_id).await?;
    fields["event"] = event_fields(&shared.core().issuer, &event);
    if mail.kind == MailKind::TicketsReady {
        fields["returns"] = return_policy(&shared.core().issuer, &event).into();
    }
    let has_tickets = matches!(
        mail.kind,
        MailKind::TicketsReady
            | MailKind::TicketReceived
            | MailKind::SeatsMoved
            | MailKind::TicketsResent
    );
    let mut files = match has_tickets && mail.seats.len() <= ATTACHED_MAX {
        true => tickets(shared, (user, language), &event, &mail.seats).await?,
        false => Vec::new(),
    };
    let is_event_change = matches!(mail.kind, MailKind::EventMoved | MailKind::EventCancelled);
    if has_tickets || is_event_change {
        files.push(calendar(&shared.core().issuer, &event).await?);
    }
    Ok((fields, files))
}

async fn seat_names(
    shared: &Shared,
    mail: &Mail,
    language: &Language,
) -> Result<Vec<String>, Failure> {
    let mut kinds = Vec::new();
    // Below this level, a node may not know the query.
    if let Some(event_id) = mail.event_id
        && !mail.seats.is_empty()
        && shared.grid.client.feature_level() >= LEVEL_ORDER_TERMS
    {
        let seats = mail.seats.iter().take(TICKETS_MAX).cloned().collect();
        let query = domains::DomainQuery::Tickets(order::Query::SeatKinds { event_id, seats });
        let response = calls::read(shared.app_grid(), event_id.0, query);
        let domains::Answer::Tickets(order::Answer::SeatKinds(found)) = response.await? else {
            return Err(Failure::unexpected("expected the kinds of seats"));
        };
        kinds = found;
    }
    let kinds = kinds
        .into_iter()
        .chain(std::iter::repeat(box_office::RowKind::Seats));
    let seats = mail.seats.iter().zip(kinds);
    Ok(seats
        .map(|(label, kind)| files::seat_name(language, label, kind))
        .collect())
}

/// The magic link that is equivalent to a handle's login code, if it has one.
async fn login_link(shared: &Shared, handle: Uuid) -> Result<Value, Failure> {
    let code = store::handle(shared.app_grid(), handle).await?.code;
    let secret = code.map(|code| code.link).filter(|secret| !secret.is_nil());
    let link = |secret: Uuid| format!("/login#link={}.{}", handle.simple(), secret.simple());
    Ok(json!({"pages": {"login": secret.map(link)}}))
}

/// The link to a gift, which gives no access to the sender's other data.
async fn gift_link(shared: &Shared, from: UserId, gift_id: Uuid) -> Result<Value, Failure> {
    let gift = gifts::find(shared.app_grid(), from, gift_id).await?;
    let until = gift.map(|gift| zoned_text(gift.until, &shared.core().issuer.time_zone()));
    let page = format!("/gift#{}", gifts::link(shared, from, gift_id));
    Ok(json!({"pages": {"gift": page}, "until": until}))
}

/// The links to a user's own pages.
async fn own_pages(shared: &Shared, user: UserId, mail: &Mail) -> Result<Value, Failure> {
    // For a guest, this email is the only way back to their tickets.
    let is_guest =
        shared.logins().is_guest(user) && store::account(shared.app_grid(), user).await?.is_none();
    let return_link = match is_guest {
        true => shared.logins().return_link(ReturnLink {
            user: user.0,
            links_ended: guest_access::links_ended(shared.app_grid(), user).await?,
        }),
        false => None,
    };
    let page = |name: &str| match &return_link {
        Some(token) => format!("/login#{name}={token}"),
        None => format!("/{name}"),
    };
    let about = match (mail.kind, mail.about, mail.event_id) {
        (MailKind::AccountChanged, ..) => "/account".to_owned(),
        (MailKind::RequestAnswered, ..) => "/requests".to_owned(),
        (MailKind::GiftAccepted | MailKind::GiftReturned, _, None) => "/wallets".to_owned(),
        (MailKind::HoldEnding | MailKind::HeldSeatsRemoved, _, Some(event_id)) => {
            format!("/event/{event_id}?shop")
        }
        (MailKind::RefundFailed, _, Some(event_id)) => format!("/sale/{event_id}#orders"),
        (_, Some(id), None) => page_of_lots(id, mail),
        _ => page("orders"),
    };
    let subject = mail.kind.subject();
    let stop = subject.map(|subject| stop_address(&shared.core().signer, user, subject));
    Ok(json!({
        "orders": page("orders"),
        "person": page("person"),
        "account": "/account",
        "about": about,
        "stop": stop,
    }))
}

fn event_fields(issuer: &Issuer, event: &KnownEvent) -> Value {
    let zone = event.zone().unwrap_or_else(|| issuer.time_zone());
    let at = |at: Moment| zoned_text(at, &zone);
    let KnownEvent { view, rules } = event;
    let cancelled = rules.cancelled.as_ref();
    json!({
        "name": view.name,
        "place": place_name(view),
        "starts_at": at(view.starts_at.into()),
        "reason": cancelled.and_then(|cancelled| cancelled.reason.as_ref()),
        "return_until": rules.moved.map(|moved| at(moved.return_until)),
        "page": format!("/event/{}", view.event_id),
    })
}

/// The steps of the event's return policy whose deadlines have not passed.
fn return_policy(issuer: &Issuer, event: &KnownEvent) -> Vec<Value> {
    let zone = event.zone().unwrap_or_else(|| issuer.time_zone());
    let now_ms = grid::time::now_ms();
    let open = |step: &order::ReturnStep| {
        let before_ms = u64::from(step.hours_before) * HOUR_MS;
        let until_ms = event.view.starts_at.as_millis().checked_sub(before_ms)?;
        let until = Moment(grid_core::Timestamp::from_millis(until_ms));
        (until_ms > now_ms && step.percent > 0)
            .then(|| json!({"until": zoned_text(until, &zone), "percent": step.percent}))
    };
    event.rules.returns.iter().filter_map(open).collect()
}

/// The calendar entry. A later entry for the same event replaces it.
async fn calendar(issuer: &Arc<Issuer>, event: &KnownEvent) -> Result<MailAttachment, Failure> {
    let entry = PrintedTicket {
        ticket_id: Uuid::nil(),
        language: Language::of([]),
        event: event.printed(),
        seat: String::new(),
        seat_label: String::new(),
        holder: None,
        group: None,
        price: String::new(),
        code: String::new(),
        is_known_to_google: false,
    };
    let file = files::print(issuer, entry, CALENDAR).await?;
    Ok(("event.ics".to_owned(), CALENDAR.media_type(), file))
}

/// The file name of a seat's ticket, without path separators or reserved characters.
fn file_name(seat: &str) -> String {
    let plain = |one: char| match one {
        '/' | '\\' | ':' | '*' | '?' | '"' | '<' | '>' | '|' => '-',
        one if one.is_control() || box_office::ESCAPED_HYPHEN.contains(one) => '-',
        one => one,
    };
    let name: String = seat.chars().map(plain).collect();
    format!("{}.pdf", name.trim_start_matches(['.', ' ']))
}

/// The PDFs of the user's tickets for these seats. Tickets that the user no longer holds are omitted.
async fn tickets(
    shared: &Shared,
    (buyer, language): (UserId, &'static Language),
    event: &KnownEvent,
    seats: &[String],
) -> Result<Vec<MailAttachment>, Failure> {
    let event_id = event.view.event_id;
    let limit = TICKETS_MAX;
    let query = box_office::Query::TicketsOf { buyer, limit };
    let response = shared.app_grid().read_event(event_id, query);
    let box_office::Answer::TicketsOf(all) = response.await? else {
        return Err(Failure::unexpected("expected tickets"));
    };
    let person = profile::of(shared.app_grid(), buyer).await?;
    let mut files = Vec::new();
    for own in all {
        if own.event_id != event_id || !seats.contains(&own.ticket.seat) {
            continue;
        }
        let own = own_ticket(own, &shared.core().signer);
        let name = file_name(&own.ticket.seat);
        let holder = files::name_for_mail(&person, (event_id, &own.ticket.seat));
        let reader = Reader {
            name: holder,
            language,
        };
        let ticket = files::printed(shared, reader, own, event).await?;
        let file = files::print(&shared.core().issuer, ticket, PAGE).await?;
        files.push((name, PAGE.media_type(), file));
    }
    Ok(files)
}

/// The parameters of an unsubscribe link.
#[derive(Debug, Deserialize)]
struct Unsubscribe {
    user: Uuid,
    about: Subject,
    /// The signature, which only the email's recipient has.
    sign: String,
    /// `push` to stop push notifications instead of emails.
    by: Option<String>,
}

fn signed(user: Uuid, about: Subject) -> Vec<u8> {
    format!("stop mails: {user} {}", about.as_str()).into_bytes()
}

fn stop_address(signer: &TicketSigner, user: UserId, about: Subject) -> String {
    let sign = URL_SAFE_NO_PAD.encode(signer.sign(&signed(user.0, about)));
    let about = about.as_str();
    // None of these values needs percent-encoding.
    format!("/stop-mail?user={user}&about={about}&sign={sign}")
}

/// `POST /stop-mail`: one-click unsubscribe (RFC 8058), without a login.
async fn stop(
    State(shared): State<Arc<Shared>>,
    parameters: Result<QueryString<Unsubscribe>, axum::extract::rejection::QueryRejection>,
) -> HttpResult {
    let wrong = || Failure::bad_request("this link is not whole: copy all of it from the email");
    let QueryString(stop) = parameters.map_err(|_| wrong())?;
    let sign = URL_SAFE_NO_PAD.decode(&stop.sign).map_err(|_| wrong())?;
    let signer = &shared.core().signer;
    if !signer.is_signed(&signed(stop.user, stop.about), &sign) {
        return Err(wrong().into());
    }
    let user = UserId(stop.user);
    let by = calls::on_own_behalf(user);
    let (subject, is_of_push) = (stop.about, stop.by.as_deref() == Some("push"));
    let command = Command::Person(person::Command::Mute(Mute {
        user,
        subject,
        is_of_push,
    }));
    let command = app_rules::Command::Domain(Named(domains::Issued { by, command }));
    let key = shared.grid.command_key(user, None)?;
    let operation = Operation::create(shared.app_grid(), key, "stop_mail", stop.user, "");
    shared.app_grid().execute(operation, command).await?;
    ok(&json!({}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seat_name_cannot_make_a_file_name_a_path() {
        for (seat, name) in [
            ("A-1-12", "A-1-12.pdf"),
            ("Parkett/Loge-1-2", "Parkett-Loge-1-2.pdf"),
            ("../../etc-1-2", "-..-etc-1-2.pdf"),
            ("Ложа: А-1-2", "Ложа- А-1-2.pdf"),
        ] {
            assert_eq!(file_name(seat), name);
        }
    }
}
