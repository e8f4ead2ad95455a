/**
 * Check-in at the door: scans tickets and admits each only once. A mistaken check-in can be undone.
 *
 * A handheld scanner sends the keystrokes of a US keyboard, regardless of the computer's layout. So the page reads the physical
 * key codes as well as the text that they produce.
 *
 * Offline, the page relies on the code's signature and on this device's scans, and syncs them later. The server then has the
 * final say: tickets that were already checked in elsewhere are reported here after the sync.
 */
/** @import { Admission, PriceGroup, SaleRules } from "../../../../client/npm/calls.js" */
/** @import { EventDescription } from "../../../../client/npm/spacegrid.js" */
import { locale, t } from "../../common/language.js";
import { answerOf, at, codeOf, failureText, grid, idInAddress, isOutcomeUnknown, make, setTitle, show, startPage } from "../../common/page.js";
import { actAs } from "../../accounts/identity.js";
import { eventSeatName, learnRows } from "../../payments/paying.js";
import { clockTime, when } from "../../common/times.js";
import { device, store, stored } from "../../common/storage.js";
import { SpacegridError } from "../../../../client/npm/spacegrid.js";

/** Repeats of a code are ignored for this long, because the camera reads the same code continuously. */
const SAME_CODE_MS = 4_000;
const CAMERA_PAUSE_MS = 150;
const TELL_PAUSE_MS = 5_000;
const SCANS_SHOWN_MAX = 20;
/** Doors open at most this long before the start. An earlier scan is probably a test. */
const EARLY_MS = 12 * 3_600_000;
/** Error codes that mean the server was not reached, and so imply nothing about the ticket. */
const OFFLINE = ["unavailable", "deadline_exceeded", "overloaded", "rate_limited"];

/** @typedef {{code: string, seat: string, at: string, door: string}} Scan */

const eventId = idInAddress();
const seatName = (/** @type {string} */ label) => eventSeatName(eventId, label);
const SCANS_AS = `spacegrid.door.${eventId}`;
/** `untold` holds offline scans still to be synced; `seen` holds check-in times by code. @type {{untold: Scan[], seen: Record<string, string>}} */
const kept = stored(device, SCANS_AS) ?? { untold: [], seen: {} };
/** @type {CryptoKey[]} */
let ticketKeys = [];
let last = { code: "", at: 0 };
let letIn = 0;
/** The event, for its start time and time zone. Null if it could not be loaded, as when offline. @type {EventDescription | null} */
let evening = null;
/** The concessions, and the proof that each requires. @type {PriceGroup[]} */
let groups = [];
/** Whether the steward has confirmed that scanning this early is intended. */
let isSure = false;
/** The keys pressed since the field was last empty, read as a US layout. */
let pressed = "";
/** The last check-in, while it can be undone. @type {{code: string, seat: string, ticketId: string | null} | null} */
let latest = null;

