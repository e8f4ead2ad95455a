/** A live page for the parking unit. Each browser tab is one driver. It needs a gateway in mode `trusted` on this machine. */
import { NotFound, Spacegrid, trusted } from "spacegrid-client";

/**
 * @typedef {{name: string, spaces: number, free: number}} Overview
 * @typedef {{reservation_id: string}} ById
 * @typedef {{status: "held" | "confirmed" | "transferring"}} Reservation
 * @typedef {object} Garage The parts of the unit's interface that this page uses.
 * @property {{
 *   hold: {input: {plate: string}, output: ById & {expires_at: number}},
 *   confirm: {input: ById, output: Reservation},
 *   transfer: {input: ById & {to: string}, output: null},
 *   release: {input: ById, output: null},
 * }} commands
 * @property {{find: {input: ById, output: Reservation}}} queries
 * @property {Overview} state
 * @property {{occupancy_changed: Overview, transfer_ended: ById & {is_accepted: boolean}}} events
 */
/** @typedef {Reservation & {id: string, garage: string, plate: string, expiresAt: number}} OwnReservation */

const GARAGES = ["north", "south"];
const TICK_MS = 1000;

sessionStorage.driver ??= crypto.randomUUID();
const grid = new Spacegrid({
  url: new URLSearchParams(location.search).get("gateway") ?? "http://127.0.0.1:7700",
  identity: trusted(sessionStorage.driver),
});

/** The unit has no query that lists a driver's reservations, so the tab stores them. @type {Map<string, OwnReservation>} */
const reservations = new Map(JSON.parse(sessionStorage.reservations ?? "[]"));
const names = new Map(GARAGES.map((id) => [id, id]));

/** @param {string} id @returns {import("spacegrid-client").Entity<Garage>} */
const garage = (id) => grid.entity(`parking/garage/${id}`);

/** @param {string} id */
const otherGarage = (id) => GARAGES[1 - GARAGES.indexOf(id)];

/** @param {string} selector @param {ParentNode} [parent] */
const element = (selector, parent = document) => /** @type {HTMLElement} */ (parent.querySelector(selector));

/** Appends a copy of a template to a list. @param {string} template @param {string} list @param {string} id */
function append(template, list, id) {
  const { content } = /** @type {HTMLTemplateElement} */ (element(template));
  const copy = /** @type {HTMLElement} */ (content.children[0].cloneNode(true));
  copy.id = id;
  return element(list).appendChild(copy);
}

/** @param {string} text @param {"" | "error"} [style] */
function showMessage(text, style = "") {
  Object.assign(element("#message"), { textContent: text, className: style });
}

/** @param {unknown} error */
function showError(error) {
  showMessage(`Error: ${error instanceof Error ? error.message : String(error)}`, "error");
}

/** Runs an action on each click, and ignores clicks while it runs. @param {HTMLElement} button @param {() => Promise<void>} action */
function onClick(button, action) {
  button.addEventListener("click", async () => {
    if (button.ariaDisabled !== "true") {
      button.ariaDisabled = "true";
      showMessage("");
      await action().catch(showError);
      button.ariaDisabled = null;
      render();
    }
  });
}

/** @param {OwnReservation} reservation */
function addRow(reservation) {
  const row = append("#reservation", "#reservations", reservation.id);
  const byId = { reservation_id: reservation.id };
  element("strong", row).textContent = reservation.plate;
  onClick(element("[name=confirm]", row), async () => {
    reservation.status = (await garage(reservation.garage).command("confirm", byId)).status;
  });
  onClick(element("[name=transfer]", row), async () => {
    // The event `transfer_ended` can arrive before the reply, so the status changes first.
    reservation.status = "transferring";
    render();
    try {
      await garage(reservation.garage).command("transfer", { ...byId, to: otherGarage(reservation.garage) });
    } catch (error) {
      refresh(reservation).catch(showError);
      throw error;
    }
  });
  onClick(element("[name=release]", row), async () => {
    await garage(reservation.garage).command("release", byId);
    reservations.delete(reservation.id);
  });
  return row;
}

