/**
 * The seat map: draws a venue of tens of thousands of seats on a canvas, and lets a finger, a mouse or the
 * keyboard move, zoom and choose. Far away a section is one shape, filled as far as it is sold; nearer,
 * every seat is a mark whose shape tells its state without its colour.
 *
 * What it deliberately does not do: talk to the server or decide what may be taken.
 */
/**
 * @import { Mark } from "./basket.js"
 * @import { SeatState } from "./spacegrid.js"
 * @import { Point, Section } from "./venue.js"
 * @typedef {SeatState | Mark} Kind
 * @typedef {Record<string, HTMLCanvasElement>} Sprites by kind
 */
import { locale, t } from "./language.js";
import { show as money } from "./money.js";
import { contextOf, darkTheme, drawMark, priceColour, theme } from "./seatmarks.js";
import { Venue } from "./venue.js";

const SCALE_MAX = 46;
/** From this many pixels a seat, seats are drawn one by one... */
const SEATS_FROM_PX = 3.4;
/** ... and can be chosen: below it a tap zooms in. */
const CHOOSE_FROM_PX = 9;
const TAP_PX_MAX = 8;
const ZOOM_STEP = 1.5;
/** How far the venue's edge may come into the frame. */
const MARGIN_PX = 24;
const FLASH_MS = 900;
/** @type {Kind[]} */
const KINDS = ["available", "held", "sold", "picked", "mine", "ticket"];

export class SeatMap {

  /**
   * @param {HTMLCanvasElement} canvas
   * @param {{onSeat: (label: string) => void, onCursor: (label: string | null, section: Section | null) => void}} handlers
   */
  constructor(canvas, handlers) {
    this.canvas = canvas;
    this.handlers = handlers;
    this.context = contextOf(canvas);
    /** Without a seat until {@link show}. */
    this.venue = new Venue([]);
    /** @type {Map<string, Mark>} */
    this.marks = new Map();
    /** @type {[width: number, height: number]} */
    this.size = [0, 0];
    this.view = { scale: 1, x: 0, y: 0 };
    this.scaleFit = 1;
    this.isFitted = false;
    /** The seat that the keyboard is at. @type {string | null} */
    this.cursor = null;
    /** Until when, by label. @type {Map<string, number>} */
    this.flashes = new Map();
    /** @type {Map<number, Point>} */
    this.pointers = new Map();
    /** How far they have gone since they came down. */
    this.moved = 0;
    this.isDue = false;
    this.spriteKey = "";
    /** @type {Sprites} */
    this.spriteSet = {};
    new ResizeObserver(() => this.resize()).observe(canvas);
    darkTheme.addEventListener("change", () => this.redraw());
    this.listen();
  }

  /** Shows a venue, whole. @param {Venue} venue */
  show(venue) {
    this.venue = venue;
    this.resize();
    this.fit();
  }

  /** What seats are to the visitor, by label. @param {Map<string, Mark>} marks */
  setMarks(marks) {
    this.marks = marks;
    this.redraw();
  }

  /** Draws the eye to seats that changed. @param {string[]} labels */
  flash(labels) {
    const until = performance.now() + FLASH_MS;
    labels.forEach((label) => this.flashes.set(label, until));
    this.redraw();
  }

  // ---- the view

  resize() {
    const box = this.canvas.getBoundingClientRect();
    const ratio = devicePixelRatio || 1;
    this.size = [box.width, box.height];
    [this.canvas.width, this.canvas.height] = [Math.round(box.width * ratio), Math.round(box.height * ratio)];
    if (this.isFitted) {
      this.fit();
    }
    this.redraw();
  }

  fit() {
    this.cursor = null;
    this.isFitted = true;
    this.frame(this.venue.bounds());
  }

  /** Shows a section, whole. @param {Section} section */
  goTo(section) {
    this.isFitted = false;
    this.frame(this.venue.bounds([section]), CHOOSE_FROM_PX + 1);
  }

