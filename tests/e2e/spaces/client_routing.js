/** Run by clients.rs: routing to leaders, against two scripted gateways with one partition. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import process from "node:process";
import { WebSocketServer } from "ws";
import { Spacegrid } from "./node.js";
import { slotOfCall } from "./routing.js";
import { Space } from "./spaces.js";

for (const [data, isGrouped, slot] of JSON.parse(readFileSync(new URL("slots.json", import.meta.url), "utf8"))) {
  assert.equal(slotOfCall(data, isGrouped), slot);
}

/** @param {(grid: Spacegrid) => Promise<unknown>} send @param {"lost" | "deposed"} fault of the leader's gateway */
async function check(send, fault) {
  let [servedBy, hasFault] = ["", false];
  const failedKeys = [];
  const servers = ["main", "direct"].map((name) => new WebSocketServer({ host: "127.0.0.1", port: 0 }).on("connection", (socket) => {
    socket.on("message", (text) => {
      const { id, key } = JSON.parse(text);
      servedBy = key ? name : servedBy;
      if (key && hasFault && fault === "lost") {
        failedKeys.push(key);
        name === "direct" ? socket.terminate() : socket.send(JSON.stringify({ type: "error", id, code: "forbidden" }));
      } else {
        const routes = { partitions: 1, leads: name === "direct" && !hasFault ? [0] : [], grouped: { "a/b": true } };
        const reply = { type: "reply", id, data: { timestamp: 1, user: null, roles: [], routes, result: "LONG" } };
        socket.send(JSON.stringify(reply).replace('"LONG"', String(10n ** 40n)));
      }
    });
  }));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const grid = new Spacegrid({ url: servers.map((server) => `http://127.0.0.1:${server.address().port}`) });
  while (servedBy !== "direct") {
    await send(grid);
  }
  hasFault = true;
  if (fault === "lost") {
    const error = await send(grid).catch((failure) => failure);
    assert.deepEqual([error.isOutcomeUnknown, failedKeys], [true, [error.key, error.key]]);
  }
  while (servedBy !== "main") {
    await send(grid);
  }
  grid.close();
  servers.forEach((server) => server.close());
}

async function checkAnotherGrid() {
  const servers = ["main", "copy"].map((name) => new WebSocketServer({ host: "127.0.0.1", port: 0 }).on("connection", (socket) => {
    const routes = { grid: name, partitions: 1, leads: [0], grouped: { "a/b": true } };
    const data = { timestamp: 1, user: null, roles: [], routes, result: name };
    socket.on("message", (text) => socket.send(JSON.stringify({ type: "reply", id: JSON.parse(text).id, data })));
  }));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const grid = new Spacegrid({ url: servers.map((server) => `http://127.0.0.1:${server.address().port}`) });
  let warning = "";
  process.on("warning", ({ message }) => (warning += message));
  const first = (await grid.entity("a/b/c").command("add")).result;
  while (!warning.includes("different grids")) {
    assert.equal((await grid.entity("a/b/c").command("add")).result, first);
  }
  grid.close();
  servers.forEach((server) => server.close());
}

await checkAnotherGrid();
await Promise.all(["lost", "deposed"].flatMap((fault) => [
  check((grid) => new Space(grid, "jobs").write("a", 1), fault),
  check(async (grid) => assert.equal((await grid.entity("a/b/c").command("add")).result, 1e40), fault),
]));
