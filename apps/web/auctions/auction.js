/**
 * The live auction room. What is shown is what the server said last: a snapshot, then each event in order.
 * The bids' history is read once over HTTP and goes on with the events; it also tells whose bid leads.
 */
/**
 * @import { Auction, AuctionEvents, Bid, Item, Message, OwnBid, Page } from "../../../client/npm/spacegrid.js"
 * @typedef {Omit<Bid, "number">} KnownBid
 */
import { locale, t } from "../common/language.js";
import { askAddress } from "../desk/about.js";
import { offerInvoice } from "./auctioninvoice.js";
import { announce, answerOf, at, Countdown, duration, failureText, grid, idInAddress, make, onOld, say, setTitle, show, spokenDuration, startPage } from "../common/page.js";
import { goToLogin, hasLogin, isKnown, offersAccounts } from "../accounts/identity.js";
import { BidTooLow } from "../../../client/npm/spacegrid.js";
import { digitsOf, estimateText, inField, minorOf, quickBids, show as money, typed, withoutSign } from "../common/money.js";
import { clockTime, exactly, moment, when } from "../common/times.js";
import { isWatched, watchLot } from "./watchlist.js";

const HISTORY_SHOWN_MAX = 50;
/** How long a new price is marked. */
const FLASH_MS = 1_200;
/** So long before a lot's beginning and end every second counts. */
const URGENT_MS = 120_000;
/** A gateway reports a stale feed within this time. */
const STALE_NOTICE_MS = 5_000;
/** Nobody has read an amount that has been there for less. */
const READING_MS = 400;
/** From so many times the least amount on, a bid is asked about: a zero or a comma may have slipped in. */
const FAR_ABOVE_TIMES = 2n;

const auctionId = idInAddress();
at("ask").href = askAddress({ kind: "auction", id: auctionId });
/** Comes with the first snapshot; before that nothing is shown. @type {Auction} */
let auction;
/** Newest first. @type {KnownBid[]} */
let bids = [];
let isHistoryRead = false;
let hasBid = false;
/** Whether the visitor is told of the lot when they are not here. */
let isWatching = false;

/** The amount that the page itself last wrote into the field, what was there before, and when. */
let offer = { amount: "", before: "", at: 0 };
/** When the page last knew what it shows to be so, or null while it does. @type {number | null} */
let oldSince = null;

const clock = new Countdown({
  tick: showClock,
  speak: (leftMs) => announce(t("{time} left", { time: spokenDuration(leftMs) })),
});

/** @param {number} leftMs */
function isUrgent(leftMs) {
  return auction.status === "open" && leftMs <= (auction.soft_close?.window_s ?? 60) * 1_000;
}

/** @param {number} leftMs */
function showClock(leftMs) {
  grid.isUrgent = leftMs <= URGENT_MS;
  at("clock").textContent = leftMs > 0 ? duration(leftMs) : t("now");
  at("clock").classList.toggle("urgent", isUrgent(leftMs));
  const rule = auction.soft_close;
  const isClosing = rule && isUrgent(leftMs) && auction.extensions < rule.max_extensions;
  show(at("soft-close"), Boolean(rule) && auction.status === "open");
  if (rule) {
    const text = isClosing
      ? t("Closing soon: a new bid extends the auction by {time}.", { time: exactly(rule.extend_s) })
      : t("A bid in the last {window} extends bidding to {time} after that bid.", { window: exactly(rule.window_s), time: exactly(rule.extend_s) });
    at("soft-close").textContent = `${text} ${extendedText()}`;
  }
}

function extendedText() {
  const { extensions } = auction;
  return extensions === 0 ? "" : t("Extended {count} times.", { count: extensions });
}

function showTimes() {
  const { status } = auction;
  const isLive = status === "open" || status === "scheduled";
  at("clock-label").textContent = { open: t("Ends in"), scheduled: t("Starts in"), ended: t("Ended"), cancelled: t("Cancelled") }[status];
  clock.at = isLive ? (status === "open" ? auction.end_time : auction.start_time) : null;
  if (!isLive) {
    grid.isUrgent = false;
    // A host may have closed it before its time.
    const isEarly = Date.parse(auction.end_time) > grid.serverNow();
    at("clock").textContent = status === "cancelled" ? "–" : isEarly ? t("early") : when(auction.end_time);
    at("clock").classList.remove("urgent");
    at("clock").classList.add("small");
  }
  const now = grid.serverNow();
  const next = status === "open" ? t("Ends {time}", { time: moment(auction.end_time, now) }) : t("Starts {time}", { time: moment(auction.start_time, now) });
  at("clock-note").textContent = isLive ? next : extendedText();
}

