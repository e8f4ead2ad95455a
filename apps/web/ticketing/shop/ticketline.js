/** A ticket as shown to its holder on the event's page. */
/** @import { Ticket } from "../../../../client/npm/spacegrid.js" */
import { t } from "../../common/language.js";
import { make } from "../../common/elements.js";
import { show as money } from "../../common/money.js";
import { codePicture } from "../../payments/paying.js";

/** @param {Ticket} ticket @param {string} seat the display name */
export function ticketLine(ticket, seat) {
  return make(
    "li",
    {},
    make("strong", { dir: "auto" }, seat),
    make("span", { class: "hint" }, ` ${money(ticket.price)}`),
    codePicture(ticket.ticket_id, seat, 220),
    make("details", {}, make("summary", {}, t("Show code as text")), make("code", { "aria-label": t("Ticket code") }, ticket.code)),
  );
}
