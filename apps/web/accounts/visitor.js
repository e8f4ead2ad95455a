/** The user controls in the header (name, login, logout), and the login prompts for actions that need an identity. */
/** @import { Login } from "../../../client/npm/spacegrid.js" */
import { grid } from "../common/client.js";
import { at, say, show } from "../common/elements.js";
import { comeBackTo, description, forget, goToLogin, hasAccount, hasLogin, isByLink, isKnown, isPassing, isStillLoggedIn, leave, logOut, offersAccounts, onSession, rename, rise, visitorName } from "./identity.js";
import { t } from "../common/language.js";
import { OpenId } from "./openid.js";
import { codeOf, failureText } from "../common/refusals.js";
import { forgetTexts } from "../common/storage.js";

/** Null once the page has had a user, whose data it may still show. @type {((login: Login) => Promise<boolean>) | null} */
let loginDialog = null;

/** Makes anonymous visitors log in by a dialog. The page must handle the session's `logged_in`. @param {(login: Login) => Promise<boolean>} ask */
export function useLoginDialog(ask) {
  loginDialog = hasLogin() ? null : ask;
}

/** Opens the login dialog, or else leaves the page. Resolves to true if the visitor's action can now be repeated. */
async function logIn() {
  const login = await description();
  if (!loginDialog || login.mode === "trusted") {
    return goToLogin();
  }
  // An identity provider and an emailed link lead to the login page, which returns here.
  comeBackTo(location.pathname + location.search + location.hash);
  const onlyProvider = !login.guests_may_buy && !login.accounts && login.provider;
  // If the provider or the dialog's script is unreachable, the login page tries again and shows the error.
  return (onlyProvider ? new OpenId(onlyProvider).begin() : loginDialog(login)).catch(goToLogin);
}

/** Repeats the click or the submission that needed a login. @param {Element} element */
function repeat(element) {
  if (element instanceof HTMLFormElement) {
    element.requestSubmit();
  } else if (element instanceof HTMLElement) {
    element.click();
  }
}

/** Whether the visitor is anonymous, so that the header shows only "Log in". */
async function isStranger() {
  return !(await isKnown()) || (!hasLogin() && (await offersAccounts()) && (await visitorName()) === "");
}

async function showVisitor() {
  const [name, isNobody, couldLogIn] = [await visitorName(), await isStranger(), await offersAccounts()];
  const button = at("visitor");
  button.textContent = isNobody ? t("Log in") : name || (isPassing() ? t("Guest") : hasLogin() ? t("Account") : t("Your name"));
  button.ariaLabel = !isNobody && name ? t("Account: {name}", { name }) : null;
  button.ariaHasPopup = isNobody || hasAccount() ? null : "dialog";
  show(button, true);
  show(at("frame-login"), couldLogIn && !isNobody && (!hasLogin() || isPassing()));
  at("account-title").textContent = name ? t("You are logged in as {name}", { name }) : t("You are logged in");
  if (isPassing()) {
    at("account-hint").textContent = t("You do not have an account. The links in our emails still open your tickets after you log out. Logging out everywhere also disables those links.");
  }
  show(at("log-out-everywhere"), isPassing());
}

async function openVisitor() {
  if (await isStranger()) {
    await logIn();
  } else if (hasAccount()) {
    location.assign("/account");
  } else if (hasLogin()) {
    at("account-dialog").showModal();
  } else {
    at("visitor-name").value = await visitorName();
    at("visitor-dialog").showModal();
  }
}

function startButtons() {
  const everywhere = () => void logOut().catch(() => say(at("account-message"), "error", t("We could not confirm that you are logged out. Please try again.")));
  at("visitor").addEventListener("click", openVisitor);
  at("visitor-form").addEventListener("submit", () => rename(at("visitor-name").value));
  at("log-out-everywhere").addEventListener("click", everywhere);
  at("log-out").addEventListener("click", () => (isPassing() ? leave() : everywhere()));
  at("frame-login").addEventListener("click", goToLogin);
  at("session-login").addEventListener("click", goToLogin);
}

