/**
 * The fallback that account-only pages show to visitors without an account.
 */
import { at, show } from "../common/elements.js";
import { goToLogin, hasAccount, offersAccounts, onSession } from "./identity.js";

/**
 * Returns whether the visitor has an account. If not, or when their session ends, replaces `parts` with a login prompt.
 * @param {...Element} parts
 */
export async function admitsMember(...parts) {
  const showNone = async () => {
    parts.forEach((part) => show(part, false));
    show(at("to-login"), await offersAccounts());
    show(at("no-account"), true);
  };
  at("to-login").addEventListener("click", goToLogin);
  onSession((what) => what === "ended" && void showNone());
  if (hasAccount()) {
    return true;
  }
  await showNone();
  return false;
}
