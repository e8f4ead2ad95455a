/**
 * Paints one floor of a hall on a canvas. Zoomed out, a section is one shape, filled in proportion to its availability. Zoomed in, each
 * seat is a dot, and closer still a mark whose shape shows its state without relying on colour. A standing area is always one shape.
 */
/** @import { Block, Box, Part, Point } from "./hallplan.js" */
/** @import { SeatMap } from "./seatmap.js" */
/** @import { Seat } from "./venue.js" */
import { t } from "../../common/language.js";
import { boxOf, middleOf, pointOf } from "./hallplan.js";
import { contextOf, darkTheme, markOf, priceColour, signOf, theme } from "./seatmarks.js";
import { priceWords, rowWords } from "./seatwords.js";
import { pricesOf } from "./venue.js";

/** Zoom thresholds in pixels per seat, for drawing dots, marks, row names and seat names. */
export const DOTS_FROM_PX = 3.4;
const MARKS_FROM_PX = 10;
const ROW_NAMES_FROM_PX = 15;
const NAMES_FROM_PX = 24;
/** The opacity of shapes, and of seats that the price filter excludes. */
const PALE = 0.22;
export const FLASH_MS = 900;

export class HallPainter {
  /** @param {SeatMap} map provides the content and the zoom level */
  constructor(map) {
    this.map = map;
    this.context = contextOf(map.canvas);
    this.spritesFor = "";
    /** @type {Map<string, HTMLCanvasElement>} */
    this.sprites = new Map();
    /** Cached prices of each standing area. @type {WeakMap<Part, Block["prices"]>} */
    this.areaPrices = new WeakMap();
  }

  paint() {
    const { context, map } = this;
    const ratio = devicePixelRatio || 1;
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.clearRect(0, 0, map.size[0], map.size[1]);
    context.textAlign = "center";
    context.textBaseline = "middle";
    const [[left, top], [right, bottom]] = [map.toWorld([0, 0]), map.toWorld(map.size)];
    const blocks = map.floor.blocks.filter(({ box }) => box[2] > left - 2 && box[0] < right + 2 && box[3] > top - 2 && box[1] < bottom + 2);
    const isFar = map.view.scale < DOTS_FROM_PX;
    map.floor.landmarks.forEach(({ shape }) => this.fill(shape, theme().stage));
    blocks.forEach((block) => (isFar ? this.farBlock(block) : block.isScattered || this.fill(block.hull, theme().ground)));
    map.floor.landmarks.forEach(({ label, shape }) => this.caption([label], boxOf(shape, shape.length > 2 ? 0 : 4)));
    blocks.forEach((block) => block.parts.forEach((part) => (part.row.kind === "standing" ? this.area(part) : isFar || this.furniture(part))));
    blocks.forEach((block) => this.title(block, isFar));
    if (!isFar) {
      blocks.forEach(({ seats }) => this.seats(seats.filter(({ x, y }) => x > left - 1 && x < right + 1 && y > top - 1 && y < bottom + 1)));
    }
    this.highlights();
  }

  /** @param {Point[]} shape @param {string} colour */
  fill(shape, colour, alpha = 1) {
    const { context } = this;
    context.beginPath();
    shape.map((point) => this.map.toScreen(point)).forEach(([x, y]) => context.lineTo(x, y));
    context.closePath();
    context.fillStyle = colour;
    context.globalAlpha = alpha;
    context.fill();
    context.globalAlpha = 1;
  }

  /** Outlines the shape that was filled last. @param {string} colour */
  stroke(colour, width = 1) {
    this.context.lineWidth = width;
    this.context.strokeStyle = colour;
    this.context.stroke();
  }

  /** @param {string} text @param {Point} point in screen coordinates @param {number} size @param {string} colour */
  text(text, [x, y], size, colour, weight = 500) {
    this.context.font = `${weight} ${size}px system-ui, sans-serif`;
    this.context.fillStyle = colour;
    this.context.fillText(text, x, y);
  }

