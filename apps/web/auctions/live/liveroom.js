/** The bidder's room: the video, the current lot, the bid button, and the visitor's own lots. */
/** @import { LotNow } from "../../../../client/npm/calls.js" */
/** @import { Step } from "../livesale.js" */
import { catalogueAddress, clipAddress, invoiceAddress, lotAddress, ringAddress } from "../addresses.js";
import { BidButton } from "./bidbutton.js";
import { refill } from "../../common/elements.js";
import { isKnown } from "../../accounts/identity.js";
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { estimateOf } from "../lots.js";
import { show as money } from "../../common/money.js";
import { PaddleCard } from "../paddle.js";
import { at, grid, make, show, startPage, watchOwn } from "../../common/page.js";
import { Player } from "./player.js";
import { SaleReceipts } from "../receiptcheck.js";
import { Ring } from "./ring.js";
import { RingBoard, showPhoto } from "./ringboard.js";
import { startText } from "./ringwords.js";
import { showTerms } from "../saleterms.js";

const MINUTE_MS = 60_000;
/** The pace until the ring has one of its own. */
const USUAL_LOT_MS = 45_000;
const DELAY_PERIOD_MS = 1_000;
const SLOW_DELAY_MS = 500;
const OUTBID_BUZZ_MS = 200;

const ring = new Ring({ onChange: showRing, onStep: takeStep });
const { sale } = ring;
const board = new RingBoard(ring);
const paddle = new PaddleCard(sale);
const button = new BidButton(ring, paddle);
const receipts = new SaleReceipts(sale, at("room-counted"));
const player = new Player(ring);
/** The latest lot that the visitor was seen to lead. It shows "outbid" before their own bids are read again. */
let ledLot = 0;
let wasLeading = false;
/** The lot on which the visitor's leading bid was undone or withdrawn. */
let voidedLot = 0;
/** A reply can change the lot before its step arrives, so only the previous step tells who led before an undo. @type {LotNow | undefined} */
let previous;

/** @param {Step} step */
function takeStep({ event, paddle, now }) {
  if (now.lot === ring.lot && sale.paddle !== undefined) {
    const hadLead = previous?.lot === now.lot ? previous.leader === sale.paddle : wasLeading;
    if ((event === "undone" || event === "bid_withdrawn") && hadLead && now.leader !== sale.paddle) {
      [voidedLot, ledLot] = [now.lot, 0];
    } else if (now.leader === sale.paddle || (event === "bid" && paddle === sale.paddle)) {
      voidedLot = 0;
    }
    previous = now;
  }
  if (event === "bid" && now.lot === ring.lot && wasLeading && now.leader !== sale.paddle && navigator.userActivation?.hasBeenActive) {
    navigator.vibrate?.(OUTBID_BUZZ_MS);
  }
}

/** @returns {[kind: string, text: string]} */
function standing() {
  const now = ring.shown;
  if (!ring.isCurrent) {
    return ["", t("This information may be out of date.")];
  }
  const isLeading = now?.leader !== undefined && now.leader === sale.paddle;
  if (now?.state === "sold" && now.price && isLeading) {
    return ["good", t("✓ Sold to you for {money}", { money: money(now.price) })];
  }
  const hasBid = now !== undefined && (now.lot === ledLot || sale.ownLots.get(now.lot)?.maximum !== undefined);
  if (now?.state === "passed") {
    return ["", now.price ? t("Unsold: reserve not met.") : t("Unsold: no bids.")];
  }
  if (!ring.isCalled) {
    return ["", hasBid && now.state === "sold" ? t("Sold to another bidder") : startText(ring)];
  }
  if (now?.lot === voidedLot && !isLeading) {
    return ["bad", t("✕ The auctioneer has taken your bid back.")];
  }
  const reserve = now?.reserve_met === false ? t("Reserve not met") : "";
  if (isLeading) {
    return ["good", `${t("✓ You lead the bidding.")} ${reserve}`.trim()];
  }
  return hasBid && now.leader !== undefined ? ["bad", t("✕ You have been outbid.")] : ["", reserve];
}

