/**
 * The visitor's seats of one event: chosen, held with a countdown, bought. The server's clock and the server's
 * `expires_at` count, never a timer of the page's own.
 *
 * Giving back and buying by a shop's reference use keys made from the hold, so that a second click, a lost answer or a
 * reloaded page repeats the same request instead of making a new one. Paying here is the till's matter (`till.js`).
 */
/**
 * @import { Person } from "./calls.js"
 * @import { Hold, Money, OwnHold, OwnTicket, Page, SeatState, Ticket } from "./spacegrid.js"
 * @typedef {"picked" | "mine" | "ticket"} Mark what a seat is to the visitor
 * @typedef {{seats: string[]} | {quantity: number, section?: string}} Choice
 * @typedef {object} Options
 * @property {string} eventId
 * @property {(label: string) => string} seatText
 * @property {(label: string) => Money | null} priceOf
 * @property {(label: string) => boolean} isFree
 * @property {() => void} onChange
 * @property {(hold: Hold) => void} onHeld
 * @property {() => void} onNotAdmitted
 */
import { t } from "./language.js";
import { description, hasAccount, isKnown, isPassing } from "./identity.js";
import { announce, at, codeOf, Countdown, duration, failureText, grid, make, say, sayForNow, show, spokenDuration } from "./page.js";
import { newKey, SeatTaken, SpacegridError } from "./spacegrid.js";
import { show as money, sum } from "./money.js";
import { keepBuyer, readPerson, showBuyer } from "./buyer.js";
import { codePicture } from "./paying.js";
import { store, stored, tab } from "./storage.js";
import { Till } from "./till.js";
import { followHold } from "./watchlist.js";

const LIST_LIMIT = 1_000;
/** Changes of the visitor's seats that come together are asked about together. */
const ASK_AFTER_MS = 200;
/** Where the chosen seats are kept until the tab is closed, and what the visitor's other tabs are called. */
const PICKED_AS = "spacegrid.picked.";
const TABS_AS = "spacegrid.basket.";
/** A message about the basket: on a phone it lies over the page, so it goes by itself. @param {"error" | "good" | "info"} kind @param {string} text */
const tell = (kind, text) => sayForNow(at("basket-message"), kind, text);

const NOT_YET = t("You can choose seats when it is your turn.");

export class Basket {
  /** @param {Options} options */
  constructor({ eventId, seatText, priceOf, isFree, onChange, onHeld, onNotAdmitted }) {
    this.eventId = eventId;
    this.seatText = seatText;
    this.priceOf = priceOf;
    this.isFree = isFree;
    this.onChange = onChange;
    this.onHeld = onHeld;
    this.onNotAdmitted = onNotAdmitted;
    /** @type {Set<string>} */
    this.picked = new Set();
    /** @type {Map<string, Hold>} */
    this.holds = new Map();
    /** @type {Ticket[]} */
    this.tickets = [];
    this.holdSeconds = 300;
    this.seatsMax = Infinity;
    /** Whether seats may be chosen: where there is a waiting room, not before the visitor's turn. */
    this.isOpen = true;
    /** @type {string | undefined} */
    this.pass = undefined;
    /** Whether seats are being asked for. */
    this.isTaking = false;
    this.asking = 0;
    /** Whether what was chosen before is chosen again: until then nothing is kept. */
    this.isRestored = false;
    /** Tells the visitor's other tabs that something was held, bought or given back. */
    this.tabs = new BroadcastChannel(TABS_AS + eventId);
    this.tabs.addEventListener("message", () => this.load());
    /** A request whose outcome is in doubt. @type {{wish: string, key: string} | null} */
    this.doubtful = null;
    /** Whether the grid takes the payment; else the shop does, and gives a reference. */
    this.paysHere = false;
    /** What the buyer has said of themselves. @type {Promise<Person> | null} */
    this.buyer = null;
    /** Whether the form that says who buys what is on the screen. */
    this.isFormSeen = false;
    this.till = new Till({
      eventId,
      seatText,
      onChange: () => this.showAll(),
      onNone: (text) => void this.load().then(() => tell("error", text)),
      onError: (text) => tell("error", text),
    });
    description().then(
      (login) => {
        this.paysHere = login.pays_here ?? false;
        if (hasAccount()) {
          at("buyer-mail").readOnly = true;
          at("buyer-hint").textContent = t("The address is that of your account, and is changed there.");
        } else if (isPassing()) {
          at("buyer-hint").textContent = t("Without an account, only a mail leads you back to your tickets when this tab is closed.");
        }
        this.showAll();
      },
      () => {
        // The banner says that there is no connection.
      },
    );
    this.clock = new Countdown({
      tick: (leftMs) => this.showClock(leftMs),
      speak: (leftMs) => announce(t("{time} left to buy your seats", { time: spokenDuration(leftMs) })),
    });
    at("clear").addEventListener("click", () => {
      this.picked.clear();
      this.changed();
    });
    at("hold").addEventListener("click", () => this.holdPicked());
    at("best-form").addEventListener("submit", (event) => this.holdBest(event));
    at("confirm-form").addEventListener("submit", (event) => this.confirm(event));
    at("release").addEventListener("click", () => this.release());
    at("next").addEventListener("click", () => this.next());
    new IntersectionObserver((seen) => {
      this.isFormSeen = seen[seen.length - 1].isIntersecting;
      this.showNext();
    }).observe(at("confirm-form"));
    addEventListener("pageshow", (event) => {
      // Back from the payment page, with what stood here before.
      if (event.persisted) {
        tell("info", "");
        void this.load();
      }
    });
    this.showAll();
  }

