/** The orders tab: searching an event's orders, and exporting all its tickets as CSV. */
/** @import { BuyerName, FoundOrders, Order } from "../../../../client/npm/calls.js" */
import { WAYS } from "./boxfigures.js";
import { showOrders } from "./boxorder.js";
import { ask, stand, tell, trying } from "./boxstand.js";
import { saveTable } from "../../common/download.js";
import { t } from "../../common/language.js";
import { at } from "../../common/page.js";

/** The most orders that the server returns per request. */
const FOUND_MAX = 50;
/** A search scans every buyer's name, so it is refreshed rarely. */
const SEARCH_PERIOD_MS = 30_000;

/** The submitted query. The input may have changed since. */
let query = "";
let searchedAtMs = 0;
let isListing = false;

/** @param {boolean} isRoutine whether this is only a periodic refresh */
export async function lookAtOrders(isRoutine = false) {
  const asked = query;
  if (isRoutine && asked !== "" && Date.now() - searchedAtMs < SEARCH_PERIOD_MS) {
    return;
  }
  searchedAtMs = Date.now();
  /** @type {FoundOrders} */
  const { orders, people } = await ask("/v1/shows/orders", { q: asked });
  if (asked !== query) {
    return;
  }
  showOrders(at("orders-list"), orders, people);
  const title = asked === "" ? t("Latest orders") : t("{count} orders found", { count: orders.length });
  if (at("orders-title").textContent !== title) {
    at("orders-title").textContent = title;
  }
  const none = asked === "" ? t("None yet.") : t("Try part of the name, or the section, row and seat.");
  const more = orders.length >= FOUND_MAX ? t("Only the latest orders are shown. Use the search to find others.") : "";
  at("orders-note").textContent = orders.length === 0 ? none : more;
}

/** @param {Order} order @param {BuyerName[]} people */
function ticketRows({ order_id, ordered_at, buyer, counter, tickets = [] }, people) {
  return tickets.map(({ ticket_id, seat, group, price, passed_to: to, let_in: letIn }) => {
    const holder = to?.user ?? buyer;
    const { name, mail } = people.find(({ user }) => user === holder) ?? {};
    return [seat, name ?? "", mail ?? "", group ?? "", price.amount, price.currency, WAYS[counter?.way ?? "online"], ordered_at, letIn ?? "", order_id, ticket_id, holder];
  });
}

async function saveHolders() {
  const rows = [];
  /** @type {Order[]} */
  let page = [];
  do {
    const last = page.at(-1);
    /** @type {FoundOrders} */
    const { orders, people } = await ask("/v1/shows/orders", last ? { before: last.order_id } : {});
    rows.push(...orders.flatMap((order) => ticketRows(order, people)));
    tell("info", t("{count} tickets listed", { count: rows.length }));
    page = orders;
  } while (page.length >= FOUND_MAX);
  const bySeat = new Intl.Collator(undefined, { numeric: true });
  rows.sort(([one], [other]) => bySeat.compare(one, other));
  const heads = ["seat", "name", "mail", "group", "price", "currency", "paid_by", "ordered_at", "let_in_at", "order_id", "ticket_id", "holder_id"];
  saveTable([heads, ...rows], `${t("Tickets")} ${stand.event.name}`);
}

export function startOrders() {
  const search = () => {
    query = at("orders-query").value.trim();
    trying(lookAtOrders);
  };
  at("orders-form").addEventListener("submit", (submit) => {
    submit.preventDefault();
    search();
  });
  at("orders-query").addEventListener("input", () => at("orders-query").value === "" && search());
  at("orders-csv").addEventListener("click", () => {
    if (!isListing) {
      isListing = true;
      trying(() => saveHolders().finally(() => (isListing = false)));
    }
  });
}