  /** Draws as many lines of text as fit in the visible part of a box. @param {string[]} lines @param {Box} box */
  caption([first, ...more], box) {
    const { map } = this;
    const [[left, top], [right, bottom]] = [map.toScreen(box), map.toScreen(box.slice(2))];
    const seen = [Math.max(left, 0), Math.max(top, 0), Math.min(right, map.size[0]), Math.min(bottom, map.size[1])];
    const [width, height] = [seen[2] - seen[0], seen[3] - seen[1]];
    const sizeOf = (/** @type {string} */ line) => Math.min(15, height * 0.8, width / (line.length * 0.66));
    const name = sizeOf(first) < 8 ? first.slice(first.lastIndexOf(" ") + 1) : first;
    const size = sizeOf(name);
    const lines = [name, ...more.filter((line) => line !== "" && sizeOf(line) >= size * 0.7)].slice(0, Math.max(1, height / (size * 1.5)));
    const [x, y] = middleOf(seen);
    for (const [place, line] of size < 6.5 ? [] : lines.entries()) {
      this.text(line, [x, y + (place - (lines.length - 1) / 2) * size * 1.25], place ? size * 0.85 : size, theme().ink, place ? 400 : 650);
    }
  }

  /** The colour and opacity of the first price that matches the price filter. @param {Block["prices"]} prices @returns {[string, number]} */
  tint(prices) {
    const { venue, only } = this.map;
    const ranks = prices.map((price) => venue.ranks.get(price));
    const isWanted = only === null || ranks.includes(only);
    return [priceColour(isWanted ? (only ?? ranks[0]) : undefined), isWanted ? PALE * 1.4 : PALE / 3];
  }

  /** @param {Block} block */
  farBlock({ hull, box, seats, prices }) {
    const { context, map } = this;
    const free = seats.reduce((count, seat) => count + Number(seat.state === "available"), 0) / seats.length;
    const [colour, alpha] = this.tint(prices);
    this.fill(hull, theme().ground);
    this.stroke(free > 0 ? colour : theme().line);
    context.save();
    context.clip();
    const [[left, top], [right, bottom]] = [map.toScreen(box), map.toScreen(box.slice(2))];
    [context.fillStyle, context.globalAlpha] = [colour, alpha];
    context.fillRect(left, bottom, right - left, (top - bottom) * free);
    context.restore();
  }

  /** @param {Part} part */
  area(part) {
    const { row, seats, shape } = part;
    const prices = this.areaPrices.get(part) ?? pricesOf(seats);
    this.areaPrices.set(part, prices);
    const own = this.map.marked.filter((seat) => seat.row === row).length;
    const [colour, alpha] = this.tint(row.available > 0 ? prices : []);
    this.fill(shape, colour, alpha * 0.7);
    const isAt = this.map.cursor?.row === row;
    this.stroke(isAt ? theme().focus : own > 0 ? theme().picked : colour, isAt || own > 0 ? 3 : 1);
    const free = prices.length > 0 ? t("{count} standing tickets available", { count: row.available }) : t("not for sale");
    this.caption([own > 0 ? `✓ ${own} · ${rowWords(row)}` : rowWords(row), priceWords(prices.map(this.map.priceNow)), free], boxOf(shape));
  }

  /** Draws a table, or a row's name in front of its first seat. @param {Part} part */
  furniture({ row, seats, shape }) {
    const { map } = this;
    const { scale } = map.view;
    if (row.kind === "table" || shape.length > 0) {
      this.fill(shape, theme().stage);
      this.caption([row.name], boxOf(shape.length > 0 ? shape : seats.map(pointOf)));
    } else if (scale >= ROW_NAMES_FROM_PX) {
      const [{ x, y }, next = { x: x + 1, y }] = seats;
      const step = Math.hypot(next.x - x, next.y - y) / (0.9 + row.name.length * 0.12) || 1;
      this.text(row.name, map.toScreen([x - (next.x - x) / step, y - (next.y - y) / step]), Math.min(15, scale * 0.6), theme().dim);
    }
  }