  /** Shows some sections and what lies between them. @param {Section[]} sections */
  goToAll(sections) {
    this.isFitted = false;
    this.frame(this.venue.bounds(sections), this.scaleFit);
  }

  /** @param {number[]} bounds */
  frame([left, top, right, bottom], scaleMin = 0) {
    const [width, height] = this.size;
    const fitting = Math.min((width - 24) / (right - left), (height - 24) / (bottom - top));
    if (scaleMin === 0) {
      this.scaleFit = fitting;
    }
    const scale = Math.min(Math.max(fitting, scaleMin), 26);
    this.setView(scale, width / 2 - (scale * (left + right)) / 2, height / 2 - (scale * (top + bottom)) / 2);
  }

  /** @param {number} factor @param {Point} at stays where it is */
  zoom(factor, at = [this.size[0] / 2, this.size[1] / 2]) {
    const scale = Math.min(SCALE_MAX, Math.max(this.scaleFit, this.view.scale * factor));
    const by = scale / this.view.scale;
    this.isFitted = false;
    this.setView(scale, at[0] - (at[0] - this.view.x) * by, at[1] - (at[1] - this.view.y) * by);
  }

  /** @param {number} dx @param {number} dy */
  pan(dx, dy) {
    this.isFitted = false;
    this.setView(this.view.scale, this.view.x + dx, this.view.y + dy);
  }

  /** Shows the venue so, but never lets it leave its frame. @param {number} scale @param {number} x @param {number} y */
  setView(scale, x, y) {
    const [left, top, right, bottom] = this.venue.bounds();
    const [width, height] = this.size;
    const within = (/** @type {number} */ from, /** @type {number} */ to, /** @type {number} */ size, /** @type {number} */ at) => {
      const [first, last] = [MARGIN_PX - scale * from, size - MARGIN_PX - scale * to];
      // What is smaller than its frame stands in the middle.
      return last > first ? (first + last) / 2 : Math.min(first, Math.max(last, at));
    };
    this.view = { scale, x: within(left, right, width, x), y: within(top, bottom, height, y) };
    this.redraw();
  }

  /** @param {Point} point @returns {Point} */
  toWorld([x, y]) {
    return [(x - this.view.x) / this.view.scale, (y - this.view.y) / this.view.scale];
  }

  /** @param {Point} point @returns {Point} */
  toScreen([x, y]) {
    return [x * this.view.scale + this.view.x, y * this.view.scale + this.view.y];
  }

  // ---- drawing

  redraw() {
    if (!this.isDue) {
      this.isDue = true;
      requestAnimationFrame(() => {
        this.isDue = false;
        this.draw();
      });
    }
  }

  draw() {
    const { context, view, venue } = this;
    const ratio = devicePixelRatio || 1;
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.clearRect(0, 0, ...this.size);
    if (venue.total === 0) {
      return;
    }
    this.drawStage();
    const sprites = view.scale >= SEATS_FROM_PX ? this.sprites(ratio) : null;
    for (const section of venue.sections) {
      if (this.isVisible(section)) {
        sprites ? this.drawSeats(section, sprites, ratio) : this.drawBlock(section);
      }
    }
    for (const section of venue.sections) {
      if (this.isVisible(section)) {
        this.drawName(section, sprites !== null);
      }
    }
    this.drawFlashes();
    this.drawCursor();
  }

  /** @param {Section} section */
  isVisible(section) {
    const [x, y] = this.toScreen(Venue.toWorld(section, 0, section.depth / 2));
    const reach = (Math.hypot(section.width, section.depth) / 2 + 2) * this.view.scale;
    return x > -reach && y > -reach && x < this.size[0] + reach && y < this.size[1] + reach;
  }

