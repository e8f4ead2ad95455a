/** The organiser's settlement for an event, as a printable sheet and as CSV. */
/** @import { EventFigures, Money } from "../../../../client/npm/calls.js" */
import { WAYS } from "./boxfigures.js";
import { ask, number, redraw, stand, trying } from "./boxstand.js";
import { table } from "../../common/chart.js";
import { saveTable } from "../../common/download.js";
import { t } from "../../common/language.js";
import { less, show as money } from "../../common/money.js";
import { at, grid, make } from "../../common/page.js";
import { when } from "../../common/times.js";

/** @typedef {{title: string, heads: string[], lines: (string | number | Money)[][]}} Part */

const now = () => new Date(grid.serverNow()).toISOString();
const negative = (/** @type {Money} */ sum) => less(less(sum, sum), sum);

/** The last line is the sum of the others. @param {EventFigures} figures @returns {[string, Money][]} */
const sums = ({ settlement: sum }) => [
  [t("Gross sales"), sum.paid],
  [t("Refunds, including pending"), negative(sum.gone_back)],
  [t("Platform ticket fees"), negative(sum.fees)],
  [t("Platform commission"), negative(sum.commission)],
  [t("Organiser's share"), sum.for_host],
];

/** @param {EventFigures} figures @returns {[string, Money][]} */
const besides = ({ settlement: { tax, by_shops: shops } }) => [
  [t("Tax included in revenue"), tax],
  ...(Number(shops.amount) === 0 ? [] : [/** @type {[string, Money]} */ ([t("Sold and collected by resellers"), shops])]),
];

/** @param {EventFigures} figures @returns {Part[]} */
const parts = ({ ways, sections, groups }) => [
  { title: t("By payment method"), heads: [t("Payment method"), t("Orders"), t("Paid"), t("Refunded")], lines: ways.map((one) => [WAYS[one.way], one.orders, one.paid, one.gone_back]) },
  { title: t("By section"), heads: [t("Section"), t("Tickets"), t("Revenue")], lines: sections.map((one) => [one.name, one.sold, one.takings]) },
  { title: t("By ticket type"), heads: [t("Ticket type"), t("Tickets"), t("Revenue")], lines: groups.map((one) => [one.group ?? t("Full price"), one.tickets, one.takings]) },
];

/** @param {string | number | Money} cell */
function shown(cell) {
  if (typeof cell === "object") {
    return money(cell);
  }
  return typeof cell === "number" ? number(cell) : cell;
}

/** @param {EventFigures} figures @param {string} time */
function sheet(figures, time) {
  const line = (/** @type {[string, Money]} */ [name, sum], isTotal = false) => make("div", { class: isTotal && "cost-total" }, make("dt", {}, name), make("dd", {}, money(sum)));
  return [
    make("div", {}, make("h2", {}, t("Organiser settlement")), make("p", { class: "hint" }, t("As of {time}. This statement does not trigger a payout.", { time }))),
    make("dl", { class: "cost" }, ...sums(figures).map((sum, place, all) => line(sum, place === all.length - 1))),
    make("dl", { class: "cost hint" }, ...besides(figures).map((sum) => line(sum))),
    ...parts(figures).map(({ title, heads, lines }) => make("div", {}, make("h3", {}, title), table(title, heads, lines.map((cells) => cells.map(shown))))),
  ];
}

async function saveCsv() {
  /** @type {EventFigures} */
  const figures = await ask("/v1/shows/figures");
  const { name, currency, starts_at: starts } = stand.event;
  const tables = parts(figures).flatMap(({ heads, lines }) => [[], heads, ...lines]);
  const rows = [[name, starts], [t("Organiser settlement"), now()], [t("Currency"), currency], [], ...sums(figures), ...besides(figures), ...tables];
  saveTable(rows.map((row) => row.map((cell) => (typeof cell === "object" ? cell.amount : cell))), `${t("Settlement")} ${name}`);
}

export async function lookAtSettlement() {
  /** @type {EventFigures} */
  const figures = await ask("/v1/shows/figures");
  const time = when(now(), stand.event.time_zone);
  redraw(at("settlement-sheet"), [figures, time], () => sheet(figures, time));
}

export function startSettlement() {
  at("settlement-print").addEventListener("click", () => print());
  at("settlement-csv").addEventListener("click", () => trying(saveCsv));
}