/** @param {OwnReservation} reservation */
function describe({ status, expiresAt }) {
  const seconds = Math.max(0, Math.ceil((expiresAt - grid.serverNow()) / 1000));
  return status === "held" ? `held for ${seconds} s` : status;
}

/** Updates the rows in place, so the keyboard focus stays. */
function render() {
  sessionStorage.reservations = JSON.stringify([...reservations]);
  for (const row of [...element("#reservations").children]) {
    if (!reservations.has(row.id)) {
      row.remove();
    }
  }
  for (const reservation of reservations.values()) {
    const row = document.getElementById(reservation.id) ?? addRow(reservation);
    element("span", row).textContent = `at ${names.get(reservation.garage)}, ${describe(reservation)}`;
    element("[name=confirm]", row).hidden = reservation.status !== "held";
    element("[name=transfer]", row).hidden = reservation.status !== "confirmed";
    element("[name=release]", row).hidden = reservation.status === "transferring";
    const label = `Transfer to ${names.get(otherGarage(reservation.garage))}`;
    if (element("[name=transfer]", row).textContent !== label) {
      element("[name=transfer]", row).textContent = label;
    }
  }
}

/** Finds a reservation in either garage: while the page was away, it may have expired or moved. @param {OwnReservation} reservation */
async function refresh(reservation) {
  for (const id of [reservation.garage, otherGarage(reservation.garage)]) {
    try {
      const { status } = await garage(id).query("find", { reservation_id: reservation.id });
      Object.assign(reservation, { garage: id, status });
      render();
      return;
    } catch (error) {
      if (!(error instanceof NotFound)) {
        throw error;
      }
    }
  }
  if (reservations.delete(reservation.id) && reservation.status === "held") {
    showMessage(`The hold for ${reservation.plate} has expired.`);
  }
  render();
}

/** @param {string} id */
function addGarage(id) {
  const card = append("#garage", "#garages", id);
  const own = () => [...reservations.values()].filter((reservation) => reservation.garage === id);
  const show = (/** @type {Overview} */ { name, spaces, free }) => {
    names.set(id, name || id);
    element("h2", card).textContent = name || id;
    element("p", card).textContent = spaces === 0 ? "Not open" : `${free} of ${spaces} free`;
    Object.assign(element("meter", card), { max: Math.max(spaces, 1), value: free });
  };
  element("h2", card).textContent = id;
  onClick(element("button", card), async () => {
    const plate = /** @type {HTMLInputElement} */ (element("#plate")).value.trim();
    const { reservation_id, expires_at } = await garage(id).command("hold", { plate });
    reservations.set(reservation_id, { id: reservation_id, garage: id, plate, status: "held", expiresAt: expires_at });
  });
  garage(id).watch({
    onSnapshot(overview) {
      show(overview);
      own().forEach((reservation) => refresh(reservation).catch(showError));
    },
    onEvent(event) {
      if (event.name === "occupancy_changed") {
        show(event.data);
      } else if (event.name === "transfer_ended") {
        endTransfer(id, event.data);
      }
    },
    onError: showError,
  });
}

/** @param {string} from @param {Garage["events"]["transfer_ended"]} result */
function endTransfer(from, { reservation_id, is_accepted }) {
  const reservation = reservations.get(reservation_id);
  if (reservation) {
    Object.assign(reservation, { status: "confirmed", garage: is_accepted ? otherGarage(from) : from });
    if (!is_accepted) {
      showMessage(`${names.get(otherGarage(from))} has no free space. You keep your space at ${names.get(from)}.`, "error");
    }
    render();
  }
}

/** Advances the countdowns, and asks the unit about holds whose time is up. */
function tick() {
  for (const reservation of reservations.values()) {
    if (grid.isLive && reservation.status === "held" && reservation.expiresAt <= grid.serverNow()) {
      refresh(reservation).catch(showError);
    }
  }
  render();
}

function showConnection() {
  element("#connection").textContent = grid.isLive ? "Live" : `Connecting to ${grid.url}…`;
  element("#garages").classList.toggle("stale", !grid.isLive);
}

grid.on("live", showConnection);
showConnection();
GARAGES.forEach(addGarage);
setInterval(tick, TICK_MS);
