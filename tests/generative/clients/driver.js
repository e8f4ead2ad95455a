/** The JavaScript client's driver. drivers.py describes its protocol. */
import { EventEmitter, on } from "node:events";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { createInterface } from "node:readline";

const FAN_OUT = 5_000;
const [folder, url, tokenFile, name, leaseText] = process.argv.slice(2);
const { Spacegrid, bearer } = await import(`${folder}/spacegrid.js`);
const { Space } = await import(`${folder}/spaces.js`);

const space = new Space(new Spacegrid({ url, identity: bearer(() => readFile(tokenFile, "utf8")) }), name);
const [leaseMs, stop, actions] = [Number(leaseText), new AbortController(), new EventEmitter()];

const rejectedAck = (held) => held.ack([{ op: "check", key: `${held.key}-absent`, ifVersion: 1 }]);
const PREPARATIONS = {
  check: (held) => console.log(`held ${held.token} ${held.isHeld}`),
  add: (held) => space.write(held.key, (held.value ?? 0) + 1, { ifVersion: held.token }).then(() => console.log(`added ${held.token}`)),
  "try-bad-delay": (held) => held.release({ delayMs: 2 ** 43 }).catch(() => {}),
  "fan-out": () => Array.from({ length: FAN_OUT }, (_, number) => void space.write(`fan/${number}`, null).catch(() => {})),
};
const ENDS = {
  ok: () => {},
  fail: () => Promise.reject(new Error("boom")),
  crash: () => Promise.reject(Object.create(null)),
  postpone: (held) => held.release({ delayMs: 10 }),
  "bad-delay": (held) => held.release({ delayMs: 2 ** 43 }),
  reject: rejectedAck,
  "reject-ignore": (held) => rejectedAck(held).catch(() => {}),
  "reject-ack": (held) => rejectedAck(held).catch(() => held.ack()),
  result: (held) => held.ack([{ op: "write", key: `${held.key}-result`, value: 1, kind: "result" }]),
};

async function handle(held) {
  const own = on(actions, String(held.token));
  console.log(`run ${held.token} ${held.key}`);
  try {
    for await (const [action] of own) {
      if (action in ENDS) {
        return await ENDS[action](held);
      }
      await PREPARATIONS[action](held);
    }
  } finally {
    console.log(`left ${held.token}`);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [first, rest] = line.split(" ");
  if (first === "stop") {
    stop.abort();
    console.log("stopping");
  } else if (first === "work" || first === "lock") {
    const task = first === "work" ? space.work(handle, { prefix: rest, leaseMs, signal: stop.signal }) : space.lock(rest, handle, { leaseMs });
    task.then(() => console.log("ended ok"), (error) => console.log(`ended ${error?.code ?? "error"}`));
  } else {
    actions.emit(first, rest);
  }
}
process.exit(0);
