/** The page's one client, and its one watch of what is the visitor's own. */
/** @import { OwnHandlers, Subscription } from "../../../client/npm/spacegrid.js" */
import { identity, renewingFetch } from "../accounts/identity.js";
import { PageClient } from "./partial.js";

export const grid = new PageClient({ identity: identity(), fetch: renewingFetch });

/** @type {OwnHandlers[]} */
const hearers = [];
/** @type {OwnHandlers[]} */
const watchers = [];
/** @type {Subscription | null} */
let own = null;
let hasBegun = false;

/** Has the handlers told what `watchOwn` tells, if anything on the page watches. @param {OwnHandlers} handlers */
export function overhearOwn(handlers) {
  hearers.push(handlers);
}

/** A client can watch it once; this is for as many as like. @param {OwnHandlers} handlers */
export function watchOwn(handlers) {
  watchers.push(handlers);
  if (own?.isOpen && !hasBegun) {
    return;
  }
  // Whoever comes late needs a snapshot too, and the others bear one at any time.
  own?.close();
  hasBegun = false;
  const all = () => [...hearers, ...watchers];
  own = grid.watchOwn({
    onSnapshot: (snapshot, message) => {
      hasBegun = true;
      all().forEach((one) => one.onSnapshot?.(snapshot, message));
    },
    onEvent: (type, data, message) => all().forEach((one) => one.onEvent?.(type, data, message)),
    onResumed: (mode) => all().forEach((one) => one.onResumed?.(mode)),
    onError: (error) => {
      own = null;
      all().forEach((one) => one.onError?.(error));
    },
  });
}
