/** The desk page's subscription to changes. All of its live updates come through this module. */
/** @import { DeskNow, DeskRequest } from "../../../client/npm/calls.js" */
/** @import { DeskEvents } from "../../../client/npm/spacegrid.js" */
import { grid } from "../common/page.js";

/** The longest delay before the desk is reloaded after other events, such as a change of presence. */
const SOON_MS = 300;
/** The longest delay before the desk is reloaded after a request changes. Only the full desk state has the agents' workloads. */
const LOADS_AFTER_MS = 10_000;

/** Selects the page's desk; without `desk_id`, the operator's own. @typedef {{desk_id?: string}} Here */
/**
 * @typedef {object} Followers
 * @property {(now: DeskNow) => void} onDesk receives the full desk state
 * @property {(request: DeskRequest) => void} onRequest receives a changed request
 * @property {(error: unknown) => void} onError
 */

/** Reports the desk's state initially and after changes. @param {Here} here @param {Followers} followers */
export function followDesk(here, { onDesk, onRequest, onError }) {
  let [timer, due] = [0, Infinity];
  const ask = () => {
    due = Infinity;
    grid.call("desk", here).then(onDesk, onError);
  };
  const askWithin = (/** @type {number} */ ms) => {
    if (performance.now() + ms < due) {
      clearTimeout(timer);
      due = performance.now() + ms;
      timer = setTimeout(ask, ms);
    }
  };
  grid.watchDesk(
    {
      onSnapshot: onDesk,
      onEvent: (type, data) => {
        if (type === "request_changed") {
          onRequest(/** @type {DeskEvents["request_changed"]} */ (data).request);
        }
        askWithin(type === "request_changed" ? LOADS_AFTER_MS : SOON_MS);
      },
      onError,
    },
    here.desk_id,
  );
}
