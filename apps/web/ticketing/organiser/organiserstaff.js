/** The form for an event's staff and their permissions. */
/**
 * @import { EventStaff, Right } from "../../../../client/npm/calls.js"
 * @import { EditedEvent } from "./organiserevent.js"
 */
import { textField } from "../../common/fields.js";
import { attempt, Mistake } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { FieldRows, tick, titled } from "./organiserrows.js";
import { SavedForm } from "./organisersaving.js";
import { codeOf, grid, make, Said } from "../../common/page.js";
import { isNumber } from "../../payments/paying.js";

const STAFF_MAX = 200;

/** In the same order as on the server. @type {[Right, string][]} */
const RIGHTS = [
  ["edit", t("Edit the event, seating plan and prices")],
  ["orders", t("View orders, change seats and resend tickets")],
  ["refunds", t("Cancel tickets and issue refunds")],
  ["counter", t("Sell at the box office")],
  ["doors", t("Check in tickets")],
  ["figures", t("View sales reports")],
];

/** @param {EditedEvent} event @param {string} who @returns {Promise<{user: string, name?: string}>} */
function find(event, who) {
  return grid.post("/v1/shows/find-staff", { event_id: event.id, who }).catch((error) => {
    if (!["no_account", "not_found", "bad_request"].includes(codeOf(error))) {
      throw error;
    }
    // Users without an account have a user ID too.
    if (isNumber(who)) {
      return { user: who.toLowerCase() };
    }
    throw new Said(t("There is no account for {who}. Ask them to register first.", { who }));
  });
}

/** @param {EditedEvent} event */
export function staffPart(event) {
  /** Names of the users looked up on this page, by user ID. @type {Map<string, string>} */
  const found = new Map();
  const nameOf = (/** @type {string} */ user) => event.office.people.find((one) => one.user === user)?.name ?? found.get(user) ?? t("Unnamed user {number}", { number: user.slice(0, 8) });
  const build = (/** @type {EventStaff} */ { user, may }, /** @type {string} */ id) => {
    const boxes = RIGHTS.map(([right, label]) => ({ right, ...tick(label, may.includes(right), { id: `${id}-${right}`, value: right }) }));
    const read = () => {
      const rights = boxes.filter(({ input }) => input.checked).map(({ right }) => right);
      if (rights.length === 0) {
        throw new Mistake(boxes[0].input, t("Please choose at least one permission for {name}, or remove them.", { name: nameOf(user) }));
      }
      return { user, may: rights };
    };
    return { parts: [make("fieldset", { class: "org-rights" }, make("legend", { dir: "auto" }, nameOf(user)), ...boxes.map(({ element }) => element))], read };
  };
  const fields = (/** @type {{staff?: EventStaff[]}} */ { staff = [] }) => {
    const rows = new FieldRows({ name: "staff", items: staff, adders: [], most: STAFF_MAX, build, keyOf: ({ user }) => user });
    const who = textField("staff-who", t("Recipient's email address or user ID"), "");
    const message = make("p", { id: "staff-found", class: "message", role: "alert", hidden: true });
    const add = async () => {
      rows.rows.size < STAFF_MAX || who.refuse(t("This list is limited to {most} entries.", { most: STAFF_MAX }));
      const { user, name } = await find(event, who.needed());
      rows.list.querySelector(`[data-user="${user}"]`) && who.refuse(t("This person is already on the list."));
      found.set(user, name ?? who.needed());
      const row = rows.add({ user, may: [] });
      row.dataset.user = user;
      row.querySelector("input")?.focus();
      who.input.value = "";
    };
    staff.forEach(({ user }, place) => rows.list.children[place].setAttribute("data-user", user));
    const button = make("button", { id: "staff-add", type: "button", click: () => void attempt(message, add) }, t("Add"));
    rows.buttons.push(button);
    who.input.addEventListener("keydown", (key) => {
      if (key instanceof KeyboardEvent && key.key === "Enter") {
        key.preventDefault();
        button.click();
      }
    });
    const hint = make("p", { class: "hint" }, t("Team members see the event on their organiser page. You and the managers have all permissions."));
    const read = () => {
      who.read() && who.refuse(t("Please add this person first, or clear the field."));
      return { staff: rows.read() };
    };
    return { parts: [titled(t("Staff"), hint, rows.list, who.element, message, make("div", { class: "row" }, button))], read };
  };
  const told = (/** @type {EventStaff[]} */ staff) => staff.map(({ user, may }) => `${nameOf(user)}: ${RIGHTS.filter(([right]) => may.includes(right)).map(([, label]) => label).join("; ")}`).join("\n");
  return new SavedForm("staff", event.kept(() => ({ staff: event.office.terms?.staff })), { staff: [t("Staff"), told] }, fields);
}
