/** The clerk's console: the ring's state, its next lots and its history, around the keys of clerkkeys.js. */
import { ringAddress, sellingAddress } from "./addresses.js";
import { askMessage, askStream, showEncoderKey } from "./clerkdialogs.js";
import { ClerkKeys } from "./clerkkeys.js";
import { refill } from "./elements.js";
import { askFloorBidder } from "./floorbidder.js";
import { t } from "./language.js";
import { write } from "./livetext.js";
import { startOwnPage, withRole } from "./ownpage.js";
import { at, failureText, make, say, show } from "./page.js";
import { Publisher } from "./publisher.js";
import { rereading } from "./rereading.js";
import { Ring } from "./ring.js";
import { stepPrice, stepText } from "./ringwords.js";
import { StaffBoard } from "./staffboard.js";

const STEPS_SHOWN = 5;
const HISTORY_PAUSE_MS = 200;

const ring = new Ring({ onChange: showRing, onStep: (step) => keys.takeStep(step) });
const board = new StaffBoard(ring);
const keys = new ClerkKeys(ring, board, [
  { key: "m", label: t("Message to bidders"), run: () => askMessage(ring) },
  { key: "d", label: t("Register a floor bidder"), run: () => askFloorBidder(ring.sale.id, at("clerk-registered")) },
]);
const publisher = new Publisher(ring);
let historyStep = 0;
// The history is a convenience: if it cannot be read, the next step tries again.
const readHistory = rereading(showHistory, () => {}, HISTORY_PAUSE_MS);

async function showHistory() {
  const { steps } = await ring.readLot(ring.lot);
  const rows = steps.slice(0, STEPS_SHOWN).map((step) => make("li", {}, make("span", { class: "who" }, stepText(step)), make("span", { class: "amount" }, stepPrice(step))));
  refill(at("clerk-steps"), rows);
}

function showQueue() {
  const rows = ring.queue.next.flatMap((lot) => {
    const about = ring.about(lot);
    const click = () => void keys.send({ action: "open", lot });
    return about ? [make("li", {}, make("button", { type: "button", "data-lot": lot, click }, make("b", {}, about.label), " ", make("bdi", {}, about.title)))] : [];
  });
  refill(at("clerk-next"), rows);
  write(at("clerk-waiting"), t("{count} lots", { count: ring.queue.waiting }));
}

function showRing() {
  board.show();
  keys.show();
  showQueue();
  const others = ring.all.filter((number) => number !== ring.number);
  refill(at("clerk-rings"), others.map((number) => make("a", { href: withRole(ringAddress("clerk", ring.sale.id, number)) }, t("Ring {number}", { number }))));
  show(at("clerk-rings"), others.length > 0);
  if (ring.now && ring.now.step !== historyStep) {
    historyStep = ring.now.step;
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
startOwnPage(() => {
  at("clerk-office").href = withRole(sellingAddress(ring.sale.id));
  at("clerk-auctioneer").href = withRole(ringAddress("auctioneer", ring.sale.id, ring.number));
  return board.start();
});
