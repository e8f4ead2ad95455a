/** The event's hall for staff: seat names and seat pickers, kept in sync with the layout and the seat states. */
/** @import { Subscription } from "../../../../client/npm/spacegrid.js" */
/** @import { Hall, Seat } from "../hall/venue.js" */
import { eventId, stand } from "./boxstand.js";
import { HallPicker } from "../hall/hallpicker.js";
import { grid } from "../../common/page.js";
import { seatName } from "../../payments/paying.js";
import { seatsWords, seatWords } from "../hall/seatwords.js";
import { Venue } from "../hall/venue.js";

/** The counter's picker and the picker for seat changes. @type {HallPicker[]} */
const pickers = [];
/** The layout only, without seat states. */
let venue = new Venue({ sections: [], currency: "" });
/** @type {Subscription | null} */
let watching = null;
/** Identifies the layout that is loaded or being loaded. */
let shown = "";
let showing = Promise.resolve();

/** Whether staff can assign the seat: it is available or held back. @param {Seat} seat from a picker */
export const isToBeHad = ({ state, use }) => state === "available" || (state === "kept" && use === "held_back");

async function load() {
  const { hall_version: version, about } = stand.office.show;
  /** @type {Pick<Hall, "sections">} */
  const { sections } = await grid.get(`/v1/events/${eventId}/layout?version=${version}`);
  const hall = { sections, landmarks: about.landmarks ?? [], currency: stand.event.currency };
  venue = new Venue(hall);
  if (pickers.length === 0) {
    return;
  }
  pickers.forEach((picker) => picker.show(hall));
  // Resubscribe, because a newly drawn plan needs a snapshot of the seat states.
  watching?.close();
  watching = grid.watchSeatMap(eventId, {
    onSnapshot: (data) => pickers.forEach((picker) => picker.view.setStates(data.sections)),
    onEvent: (type, data) => pickers.forEach((picker) => picker.view.applySeatUpdate(type, data)),
  });
}

/** Resolves once seat names and pickers match the current layout. */
export function followHall() {
  const { hall_version: version, about } = stand.office.show;
  const wanted = JSON.stringify([pickers.length, version, about.landmarks]);
  if (shown !== wanted) {
    shown = wanted;
    showing = showing.then(load, load).catch((error) => {
      shown = "";
      throw error;
    });
  }
  return showing;
}

/** Creates a picker, which is empty until `followHall` runs. @param {HTMLElement} element @param {{most: number, wholeTables?: boolean, onChange: (labels: string[]) => void}} options */
export function newHall(element, options) {
  const picker = new HallPicker(element, { canSelect: isToBeHad, seatsOnly: true, ...options });
  pickers.push(picker);
  return picker;
}

/** The display name of a seat, a table seat or a standing place. @param {string} label */
export function placeName(label) {
  const seat = venue.seat(label);
  return seat ? seatWords(seat) : seatName(label);
}

/** A compact description of several seats. @param {string[]} labels */
export function placesName(labels) {
  const seats = labels.flatMap((label) => venue.seat(label) ?? []);
  return seats.length === labels.length ? seatsWords(seats) : labels.map(placeName).join("; ");
}

/** @param {string} text */
const loosely = (text) => text.toLowerCase().split(/[\s,/\u2010-]+/).filter(Boolean).join(" ");

/** Resolves typed text to a seat label, ignoring case and accepting spaces, commas, slashes or hyphens as separators. @param {string} text */
export function typedLabel(text) {
  const wanted = loosely(text);
  const sections = venue.sections.filter(({ name }) => wanted.startsWith(loosely(name)));
  return (venue.seat(text.trim()) ?? sections.flatMap(({ seats }) => seats).find(({ label }) => loosely(label) === wanted))?.label;
}
