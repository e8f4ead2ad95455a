/** The front page, and that of events alone: lists, with search. */
/** @import { FoundLots, SaleList } from "./calls.js" */
/** @import { EventDescription, Page } from "./spacegrid.js" */
import { at, codeOf, failureText, grid, make, say, show, startPage } from "./page.js";
import { auctionCard, badge, HEADING, saleCard } from "./cards.js";
import { refill } from "./elements.js";
import { t } from "./language.js";
import { showMine } from "./mine.js";
import { show as money } from "./money.js";
import { when } from "./times.js";

const PAGE_LIMIT = 24;
const TYPING_PAUSE_MS = 250;
/** How often it is looked whether something on the page has begun or ended... */
const LOOK_INTERVAL_MS = 1_000;
/** ... and how often at most the lists are read again for it. */
const REFRESH_PAUSE_MS = 5_000;
/** What nothing announces, such as an event that is cancelled or sold out, shows after so long at most. */
const FRESH_MS = 30_000;
const ROWS_MAX = 1_000;
const SALES_MAX = 3;

/** One of the two lists: its own pages, its own errors. @template Row */
class List {
  /**
   * @param {"events" | "auctions"} name of the path and of the elements
   * @param {(row: Row) => HTMLElement} card
   * @param {(a: Row, b: Row) => number} order
   * @param {(row: Row) => string | null} changesAt when what the card says is no longer so
   * @param {() => Record<string, string>} filter
   */
  constructor(name, card, order, changesAt, filter = () => ({})) {
    this.path = `/v1/${name}`;
    this.card = card;
    this.order = order;
    this.filter = filter;
    this.changesAt = changesAt;
    /** When the first of the cards changes, by the server's clock. */
    this.nextChange = Infinity;
    this.list = at(name);
    this.empty = at(`no-${name}`);
    this.more = at(`more-${name}`);
    this.query = "";
    /** @type {string | undefined} */
    this.next = undefined;
    /** @type {AbortController | null} */
    this.loading = null;
    this.more.addEventListener("click", () => this.load(this.query, this.next));
  }

  /** Reads again what is shown. */
  refresh() {
    return this.load(this.query, undefined, Math.min(ROWS_MAX, Math.max(PAGE_LIMIT, this.list.children.length)));
  }

  /** @param {string} query @param {string} [after] */
  async load(query, after, limit = PAGE_LIMIT) {
    this.query = query;
    this.loading?.abort();
    const loading = new AbortController();
    this.loading = loading;
    this.list.setAttribute("aria-busy", "true");
    const asked = { limit: String(limit), ...this.filter(), ...(query ? { q: query } : {}), ...(after ? { after } : {}) };
    const parameters = new URLSearchParams(asked);
    try {
      /** @type {Page<Row>} */
      const page = await grid.get(`${this.path}?${parameters}`, { signal: loading.signal });
      const cards = page.items.sort(this.order).map((item) => make("li", {}, this.card(item)));
      after ? this.list.append(...cards) : refill(this.list, cards);
      const changes = page.items.map((item) => Date.parse(this.changesAt(item) ?? "")).filter((time) => time > 0);
      this.nextChange = Math.min(after ? this.nextChange : Infinity, ...changes);
      this.next = page.next;
      show(this.more, this.next !== undefined);
      show(this.empty, this.list.children.length === 0);
      say(at("problem"), "error", "");
    } catch (error) {
      if (codeOf(error) !== "aborted") {
        say(at("problem"), "error", failureText(error));
      }
    } finally {
      if (this.loading === loading) {
        this.list.setAttribute("aria-busy", "false");
      }
    }
  }
}

