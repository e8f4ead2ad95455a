//! The web pages, the JavaScript client and the descriptions of the interface: files of `gateway/web/`, part
//! of the program, the same for as long as it runs.
//!
//! A page is the same for everybody and holds no data: its script reads the address and asks the gateway
//! like any other client. That is why nothing here needs to know who asks, or in which language. [`folder`] has the files as they are
//! written, [`site`] as they are served.
//!
//! Invariants: every file has an `ETag` and a type that browsers may not guess away; no page may run a script
//! or a style that is not one of these files, be framed, or reach another host than the one that people log in at.
//!
//! What it deliberately does not do: make a path on disk of anything that a client says.

mod bundle;
pub(crate) mod file;
mod folder;
mod frame;
mod listing;
mod site;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, RawQuery};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use grid_config::HouseSettings;
use parking_lot::Mutex;

use crate::connection::http::Problem;
use crate::failure::Failure;
use folder::Folder;
use frame::Frame;
use site::Site;

/// What pages may load: their own files and the gateway itself, nothing inline. Scripts may also ask the identity
/// provider, where there is one.
fn content_security_policy(provider_origin: Option<&str>) -> HeaderValue {
    let (space, origin) = provider_origin.map_or(("", ""), |origin| (" ", origin));
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
         connect-src 'self'{space}{origin}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    HeaderValue::from_str(&policy).expect("the settings allow plain origins only")
}

/// Sent with every file, besides the policy.
const SECURITY_HEADERS: [(HeaderName, &str); 6] = [
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::REFERRER_POLICY, "no-referrer"),
    (
        HeaderName::from_static("cross-origin-opener-policy"),
        "same-origin",
    ),
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        "same-origin",
    ),
    (
        HeaderName::from_static("permissions-policy"),
        // Tickets are scanned with it.
        "camera=(self), geolocation=(), microphone=(), payment=(), usb=()",
    ),
];

#[derive(Debug)]
pub(crate) struct Pages {
    frame: Frame,
    site: Site,
    /// The site as somebody is changing it, and what it was made of last: see [`Folder::being_edited`].
    edited: Mutex<Option<(Folder, Arc<Site>)>>,
    policy: HeaderValue,
}

impl Pages {
    /// `provider_origin` is where people log in, such as `https://id.example`; `time_zone` is the house's, such as
    /// `Europe/Berlin`.
    pub(crate) fn new(
        provider_origin: Option<&str>,
        time_zone: String,
        house: &HouseSettings,
    ) -> Arc<Self> {
        let frame = Frame::new(time_zone, house);
        let folder = Folder::being_edited().unwrap_or_else(Folder::built_in);
        Arc::new(Self {
            site: Site::new(&folder, &frame),
            frame,
            edited: Mutex::default(),
            policy: content_security_policy(provider_origin),
        })
    }

    fn edited(&self) -> Option<Arc<Site>> {
        let folder = Folder::being_edited()?;
        let mut edited = self.edited.lock();
        edited.take_if(|(before, _)| *before != folder);
        let (_, site) = edited.get_or_insert_with(|| {
            let site = Arc::new(Site::new(&folder, &self.frame));
            (folder, site)
        });
        Some(Arc::clone(site))
    }

    /// The file of that name; `version` as its address names it.
    fn file(&self, name: &str, request: &HeaderMap, version: Option<&str>) -> Response {
        let edited = self.edited();
        let Some(file) = edited.as_deref().unwrap_or(&self.site).files.get(name) else {
            return Problem::from(Failure::not_found("there is no such file")).into_response();
        };
        let mut response = file.answer(request, version);
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_SECURITY_POLICY, self.policy.clone());
        for (name, value) in &SECURITY_HEADERS {
            headers.insert(name.clone(), HeaderValue::from_static(value));
        }
        response
    }

    /// For a person who came to an address that there is not.
    pub(crate) fn missing(&self, request: &HeaderMap) -> Response {
        let mut request = request.clone();
        request.remove(header::IF_NONE_MATCH);
        let mut response = self.file("missing.html", &request, None);
        *response.status_mut() = StatusCode::NOT_FOUND;
        response
    }

    /// The pages' addresses.
    pub(crate) fn router<S: Clone + Send + Sync + 'static>(self: &Arc<Self>) -> Router<S> {
        let at = |name: &str| {
            let (pages, name) = (Arc::clone(self), name.to_owned());
            get(move |headers: HeaderMap| std::future::ready(pages.file(&name, &headers, None)))
        };
        let pages = Arc::clone(self);
        let any = move |Path(name): Path<String>, RawQuery(query), headers: HeaderMap| {
            let version = query.as_deref().and_then(|query| query.strip_prefix("v="));
            std::future::ready(pages.file(&name, &headers, version))
        };
        let mut router = Router::new()
            .route("/web/{*file}", get(any))
            // A service worker serves only what lies below its own address.
            .route("/offline.js", at("offline.js"))
            .route("/openapi.json", at("openapi.json"))
            .route("/asyncapi.json", at("asyncapi.json"));
        for page in &self.site.pages {
            if let Some(address) = &page.at {
                router = router.route(address, at(&page.main));
            }
        }
        router
    }
}
