/** Events in lists: their sales status, a card for all dates of a show, and a row for one date. */
/** @import { ShowCard, ShowLine } from "../../../../client/npm/calls.js" */
/** @import { EventDescription } from "../../../../client/npm/spacegrid.js" */
/** @typedef {Omit<ShowLine, "card"> & {card: Partial<ShowCard>}} Line an event from an older server version has no card */
import { badge } from "../../auctions/cards.js";
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { grid, make } from "../../common/page.js";
import { photoAddress } from "../../common/photos.js";
import { dayAndMonth, when } from "../../common/times.js";

/** An event stays in lists for this long after its start. */
const LISTED_MS = 3 * 3_600_000;
/** "Few tickets left" applies when at most this fraction of the seats is available. */
const FEW = 0.1;
/** Hues from teal through blue to red, because dark yellows and greens look muddy. */
const HUES = { from: 180, count: 199 };

/** The earliest start time that lists include. */
export const listedFrom = () => new Date(grid.serverNow() - LISTED_MS).toISOString();

/** @param {string | null | undefined} time */
const hasCome = (time) => Date.parse(time ?? "") <= grid.serverNow();

/** @param {Line} line */
export const isPast = (line) => Date.parse(line.starts_at) < Date.parse(listedFrom());

/** @param {EventDescription} event @returns {Line} */
export function lineOf(event) {
  const count = (/** @type {"available" | "held" | "sold"} */ state) => event.sections.reduce((total, section) => total + section[state], 0);
  const [cheapest] = event.sections.map((section) => section.price).sort((a, b) => Number(a.amount) - Number(b.amount));
  const held = count("held") - (event.show?.not_for_sale ?? 0);
  return { ...event, card: event.show ?? { price_from: cheapest }, available: count("available"), held, sold: count("sold") };
}

/** The next time that the event's displayed status changes, if any. @param {Line} line */
export const changesAt = (line) => (line.cancelled ? undefined : [line.on_sale_at, line.card.off_sale_at].find((time) => time && !hasCome(time)));

/** @param {Line} line @returns {{text: string, kind: string, note?: string, isToHave?: boolean}} */
function standOf(line) {
  const { available, held, sold, on_sale_at: opens } = line;
  if (line.cancelled) {
    return { text: t("Cancelled"), kind: "muted" };
  }
  if (isPast(line) || hasCome(line.card.off_sale_at)) {
    return { text: t("Sales ended"), kind: "muted" };
  }
  if (!hasCome(opens)) {
    const hasDate = Date.parse(opens) < Date.parse(line.starts_at);
    return { text: t("Not on sale yet"), kind: "", note: hasDate ? t("On sale from {time}", { time: when(opens, line.time_zone) }) : "", isToHave: true };
  }
  if (available === 0) {
    return { text: held > 0 ? t("Currently unavailable") : t("Sold out"), kind: "bad" };
  }
  return available <= FEW * (available + held + sold) ? { text: t("Few tickets left"), kind: "few", isToHave: true } : { text: t("On sale"), kind: "good", isToHave: true };
}

/** @param {Line} line */
function priceText(line) {
  const phase = line.card.phases?.find(({ until }) => Date.now() < Date.parse(until));
  const lowest = standOf(line).isToHave && (phase?.prices[0] ?? line.card.price_from);
  return lowest ? t("from {money}", { money: money(lowest) }) : "";
}

/** Groups dates by show, ordered by each show's first date. @param {Line[]} lines */
export function byShow(lines) {
  /** @type {Map<string, Line[]>} */
  const shows = new Map();
  for (const line of lines) {
    const id = line.card.series_id ?? line.event_id;
    shows.set(id, [...(shows.get(id) ?? []), line]);
  }
  return [...shows.values()];
}

/** A framed picture over a placeholder whose colour derives from the name. The placeholder shows if there is no picture. @param {string} name @param {string | null | undefined} id */
export function cover(name, id, isLarge = false) {
  const letters = [...name];
  const frame = make("span", { class: "cover", "aria-hidden": "true", "data-letter": letters.find((one) => /[\p{L}\p{N}]/u.test(one)) ?? "" });
  frame.style.setProperty("--hue", String(HUES.from + letters.reduce((hue, one) => (hue * 31 + (one.codePointAt(0) ?? 0)) % HUES.count, 0)));
  if (id) {
    const sizes = { srcset: `${photoAddress(id, "small")} 400w, ${photoAddress(id, "large")} 1600w`, sizes: "(min-width: 640px) 720px, 130px" };
    const image = make("img", { loading: "lazy", decoding: "async", fetchpriority: "low", alt: "", ...(isLarge ? sizes : {}), src: photoAddress(id, "small") });
    image.addEventListener("error", () => image.remove());
    frame.append(image);
  }
  return frame;
}

/** @param {Line} line */
function leaf({ starts_at, time_zone }) {
  const [day, month] = dayAndMonth(starts_at, time_zone);
  return make("span", { class: "leaf", "aria-hidden": "true" }, make("b", {}, day), month);
}

/** The card links to the first date that has tickets to buy. @param {Line[]} dates of one show @param {"h2" | "h3"} heading */
export function showCard(dates, heading, isLead = false) {
  const line = dates.find((one) => standOf(one).isToHave) ?? dates.find((one) => !one.cancelled) ?? dates[0];
  const { text, kind, note } = standOf(line);
  const others = dates.filter((one) => one !== line && !one.cancelled).length;
  const picture = cover(line.artist || line.name, line.card.picture, isLead);
  picture.append(leaf(line));
  picture.classList.toggle("called-off", Boolean(line.cancelled));
  const words = make(
    "div",
    { class: "show-words" },
    make(heading, { dir: "auto" }, line.name),
    line.artist && line.artist !== line.name ? make("p", { class: "show-artist", dir: "auto" }, line.artist) : null,
    make("p", { class: "hint" }, when(line.starts_at, line.time_zone), others > 0 ? make("strong", {}, ` · ${t("{count} more dates", { count: others })}`) : null),
    make("p", { class: "hint", dir: "auto" }, line.venue),
    note ? make("p", { class: "hint" }, note) : null,
    make("p", { class: "card-foot" }, make("strong", {}, priceText(line)), badge(text, kind)),
  );
  return make("li", { class: isLead && "show-lead" }, make("a", { class: "card show-card", href: `/event/${line.event_id}` }, picture, words));
}

/** @param {Line} line */
export function dateRow(line) {
  const { text, kind } = standOf(line);
  const words = make("span", { class: "date-words" }, make("strong", { dir: "auto" }, line.name), make("span", { class: "hint" }, when(line.starts_at, line.time_zone), " · ", make("bdi", {}, line.venue)));
  return make("li", {}, make("a", { href: `/event/${line.event_id}` }, leaf(line), words, make("span", { class: "date-stand" }, priceText(line), badge(text, kind))));
}
