/** The view of problems: the doctor's findings, failed outbox jobs, dead letters and recent errors. */
/** @import { DeadLetter, Finding, Job, Overview } from "./types.js" */
import { badge, button, card, h, hint, render, table, withCode } from "./dom.js";
import { capitalised, clock, count, counted, moment } from "./format.js";
import { get } from "./session.js";
import { Source } from "./source.js";

/** @type {Source<Job[]>} */
export const failingJobs = new Source(() => get("/outbox?failing=true"));
/** @type {Source<DeadLetter[]>} */
export const deadLetters = new Source(() => get("/dead-letters"));

/** @param {Finding} finding */
function findingItem({ code, severity, subject, cause, evidence, action }) {
  const tone = { notice: "", warning: "warn", critical: "bad" }[severity];
  return h(
    "li",
    { class: "finding stack" },
    h("h3", {}, badge(tone, severity), ` ${capitalised(subject)} `, h("code", {}, code)),
    h("p", {}, withCode(`${capitalised(cause)}.`)),
    h("ul", { class: "dim" }, evidence.map((line) => h("li", {}, line))),
    h("p", {}, h("strong", {}, "What to do: "), withCode(action)),
  );
}

/** @param {Job} job */
function jobItem({ partition, number, kind, entity, opened_at: openedAt, given_up: failure, last_error: error, tries }) {
  const id = `${partition}/${number}`;
  const state = failure ? badge("bad", "failed") : badge("warn", `retrying, ${counted(tries, "attempt")}`);
  return h(
    "li",
    { class: "finding stack" },
    h("div", { class: "buttons" }, h("h3", {}, state, ` ${capitalised(kind)} job ${partition}:${number}`), failure && button("Retry", "retry-job", id, `Retry job ${partition}:${number}`)),
    h("p", {}, capitalised(failure ?? error ?? "")),
    h("p", { class: "dim" }, `Opened ${moment(Date.parse(openedAt))} by ${entity}`),
  );
}

/** @param {Overview} overview */
function jobsCard({ outbox, partitions }) {
  const jobs = failingJobs.read();
  const unknown = partitions.filter(({ leader }) => leader === null).length;
  return card(
    "Failed outbox jobs",
    failingJobs.status(),
    jobs && (jobs.length > 0 ? h("ul", { class: "view", id: "jobs" }, jobs.map(jobItem)) : hint(`No job is failing. ${counted(outbox.open, "job")} open.`)),
    jobs && outbox.failed > jobs.length && hint(`${count(outbox.failed)} jobs have failed in all; \`grid outbox list\` shows them.`),
    unknown > 0 && hint(`The jobs of ${counted(unknown, "partition")} without a leader are unknown.`),
  );
}

/** @param {Overview} overview */
function deadLettersCard({ has_database: hasDatabase }) {
  if (!hasDatabase) {
    return card("Dead letters", hint("This node has no database."));
  }
  const rows = deadLetters.read()?.map(({ place, at_ms: atMs, kind, entity, error, attempts }) => [
    button("Retry", "retry-dead-letters", entity, `Retry the entity of change ${place}`), place, kind, error, count(attempts), moment(atMs), entity,
  ]);
  const list = rows && table("Dead letters", [["Action"], ["Change"], ["Kind"], ["Error", "prose"], ["Attempts", "number"], ["Since"], ["Entity"]], rows, "No change is dead-lettered.");
  return card("Dead letters", deadLetters.status(), list);
}

/** @param {Overview} overview */
export function showProblems(overview) {
  const { findings, errors } = overview;
  const rows = errors.toSorted((one, other) => other.at_ms - one.at_ms).map(({ at_ms: atMs, process, is_error: isError, message, details, times }) => [
    clock(atMs), [badge(isError ? "bad" : "warn", isError ? "error" : "warning"), ` ${message}`, h("p", { class: "dim" }, details)], process, count(times),
  ]);
  render(
    "view-problems",
    card("The doctor's findings", findings.length > 0 ? h("ul", { class: "view", id: "findings" }, findings.map(findingItem)) : hint("The doctor finds nothing wrong.")),
    jobsCard(overview),
    deadLettersCard(overview),
    card("Recent errors", table("Recent errors", [["Latest"], ["Log line", "prose"], ["Process"], ["Times", "number"]], rows, "No process has logged a warning or an error in the last hour.")),
  );
}
