/**
 * The box office counter: a dry run prices the seat request, and the sale is made only at the total that was shown.
 *
 *     empty ──► asking ──► ready ──► selling ──► empty
 *                  └─► refused          └─► doubt: no response. Only the same sale can be resent, with the same idempotency key.
 */
/**
 * @import { CounterSale, FoundOrders, Money, Order } from "../../../../client/npm/calls.js"
 * @typedef {"empty" | "asking" | "refused" | "ready" | "selling" | "doubt"} State
 * @typedef {{body: object, key: string, sinceMs: number, offer: CounterSale, change: Money | null}} Sending
 */
import { freshOrder, printTickets, ticketName } from "./boxdeeds.js";
import { placesName } from "./boxhall.js";
import { showOrders } from "./boxorder.js";
import { ask, eventId, isToday, lookAgain, trying } from "./boxstand.js";
import { clearWish, readWish, showChoices, startWish } from "./boxwish.js";
import { Mistake } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { digitsOf, isBelow, less, show as money, typed, withoutSign } from "../../common/money.js";
import { at, codeOf, failureText, grid, make, say, show } from "../../common/page.js";
import { Doubt, newKey, SpacegridError } from "../../../../client/npm/spacegrid.js";
import { device, store, stored, tab } from "../../common/storage.js";

const PATH = "/v1/shows/counter";
/** Debounce delay, so that not every keystroke triggers a dry run. */
const TYPING_MS = 150;
/** Delay after a rejection, so that the second click of a double click cannot sell at a total the seller has not read. */
const READING_MS = 800;
/** Half the time for which the server remembers an idempotency key. */
const RETRY_MS_MAX = 300_000;
const SALES_SHOWN_MAX = 10;
const SENDING_AS = `spacegrid.counter.${eventId}`;
const PRINTS_AS = "spacegrid.counter.prints";

/** @type {State} */
let state = "empty";
/** The result of the last dry run. @type {CounterSale | null} */
let offer = null;
/** Sequence number of the seat request, so that the price of an outdated request is ignored. */
let wishes = 0;
/** The sale in flight. It survives a page reload. @type {Sending | null} */
let sending = stored(tab, SENDING_AS);
/** Recent counter sales, newest first. Kept here because online sales would push them out of the server's list. @type {Order[]} */
let sales = [];
/** The ID of the recent sale that was clicked last. It is refreshed with a request of its own. */
let touched = "";

/** @param {State} next @param {CounterSale | null} priced */
function become(next, priced = offer) {
  [state, offer] = [next, priced];
  const isSent = next === "selling" || next === "doubt";
  at("counter-form").dataset.state = next;
  at("counter-wish").inert = isSent;
  at("counter-way").inert = isSent;
  at("counter-sell").ariaDisabled = String(next !== "ready" && next !== "doubt");
  const selling = offer ? t("Sell for {money}", { money: money(offer.total) }) : t("Sell");
  at("counter-sell").textContent = next === "doubt" ? t("Try again") : selling;
  at("counter-total").textContent = offer ? money(offer.total) : "–";
  at("counter-lines").replaceChildren(...(offer?.seats ?? []).map(({ seat, group, price }) => make("li", {}, make("span", {}, ticketName({ seat, group })), make("span", {}, money(price)))));
  showChange();
}

/** The change due, or null if no cash amount is entered. Throws a `Mistake` if the amount is invalid or too low. @param {Money} total */
function change(total) {
  const field = at("counter-given");
  if (!at("counter-cash").checked || field.value.trim() === "") {
    return null;
  }
  const amount = typed(withoutSign(field.value, total.currency), digitsOf(total.amount));
  if (amount === null) {
    throw new Mistake(field, t("Please enter an amount, such as 25."));
  }
  if (isBelow({ ...total, amount }, total)) {
    throw new Mistake(field, t("{money} still to pay.", { money: money(less(total, { ...total, amount })) }));
  }
  return less({ ...total, amount }, total);
}

function showChange() {
  show(at("counter-cash-part"), at("counter-cash").checked);
  show(at("counter-terminal-hint"), !at("counter-cash").checked);
  try {
    const back = offer && change(offer.total);
    at("counter-change").textContent = back ? money(back) : "–";
  } catch {
    // The amount may be half typed. The error is shown on submit.
    at("counter-change").textContent = "–";
  }
}

/** @param {Money} [total] */
function body(total) {
  const wanted = readWish();
  return wanted && { event_id: eventId, wish: { ...wanted.wish, total }, groups: wanted.groups, way: at("counter-cash").checked ? "cash" : "terminal" };
}

function withoutCash() {
  at("counter-terminal").checked = true;
  show(at("counter-cash-choice"), false);
  show(at("counter-no-cash"), true);
}

/** @param {unknown} error */
function refusalText(error) {
  const own = /** @type {Record<string, string>} */ ({
    not_enough_seats: t("There are not enough seats next to each other. Choose another section, or allow separate seats."),
    price_changed: t("The total has changed, so nothing was sold. Please check it and try again."),
  });
  return own[codeOf(error)] ?? failureText(error);
}

