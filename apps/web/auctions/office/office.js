/** A sale's live overview. Sellers see their own lots; the staff see all lots, and run the sale from here. */
/**
 * @import { ConsignorLine, Correction, InvoicePage, LotNow, Money, PaddleLine, SaleAccount, SaleHead, SoldLot } from "../../../../client/npm/calls.js"
 * @import { Unit } from "../../common/fields.js"
 * @import { SaleEvents, Subscription } from "../../../../client/npm/spacegrid.js"
 * @typedef {object} Office the page's interface for its lists and forms
 * @property {string} saleId
 * @property {() => SaleHead} sale
 * @property {() => Unit} unit
 * @property {() => boolean} isStaff
 * @property {(number: number) => SoldLot | undefined} lot
 * @property {() => ConsignorLine[]} consignors
 * @property {(lot: SoldLot) => string} sellerOf
 * @property {() => Promise<void>} readSellers
 * @property {(question: () => Promise<boolean>) => void} run opens a dialog, and shows its result
 */
import { catalogueAddress, ringAddress } from "../addresses.js";
import { isNothing } from "../costs.js";
import { refill } from "../../common/elements.js";
import { askFloorBidder } from "./floorbidder.js";
import { t } from "../../common/language.js";
import { askLot } from "./lotform.js";
import { askImport } from "./lotimport.js";
import { isUnfinished, ringsOf } from "../lots.js";
import { digitsOf, less, show as money, sum } from "../../common/money.js";
import { send } from "./officecalls.js";
import { invoiceListing } from "./officeinvoices.js";
import { correctionListing } from "./officelog.js";
import { lotListing } from "./officelots.js";
import { paddleListing } from "./officepaddles.js";
import { sellerListing, sellerName } from "./officesellers.js";
import { ask, offerToManage, sayProblem, startOwnPage, withRole } from "../../common/ownpage.js";
import { at, codeOf, failureText, grid, idInAddress, make, Said, say, sayForNow, setTitle, show, watchOwn } from "../../common/page.js";
import { PagedRows } from "./pagedrows.js";
import { readNames, userName } from "./people.js";
import { askFirst } from "../../common/question.js";
import { rereading } from "../../common/rereading.js";
import { askPostpone, askTerms } from "./saleform.js";
import { lastEndText, SALE_STAGES } from "./salestages.js";
import { showStatements, statementAddress } from "./statements.js";

/** The pause between refreshes that change events cause. Lots may close every second, and a page of them is expensive. */
const READ_PAUSE_MS = 1_000;
/** Registrations and payments have no subscription for the staff, so they are polled. */
const POLL_PERIOD_MS = 10_000;
/** Bids that arrive within this time are drawn together. */
const DRAW_DELAY_MS = 200;
const ALL_LOTS = 0;
const TABS = /** @type {const} */ (["lots", "paddles", "invoices", "sellers", "corrections"]);

const saleId = idInAddress();
/** The sale and its sums, from the latest page of lots. No action is offered before the first page. @type {SaleAccount} */
let account;
/** The latest state that the subscription reported, by lot number. @type {Map<number, LotNow>} */
const reported = new Map();
/** The lots with their latest state, by number and in catalogue order. @type {Map<number, SoldLot>} */
let lots = new Map();
/** @type {Map<string, ConsignorLine>} */
let consignorsByCode = new Map();
/** @type {Subscription | null} */
let subscription = null;
/** The numbers of the lots to read again, or `ALL_LOTS`. @type {Set<number>} */
const changedLots = new Set();
/** The sale's step at the first page that was read. A subscription that starts at another step has missed changes. @type {number | undefined} */
let stepBeforeReading;
/** @type {number | undefined} */
let paddleCount;
let drawTimer = 0;
let needsNames = true;
/** @type {typeof TABS[number]} */
let tab = TABS.find((name) => location.hash === `#${name}`) ?? "lots";

/** @template Row @param {string} path @param {string} field of the reply @returns {PagedRows<Row>} */
const numbered = (path, field) => new PagedRows((after) => ask(path, { sale_id: saleId, after }).then((page) => ({ rows: page[field], total: page.total })));
/** Paddle numbers have gaps, so a page starts after the number in the row before it. @type {PagedRows<PaddleLine>} */
const paddles = new PagedRows(async (skip) => {
  const page = await ask("/v1/saleroom/paddles", { sale_id: saleId, after: paddles.rows[skip - 1]?.paddle.paddle ?? 0 });
  // A new paddle can have any number, and shifts the rows after it.
  if (paddleCount !== undefined && page.total !== paddleCount) {
    paddles.expire(() => true);
    void refreshSoon();
  }
  paddleCount = page.total;
  return { rows: page.paddles, total: page.total };
});
const data = {
  lots: new PagedRows(async (skip) => {
    account = await ask("/v1/saleroom/account", { sale_id: saleId, skip });
    return { rows: account.lots, total: account.total };
  }),
  paddles,
  invoices: /** @type {PagedRows<InvoicePage>} */ (numbered("/v1/saleroom/invoices", "invoices")),
  sellers: /** @type {PagedRows<ConsignorLine>} */ (numbered("/v1/saleroom/consignors", "consignors")),
};

