/**
 * The seat map: lets a finger, a mouse or the keyboard move, zoom and choose in a hall of tens of thousands of seats.
 *
 * What it deliberately does not do: talk to the server or decide what may be taken.
 */
/**
 * @import { Block, Box, Floor, Point } from "./hallplan.js"
 * @import { Kind, Mark } from "./seatmarks.js"
 * @import { Money } from "../../../../client/npm/spacegrid.js"
 * @import { Seat, Section } from "./venue.js"
 * @typedef {object} Handlers
 * @property {(seat: Seat) => void} onSeat it was tapped, or Enter was pressed there
 * @property {(at: {seat?: Seat, section?: Section}, isByKey?: boolean) => void} onCursor
 * @property {() => void} onFloor another is shown
 */
import { DOTS_FROM_PX, FLASH_MS, HallPainter } from "./hallpaint.js";
import { boxOf, cornersOf, findAt, floorsOf, middleOf, pointOf } from "./hallplan.js";
import { darkTheme } from "./seatmarks.js";
import { Venue } from "./venue.js";

const SCALE_MAX = 60;
/** Pixels a seat that a thumb hits surely... */
const THUMB_PX = 40;
/** ... and the fewest at which a finger or a mouse chooses: below them it zooms in. */
const FINGER_FROM_PX = 24;
const MOUSE_FROM_PX = 14;
const TAP_PX_MAX = 8;
const ZOOM_STEP = 1.5;
/** How far the hall's edge may come into the frame: so far that the words at the bottom hide no seat for good. */
const MARGIN_PX = 64;
/** Of more seats that change at once, the others do not flash. */
const FLASHES_MAX = 300;
/** @type {Floor} */
const NO_FLOOR = { name: "", blocks: [], landmarks: [], box: [0, 0, 1, 1] };

/** @param {Block} block */
const firstFree = ({ parts }) => parts.flatMap(({ seats }) => seats).find((seat) => seat.state === "available") ?? parts[0].seats[0];

export class SeatMap {
  /** @param {HTMLCanvasElement} canvas @param {Handlers} handlers */
  constructor(canvas, handlers) {
    this.canvas = canvas;
    this.handlers = handlers;
    /** Without a seat until {@link show}. */
    this.venue = new Venue({ sections: [], currency: "" });
    /** @type {Floor[]} */
    this.floors = [];
    this.floor = NO_FLOOR;
    /** @type {Map<string, Mark>} */
    this.marks = new Map();
    /** The seats that have one. @type {Seat[]} */
    this.marked = [];
    /** What a price of the list comes to. @type {(price: Money) => Money} */
    this.priceNow = (price) => price;
    /** The rank of the prices whose seats stand out. @type {number | null} */
    this.only = null;
    /** Whether a tap means a whole section, which can be hit from any distance. */
    this.picksFromAfar = false;
    this.size = [0, 0];
    this.view = { scale: 1, x: 0, y: 0 };
    this.isFitted = true;
    /** The seat that the keyboard is at. @type {Seat | null} */
    this.cursor = null;
    /** Until when. @type {Map<Seat, number>} */
    this.flashes = new Map();
    /** @type {Map<number, Point>} */
    this.pointers = new Map();
    /** How far they have gone since they came down. */
    this.moved = 0;
    this.isDue = false;
    /** @type {HallPainter} */
    this.painter = new HallPainter(this);
    new ResizeObserver(() => this.resize()).observe(canvas);
    darkTheme.addEventListener("change", () => this.redraw());
    this.listen();
  }

  /** Shows a hall, from where its last version was looked at. @param {Venue} venue @param {(seat: Seat) => boolean} isDrawn */
  show(venue, isDrawn) {
    this.venue = venue;
    this.floors = floorsOf(venue, isDrawn);
    const same = this.floors.find(({ name }) => name === this.floor.name);
    this.floor = same ?? this.floors[0] ?? NO_FLOOR;
    this.isFitted ||= !same;
    const cursor = venue.seat(this.cursor?.label);
    this.cursor = cursor && isDrawn(cursor) ? cursor : null;
    this.only = null;
    this.flashes.clear();
    this.setMarks(this.marks);
    this.resize();
  }

