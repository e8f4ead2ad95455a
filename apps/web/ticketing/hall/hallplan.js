/**
 * Computes seat positions. Seats use the seating plan's coordinates if they have any. Other seats form blocks on arcs around a stage,
 * with the best blocks at the front and centre. The unit is the distance between two adjacent seats.
 *
 * Pure functions: no DOM, no network.
 */
/** @import { Money } from "../../../../client/npm/spacegrid.js" */
/** @import { Row, Seat, Section, Venue } from "./venue.js" */
import { t } from "../../common/language.js";
import { pricesOf } from "./venue.js";

/**
 * @typedef {number[]} Point x (rightwards) and y (downwards)
 * @typedef {number[]} Box left, top, right, bottom
 * @typedef {{row: Row, seats: Seat[], shape: Point[]}} Part part of a row; `shape` is the outline of a standing area or a table
 * @typedef {{section: Section, parts: Part[], seats: Seat[], hull: Point[], isScattered: boolean, box: Box, title: Point, prices: Money[]}} Block
 *   a section's part of one floor; `seats` excludes standing places
 * @typedef {{name: string, blocks: Block[], landmarks: {label: string, shape: Point[]}[], box: Box}} Floor
 * @typedef {{section: Section, parts: Part[], width: number, depth: number, title?: Point}} Loose a block that is not positioned yet
 */

const GAP = 2.6;
const AISLE = 1;
const ROW_STEP = 1.15;
const INNER_RADIUS = 11;
/** The widest angle that a ring of blocks may span around the stage. */
const SPAN_RADIANS = (200 / 180) * Math.PI;
/** The seat spacing in plan coordinates, used if it cannot be measured from two adjacent seats. */
const USUAL_PITCH = 30;
const TABLE_CORNERS = 20;

/** @param {Point[]} points @returns {Box} */
export function boxOf(points, margin = 0) {
  const box = [Infinity, Infinity, -Infinity, -Infinity];
  for (const [x, y] of points) {
    box[0] = Math.min(box[0], x - margin);
    box[1] = Math.min(box[1], y - margin);
    box[2] = Math.max(box[2], x + margin);
    box[3] = Math.max(box[3], y + margin);
  }
  return box;
}

/** @param {Box} box */
export const cornersOf = ([left, top, right, bottom]) => [[left, top], [right, top], [right, bottom], [left, bottom]];
/** @param {Box} box */
export const middleOf = ([left, top, right, bottom]) => [(left + right) / 2, (top + bottom) / 2];
/** @param {Seat} seat */
export const pointOf = ({ x, y }) => [x, y];

/** @param {Point} middle @param {number} radius @param {number} count */
const around = ([x, y], radius, count) =>
  Array.from({ length: count }, (_, place) => [x + radius * Math.sin((2 * Math.PI * place) / count), y - radius * Math.cos((2 * Math.PI * place) / count)]);

/** Whether the path a, b, c turns right. @param {Point} a @param {Point} b @param {Point} c */
const bends = (a, b, c) => (b[0] - a[0]) * (c[1] - a[1]) > (b[1] - a[1]) * (c[0] - a[0]);

/** The convex hull of the points. @param {Point[]} points */
function hullOf(points) {
  const sorted = [...points].sort((a, b) => a[0] - b[0] || a[1] - b[1]);
  return [sorted, [...sorted].reverse()].flatMap((all) => {
    /** @type {Point[]} */
    const half = [];
    for (const point of all) {
      while (half.length > 1 && !bends(half[half.length - 2], half[half.length - 1], point)) {
        half.pop();
      }
      half.push(point);
    }
    return half.slice(0, -1);
  });
}

/** @param {Point} point @param {Point[]} shape */
function isInside([x, y], shape) {
  const crossed = shape.filter(([ax, ay], place) => {
    const [bx, by] = shape[(place + 1) % shape.length];
    return ay > y !== by > y && x < ax + ((y - ay) * (bx - ax)) / (by - ay);
  });
  return crossed.length % 2 === 1;
}