const STATUS = { open: [t("Open"), "good live"], scheduled: [t("Upcoming"), ""], ended: [t("Ended"), "muted"], cancelled: [t("Cancelled"), "muted"] };

/** After a cut the price is known before the bids that made it: the newest of those that are known may be passed. */
function leader() {
  const newest = bids.find((bid) => !bid.withdrawn);
  const price = auction.current_price?.amount;
  if (!newest || price === undefined) {
    return null;
  }
  const digits = digitsOf(price);
  return minorOf(newest.amount.amount, digits) >= minorOf(price, digits) ? newest : null;
}

const UNSOLD = { no_bids: t("Unsold: no bids."), reserve_not_met: t("Unsold: reserve not met."), passed: t("Unsold: the lot was passed.") };

/** The grid calls those who bid "bidder-3". @param {string} alias */
function bidderName(alias) {
  const number = /^bidder-(\d+)$/.exec(alias)?.[1];
  return number ? t("Bidder {number}", { number }) : alias;
}

/** The visitor's own stand, in words, with a mark that does not depend on colour. @returns {[kind: string, text: string] | null} */
function ownStanding() {
  const { status, outcome } = auction;
  if (oldSince !== null && (status === "open" || status === "scheduled")) {
    const time = clockTime(oldSince);
    const what = leader()?.own ? t("You led at {time}.", { time }) : hasBid ? t("You were outbid at {time}.", { time }) : t("Last updated at {time}.", { time });
    return ["muted", `${what} ${t("No updates since then.")}`];
  }
  if (status === "cancelled") {
    return ["muted", t("The auction was cancelled.")];
  }
  if (status === "ended") {
    if (!outcome?.sold) {
      return ["muted", outcome ? UNSOLD[outcome.reason] : t("Not sold.")];
    }
    const [winner, price] = [bidderName(outcome.winner), money(outcome.amount)];
    if (outcome.own || leader()?.own) {
      return ["good", t("✓ You won at {price}.", { price })];
    }
    return hasBid ? ["bad", t("✕ Sold to {winner} for {price}. You did not win.", { winner, price })] : ["muted", t("Sold to {winner} for {price}.", { winner, price })];
  }
  if (leader()?.own) {
    return ["good", t("✓ You lead the bidding.")];
  }
  if (status !== "open" || auction.own) {
    return null;
  }
  // There is always something, so that what is below stays where it is while a finger comes down on it.
  return hasBid ? ["bad", t("✕ You have been outbid.")] : ["muted", t("You have not bid.")];
}

function showStanding() {
  const standing = ownStanding();
  show(at("standing"), standing !== null);
  if (standing && at("standing").textContent !== standing[1]) {
    at("standing").className = `standing ${standing[0]}`;
    at("standing").textContent = standing[1];
  }
  const bid = withdrawable();
  show(at("withdraw"), bid !== null);
  at("withdraw").textContent = bid ? t("Withdraw my bid of {money}", { money: money(bid.amount) }) : t("Withdraw my bid");
}

/** The visitor's newest bid that stands, where the auction lets them take it back. */
function withdrawable() {
  const isAllowed = auction.status === "open" && auction.withdrawal === "while_open";
  return (isAllowed && bids.find((bid) => bid.own && !bid.withdrawn)) || null;
}

function showPrice() {
  const { outcome } = auction;
  const text = money(outcome?.sold ? outcome.amount : (auction.current_price ?? auction.starting_price));
  at("price-label").textContent = outcome?.sold ? t("Sold for") : auction.current_price ? t("Current bid") : t("Starting bid");
  if (at("price").textContent !== text) {
    const isFirst = at("price").textContent === "–";
    at("price").textContent = text;
    at("price").style.setProperty("--characters", String(text.length));
    if (!isFirst) {
      at("price").classList.add("flash");
      setTimeout(() => at("price").classList.remove("flash"), FLASH_MS);
    }
  }
  at("price-note").textContent = auction.reserve_met === null ? t("No reserve") : auction.reserve_met ? t("Reserve met") : t("Reserve not met");
}

