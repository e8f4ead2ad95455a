/** A unit's failed tasks and entities, and the actions on them. Values stay JSON text throughout, so no number is rounded. */
/** @import { FailedTask, Page, UnitEntity, UnitEntityDetails } from "./types.js" */
import { confirmAction } from "./dialog.js";
import { badge, button, card, fieldById, h, hint, table } from "./dom.js";
import { bytes, count, counted, moment } from "./format.js";
import { get, post } from "./session.js";
import { Source, sourceEvents } from "./source.js";

/** Tables show this much of a value; its dialog shows all of it. */
const PREVIEW_CHARS = 300;
const PAGE_VALUES = 100;

/** @template {{next?: string | null, unreachable?: number[]}} T */
export class Pages {
  /** @param {string} path @param {Record<string, string>} [parameters] @param {typeof get} [getPage] */
  constructor(path, parameters = {}, getPage = get) {
    this.getPage = getPage;
    this.path = path;
    this.parameters = parameters;
    /** The cursors of the pages up to the shown one. @type {string[]} */
    this.cursors = [];
    this.source = this.open();
  }

  /** @returns {Source<T>} */
  open() {
    const after = this.cursors.at(-1);
    const query = new URLSearchParams({ ...this.parameters, ...(after && { after }) });
    const read = () => this.getPage(query.size > 0 ? `${this.path}?${query}` : this.path);
    return new Source(() => read().catch((error) => {
      // Until an upgrade is finished, the grid refuses `limit`. Its entities then fit into one page.
      if (this.getPage !== get || !query.has("limit") || ![400, 409].includes(error.cause)) {
        throw error;
      }
      query.delete("limit");
      return read();
    }));
  }

  /** @param {string} cursor empty for the previous page */
  turn(cursor) {
    this.cursors = cursor ? [...this.cursors, cursor] : this.cursors.slice(0, -1);
    this.source = this.open();
    redraw();
  }

  /** @param {string} action */
  footer(action) {
    const { next, unreachable = [] } = this.source.value ?? {};
    const buttons = [this.cursors.length > 0 && button("Previous page", action, ""), next && button("Next page", action, next)];
    return [
      buttons.some(Boolean) && h("div", { class: "buttons" }, buttons),
      unreachable.length > 0 && hint(`The list lacks ${counted(unreachable.length, "partition")} that did not answer.`),
    ];
  }
}

/** @param {string} name */
function load(name) {
  const path = `/units/${encodeURIComponent(name)}`;
  return {
    name,
    path,
    tasks: /** @type {Pages<Page<FailedTask>>} */ (new Pages(`${path}/failed`)),
    entities: /** @type {Pages<Page<UnitEntity>>} */ (new Pages(`${path}/entities`)),
    opened: /** @type {Pages<UnitEntityDetails> | null} */ (null),
  };
}

let unit = load("");
export const redraw = () => sourceEvents.dispatchEvent(new Event("change"));

/** @param {string} json */
export const preview = (json) => h("code", {}, json.length > PREVIEW_CHARS ? `${json.slice(0, PREVIEW_CHARS)}…` : json);

/** @param {string} label @param {string} json @param {boolean} [readonly] */
export function jsonField(label, json, readonly = false) {
  const area = h("textarea", { id: "json-value", rows: 7, spellcheck: "false", readonly }, json);
  // The dialog disables its button on a change, which would swallow the click that ends the editing.
  area.addEventListener("change", (event) => event.stopPropagation());
  return { area, label: h("label", { class: "wide" }, label, area) };
}

/** @param {string} path @param {object} body */
async function change(path, body) {
  try {
    return await post(path, body);
  } finally {
    await Promise.all([unit.tasks, unit.entities, unit.opened].map(async (part) => part?.source.refresh()));
  }
}

/** @param {FailedTask} task */
const targetOf = ({ key, task }) => `${key}:${task}`;

/** @param {string | undefined} target @param {"retry" | "discard"} action */
function resolveTask(target, action) {
  const failed = unit.tasks.source.value?.items.find((one) => targetOf(one) === target);
  if (!failed) {
    return;
  }
  const { entity, task, kind, input } = failed;
  const [path, isRetry] = [`${unit.path}/failed/${action}`, action === "retry"];
  const [verb, { area, label }] = [isRetry ? "Retry" : "Discard", jsonField("Input", input, !isRetry)];
  confirmAction({
    title: `${verb} ${kind} ${task} of ${entity}?`,
    verb,
    fields: [label],
    explain: () => [isRetry ? "It runs again with this input, which you can correct first." : "It will never run, and its sender is not notified. The SQL view `unit_events` keeps its content."],
    act: async () => {
      const { found } = await change(path, { tasks: [{ entity, task }], input: area.value === input ? undefined : area.value });
      if (found === 0) {
        throw new Error("it was retried or discarded in the meantime");
      }
      return isRetry ? "It runs again, and returns to the list if it fails." : "Discarded.";
    },
  });
}

function retryAll() {
  const { name, path } = unit;
  confirmAction({
    title: `Retry all failed tasks of ${name}?`,
    verb: "Retry",
    explain: () => ["They run again in the background. Those that fail return to the list."],
    act: async () => `Retrying ${counted((await change(`${path}/retry`, {})).found, "task")}.`,
  });
}

/** @param {string} key empty for the state @param {"repair" | "delete"} action */
function editValue(key, action) {
  const [path, entity, expected] = [`${unit.path}/entities/${action}`, unit.opened?.parameters.entity, unit.opened?.source.value?.values[key]];
  const isRepair = action === "repair";
  const [verb, { area, label }] = [isRepair ? "Repair" : "Delete", jsonField("Value", expected ?? "", !isRepair)];
  confirmAction({
    title: `${verb} ${key || "the state"} of ${entity}?`,
    verb,
    fields: [label],
    explain: () => ["No handler runs, and subscribers get no event. The grid refuses if the value has changed since this dialog opened."],
    act: async () => {
      await change(path, { entity, row: key || undefined, expected, value: isRepair ? area.value : undefined });
      return isRepair ? "Repaired." : "Deleted.";
    },
  });
}

