/** What the visitor has asked the house, with the answers: a list, a form, and a chat. */
/** @import { About, Own, OwnRequest, OwnRequestChanged, RequestStatus } from "./calls.js" */
/** @import { Talk } from "./talks.js" */
/** @import { Of, Said } from "./thread.js" */
import { t } from "./language.js";
import { announce, answerOf, at, failureText, grid, houseName, say, show, startPage, watchOwn } from "./page.js";
import { aboutOf, aboutText, isOver, ownAddress } from "./about.js";
import { Asking } from "./asking.js";
import { Chat } from "./chat.js";
import { isByLink, isKnown, ownName } from "./identity.js";
import { device, forgetTexts, store, stored, TEXTS } from "./storage.js";
import { drawTalks, stayHere } from "./talks.js";
import { Thread } from "./thread.js";
import { briefly, momentHere } from "./times.js";
import { Outbox } from "./unsent.js";

const OWNER_AS = `${TEXTS}owner`;
const KEPT_AS = `${TEXTS}requests`;
/** What this device keeps of them: so many letters in all, the newest first. */
const KEPT_CHARS_MAX = 300_000;
/** Changes that come together are kept together. */
const KEEP_AFTER_MS = 500;
/** Requests that are shown at a time, and asked for their subjects. */
const SHOWN_STEP = 20;
/** Requests that are read at the same time. */
const READERS = 4;

/** @type {Record<RequestStatus, [kind: string, text: string]>} */
const STATUS = {
  new: ["", t("Sent")],
  open: ["", t("In progress")],
  waiting: ["bad", t("Awaiting your reply")],
  solved: ["good", t("Solved")],
  closed: ["muted", t("Closed")],
  cancelled: ["muted", t("Closed by you")],
};
/** What follows from it for whoever would write. @type {Partial<Record<RequestStatus, string>>} */
const ENDINGS = {
  solved: t("We have marked this request as solved. If you still need help, reply to reopen it."),
  closed: t("This request is closed."),
  cancelled: t("You closed this request."),
};

/** @typedef {{request: OwnRequest, subject: string | null, messages: Said[]}} Kept */

/** @type {Map<string, OwnRequest>} */
const requests = new Map();
/** @type {Map<string, Thread>} */
const threads = new Map();
let shownMax = SHOWN_STEP;
/** Which one is open. */
let chosen = "";
/** When what is shown was right; null while it is. @type {string | null} */
let asOf = null;
/** Whether it is known by now what there is. */
let isRead = false;
let keeping = 0;

/** @param {Of} of */
function threadOf(of) {
  const thread = threads.get(of.request_id) ?? new Thread(of);
  threads.set(of.request_id, thread);
  return thread;
}

const outbox = new Outbox(`${TEXTS}unsent`, device, threadOf, ({ request_id: id }) => {
  if (id === chosen) {
    chat.draw();
  }
});
const chat = new Chat({ side: "client", outbox, nameOf: (message) => (message.from === "client" ? "" : (message.name ?? houseName)) });
const asking = new Asking(outbox, (request) => {
  requests.set(request.request_id, request);
  go(`/requests?request=${request.request_id}`, true);
});

const serverTime = () => new Date(grid.serverNow()).toISOString();

/** The newest first. */
const sorted = () => [...requests.values()].sort((a, b) => b.written_at.localeCompare(a.written_at));

/** Whether there is something in it that this page has not read. @param {OwnRequest} request */
function isNews(request) {
  const thread = threadOf(request);
  return thread.subject === null || (thread.subject !== "" && thread.last < request.messages);
}

/** As the list has it. @param {OwnRequest} request @returns {Talk} */
function talkOf(request) {
  const { request_id: id, number, status, unread, written_at: writtenAt } = request;
  const { subject, messages } = threadOf(request);
  const last = messages.at(-1);
  const text = last?.text.slice(0, 200) ?? "";
  return {
    href: `/requests?request=${id}`,
    isOpen: id === chosen,
    subject: subject || t("Request {number}", { number: String(number) }),
    time: briefly(writtenAt, grid.serverNow()),
    about: last?.from === "client" ? t("You: {text}", { text }) : text,
    unread,
    badge: STATUS[status],
  };
}

