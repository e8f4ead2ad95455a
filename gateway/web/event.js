/**
 * The seat map of an event and its basket. The map's seats come with the subscription's snapshot and stay live;
 * their names are read once.
 */
/**
 * @import { SaleRules } from "./calls.js"
 * @import { EventDescription, EventEvents, EventLayout, EventSnapshot, SeatState, SectionSeats } from "./spacegrid.js"
 * @import { Kind } from "./seatmap.js"
 * @import { Section } from "./venue.js"
 */
import { locale, t } from "./language.js";
import { askAddress } from "./about.js";
import { announce, at, codeOf, Countdown, duration, failureText, grid, idInAddress, make, say, setTitle, show, startPage } from "./page.js";
import { show as money } from "./money.js";
import { when } from "./times.js";
import { Basket } from "./basket.js";
import { WaitingRoom } from "./queue.js";
import { SeatMap } from "./seatmap.js";
import { drawMark, priceColour } from "./seatmarks.js";
import { Venue } from "./venue.js";

const LAYOUT_DEADLINE_MS = 60_000;
/** @type {[kind: Kind, text: string][]} */
const LEGEND = [
  ["available", t("free")],
  ["held", t("being bought")],
  ["sold", t("sold")],
  ["picked", t("chosen")],
  ["mine", t("held for you")],
  ["ticket", t("your ticket")],
];

const eventId = idInAddress();
at("ask").href = askAddress({ kind: "event", id: eventId });
/** @type {EventDescription | null} */
let event = null;
let isCancelled = false;
/** What the rules said of a move and of the hall's clocks when the event was read for them. */
let shownTiming = "";
/** @type {Venue | null} */
let venue = null;
/**
 * While the names are being read: the last snapshot, and the seats that changed since.
 * @type {{sections: EventSnapshot["sections"], changes: [label: string, state: SeatState][]} | null}
 */
let waiting = null;

/** @param {string} label */
function seatText(label) {
  const seat = venue?.seat(label);
  return seat ? t("{section}, row {row}, seat {seat}", { section: seat.section.name, row: seat.row, seat: seat.number }) : label;
}

const basket = new Basket({
  eventId,
  seatText,
  priceOf: (label) => venue?.seat(label)?.section.price ?? null,
  isFree: (label) => venue?.seat(label)?.state === "available",
  onChange: () => map.setMarks(basket.marks()),
  onHeld: (hold) => {
    const seat = venue?.seat(hold.seats[0]);
    if (seat) {
      map.goTo(seat.section);
    }
  },
  onNotAdmitted: () => queue.load(),
});

const queue = new WaitingRoom({
  eventId,
  onChange: () => {
    basket.admit(!queue.isClosed, queue.place?.pass);
    show(at("best-part"), !queue.isClosed);
    show(at("map-closed"), queue.isClosed);
    showTitle();
  },
});

function showTitle() {
  setTitle([queue.titleMark, event?.name ?? t("Tickets")].filter(Boolean).join(" "));
}

const map = new SeatMap(at("seats"), {
  onSeat: (label) => {
    const seat = venue?.seat(label);
    if (seat) {
      basket.toggle(label, seat.state);
      // The basket has said aloud what came of it.
      showTip(label, seat.section);
    }
  },
  onCursor(label, section) {
    const text = showTip(label, section);
    if (label && map.cursor === label) {
      announce(text);
    }
  },
});

const KIND_TEXT = Object.fromEntries(LEGEND);

/** @param {number} count @param {number} total */
const freeText = (count, total) => t("{count} of {total} seats free", { count, total: total.toLocaleString(locale) });

/** Shows what is under the pointer or the cursor, and returns it. @param {string | null} label @param {Section | null} section */
function showTip(label, section) {
  show(at("seat-tip"), Boolean(section));
  if (!section) {
    return "";
  }
  const mark = label && basket.marks().get(label);
  const text = label
    ? `${seatText(label)} · ${money(section.price)} · ${KIND_TEXT[mark || (venue?.seat(label)?.state ?? "sold")]}`
    : `${section.name} · ${money(section.price)} · ${freeText(section.available, section.labels.length)}`;
  at("seat-tip").textContent = text;
  return text;
}

function showLegend() {
  const ratio = devicePixelRatio || 1;
  at("legend").replaceChildren(
    ...LEGEND.map(([kind, text]) => {
      const canvas = make("canvas", { width: 18 * ratio, height: 18 * ratio, "aria-hidden": "true" });
      drawMark(canvas, kind, 18 * ratio);
      return make("li", {}, canvas, text);
    }),
  );
}

