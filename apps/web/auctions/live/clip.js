/** A live lot's clip, with its steps replayed beside it at the times that the log has for them. */
/**
 * @import { LotPage } from "../../../../client/npm/calls.js"
 * @import { Span } from "./clipparts.js"
 * @typedef {{time: number, text: string, price: string, row: HTMLElement}} Entry
 */
import { lotAddress } from "../addresses.js";
import { gapsOf, partsOf, periodsOf, readPart, readSpans } from "./clipparts.js";
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { show as money } from "../../common/money.js";
import { at, codeOf, failureText, grid, idInAddress, make, say, setTitle, show, startPage } from "../../common/page.js";
import { asked } from "../../common/paging.js";
import { writeAmount } from "./ringboard.js";
import { stepPrice, stepText } from "./ringwords.js";
import { clockTime, day } from "../../common/times.js";
import { pause } from "./webrtc.js";

const SECOND_MS = 1_000;
/** The media server writes its recording about once a second. */
const WRITTEN_AFTER_MS = 1_500;

const [saleId, video] = [idInAddress(), at("clip-video")];
const { signal } = new AbortController();
/** @type {Entry[]} */
let entries = [];
/** @type {Span[]} */
let parts = [];
let clipUrl = "";
/** The part in the video element, and the one that was asked for last. */
let [playing, wanted] = [-1, -1];
/** The wanted part and the one after it. @type {Map<number, Promise<Blob>>} */
const blobs = new Map();

/** @param {number} time */
function replayTo(time) {
  const current = entries.findLast((entry) => entry.time <= time);
  for (const entry of entries) {
    entry.row.classList.toggle("ahead", entry.time > time);
    entry.row.ariaCurrent = entry === current ? "step" : null;
  }
  if (current && at("clip-steps").dataset.time !== String(current.time)) {
    at("clip-steps").dataset.time = String(current.time);
    at("clip-steps").scrollTop = current.row.offsetTop - at("clip-steps").clientHeight / 2;
  }
  write(at("clip-step"), current?.text ?? "");
  writeAmount(at("clip-price"), current?.price || "–");
}

function followVideo() {
  playing >= 0 && playing === wanted && replayTo(parts[playing].from + video.currentTime * SECOND_MS);
}

/** `timeupdate` fires only four times a second, which would show a bid visibly late. */
function followFrames() {
  followVideo();
  video.paused || requestAnimationFrame(followFrames);
}

/** @param {number} place */
function blobOf(place) {
  const blob = blobs.get(place) ?? readPart(clipUrl, parts[place], signal);
  blobs.set(place, blob);
  blob.catch(() => blobs.delete(place));
  return blob;
}

/** @param {number} place @param {number} offsetMs @param {boolean} isPlaying */
async function playPart(place, offsetMs, isPlaying) {
  wanted = place;
  try {
    if (place !== playing) {
      const blob = await blobOf(place);
      if (place !== wanted) {
        return;
      }
      URL.revokeObjectURL(video.src);
      video.src = URL.createObjectURL(blob);
      playing = place;
      [...blobs.keys()].forEach((other) => other === place + 1 || blobs.delete(other));
      place + 1 < parts.length && void blobOf(place + 1);
    }
    video.currentTime = offsetMs / SECOND_MS;
    say(at("clip-note"), "info", "");
    write(at("clip-part"), parts.length > 1 ? t("Part {number} of {all}", { number: place + 1, all: parts.length }) : "");
    // If the browser refuses, its play button remains.
    isPlaying && video.play().catch(() => {});
  } catch {
    wanted = playing;
    say(at("clip-note"), "error", t("The recording cannot be loaded right now. Please try again later."));
  }
}

/** A time without video leads to the start of the next part. @param {number} time */
function seek(time) {
  const next = parts.findIndex(({ to }) => time < to);
  if (next < 0) {
    video.pause();
    replayTo(time);
  } else {
    // The extra millisecond keeps a rounded position from falling before the step.
    void playPart(next, Math.max(0, time + 1 - parts[next].from), !video.paused);
  }
}

