/**
 * An event's page: its hall and the basket. The seats' states come with one subscription, and what the organiser says with another,
 * which names the version of the hall to read. They come in any order; the hall is drawn when all three are here.
 */
/**
 * @import { PhasePrices, SaleRules, Show } from "../../../../client/npm/calls.js"
 * @import { WaitingRoom } from "../queue/queue.js"
 * @import { CompactSnapshot, EventDescription, EventLayout, EventSnapshot, SeatMapEvents } from "../../../../client/npm/spacegrid.js"
 */
import { t } from "../../common/language.js";
import { askAddress } from "../../desk/about.js";
import { goToLogin, isPassing, onSession } from "../../accounts/identity.js";
import { NEW_GUEST_AS, storedSession } from "../../accounts/storedlogin.js";
import { useLoginDialog } from "../../accounts/visitor.js";
import { answerOf, at, codeOf, failureText, grid, idInAddress, say, sayForNow, setTitle, show, startPage } from "../../common/page.js";
import { store, stored, tab } from "../../common/storage.js";
import { hasEnded, when } from "../../common/times.js";
import { Basket } from "./basket.js";
import { BestForm } from "./bestform.js";
import { mayBeOutdated } from "./cachedevent.js";
import { freeWords, HallView } from "../hall/hallview.js";
import { openDeadlines, policyText } from "./returnpolicy.js";
import { phaseOf, pricesIn, showBadge, showSale, stageOf, write } from "./salestate.js";

const LAYOUT_DEADLINE_MS = 60_000;
/** All who watch hear of an edit at once: they ask for the hall over so long. */
const LAYOUT_SPREAD_MS = 2_000;
const LAYOUT_AGAIN_MS = 5_000;
const TICK_MS = 250;
const MARKER_CACHED_S = 1.5;
/** The rate of seat updates in a hidden tab and in the waiting room, where no seat can be chosen. */
const IDLE_UPDATES_PER_S = 0.2;
/** A change of rate costs a request, which a brief absence is not worth. */
const IDLE_AFTER_MS = 3_000;

const eventId = idInAddress();
at("ask").href = askAddress({ kind: "event", id: eventId });
/** With the edits since it was read. @type {(EventDescription & {off_sale_at?: string | null}) | null} */
let event = null;
/** Null of a grid that knows no edits yet. @type {Show | null | undefined} */
let told;
/** @type {EventLayout | null} */
let layout = null;
/** @type {CompactSnapshot | EventSnapshot | null} */
let snapshot = null;
let isReadingLayout = false;
/** The version of the hall that is drawn, and its landmarks. */
let drawn = "";
/** What the shown prices are taken from. @type {{of: Show | null, phase?: PhasePrices}} */
let pricing = { of: null };
let isCancelled = false;
/** @type {SaleRules | null} */
let saleRules = null;
/** What the rules said of a move and of the hall's clocks when the event was read for them. */
let shownTiming = "";
/** @type {WaitingRoom | null} */
let queue = null;

/** @type {HallView} */
const hall = new HallView(at("hall"), {
  id: "seats",
  marks: ["picked", "mine", "ticket"],
  canPick: (seat) => seat.state === "available",
  onPick: (seats) => basket.toggle(seats),
});
const basket = new Basket({ eventId, hall, onNotAdmitted: () => void loadQueue() });
const best = new BestForm(eventId, hall);

/** @param {unknown} error */
const complain = (error) => say(at("missing"), "error", failureText(error));

function showTitle() {
  setTitle([queue?.titleMark, event?.name ?? t("Tickets")].filter(Boolean).join(" "));
}

function setPace() {
  const isIdle = () => document.hidden || queue?.isClosed;
  isIdle() ? setTimeout(() => isIdle() && seatUpdates.setUpdatesPerS(IDLE_UPDATES_PER_S), IDLE_AFTER_MS) : seatUpdates.setUpdatesPerS();
}

async function loadQueue() {
  const onChange = () => {
    basket.admit(!queue?.isClosed, queue?.pass);
    show(at("map-closed"), Boolean(queue?.isClosed && !queue.isOver));
    queue?.marker?.presale && at("price-code-part").setAttribute("open", "");
    setPace();
    showTitle();
  };
  try {
    const { shopQueue } = await import("../queue/shopqueue.js");
    queue ??= shopQueue(eventId, onChange);
    await queue.load();
  } catch (error) {
    complain(error);
  }
}

/** Says that the event does not take place, and why; nothing can be bought. @param {string} [reason] */
function showCancelled(reason) {
  isCancelled = true;
  showBadge(t("Cancelled"), "bad");
  at("main").classList.add("cancelled");
  at("on-sale").textContent = "";
  show(at("phase"), false);
  say(at("missing"), "error", [t("This event is cancelled."), reason, t("Tickets paid for on this site are refunded automatically.")].filter(Boolean).join(" "));
}

/** Shows the prices that hold now by what an edit says. @param {Show | null} of */
function showPrices(of, before = basket.choice.total) {
  pricing = { of, phase: phaseOf(of) };
  hall.setPrices(pricesIn(of, pricing.phase));
  best.show();
  basket.pricesChanged(before);
}

