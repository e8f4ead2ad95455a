/** The agent's view of the selected request: its details, and the actions for status, assignment and refund. */
/** @import { DeskRequest, Order, RequestStatus, StaffNow, Why } from "../../../client/npm/calls.js" */
/** @import { Thread } from "./thread.js" */
import { t } from "../common/language.js";
import { answerOf, at, failureText, grid, make, say, sayForNow, show } from "../common/page.js";
import { aboutText, isOver } from "./about.js";
import { show as money, sum } from "../common/money.js";
import { eventSeatName, learnRows, refundText } from "../payments/paying.js";
import { momentHere } from "../common/times.js";

/** @type {Record<RequestStatus, [kind: string, text: string]>} */
export const STATUS = {
  new: ["bad", t("New")],
  open: ["", t("Open")],
  waiting: ["muted", t("Waiting for customer")],
  solved: ["good", t("Solved")],
  closed: ["muted", t("Closed")],
  cancelled: ["muted", t("Closed by customer")],
};

/** Explains why a request was assigned to its agent. @param {Why} why @param {string} owner @param {(user: string) => string} nameOf */
function whyText({ by, load, present }, owner, nameOf) {
  const name = nameOf(owner);
  if (by) {
    return by === owner ? t("{name}: self-assigned", { name }) : t("{name}: assigned by {other}", { name, other: nameOf(by) });
  }
  if (present === 1) {
    return t("{name}: the only agent online", { name });
  }
  return t("{name}: lowest workload ({load}) of {present} agents online", { name, load: String(load), present: String(present) });
}

export class Answering {
  /** @param {{nameOf: (user: string) => string, onChange: (request: DeskRequest) => void}} options */
  constructor({ nameOf, onChange }) {
    this.nameOf = nameOf;
    this.onChange = onChange;
    /** @type {DeskRequest | null} */
    this.request = null;
    /** The data last rendered. If it is unchanged, the selects are not rebuilt and keep their selection. */
    this.drawn = "";
    at("stands").addEventListener("change", () => void this._stand(/** @type {RequestStatus} */ (at("stands").value)));
    at("solve").addEventListener("click", () => void this._stand("solved"));
    at("take").addEventListener("click", () => void this._give());
    at("give").addEventListener("change", () => void this._give(at("give").value));
    at("refund").addEventListener("click", () => void this._refund());
  }

  /**
   * @param {DeskRequest} request
   * @param {Thread} thread
   * @param {{me: string, isLead: boolean, staff: StaffNow[]}} desk
   */
  draw(request, thread, { me, isLead, staff }) {
    this.request = request;
    const { status, assigned_to: owner, number, refunds = [] } = request;
    at("subject").textContent = thread.subject || t("Request {number}", { number: String(number) });
    const [kind, text] = STATUS[status];
    at("head-line").replaceChildren(make("span", { class: `badge ${kind}` }, text), " ", owner ? (owner === me ? t("Assigned to you") : t("Assigned to {name}", { name: this.nameOf(owner) })) : t("Unassigned"));
    const isOpen = !isOver(status) && status !== "solved";
    show(at("take"), isOpen && owner !== me);
    show(at("solve"), isOpen && owner === me);
    show(at("writing"), !isOver(status));
    const drawn = JSON.stringify([request, isLead, staff, thread.clientName]);
    if (this.drawn === drawn) {
      return;
    }
    this.drawn = drawn;
    at("stands").disabled = isOver(status);
    at("stands").value = status === "new" ? "open" : status;
    show(at("give-part"), isLead && isOpen);
    void this._known(request, isLead, thread.clientName ?? t("Unnamed customer"));
    const { about } = request;
    show(at("refund-part"), !isOver(status) && (about?.kind === "ticket" || about?.kind === "order") && refunds.length === 0);
    if (document.activeElement === at("give")) {
      // Do not rebuild the select while the user is choosing from it.
      return;
    }
    const present = staff.filter((one) => (one.is_present && one.user !== request.client) || one.user === owner);
    const options = present.map(({ user, requests: count, is_present: isPresent }) => {
      const facts = [this.nameOf(user), t("{count} open requests", { count }), ...(isPresent ? [] : [t("away")])];
      return make("option", { value: user }, facts.join(" · "));
    });
    at("give").replaceChildren(...(owner ? [] : [make("option", { value: "" }, t("unassigned"))]), ...options);
    at("give").value = owner ?? "";
  }

