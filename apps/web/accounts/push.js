/** Turns push notifications on and off for this device. notify.js displays them. */
import { t } from "../common/language.js";
import { base64Url, bytesOf } from "./openid.js";
import { codeOf, grid, Said } from "../common/page.js";

/** The service worker's scope. It contains no pages, so the worker controls none. */
const SCOPE = "/web/";

export const hasPush = () => "serviceWorker" in navigator && "PushManager" in globalThis && "Notification" in globalThis;

/** Registers the service worker. It has no translations, so its one label is passed in the script's URL. */
export async function startWorker() {
  const registration = await navigator.serviceWorker.register(`/web/notify.js?${new URLSearchParams({ stop: t("Turn these off") })}`, { scope: SCOPE });
  const coming = registration.active ? null : (registration.installing ?? registration.waiting);
  if (coming) {
    await new Promise((done) => coming.addEventListener("statechange", () => ["activated", "redundant"].includes(coming.state) && done(null)));
  }
  return registration;
}

async function subscription() {
  const registration = hasPush() ? await navigator.serviceWorker.getRegistration(SCOPE) : undefined;
  return (await registration?.pushManager.getSubscription()) ?? null;
}

/** @param {PushSubscription} own */
async function tellGateway(own) {
  const [p256dh, auth] = [own.getKey("p256dh"), own.getKey("auth")].map((key) => base64Url(key ?? new Uint8Array()));
  try {
    await grid.post("/v1/news/push", { endpoint: own.endpoint, p256dh, auth });
  } catch (error) {
    if (codeOf(error) !== "bad_request") {
      throw error;
    }
    await own.unsubscribe();
    throw new Said(t("Your browser's push service is not supported. You can get notifications by email."));
  }
}

/** Whether this device is subscribed. Resends the subscription, which the gateway drops when a session ends. @param {string} key the gateway's public VAPID key */
export async function isPushOn(key) {
  const own = await subscription();
  if (own && base64Url(own.options.applicationServerKey ?? new Uint8Array()) !== key) {
    await own.unsubscribe();
    return false;
  }
  own && (await tellGateway(own));
  return own !== null;
}

/** @param {string} key the gateway's public VAPID key */
export async function turnPushOn(key) {
  if ((await Notification.requestPermission()) !== "granted") {
    throw new Said(t("Your browser blocks notifications from this site. You can allow them in its settings."));
  }
  const { pushManager } = await startWorker();
  const own = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: bytesOf(key) }).catch(() => {
    throw new Said(t("Your browser could not turn on push notifications. Please try again later."));
  });
  await tellGateway(own);
}

export async function turnPushOff() {
  const own = await subscription();
  if (own) {
    await grid.post("/v1/news/push", { endpoint: own.endpoint, stop: true });
    await own.unsubscribe();
  }
}

/** On logout, closes displayed notifications so that they cannot be read later, and unregisters the worker. The gateway drops the subscription itself. */
export async function dropPush() {
  try {
    const registration = await navigator.serviceWorker.getRegistration(SCOPE);
    (await registration?.getNotifications())?.forEach((shown) => shown.close());
    await registration?.unregister();
  } catch {
    // The browser may not support service workers, and an error here must not block the logout.
  }
}
