/** The customer's support page: the list of their requests, the form for a new one, and the chat. */
/** @import { About, Own, OwnRequest, OwnRequestChanged, RequestStatus } from "../../../client/npm/calls.js" */
/** @import { Talk } from "./talks.js" */
/** @import { Of, Said } from "./thread.js" */
import { t } from "../common/language.js";
import { announce, answerOf, at, failureText, grid, houseName, say, show, startPage, watchOwn } from "../common/page.js";
import { aboutOf, aboutText, isOver, ownAddress } from "./about.js";
import { offerArchived } from "../common/archived.js";
import { Asking } from "./asking.js";
import { Chat } from "./chat.js";
import { isByLink, isKnown, ownName } from "../accounts/identity.js";
import { device, forgetTexts, store, stored, TEXTS } from "../common/storage.js";
import { drawTalks, stayHere } from "./talks.js";
import { Thread } from "./thread.js";
import { briefly, momentHere } from "../common/times.js";
import { Outbox } from "./unsent.js";

const OWNER_AS = `${TEXTS}owner`;
const KEPT_AS = `${TEXTS}requests`;
/** The size limit of the offline cache, in characters. The newest messages have priority. */
const KEPT_CHARS_MAX = 300_000;
/** Debounce delay for writing the offline cache. */
const KEEP_AFTER_MS = 500;
/** The list's page size. Subjects are fetched only for the requests shown. */
const SHOWN_STEP = 20;
/** The number of requests loaded concurrently. */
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
/** The notice that says, for each status, whether the customer can still reply. @type {Partial<Record<RequestStatus, string>>} */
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
/** The archived requests, once they are loaded. @type {OwnRequest[]} */
let archived = [];
let shownMax = SHOWN_STEP;
/** The ID of the selected request, or empty. */
let chosen = "";
/** When the displayed data was last up to date; null while it is live. @type {string | null} */
let asOf = null;
/** Whether the list of requests has been loaded. */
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

/** Whether a request has a subject or messages that this page has not loaded. @param {OwnRequest} request */
function isNews(request) {
  const thread = threadOf(request);
  return thread.subject === null || (thread.subject !== "" && thread.last < request.messages);
}

/** Converts a request to a list row. @param {OwnRequest} request @returns {Talk} */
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

/** Marks the selected chat as read, if the page is visible. */
function markRead() {
  const request = requests.get(chosen);
  const { last } = request ? threadOf(request) : { last: 0 };
  if (request && request.unread > 0 && last >= request.messages && document.visibilityState === "visible") {
    request.unread = 0;
    const { request_id, desk_id } = request;
    void grid.call("mark_read", { request_id, desk_id, upto: last }).catch(() => {
      // The request is marked again the next time it is viewed.
    });
  }
}

/** Loads new messages for the listed requests, newest request first. */
async function readNews() {
  const wanted = sorted().slice(0, shownMax).filter(isNews);
  const open = requests.get(chosen);
  if (open && isNews(open)) {
    wanted.unshift(open);
  }
  const read = async () => {
    for (let request = wanted.shift(); request; request = wanted.shift()) {
      // For a finished request, the list needs only the last message. Other requests load more, for offline use.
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

/** Writes the offline cache, up to its size limit. Finished requests are left out, so that no copy remains when the server deletes their texts. */
function keep() {
  if (stored(device, OWNER_AS) === null) {
    // The user has logged out in another tab, or has asked for their data to be erased.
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

/** Restores the offline cache, or clears it if it belongs to another user. */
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

/** Renders the view that the URL selects. */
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

/** @param {string} address @param {boolean} [isInstead] replaces the current history entry instead of adding one */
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

async function readArchived() {
  archived = (await grid.call("archived_requests", {})).requests;
  archived.filter(({ request_id: id }) => !requests.has(id)).forEach((request) => requests.set(request.request_id, request));
  // Routing again would reset a half-written new request.
  chosen ? await route() : draw();
  void readNews();
  return { count: archived.length };
}

/** @param {Own} own */
function takeAll(own) {
  const isFirst = !isRead;
  isRead = true;
  asOf = null;
  requests.clear();
  [...archived, ...(own.requests ?? [])].forEach((request) => requests.set(request.request_id, request));
  void asking.offer(own);
  if (isFirst) {
    outbox.resume();
    void route();
    if (chosen && !requests.has(chosen)) {
      // A link in an old email may name an archived request.
      at("show-archived").click();
    }
  }
  draw();
  void readNews();
}

async function start() {
  startPage();
  // Service workers are unavailable without HTTPS.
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
    // An email link is not enough to see requests, because other people may read the email.
    at("unlock").addEventListener("click", () => location.reload());
    show(at("locked-part"), true);
    return;
  }
  offerArchived(readArchived);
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