  /** What seats are to the visitor, by label. @param {Map<string, Mark>} marks */
  setMarks(marks) {
    this.marks = marks;
    this.marked = [...marks.keys()].flatMap((label) => this.venue.seat(label) ?? []);
    this.redraw();
  }

  /** @param {Seat} seat @returns {Kind} */
  kindOf(seat) {
    return this.marks.get(seat.label) ?? (seat.use === "taken_out" ? "taken_out" : seat.state);
  }

  /** Draws the eye to seats that changed. @param {Seat[]} seats */
  flash(seats) {
    const until = performance.now() + FLASH_MS;
    seats.slice(0, Math.max(0, FLASHES_MAX - this.flashes.size)).forEach((seat) => this.flashes.set(seat, until));
    this.redraw();
  }

  redraw() {
    if (this.isDue) {
      return;
    }
    this.isDue = true;
    requestAnimationFrame(() => {
      this.isDue = false;
      this.flashes.forEach((until, seat) => until < performance.now() && this.flashes.delete(seat));
      this.painter.paint();
      this.flashes.size > 0 && this.redraw();
    });
  }

  // ---- the view

  resize() {
    const { width, height } = this.canvas.getBoundingClientRect();
    const ratio = devicePixelRatio || 1;
    this.size = [width, height];
    [this.canvas.width, this.canvas.height] = [Math.round(width * ratio), Math.round(height * ratio)];
    this.isFitted ? this.frame(this.floor.box) : this.pan(0, 0);
  }

  /** Shows all of a floor. */
  fit(floor = this.floor) {
    this.cursor = null;
    this.floor = floor;
    this.frame(floor.box);
    this.handlers.onFloor();
  }

  /** Shows those of some seats that are on one floor, this one if it has any. @param {Seat[]} seats */
  goTo(seats, scaleMin = 0) {
    const floor = [this.floor, ...this.floors].find(({ name }) => seats.some((seat) => seat.row.floor === name));
    if (!floor) {
      return;
    }
    const here = seats.filter((seat) => seat.row.floor === floor.name);
    const rows = new Set(here.map((seat) => seat.row));
    const shapes = floor.blocks.flatMap(({ parts }) => parts.flatMap(({ row, shape }) => (rows.has(row) ? shape : [])));
    this.floor = floor;
    this.frame(boxOf([...here.map(pointOf), ...shapes], 2), scaleMin);
    this.handlers.onFloor();
  }

  /** At how many pixels a seat all of a box is seen. @param {Box} box */
  scaleFor([left, top, right, bottom]) {
    return Math.max(1e-6, Math.min(THUMB_PX, (this.size[0] - 8) / (right - left), (this.size[1] - 8) / (bottom - top)));
  }

  /** @param {Box} box */
  frame(box, scaleMin = 0) {
    const scale = Math.max(this.scaleFor(box), this.scaleFor(this.floor.box), scaleMin);
    const [x, y] = middleOf(box);
    this.setView(scale, this.size[0] / 2 - scale * x, this.size[1] / 2 - scale * y);
  }

  /** @param {number} factor @param {Point} at stays where it is */
  zoom(factor, at = [this.size[0] / 2, this.size[1] / 2]) {
    const scale = Math.min(SCALE_MAX, Math.max(this.scaleFor(this.floor.box), this.view.scale * factor));
    const by = scale / this.view.scale;
    this.setView(scale, at[0] - (at[0] - this.view.x) * by, at[1] - (at[1] - this.view.y) * by);
  }

  /** @param {number} dx @param {number} dy */
  pan(dx, dy) {
    this.setView(this.view.scale, this.view.x + dx, this.view.y + dy);
  }

  /** Shows the floor so, but never lets it leave its frame. @param {number} scale @param {number} x @param {number} y */
  setView(scale, x, y) {
    const [left, top, right, bottom] = this.floor.box;
    const within = (/** @type {number} */ from, /** @type {number} */ to, /** @type {number} */ size, /** @type {number} */ at) =>
      // What is smaller than its frame stands in the middle.
      scale * (to - from) <= size ? (size - scale * (from + to)) / 2 : Math.min(MARGIN_PX - scale * from, Math.max(size - MARGIN_PX - scale * to, at));
    this.view = { scale, x: within(left, right, this.size[0], x), y: within(top, bottom, this.size[1], y) };
    this.isFitted = scale <= this.scaleFor(this.floor.box) * 1.001;
    // One finger scrolls the page, as everywhere on it, until somebody has gone so near that they want to move among seats.
    this.canvas.classList.toggle("near", !this.isFitted && scale >= FINGER_FROM_PX);
    this.redraw();
  }

