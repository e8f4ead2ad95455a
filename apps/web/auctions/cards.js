/** Cards of single auctions and of whole sales. */
/** @import { SaleHead } from "../../../client/npm/calls.js" */
/** @import { Auction } from "../../../client/npm/spacegrid.js" */
import { catalogueAddress } from "./addresses.js";
import { t } from "../common/language.js";
import { estimateText, show as money } from "../common/money.js";
import { grid, make } from "../common/page.js";
import { photo } from "../common/photos.js";
import { moment } from "../common/times.js";

/** @param {string} text @param {string} kind */
export const badge = (text, kind) => make("span", { class: `badge ${kind}` }, text);

/** The cards' heading level. A page with a single list has no `h2` above them. */
export const HEADING = document.querySelector("main h2") ? "h3" : "h2";

const STATUS = { open: [t("Open"), "good"], scheduled: [t("Upcoming"), ""], ended: [t("Ended"), "muted"], cancelled: [t("Cancelled"), "muted"] };

/** @param {Auction} auction */
export function auctionCard(auction) {
  const price = auction.current_price ?? auction.starting_price;
  const now = grid.serverNow();
  const time = auction.status === "scheduled" ? t("Starts {time}", { time: moment(auction.start_time, now) }) : t("Ends {time}", { time: moment(auction.end_time, now) });
  const [text, kind] = STATUS[auction.status];
  return make(
    "a",
    { class: "card", href: `/auction/${auction.auction_id}` },
    make("p", { class: "kicker" }, badge(text, kind), " ", auction.status === "open" || auction.status === "scheduled" ? time : make("bdi", {}, auction.category)),
    make(HEADING, { dir: "auto" }, auction.title),
    auction.estimate ? make("p", { class: "hint" }, estimateText(auction.estimate)) : null,
    make(
      "p",
      { class: "card-foot" },
      make("strong", {}, money(price)),
      make("span", { class: "hint" }, t("{count} bids", { count: auction.bids })),
    ),
  );
}

/** Whether a sale takes no bids yet. @param {SaleHead} sale */
export const opensLater = ({ stage, terms }) => stage === "draft" || Date.parse(terms.opens_at ?? "") > grid.serverNow();

/** A sale's status badge, and its next date. @param {SaleHead} sale @returns {[HTMLElement, string]} */
export function saleStand(sale) {
  const { stage, terms } = sale;
  const now = grid.serverNow();
  const status = stage === "ended" || stage === "cancelled" ? stage : opensLater(sale) ? "scheduled" : "open";
  const isClosing = Date.parse(terms.first_end) <= now;
  const next = {
    scheduled: terms.opens_at ? t("Starts {time}", { time: moment(terms.opens_at, now) }) : "",
    open: isClosing ? t("Last lot closes {time}", { time: moment(sale.last_end, now) }) : t("First lot closes {time}", { time: moment(terms.first_end, now) }),
    // A sale can end before `last_end` if its last lots were withdrawn.
    ended: Date.parse(sale.last_end) <= now ? moment(sale.last_end, now) : "",
    cancelled: "",
  };
  const [text, kind] = STATUS[status];
  return [badge(text, kind), next[status]];
}

/** "500 lots · Leeds" @param {SaleHead} sale */
export const saleFacts = ({ lots, terms }) => [t("{count} lots", { count: lots }), terms.place].filter(Boolean).join(" · ");

/** @param {SaleHead} sale */
export function saleCard(sale) {
  const [state, next] = saleStand(sale);
  const words = [make(HEADING, { dir: "auto" }, sale.terms.title), make("p", { class: "hint" }, saleFacts(sale)), make("p", { class: "lot-state hint" }, state, next)];
  const link = make("a", { href: catalogueAddress(sale.sale_id) }, photo(sale.picture), make("div", { class: "lot-words" }, ...words));
  return make("li", { class: "card lot-card" }, link);
}
