/** The cards of lots in lists. They are updated in place, so that a new price keeps the picture and the focus. */
/**
 * @import { FoundLot, LotLine, LotNow, LotState, Money, OwnLot } from "../../../client/npm/calls.js"
 * @typedef {[kind: string, text: string]} Badge
 * @typedef {Pick<FoundLot, "id" | "lot" | "label" | "title" | "picture" | "price" | "bids" | "ends_at" | "state"> & Pick<LotNow, "live">} Listed
 * @typedef {Listed & {note?: string, standing?: Badge | null, isWatched?: boolean}} Shown without `isWatched`, the card has no watch star
 */
import { lotAddress } from "./addresses.js";
import { t } from "../common/language.js";
import { estimateText, show as money } from "../common/money.js";
import { duration, grid, make, show } from "../common/page.js";
import { photo } from "../common/photos.js";
import { moment } from "../common/times.js";

const TICK_MS = 500;
/** A lot's countdown is highlighted this long before it closes. */
export const URGENT_MS = 120_000;

/** @type {Record<LotState, Badge>} */
const STATES = {
  open: ["good", t("Open")],
  held_back: ["", t("Suspended")],
  sold: ["muted", t("Sold")],
  passed: ["muted", t("Unsold")],
  withdrawn: ["muted", t("Withdrawn")],
  unpaid: ["muted", t("Not paid")],
};

/** @param {Badge} badge */
export const badgeOf = ([kind, text]) => make("span", { class: `badge ${kind}` }, text);

/** @param {Pick<LotNow, "state" | "live">} now */
export function stateBadge({ state, live }) {
  if (state === "open" && live) {
    return badgeOf(live.phase === "waiting" ? ["", t("Upcoming")] : ["good", t("Live")]);
  }
  return badgeOf(STATES[state]);
}

/** @param {{state: LotState}} now */
export const isUnfinished = ({ state }) => state === "open" || state === "held_back";

/** Whether a live lot is the current lot of its ring. @param {Pick<LotNow, "live">} now */
export const isCalled = ({ live }) => live !== undefined && live.phase !== "waiting" && live.phase !== "closed";

/** The numbers of the rings that these lots are in. @param {Pick<LotNow, "live">[]} lots */
export const ringsOf = (lots) => [...new Set(lots.flatMap(({ live }) => live?.ring ?? []))].sort();

/** @param {{estimate_low?: Money | null, estimate_high?: Money | null}} lot */
export function estimateOf({ estimate_low: low, estimate_high: high }) {
  const some = low ?? high;
  return some ? estimateText({ low: some, high: high ?? some }) : "";
}

/**
 * A bidder's status on a lot. A lead is shown only while the subscription is live.
 * @param {LotNow} now @param {number | undefined} paddle @param {OwnLot | undefined} own @param {boolean} isCurrent
 * @returns {Badge | null}
 */
export function standingOf(now, paddle, own, isCurrent) {
  const isLeading = paddle !== undefined && now.leader === paddle;
  if (!isLeading && !own?.maximum) {
    return null;
  }
  if (now.state === "sold") {
    return isLeading ? ["good", t("Won")] : ["muted", t("Sold to another bidder")];
  }
  if (!isUnfinished(now)) {
    return null;
  }
  if (!isCurrent) {
    return ["muted", t("Bid placed")];
  }
  return isLeading ? ["good", t("You lead")] : ["bad", t("Outbid")];
}

/** @param {string} id the sale's @param {LotLine} line @param {LotNow} now @returns {Listed} */
export function listed(id, { label, title, picture, start }, { lot, price, bids, ends_at, state, live }) {
  return { id, lot, label, title, picture, price: price ?? start, bids, ends_at, state, live };
}