/** @param {string} text */
function askToLogIn(text) {
  at("session-text").textContent = text;
  show(at("session"), true);
}

/** Asks a visitor who came by an email link for a code sent to that email address. Returns whether they entered the right code. */
async function letFurther() {
  const [dialog, message] = [at("access-dialog"), at("access-message")];
  at("access-code").value = "";
  say(message, "info", "");
  await grid.post("/v1/guests/code", {});
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((/** @type {(isLet: boolean) => void} */ done) => {
    at("access-cancel").onclick = () => dialog.close("no");
    dialog.onclose = () => done(dialog.returnValue === "yes");
    at("access-form").onsubmit = async (submit) => {
      submit.preventDefault();
      try {
        const login = await grid.post("/v1/guests/login", { code: at("access-code").value });
        await grid.authenticate(rise(login)).catch(() => {});
        dialog.close("yes");
      } catch (error) {
        say(message, "error", failureText(error));
        at("access-code").select();
      }
    };
  });
}

/** An email link gives read-only access. Actions marked `data-person` first ask for a code to verify the visitor. */
function askLinksForCode() {
  for (const kind of ["click", "submit"]) {
    const ask = (/** @type {Event} */ event) => {
      const wanted = event.target instanceof Element && event.target.closest(`[data-person="${kind}"]`);
      if (!wanted || !isByLink()) {
        return;
      }
      event.preventDefault();
      event.stopImmediatePropagation();
      letFurther().then((isLet) => isLet && repeat(wanted), (error) => askToLogIn(failureText(error)));
    };
    document.addEventListener(kind, ask, { capture: true });
  }
}

/** Guests have read-only access. Actions marked `data-person` ask them to log in first. */
function sendGuestsToLogin() {
  document.querySelectorAll(".for-guests").forEach((hint) => show(hint, true));
  for (const kind of ["click", "submit"]) {
    const leave = (/** @type {Event} */ event) => {
      const wanted = event.target instanceof Element && event.target.closest(`[data-person="${kind}"]`);
      if (wanted && !hasLogin()) {
        event.preventDefault();
        event.stopImmediatePropagation();
        void logIn().then((isIn) => isIn === true && repeat(wanted));
      }
    };
    document.addEventListener(kind, leave, { capture: true });
  }
}

/** Handles session changes. An expiring, expired or revoked session shows a banner with a login button. */
function startSession() {
  const ended = () => {
    forget();
    askToLogIn(t("You have been logged out."));
    void showVisitor();
  };
  onSession((what, token) => {
    if (what === "logged_in") {
      loginDialog = null;
      grid.reconnect();
      document.querySelectorAll(".for-guests").forEach((hint) => show(hint, false));
      void showVisitor();
    } else if (what === "renewed") {
      // If this fails, the next connection authenticates with the new token.
      grid.authenticate(token).catch(() => {});
    } else if (what === "named") {
      void showVisitor();
    } else if (what === "ending") {
      askToLogIn(t("Your session expires in a minute."));
    } else {
      ended();
    }
  });
  grid.on("goodbye", async ({ reason }) => {
    const isInDoubt = reason === "session_revoked" || (reason === "session_expired" && hasAccount());
    if (isInDoubt && !(await isStillLoggedIn())) {
      forgetTexts();
      ended();
    }
  });
  grid.on("error", async (error) => codeOf(error) === "unauthenticated" && !(await isStillLoggedIn()) && ended());
}

export async function startVisitor() {
  startSession();
  startButtons();
  const { guests_may_watch: isPublic } = await description();
  const isGuest = !(await isKnown());
  // The transfer page needs only its link, not a login.
  if (isGuest && !isPublic && !["/login", "/gift"].includes(location.pathname)) {
    goToLogin();
  } else if (isGuest) {
    sendGuestsToLogin();
  } else if (isByLink()) {
    askLinksForCode();
  }
  await showVisitor();
}
