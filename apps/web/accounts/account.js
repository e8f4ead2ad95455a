/** The account page: profile, login methods, active sessions and account deletion. */
/** @import { Money, OwnAccount } from "../../../client/npm/calls.js" */
import { askCode, deviceLabel } from "./accounts.js";
import { withFreshLogin } from "./again.js";
import { onNews } from "./bell.js";
import { offerConsent } from "./consent.js";
import { attempt, filled, offerToShowPasswords, onSubmit, typedCode, typedMail } from "./forms.js";
import { description, leave, logOutHere, rename } from "./identity.js";
import { admitsMember } from "./members.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";
import { answerOf, at, codeOf, failureText, grid, make, say, sayForNow, show, startPage } from "../common/page.js";
import { hasPasskeys, makePasskey } from "./passkeys.js";
import { dropPush } from "./push.js";
import { typedLogin, typedPhone } from "./registration.js";
import { drawSecondFactor, offerSecondFactor } from "./secondfactor.js";
import { moment } from "../common/times.js";

/** @type {OwnAccount} */
let account;
let name = "";
/** @type {string | null | undefined} */
let unconfirmedPhone;

/** @param {string} title @param {string} detail @param {HTMLElement} last */
const row = (title, detail, last) => make("li", { class: "entry" }, make("div", {}, make("strong", {}, title), make("p", { class: "hint" }, detail)), last);

/** @param {OwnAccount["passkeys"][number]} passkey */
function passkeyRow({ id, label, since }) {
  const remove = () => void attempt(at("passkeys-said"), () => change({ remove_passkey: id }, at("passkeys-said")));
  return row(label, t("Added: {time}", { time: moment(since, grid.serverNow()) }), make("button", { type: "button", click: remove }, t("Remove")));
}

/** @param {OwnAccount["sessions"][number]} session */
function sessionRow({ session_id, label, since, seen_at, is_this }) {
  const [first, last] = [since, seen_at].map((time) => moment(time, grid.serverNow()));
  const button = make("button", { type: "button", click: () => endSession({ session_id }) }, t("Log out"));
  const detail = t("Logged in: {first}. Last used: {last}", { first, last });
  return row(label || t("Unknown device"), detail, is_this ? make("span", { class: "badge good" }, t("This device")) : button);
}

/** @param {OwnAccount} fresh */
function draw(fresh) {
  account = fresh;
  at("name-now").textContent = name || t("Not set");
  at("mail-now").textContent = account.mail;
  at("phone-now").textContent = account.phone ?? (unconfirmedPhone ? t("{phone} (not confirmed)", { phone: unconfirmedPhone }) : t("Not set"));
  at("handle-now").textContent = account.login ?? t("Not set");
  at("password-now").textContent = account.has_password ? "••••••••" : t("Not set");
  at("password-who").defaultValue = account.mail;
  show(at("old-password-part"), account.has_password);
  at("passkeys").replaceChildren(...account.passkeys.map(passkeyRow));
  show(at("add-passkey"), hasPasskeys());
  show(at("passkeys-part"), hasPasskeys() || account.passkeys.length > 0);
  at("sessions").replaceChildren(...account.sessions.toSorted((a, b) => Number(b.is_this) - Number(a.is_this)).map(sessionRow));
  show(at("end-others"), account.sessions.length > 1);
  show(at("to-staff"), account.roles.includes("manager"));
  drawSecondFactor(account);
}

/** @param {object} wanted @param {HTMLElement} message */
async function change(wanted, message) {
  const changed = await withFreshLogin(account, () => grid.post("/v1/account/change", wanted));
  unconfirmedPhone = "phone" in wanted ? undefined : unconfirmedPhone;
  draw(changed);
  sayForNow(message, "good", t("Saved."));
}

/** @param {{session_id: string} | {others: true}} which */
function endSession(which) {
  void attempt(at("sessions-said"), async () => {
    draw(await withFreshLogin(account, () => grid.post("/v1/account/end-session", which)));
    sayForNow(at("sessions-said"), "good", t("That device has been logged out."));
  });
}

/**
 * Sets up the form that changes the email address, phone number or username. A code confirms it: a username's goes to the account's address.
 * @param {"mail" | "phone" | "handle"} kind @param {() => string} typed
 */