  /** @param {Point} point */
  toWorld([x, y]) {
    return [(x - this.view.x) / this.view.scale, (y - this.view.y) / this.view.scale];
  }

  /** @param {Point} point */
  toScreen([x, y]) {
    return [x * this.view.scale + this.view.x, y * this.view.scale + this.view.y];
  }

  // ---- fingers and mouse

  listen() {
    const { canvas } = this;
    canvas.addEventListener("pointerdown", (event) => this.down(event));
    canvas.addEventListener("pointermove", (event) => this.move(event));
    canvas.addEventListener("pointerup", (event) => this.up(event, true));
    canvas.addEventListener("pointercancel", (event) => this.up(event, false));
    // Two fingers are always the map's: the browser must not take them for its own.
    for (const kind of ["touchstart", "touchmove"]) {
      canvas.addEventListener(kind, (event) => /** @type {TouchEvent} */ (event).touches.length > 1 && event.preventDefault(), { passive: false });
    }
    // A finger leaves with every tap, and what it has tapped stays named.
    canvas.addEventListener("pointerleave", (event) => event.pointerType === "mouse" && this.pointers.size === 0 && this.handlers.onCursor({}));
    canvas.addEventListener("keydown", (event) => this.key(event));
    canvas.addEventListener("blur", () => this.handlers.onCursor({}));
    canvas.addEventListener(
      "wheel",
      (event) => {
        event.preventDefault();
        this.zoom(Math.exp(-event.deltaY / 400), this.point(event));
      },
      { passive: false },
    );
  }

  /** @param {MouseEvent} event */
  point(event) {
    const box = this.canvas.getBoundingClientRect();
    return [event.clientX - box.left, event.clientY - box.top];
  }

  /** @param {PointerEvent} event */
  down(event) {
    this.canvas.setPointerCapture(event.pointerId);
    this.pointers.set(event.pointerId, this.point(event));
    this.moved = this.pointers.size > 1 ? Infinity : 0;
  }

  /** @param {PointerEvent} event */
  move(event) {
    const now = this.point(event);
    const before = this.pointers.get(event.pointerId);
    if (!before) {
      const { block, seat } = findAt(this.floor, this.toWorld(now));
      const isSeen = this.view.scale >= DOTS_FROM_PX * 1.5 || seat?.row.kind === "standing";
      this.handlers.onCursor({ section: block?.section, seat: isSeen ? seat : undefined });
      return;
    }
    const others = [...this.pointers].filter(([id]) => id !== event.pointerId).map(([, point]) => point);
    this.pointers.set(event.pointerId, now);
    const [dx, dy] = [now[0] - before[0], now[1] - before[1]];
    this.moved += Math.hypot(dx, dy);
    if (others.length === 0) {
      if (this.moved > TAP_PX_MAX) {
        this.pan(dx, dy);
      }
      return;
    }
    const [other] = others;
    const gap = (/** @type {Point} */ point) => Math.max(10, Math.hypot(point[0] - other[0], point[1] - other[1]));
    this.zoom(gap(now) / gap(before), [(now[0] + other[0]) / 2, (now[1] + other[1]) / 2]);
    this.pan(dx / 2, dy / 2);
  }

  /** @param {PointerEvent} event @param {boolean} isTap */
  up(event, isTap) {
    const point = this.pointers.get(event.pointerId);
    this.pointers.delete(event.pointerId);
    if (isTap && point && this.moved <= TAP_PX_MAX) {
      this.tap(this.toWorld(point), event.pointerType === "mouse" ? MOUSE_FROM_PX : FINGER_FROM_PX);
    }
  }

