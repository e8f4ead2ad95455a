/** The picture of the cluster: zones, their nodes, and one cell for each replica. */
/** @import { Backup, GridNode, Move, Overview, Partition } from "./types.js" */
import { badge, button, h, hint } from "./dom.js";
import { bytes, capitalised, count, counted } from "./format.js";
import { operator } from "./session.js";

/** With more partitions, the cells are too small for numbers. */
const NUMBERED_MAX = 32;
/** The ID under which the cluster map's own replicas move. */
const META = 2 ** 32 - 1;

/** @param {Move} move */
export function moveText({ partition, from, to }) {
  const subject = partition === META || typeof partition === "string" ? "the cluster map" : `partition ${partition}`;
  return [subject, from !== null && `from node ${from}`, to !== null && `to node ${to}`].filter(Boolean).join(" ");
}

/** 0 to 3, relative to the busiest partition. @param {number | null} rate @param {number} busiest */
const heat = (rate, busiest) => (rate ? Math.min(3, 1 + Math.floor((3 * rate) / Math.max(busiest, 30))) : 0);

/** @param {Partition} partition @param {GridNode} node @param {number} busiest @param {boolean} isNumbered */
function cell(partition, node, busiest, isNumbered) {
  const { id, leader, moving, commands_per_s: rate } = partition;
  const isMoving = moving?.from === node.id || moving?.to === node.id;
  const role = leader === node.id ? "leader" : leader === null ? "leaderless" : "follower";
  const title = [`Partition ${id}: ${role}`, rate !== null && `${count(rate)} commands/s`, moving && `moving ${moveText(moving)}`, ...partition.reasons];
  const attributes = { class: `cell ${role}${isMoving ? " moving" : ""}`, "data-heat": heat(rate, busiest), "data-action": !operator.isReadOnly && "move-leader", "data-target": id };
  return h("span", { ...attributes, title: title.filter(Boolean).join("\n") }, isNumbered && String(id));
}

/** @param {GridNode} node */
function nodeBadge(node) {
  if (node.version === null) {
    return badge("bad", "down");
  }
  if (node.state === "draining") {
    return badge("warn", "draining");
  }
  return badge(node.health === "healthy" ? "good" : "warn", node.health === "healthy" ? "up" : node.health);
}

/** @param {GridNode} node @param {Overview} overview @param {number} busiest */
function nodeCard(node, { partitions, scale }, busiest) {
  const held = partitions.filter(({ replicas, moving }) => replicas.includes(node.id) || moving?.to === node.id);
  const led = held.filter(({ leader }) => leader === node.id);
  const rate = led.reduce((sum, partition) => sum + (partition.commands_per_s ?? 0), 0);
  const [verb, action] = node.state === "draining" ? ["Activate", "activate"] : ["Drain", "drain"];
  const cells = held.map((partition) => cell(partition, node, busiest, partitions.length <= NUMBERED_MAX));
  const label = `Leads ${led.length} of its ${counted(held.length, "partition")}${led.length > 0 ? `: ${led.map(({ id }) => id).join(", ")}` : ""}`;
  return h(
    "li",
    { class: `node stack${node.version === null ? " down" : ""}`, "data-target": node.id },
    h("div", { class: "head" }, h("h3", { title: node.gateway }, `Node ${node.id} `, nodeBadge(node)), button(verb, action, node.id, `${verb} node ${node.id}`)),
    hint(`Leads ${led.length} of ${held.length}${scale ? ` · ${count(rate)} commands/s` : ""}`),
    h("div", { class: "cells", role: "img", "aria-label": label }, cells),
    node.slowest_link ? hint(`Round trips up to ${count(Math.ceil(node.slowest_link.round_trip_us / 1000))} ms`) : false,
    node.version !== null && hint(`Version ${node.version}, feature level ${node.feature_level}`),
    node.reasons.length > 0 && hint(capitalised(node.reasons[0])),
  );
}

/** @param {Overview} overview */
function movesText({ moves, partitions }) {
  const now = partitions.flatMap(({ moving }) => (moving ? [`Moving ${moveText(moving)}.`] : []));
  if (!moves) {
    return [...now, "The plan of moves and the load are unknown: the cluster map's leader does not answer."].join(" ");
  }
  const next = moves.next.slice(0, 2).map(moveText).join("; ");
  return [...now, moves.planned > 0 && `${counted(moves.planned, "move")} planned, next ${next}.`].filter(Boolean).join(" ");
}

/** @param {Backup} backup */
function backupLine(backup) {
  if (backup.state === "failed") {
    return h("p", { class: "notice bad" }, `The backup has failed: ${backup.error}`);
  }
  if (backup.state === "running") {
    return hint(`Writing a backup to \`${backup.directory}\`…`);
  }
  return hint(`The backup is in \`${backup.directory}\` (${bytes(backup.bytes)}).${backup.has_keys ? "" : " It has no keys: keep a copy of them separately."}`);
}

/**
 * A node knows only its own attempts, and a retry counts as running. The job has the failures of all nodes.
 * @param {Overview} overview
 */
function backupLines({ backups: { latest }, jobs = [] }) {
  const problem = jobs.find(({ name }) => name === "backup")?.problem;
  return [
    problem && latest?.state !== "failed" && h("p", { class: "notice bad" }, `Scheduled backups have a problem: ${problem.error}`),
    latest && backupLine(latest),
  ];
}

function legend() {
  const key = (/** @type {string} */ style, /** @type {string} */ text, heats = [0]) =>
    h("li", {}, heats.map((level) => h("span", { class: `cell ${style}`, "data-heat": level })), text);
  const keys = [key("leader", "leader"), key("", "follower"), key("moving", "moving"), key("leaderless", "down, or no leader"), key("leader", "idle to busiest", [0, 1, 2, 3])];
  return h("ul", { class: "legend dim", "aria-label": "Legend" }, keys);
}

/** @param {Overview} overview */
export function clusterCard(overview) {
  const { nodes, partitions, gateways } = overview;
  const busiest = Math.max(0, ...partitions.map((partition) => partition.commands_per_s ?? 0));
  const zones = [...new Set(nodes.map(({ zone }) => zone))].sort().map((zone) => {
    const cards = nodes.filter((node) => node.zone === zone).map((node) => nodeCard(node, overview, busiest));
    return h("div", { class: `zone stack${zone ? " named" : ""}` }, zone && h("p", { class: "dim" }, `Zone ${zone}`), h("ul", { class: "nodes" }, cards));
  });
  const moves = movesText(overview);
  return h(
    "section",
    { class: `card${partitions.length > NUMBERED_MAX ? " dense" : ""}` },
    h("div", { class: "head" }, h("h2", {}, "Cluster"), button("Move a leader", "move-leader"), button("Snapshot", "snapshot"), button("Back up", "backup")),
    h("div", { class: "zones" }, zones),
    h("div", { class: "head" }, legend(), moves && hint(moves)),
    gateways.length > 0 && h("p", { class: "dim" }, `Standalone gateways: ${gateways.map(({ url }) => url).join(", ")}`),
    backupLines(overview),
  );
}
