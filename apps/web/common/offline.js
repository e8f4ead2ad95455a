/**
 * A service worker that serves the last loaded version of a page offline. The page registers it with its own path as the scope;
 * `?also=` names a file that it needs besides its script and style, such as its translations. This cache holds no personal
 * data: unsent.js and requests.js store the user's messages, and pocket.js stores their tickets.
 */
/** The service worker's global scope, which the DOM types do not cover. @type {any} */
const worker = self;

const PAGE = new URL(worker.registration.scope).pathname;
const KEPT_AS = `spacegrid.${PAGE.slice(1)}`;
const ALSO = new URL(location.href).searchParams.get("also") ?? "";
/** Pages have their English texts inline, and never load this file. */
const ENGLISH = "/web/languages/en.json";
/** Network timeout, after which the cached response is served. */
const PATIENCE_MS = 3_000;

/** Caches a page and the files that it references, and deletes older entries. @param {Response} page */
async function keep(page) {
  const cache = await caches.open(KEPT_AS);
  const named = (await page.clone().text()).match(/\/web\/[\w./-]+\?v=\w+/g) ?? [];
  // If the page has named its translation file, skip the other languages.
  const isNeeded = (/** @type {string} */ file) => ALSO === "" || !file.includes(".json?") || file.split("?")[0] === ALSO.split("?")[0];
  const all = new Set([PAGE, "/v1/login", ...named.filter(isNeeded).filter((file) => !file.startsWith(ENGLISH))].map((path) => new URL(path, location.origin).href));
  await cache.addAll([...all].slice(1));
  await cache.put(PAGE, page);
  const old = (await cache.keys()).filter(({ url }) => !all.has(url));
  await Promise.all(old.map((request) => cache.delete(request)));
}

/** @param {string} address */
const kept = (address) => caches.match(address, { cacheName: KEPT_AS, ignoreVary: true });

/** Network first: falls back to the cache on a network error, a 5xx status or a timeout. @param {Promise<Response>} asked @param {string} address */
async function freshOrKept(asked, address) {
  const old = await kept(address);
  if (old === undefined) {
    return asked;
  }
  const late = new Promise((done) => setTimeout(() => done(old), PATIENCE_MS));
  return Promise.race([asked.then((answer) => (answer.status >= 500 ? old : answer), () => old), late]);
}

worker.addEventListener("install", (/** @type {any} */ event) => event.waitUntil(fetch(PAGE, { cache: "force-cache" }).then(keep).then(() => worker.skipWaiting())));
worker.addEventListener("fetch", (/** @type {any} */ event) => {
  const { request } = event;
  const { pathname } = new URL(request.url);
  if (request.mode === "navigate" && pathname === PAGE) {
    const page = fetch(request);
    event.waitUntil(page.then((answer) => (answer.ok ? keep(answer.clone()) : undefined)).catch(() => {}));
    event.respondWith(freshOrKept(page, PAGE));
  } else if (pathname === "/v1/login") {
    event.respondWith(freshOrKept(fetch(request), request.url));
  } else if (pathname.startsWith("/web/")) {
    // Cache first, because asset URLs change with their content.
    event.respondWith(kept(request.url).then((file) => file ?? fetch(request)));
  }
});
