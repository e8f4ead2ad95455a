/** The stateless edge service speaks the ticket sale's part of the gateway protocol (docs/reference/protocol.md). */
import { rejection, respond } from "../../sale/messages.js";
import { Overloaded } from "../common/batcher.js";
import { logError } from "../common/log.js";
import { HOST, port } from "../common/settings.js";
import { findHall } from "./catalogue.js";
import { problem, routes } from "./routes.js";
import { store } from "./store.js";
import { subscribe } from "./subscriptions.js";
import { isMessage, isUuid } from "./validation.js";

const SUBPROTOCOL = "grid.v1.json";
const MESSAGE_BYTES_MAX = 64 * 1024;
const BODY_BYTES_MAX = 16 * 2 ** 20;
/** A client that leaves more unread is disconnected. */
const UNSENT_BYTES_MAX = 8 * 2 ** 20;
/** Without this hint, clients back off exponentially and notice the end of a failover late. */
const RETRY_AFTER_MS = 100;

/**
 * @param {Bun.ServerWebSocket<string>} socket its data is the buyer's ID
 * @param {string} text
 * @returns {Promise<string>}
 */
async function answer(socket, text) {
  let message;
  try {
    message = JSON.parse(text);
  } catch {
    return rejection(undefined, "bad_request");
  }
  if (!isMessage(message)) return rejection(message?.id, "bad_request");
  try {
    const hall = await findHall(message.event_id);
    if (!hall) return rejection(message.id, "not_found");
    if (message.type === "subscribe") return await subscribe(server, socket, hall, message.id);
    return await respond(store, hall, socket.data, message);
  } catch (error) {
    logError("a WebSocket request", error);
    return rejection(message.id, error instanceof Overloaded ? "overloaded" : "unavailable", { retry_after_ms: RETRY_AFTER_MS });
  }
}

const server = Bun.serve({
  hostname: HOST,
  port,
  development: false,
  maxRequestBodySize: BODY_BYTES_MAX,
  routes,
  fetch(request, server) {
    const { pathname, searchParams } = new URL(request.url);
    const buyer = searchParams.get("user_id") ?? "";
    const headers = { "sec-websocket-protocol": SUBPROTOCOL };
    if (pathname === "/v1/ws" && isUuid(buyer) && server.upgrade(request, { data: buyer, headers })) return undefined;
    return problem(404, "not_found", "the edge serves only the ticket sale");
  },
  error(error) {
    logError("an HTTP request", error);
    return problem(503, "unavailable", "a service is down; retry shortly");
  },
  websocket: {
    data: "",
    maxPayloadLength: MESSAGE_BYTES_MAX,
    backpressureLimit: UNSENT_BYTES_MAX,
    closeOnBackpressureLimit: true,
    async message(socket, text) {
      socket.send(await answer(socket, text.toString()));
    },
  },
});