/** What changes with the clock: the sale begins and ends, and so do its phases. */
function tick() {
  if (phaseOf(pricing.of) !== pricing.phase) {
    showPrices(pricing.of);
  }
  if (event && !isCancelled) {
    showSale(event, pricing.phase, drawn !== "" && hall.venue.available === 0 && queue?.marker?.state !== "seats_held");
    // The queue says that the on-sale may continue.
    show(at("on-sale"), queue?.marker?.state !== "stopped");
    const stage = stageOf(event);
    told?.draft && showBadge(t("Draft"), "");
    show(at("draft"), Boolean(told?.draft));
    show(at("tickets-expired"), hasEnded(event.starts_at, told?.about.ends_at, grid.serverNow()));
    const policy = saleRules && stage !== "closed" ? policyText(openDeadlines(saleRules, event.starts_at, grid.serverNow()), event.time_zone) : "";
    [at("return-policy"), at("return-policy-due")].forEach((element) => write(element, policy));
    show(at("available"), stage !== "closed");
    basket.setStage(stage);
  }
}

function showCounts() {
  at("available").textContent = drawn ? freeWords(hall.venue.available, hall.venue.total) : "";
}

/** What the map can do without, once it is there. @param {Show} now */
async function showRest(now) {
  if (basket.reductions || now.groups.length > 0 || now.takes_codes) {
    const { Reductions } = await import("./reductions.js");
    basket.reductions ??= new Reductions(basket);
    basket.reductions.offer(told ?? now);
  }
  if (!at("about-event").hidden || Object.keys(now.about).some((key) => key !== "landmarks")) {
    const { showAbout } = await import("./eventabout.js");
    show(at("about-event"), true);
    showAbout(at("about-event"), told ?? now, event?.time_zone);
  }
}

/** Draws the hall and its prices, where what is known of them fits together. */
function showHall() {
  // With its version in the URL, a cache can serve the layout.
  if (!layout && (told !== undefined || event?.show)) {
    void readLayout(0);
  }
  if (told === undefined || !layout || !snapshot) {
    return;
  }
  const isBehind = (layout.version ?? 0) < (told?.hall_version ?? 0);
  if (isBehind) {
    void readLayout(Math.random() * LAYOUT_SPREAD_MS);
  }
  // Until the new hall is here, the old one keeps its own prices.
  if (isBehind && drawn) {
    return;
  }
  const landmarks = told?.about.landmarks;
  const version = JSON.stringify([layout.version, landmarks]);
  const before = { total: basket.choice.total, count: basket.picked.size };
  if (version !== drawn) {
    drawn = version;
    hall.show({ sections: layout.sections, landmarks, currency: snapshot.currency });
    basket.hallChanged();
  }
  showPrices(told, basket.picked.size === before.count ? before.total : null);
  showCounts();
  tick();
  show(at("loading"), false);
  at("main").setAttribute("aria-busy", "false");
  told && showRest(told).catch(complain);
}

/** @param {number} afterMs */
async function readLayout(afterMs) {
  if (isReadingLayout) {
    return;
  }
  isReadingLayout = true;
  afterMs > 0 && (await new Promise((done) => setTimeout(done, afterMs)));
  try {
    const known = told ?? event?.show;
    layout = await grid.get(`/v1/events/${eventId}/layout${known ? `?version=${known.hall_version}` : ""}`, { deadlineMs: LAYOUT_DEADLINE_MS });
    isReadingLayout = false;
    showHall();
  } catch (error) {
    isReadingLayout = false;
    // Of a wrong address, reading the event tells.
    if (snapshot || !["not_found", "bad_request"].includes(codeOf(error))) {
      void readLayout(LAYOUT_AGAIN_MS + Math.random() * LAYOUT_SPREAD_MS);
    }
  }
}

function showEvent() {
  if (!event) {
    return;
  }
  showTitle();
  at("name").textContent = event.name;
  at("date").textContent = when(event.starts_at, event.time_zone);
  at("place").textContent = [event.artist, event.venue].filter(Boolean).join(" · ");
  at("quantity").max = at("wheelchairs").max = String(event.max_seats_per_buyer);
  basket.holdSeconds = event.hold_seconds;
  basket.seatsMax = event.max_seats_per_buyer;
  // Why is said with the rules.
  if (event.cancelled && !isCancelled) {
    showCancelled();
  }
  tick();
}

/** @param {Show} edited */
function termsOf({ name, artist, venue, starts_at, on_sale_at, off_sale_at, max_seats_per_buyer, hold_seconds }) {
  return { name, artist, venue, starts_at, on_sale_at, off_sale_at, max_seats_per_buyer, hold_seconds };
}

/** @param {Show} edited */
function takeShow(edited) {
  if (told && edited.version < told.version) {
    return;
  }
  // The marker tells whether the edit has stopped the visitor's turn, once its cached copy has expired.
  told && queue?.pass && queue.pollIn(MARKER_CACHED_S);
  told = edited;
  event &&= { ...event, ...termsOf(edited) };
  showEvent();
  showHall();
}