  /** What the visitor already has, also after the page was loaded again. */
  async load() {
    try {
      if (!(await isKnown())) {
        return;
      }
      /** @type {[Page<OwnHold>, Page<OwnTicket>]} */
      const [holds, tickets] = await Promise.all([
        grid.get(`/v1/me/holds?limit=${LIST_LIMIT}`),
        grid.get(`/v1/me/tickets?limit=${LIST_LIMIT}`),
      ]);
      this.holds = new Map(holds.items.filter((hold) => hold.event_id === this.eventId).map((hold) => [hold.hold_id, hold]));
      this.tickets = tickets.items.filter((ticket) => ticket.event_id === this.eventId);
      this.changed();
    } catch (error) {
      tell("error", failureText(error));
    }
  }

  /** Whether it is the visitor's turn, and the waiting room's pass where there is one. @param {boolean} isOpen @param {string} [pass] */
  admit(isOpen, pass) {
    this.pass = pass;
    if (this.isOpen !== isOpen) {
      this.isOpen = isOpen;
      this.picked.clear();
      this.changed();
    }
  }

  /** What seats are to the visitor, for the map. */
  marks() {
    /** @type {Map<string, Mark>} */
    const marks = new Map();
    this.tickets.forEach((ticket) => marks.set(ticket.seat, "ticket"));
    this.holds.forEach((hold) => hold.seats.forEach((label) => marks.set(label, "mine")));
    this.picked.forEach((label) => marks.set(label, "picked"));
    return marks;
  }

  /** What there is to pay for. */
  get payable() {
    return [...this.holds.values()].filter((hold) => !this.till.isPromised(hold));
  }

  get ownCount() {
    const held = [...this.holds.values()].reduce((total, hold) => total + hold.seats.length, 0);
    return held + this.tickets.length;
  }

  /** Takes a free seat, or leaves a chosen one. @param {string} label @param {SeatState} state */
  toggle(label, state) {
    tell("info", "");
    if (!this.isOpen) {
      announce(NOT_YET);
      return;
    }
    if (this.picked.delete(label)) {
      announce(t("{seat} is no longer chosen.", { seat: this.seatText(label) }));
    } else if (this.marks().has(label)) {
      announce(t("{seat} is yours already.", { seat: this.seatText(label) }));
      return;
    } else if (state !== "available") {
      tell("info", state === "held" ? t("Somebody is buying that seat just now. It may come back.") : t("That seat is sold."));
      return;
    } else if (this.ownCount + this.picked.size >= this.seatsMax) {
      tell("error", t("One buyer may have {count} seats.", { count: this.seatsMax }));
      return;
    } else {
      this.picked.add(label);
      announce(t("{seat} chosen. {number} in all.", { seat: this.seatText(label), number: this.picked.size }));
    }
    this.changed();
  }

