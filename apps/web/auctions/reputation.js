/** The user's reputation marks and objections to them. Managers also decide other users' objections here. */
/** @import { Mark, MarkKind, ObjectionGround, ObjectionState, Objections, Reputation } from "../../../client/npm/calls.js" */
import { askAddress } from "../desk/about.js";
import { invoiceAddress, lotAddress } from "./addresses.js";
import { choiceField } from "../common/fields.js";
import { locale, t } from "../common/language.js";
import { isManager, offerToManage, sayProblem, startOwnPage, withRole } from "../common/ownpage.js";
import { announce, at, codeOf, grid, make, Said, show, watchOwn } from "../common/page.js";
import { askFirst } from "../common/question.js";
import { rereading } from "../common/rereading.js";
import { day } from "../common/times.js";

/** An objection that is undecided after this time removes its mark. */
const OBJECTION_MS = 30 * 86_400_000;
/** @type {Record<MarkKind, {counted: string, name: string, why: string}>} */
const KINDS = {
  paid: { counted: t("Paid invoices"), name: t("Paid"), why: t("You paid an invoice. This counts in your favour.") },
  unpaid: { counted: t("Unpaid invoices"), name: t("Not paid"), why: t("An invoice was still unpaid after two reminders, so the sale of its lots was cancelled.") },
  withdrawn: { counted: t("Withdrawn bids"), name: t("Bid withdrawn"), why: t("You withdrew a binding bid.") },
  disputed: { counted: t("Disputed payments"), name: t("Disputed"), why: t("A chargeback was requested, or the auction house recorded a dispute.") },
};
/** @type {Record<ObjectionGround, string>} */
const GROUNDS = {
  paid: t("The invoice was paid"),
  not_me: t("Another person used my account"),
  not_as_described: t("The lot was not as described"),
  mistyped: t("The amount was mistyped"),
  other: t("Something else"),
};
/** @type {Record<ObjectionState, (lastDay: string) => string>} */
const OBJECTIONS = {
  open: (day) => t("You have objected. The mark is removed unless a manager upholds it by {day}.", { day }),
  struck: () => t("Your objection was accepted, and the mark was removed."),
  stands: () => t("Your objection was rejected, and the mark remains."),
};

const look = rereading(read, sayProblem);

/** @param {{at: string}} objection */
const lastDay = (objection) => day(Date.parse(objection.at) + OBJECTION_MS);

/** @param {Parameters<typeof askFirst>[0]} question @param {HTMLElement} list gets the focus afterwards, because the button is removed */
async function carryOut(question, list) {
  if (await askFirst(question)) {
    await look();
    announce(t("Done."));
    list.tabIndex = -1;
    list.focus({ preventScroll: true });
  }
}

/** @param {Mark} mark */
function object({ mark_id }) {
  const ground = choiceField("ground", t("Reason for your objection"), undefined, GROUNDS, { none: t("Please choose") });
  const question = {
    title: t("Object to this mark"),
    text: t("You can object once. The mark counts until a manager decides. Without a decision, it is removed after thirty days."),
    parts: [ground.element],
    yes: t("Object"),
    deed: async () => grid.call("object_to_mark", { mark_id, ground: ground.needed() }),
  };
  return carryOut(question, at("marks"));
}

/** @param {Mark} mark @param {boolean} isStruck */
function decide({ user, mark_id, deed: { sale_title: title } }, isStruck) {
  const deed = () =>
    grid.post("/v1/reputation/decide", { user, mark_id, is_struck: isStruck }).catch((error) => {
      throw codeOf(error) === "forbidden" ? new Said(t("Another manager must decide your own objection.")) : error;
    });
  return carryOut({ title, text: t("The decision is final, and the bidder sees it."), yes: isStruck ? t("Remove the mark") : t("Uphold the mark"), deed }, at("objections"));
}