/** Returns whether there is such an event. */
async function readEvent(query = "") {
  try {
    /** @type {EventDescription} */
    const read = await grid.get(`/v1/events/${eventId}${query}`);
    event = { ...read, off_sale_at: read.show?.off_sale_at, ...(told && told.version > (read.show?.version ?? 0) ? termsOf(told) : {}) };
  } catch (error) {
    say(at("missing"), "error", codeOf(error) === "bad_request" ? t("This event was not found.") : failureText(error));
    event || showBadge(t("Not found"), "");
    at("main").classList.toggle("unlisted", !event && codeOf(error) === "not_found");
    return false;
  }
  showEvent();
  showHall();
  if (event.waiting_room && !isCancelled && !queue) {
    void loadQueue();
  }
  return true;
}

/** Takes in that the event is cancelled, moved or told by other clocks. @param {SaleRules | null} rules */
async function takeRules(rules) {
  const isFirst = saleRules === null;
  saleRules = rules ?? {};
  if (rules?.cancelled) {
    showCancelled(rules.cancelled.reason);
  }
  const timing = [rules?.moved?.at, rules?.time_zone].filter(Boolean).join(" ");
  const isTimingKnown = (await firstRead) && isFirst && event && !mayBeOutdated(event, rules ?? {}, grid.serverNow());
  if (isTimingKnown || (timing !== shownTiming && (await readEvent()))) {
    shownTiming = timing;
  }
}

/** @param {CompactSnapshot | EventSnapshot} data */
function takeSnapshot(data) {
  snapshot = data;
  hall.setStates(data.sections);
  if (drawn) {
    showCounts();
    // Of all who watch, only those ask who have something to lose.
    hall.map.marks.size > 0 && void basket.askWhose();
  } else {
    showHall();
  }
}

/** @type {{[Type in keyof SeatMapEvents]?: (data: SeatMapEvents[Type]) => void}} */
const EVENTS = {
  hold_expired: (data) => basket.holdExpired(data.hold_id),
};

startPage();
useLoginDialog(async (login) => {
  const offer = () => JSON.stringify([basket.seatsText([...basket.picked]), basket.choice.total, best.prices.map(hall.map.priceNow)]);
  const before = drawn && !queue?.isClosed && offer();
  const { askForLogin } = await import("../../accounts/logindialog.js");
  const isLoggedIn = await askForLogin(login);
  if (isLoggedIn && before && before !== offer()) {
    sayForNow(at("basket-message"), "error", t("Seats or prices changed while you were logging in. Please check your selection."));
    return false;
  }
  return isLoggedIn;
});
onSession(async (what) => {
  if (what === "logged_in" && !(await firstRead)) {
    // It may be a draft that this user can see.
    location.reload();
  } else if (what === "logged_in") {
    basket.showBuyerHint();
    // A new guest has no holds or tickets.
    if (!isPassing()) {
      void basket.load();
      void queue?.load();
    }
  }
});
// Holds belong to the guest's user ID, which an existing account does not take over.
at("frame-login").addEventListener("click", (click) => {
  if (basket.payable.length > 0) {
    click.stopImmediatePropagation();
    void answerOf(at("finish-dialog")).then((answer) => answer === "leave" && goToLogin());
  }
}, { capture: true });
hall.box.append(at("loading"));
hall.tools.prepend(at("map-head"));
at("best-form").addEventListener("submit", (submit) => {
  submit.preventDefault();
  try {
    void basket.take(best.wish(), at("best-message"));
  } catch (error) {
    say(at("best-message"), "error", failureText(error));
  }
});
setInterval(tick, TICK_MS);
const firstRead = readEvent("?read=stale");
// Each of these lists queries every partition.
(isPassing() && stored(tab, NEW_GUEST_AS) === storedSession()?.token) || void basket.load();
store(tab, NEW_GUEST_AS, null);
grid.watchRules(eventId, {
  onSnapshot: takeRules,
  onEvent: (_, { rules }) => takeRules(rules),
  onError: () => {
    // Of a wrong address the seats' topic tells; a gateway of an older build refuses seats of a cancelled event all the same.
  },
});
grid.watchShow(eventId, {
  onSnapshot: takeShow,
  onEvent: (_, edited) => takeShow(edited),
  onError: () => {
    // While a grid is upgraded there is no such topic, and the list's prices hold.
    told ??= null;
    showHall();
  },
});
const seatUpdates = grid.watchSeatMap(eventId, {
  onSnapshot: takeSnapshot,
  onEvent: (type, data) => {
    hall.applySeatUpdate(type, data).forEach(([label, state]) => basket.seatChanged(label, state));
    showCounts();
    EVENTS[type]?.(data);
  },
  onError: (error) => {
    if (error.code !== "not_found" && error.code !== "bad_request") {
      complain(error);
    }
    show(at("loading"), false);
  },
});
document.addEventListener("visibilitychange", setPace);
setPace();