  /** @param {Point} at @param {number} scaleMin at which a seat can be hit */
  tap(at, scaleMin) {
    const { block, seat = this.picksFromAfar ? block?.seats[0] : undefined } = findAt(this.floor, at);
    const { scale } = this.view;
    if (seat && (scale >= scaleMin || this.picksFromAfar || seat.row.kind === "standing")) {
      this.cursor = null;
      this.handlers.onSeat(seat);
      this.redraw();
    } else if (block && scale < scaleMin) {
      // First the section, where that is a real step; then the seats around the finger.
      const whole = boxOf(cornersOf(block.box), 1.5);
      this.scaleFor(whole) > scale * 2 ? this.frame(whole) : this.frame(boxOf([at], 1), THUMB_PX);
      this.handlers.onCursor({ section: block.section });
    }
  }

  // ---- keys

  /** @param {KeyboardEvent} event */
  key(event) {
    const choose = () => this.cursor && this.handlers.onSeat(this.cursor);
    /** @type {Record<string, () => unknown>} */
    const actions = {
      ArrowLeft: () => this.step(-1, 0),
      ArrowRight: () => this.step(1, 0),
      ArrowUp: () => this.step(0, -1),
      ArrowDown: () => this.step(0, 1),
      Enter: choose,
      " ": choose,
      "+": () => this.zoom(ZOOM_STEP),
      "=": () => this.zoom(ZOOM_STEP),
      "-": () => this.zoom(1 / ZOOM_STEP),
      Escape: () => this.fit(),
      Home: () => this.fit(),
      PageDown: () => this.stepBlock(1),
      PageUp: () => this.stepBlock(-1),
    };
    const act = actions[event.key];
    if (this.floors.length === 0 || !act || event.ctrlKey || event.metaKey || event.altKey) {
      return;
    }
    event.preventDefault();
    act();
    this.redraw();
  }

  /** Of all floors. */
  get blocks() {
    return this.floors.flatMap(({ blocks }) => blocks);
  }

  /** The block and the part of it that the cursor is in. */
  whereCursorIs() {
    const { cursor } = this;
    const isIn = (/** @type {Block["parts"][0]} */ { row, seats }) => row === cursor?.row && seats.includes(cursor);
    const block = this.blocks.find(({ parts }) => parts.some(isIn));
    return { block, place: block?.parts.findIndex(isIn) ?? -1 };
  }

  /** @param {number} by */
  stepBlock(by) {
    const { blocks } = this;
    const { block } = this.whereCursorIs();
    const now = block ? blocks.indexOf(block) : by > 0 ? -1 : 0;
    const next = blocks[(now + by + blocks.length) % blocks.length];
    this.goTo(next.parts.flatMap(({ seats }) => seats));
    this.setCursor(firstFree(next));
  }

  /** Along the row, or to the nearest seat of the next; each the way that the arrow points on the screen. @param {number} dx @param {number} dy */
  step(dx, dy) {
    const { block, place } = this.whereCursorIs();
    const here = this.cursor;
    if (!block || !here) {
      this.stepBlock(1);
      return;
    }
    const { parts } = block;
    const { seats } = parts[place];
    const against = (/** @type {number} */ way) => (way < -0.5 ? -1 : 1);
    if (dx !== 0 && here.row.kind === "seats") {
      this.setCursor(seats[seats.indexOf(here) + dx * against(seats[seats.length - 1].x - seats[0].x)] ?? here);
      return;
    }
    const next = parts[place + dx + dy * against(parts[parts.length - 1].seats[0].y - parts[0].seats[0].y)];
    const distance = (/** @type {Seat} */ seat) => Math.hypot(seat.x - here.x, seat.y - here.y);
    this.setCursor(next?.seats.reduce((best, seat) => (distance(seat) < distance(best) ? seat : best)) ?? here);
  }

  /** @param {Seat} seat of this floor */
  setCursor(seat) {
    this.cursor = seat;
    if (this.view.scale < MOUSE_FROM_PX && seat.row.kind !== "standing") {
      this.frame(boxOf([pointOf(seat)], 8), MOUSE_FROM_PX);
    }
    const [x, y] = this.toScreen(pointOf(seat));
    const shift = (/** @type {number} */ value, /** @type {number} */ size) => Math.max(0, MARGIN_PX - value) + Math.min(0, size - MARGIN_PX - value);
    this.pan(shift(x, this.size[0]), shift(y, this.size[1]));
    this.handlers.onCursor({ seat }, true);
  }
}
