/**
 * Runs the JavaScript client for clients.py, which copies this file beside it: `node client.js SPACE URL...`.
 * Writes each key that arrives on standard input, watches the space, and reports both as lines of JSON.
 */
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { Spacegrid, SpacegridError, trusted } from "./node.js";
import { Space } from "./spaces.js";

/** @param {object} message */
const report = (message) => console.log(JSON.stringify(message));

const [name, ...url] = process.argv.slice(2);
const grid = new Spacegrid({ url, identity: trusted(randomUUID()) });
const space = new Space(grid, name);

let isSynced = false;
grid.on("live", ({ isLive }) => report({ seen: [], is_live: isLive && isSynced }));
space.watch({}, {
  onChanges({ changes, synced }) {
    isSynced = synced;
    report({ seen: changes.map(({ key }) => key), is_live: grid.isLive && isSynced });
  },
  onError(error) {
    console.error(error);
    process.exit(1);
  },
});

for await (const key of createInterface({ input: process.stdin })) {
  space.write(key, 1).then(
    () => report({ key, outcome: "acknowledged", error: "" }),
    (error) => {
      if (!(error instanceof SpacegridError)) throw error;
      report({ key, outcome: error.isOutcomeUnknown ? "unknown" : "rejected", error: `${error.code}: ${error.message}` });
    },
  );
}
grid.close();
