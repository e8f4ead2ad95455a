/**
 * What all pages share: the client, the header, the banner about the connection, messages and countdowns.
 */
/** @import { OwnRequest, OwnRequestChanged } from "./calls.js" */
import { Spacegrid, SpacegridError } from "./spacegrid.js";
import { forgetTexts } from "./storage.js";
import { description, forget, goToLogin, identity, isByLink, isKnown, isPassing, leave, logOut, onSession, rename, rise, visitorName } from "./identity.js";

/** A banner about the connection is worth reading only when the cut is not over at once. */
const BANNER_AFTER_MS = 400;
const SECOND_MS = 1_000;
/** How long it takes to read what passes. */
const PASSING_MS = 20 * SECOND_MS;

export const grid = new Spacegrid({ identity: identity() });

/**
 * The element of an id. `Ids` is made of the pages' HTML by scripts/lint.
 * @type {<Id extends keyof Ids>(id: Id) => Ids[Id]}
 */
export const at = (id) => /** @type {any} */ (document.getElementById(id));

/**
 * A new element: `make("a", {href: "/", class: "card"}, "text", child)`.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number | boolean | (() => void)>} attributes
 * @param {...(Node | string | null)} children
 */
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value === true) {
      element.setAttribute(name, "");
    } else if (typeof value === "function") {
      element.addEventListener(name, value);
    } else if (value !== false) {
      element.setAttribute(name, String(value));
    }
  }
  element.append(...children.filter((child) => child !== null));
  return element;
}

/** Shows or hides. @param {Element} element @param {boolean} isShown */
export function show(element, isShown) {
  element.toggleAttribute("hidden", !isShown);
}

/** Says something to those who listen rather than look. @param {string} text */
export function announce(text) {
  at("announcer").textContent = text;
}

/** A message by a form. @param {HTMLElement} element @param {"error" | "good" | "info"} kind @param {string} text */
export function say(element, kind, text) {
  element.className = `message ${kind}`;
  element.textContent = text;
  show(element, text !== "");
}

/** A message of something that passes: it goes by itself, unless another has taken its place. @type {typeof say} */
export function sayForNow(element, kind, text) {
  say(element, kind, text);
  setTimeout(() => element.textContent === text && say(element, kind, ""), PASSING_MS);
}

/** What a dialog was answered; the empty text where it was only closed. @param {HTMLDialogElement} dialog */
export function answerOf(dialog) {
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((done) => dialog.addEventListener("close", () => done(dialog.returnValue), { once: true }));
}

/** The id in /auction/ID or /event/ID. */
export function idInAddress() {
  return decodeURIComponent(location.pathname.split("/")[2] ?? "");
}

/** @type {Record<string, string>} */
const FAILURES = {
  unauthenticated: "You need to log in for this.",
  forbidden: "You may not do this.",
  not_found: "There is nothing at this address.",
  waiting_room_required: "It is not your turn yet: this sale has a waiting room.",
  waiting_room_full: "The waiting room is full and takes nobody else.",
  sold_out: "Everything is sold.",
  auction_not_open: "The auction is not open.",
  own_bid_leads: "Your bid leads already.",
  hold_expired: "Your time ran out and the seats went back on sale. Please choose again.",
  insufficient_funds: "There is not enough money in the wallet.",
  quote_ended: "The offer has run out. Ask for a new one.",
  ticket_ended: "This ticket is good no more.",
  already_let_in: "Somebody has come in with this ticket.",
  not_let_in: "Nobody has come in with this ticket.",
  unreadable_code: "This cannot be read as a ticket's code.",
  returns_closed: "Tickets of this event cannot be given back now.",
  event_cancelled: "The event is cancelled.",
  event_over: "The event is over.",
  request_ended: "This request is over. You can ask something new.",
  too_many_open: "Many of your requests are open. Say of one that it is settled, or wait for an answer.",
  chat_full: "This request is as long as it can be. Ask something new, and name this one there.",
  already_taken: "Somebody else has it and answers.",
  not_present: "They are not there just now. Choose somebody who is.",
  payment_disputed: "The buyer's bank was asked to take the money back. Until it has decided, nothing can be done with this ticket.",
  wrong_code: "This code is wrong or too old. Have another one sent.",
  too_many_codes: "Many codes were sent already. Please try again in an hour.",
  hold_not_found: "These seats are no longer held for you.",
  rate_limited: "That was a lot at once. Please wait a moment.",
  overloaded: "Many people are asking just now. Please try again in a moment.",
  unavailable: "The service is interrupted for a moment. Please try again.",
  deadline_exceeded: "No answer came in time. Try again: it will not count twice.",
  too_many_requests: "Please wait for the answers to your last clicks.",
};

/** The code of a request's failure; of any other error none. @param {unknown} error */
export const codeOf = (error) => (error instanceof SpacegridError ? error.code : "");

