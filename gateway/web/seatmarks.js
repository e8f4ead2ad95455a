/** How seats and prices look on the seat map and in its legend. */
/** @import { Kind } from "./seatmap.js" */

/** Colours by theme; the marks' shapes differ as well. */
const THEMES = {
  light: { available: "#0072b2", held: "#b45f00", sold: "#9a9ca8", picked: "#16171d", mine: "#b0125b", ticket: "#05603a", ink: "#16171d", dim: "#585b69", sold_block: "#ececf1", line: "#b9bccb", stage: "#2a2b38", on: "#ffffff", flash: "#e69f00", focus: "#d55e00" },
  dark: { available: "#56b4e9", held: "#f0a33a", sold: "#5d6172", picked: "#f6f6fb", mine: "#ff8fc0", ticket: "#7ee2a8", ink: "#f1f1f6", dim: "#a9adbd", sold_block: "#23252f", line: "#4a4e60", stage: "#3a3d4e", on: "#14151c", flash: "#f5c542", focus: "#ffb37a" },
};

/** Sections by what they cost, the dearest first; those after the last share its colour. */
const PRICES = {
  light: ["#f9d3c0", "#fbe7a8", "#cfe9c4", "#c6e0f5", "#ddd2f3", "#e6e6ec"],
  dark: ["#5c3324", "#54460f", "#274a26", "#1b4263", "#41346a", "#33353f"],
};

export const darkTheme = matchMedia("(prefers-color-scheme: dark)");
export const theme = () => (darkTheme.matches ? THEMES.dark : THEMES.light);

export const contextOf = (/** @type {HTMLCanvasElement} */ canvas) => /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));

/** The colour of a price on the map. @param {number} rank */
export function priceColour(rank) {
  const colours = darkTheme.matches ? PRICES.dark : PRICES.light;
  return colours[Math.min(rank, colours.length - 1)];
}

/**
 * One mark of `size` pixels: a disc, a ring, a cross, a disc with a tick, a square with a tick, a star.
 * @param {HTMLCanvasElement} canvas
 * @param {Kind} kind
 * @param {number} size
 */
export function drawMark(canvas, kind, size) {
  const context = contextOf(canvas);
  const colours = theme();
  const [middle, radius] = [size / 2, size * 0.4];
  context.fillStyle = colours[kind];
  context.strokeStyle = colours[kind];
  context.lineWidth = Math.max(1, size * 0.13);
  context.lineCap = "round";
  context.beginPath();
  if (kind === "held") {
    context.arc(middle, middle, radius * 0.85, 0, 2 * Math.PI);
    context.stroke();
  } else if (kind === "sold") {
    const arm = radius * 0.55;
    context.moveTo(middle - arm, middle - arm);
    context.lineTo(middle + arm, middle + arm);
    context.moveTo(middle + arm, middle - arm);
    context.lineTo(middle - arm, middle + arm);
    context.stroke();
  } else if (kind === "mine" || kind === "ticket") {
    context.roundRect(middle - radius, middle - radius, 2 * radius, 2 * radius, size * 0.14);
    context.fill();
  } else {
    context.arc(middle, middle, radius, 0, 2 * Math.PI);
    context.fill();
  }
  if (size >= 9 && (kind === "picked" || kind === "mine" || kind === "ticket")) {
    context.beginPath();
    context.strokeStyle = colours.on;
    if (kind === "ticket") {
      context.moveTo(middle, middle - radius * 0.55);
      context.lineTo(middle, middle + radius * 0.55);
      context.moveTo(middle - radius * 0.55, middle);
      context.lineTo(middle + radius * 0.55, middle);
    } else {
      context.moveTo(middle - radius * 0.5, middle);
      context.lineTo(middle - radius * 0.1, middle + radius * 0.4);
      context.lineTo(middle + radius * 0.55, middle - radius * 0.4);
    }
    context.stroke();
  }
}
