//! Content for search engines and messengers, which run no scripts: pages with the [`card`] of their event, artist or lot,
//! and the sitemap.
//!
//! Invariants: a request waits only briefly for a card, and gets the plain page otherwise; a crowd causes as many grid
//! queries as one visitor; there are no cards if anonymous callers may not view events.

mod card;
mod event;
mod lots;
mod queries;
mod sitemap;
pub(crate) mod subject;

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::{HeaderMap, Uri, header};
use gateway::Shared;
use gateway::cache::Cache;
use gateway::pages::file::File;
use grid_config::GatewaySettings;
use tokio::sync::Semaphore;
use xxhash_rust::xxh3::xxh3_128;

use subject::Subject;

/// The maximum number of cached pages, of about 20 kB each.
const CACHED_MAX: usize = 512;
/// Their total size before compression, in bytes.
const CACHED_BYTES_MAX: usize = 32 << 20;
/// How long a generated page is cached.
const FRESH_FOR: Duration = Duration::from_secs(10);
/// How long a missing or failed result is cached.
const MISSED_FOR: Duration = Duration::from_secs(2);
/// How long a page request waits for its card.
const CARD_TIMEOUT: Duration = Duration::from_millis(250);
/// How long a sitemap request waits for all partitions.
const SITEMAP_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum number of concurrent lookups per gateway. Further requests get the cached page, or the plain one.
const LOOKUPS_MAX: usize = 4;
/// The maximum length of a host name with its port.
const HOST_BYTES_MAX: usize = 260;

/// Generates and caches the sitemap and the pages with cards.
#[derive(Debug)]
pub(super) struct Sharing {
    /// Each file with its expiry time, keyed by a hash of all its inputs other than the query results.
    cache: Cache<u128, (Instant, Option<Arc<File>>)>,
    lookup_permits: Semaphore,
}

impl Default for Sharing {
    fn default() -> Self {
        Self {
            cache: Cache::within_bytes(CACHED_MAX, CACHED_BYTES_MAX, |(_, page)| {
                page.as_ref().map_or(0, |page| page.bytes.len())
            }),
            lookup_permits: Semaphore::new(LOOKUPS_MAX),
        }
    }
}

impl Sharing {
    /// Returns `plain` with the card of `subject` inserted.
    pub(super) async fn page(
        &self,
        shared: &Shared,
        origin: &str,
        subject: Subject,
        plain: &File,
    ) -> Option<Arc<File>> {
        let render = async {
            let card = match subject {
                Subject::Event(id) => event::of_event(shared, origin, id).await,
                Subject::Artist(id) => event::of_artist(shared, id).await,
                Subject::Auction(id) => lots::of_auction(shared, id).await,
                Subject::Sale(id) => lots::of_sale(shared, id).await,
                Subject::Lot(id, lot) => lots::of_lot(shared, id, lot).await,
            };
            let house = shared.settings.house.name.trim();
            let head = card?.head(house, origin, &subject.address());
            let page = card::replace_title(std::str::from_utf8(&plain.bytes).ok()?, &head)?;
            Some(File::new("page.html", page.into()))
        };
        let name = format!("{origin}{} {}", subject.address(), plain.tag);
        self.cached(&name, CARD_TIMEOUT, render).await
    }

    /// The sitemap of upcoming events and running sales.
    pub(super) async fn sitemap(&self, shared: &Shared, origin: &str) -> Option<Arc<File>> {
        let render = async {
            let text = sitemap::write(shared, origin).await?;
            Some(File::new("sitemap.xml", text.into()))
        };
        self.cached(origin, SITEMAP_TIMEOUT, render).await
    }

