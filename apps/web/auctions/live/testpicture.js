/** A test picture with the grid's clock, in digits and as a bar code, for checking the delay of a stream and the timing of a clip. */
import { t } from "../../common/language.js";
import { grid, make } from "../../common/page.js";
import { clockTime } from "../../common/times.js";

const [WIDTH, HEIGHT] = [640, 360];
const FRAMES_PER_S = 15;
/** The bottom of the picture has the lowest bits of the Unix time in ms, the highest first. White is 1. */
const [CODE_BITS, CODE_HEIGHT] = [32, 40];
const COLOURS = ["#e69f00", "#56b4e9", "#009e73", "#f0e442", "#0072b2", "#d55e00", "#cc79a7", "#ffffff"];

/** @param {CanvasRenderingContext2D} context */
function draw(context) {
  const now = Math.round(grid.serverNow());
  const fill = (/** @type {string} */ colour, /** @type {[number, number, number, number]} */ box) => {
    context.fillStyle = colour;
    context.fillRect(...box);
  };
  fill("#16171d", [0, 0, WIDTH, HEIGHT]);
  const [stripe, cell] = [WIDTH / COLOURS.length, WIDTH / CODE_BITS];
  COLOURS.forEach((colour, place) => fill(colour, [place * stripe, 0, stripe, 70]));
  [...(now % 2 ** CODE_BITS).toString(2).padStart(CODE_BITS, "0")].forEach((bit, place) => fill(bit === "1" ? "#fff" : "#000", [place * cell, HEIGHT - CODE_HEIGHT, cell, CODE_HEIGHT]));
  fill("#fff", [0, 280, (WIDTH * (now % 1_000)) / 1_000, 8]);
  context.textAlign = "center";
  context.font = "32px sans-serif";
  context.fillText(t("Test picture"), WIDTH / 2, 135);
  context.font = "bold 84px monospace";
  context.fillText(`${clockTime(now)}.${Math.floor(now / 100) % 10}`, WIDTH / 2, 235);
}

/** @returns {{stream: MediaStream, stop: () => void}} */
export function startTestPicture() {
  const canvas = make("canvas", { width: WIDTH, height: HEIGHT });
  const context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  // A background tab's own timers fire once a second at most, but a worker's keep their pace.
  const ticker = new Worker("/web/frameticker.js");
  ticker.addEventListener("message", () => {
    draw(context);
    ticker.postMessage(FRAMES_PER_S);
  });
  ticker.postMessage(FRAMES_PER_S);
  return { stream: canvas.captureStream(), stop: () => ticker.terminate() };
}
