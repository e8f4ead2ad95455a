/**
 * Finds the other nodes' consoles. A node has up to three addresses: the advertised one, its plain listener and its TLS listener.
 * The links use the kind by which the browser has reached this node. If that is none of them, the browser came through a tunnel or a
 * proxy, and the other addresses would lead nowhere.
 */
/** @import { Overview } from "./types.js" */

const LINKS_MAX = 5;
const WILDCARD = /^(0\.0\.0\.0|\[::\])$/;
const LOOPBACK = /^(localhost|127\.0\.0\.1|\[::1\])$/;

/** The address's origin as this browser would write it; empty if it is unusable. @param {string | null | undefined} address @param {URL} page */
function originOf(address, page) {
  if (!address || !URL.canParse(address)) {
    return "";
  }
  const url = new URL(address);
  if (WILDCARD.test(url.hostname) || (LOOPBACK.test(url.hostname) && LOOPBACK.test(page.hostname))) {
    url.hostname = page.hostname;
  }
  return ["https:", page.protocol].includes(url.protocol) ? url.origin : "";
}

/** @param {Overview} overview @param {URL} page the address of this console */
export function otherConsoles({ node_id: own, nodes }, page) {
  for (const kind of /** @type {const} */ (["gateway", "url", "tls_url"])) {
    const all = nodes.map((node) => ({ id: node.id, origin: originOf(node[kind], page) }));
    // An address that nodes share, such as the shop's, leads to no particular node.
    const distinct = all.filter(({ id, origin }) => origin && all.every((other) => other.id === id || other.origin !== origin));
    if (distinct.some(({ id, origin }) => id === own && origin === page.origin)) {
      return distinct.filter(({ id }) => id !== own).slice(0, LINKS_MAX);
    }
  }
  return [];
}
