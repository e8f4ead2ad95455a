/**
 * The service worker that displays push notifications, even when no page is open. push.js registers it, and passes the translated
 * label of the unsubscribe action in the script's URL.
 */
/** @typedef {{title: string, body?: string, url?: string, tag?: string, stop?: string}} Pushed */

/** The service worker's global scope, which the DOM types do not cover. @type {any} */
const background = self;
const STOP_TITLE = new URL(location.href).searchParams.get("stop") ?? "";

/** Resolves a path to a same-origin URL, so that a push cannot link to another site. @param {string | undefined} path */
function ownAddress(path) {
  const address = new URL(path ?? "/news", location.origin);
  return address.origin === location.origin ? address.href : `${location.origin}/news`;
}

/** @param {Pushed} pushed */
function notify({ title, body, url, tag, stop }) {
  const actions = stop ? [{ action: "stop", title: STOP_TITLE }] : [];
  return background.registration.showNotification(title, { body, tag, renotify: Boolean(tag), actions, icon: "/web/icon.svg", data: { url, stop } });
}

/** @param {string} address */
async function openPage(address) {
  /** @type {{url: string, focus: () => Promise<unknown>}[]} */
  const pages = await background.clients.matchAll({ type: "window", includeUncontrolled: true });
  await (pages.find((page) => page.url === address)?.focus() ?? background.clients.openWindow(address));
}

/** Unsubscribes. If that fails, opens the notification settings. @param {string} stop */
async function turnOff(stop) {
  const answer = await fetch(ownAddress(stop), { method: "POST" }).catch(() => null);
  if (!answer?.ok) {
    await openPage(ownAddress("/news"));
  }
}

background.addEventListener("install", () => background.skipWaiting());
background.addEventListener("push", (/** @type {any} */ event) => event.waitUntil(notify(event.data.json())));
background.addEventListener("notificationclick", (/** @type {any} */ event) => {
  const { url, stop } = event.notification.data;
  event.notification.close();
  event.waitUntil(event.action === "stop" ? turnOff(stop) : openPage(ownAddress(url)));
});
