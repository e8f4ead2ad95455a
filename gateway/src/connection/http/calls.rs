//! The HTTP routes that are generated from the call table.

use std::sync::Arc;

use app_rules::units::limits::PAYLOAD_BYTES_MAX;
use axum::Router;
use axum::extract::{FromRequest, FromRequestParts, MatchedPath, RawPathParams, Request, State};
use axum::http::{Method, Uri, request};
use axum::response::Response;
use axum::routing::{MethodFilter, on};
use grid::Read;
use uuid::Uuid;

use super::answer::answered;
use super::extract::{Body, fresh, idempotency_key, identified};
use super::problem::{Problem, no_method};
use crate::api::units::{check_stray, routes as units};
use crate::calls::{CALLS, Call, LargeRequest, Parts, Price, Requester, Sent};
use crate::connection::strays;
use crate::failure::Failure;
use crate::people::{Caller, PeerAddress};
use crate::protocol::misplaced::query_as_json;
use crate::protocol::shape::checked_text;
use crate::protocol::text::Text;
use crate::shared::Shared;

pub(super) fn routes() -> Router<Arc<Shared>> {
    let of_units = on(MethodFilter::GET.or(MethodFilter::POST), serve_unit);
    let router = Router::new().route(units::HANDLER_PATH, of_units);
    CALLS.iter().fold(router, |router, call| {
        let method = MethodFilter::try_from(call.method.clone()).unwrap_or(MethodFilter::POST);
        let methods = match call.takes_put {
            true => method.or(MethodFilter::PUT),
            false => method,
        };
        let serve = move |State(shared), request| serve(shared, call, request);
        let handler = on(methods, serve);
        call.paths()
            .fold(router, |router, path| router.route(path, handler.clone()))
    })
}

/// Looks up the call of a request that has been routed.
pub(super) fn call_of(request: &Request) -> Option<&'static Call> {
    let pattern = request.extensions().get::<MatchedPath>()?.as_str();
    if pattern == units::HANDLER_PATH {
        return units::call_of(request.method());
    }
    let is_its = |call: &&Call| match *request.method() {
        Method::HEAD => call.method == Method::GET,
        Method::PUT => call.takes_put,
        ref method => call.method == method,
    };
    CALLS
        .iter()
        .filter(|call| call.has_path(pattern))
        .find(is_its)
}

/// A request's cost against the rate limits of its IP address and its user.
pub(super) fn price(call: Option<&Call>, uri: &Uri) -> u64 {
    let price = match call {
        Some(call) => call.price,
        // Printing a ticket searches all partitions for it.
        None if uri.path().starts_with("/v1/me/") => Price::AllPartitions,
        // Rendering an order's PDF costs about as much.
        None if uri.path().ends_with("/pdf") => Price::AllPartitions,
        None => Price::One,
    };
    price.of(Sent::Query(uri))
}

fn caller_and_key(
    shared: &Shared,
    call: &Call,
    parts: &request::Parts,
) -> Result<(Caller, Option<String>), Failure> {
    let anonymous = || {
        let peer = parts.extensions.get::<PeerAddress>().copied();
        Caller::guest(
            Uuid::nil(),
            shared.identity.address_of(peer, &parts.headers),
        )
    };
    let key = call.is_command().then(|| idempotency_key(&parts.headers));
    Ok((
        identified(parts).unwrap_or_else(anonymous),
        key.transpose()?.flatten(),
    ))
}

/// Serves a unit's handler at its own path, by translating the request to the equivalent call.
async fn serve_unit(
    State(shared): State<Arc<Shared>>,
    request: Request,
) -> Result<Response, Problem> {
    let call = call_of(&request).ok_or_else(no_method)?;
    let (mut parts, body) = request.into_parts();
    let (caller, key) = caller_and_key(&shared, call, &parts)?;
    let path = RawPathParams::from_request_parts(&mut parts, &()).await;
    let path = path.map_err(|_| Failure::bad_request("the path is not UTF-8"))?;
    let path: Vec<_> = path.iter().map(|(_, part)| part.to_owned()).collect();
    let uri = parts.uri.clone();
    let Ok(body) = Body::from_request(Request::from_parts(parts, body), &shared).await;
    let unread = body.unread();
    let (body, stray) = match call.is_command() {
        true => (
            Some(checked_text(body.bytes(PAYLOAD_BYTES_MAX).await?)?),
            None,
        ),
        false => (None, body.stray().await?),
    };
    let json = units::request_of(&shared, &path, &uri, body).await?;
    let by = Requester {
        caller,
        key: key.as_deref(),
    };
    if let Some(stray) = stray {
        Box::pin(check_stray(
            (&shared, by),
            (call, Sent::Data(&json)),
            &stray,
        ))
        .await?;
    }
    let sent = (&Parts::default(), Sent::Data(&json));
    let done = call.begin((&shared, by), sent, Read::Linearizable)?.await?;
    unread.note(done.unread);
    Ok(answered(call.status, done.json, None))
}

