/** The view of the autoscaler: its plan, the peaks that it expects, and its past decisions. */
/** @import { Overview } from "./types.js" */
import { moveText } from "./cluster.js";
import { badge, card, h, hint, render, table } from "./dom.js";
import { entityCell } from "./entities.js";
import { capitalised, count, moment } from "./format.js";

/** @param {Overview} overview */
export function showAutoscaler({ scale, nodes, gateways, moves, no_apps: noApps }) {
  if (!scale) {
    render("view-autoscaler", card("Plan", hint("The plan is unknown: the cluster map's leader does not answer, or an upgrade is not finished.")));
    return;
  }
  const { settings, assessment, history, peaks } = scale;
  const sizes = assessment && [
    ["Nodes", count(nodes.length), count(assessment.wanted.nodes), `${settings.nodes_min} to ${settings.nodes_max}`, capitalised(assessment.nodes_reason)],
    ["Gateways", count(gateways.length), count(assessment.wanted.gateways), `${settings.gateways_min} to ${settings.gateways_max}`, capitalised(assessment.gateways_reason ?? "")],
  ];
  const planned = (moves?.next ?? []).map((move) => [capitalised(moveText(move)), move.reason.replaceAll("_", " ")]);
  const expected = peaks.map((peak) => [entityCell(peak.entity, ""), peak.kind, moment(peak.starts_at), count(peak.users), peak.is_hot ? "now" : "later"]);
  const decisions = history.toReversed().map(({ at, target, reason }) => [moment(at), count(target.nodes), count(target.gateways), capitalised(reason)]);
  render(
    "view-autoscaler",
    card(
      "Plan",
      h("p", {}, settings.enabled ? badge("good", "The autoscaler is on") : badge("", "The autoscaler is off, and only advises")),
      table("Plan", [["Of"], ["Now", "number"], ["Wanted", "number"], ["Bounds"], ["Reason", "prose"]], sizes ?? [], "The autoscaler has made no assessment yet."),
      assessment?.waiting && hint(`Waiting: ${assessment.waiting}.`),
      assessment?.driver_problem && hint(`Driver: ${assessment.driver_problem}.`),
      scale.is_frozen && hint("A peak is starting, so replicas move only for repairs."),
    ),
    card("Next moves", table("Next moves", [["Replica"], ["Reason"]], planned, "No move is planned.")),
    !noApps && card("Expected peaks", table("Expected peaks", [["Event or sale"], ["Kind"], ["Starts"], ["Users", "number"], ["Counted"]], expected, "No on-sale or live sale is scheduled.")),
    card("History", table("History", [["Decided"], ["Nodes", "number"], ["Gateways", "number"], ["Reason", "prose"]], decisions, "The autoscaler has not changed the grid's size.")),
  );
}