/** @param {Part} part @param {(point: Point) => Point} moved */
function move(part, moved) {
  part.shape = part.shape.map(moved);
  for (const seat of part.row.kind === "standing" ? [] : part.seats) {
    const point = moved([seat.x, seat.y]);
    seat.x = point[0];
    seat.y = point[1];
  }
}

/** Lays out a part's seats relative to (0, 0). Returns its width and depth. @param {Part} part @param {number} least a standing area's minimum width */
function form(part, least) {
  const { row, seats } = part;
  if (row.kind === "standing") {
    const depth = Math.min(9, Math.max(3.5, Math.sqrt(seats.length) / 3));
    const width = Math.max(least, 9, depth * 2.4);
    part.shape = cornersOf([0, 0.2, width, depth]);
    return [width, depth + 0.6];
  }
  if (row.kind === "table") {
    const radius = Math.max(1.5, (seats.length * 1.1) / (2 * Math.PI));
    const middle = [radius + 0.9, radius + 0.9];
    around(middle, radius, seats.length).forEach((point, place) => ([seats[place].x, seats[place].y] = point));
    part.shape = around(middle, radius - 0.6, TABLE_CORNERS);
    return [2 * middle[0], 2 * middle[1]];
  }
  let width = 0;
  for (const seat of seats) {
    width += seat.afterAisle && width > 0 ? AISLE : 0;
    [seat.x, seat.y] = [width + 0.5, 0.5];
    width += 1;
  }
  return [width, ROW_STEP];
}

/** Lays out rows one behind another and tables side by side. The origin is at the front centre. @param {Section} section @param {Part[]} parts @returns {Loose} */
function formBlock(section, parts) {
  const widest = parts.reduce((most, { row, seats }) => Math.max(most, row.kind === "seats" ? seats.length : 0), 0);
  const tablesAcross = Math.ceil(Math.sqrt(parts.filter(({ row }) => row.kind === "table").length * 2));
  /** @type {Part[][]} */
  const lines = [];
  for (const part of parts) {
    const last = lines.at(-1);
    part.row.kind === "table" && last?.[0].row.kind === "table" && last.length < tablesAcross ? last.push(part) : lines.push([part]);
  }
  let [width, depth] = [0, 0];
  for (const line of lines) {
    const sizes = line.map((part) => form(part, widest));
    const across = sizes.reduce((all, size) => all + size[0], 0);
    let left = -across / 2;
    line.forEach((part, place) => {
      move(part, ([x, y]) => [x + left, y + depth]);
      left += sizes[place][0];
    });
    width = Math.max(width, across);
    depth += Math.max(...sizes.map((size) => size[1]));
  }
  return { section, parts, width, depth };
}

/** The name prefix shared by related sections, such as "Club 12" and "Club 3", or "101" and "124". @param {Section} section */
const stemOf = ({ name }) => name.replace(/(\d{1,2}|\b[A-Z])$/, "");
/** @param {Section} one @param {Section} other */
const areEqual = (one, other) => typeof one.rank === "number" && one.rank === other.rank;

/** Orders blocks left to right: as listed if all have the same rank, else with the best in the centre and the rest alternating sides. @param {Loose[]} ring */
function leftToRight(ring) {
  if (ring.every(({ section }) => areEqual(section, ring[0].section))) {
    return ring;
  }
  return [...ring.filter((_, place) => place % 2 === 1).reverse(), ...ring.filter((_, place) => place % 2 === 0)];
}

