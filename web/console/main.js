/** Starts the console: asks for the token, keeps the latest overview and the hour's history, and shows the chosen view. */
/** @import { Overview, Point } from "./types.js" */
import { ACTIONS } from "./actions.js";
import { showAutoscaler } from "./autoscaler.js";
import { resetColours } from "./charts.js";
import { badge, byId, fieldById, h, render } from "./dom.js";
import { showEntities } from "./entities.js";
import { capitalised, clock, duration, errorText } from "./format.js";
import { showJobs } from "./jobs.js";
import { otherConsoles } from "./links.js";
import { showOverview } from "./overview.js";
import { showProblems } from "./problems.js";
import { showReports } from "./reports.js";
import { get, identify, open, operator, close } from "./session.js";
import { sourceEvents } from "./source.js";
import { showSpaces } from "./spaces.js";
import { chooseUnit, showUnits } from "./units.js";

const HOUR_MS = 3_600_000;
/** Overviews come every two seconds, or every four while a node hangs. */
const STALE_MS = 6_000;
/** A gap of this length between overviews is filled from the node's history. */
const GAP_MS = 6_000;

/** @type {Record<string, (overview: Overview, history: Point[]) => unknown>} */
const VIEWS = { overview: showOverview, problems: showProblems, jobs: showJobs, entities: showEntities, spaces: showSpaces, units: showUnits, autoscaler: showAutoscaler, reports: showReports };

/** @type {Overview | null} */
let latest = null;
/** The age is measured by this browser's monotonic clock, because its wall clock may differ from the node's. */
let receivedAt = 0;
/** Set while the socket is down. @type {string | null} */
let lostReason = null;
/** @type {Point[]} */
let history = [];

const chosenView = () => Object.keys(VIEWS).find((name) => `#${name}` === location.hash) ?? "overview";

/** @param {Overview} overview */
function staleNotice(overview) {
  const { at_ms: atMs, node_id: own, nodes } = overview;
  const links = otherConsoles(overview, new URL(location.href)).flatMap(({ id, origin }) => [" ", h("a", { href: `${origin}/console` }, `node ${id}`)]);
  const advice = links.length > 0 ? " Other consoles:" : " Every node has a console: if you use a tunnel, open it again or point it at another node.";
  const text = `Node ${own} does not answer${lostReason ? ` (${lostReason})` : ""}. Everything below is from ${clock(atMs)}. The console keeps trying.`;
  return h("p", { class: "notice bad" }, text, nodes.length > 1 && advice, links);
}

function showAge() {
  if (!latest) {
    return;
  }
  const ageMs = performance.now() - receivedAt;
  const isStale = lostReason !== null || ageMs > STALE_MS;
  const tone = { healthy: "good", degraded: "warn", "read-only": "bad", unavailable: "bad" }[latest.health];
  render("health", isStale ? badge("", "Unknown") : badge(tone, capitalised(latest.health)));
  render("age", `From node ${latest.node_id}, ${ageMs < 1_000 ? "0 s" : duration(ageMs - (ageMs % 1_000))} old`);
  render("stale", isStale && staleNotice(latest));
  byId("views").classList.toggle("is-stale", isStale);
}

function show() {
  if (!latest || document.hidden) {
    return;
  }
  const [view, problems] = [chosenView(), latest.findings.filter(({ severity }) => severity !== "notice").length];
  const tab = (/** @type {string} */ name) =>
    h("a", { href: `#${name}`, "aria-current": name === view && "page" }, `${capitalised(name)} `, name === "problems" && problems > 0 && badge("warn", String(problems)));
  render("tabs", Object.keys(VIEWS).map(tab));
  Object.keys(VIEWS).forEach((name) => (byId(`view-${name}`).hidden = name !== view));
  showAge();
  VIEWS[view](latest, history);
}

/** @param {Point[]} points */
function remember(points) {
  const all = new Map([...history, ...points].map((point) => [point.at_ms, point]));
  const nowMs = latest?.at_ms ?? 0;
  history = [...all.values()].filter((point) => Math.abs(nowMs - point.at_ms) <= HOUR_MS).sort((one, other) => one.at_ms - other.at_ms);
}

/** @param {Overview} overview @param {boolean} isFirst */
function onOverview(overview, isFirst) {
  if (!operator.name) {
    // The views depend on the operator's rights. After a failure, the next overview tries again.
    identify().then(() => operator.name && !latest && onOverview(overview, true), (error) => sayAtUnlock(`${errorText(error)}. The console keeps trying.`));
    return;
  }
  const [before, hasGap] = [latest, isFirst || performance.now() - receivedAt > GAP_MS];
  [latest, receivedAt, lostReason] = [overview, performance.now(), null];
  remember(overview.points);
  if (!before) {
    byId("unlock").hidden = true;
    render("operator", `${operator.name} `, operator.isReadOnly && badge("", "read-only"));
    ["views", "tabs", "lock"].forEach((id) => (byId(id).hidden = false));
    // The scenarios take less than a minute.
    fieldById("period").value = overview.showcase ? "120000" : "3600000";
  }
  if (hasGap) {
    // After a failure the charts lack the past until the next reconnection.
    get("/activity").then(({ points }) => remember(points)).then(show, () => {});
  }
  show();
}

/** Reloading also discards everything that the page has shown. */
function lock() {
  close();
  location.reload();
}

/** @param {string} text */
const sayAtUnlock = (text) => render("unlock-error", text);

byId("unlock").addEventListener("submit", (event) => {
  event.preventDefault();
  // Tokens are pasted with line ends, quotes and the scheme of the header.
  const token = fieldById("token").value.match(/(?<![0-9a-f])[0-9a-f]{64}(?![0-9a-f])/i)?.[0];
  fieldById("token").value = "";
  sayAtUnlock(token ? "" : "A token has 64 hexadecimal digits.");
  if (token) {
    open(token, {
      onOverview,
      onLost: (reason) => {
        lostReason = reason;
        sayAtUnlock(`No connection${reason ? `: ${reason}` : ". A proxy must pass WebSocket upgrades on for /admin/live"}. The console keeps trying.`);
        showAge();
      },
      onRejected: () => {
        close();
        return latest ? lock() : sayAtUnlock("That is not this grid's admin token or an operator's token, or it was revoked.");
      },
    });
  }
});

byId("views").addEventListener("click", ({ target }) => {
  const source = target instanceof Element ? target.closest("[data-action]:not([aria-disabled=true])") : null;
  const overview = latest;
  if (!(source instanceof HTMLElement) || !overview) {
    return;
  }
  const { action = "", target: subject } = source.dataset;
  if (action === "choose-unit") {
    chooseUnit(subject ?? "");
    show();
  } else {
    ACTIONS[action](subject, () => latest ?? overview);
  }
});

byId("insecure").hidden = window.isSecureContext;
byId("lock").addEventListener("click", lock);
byId("period").addEventListener("change", show);
sourceEvents.addEventListener("change", show);
addEventListener("hashchange", show);
document.addEventListener("visibilitychange", show);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
  resetColours();
  show();
});
setInterval(showAge, 1_000);