/** @param {string} text */
function bytesOf(text) {
  const base64 = text.replaceAll("-", "+").replaceAll("_", "/");
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/** The character that a key produces on a US keyboard. @param {KeyboardEvent} event */
function characterOf({ code, shiftKey }) {
  const [, letter, digit] = /^(?:Key([A-Z])|(?:Digit|Numpad)([0-9]))$/.exec(code) ?? [];
  if (letter) {
    return shiftKey ? letter : letter.toLowerCase();
  }
  if (code === "Minus") {
    return shiftKey ? "_" : "-";
  }
  return digit ?? "";
}

/** The scanned code: the field's text, or the raw keystrokes if only those have a valid signature. @param {string} text */
async function readScanned(text) {
  const keys = pressed;
  pressed = "";
  return keys !== text && (await seatOf(text)) === null && (await seatOf(keys)) !== null ? keys : text;
}

/** Asks once for confirmation before checking people in long before the start. */
async function mayOpen() {
  if (isSure || evening === null || Date.parse(evening.starts_at) - grid.serverNow() < EARLY_MS) {
    return true;
  }
  at("early-text").textContent = t("{name} starts {time}.", { name: evening.name, time: when(evening.starts_at, evening.time_zone) });
  isSure = (await answerOf(at("early-dialog"))) === "yes";
  at("code").focus();
  return isSure;
}

/** Records the check-in that can be undone. @param {{code: string, seat: string, ticketId: string | null} | null} scanned */
function offerUndo(scanned) {
  latest = scanned;
  show(at("undo-part"), scanned !== null);
}

/** Undoes the last check-in at this door. */
async function undo() {
  if (latest === null) {
    return;
  }
  const { code, seat, ticketId } = latest;
  try {
    if (ticketId !== null) {
      await grid.post("/v1/tickets/undo-let-in", { event_id: eventId, ticket_id: ticketId });
    }
    kept.untold = kept.untold.filter((one) => one.code !== code);
    delete kept.seen[code];
    store(device, SCANS_AS, kept);
    letIn -= 1;
    last = { code: "", at: 0 };
    offerUndo(null);
    say("info", t("Check-in undone"), t("{seat}: the ticket is valid again", { seat: seatName(seat) }));
  } catch (error) {
    say("info", isOutcomeUnknown(error) ? t("Outcome unknown") : t("Could not undo check-in"), failureText(error));
  }
  showCounts();
  at("code").focus();
}

/** The seat in a code that the server signed for this event; null for any other code. @param {string} code */
async function seatOf(code) {
  try {
    const bytes = bytesOf(code);
    const [signed, signature] = [bytes.slice(0, -64), bytes.slice(-64)];
    const isSigned = (await Promise.all(ticketKeys.map((key) => crypto.subtle.verify("Ed25519", key, signature, signed)))).includes(true);
    const event = Array.from(signed.slice(17, 33), (byte) => byte.toString(16).padStart(2, "0")).join("");
    return isSigned && event === eventId.replaceAll("-", "") ? new TextDecoder().decode(signed.slice(33)) : null;
  } catch {
    return null;
  }
}

/** @param {"good" | "bad" | "info"} kind @param {string} text @param {string} detail */
function say(kind, text, detail) {
  at("verdict").className = `verdict ${kind}`;
  at("verdict").replaceChildren(make("strong", {}, text), make("span", {}, detail));
  const badge = { good: "good", bad: "bad", info: "muted" }[kind];
  const row = make("li", {}, make("span", { class: "who" }, make("span", { class: `badge ${badge}` }, text), detail), make("time", { class: "hint" }, clockTime(Date.now())));
  at("scans").prepend(row);
  at("scans").children[SCANS_SHOWN_MAX]?.remove();
  show(at("no-scans"), false);
  navigator.vibrate?.(kind === "good" ? 60 : [120, 80, 120]);
}

/** Highlighted, because checking the proof is the only task left after a successful scan. @param {string} group */
function askForProof(group) {
  const proof = groups.find(({ name }) => name === group)?.proof;
  at("verdict").append(make("b", { class: "verdict-group" }, proof ? t("{group}: ask for {proof}", { group, proof }) : t("Concession: {group}", { group })));
}

function showCounts() {
  at("let-in").textContent = letIn.toLocaleString(locale);
  const count = kept.untold.length;
  at("untold").textContent = count > 0 ? t("{count} scans will be synced when you are back online.", { count }) : "";
}

/** @param {Admission | undefined} first */
function before(first) {
  if (!first) {
    return "";
  }
  const [seat, time, door] = [seatName(first.seat), clockTime(first.at), first.door];
  return door ? t("{seat}: checked in at {time}, entrance {door}", { seat, time, door }) : t("{seat}: checked in at {time}", { seat, time });
}

/** The message for a ticket that is genuine but whose payment is disputed. */
const DISPUTED = /** @type {const} */ ([t("Payment disputed"), t("The payment for this ticket is disputed. Please refer the guest to the organiser.")]);

/** Sends a scan to the server and returns the admission. @param {Scan} scan @param {boolean} isLate */
async function tell({ code, at: time, door }, isLate) {
  const more = { ...(door ? { door } : {}), ...(isLate ? { at: time } : {}) };
  /** @type {Admission} */
  const admission = await grid.post("/v1/tickets/let-in", { event_id: eventId, code, ...more }, { key: `door-${code.slice(-40)}-${time}`, deadlineMs: 4_000 });
  return admission;
}

/** @param {Scan} scan */
async function decideHere(scan) {
  const seat = await seatOf(scan.code);
  if (seat === null) {
    say("bad", t("Not a ticket"), t("You are offline, and this code is not signed for this event."));
    return;
  }
  if (evening?.cancelled) {
    say("bad", t("Not valid"), t("This event is cancelled."));
    return;
  }
  const known = kept.seen[scan.code];
  if (known) {
    say("bad", t("Already checked in"), t("{seat}: checked in at {time}, at this entrance", { seat: seatName(seat), time: clockTime(known) }));
    return;
  }
  kept.seen[scan.code] = scan.at;
  kept.untold.push({ ...scan, seat });
  store(device, SCANS_AS, kept);
  letIn += 1;
  offerUndo({ code: scan.code, seat, ticketId: null });
  say("good", t("Welcome"), t("{seat} (offline)", { seat: seatName(seat) }));
}

/** @param {string} text */
async function scan(text) {
  const code = await readScanned(text.trim());
  const now = Date.now();
  if (code === "" || (code === last.code && now - last.at < SAME_CODE_MS)) {
    return;
  }
  last = { code, at: now };
  offerUndo(null);
  if (!(await mayOpen())) {
    last = { code: "", at: 0 };
    return;
  }
  const scanned = { code, seat: "", at: new Date(grid.serverNow()).toISOString(), door: at("door").value.trim() };
  try {
    const admission = await tell(scanned, false);
    kept.seen[code] = admission.at;
    store(device, SCANS_AS, kept);
    letIn += 1;
    offerUndo({ code, seat: admission.seat, ticketId: admission.ticket_id });
    say("good", t("Welcome"), [seatName(admission.seat), admission.group].filter(Boolean).join(" · "));
    admission.group && askForProof(admission.group);
  } catch (error) {
    const { detail } = error instanceof SpacegridError ? error : { detail: undefined };
    if (codeOf(error) === "already_let_in") {
      say("bad", t("Already checked in"), before(detail?.first));
    } else if (codeOf(error) === "unreadable_code") {
      say("info", t("Unreadable code"), t("This is not a ticket code. Scan it again. If that does not help, check this computer's keyboard layout."));
    } else if (codeOf(error) === "ticket_ended") {
      say("bad", t("Not valid"), t("This ticket is for another event, or was returned or transferred."));
    } else if (codeOf(error) === "event_cancelled") {
      say("bad", t("Not valid"), failureText(error));
    } else if (codeOf(error) === "payment_disputed") {
      say("bad", ...DISPUTED);
    } else if (codeOf(error) === "" || OFFLINE.includes(codeOf(error))) {
      await decideHere(scanned);
    } else {
      say("bad", t("Not checked"), failureText(error));
    }
  }
  showCounts();
}

/** Syncs the offline scans to the server. */
async function tellLater() {
  while (kept.untold.length > 0) {
    const [oldest] = kept.untold;
    try {
      await tell(oldest, true);
    } catch (error) {
      if (codeOf(error) === "" || OFFLINE.includes(codeOf(error))) {
        return;
      }
      const detail = error instanceof SpacegridError ? before(error.detail?.first) : "";
      if (codeOf(error) === "payment_disputed") {
        say("info", DISPUTED[0], t("{seat} was checked in although its payment is disputed", { seat: seatName(oldest.seat) }));
      } else if (codeOf(error) === "event_cancelled") {
        say("info", t("Not valid"), failureText(error));
      } else {
        say("info", t("Checked in twice"), detail || t("{seat}: this ticket was no longer valid", { seat: seatName(oldest.seat) }));
      }
    }
    kept.untold.shift();
    store(device, SCANS_AS, kept);
    showCounts();
  }
}

/** Reads codes from the camera, in browsers that support it. */
async function useCamera() {
  const Detector = /** @type {any} */ (globalThis).BarcodeDetector;
  const detector = new Detector({ formats: ["qr_code"] });
  const video = at("camera");
  video.srcObject = await navigator.mediaDevices.getUserMedia({ video: { facingMode: "environment" } });
  show(video, true);
  show(at("use-camera"), false);
  await video.play();
  const look = async () => {
    const codes = await detector.detect(video).catch(() => []);
    for (const { rawValue } of codes) {
      await scan(rawValue);
    }
    setTimeout(look, CAMERA_PAUSE_MS);
  };
  void look();
}

/** Forgets this device's scans for an event's former date. @param {string | null | undefined} lapsedAt */
function forgetLapsed(lapsedAt) {
  if (lapsedAt) {
    const isValid = (/** @type {string} */ time) => Date.parse(time) > Date.parse(lapsedAt);
    kept.seen = Object.fromEntries(Object.entries(kept.seen).filter(([, time]) => isValid(time)));
    kept.untold = kept.untold.filter((one) => isValid(one.at));
    store(device, SCANS_AS, kept);
    showCounts();
  }
}

async function start() {
  actAs("steward");
  startPage();
  at("door").value = stored(device, "spacegrid.door.name") ?? "";
  at("door").addEventListener("change", () => store(device, "spacegrid.door.name", at("door").value.trim()));
  at("undo").addEventListener("click", () => void undo());
  at("code").addEventListener("keydown", (event) => {
    pressed = (at("code").value === "" ? "" : pressed) + characterOf(event);
  });
  at("scan").addEventListener("submit", (event) => {
    event.preventDefault();
    const code = at("code").value;
    at("code").value = "";
    at("code").focus();
    void scan(code);
  });
  show(at("use-camera"), "BarcodeDetector" in globalThis && Boolean(navigator.mediaDevices));
  at("use-camera").addEventListener("click", () => void useCamera().catch(() => say("info", t("No camera"), t("This browser has no permission to use the camera."))));
  at("code").focus();
  showCounts();
  setInterval(() => void tellLater(), TELL_PAUSE_MS);
  void learnRows(eventId);
  /** @type {{ public_key: string, accepted_keys?: string[] }} */
  const { public_key: publicKey, accepted_keys: accepted = [publicKey] } = await grid.get("/v1/ticket-key");
  // A browser that cannot verify signatures rejects every ticket while offline.
  ticketKeys = await Promise.all(accepted.map((key) => crypto.subtle.importKey("raw", bytesOf(key), "Ed25519", false, ["verify"]))).catch(() => []);
  // Check-in still works offline, so failures here are not reported.
  const takeRules = (/** @type {SaleRules | null} */ rules) => {
    forgetLapsed(rules?.check_ins_lapsed_at);
    readEvent().catch(() => {});
  };
  grid.watchRules(eventId, { onSnapshot: takeRules, onEvent: (_, { rules }) => takeRules(rules) });
  grid.watchShow(eventId, { onSnapshot: (said) => (groups = said?.groups ?? []), onEvent: (_, said) => (groups = said.groups), onError: () => {} });
  await readEvent("?read=stale");
}

async function readEvent(query = "") {
  /** @type {EventDescription} */
  const event = await grid.get(`/v1/events/${eventId}${query}`);
  // A cached response may arrive after a current one.
  if (query && evening) {
    return;
  }
  evening = event;
  show(at("cancelled"), Boolean(event.cancelled));
  at("name").textContent = event.name;
  at("about").textContent = `${when(event.starts_at, event.time_zone)} · ${event.venue}`;
  setTitle(t("Check-in: {name}", { name: event.name }));
}

start().catch((error) => say("info", t("Offline"), failureText(error)));