  /** @param {DeskRequest} request @param {boolean} isLead @param {string} clientName */
  async _known({ request_id: id, about, client, number, filed_at, answered_at, assigned_to: owner, why, refunds = [] }, isLead, clientName) {
    const what = await aboutText(about);
    if (this.request?.request_id !== id) {
      return;
    }
    const now = grid.serverNow();
    const sale = about?.event_id ?? (about?.kind === "event" ? about.id : "");
    /** @type {[string, string | Node][]} */
    const rows = [
      [t("Regarding"), sale ? make("a", { href: `/sale/${sale}` }, what) : what],
      [t("Number"), String(number)],
      [t("Customer"), isLead ? make("a", { href: `?view=all&client=${client}`, dir: "auto" }, clientName) : clientName],
      [t("Received"), momentHere(filed_at, now)],
      [t("Answered"), answered_at ? momentHere(answered_at, now) : t("not yet")],
      [t("Assignment"), owner && why ? whyText(why, owner, this.nameOf) : ""],
      ...refunds.map((refund) => /** @type {[string, string]} */ ([t("Refund"), refundText(refund)])),
    ];
    at("known").replaceChildren(...rows.filter(([, value]) => value !== "").map(([name, value]) => make("div", {}, make("dt", {}, name), make("dd", {}, value))));
  }

  /** @param {() => Promise<DeskRequest>} action @param {string} text */
  async _do(action, text) {
    try {
      this.onChange(await action());
      sayForNow(at("chat-said"), "good", text);
    } catch (error) {
      say(at("chat-said"), "error", failureText(error));
      this.drawn = "";
      this.request && this.onChange(this.request);
    }
  }

  get _of() {
    const { request_id, desk_id } = /** @type {DeskRequest} */ (this.request);
    return { request_id, desk_id };
  }

  /** @param {RequestStatus} status */
  async _stand(status) {
    const of = this._of;
    if (status === "closed" && (await answerOf(at("close-dialog"))) !== "yes") {
      at("stands").value = this.request?.status ?? "open";
      return;
    }
    await this._do(() => grid.call("set_status", { ...of, status }), status === "solved" ? t("Solved. The request reopens if the customer replies.") : t("Saved."));
  }

  /** @param {string} [to] */
  async _give(to) {
    await this._do(() => grid.call("assign", { ...this._of, ...(to ? { to } : {}) }), to ? t("Assigned to {name}.", { name: this.nameOf(to) }) : t("Assigned to you."));
  }

  /** Refunds the request's ticket or order, after a confirmation that shows the amount. */
  async _refund() {
    const { about } = /** @type {DeskRequest} */ (this.request);
    const eventId = about?.event_id;
    if (!about || !eventId) {
      say(at("chat-said"), "error", t("This request does not name the tickets' event. Refund them from the event dashboard."));
      return;
    }
    const of = this._of;
    at("refund-text").textContent = await costOf(eventId, about.kind, about.id);
    at("to-wallet").checked = false;
    if ((await answerOf(at("refund-dialog"))) !== "yes") {
      return;
    }
    const what = about.kind === "ticket" ? { tickets: [about.id] } : { order_id: about.id };
    const toWallet = at("to-wallet").checked ? { to_wallet: true } : {};
    await this._do(() => grid.call("refund_request", { ...of, event_id: eventId, ...what, ...toWallet }), t("The refund has been started. Its status is shown above."));
  }
}

/** The confirmation text for a refund. It includes the amount if the agent may read orders. @param {string} eventId @param {string} kind @param {string} id */
async function costOf(eventId, kind, id) {
  /** @type {number | null | undefined} */
  let before;
  try {
    await learnRows(eventId);
    do {
      /** @type {{orders: Order[], next?: number | null}} */
      const page = await grid.get(`/v1/sales/orders?event_id=${eventId}${before ? `&before=${before}` : ""}`);
      for (const { order_id, tickets = [] } of page.orders) {
        const wanted = tickets.filter((ticket) => (kind === "ticket" ? ticket.ticket_id === id : order_id === id));
        const total = sum(wanted.map((ticket) => ticket.price));
        if (total) {
          return t("{money} for {seats}.", { money: money(total), seats: wanted.map((ticket) => eventSeatName(eventId, ticket.seat)).join("; ") });
        }
      }
      before = page.next;
    } while (before);
    return t("None of these tickets is still valid. They may have been refunded already.");
  } catch {
    // Support agents do not always have permission to read orders.
    return t("The price of these tickets will be refunded. The amount is shown once the refund has started.");
  }
}
