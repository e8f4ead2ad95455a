/** The tab that shows where an event's queue positions and seats concentrate, and removes those of one network or email address. */
/** @import { EventOrigins, OriginRemoved, OriginSummary } from "../../../../client/npm/calls.js" */
import { ask, done, figure, number, order, redraw, trying } from "./boxstand.js";
import { t } from "../../common/language.js";
import { at, make } from "../../common/page.js";
import { askFirst } from "../../common/question.js";

/** The start of an origin's hash is enough to tell it from the others in the list. */
const ID_CHARS = 6;

/** @param {OriginSummary} origin */
function nameOf({ kind, origin_id: id }) {
  const values = { id: id.slice(0, ID_CHARS) };
  return kind === "address" ? t("Network {id}", values) : t("Email address {id}", values);
}

/** @param {OriginSummary} origin */
function remove(origin) {
  const deed = async () => {
    const total = { places: 0, seats: 0 };
    /** @type {OriginRemoved} */
    let removed;
    do {
      removed = await order("/v1/shows/remove-origin", { origin_id: origin.origin_id });
      total.places += removed.places;
      total.seats += removed.seats;
    } while (removed.has_more);
    done(t("Queue positions removed: {places}. Seats released: {seats}.", { places: number(total.places), seats: number(total.seats) }));
  };
  const text = t("These customers lose their queue positions and unpaid reservations. Tickets stay valid. Guests from a removed network must confirm an email address to try again.");
  return askFirst({ title: nameOf(origin), text: `${text} ${t("This cannot be undone.")}`, yes: t("Remove"), deed });
}

/** @param {OriginSummary} origin */
function originCard(origin) {
  const unconfirmed = origin.unconfirmed > 0 ? t("Not yet confirmed: {number}", { number: number(origin.unconfirmed) }) : "";
  const figures = [
    figure(t("Customers"), number(origin.buyers), unconfirmed),
    figure(t("In the queue"), number(origin.places)),
    figure(t("Reserved"), number(origin.held)),
    figure(t("Sold"), number(origin.sold)),
  ];
  const button = make("button", { type: "button", "data-key": origin.origin_id, click: () => trying(() => remove(origin)) }, t("Remove"));
  const title = make("h3", {}, nameOf(origin), " ", origin.removed ? make("span", { class: "badge bad" }, t("Removed")) : null);
  return make("li", { class: "card" }, title, make("dl", { class: "figures" }, ...figures), origin.removed && origin.places + origin.held === 0 ? null : button);
}

export async function lookAtOrigins() {
  /** @type {EventOrigins} */
  const { origins } = await ask("/v1/shows/origins");
  at("origins-none").hidden = origins.length > 0;
  redraw(at("origin-list"), origins, () => origins.map(originCard));
}