  /** Chooses again what was chosen before the visitor left the page. */
  restore() {
    /** @type {string[]} */
    const before = stored(tab, PICKED_AS + this.eventId) ?? [];
    before.filter(this.isFree).forEach((label) => this.picked.add(label));
    this.isRestored = true;
    this.changed();
  }

  /** @param {string} label @param {SeatState} state */
  seatChanged(label, state) {
    // While the visitor's own request is under way, it may be the one that changed the seat.
    if (this.isTaking) {
      return;
    }
    const mark = this.marks().get(label);
    const isNews = (mark === "picked" && state !== "available") || (mark === "mine" && state !== "held");
    if (isNews) {
      clearTimeout(this.asking);
      this.asking = setTimeout(() => this.askWhose(), ASK_AFTER_MS);
    }
  }

  /** Seats of the visitor's have changed: by somebody else, or by themselves in another tab. */
  async askWhose() {
    await this.load();
    const lost = [...this.picked].filter((label) => !this.isFree(label));
    lost.forEach((label) => this.picked.delete(label));
    const owned = this.marks();
    const taken = lost.filter((label) => !owned.has(label));
    if (taken.length > 0) {
      tell("error", t("Just taken by somebody else: {seats}.", { seats: this.seatsText(taken) }));
    }
    if (lost.length > 0) {
      this.changed();
    }
  }

  /** The server ended a hold. @param {string} holdId */
  holdExpired(holdId) {
    if (this.holds.delete(holdId)) {
      tell("error", t("Your time ran out and the seats went back on sale."));
      this.changed();
    }
  }

  async holdPicked() {
    const seats = [...this.picked];
    await this.take({ seats }, at("hold"), at("basket-message"));
  }

  /** @param {Event} submit */
  async holdBest(submit) {
    submit.preventDefault();
    const quantity = Number(at("quantity").value);
    const section = at("section").value;
    if (!Number.isInteger(quantity) || quantity < 1) {
      say(at("best-message"), "error", t("Please enter how many seats."));
      return;
    }
    await this.take({ quantity, ...(section ? { section } : {}) }, at("best"), at("best-message"));
  }

  /** @param {Choice} choice @param {HTMLButtonElement} button @param {HTMLElement} message */
  async take(choice, button, message) {
    button.disabled = true;
    this.isTaking = true;
    say(message, "info", "");
    // The same click repeated after a lost answer is the same request.
    const wish = JSON.stringify(choice);
    const asked = this.doubtful?.wish === wish ? this.doubtful : { wish, key: newKey() };
    this.doubtful = asked;
    try {
      const wanted = { ...choice, ...(this.pass ? { pass: this.pass } : {}) };
      const hold = await grid.holdSeats(this.eventId, wanted, { key: asked.key });
      this.doubtful = null;
      this.holds.set(hold.hold_id, hold);
      followHold(this.eventId, hold.hold_id);
      this.tabs.postMessage("held");
      hold.seats.forEach((label) => this.picked.delete(label));
      this.changed();
      this.onHeld(hold);
      announce(t("Held for you: {seats}.", { seats: this.seatsText(hold.seats) }));
      at(this.paysHere ? "confirm" : "payment").focus();
    } catch (error) {
      this.doubtful = error instanceof SpacegridError && error.isRetryable ? asked : null;
      sayForNow(message, "error", this.refusal(error));
      if (error instanceof SeatTaken) {
        error.seats.forEach((label) => this.picked.delete(label));
        this.changed();
      } else if (codeOf(error) === "waiting_room_required") {
        this.onNotAdmitted();
      }
    } finally {
      button.disabled = false;
      this.isTaking = false;
    }
  }

  /** Each name has commas of its own. @param {string[]} labels */
  seatsText(labels) {
    return labels.map(this.seatText).join("; ");
  }

