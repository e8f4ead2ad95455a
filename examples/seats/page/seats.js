// Not a URL parameter: a link could then send the buyer's token elsewhere.
const GATEWAY = "http://127.0.0.1:7700";
const SHOW = "gala";
const SEATS_PER_BLOCK = 100;
const REFRESH_MS = 250;

/** @typedef {{status: string, expires_at: number}} Ticket */

const element = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
const notify = (/** @type {string} */ text) => (element("message").textContent = text);
const report = (/** @type {Error} */ error) => notify(error.message);
const money = (/** @type {number} */ cents) => (cents / 100).toFixed(2);

/** @type {any} */
let grid;
let terms = { seats: 0, cents: 0 };
/** @type {Map<number, Ticket>} */
let mine = new Map();
let isStale = false;

const show = () => grid.entity(`seats/show/${SHOW}`);
const firstSeat = () => Number(element("block").value);
const isHeld = (/** @type {number} */ seat) => ["held", "payment_failed"].includes(mine.get(seat)?.status ?? "");
const heldSeats = () => [...mine.keys()].filter(isHeld);

/** @param {string} name @param {object} input */
async function command(name, input) {
  notify("");
  await show().command(name, input).catch(report);
  isStale = true;
}

/** @param {typeof terms} snapshot */
function drawTerms(snapshot) {
  terms = snapshot;
  element("login").hidden = true;
  element("shop").hidden = false;
  element("terms").textContent = terms.seats ? `${money(terms.cents)} a seat, up to ten each.` : "Not on sale yet. Reload later.";
  for (let first = element("block").children.length * SEATS_PER_BLOCK + 1; first <= terms.seats; first += SEATS_PER_BLOCK) {
    element("block").append(new Option(`${first} to ${Math.min(first + SEATS_PER_BLOCK - 1, terms.seats)}`, `${first}`));
  }
  if (terms.seats) drawBlock();
}

function drawBlock() {
  element("map").replaceChildren();
  for (let seat = firstSeat(); seat < firstSeat() + SEATS_PER_BLOCK && seat <= terms.seats; seat++) {
    const onclick = () => command(isHeld(seat) ? "release" : "hold", { seat });
    element("map").append(Object.assign(document.createElement("button"), { textContent: `${seat}`, disabled: true, onclick }));
  }
  isStale = true;
}

/** @param {[number, Ticket]} entry */
function ticketLine([seat, { status, expires_at }]) {
  const held = `held until ${new Date(expires_at).toLocaleTimeString()}`;
  const text = { held, payment_failed: `payment failed, ${held}`, paying: "waiting for the payment" }[status] ?? "paid";
  return Object.assign(document.createElement("li"), { textContent: `Seat ${seat}: ${text}` });
}

async function refresh() {
  isStale = false;
  const taken = await show().query("taken", { seat: firstSeat() });
  const tickets = new Map();
  for await (const { id, key, value } of grid.entities("seats/show").findAll("mine")) {
    if (id === SHOW) tickets.set(Number(key), value);
  }
  const lost = [...mine.keys()].filter((seat) => !tickets.has(seat));
  if (lost.length) notify(`No longer held: seat ${lost.join(", ")}.`);
  mine = tickets;
  for (const button of element("map").querySelectorAll("button")) {
    const seat = Number(button.textContent);
    button.disabled = taken.includes(seat) && !isHeld(seat);
    button.ariaPressed = `${mine.has(seat)}`;
  }
  element("mine").replaceChildren(...[...mine].map(ticketLine));
  element("pay").disabled = heldSeats().length === 0;
  element("pay").textContent = `Pay ${money(heldSeats().length * terms.cents)}`;
}

async function logIn() {
  const { Spacegrid, bearer } = await import(`${GATEWAY}/web/spacegrid.js`);
  grid?.close();
  grid = new Spacegrid({ url: GATEWAY, identity: bearer(element("token").value.trim()) });
  // Fails if the token is wrong.
  await show().query("terms", {});
  notify("");
  grid.on("live", () => notify(grid.isLive || element("shop").hidden ? "" : "Reconnecting… If your token has expired, reload."));
  show().watch({
    onSnapshot: drawTerms,
    onEvent: (/** @type {{data: {seat: number}}} */ { data: { seat } }) => {
      isStale ||= mine.has(seat) || (seat >= firstSeat() && seat < firstSeat() + SEATS_PER_BLOCK);
    },
  });
}

/** One refresh at a time, however many events arrive. */
async function keepFresh() {
  if (isStale) {
    await refresh().catch((error) => {
      isStale = true;
      report(error);
    });
  }
  setTimeout(keepFresh, REFRESH_MS);
}

element("login").onsubmit = (event) => {
  event.preventDefault();
  logIn().catch(report);
};
element("block").onchange = drawBlock;
element("pay").onclick = () => command("pay", { seats: heldSeats(), card: element("card").value });
keepFresh();

export {};
