/** The visitor's bids and watched lots in all sales, live, with their offers and invoices. */
/** @import { Invoice, OwnLot, OwnSale } from "../../../client/npm/calls.js" */
/** @import { Subscription } from "../../../client/npm/spacegrid.js" */
import { catalogueAddress, invoiceAddress } from "./addresses.js";
import { opensLater } from "./cards.js";
import { INVOICE_STATES } from "./documents.js";
import { refill } from "../common/elements.js";
import { t } from "../common/language.js";
import { LiveSale } from "./livesale.js";
import { isUnfinished, listed, LotCards } from "./lots.js";
import { show as money } from "../common/money.js";
import { paddleWords } from "./paddlewords.js";
import { at, grid, make, onOld, show, watchOwn } from "../common/page.js";
import { offerBids } from "./quickbid.js";
import { SaleReceipts } from "./receiptcheck.js";
import { rereading } from "../common/rereading.js";
import { showSecondOffers } from "./secondoffers.js";
import { row } from "./standings.js";
import { moment } from "../common/times.js";

/** The lots shown per sale until the user expands the list. */
const LOTS_AT_FIRST = 12;
const READ_PAUSE_MS = 500;

/** @param {OwnSale} own @param {Invoice} invoice */
function invoiceRow({ sale }, { state, number, reference, total, due, due_at: dueAt }) {
  const detail = state === "open" && dueAt ? `${money(due)} · ${t("Due {time}", { time: moment(dueAt, grid.serverNow()) })}` : money(total);
  return row(invoiceAddress(sale.sale_id, number), INVOICE_STATES[state], sale.terms.title, `${detail} · ${reference}`);
}

/** @param {OwnLot} own @param {boolean} isLeading */
function noteOf({ lot, maximum, promoter }, isLeading) {
  if (!maximum) {
    return "";
  }
  const values = { money: money(maximum) };
  const own = isLeading && lot.closing !== "silent" ? t("Your maximum bid: {money}", values) : t("Your bid: {money}", values);
  return promoter ? `${own} · ${t("The promoter adds {money}", { money: money(promoter) })}` : own;
}

/** One sale's part of the page. */
class Part {
  /** @param {LiveSale} sale */
  constructor(sale) {
    this.sale = sale;
    /** @type {Subscription | null} */
    this.watch = null;
    this.lotsMax = LOTS_AT_FIRST;
    this.link = make("a", { href: catalogueAddress(sale.id), dir: "auto" });
    this.words = make("p", { class: "hint" });
    this.cards = new LotCards(make("ul", { class: "lot-cards" }), ({ lot = 0, isWatched }) => void sale.watchLot(lot, !isWatched).catch(sale.onError));
    const click = () => {
      this.lotsMax = Infinity;
      this.show();
    };
    this.more = make("button", { type: "button", class: "quiet", click }, t("More lots"));
    this.receipts = new SaleReceipts(sale, make("p", { hidden: true }));
    this.element = make("section", {}, make("h2", {}, this.link), this.words, make("div", { role: "status" }, this.receipts.element), this.cards.list, this.more);
  }

  show() {
    const { sale } = this;
    const { own, paddle } = sale;
    if (!own) {
      return;
    }
    const lots = own.lots.filter((one) => one.is_watched || one.maximum).map((one) => {
      const now = sale.latest(one.lot.now);
      return { ...listed(sale.id, one.lot, now), note: noteOf(one, isUnfinished(now) && now.leader === paddle), ...sale.ownPart(now.lot) };
    });
    const rank = (/** @type {typeof lots[0]} */ lot) => (isUnfinished(lot) ? 0 : lot.standing?.[0] === "good" ? 1 : 2);
    lots.sort((a, b) => rank(a) - rank(b) || Date.parse(a.ends_at) - Date.parse(b.ends_at));
    this.link.textContent = own.sale.terms.title;
    this.words.textContent = paddle === undefined ? "" : [`${t("Your paddle: {number}", { number: paddle })}.`, ...paddleWords(own)].join(" ");
    this.cards.show(lots.slice(0, this.lotsMax));
    offerBids(this.cards, { onBid: sale.readOwn }, !opensLater(own.sale));
    this.receipts.show();
    show(this.more, lots.length > this.lotsMax);
    show(this.element, lots.length > 0 || paddle !== undefined);
  }
}

export class OwnSales {
  /** @param {() => void} onShown @param {(error: unknown) => void} onError */
  constructor(onShown, onError) {
    this.onShown = onShown;
    this.onError = onError;
    /** By sale ID. @type {Map<string, Part>} */
    this.parts = new Map();
    this.isWatching = false;
    this.read = rereading(() => this.readNow(), onError, READ_PAUSE_MS);
    onOld(() => this.parts.forEach((part) => part.show()));
  }

  async readNow() {
    /** @type {{sales: OwnSale[]}} */
    const { sales } = await grid.get("/v1/saleroom/all-mine");
    const isOpen = (/** @type {OwnSale} */ own) => own.sale.stage === "open";
    for (const own of [...sales.filter(isOpen).reverse(), ...sales.filter((one) => !isOpen(one))]) {
      const part = this.parts.get(own.sale.sale_id) ?? this.add(own.sale.sale_id);
      part.sale.takeOwn(own);
      part.show();
      if (isOpen(own)) {
        // The cards show that they are not live, and the next read subscribes again.
        part.watch ??= part.sale.watch(() => (part.watch = null));
      } else {
        part.watch?.close();
      }
    }
    this.showDue();
    if (!this.isWatching) {
      this.isWatching = true;
      watchOwn({ onSnapshot: () => void this.read(), onEvent: (type) => type === "own_sale_changed" && void this.read() });
    }
  }

  async readArchived() {
    /** @type {{sales: OwnSale[]}} */
    const { sales } = await grid.get("/v1/me/archive/sales");
    for (const own of sales) {
      const part = this.parts.get(own.sale.sale_id) ?? this.add(own.sale.sale_id);
      part.sale.takeOwn(own);
      part.show();
    }
    this.showDue();
    return { count: sales.length };
  }

  /** @param {string} id */
  add(id) {
    const part = new Part(new LiveSale(id, this.onError));
    part.sale.hearers.add({
      onChange: () => {
        part.show();
        this.onShown();
      },
    });
    this.parts.set(id, part);
    at("own-sales").append(part.element);
    return part;
  }

  showDue() {
    const all = [...this.parts.values()].flatMap(({ sale }) => sale.own ?? []);
    const rows = (/** @type {boolean} */ isOpen) => all.flatMap((own) => own.invoices.filter((one) => (one.state === "open") === isOpen).map((one) => invoiceRow(own, one)));
    refill(at("due-invoices"), rows(true));
    refill(at("past-invoices"), rows(false));
    showSecondOffers(all, this.read);
    show(at("due-part"), at("due-part").querySelector("li") !== null);
    show(at("past-invoices-part"), at("past-invoices").children.length > 0);
    this.onShown();
  }
}