function showBidding() {
  const isOpen = auction.status === "open";
  show(at("bidding"), isOpen && !auction.own);
  show(at("own-lot"), isOpen && Boolean(auction.own));
  at("minimum").textContent = t("At least {money}", { money: money(auction.minimum_next) });
  at("amount-label").textContent = t("Amount in {currency}", { currency: auction.currency });
  offerMinimum();
  showQuickBids();
}

/** Writes the least amount into the field, but never over what a person typed, nor while they are there. */
function offerMinimum() {
  const field = at("amount");
  const { amount } = auction.minimum_next;
  const isOurs = field.value === "" || field.value === inField(offer.amount);
  if (isOurs && document.activeElement !== field && field.value !== inField(amount)) {
    offer = { amount, before: isUnread() ? offer.before : offer.amount, at: performance.now() };
    field.value = inField(amount);
  }
  showIntention();
}

/** Whether the page has changed the amount in this very moment. */
const isUnread = () => performance.now() - offer.at < READING_MS;

/** The amount in the field, as the server takes it; null where it is none. */
function intended() {
  const { amount, currency } = auction.minimum_next;
  return typed(withoutSign(at("amount").value, currency), digitsOf(amount));
}

/** The button says what it does, and the hint whether that is enough. */
function showIntention() {
  const amount = intended();
  const { minimum_next: minimum, currency } = auction;
  const digits = digitsOf(minimum.amount);
  at("place").textContent = amount === null ? t("Place a binding bid") : t("Place a binding bid of {money}", { money: money({ amount, currency }) });
  at("minimum").classList.toggle("missed", amount !== null && minorOf(amount, digits) < minorOf(minimum.amount, digits));
}

/** The buttons stay, so that a press that has begun ends on the same one; one that is pressed keeps its amount. */
function showQuickBids() {
  const amounts = quickBids(auction.minimum_next, auction.increments);
  while (at("quick").children.length < amounts.length) {
    const button = make("button", { type: "button", class: "quick-bid" });
    button.addEventListener("click", () => {
      at("amount").value = inField(button.dataset.amount ?? "");
      showIntention();
      at("place").focus();
    });
    at("quick").append(button);
  }
  amounts.forEach((amount, place) => {
    const button = /** @type {HTMLElement} */ (at("quick").children[place]);
    if (!button.matches(":active")) {
      button.dataset.amount = amount.amount;
      const text = money(amount);
      button.textContent = text;
      button.ariaLabel = place === 0 ? t("Enter the minimum, {money}", { money: text }) : t("Enter {money}", { money: text });
    }
  });
}

/** @param {KnownBid} bid @param {boolean} isLeading */
function bidRow(bid, isLeading) {
  const name = bid.own ? t("You") : bidderName(bid.user_id);
  return make(
    "li",
    { class: [bid.own ? "own" : "", bid.withdrawn ? "withdrawn" : "", isLeading ? "leading" : ""].join(" ").trim() },
    make("span", { class: "who" }, name, isLeading ? make("span", { class: "badge good" }, auction.status === "ended" ? t("highest") : t("leads")) : null),
    make("span", { class: "amount" }, money(bid.amount), bid.withdrawn ? make("span", { class: "hint" }, " ", t("withdrawn")) : null),
    make("time", { class: "hint", datetime: bid.at }, clockTime(bid.at)),
  );
}

function showHistory() {
  const leading = leader();
  at("history").replaceChildren(...bids.slice(0, HISTORY_SHOWN_MAX).map((bid) => bidRow(bid, bid === leading)));
  at("count").textContent = auction.bids.toLocaleString(locale);
  show(at("no-bids"), isHistoryRead && bids.length === 0);
}

function showWatching() {
  const isAhead = (auction.status === "open" || auction.status === "scheduled") && !auction.own;
  show(at("watch"), isAhead);
  at("watch").ariaPressed = String(isWatching);
  if (!isAhead) {
    show(at("watching"), false);
  }
}

/** @param {boolean} isWanted */
async function watch(isWanted) {
  await watchLot(auctionId, isWanted);
  isWatching = isWanted;
  showWatching();
}

async function toggleWatching() {
  say(at("watch-message"), "info", "");
  try {
    // News finds nobody who is only this browser.
    if (!isWatching && !hasLogin() && (await offersAccounts())) {
      goToLogin();
    } else {
      await watch(!isWatching);
      // Not after a bid: the button that bids must stay where the finger is.
      show(at("watching"), isWatching);
    }
  } catch (error) {
    say(at("watch-message"), "error", failureText(error));
  }
}