function draw() {
  const all = sorted();
  drawTalks(at("requests"), all.slice(0, shownMax).map(talkOf));
  at("requests").setAttribute("aria-busy", String(!isRead));
  show(at("more"), all.length > shownMax);
  show(at("nothing"), isRead && all.length === 0);
  at("as-of").textContent = asOf === null ? "" : t("Last updated: {time}", { time: momentHere(asOf, grid.serverNow()) });
  show(at("as-of"), asOf !== null && all.length > 0);
  drawChosen();
}

function drawChosen() {
  const request = requests.get(chosen);
  if (!request) {
    return;
  }
  const thread = threadOf(request);
  const [kind, text] = STATUS[request.status];
  at("subject").textContent = thread.subject === null ? "…" : thread.subject || t("Request {number}", { number: String(request.number) });
  at("request-status").className = `badge ${kind}`;
  at("request-status").textContent = text;
  show(at("cancel"), !isOver(request.status) && request.status !== "solved");
  show(at("writing"), !isOver(request.status));
  const ending = thread.subject === "" ? t("These messages are no longer stored.") : (ENDINGS[request.status] ?? "");
  at("ending").textContent = ending;
  show(at("ending"), ending !== "");
  show(at("again"), isOver(request.status));
  chat.draw();
}

/** Notes that the open chat was read, while somebody looks at it. */
function markRead() {
  const request = requests.get(chosen);
  const { last } = request ? threadOf(request) : { last: 0 };
  if (request && request.unread > 0 && last >= request.messages && document.visibilityState === "visible") {
    request.unread = 0;
    const { request_id, desk_id } = request;
    void grid.call("mark_read", { request_id, desk_id, upto: last }).catch(() => {
      // It is said again with the next look.
    });
  }
}

/** Reads what is new in the requests that are shown, the newest first. */
async function readNews() {
  const wanted = sorted().slice(0, shownMax).filter(isNews);
  const open = requests.get(chosen);
  if (open && isNews(open)) {
    wanted.unshift(open);
  }
  const read = async () => {
    for (let request = wanted.shift(); request; request = wanted.shift()) {
      // Of what is over a list needs the last message only; the rest is kept for when there is no network.
      await threadOf(request).newer(request.messages, isOver(request.status) && request.request_id !== chosen ? 1 : undefined);
      draw();
      markRead();
    }
  };
  try {
    await Promise.all(Array.from({ length: READERS }, read));
    keepSoon();
  } catch (error) {
    say(at("problem"), "error", failureText(error));
  }
}

/** Keeps on this device what fits, without what is over: its texts go from the grid one day, and then from here. */
function keep() {
  if (stored(device, OWNER_AS) === null) {
    // They have logged out in another tab, or want to be forgotten.
    return;
  }
  let left = KEPT_CHARS_MAX;
  /** @type {Kept[]} */
  const kept = [];
  for (const request of sorted().filter(({ status }) => !isOver(status))) {
    const { subject, messages } = threadOf(request);
    const from = messages.findLastIndex(({ text }) => (left -= text.length + 100) < 0) + 1;
    kept.push({ request, subject, messages: messages.slice(from) });
    if (left < 0) {
      break;
    }
  }
  store(device, KEPT_AS, { at: asOf ?? serverTime(), kept });
}

function keepSoon() {
  clearTimeout(keeping);
  keeping = setTimeout(keep, KEEP_AFTER_MS);
}

