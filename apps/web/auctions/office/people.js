/** The names of a sale's staff and of its sellers who have an account. */
import { t } from "../../common/language.js";
import { send } from "./officecalls.js";
import { ask } from "../../common/ownpage.js";
import { codeOf, Said } from "../../common/page.js";
import { isNumber } from "../../payments/paying.js";

/** By user ID. @type {Map<string, string>} */
const names = new Map();

/** @param {string} user */
export const userName = (user) => names.get(user) ?? t("Unnamed user {number}", { number: user.slice(0, 8) });

/** @param {string} saleId */
export async function readNames(saleId) {
  /** @type {{people: {user: string, name?: string | null}[]}} */
  const { people } = await ask("/v1/saleroom/people", { sale_id: saleId });
  people.forEach(({ user, name }) => name && names.set(user, name));
}

/** Returns the user ID. @param {string} saleId @param {string} who an email address, a username or a user ID @returns {Promise<string>} */
export async function findUser(saleId, who) {
  try {
    const { user, name } = await send("/v1/saleroom/find-user", { sale_id: saleId, who });
    names.set(user, name ?? who);
    return user;
  } catch (error) {
    if (!["no_account", "not_found", "bad_request"].includes(codeOf(error))) {
      throw error;
    }
    // A guest has a user ID, but no account.
    if (isNumber(who)) {
      return who.toLowerCase();
    }
    throw new Said(t("There is no account for {who}. Ask them to register first.", { who }));
  }
}
