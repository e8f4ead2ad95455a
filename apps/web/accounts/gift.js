/** The page that a transfer link opens: shows the offered ticket or money, and lets the recipient accept or decline. */
/** @import { OfferedGift } from "../../../client/npm/calls.js" */
/** @import { EventDescription } from "../../../client/npm/spacegrid.js" */
import { attempt } from "./forms.js";
import { goToLogin, goToRegister, hasLogin, isKnown, isPassing, offersAccounts } from "./identity.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";
import { at, codeOf, failureText, grid, say, show, startPage } from "../common/page.js";
import { eventSeatName, learnRows } from "../payments/paying.js";
import { when } from "../common/times.js";

/** Interval and maximum number of polls for an accepted ticket to arrive. */
const LOOK_PERIOD_MS = 500;
const LOOKS_MAX = 60;

const link = location.hash.slice(1);
/** Whether this visitor accepted the transfer. */
let isMine = false;

/** @returns {Promise<OfferedGift>} */
const read = () => grid.get(`/v1/gift?${new URLSearchParams({ link })}`);

/** @param {OfferedGift} gift @returns {["good" | "info" | "error", string]} */
function standing({ state }) {
  /** @type {Record<OfferedGift["state"], ["good" | "info" | "error", string]>} */
  const texts = {
    offered: ["info", ""],
    taking: ["info", t("The ticket is being transferred…")],
    accepted: isMine ? ["good", t("Transfer accepted.")] : ["info", t("This transfer has already been accepted.")],
    declined: ["info", t("This transfer was declined.")],
    withdrawn: ["info", t("The sender has cancelled this transfer.")],
    lapsed: ["info", t("This transfer has expired. Please ask the sender for a new one.")],
    failed: ["error", t("This ticket can no longer be transferred. Please contact the sender.")],
  };
  return texts[state];
}

/** @param {OfferedGift} gift */
function showState(gift) {
  say(at("gift-state"), ...standing(gift));
  show(at("gift-deeds"), gift.state === "offered");
  show(at("gift-next"), gift.state !== "offered");
  if (gift.state === "accepted" || gift.state === "taking") {
    at("gift-next").href = gift.ticket ? "/orders" : "/wallets";
    at("gift-next").textContent = gift.ticket ? t("Your tickets") : t("Your wallet");
    at("gift-next").classList.add("primary");
  }
}

/** @param {OfferedGift} gift */
async function showGift(gift) {
  const { ticket, from_name: name } = gift;
  if (ticket) {
    at("gift-title").textContent = name ? t("{name} has sent you a ticket", { name }) : t("A ticket for you");
    await learnRows(ticket.event_id);
    at("gift-detail").textContent = eventSeatName(ticket.event_id, ticket.seat);
    /** If the event cannot be loaded, the seat is still shown. @type {EventDescription | null} */
    const event = await grid.get(`/v1/events/${ticket.event_id}?read=stale`).catch(() => null);
    at("gift-name").textContent = event?.name ?? t("Ticket");
    at("gift-when").textContent = event ? `${when(event.starts_at, event.time_zone)} · ${event.venue}` : "";
    say(at("gift-message"), "error", event?.cancelled ? t("This event is cancelled.") : "");
  } else if (gift.money) {
    at("gift-title").textContent = name ? t("{name} has sent you money", { name }) : t("Money for you");
    at("gift-name").textContent = money(gift.money);
    at("gift-when").textContent = t("The money will be added to your wallet.");
  }
  at("gift-until").textContent = t("Accept by {time}", { time: when(gift.until) });
  show(at("gift-what"), true);
  showState(gift);
}

/** @param {boolean} decline */
async function take(decline) {
  /** @type {OfferedGift} */
  let gift;
  try {
    gift = await grid.post("/v1/gifts/take", { link, decline });
    isMine = !decline;
  } catch (error) {
    if (codeOf(error) !== "gift_ended") {
      throw error;
    }
    gift = await read();
  }
  showState(gift);
  for (let looks = 0; gift.state === "taking" && looks < LOOKS_MAX; looks += 1) {
    await new Promise((done) => setTimeout(done, LOOK_PERIOD_MS));
    gift = await read();
    showState(gift);
  }
  at("gift-next").focus();
}

async function start() {
  const [known, hasAccounts] = [await isKnown(), await offersAccounts()];
  // A guest user ID exists only in this browser. If it were lost, the accepted ticket or money would be lost too.
  const mayAccept = hasAccounts ? hasLogin() && !isPassing() : known;
  show(at("gift-enter"), !mayAccept);
  show(at("gift-accept"), mayAccept);
  show(at("gift-decline"), known);
  at("gift-enter").addEventListener("click", hasAccounts ? goToRegister : goToLogin);
  at("gift-accept").addEventListener("click", () => attempt(at("gift-message"), () => take(false)));
  at("gift-decline").addEventListener("click", () => attempt(at("gift-message"), () => take(true)));
  await showGift(await read());
}

/** @param {unknown} error */
function failed(error) {
  const isWrong = ["not_found", "bad_request", "forbidden"].includes(codeOf(error));
  say(at("gift-message"), "error", isWrong ? t("This link is incomplete or has expired. Please ask the sender for a new one.") : failureText(error));
}

startPage();
addEventListener("hashchange", () => location.hash !== "#main" && location.reload());
void start()
  .catch(failed)
  .finally(() => at("main").setAttribute("aria-busy", "false"));
