/**
 * The buyers' view of a hall, used by every page that draws one: floors, seat map, tooltip, standing areas, legend and seat list.
 * It keeps seat states across versions of the hall. The caller decides which seats can be picked.
 */
/**
 * @import { HallList } from "./halllist.js"
 * @import { Kind, Mark, Sign } from "./seatmarks.js"
 * @import { Money, SeatMapEvents, SeatState } from "../../../../client/npm/spacegrid.js"
 * @import { Hall, Seat, Section } from "./venue.js"
 * @typedef {object} Options
 * @property {(seats: Seat[]) => void} [onPick] selects or deselects the seats; if omitted, the hall is read-only
 * @property {(seat: Seat) => boolean} canPick
 * @property {(seat: Seat) => Seat[]} [withSeat] the seats that a tap selects; by default the seat, or its table's pickable seats
 * @property {boolean} [isForHouse] staff view: includes places that are not on sale
 * @property {boolean} [showsTakenOut]
 * @property {Kind[]} marks the marks that the legend lists in addition to seat states
 * @property {string} [id] of the canvas
 */
import { locale, t } from "../../common/language.js";
import { announce, make, say, show } from "../../common/elements.js";
import { show as money, sum } from "../../common/money.js";
import { failureText } from "../../common/refusals.js";
import { lettersOf, unpack } from "./packedseats.js";
import { SeatMap } from "./seatmap.js";
import { darkTheme, markOf, priceColour } from "./seatmarks.js";
import { KIND_WORDS, priceWords, rowWords, seatsWords, SIGN_WORDS, signWords } from "./seatwords.js";
import { StandingAreas } from "../shop/standing.js";
import { LETTERS, pricesOf, Venue } from "./venue.js";

const ZOOM_STEP = 1.6;
const LEGEND_PX = 20;

/** @param {number} count @param {number} total */
export const freeWords = (count, total) => t("{count} of {total} seats available", { count, total: total.toLocaleString(locale) });

/** @param {string} label @param {string} sign @param {() => void} click */
const tool = (label, sign, click) => make("button", { type: "button", "aria-label": label, click }, sign);

export class HallView {
  /** @param {HTMLElement} element @param {Options} options */
  constructor(element, options) {
    this.options = options;
    /** The last snapshot. `changes` holds the updates since then. @type {{name: string, states: string[]}[]} */
    this.states = [];
    /** @type {Map<string, SeatState>} */
    this.changes = new Map();
    /** @type {HallList | null} */
    this.list = null;
    /** The seat or section that the tooltip describes. @type {{seat?: Seat, section?: Section}} */
    this.at = {};
    this.tip = make("p", { class: "tip", dir: "auto", hidden: true });
    this.floors = make("div", { class: "floors", role: "group", "aria-label": t("Levels") });
    this.prices = make("ul", { class: "legend", "aria-label": t("Prices") });
    this.legend = make("ul", { class: "legend", "aria-label": t("Legend") });
    const keys = t("Keyboard: arrow keys move, Enter selects or deselects a seat, Page Up and Page Down change section, plus and minus zoom, Escape shows the whole venue.");
    const help = make("p", { class: "hint keys" }, `${t("Tap a section, then a seat. Use two fingers to move and zoom.")} `, make("span", { class: "for-keys" }, keys));
    const canvas = make("canvas", { id: options.id ?? false, tabindex: 0, role: "application", "aria-label": t("Seating plan"), "aria-roledescription": t("Seating plan"), "aria-description": keys });
    /** @type {SeatMap} */
    this.map = new SeatMap(canvas, {
      onSeat: (seat) => this.pick(seat),
      onCursor: (at, isByKey) => {
        this.showTip(at);
        isByKey && announce(this.tip.textContent ?? "");
      },
      onFloor: () => [...this.floors.children].forEach((button, place) => (button.ariaPressed = String(this.map.floors[place] === this.map.floor))),
    });
    /** @type {StandingAreas} */
    this.areas = new StandingAreas(this);
    const zoom = make(
      "div",
      { class: "zoom", role: "group", "aria-label": t("Zoom") },
      tool(t("Zoom in"), "+", () => this.map.zoom(ZOOM_STEP)),
      tool(t("Zoom out"), "−", () => this.map.zoom(1 / ZOOM_STEP)),
      tool(t("Show the whole venue"), "⤢", () => this.map.fit()),
    );
    /** The toolbar above the map. The caller may prepend more controls. */
    this.tools = make("div", { class: "hall-tools" }, this.floors, zoom);
    this.box = make("div", { class: "canvas-box" }, canvas, this.tip);
    const listed = make("div");
    const details = make("details", { class: "hall-list", toggle: () => void this.openList(listed) }, make("summary", {}, t("Choose from a list")), listed);
    element.classList.add("hall");
    element.append(this.tools, this.box, this.areas.element, this.prices, this.legend, details, help);
    darkTheme.addEventListener("change", () => this.showLegend());
  }

