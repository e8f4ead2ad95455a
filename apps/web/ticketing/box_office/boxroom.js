/** The organiser's waiting room tab: creating the room, controlling it, showing its status and verifying its draw. */
/** @typedef {import("../../../../client/npm/spacegrid.js").WaitingRoom & Record<"rate_per_minute" | "passes_open" | "passes_open_max" | "admitted" | "bought" | "expired" | "given_back" | "left", number>} Room */
/** @import { CheckoutQueue } from "../../../../client/npm/calls.js" */
import { paceNote, queueFigures, readQueue } from "./boxqueue.js";
import { done, eventId, figure, number, redraw, stand, tell, trying } from "./boxstand.js";
import { checkDraw, sealOf } from "../queue/draw.js";
import { beside, folded, textField, timeField, wholeField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { at, grid, make } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { fromField, when } from "../../common/times.js";

const PATH = `/v1/events/${eventId}/waiting-room`;
/** The server's limits, and the defaults of `grid waitingroom create`. */
const RATE = { most: 240_000, usual: 600 };
const PASS_SECONDS = { most: 86_400, usual: 600 };
const PASSES_PERCENT = { least: 100, most: 1_000 };
const ENTRIES_MAX = 500_000;
const SECRET_DIGITS = 64;

const rateField = (/** @type {number} */ rate) => wholeField("rate", t("Admissions per minute"), rate, [1, RATE.most]);

/** @param {string} hint */
function secretField(hint) {
  const field = textField("secret", t("Your draw secret"), "", { max: SECRET_DIGITS, hint });
  field.parse = (text) => (/^[0-9a-f]{64}$/i.test(text) ? text.toLowerCase() : field.refuse(t("Please enter 64 characters from 0 to 9 and a to f.")));
  return field;
}

function create() {
  const rate = rateField(RATE.usual);
  const opens = timeField("opens", t("Time of the draw"), undefined, { hint: t("If empty, the draw is held when sales start.") });
  opens.parse = (text) => fromField(text, stand.event.time_zone) ?? opens.refuse(t("Please fill in this field."));
  const pass = wholeField("pass", t("Time to choose seats (seconds)"), PASS_SECONDS.usual, [1, PASS_SECONDS.most]);
  const passes = wholeField("passes", t("Customers admitted at once, as a percentage of those the remaining seats can serve"), PASSES_PERCENT.least, [PASSES_PERCENT.least, PASSES_PERCENT.most]);
  const entries = wholeField("entries", t("Waiting room capacity"), ENTRIES_MAX, [1, ENTRIES_MAX]);
  const secret = secretField(t("Only if you want to keep the draw secret yourself: 64 random hexadecimal digits. The draw cannot be held without them."));
  return askFirst({
    title: t("Add a waiting room to this event?"),
    text: t("Customers will only be able to choose seats when it is their turn. The waiting room cannot be removed."),
    parts: [beside(rate), opens.element, folded(t("More settings"), pass.element, passes.element, entries.element, secret.element)],
    yes: t("Create waiting room"),
    deed: async () => {
      const own = secret.read();
      const terms = { rate_per_minute: rate.needed(), opens_at: opens.read(), pass_seconds: pass.needed(), oversubscription_percent: passes.needed(), entries_max: entries.needed() };
      await grid.post(PATH, { ...terms, commitment: own && sealOf(own) });
      done(t("Saved."));
    },
  });
}

/** @param {Room} room */
function open({ phase, entries, left }) {
  const secret = phase === "sealed" ? secretField(t("The secret that you entered when you created the waiting room.")) : null;
  return askFirst({
    title: t("Hold the draw now?"),
    text: t("{count} people are taking part. Later arrivals join the back of the queue.", { count: entries - left }),
    parts: [secret?.element ?? null],
    yes: t("Draw now"),
    deed: async () => {
      await grid.post(`${PATH}/open`, { secret: secret?.needed() });
      done(t("Saved."));
    },
  });
}

/** @param {Room} room */
function changeRate({ rate_per_minute: before }) {
  const rate = rateField(before);
  const deed = async () => {
    if (rate.needed() === before) {
      return tell("info", t("Nothing was changed."));
    }
    await grid.post(`${PATH}/rate`, { rate_per_minute: rate.needed() });
    done(t("Saved."));
  };
  return askFirst({ title: t("Change admission rate"), parts: [rate.element], yes: t("Save"), deed });
}

/** @param {"pause" | "resume"} step */
async function run(step) {
  await grid.post(`${PATH}/${step}`, undefined);
  done(step === "pause" ? t("Admission is paused.") : t("Admission has resumed."));
}

/** @param {Room} room */
async function check({ commitment }) {
  const { people, wrong } = await checkDraw(eventId, { get: (path) => grid.get(path), commitment, own: null, onProgress: () => {} });
  tell(wrong.length > 0 ? "error" : "good", wrong.join(" ") || t("The order of {count} people matches the draw.", { count: people }));
}

/** @param {string} key @param {string} text @param {() => Promise<unknown>} action */
function button(key, text, action) {
  return make("button", { id: `room-${key}`, type: "button", class: ["create", "open"].includes(key) && "primary", "data-key": key, click: () => trying(action) }, text);
}

/** @param {Room} room @param {CheckoutQueue | null} queue */
function shown(room, queue) {
  const phases = {
    gathering: t("The waiting room is open. Draw: {time}.", { time: when(room.opens_at, stand.event.time_zone) }),
    sealed: t("The list is closed. Enter your secret to hold the draw."),
    open: t("Customers are being admitted in queue order."),
  };
  const stands = [room.paused && room.phase === "open" ? "" : phases[room.phase], room.paused ? t("Admission is paused.") : ""];
  const deeds = [
    room.phase === "open" ? null : button("open", t("Draw now"), () => open(room)),
    button("pause", room.paused ? t("Resume admission") : t("Pause admission"), () => run(room.paused ? "resume" : "pause")),
    button("rate", t("Change admission rate"), () => changeRate(room)),
    room.phase === "open" ? button("check", t("Verify the draw"), () => check(room)) : null,
  ];
  const figures = [
    figure(t("In the queue"), number(room.waiting), t("Joined in total: {number}", { number: number(room.entries) })),
    figure(t("Admissions per minute"), number(room.rate_per_minute), paceNote(queue, room.rate_per_minute)),
    figure(t("Choosing seats"), number(room.passes_open), t("Maximum: {number}", { number: number(room.passes_open_max) })),
    figure(t("Admitted so far"), number(room.admitted)),
    figure(t("Purchased"), number(room.bought)),
    figure(t("Left the queue"), number(room.left + room.given_back), t("Timed out: {number}", { number: number(room.expired) })),
    ...queueFigures(queue),
  ];
  return [
    make("div", { class: "card stack" }, make("h2", { id: "room-stands" }, stands.filter(Boolean).join(" ")), make("div", { class: "row wrap" }, ...deeds)),
    make("dl", { class: "box-figures" }, ...figures),
    make("p", { class: "hint" }, `${t("Fingerprint of the draw, to publish in advance:")} `, make("code", {}, room.commitment)),
  ];
}

function offer() {
  const why = t("For high-demand events: early arrivals get a random queue position, and customers are admitted at the rate you set.");
  const creating = stand.rules.cancelled ? null : make("div", { class: "row" }, button("create", t("Create waiting room"), create));
  return [make("div", { class: "card stack box-narrow" }, make("h2", {}, t("This event has no waiting room")), make("p", { class: "hint" }, why), creating)];
}

export async function lookAtRoom() {
  /** @type {Room | null} */
  const room = stand.event.waiting_room ? await grid.get(PATH) : null;
  const queue = room && (await readQueue());
  redraw(at("panel-room"), [room, queue, stand.rules], () => (room ? shown(room, queue) : offer()));
}
