/** The view of the hottest and the largest entities. */
/** @import { Overview } from "./types.js" */
import { card, h, hint, render, table } from "./dom.js";
import { bytes, count } from "./format.js";
import { sourceEvents } from "./source.js";

const NAMES_MAX = 500;
/** The delays before each retry of a name. The last one repeats while the entity is in view. */
const RETRY_DELAYS_MS = [1000, 2000, 4000, 8000, 30_000, 120_000];
/** The public route and the page of each kind of entity that has a name. @type {Record<string, [route: string, page: string]>} */
const NAMED = { event: ["/v1/events/", "/event/"], auction: ["/v1/auctions/", "/auction/"], sale: ["/v1/saleroom/catalogue?limit=1&sale_id=", "/catalogue/"] };

/** Empty while the name is being fetched, or if the public cannot read it. @type {Map<string, string>} */
const names = new Map();
/** The number of failed lookups by ID. @type {Map<string, number>} */
const failures = new Map();

/** @param {string} id @param {string} route */
async function fetchName(id, route) {
  if (names.size + failures.size >= NAMES_MAX) {
    failures.clear();
    names.clear();
  }
  names.set(id, "");
  const isTemporary = (/** @type {Response} */ { status }) => status >= 500 || status === 429;
  /** @type {{name?: string, title?: string, sale?: {terms: {title: string}}} | null} */
  const found = await fetch(`${route}${id}`).then((response) => (response.ok ? response.json() : isTemporary(response) ? null : {})).catch(() => null);
  if (!found) {
    // During a failover, for example. A later update of the view fetches the name again.
    const failed = failures.get(id) ?? 0;
    failures.set(id, failed + 1);
    setTimeout(() => names.delete(id), RETRY_DELAYS_MS[Math.min(failed, RETRY_DELAYS_MS.length - 1)]);
    return;
  }
  names.set(id, found.name ?? found.sale?.terms?.title ?? found.title ?? "");
  sourceEvents.dispatchEvent(new Event("change"));
}

/** An entity's name with a link to its page, and its ID. @param {string} id @param {string} kind */
export function entityCell(id, kind) {
  const [route, page] = NAMED[kind] ?? [];
  if (route && !names.has(id)) {
    void fetchName(id, route);
  }
  const name = names.get(id);
  return [name && h("a", { href: `${page}${id}`, target: "_blank", dir: "auto" }, name), h("p", { class: "dim" }, id)];
}

/** @param {Overview} overview */
export function showEntities({ hottest, largest }) {
  const meter = (/** @type {number} */ value, /** @type {number} */ max, /** @type {string} */ label) => h("meter", { min: 0, max, value, "aria-label": label });
  const hot = hottest.map(({ entity, kind, commands_per_s: rate }) => [
    entityCell(entity, kind), count(rate), meter(rate, hottest[0].commands_per_s, "Share of the hottest entity's rate"), kind,
  ]);
  const large = largest.map(({ entity, kind, partition, bytes: size, budget_bytes: budget }) => [
    entityCell(entity, kind), bytes(size), `${count((100 * size) / budget)} % of ${bytes(budget)}`, meter(size, budget, "Share of the budget"), kind, String(partition),
  ]);
  render(
    "view-entities",
    card("Hottest entities", hint("By the commands of clients in the last ten seconds."),
      table("Hottest entities", [["Entity", "prose"], ["Commands/s", "number"], ["Share"], ["Kind"]], hot, "No client has sent a command.")),
    card("Largest entities", hint("By the share of their byte budgets. A full entity rejects additions."),
      table("Largest entities", [["Entity", "prose"], ["Size", "number"], ["Budget", "number"], ["Used"], ["Kind"], ["Partition", "number"]], large, "No built-in entity has used a noticeable part of its budget. For a deployed unit, run: grid unit entities NAME")),
  );
}
