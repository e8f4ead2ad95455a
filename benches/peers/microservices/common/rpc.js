/** Synchronous calls between services: JSON over HTTP, with failover in the client. Every call is idempotent. */
import { logError } from "./log.js";
import { HOST, port, ports } from "./settings.js";

/** The same as a gateway's deadline for a request. */
const CALL_TIMEOUT_MS = 10_000;

/**
 * Calls the instances in turn, and tries each at most once.
 * @param {"inventory" | "orders"} service
 * @returns {(method: string, input: unknown) => Promise<any>}
 */
export function client(service) {
  const instances = ports[service];
  let calls = 0;
  return async (method, input) => {
    const first = calls++;
    const request = { method: "POST", body: JSON.stringify(input), signal: AbortSignal.timeout(CALL_TIMEOUT_MS) };
    for (let attempt = 1; ; attempt += 1) {
      try {
        const response = await fetch(`http://${HOST}:${instances[(first + attempt) % instances.length]}/${method}`, request);
        if (!response.ok) throw new Error(`${service}.${method}: ${await response.text()}`);
        return await response.json();
      } catch (error) {
        if (attempt === instances.length) throw error;
      }
    }
  };
}

/**
 * On SIGTERM the server finishes its calls, runs `drain`, and exits.
 * @param {Record<string, (input: any) => Promise<unknown>>} methods
 * @param {() => Promise<void>} drain
 */
export function serve(methods, drain) {
  let isDraining = false;
  const server = Bun.serve({
    hostname: HOST,
    port,
    development: false,
    routes: {
      "/ready": Response.json({}),
      "/:method": async (request) => {
        const { method } = request.params;
        if (!Object.hasOwn(methods, method)) return new Response("no such method", { status: 404 });
        if (isDraining) return new Response("draining", { status: 503, headers: { connection: "close" } });
        try {
          return Response.json(await methods[method](await request.json()));
        } catch (error) {
          logError(method, error);
          return new Response(String(error), { status: 503 });
        }
      },
    },
  });
  process.once("SIGTERM", async () => {
    isDraining = true;
    await Promise.race([server.stop().then(drain), Bun.sleep(CALL_TIMEOUT_MS)]);
    process.exit(0);
  });
}
