/** The look of seats and prices on the seat map and in its legend. Only the price relies on colour, and it is also given as text. */
/** @import { Seat } from "./venue.js" */
/**
 * @typedef {"picked" | "mine" | "ticket"} Mark the visitor has selected, holds or has bought the seat
 * @typedef {Seat["state"] | Mark | "taken_out"} Kind
 * @typedef {"" | "accessible" | "companion" | "poorView"} Sign
 */

const THEMES = {
  light: { held: "#767988", sold: "#8b8e9b", kept: "#8b8e9b", taken_out: "#8b8e9b", picked: "#16171d", mine: "#b0125b", ticket: "#05603a", ink: "#16171d", dim: "#585b69", ground: "#f0f0f4", line: "#b9bccb", stage: "#dcdde6", on: "#ffffff", flash: "#e69f00", focus: "#d55e00" },
  dark: { held: "#8d91a3", sold: "#6d7183", kept: "#6d7183", taken_out: "#6d7183", picked: "#f6f6fb", mine: "#ff8fc0", ticket: "#7ee2a8", ink: "#f1f1f6", dim: "#a9adbd", ground: "#23252f", line: "#4a4e60", stage: "#3a3d4e", on: "#14151c", flash: "#f5c542", focus: "#ffb37a" },
};

/** Price colours, highest price first. */
const PRICES = {
  light: ["#0072b2", "#c2480a", "#00805e", "#8a46b4", "#8c7000", "#4d5f80"],
  dark: ["#56b4e9", "#ff9a62", "#3fcf9f", "#cf9ff5", "#e6cf4a", "#a3b4d6"],
};

/** SVG paths for the symbols drawn on seats, in a 24 by 24 box. @type {Record<string, string>} */
const LINES = {
  accessible: "M10.5 6v.1M10.5 8.5v4.5h4l2 4.5M8 11.2a3.8 3.8 0 1 0 5.3 4.6",
  companion: "M12 7.5v9M7.5 12h9",
  poorView: "M5.5 12q6.5-7 13 0q-6.5 7-13 0M7.5 17l9-10",
  picked: "M7.5 12l3.5 4l6-7.5",
  mine: "M7.5 12l3.5 4l6-7.5",
  ticket: "M12 6.5l3.3 10l-8.5-6.2h10.4l-8.5 6.2z",
  sold: "M8 8l8 8M16 8l-8 8",
  kept: "M8 12h8",
};

export const darkTheme = matchMedia("(prefers-color-scheme: dark)");
export const theme = () => (darkTheme.matches ? THEMES.dark : THEMES.light);

export const contextOf = (/** @type {HTMLCanvasElement} */ canvas) => /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));

/** The map colour for a price rank; grey if there is no rank. @param {number | undefined} rank */
export const priceColour = (rank) => (darkTheme.matches ? PRICES.dark : PRICES.light)[rank ?? -1] ?? theme().dim;

/** A seat's most important feature, since there is room for only one symbol. @param {Seat} seat @returns {Sign} */
export const signOf = (seat) => (seat.accessible ? "accessible" : seat.companion ? "companion" : seat.poorView ? "poorView" : "");

/**
 * Renders one seat at `size` pixels: a disc in its price's colour, a ring, a cross, a dash, a tick or a star.
 * @param {{kind: Kind, sign?: Sign, rank?: number}} what
 * @param {number} size
 */
export function markOf({ kind, sign = "", rank }, size) {
  const canvas = document.createElement("canvas");
  canvas.width = canvas.height = size;
  const context = contextOf(canvas);
  context.scale(size / 24, size / 24);
  context.fillStyle = context.strokeStyle = kind === "available" ? priceColour(rank) : theme()[kind];
  context.lineCap = context.lineJoin = "round";
  context.lineWidth = kind === "available" || kind === "taken_out" ? 1.7 : 2.4;
  const isSquare = kind === "mine" || kind === "ticket" || (kind === "available" && (sign === "accessible" || sign === "companion"));
  const isRing = kind === "held" || kind === "taken_out";
  isSquare ? context.roundRect(1.5, 1.5, 21, 21, 4) : context.arc(12, 12, isRing ? 8 : 10.5, 0, 2 * Math.PI);
  if (isRing) {
    context.setLineDash(kind === "held" ? [] : [2, 4]);
    context.stroke();
  } else if (kind !== "sold" && kind !== "kept") {
    context.fill();
    context.strokeStyle = theme().on;
  }
  context.stroke(new Path2D(LINES[kind === "available" ? sign : kind]));
  return canvas;
}
