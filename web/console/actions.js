/** The operator's actions. Each is confirmed first, and then sent to the admin API. */
/** @import { Move, Overview } from "./types.js" */
import { confirmAction } from "./dialog.js";
import { h } from "./dom.js";
import { count, counted } from "./format.js";
import { SCENARIOS } from "./overview.js";
import { deadLetters, failingJobs } from "./problems.js";
import { post } from "./session.js";
import { SPACE_ACTIONS } from "./spaces.js";
import { UNIT_ACTIONS } from "./unitdata.js";

/** @typedef {(target: string | undefined, current: () => Overview) => void} Action */

/** @param {number[]} numbers */
const optionsOf = (numbers) => numbers.map((number) => h("option", {}, String(number)));

/** @param {string} label @param {string} id @param {HTMLOptionElement[]} options */
function field(label, id, options) {
  const select = h("select", { id }, options);
  return { select, label: h("label", {}, label, select) };
}

/** @param {string | undefined} node @param {"drain" | "activate"} order @param {string} effect */
function changeMember(node, order, effect) {
  const [path, verb] = [`/members/${node}/${order}`, order === "drain" ? "Drain" : "Activate"];
  confirmAction({
    title: `${verb} node ${node}?`,
    verb,
    explain: async () => {
      /** @type {{moves: Move[], warnings: {message: string}[]}} */
      const { moves, warnings } = await post(path, { dry_run: true });
      return [effect, `${counted(moves.length, "replica")} will move, one at a time. Clients are served meanwhile.`, ...warnings.map(({ message }) => `Warning: ${message}.`)];
    },
    act: async () => `Node ${node} is ${order === "drain" ? "draining" : "active"}, with ${counted((await post(path, {})).moves.length, "move")} planned.`,
  });
}

/** @type {Action} */
function moveLeader(target, current) {
  const partition = field("Partition", "choose-partition", optionsOf(current().partitions.map(({ id }) => id)));
  const node = field("New leader", "choose-node", []);
  const chosen = () => current().partitions[Number(partition.select.value)];
  const offer = () => node.select.replaceChildren(...optionsOf(chosen().replicas.filter((replica) => replica !== chosen().leader)));
  partition.select.value = target ?? "0";
  partition.select.addEventListener("change", offer);
  offer();
  confirmAction({
    title: "Move a leader?",
    verb: "Move",
    fields: [partition.label, node.label],
    explain: () => {
      const { id, leader } = chosen();
      if (leader === null || !node.select.value) {
        throw new Error(`partition ${id} has ${leader === null ? "no leader" : "no other replica"}`);
      }
      return [
        `Node ${leader} hands partition ${id} to node ${node.select.value}. Its writes pause for some milliseconds, and none is lost.`,
        "The balancer may move the leader again, to keep the nodes even. `grid placement set` has lasting preferences.",
      ];
    },
    act: async () => {
      const moved = await post(`/partitions/${chosen().id}/leader/${node.select.value}`);
      return `Node ${moved.leader} leads partition ${moved.partition}.`;
    },
  });
}

/** @type {Action} */
function snapshot(_, current) {
  const partition = field("Partition", "choose-partition", [h("option", { value: "" }, "all"), ...optionsOf(current().partitions.map(({ id }) => id))]);
  const chosen = () => current().partitions.filter(({ id, leader }) => leader !== null && ["", String(id)].includes(partition.select.value));
  confirmAction({
    title: "Take snapshots?",
    verb: "Snapshot",
    fields: [partition.label],
    explain: () => {
      if (chosen().length === 0) {
        throw new Error("no chosen partition has a leader");
      }
      return [`The leaders of ${counted(chosen().length, "partition")} write their state to their own disks, one after another. This shortens their next restart.`, "Clients are served meanwhile. A snapshot is not a backup."];
    },
    act: async () => {
      const partitions = chosen();
      for (const { id, leader } of partitions) {
        await post(`/partitions/${id}/snapshot`, { node: leader });
      }
      return `Took ${counted(partitions.length, "snapshot")}.`;
    },
  });
}

/** @type {Action} */
function backup(_, current) {
  confirmAction({
    title: "Back up the grid?",
    verb: "Back up",
    explain: () => {
      const { backups, node_id: node, partitions } = current();
      if (!backups.directory) {
        throw new Error("this node has no place for backups: set `backup.destination`, start it with `--backup-dir`, or run `grid backup create`");
      }
      return [
        `Node ${node} copies all ${partitions.length} partitions, as of one moment, into a new folder of \`${backups.directory}\`. Clients are served meanwhile.`,
        `The folder includes the grid's secret keys, but not PostgreSQL. ${backups.interval_s ? "It is encrypted, and pruned like a scheduled backup." : "Copy it to another machine."}`,
      ];
    },
    act: async () => `The backup is being written to \`${(await post("/backups")).directory}\`. The cluster's card shows its outcome.`,
  });
}

/** @type {Action} */
function retryJob(job) {
  const name = job?.replace("/", ":");
  confirmAction({
    title: `Retry job ${name}?`,
    verb: "Retry",
    explain: () => ["The outbox runs the job again, with backoff. A payment keeps its reference, so the provider does not make it twice."],
    act: async () => {
      await post(`/outbox/${job}/retry`);
      await failingJobs.refresh();
      return `Job ${name} runs again. It returns to this list if it fails.`;
    },
  });
}

/** @type {Action} */
function retryDeadLetters(entity) {
  confirmAction({
    title: "Retry dead letters?",
    verb: "Retry",
    explain: () => [`The dead-lettered changes of ${entity} are written to the database in order, up to the first that it rejects again. Fix the cause first.`],
    act: async () => {
      /** @type {{written: number, left: number, refused: {error: string} | null}[]} */
      const [{ written, left, refused } = { written: 0, left: 0, refused: null }] = await post(`/dead-letters/${entity}/retry`);
      await deadLetters.refresh();
      if (left > 0) {
        throw new Error(`${count(written)} written and ${count(left)} left: ${refused?.error ?? "try again"}`);
      }
      return `Wrote ${counted(written, "change")}.`;
    },
  });
}

/** @type {Action} */
function scenario(name = "") {
  const [label, about] = SCENARIOS[name];
  confirmAction({
    title: `${label}?`,
    verb: label,
    explain: () => [about, "At the end, a check looks for every confirmed purchase in the grid and in PostgreSQL."],
    act: async () => post(`/showcase/${name}`).then(() => ""),
  });
}

/** @type {Record<string, Action>} */
export const ACTIONS = {
  drain: (node) => changeMember(node, "drain", `Node ${node} gives up all its replicas and leaderships, and stays a member. You can activate it again.`),
  activate: (node) => changeMember(node, "activate", `Node ${node} takes replicas and leaderships again.`),
  "move-leader": moveLeader,
  snapshot,
  backup,
  "retry-job": retryJob,
  "retry-dead-letters": retryDeadLetters,
  scenario,
  ...SPACE_ACTIONS,
  ...UNIT_ACTIONS,
};
