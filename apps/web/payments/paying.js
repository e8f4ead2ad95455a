/** Helpers for the ticket and wallet pages: seat names, QR codes, user IDs, payment page redirects and refund status texts. */
/** @import { Money, Order, Refund, RefundDetail, RefundStage, RowKind } from "../../../client/npm/calls.js" */
import { t } from "../common/language.js";
import { digitsOf, minorOf, show as moneyText, sum } from "../common/money.js";
import { announce, at, grid, make } from "../common/page.js";

const LAYOUT_DEADLINE_MS = 3_000;

/** QR code images by ticket ID. They never change, so each is fetched once. @type {Map<string, HTMLImageElement>} */
const pictures = new Map();

/** The standing areas and tables of events, by event and then by `section-row`. @type {Map<string, Map<string, RowKind>>} */
const rowKinds = new Map();
/** @type {Map<string, Promise<void>>} */
const readings = new Map();

/** Reads an event's seating plan once, for `eventSeatName`. If that fails, all places are named as seats in rows. @param {string} eventId */
export const learnRows = (eventId) => learnRowsAt(eventId, undefined);

/** Like `learnRows`. With the hall's version, the browser's cache can serve the plan. @param {string} eventId @param {number | undefined} version */
export function learnRowsAt(eventId, version) {
  const reading = readings.get(eventId) ?? readRows(eventId, version === undefined ? "" : `?version=${version}`);
  readings.set(eventId, reading);
  return reading;
}

/** @param {string} eventId @param {string} query */
async function readRows(eventId, query) {
  /** @type {{sections: {name: string, standing?: boolean, rows?: {name: string, standing?: boolean, table?: boolean}[]}[]} | null} */
  const layout = await grid.get(`/v1/events/${eventId}/layout${query}`, { deadlineMs: LAYOUT_DEADLINE_MS }).catch(() => null);
  /** @type {Map<string, RowKind>} */
  const kinds = new Map();
  for (const { name, standing, rows = [] } of layout?.sections ?? []) {
    // Labels store a row's own hyphens as U+2010.
    rows.forEach((row) => (standing || row.standing || row.table) && kinds.set(`${name}-${row.name.replaceAll("-", "\u2010")}`, standing || row.standing ? "standing" : "table"));
  }
  layout ? rowKinds.set(eventId, kinds) : readings.delete(eventId);
}

/** A seat's display name. Standing areas and tables are recognised only after `learnRows`. @param {string} eventId @param {string} label */
export const eventSeatName = (eventId, label) => seatName(label, rowKinds.get(eventId)?.get(label.slice(0, label.lastIndexOf("-"))));

/** Turns "Block 1-2-3" into "Block 1, row 2, seat 3". Only the section's name may contain a hyphen. @param {string} label @param {RowKind} [kind] */
export function seatName(label, kind = "seats") {
  const parts = label.split("-");
  const seat = parts.pop() ?? "";
  const row = parts.pop() ?? "";
  const section = parts.join("-");
  if (kind === "standing") {
    return t("{place}, standing", { place: section });
  }
  if (kind === "table") {
    // Plans often have the word for a table in its name already.
    return t("{place}, seat {seat}", { place: /\p{L}{4}/u.test(row) ? `${section}, ${row}` : t("{section}, table {table}", { section, table: row }), seat });
  }
  return t("{section}, row {row}, seat {seat}", { section, row, seat });
}

/** The start of an order's ID, which emails show and the staff can search for. @param {Pick<Order, "order_id">} order */
export const orderNumber = (order) => order.order_id.slice(0, 8);

