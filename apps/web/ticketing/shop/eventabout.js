/** The part of an event's page besides the seats: pictures, description, visitor information and related events. */
/** @import { Artist, Show, ShowLine } from "../../../../client/npm/calls.js" */
import { percentText } from "../../auctions/costs.js";
import { byShow, cover, dateRow, listedFrom } from "./eventcards.js";
import { t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { grid, make } from "../../common/page.js";
import { photoAddress } from "../../common/photos.js";
import { timeThere } from "../../common/times.js";

const DATES_MAX = 24;
const OTHERS_MAX = 4;
const BIOGRAPHY_CHARS_MAX = 240;

/** Each request is made once, because an edit reaches every open page at the same moment. @type {Map<string, Promise<any>>} */
const answers = new Map();
/** @type {WeakMap<Element, string>} */
const shownAs = new WeakMap();

/** Resolves to null on failure, and the page omits that part. @param {string} path @param {Record<string, string>} which @param {Record<string, string>} more */
function askOnce(path, which, more = {}) {
  const name = `${path}?${new URLSearchParams(which)}`;
  const answer = answers.get(name) ?? grid.get(`${path}?${new URLSearchParams({ ...which, ...more })}`).catch(() => null);
  answers.set(name, answer);
  return answer;
}

/** @param {Record<string, string>} which @returns {Promise<ShowLine[]>} */
const linesOf = async (which) => (await askOnce("/v1/shows", which, { from: listedFrom(), limit: String(DATES_MAX) }))?.shows ?? [];

/** @param {string} title @param {...(Node | null)} parts */
const part = (title, ...parts) => make("section", { class: "card stack" }, make("h2", {}, title), ...parts);

/** @param {Show} show */
function pictures({ name, about: { pictures: ids = [] } }) {
  const link = (/** @type {string} */ id, /** @type {number} */ place) =>
    make("a", { href: photoAddress(id, "large"), "aria-label": t("Picture {number} of {all}", { number: place + 1, all: ids.length }) }, cover(name, id, place === 0));
  return ids.length > 0 ? make("div", { class: "told-pictures" }, ...ids.map(link)) : null;
}

/** @param {Show} show */
function priceNote({ billing: { tax = "0" }, fee }) {
  const notes = [
    t("Prices include all taxes and fees."),
    Number(tax) > 0 && t("The tax rate is {percent}.", { percent: percentText(tax) }),
    fee && Number(fee.amount) > 0 && t("Each ticket includes a booking fee of {money}.", { money: money(fee) }),
  ];
  return notes.filter(Boolean).join(" ");
}

/** @param {Show} show @param {string | undefined} zone */
function facts(show, zone) {
  const { doors_at: doors, ends_at: end, least_age: age, address } = show.about;
  const time = (/** @type {string | null | undefined} */ at) => at && timeThere(at, show.starts_at, zone);
  /** @type {[string, string | null | undefined][]} */
  const all = [
    [t("Doors open"), time(doors)],
    [t("Starts"), time(show.starts_at)],
    [t("Ends around"), time(end)],
    [t("Age"), age ? t("Age {years} and over", { years: age }) : ""],
    [t("Venue"), [show.venue, address].filter(Boolean).join("\n")],
    [t("Sold by"), show.billing.issuer?.name],
  ];
  const pairs = all.flatMap(([name, text]) => (text ? [make("div", {}, make("dt", { class: "label" }, name), make("dd", { class: "written", dir: "auto" }, text))] : []));
  return part(t("Good to know"), make("dl", { class: "told-facts" }, ...pairs), make("p", { class: "hint" }, priceNote(show)));
}

/** @param {Artist} artist @param {ShowLine[]} others */
function artistPart({ artist_id: id, about: { name, genre, biography, picture } }, others) {
  const letters = [...(biography ?? "").split("\n")[0]];
  const begin = letters.slice(0, BIOGRAPHY_CHARS_MAX).join("") + (letters.length > BIOGRAPHY_CHARS_MAX ? "…" : "");
  const words = make("span", { class: "date-words" }, make("strong", { dir: "auto" }, name), make("span", { class: "hint", dir: "auto" }, genre ?? ""));
  const next = byShow(others).slice(0, OTHERS_MAX).map(([first]) => dateRow(first));
  return part(
    t("Artist"),
    make("a", { class: "told-artist", href: `/artist/${id}` }, cover(name, picture), words),
    begin ? make("p", { dir: "auto" }, begin) : null,
    ...(next.length > 0 ? [make("h3", {}, t("More events")), make("ul", { class: "dates" }, ...next)] : []),
  );
}

/** @param {Show} show */
async function whatElse({ event_id: id, about: { series_id: series, artist_id: artistId } }) {
  /** @type {[ShowLine[], ShowLine[], Artist | null]} */
  const [dates, theirs, artist] = await Promise.all([
    series ? linesOf({ series_id: series }) : [],
    artistId ? linesOf({ artist_id: artistId }) : [],
    artistId ? askOnce("/v1/artist", { artist_id: artistId }) : null,
  ]);
  const otherDates = dates.filter((line) => line.event_id !== id);
  const others = theirs.filter((line) => line.event_id !== id && !line.cancelled && (!series || line.card.series_id !== series));
  return [...(otherDates.length > 0 ? [part(t("Other dates"), make("ul", { class: "dates" }, ...otherDates.map(dateRow)))] : []), ...(artist ? [artistPart(artist, others)] : [])];
}

/** Renders into an element. Call it again after each edit. @param {HTMLElement} element @param {Show} show @param {string} [timeZone] the venue's */
export function showAbout(element, show, timeZone) {
  const now = JSON.stringify([show.name, show.venue, show.starts_at, show.about, show.billing, show.fee, timeZone]);
  if (shownAs.get(element) === now) {
    return;
  }
  shownAs.set(element, now);
  const { description } = show.about;
  const first = [pictures(show), description ? make("p", { class: "written", dir: "auto" }, description) : null];
  const side = make("div", { class: "stack" }, facts(show, timeZone));
  element.replaceChildren(make("div", { class: "told" }, first.some(Boolean) ? part(t("About this event"), ...first) : null, side));
  // List queries hit every partition, so load them only when scrolled into view. Most visitors in a rush only want seats.
  const looking = new IntersectionObserver((seen) => {
    if (seen.some(({ isIntersecting }) => isIntersecting)) {
      looking.disconnect();
      void whatElse(show).then((parts) => side.append(...parts));
    }
  });
  looking.observe(side);
}