/** @param {Mark} mark @param {string[]} lines @param {(HTMLElement | null)[]} controls */
function markRow({ deed: { kind, sale_id: saleId, sale_title: title, number }, at: since, objection }, lines, ...controls) {
  const look = objection?.state === "struck" ? "muted" : kind === "paid" ? "good" : "bad";
  const [href, text] = kind === "withdrawn" ? [lotAddress(saleId, number), t("To the lot")] : [withRole(invoiceAddress(saleId, number)), t("To the invoice")];
  return make(
    "li",
    { class: "card" },
    make("p", { class: "kicker" }, make("span", { class: `badge ${look}` }, KINDS[kind].name), day(since)),
    make("h3", { dir: "auto" }, title),
    ...lines.filter(Boolean).map((line) => make("p", {}, line)),
    make("div", { class: "row wrap" }, make("a", { class: "button", href }, text), ...controls),
  );
}

/** @param {string} text @param {() => Promise<void>} action */
const button = (text, action) => make("button", { type: "button", "aria-haspopup": "dialog", click: () => void action() }, text);

/** @param {Mark} mark */
function ownRow(mark) {
  const { deed, objection, until, mark_id: id } = mark;
  const lines = [KINDS[deed.kind].why, objection ? OBJECTIONS[objection.state](lastDay(objection)) : "", objection?.state === "struck" ? "" : t("The mark counts until {day}.", { day: day(until) })];
  const words = objection && objection.state !== "struck" ? make("a", { class: "button", href: askAddress({ kind: "other", id }) }, t("Tell us more")) : null;
  return markRow(mark, lines, deed.kind === "paid" || objection ? words : button(t("Object"), () => object(mark)));
}

/** @param {Mark} mark */
function objectionRow(mark) {
  const { objection, user } = mark;
  const lines = objection ? [t("Bidder {number}", { number: user }), t("Their reason: {reason}", { reason: GROUNDS[objection.ground] }), t("Without a decision the mark is removed on {day}.", { day: lastDay(objection) })] : [];
  return markRow(mark, lines, button(t("Remove the mark"), () => decide(mark, true)), button(t("Uphold the mark"), () => decide(mark, false)));
}

/** The data that each list was drawn from. An unchanged list keeps the focus. @type {Map<Element, string>} */
const drawn = new Map();

/** @param {"marks" | "objections"} name @param {Mark[]} marks @param {(mark: Mark) => HTMLElement} row */
function draw(name, marks, row) {
  if (drawn.get(at(name)) !== JSON.stringify(marks)) {
    drawn.set(at(name), JSON.stringify(marks));
    at(name).replaceChildren(...marks.map(row));
  }
  show(at(`no-${name}`), marks.length === 0);
  show(at(`${name}-part`), true);
}

async function read() {
  /** @type {[Reputation, Objections | null]} */
  const [{ counts, marks, index }, waiting] = await Promise.all([grid.get("/v1/reputation"), isManager() ? grid.get("/v1/reputation/objections") : null]);
  const figures = Object.entries(KINDS).map(([kind, { counted }]) =>
    make("div", {}, make("dt", { class: "label" }, counted), make("dd", { class: "time" }, counts[/** @type {MarkKind} */ (kind)].toLocaleString(locale))),
  );
  at("mark-counts").replaceChildren(...figures);
  show(at("mark-counts"), true);
  const { paid, unpaid, disputed, withdrawn } = counts;
  at("index-title").textContent = t("Reputation index: {index} of 100", { index: index ?? "" });
  at("index-sum").textContent = `100 × (${paid} + 1) / (${paid} + 2 + 3 × ${unpaid} + 2 × ${disputed} + ${withdrawn}) → ${index}`;
  show(at("index-part"), index !== undefined);
  draw("marks", marks, ownRow);
  waiting && draw("objections", waiting.marks, objectionRow);
  sayProblem();
}

startOwnPage(async () => {
  watchOwn({ onSnapshot: () => void look(), onEvent: (type) => type === "mark_changed" && void look() });
  await look();
  await offerToManage();
});