/** @param {Element} clock */
function tick(clock) {
  const leftMs = Date.parse(clock.getAttribute("datetime") ?? "") - grid.serverNow();
  const text = leftMs > 0 ? t("{time} left", { time: duration(leftMs) }) : t("Closing…");
  if (clock.textContent !== text) {
    clock.textContent = text;
    clock.classList.toggle("late", leftMs <= URGENT_MS);
  }
}

/** @param {Shown} lot */
function timeOf({ state, ends_at: end, live }) {
  if (state !== "open") {
    return state === "sold" || state === "passed" ? make("span", { class: "hint" }, moment(end, grid.serverNow())) : null;
  }
  if (live) {
    // A clerk closes the lot, so there is no time to count down to.
    return isCalled({ live }) ? badgeOf(["good", t("On the block")]) : make("span", { class: "hint" }, t("Live lot"));
  }
  const clock = make("time", { class: "lot-clock", datetime: end });
  tick(clock);
  return clock;
}

/** @param {Listed} lot */
const addressOf = ({ id, lot }) => (lot === undefined ? `/auction/${id}` : lotAddress(id, lot));

class Card {
  /** @param {Shown} lot @param {(lot: Shown) => void} onStar */
  constructor(lot, onStar) {
    this.lot = lot;
    this.shownAs = "";
    this.photo = photo(lot.picture);
    this.words = make("div", { class: "lot-words" });
    this.star = make("button", { type: "button", class: "star", "data-person": "click", click: () => onStar(this.lot) });
    this.element = make("li", { class: "card lot-card" }, make("a", { href: addressOf(lot) }, this.photo, this.words), this.star);
  }

  /** @param {Shown} lot */
  show(lot) {
    const shownAs = JSON.stringify(lot);
    if (shownAs === this.shownAs) {
      return;
    }
    if (lot.picture !== this.lot.picture) {
      const old = this.photo;
      this.photo = photo(lot.picture);
      old.replaceWith(this.photo);
    }
    Object.assign(this, { lot, shownAs });
    const isSaidByStanding = lot.state === "open" || (lot.state === "sold" && lot.standing);
    const badges = [lot.standing ? badgeOf(lot.standing) : null, isSaidByStanding ? null : stateBadge(lot)];
    const price = [make("strong", {}, money(lot.price)), make("span", { class: "hint" }, t("{count} bids", { count: lot.bids }))];
    this.words.replaceChildren(
      make("p", { class: "label" }, lot.label ? t("Lot {label}", { label: lot.label }) : t("Single auction")),
      make("h3", { dir: "auto" }, lot.title),
      make("p", { class: "hint", dir: "auto" }, lot.note ?? ""),
      make("p", { class: "lot-price" }, ...(lot.state === "withdrawn" ? [] : price)),
      make("p", { class: "lot-state" }, ...badges, timeOf(lot)),
    );
    show(this.star, lot.isWatched !== undefined && (lot.isWatched || isUnfinished(lot)));
    this.star.ariaPressed = String(Boolean(lot.isWatched));
    this.star.ariaLabel = t("Watch lot {label}", { label: lot.label ?? "" });
  }
}

export class LotCards {
  /** @param {HTMLElement} list @param {(lot: Shown) => void} onStar */
  constructor(list, onStar = () => {}) {
    this.list = list;
    this.onStar = onStar;
    /** The cards, by their lot's URL. @type {Map<string, Card>} */
    this.cards = new Map();
  }

  /** @param {Shown[]} lots */
  show(lots) {
    const before = this.cards;
    this.cards = new Map();
    for (const lot of lots) {
      const card = before.get(addressOf(lot)) ?? new Card(lot, this.onStar);
      card.show(lot);
      this.cards.set(addressOf(lot), card);
    }
    before.forEach((card, address) => this.cards.has(address) || card.element.remove());
    [...this.cards.values()].forEach(({ element }, place) => {
      const there = this.list.children[place] ?? null;
      there === element || this.list.insertBefore(element, there);
    });
  }
}

setInterval(() => document.hidden || document.querySelectorAll(".lot-clock").forEach(tick), TICK_MS);
