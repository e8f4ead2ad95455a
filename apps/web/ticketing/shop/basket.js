/**
 * The visitor's seats of one event: chosen (`choice.js`), held with a countdown, bought. The server's clock and the server's
 * `expires_at` count, never a timer of the page's own.
 *
 * Giving back and buying by a shop's reference use keys made from the hold, so that a second click, a lost answer or a
 * reloaded page repeats the same request instead of making a new one. Paying here is the till's matter (`till.js`).
 */
/**
 * @import { HoldPrices } from "../../../../client/npm/calls.js"
 * @import { HallView } from "../hall/hallview.js"
 * @import { Wish } from "./holding.js"
 * @import { Reductions } from "./reductions.js"
 * @import { Mark } from "../hall/seatmarks.js"
 * @import { Hold, Money, OwnHold, OwnTicket, Page, SeatState, Ticket } from "../../../../client/npm/spacegrid.js"
 * @import { Till } from "./till.js"
 * @import { Seat } from "../hall/venue.js"
 * @typedef {"early" | "open" | "closed"} Stage of the sale
 */
import { t } from "../../common/language.js";
import { description, hasAccount, isKnown, isPassing } from "../../accounts/identity.js";
import { announce, at, codeOf, Countdown, duration, failureText, grid, say, sayForNow, show, spokenDuration } from "../../common/page.js";
import { SeatTaken, SpacegridError } from "../../../../client/npm/spacegrid.js";
import { show as money, sum } from "../../common/money.js";
import { Choice } from "./choice.js";
import { HadSeats } from "./hadseats.js";
import { Holding } from "./holding.js";
import { fillSeats, seatLine } from "./seatlines.js";
import { grouped, seatsWords, seatWords } from "../hall/seatwords.js";
import { followHold } from "../../auctions/watchlist.js";

const LIST_LIMIT = 1_000;
/** Changes of the visitor's seats that come together are asked about together. */
const ASK_AFTER_MS = 200;
/** What the visitor's other tabs are called. */
const TABS_AS = "spacegrid.basket.";
/** A message about the basket: on a phone it lies over the page, so it goes by itself. @param {"error" | "good" | "info"} kind @param {string} text */
const tell = (kind, text) => sayForNow(at("basket-message"), kind, text);

const NOT_YET = t("You can choose seats when it is your turn.");

