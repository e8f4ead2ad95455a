/** The view of deployed units: their cost, data, versions and logs. */
/** @import { Unit, UnitDetails } from "./types.js" */
import { badge, button, card, h, hint, render, table } from "./dom.js";
import { bytes, clock, count, counted, moment } from "./format.js";
import { get, operator } from "./session.js";
import { Source } from "./source.js";
import { dataCards } from "./unitdata.js";

const LINES_MAX = 200;
/** The budget in a partition of a unit whose operator has set none. */
const UNIT_BYTES_DEFAULT = 128 * 2 ** 20;

/** @type {Source<{units: Unit[], unreachable: number[]}>} */
const listing = new Source(() => get("/units"));
/** @type {{name: string, source: Source<UnitDetails>} | null} */
let chosen = null;

/** @param {string} name */
export function chooseUnit(name) {
  const path = `/units/${encodeURIComponent(name)}`;
  chosen = { name, source: new Source(async () => ({ ...(await get(path)), ...(operator.isReadOnly ? { lines: [] } : await get(`${path}/logs`)) })) };
}

/** @param {Unit} unit */
function unitRow({ status, pending }) {
  const { unit, version, entities, calls, failures, fuel, failed } = status;
  const change = pending && badge("warn", `${pending.action}: ${pending.activated} of ${pending.partitions} partitions`);
  const figures = [count(entities), bytes(status.bytes), count(calls), count(failures), calls > 0 ? count(fuel / calls) : "–", count(failed)];
  return [button(unit, "choose-unit", unit, `${unit}: show its data, versions and log`), [`${version ?? "none"} `, change], ...figures];
}

/** @param {Unit} unit */
function workCard({ status, fullest_partition_bytes }) {
  const { unit, unmigrated, unmigrated_rows = 0, deleting = 0, requests = 0 } = status;
  const figures = [`${bytes(fullest_partition_bytes)} of ${bytes(status.limits?.unit_bytes ?? UNIT_BYTES_DEFAULT)}`, ...[unmigrated, unmigrated_rows, deleting, requests].map(count)];
  const indexes = Object.entries(status.indexes ?? {}).map(([name, { entries, unfilled, skipped }]) => [
    name, unfilled > 0 ? badge("warn", `filling in ${counted(unfilled, "partition")}`) : "ready", count(entries), count(skipped),
  ]);
  return card(
    `Budget and pending work of ${unit}`,
    table("Budget and pending work", [["Fullest partition"], ["Entities to migrate", "number"], ["Rows to migrate", "number"], ["Rows to free", "number"], ["Open requests", "number"]], [figures], ""),
    indexes.length > 0 && table("Indexes", [["Index"], ["State"], ["Rows", "number"], ["Rows left out", "number"]], indexes, ""),
    hint(`\`grid unit limits ${unit}\` shows and changes its limits.`),
  );
}

/** @param {NonNullable<typeof chosen>} unit */
function detailCards({ name, source }) {
  const details = source.read();
  const versions = details?.history.toReversed().map(({ at, action, version, digest }) => [String(version), action, moment(at), h("code", {}, digest.slice(0, 16))]);
  const lines = details?.lines.slice(-LINES_MAX).reverse().map(([, line]) => [
    clock(line.at), [line.is_error && badge("bad", "error"), line.text], line.handler, line.entity, String(line.version),
  ]);
  return [
    ...(operator.isReadOnly ? [hint("A unit's entities, failed tasks and log contain users' data, which read-only operators do not get.")] : dataCards(name)),
    card(`Versions of ${name}`, source.status(), versions && table("Versions", [["Version"], ["Change"], ["Completed"], ["Digest"]], versions, "No change has completed yet.")),
    !operator.isReadOnly && card(`Log of ${name}`, lines && table("Log", [["Time"], ["Line", "prose"], ["Handler"], ["Entity"], ["Version"]], lines, "The unit has logged nothing.")),
  ];
}

export function showUnits() {
  const { units, unreachable = [] } = listing.read() ?? {};
  if (units && !units.some(({ status }) => status.unit === chosen?.name)) {
    chosen = null;
    units.slice(0, 1).forEach(({ status }) => chooseUnit(status.unit));
  }
  /** @type {Parameters<typeof table>[1]} */
  const columns = [["Unit"], ["Version"], ["Entities", "number"], ["State", "number"], ["Calls", "number"], ["Failures", "number"], ["Fuel per call", "number"], ["Failed tasks", "number"]];
  render(
    "view-units",
    card(
      "Deployed units",
      listing.status(),
      units && table("Deployed units", columns, units.map(unitRow), "No unit is deployed. `grid unit new` starts one, and `grid unit deploy` deploys it."),
      unreachable.length > 0 && hint(`The figures lack ${counted(unreachable.length, "partition")} that did not answer.`),
    ),
    (units ?? []).filter(({ status }) => status.unit === chosen?.name).map(workCard),
    chosen ? detailCards(chosen) : null,
  );
}
