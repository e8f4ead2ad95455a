/** Run by clients.rs, with the addresses of a closed port and of a gateway that has the space `tasks`. */
import assert from "node:assert/strict";
import { EventEmitter, getEventListeners, once } from "node:events";
import process from "node:process";
import { WebSocket } from "ws";
import "./client_faults.js";
import "./client_lineage.js";
import "./client_routing.js";
import { errorOf, Spacegrid, trusted } from "./spacegrid.js";
import { Space } from "./spaces.js";

/** The types of the messages sent. @type {string[]} */
const sent = [];
const events = new EventEmitter();
let losesNextBatch = false;

/** Can lose the answer to a batch that has run, and then the connection. */
class LossySocket extends WebSocket {
  /** @param {string} text */
  send(text) {
    sent.push(JSON.parse(text).type);
    super.send(text);
    events.emit(sent.at(-1));
  }

  /** @param {string} name @param {unknown[]} values */
  emit(name, ...values) {
    if (losesNextBatch && name === "message" && String(values[0]).includes("\"answers\"")) {
      losesNextBatch = false;
      this.terminate();
      return true;
    }
    return super.emit(name, ...values);
  }
}

const identity = trusted("6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69");
const grid = new Spacegrid({ url: process.argv.slice(2), identity, WebSocket: LossySocket, deadlineMs: 60_000 });
const space = new Space(grid, "tasks");
const ranks = [...Array(100).keys()];

const { version } = await space.write("..", { big: 2n ** 70n }, { ifVersion: 0 });
await space.patch("..", { a: 1 }, { ifVersion: version });
assert.deepEqual((await space.read("..")).value, { big: 2n ** 70n, a: 1 });
await assert.rejects(space.delete("..", { ifVersion: version }), { code: "version_conflict" });
assert.equal(await space.delete(".."), true);
assert.equal(await space.read(".."), null);
await assert.rejects(space.write("a", NaN), { code: "bad_request" });
await assert.rejects(space.write("a", 1, { ttl: 5 }), { code: "bad_request" });
await assert.rejects(space.take({ key: undefined }), { code: "bad_request" });
await assert.rejects(new Space(grid, "missing").liveCopy(), { code: "not_found" });
await space.write("largest", "x".repeat(65_534));
assert.equal((await space.read("largest")).value.length, 65_534);

const where = { rank: { gte: 50 } };
const copy = await space.liveCopy({ where }, { onChange: () => events.emit("change") });
sent.length = 0;
await Promise.all(ranks.map((rank) => space.write(`r/${rank}`, { rank, text: "é".repeat(2_000) })));
assert.ok(sent.includes("batch") && sent.length < 50, sent.join());

const waiting = space.take({ prefix: "{g}", waitMs: Infinity });
losesNextBatch = true;
await Promise.all(ranks.map(() => space.increment("count")));
assert.equal(losesNextBatch, false);
assert.equal((await space.read("count")).value, 100);
await space.patch("r/50", { rank: 0 });
const found = new Map();
for await (const entry of space.queryAll({ where, limit: 20 })) {
  found.set(entry.key, entry);
}
while (copy.entries.size !== 49 || copy.entries.has("r/50")) {
  await once(events, "change");
}
assert.deepEqual(copy.entries, found);

await space.batch([{ op: "check", key: "{g}job", ifVersion: 0 }, { op: "write", key: "{g}job", value: 7 }]);
const job = await waiting;
await space.renew(job, { leaseMs: 3_600_000 });
await space.release(job);

// The take has left when it is aborted, so it gets the entry, and the client has to release that.
const control = new AbortController();
const abandoned = space.take({ key: job.key, leaseMs: 3_600_000, signal: control.signal });
await once(events, "space_take");
control.abort();
await assert.rejects(abandoned, { code: "aborted" });
let entry;
do {
  entry = await space.read(job.key);
} while (entry.deliveries < 2 || entry.leased_until);
await assert.rejects(space.ack(job), { code: "lease_lost" });
await space.ack(await space.take({ prefix: "{g}" }));

await space.lock("lock", () => assert.rejects(space.lock("lock", () => {}, { waitMs: 0 }), { code: "deadline_exceeded" }));
const lost = space.lock("lock", (lock) => Promise.all([once(lock.signal, "abort"), space.delete("lock")]), { leaseMs: 2_000 });
await assert.rejects(lost, { code: "lease_lost" });

await space.lock("cache", (lock) => space.write("cache", 450, { ifVersion: lock.token }));
assert.equal((await space.take({ key: "cache" })).value, 450);
await space.lock("cache", () => {});
assert.equal(await space.read("cache"), null);

const numbers = [6.022e23, 1e20, 2 ** 80, 1e300, 10n ** 20n, 10n ** 40n, 3n ** 100n];
await space.write("video", { numbers }, { delayMs: 1 });
const stop = new AbortController();
await space.work(async (held) => {
  await held.patch({ progress: 50 });
  assert.deepEqual(held.value.numbers, numbers);
  stop.abort();
}, { prefix: "video", signal: stop.signal, onError: assert.ifError });
assert.equal(await space.read("video"), null);

await space.write("lazy", {});
const failed = new AbortController();
await space.work(async function* () { yield; }, { prefix: "lazy", signal: failed.signal, onError: () => failed.abort() });
assert.notEqual(await space.read("lazy"), null);
await space.delete("lazy");
await assert.rejects(space.lock("lock", function* () { yield; }), { code: "bad_request" });
assert.equal((await grid.whoami()).user, "6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69");

for (const tags of [new Set([1]), new Map([[1, 2]])]) {
  await assert.rejects(space.write("a", { tags }), { code: "bad_request", message: /`tags` is a Set or Map/ });
}

await space.write("brief", {}, { ttlMs: 3_600_000 });
await assert.rejects(space.lock("brief", (held) => held.release({ delayMs: 7_200_000 }), { leaseMs: 1_800_000 }), { code: "bad_request" });
assert.ok(await space.take({ key: "brief", waitMs: 60_000 }));

const shared = new AbortController();
const workers = ranks.slice(0, 16).map(() => space.work(() => {}, { prefix: "idle", signal: shared.signal }));
assert.equal(getEventListeners(shared.signal, "abort").length, 1);
shared.abort();
await Promise.all(workers);
assert.equal(getEventListeners(shared.signal, "abort").length, 0);

const revocable = { ...identity };
const reader = new Spacegrid({ url: process.argv[3], identity: revocable, WebSocket, deadlineMs: 60_000 });
const stale = await new Space(reader, "tasks").liveCopy({ prefix: "late" }, {
  onChange: () => events.emit("late"),
  onError: (error) => events.emit(error.code),
});
revocable.query = () => Promise.reject(errorOf("unauthenticated", "the token is revoked"));
reader._socket.terminate();
await once(events, "unauthenticated");
assert.equal(stale.isLive, false);
revocable.query = identity.query;
await Promise.all([once(events, "late"), space.write("late", 1)]);
reader.close();

const unfinished = space.take({ key: "never", waitMs: Infinity });
grid.close();
await assert.rejects(unfinished, { code: "aborted" });
assert.equal(copy.isLive, false);