/** @param {LotPage} page @returns {Entry[]} */
function stepEntries({ steps, now }) {
  const lastHammer = steps.find(({ event }) => event === "ended");
  const isFinal = steps[0] === lastHammer;
  return steps.toReversed().filter(({ event }) => event !== "added").map((step) => {
    const [time, text] = [Date.parse(step.at), stepText(step, step === lastHammer && isFinal ? now.state === "sold" : undefined)];
    const cells = [make("time", { datetime: step.at }, clockTime(time)), make("span", { class: "who" }, text), make("span", { class: "amount" }, stepPrice(step))];
    const row = make("li", { "data-event": step.event, class: step.is_undone ? "ring-undone" : "" }, make("button", { type: "button", click: () => seek(time) }, ...cells));
    return { time, text, price: step.price ? money(step.price) : "", row };
  });
}

/** @param {Span} gap @returns {Entry} */
function gapEntry({ from, to }) {
  const text = t("The video was interrupted from {from} to {to}.", { from: clockTime(from), to: clockTime(to) });
  return { time: from, text, price: entries.findLast(({ time }) => time <= from)?.price ?? "", row: make("li", { class: "clip-gap" }, text) };
}

/** @param {Entry[]} more */
function addEntries(more) {
  entries = [...entries, ...more].sort((one, other) => one.time - other.time);
  at("clip-steps").replaceChildren(...entries.map(({ row }) => row));
  replayTo(Infinity);
}

/** @param {LotPage} page */
async function loadClip({ steps, now }) {
  const periods = periodsOf(steps.toReversed(), grid.serverNow());
  const { server } = now.live && periods.length > 0 ? await grid.call("video", { sale_id: saleId, ring: now.live.ring }) : {};
  if (server) {
    clipUrl = `${server.clip_url}&lot=${now.lot}`;
    await pause(periods[periods.length - 1].to + WRITTEN_AFTER_MS - grid.serverNow(), signal);
    const spans = await Promise.all(periods.map((period) => readSpans(server.recordings_url, period, signal)));
    parts = spans.flat().flatMap(partsOf);
    parts.length > 0 && addEntries(periods.flatMap((period, place) => gapsOf(period, spans[place])).map(gapEntry));
  }
  show(video, parts.length > 0);
  parts.length > 0 ? await playPart(0, 0, false) : say(at("clip-note"), "info", t("There is no recording of this lot."));
}

async function start() {
  const page = await grid.call("lot", { sale_id: saleId, lot: /^[1-9]\d{0,5}$/.test(asked("lot")) ? Number(asked("lot")) : 1 });
  const title = `${t("Lot {label}", { label: page.about.label })}: ${page.about.title}`;
  setTitle(title);
  write(at("clip-title"), title);
  write(at("clip-day"), day(page.now.ends_at));
  at("clip-lot").href = lotAddress(saleId, page.now.lot);
  addEntries(stepEntries(page));
  show(at("clip-view"), true);
  at("main").ariaBusy = "false";
  say(at("clip-note"), "info", t("One moment…"));
  await loadClip(page).catch(() => say(at("clip-note"), "error", t("The recording cannot be loaded right now. Please try again later.")));
}

startPage();
video.addEventListener("play", followFrames);
["timeupdate", "loadeddata"].forEach((kind) => video.addEventListener(kind, followVideo));
video.addEventListener("ended", () => (playing + 1 < parts.length ? void playPart(playing + 1, 0, true) : replayTo(Infinity)));
video.addEventListener("error", () => say(at("clip-note"), "error", t("This browser cannot play the recording.")));
start().catch((error) => {
  at("main").ariaBusy = "false";
  say(at("problem"), "error", ["not_found", "bad_request"].includes(codeOf(error)) ? t("This auction was not found.") : failureText(error));
});