  /** @param {number} ratio */
  sprites(ratio) {
    const size = Math.ceil(this.view.scale * ratio);
    const key = `${size} ${darkTheme.matches}`;
    if (this.spriteKey !== key) {
      this.spriteKey = key;
      this.spriteSet = Object.fromEntries(
        KINDS.map((kind) => {
          const canvas = document.createElement("canvas");
          canvas.width = canvas.height = size;
          drawMark(canvas, kind, size);
          return [kind, canvas];
        }),
      );
    }
    return this.spriteSet;
  }

  drawStage() {
    const { context } = this;
    const [x, y] = this.toScreen([0, 0]);
    const scale = this.view.scale;
    context.fillStyle = theme().stage;
    context.beginPath();
    context.roundRect(x - 8 * scale, y - 4 * scale, 16 * scale, 6 * scale, 1.5 * scale);
    context.fill();
    if (scale > 2.6) {
      this.text(t("Stage").toLocaleUpperCase(locale), x, y - scale, Math.min(20, 3.2 * scale), "#ffffff");
    }
  }

  /**
   * @param {string} text
   * @param {number} x
   * @param {number} y
   * @param {number} size
   * @param {string} colour
   */
  text(text, x, y, size, colour, weight = 650) {
    const { context } = this;
    context.font = `${weight} ${size}px system-ui, sans-serif`;
    context.textAlign = "center";
    context.textBaseline = "middle";
    context.fillStyle = colour;
    context.fillText(text, x, y);
  }

  /** @param {Section} section */
  outline(section) {
    const { context } = this;
    context.beginPath();
    Venue.corners(section).forEach((corner, place) => {
      const [x, y] = this.toScreen(corner);
      place === 0 ? context.moveTo(x, y) : context.lineTo(x, y);
    });
    context.closePath();
  }

  /** Filled from the front as far as seats are free. @param {Section} section */
  drawBlock(section) {
    const { context } = this;
    const colours = theme();
    this.outline(section);
    context.fillStyle = colours.sold_block;
    context.fill();
    const free = section.available / Math.max(1, section.labels.length);
    const half = section.width / 2 + 0.5;
    const depth = (section.depth + 1) * free - 0.5;
    context.beginPath();
    [[-half, -0.5], [half, -0.5], [half, depth], [-half, depth]].forEach(([x, y], place) => {
      const [sx, sy] = this.toScreen(Venue.toWorld(section, x, y));
      place === 0 ? context.moveTo(sx, sy) : context.lineTo(sx, sy);
    });
    context.fillStyle = priceColour(section.priceRank);
    context.fill();
    this.outline(section);
    context.lineWidth = 1;
    context.strokeStyle = free > 0 ? colours.available : colours.line;
    context.stroke();
    this.drawMarkedSeats(section);
  }

  /** The visitor's own seats are seen from far away too. @param {Section} section */
  drawMarkedSeats(section) {
    for (const [label, kind] of this.marks) {
      const seat = this.venue.seat(label);
      if (seat?.section === section) {
        const [x, y] = this.toScreen(Venue.toWorld(section, ...Venue.local(section, seat.seat)));
        this.context.fillStyle = theme()[kind];
        this.context.fillRect(x - 3, y - 3, 6, 6);
      }
    }
  }

  /** @param {Section} section @param {Sprites} sprites @param {number} ratio */
  drawSeats(section, sprites, ratio) {
    const { context, view } = this;
    const [x, y] = this.toScreen([section.x, section.y]);
    const [sin, cos] = [Math.sin(section.angle), Math.cos(section.angle)];
    this.outline(section);
    context.fillStyle = priceColour(section.priceRank);
    context.fill();
    context.setTransform(ratio * cos, -ratio * sin, ratio * sin, ratio * cos, ratio * x, ratio * y);
    const size = view.scale;
    const marked = this.marks.size > 0;
    for (let seat = 0; seat < section.states.length; seat += 1) {
      const [lx, ly] = Venue.local(section, seat);
      const kind = (marked && this.marks.get(section.labels[seat])) || KINDS[section.states[seat]];
      context.drawImage(sprites[kind], (lx - 0.5) * size, (ly - 0.5) * size, size, size);
    }
    if (size >= 16) {
      section.rows.forEach((row, place) => {
        this.text(row.name, (-row.count / 2 - 0.7) * size, (place + 0.5) * size, size * 0.5, theme().dim, 500);
      });
    }
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }

  /** @param {Section} section @param {boolean} isNear */
  drawName(section, isNear) {
    const colours = theme();
    const scale = this.view.scale;
    if (isNear) {
      const [x, y] = this.toScreen(Venue.toWorld(section, 0, -1.2));
      if (section.width * scale > 60) {
        this.text(`${section.name} · ${money(section.price)}`, x, y, Math.min(15, Math.max(9, scale * 0.9)), colours.dim);
      }
      return;
    }
    const [x, y] = this.toScreen(Venue.toWorld(section, 0, section.depth / 2));
    const room = Math.min(section.width, section.depth * 1.8) * scale;
    const short = section.name.length > 5 ? section.name.slice(section.name.lastIndexOf(" ") + 1) : section.name;
    const size = Math.min(13, room / 2.4);
    if (size < 6.5) {
      return;
    }
    const name = room > section.name.length * size * 0.62 ? section.name : short;
    const price = money(section.price);
    const hasRoom = section.width * scale > price.length * size * 0.6 && section.depth * scale > 2.4 * size;
    this.text(name, x, hasRoom ? y - size * 0.6 : y, size, colours.ink);
    if (hasRoom) {
      this.text(price, x, y + size * 0.6, size, colours.dim, 500);
    }
  }

  drawFlashes() {
    const now = performance.now();
    const { context } = this;
    for (const [label, until] of this.flashes) {
      const seat = until > now ? this.venue.seat(label) : null;
      if (!seat) {
        this.flashes.delete(label);
        continue;
      }
      const [x, y] = this.toScreen(Venue.toWorld(seat.section, ...Venue.local(seat.section, seat.seat)));
      context.globalAlpha = (until - now) / FLASH_MS;
      context.strokeStyle = theme().flash;
      context.lineWidth = 2.5;
      context.beginPath();
      context.arc(x, y, Math.max(4, this.view.scale * 0.7), 0, 2 * Math.PI);
      context.stroke();
      context.globalAlpha = 1;
    }
    if (this.flashes.size > 0) {
      this.redraw();
    }
  }

  drawCursor() {
    const seat = this.cursor && this.venue.seat(this.cursor);
    if (!seat) {
      return;
    }
    const { context } = this;
    const [x, y] = this.toScreen(Venue.toWorld(seat.section, ...Venue.local(seat.section, seat.seat)));
    context.strokeStyle = theme().focus;
    context.lineWidth = 3;
    context.beginPath();
    context.arc(x, y, Math.max(7, this.view.scale * 0.62), 0, 2 * Math.PI);
    context.stroke();
  }

  // ---- fingers, mouse and keys

  listen() {
    const { canvas } = this;
    canvas.addEventListener("pointerdown", (event) => this.down(event));
    canvas.addEventListener("pointermove", (event) => this.move(event));
    canvas.addEventListener("pointerup", (event) => this.up(event, true));
    canvas.addEventListener("pointercancel", (event) => this.up(event, false));
    // One finger scrolls the page, as everywhere on it. Two are the map's: the browser must not take them for its own.
    for (const kind of ["touchstart", "touchmove"]) {
      canvas.addEventListener(kind, (event) => /** @type {TouchEvent} */ (event).touches.length > 1 && event.preventDefault(), { passive: false });
    }
    // A finger leaves with every tap, and what it has tapped stays named.
    canvas.addEventListener("pointerleave", (event) => event.pointerType === "mouse" && this.pointers.size === 0 && this.handlers.onCursor(this.cursor, null));
    canvas.addEventListener("keydown", (event) => this.key(event));
    canvas.addEventListener("blur", () => this.handlers.onCursor(null, null));
    canvas.addEventListener(
      "wheel",
      (event) => {
        event.preventDefault();
        this.zoom(Math.exp(-event.deltaY / 400), this.point(event));
      },
      { passive: false },
    );
  }