async fn serve(
    shared: Arc<Shared>,
    call: &'static Call,
    request: Request,
) -> Result<Response, Problem> {
    let (mut parts, body) = request.into_parts();
    let (caller, key) = caller_and_key(&shared, call, &parts)?;
    let read = match call.is_positioned {
        true => fresh(&parts.uri)?,
        false => Read::Linearizable,
    };
    let address = RawPathParams::from_request_parts(&mut parts, &()).await;
    let address = address.map_err(|_| Failure::bad_request("the path is not UTF-8"))?;
    let mut address = address.iter().map(|(_, part)| Text(part.into()));
    let address: Parts<'_> = [address.next(), address.next()];
    let uri = parts.uri.clone();
    let Ok(body) = Body::from_request(Request::from_parts(parts, body), &shared).await;
    let unread = body.unread();
    let by = Requester {
        caller,
        key: key.as_deref(),
    };
    let begin = |sent| call.begin((&shared, by), (&address, sent), read);
    let query = uri.query().map(|query| query_as_json(Some(query)));
    let json;
    let done = if call.is_command() && call.takes_input() {
        let reader = body.start_reading(call.bytes_max).await?;
        if let Some(start) = reader.if_large() {
            let admitted = LargeRequest::admit((&shared, by), (call, &address), start);
            let request = Box::pin(admitted).await?;
            let body = reader.finish().await?;
            if let Some(query) = &query {
                let sent = Sent::Body(str::from_utf8(&body).unwrap_or_default());
                strays::check((&shared, by), (call, &address, sent), query).await?;
            }
            Box::pin(request.run(body, |json| Sent::Body(json))).await?
        } else {
            json = checked_text(reader.finish().await?)?;
            if let Some(query) = &query {
                strays::check((&shared, by), (call, &address, Sent::Body(&json)), query).await?;
            }
            begin(Sent::Body(&json))?.await?
        }
    } else {
        if let Some(query) = &query {
            call.check_stray(by, (&address, Sent::Query(&uri)), query)?;
        }
        if let Some(stray) = body.stray().await? {
            strays::check((&shared, by), (call, &address, Sent::Query(&uri)), &stray).await?;
        }
        begin(Sent::Query(&uri))?.await?
    };
    unread.note(done.unread);
    Ok(answered(call.status, done.json, done.reflected))
}

#[cfg(test)]
mod tests {
    use grid::CommandClass;

    use super::*;
    use crate::calls::named;

    #[test]
    fn lists_are_priced_by_the_work_that_they_request() {
        for (name, address, expected) in [
            ("auctions", "/v1/auctions?q=nothing&limit=1", 10),
            ("events", "/v1/events", 10),
            ("own_bids", "/v1/me/bids", 10),
            ("", "/v1/me/tickets/t/pdf", 10),
            ("auction", "/v1/auctions/a", 1),
            ("bids", "/v1/auctions/a/bids", 1),
            ("bids", "/v1/auctions/a/bids?limit=250", 3),
            ("bids", "/v1/auctions/a/bids?l%69mit=99999", 10),
            ("place_bid", "/v1/auctions/a/bids?limit=250", 1),
            ("tickets", "/v1/events/e/tickets?limit=many", 1),
            ("overview", "/v1/events/e/seats", 1),
            ("", "/", 1),
        ] {
            let uri = Uri::from_static(address);
            assert_eq!(price(named(name), &uri), expected, "{address}");
        }
        let in_message = Sent::Data(r#"{"auction_id":"a","limit":250}"#);
        assert_eq!(Price::Entries.of(in_message), 3);
    }

    #[test]
    fn only_calls_that_finish_earlier_work_are_draining() {
        let draining = CALLS
            .iter()
            .filter(|call| call.class == CommandClass::Draining);
        let names: Vec<_> = draining.map(|call| call.name).collect();
        let expected = "close_auction cancel_auction confirm_hold release_hold leave_queue end_payment \
                        check_out leave_seats look_again let_in undo_let_in pay_invoice choose_prices";
        assert_eq!(names.join(" "), expected);
    }
}
