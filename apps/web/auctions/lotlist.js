/** A page of a sale's catalogue, and the lots that close next. */
/** @import { FoundLot, LotLine } from "../../../client/npm/calls.js" */
/** @import { LiveSale, Step } from "./livesale.js" */
import { opensLater } from "./cards.js";
import { t } from "../common/language.js";
import { estimateOf, isUnfinished, listed, LotCards } from "./lots.js";
import { at, grid, show } from "../common/page.js";
import { addressWith, asked, pageAsked, showGroups, showPages } from "../common/paging.js";
import { offerBids } from "./quickbid.js";
import { rereading } from "../common/rereading.js";

const LOTS_A_PAGE = 36;
const NEXT_SHOWN = 4;
/** More lots are read than shown, so that a closing lot does not make every watcher query again. */
const NEXT_READ = 32;
/** The pause between reloads that steps trigger, since a hundred lots may be added at once. */
const STEPS_PAUSE_MS = 2_000;
/** A little longer than the gateway's cache keeps a page. */
const CACHE_MS = 550;

export class LotList {
  /** @param {LiveSale} sale @param {() => Promise<boolean>} register */
  constructor(sale, register) {
    this.sale = sale;
    this.bidding = { onBid: sale.readOwn, register };
    this.isStaff = false;
    /** The latest step that asked for a new reading. */
    this.wantedStep = 0;
    /** @type {LotLine[]} */
    this.lines = [];
    /** @type {FoundLot[]} */
    this.next = [];
    this.hasMoreNext = false;
    const onStar = (/** @type {{lot?: number, isWatched?: boolean}} */ { lot = 0, isWatched }) => void sale.watchLot(lot, !isWatched).catch(sale.onError);
    this.cards = new LotCards(at("lots"), onStar);
    this.nextCards = new LotCards(at("next-lots"), onStar);
    this.read = rereading(() => this.readNow(), sale.onError);
    this.readSoon = rereading(() => this.read(), sale.onError, STEPS_PAUSE_MS);
    at("lots-open").addEventListener("change", () => {
      history.replaceState(null, "", addressWith({ open: at("lots-open").checked ? "1" : "" }));
      void this.read();
    });
    at("lots-search").addEventListener("submit", (submit) => {
      submit.preventDefault();
      location.assign(`/auctions?${new URLSearchParams({ sale: sale.id, q: at("lots-query").value.trim(), ...(sale.head?.stage === "open" ? {} : { end: "past" }) })}`);
    });
  }

  async readNow() {
    const { sale } = this;
    const [section, unfinished] = [asked("section") || undefined, asked("open") !== ""];
    const wantedStep = Math.max(this.wantedStep, sale.heardAfter ?? 0);
    at("lots").ariaBusy = "true";
    const [page, next] = await Promise.all([
      grid.call("catalogue", { sale_id: sale.id, section, unfinished, skip: (pageAsked() - 1) * LOTS_A_PAGE, limit: LOTS_A_PAGE, read: "stale" }),
      grid.call("find_lots", { sale_id: sale.id, limit: NEXT_READ, read: "stale" }),
    ]).finally(() => (at("lots").ariaBusy = "false"));
    if (!at("lot-view").hidden) {
      return;
    }
    Object.assign(this, { lines: page.lots, isStaff: Boolean(page.is_staff), next: next.lots, hasMoreNext: next.total > next.lots.length });
    page.lots.forEach((line) => sale.take(line.now));
    if (page.sale.step > (sale.head?.step ?? -1)) {
      sale.takeHead(page.sale);
    }
    // The cached page predates steps that the subscription will not deliver.
    if (page.sale.step < wantedStep) {
      setTimeout(this.read, CACHE_MS);
    }
    at("lots-title").textContent = t("{count} lots", { count: page.total });
    at("lots-open").checked = unfinished;
    show(at("no-lots"), page.lots.length === 0);
    showGroups(at("lots-sections"), "section", page.sections);
    showPages(at("lots-pages"), Math.ceil(page.total / LOTS_A_PAGE));
    this.show();
  }

  /** The open lots that were read, with their latest state, earliest end first. */
  closingNext() {
    const lots = this.next.map((lot) => {
      const now = this.sale.nows.get(lot.lot ?? 0);
      const isNewer = now && now.step > (this.sale.heardAfter ?? Infinity);
      return isNewer ? { ...lot, price: now.price ?? now.ask ?? lot.price, bids: now.bids, ends_at: now.ends_at, state: now.state, live: now.live } : lot;
    });
    return lots.filter((lot) => lot.state === "open").sort((a, b) => Date.parse(a.ends_at) - Date.parse(b.ends_at));
  }

  /** @param {Step} step */
  hear({ event, now }) {
    const isShown = this.lines.some((line) => line.now.lot === now.lot);
    const isRunningOut = !isUnfinished(now) && this.hasMoreNext && this.closingNext().length <= NEXT_SHOWN;
    if (event === "added" || event === "released" || (event === "changed" && isShown) || isRunningOut) {
      this.wantedStep = Math.max(this.wantedStep, now.step);
      void this.readSoon();
    }
  }

  show() {
    const { sale } = this;
    const lots = this.lines.map((line) => {
      const note = [estimateOf(line), line.closing === "silent" ? t("Silent lot") : ""].filter(Boolean).join(" · ");
      return { ...listed(sale.id, line, sale.latest(line.now)), note, ...sale.ownPart(line.now.lot) };
    });
    this.cards.show(lots);
    const next = this.closingNext().slice(0, NEXT_SHOWN);
    this.nextCards.show(next.map((lot) => ({ ...lot, ...sale.ownPart(lot.lot ?? 0) })));
    [this.cards, this.nextCards].forEach((cards) => offerBids(cards, this.bidding, sale.head !== null && !opensLater(sale.head)));
    // Until the first lot closes, this section would only repeat the start of the catalogue.
    const isBeginning = next.every((lot, place) => lot.lot === lots[place]?.lot);
    show(at("next-part"), next.length > 0 && (!isBeginning || !at("next-part").hidden));
  }
}
