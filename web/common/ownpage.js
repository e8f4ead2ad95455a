/** How pages begin that show people what is theirs, and managers more. */
import { actAs, description, goToLogin, hasLogin, hasRole, isByLink, isKnown } from "./identity.js";
import { t } from "./language.js";
import { at, failureText, grid, make, say, startPage } from "./page.js";

/** Where the gateway believes everybody, the address says who is a manager: else nobody could see what sellers and bidders see. */
const AS_MANAGER = "manager";
let actsAsManager = false;

export const isStatedManager = () => actsAsManager;

export const isManager = () => actsAsManager || hasRole("manager") || hasRole("admin");

const isBelieved = async () => !hasLogin() && (await description()).mode === "trusted";

/** Whether the visitor may make sales. */
export const isHost = async () => isManager() || hasRole("host") || (await description()).mode === "trusted";

/** An address of another such page, where the visitor is what they are here. @param {string} address */
export const withRole = (address) => (actsAsManager ? `${address}${address.includes("?") ? "&" : "?"}${AS_MANAGER}` : address);

/** Offers to be a manager, where saying so is enough. */
export async function offerToManage() {
  if (!actsAsManager && (await isBelieved())) {
    at("main").append(make("p", {}, make("a", { class: "ask", href: `?${AS_MANAGER}` }, t("View this page as a manager"))));
  }
}

/** Asks over HTTP, which alone carries a role that is only said. @param {string} path @param {Record<string, string | number | boolean>} wanted */
export function ask(path, wanted) {
  return grid.get(`${path}?${new URLSearchParams(Object.entries(wanted).map(([name, value]) => [name, String(value)]))}`);
}

/** Says why the page may not be right; of nothing, that it is again. @param {unknown} [error] */
export const sayProblem = (error) => say(at("problem"), "error", error ? failureText(error) : "");

/** @param {() => Promise<unknown>} start once it is known who the visitor is */
async function admit(start) {
  if (!(await isKnown())) {
    const button = make("button", { type: "button", class: "primary", click: goToLogin }, t("Log in"));
    at("problem").after(make("p", { class: "hint" }, t("Please log in to use this page.")), make("p", {}, button));
  } else if (isByLink()) {
    const button = make("button", { type: "button", class: "primary", "data-person": "click", click: () => location.reload() }, t("Unlock with a code"));
    at("problem").after(make("p", {}, button));
  } else {
    actsAsManager = new URLSearchParams(location.search).has(AS_MANAGER) && (await isBelieved());
    actsAsManager && actAs("manager");
    await start();
  }
}

/** @param {() => Promise<unknown>} start */
export function startOwnPage(start) {
  startPage();
  void admit(start)
    .catch(sayProblem)
    .finally(() => at("main").setAttribute("aria-busy", "false"));
}