export class Basket {
  /** @param {{eventId: string, hall: HallView, onNotAdmitted: () => void}} options */
  constructor({ eventId, hall, onNotAdmitted }) {
    this.eventId = eventId;
    this.hall = hall;
    this.onNotAdmitted = onNotAdmitted;
    this.choice = new Choice(eventId, hall);
    this.holding = new Holding(eventId, (label) => this.choice.swap(label));
    /** What the holds cost seat by seat, as it was agreed. @type {Map<string, HoldPrices>} */
    this.prices = new Map();
    this.had = new HadSeats(hall);
    /** @type {Reductions | null} */
    this.reductions = null;
    /** What the visitor has typed, for the next hold. */
    this.code = "";
    /** @type {Stage} */
    this.stage = "open";
    /** @type {Map<string, Hold>} */
    this.holds = new Map();
    /** @type {Ticket[]} */
    this.tickets = [];
    /** Counts the changes of `holds` and `tickets`, so that a slow response cannot undo a later change. */
    this.revision = 0;
    this.holdSeconds = 300;
    this.seatsMax = Infinity;
    /** Whether seats may be chosen: where there is a waiting room, not before the visitor's turn. */
    this.isOpen = true;
    this.hasHall = false;
    /** Whether seats are being asked for. */
    this.isTaking = false;
    this.asking = 0;
    /** Tells the visitor's other tabs that something was held, bought or given back. */
    this.tabs = new BroadcastChannel(TABS_AS + eventId);
    this.tabs.addEventListener("message", () => this.load());
    /** Whether the grid takes the payment; else the shop does, and gives a reference. */
    this.paysHere = false;
    this.sendsMail = false;
    /** Whether the form that says who buys what is on the screen. */
    this.isFormSeen = false;
    /** Here before any hold is shown. @type {Till | null} */
    this.till = null;
    for (const kind of ["pointerdown", "keydown"]) {
      // Whoever needs it says what is wrong.
      addEventListener(kind, () => this.loadTill().catch(() => {}), { once: true });
    }
    description().then(
      (login) => {
        this.paysHere = login.pays_here ?? false;
        this.sendsMail = login.sends_mail ?? false;
        this.showBuyerHint();
        this.showAll();
      },
      () => {
        // The banner says that there is no connection.
      },
    );
    this.clock = new Countdown({
      tick: (leftMs) => this.showClock(leftMs),
      speak: (leftMs) => announce(t("{time} left to complete your order", { time: spokenDuration(leftMs) })),
    });
    at("clear").addEventListener("click", () => {
      this.picked.clear();
      this.changed();
    });
    at("hold").addEventListener("click", () => this.holdPicked());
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

  showBuyerHint() {
    if (hasAccount()) {
      at("buyer-mail").readOnly = true;
      at("buyer-hint").textContent = t("This is your account's email address. You can change it in your account.");
    } else if (isPassing()) {
      at("buyer-hint").textContent = this.sendsMail ? t("Without an account, you need the link in our email to get back to your tickets after closing this tab.") : t("This site sends no email. Please download your tickets after paying: this browser keeps them only until tomorrow.");
    }
  }

  /** Who only looks does without it. */
  async loadTill() {
    const { Till } = await import("./till.js");
    this.till ??= new Till({
      eventId: this.eventId,
      seatsText: (labels) => this.seatsText(labels),
      onChange: () => this.showAll(),
      onNone: (text) => void this.load().then(() => tell("error", text)),
      onError: (text) => tell("error", text),
    });
  }

  /** Labels. */
  get picked() {
    return this.choice.labels;
  }

  /** What the visitor already has, also after the page was loaded again. */
  async load() {
    try {
      if (!(await isKnown())) {
        return;
      }
      const { revision } = this;
      /** @type {[Page<OwnHold>, Page<OwnTicket>]} */
      const [holds, tickets] = await Promise.all([
        grid.get(`/v1/me/holds?limit=${LIST_LIMIT}`),
        grid.get(`/v1/me/tickets?limit=${LIST_LIMIT}`),
      ]);
      if (!this.till && holds.items.some((hold) => hold.event_id === this.eventId)) {
        await this.loadTill();
      }
      if (revision !== this.revision) {
        await this.load();
        return;
      }
      this.revision += 1;
      this.holds = new Map(holds.items.filter((hold) => hold.event_id === this.eventId && !this.isDoomed(hold)).map((hold) => [hold.hold_id, hold]));
      this.tickets = tickets.items.filter((ticket) => ticket.event_id === this.eventId);
      this.changed();
      await this.readPrices([...this.holds.values()]);
    } catch (error) {
      tell("error", failureText(error));
    }
  }

  /** @param {Hold[]} holds */
  async readPrices(holds) {
    const answers = await Promise.allSettled(holds.map(({ hold_id }) => grid.call("hold_prices", { event_id: this.eventId, hold_id })));
    // Without an answer the seats stand without prices, and the sum is the hold's all the same.
    answers.forEach((answer) => answer.status === "fulfilled" && this.prices.set(answer.value.hold_id, answer.value));
    this.prices.forEach((_, holdId) => this.holds.has(holdId) || this.prices.delete(holdId));
    this.showHeld();
  }

  /** Seat by seat, if that is known of the hold as it is now. @param {Hold} hold */
  pricesOf(hold) {
    const known = this.prices.get(hold.hold_id);
    return known?.total.amount === hold.total.amount ? known.seats : undefined;
  }

  /** Has what is held cost something else; nothing is paid meanwhile. Returns whether that was done. @param {() => Promise<void>} deed @param {HTMLElement} message */
  async reprice(deed, message) {
    at("confirm").disabled = this.isTaking = true;
    say(message, "info", "");
    try {
      await deed();
      this.tabs.postMessage("repriced");
      return true;
    } catch (error) {
      sayForNow(message, "error", this.refusal(error));
      return false;
    } finally {
      const before = [...this.holds.keys()];
      await this.load();
      this.payable.filter(({ hold_id }) => !before.includes(hold_id)).forEach(({ hold_id }) => followHold(this.eventId, hold_id));
      at("confirm").disabled = this.isTaking = false;
    }
  }

  /** @param {string} code */
  useCode(code) {
    this.code = code;
    this.showAll();
  }

  /** @param {Stage} stage */
  setStage(stage) {
    if (this.stage !== stage) {
      this.stage = stage;
      stage === "closed" && this.picked.clear();
      this.changed();
    }
  }

  /** Whether it is the visitor's turn, and the waiting room's pass where there is one. @param {boolean} isOpen @param {string} [pass] */
  admit(isOpen, pass) {
    this.holding.pass = pass;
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
    return [...this.holds.values()].filter((hold) => !this.till?.isPromised(hold));
  }

  get ownCount() {
    const held = [...this.holds.values()].reduce((total, hold) => total + hold.seats.length, 0);
    return held + this.tickets.length;
  }

  /** Why no seat can be chosen now, if so. */
  get whyNot() {
    return this.stage === "closed" ? t("Ticket sales have ended.") : this.isOpen ? "" : NOT_YET;
  }

  /** Takes free seats that go together, or leaves chosen ones. @param {Seat[]} seats */
  toggle(seats) {
    const [{ label, state }] = seats;
    const seat = seatsWords(seats);
    const more = seats.filter((one) => !this.picked.has(one.label));
    tell("info", "");
    if (this.whyNot) {
      announce(this.whyNot);
    } else if (more.length === 0) {
      seats.forEach((one) => this.picked.delete(one.label));
      announce(t("{seat} deselected.", { seat }));
    } else if (["mine", "ticket"].includes(this.marks().get(label) ?? "")) {
      announce(t("You already have {seat}.", { seat }));
    } else if (state !== "available") {
      tell("info", { held: t("This seat is in another customer's basket. It may become available again."), sold: t("This seat is sold."), kept: t("This seat is not for sale.") }[state]);
    } else if (this.ownCount + this.picked.size + more.length > this.seatsMax) {
      tell("error", t("The limit is {count} tickets per customer.", { count: this.seatsMax }));
    } else {
      more.forEach((one) => this.picked.add(one.label));
      announce(t("{seat} selected. {number} in total.", { seat, number: this.picked.size }));
    }
    this.changed();
  }

  /** Whether the grid is ending a hold, since a seat of it is not there any more. @param {Hold} hold */
  isDoomed(hold) {
    return hold.seats.some((label) => this.hall.venue.seat(label)?.use === "taken_out");
  }

  /** The hall is here, or its next version: the visitor is told of seats of theirs that it has no more. */
  hallChanged() {
    this.hasHall = true;
    this.choice.restore();
    this.whyNot && this.picked.clear();
    this.holds.forEach((hold) => this.isDoomed(hold) && this.holds.delete(hold.hold_id));
    const lost = this.choice.dropKept();
    const news = [...this.had.takenOut(), ...(lost.length > 0 ? [t("No longer for sale: {seats}.", { seats: this.seatsText(lost) })] : [])];
    this.changed();
    if (news.length > 0) {
      say(at("taken-out"), "error", news.join(" "));
      at("taken-out").scrollIntoView({ block: "nearest" });
    }
  }

  /** The list has other prices. Those of holds stay. @param {Money | null} before what the chosen seats cost */
  pricesChanged(before) {
    const { total } = this.choice;
    if (before && total && before.amount !== total.amount) {
      tell("info", t("The price has changed: it is now {money}.", { money: money(total) }));
    }
    this.showAll();
  }

  /** After the map has it. @param {string} label @param {SeatState} state */
  seatChanged(label, state) {
    const mark = this.hall.map.marks.get(label);
    // While the visitor's own request is under way, it may be the one that changed the seat.
    if (!mark || this.isTaking || state === { picked: "available", mine: "held", ticket: "sold" }[mark]) {
      return;
    }
    if (mark === "picked" && this.choice.swap(label)) {
      this.changed();
      return;
    }
    clearTimeout(this.asking);
    this.asking = setTimeout(() => this.askWhose(), ASK_AFTER_MS);
  }

  /** Seats of the visitor's have changed: by somebody else or the house, or by themselves in another tab. */
  async askWhose() {
    const holds = this.holds.size;
    await this.load();
    // The staff may have removed the visitor's place too.
    this.holding.pass && this.holds.size < holds && this.onNotAdmitted();
    const lost = this.isTaking ? [] : this.choice.dropTaken();
    const owned = this.marks();
    const taken = lost.filter((label) => !owned.has(label));
    if (taken.length > 0) {
      tell("error", t("No longer available: {seats}.", { seats: this.seatsText(taken) }));
    }
    this.changed();
  }

  /** The server ended a hold. @param {string} holdId */
  holdExpired(holdId) {
    this.revision += 1;
    if (this.holds.delete(holdId)) {
      tell("error", t("Your reservation has expired and the seats are back on sale."));
      this.changed();
    }
  }

  async holdPicked() {
    await this.take({ seats: [...this.picked], total: this.choice.total ?? undefined }, at("basket-message"));
  }

  /** @param {Wish} wish @param {HTMLElement} message */
  async take(wish, message) {
    if (this.isTaking) {
      return;
    }
    this.isTaking = true;
    say(message, "info", "");
    try {
      const [hold] = await Promise.all([this.holding.take({ ...wish, code: this.code }), this.loadTill()]);
      hold && this.held(hold);
    } catch (error) {
      sayForNow(message, "error", this.refusal(error, wish));
      if (error instanceof SeatTaken) {
        this.choice.drop(error.seats);
      } else if (codeOf(error) === "whole_table") {
        // A seat at the table has come back meanwhile.
        /** @type {SpacegridError} */ (error).detail?.seats?.forEach((label) => this.picked.add(label));
      } else if (codeOf(error) === "code_unknown") {
        this.code = "";
        say(at("price-code-message"), "info", t("No promo code applied."));
      } else if (codeOf(error) === "waiting_room_required") {
        this.onNotAdmitted();
      }
    } finally {
      this.isTaking = false;
      this.changed();
    }
  }

  /** @param {Hold} hold */
  held(hold) {
    this.revision += 1;
    this.holds.set(hold.hold_id, hold);
    followHold(this.eventId, hold.hold_id);
    this.tabs.postMessage("held");
    hold.seats.forEach((label) => this.picked.delete(label));
    show(at("taken-out"), false);
    this.changed();
    void this.readPrices([hold]);
    this.hall.map.goTo(this.choice.seatsOf(hold.seats).flatMap((seat) => seat.row.seats));
    announce(t("Reserved for you: {seats}.", { seats: this.seatsText(hold.seats) }));
    at(this.paysHere ? "confirm" : "payment").focus();
  }

  /** @param {string} label */
  seatText(label) {
    const seat = this.hall.venue.seat(label);
    return seat ? seatWords(seat) : label;
  }

  /** @param {string[]} labels */
  seatsText(labels) {
    const seats = this.choice.seatsOf(labels);
    return seats.length === labels.length ? seatsWords(seats) : labels.join("; ");
  }

  /** @param {unknown} error @param {Wish} [wish] */
  refusal(error, wish) {
    if (error instanceof SeatTaken) {
      return t("No longer available: {seats}. Nothing was reserved. Please choose again.", { seats: this.seatsText(error.seats) });
    }
    const { available = 0, has, limit } = (error instanceof SpacegridError && error.detail) || {};
    if (codeOf(error) === "not_enough_seats") {
      const isPicky = wish && "quantity" in wish && available >= wish.quantity;
      return isPicky ? t("Not enough seats match your choice. Try another price or section.") : t("Only {count} seats are left.", { count: available });
    }
    if (codeOf(error) === "too_many_seats") {
      return t("The limit is {count} tickets per customer, and you already have {number}, including any that you transferred.", { count: limit ?? this.seatsMax, number: has ?? this.ownCount });
    }
    return codeOf(error) === "on_sale_closed" && this.stage === "early" ? t("Ticket sales have not started yet.") : failureText(error);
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
        this.revision += 1;
        this.holds.delete(holdId);
        this.tickets = [...this.tickets, ...bought.tickets];
      }
      at("payment").value = "";
      this.tabs.postMessage("bought");
      tell("good", t("Thank you for your order. Your tickets are below."));
      this.changed();
      at("tickets-title").focus();
      // A purchase ends the visitor's turn.
      this.holding.pass && this.onNotAdmitted();
    } catch (error) {
      tell("error", this.refusal(error));
      this.changed();
      if (["hold_expired", "hold_not_found"].includes(codeOf(error))) {
        await this.load();
        if (wanted.every((label) => this.marks().get(label) === "ticket")) {
          tell("good", t("You have already bought these seats. Your tickets are below."));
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
    tell("info", t("Taking you to the payment page…"));
    try {
      if (!(await this.till?.pay())) {
        await this.load();
        tell("error", t("Your basket was changed in another window. Please check the total and try again."));
      }
    } catch (error) {
      tell("error", this.refusal(error));
      await this.load();
    } finally {
      at("confirm").disabled = false;
      this.isTaking = false;
    }
  }

  /** Gives one of the held seats back, with its table, and keeps the others. @param {Hold} hold @param {string} label */
  async leave({ hold_id, seats: all }, label) {
    const row = this.hall.venue.seat(label)?.row;
    const seats = row?.kind === "table" ? all.filter((one) => this.hall.venue.seat(one)?.row === row) : [label];
    at("held").inert = true;
    this.isTaking = true;
    try {
      await grid.call("leave_seats", { event_id: this.eventId, hold_id, seats }, { key: `leave-${hold_id}-${all.indexOf(label)}` });
      this.tabs.postMessage("given back");
      announce(t("{seat} was removed from your basket.", { seat: this.seatsText(seats) }));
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
        this.revision += 1;
        this.holds.delete(holdId);
      }
      this.tabs.postMessage("given back");
      tell("info", t("Your basket is now empty."));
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
    const total = this.picked.size > 0 ? this.choice.total : sum(this.payable.map((hold) => hold.total));
    show(at("next-bar"), seats.length > 0);
    at("next-total").textContent = [t("{count} seats", { count: seats.length }), ...(total ? [money(total)] : [])].join(" · ");
    at("next-seats").textContent = this.seatsText(seats);
    at("next").textContent = this.picked.size > 0 ? t("Reserve now") : this.isFormSeen ? t("Order and pay") : t("Continue");
    at("next").disabled = this.picked.size > 0 && at("hold").disabled;
    show(at("next-clock"), this.picked.size === 0 && !this.till?.isQueued);
  }

  changed() {
    const marks = this.marks();
    this.had.note(marks);
    this.choice.keep();
    this.showAll();
    this.hall.setMarks(marks);
  }

  /** @param {number} leftMs */
  showClock(leftMs) {
    at("hold-clock").textContent = duration(leftMs);
    at("next-clock").textContent = duration(leftMs);
    at("hold-clock").classList.toggle("urgent", leftMs < 60_000);
    at("hold-bar").style.transform = `scaleX(${Math.min(1, Math.max(0, leftMs / (this.holdSeconds * 1_000)))})`;
    if (leftMs <= 0) {
      this.clock.at = null;
      this.till?.draw();
    }
  }

  showPicked() {
    const { total, seats } = this.choice;
    const lines = grouped(seats, (seat) => (seat.row.kind === "seats" ? seat : seat.row));
    fillSeats(at("picked"), lines.map((some) => seatLine({ name: seatsWords(some), seats: some, price: this.choice.totalOf(some), leave: () => this.toggle(some) })));
    at("hold").textContent = total ? t("Reserve {count} seats for {money}", { count: this.picked.size, money: money(total) }) : t("Reserve these seats");
    // A code may buy before the sale begins; the grid knows which.
    at("hold").disabled = at("best").disabled = !this.hasHall || (this.stage === "early" && this.code === "");
  }

  showHeld() {
    const lines = this.payable.flatMap((hold) =>
      hold.seats.map((label) => {
        const own = this.pricesOf(hold)?.find(({ seat }) => seat === label);
        const name = this.seatText(label);
        const more = own && this.reductions?.under(hold, own, name);
        return seatLine({ name, seats: this.choice.seatsOf([label]), price: own?.price, leave: () => void this.leave(hold, label), more });
      }),
    );
    fillSeats(at("held"), lines);
  }

  showAll() {
    const holds = this.payable;
    show(at("picked-part"), this.picked.size > 0);
    show(at("held-part"), holds.length > 0);
    show(at("basket-empty"), this.picked.size === 0 && holds.length === 0);
    at("basket-empty").textContent = this.whyNot || t("Choose seats on the seating plan, or let us find the best available.");
    show(at("best-part"), this.whyNot === "");
    this.showPicked();
    this.showHeld();
    const total = sum(holds.map((hold) => hold.total));
    at("total").textContent = total ? money(total) : "";
    show(at("reference-part"), !this.paysHere);
    show(at("buyer-part"), this.paysHere);
    if (this.paysHere) {
      this.till?.show([...this.holds.values()]);
    }
    const first = holds.map((hold) => this.till?.endOf(hold)).sort()[0] ?? null;
    this.clock.at = this.till?.isQueued ? null : first;
    show(at("hold-timer"), !this.till?.isQueued);
    this.showNext();
    show(at("tickets-part"), this.tickets.length > 0);
    this.showTickets().catch((error) => tell("error", failureText(error)));
  }

  async showTickets() {
    if (this.tickets.length === 0) {
      at("tickets").replaceChildren();
      return;
    }
    const { ticketLine } = await import("./ticketline.js");
    at("tickets").replaceChildren(...this.tickets.map((ticket) => ticketLine(ticket, this.seatText(ticket.seat))));
  }
}