  /** @param {MouseEvent} event @returns {Point} */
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
      this.hover(now);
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
      this.tap(point);
    }
  }

  /** @param {Point} point */
  tap(point) {
    const at = this.toWorld(point);
    const section = this.venue.sectionAt(...at);
    if (!section) {
      return;
    }
    if (this.view.scale < CHOOSE_FROM_PX) {
      this.goTo(section);
      this.handlers.onCursor(null, section);
      return;
    }
    const label = this.venue.seatAt(...at);
    if (label) {
      this.cursor = null;
      this.handlers.onSeat(label);
      this.redraw();
    }
  }

  /** @param {Point} point */
  hover(point) {
    const at = this.toWorld(point);
    const section = this.venue.sectionAt(...at);
    const label = section && this.view.scale >= SEATS_FROM_PX * 1.5 ? this.venue.seatAt(...at) : null;
    this.handlers.onCursor(label, section);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    /** @type {Record<string, [dx: number, dy: number]>} */
    const steps = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
    /** @type {Record<string, () => unknown>} */
    const actions = {
      Enter: () => this.cursor && this.handlers.onSeat(this.cursor),
      " ": () => this.cursor && this.handlers.onSeat(this.cursor),
      "+": () => this.zoom(ZOOM_STEP),
      "=": () => this.zoom(ZOOM_STEP),
      "-": () => this.zoom(1 / ZOOM_STEP),
      Escape: () => this.fit(),
      Home: () => this.fit(),
      PageDown: () => this.stepSection(1),
      PageUp: () => this.stepSection(-1),
    };
    const act = steps[event.key] ? () => this.step(...steps[event.key]) : actions[event.key];
    if (this.venue.total === 0 || !act || event.ctrlKey || event.metaKey || event.altKey) {
      return;
    }
    event.preventDefault();
    act();
    this.redraw();
  }

  /** @param {number} by */
  stepSection(by) {
    const { sections } = this.venue;
    const now = this.venue.seat(this.cursor)?.place ?? (by > 0 ? -1 : 0);
    this.enter(sections[(now + by + sections.length) % sections.length]);
  }

  /** Puts the cursor into a section, on its first free seat. @param {Section} section */
  enter(section) {
    this.goTo(section);
    const free = section.states.indexOf(0);
    this.setCursor(section.labels[Math.max(0, free)]);
  }

  /** @param {number} dx @param {number} dy */
  step(dx, dy) {
    const here = this.venue.seat(this.cursor);
    if (!here) {
      this.enter(this.venue.sections[0]);
      return;
    }
    const { section } = here;
    const [x] = Venue.local(section, here.seat);
    const place = Math.min(section.rows.length - 1, Math.max(0, section.rowOf[here.seat] + dy));
    const row = section.rows[place];
    const seat = Math.round(x + dx + (row.count - 1) / 2);
    this.setCursor(section.labels[row.first + Math.min(row.count - 1, Math.max(0, seat))]);
  }

  /** @param {string} label */
  setCursor(label) {
    this.cursor = label;
    const seat = this.venue.seat(label);
    if (!seat) {
      return;
    }
    if (this.view.scale < CHOOSE_FROM_PX) {
      this.goTo(seat.section);
    }
    const [x, y] = this.toScreen(Venue.toWorld(seat.section, ...Venue.local(seat.section, seat.seat)));
    const margin = 40;
    const shift = (/** @type {number} */ value, /** @type {number} */ size) => (value < margin ? margin - value : value > size - margin ? size - margin - value : 0);
    this.pan(shift(x, this.size[0]), shift(y, this.size[1]));
    this.handlers.onCursor(label, seat.section);
  }
}
