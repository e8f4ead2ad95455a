/** An overview of the events, auction sales and artists that the user manages or works for. */
/** @import { Artist, Money, SaleHead, ShowLine } from "../../../../client/npm/calls.js" */
import { catalogueAddress, sellingAddress } from "../../auctions/addresses.js";
import { refill } from "../../common/elements.js";
import { locale, t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { askArtist, KINDS, ownOf } from "./organiserartist.js";
import { stageOf, STAGES } from "./organiserstage.js";
import { ask, isHost, offerToManage, sayProblem, startOwnPage, withRole } from "../../common/ownpage.js";
import { at, grid, make, show } from "../../common/page.js";
import { photo } from "../../common/photos.js";
import { rereading } from "../../common/rereading.js";
import { lastEndText, SALE_STAGES } from "../../auctions/office/salestages.js";
import { when } from "../../common/times.js";

const LOOK_PERIOD_MS = 15_000;
/** An event stays in the upcoming list for this long after its start, while check-in is open. */
const RUNNING_MS = 6 * 3_600_000;
/** The server's limit for one list. */
const LINES_MAX = 200;
/** An auction sale's account is expensive to query, so it is read once, for at most this many sales. The rest are under "Selling". */
const SALES_MAX = 6;
/** The search field appears from this many events. Fewer are easy to scan. */
const SEARCHED_FROM = 7;

/** The upcoming events and the past events. @type {ShowLine[][]} */
let lists = [[], []];

/** @param {string} address @param {string} text */
const link = (address, text) => make("a", { class: "button", href: address }, text);

/**
 * @param {{badge: [string, string], title: string, picture?: string | null, lines: string[], part: [number, number], figure: string, takings?: Money | null}} what
 * @param {(HTMLElement | false)[]} links
 */
function card({ badge: [kind, stage], title, picture, lines, part: [done, all], figure, takings }, links) {
  const words = make("div", {}, make("span", { class: `badge ${kind}` }, stage), make("h3", { dir: "auto" }, title), ...lines.filter(Boolean).map((line) => make("p", { class: "hint" }, line)));
  const figures = make("p", { class: "org-figure" }, make("span", {}, figure), takings ? make("strong", {}, money(takings)) : null);
  const bar = make("progress", { value: done, max: Math.max(all, 1), "aria-hidden": "true" });
  return make("li", { class: "card" }, make("div", { class: "org-head" }, words, picture ? photo(picture) : null), figures, bar, make("div", { class: "row" }, ...links.filter((one) => one !== false)));
}

/** @param {ShowLine} line */
function eventCard(line) {
  const { event_id: id, may = [], sold, time_zone: zone } = line;
  const stage = stageOf({ ...line.card, ...line });
  const seats = sold + line.held + line.available;
  const lines = [[when(line.starts_at, zone), line.venue].filter(Boolean).join(" · "), stage === "coming" ? t("On sale from {time}", { time: when(line.on_sale_at, zone) }) : ""];
  const figure = t("{count} of {total} sold", { count: sold, total: seats.toLocaleString(locale) });
  return card({ badge: STAGES[stage], title: line.name, picture: line.card.picture, lines, part: [sold, seats], figure, takings: line.takings }, [
    may.some((right) => right !== "doors") && link(withRole(`/sale/${id}`), t("Dashboard")),
    may.includes("edit") && link(withRole(`/organiser/${id}`), t("Edit")),
    may.includes("doors") && !line.cancelled && link(`/door/${id}`, t("Check-in")),
    link(`/event/${id}`, stage === "draft" ? t("Preview") : t("View in shop")),
  ]);
}

/** @param {SaleHead} sale */
async function saleCard(sale) {
  const { sale_id: id, lots, stage } = sale;
  const account = stage === "draft" ? null : await ask("/v1/saleroom/account", { sale_id: id }).catch(() => null);
  const ended = lots - sale.unfinished;
  const figure = t("Lots ended: {number} of {total}", { number: ended, total: lots });
  return card({ badge: SALE_STAGES[stage], title: sale.terms.title, picture: sale.picture, lines: [lastEndText(sale)], part: [ended, lots], figure, takings: account?.hammer }, [
    link(withRole(sellingAddress(id)), t("Dashboard")),
    stage !== "draft" && link(catalogueAddress(id), t("Catalogue")),
  ]);
}

function drawEvents() {
  const words = at("own-search").value.toLowerCase().split(/\s+/);
  const isWanted = (/** @type {ShowLine} */ line) => words.every((word) => `${line.name} ${line.artist} ${line.venue}`.toLowerCase().includes(word));
  const [coming, gone] = lists.map((lines) => lines.filter(isWanted));
  refill(at("coming-events"), coming.map(eventCard));
  refill(at("gone-events"), gone.map(eventCard));
  at("no-coming").textContent = lists[0].length === 0 ? t("None yet.") : t("No events found.");
  show(at("no-coming"), coming.length === 0);
  show(at("gone-part"), gone.length > 0);
}

async function showEvents() {
  const split = new Date(grid.serverNow() - RUNNING_MS).toISOString();
  /** @type {{shows: ShowLine[]}[]} */
  const [coming, gone] = await Promise.all([ask("/v1/shows", { mine: true, from: split }), ask("/v1/shows", { mine: true, before: split })]);
  lists = [coming.shows, gone.shows];
  drawEvents();
  const mayCreate = await isHost();
  show(at("coming-part"), mayCreate || coming.shows.length > 0);
  show(at("own-search-part"), lists.flat().length >= SEARCHED_FROM || at("own-search").value !== "");
  show(at("no-organising"), !mayCreate && coming.shows.length + gone.shows.length === 0);
  show(at("cut-short"), [coming, gone].some(({ shows }) => shows.length >= LINES_MAX));
  sayProblem();
}

async function showSales() {
  /** @type {{sales: SaleHead[]}[]} */
  const both = await Promise.all([false, true].map((ended) => ask("/v1/saleroom/sales", { own: true, ended })));
  const sales = both.flatMap((list) => list.sales).slice(0, SALES_MAX);
  at("run-sales").replaceChildren(...(await Promise.all(sales.map(saleCard))));
  show(at("lots-part"), sales.length > 0 || (await isHost()));
}

/** @param {Artist | undefined} artist */
async function editArtist(artist) {
  const saved = await askArtist(artist);
  if (saved) {
    await showArtists().catch(sayProblem);
    document.getElementById(`edit-${saved.artist_id}`)?.focus();
  }
}

/** @param {Artist} artist */
function artistCard(artist) {
  const { name, kind = "solo", genre, picture } = artist.about;
  const words = make("div", {}, make("h3", { dir: "auto" }, name), make("p", { class: "hint" }, [KINDS[kind], genre].filter(Boolean).join(" · ")));
  const edit = make("button", { id: `edit-${artist.artist_id}`, type: "button", "aria-haspopup": "dialog", click: () => void editArtist(artist) }, t("Edit"));
  return make("li", { class: "card" }, make("div", { class: "org-head" }, words, picture ? photo(picture) : null), make("div", { class: "row" }, edit, link(`/artist/${artist.artist_id}`, t("Artist page"))));
}

async function showArtists() {
  const own = await ownOf((await grid.get("/v1/artists")).artists);
  at("own-artists").replaceChildren(...own.map(artistCard));
  show(at("artists-part"), await isHost());
}

startOwnPage(async () => {
  at("new-event").href = withRole("/organiser/new");
  at("to-selling").href = withRole("/selling");
  at("own-search").addEventListener("input", drawEvents);
  at("new-artist").addEventListener("click", () => editArtist(undefined));
  show(at("new-event"), await isHost());
  const look = rereading(showEvents, sayProblem);
  setInterval(() => document.hidden || void look(), LOOK_PERIOD_MS);
  await look();
  await Promise.all([showSales(), showArtists()]);
  await offerToManage();
});
