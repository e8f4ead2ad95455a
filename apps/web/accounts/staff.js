/** The page where managers grant and revoke the roles of accounts. */
/** @import { StaffMember as Member } from "../../../client/npm/calls.js" */
import { filled, Mistake, onSubmit } from "./forms.js";
import { transfer } from "../common/hosttransfer.js";
import { actAs, hasRole, isKnown } from "./identity.js";
import { t } from "../common/language.js";
import { at, codeOf, failureText, grid, make, say, sayForNow, show, startPage } from "../common/page.js";

const ROLES = [
  ["host", t("Organiser"), t("Creates events and auctions, and manages their own.")],
  ["cashier", t("Cashier"), t("Confirms payments that were made elsewhere.")],
  ["steward", t("Door staff"), t("Scans and checks in tickets.")],
  ["manager", t("Manager"), t("Has full access, and assigns roles.")],
].map(([role, title, text]) => ({ role, title, text, box: make("input", { type: "checkbox", value: role }) }));

/** @type {Member[]} */
let staff = [];

/** Ticks the member's current roles, because saving revokes every unticked role. @param {Member} member */
function tick({ roles }) {
  ROLES.forEach(({ role, box }) => (box.checked = roles.some((own) => own === role)));
}

/** @param {Member} member */
function row(member) {
  const edit = () => {
    at("staff-who").value = member.mail;
    tick(member);
    ROLES[0].box.focus();
  };
  const badges = ROLES.filter(({ role }) => member.roles.some((own) => own === role)).map(({ title }) => make("span", { class: "badge" }, title));
  if (member.has_second_factor) {
    badges.push(make("span", { class: "badge good" }, t("Two-factor authentication")));
  }
  const who = make("div", {}, make("strong", {}, member.name ?? ""), make("p", { class: "hint" }, member.mail), ...badges);
  return make("li", { class: "entry" }, who, make("button", { type: "button", click: edit }, t("Change roles")));
}

async function look() {
  ({ staff } = await grid.get("/v1/staff"));
  at("staff").replaceChildren(...staff.map(row));
  show(at("no-staff"), staff.length === 0);
  show(at("staff-parts"), true);
}

async function save() {
  const who = filled(at("staff-who"), t("Please enter an email address, such as ann@example.com."));
  const roles = ROLES.filter(({ box }) => box.checked).map(({ role }) => role);
  await grid.post("/v1/staff/roles", { who, roles }).catch((error) => {
    throw codeOf(error) === "not_found" ? new Mistake(at("staff-who"), t("There is no account for {who}. Ask them to register first.", { who })) : error;
  });
  at("roles-form").reset();
  await look();
  sayForNow(at("said"), "good", t("Saved."));
}

async function resetSecondFactor() {
  const who = filled(at("reset-who"), t("Please enter an email address, such as ann@example.com."));
  await grid.post("/v1/staff/reset-second-factor", { who }).catch((error) => {
    throw codeOf(error) === "not_found" ? new Mistake(at("reset-who"), t("No account has this email address or username.")) : error;
  });
  at("reset-form").reset();
  await look();
  sayForNow(at("reset-said"), "good", t("Saved."));
}

async function start() {
  at("roles").append(...ROLES.map(({ title, text, box }) => make("label", { class: "choice" }, box, make("span", {}, make("strong", {}, title), " ", make("span", { class: "hint" }, text)))));
  at("staff-who").addEventListener("input", () => {
    const known = staff.find(({ mail }) => mail.toLowerCase() === at("staff-who").value.trim().toLowerCase());
    known && tick(known);
  });
  onSubmit(at("roles-form"), at("said"), save);
  onSubmit(at("reset-form"), at("reset-said"), resetSecondFactor);
  onSubmit(at("host-form"), at("host-said"), transfer);
  if (await isKnown()) {
    await look();
  }
}

actAs("manager");
startPage();
void start()
  .catch((error) => say(at("problem"), "error", codeOf(error) === "forbidden" && !hasRole("manager") ? t("This page is for managers.") : failureText(error)))
  .finally(() => at("main").setAttribute("aria-busy", "false"));