/** Shows what this device has kept of the same person. */
async function recall() {
  const [owner, before] = [await ownName(), stored(device, OWNER_AS)];
  if (before !== null && before !== owner) {
    forgetTexts();
  }
  store(device, OWNER_AS, owner);
  /** @type {{at: string, kept: Kept[]} | null} */
  const all = stored(device, KEPT_AS);
  for (const { request, subject, messages } of all?.kept ?? []) {
    requests.set(request.request_id, request);
    Object.assign(threadOf(request), { subject, messages });
  }
  asOf = all?.at ?? null;
}

/** Shows what the address says. */
async function route() {
  const parameters = new URLSearchParams(location.search);
  const about = aboutOf(parameters);
  const isAsking = about !== null || parameters.has("ask");
  chosen = isAsking ? "" : (parameters.get("request") ?? "");
  at("main").dataset.open = chosen || isAsking ? "talk" : "list";
  show(at("ask-part"), isAsking);
  show(at("chat-part"), chosen !== "");
  show(at("choose"), !isAsking && chosen === "");
  const request = requests.get(chosen);
  chat.open(request ? threadOf(request) : null);
  draw();
  if (isAsking) {
    asking.begin(about);
  }
  if (!request) {
    return;
  }
  const thread = threadOf(request);
  void showAbout(request.about);
  if (thread.first > 1) {
    await thread.fill(request.messages).catch((error) => say(at("chat-said"), "error", failureText(error)));
    drawChosen();
  }
  await readNews();
  markRead();
}

/** @param {About | null | undefined} about */
async function showAbout(about) {
  show(at("about-link"), Boolean(about) && about?.kind !== "other");
  if (about) {
    at("about-link").href = ownAddress(about);
    at("about-link").textContent = await aboutText(about);
  }
}

/** @param {string} address @param {boolean} [isInstead] whether one does not come back to where one was */
function go(address, isInstead = false) {
  isInstead ? history.replaceState(null, "", address) : history.pushState(null, "", address);
  void route();
  chat.focus();
}

async function cancel() {
  const request = requests.get(chosen);
  if (!request || (await answerOf(at("cancel-dialog"))) !== "yes") {
    return;
  }
  const { request_id, desk_id } = request;
  try {
    take(await grid.call("cancel_request", { request_id, desk_id }));
  } catch (error) {
    say(at("chat-said"), "error", failureText(error));
  }
}

/** @param {OwnRequest} request */
function take(request) {
  const before = requests.get(request.request_id);
  requests.set(request.request_id, request);
  if (request.unread > (before?.unread ?? 0)) {
    announce(request.request_id === chosen ? t("New reply.") : t("New reply in another request."));
  }
  draw();
  void readNews();
}

/** @param {Own} own */
function takeAll(own) {
  const isFirst = !isRead;
  isRead = true;
  asOf = null;
  requests.clear();
  own.requests?.forEach((request) => requests.set(request.request_id, request));
  void asking.offer(own);
  if (isFirst) {
    outbox.resume();
    void route();
  }
  draw();
  void readNews();
}

async function start() {
  startPage();
  // There is none where the connection is not encrypted.
  void navigator.serviceWorker?.register("/offline.js", { scope: "/requests" }).catch(() => {});
  at("more").addEventListener("click", () => {
    shownMax += SHOWN_STEP;
    draw();
    void readNews();
  });
  at("cancel").addEventListener("click", () => void cancel());
  stayHere(at("main"), go);
  addEventListener("popstate", () => void route());
  document.addEventListener("visibilitychange", markRead);
  if (!(await isKnown())) {
    isRead = true;
    await route();
    return;
  }
  if (isByLink()) {
    // A mail may be read by others.
    at("unlock").addEventListener("click", () => location.reload());
    show(at("locked-part"), true);
    return;
  }
  await recall();
  await route();
  grid.on("live", ({ isLive }) => {
    asOf = isLive ? null : (asOf ?? serverTime());
    draw();
  });
  watchOwn({
    onSnapshot: takeAll,
    onEvent: (type, data) => type === "own_request_changed" && take(/** @type {OwnRequestChanged} */ (data).request),
    onError: (error) => say(at("problem"), "error", failureText(error)),
  });
}

void start();
