//! Serves the web pages, the JavaScript client and the API documents. These files do not change while the process
//! runs.
//!
//! A page is the same for all users and holds no data except the card from [`sharing`]. Its script reads the URL and calls
//! the API like any other client, so this module never needs the caller's identity. [`WebFiles`] has the source files, and
//! [`site`] the files as they are served.
//!
//! Invariants: every file has an `ETag` and a content type that browsers may not sniff; a page may use only scripts and styles
//! from these files, may not be framed, and may reach no other host than the identity provider, the CAPTCHA's provider and, if it
//! shows video, the media server and external streams; client input never becomes a path on disk.

mod bundle;
mod frame;
mod sentences;
mod sharing;
mod site;
mod styles;
#[cfg(test)]
mod tests;
mod waiting;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use gateway::connection::http::Problem;
use gateway::pages::file::{File, add_vary};
use gateway::pages::{
    PERMISSIONS_POLICY, content_security_policy, file_not_found, with_security_headers,
};
use gateway::{ErrorCode, Failure, Shared, WebFiles};
use grid_config::{BrandingSettings, VideoOrigins};
use parking_lot::Mutex;

use frame::Frame;
use sharing::Sharing;
use sharing::subject::Subject;
use site::Site;
use waiting::PublicRooms;

use crate::state::StateExt;

/// The retry delay after the sitemap could not be generated.
const SITEMAP_RETRY_MS: u64 = 60_000;
/// The maximum number of `Accept-Language` entries that are considered.
const LANGUAGES_READ_MAX: usize = 16;

/// The staff can name any external stream, so these pages may play and frame every HTTPS address.
fn video_policy(provider_origin: Option<&str>, video: Option<&VideoOrigins>) -> HeaderValue {
    let server = video
        .iter()
        .flat_map(|it| [&it.webrtc, &it.hls, &it.playback])
        .map(String::as_str);
    let hls = video.map(|it| format!(" {}", it.hls)).unwrap_or_default();
    let more = format!(" media-src blob: https:{hls}; frame-src https:{hls};");
    content_security_policy(provider_origin.into_iter().chain(server), &more)
}

/// Adds `sources` to each of these directives of a content security policy.
fn allowing(policy: HeaderValue, directives: &[&str], sources: &str) -> HeaderValue {
    let mut text = policy.to_str().unwrap_or_default().to_owned();
    for directive in directives {
        match text.find(directive) {
            Some(at) => text.insert_str(at + directive.len(), &format!(" {sources}")),
            None => text.extend(["; ", directive, " ", sources]),
        }
    }
    HeaderValue::from_str(&text).unwrap_or(policy)
}

/// The clerk's console publishes sound.
const VIDEO_PERMISSIONS: &str =
    "camera=(self), geolocation=(), microphone=(self), payment=(), usb=()";

#[derive(Debug)]
pub(crate) struct Pages {
    frame: Frame,
    /// Replaced only while the files are being edited: see [`WebFiles::reread_from_disk`].
    site: Mutex<Arc<Site>>,
    sharing: Sharing,
    rooms: PublicRooms,
    policy: HeaderValue,
    video_policy: HeaderValue,
}

/// A `Link` header that preloads a page's translations in parallel with its script. It names the language that the script will
/// choose unless the visitor has selected another.
fn translations_preload(site: &Site, main: &str, request: &HeaderMap) -> Option<HeaderValue> {
    let named = request.get(header::ACCEPT_LANGUAGE)?.to_str().ok()?;
    let tags = named.split(',').take(LANGUAGES_READ_MAX);
    let tags = tags.filter_map(|tag| tag.trim().split(['-', ';']).next());
    let address = tags
        .take_while(|tag| *tag != "en")
        .find_map(|tag| site.sentences_address(main, tag))?;
    HeaderValue::from_str(&format!("<{address}>; rel=preload; as=fetch; crossorigin")).ok()
}

impl Pages {
    /// `provider_origin` is the identity provider's origin, such as `https://id.example`. `time_zone` is the operator's, such as
    /// `Europe/Berlin`.
    pub(crate) fn new(
        files: &WebFiles,
        provider_origin: Option<&str>,
        time_zone: String,
        house: &BrandingSettings,
        video: Option<&VideoOrigins>,
    ) -> Arc<Self> {
        let frame = Frame::new(time_zone, house);
        let folder = WebFiles::reread_from_disk().unwrap_or_else(|| files.clone());
        Arc::new(Self {
            site: Mutex::new(Arc::new(Site::new(folder, &frame))),
            frame,
            sharing: Sharing::default(),
            rooms: PublicRooms::default(),
            policy: content_security_policy(provider_origin, ""),
            video_policy: video_policy(provider_origin, video),
        })
    }

    fn site(&self) -> Arc<Site> {
        let edited = WebFiles::reread_from_disk();
        let mut site = self.site.lock();
        if let Some(folder) = edited.filter(|folder| *folder != site.folder) {
            *site = Arc::new(Site::new(folder, &self.frame));
        }
        Arc::clone(&site)
    }

    fn answer(&self, file: &File, request: &HeaderMap, tag: Option<&str>) -> Response {
        with_security_headers(file.answer(request, tag), &self.policy)
    }

