/**
 * Sends a call's first attempt to the gateway of its partition's leader. Only node.js uses it: a page keeps one connection.
 *
 * A busy client opens a direct connection to each other gateway that it was given, and asks once a second which partitions
 * are led there. No call waits for such a connection, and every retry uses the main one.
 * @module
 */
/** @import { SpacegridOptions } from "./spacegrid.js" */
import { createHash } from "node:crypto";
import { emitWarning } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Spacegrid } from "./spacegrid.js";

/**
 * @typedef {{type: string, id?: unknown, data?: any}} Message
 * @typedef {{message: Message, isRouted?: boolean}} Waiting
 * @typedef {Spacegrid & {identity: SpacegridOptions["identity"], _urls: string[], _socketUrl: string, _nextId: number,
 *   _waiting: Map<unknown, Waiting>, _requests: Map<unknown, Waiting>,
 *   _send(message: object): void, _sendAttempt(waiting: Waiting): void, _answered(answer: Message): void,
 *   on(name: "_answer", listener: (answer: Message) => void): () => void}} Client the client with the private parts that this module uses
 * @typedef {{client: Client, leads: Set<number>, unanswered: Set<unknown>}} Direct `unanswered` has the IDs of units' calls
 */

const TICK_MS = 1_000;
/** Fewer calls in a tick would save less than the pings cost. */
const BUSY_CALLS_MIN = 10;
const QUIET_TICKS_MAX = 30;
/** For a ping, and for the last calls of a direct connection. */
const ANSWER_TIMEOUT_MS = 2_000;
const RECONNECT_PAUSE_MS = 10_000;
/** Calls for further or longer entity types use the main connection. */
const ENTITY_TYPES_MAX = 64;
const ENTITY_TYPE_LENGTH_MAX = 160;
const SLOTS = 4_096;
/** A direct connection counts its own message IDs from here, above those of the calls. */
const FIRST_DIRECT_ID = 2 ** 48;
/** Takes are left out, because they may wait, and an abandoned one is released when its answer arrives. */
const ROUTABLE = /^(unit_(command|query)$|space_(?!take|query|count))/;

const pause = (/** @type {number} */ ms) => sleep(ms, undefined, { ref: false });

/** The grid's formula: XXH3 of a version 8 UUID from the name's SHA-256. @param {string} name */
function slotOf(name) {
  const key = createHash("sha256").update(`spacegrid-${name}/`).digest();
  key[6] = (key[6] & 0x0f) | 0x80;
  key[8] = (key[8] & 0x3f) | 0x80;
  const low = key.readBigUInt64LE(0) ^ 0x6782737bea4239b9n;
  const high = key.readBigUInt64LE(8) ^ 0xaf56bc3b0996523an;
  const product = low * high;
  key.writeBigUInt64LE(low);
  const sum = BigInt.asUintN(64, 16n + key.readBigUInt64BE(0) + high + (product ^ (product >> 64n)));
  const mixed = BigInt.asUintN(64, (sum ^ (sum >> 37n)) * 0x165667919e3779f9n);
  return Number((mixed ^ (mixed >> 32n)) % BigInt(SLOTS));
}

/** @param {any} data @param {boolean} isGrouped describes the type of a unit's entity */
export function slotOfCall(data, isGrouped) {
  if (typeof data.entity === "string") {
    const [unit, , ...id] = data.entity.split("/");
    return slotOf(isGrouped ? `group/${unit}/${id.join("/").split(":")[0]}` : `entity/${data.entity}`);
  }
  const key = data.operations?.[0]?.key ?? data.key;
  const group = /^\{([^}]+)\}/.exec(key)?.[1];
  return slotOf(group ? `group/${data.space}/${group}` : `entity/${data.space}/entry/${key}`);
}

/**
 * Sends a request that does not count against the client's limit. Resolves to null without an answer, and to `{}` after a rejection.
 * @param {Client} client @param {object} request @returns {Promise<any>}
 */
function ask(client, request) {
  const id = `r${client._nextId++}`;
  return new Promise((resolve) => {
    const stop = client.on("_answer", (answer) => answer.id === id && finish(answer.data ?? {}));
    const finish = (/** @type {unknown} */ data) => {
      stop();
      resolve(data);
    };
    void pause(ANSWER_TIMEOUT_MS).then(() => finish(null));
    client._send({ ...request, id });
  });
}

export class Router {
  /** @param {Spacegrid} main @param {SpacegridOptions} options */
  constructor(main, options) {
    this.main = /** @type {Client} */ (main);
    this.options = options;
    /** The main gateway's answer, while the client routes. @type {{grid?: string, partitions: number, grouped: Record<string, boolean>} | undefined} */
    this.routes = undefined;
    /** By address. A closed one stays during the pause before the next. @type {Map<string, Direct>} */
    this.direct = new Map();
    /** @type {Set<string>} */
    this.entityTypes = new Set();
    this.calls = 0;
    this.isTicking = false;
    // The next main connection resends all calls, and may belong to another user.
    main.on("status", () => this.disconnect());
  }

