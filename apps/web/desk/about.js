/** The topic of a support request (an event, order, ticket, auction or payment): its label and its links. */
/** @import { About, AboutKind, RequestStatus } from "../../../client/npm/calls.js" */
import { t } from "../common/language.js";
import { grid } from "../common/page.js";

/** @type {Record<AboutKind, string>} */
export const KINDS = { event: t("Event"), order: t("Order"), ticket: t("Ticket"), auction: t("Auction"), payment: t("Payment"), other: t("Something else") };

/** Cache by URL, so that each name is fetched once. @type {Map<string, Promise<string>>} */
const names = new Map();

/** The name of an event or an auction; empty if it cannot be loaded. @param {"events" | "auctions"} what @param {string} id */
export function nameOf(what, id) {
  const address = `/v1/${what}/${encodeURIComponent(id)}?read=stale`;
  const known = names.get(address) ?? grid.get(address).then(({ name, title }) => name ?? title);
  names.set(address, known);
  return known.catch(() => {
    names.delete(address);
    return "";
  });
}

/** "Ticket · The big night" @param {About | null | undefined} about */
export async function aboutText(about) {
  if (!about || about.kind === "other") {
    return "";
  }
  const { kind, id, event_id: eventId } = about;
  const event = kind === "event" ? id : eventId;
  const name = kind === "auction" ? await nameOf("auctions", id) : event ? await nameOf("events", event) : "";
  return [KINDS[kind], name].filter(Boolean).join(" · ");
}

/** The page where the customer sees the request's topic. @param {About} about */
export function ownAddress({ kind, id }) {
  const pages = { event: `/event/${id}`, auction: `/auction/${id}`, order: "/orders", ticket: "/orders", payment: "/wallets", other: "" };
  return pages[kind];
}

/** The URL of the form for a new request about a topic. @param {About} about */
export function askAddress({ kind, id, event_id: eventId }) {
  return `/requests?${new URLSearchParams({ about: kind, id, ...(eventId ? { event_id: eventId } : {}) })}`;
}

/** The topic in a URL's query parameters; null if there is none. @param {URLSearchParams} parameters @returns {About | null} */
export function aboutOf(parameters) {
  const [kind, id, eventId] = ["about", "id", "event_id"].map((name) => parameters.get(name) ?? "");
  return kind in KINDS && id ? { kind: /** @type {AboutKind} */ (kind), id, ...(eventId ? { event_id: eventId } : {}) } : null;
}

/** Whether a request accepts no more messages. @param {RequestStatus} status */
export const isOver = (status) => status === "closed" || status === "cancelled";
