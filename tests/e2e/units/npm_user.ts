/** A program that uses the npm package. `clients.rs` type-checks it, and runs it against a grid with TLS and tokens. */
import assert from "node:assert/strict";
import { bearer, type EntityEvent, NotFound, Spacegrid, Unauthenticated } from "spacegrid-client";
import type { Calls } from "spacegrid-client/calls";
import type { Counter } from "./counter.js";
import type { Account, Board } from "./features.js";

const [url, token, shortToken] = process.argv.slice(2);
let tokenRequests = 0;
const grid = new Spacegrid({ url, deadlineMs: 60_000, identity: bearer(async () => (tokenRequests++, token)) });
const other = new Spacegrid({ url, deadlineMs: 60_000, identity: bearer(token) });
const visits = grid.entity<Counter>("counter/counter/visits");
const boards = grid.entities<Board>("features/board");

/** Never called. The compiler fails if it accepts one of these lines. */
export async function wrongCalls(wallets: Calls["wallets"]["answer"]) {
  // @ts-expect-error: an unknown command
  await visits.command("subtract", { amount: 1 });
  // @ts-expect-error: an input of the wrong type
  await visits.command("add", { amount: "1" });
  // @ts-expect-error: an unknown field of an event
  visits.watch({ onEvent: (event) => event.data.total });
  // @ts-expect-error: an unknown index
  await boards.find("by_colour");
  // @ts-expect-error: a bound of the wrong type
  await boards.find("by_points", { from: "1" });
  // @ts-expect-error: an unknown field of a row
  (await boards.find("by_points")).items[0].value.colour;
  // @ts-expect-error: an unknown built-in call
  await grid.call("no_such_call", {});
  // @ts-expect-error: an unknown field of a built-in response
  return wallets.no_such_field;
}

/** Watches a counter. The returned function waits for a number of updates, and returns all so far. */
function watch(id: string) {
  const seen: string[] = [];
  let wake = () => {};
  const record = (text: string) => (seen.push(text), wake());
  grid.entity<Counter>(`counter/counter/${id}`).watch({
    onSnapshot: ({ value }) => record(`snapshot ${value}`),
    onEvent: ({ name, data }: EntityEvent<Counter>) => record(`${name} ${data.value}`),
    onResumed: record,
    onError: assert.ifError,
  });
  return async (count: number) => {
    while (seen.length < count) await new Promise<void>((resolve) => (wake = resolve));
    return seen;
  };
}

const [visitUpdates, likeUpdates] = [watch("visits"), watch("likes")];
await Promise.all([visitUpdates(1), likeUpdates(1)]);
assert.deepEqual(await visits.command("add", { amount: 2 }, { key: "once" }), { value: 2 });
assert.deepEqual(await visits.command("add", { amount: 2 }, { key: "once" }), { value: 2 });
await grid.entity("counter/counter/likes").command("add", { amount: 7 });
assert.deepEqual(await visits.query("get", {}), { value: 2 });
assert.deepEqual(await likeUpdates(2), ["snapshot 0", "changed 7"]);
await visitUpdates(2);

// The token expires. The client asks for a new one, and misses no event.
const goodbye = new Promise((resolve) => grid.on("goodbye", ({ reason }) => resolve(reason)));
await grid.authenticate(shortToken);
assert.equal(await goodbye, "session_expired");
await other.entity("counter/counter/visits").command("add", { amount: 3 });
assert.deepEqual(await visitUpdates(4), ["snapshot 0", "changed 2", "replayed", "changed 5"]);
assert.ok(tokenRequests > 1);

const large = grid.entity<Counter>("counter/counter/large");
await large.command("add", { amount: 9e18 });
await assert.rejects(large.command("add", { amount: 9e18 }), { code: "unit_rejected", detail: { reason: "overflow" } });
await assert.rejects(grid.entity("missing/counter/visits").query("get", {}), NotFound);

const exact = grid.entity("counter/counter/exact");
assert.deepEqual(await exact.command("add", { amount: 2n ** 53n + 1n }), { value: 9007199254740993n });
assert.deepEqual(await grid.post("/v1/units/counter/counter/exact/add", { amount: 2n }), { value: 9007199254740995n });
await assert.rejects(exact.command("add", { amount: 2 ** 53 + 1 }), /pass a bigint/);
await assert.rejects(exact.command("add", { amount: NaN }), /JSON cannot hold/);

// Watchers join and leave while events flow. Each gets one snapshot, and then every later event once.
const shared = "counter/counter/shared";
const ADDITIONS = 12;
const watchers: Promise<number[]>[] = [];
for (let count = 0; count < ADDITIONS; count++) {
  const added = other.entity(shared).command("add", { amount: 1 });
  watchers.push(new Promise((resolve, onError) => {
    const values: number[] = [];
    const record = ({ value }: Counter["state"]) => (values.push(Number(value)), value === ADDITIONS && resolve(values));
    const onSnapshot = (state: Counter["state"]) => (assert.deepEqual(values, []), record(state));
    grid.entity<Counter>(shared).watch({ onSnapshot, onEvent: ({ data }) => record(data), onError });
  }));
  grid.entity(shared).watch({ onSnapshot: () => assert.fail("closed") }).close();
  await added;
}
for (const values of await Promise.all(watchers)) {
  assert.deepEqual(values, values.map((_, at) => values[0] + at));
}

for (const [id, points] of [["a", 2n ** 60n], ["b", 1], ["c", 2]] as const) {
  await grid.entity<Board>(`features/board/${id}`).command("set", { player: "ann", points });
}
const ranked = [];
for await (const { id, key, value } of boards.findAll("mine", { above: 1, limit: 1 })) ranked.push([id, key, value.points]);
assert.deepEqual(ranked, [["c", "ann", 2], ["a", "ann", 2n ** 60n]]);
assert.deepEqual((await boards.find("all")).items.map(({ id }) => id), ["a", "b", "c"]);

const member = grid.entity<Account>("features/account/bank:ann");
let deposit: Promise<unknown> | undefined;
const deposited = new Promise((resolve, onError) => {
  member.watch({ onSnapshot: () => (deposit = member.command("deposit", { amount: 4 })), onEvent: ({ name }) => resolve(name), onError });
});
assert.equal(await deposited, "changed");
await deposit;

const stranger = new Spacegrid({ url, deadlineMs: 60_000, identity: bearer("wrong") });
await assert.rejects(stranger.entity("counter/counter/visits").query("get", {}), Unauthenticated);

// Closing a client while it connects must not crash the process.
const hasty = new Spacegrid({ url });
hasty.entity("counter/counter/visits").watch({});
[hasty, stranger, other, grid].forEach((client) => client.close());
console.log("done");
