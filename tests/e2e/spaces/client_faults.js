/** Run by clients.rs: the client's retry loops, and the pages' repeated commands, against scripted faults. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { WebSocket, WebSocketServer } from "ws";
import { overloadEvents, PageClient } from "./partial.js";
import { Spacegrid } from "./spacegrid.js";
import { Space } from "./spaces.js";

/** The retry delay of the fault `busy`. */
const PAUSE_MS = 30_000;

/** @param {string} fault */
const rejection = (fault) => ({
  code: ["unknown", "cut off"].includes(fault) ? "unavailable" : fault === "busy" ? "overloaded" : fault,
  detail: { retry_after_ms: fault === "busy" ? PAUSE_MS : 1, outcome: fault === "unknown" ? fault : undefined },
});

/** A gateway whose calls end in `script`, one after another, and then succeed. @param {string[]} script */
async function faulty(script) {
  const [faults, keys] = [[...script], new Set()];
  const server = createServer((request, response) => {
    const fault = request.url === "/health" ? "silent" : faults.shift();
    if (fault === "closed") {
      response.writeHead(502).end("Bad Gateway");
    } else if (fault !== "silent") {
      const { code, detail } = rejection(fault);
      response.writeHead(fault ? 503 : 200).end(JSON.stringify({ code, data: detail }));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  const gateway = { options: { url: [url, url], WebSocket, deadlineMs: 60_000 }, keys, connections: 0, close: () => server.close().closeAllConnections() };
  new WebSocketServer({ server }).on("connection", (socket) => {
    let fault;
    gateway.connections += 1;
    socket.on("message", (text) => {
      const { id, key } = JSON.parse(text);
      if (key && fault !== "cut off") {
        fault = faults.shift();
        keys.add(key);
      }
      const answer = key && fault ? { type: "error", ...rejection(fault) } : { type: "reply", data: { timestamp: 1, cut_off: fault === "cut off" } };
      if (fault === "closed") {
        socket.terminate();
      } else if (fault !== "silent") {
        socket.send(JSON.stringify({ id, ...answer }));
      }
    });
  });
  return gateway;
}

/** @param {Promise<unknown>} call */
const outcomeOf = (call) => call.then(() => "done", (error) => (error.isOutcomeUnknown && error.key ? "unknown" : error.code));

const CASES = [
  [["closed", "overloaded", "forbidden"], "unknown", 2],
  [["unknown", "entity_suspended"], "unknown", 1],
  [["unknown", "bid_too_low"], "bid_too_low", 1],
  [["overloaded", "forbidden"], "forbidden", 1],
  [["unavailable", "unavailable"], "done", 1],
  [["cut off"], "done", 2],
  [["silent"], "done", 2],
];
/** @type {Record<string, (grid: Spacegrid) => Promise<unknown>>} */
const LOOPS = {
  socket: (grid) => grid.call("transfer", {}),
  space: (grid) => new Space(grid, "jobs").write("a", 1),
  http: (grid) => grid.post("/v1/transfers", {}),
};

await Promise.all(CASES.flatMap(([faults, expected, connections]) => Object.entries(LOOPS).map(async ([name, send]) => {
  const gateway = await faulty(faults);
  const grid = new Spacegrid(gateway.options);
  assert.deepEqual([name, faults, await outcomeOf(send(grid)), gateway.connections], [name, faults, expected, name === "http" ? 0 : connections]);
  grid.close();
  gateway.close();
})));

const gateway = await faulty(["unknown", "forbidden", "memory_full"]);
const page = new PageClient(gateway.options);
for (const expected of [["unknown", 1], ["unknown", 1], ["done", 1], ["done", 2]]) {
  assert.deepEqual([await outcomeOf(page.call("withdraw", {})), gateway.keys.size], expected);
}
page.close();
gateway.close();

// The pause is longer than the deadline, so a request fails at once unless its deadline moves. The pause itself is skipped.
const realTimeout = setTimeout;
globalThis.setTimeout = (run, ms, ...rest) => realTimeout(run, ms === PAUSE_MS ? 0 : ms, ...rest);
let notices = 0;
overloadEvents.addEventListener("wait", () => (notices += 1));
for (const [faults, options, expected] of [
  [["busy"], {}, ["done", 1]],
  [["busy"], { deadlineMs: PAUSE_MS - 1 }, ["overloaded", 0]],
  [["unknown", "busy"], {}, ["unknown", 0]],
]) {
  for (const [method, name] of [["call", "transfer"], ["post", "/v1/transfers"]]) {
    const overloaded = await faulty(faults);
    const client = new PageClient({ ...overloaded.options, url: overloaded.options.url[0], deadlineMs: PAUSE_MS - 1 });
    notices = 0;
    assert.deepEqual([method, faults, await outcomeOf(client[method](name, {}, options)), notices], [method, faults, ...expected]);
    client.close();
    overloaded.close();
  }
}
