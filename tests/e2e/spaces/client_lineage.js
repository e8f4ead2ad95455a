/** Run by clients.rs: a client with two addresses stays away from an unrelated grid, which lacks the space `tasks`. */
import assert from "node:assert/strict";
import process from "node:process";
import { WebSocket } from "ws";
import { Spacegrid, trusted } from "./spacegrid.js";
import { Space } from "./spaces.js";

const [own, other] = process.argv.slice(3);
const { lineage } = await (await fetch(`${own}/health?lineage`)).json();
const identity = trusted("6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69");
const given = new Spacegrid({ url: [other, own], lineage, identity, WebSocket });
assert.equal(await new Space(given, "tasks").read("absent"), null);
given.close();

/** @type {WebSocket[]} */
const sockets = [];
let reconnected = () => {};
class RecordedSocket extends WebSocket {
  /** @param {string} address @param {string[]} protocols */
  constructor(address, protocols) {
    super(address, protocols);
    sockets.push(this);
    reconnected();
  }
}
const met = new Spacegrid({ url: [own, other], identity, WebSocket: RecordedSocket });
await new Space(met, "tasks").read("absent");
await new Promise((resolve) => {
  reconnected = () => resolve(null);
  sockets[0].terminate();
});
assert.equal(await new Space(met, "tasks").read("absent"), null);
assert.equal(new URL(sockets[1].url).searchParams.get("lineage"), lineage);
met.close();