/** @param {string} [entity] */
function deleteEntity(entity) {
  const path = `${unit.path}/entities/delete`;
  confirmAction({
    title: `Delete ${entity}?`,
    verb: "Delete",
    explain: () => ["Its state, rows and timers are deleted. Its failed messages and webhooks stay, and so does its history in the database."],
    act: async () => {
      await change(path, { entity });
      unit.opened = null;
      redraw();
      return "Deleted.";
    },
  });
}

/** @param {string} [entity] by default the one in the search field @param {string} [prefix] of the rows' keys */
function openEntity(entity = fieldById("entity-name").value, prefix = "") {
  unit.opened = new Pages(`${unit.path}/entity`, { entity, limit: String(PAGE_VALUES), ...(prefix && { prefix }) });
  redraw();
  document.getElementById("opened-entity")?.focus();
}

const filterValues = () => openEntity(unit.opened?.parameters.entity, fieldById("key-prefix").value);

/** @type {Record<string, (target: string | undefined) => void>} */
export const UNIT_ACTIONS = {
  "retry-task": (target) => resolveTask(target, "retry"),
  "discard-task": (target) => resolveTask(target, "discard"),
  "retry-tasks": retryAll,
  "page-tasks": (cursor = "") => unit.tasks.turn(cursor),
  "page-entities": (cursor = "") => unit.entities.turn(cursor),
  "page-values": (cursor = "") => unit.opened?.turn(cursor),
  "open-entity": (entity) => openEntity(entity),
  "filter-values": filterValues,
  "repair-value": (key = "") => editValue(key, "repair"),
  "delete-row": (key = "") => editValue(key, "delete"),
  "delete-entity": deleteEntity,
};

/** @param {string} entity */
const entityButton = (entity) => button(entity, "open-entity", entity, `${entity}: show its values`);

function tasksCard() {
  const rows = unit.tasks.source.read()?.items.map((one) => [
    entityButton(one.entity),
    ["Retry", "Discard"].flatMap((verb) => [button(verb, `${verb.toLowerCase()}-task`, targetOf(one), `${verb} task ${one.task} of ${one.entity}`), " "]),
    `${one.task}: ${one.kind} ${one.name}${one.sender ? ` from ${one.sender}` : ""}${one.failed_at ? `\n${moment(one.failed_at)}` : ""}`,
    one.error,
    preview(one.input),
  ]);
  return card(
    `Failed tasks of ${unit.name}`,
    unit.tasks.source.status(),
    rows && table("Failed tasks", [["Entity"], ["Actions"], ["Task", "prose"], ["Error", "prose"], ["Input", "prose"]], rows, "No timer, message or webhook has failed."),
    rows && rows.length > 0 && h("div", { class: "buttons" }, button("Retry all", "retry-tasks")),
    unit.tasks.footer("page-tasks"),
  );
}

function entitiesCard() {
  const rows = unit.entities.source.read()?.items.map((one) => [entityButton(one.entity), bytes(one.bytes), count(one.values), count(one.timers), String(one.state_version)]);
  const name = h("input", { id: "entity-name", placeholder: "type/id", autocomplete: "off" });
  name.addEventListener("keydown", ({ key }) => key === "Enter" && openEntity());
  return card(
    `Entities of ${unit.name}`,
    h("div", { class: "fields" }, h("label", {}, "Entity", name), button("Open", "open-entity")),
    unit.entities.source.status(),
    rows && table("Entities", [["Entity"], ["Size", "number"], ["Values", "number"], ["Timers", "number"], ["State version", "number"]], rows, "No entities."),
    unit.entities.footer("page-entities"),
  );
}

/** @param {NonNullable<typeof unit.opened>} opened */
function entityCard(opened) {
  const { parameters: { entity, prefix }, source } = opened;
  const details = source.read();
  const isPart = Boolean(details?.next || prefix) || opened.cursors.length > 0;
  const filter = h("input", { id: "key-prefix", placeholder: "collection/key", autocomplete: "off", value: prefix });
  filter.addEventListener("keydown", ({ key }) => key === "Enter" && filterValues());
  const values = Object.entries(details?.values ?? {}).map(([key, value]) => [
    key || "state",
    [button("Repair", "repair-value", key, `Repair ${key || "the state"}`), " ", key && button("Delete", "delete-row", key, `Delete ${key}`)],
    preview(value),
  ]);
  const timers = (details?.timers ?? []).map(({ name, key, at, input }) => [`${name}/${key}`, at === null ? badge("bad", "failed") : moment(at), preview(input)]);
  return h("section", { class: "card" }, h("h2", { id: "opened-entity", tabindex: -1 }, `Entity ${entity}`), source.status(), details && [
    isPart && h("div", { class: "fields" }, h("label", {}, "Keys that start with", filter), button("Filter", "filter-values")),
    table("Values", [["Key"], ["Actions"], ["Value", "prose"]], values, isPart ? "No values on this page." : "No values."),
    table("Timers", [["Timer"], ["Due"], ["Input", "prose"]], timers, isPart ? "No timers on this page." : "No timers."),
    ...opened.footer("page-values"),
    h("div", { class: "buttons" }, button("Delete entity", "delete-entity", entity)),
  ]);
}

/** @param {string} name */
export function dataCards(name) {
  if (unit.name !== name) {
    unit = load(name);
  }
  return [tasksCard(), entitiesCard(), unit.opened && entityCard(unit.opened)];
}