/** @param {unknown} error */
const failed = (error) => sayProblem(["not_found", "forbidden", "bad_request"].includes(codeOf(error)) ? new Said(t("You are neither staff nor a seller of this sale.")) : error);
/** The error of the latest refresh, if it failed. @type {unknown} */
let failure = null;
const refresh = rereading(read, (error) => failed((failure = error)));
const refreshSoon = rereading(refresh, failed, READ_PAUSE_MS);

/** @type {Office} */
const office = {
  saleId,
  sale: () => account.sale,
  unit: () => ({ currency: account.hammer.currency, digits: digitsOf(account.hammer.amount) }),
  isStaff: () => account.fees !== undefined,
  lot: (number) => lots.get(number),
  consignors: () => data.sellers.rows,
  sellerOf: ({ consignor, seller }) => {
    const line = consignorsByCode.get(consignor ?? seller);
    return line ? sellerName(line) : (consignor ?? userName(seller));
  },
  readSellers: async () => {
    data.sellers.expire(() => true);
    await refresh();
    if (failure) {
      throw new Said(failureText(failure));
    }
  },
  run: (question) => void run(question).catch((error) => sayForNow(at("office-said"), "error", failureText(error))),
};
const sellers = sellerListing(office);
const lists = { lots: lotListing(office), paddles: paddleListing(office), invoices: invoiceListing(office), sellers: sellers.listing, corrections: correctionListing(office) };

/** Marks the rows on the screen as stale, and one more page of each list. */
function expireShown() {
  data.lots.expireNextPage();
  tab === "lots" && data.lots.expire((row) => lists.lots.isShown(row));
  tab === "paddles" && data.paddles.expire((row) => lists.paddles.isShown(row));
  tab === "invoices" && data.invoices.expire((row) => lists.invoices.isShown(row));
  tab === "sellers" && data.sellers.expire((row) => lists.sellers.isShown(row));
  tab !== "lots" && tab !== "corrections" && data[tab].expireNextPage();
}

/** @param {() => Promise<boolean>} question */
async function run(question) {
  say(at("office-said"), "info", "");
  const isDone = await question();
  expireShown();
  if (isDone) {
    needsNames = true;
    data.sellers.expire(() => true);
    // A draft has no subscription that would report its changed lots.
    subscription || data.lots.expire(() => true);
    await refresh();
    sayForNow(at("office-said"), "good", t("Done."));
  }
}

/** @param {"bids" | "hammer" | "unpaid" | "commission" | "hammer-tax" | "proceeds" | "fees" | "tax" | "forfeited"} name @param {Money | null | undefined | false} amount */
function showSum(name, amount) {
  const place = at(`account-${name}`);
  place.textContent = amount ? money(amount) : "";
  show(place.parentElement ?? place, Boolean(amount));
}

function showSums() {
  const { hammer, unpaid, commission, proceeds, fees, tax, forfeited, sale } = account;
  const nonzero = (/** @type {Money | null | undefined} */ amount) => amount && !isNothing(amount) && amount;
  const selling = [...lots.values()].flatMap(({ lot: { now } }) => (isUnfinished(now) && now.price && now.reserve_met !== false ? [now.price] : []));
  const isSettling = sale.stage !== "open" || !isNothing(proceeds);
  showSum("bids", sale.stage === "open" && (sum(selling) ?? less(hammer, hammer)));
  showSum("hammer", hammer);
  showSum("unpaid", isSettling && unpaid);
  showSum("commission", isSettling && commission);
  showSum("hammer-tax", nonzero(less(proceeds, less(less(hammer, unpaid), commission))));
  showSum("proceeds", isSettling && proceeds);
  showSum("fees", isSettling && fees);
  showSum("tax", isSettling && tax);
  showSum("forfeited", nonzero(forfeited));
  show(at("office-sums"), sale.stage !== "draft");
}

