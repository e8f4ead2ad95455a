/** The account part of the login form: login, registration, password reset, and login links from emails. */
/** @import { Details } from "./registration.js" */
/** @typedef {"log_in" | "register" | "forgotten"} Purpose */
/** @typedef {{who: string, purpose: Purpose, details?: Details, consent?: string, path: string, until: number}} Asked a pending request for a one-time code */
import { askCode, logIn, logInAfresh } from "./accounts.js";
import { attempt, filled, offerToShowPasswords, onSubmit, typedCode, typedMail } from "./forms.js";
import { comeBackTo, wayBack } from "./identity.js";
import { t } from "../common/language.js";
import { consentField } from "./loginsteps.js";
import { at, codeOf, say, show } from "../common/page.js";
import { hasPasskeys, provePasskey } from "./passkeys.js";
import { offerDetails, typedDetails } from "./registration.js";
import { device, store, stored } from "../common/storage.js";

/** Key in local storage, not session storage: the login link opens a new tab, and a phone may discard this one while the user reads the email. */
const ASKED_AS = "spacegrid.code-asked";

/** @type {Asked | null} */
let asked = null;
let link = "";
/** The intro text shown while the page is not asking for a code. */
let welcome = "";
/** The checkbox of the registration form, if the operator has set terms. @type {ReturnType<typeof consentField> | undefined} */
let consentBox;
let onLoggedIn = () => {};

/** @param {Asked | null} next */
function remember(next) {
  asked = next;
  store(device, ASKED_AS, next);
}

/** @param {"in-form" | "new-form" | "proof-form"} shown */
function showForm(shown) {
  for (const id of /** @type {const} */ (["in-form", "new-form", "proof-form"])) {
    show(at(id), id === shown);
  }
  show(at("ways"), shown !== "proof-form");
  show(at("other-ways"), shown !== "proof-form");
  show(at("guest"), shown !== "proof-form");
  at("way-in").ariaPressed = String(shown === "in-form");
  at("way-new").ariaPressed = String(shown === "new-form");
  const isNew = shown === "new-form" || (shown === "proof-form" && asked?.purpose === "register");
  at("login-title").textContent = isNew ? t("Register") : t("Log in");
  at("login-text").textContent = welcome;
  say(at("login-message"), "info", "");
}

function showProof() {
  showForm("proof-form");
  const who = asked?.who ?? "";
  const sent = who.includes("@")
    ? t("We have sent a code to {who}. Enter it here, or open the link in the email.", { who })
    : t("If {who} has an account, we have sent a code. Enter it here.", { who });
  at("login-text").textContent = link ? t("Log in on this device? Continue only if you requested this email.") : sent;
  at("proof-who").value = who;
  show(at("login-code-part"), !link);
  show(at("another-code"), !link);
  show(at("first-password-part"), asked?.purpose !== "log_in" && at("first-password").value === "");
  at("first-password-label").textContent = asked?.purpose === "forgotten" ? t("New password") : t("New password (optional)");
  at(link ? "prove" : "login-code").focus();
}

/** @param {string} who @param {Purpose} purpose @param {Details} [details] @param {string} [consent] */
async function sendCode(who, purpose, details, consent) {
  const { good_for_s: goodForS } = await askCode(who);
  remember({ who, purpose, details, consent, path: wayBack(), until: Date.now() + goodForS * 1_000 });
  at("login-code").value = "";
  showProof();
}

function done() {
  remember(null);
  onLoggedIn();
}

const typedWho = () => filled(at("who"), t("Please enter your email address or username."));

async function enter() {
  const [who, password] = [typedWho(), at("password").value];
  if (password === "") {
    await sendCode(who, "log_in");
    return;
  }
  await logIn({ who, password });
  done();
}

async function prove() {
  const proof = link ? { link } : { who: asked?.who, code: typedCode(at("login-code")) };
  const field = at("first-password");
  const password = asked?.purpose === "forgotten" ? filled(field, t("Please enter a new password.")) : field.value;
  const more = { ...asked?.details, new_password: asked?.purpose === "log_in" ? undefined : password || undefined };
  await (asked ? logIn : logInAfresh)({ ...proof, ...more, ...(asked?.consent ? { consent: asked.consent } : {}) }).catch(offerCorrection);
  done();
}

/** Shows the field that the gateway has rejected. The code is still valid. @param {unknown} error */
function offerCorrection(error) {
  if (codeOf(error) === "weak_password") {
    show(at("first-password-part"), true);
  } else if (codeOf(error) === "taken" && asked?.purpose === "register") {
    showForm("new-form");
    at("new-login").focus();
  }
  throw error;
}

async function register() {
  const [details, who, consent] = [typedDetails(), typedMail(at("new-mail")), consentBox?.accepted()];
  at("first-password").value = at("new-password").value;
  if (asked?.purpose === "register" && asked.who === who && asked.until > Date.now()) {
    remember({ ...asked, details, consent });
    showProof();
  } else {
    await sendCode(who, "register", details, consent);
  }
}

function listen() {
  const message = at("login-message");
  const onClick = (/** @type {HTMLElement} */ button, /** @type {() => Promise<void>} */ deed) => button.addEventListener("click", () => attempt(message, deed));
  at("way-in").addEventListener("click", () => showForm("in-form"));
  at("way-new").addEventListener("click", () => showForm("new-form"));
  at("password").addEventListener("input", () => (at("log-in").textContent = at("password").value ? t("Log in") : t("Send me a code")));
  onSubmit(at("in-form"), message, enter);
  onSubmit(at("new-form"), message, register);
  onSubmit(at("proof-form"), message, prove);
  onClick(at("forgotten"), () => sendCode(typedWho(), "forgotten"));
  onClick(at("use-passkey"), async () => {
    await logIn(await provePasskey());
    done();
  });
  onClick(at("another-code"), async () => {
    if (asked) {
      await sendCode(asked.who, asked.purpose, asked.details, asked.consent);
      say(message, "good", t("We have sent you a new code."));
    }
  });
  at("start-over").addEventListener("click", () => {
    const wasNew = asked?.purpose === "register";
    link = "";
    at("first-password").value = "";
    remember(null);
    showForm(wasNew ? "new-form" : "in-form");
    at(wasNew ? "new-mail" : "who").focus();
  });
}

/** Removes an emailed login token from the URL. Logging in still takes a click, because email scanners also open links. */
function takeLink() {
  const shown = new URLSearchParams(location.hash.slice(1)).get("link");
  if (shown) {
    link = shown;
    history.replaceState(null, "", location.pathname);
    showProof();
  }
}

/** @param {{phone: boolean, consent?: {version: string, url: string}}} accounts the gateway's login options @param {string} text the intro text @param {() => void} onDone */
export function offerAccounts({ phone, consent }, text, onDone) {
  onLoggedIn = onDone;
  welcome = text;
  if (consent) {
    consentBox = consentField(consent);
    at("register").before(consentBox.field);
  }
  if (phone) {
    at("who-label").textContent = t("Email address, phone number or username");
  }
  void offerDetails();
  offerToShowPasswords();
  show(at("use-passkey"), hasPasskeys());
  listen();
  /** @type {Asked | null} */
  const before = stored(device, ASKED_AS);
  remember(before && before.until > Date.now() ? before : null);
  if (asked) {
    comeBackTo(wayBack() === "/" ? asked.path : wayBack());
    showProof();
  } else {
    showForm(new URLSearchParams(location.search).has("register") ? "new-form" : "in-form");
  }
  takeLink();
  addEventListener("hashchange", takeLink);
}
