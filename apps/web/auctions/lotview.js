/** One lot of a sale: its description, its status and its bid history. */
/** @import { LotNow, LotPage, NewLot } from "../../../client/npm/calls.js" */
/** @import { LiveSale, Step } from "./livesale.js" */
/** @import { PaddleCard } from "./paddle.js" */
import { clipAddress, invoiceAddress, lotAddress, ringAddress } from "./addresses.js";
import { BidForm } from "./bidform.js";
import { opensLater } from "./cards.js";
import { isNothing } from "./costs.js";
import { refill } from "../common/elements.js";
import { showGallery } from "../common/gallery.js";
import { t } from "../common/language.js";
import { write } from "../common/livetext.js";
import { estimateOf, isCalled, isUnfinished, stateBadge, URGENT_MS } from "./lots.js";
import { silentRow, standingText, stepRow, whyText } from "./lotwords.js";
import { show as money } from "../common/money.js";
import { announce, at, Countdown, duration, grid, make, setTitle, show, spokenDuration } from "../common/page.js";
import { LotReceipts } from "./receiptcheck.js";
import { rereading } from "../common/rereading.js";
import { ownTermsText } from "./saleterms.js";
import { exactly, moment } from "../common/times.js";

/** The length of the history that the API returns, for a timed lot and for a live one. */
const [STEPS_MAX, LIVE_STEPS_MAX] = [20, 200];
const READ_PAUSE_MS = 1_000;

/** @param {NewLot} about */
function shippingText({ shipping }) {
  if (!shipping) {
    return t("Collection only.");
  }
  return isNothing(shipping) ? t("Free shipping, or collection.") : t("Shipping for {money}, or collection.", { money: money(shipping) });
}

export class LotView {
  /** @param {LiveSale} sale @param {PaddleCard} paddle */
  constructor(sale, paddle) {
    this.sale = sale;
    /** The number of the requested lot; 0 for none. */
    this.number = 0;
    /** The lot on display. @type {LotPage | null} */
    this.page = null;
    this.isWaitingToOpen = false;
    this.form = new BidForm(sale, paddle);
    this.receipts = new LotReceipts(sale);
    this.clock = new Countdown({ tick: (leftMs) => this.showClock(leftMs), speak: (leftMs) => announce(t("{time} left", { time: spokenDuration(leftMs) })) });
    this.readSoon = rereading(() => this.read(), sale.onError, READ_PAUSE_MS);
    this.isFormSeen = false;
    new IntersectionObserver((entries) => {
      this.isFormSeen = Boolean(entries.at(-1)?.isIntersecting);
      this.showBar();
    }).observe(at("offer-form"));
    at("offer-bar-go").addEventListener("click", () => {
      at("offer-part").scrollIntoView({ block: "center" });
      at("offer-go").focus({ preventScroll: true });
    });
    at("lot-star").addEventListener("click", () => void sale.watchLot(this.page?.now.lot ?? 0, at("lot-star").ariaPressed !== "true").catch(sale.onError));
  }

  get isOpen() {
    return this.page !== null;
  }

  /** @param {number} number */
  open(number) {
    this.number = number;
    return this.read();
  }

  close() {
    Object.assign(this, { number: 0, page: null });
    this.clock.at = null;
    grid.isUrgent = false;
    show(at("lot-view"), false);
    this.showBar();
  }

  /** On a phone the picture fills the first screen. */
  showBar() {
    show(at("offer-bar"), this.isOpen && !at("offer-part").hidden && !this.isFormSeen);
  }

  async read() {
    const { sale, number } = this;
    const page = number > 0 ? await grid.call("lot", { sale_id: sale.id, lot: number }) : null;
    if (page && number === this.number) {
      this.page = page;
      sale.take(page.now);
      // A newer step arrived before this response, so reload.
      sale.latest(page.now).step > page.now.step && void this.readSoon();
    }
  }

  /** Applies a step. A timed lot's steps carry its full state, so watchers need no further query. @param {Step} step @param {number} atMs */
  hear({ event, paddle, now }, atMs) {
    const { page } = this;
    const isThis = page?.now.lot === now.lot && now.step > (page.steps[0]?.step ?? 0);
    if (isThis) {
      const { step, price, why, leader } = now;
      page.steps = [{ step, at: new Date(atMs).toISOString(), event, paddle, price, why, leader }, ...page.steps].slice(0, now.live ? LIVE_STEPS_MAX : STEPS_MAX);
    }
    // Only a query says which earlier steps no longer count.
    const isVoiding = now.live !== undefined && (event === "undone" || event === "bid_withdrawn");
    if (event === "added" || (isThis && (event === "changed" || isVoiding || page.about.closing === "silent"))) {
      void this.readSoon();
    }
  }

  /** @param {number} leftMs */
  showClock(leftMs) {
    grid.isUrgent = leftMs <= URGENT_MS;
    write(at("lot-clock"), leftMs > 0 ? duration(leftMs) : t("now"));
    at("lot-clock").classList.toggle("urgent", leftMs <= URGENT_MS && !this.isWaitingToOpen);
    // The opening of a sale produces no step.
    this.isWaitingToOpen && leftMs <= 0 && this.sale.changed();
  }