    /// Serves a file by name. `version` is the URL's `v` parameter.
    fn file(&self, name: &str, request: &HeaderMap, version: Option<&str>) -> Response {
        let owned = version.and_then(|version| version.rsplit_once('_'));
        let (owner, tag) = owned.unzip();
        let site = self.site();
        let file = site.file(name, owner);
        file.map_or_else(file_not_found, |file| {
            self.answer(file, request, tag.or(version))
        })
    }

    /// Serves a page, with its link preview card if one is available in time.
    async fn page(&self, shared: &Shared, main: &str, uri: &Uri, request: &HeaderMap) -> Response {
        let is_waiting = self.rooms.is_waiting_page(shared, uri).await;
        let (site, main) = (self.site(), if is_waiting { waiting::PAGE } else { main });
        let Some(plain) = site.file(main, None) else {
            return file_not_found();
        };
        let origin = || sharing::origin(&shared.settings, uri, request);
        let with_card = match Subject::of(uri).and_then(|subject| Some((subject, origin()?))) {
            Some((subject, origin)) => self.sharing.page(shared, &origin, subject, plain).await,
            None => None,
        };
        let mut response = self.answer(with_card.as_deref().unwrap_or(plain), request, None);
        let headers = response.headers_mut();
        let mut policy = self.policy.clone();
        if site.pages.iter().any(|it| it.video && it.main == main) {
            policy = self.video_policy.clone();
            headers.insert(
                PERMISSIONS_POLICY,
                HeaderValue::from_static(VIDEO_PERMISSIONS),
            );
        }
        for (directive, hash) in site.inline_hashes(main) {
            policy = allowing(policy, &[directive], hash);
        }
        if let Some(captcha) = shared.state().captcha.get() {
            let directives = ["script-src", "style-src", "connect-src", "frame-src"];
            policy = allowing(policy, &directives, &captcha.sources);
        }
        headers.insert(header::CONTENT_SECURITY_POLICY, policy);
        if is_waiting {
            headers.insert(header::CACHE_CONTROL, waiting::CACHING);
        } else {
            add_vary(headers, "accept-language");
            let preload = translations_preload(&site, main, request);
            headers.extend(preload.map(|link| (header::LINK, link)));
        }
        response
    }

    async fn sitemap(&self, shared: &Shared, uri: &Uri, request: &HeaderMap) -> Response {
        let Some(origin) = sharing::origin(&shared.settings, uri, request) else {
            return file_not_found();
        };
        let Some(file) = self.sharing.sitemap(shared, &origin).await else {
            let text = "the sitemap is not ready: try again later";
            let failure = Failure::retry_after(ErrorCode::Unavailable, text, SITEMAP_RETRY_MS);
            return Problem::from(failure).into_response();
        };
        self.answer(&file, request, None)
    }

    /// The HTML 404 page.
    pub(crate) fn missing(&self, request: &HeaderMap) -> Response {
        let mut request = request.clone();
        request.remove(header::IF_NONE_MATCH);
        let mut response = self.file("missing.html", &request, None);
        *response.status_mut() = StatusCode::NOT_FOUND;
        response
    }

    /// The routes of the pages and static files.
    pub(crate) fn router(self: &Arc<Self>) -> Router<Arc<Shared>> {
        let at = |name: &'static str| {
            let pages = Arc::clone(self);
            get(move |headers: HeaderMap| std::future::ready(pages.file(name, &headers, None)))
        };
        let pages = Arc::clone(self);
        let any = move |Path(name): Path<String>, RawQuery(query), headers: HeaderMap| {
            let version = query.as_deref().and_then(|query| query.strip_prefix("v="));
            std::future::ready(pages.file(&name, &headers, version))
        };
        let pages = Arc::clone(self);
        let robots = move |State(shared): State<Arc<Shared>>, uri: Uri, headers: HeaderMap| {
            let origin = sharing::origin(&shared.settings, &uri, &headers);
            std::future::ready(pages.answer(&sharing::robots(origin.as_deref()), &headers, None))
        };
        let pages = Arc::clone(self);
        let sitemap = move |State(shared): State<Arc<Shared>>, uri: Uri, headers: HeaderMap| async move {
            pages.sitemap(&shared, &uri, &headers).await
        };
        let pages = Arc::clone(self);
        let console = move |State(shared): State<Arc<Shared>>, headers: HeaderMap| {
            let page = shared
                .admin()
                .map(|_| pages.file("console/index.html", &headers, None));
            std::future::ready(page.map_err(Problem::from))
        };
        let mut router = Router::new()
            .route("/console", get(console))
            .route("/web/{*file}", get(any))
            // A service worker's scope is limited to paths below its own URL.
            .route("/offline.js", at("offline.js"))
            .route("/openapi.json", at("openapi.json"))
            .route("/asyncapi.json", at("asyncapi.json"))
            .route("/robots.txt", get(robots))
            .route("/sitemap.xml", get(sitemap));
        for page in &self.site().pages {
            let (pages, main) = (Arc::clone(self), page.main.clone());
            let answer = move |State(shared): State<Arc<Shared>>, uri: Uri, headers: HeaderMap| async move {
                pages.page(&shared, &main, &uri, &headers).await
            };
            if let Some(address) = &page.at {
                router = router.route(address, get(answer));
            }
        }
        router
    }
}
