/** The search page for lots and single auctions. Its address holds the whole query. */
/** @import { FoundLots, SaleList } from "../../../client/npm/calls.js" */
/** @import { Auction, Page } from "../../../client/npm/spacegrid.js" */
import { auctionCard, saleCard } from "./cards.js";
import { refill } from "../common/elements.js";
import { t } from "../common/language.js";
import { LotCards } from "./lots.js";
import { typed } from "../common/money.js";
import { at, failureText, grid, make, Said, say, show, startPage } from "../common/page.js";
import { addressWith, asked, followLinks, pageAsked, showGroups, showPages } from "../common/paging.js";
import { offerBids } from "./quickbid.js";

const LOTS_A_PAGE = 24;
/** The most search results that the server pages through. */
const FOUND_MAX = 1_000;
const SALES_AT_FIRST = 4;
const COMING_MAX = 24;
const TYPING_PAUSE_MS = 300;
/** Prices are polled at this period, and more often while a lot that is shown as open is past its end. */
const FRESH_MS = 30_000;
const OVER_FRESH_MS = 5_000;
/** @type {Record<string, number>} */
const WITHIN_MS = { hour: 3_600_000, day: 86_400_000, week: 604_800_000 };

const filters = [at("find-from"), at("find-to"), at("find-end"), at("find-place"), at("find-sort")];
const fields = [at("query"), ...filters];
const cards = new LotCards(at("found"));
let reading = new AbortController();
let readAt = 0;
let nextEnd = Infinity;
let salesMax = SALES_AT_FIRST;

/** The API takes whole units, so the bound is rounded outwards. @param {string} name @param {(amount: number) => number} round */
function priceAsked(name, round) {
  const amount = typed(asked(name).replace(/\p{Sc}/gu, ""), 2);
  if (asked(name) !== "" && amount === null) {
    throw new Said(t("Please enter an amount, such as 25."));
  }
  return amount === null ? "" : String(round(Number(amount)));
}

function question() {
  const withinMs = WITHIN_MS[asked("end")];
  const all = {
    read: "stale",
    q: asked("q"),
    category: asked("category"),
    place: asked("place"),
    sale_id: asked("sale"),
    price_from: priceAsked("from", Math.floor),
    price_to: priceAsked("to", Math.ceil),
    ends_before: withinMs > 0 ? new Date(grid.serverNow() + withinMs).toISOString() : "",
    ended: asked("end") === "past" ? "true" : "",
    sort: ["cheapest", "dearest"].includes(asked("sort")) ? asked("sort") : "",
    skip: String(Math.min((pageAsked() - 1) * LOTS_A_PAGE, FOUND_MAX - 1)),
    limit: String(LOTS_A_PAGE),
  };
  return new URLSearchParams(Object.entries(all).filter(([, value]) => value !== ""));
}

/** @param {FoundLots} found */
function showFound({ lots, total, categories, is_partial: isPartial, missing_partitions: missing }) {
  cards.show(lots.map((lot) => ({ ...lot, note: [lot.category, lot.place].filter(Boolean).join(" · ") })));
  offerBids(cards, { onBid: read });
  nextEnd = Math.min(...lots.filter((lot) => lot.state === "open" && !lot.live).map((lot) => Date.parse(lot.ends_at)));
  const title = t("{count} lots", { count: total });
  if (at("found-title").textContent !== title) {
    at("found-title").textContent = title;
  }
  const notes = [
    asked("sale") ? t("Only lots of one catalogue are shown.") : "",
    lots[0]?.mistakes ? t("No exact matches. Showing similar lots.") : "",
    (isPartial && !missing) || total > FOUND_MAX ? t("Too many results. Please narrow your search.") : "",
  ].filter(Boolean);
  at("found-note").textContent = notes.join(" ");
  show(at("found-note"), notes.length > 0);
  show(at("none-found"), lots.length === 0);
  showGroups(at("find-categories"), "category", categories);
  showPages(at("found-pages"), Math.ceil(Math.min(total, FOUND_MAX) / LOTS_A_PAGE));
}

/** Sales and upcoming auctions, which are shown while there is no query. @param {AbortSignal} signal */
async function readOthers(signal) {
  const isEnded = asked("end") === "past";
  const isBrowsing = pageAsked() === 1 && ["q", "category", "place", "sale", "from", "to"].every((name) => !asked(name)) && (isEnded || !asked("end"));
  /** @type {[SaleList | null, Page<Auction> | null]} */
  const [list, coming] = await Promise.all([
    isBrowsing ? grid.get(`/v1/saleroom/sales?ended=${isEnded}`, { signal }) : null,
    isBrowsing && !isEnded ? grid.get(`/v1/auctions?status=scheduled&limit=${COMING_MAX}`, { signal }) : null,
  ]);
  return { sales: list?.sales ?? [], coming: coming?.items ?? [] };
}

async function read() {
  reading.abort();
  reading = new AbortController();
  readAt = performance.now();
  const { signal } = reading;
  at("found").ariaBusy = "true";
  try {
    const [found, { sales, coming }] = await Promise.all([grid.get(`/v1/saleroom/find?${question()}`, { signal }), readOthers(signal)]);
    refill(at("sales"), sales.slice(0, salesMax).map(saleCard));
    show(at("sales-part"), sales.length > 0);
    show(at("more-sales"), sales.length > salesMax);
    refill(at("coming"), coming.map((auction) => make("li", {}, auctionCard(auction))));
    show(at("coming-part"), coming.length > 0);
    showFound(found);
    say(at("problem"), "error", "");
  } catch (error) {
    signal.aborted || say(at("problem"), "error", failureText(error));
  }
  if (!signal.aborted) {
    show(at("find-all"), location.search !== "");
    at("found").ariaBusy = "false";
  }
}

/** @param {HTMLAnchorElement | null} link */
async function followAddress(link) {
  const isPaging = at("found-pages").contains(link);
  fields.forEach((field) => (field.value = asked(field.name)));
  at("find-filters").open ||= filters.some((field) => asked(field.name));
  await read();
  if (isPaging) {
    at("found-title").focus();
  }
}

let typing = 0;

function search() {
  clearTimeout(typing);
  history.replaceState(null, "", addressWith(Object.fromEntries(fields.map((field) => [field.name, field.value.trim()]))));
  void read();
}

function look() {
  if (!document.hidden && performance.now() - readAt > (nextEnd < grid.serverNow() ? OVER_FRESH_MS : FRESH_MS)) {
    void read();
  }
}

startPage();
at("search").addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(search, TYPING_PAUSE_MS);
});
at("search").addEventListener("submit", (submit) => {
  submit.preventDefault();
  search();
});
at("more-sales").addEventListener("click", () => {
  salesMax = Infinity;
  void read();
});
followLinks(followAddress);
void followAddress(null);
setInterval(look, OVER_FRESH_MS / 5);