/** @param {EventDescription} event */
function eventCard(event) {
  const available = event.sections.reduce((total, section) => total + section.available, 0);
  const isOpen = Date.parse(event.on_sale_at) <= grid.serverNow();
  const onSale = available > 0 ? badge(t("On sale"), "good") : badge(t("Sold out"), "bad");
  const state = event.cancelled ? badge(t("Cancelled"), "muted") : isOpen ? onSale : badge(t("Coming"), "");
  const prices = event.sections.map((section) => section.price).sort((a, b) => Number(a.amount) - Number(b.amount));
  const seats = isOpen ? t("{count} seats free", { count: available }) : t("Sale begins: {time}", { time: when(event.on_sale_at, event.time_zone) });
  return make(
    "a",
    { class: "card", href: `/event/${event.event_id}` },
    make("p", { class: "kicker" }, state, " ", when(event.starts_at, event.time_zone)),
    make(HEADING, { dir: "auto" }, event.name),
    make("p", { class: "hint", dir: "auto" }, [event.artist, event.venue].filter(Boolean).join(" · ")),
    event.cancelled
      ? null
      : make("p", { class: "card-foot" }, make("strong", {}, prices.length ? t("from {money}", { money: money(prices[0]) }) : ""), make("span", { class: "hint" }, seats)),
  );
}

const RANK = { open: 0, scheduled: 1, ended: 2, cancelled: 3 };

const eventList = () =>
  new List(
    "events",
    eventCard,
    (a, b) => a.starts_at.localeCompare(b.starts_at),
    (event) => (!event.cancelled && Date.parse(event.on_sale_at) > grid.serverNow() ? event.on_sale_at : null),
  );

function auctionList() {
  const list = new List(
    "auctions",
    auctionCard,
    (a, b) => RANK[a.status] - RANK[b.status] || a.end_time.localeCompare(b.end_time),
    (auction) => ({ open: auction.end_time, scheduled: auction.start_time, ended: null, cancelled: null })[auction.status],
    () => /** @type {Record<string, string>} */ (at("status").value ? { status: at("status").value } : {}),
  );
  at("status").addEventListener("change", () => list.load(at("query").value.trim()));
  return list;
}

const lists = [...(at("events") ? [eventList()] : []), ...(at("auctions") ? [auctionList()] : [])];

/** The sales that end next, or the way to the lots that a search finds. */
async function readSales() {
  const query = at("query").value.trim();
  const wanted = new URLSearchParams({ q: query });
  /** @type {Partial<SaleList & FoundLots>} */
  const { sales = [], total = 0 } = await grid.get(query ? `/v1/saleroom/find?${wanted}&limit=1` : `/v1/saleroom/sales?limit=${SALES_MAX}`).catch(() => ({}));
  if (query === at("query").value.trim()) {
    refill(at("sales"), sales.map(saleCard));
    at("all-lots").href = query ? `/auctions?${wanted}` : "/auctions";
    at("all-lots").textContent = query ? t("{count} lots", { count: total }) : t("All catalogues and lots");
    show(at("sales-part"), sales.length + total > 0);
  }
}

function search() {
  const query = at("query").value.trim();
  history.replaceState(null, "", location.pathname + (query ? `?q=${encodeURIComponent(query)}` : ""));
  lists.forEach((list) => void list.load(query));
  at("sales") && void readSales();
}

let refreshedAt = performance.now();
/** When what is the visitor's may be otherwise. */
let mineChanges = Infinity;

/** Reads everything again, and what is the visitor's. */
function refresh() {
  refreshedAt = performance.now();
  lists.forEach((list) => void list.refresh());
  at("sales") && void readSales();
  readMine();
}

function readMine() {
  mineChanges = Infinity;
  if (!at("mine-part")) {
    return;
  }
  showMine(refresh).then(
    (end) => {
      mineChanges = end;
    },
    () => {
      // The lists say what is wrong.
    },
  );
}

/** Something that is shown as open may have ended. */
function look() {
  if (document.hidden) {
    return;
  }
  const isOver = lists.some((list) => list.nextChange < grid.serverNow());
  if (performance.now() - refreshedAt > (isOver ? REFRESH_PAUSE_MS : FRESH_MS)) {
    refresh();
  } else if (mineChanges < grid.serverNow()) {
    readMine();
  }
}

startPage();
at("query").value = new URLSearchParams(location.search).get("q") ?? "";
let typing = 0;
at("query").addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(search, TYPING_PAUSE_MS);
});
at("search").addEventListener("submit", (submit) => {
  submit.preventDefault();
  clearTimeout(typing);
  search();
});
search();
readMine();
setInterval(look, LOOK_INTERVAL_MS);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
addEventListener("pageshow", (event) => event.persisted && refresh());