function showRings() {
  const rings = office.isStaff() && account.sale.stage === "open" ? ringsOf([...lots.values()].map(({ lot }) => lot.now)) : [];
  const name = (/** @type {number} */ number) => [t("Clerk's console"), rings.length > 1 && t("Ring {number}", { number })].filter(Boolean).join(" · ");
  refill(at("office-rings"), rings.map((ring) => make("a", { class: "button primary", href: withRole(ringAddress("clerk", saleId, ring)) }, name(ring))));
  show(at("office-rings"), rings.length > 0);
  show(at("add-floor-bidder"), office.isStaff() && account.sale.stage !== "draft");
}

function showLots() {
  lots = new Map();
  for (const row of data.lots.rows) {
    const now = reported.get(row.lot.now.lot);
    lots.set(row.lot.now.lot, now && now.step > row.lot.now.step ? { ...row, lot: { ...row.lot, now } } : row);
  }
  tab === "lots" && lists.lots.take([...lots.values()]);
  showSums();
  showRings();
}

function showHead() {
  const { sale, total, statements = [] } = account;
  const [[kind, stage], isStaff, isDraft] = [SALE_STAGES[sale.stage], office.isStaff(), sale.stage === "draft"];
  at("office-title").textContent = sale.terms.title;
  setTitle(sale.terms.title);
  at("office-stage").className = `badge ${kind}`;
  at("office-stage").textContent = stage;
  at("office-about").textContent = [t("{count} lots", { count: total }), lastEndText(sale)].filter(Boolean).join(" · ");
  at("to-catalogue").textContent = isDraft ? t("Preview catalogue") : t("View catalogue");
  show(at("publish"), isDraft && sale.unfinished > 0);
  show(at("postpone"), isStaff && sale.stage === "open");
  show(at("change-terms"), isStaff);
  [at("import-lots"), at("add-lot"), at("cancel-sale")].forEach((button) => show(button, isStaff && (isDraft || sale.stage === "open")));
  show(at("office-tabs"), isStaff);
  [at("tab-paddles"), at("tab-invoices"), at("tab-corrections")].forEach((button) => show(button, !isDraft));
  refill(at("own-statements"), statements.map((number) => make("a", { class: "button", href: statementAddress(saleId, number) }, t("Statement {number}", { number }))));
  show(at("own-statements"), statements.length > 0);
  at("listed-title").classList.toggle("unseen", isStaff);
  [at("office-stage"), at("office-deeds"), at("office-listed")].forEach((part) => show(part, true));
  isStaff || choose("lots");
}

/** @param {SaleEvents["lot_step"]} step */
function takeStep({ event, now }) {
  reported.set(now.lot, now);
  drawTimer ||= setTimeout(() => {
    drawTimer = 0;
    showLots();
  }, DRAW_DELAY_MS);
  // A new lot shifts the pages, and for a seller so does a lot that changes hands.
  const mayShift = event === "added" || (event === "changed" && !office.isStaff());
  if (mayShift || (lots.has(now.lot) && event !== "bid")) {
    changedLots.add(mayShift ? ALL_LOTS : now.lot);
    void refreshSoon();
  }
}

function subscribe() {
  return grid.watchSale(saleId, {
    onSnapshot: ({ step }) => {
      if (step !== stepBeforeReading) {
        changedLots.add(ALL_LOTS);
        void refreshSoon();
      }
    },
    onEvent: (type, change) => {
      if (type === "lot_step") {
        takeStep(/** @type {SaleEvents["lot_step"]} */ (change));
      } else {
        data.lots.expireNextPage();
        void refreshSoon();
      }
    },
    // The next refresh subscribes again.
    onError: () => (subscription = null),
  });
}

async function readForStaff() {
  await data.sellers.refresh();
  consignorsByCode = new Map(data.sellers.rows.map((line) => [line.user ?? line.code, line]));
  if (needsNames || tab === "corrections") {
    // Without names, the lists show shortened user IDs.
    needsNames = await readNames(saleId).then(() => false, () => true);
  }
  if (tab === "paddles") {
    // After the sale, only its invoices keep the buyers' names and contacts.
    if (account.sale.stage !== "open") {
      data.invoices.expireNextPage();
      await data.invoices.refresh();
    }
    const invoices = new Map(data.invoices.rows.map((page) => [page.invoice.paddle, page]));
    const named = (/** @type {PaddleLine} */ line) => ({ ...line, billing: line.billing ?? invoices.get(line.paddle.paddle)?.billing, contact: line.contact ?? invoices.get(line.paddle.paddle)?.contact });
    await data.paddles.refresh(() => lists.paddles.take(data.paddles.rows.map(named)));
  } else if (tab === "invoices") {
    await data.invoices.refresh(() => lists.invoices.take(data.invoices.rows));
  } else if (tab === "sellers") {
    sellers.take(data.sellers.rows);
  } else if (tab === "corrections") {
    /** @type {{corrections: Correction[]}} */
    const { corrections } = await ask("/v1/saleroom/corrections", { sale_id: saleId });
    lists.corrections.take(corrections.map((entry, position) => ({ ...entry, position })));
  }
}