async function recallWatching() {
  isWatching = (await isKnown()) && (await isWatched(auctionId));
  showWatching();
}

function showAll() {
  const [text, kind] = STATUS[auction.status];
  at("status").textContent = text;
  at("status").className = `badge ${kind}`;
  at("title").textContent = auction.title;
  at("category").textContent = auction.category;
  show(at("estimate"), Boolean(auction.estimate));
  at("estimate").textContent = auction.estimate ? estimateText(auction.estimate) : "";
  setTitle(auction.title);
  show(at("stand"), true);
  showPrice();
  showTimes();
  showStanding();
  showBidding();
  showHistory();
  showWatching();
  if (auction.outcome?.sold && (auction.own || auction.outcome.own || leader()?.own)) {
    offerInvoice(auctionId, Boolean(auction.own));
  }
  at("main").setAttribute("aria-busy", "false");
}

/** @param {KnownBid} bid */
function addBid(bid) {
  if (!bids.some((known) => known.bid_id === bid.bid_id)) {
    bids = [bid, ...bids].slice(0, HISTORY_SHOWN_MAX * 2);
  }
  hasBid ||= Boolean(bid.own);
}

async function readHistory() {
  try {
    /** @type {Page<Bid>} */
    const page = await grid.get(`/v1/auctions/${auctionId}/bids?limit=${HISTORY_SHOWN_MAX}`);
    const read = new Set(page.items.map((bid) => bid.bid_id));
    const top = page.items[0];
    // Events that came meanwhile are newer than what was read.
    const newer = bids.filter((bid) => !read.has(bid.bid_id) && (!top || bid.at >= top.at));
    bids = [...newer, ...page.items];
    hasBid ||= bids.some((bid) => bid.own && !bid.withdrawn);
    if (!hasBid && (await isKnown())) {
      /** @type {Page<OwnBid>} */
      const mine = await grid.get("/v1/me/bids?limit=1000");
      hasBid = mine.items.some((bid) => bid.auction_id === auctionId && !bid.withdrawn);
    }
    isHistoryRead = true;
    if (auction) {
      showAll();
    }
  } catch (error) {
    announce(failureText(error));
  }
}

async function readItem() {
  try {
    /** @type {Item} */
    const item = await grid.get(`/v1/items/${auction.item_id}`);
    at("description").textContent = item.description;
    show(at("description"), item.description !== "");
  } catch {
    // The auction goes on without a description.
  }
}

/** @type {{[Type in keyof AuctionEvents]?: (data: AuctionEvents[Type], message: Message) => void}} */
const EVENTS = {
  auction_started: (data) => {
    auction.status = "open";
    auction.start_time = data.start_time;
    announce(t("The auction is open."));
  },
  bid_placed: (data, message) => {
    const wasLeading = leader()?.own;
    Object.assign(auction, { current_price: data.current_price, minimum_next: data.minimum_next, bids: data.bids });
    if (auction.reserve_met !== null) {
      auction.reserve_met = data.reserve_met;
    }
    const time = new Date(message.timestamp ?? grid.serverNow()).toISOString();
    addBid({ bid_id: data.bid_id, user_id: data.user_id, amount: data.amount, at: time, withdrawn: false, own: data.own });
    if (wasLeading && !data.own) {
      say(at("bid-message"), "info", "");
      navigator.vibrate?.(150);
    }
  },
  bid_withdrawn: (data) => {
    Object.assign(auction, { current_price: data.current_price, minimum_next: data.minimum_next, bids: data.bids });
    bids = bids.map((bid) => (bid.bid_id === data.bid_id ? { ...bid, withdrawn: true } : bid));
    // Those that are older than what is shown are found by reading the history.
    hasBid = bids.some((bid) => bid.own && !bid.withdrawn);
    void readHistory();
  },
  auction_extended: (data) => {
    Object.assign(auction, { end_time: data.end_time, extensions: data.extensions });
    announce(t("Bidding was extended."));
  },
  auction_ended: (data) => {
    Object.assign(auction, { status: "ended", outcome: data });
    announce(t("The auction has ended."));
  },
  auction_cancelled: () => {
    auction.status = "cancelled";
  },
};