  /** @param {Block} block @param {boolean} isFar */
  title({ section, seats, hull, title, prices }, isFar) {
    const { map } = this;
    const { scale } = map.view;
    const price = priceWords(prices.map(map.priceNow));
    const box = boxOf(hull);
    if (seats.length > 0 && isFar) {
      // A rotated block does not fill its bounding box.
      const inset = (box[2] - box[0]) / 9;
      this.caption([section.name, price], [box[0] + inset, box[1], box[2] - inset, box[3]]);
    } else if (seats.length > 0) {
      const size = Math.min(15, Math.max(9, scale * 0.8));
      const fitting = [[section.name, price].filter(Boolean).join(" · "), section.name].find((text) => text.length * size * 0.5 < (box[2] - box[0]) * scale);
      const [x, y] = map.toScreen(title);
      this.text(fitting ?? "", [x, y - Math.max(0, size - scale) / 2], size, theme().dim, 650);
    }
  }

  /** @param {Seat[]} seats */
  seats(seats) {
    const { context, map } = this;
    const { scale, x: left, y: top } = map.view;
    const pixels = Math.ceil(scale * (devicePixelRatio || 1));
    if (this.spritesFor !== `${pixels} ${darkTheme.matches}`) {
      this.spritesFor = `${pixels} ${darkTheme.matches}`;
      this.sprites.clear();
    }
    const { stage, on } = theme();
    const colours = map.venue.byPrice.map((_, rank) => priceColour(rank));
    let dot = "";
    for (const seat of seats) {
      const x = seat.x * scale + left;
      const y = seat.y * scale + top;
      const kind = map.kindOf(seat);
      const rank = kind === "available" ? map.venue.ranks.get(seat.price) : undefined;
      const isPale = kind === "available" && map.only !== null && rank !== map.only;
      if (scale < MARKS_FROM_PX) {
        const colour = kind === "available" && !isPale ? colours[rank ?? 0] : stage;
        // Setting `fillStyle` is slower than drawing a dot.
        if (colour !== dot) {
          context.fillStyle = dot = colour;
        }
        context.fillRect(x - scale * 0.36, y - scale * 0.36, scale * 0.72, scale * 0.72);
        continue;
      }
      const sign = signOf(seat);
      const key = kind + sign + rank;
      const sprite = this.sprites.get(key) ?? markOf({ kind, sign, rank }, pixels);
      this.sprites.set(key, sprite);
      context.globalAlpha = isPale ? PALE : 1;
      context.drawImage(sprite, x - scale / 2, y - scale / 2, scale, scale);
      if (scale >= NAMES_FROM_PX && kind === "available" && sign === "" && seat.name.length <= 4) {
        this.text(seat.name, [x, y + 1], scale * (seat.name.length > 2 ? 0.3 : 0.42), on, 600);
      }
    }
    context.globalAlpha = 1;
  }

  /** Draws the visitor's own seats (visible even when zoomed out), seats that have just changed, and the cursor. */
  highlights() {
    const { context, map } = this;
    const { scale } = map.view;
    const isHere = (/** @type {Seat} */ { row }) => row.floor === map.floor.name && row.kind !== "standing";
    for (const seat of scale < MARKS_FROM_PX ? map.marked.filter(isHere) : []) {
      const [x, y] = map.toScreen(pointOf(seat));
      context.fillStyle = theme()[map.marks.get(seat.label) ?? "picked"];
      context.fillRect(x - 3, y - 3, 6, 6);
    }
    const ring = (/** @type {Seat} */ seat, /** @type {string} */ colour) => {
      const [x, y] = map.toScreen(pointOf(seat));
      context.beginPath();
      context.arc(x, y, Math.max(5, scale * 0.6), 0, 2 * Math.PI);
      isHere(seat) && this.stroke(colour, 3);
    };
    for (const [seat, until] of map.flashes) {
      context.globalAlpha = Math.max(0, until - performance.now()) / FLASH_MS;
      ring(seat, theme().flash);
    }
    context.globalAlpha = 1;
    map.cursor && ring(map.cursor, theme().focus);
  }
}
