/** The event editor. This file starts and stops sales; everything else is in tabs, shown one at a time. */
/** @typedef {{element: HTMLElement, follow: () => void, isTouched?: () => boolean}} Part */
import { t } from "../../common/language.js";
import { hasLevel, LEVEL_PERSONS } from "../../common/level.js";
import { datesPart } from "./organiserdates.js";
import { detailsPart } from "./organiserdetails.js";
import { EditedEvent } from "./organiserevent.js";
import { HallPart } from "./organiserhall.js";
import { pricesPart } from "./organiserprices.js";
import { saveOver } from "./organisersaving.js";
import { staffPart } from "./organiserstaff.js";
import { stageOf, STAGES } from "./organiserstage.js";
import { offerToManage, sayProblem, startOwnPage, withRole } from "../../common/ownpage.js";
import { at, codeOf, grid, idInAddress, make, Said, say, sayForNow, setTitle, show } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { rereading } from "../../common/rereading.js";

/** Polling is needed because the server pushes no update when a promo code is used or a scheduled time arrives. */
const LOOK_PERIOD_MS = 10_000;
const CLEARING_PERIOD_MS = 1_000;

/** @type {Record<string, [title: string, build: (event: EditedEvent) => Part]>} */
const PARTS = {
  details: [t("Details"), detailsPart],
  hall: [t("Seating plan"), (event) => new HallPart(event)],
  prices: [t("Prices"), pricesPart],
  dates: [t("Dates"), datesPart],
  staff: [t("Staff"), staffPart],
};
/** Each tab is built when first shown, and then keeps its input. @type {Map<string, Part>} */
const built = new Map();
const canDelete = await hasLevel(LEVEL_PERSONS);

/** @param {EditedEvent} event @param {string} wanted */
function choose(event, wanted) {
  const name = document.getElementById(`org-tab-${wanted}`)?.hidden === false ? wanted : "details";
  if (!built.has(name)) {
    const part = PARTS[name][1](event);
    built.set(name, part);
    at("org-parts").append(part.element);
  }
  built.forEach((part, other) => show(part.element, other === name));
  [...at("org-tabs").children].forEach((tab) => (tab.ariaPressed = String(tab.id === `org-tab-${name}`)));
}

/** @param {EditedEvent} event */
function showHead(event) {
  const { show: shown, stage } = event;
  const [[kind, text], mayEdit] = [STAGES[stage], event.may("edit") && stage !== "cancelled"];
  at("org-title").textContent = shown.name;
  setTitle(shown.name);
  at("org-stage").className = `badge ${kind}`;
  at("org-stage").textContent = text;
  at("org-about").textContent = [event.when(shown.starts_at), shown.venue].filter(Boolean).join(" · ");
  const ends = stage === "open" && shown.off_sale_at ? t("Sales end: {time}", { time: event.when(shown.off_sale_at) }) : "";
  at("org-selling").textContent = stage === "coming" ? t("On sale from {time}", { time: event.when(shown.on_sale_at) }) : ends;
  const isUnsold = event.description.sections.every(({ sold, held }) => sold + held === 0);
  at("org-shop").textContent = stage === "draft" ? t("Preview") : t("View in shop");
  show(at("publish"), mayEdit && stage === "draft");
  show(at("unpublish"), mayEdit && isUnsold && !["draft", "over"].includes(stage));
  show(at("delete-event"), canDelete && event.may("own") && event.description.sections.every(({ sold }) => sold === 0));
  show(at("open-sale"), mayEdit && ["undated", "coming", "closed"].includes(stage));
  show(at("close-sale"), mayEdit && stage === "open");
  show(at("org-run"), event.office.may.some((right) => right !== "doors"));
  show(at("org-door"), event.may("doors") && stage !== "cancelled");
  [at("org-stage"), at("office-deeds")].forEach((part) => show(part, true));
  [at("org-tabs"), at("org-parts")].forEach((part) => show(part, mayEdit));
  document.getElementById("org-tab-staff")?.toggleAttribute("hidden", !event.may("own"));
  say(at("problem"), "info", mayEdit ? "" : stage === "cancelled" ? t("This event is cancelled.") : t("You are on this event's team, but do not have permission to edit it."));
}