function upcomingText() {
  const [first] = ring.own;
  const label = first && sale.ownLots.get(first.lot)?.lot.label;
  if (!label) {
    return "";
  }
  const lots = first.ahead + (ring.isCalled ? 0.5 : 0);
  const count = Math.max(1, Math.round((lots * (ring.queue.pace_ms ?? USUAL_LOT_MS)) / MINUTE_MS));
  return first.ahead === 0 ? t("Your lot {label} is next.", { label }) : t("Your lot {label} comes up in about {count} minutes.", { label, count });
}

function showPurchases() {
  const won = [...sale.ownLots.values()].map(({ lot }) => ({ ...lot, now: sale.latest(lot.now) })).filter(({ now }) => now.live && now.state === "sold" && now.leader === sale.paddle);
  const rows = won.map(({ label, title, now }) => {
    const invoice = sale.own?.invoices.findLast((one) => one.state !== "credit_note" && one.lines.some((line) => line.lot === now.lot));
    const links = [
      make("a", { href: clipAddress(sale.id, now.lot) }, t("Watch the clip")),
      invoice ? make("a", { href: invoiceAddress(sale.id, invoice.number) }, t("See your invoice")) : make("span", { class: "hint" }, t("You will be invoiced when the sale has ended.")),
    ];
    const name = make("span", { class: "who", dir: "auto" }, `${t("Lot {label}", { label })}: ${title}`);
    return make("li", {}, name, make("span", { class: "amount" }, now.price ? money(now.price) : ""), make("span", { class: "note ring-links" }, ...links));
  });
  refill(at("room-won"), rows);
  show(at("room-won-part"), rows.length > 0);
}

function showRing() {
  const about = board.show();
  const now = ring.shown;
  wasLeading = now?.leader !== undefined && now.leader === sale.paddle;
  ledLot = wasLeading ? ring.lot : ledLot;
  // A fast check of the connection costs a ping a second, so only those who can bid get it.
  grid.isUrgent = sale.mayBid && sale.head?.stage === "open";
  const [kind, text] = standing();
  at("room-standing").className = `room-standing ${kind}`;
  write(at("room-standing"), text);
  write(at("room-upcoming"), upcomingText());
  write(at("ring-estimate"), about ? estimateOf(about) : "");
  showPhoto(at("player-photo"), about?.pictures?.[0], "large");
  at("room-lot").href = lotAddress(sale.id, ring.lot);
  show(at("room-lot"), now !== undefined);
  const others = ring.all.filter((number) => number !== ring.number);
  refill(at("room-rings"), others.map((number) => make("a", { href: ringAddress("live", sale.id, number) }, t("Ring {number}", { number }))));
  button.show();
  player.show();
  paddle.show();
  sale.head && showTerms(sale.head, true);
  showPurchases();
  receipts.show();
}

function showDelay() {
  const delayMs = grid.isLive ? grid.roundTripMs : null;
  write(at("room-delay"), delayMs === null ? "" : t("Connection delay: {delay} ms", { delay: Math.max(1, Math.round(delayMs)) }));
  at("room-delay").classList.toggle("late", delayMs !== null && delayMs > SLOW_DELAY_MS);
}

/** The visitor may have registered, bid or watched a lot in another tab. */
async function readOwn() {
  const before = sale.ownLots.size;
  await sale.readOwn();
  const isQueued = (/** @type {number} */ lot) => ring.own.some((one) => one.lot === lot);
  const hasUnqueued = [...sale.ownLots.keys()].some((lot) => sale.nows.get(lot)?.live?.phase === "waiting" && !isQueued(lot));
  (hasUnqueued || sale.ownLots.size < before) && ring.readSoon();
}

document.body.classList.add("webcast-compact");
startPage();
at("room-catalogue").href = catalogueAddress(sale.id);
ring.start();
setInterval(showDelay, DELAY_PERIOD_MS);
const refresh = () => sale.head && void readOwn();
document.addEventListener("visibilitychange", () => document.hidden || refresh());
isKnown().then(
  (isSomebody) => isSomebody && watchOwn({ onSnapshot: refresh, onEvent: (type, data) => type === "own_sale_changed" && "sale_id" in data && data.sale_id === sale.id && refresh() }),
  sale.onError,
);