    async fn cached(
        &self,
        name: &str,
        time_limit: Duration,
        render: impl Future<Output = Option<File>>,
    ) -> Option<Arc<File>> {
        let (key, now) = (xxh3_128(name.as_bytes()), Instant::now());
        let (until, old) = self.cache.get(key).unwrap_or((now, None));
        let permit = (until <= now).then(|| self.lookup_permits.try_acquire().ok());
        let Some(_permit) = permit.flatten() else {
            return old;
        };
        // Extend the old entry, so that concurrent requests do not repeat the query.
        self.cache.insert(key, (now + time_limit, old));
        let file = tokio::time::timeout(time_limit, render)
            .await
            .ok()
            .flatten();
        let file = file.map(Arc::new);
        let ttl = file.as_ref().map_or(MISSED_FOR, |_| FRESH_FOR);
        let until = Instant::now() + ttl;
        self.cache.insert(key, (until, file.clone()));
        file
    }
}

/// The site's public origin, such as `https://tickets.example`. `None` if anonymous viewing is disabled, or the request has no
/// valid host.
pub(super) fn origin(settings: &GatewaySettings, uri: &Uri, request: &HeaderMap) -> Option<String> {
    if !settings.identity.guests_may_watch {
        return None;
    }
    if let Some(url) = &settings.public_url {
        return Some(url.trim_end_matches('/').to_owned());
    }
    let named = request.get(header::HOST).and_then(|it| it.to_str().ok());
    let host = named.or(uri.authority().map(axum::http::uri::Authority::as_str))?;
    let is_of_host = |byte: u8| byte.is_ascii_alphanumeric() || b".-:[]".contains(&byte);
    let proxied = request.get("x-forwarded-proto");
    let is_encrypted = settings.tls.listen.is_some() || proxied.is_some_and(|it| it == "https");
    let scheme = if is_encrypted { "https" } else { "http" };
    (host.len() <= HOST_BYTES_MAX && host.bytes().all(is_of_host))
        .then(|| format!("{scheme}://{host}"))
}

/// The content of `/robots.txt`.
pub(super) fn robots(origin: Option<&str>) -> File {
    let rules = origin.map_or_else(
        || "Disallow: /".to_owned(),
        |origin| format!("Disallow: /admin/\nSitemap: {origin}/sitemap.xml"),
    );
    File::new("robots.txt", format!("User-agent: *\n{rules}\n").into())
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::future::join_all;

    use super::*;

    #[tokio::test]
    async fn concurrent_requests_share_one_lookup_and_a_timeout_leaves_the_plain_page() {
        let (sharing, lookups) = (Sharing::default(), Cell::new(0));
        let render = async || {
            lookups.set(lookups.get() + 1);
            tokio::task::yield_now().await;
            Some(File::new("page.html", "card".into()))
        };
        let long = Duration::from_secs(600);
        let crowd = join_all((0..100).map(|_| sharing.cached("a", long, render()))).await;
        assert_eq!((lookups.get(), crowd.iter().flatten().count()), (1, 1));
        assert!(sharing.cached("a", long, render()).await.is_some());
        let silent = sharing.cached("b", Duration::ZERO, std::future::pending());
        assert!(silent.await.is_none());
        assert_eq!(lookups.get(), 1);
    }

    #[test]
    fn there_is_a_public_origin_only_if_guests_may_watch() {
        let mut settings = GatewaySettings::default();
        let of = |settings: &GatewaySettings, host: &str| {
            let request = [(header::HOST, host.parse().expect("a header"))];
            origin(settings, &Uri::default(), &request.into_iter().collect())
        };
        let plain = of(&settings, "a.example:81");
        assert_eq!(plain.as_deref(), Some("http://a.example:81"));
        assert_eq!(of(&settings, "a.example\"><b"), None);
        settings.public_url = Some("https://b.example/".to_owned());
        let set = of(&settings, "a.example");
        assert_eq!(set.as_deref(), Some("https://b.example"));
        settings.identity.guests_may_watch = false;
        assert_eq!(of(&settings, "a.example"), None);
        assert_eq!(robots(None).bytes, "User-agent: *\nDisallow: /\n");
    }
}
