/** The browser for spaces. Values stay JSON text throughout, so no number is rounded. */
/** @import { Overview, Space, SpaceEntry } from "./types.js" */
import { confirmAction } from "./dialog.js";
import { badge, button, byId, card, fieldById, h, hint, render, table } from "./dom.js";
import { bytes, count, counted, duration, moment } from "./format.js";
import { get, operator, OutcomeUnknown, post, request } from "./session.js";
import { Source } from "./source.js";
import { Pages, jsonField, preview, redraw } from "./unitdata.js";

const PAGE_ENTRIES = 50;
/** An entry's fields lie within the page, its list and the entry. */
const ENTRY_DEPTH = 3;
/** @type {Parameters<typeof table>[1]} */
const SPACE_COLUMNS = [["Space"], ["Entries", "number"], ["Waiting", "number"], ["Delayed", "number"], ["Leased", "number"], ["Dead", "number"], ["Size", "number"]];

/** @type {Source<{spaces: Space[], unreachable: number[]}>} */
const listing = new Source(() => get("/spaces"));
const form = /** @type {HTMLFormElement} */ (byId("space-query"));

/** Reads a page, with each value as its JSON text. @param {string} path */
async function readPage(path) {
  const text = await (await request("GET", path)).text();
  /** @type {{items: SpaceEntry[], next: string | null, missing_partitions?: number}} */
  const page = JSON.parse(text);
  let [depth, start, place] = [0, 0, 0];
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*":?|[{}[\],]/g)) {
    if (depth === ENTRY_DEPTH && token === '"value":') {
      start = index + token.length;
    } else if (depth === ENTRY_DEPTH && start > 0 && ",}".includes(token)) {
      page.items[place++].value = text.slice(start, index);
      start = 0;
    }
    depth += Number("{[".includes(token)) - Number("}]".includes(token));
  }
  return page;
}

/** @param {string} name */
function query(name) {
  const fields = ["prefix", "where", "state", "reverse"].map((field) => [field, fieldById(`space-${field}`).value]);
  const parameters = { ...Object.fromEntries(fields.filter(([, value]) => value)), limit: String(PAGE_ENTRIES), partial: "true" };
  /** @type {Pages<Awaited<ReturnType<typeof readPage>>>} */
  const pages = new Pages(`/spaces/${encodeURIComponent(name)}/entries`, parameters, readPage);
  return { name, pages };
}

let chosen = query("");

/** @param {string} name */
function choose(name) {
  form.reset();
  chosen = query(name);
}

/** @param {typeof chosen.pages} pages @param {object} operation @param {string} [json] the value to write */
async function apply(pages, operation, json) {
  let text = JSON.stringify(operation);
  if (json !== undefined) {
    // Throws unless the text is exactly one value.
    JSON.parse(json);
    text = `${text.slice(0, -1)},"value":${json}}`;
  }
  const { results: [{ error }] } = await post(pages.path, `{"operations":[${text}]}`);
  await Promise.all([pages.source.refresh(), listing.refresh()]);
  if (error?.detail?.outcome === "unknown") {
    throw new OutcomeUnknown(error.message);
  }
  if (error) {
    throw new Error(error.code === "version_conflict" ? "another write or delete of this key came first, so nothing was changed. Open the entry from the list" : error.message);
  }
}

/** @param {string} [time] */
const timeText = (time) => (time ? moment(Date.parse(time)) : "–");

/** @param {string | undefined} key */
const shownEntry = (key) => chosen.pages.source.value?.items.find((entry) => entry.key === key);

/** @param {string | undefined} key @param {() => Overview} overview */
function editEntry(key, overview) {
  const [{ pages }, entry] = [chosen, shownEntry(key)];
  if (!entry) {
    return;
  }
  const { area, label } = jsonField("Value", entry.value);
  confirmAction({
    title: entry.key,
    verb: "Save",
    fields: [label],
    explain: () => [
      `Version ${entry.version}, leased ${counted(entry.deliveries ?? 0, "time")}. Saving replaces the value, and keeps the remaining lifetime.`,
      ...(entry.leased_until ? ["It is leased or delayed: after saving, it is delivered as a new job."] : []),
      ...(entry.kind === "dead" ? ["It is dead: after saving, it is delivered as a new job."] : []),
    ],
    act: async () => {
      const ttlMs = entry.expires_at ? Math.max(1, Date.parse(entry.expires_at) - overview().at_ms) : 0;
      const kind = entry.kind === "result" ? entry.kind : undefined;
      await apply(pages, { op: "write", key, if_version: entry.version, ttl_ms: ttlMs, kind }, area.value);
      return "Saved.";
    },
  });
}

function addEntry() {
  const [{ name, pages }, { area, label }, key] = [chosen, jsonField("Value", "{}"), h("input", { id: "entry-key", spellcheck: "false" })];
  // See `jsonField`.
  key.addEventListener("change", (event) => event.stopPropagation());
  confirmAction({
    title: `New entry in ${name}`,
    verb: "Save",
    fields: [h("label", { class: "wide" }, "Key", key), label],
    explain: () => ["An existing entry is not replaced."],
    act: () => apply(pages, { op: "write", key: key.value, if_version: 0 }, area.value).then(() => "Saved."),
  });
}

