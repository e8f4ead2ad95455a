/** Lists the dates of one show, with a form to add another. */
/**
 * @import { ShowLine } from "../../../../client/npm/calls.js"
 * @import { EditedEvent } from "./organiserevent.js"
 */
import { refill } from "../../common/elements.js";
import { beside, timeField } from "../../common/fields.js";
import { onSubmit } from "../../accounts/forms.js";
import { locale, t } from "../../common/language.js";
import { postOnce } from "./organiserevent.js";
import { titled } from "./organiserrows.js";
import { stageOf, STAGES } from "./organiserstage.js";
import { ask, sayProblem, withRole } from "../../common/ownpage.js";
import { grid, make, sayForNow, show } from "../../common/page.js";
import { rereading } from "../../common/rereading.js";
import { when } from "../../common/times.js";

/** @param {ShowLine} line @param {boolean} isThis */
function dateRow(line, isThis) {
  const [kind, stage] = STAGES[stageOf({ ...line.card, ...line })];
  const sold = t("{count} of {total} sold", { count: line.sold, total: (line.sold + line.held + line.available).toLocaleString(locale) });
  const parts = [make("span", { class: `badge ${kind}` }, stage), make("strong", {}, when(line.starts_at, line.time_zone)), make("span", { class: "hint" }, sold)];
  return make("li", {}, make("a", { class: "card", href: withRole(`/organiser/${line.event_id}`), "aria-current": isThis && "page" }, ...parts));
}

/** @param {EditedEvent} event */
export function datesPart(event) {
  const { zone } = event;
  /** @type {ShowLine[]} */
  let dates = [];
  const list = make("ul", { id: "dates", class: "mine" });
  const none = make("p", { class: "hint" }, t("This is the only date so far."));
  const look = rereading(async () => {
    const series = event.show.about.series_id;
    dates = series ? (await ask("/v1/shows", { series_id: series })).shows : [];
    refill(list, dates.map((line) => dateRow(line, line.event_id === event.id)));
    show(none, dates.length === 0);
  }, sayProblem);
  const starts = timeField("date-starts", t("Starts"), "", { zone, hint: t("In the venue's local time.") });
  const opens = timeField("date-opens", t("Sales start"), "", { zone, hint: t("If empty, sales start as long before the new date as they do before this one.") });
  const message = make("p", { id: "dates-said", class: "message", role: "status", hidden: true });
  const about = make("p", { class: "hint" }, t("The new date copies the seating plan, texts, ticket types, promo codes and team. After that, it is edited separately."));
  const form = make("form", { class: "stack", novalidate: true }, about, beside(starts, opens), message, make("div", { class: "row" }, make("button", { id: "add-date", class: "primary" }, t("Add a date"))));
  const post = postOnce("/v1/shows/add-date");
  onSubmit(form, message, async () => {
    const [startsAt, opensAt] = [starts.needed(), opens.read()];
    const known = [event.show, ...dates.filter((line) => !line.cancelled)];
    Date.parse(startsAt) > grid.serverNow() || starts.refuse(t("Please choose a time in the future."));
    known.some((one) => Date.parse(one.starts_at) === Date.parse(startsAt)) && starts.refuse(t("This date already exists."));
    Date.parse(opensAt ?? "") >= Date.parse(startsAt) && opens.refuse(t("This must be before the event starts."));
    await post({ event_id: event.id, starts_at: startsAt, on_sale_at: opensAt });
    await event.reread();
    await look();
    sayForNow(message, "good", t("Added: {time}", { time: event.when(startsAt) }));
  });
  void look();
  const element = make("div", { class: "stack" }, titled(t("Dates"), list, none), event.may("own") ? titled(t("Add a date"), form) : null);
  return { element, follow: () => void look() };
}
