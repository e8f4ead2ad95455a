/** An event's dashboard: shows the tabs that the visitor may use, and refreshes the open one. Each tab is a file `box….js`. */
/**
 * @import { Right } from "../../../../client/npm/calls.js"
 * @typedef {"overview" | "orders" | "counter" | "settlement" | "room" | "origins" | "activity" | "rules"} TabName
 */
import { countNeeding, lookAtActivity } from "./boxactivity.js";
import { lookAtCounter, startCounter } from "./boxcounter.js";
import { lookAtFigures } from "./boxfigures.js";
import { followHall } from "./boxhall.js";
import { lookAtOrders, startOrders } from "./boxorders.js";
import { lookAtOrigins } from "./boxorigins.js";
import { lookAtRoom } from "./boxroom.js";
import { lookAtRules, startRules } from "./boxrules.js";
import { lookAtSettlement, startSettlement } from "./boxsettlement.js";
import { ask, eventId, may, stand } from "./boxstand.js";
import { actAs } from "../../accounts/identity.js";
import { t } from "../../common/language.js";
import { at, codeOf, failureText, grid, say, setTitle, show, startPage } from "../../common/page.js";
import { when } from "../../common/times.js";

const LOOK_PERIOD_MS = 5_000;
/** A tab is shown to users who have any of its `rights`. @type {{name: TabName, rights: Right[], look: (isRoutine: boolean) => unknown}[]} */
const TABS = [
  { name: "overview", rights: ["figures"], look: lookAtFigures },
  { name: "orders", rights: ["orders", "refunds"], look: lookAtOrders },
  { name: "counter", rights: ["counter"], look: lookAtCounter },
  { name: "settlement", rights: ["figures"], look: lookAtSettlement },
  { name: "room", rights: ["own"], look: lookAtRoom },
  { name: "origins", rights: ["orders"], look: lookAtOrigins },
  { name: "activity", rights: ["edit", "orders", "refunds"], look: lookAtActivity },
  { name: "rules", rights: ["edit"], look: lookAtRules },
];

/** Sequence number of the refresh, so that a refresh overtaken by a later one is discarded. */
let looks = 0;

/** @returns {[text: string, kind: string]} */
function stage() {
  const { on_sale_at: opens, off_sale_at: ends } = stand.office.show;
  if (stand.rules.cancelled) {
    return [t("Cancelled"), "bad"];
  }
  if (stand.office.show.draft) {
    return [t("Draft"), ""];
  }
  if (ends && Date.parse(ends) <= grid.serverNow()) {
    return [t("Sales ended"), "muted"];
  }
  return Date.parse(opens) <= grid.serverNow() ? [t("On sale"), "good"] : [t("Not on sale yet"), "muted"];
}

function showHead() {
  const { event, rules } = stand;
  at("name").textContent = event.name;
  setTitle(event.name);
  at("about").textContent = [when(event.starts_at, event.time_zone), event.venue, rules.cancelled ? t("cancelled") : ""].filter(Boolean).join(" · ");
  const [text, kind] = stage();
  Object.assign(at("box-stage"), { textContent: text, className: `badge ${kind}`, hidden: false });
  const ended = rules.cancelled ? [t("This event is cancelled."), rules.cancelled.reason].filter(Boolean).join(" ") : "";
  // Setting the same text again would make screen readers repeat it.
  if (at("cancelled").textContent !== ended) {
    say(at("cancelled"), "error", ended);
  }
  show(at("to-edit"), may("edit"));
  show(at("to-door"), may("doors"));
  show(at("to-desk"), may("own"));
  show(at("box-links"), true);
}

/** Shows and returns the tab named in the URL hash, or else the visitor's first permitted tab. */
function showTab() {
  const own = TABS.filter(({ rights }) => may(...rights));
  const open = own.find(({ name }) => `#${name}` === location.hash) ?? own.at(0);
  for (const tab of TABS) {
    show(at(`tab-${tab.name}`), own.includes(tab));
    at(`tab-${tab.name}`).ariaCurrent = tab === open ? "page" : null;
    show(at(`panel-${tab.name}`), tab === open);
  }
  show(at("box-tabs"), own.length > 1);
  return open;
}

async function look(isRoutine = false) {
  const own = (looks += 1);
  try {
    const [office, event, rules] = await Promise.all([ask("/v1/shows/office"), grid.get(`/v1/events/${eventId}`), ask("/v1/sales/rules")]);
    if (own < looks && stand.office) {
      return;
    }
    Object.assign(stand, { office, event, rules });
    showHead();
    await followHall();
    await Promise.all([showTab()?.look(isRoutine), countNeeding()]);
    say(at("problem"), "error", "");
  } catch (error) {
    const isOut = ["forbidden", "unauthenticated", "not_found"].includes(codeOf(error));
    if (isOut && stand.office) {
      stand.office.may = [];
      showTab();
    }
    const text = codeOf(error) === "forbidden" ? t("This page is for the event's organiser and team. Ask the organiser to add you.") : failureText(error);
    if (at("problem").textContent !== text) {
      say(at("problem"), "error", text);
    }
  }
  at("main").ariaBusy = "false";
}

function start() {
  actAs("manager");
  startPage();
  at("to-edit").href = `/organiser/${eventId}`;
  at("to-door").href = `/door/${eventId}`;
  at("to-event").href = `/event/${eventId}`;
  [startOrders, startCounter, startSettlement, startRules].forEach((startTab) => startTab());
  addEventListener("hashchange", () => {
    say(at("said"), "info", "");
    if (stand.office) {
      showTab();
    }
    void look();
  });
  at("main").addEventListener("outdated", () => look());
  grid.watchRules(eventId, { onEvent: () => look() });
  grid.watchShow(eventId, { onEvent: () => look() });
  // Wait for each refresh to finish. Otherwise, with slow responses, every refresh would be overtaken by the next.
  const lookOn = async () => {
    if (document.visibilityState === "visible" || !stand.office) {
      await look(true);
    }
    setTimeout(lookOn, LOOK_PERIOD_MS);
  };
  void lookOn();
}

start();