  get venue() {
    return this.map.venue;
  }

  /** @param {Seat} seat */
  isDrawn(seat) {
    return seat.use !== "taken_out" || Boolean(this.options.showsTakenOut);
  }

  /** @param {Seat} seat */
  isPicked(seat) {
    return this.map.marks.get(seat.label) === "picked";
  }

  /** Draws a hall or a new version of it. @param {Hall} hall */
  show(hall) {
    const venue = new Venue(hall);
    this.map.show(venue, (seat) => this.isDrawn(seat));
    this.takeStates();
    const { floors } = this.map;
    const buttons = floors.map((floor) => make("button", { type: "button", dir: "auto", click: () => this.map.fit(floor) }, floor.name || t("Other seats")));
    this.floors.replaceChildren(...(floors.length > 1 ? buttons : []));
    this.map.handlers.onFloor();
    this.at = {};
    this.showLegend();
    this.areas.build();
    this.list?.build();
    this.update();
  }

  /** Sets the function that maps a list price to the current price. @param {(price: Money) => Money} priceNow */
  setPrices(priceNow) {
    this.map.priceNow = priceNow;
    this.showLegend();
    this.list?.build();
    this.update();
  }

  /** Replaces all seat states. @param {{name: string, states?: string, packed?: string}[]} sections from a snapshot */
  setStates(sections) {
    this.states = sections.map((section) => ({ name: section.name, states: lettersOf(section) }));
    this.changes.clear();
    this.takeStates();
    this.update();
  }

  takeStates() {
    const { venue } = this;
    this.states.forEach(({ name, states }) => venue.setSection(name, states));
    this.changes.forEach((state, label) => {
      const seat = venue.seat(label);
      seat && venue.set(seat, state);
    });
  }

  /** Applies a subscription's event if it is about seats, and returns their states. @param {string} type @param {unknown} data */
  applySeatUpdate(type, data) {
    const seats = type === "seats_changed" ? /** @type {SeatMapEvents["seats_changed"]} */ (data).seats : [];
    for (const [index, packed] of type === "seats_packed" ? /** @type {SeatMapEvents["seats_packed"]} */ (data).sections : []) {
      // A section that the last snapshot lacks comes with the next one.
      const { name, states } = this.states[index] ?? { name: "", states: [] };
      const known = this.venue.named.get(name)?.seats ?? [];
      unpack(packed, states).forEach((position) => known[position] && seats.push([known[position].label, LETTERS[states[position]]]));
    }
    seats.length > 0 && this.changeSeats(seats);
    return seats;
  }

  /** Applies state changes, and remembers them even for seats that exist only in the hall's next version. @param {[label: string, state: SeatState][]} seats */
  changeSeats(seats) {
    const changed = seats.flatMap(([label, state]) => {
      this.changes.set(label, state);
      const seat = this.venue.seat(label);
      return seat && this.venue.set(seat, state) && this.isDrawn(seat) ? [seat] : [];
    });
    this.map.flash(changed);
    this.update();
  }

  /** Marks the visitor's selected, held and purchased seats, by label. @param {Map<string, Mark>} marks */
  setMarks(marks) {
    this.map.setMarks(marks);
    this.update();
  }

  update() {
    this.map.redraw();
    this.areas.update();
    this.list?.update();
    this.showTip(this.at);
  }

  /** The seats that are selected together with this one. @param {Seat} seat */
  withSeat(seat) {
    if (this.options.withSeat) {
      return this.options.withSeat(seat);
    }
    return seat.row.kind === "table" ? this.tableOf(seat) : [seat];
  }

