/** The form that creates an event: its details, its hall and its on-sale time. */
import { beside, choiceField, textField, timeField, wholeField } from "../../common/fields.js";
import { onSubmit } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { usualDigits } from "../../common/money.js";
import { ArtistChoice } from "./organiserartist.js";
import { buyerLimits, GUESTS_NEW } from "./organiserbuyers.js";
import { HOLD_MINUTES, postOnce, SEATS_A_BUYER } from "./organiserevent.js";
import { hallRefusal, HallSource } from "./organiserhallsource.js";
import { PAY_MINUTES_NEW, timeToPay } from "./organiserpaying.js";
import { oneOf } from "./organiserrows.js";
import { namesOf } from "./organiserseats.js";
import { isHost, startOwnPage, withRole } from "../../common/ownpage.js";
import { at, grid, Said, show } from "../../common/page.js";

function detailsPart() {
  const house = document.documentElement.dataset.timeZone ?? "UTC";
  const zones = Object.fromEntries([...new Set([house, ...Intl.supportedValuesOf("timeZone")])].map((zone) => [zone, zone.replaceAll("_", " ")]));
  const name = textField("name", t("Name"), "");
  const artist = new ArtistChoice("", undefined);
  const venue = textField("venue", t("Venue"), "", { hint: t("The venue's name and town.") });
  const zone = choiceField("zone", t("Venue time zone"), house, zones);
  const starts = timeField("starts", t("Starts"), "", { zone: () => zone.read() });
  at("new-details").append(name.element, artist.element, venue.element, beside(starts, zone));
  const read = () => {
    const [called, { artist: performer, artist_id }] = [name.needed(), artist.read()];
    const details = { name: called, artist: performer, venue: venue.needed(), starts_at: starts.needed(), time_zone: zone.needed() };
    Date.parse(details.starts_at) > grid.serverNow() || starts.refuse(t("Please choose a time in the future."));
    return { ...details, about: artist_id ? { artist_id } : undefined };
  };
  return { zone: () => zone.read(), read };
}

function hallPart() {
  const codes = Object.fromEntries(Intl.supportedValuesOf("currency").map((code) => [code, code]));
  const currency = choiceField("currency", t("Currency"), /** @type {string} */ ("EUR"), codes);
  const unit = () => ({ currency: currency.needed(), digits: usualDigits(currency.needed()) });
  const source = new HallSource(unit, (code) => (currency.input.value = code));
  currency.input.addEventListener("change", () => source.redraw());
  currency.element.classList.add("org-short");
  at("new-hall").append(currency.element, source.element);
  return async () => ({ ...(await source.read()), currency: currency.needed() });
}

/** @param {() => string | undefined} zone */
function sellingPart(zone) {
  const opening = oneOf("opening", t("On sale"), { later: t("When I start sales manually"), now: t("Immediately"), timed: t("At a scheduled time") }, "later");
  const opens = timeField("opens", t("Sales start"), "", { zone, hint: t("In the venue's local time.") });
  const most = wholeField("most", t("Ticket limit per customer"), 8, SEATS_A_BUYER);
  const hold = wholeField("hold", t("Reservation time (minutes)"), 10, HOLD_MINUTES);
  const [paying, buyers] = [timeToPay(PAY_MINUTES_NEW), buyerLimits({ guests_per_address: GUESTS_NEW })];
  show(opens.element, false);
  opening.element.addEventListener("change", () => show(opens.element, opening.read() === "timed"));
  at("new-selling").append(opening.element, opens.element, beside(most, hold), ...paying.elements, ...buyers.elements);
  // Computed once, so that a retry has the same body and is recognised as a retry.
  const now = new Date(grid.serverNow() - 60_000).toISOString();
  return (/** @type {string} */ startsAt, /** @type {number} */ largestTable) => {
    const onSaleAt = { later: () => undefined, now: () => now, timed: () => opens.needed() }[opening.read()]();
    opening.read() !== "timed" || Date.parse(onSaleAt ?? "") < Date.parse(startsAt) || opens.refuse(t("This must be before the event starts."));
    most.needed() >= largestTable || most.refuse(t("Tables are sold as a whole, and the largest has {number} seats.", { number: largestTable }));
    return { ...(onSaleAt ? { on_sale_at: onSaleAt } : { opens_by_hand: true }), max_seats_per_buyer: most.needed(), hold_seconds: hold.needed() * 60, ...paying.read(), ...buyers.read() };
  };
}

startOwnPage(async () => {
  at("org-back").href = withRole("/organiser");
  if (!(await isHost())) {
    throw new Said(t("Only organisers and managers can create events."));
  }
  const details = detailsPart();
  const [readHall, readSelling, post] = [hallPart(), sellingPart(details.zone), postOnce("/v1/events")];
  show(at("new-form"), true);
  onSubmit(at("new-form"), at("new-said"), async () => {
    const event = details.read();
    const { sections, landmarks, currency } = await readHall();
    const tables = sections.flatMap(({ rows = [] }) => rows.filter((row) => row.table));
    const selling = readSelling(event.starts_at, tables.reduce((most, row) => Math.max(most, namesOf(row).length), 0));
    const made = await post({ ...event, ...selling, ...(at("publish-now").checked ? {} : { draft: true }), currency, sections, about: { ...event.about, landmarks } }).catch(hallRefusal);
    location.assign(withRole(`/organiser/${made.event_id}`));
  });
});