async function read() {
  changedLots.size > 0 && data.lots.expire(({ lot }) => changedLots.has(ALL_LOTS) || changedLots.has(lot.now.lot));
  changedLots.clear();
  await data.lots.refresh(() => {
    stepBeforeReading ??= account.sale.step;
    showHead();
  });
  if (account.sale.stage !== "draft") {
    subscription ??= subscribe();
  }
  office.isStaff() && (await readForStaff());
  showLots();
  sayProblem((failure = null));
}

/** @param {typeof TABS[number]} chosen */
function choose(chosen) {
  tab = chosen;
  for (const name of TABS) {
    at(`tab-${name}`).ariaPressed = String(name === tab);
    show(lists[name].element, name === tab);
  }
  at("listed-title").textContent = at(`tab-${tab}`).textContent;
}

function askPublish() {
  const { promoter } = account.sale.terms;
  const budget = promoter ? t("The promoter's budget of {money} is then held in the host's wallet.", { money: money(promoter.budget) }) : "";
  return askFirst({
    title: account.sale.terms.title,
    text: `${t("The catalogue becomes public. The sale's premium, commission, tax rates and bidding rules are then fixed.")} ${budget}`,
    yes: t("Publish sale"),
    deed: () => send("/v1/saleroom/publish", { sale_id: saleId }),
  });
}

async function askCancel() {
  account = await ask("/v1/saleroom/account", { sale_id: saleId, skip: 0 });
  const isDraft = account.sale.stage === "draft";
  const isDone = await askFirst({
    title: account.sale.terms.title,
    text: isDraft ? t("The draft is deleted with all its lots and sellers. This cannot be undone.") : t("All open lots are withdrawn. Sold lots stay sold and are invoiced. This cannot be undone."),
    parts: isDraft ? [] : [make("p", {}, t("Open lots: {number}. Sold so far: {money}.", { number: account.sale.unfinished, money: money(account.hammer) }))],
    yes: t("Cancel sale"),
    deed: () => send("/v1/saleroom/cancel", { sale_id: saleId }),
  });
  isDone && isDraft && location.replace(withRole("/selling"));
  return isDone && !isDraft;
}

/** The end of the lot that closes next. */
function nextEnd() {
  const ends = [...lots.values()].flatMap(({ lot: { now } }) => (isUnfinished(now) && Date.parse(now.ends_at) > grid.serverNow() ? [now.ends_at] : []));
  return ends.sort((one, other) => Date.parse(one) - Date.parse(other))[0];
}

function poll() {
  expireShown();
  return refresh();
}

async function startOffice() {
  at("office-back").href = withRole("/selling");
  at("to-catalogue").href = catalogueAddress(saleId);
  at("publish").addEventListener("click", () => office.run(askPublish));
  at("cancel-sale").addEventListener("click", () => office.run(askCancel));
  at("import-lots").addEventListener("click", () => office.run(() => askImport(office)));
  at("add-lot").addEventListener("click", () => office.run(() => askLot(office)));
  at("add-floor-bidder").addEventListener("click", () => void askFloorBidder(saleId, at("office-registered")).then(poll));
  at("change-terms").addEventListener("click", () => office.run(() => askTerms(account.sale, office.unit())));
  at("postpone").addEventListener("click", () => office.run(() => askPostpone(saleId, nextEnd())));
  for (const name of TABS) {
    at("office-listed").append(lists[name].element);
    at(`tab-${name}`).addEventListener("click", () => {
      history.replaceState(null, "", `#${name}`);
      choose(name);
      void poll();
    });
  }
  choose(tab);
  await refresh();
  watchOwn({ onEvent: (type) => type === "wallet_posted" && void poll() });
  setInterval(() => document.hidden || void poll(), POLL_PERIOD_MS);
  if (account?.fees === undefined) {
    await offerToManage();
  }
}

const statement = new URLSearchParams(location.search).get("statement");
startOwnPage(() => (statement === null ? startOffice() : showStatements(saleId, statement)));
