/** The account page's section for the authenticator app and the recovery codes. */
/** @import { OwnAccount, RecoveryCodes, TotpEnrolment } from "../../../client/npm/calls.js" */
import { withFreshLogin } from "./again.js";
import { save } from "../common/download.js";
import { attempt, onSubmit, typedCode } from "./forms.js";
import { isStillLoggedIn } from "./identity.js";
import { t } from "../common/language.js";
import { at, grid, make, say, sayForNow, show } from "../common/page.js";

/** @type {OwnAccount} */
let account;
let enrolment = "";
/** The codes on display. The gateway never returns them again. @type {string[]} */
let recoveryCodes = [];

/** @param {OwnAccount} fresh */
export function drawSecondFactor(fresh) {
  account = fresh;
  const isOn = account.has_totp;
  at("totp-state").textContent = isOn
    ? t("Logging in needs a code from your app. Unused recovery codes: {number}", { number: account.recovery_codes_left })
    : t("With an authenticator app, a stolen password or email is not enough to log in.");
  at("totp-start").textContent = isOn ? t("Replace the app") : t("Set up an app");
  show(at("totp-renew"), isOn);
  show(at("totp-disable"), isOn);
  const warning = t("Your roles need a second factor. Log in with a passkey, or set up an authenticator app.");
  say(at("totp-needed"), "error", account.needs_second_factor ? warning : "");
}

/** @param {string} path @param {object} [body] @returns {Promise<any>} */
const post = (path, body = {}) => withFreshLogin(account, () => grid.post(path, body));

/** @param {string[]} codes */
function showCodes(codes) {
  recoveryCodes = codes;
  at("recovery-codes").replaceChildren(...codes.map((code) => make("li", {}, make("code", {}, code))));
  show(at("recovery-part"), codes.length > 0);
}

async function start() {
  /** @type {TotpEnrolment} */
  const started = await post("/v1/account/totp/start");
  ({ enrolment } = started);
  at("totp-qr").src = `data:image/svg+xml,${encodeURIComponent(started.qr)}`;
  at("totp-key").textContent = started.key.replace(/.{4}(?=.)/g, "$& ");
  at("totp-open").href = started.uri;
  at("totp-code").value = "";
  show(at("totp-form"), true);
  at("totp-qr").scrollIntoView({ block: "center" });
}

function endEnrolment() {
  enrolment = "";
  at("totp-qr").removeAttribute("src");
  at("totp-open").removeAttribute("href");
  at("totp-key").textContent = "";
  show(at("totp-form"), false);
}

/** @param {RecoveryCodes} created */
function takeCodes(created) {
  showCodes(created.recovery_codes);
  at("recovery-save").focus();
}

async function confirmApp() {
  const created = await post("/v1/account/totp/confirm", { enrolment, code: typedCode(at("totp-code")) });
  endEnrolment();
  takeCodes(created);
}

async function disable() {
  await post("/v1/account/totp/disable");
  endEnrolment();
  showCodes([]);
  at("totp-start").focus();
}

/** @param {(account: OwnAccount) => void} draw redraws the whole page */
export function offerSecondFactor(draw) {
  const message = at("totp-said");
  const andRedraw = (/** @type {() => Promise<void>} */ change) => async () => {
    await change();
    // A token states whether its session has a second factor, so the page needs a new one.
    await isStillLoggedIn();
    draw(await grid.get("/v1/account"));
    // Below new recovery codes, "Saved" would suggest that the user need not save them.
    sayForNow(message, "good", recoveryCodes.length > 0 ? "" : t("Saved."));
  };
  const renewCodes = async () => takeCodes(await post("/v1/account/recovery-codes"));
  at("totp-start").addEventListener("click", () => attempt(message, start));
  at("totp-renew").addEventListener("click", () => attempt(message, andRedraw(renewCodes)));
  at("totp-disable").addEventListener("click", () => attempt(message, andRedraw(disable)));
  onSubmit(at("totp-form"), message, andRedraw(confirmApp));
  at("recovery-save").addEventListener("click", () => {
    const lines = [location.host, account.mail, "", ...recoveryCodes, ""];
    save(new Blob([lines.join("\n")], { type: "text/plain" }), "recovery-codes.txt");
  });
}
