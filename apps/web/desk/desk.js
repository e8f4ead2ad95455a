/** The support desk page for agents: the request queues and the selected conversation. */
/** @import { DeskNow, DeskRequest } from "../../../client/npm/calls.js" */
/** @import { Here } from "./following.js" */
/** @import { Talk } from "./talks.js" */
/** @import { Of } from "./thread.js" */
import { t } from "../common/language.js";
import { announce, at, codeOf, failureText, grid, say, setTitle, show, startPage } from "../common/page.js";
import { KINDS } from "./about.js";
import { Answering, STATUS } from "./answering.js";
import { Chat } from "./chat.js";
import { followDesk } from "./following.js";
import { actAs, isKnown } from "../accounts/identity.js";
import { Overview } from "./overview.js";
import { Presence } from "./presence.js";
import { tab, TEXTS } from "../common/storage.js";
import { drawTalks, stayHere } from "./talks.js";
import { Thread } from "./thread.js";
import { lasting } from "../common/times.js";
import { Outbox } from "./unsent.js";

/** Interval for refreshing the customers' waiting times. */
const CLOCK_MS = 10_000;
/** Sorts after every timestamp. */
const NEVER = "9999";

const YES_OR_NO = /** @type {const} */ ([() => true, () => false]);

const named = new URLSearchParams(location.search).get("desk_id");
/** @type {Here} */
const here = named ? { desk_id: named } : {};

/** @type {DeskNow | null} */
let desk = null;
/** The visitor's user ID. */
let me = "";
/** Whether the visitor may assign requests to others and see the desk's statistics. */
let isLead = false;
/** The requests known to this page, by ID. @type {Map<string, DeskRequest>} */
const requests = new Map();
/** @type {Map<string, Thread>} */
const threads = new Map();
/** The agents' profile names, which the desk's topic does not have. @type {Map<string, string>} */
const profileNames = new Map();
/** The ID of the selected request, or empty. */
let chosen = "";

/** The number of messages, including internal notes. @param {DeskRequest} request */
const countOf = ({ messages, notes }) => messages + notes;

/** @param {Of} of */
function threadOf(of) {
  const thread = threads.get(of.request_id) ?? new Thread(of);
  threads.set(of.request_id, thread);
  return thread;
}

/** An agent's display name at this desk. @param {string} user */
function nameOf(user) {
  const { name } = /** @type {{name?: string}} */ (desk?.staff.find((one) => one.user === user) ?? {});
  return user === me ? t("You") : (name ?? profileNames.get(user) ?? t("Unnamed user {number}", { number: user.slice(0, 8) }));
}

const outbox = new Outbox(`${TEXTS}desk`, tab, threadOf, ({ request_id: id }) => id === chosen && chat.draw());
const chat = new Chat({
  side: "desk",
  outbox,
  sides: { answer: at("as-answer"), note: at("as-note") },
  nameOf: ({ from, by, name }) => (from === "client" ? t("Customer") : by ? (name ?? nameOf(by)) : t("Automatic note")),
});
const answering = new Answering({ nameOf, onChange: take });
const presence = new Presence(here);
const overview = new Overview(here, nameOf);

/** Converts a request to a list row. @param {DeskRequest} request @returns {Talk} */
function talkOf(request) {
  const { request_id: id, number, about, status, waits_since: since, unread, assigned_to: owner } = request;
  const waitsS = since ? Math.max(0, grid.serverNow() - Date.parse(since)) / 1_000 : 0;
  const who = owner === me ? "" : owner ? t("Assigned to {name}", { name: nameOf(owner) }) : t("Unassigned");
  return {
    href: `?request=${id}`,
    isOpen: id === chosen,
    subject: threadOf(request).subject || t("Request {number}", { number: String(number) }),
    time: since ? t("waiting {time}", { time: lasting(waitsS) }) : "",
    isLate: waitsS > (desk?.settings.answer_within_minutes ?? Infinity) * 60,
    about: [about ? KINDS[about.kind] : "", who].filter(Boolean).join(" · "),
    unread,
    badge: STATUS[status],
  };
}

function draw() {
  if (!desk) {
    return;
  }
  const open = [...requests.values()].filter(({ status, client }) => ["new", "open", "waiting"].includes(status) && client !== me);
  // Longest wait first; requests that are not waiting for a reply come last.
  open.sort((a, b) => (a.waits_since ?? NEVER).localeCompare(b.waits_since ?? NEVER) || a.number - b.number);
  const mine = open.filter((request) => request.assigned_to === me);
  const waiting = open.filter((request) => request.waits_since && request.assigned_to !== me);
  at("desk-name").textContent = desk.settings.name ?? t("Support desk");
  drawTalks(at("mine"), mine.map(talkOf));
  drawTalks(at("waiting"), waiting.map(talkOf));
  at("mine").setAttribute("aria-busy", "false");
  at("mine-count").textContent = String(mine.length || "");
  at("waiting-count").textContent = String(waiting.length || "");
  show(at("no-mine"), mine.length === 0);
  show(at("no-waiting"), waiting.length === 0);
  setTitle(`${mine.some((request) => request.unread > 0) ? "● " : ""}${t("Support desk")}`);
  drawOpen();
}

function drawOpen() {
  const request = requests.get(chosen);
  if (request && desk) {
    answering.draw(request, threadOf(request), { me, isLead, staff: desk.staff });
    chat.draw();
  }
}

