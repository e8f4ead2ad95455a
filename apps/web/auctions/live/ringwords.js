/** The texts for a live lot's phase, leader and steps. */
/** @import { BidChannel, LotNow, PastStep } from "../../../../client/npm/calls.js" */
/** @import { Ring } from "./ring.js" */
import { t } from "../../common/language.js";
import { eventText } from "../lotwords.js";
import { show as money } from "../../common/money.js";
import { grid } from "../../common/page.js";
import { moment } from "../../common/times.js";

/** @type {Record<BidChannel, string>} */
const CHANNELS = { absentee: t("Absentee bid"), floor: t("Floor bid"), phone: t("Phone bid"), online: t("Online bid") };

/** A floor bid shows no paddle, because until the hammer it may have the number that the whole room shares. @param {BidChannel} channel @param {number} paddle */
export const bidderText = (channel, paddle) => (channel === "floor" ? CHANNELS.floor : `${CHANNELS[channel]} · ${t("Paddle {number}", { number: paddle })}`);

/** @param {LotNow} now */
export function leaderText({ state, leader, live }) {
  if (state === "withdrawn") {
    return "";
  }
  if (leader === undefined) {
    return t("No bids");
  }
  if (state === "passed") {
    return t("Reserve not met");
  }
  return state === "sold" || !live?.channel ? t("Paddle {number}", { number: leader }) : bidderText(live.channel, leader);
}

/** @param {LotNow | undefined} now */
export function priceLabel(now) {
  if (now?.state === "sold" || now?.state === "unpaid") {
    return t("Sold for");
  }
  if (!now?.price || now.state === "withdrawn") {
    return t("Starting bid");
  }
  return now.state === "passed" ? t("Last bid") : t("Current bid");
}

/** When the ring's first lot is planned, or the empty text once it has begun. @param {Ring} ring */
export function startText(ring) {
  const [first] = ring.queue.next;
  const planned = !ring.currentLot && ring.sale.head?.stage === "open" && first && ring.about(first) ? ring.sale.nows.get(first)?.ends_at : undefined;
  if (!planned) {
    return "";
  }
  const nowMs = grid.serverNow();
  return Date.parse(planned) > nowMs ? t("Planned start: {time}", { time: moment(planned, nowMs) }) : t("The start was planned for {time}. Please wait.", { time: moment(planned, nowMs) });
}

/** The ring's phase, with a style class. @param {Ring} ring @returns {[kind: string, text: string]} */
export function phaseText({ currentLot: now, shown, sale: { head } }) {
  if (head && head.stage !== "open") {
    return ["", head.stage === "cancelled" ? t("Cancelled") : t("The sale has ended.")];
  }
  switch (shown?.live?.phase) {
    case "open":
      return ["open", t("Bidding is open")];
    case "fair_warning":
      return ["warning", t("Fair warning")];
    case "paused":
      return ["", t("Bidding is paused")];
    case "closed":
      return shown.state === "sold" ? ["good", t("Sold")] : ["", shown.state === "withdrawn" ? t("Withdrawn") : t("Unsold")];
    default:
      return ["", now ? t("Waiting for the next lot") : t("Not started yet")];
  }
}

/** @param {Omit<PastStep, "at" | "step">} step @param {boolean} [isSold] for a hammer: whether it sold the lot */
export function stepText({ event, paddle, leader, channel }, isSold) {
  if (event === "bid" && paddle !== undefined && channel) {
    return paddle === leader ? bidderText(channel, paddle) : t("Bid beaten by an absentee bid");
  }
  if (event === "ended" && isSold !== undefined) {
    return isSold ? t("Sold to paddle {number}", { number: leader ?? "" }) : t("Unsold");
  }
  return event === "ended" ? t("Hammer") : eventText(event, t("Paddle {number}", { number: paddle ?? "" }));
}

/** The price, for the steps that set it. @param {PastStep} step */
export const stepPrice = ({ event, price }) => (price && ["bid", "bid_withdrawn", "undone", "ended"].includes(event) ? money(price) : "");