function offerChange(kind, typed) {
  const [form, message, code, codePart] = [at(`${kind}-form`), at(`${kind}-said`), at(`own-${kind}-code`), at(`own-${kind}-code-part`)];
  const field = kind === "handle" ? "login" : kind;
  field === "login" || at(`own-${kind}`).addEventListener("input", () => show(codePart, false));
  onSubmit(form, message, async () => {
    const value = typed();
    const who = field === "login" ? account.mail : value;
    if (who !== "" && (codePart.hidden || code.value === "")) {
      // A later login by code would replace this code. An empty change only checks that the login is recent.
      field === "login" && (await withFreshLogin(account, () => grid.post("/v1/account/change", {}).catch((error) => codeOf(error) === "bad_request" || Promise.reject(error))));
      await askCode(who);
      show(codePart, true);
      say(message, "info", t("We have sent a code to {who}.", { who }));
      code.focus();
      return;
    }
    const wanted = who === "" ? { [field]: "" } : { [field]: value, code: typedCode(code) };
    await change(wanted, message);
    code.value = "";
    show(codePart, false);
  });
}

async function saveName() {
  const wanted = at("own-name").value.trim();
  await grid.call("set_person", { name: wanted });
  name = wanted;
  rename(name);
  draw(account);
  sayForNow(at("name-said"), "good", t("Saved."));
}

async function savePassword() {
  const old = account.has_password ? filled(at("old-password"), t("Please enter your password.")) : undefined;
  await change({ password: filled(at("next-password"), t("Please enter a new password.")), old_password: old }, at("password-said"));
  at("password-form").reset();
}

async function addPasskey() {
  await change({ add_passkey: await makePasskey(account, name, deviceLabel() || t("Passkey")) }, at("passkeys-said"));
}

async function logOut() {
  await dropPush();
  await logOutHere(account.sessions.find((session) => session.is_this)?.session_id ?? "");
}

async function showAffected() {
  const limit = 1_000;
  /** @type {[{items: unknown[]}, {wallets: {balance: {available: Money}}[]}]} */
  const [{ items }, { wallets }] = await Promise.all([grid.get(`/v1/me/tickets?limit=${limit}`), grid.get("/v1/wallets")]);
  const number = items.length < limit ? items.length : `${limit}+`;
  const balances = wallets.map(({ balance }) => money(balance.available));
  at("erase-affected").textContent = t("Tickets: {number}. Wallet balance: {money}.", { number, money: balances.join(" + ") || "0" });
}

async function erase() {
  await showAffected();
  if ((await answerOf(at("erase-dialog"))) === "yes") {
    await withFreshLogin(account, () => grid.post("/v1/person/forget", {}));
    await dropPush();
    leave();
  }
}

function listen() {
  offerToShowPasswords();
  onSubmit(at("name-form"), at("name-said"), saveName);
  offerChange("mail", () => typedMail(at("own-mail")));
  offerChange("phone", () => typedPhone(at("own-phone")));
  offerChange("handle", () => typedLogin(at("own-handle")));
  onSubmit(at("password-form"), at("password-said"), savePassword);
  at("add-passkey").addEventListener("click", () => attempt(at("passkeys-said"), addPasskey));
  at("end-others").addEventListener("click", () => endSession({ others: true }));
  at("leave").addEventListener("click", () => attempt(at("problem"), logOut));
  at("erase").addEventListener("click", () => attempt(at("erase-said"), erase));
  // The account may have been changed on another device. If the request fails, the page keeps the old data.
  onNews(({ kind }) => kind === "account_changed" && void grid.get("/v1/account").then(draw, () => {}));
}

async function start() {
  if (!(await admitsMember(at("account-parts")))) {
    return;
  }
  const [own, person, login] = await Promise.all([grid.get("/v1/account"), grid.get("/v1/person"), description()]);
  name = person.name ?? "";
  unconfirmedPhone = person.unconfirmed_phone;
  rename(name);
  draw(own);
  at("own-name").value = name;
  at("own-phone").value = account.phone ?? unconfirmedPhone ?? "";
  at("own-handle").value = account.login ?? "";
  show(at("phone-part"), Boolean(login.accounts?.phone || account.phone || unconfirmedPhone));
  listen();
  offerSecondFactor(draw);
  offerConsent(person, login.accounts?.consent);
  show(at("account-parts"), true);
  if (location.hash === "#erase-part") {
    at("erase").focus();
  }
}

startPage();
void start()
  .catch((error) => say(at("problem"), "error", failureText(error)))
  .finally(() => at("main").setAttribute("aria-busy", "false"));