  /** @param {unknown} error */
  refusal(error) {
    if (error instanceof SeatTaken) {
      return t("Already taken: {seats}. Nothing was held; please choose again.", { seats: this.seatsText(error.seats) });
    }
    const { available, has, limit } = (error instanceof SpacegridError && error.detail) || {};
    if (codeOf(error) === "not_enough_seats") {
      return available ? t("There are not so many seats side by side; {count} are free.", { count: available }) : t("There are not so many seats side by side.");
    }
    if (codeOf(error) === "too_many_seats") {
      return t("One buyer may have {count} seats; you have {number}.", { count: limit ?? this.seatsMax, number: has ?? this.ownCount });
    }
    return codeOf(error) === "on_sale_closed" ? t("The sale has not begun yet.") : failureText(error);
  }

  /** @param {Event} submit */
  async confirm(submit) {
    submit.preventDefault();
    // The bottom bar submits the form, too, whatever its button says.
    if (at("confirm").disabled) {
      return;
    }
    if (this.paysHere) {
      await this.pay();
      return;
    }
    const reference = at("payment").value.trim();
    if (reference === "") {
      tell("error", t("Please enter the payment reference."));
      at("payment").focus();
      return;
    }
    at("confirm").disabled = true;
    this.isTaking = true;
    const wanted = [...this.holds.values()].flatMap((hold) => hold.seats);
    try {
      for (const holdId of [...this.holds.keys()]) {
        const bought = await grid.confirmHold(this.eventId, holdId, reference, { key: `buy-${holdId}-${reference}` });
        this.holds.delete(holdId);
        this.tickets = [...this.tickets, ...bought.tickets];
      }
      at("payment").value = "";
      this.tabs.postMessage("bought");
      tell("good", t("Bought. Your tickets are below."));
      this.changed();
      at("tickets-title").focus();
    } catch (error) {
      tell("error", this.refusal(error));
      this.changed();
      if (["hold_expired", "hold_not_found"].includes(codeOf(error))) {
        await this.load();
        if (wanted.every((label) => this.marks().get(label) === "ticket")) {
          tell("good", t("You have bought them already. Your tickets are below."));
        }
      }
    } finally {
      at("confirm").disabled = false;
      this.isTaking = false;
    }
  }

  /** Goes to where everything that is held is paid in one go. */
  async pay() {
    at("confirm").disabled = true;
    this.isTaking = true;
    tell("info", t("You are taken to the payment page…"));
    try {
      if (this.buyer) {
        await keepBuyer(await this.buyer);
        this.buyer = null;
      }
      if (!(await this.till.pay())) {
        await this.load();
        tell("error", t("You changed your seats elsewhere. Please look at the sum, and pay again."));
      }
    } catch (error) {
      tell("error", this.refusal(error));
      await this.load();
    } finally {
      at("confirm").disabled = false;
      this.isTaking = false;
    }
  }

  /** Gives one of the held seats back, and keeps the others. @param {Hold} hold @param {string} label */
  async leave({ hold_id }, label) {
    at("held").inert = true;
    this.isTaking = true;
    try {
      await grid.call("leave_seats", { event_id: this.eventId, hold_id, seats: [label] }, { key: `leave-${hold_id}-${label}` });
      this.tabs.postMessage("given back");
      announce(t("{seat} is back on sale.", { seat: this.seatText(label) }));
    } catch (error) {
      tell("error", this.refusal(error));
    } finally {
      // What is left has another number.
      await this.load();
      at("held").inert = false;
      this.isTaking = false;
      (at("held").querySelector("button") ?? at("basket-title")).focus({ preventScroll: true });
    }
  }

  async release() {
    at("release").disabled = true;
    this.isTaking = true;
    try {
      for (const { hold_id: holdId } of this.payable) {
        await grid.releaseHold(this.eventId, holdId, { key: `release-${holdId}` });
        this.holds.delete(holdId);
      }
      this.tabs.postMessage("given back");
      tell("info", t("The seats are back on sale."));
    } catch (error) {
      tell("error", this.refusal(error));
      void this.load();
    } finally {
      at("release").disabled = false;
      this.isTaking = false;
      this.changed();
    }
  }

  /** The button that is always in sight: it holds what is chosen, leads to the form, and beside that pays. */
  next() {
    if (this.picked.size > 0) {
      void this.holdPicked();
      return;
    }
    if (this.isFormSeen) {
      at("confirm-form").requestSubmit();
    } else {
      at("confirm").scrollIntoView({ block: "center" });
      at(this.paysHere ? "confirm" : "payment").focus({ preventScroll: true });
    }
  }

