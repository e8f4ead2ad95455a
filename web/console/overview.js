/** The first view: the worst finding, current figures, the showcase's scenarios, the cluster, charts and objectives. */
/** @import { Objective, Overview, Point, Scenario } from "./types.js" */
import { drawActivity } from "./charts.js";
import { clusterCard } from "./cluster.js";
import { badge, card, fieldById, h, hint, render, withCode } from "./dom.js";
import { capitalised, count, counted, duration } from "./format.js";
import { operator } from "./session.js";

/** @type {Record<string, [label: string, about: string]>} */
export const SCENARIOS = {
  rush: ["Start a rush", "Simulated buyers storm the shop for 45 seconds, and the autoscaler adds nodes."],
  "kill-leader": ["Kill the leader", "The node that leads the arena's partition is killed. Another takes over, and the node restarts after ten seconds."],
  "stop-database": ["Stop the database", "PostgreSQL stops for 15 seconds. Sales go on, and the pump catches up afterwards."],
};
/** Findings about a lost quorum come first: their remedies include those of the dead nodes. */
const QUORUM = /quorum/;

/** @param {Overview} overview */
function alarm({ findings }) {
  const urgent = findings.filter(({ severity }) => severity !== "notice");
  const worst = urgent.find(({ code, severity }) => severity === "critical" && QUORUM.test(code)) ?? urgent[0];
  if (!worst) {
    return null;
  }
  return h(
    "div",
    { class: `notice stack ${worst.severity === "critical" ? "bad" : "warn"}` },
    h("p", {}, h("strong", {}, `${capitalised(worst.subject)}: `), withCode(`${worst.cause}. `), h("a", { href: "#problems" }, urgent.length > 1 ? `All ${urgent.length} findings` : "Details")),
    worst.severity === "critical" && h("p", {}, h("strong", {}, "What to do: "), withCode(worst.action)),
  );
}

/** @param {Overview} overview */
function tiles({ nodes, points, partitions }) {
  const now = points.at(-1);
  const figures = [
    ["Requests/s", now ? count(now.requests) : "–"],
    ["Latency p99", duration(now?.p99_ms)],
    ["Connections", now ? count(now.connections) : "–"],
    ["Pump lag", duration(now?.pump_lag_ms)],
    ["Nodes up", `${nodes.filter(({ version }) => version !== null).length} of ${nodes.length}`],
    ["Partitions led", `${partitions.filter(({ leader }) => leader !== null).length} of ${partitions.length}`],
  ];
  return h("dl", { class: "tiles" }, figures.map(([name, value]) => h("div", {}, h("dt", { class: "dim" }, name), h("dd", {}, value))));
}

/** @param {Scenario} scenario */
function scenarioColumn({ name, obstacle, run }) {
  const [label, about] = SCENARIOS[name] ?? [name, ""];
  const isBlocked = obstacle !== null || run.state === "running";
  const start = h("button", { type: "button", class: "primary", "data-action": "scenario", "data-target": name, "aria-disabled": String(isBlocked), disabled: operator.isReadOnly }, label);
  const steps = run.steps.map(([atMs, text]) => h("li", {}, h("time", {}, `${Math.round((atMs - run.steps[0][0]) / 1_000)} s`), text));
  const tone = { idle: "", running: "warn", passed: "good", failed: "bad" }[run.state];
  const state = run.state !== "idle" && badge(tone, run.state === "running" ? "running" : `check ${run.state}`);
  return h(
    "div",
    { class: "stack", id: `scenario-${name}` },
    h("div", { class: "buttons" }, start, state),
    run.state === "idle" && hint(obstacle ?? about),
    h("div", { class: "stack", "aria-live": "polite" }, steps.length > 0 && h("ol", { class: "steps" }, steps), run.verdict && h("p", { class: `notice ${tone}` }, capitalised(run.verdict))),
  );
}

/** @param {Objective} objective */
function objectiveColumn({ target_percent: target, within_ms: withinMs, requests, missed, budget_left_percent: left }) {
  const title = withinMs ? `${target} % of responses within ${withinMs} ms` : `${target} % of requests succeed`;
  return h(
    "div",
    { class: "stack" },
    h("div", { class: "head" }, h("h3", {}, title), badge(left === 0 ? "bad" : left < 25 ? "warn" : "good", `${Math.floor(left)} % of the budget left`)),
    h("meter", { min: 0, max: 100, low: 25, optimum: 100, value: left, "aria-label": `Error budget: ${title}` }),
    hint(`${count(missed)} of ${counted(requests, withinMs ? "response" : "request")} ${withinMs ? "took longer" : "failed"}.`),
  );
}

/** @param {Overview} overview @param {Point[]} history */
export function showOverview(overview, history) {
  const { showcase, objectives, at_ms: nowMs } = overview;
  render("alarm", alarm(overview));
  render("build-warning", overview.build_warning && h("p", { class: "notice warn" }, withCode(overview.build_warning)));
  render("tiles", tiles(overview));
  render("showcase", showcase && card("Showcase", h("div", { class: "columns" }, showcase.map(scenarioColumn))));
  render("cluster", clusterCard(overview));
  render("objectives", card("Service level objectives, last hour", h("div", { class: "columns" }, objectives.map(objectiveColumn))));
  drawActivity(history, nowMs, Number(fieldById("period").value));
}