/** What seats cost, in the colours of the map. @param {Venue} venue */
function showPrices(venue) {
  at("prices").replaceChildren(
    ...venue.byPrice.map((sections, rank) => {
      const swatch = make("span", { class: "swatch", "aria-hidden": "true" });
      swatch.style.backgroundColor = priceColour(rank);
      const [most, least] = [money(sections[0].price), money(sections[sections.length - 1].price)];
      const text = most === least ? most : t("{least} to {most}", { least, most });
      return make("li", {}, make("button", { type: "button", class: "quiet", click: () => map.goToAll(sections) }, swatch, text));
    }),
  );
}

const saleClock = new Countdown({ tick: showSale, marksS: [60, 10] });

/** Says that the event does not take place, and why; nothing can be bought. @param {string} [reason] */
function showCancelled(reason) {
  isCancelled = true;
  at("sale-state").textContent = t("Cancelled");
  at("sale-state").className = "badge bad";
  at("main").classList.add("cancelled");
  at("on-sale").textContent = "";
  say(at("missing"), "error", [t("This event is cancelled."), reason, t("Whoever has paid here gets the money back automatically.")].filter(Boolean).join(" "));
}

/** @param {number} leftMs */
function showSale(leftMs) {
  if (isCancelled) {
    return;
  }
  const isOpen = leftMs <= 0;
  const isSoldOut = venue !== null && venue.available === 0;
  const [text, kind] = isOpen ? (isSoldOut ? [t("Sold out"), "bad"] : [t("On sale"), "good live"]) : [t("On sale in {time}", { time: duration(leftMs) }), ""];
  at("sale-state").textContent = text;
  at("sale-state").className = `badge ${kind}`;
  at("best").disabled ||= !isOpen;
  at("hold").disabled ||= !isOpen;
  if (isOpen) {
    at("best").disabled = false;
    at("hold").disabled = false;
    saleClock.at = null;
  }
}

/** @param {Venue} venue */
function showCounts(venue) {
  if (event && Date.parse(event.on_sale_at) <= grid.serverNow()) {
    showSale(0);
  }
  at("available").textContent = freeText(venue.available, venue.total);
  venue.sections.forEach((section, number) => {
    const count = at("sections").children[number]?.querySelector(".free");
    const text = t("{count} seats free", { count: section.available });
    if (count && count.textContent !== text) {
      count.textContent = text;
    }
  });
}

/** @param {Venue} venue */
function showSections(venue) {
  at("sections").replaceChildren(
    ...venue.sections.map((section) =>
      make(
        "li",
        {},
        make(
          "button",
          {
            type: "button",
            click: () => {
              map.enter(section);
              at("seats").focus();
            },
          },
          make("span", {}, section.name),
          make("span", {}, money(section.price)),
          make("span", { class: "hint free" }, ""),
        ),
      ),
    ),
  );
  const options = venue.sections.map((section) => make("option", { value: section.name }, `${section.name} · ${money(section.price)}`));
  at("section").append(...options);
}

/** The names of all seats by their section's. @returns {Promise<Map<string, string[]>>} */
async function readLabels() {
  /** @type {EventLayout} */
  const layout = await grid.get(`/v1/events/${eventId}/layout`, { deadlineMs: LAYOUT_DEADLINE_MS });
  const namesOf = (/** @type {number | string[]} */ seats) => (typeof seats === "number" ? Array.from({ length: seats }, (_, place) => String(place + 1)) : seats);
  return new Map(layout.sections.map(({ name, rows }) => [name, rows.flatMap((row) => namesOf(row.seats).map((seat) => `${name}-${row.name}-${seat}`))]));
}

/** The same from a gateway of an older build, while the grid is upgraded. @param {string[]} names */
async function readEachSection(names) {
  const reading = names.map(async (name) => {
    /** @type {SectionSeats} */
    const seats = await grid.get(`/v1/events/${eventId}/seats/${encodeURIComponent(name)}?read=stale`, { deadlineMs: LAYOUT_DEADLINE_MS });
    return /** @type {[string, string[]]} */ ([name, seats.labels]);
  });
  return new Map(await Promise.all(reading));
}

/** @param {Venue} venue @param {[label: string, state: SeatState][]} seats */
function changeSeats(venue, seats) {
  const changed = seats.filter(([label, state]) => {
    basket.seatChanged(label, state);
    return venue.setSeat(label, state);
  });
  map.flash(changed.map(([label]) => label));
  showCounts(venue);
}