/** Puts blocks on arcs around a point. @param {Loose[]} blocks @param {Point} origin @param {number} span the widest angle, in radians */
function arrange(blocks, [originX, originY], span) {
  let [radius, front, rest] = [INNER_RADIUS, 4.5, blocks];
  while (rest.length > 0) {
    const first = rest[0].section;
    const angleOf = (/** @type {Loose} */ block) => 2 * Math.atan((block.width + GAP) / 2 / radius);
    let angle = 0;
    const end = rest.findIndex((block, place) => {
      angle += angleOf(block);
      return place > 0 && (angle > span || !(areEqual(block.section, first) || stemOf(block.section) === stemOf(first)));
    });
    const ring = end < 0 ? rest : rest.slice(0, end);
    // Up to four blocks of equal rank are a theatre's left, centre and right, so they form a straight line.
    const isLine = ring.length === 1 || (ring.length <= 4 && ring.every(({ section }) => areEqual(section, first)));
    const stepOf = isLine ? (/** @type {Loose} */ block) => block.width + GAP : angleOf;
    let along = -ring.reduce((all, block) => all + stepOf(block), 0) / 2;
    const corners = leftToRight(ring).flatMap((block) => {
      const middle = along + stepOf(block) / 2;
      along += stepOf(block);
      const [sin, cos] = isLine ? [0, 1] : [Math.sin(middle), Math.cos(middle)];
      const [x0, y0] = isLine ? [middle, front] : [radius * sin, radius * cos];
      const turned = (/** @type {Point} */ [x, y]) => [originX + x0 + x * cos + y * sin, originY + y0 - x * sin + y * cos];
      block.parts.forEach((part) => move(part, turned));
      block.title = turned([0, -0.9]);
      return cornersOf([-block.width / 2, 0, block.width / 2, block.depth]).map(turned);
    });
    radius = Math.max(radius, ...corners.map(([x, y]) => Math.hypot(x - originX, y - originY) + GAP));
    front = Math.max(front, ...corners.map(([, y]) => y - originY + GAP));
    rest = rest.slice(ring.length);
  }
}

/** The distance between adjacent seats, in plan coordinates. @param {Venue} venue */
function pitchOf(venue) {
  const steps = venue.sections.flatMap(({ rows }) =>
    rows.flatMap(({ kind, seats: [one, next] }) => (kind !== "standing" && one?.point && next?.point ? [Math.hypot(one.point[0] - next.point[0], one.point[1] - next.point[1])] : [])),
  );
  return steps.sort((a, b) => a - b)[steps.length >> 2] || USUAL_PITCH;
}

/** The part of a row that has coordinates in the seating plan. @param {Row} row @param {(point: Point) => Point} scaled @returns {Part} */
function drawnOf(row, scaled) {
  const seats = row.seats.filter((seat) => seat.point);
  seats.forEach((seat) => ([seat.x, seat.y] = scaled(seat.point ?? [])));
  const shape = row.outline.length > 2 ? row.outline.map(scaled) : [];
  if (row.kind !== "standing" || seats.length + shape.length === 0) {
    return { row, seats, shape };
  }
  return { row, seats: row.seats, shape: shape.length > 0 ? shape : cornersOf(boxOf(seats.map(pointOf), 1.5)) };
}

/** Enough of a part's points to determine its extent. @param {Part} part */
function pointsOf({ row, seats, shape }) {
  const isStraight = row.kind === "seats" && seats.length > 2 && !seats[0].point;
  return row.kind === "standing" ? shape : [...shape, ...(isStraight ? [seats[0], seats[seats.length - 1]] : seats).map(pointOf)];
}