  disconnect() {
    this.routes = undefined;
    this.direct.forEach(({ client }) => client.close());
    this.direct.clear();
  }

  /** The direct connection for a call, if there is one. @param {string} type @param {any} data */
  route(type, data) {
    if (!ROUTABLE.test(type) || !data || data.stale) {
      return undefined;
    }
    this.calls += 1;
    if (!this.isTicking) {
      void this.tickWhileBusy();
    }
    const isGrouped = typeof data.entity === "string" && this.isGrouped(data.entity.split("/", 2).join("/"));
    if (!this.routes || isGrouped === undefined) {
      return undefined;
    }
    const partition = Math.floor((slotOfCall(data, isGrouped) * this.routes.partitions) / SLOTS);
    return [...this.direct.values()].find(({ client, leads }) => leads.has(partition) && client.status === "open");
  }

  /** An unknown type is added to the next ping. @param {string} entityType */
  isGrouped(entityType) {
    if (this.entityTypes.size < ENTITY_TYPES_MAX && entityType.length <= ENTITY_TYPE_LENGTH_MAX) {
      this.entityTypes.add(entityType);
    }
    return this.routes?.grouped[entityType];
  }

  /** Sends an attempt of one of the main client's requests. @param {Waiting} waiting */
  send(waiting) {
    const { message } = waiting;
    const direct = waiting.isRouted ? undefined : this.route(message.type, message.data);
    waiting.isRouted = true;
    (direct?.client ?? this.main)._send(message);
    direct?.unanswered.add(message.id);
  }

  async tickWhileBusy() {
    this.isTicking = true;
    for (let ticksLeft = 0; ;) {
      this.calls = 0;
      await pause(TICK_MS);
      ticksLeft = this.calls >= BUSY_CALLS_MIN ? QUIET_TICKS_MAX : ticksLeft - 1;
      if (ticksLeft <= 0 || this.main.status !== "open") {
        break;
      }
      const pong = await ask(this.main, { type: "ping", routes: [...this.entityTypes] });
      // An older gateway names no routes, nor does one that has no connections to spare.
      this.routes = pong ? pong.routes : this.routes;
      for (const url of this.main._urls) {
        if (this.wants(url) && !this.direct.has(url)) {
          void this.serve(url);
        }
      }
    }
    [this.routes, this.isTicking] = [undefined, false];
  }

  /** @param {string} url */
  wants(url) {
    return this.routes !== undefined && this.main.status === "open" && url !== this.main._socketUrl;
  }

  /** @param {string} url */
  async serve(url) {
    const { main } = this;
    const client = /** @type {Client} */ (new Spacegrid({ ...this.options, identity: main.identity, url }));
    client._nextId = FIRST_DIRECT_ID;
    client._requests = main._waiting;
    /** @type {Direct} */
    const direct = { client, leads: new Set(), unanswered: new Set() };
    this.direct.set(url, direct);
    client.on("_answer", (answer) => direct.unanswered.delete(answer.id) && main._answered(answer));
    client.on("status", ({ status }) => {
      if (status === "waiting") {
        client.close();
      }
      main._waiting.forEach((waiting, id) => direct.unanswered.delete(id) && main._sendAttempt(waiting));
    });
    if (await client.connect().then(() => this.hasSameCaller(client), () => false)) {
      await this.followLeaders(url, direct);
    }
    client.close();
    await pause(RECONNECT_PAUSE_MS);
    if (this.direct.get(url) === direct) {
      this.direct.delete(url);
    }
  }

  /** The identity may have changed since the main connection opened, and idempotency keys belong to a user. @param {Client} client */
  async hasSameCaller(client) {
    const [first, second] = await Promise.all([this.main, client].map((one) => ask(one, { type: "get_caller" })));
    return Boolean(first?.roles) && first.user === second?.user && String(first.roles) === String(second.roles);
  }

  /** Returns when the direct connection should close. @param {string} url @param {Direct} direct */
  async followLeaders(url, direct) {
    while (this.wants(url)) {
      const pong = await ask(direct.client, { type: "ping", routes: [] });
      if (!pong) {
        return;
      }
      if (!pong.routes?.leads.length || !this.routes) {
        break;
      }
      if (pong.routes.grid !== this.routes.grid) {
        emitWarning(`${url} and ${this.main._socketUrl} belong to different grids: remove one address`);
        return;
      }
      direct.leads = new Set(pong.routes.leads);
      await pause(TICK_MS);
    }
    if (direct.leads.size > 0) {
      direct.leads.clear();
      await pause(ANSWER_TIMEOUT_MS);
    }
  }
}