/** @param {EditedEvent} event @param {"open" | "close"} step */
async function askStep(event, step) {
  const kept = event.kept(() => ({ sale: event.stage === "open" ? "open" : "close" }));
  const seen = kept.now();
  const isDone = await askFirst({
    title: event.show.name,
    text: step === "open" ? t("Tickets will go on sale immediately.") : t("No new seats can be reserved. Existing reservations can still be paid for, and sold tickets stay valid. You can restart sales later."),
    yes: step === "open" ? t("Start sales") : t("Stop sales"),
    deed: () => saveOver(kept, seen, { sale: step }),
  });
  if (isDone) {
    await event.reread().catch(sayProblem);
    at(step === "open" ? "close-sale" : "open-sale").focus();
    sayForNow(at("office-said"), "good", t("Done."));
  }
}

/** @param {EditedEvent} event @param {boolean} draft */
async function askVisibility(event, draft) {
  const kept = event.kept(() => ({ draft: Boolean(event.show.draft) }));
  const seen = kept.now();
  const isOnSale = stageOf({ ...event.show, draft: false }) === "open";
  const published = isOnSale ? t("The event will be listed in the shop, and tickets go on sale immediately.") : t("The event will be listed in the shop. Tickets do not go on sale yet.");
  const isDone = await askFirst({
    title: event.show.name,
    text: draft ? t("The event will be hidden from the shop, and only you and your team can see it.") : published,
    yes: draft ? t("Revert to draft") : t("Publish event"),
    deed: () => saveOver(kept, seen, { draft }),
  });
  if (isDone) {
    await event.reread().catch(sayProblem);
    at(draft ? "publish" : "org-shop").focus();
    sayForNow(at("office-said"), "good", t("Done."));
  }
}

/** @param {EditedEvent} event */
async function askDeletion(event) {
  const isDone = await askFirst({
    title: event.show.name,
    text: t("The event will be deleted for good. An event that has orders can only be cancelled."),
    yes: t("Delete event"),
    deed: () => grid.post("/v1/shows/delete", { event_id: event.id }),
  });
  isDone && location.assign(withRole("/organiser"));
}

/** @param {EditedEvent} event */
function watch(event) {
  const look = rereading(() => event.reread(), sayProblem, CLEARING_PERIOD_MS);
  const showClearing = () => {
    const { is_clearing: isClearing, show: { version } } = event.office;
    const text = isClearing ? t("Ticket holders of the removed seats are being reseated or refunded. This continues if you leave the page.") : t("All ticket holders of the removed seats have been reseated or refunded.");
    if ((isClearing || version >= event.clearedFrom) && at("org-clearing").textContent !== text) {
      say(at("org-clearing"), isClearing ? "info" : "good", text);
    }
    if (isClearing) {
      event.clearedFrom = version;
      void look();
    }
  };
  event.followers.add(showClearing);
  showClearing();
  grid.watchShow(event.id, { onSnapshot: ({ version }) => version > event.show.version && void look(), onEvent: () => void look() });
  setInterval(() => document.hidden || void look(), LOOK_PERIOD_MS);
}

startOwnPage(async () => {
  at("org-back").href = withRole("/organiser");
  const event = await EditedEvent.open(idInAddress()).catch(async (error) => {
    await offerToManage();
    throw ["not_found", "forbidden", "bad_request"].includes(codeOf(error)) ? new Said(t("This event does not exist, or you are not on its team.")) : error;
  });
  at("org-run").href = withRole(`/sale/${event.id}`);
  at("org-door").href = `/door/${event.id}`;
  at("org-shop").href = `/event/${event.id}`;
  at("publish").addEventListener("click", () => askVisibility(event, false));
  at("delete-event").addEventListener("click", () => askDeletion(event));
  at("unpublish").addEventListener("click", () => askVisibility(event, true));
  at("open-sale").addEventListener("click", () => askStep(event, "open"));
  at("close-sale").addEventListener("click", () => askStep(event, "close"));
  for (const [name, [title]] of Object.entries(PARTS)) {
    const click = () => {
      history.replaceState(null, "", `#${name}`);
      choose(event, name);
    };
    at("org-tabs").append(make("button", { id: `org-tab-${name}`, type: "button", click }, title));
  }
  const follow = () => {
    showHead(event);
    if (event.may("edit")) {
      built.forEach((part) => part.follow());
      built.size > 0 || choose(event, location.hash.slice(1));
    }
  };
  event.followers.add(follow);
  follow();
  watch(event);
  addEventListener("hashchange", () => event.may("edit") && location.hash.slice(1) in PARTS && choose(event, location.hash.slice(1)));
  addEventListener("beforeunload", (leaving) => [...built.values()].some((part) => part.isTouched?.()) && leaving.preventDefault());
});