/** @param {string | undefined} key */
function deleteEntry(key) {
  const [{ name, pages }, entry] = [chosen, shownEntry(key)];
  if (entry) {
    confirmAction({
      title: `Delete ${entry.key} from ${name}?`,
      verb: "Delete",
      explain: () => ["The entry is deleted, unless it has changed since it was listed."],
      act: () => apply(pages, { op: "delete", key, if_version: entry.version }).then(() => "Deleted."),
    });
  }
}

/** @param {string | undefined} key */
function retryEntry(key) {
  const [{ pages }, entry] = [chosen, shownEntry(key)];
  if (entry) {
    confirmAction({
      title: `Retry ${entry.key}?`,
      verb: "Retry",
      explain: () => ["The job returns to its queue with all its attempts."],
      act: () => apply(pages, { op: "retry", key, if_version: entry.version }).then(() => "The job waits for a worker."),
    });
  }
}

/** @type {Record<string, (target: string | undefined, overview: () => Overview) => void>} */
export const SPACE_ACTIONS = {
  "choose-space": (name) => {
    choose(name ?? "");
    redraw();
  },
  "page-entries": (cursor) => chosen.pages.turn(cursor ?? ""),
  "add-entry": addEntry,
  "edit-entry": editEntry,
  "delete-entry": deleteEntry,
  "retry-entry": retryEntry,
};

/** @param {Space} space */
function spaceRow({ space, entries, bytes: size, status, pending, closed }) {
  const badges = [closed && badge("warn", "closed: no roles"), pending && badge("warn", `changing: ${pending.activated} of ${pending.partitions} partitions`)];
  const counts = [entries, status.waiting, status.delayed, status.leased, status.dead].map((number) => count(number ?? 0));
  return [[button(space, "choose-space", space, `${space}: show its settings and entries`), " ", ...badges], ...counts, bytes(size)];
}

/** @param {Space} space */
function settingsCard({ space, definition, status, closed }) {
  if (!definition) {
    return null;
  }
  const isOpen = !closed && Object.values(definition.roles).flat().length === 0;
  const indexes = definition.indexes.map((fields) => [
    "Index", [`${fields.join(", ")} `, Boolean(status.indexes?.[`entry/${fields.join(",")}`]?.unfilled) && badge("warn", "filling")],
  ]);
  const roles = Object.entries(definition.roles).map(([right, names]) => [right === "owner" ? "Owners may" : `May ${right}`, names.join(", ") || (isOpen ? "anyone" : "admin")]);
  const limits = [["Attempts", definition.attempts ? count(definition.attempts) : "–"], ["When full", definition.evict ? "evicts" : "rejects"]];
  const rows = [...indexes, ["Lifetime", duration(definition.ttl_ms)], ...limits, ...roles, ["Schema", definition.schema === null ? "–" : preview(JSON.stringify(definition.schema))]];
  return card(`Settings of ${space}`, table("Settings", [["Setting"], ["Value", "prose"]], rows, ""), hint(`\`grid space alter ${space}\` changes them.`));
}

function showEntries() {
  const { name, pages } = chosen;
  const page = pages.source.read();
  const rows = page?.items.map(({ key, value, expires_at: expiresAt, leased_until: leasedUntil, kind, failures = 0, error }) => [
    [button(key, "edit-entry", key, `${key}: inspect or edit`), " ", kind && badge(kind === "dead" ? "bad" : "", kind)],
    [preview(value), error && hint(`${counted(failures, "failure")}. Last error: ${error}`)],
    timeText(expiresAt),
    timeText(leasedUntil),
    [kind === "dead" && button("Retry", "retry-entry", key, `Retry ${key}`), " ", button("Delete", "delete-entry", key, `Delete ${key}`)],
  ]);
  const whenEmpty = page?.next ? "This page is empty, but more follow." : "No entries match.";
  render("space-title", `Entries of ${name}`);
  render(
    "space-entries",
    pages.source.status(),
    rows && table("Entries", [["Key", "prose"], ["Value", "prose"], ["Expires"], ["Leased or delayed until"], ["Action"]], rows, whenEmpty),
    page?.missing_partitions ? hint(`The list lacks ${counted(page.missing_partitions, "partition")} that did not answer.`) : null,
    pages.footer("page-entries"),
    h("div", { class: "buttons" }, button("New entry", "add-entry")),
  );
}

export function showSpaces() {
  const { spaces, unreachable = [] } = listing.read() ?? {};
  const shown = spaces?.find(({ space }) => space === chosen.name) ?? spaces?.[0];
  if (shown && shown.space !== chosen.name) {
    choose(shown.space);
  }
  render("space-list", card(
    "Spaces",
    listing.status(),
    spaces && table("Spaces", SPACE_COLUMNS, spaces.map(spaceRow), "There is no space. `grid space create` makes one."),
    unreachable.length > 0 && hint(`The figures lack ${counted(unreachable.length, "partition")} that did not answer.`),
    operator.isReadOnly && hint("Entries contain users' data, which read-only operators do not get."),
  ));
  render("space-settings", shown && settingsCard(shown));
  form.hidden = operator.isReadOnly || !shown?.definition;
  if (!form.hidden) {
    showEntries();
  }
}

form.addEventListener("submit", (event) => {
  event.preventDefault();
  chosen = query(chosen.name);
  redraw();
});