/** Loads the selected request's new messages, and marks them as read. */
async function readOpen() {
  const of = openOne();
  const thread = of && threadOf(of);
  if (!thread) {
    return;
  }
  const known = requests.get(chosen);
  const count = known ? countOf(known) : 0;
  if (!known || thread.last < count || thread.messages.length < Math.min(count, 2)) {
    await thread.fill(count);
  }
  const request = known ?? thread.desk;
  if (request && !known) {
    requests.set(request.request_id, request);
  }
  draw();
  if (request && request.unread > 0 && thread.of.request_id === chosen && document.visibilityState === "visible") {
    request.unread = 0;
    void grid.call("mark_read", { ...thread.of, upto: thread.last }).catch(() => {
      // The request is marked again the next time it is viewed.
    });
  }
}

/** The reference to the selected request, which may not be loaded yet. */
const openOne = () => (chosen ? threadOf(requests.get(chosen) ?? { request_id: chosen, ...here }).of : null);

/** @param {DeskRequest} request */
function take(request) {
  const before = requests.get(request.request_id);
  requests.set(request.request_id, request);
  const thread = threadOf(request);
  if (thread.subject === null) {
    // Change events do not include the subject.
    void thread.newer(countOf(request), 1).then(draw, fail);
  }
  if (request.assigned_to === me && before?.assigned_to !== me) {
    announce(t("A request was assigned to you."));
  }
  draw();
  void readOpen().catch(fail);
}

/** @param {DeskNow} now */
function takeDesk(now) {
  const isFirst = desk === null;
  desk = now;
  const lines = [...now.mine, ...now.waiting];
  // If the selected request is in neither queue, `readOpen` loads it again.
  requests.clear();
  lines.forEach(({ subject, request }) => {
    threadOf(request).subject = subject;
    requests.set(request.request_id, request);
  });
  if (isFirst) {
    outbox.resume();
    route();
  }
  overview.take(now);
  draw();
  void readOpen().catch(fail);
}

/** @param {unknown} error */
function fail(error) {
  if (codeOf(error) !== "deadline_exceeded") {
    say(at("problem"), "error", failureText(error));
  }
}

/** Renders the view that the URL selects. */
function route() {
  const parameters = new URLSearchParams(location.search);
  const view = isLead ? (parameters.get("view") ?? "") : "";
  chosen = parameters.get("request") ?? "";
  at("main").dataset.open = view ? "overview" : chosen ? "talk" : "list";
  show(at("chat-part"), chosen !== "");
  show(at("choose"), chosen === "");
  for (const link of at("views").querySelectorAll("a")) {
    link.ariaCurrent = (new URL(link.href).searchParams.get("view") ?? "") === view ? "page" : null;
  }
  if (chosen === "") {
    // The back link returns to this list view.
    at("back").href = location.href;
  }
  const of = openOne();
  chat.open(of && threadOf(of));
  overview.open(view, parameters.get("client") ?? "");
  draw();
  void readOpen().catch(fail);
}

/** Determines the visitor's permissions. Returns whether they may see the desk at all. */
async function findOutRole() {
  me = (await grid.call("wallets", undefined)).user;
  // Probe with a call that only leads may make: managers have lead permissions even if the staff list does not say so.
  const mayLead = grid.call("signals", here).then(...YES_OR_NO);
  const now = await grid.call("desk", here).catch((error) => {
    if (codeOf(error) !== "forbidden") {
      throw error;
    }
  });
  now?.staff.forEach(({ user, profile_name: name }) => name && profileNames.set(user, name));
  isLead = await mayLead;
  show(at("views"), isLead);
  const isStaff = now?.staff.some(({ user }) => user === me);
  if (isStaff) {
    show(at("presence"), true);
    void presence.begin();
  } else {
    const mayJoin = await grid.get(`/v1/desk/signals?${new URLSearchParams(here)}`).then(...YES_OR_NO);
    show(at("join-part"), mayJoin);
    say(at("problem"), "info", mayJoin ? "" : t("You are not an agent of this desk."));
  }
  return now !== undefined;
}

/** Adds the visitor, a manager, to the desk's staff as a lead. */
async function join() {
  try {
    const { settings } = await grid.get(`/v1/desk?${new URLSearchParams(here)}`);
    await grid.post("/v1/desk/set", { ...here, staff: [...settings.staff, { user: me, role: "lead" }] });
    location.reload();
  } catch (error) {
    fail(error);
  }
}

async function start() {
  actAs("manager");
  startPage();
  at("join").addEventListener("click", () => void join());
  stayHere(at("main"), (href) => {
    const address = new URL(href);
    here.desk_id && address.searchParams.set("desk_id", here.desk_id);
    history.pushState(null, "", address);
    route();
    chat.focus();
  });
  addEventListener("popstate", route);
  document.addEventListener("visibilitychange", () => void readOpen().catch(fail));
  setInterval(draw, CLOCK_MS);
  const isGuest = !(await isKnown());
  if (isGuest || !(await findOutRole())) {
    isGuest && say(at("problem"), "info", t("Log in to answer requests."));
    show(at("list-part"), false);
    return;
  }
  followDesk(here, {
    onDesk: takeDesk,
    onRequest: take,
    onError: fail,
  });
}

start().catch(fail);