/** Prices the seat request with a dry run. @param {string} why the reason for repricing, shown to the seller */
async function price(why = "") {
  const own = (wishes += 1);
  say(at("counter-message"), "error", why);
  become("asking");
  await new Promise((go) => setTimeout(go, why ? READING_MS : TYPING_MS));
  try {
    const wanted = own === wishes && body();
    const priced = wanted ? await grid.post(PATH, { ...wanted, dry_run: true }) : null;
    if (own === wishes) {
      become(priced ? "ready" : "empty", priced);
    }
  } catch (error) {
    if (own === wishes && codeOf(error) === "no_cash") {
      withoutCash();
      await price(why);
    } else if (own === wishes) {
      become("refused", null);
      say(at("counter-message"), "error", refusalText(error));
    }
  }
}

/** @param {Sending | null} next */
function remember(next) {
  sending = next;
  store(tab, SENDING_AS, next);
}

/** Clears the seat request, so that a second click sells nothing. */
function startOver() {
  wishes += 1;
  remember(null);
  clearWish();
  at("counter-given").value = "";
  say(at("counter-message"), "error", "");
  become("empty", null);
}

/** @param {Order} order @param {Money | null} back */
function showSold(order, back) {
  const printing = make("button", { id: "counter-print", type: "button", click: () => trying(() => printTickets(order)) }, t("Print tickets"));
  const sold = [t("Sold for {money}.", { money: money(order.total) }), back ? t("Change due: {money}.", { money: money(back) }) : ""];
  at("counter-done").replaceChildren(make("div", {}, make("strong", {}, sold.join(" ")), make("p", {}, placesName(order.seats))), printing);
  if (at("counter-auto-print").checked) {
    trying(() => printTickets(order));
  }
  (at("counter-auto-print").checked && at("counter-by-best").checked ? at("counter-quantity") : printing).focus({ preventScroll: true });
  at("counter-done").scrollIntoView({ block: "nearest" });
}

/** @param {Sending} sale */
function doubt(sale) {
  become("doubt", sale.offer);
  say(at("counter-message"), "error", t("The server did not respond, so the sale may have gone through. Try again: it will not be processed twice."));
}

/** @param {Sending} sale */
async function send(sale) {
  const attempts = new Doubt();
  // The unanswered attempt may be from before a reload.
  state === "doubt" && attempts.sent();
  attempts.sent();
  remember(sale);
  at("counter-done").replaceChildren();
  say(at("counter-message"), "error", "");
  become("selling");
  try {
    /** @type {CounterSale & {order: Order}} */
    const { order } = await grid.post(PATH, sale.body, { key: sale.key });
    startOver();
    keep([order]);
    showSold(order, sale.change);
    lookAgain();
  } catch (error) {
    error instanceof SpacegridError && attempts.rejected(error);
    if (attempts.isRaised) {
      return doubt(sale);
    }
    remember(null);
    await price(refusalText(error));
  }
}

async function sell() {
  if (state === "doubt" && sending && Date.now() - sending.sinceMs > RETRY_MS_MAX) {
    startOver();
    say(at("counter-message"), "error", t("It is too late to retry. Check the recent sales to see whether it went through."));
  } else if (state === "doubt" && sending) {
    await send(sending);
  } else if (state === "ready" && offer) {
    try {
      await send({ body: body(offer.total) ?? {}, key: newKey(), sinceMs: Date.now(), offer, change: change(offer.total) });
    } catch (error) {
      say(at("counter-message"), "error", failureText(error));
      at("counter-given").focus();
    }
  }
}

/** @param {Order[]} orders in their current state */
function keep(orders) {
  const all = new Map([...sales, ...orders].map((order) => [order.order_id, order]));
  const todays = [...all.values()].filter((order) => order.counter && isToday(order.ordered_at));
  sales = todays.sort((one, other) => Date.parse(other.ordered_at) - Date.parse(one.ordered_at)).slice(0, SALES_SHOWN_MAX);
}

export async function lookAtCounter() {
  showChoices();
  /** @type {FoundOrders} */
  const { orders } = await ask("/v1/shows/orders");
  keep(orders);
  const older = sales.filter((sale) => sale.order_id === touched && !orders.includes(sale));
  keep((await Promise.all(older.map((sale) => freshOrder(sale.order_id)))).filter((order) => order !== undefined));
  showOrders(at("counter-sales"), sales, []);
  show(at("counter-no-sales"), sales.length === 0);
}

export function startCounter() {
  startWish(() => state !== "selling" && state !== "doubt" && void price());
  at("counter-way").addEventListener("input", showChange);
  at("counter-form").addEventListener("submit", (submit) => {
    submit.preventDefault();
    void sell();
  });
  at("counter-sales").addEventListener("click", ({ target }) => (touched = (target instanceof Element && target.closest(".card")?.getAttribute("data-order")) || touched));
  at("counter-clear").addEventListener("click", () => state !== "selling" && startOver());
  at("counter-auto-print").checked = stored(device, PRINTS_AS) === true;
  at("counter-auto-print").addEventListener("change", () => store(device, PRINTS_AS, at("counter-auto-print").checked));
  if (sending) {
    doubt(sending);
  } else {
    become("empty");
  }
}
