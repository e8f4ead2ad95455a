/**
 * The connection to the node: admin requests, and the WebSocket with the overviews.
 * The token is kept only in this module. Browser storage would be readable by the shop's pages, which have the same origin.
 */
/** @import { Overview } from "./types.js" */

/** The user ID that the command line sends by default. */
const OPERATOR = "0e7a7042-0000-4000-8000-000000000001";
const WRONG_TOKEN = 4401;
const RECONNECT_MS = 1_000;
const RECONNECT_MS_MAX = 5_000;
/** A socket without a message for this long is replaced: a dead network does not close it. */
const SILENCE_MS = 12_000;
const READ_WAIT_MS = 35_000;
const ORDER_WAIT_MS = 130_000;

/** The token's owner. The name is empty until `identify` has succeeded. */
export const operator = { name: "", isReadOnly: true };

let token = "";
let disconnect = () => {};

/** An action failed, but may have been applied. */
export class OutcomeUnknown extends Error {
  /** @param {string} reason */
  constructor(reason) {
    super(`the outcome is unknown: close this dialog, and check the state before you repeat the action (${reason})`);
  }
}

/** @param {"GET" | "POST"} method @param {string} path below `/admin/v1` @param {object | string} [body] a string is JSON already */
export async function request(method, path, body) {
  const headers = { authorization: `Bearer ${token}`, "x-console": "1", "x-user-id": OPERATOR, "x-roles": "manager", "content-type": "application/json" };
  const signal = AbortSignal.timeout(method === "GET" ? READ_WAIT_MS : ORDER_WAIT_MS);
  const response = await fetch(`/admin/v1${path}`, { method, headers, signal, body: typeof body === "string" ? body : body && JSON.stringify(body) }).catch(() => {
    throw method === "GET" ? new Error("the node does not answer") : new OutcomeUnknown("the node gave no answer");
  });
  if (!response.ok) {
    const problem = await response.json().catch(() => ({}));
    const reason = problem.detail ?? `the request failed with status ${response.status}`;
    // An error without a code is a proxy's, which does not know whether the node got the request.
    const isUnknown = problem.code ? problem.data?.outcome === "unknown" : response.status >= 500;
    throw method === "POST" && isUnknown ? new OutcomeUnknown(reason) : new Error(reason, { cause: response.status });
  }
  return response;
}

/** @param {string} path @returns {Promise<any>} */
export const get = async (path) => (await request("GET", path)).json();

/** @param {string} path @param {object | string} [body] @returns {Promise<any>} */
export const post = async (path, body) => (await request("POST", path, body)).json().catch(() => {
  throw new OutcomeUnknown("the answer was cut off");
});

export async function identify() {
  const asked = token;
  /** @type {{name: string, read_only: boolean}} */
  const found = await get("/operator").catch((/** @type {unknown} */ error) => {
    if (!(error instanceof Error) || error.cause !== 404) {
      throw error;
    }
    // An older node behind the same load balancer, which accepts only the admin token.
    return { name: "admin", read_only: false };
  });
  if (asked === token) {
    Object.assign(operator, { name: found.name, isReadOnly: found.read_only });
  }
}

export function close() {
  operator.name = "";
  token = "";
  disconnect();
}

/**
 * Connects, and reconnects until `close` or a rejected token.
 * @param {string} secret
 * @param {{onOverview: (overview: Overview, isFirst: boolean) => void, onLost: (reason: string) => void, onRejected: () => void}} listeners
 */
export function open(secret, { onOverview, onLost, onRejected }) {
  close();
  token = secret;
  let pauseMs = RECONNECT_MS;
  const connect = () => {
    const socket = new WebSocket(`${location.origin.replace("http", "ws")}/admin/live`);
    let isFirst = true;
    let timer = 0;
    disconnect = () => {
      clearTimeout(timer);
      socket.onopen = socket.onmessage = socket.onclose = null;
      socket.close();
    };
    const retry = (reason = "") => {
      disconnect();
      onLost(reason);
      timer = setTimeout(connect, pauseMs);
      pauseMs = Math.min(2 * pauseMs, RECONNECT_MS_MAX);
    };
    timer = setTimeout(retry, SILENCE_MS);
    socket.onopen = () => socket.send(token);
    socket.onmessage = ({ data }) => {
      clearTimeout(timer);
      timer = setTimeout(retry, SILENCE_MS);
      pauseMs = RECONNECT_MS;
      const wasFirst = isFirst;
      isFirst = false;
      onOverview(JSON.parse(data), wasFirst);
    };
    socket.onclose = ({ code, reason }) => (code === WRONG_TOKEN ? onRejected() : retry(reason));
  };
  connect();
}
