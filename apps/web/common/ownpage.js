/** Start-up code for pages that show users their own data, and show managers more. */
import { actAs, description, goToLogin, hasLogin, hasRole, isByLink, isKnown } from "../accounts/identity.js";
import { t } from "./language.js";
import { at, failureText, grid, make, say, startPage } from "./page.js";

/** In mode `trusted`, this query parameter turns on the manager role. If it were always on, the seller and bidder views would be unreachable. */
const AS_MANAGER = "manager";
let actsAsManager = false;

export const isStatedManager = () => actsAsManager;

export const isManager = () => actsAsManager || hasRole("manager") || hasRole("admin");

const isBelieved = async () => !hasLogin() && (await description()).mode === "trusted";

/** Whether the visitor may create sales. */
export const isHost = async () => isManager() || hasRole("host") || (await description()).mode === "trusted";

/** Adds the manager parameter to a link if this page has it. @param {string} address */
export const withRole = (address) => (actsAsManager ? `${address}${address.includes("?") ? "&" : "?"}${AS_MANAGER}` : address);

/** Adds a link to the manager view in mode `trusted`, where the role needs no login. */
export async function offerToManage() {
  if (!actsAsManager && (await isBelieved())) {
    at("main").append(make("p", {}, make("a", { class: "ask", href: `?${AS_MANAGER}` }, t("View this page as a manager"))));
  }
}

/** Queries over HTTP, because the WebSocket does not carry the role claimed in mode `trusted`. @param {string} path @param {Record<string, string | number | boolean>} wanted */
export function ask(path, wanted) {
  return grid.get(`${path}?${new URLSearchParams(Object.entries(wanted).map(([name, value]) => [name, String(value)]))}`);
}

/** Shows an error at page level. Without an argument, clears it. @param {unknown} [error] */
export const sayProblem = (error) => say(at("problem"), "error", error ? failureText(error) : "");

/** @param {() => Promise<unknown>} start runs once the visitor is identified */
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
