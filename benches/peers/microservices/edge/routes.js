/** The edge's HTTP routes: events from the inventory, seats from the read model, and tickets from the order service. */
import { ROW_PLACES } from "../../sale/hall.js";
import { ticketId } from "../../sale/tickets.js";
import { statesOf } from "../seat-map/model.js";
import { createEvent, findHall } from "./catalogue.js";
import { orders } from "./store.js";
import { isEvent, isUuid } from "./validation.js";

/** @import { Hall } from "../../sale/hall.js" */

const EVENT_DEFAULTS = { artist: "", venue: "", hold_seconds: 300 };
const NIL_UUID = "00000000-0000-0000-0000-000000000000";

/** @type {(status: number, code: string, detail: string) => Response} */
export const problem = (status, code, detail) => Response.json({ code, detail }, { status });

/**
 * @param {(hall: Hall, request: Bun.BunRequest<string>) => Promise<object | undefined> | object} read
 * @returns {(request: Bun.BunRequest<string>) => Promise<Response>}
 */
function ofEvent(read) {
  return async (request) => {
    const hall = isUuid(request.params.id) && (await findHall(request.params.id));
    const found = hall && (await read(hall, request));
    return found ? Response.json(found) : problem(404, "not_found", "there is no such event, section or page");
  };
}

export const routes = {
  "/ready": Response.json({}),
  // The load generator waits for every data pump that this status lists.
  "/admin/v1/status": Response.json({ nodes: [] }),

  "/v1/events": {
    /** @param {Request} request */
    async POST(request) {
      const terms = { ...EVENT_DEFAULTS, .../** @type {any} */ (await request.json().catch(() => null)) };
      if (!isEvent(terms)) return problem(400, "bad_request", "the event is not valid: see docs/reference/protocol.md");
      return Response.json(await createEvent(terms), { status: 201 });
    },
  },

  "/v1/events/:id": ofEvent((hall) => {
    const sections = [...hall.sections].map(([name, rows]) => ({ name, price: hall.money(rows[0].cents) }));
    return { ...hall.terms, event_id: hall.id, sections };
  }),

  "/v1/events/:id/seats/:section": ofEvent(async (hall, { params }) => {
    const rows = hall.sections.get(params.section);
    if (!rows) return undefined;
    const seats = rows.flatMap((row) => row.seats.map((_, index) => String(row.number * ROW_PLACES + index + 1)));
    const labels = rows.flatMap((row) => row.seats.map((seat) => row.prefix + seat));
    return { states: (await statesOf(hall.key, seats)).join(""), labels };
  }),

  "/v1/events/:id/tickets": ofEvent(async (hall, { url }) => {
    const after = new URL(url).searchParams.get("after") ?? NIL_UUID;
    if (!isUuid(after)) return undefined;
    /** @type {{hold: string, seats: number[]}[]} */
    const page = await orders("completed_orders", { event: hall.key, after });
    const items = page.flatMap(({ hold, seats }) =>
      hall.described(seats.join()).map(({ label, index }) => ({ ticket_id: ticketId(hold, label), seat_index: index })),
    );
    return { items, next: page.at(-1)?.hold };
  }),
};
