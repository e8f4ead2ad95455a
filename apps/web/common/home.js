/** The front page, and that of events alone: lists, with search. */
/** @import { FoundLots, SaleList } from "../../../client/npm/calls.js" */
/** @import { Auction, Page } from "../../../client/npm/spacegrid.js" */
/** @typedef {{cards: HTMLElement[], hasMore: boolean, changes: (string | null | undefined)[]}} Cards with when what they say is no longer so */
import { at, codeOf, failureText, grid, make, say, show, startPage } from "./page.js";
import { auctionCard, HEADING, saleCard } from "../auctions/cards.js";
import { refill } from "./elements.js";
import { byShow, changesAt, showCard } from "../ticketing/shop/eventcards.js";
import { t } from "./language.js";
import { LotCards } from "../auctions/lots.js";
import { showMine } from "./mine.js";
import { readProgramme } from "../ticketing/shop/programme.js";

const PAGE_ROWS = 24;
/** The front page has lots to show too: one event in large, and two rows. */
const FRONT_ROWS = 9;
const TYPING_PAUSE_MS = 250;
/** How often it is looked whether something on the page has begun or ended... */
const LOOK_INTERVAL_MS = 1_000;
/** ... and how often at most the lists are read again for it. */
const REFRESH_PAUSE_MS = 5_000;
/** What nothing announces, such as an event that is cancelled or sold out, shows after so long at most. */
const FRESH_MS = 30_000;
const ROWS_MAX = 1_000;
const SALES_MAX = 3;
const LOTS_MAX = 8;

const isFront = at("auctions") !== null;

/** One of the two lists: its own length, its own errors. */
class List {
  /**
   * @param {"events" | "auctions"} name of the elements
   * @param {number} firstRows
   * @param {(query: string, rows: number, signal: AbortSignal) => Promise<Cards>} read
   */
  constructor(name, firstRows, read) {
    this.read = read;
    this.firstRows = firstRows;
    this.rows = firstRows;
    /** When the first of the cards changes, by the server's clock. */
    this.nextChange = Infinity;
    this.list = at(name);
    this.empty = at(`no-${name}`);
    this.more = at(`more-${name}`);
    this.query = "";
    /** @type {AbortController | null} */
    this.loading = null;
    this.more.addEventListener("click", async () => {
      const shown = this.list.children.length;
      this.rows = Math.min(ROWS_MAX, this.rows + PAGE_ROWS);
      await this.refresh();
      this.list.children[shown]?.querySelector("a")?.focus();
    });
  }

  /** @param {string} query */
  load(query) {
    this.query = query;
    this.rows = this.firstRows;
    return this.refresh();
  }

  /** Reads again what is shown. */
  async refresh() {
    this.loading?.abort();
    const loading = new AbortController();
    this.loading = loading;
    this.list.setAttribute("aria-busy", "true");
    try {
      const { cards, hasMore, changes } = await this.read(this.query, this.rows, loading.signal);
      refill(this.list, cards);
      this.nextChange = Math.min(...changes.map((time) => Date.parse(time ?? "")).filter((time) => time > 0));
      show(this.more, hasMore && this.rows < ROWS_MAX);
      show(this.empty, cards.length === 0);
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

/** @type {List["read"]} */
async function readEvents(query, rows, signal) {
  const { lines, hasMore } = await readProgramme(query, rows, signal);
  const shows = byShow(lines);
  const isLead = (/** @type {number} */ place) => place === 0 && isFront && query === "" && !shows[0].every((line) => line.cancelled);
  const cards = shows.slice(0, rows).map((dates, place) => showCard(dates, HEADING, isLead(place)));
  return { cards, hasMore: hasMore || shows.length > rows, changes: lines.map(changesAt) };
}

const RANK = { open: 0, scheduled: 1, ended: 2, cancelled: 3 };

/** @type {List["read"]} */
async function readAuctions(query, rows, signal) {
  const asked = Object.entries({ limit: String(rows), status: at("status").value, q: query }).filter(([, value]) => value !== "");
  /** @type {Page<Auction>} */
  const { items, next } = await grid.get(`/v1/auctions?${new URLSearchParams(asked)}`, { signal });
  items.sort((a, b) => RANK[a.status] - RANK[b.status] || a.end_time.localeCompare(b.end_time));
  const changes = items.map((auction) => ({ open: auction.end_time, scheduled: auction.start_time, ended: null, cancelled: null })[auction.status]);
  return { cards: items.map((auction) => make("li", {}, auctionCard(auction))), hasMore: next !== undefined, changes };
}

const lists = [new List("events", isFront ? FRONT_ROWS : PAGE_ROWS, readEvents), ...(isFront ? [new List("auctions", PAGE_ROWS, readAuctions)] : [])];
const nextLots = new LotCards(at("next-lots"));

/** The pages do without them. @param {Record<string, string>} which @returns {Promise<Partial<FoundLots>>} */
const findLots = (which) => grid.get(`/v1/saleroom/find?${new URLSearchParams({ ...which, limit: String(LOTS_MAX), read: "stale" })}`).catch(() => ({}));

/** The sales that end next and some lots of the first, or the lots that a search finds. */
async function readSales() {
  const query = at("query").value.trim();
  const isWanted = () => query === at("query").value.trim();
  /** @type {Partial<SaleList>} */
  const { sales = [] } = query ? {} : await grid.get(`/v1/saleroom/sales?limit=${SALES_MAX}`).catch(() => ({}));
  if (!query && isWanted()) {
    refill(at("sales"), sales.map(saleCard));
    show(at("sales-part"), sales.length > 0);
  }
  const { lots = [], total = 0 } = query || sales.length > 0 ? await findLots(query ? { q: query } : { sale_id: sales[0].sale_id }) : {};
  if (isWanted()) {
    // Single auctions have a list of their own.
    nextLots.show(lots.filter((lot) => lot.label));
    show(at("next-lots"), at("next-lots").children.length > 0);
    show(at("sales"), !query);
    at("all-lots").href = query ? `/auctions?${new URLSearchParams({ q: query })}` : "/auctions";
    at("all-lots").textContent = query ? t("{count} lots", { count: total }) : t("All catalogues and lots");
    show(at("sales-part"), sales.length + total > 0);
  }
}

function search() {
  const query = at("query").value.trim();
  history.replaceState(null, "", location.pathname + (query ? `?q=${encodeURIComponent(query)}` : ""));
  lists.forEach((list) => void list.load(query));
  isFront && void readSales();
}

let refreshedAt = performance.now();
/** When what is the visitor's may be otherwise. */
let mineChanges = Infinity;

/** Reads everything again, and what is the visitor's. */
function refresh() {
  refreshedAt = performance.now();
  lists.forEach((list) => void list.refresh());
  isFront && void readSales();
  readMine();
}

function readMine() {
  mineChanges = Infinity;
  if (!isFront) {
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
isFront && at("status").addEventListener("change", () => void lists[1].load(at("query").value.trim()));
search();
readMine();
const showcaseServer = document.querySelector("meta[name=showcase]")?.getAttribute("content");
if (isFront && showcaseServer) {
  void import("./showcase.js").then(({ showGuide }) => showGuide(showcaseServer));
}
setInterval(look, LOOK_INTERVAL_MS);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
addEventListener("pageshow", (event) => event.persisted && refresh());
