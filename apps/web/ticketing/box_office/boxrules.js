/** Settings for all orders of an event: return policy, slow bank payments and time zone. Also rescheduling and cancellation. */
/** @import { EventFigures, ReturnStep } from "../../../../client/npm/calls.js" */
import { ask, done, eventId, isNew, may, order, seats, stand, tell, trying } from "./boxstand.js";
import { textField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { show as money, sum } from "../../common/money.js";
import { at, grid, make, show } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { forField, fromField, when } from "../../common/times.js";

/** Matches the server's limit. */
const STEPS_MAX = 10;
const REASON_CHARS_MAX = 240;

const unchanged = () => tell("info", t("Nothing was changed."));

/** @param {HTMLElement} field @param {string} text */
function mistake(field, text) {
  tell("error", text);
  field.focus();
}

/** @param {Partial<ReturnStep>} step */
function addStep({ hours_before: hours, percent }) {
  const number = at("steps").children.length;
  const field = (/** @type {string} */ name, /** @type {string} */ text, /** @type {number | undefined} */ value, /** @type {number} */ max) =>
    make("div", { class: "grow" }, make("label", { for: `${name}-${number}` }, text), make("input", { id: `${name}-${number}`, class: name, type: "number", min: 0, max, value: value ?? "" }));
  at("steps").append(make("div", { class: "row wrap" }, field("hours", t("Hours before the event"), hours, 10_000), field("percent", t("Refund (%)"), percent, 100)));
  show(at("add-step"), number + 1 < STEPS_MAX);
}

async function saveReturns() {
  const typed = [...at("steps").children].map((step) => [...step.querySelectorAll("input")].map((input) => input.value.trim()));
  if (typed.some(([hours, percent]) => (hours === "") !== (percent === ""))) {
    return tell("error", t("Please fill in both fields of a tier, or neither."));
  }
  const steps = typed.filter(([hours]) => hours !== "").map(([hours, percent]) => ({ hours_before: Number(hours), percent: Number(percent) }));
  const spelt = (/** @type {ReturnStep[]} */ all) => all.map((step) => `${step.hours_before} ${step.percent}`).sort().join();
  if (spelt(steps) === spelt(stand.rules.returns ?? [])) {
    return unchanged();
  }
  await order("/v1/sales/returns", { steps });
  done(t("Saved."));
}

async function savePayments() {
  const days = Number(at("bank-days").value);
  if (at("bank-days").value.trim() === "" || !Number.isInteger(days) || days < 0) {
    return mistake(at("bank-days"), t("Please enter a number of days, or 0 to turn this off."));
  }
  if (days === (stand.rules.bank_days ?? 0)) {
    return unchanged();
  }
  await order("/v1/sales/payments", { bank_days: days });
  done(t("Saved. This applies to new payments."));
}

async function saveZone() {
  const zone = at("zone").value.trim();
  if (zone === (stand.event.time_zone ?? "")) {
    return unchanged();
  }
  await order("/v1/sales/time-zone", zone ? { time_zone: zone } : {});
  done(t("Saved. Pages, emails and tickets now use this time zone."));
}

/** A sentence with the current number of sold tickets. */
async function concerned() {
  stand.event = await grid.get(`/v1/events/${eventId}`);
  return t("This affects {count} tickets.", { count: seats("sold") });
}

/** Reschedules the event if the form's date or venue differs from the current one. All ticket holders get an email. */
async function move() {
  const { starts_at: before, venue: place, time_zone: zone } = stand.event;
  const [typed, venue] = [at("new-start").value, at("new-venue").value.trim()];
  const starts = fromField(typed, zone);
  if (starts === undefined) {
    return mistake(at("new-start"), t("Please enter the start time."));
  }
  if (Date.parse(starts) <= grid.serverNow()) {
    return mistake(at("new-start"), t("This time is in the past. Please enter a new start time."));
  }
  const [isLater, isElsewhere] = [typed !== forField(before, zone), venue !== place];
  if (!isLater && !isElsewhere) {
    return tell("info", t("The date and venue are unchanged. No emails were sent."));
  }
  const where = venue ? t("New venue: {venue}.", { venue }) : t("The venue is to be announced.");
  const changes = [isLater ? t("New start: {time} instead of {before}.", { time: when(starts, zone), before: when(before, zone) }) : "", isElsewhere ? where : ""];
  const follows = isLater
    ? t("The end of sales, price phases and promo codes move with the date. So does the start of sales, unless it has passed or there is a waiting room.")
    : t("If you only correct the venue's spelling, no emails are sent and no refunds are offered.");
  await askFirst({
    title: t("Reschedule this event?"),
    text: changes.filter(Boolean).join(" "),
    parts: [make("p", { class: "message" }, `${await concerned()} ${t("All ticket holders get an email, and can return their tickets for a full refund.")}`), make("p", { class: "hint" }, follows)],
    yes: t("Reschedule event"),
    deed: async () => {
      const earlier = stand.rules.moved?.at;
      await order("/v1/sales/move", { starts_at: isLater ? starts : before, ...(isElsewhere ? { venue } : {}) });
      const { moved } = await ask("/v1/sales/rules");
      done(isLater || moved?.at !== earlier ? t("The event has been rescheduled. Ticket holders are being notified.") : t("Saved."));
    },
  });
}

async function cancel() {
  /** @type {[string, EventFigures]} */
  const [tickets, { sections }] = await Promise.all([concerned(), ask("/v1/shows/figures")]);
  const worth = sum(sections.map(({ takings }) => takings));
  const reason = textField("reason", t("Message to ticket holders"), "", { max: REASON_CHARS_MAX });
  await askFirst({
    title: t("Cancel this event permanently?"),
    parts: [make("p", { class: "message error" }, `${tickets} ${worth ? t("Ticket holders get an email, and up to {money} is refunded.", { money: money(worth) }) : ""}`), reason.element],
    yes: t("Cancel event"),
    deed: async () => {
      await order("/v1/sales/cancel", { reason: reason.read() });
      done(t("The event has been cancelled. Refunds are being issued."));
    },
  });
}

/** Refills a form only when its saved values have changed, so that unsaved input is otherwise kept. */
export function lookAtRules() {
  const { event, rules } = stand;
  show(at("cancel-part"), !rules.cancelled && may("own"));
  show(at("move-part"), !rules.cancelled);
  if (isNew(at("returns"), rules.returns ?? [])) {
    at("steps").replaceChildren();
    (rules.returns?.length ? rules.returns : [{}]).forEach(addStep);
  }
  if (isNew(at("payments"), rules.bank_days ?? 0)) {
    at("bank-days").value = String(rules.bank_days ?? 0);
  }
  if (isNew(at("move"), [event.starts_at, event.venue, event.time_zone])) {
    at("new-start").value = forField(event.starts_at, event.time_zone);
    at("new-venue").value = event.venue;
    at("zone").value = event.time_zone ?? "";
  }
}

export function startRules() {
  for (const [id, deed] of /** @type {const} */ ([["returns", saveReturns], ["payments", savePayments], ["clocks", saveZone], ["move", move]])) {
    at(id).addEventListener("submit", (submit) => {
      submit.preventDefault();
      trying(deed);
    });
  }
  at("zones").append(...(Intl.supportedValuesOf?.("timeZone") ?? []).map((value) => make("option", { value })));
  at("add-step").addEventListener("click", () => addStep({}));
  at("cancel").addEventListener("click", () => trying(cancel));
}