  /** What is chosen or held, in one line that is always in sight on a phone. */
  showNext() {
    const held = this.payable.flatMap((hold) => hold.seats);
    const seats = this.picked.size > 0 ? [...this.picked] : held;
    const total = sum(seats.map(this.priceOf).filter((price) => price !== null));
    show(at("next-bar"), seats.length > 0);
    at("next-total").textContent = [t("{count} seats", { count: seats.length }), ...(total ? [money(total)] : [])].join(" · ");
    at("next-seats").textContent = this.seatsText(seats);
    at("next").textContent = this.picked.size > 0 ? t("Hold") : this.isFormSeen ? t("Order and pay") : t("Continue");
    show(at("next-clock"), this.picked.size === 0);
  }

  changed() {
    if (this.isRestored) {
      store(tab, PICKED_AS + this.eventId, this.picked.size > 0 ? [...this.picked] : null);
    }
    this.showAll();
    this.onChange();
  }

  /** @param {number} leftMs */
  showClock(leftMs) {
    at("hold-clock").textContent = duration(leftMs);
    at("next-clock").textContent = duration(leftMs);
    at("hold-clock").classList.toggle("urgent", leftMs < 60_000);
    at("hold-bar").style.transform = `scaleX(${Math.min(1, Math.max(0, leftMs / (this.holdSeconds * 1_000)))})`;
    if (leftMs <= 0) {
      this.clock.at = null;
      this.till.draw();
    }
  }

  /** A seat in a list: what it is called, what it costs, and the way to do without it. @param {string} label @param {() => void} leave */
  seatRow(label, leave) {
    const price = this.priceOf(label);
    const button = make("button", { type: "button", class: "quiet", "aria-label": t("Remove {seat}", { seat: this.seatText(label) }), click: leave }, "✕");
    return make("li", {}, make("span", {}, this.seatText(label)), make("span", { class: "hint" }, price ? money(price) : ""), button);
  }

  showAll() {
    const holds = this.payable;
    show(at("picked-part"), this.picked.size > 0);
    show(at("held-part"), holds.length > 0);
    show(at("basket-empty"), this.picked.size === 0 && holds.length === 0);
    at("basket-empty").textContent = this.isOpen ? t("Choose seats on the map, or let us find the best ones.") : NOT_YET;
    at("picked").replaceChildren(...[...this.picked].map((label) => this.seatRow(label, () => this.toggle(label, "available"))));
    const price = sum([...this.picked].map((label) => this.priceOf(label)).filter((known) => known !== null));
    at("hold").textContent = price ? t("Hold {count} seats for {money}", { count: this.picked.size, money: money(price) }) : t("Hold these seats");
    at("held").replaceChildren(...holds.flatMap((hold) => hold.seats.map((label) => this.seatRow(label, () => void this.leave(hold, label)))));
    const total = sum(holds.map((hold) => hold.total));
    at("total").textContent = total ? money(total) : "";
    show(at("reference-part"), !this.paysHere);
    show(at("buyer-part"), this.paysHere);
    if (this.paysHere && holds.length > 0 && !this.buyer) {
      this.buyer = readPerson();
      this.buyer.then(showBuyer, () => (this.buyer = null));
    }
    if (this.paysHere) {
      this.till.show([...this.holds.values()]);
    }
    const first = holds.map((hold) => this.till.endOf(hold)).sort()[0] ?? null;
    this.clock.at = first;
    this.showNext();
    show(at("tickets-part"), this.tickets.length > 0);
    at("tickets").replaceChildren(
      ...this.tickets.map((ticket) =>
        make(
          "li",
          {},
          make("strong", {}, this.seatText(ticket.seat)),
          make("span", { class: "hint" }, ` ${money(ticket.price)}`),
          codePicture(ticket.ticket_id, this.seatText(ticket.seat), 220),
          make("details", {}, make("summary", {}, t("Code as text")), make("code", { "aria-label": t("Ticket code") }, ticket.code)),
        ),
      ),
    );
  }
}
