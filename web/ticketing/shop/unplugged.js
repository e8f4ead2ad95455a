/** Tickets where there is no network: keeping them while there is one, showing them, and saying how old they are. */
/** @import { KeptEvent, KeptTicket, Pocket } from "./pocket.js" */
import { hasAccount, hasLogin, isKnown, ownName } from "./identity.js";
import { languageFile, t } from "./language.js";
import { at, make, say, show } from "./page.js";
import { seatName } from "./paying.js";
import { emptyPocket, fillPocket, isOnDevice, pocketOf } from "./pocket.js";
import { when } from "./times.js";

/** After so long without the gateway's answer what is kept is shown. */
const PATIENCE_MS = 2_500;
const PICTURE_PX = 240;

/** How the tickets stood when the gateway last told this page. @type {Pocket | null} */
let latest = null;

/** What is shown of a ticket at the door. @param {KeptTicket} ticket */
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

/** Shows what was kept, unless the gateway has told this page since. Returns whether there are tickets to see. */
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
 * Takes what the gateway has just told in the place of what was kept. @param {KeptEvent[]} events @param {string} owner as it was when asked
 * @param {Set<string>} unreachable events whose saved tickets stay, because their partition is down
 */
export async function keepTickets(events, owner, unreachable) {
  // They may have logged out while the answer was on its way.
  if (owner !== (await ownName())) {
    return;
  }
  // A login that ends with its tab may be on somebody else's computer.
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
  // There is none where the connection is not encrypted.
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
