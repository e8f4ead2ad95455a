/** Offline tickets: stores them while online, and shows them with their age while offline. */
/** @import { KeptEvent, KeptTicket, Pocket } from "./pocket.js" */
import { hasAccount, hasLogin, isKnown, ownName } from "../../accounts/identity.js";
import { languageFile, t } from "../../common/language.js";
import { at, make, say, show } from "../../common/page.js";
import { seatName } from "../../payments/paying.js";
import { emptyPocket, fillPocket, isOnDevice, pocketOf } from "./pocket.js";
import { when } from "../../common/times.js";

/** The stored tickets are shown if the gateway has not responded within this time. */
const PATIENCE_MS = 2_500;
const PICTURE_PX = 240;

/** The tickets from the gateway's last response to this page. @type {Pocket | null} */
let latest = null;

/** The parts of a ticket that are shown at the door. @param {KeptTicket} ticket */
export function codeParts({ seat, kind, name, group, warning, picture, code }) {
  const alt = t("QR code of your ticket for {seat}", { seat: seatName(seat, kind) });
  return [
    make("strong", {}, seatName(seat, kind)),
    name ? make("p", { class: "holder" }, make("bdi", {}, name)) : null,
    group ? make("p", {}, make("span", { class: "badge" }, t("Concession: {group}", { group }))) : null,
    warning ? make("p", { class: "message error" }, warning) : null,
    picture ? make("img", { alt, width: PICTURE_PX, height: PICTURE_PX, src: `data:image/svg+xml,${encodeURIComponent(picture)}` }) : null,
    make("details", {}, make("summary", {}, t("Show code as text")), make("code", { dir: "ltr" }, code)),
  ];
}

/** @param {KeptEvent} event */
function keptCard({ name, place, starts_at, time_zone, is_cancelled, tickets }) {
  return make(
    "section",
    { class: "card" },
    make("h2", {}, name),
    make("p", { class: "hint" }, when(starts_at, time_zone)),
    make("p", { class: "hint" }, place),
    is_cancelled ? make("p", { class: "message error" }, t("This event is cancelled.")) : null,
    make("ul", { class: "tickets" }, ...tickets.map((ticket) => make("li", {}, ...codeParts(ticket)))),
  );
}

/** @param {Pocket} pocket */
function sayAge(pocket) {
  say(at("age"), "info", t("Your tickets as of {time}. The QR codes work offline.", { time: when(pocket.at) }));
}

/** Shows the stored tickets, unless this page already has newer ones from the gateway. Returns whether there are any to show. */
export async function showKept() {
  const pocket = latest ?? pocketOf(await ownName());
  if (pocket === null || pocket.events.length === 0) {
    return false;
  }
  sayAge(pocket);
  if (latest === null) {
    at("kept").replaceChildren(...pocket.events.map(keptCard));
    show(at("kept"), true);
    show(at("empty-pocket"), !(await isKnown()));
  }
  return true;
}

/**
 * Replaces the stored tickets with the gateway's response. @param {KeptEvent[]} events @param {string} owner at the time of the request
 * @param {Set<string>} unreachable events whose saved tickets stay, because their partition is down
 */
export async function keepTickets(events, owner, unreachable) {
  // The user may have logged out while the request was in flight.
  if (owner !== (await ownName())) {
    return;
  }
  // A login that ends with its tab may be on a shared computer, so storing tickets there is opt-in.
  const isAsked = hasLogin() && !hasAccount();
  const before = pocketOf(owner);
  const saved = before?.events.filter((event) => unreachable.has(event.event_id)) ?? [];
  latest = { owner, at: before && saved.length > 0 ? before.at : new Date().toISOString(), events: [...events, ...saved] };
  const isLasting = !isAsked || isOnDevice(owner);
  fillPocket(latest, isLasting);
  at("keep").checked = isLasting;
  show(at("keep-part"), isAsked && events.length > 0);
  at("kept").replaceChildren(...saved.map(keptCard));
  show(at("kept"), saved.length > 0);
  saved.length > 0 ? sayAge(latest) : say(at("age"), "info", "");
}

/** Takes all codes off the screen. */
export function hideTickets() {
  latest = null;
  at("kept").replaceChildren();
  at("events").replaceChildren();
  say(at("age"), "info", "");
  [at("kept"), at("keep-part"), at("empty-pocket")].forEach((part) => show(part, false));
}

export async function startUnplugged() {
  // Service workers are unavailable on unencrypted connections.
  void navigator.serviceWorker?.register(`/offline.js?${new URLSearchParams({ also: languageFile ?? "" })}`, { scope: "/orders" }).catch(() => {});
  at("keep").addEventListener("change", () => latest && fillPocket(latest, at("keep").checked));
  at("empty-pocket").addEventListener("click", () => {
    emptyPocket();
    hideTickets();
  });
  if (navigator.onLine && (await isKnown())) {
    setTimeout(() => latest === null && void showKept(), PATIENCE_MS);
  } else {
    await showKept();
  }
}