  show() {
    const { sale, page } = this;
    if (!page || !sale.head) {
      return;
    }
    const [{ about }, now] = [page, sale.latest(page.now)];
    const isSilent = about.closing === "silent";
    this.isWaitingToOpen = now.state === "open" && opensLater(sale.head);
    show(at("lot-view"), true);
    this.showAbout(page, now);
    this.showStand(about, now);
    refill(at("lot-steps"), page.steps.map((step) => stepRow(step, sale.paddle, isSilent)));
    show(at("no-steps"), page.steps.length === 0);
    refill(at("silent-bids"), (page.silent_bids ?? []).map((bid) => silentRow(bid, sale.paddle)));
    show(at("silent-part"), Boolean(page.silent_bids?.length));
    this.form.show(about, now, now.state === "open" && !this.isWaitingToOpen && !isCalled(now));
    this.showLiveLink(now);
    this.receipts.show(about.label, now);
    this.showBar();
  }

  /** A live lot leads to its ring, and after the hammer to its clip. @param {LotNow} now */
  showLiveLink(now) {
    const link = at("lot-live");
    show(link, now.live !== undefined && now.state !== "withdrawn" && this.sale.head?.stage !== "draft");
    link.href = isUnfinished(now) ? ringAddress("live", this.sale.id, now.live?.ring ?? 1) : clipAddress(this.sale.id, now.lot);
    link.classList.toggle("primary", isCalled(now));
    write(link, isUnfinished(now) ? t("Join the live auction") : t("Watch the clip"));
  }

  /** @param {LotPage} page @param {LotNow} now */
  showAbout({ about, previous, next }, now) {
    const { sale } = this;
    const label = t("Lot {label}", { label: about.label });
    setTitle(`${label}: ${about.title}`);
    write(at("lot-back"), sale.head?.terms.title ?? "");
    for (const [link, lot] of /** @type {const} */ ([[at("lot-previous"), previous], [at("lot-next"), next]])) {
      link.href = lotAddress(sale.id, lot ?? now.lot);
      link.classList.toggle("none", lot === undefined);
    }
    const kinds = [label, about.section, about.closing === "silent" ? t("Silent lot") : "", now.live ? t("Live lot") : ""].filter(Boolean).join(" · ");
    refill(at("lot-kicker"), [this.isWaitingToOpen ? make("span", { class: "badge" }, t("Upcoming")) : stateBadge(now), make("span", {}, kinds)]);
    write(at("lot-title"), about.title);
    write(at("lot-estimate"), estimateOf(about));
    showGallery(about.pictures ?? [], about.title);
    write(at("lot-description"), about.description ?? "");
    const category = about.category && make("a", { href: `/auctions?${new URLSearchParams({ category: about.category })}` }, about.category);
    const facts = /** @type {const} */ ([[t("Condition report"), about.condition], [t("Category"), category], [t("Location of the lot"), sale.head?.terms.place], [t("Shipping"), shippingText(about)], [t("Special terms"), ownTermsText(about)]]);
    refill(at("lot-facts"), facts.flatMap(([name, fact]) => (fact ? [make("div", {}, make("dt", {}, name), make("dd", { class: "written", dir: "auto" }, fact))] : [])));
    const { isWatched } = sale.ownPart(now.lot);
    at("lot-star").ariaPressed = String(isWatched);
    show(at("lot-star"), isWatched || isUnfinished(now));
  }

  /** @param {NewLot} about @param {LotNow} now */
  showStand(about, now) {
    const { sale, isWaitingToOpen } = this;
    const [isSilent, isOpen] = [about.closing === "silent", now.state === "open"];
    const { opens_at: opensAt, extension_s: extensionS } = sale.head?.terms ?? {};
    const price = money(now.price ?? about.start);
    write(at("lot-price-label"), now.state === "sold" ? t("Sold for") : now.price ? t("Current bid") : t("Starting bid"));
    write(at("lot-price"), now.state === "withdrawn" ? "–" : price);
    at("lot-price").style.setProperty("--characters", String(price.length));
    write(at("lot-why"), whyText(now));
    const opening = isWaitingToOpen ? opensAt : null;
    const hasClock = isOpen && (Boolean(opening) || !now.live);
    show(at("lot-clock-part"), hasClock);
    write(at("lot-clock-label"), opening ? t("Starts in") : t("Ends in"));
    this.clock.at = hasClock ? (opening ?? now.ends_at) : null;
    grid.isUrgent &&= hasClock;
    const isLate = this.page?.steps[0]?.event === "ended_late";
    const rule = isLate ? t("Bidding was extended after a technical delay") : extensionS && !isSilent ? t("A late bid extends bidding by up to {time}", { time: exactly(extensionS) }) : t("Fixed closing time");
    const time = moment(now.ends_at, grid.serverNow());
    const liveEnd = isCalled(now) ? t("On the block") : t("Planned for about {time}. You can leave an absentee bid until the auctioneer opens the lot.", { time });
    write(at("lot-end"), !isOpen ? "" : now.live ? liveEnd : `${t("Ends {time}", { time })} · ${rule}`);
    const own = sale.ownLots.get(now.lot);
    const [kind, text] = standingText(now, { paddle: sale.paddle, own, isSilent, isCurrent: sale.isCurrent });
    write(at("offer-bar-price"), price);
    write(at("offer-bar-note"), sale.ownPart(now.lot).standing?.[1] ?? t("{count} bids", { count: now.bids }));
    at("lot-standing").className = `standing ${kind}`;
    const invoice = sale.own?.invoices.findLast((one) => one.state !== "credit_note" && one.lines.some((line) => line.lot === now.lot));
    const isWon = now.state === "sold" && kind === "good";
    write(at("lot-standing"), isWon && !invoice ? `${text} ${t("You will be invoiced when the sale has ended.")}` : text);
    show(at("lot-onward"), Boolean(invoice ?? own?.offered_until));
    at("lot-onward").href = invoice ? invoiceAddress(sale.id, invoice.number) : "/bids";
    write(at("lot-onward"), invoice ? t("See your invoice") : t("View the offer"));
  }
}
