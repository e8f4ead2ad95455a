/** The visitor's outgoing transfers: status, expiry and cancellation. */
/** @import { OwnGift } from "../../../client/npm/calls.js" */
/** @import { Spacegrid } from "../../../client/npm/spacegrid.js" */
/** @typedef {{client: Spacegrid, gift: OwnGift}} Offer */
import { attempt } from "./forms.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";
import { at, make, sayForNow, show } from "../common/page.js";
import { eventSeatName, learnRows } from "../payments/paying.js";
import { when } from "../common/times.js";
import { showLink } from "./transfer.js";

/** Only this many of the newest finished transfers are shown. */
const ENDED_SHOWN_MAX = 5;

/** @type {Record<OwnGift["state"], [kind: string, text: string]>} */
const STATES = {
  offered: ["", t("Pending")],
  taking: ["", t("Being transferred")],
  accepted: ["good", t("Accepted")],
  declined: ["muted", t("Declined")],
  withdrawn: ["muted", t("Transfer cancelled")],
  lapsed: ["muted", t("Expired")],
  failed: ["bad", t("Transfer failed")],
};

/** @param {OwnGift} gift */
export const isOpen = ({ state }) => state === "offered" || state === "taking";

/** @param {Pick<OwnGift, "ticket" | "money">} gift */
export const giftName = (gift) => (gift.ticket ? eventSeatName(gift.ticket.event_id, gift.ticket.seat) : gift.money ? money(gift.money) : "");

/** @param {Spacegrid} client @returns {Promise<Offer[]>} */
export async function offersOf(client) {
  /** @type {{gifts: OwnGift[]}} */
  const { gifts } = await client.get("/v1/gifts");
  const shown = [...gifts.filter(isOpen), ...gifts.filter((gift) => !isOpen(gift)).slice(0, ENDED_SHOWN_MAX)];
  await Promise.all([...new Set(shown.flatMap((gift) => gift.ticket?.event_id ?? []))].map(learnRows));
  return gifts.map((gift) => ({ client, gift }));
}

/** @param {Offer} offer @param {() => Promise<void>} onChange */
function row({ client, gift }, onChange) {
  const [kind, text] = STATES[gift.state];
  const withdraw = async () => {
    // A rejection means that the recipient has just accepted, so the list is refreshed in either case.
    await client.post("/v1/gifts/withdraw", { gift_id: gift.gift_id }).finally(onChange);
    sayForNow(at("offers-said"), "good", t("The transfer has been cancelled."));
  };
  const buttons = make(
    "div",
    { class: "row wrap note" },
    gift.link ? make("button", { type: "button", click: () => void showLink(gift, giftName(gift)) }, t("Show link")) : null,
    make("button", { type: "button", class: "withdraw", "data-person": "click", click: () => void attempt(at("offers-said"), withdraw) }, t("Cancel transfer")),
  );
  const isOffered = gift.state === "offered";
  return make(
    "li",
    { "data-state": gift.state },
    make("strong", {}, giftName(gift)),
    make("span", { class: `badge ${kind}` }, text),
    make("span", { class: "hint note" }, gift.to_mail ?? (isOffered ? t("By link") : "")),
    isOffered ? make("span", { class: "hint note" }, t("Accept by {time}", { time: when(gift.until) })) : null,
    isOffered ? buttons : null,
  );
}

let shownAs = "";

/** @param {Offer[]} offers @param {() => Promise<void>} onChange called after an attempt to cancel a transfer */
export function showOffers(offers, onChange) {
  const ended = offers.filter(({ gift }) => !isOpen(gift)).slice(0, ENDED_SHOWN_MAX);
  const shown = [...offers.filter(({ gift }) => isOpen(gift)), ...ended];
  const now = JSON.stringify(shown.map(({ gift }) => gift));
  // Skip the redraw if the data is unchanged, so that buttons keep the focus.
  if (now !== shownAs) {
    shownAs = now;
    at("offers").replaceChildren(...shown.map((offer) => row(offer, onChange)));
    show(at("offers-part"), shown.length > 0);
  }
}