/** @param {{section: Section, parts: Part[], title?: Point}} placed @param {(seat: Seat) => boolean} isDrawn @returns {Block[]} empty if no seat is drawn */
function finish({ section, parts: all, title }, isDrawn) {
  const parts = all.map((part) => ({ ...part, seats: part.seats.filter(isDrawn) })).filter(({ seats }) => seats.length > 0);
  const seated = parts.filter(({ row }) => row.kind !== "standing");
  for (const part of parts.filter(({ row }) => row.kind === "standing")) {
    const [x, y] = middleOf(boxOf(part.shape));
    part.seats.forEach((seat) => Object.assign(seat, { x, y }));
  }
  const seats = seated.flatMap((part) => part.seats);
  const hull = hullOf(hullOf(seated.flatMap(pointsOf)).flatMap((point) => around(point, 0.8, 8)));
  // A plan's tables may surround another area. Put their section's name at the first table, so that it does not seem to label that area.
  const isScattered = seated.length > 0 && seated.every(({ row, seats: [first] }) => row.kind === "table" && first.point);
  const own = isScattered ? boxOf(pointsOf(seated[0]), 0.6) : boxOf(hull);
  const box = boxOf([...hull, ...parts.flatMap(({ shape }) => shape)]);
  return parts.length === 0 ? [] : [{ section, parts, seats, hull, isScattered, box, title: title ?? [middleOf(own)[0], own[1] - 0.5], prices: pricesOf(seats) }];
}

/** Sets each seat's `x` and `y`, and returns the floors to draw. @param {Venue} venue @param {(seat: Seat) => boolean} isDrawn @returns {Floor[]} */
export function floorsOf(venue, isDrawn) {
  const pitch = pitchOf(venue);
  const scaled = (/** @type {Point} */ [x, y]) => [x / pitch, y / pitch];
  const names = new Set(venue.sections.flatMap(({ rows }) => rows.map((row) => row.floor)));
  const floors = [...names].map((name) => {
    const own = venue.landmarks.filter(({ floor, outline }) => (floor ?? name) === name && outline.length > 0);
    const landmarks = own.map(({ label, outline }) => ({ label, shape: outline.map(scaled) }));
    /** @type {{section: Section, parts: Part[]}[]} */
    const drawn = [];
    /** @type {Loose[]} */
    const loose = [];
    for (const section of venue.sections) {
      const parts = section.rows.filter((row) => row.floor === name).map((row) => drawnOf(row, scaled));
      const others = parts.filter(({ row, seats }) => seats.length < row.seats.length).map(({ row }) => ({ row, seats: row.seats.filter((seat) => !seat.point), shape: [] }));
      drawn.push({ section, parts });
      others.length > 0 && loose.push(formBlock(section, others));
    }
    const points = [...landmarks.flatMap(({ shape }) => shape), ...drawn.flatMap(({ parts }) => parts.flatMap(pointsOf))];
    if (points.length === 0) {
      landmarks.push({ label: t("Stage"), shape: cornersOf([-6, -1.5, 6, 1.5]) });
      arrange(loose, [0, 0], SPAN_RADIANS);
    } else {
      const plan = boxOf(points);
      arrange(loose, [middleOf(plan)[0], plan[3] - 1], SPAN_RADIANS / 2);
    }
    const blocks = [...drawn, ...loose].flatMap((block) => finish(block, isDrawn));
    return { name, blocks, landmarks, box: boxOf([...blocks.flatMap(({ box }) => cornersOf(box)), ...landmarks.flatMap(({ shape }) => shape)], 1) };
  });
  return floors.filter(({ blocks }) => blocks.length > 0);
}

/** Hit test: the block and the seat at a point. For a table or a standing area, returns one of its places. @param {Floor} floor @param {Point} point */
export function findAt({ blocks }, point) {
  const [x, y] = point;
  const near = blocks.filter(({ box }) => x >= box[0] && y >= box[1] && x <= box[2] && y <= box[3]);
  /** @type {{block?: Block, seat?: Seat}} */
  let found = {};
  let least = 0.75;
  for (const block of near) {
    for (const seat of block.seats) {
      const distance = Math.hypot(seat.x - x, seat.y - y);
      if (distance < least) {
        [found, least] = [{ block, seat }, distance];
      }
    }
  }
  for (const block of found.seat ? [] : near) {
    const part = block.parts.find(({ row, shape }) => row.kind !== "seats" && isInside(point, shape));
    if (part) {
      return { block, seat: part.seats.find((seat) => seat.state === "available") ?? part.seats[0] };
    }
  }
  return found.seat ? found : { block: near.find(({ hull }) => isInside(point, hull)) };
}
