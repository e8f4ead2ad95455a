/** What the queue tells a visitor: one state with its reason, and what they can do. */
/** @import { FoundPlace, QueueMarker } from "../../../../client/npm/calls.js" */
/** @typedef {[kind: "info" | "good" | "bad", text: string, note: string]} Words */
import { serverClock, spokenDuration } from "../../common/countdown.js";
import { locale, t } from "../../common/language.js";
import { moment } from "../../common/times.js";

/** The states in which a new visitor cannot join. */
export const CLOSED = new Set(["cancelled", "ended", "sold_out"]);
/** The states in which a pass holds no seats. The grid renews it meanwhile, unless the on-sale is over. */
export const HALTED = new Set([...CLOSED, "stopped", "not_started"]);

const REJOIN = t("You can join again at the back of the queue.");

/** The places that have ended. @type {Record<string, Words | undefined>} */
const ENDS = {
  bought: ["good", t("✓ You have your tickets."), t("To buy more tickets, join the queue again.")],
  expired: ["bad", t("✕ Your time ran out, and your turn went to the next person."), REJOIN],
  left: ["info", t("You left the waiting room."), REJOIN],
  given_back: ["info", t("You gave up your turn."), REJOIN],
};

/** Whether a place waits or has its turn. @param {FoundPlace | null} place */
export const isAlive = (place) => place !== null && !ENDS[place.state];

/** @param {number} count @param {"minute" | "hour"} unit */
const inUnits = (count, unit) => count.toLocaleString(locale, { style: "unit", unit });

/** @param {number} seconds */
function about(seconds) {
  if (seconds < 60) {
    return t("under 1 min");
  }
  return seconds < 5_400 ? inUnits(Math.ceil(seconds / 60), "minute") : inUnits(Math.round(seconds / 3_600), "hour");
}

/** An estimate, no more exact than it is. @param {[number, number]} wait */
export function waitText([shortest, longest]) {
  const [from, to] = [about(shortest), about(longest)];
  return from === to ? to : shortest < 60 ? t("up to {time}", { time: to }) : `${from} – ${to}`;
}

/** Why the queue stands still; undefined if it moves or awaits its draw. @param {QueueMarker} marker @returns {string | undefined} */
function reasonOf({ state }) {
  /** @type {Record<string, string>} */
  const reasons = {
    cancelled: t("This event is cancelled."),
    ended: t("Ticket sales have ended."),
    sold_out: t("Sorry, this event is sold out."),
    stopped: t("The organiser has stopped ticket sales. The queue continues if they resume."),
    not_started: t("Ticket sales have not started yet."),
    sealed: t("The list is closed. The draw starts as soon as the organiser reveals the secret."),
    paused: t("The queue is paused."),
    payments: t("The queue is paused until our payment provider responds again."),
    seats_held: t("All remaining seats are in other customers' baskets. The queue continues if some are released."),
  };
  return reasons[state];
}

/**
 * @param {QueueMarker} marker
 * @param {FoundPlace | null} place
 * @param {{isSaved: boolean, hasLeft: boolean}} known whether the browser has stored the place's credential, and the visitor left on this page
 * @returns {Words}
 */
export function wordsOf(marker, place, { isSaved, hasLeft }) {
  const [reason, isClosed, end] = [reasonOf(marker), CLOSED.has(marker.state), place && ENDS[place.state]];
  const time = marker.opens_at ? moment(marker.opens_at, serverClock.now()) : "";
  const start = marker.state === "not_started" && time ? t("Sales start: {time}", { time }) : "";
  if (isClosed && reason) {
    const note = marker.state === "sold_out" && isAlive(place) ? t("You keep your position in case tickets are returned.") : "";
    return end && place?.state === "bought" && marker.state !== "cancelled" ? [end[0], end[1], ""] : ["bad", reason, note];
  }
  if (end?.[0] === "info" && !hasLeft) {
    return ["info", t("You left the queue, or the organiser removed your position."), REJOIN];
  }
  if (end) {
    return end;
  }
  if (place === null && marker.state === "gathering") {
    const joined = marker.waiting > 0 ? t("{count} people have joined so far.", { count: marker.waiting }) : "";
    return ["info", t("Queue positions are drawn at random among all who have joined by {time}.", { time }), `${t("Joining earlier does not improve your position.")} ${joined}`];
  }
  if (place === null) {
    const waiting = marker.waiting > 0 ? t("{count} people are in the queue.", { count: marker.waiting }) : t("The queue is empty.");
    return ["info", reason ?? t("Tickets are sold through a queue. Join it to get your position."), `${start} ${waiting}`];
  }
  if (place.state === "admitted") {
    const turn = t("Reserve your seats before the time runs out. You can still pay for them afterwards.");
    return reason && HALTED.has(marker.state) ? ["info", reason, `${start} ${t("You keep your turn.")}`] : ["good", t("✓ It is your turn. Choose your seats now."), turn];
  }
  const kept = isSaved ? t("You keep your position in this browser, even if you close this page or log in.") : t("Keep this page open: this browser cannot save your position.");
  const note = `${start} ${kept} ${t("When it is your turn, you have {time} to choose seats.", { time: spokenDuration(marker.pass_seconds * 1_000) })}`;
  const early = t("You are early. Queue positions are drawn at random among all who are here at {time}.", { time });
  return ["info", reason ?? (marker.state === "gathering" ? early : t("You are in the queue.")), note];
}
