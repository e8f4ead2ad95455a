/**
 * A conventional ticket sale: Bun's embedded uWebSockets in front of a store that runs rules.lua. This server implements the
 * part of the gateway protocol that `grid load onsale` needs, and prints its port when it is listening.
 *
 *     bun front.js redis PORT LINES [WORD…]     each response waits for the command WORD…, such as `WAIT 1 0`
 *     bun front.js tarantool PORT LINES         LINES is the maximum number of batches in flight
 */
import { batched } from "./batches.js";
import { answer } from "./messages.js";
import { redis } from "./redis.js";
import { routes } from "./routes.js";
import { tarantool } from "./tarantool.js";

const SUBPROTOCOL = "grid.v1.json";
const MESSAGE_BYTES_MAX = 64 * 1024;
const EXPIRY_PAUSE_MS = 250;
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

const [kind, port, lines, ...confirmation] = process.argv.slice(2);
const connect = () => (kind === "redis" ? redis(Number(port), confirmation) : tarantool(Number(port)));
const store = await batched(Number(lines), connect);

const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  development: false,
  routes: routes(store),
  fetch(request, server) {
    const { pathname, searchParams } = new URL(request.url);
    const buyer = searchParams.get("user_id") ?? "";
    const headers = { "sec-websocket-protocol": SUBPROTOCOL };
    if (pathname === "/v1/ws" && UUID.test(buyer) && server.upgrade(request, { data: buyer, headers })) return undefined;
    return Response.json({ code: "not_found", detail: "this front does not serve that" }, { status: 404 });
  },
  websocket: {
    data: "",
    maxPayloadLength: MESSAGE_BYTES_MAX,
    async message(socket, text) {
      socket.send(await answer(store, socket.data, text.toString()));
    },
  },
});
console.log(server.port);

for (;;) {
  await Bun.sleep(EXPIRY_PAUSE_MS);
  await store(["expire", String(Date.now())]);
}