/** Whether a person means an amount, where it is far above the least. @param {string} amount */
async function isMeant(amount) {
  const { minimum_next: minimum, currency } = auction;
  const digits = digitsOf(minimum.amount);
  const [wanted, least] = [minorOf(amount, digits), minorOf(minimum.amount, digits)];
  if (wanted < least * FAR_ABOVE_TIMES) {
    return true;
  }
  const text = money({ amount, currency });
  at("sure-title").textContent = t("Do you mean {money}?", { money: text });
  at("sure-text").textContent = t("That is {count} times the minimum bid of {money}. If you are not outbid, your bid is the price that you pay.", { count: Number(wanted / least), money: money(minimum) });
  at("sure").textContent = t("Place a binding bid of {money}", { money: text });
  return (await answerOf(at("sure-dialog"))) === "bid";
}

/** @param {Event} submit */
async function placeBid(submit) {
  submit.preventDefault();
  const message = at("bid-message");
  const amount = intended();
  if (amount === null) {
    say(message, "error", t("Please enter an amount such as {amount}.", { amount: inField(auction.minimum_next.amount) }));
    at("amount").focus();
    return;
  }
  // Whoever presses in the moment in which the page changes the amount means the one before.
  const meant = at("amount").value === inField(offer.amount) && isUnread() && offer.before !== "" ? offer.before : amount;
  if (await isMeant(meant)) {
    await bid(meant);
  }
}

/** @param {string} amount */
async function bid(amount) {
  const message = at("bid-message");
  at("place").disabled = true;
  // Sent ahead of the bid and not waited for: in a lot's last second nothing may hold a bid up.
  watch(true).catch(() => {});
  try {
    const reply = await grid.placeBid(auctionId, amount);
    const placed = { money: money(reply.amount) };
    say(message, "good", reply.rank === 1 ? t("Your bid of {money} is in.", placed) : t("Your bid of {money} is in, but another bidder is ahead.", placed));
    // What was typed has served: the field follows the least amount again.
    at("amount").blur();
    at("amount").value = "";
    offerMinimum();
  } catch (error) {
    const minimum = error instanceof BidTooLow && error.minimum;
    say(message, "error", minimum ? t("Too low: at least {money}.", { money: money({ amount: minimum, currency: auction.currency }) }) : failureText(error));
    if (at("amount").value === inField(offer.amount)) {
      // Nobody has typed it: the field goes on with the least amount.
      at("amount").blur();
    }
  } finally {
    at("place").disabled = false;
  }
}

async function withdraw() {
  const bid = withdrawable();
  if (bid === null) {
    return;
  }
  at("withdraw-title").textContent = t("Withdraw your bid of {money}?", { money: money(bid.amount) });
  if ((await answerOf(at("withdraw-dialog"))) !== "withdraw") {
    return;
  }
  at("withdraw").disabled = true;
  try {
    await grid.withdrawBid(auctionId, bid.bid_id, { key: `withdraw-${bid.bid_id}` });
    say(at("bid-message"), "info", t("Your bid of {money} is withdrawn.", { money: money(bid.amount) }));
  } catch (error) {
    say(at("bid-message"), "error", failureText(error));
  } finally {
    at("withdraw").disabled = false;
  }
}

startPage();
onOld((isOld) => {
  oldSince = isOld ? grid.serverNow() - Math.max(grid.silentMs, STALE_NOTICE_MS) : null;
  if (auction) {
    showStanding();
  }
});
at("bid-form").addEventListener("submit", placeBid);
at("amount").addEventListener("input", () => auction && showIntention());
// Who has emptied the field and then presses the button has named no amount.
at("amount").addEventListener("blur", () => auction && at("amount").value !== "" && offerMinimum());
at("withdraw").addEventListener("click", withdraw);
at("watch").addEventListener("click", toggleWatching);
grid.watchAuction(auctionId, {
  onSnapshot: (data) => {
    const isFirst = !auction;
    auction = data;
    showAll();
    void readHistory();
    if (isFirst) {
      void readItem();
      // Without the gateway the lot is shown as not watched.
      recallWatching().catch(() => {});
    }
  },
  onEvent: (type, data, message) => {
    if (auction) {
      EVENTS[type]?.(data, message);
      showAll();
    }
  },
  onError: (error) => {
    say(at("missing"), "error", error.code === "bad_request" ? t("This auction was not found.") : failureText(error));
    at("main").setAttribute("aria-busy", "false");
    at("status").textContent = t("Not found");
  },
});