  /** The picked or pickable seats at a seat's table, or just the seat if there are none. @param {Seat} seat */
  tableOf(seat) {
    const open = seat.row.seats.filter((one) => this.isPicked(one) || this.options.canPick(one));
    return open.length > 0 ? open : [seat];
  }

  /** @param {Seat} seat */
  pick(seat) {
    const seats = this.withSeat(seat);
    seat.row.kind === "standing" && seats.length === 1 ? this.areas.goTo(seat.row) : this.options.onPick?.(seats);
    this.showTip({ seat });
  }

  /** The name, price, features and state of a seat, or of the table that it is sold with. @param {Seat} seat */
  describe(seat) {
    const seats = seat.row.kind === "table" ? this.withSeat(seat).filter((one) => one.row === seat.row) : [seat];
    const kind = this.map.kindOf(seats[0] ?? seat);
    // No price for the visitor's own seats (the basket shows the actual price) or for seats that cannot be bought.
    const hasPrice = this.options.isForHouse || kind === "available" || kind === "picked" || kind === "held";
    const price = hasPrice && sum(seats.map((one) => this.map.priceNow(one.price)));
    const cost = price ? [seats.length > 1 ? t("{money} for the table", { money: money(price) }) : money(price)] : [];
    return { name: seatsWords(seats), facts: [...cost, ...signWords(seats), KIND_WORDS[kind]].join(" · ") };
  }

  /** @param {{seat?: Seat, section?: Section}} at */
  showTip(at) {
    const { seat, section } = (this.at = at);
    const prices = (/** @type {Seat[]} */ seats) => priceWords(pricesOf(seats).map(this.map.priceNow));
    /** @type {string[]} */
    let words = [];
    if (seat?.row.kind === "standing") {
      words = [rowWords(seat.row), prices(seat.row.seats), t("{count} standing tickets available", { count: seat.row.available })];
    } else if (seat) {
      words = Object.values(this.describe(seat));
    } else if (section) {
      words = [section.name, prices(section.seats), freeWords(section.available, section.total)];
    }
    this.tip.textContent = words.filter(Boolean).join(" · ");
    show(this.tip, words.length > 0);
  }

  showLegend() {
    const { map, venue } = this;
    const seats = [...venue.seats.values()].filter((seat) => this.isDrawn(seat));
    const buttons = venue.byPrice.map((prices, rank) => {
      const swatch = make("span", { class: "swatch", "aria-hidden": "true" });
      swatch.style.backgroundColor = priceColour(rank);
      const click = () => {
        map.only = map.only === rank ? null : rank;
        buttons.forEach((button, place) => (button.ariaPressed = String(place === map.only)));
        map.only === null ? map.fit() : map.goTo(seats.filter((seat) => seat.use === "on_sale" && venue.ranks.get(seat.price) === rank));
      };
      return make("button", { type: "button", class: "quiet", "aria-pressed": String(rank === map.only), click }, swatch, priceWords([...prices].reverse().map(map.priceNow)));
    });
    this.prices.replaceChildren(...buttons.map((button) => make("li", {}, button)));
    const line = (/** @type {{kind: Kind, sign?: Sign}} */ what, /** @type {string} */ words) => {
      const mark = markOf(what, LEGEND_PX * Math.ceil(devicePixelRatio || 1));
      mark.ariaHidden = "true";
      return make("li", {}, mark, words);
    };
    const has = (/** @type {Seat["use"]} */ use) => seats.some((seat) => seat.use === use);
    /** @type {(Kind | false)[]} */
    const kinds = ["available", "held", "sold", has("held_back") && "kept", has("taken_out") && "taken_out", ...this.options.marks];
    this.legend.replaceChildren(
      ...SIGN_WORDS.filter(([sign]) => seats.some((seat) => seat[sign])).map(([sign, words]) => line({ kind: "available", sign }, words)),
      ...kinds.flatMap((kind) => (kind ? [line({ kind }, KIND_WORDS[kind])] : [])),
    );
  }

  /** @param {HTMLElement} element */
  async openList(element) {
    try {
      const { HallList } = await import("./halllist.js");
      this.list ??= new HallList(element, this);
    } catch (error) {
      say(element, "error", failureText(error));
    }
  }
}
