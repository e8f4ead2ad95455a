/** The clerk's console: the ring's state, its next lots, its history and its last results, around the keys of clerkkeys.js. */
import { ringAddress, sellingAddress } from "../addresses.js";
import { ClerkBook } from "./clerkbook.js";
import { askMessage, askStream, showEncoderKey } from "./clerkdialogs.js";
import { ClerkKeys } from "./clerkkeys.js";
import { refill } from "../../common/elements.js";
import { askFloorBidder } from "../office/floorbidder.js";
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { show as money } from "../../common/money.js";
import { startOwnPage, withRole } from "../../common/ownpage.js";
import { at, Countdown, duration, failureText, grid, make, say, show } from "../../common/page.js";
import { Publisher } from "./publisher.js";
import { rereading } from "../../common/rereading.js";
import { Ring } from "./ring.js";
import { showPhoto } from "./ringboard.js";
import { stepPrice, stepText } from "./ringwords.js";
import { StaffBoard } from "./staffboard.js";
import { StreamCheck } from "./streamcheck.js";
import { moment } from "../../common/times.js";

const STEPS_SHOWN = 5;
const RESULTS_SHOWN = 5;
const HISTORY_PAUSE_MS = 200;
/** Another clerk's `keep_open` and the end of a timed lot make no step in this ring, so the sale's end is polled. */
const ENDING_PERIOD_MS = 5_000;

const ring = new Ring({ onChange: showRing, onStep: (step) => keys.desk.takeStep(step) });
const board = new StaffBoard(ring);
const book = new ClerkBook(ring);
const keys = new ClerkKeys(ring, board, book, [
  { key: "m", label: t("Message to bidders"), run: () => askMessage(ring) },
  { key: "d", label: t("Register a floor bidder"), run: () => askFloorBidder(ring.sale.id, at("clerk-registered")) },
]);
/** @type {StreamCheck} */
const check = new StreamCheck(ring, () => publisher.isOnAir);
const publisher = new Publisher(ring, () => check.isArriving);
const ending = new Countdown({ tick: (leftMs) => write(at("clerk-ending"), t("The sale ends in {time}, and is then invoiced. Press O to keep it open.", { time: duration(leftMs) })) });
let historyStep = 0;
// The history is a convenience: if it cannot be read, the next step tries again.
const readHistory = rereading(showHistory, () => {}, HISTORY_PAUSE_MS);

async function showHistory() {
  const { steps } = await ring.readLot(ring.lot);
  const rows = steps.slice(0, STEPS_SHOWN).map((step) => make("li", { class: step.is_undone ? "ring-undone" : "" }, make("span", { class: "who" }, stepText(step)), make("span", { class: "amount" }, stepPrice(step))));
  refill(at("clerk-steps"), rows);
}

function showQueue() {
  const rows = ring.queue.next.flatMap((lot) => {
    const about = ring.about(lot);
    const click = () => about && keys.open(lot, about.label);
    return about ? [make("li", {}, make("button", { type: "button", "data-lot": lot, click }, make("b", {}, about.label), " ", make("bdi", {}, about.title)))] : [];
  });
  refill(at("clerk-next"), rows);
  write(at("clerk-waiting"), t("{count} lots", { count: ring.queue.waiting }));
}

function showResults() {
  const rows = book.results.slice(0, RESULTS_SHOWN).map(({ label, now: { state, leader, price } }) => {
    const isSold = state === "sold" && leader !== undefined;
    const outcome = isSold ? book.describe(leader) : state === "passed" ? t("Unsold") : state === "unpaid" ? t("Not paid") : t("Withdrawn");
    const amount = make("span", { class: "amount" }, isSold && price ? money(price) : "");
    return make("li", { class: "clerk-result" }, make("b", {}, t("Lot {label}", { label })), amount, make("bdi", { class: "who" }, outcome));
  });
  refill(at("clerk-results"), rows);
}

function showEnding() {
  const { sale_ends_at: end, kept_open_until: kept } = ring.sale.head?.stage === "open" ? ring.ending : {};
  ending.at = end && !kept ? end : null;
  if (kept || !end) {
    write(at("clerk-ending"), kept ? t("The sale stays open until {time}. Press E to end it.", { time: moment(kept, grid.serverNow()) }) : "");
  }
}

function showRing() {
  const about = board.show();
  const { shown: now, increment } = ring;
  showPhoto(at("clerk-photo"), about?.pictures?.[0], "small");
  write(at("clerk-buyer"), book.nameOf(now?.leader));
  write(at("clerk-increment"), increment && ring.isCalled ? t("Increment set to {money}", { money: money(increment) }) : "");
  keys.show();
  showQueue();
  showResults();
  showEnding();
  check.start();
  publisher.follow();
  const others = ring.all.filter((number) => number !== ring.number);
  refill(at("clerk-rings"), others.map((number) => make("a", { href: withRole(ringAddress("clerk", ring.sale.id, number)) }, t("Ring {number}", { number }))));
  show(at("clerk-rings"), others.length > 0);
  if (ring.currentLot && ring.currentLot.step !== historyStep) {
    historyStep = ring.currentLot.step;
    void readHistory();
  }
}

document.body.classList.add("webcast-bare");
at("clerk-screen").href = ringAddress("screen", ring.sale.id, ring.number);
at("clerk-room").href = ringAddress("live", ring.sale.id, ring.number);
at("publish-camera").addEventListener("click", () => publisher.start("camera"));
at("publish-test").addEventListener("click", () => publisher.start("test"));
at("publish-stop").addEventListener("click", () => publisher.stop());
at("publish-encoder").addEventListener("click", () => void showEncoderKey(ring).catch((error) => say(at("publish-state"), "error", failureText(error))));
at("publish-external").addEventListener("click", () => void askStream(ring));
setInterval(() => ring.isCurrent && ring.sale.head?.stage === "open" && !ring.isCalled && ring.queue.waiting === 0 && ring.readSoon(), ENDING_PERIOD_MS);
startOwnPage(() => {
  at("clerk-office").href = withRole(sellingAddress(ring.sale.id));
  at("clerk-auctioneer").href = withRole(ringAddress("auctioneer", ring.sale.id, ring.number));
  return board.start();
});