/** An error as text for people. @param {unknown} error */
export function failureText(error) {
  const { message } = /** @type {Error} */ (error);
  // A field that is wrong is named first, as programs call it.
  const text = message.replace(/^[a-z]+(_[a-z]+)+(?=:)/, (name) => name.replaceAll("_", " "));
  return FAILURES[codeOf(error)] ?? `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

const two = (/** @type {number} */ number) => String(number).padStart(2, "0");

/** "2 d 03:04:05", "03:04" @param {number} ms */
export function duration(ms) {
  const seconds = Math.max(0, Math.ceil(ms / SECOND_MS));
  const [days, hours, minutes] = [Math.floor(seconds / 86_400), Math.floor(seconds / 3_600) % 24, Math.floor(seconds / 60) % 60];
  const clock = `${two(minutes)}:${two(seconds % 60)}`;
  if (days > 0) {
    return `${days} d ${two(hours)}:${clock}`;
  }
  return hours > 0 ? `${hours}:${clock}` : clock;
}

/** The same to be read aloud. @param {number} ms */
export function spokenDuration(ms) {
  const seconds = Math.max(0, Math.ceil(ms / SECOND_MS));
  const minutes = Math.round(seconds / 60);
  return seconds < 120 ? `${seconds} seconds` : `${minutes} minutes`;
}

/**
 * Counts down to a moment of the server's clock: `tick(leftMs)` every second and when `at` changes.
 * Says the time left aloud at `marksS` seconds only: every second would drown everything else.
 */
export class Countdown {
  /** @param {{tick: (leftMs: number) => void, marksS?: number[], speak?: (leftMs: number) => void}} options */
  constructor({ tick, marksS = [60, 30, 10], speak = () => {} }) {
    this.tick = tick;
    this.marksS = marksS;
    this.speak = speak;
    /** @type {number | null} */
    this.end = null;
    this.spokenS = Infinity;
    setInterval(() => this.update(), SECOND_MS / 4);
  }

  /** RFC 3339 text, or null to stop. @param {string | null} text */
  set at(text) {
    const end = text === null ? null : Date.parse(text);
    if (this.end !== end) {
      this.end = end;
      this.spokenS = Infinity;
      this.update();
    }
  }

  update() {
    if (this.end === null) {
      return;
    }
    const leftMs = this.end - grid.serverNow();
    this.tick(leftMs);
    const mark = this.marksS.find((seconds) => leftMs <= seconds * SECOND_MS && leftMs > (seconds - 2) * SECOND_MS);
    if (mark !== undefined && mark < this.spokenS) {
      this.spokenS = mark;
      this.speak(leftMs);
    }
  }
}

/** Answers that the visitor has not read, by request. @type {Map<string, number>} */
const unread = new Map();

/** Shows in the header how many answers wait to be read. @param {OwnRequest[]} requests those that may stand otherwise */
export function countAnswers(requests) {
  requests.forEach((request) => unread.set(request.request_id, request.unread));
  const count = [...unread.values()].reduce((sum, one) => sum + one, 0);
  at("help-count").textContent = String(count);
  show(at("help-count"), count > 0);
  at("help").setAttribute("aria-label", count === 0 ? "Help" : `Help: ${count} new`);
  document.title = `${count > 0 ? `(${count}) ` : ""}${document.title.replace(/^\(\d+\) /, "")}`;
}

/** Watches what is the visitor's own, and has the header show what is new of it. @type {Spacegrid["watchOwn"]} */
export function watchOwn(handlers) {
  return grid.watchOwn({
    ...handlers,
    onSnapshot: (own, message) => {
      countAnswers(own.requests ?? []);
      handlers.onSnapshot?.(own, message);
    },
    onEvent: (type, data, message) => {
      if (type === "own_request_changed") {
        countAnswers([/** @type {OwnRequestChanged} */ (data).request]);
      }
      handlers.onEvent?.(type, data, message);
    },
  });
}

/** Whether what the page shows may be old. */
let isOld = false;
/** @type {Set<(isOld: boolean) => void>} */
const oldListeners = new Set();

/** Has the listener told when what the page shows may be old, and when it is right again. @param {(isOld: boolean) => void} listener */
export function onOld(listener) {
  oldListeners.add(listener);
}

/** @param {boolean} isNowOld */
function tellOld(isNowOld) {
  if (isOld === isNowOld) {
    return;
  }
  isOld = isNowOld;
  at("connection").textContent = isOld ? "Connection lost. Reconnecting; what you see may be out of date." : "";
  show(at("connection"), isOld);
  at("main").classList.toggle("old", isOld);
  oldListeners.forEach((listener) => listener(isOld));
  if (!isOld) {
    announce("Connected again. What you see is up to date.");
  }
}

function startBanner() {
  let timer = 0;
  let wasLive = false;
  const look = () => {
    if (grid.isLive) {
      wasLive = true;
      clearTimeout(timer);
      timer = 0;
      tellOld(false);
    } else if (wasLive || grid.status === "waiting") {
      timer ||= setTimeout(() => tellOld(true), BANNER_AFTER_MS);
    }
  };
  grid.on("live", look);
  grid.on("status", look);
}

/** The button in the header: the visitor's name for themselves, or the way to log in and out. */
async function startVisitor() {
  const [button, input] = [at("visitor"), at("visitor-name")];
  const { mode, guests_may_watch: isPublic } = await description();
  const isGuest = !(await isKnown());
  const name = await visitorName();
  button.textContent = isGuest ? "Log in" : name;
  button.setAttribute("aria-label", isGuest ? "Log in" : `Your name: ${name}`);
  button.addEventListener("click", async () => {
    if (!(await isKnown())) {
      goToLogin();
    } else if (mode === "token") {
      at("account-dialog").showModal();
    } else {
      const name = await visitorName();
      input.value = name === "Guest" ? "" : name;
      at("visitor-dialog").showModal();
    }
  });
  at("visitor-form").addEventListener("submit", async () => {
    rename(input.value);
    button.textContent = await visitorName();
  });
  at("account-title").textContent = `You are logged in as ${name}`;
  const everywhere = () => void logOut().catch(() => say(at("account-message"), "error", "You could not be logged out. Please try again."));
  if (isPassing()) {
    at("account-hint").textContent = "You have no account. Logging out leaves the links in our mails as they are: they lead back to your tickets. Everywhere ends those, too.";
  }
  show(at("log-out-everywhere"), isPassing());
  at("log-out-everywhere").addEventListener("click", everywhere);
  at("log-out").addEventListener("click", isPassing() ? leave : everywhere);
  if (isGuest && !isPublic && location.pathname !== "/login") {
    goToLogin();
  } else if (isGuest) {
    sendGuestsToLogin();
  } else if (isByLink()) {
    askLinksForCode();
  }
}

/** Has whoever came by a link type a code, which goes to the address of their mails. Returns whether they did. */
async function letFurther() {
  const [dialog, message] = [at("access-dialog"), at("access-message")];
  at("access-code").value = "";
  say(message, "info", "");
  await grid.post("/v1/guests/code", {});
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((/** @type {(isLet: boolean) => void} */ done) => {
    at("access-cancel").onclick = () => dialog.close("no");
    dialog.onclose = () => done(dialog.returnValue === "yes");
    at("access-form").onsubmit = async (submit) => {
      submit.preventDefault();
      try {
        const login = await grid.post("/v1/guests/login", { code: at("access-code").value });
        await grid.authenticate(rise(login)).catch(() => {});
        dialog.close("yes");
      } catch (error) {
        say(message, "error", failureText(error));
        at("access-code").select();
      }
    };
  });
}

/** Whoever came by a link looks; where a page needs to know that it is they (`data-person`), they show a code first. */
function askLinksForCode() {
  for (const kind of ["click", "submit"]) {
    const ask = (/** @type {Event} */ event) => {
      const wanted = event.target instanceof Element && event.target.closest(`[data-person="${kind}"]`);
      if (!wanted || !isByLink()) {
        return;
      }
      event.preventDefault();
      event.stopImmediatePropagation();
      const goOn = (/** @type {boolean} */ isLet) => {
        if (isLet && wanted instanceof HTMLFormElement) {
          wanted.requestSubmit();
        } else if (isLet && wanted instanceof HTMLElement) {
          wanted.click();
        }
      };
      letFurther().then(goOn, (error) => {
        at("session-text").textContent = failureText(error);
        show(at("session"), true);
      });
    };
    document.addEventListener(kind, ask, { capture: true });
  }
}

/** Guests look; where a page needs to know who they are (`data-person`), they log in first and come back. */
function sendGuestsToLogin() {
  document.querySelectorAll(".for-guests").forEach((hint) => show(hint, true));
  for (const kind of ["click", "submit"]) {
    const leave = (/** @type {Event} */ event) => {
      if (event.target instanceof Element && event.target.closest(`[data-person="${kind}"]`)) {
        event.preventDefault();
        event.stopImmediatePropagation();
        goToLogin();
      }
    };
    document.addEventListener(kind, leave, { capture: true });
  }
}

/** A login that ends, or was taken back, is said where it can be renewed. */
function startSession() {
  const ask = (/** @type {string} */ text) => {
    at("session-text").textContent = text;
    show(at("session"), true);
  };
  const ended = () => {
    forget();
    at("visitor").textContent = "Log in";
    ask("You are not logged in any more.");
  };
  at("session-login").addEventListener("click", goToLogin);
  onSession((what, token) => {
    if (what === "renewed") {
      // Where it comes too late the next connection shows the fresh token.
      grid.authenticate(token).catch(() => {});
    } else if (what === "ending") {
      ask("Your login ends in a minute.");
    } else {
      ended();
    }
  });
  grid.on("goodbye", ({ reason }) => {
    if (reason === "session_revoked") {
      forgetTexts();
      ended();
    }
  });
  grid.on("error", (error) => codeOf(error) === "unauthenticated" && ended());
}

/** To be called once by each page. */
export function startPage() {
  startBanner();
  startSession();
  startVisitor().catch(() => {
    // Without the gateway there is no name; the banner says that there is no connection.
  });
}
