/** The load generator's HTTP routes: events before a run, and afterwards the seats and tickets in the store. */
import { Hall, halls } from "./hall.js";
import { ticketId } from "./tickets.js";

/** @import { Store } from "./batches.js" */
/** @import { Terms } from "./hall.js" */

/**
 * @param {(hall: Hall, parameters: Record<string, string>) => Promise<object | undefined> | object} read
 * @returns {(request: Bun.BunRequest<string>) => Promise<Response>}
 */
function ofEvent(read) {
  return async ({ params }) => {
    const hall = halls.get(params.id);
    const found = hall && (await read(hall, params));
    if (found) return Response.json(found);
    return Response.json({ code: "not_found", detail: "there is no such event or section" }, { status: 404 });
  };
}

/** @param {Store} store */
export function routes(store) {
  return {
    // The load generator waits for every data pump that this status lists.
    "/admin/v1/status": Response.json({ nodes: [] }),

    "/v1/events": {
      /** @param {Request} request */
      async POST(request) {
        const hall = new Hall(/** @type {Terms} */ (await request.json()));
        halls.set(hall.id, hall);
        const lengths = hall.rows.map((row) => row.seats.length);
        await store(["open", hall.key, lengths.join()]);
        return Response.json({ event_id: hall.id, seats: lengths.reduce((sum, one) => sum + one) }, { status: 201 });
      },
    },

    "/v1/events/:id": ofEvent((hall) => {
      const sections = [...hall.sections].map(([name, rows]) => ({ name, price: hall.money(rows[0].cents) }));
      return { ...hall.terms, event_id: hall.id, sections };
    }),

    "/v1/events/:id/seats/:section": ofEvent(async (hall, { section }) => {
      const rows = hall.sections.get(section);
      if (!rows) return undefined;
      const said = await store(["states", hall.key, String(rows[0].number), String(rows[rows.length - 1].number)]);
      return { states: said.split(" ")[1], labels: rows.flatMap((row) => row.seats.map((seat) => row.prefix + seat)) };
    }),

    "/v1/events/:id/tickets": ofEvent(async (hall) => {
      const [, ...sales] = (await store(["sales", hall.key])).split(" ");
      const items = sales.flatMap((sale) => {
        const [hold, numbers] = sale.split(":");
        return hall.described(numbers).map(({ label, index }) => ({ ticket_id: ticketId(hold, label), seat_index: index }));
      });
      return { items, next: null };
    }),
  };
}
