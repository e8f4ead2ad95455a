//! Passes a stream's request to the router, in the form that it would have over HTTP/1.1.

use std::convert::Infallible;
use std::future::ready;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::Router;
use axum::body::{Body, HttpBody};
use axum::http::{HeaderValue, Request, Response, StatusCode, Uri, header};
use axum::response::IntoResponse;
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::body::{Frame, Incoming, SizeHint};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;

use super::streams::{Chunk, OpenStream, Streams};
use crate::auth::PeerAddress;
use crate::connection::http::HEADERS_MAX;
use crate::connection::http::problem::problem;
use crate::connection::overload::FirstRequest;
use crate::edge::SLOT_RETRY_AFTER_MS;
use crate::failure::Failure;

pub(super) struct StreamService {
    router: TowerToHyperService<Router>,
    streams: Arc<Streams>,
}

impl StreamService {
    pub(super) fn new(router: Router, streams: Arc<Streams>) -> Self {
        let router = TowerToHyperService::new(router);
        Self { router, streams }
    }
}

impl Service<Request<Incoming>> for StreamService {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<ResponseBody>, Infallible>>;

    fn call(&self, request: Request<Incoming>) -> Self::Future {
        let is_first = !self.streams.has_request();
        let stream = match self.streams.open() {
            Ok(stream) => stream,
            Err(status) => return Box::pin(ready(Ok(no_slot(status)))),
        };
        let mut request = request.map(|body| request_body(body, &stream));
        if let Err((status, text)) = normalise(&mut request) {
            let response = problem(status, &Failure::bad_request(text));
            return Box::pin(ready(Ok(track(response, stream))));
        }
        let extensions = request.extensions_mut();
        if is_first {
            extensions.insert(FirstRequest);
        }
        extensions.insert(PeerAddress(self.streams.peer.address));
        extensions.insert(self.streams.peer.clone());
        let responding = Service::call(&self.router, request);
        Box::pin(async move { responding.await.map(|response| track(response, stream)) })
    }
}

/// Has no body, which a closed flow-control window could keep in memory without a slot.
fn no_slot(status: StatusCode) -> Response<ResponseBody> {
    let wait_s = HeaderValue::from(SLOT_RETRY_AFTER_MS.div_ceil(1_000));
    let response = (status, [(header::RETRY_AFTER, wait_s)]).into_response();
    response.map(|_| ResponseBody(None))
}

/// The body keeps its stream open, because the rest of a rejected upload is still discarded after the response.
fn request_body(body: Incoming, stream: &Arc<OpenStream>) -> Body {
    if body.is_end_stream() {
        return Body::empty();
    }
    let stream = Arc::clone(stream);
    Body::new(body.map_err(move |error| {
        let _captured = &stream;
        error
    }))
}

/// Moves `:authority` from the URI to `Host`, joins split cookies (RFC 9113, sections 8.3.1 and 8.2.3), and counts the headers.
fn normalise(request: &mut Request<Body>) -> Result<(), (StatusCode, &'static str)> {
    let bad = |text: &'static str| (StatusCode::BAD_REQUEST, text);
    let uri = std::mem::take(request.uri_mut()).into_parts();
    let Some(path) = uri.path_and_query else {
        return Err(bad("the request needs a :path"));
    };
    *request.uri_mut() = Uri::from(path);
    let headers = request.headers_mut();
    if let Some(authority) = uri.authority {
        let name = authority.as_str().as_bytes();
        let is_same = |host: &HeaderValue| host.as_bytes().eq_ignore_ascii_case(name);
        if !headers.get_all(header::HOST).iter().all(is_same) {
            return Err(bad("Host must equal :authority"));
        }
        let host = HeaderValue::from_bytes(name).map_err(|_| bad(":authority is invalid"))?;
        headers.insert(header::HOST, host);
    }
    let cookies = headers.get_all(header::COOKIE).iter();
    let cookies: Vec<&[u8]> = cookies.map(HeaderValue::as_bytes).collect();
    if cookies.len() > 1 {
        let joined: Vec<u8> = cookies.join(b"; ".as_slice());
        let cookie = HeaderValue::from_bytes(&joined).map_err(|_| bad("Cookie is invalid"))?;
        headers.insert(header::COOKIE, cookie);
    }
    if headers.len() > HEADERS_MAX {
        let status = StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE;
        return Err((status, "the request has too many headers"));
    }
    Ok(())
}

fn track(mut response: Response<Body>, stream: Arc<OpenStream>) -> Response<ResponseBody> {
    // The router gives these a length, which hyper removes only over HTTP/1.1.
    if [StatusCode::NO_CONTENT, StatusCode::NOT_MODIFIED].contains(&response.status()) {
        response.headers_mut().remove(header::CONTENT_LENGTH);
        return response.map(|_| ResponseBody(None));
    }
    response.map(|body| ResponseBody(Some((body, stream))))
}

/// A body that keeps its stream open, or an empty one.
pub(super) struct ResponseBody(Option<(Body, Arc<OpenStream>)>);

impl HttpBody for ResponseBody {
    type Data = Chunk;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Chunk>, axum::Error>>> {
        let Some((body, stream)) = &mut self.get_mut().0 else {
            return Poll::Ready(None);
        };
        let polled = Pin::new(body).poll_frame(cx);
        polled.map_ok(|frame| frame.map_data(|bytes| Chunk::new(bytes, stream)))
    }

    fn is_end_stream(&self) -> bool {
        self.0.as_ref().is_none_or(|(body, _)| body.is_end_stream())
    }

    fn size_hint(&self) -> SizeHint {
        match &self.0 {
            Some((body, _)) => body.size_hint(),
            None => SizeHint::with_exact(0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn normalised(headers: &[(&str, &str)]) -> Result<Request<Body>, u16> {
        let mut request = Request::get("https://shop.example:7743/v1/events?limit=1");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let mut request = request.body(Body::empty()).expect("a request");
        normalise(&mut request).map_err(|(status, _)| status.as_u16())?;
        Ok(request)
    }

    #[test]
    fn a_request_gets_a_host_a_relative_uri_and_one_cookie_header() {
        let request = normalised(&[("cookie", "a=1"); 70]).expect("valid");
        assert_eq!(request.uri(), "/v1/events?limit=1");
        assert_eq!(request.headers()["host"], "shop.example:7743");
        assert_eq!(request.headers()["cookie"], ["a=1"; 70].join("; "));
    }

    #[test]
    fn a_conflicting_host_and_too_many_headers_are_rejected() {
        assert_eq!(normalised(&[("host", "SHOP.example:7743")]).err(), None);
        assert_eq!(normalised(&[("host", "localhost")]).err(), Some(400));
        assert_eq!(normalised(&[("accept", "*/*"); 70]).err(), Some(431));
    }
}
