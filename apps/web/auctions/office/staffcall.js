/** Calls of a sale whose result depends on whether the caller is its staff. */
import { ask, isStatedManager } from "../../common/ownpage.js";
import { grid } from "../../common/page.js";

const QUERIES = ["rings", "lot", "sale_paddles"];

/**
 * Uses the WebSocket, except for a manager in mode `trusted`: only HTTP carries a role that the caller merely states.
 * @type {typeof grid.call}
 */
export function staffCall(name, data, options) {
  if (!isStatedManager()) {
    return grid.call(name, data, options);
  }
  const [path, fields] = [`/v1/saleroom/${name.replace(/^sale_/, "").replaceAll("_", "-")}`, /** @type {Record<string, string | number>} */ (data)];
  return QUERIES.includes(name) ? ask(path, fields) : grid.post(path, fields, options);
}