/** A ticket's QR code image. If it fails to load, the code is still shown as text. @param {string} ticketId @param {string} seat the display name @param {number} size */
export function codePicture(ticketId, seat, size) {
  const known = pictures.get(ticketId);
  if (known) {
    return known;
  }
  const image = make("img", { alt: t("QR code of your ticket for {seat}", { seat }), width: size, height: size, hidden: true });
  pictures.set(ticketId, image);
  grid.ticketPicture(ticketId).then(
    (picture) => {
      image.src = `data:image/svg+xml,${encodeURIComponent(picture)}`;
      image.hidden = false;
    },
    () => pictures.delete(ticketId),
  );
  return image;
}

/** The payment page's URL, with a return URL added. @param {string} url @param {string} back the URL on this site to return to */
export function payAt(url, back) {
  const page = new URL(url);
  if (!/^https?:$/.test(page.protocol)) {
    throw new Error("that is no payment page");
  }
  page.searchParams.set("back", new URL(back, location.href).href);
  return page.href;
}

/** Whether a text is a user ID (a UUID), to which money and tickets can be transferred. @param {string} text */
export const isNumber = (text) => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text);

/** Sets up the button that copies the visitor's user ID. */
export function offerNumber() {
  at("copy").addEventListener("click", async () => {
    await navigator.clipboard.writeText(at("number").textContent ?? "");
    announce(t("Copied."));
    at("copy").textContent = t("Copied");
  });
}

/** Whether an order was partly or fully refunded without its tickets being returned. After a full refund, they are rejected at check-in. @param {Order} order @returns {"" | "part" | "all"} */
export function shortOf({ total, tickets = [], refunds = [] }) {
  const minor = (/** @type {Money[]} */ all) => minorOf(sum(all)?.amount ?? "0", digitsOf(total.amount));
  const own = refunds.filter((refund) => !refund.payment_reference);
  const kept = minor([total]) - minor(own.map((refund) => refund.money));
  if (minor(tickets.map((ticket) => ticket.price)) - minor(tickets.flatMap((ticket) => ticket.refunded ?? [])) <= kept) {
    return "";
  }
  return kept > 0 ? "part" : "all";
}

/**
 * Refund texts by stage, with optional more specific ones by stage and detail.
 * @template [Words=string]
 * @typedef {Record<RefundStage, Words> & Partial<Record<`${RefundStage} ${RefundDetail}`, Words>>} RefundWords
 */

/**
 * Picks the most specific text for a refund's status.
 * @template Words
 * @param {RefundWords<Words>} words
 * @param {Pick<Refund, "stage" | "detail">} refund
 * @returns {Words}
 */
export function wordsFor(words, { stage, detail }) {
  return (detail && words[`${stage} ${detail}`]) || words[stage];
}

/** @type {RefundWords<(money: string) => string>} */
const REFUNDS = {
  under_way: (money) => t("Refund of {money} in progress", { money }),
  "under_way with_bank": (money) => t("Refund of {money} sent, pending at the buyer's bank", { money }),
  "under_way no_funds": (money) => t("Refund of {money} delayed: your balance at the payment provider is too low", { money }),
  "under_way retrying": (money) => t("Refund of {money} rejected by the payment provider for now", { money }),
  "under_way to_wallet": (money) => t("Refund of {money} to the buyer's wallet in progress", { money }),
  "under_way disputed": (money) => t("Refund of {money} on hold until the payment dispute is resolved", { money }),
  sent: (money) => t("{money} refunded", { money }),
  "sent to_wallet": (money) => t("{money} refunded to the buyer's wallet", { money }),
  "sent elsewhere": (money) => t("{money} refunded in the payment provider's dashboard", { money }),
  "sent disputed": (money) => t("{money} charged back by the buyer's bank", { money }),
  "sent by_hand": (money) => t("{money} refunded manually", { money }),
  failed: (money) => t("Refund of {money} failed", { money }),
  "failed came_back": (money) => t("Refund of {money} rejected by the buyer's bank", { money }),
};

/** A refund's amount and status, worded for staff. @param {Pick<Refund, "money" | "stage" | "detail">} refund */
export const refundText = (refund) => wordsFor(REFUNDS, refund)(moneyText(refund.money));