/** @param {EventSnapshot} data */
async function showSnapshot(data) {
  if (venue !== null) {
    const known = venue;
    data.sections.forEach((section, number) => known.setSection(number, section.states));
    map.redraw();
    showCounts(venue);
    void basket.askWhose();
    return;
  }
  const isReading = waiting !== null;
  waiting = { sections: data.sections, changes: [] };
  if (isReading) {
    return;
  }
  try {
    const names = data.sections.map((section) => section.name);
    const labels = await readingLabels.catch((error) => (codeOf(error) === "not_found" ? readEachSection(names) : Promise.reject(error)));
    venue = new Venue(waiting.sections.map((section) => ({ ...section, labels: labels.get(section.name) ?? [] })));
  } catch (error) {
    say(at("missing"), "error", failureText(error));
    return;
  }
  show(at("loading"), false);
  showSections(venue);
  showPrices(venue);
  map.show(venue);
  changeSeats(venue, waiting.changes);
  basket.restore();
  at("main").setAttribute("aria-busy", "false");
}

/** @param {EventDescription} event */
function showEvent(event) {
  showTitle();
  at("name").textContent = event.name;
  at("date").textContent = when(event.starts_at, event.time_zone);
  at("place").textContent = [event.artist, event.venue].filter(Boolean).join(" · ");
  // Why is said with the rules.
  if (event.cancelled && !isCancelled) {
    showCancelled();
  }
}

/** Takes in that the event is cancelled, moved or told by other clocks. @param {SaleRules | null} rules */
async function takeRules(rules) {
  if (rules?.cancelled) {
    showCancelled(rules.cancelled.reason);
  }
  const timing = [rules?.moved?.at, rules?.time_zone].filter(Boolean).join(" ");
  if (timing === shownTiming) {
    return;
  }
  try {
    event = /** @type {EventDescription} */ (await grid.get(`/v1/events/${eventId}`));
    shownTiming = timing;
    showEvent(event);
  } catch (error) {
    say(at("missing"), "error", failureText(error));
  }
}

async function readEvent() {
  try {
    event = /** @type {EventDescription} */ (await grid.get(`/v1/events/${eventId}`));
  } catch (error) {
    say(at("missing"), "error", codeOf(error) === "bad_request" ? t("This is not the address of an event.") : failureText(error));
    at("sale-state").textContent = t("Not found");
    return;
  }
  showEvent(event);
  if (isCancelled) {
    return;
  }
  at("on-sale").textContent = Date.parse(event.on_sale_at) > grid.serverNow() ? t("The sale begins: {time}", { time: when(event.on_sale_at, event.time_zone) }) : "";
  at("quantity").max = String(event.max_seats_per_buyer);
  basket.holdSeconds = event.hold_seconds;
  basket.seatsMax = event.max_seats_per_buyer;
  saleClock.at = event.on_sale_at;
  if (event.waiting_room) {
    void queue.load();
  }
}

/** @type {{[Type in keyof EventEvents]: (data: EventEvents[Type]) => void}} */
const EVENTS = {
  seats_changed: ({ seats }) => {
    venue === null ? waiting?.changes.push(...seats) : changeSeats(venue, seats);
  },
  hold_expired: (data) => basket.holdExpired(data.hold_id),
  queue_position: (data) => queue.changed(data),
  admitted: (data) => queue.changed({ state: "admitted", ...data }),
};

startPage();
const readingLabels = readLabels();
// Whoever needs them says what is wrong.
readingLabels.catch(() => {});
at("seats").ariaRoleDescription = t("Seat map");
showLegend();
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
  showLegend();
  venue && showPrices(venue);
});
at("zoom-in").addEventListener("click", () => map.zoom(1.6));
at("zoom-out").addEventListener("click", () => map.zoom(1 / 1.6));
at("zoom-fit").addEventListener("click", () => map.fit());
void readEvent();
void basket.load();
grid.watchRules(eventId, {
  onSnapshot: takeRules,
  onEvent: (_, { rules }) => takeRules(rules),
  onError: () => {
    // Of a wrong address the seats' topic tells; a gateway of an older build refuses seats of a cancelled event all the same.
  },
});
grid.watchEvent(eventId, {
  onSnapshot: showSnapshot,
  onEvent: (type, data) => EVENTS[type]?.(data),
  onError: (error) => {
    if (error.code !== "not_found" && error.code !== "bad_request") {
      say(at("missing"), "error", failureText(error));
    }
    show(at("loading"), false);
  },
});
