/** The notifications page: the list, and the email and push preferences. */
/** @import { News, Person, Subject } from "../../../client/npm/calls.js" */
import { haveRead, onNews } from "./bell.js";
import { attempt } from "./forms.js";
import { headline } from "./headlines.js";
import { description } from "./identity.js";
import { admitsMember } from "./members.js";
import { t } from "../common/language.js";
import { at, failureText, grid, make, onOld, say, sayForNow, show, startPage } from "../common/page.js";
import { hasPush, isPushOn, startWorker, turnPushOff, turnPushOn } from "./push.js";
import { moment } from "../common/times.js";

/** @type {[Subject, string][]} */
const SUBJECTS = [
  ["tickets", t("Your tickets")],
  ["payments", t("Payments and refunds")],
  ["events", t("Rescheduled or cancelled events")],
  ["outbid", t("You have been outbid")],
  ["results", t("Auctions that you won or lost")],
  ["lots", t("Lots that end soon")],
  ["holds", t("Expiring reservations")],
  ["requests", t("Replies from support")],
];

/** Notifications that were unread when first displayed. They stay marked as new while the page is open. @type {Set<number>} */
const fresh = new Set();
/** Saves run one at a time, because each sends the full list of muted subjects. */
let saving = Promise.resolve();

/** @param {News} entry */
async function row(entry) {
  const { text, detail, address } = await headline(grid, entry);
  const badge = fresh.has(entry.number) ? make("span", { class: "badge count-badge" }, t("New")) : null;
  const note = [detail, moment(entry.at, grid.serverNow())].filter(Boolean).join(" · ");
  return make("li", { "data-kind": entry.kind }, make("a", { class: "card", href: address }, badge, make("strong", {}, text), make("span", { class: "hint note" }, note)));
}

async function look() {
  /** @type {{news: News[]}} */
  const { news } = await grid.get("/v1/news");
  news.filter((entry) => !entry.is_read).forEach((entry) => fresh.add(entry.number));
  at("news-list").replaceChildren(...(await Promise.all(news.map(row))));
  show(at("news-list"), news.length > 0);
  show(at("no-news"), news.length === 0);
  if (news.some((entry) => !entry.is_read) && !document.hidden) {
    await grid.post("/v1/news/read", { up_to: news[0].number });
    haveRead(news[0].number);
  }
}

const lookAgain = () => void look().catch((error) => say(at("problem"), "error", failureText(error)));

/** @param {"muted" | "muted_push"} way @param {HTMLInputElement} box the changed checkbox, reverted if saving fails */
async function save(way, box) {
  const boxes = /** @type {NodeListOf<HTMLInputElement>} */ (at("choices").querySelectorAll(`input[name=${way}]:not(:checked)`));
  try {
    await grid.call("set_person", { [way]: [...boxes].map(({ value }) => value) });
    sayForNow(at("choices-said"), "good", t("Saved."));
  } catch (error) {
    box.checked = !box.checked;
    say(at("choices-said"), "error", failureText(error));
  }
}

/** @param {Person} person @param {boolean} isPushOffered */
function showChoices(person, isPushOffered) {
  const cell = (/** @type {"muted" | "muted_push"} */ way, /** @type {Subject} */ subject, /** @type {string} */ label) => {
    const change = () => void (saving = saving.then(() => save(way, box)));
    /** @type {HTMLInputElement} */
    const box = make("input", { type: "checkbox", name: way, value: subject, checked: !person[way]?.includes(subject), change });
    return make("td", {}, make("label", { class: "choice" }, box, make("span", { class: "unseen" }, label)));
  };
  const rows = SUBJECTS.map(([subject, text]) => {
    const byPush = isPushOffered ? cell("muted_push", subject, t("Push: {subject}", { subject: text })) : null;
    return make("tr", {}, make("th", { scope: "row" }, text), cell("muted", subject, t("Email: {subject}", { subject: text })), byPush);
  });
  at("choices").replaceChildren(...rows);
  show(at("push-column"), isPushOffered);
}

/** @param {boolean} isOn */
function showPush(isOn) {
  at("push-state").textContent = isOn ? t("Push notifications are on. You get them even when this site is closed.") : t("Push notifications are off on this device.");
  show(at("push-on"), !isOn);
  show(at("push-off"), isOn);
}

/** @param {string} key */
async function offerPush(key) {
  show(at("push-part"), true);
  if (!hasPush()) {
    at("push-state").textContent = t("This browser does not support push notifications. On an iPhone, add this site to the home screen first.");
    return;
  }
  at("push-on").addEventListener("click", () => attempt(at("push-said"), () => turnPushOn(key).then(() => showPush(true))));
  at("push-off").addEventListener("click", () => attempt(at("push-said"), () => turnPushOff().then(() => showPush(false))));
  // Registers the service worker again so that it uses the current language. A failure is reported when the user turns push on.
  await startWorker().catch(() => {});
  let isOn = false;
  await attempt(at("push-said"), async () => (isOn = await isPushOn(key)));
  showPush(isOn);
}

async function start() {
  if (!(await admitsMember(at("news-parts"), at("to-choices")))) {
    return;
  }
  onNews(lookAgain);
  onOld((isOld) => isOld || lookAgain());
  document.addEventListener("visibilitychange", () => document.hidden || lookAgain());
  const [{ push_key: key }, person] = await Promise.all([description(), grid.get("/v1/person"), look()]);
  showChoices(person, Boolean(key));
  show(at("news-parts"), true);
  show(at("to-choices"), true);
  key && (await offerPush(key));
}

startPage();
void start()
  .catch((error) => say(at("problem"), "error", failureText(error)))
  .finally(() => at("main").setAttribute("aria-busy", "false"));
