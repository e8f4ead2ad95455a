/** The view of the background jobs. The node sends them with the failing ones first. */
/** @import { BackgroundJob, Overview } from "./types.js" */
import { badge, card, h, hint, render, table, withCode } from "./dom.js";
import { capitalised, count, duration, moment } from "./format.js";

/** Any other state needs an operator. @type {Record<string, string>} */
const TONES = { idle: "", ok: "good", retrying: "warn" };

/** @param {BackgroundJob} job */
function jobCell({ name, purpose, state, problem, affected: [worst, ...others] }) {
  return h(
    "div",
    { class: "stack" },
    h("p", {}, badge(TONES[state] ?? "bad", state), " ", h("strong", {}, name)),
    hint(capitalised(purpose)),
    problem && [
      h("p", { class: "bad-text" }, `On ${worst}, for ${duration(problem.lasts_ms)}: ${problem.error}`),
      others.length > 0 && hint(`Also on ${others.join(", ")}.`),
      h("p", {}, h("strong", {}, "What to do: "), withCode(problem.remedy)),
    ],
  );
}

/** @param {number | null} atMs @param {number} nowMs by the node's clock, because the browser's may differ */
function age(atMs, nowMs) {
  if (atMs === null) {
    return "–";
  }
  return h("span", { title: moment(atMs) }, nowMs - atMs < 1_000 ? "just now" : `${duration(nowMs - atMs)} ago`);
}

/** @param {Overview} overview */
export function showJobs({ jobs = [], nodes, at_ms: nowMs }) {
  const rows = jobs.map((job) => [jobCell(job), age(job.last_success_at_ms, nowMs), job.backlog === null ? "–" : count(job.backlog)]);
  const unknown = nodes.filter((node) => !node.reports_jobs).map(({ id }) => `node ${id}`);
  render(
    "view-jobs",
    card(
      "Background jobs",
      unknown.length > 0 && h("p", { class: "notice warn" }, `The jobs of ${unknown.join(", ")} are unknown: no answer, or an older build.`),
      table("Background jobs", [["Job", "prose"], ["Last success", "number"], ["Backlog", "number"]], rows, "No node reports its jobs."),
    ),
  );
}
