/** The dashboard's overview tab: revenue, ticket sales and check-ins, with charts. */
/** @import { EventFigures, FiguresOverTime, Money, PaidBy } from "../../../../client/npm/calls.js" */
import { queueFigures, readQueue } from "./boxqueue.js";
import { ask, dayAndTime, figure, number, redraw, stand } from "./boxstand.js";
import { barChart, spanChart } from "../../common/chart.js";
import { locale, t } from "../../common/language.js";
import { less, show as money, sum as total } from "../../common/money.js";
import { at } from "../../common/page.js";
import { exactly } from "../../common/times.js";

/** With fewer columns, a single sale would fill the chart. */
const COLUMNS_MIN = 12;
/** Older intervals are dropped. Only an on-sale that lasts for years has that many. */
const COLUMNS_MAX = 120;

/** @type {Record<PaidBy, string>} */
export const WAYS = { online: t("Online"), cash: t("Cash"), terminal: t("Card terminal") };

/** @param {FiguresOverTime} figures */
function withoutGaps({ span_seconds: seconds, spans }) {
  if (spans.length === 0) {
    return [];
  }
  const known = new Map(spans.map((span) => [Date.parse(span.at), span]));
  const [stepMs, last] = [seconds * 1_000, Date.parse(spans[spans.length - 1].at)];
  const length = Math.min(COLUMNS_MAX, Math.max(COLUMNS_MIN, (last - Date.parse(spans[0].at)) / stepMs + 1));
  return Array.from({ length }, (_, place) => {
    const begins = last - (length - 1 - place) * stepMs;
    const { count = 0, money: sum } = known.get(begins) ?? {};
    return { name: dayAndTime(begins), value: count, cells: [number(count), ...(sum ? [money(sum)] : [])] };
  });
}

/** Each amount as a fraction of the largest. Floating point is precise enough for a chart. @param {Money[]} sums */
function shares(sums) {
  const largest = Math.max(...sums.map(({ amount }) => Number(amount)));
  return sums.map(({ amount }) => [Number(amount) / largest]);
}

/** As in the reports, the free seats of a draft or a cancelled event are not available. */
const isForSale = () => !stand.rules.cancelled && !stand.office.show.draft;

/** @param {EventFigures} figures */
function charts({ sections, groups, ways, sales, tickets_sold: valid = sales, doors, settlement: { by_shops: shops } }) {
  const bySection = sections.map(({ name, sold, held, held_back: kept, available, takings }) => ({
    name,
    shares: [sold, held, kept, available].map((count) => count / (sold + held + kept + available)),
    cells: [number(sold), number(isForSale() ? available : 0), money(takings)],
  }));
  const ofGroups = shares(groups.map(({ takings }) => takings));
  const byGroup = groups.map(({ group, tickets, takings }, place) => ({ name: group ?? t("Full price"), shares: ofGroups[place], cells: [number(tickets), money(takings)] }));
  const kept = [...ways.map(({ paid, gone_back: back }) => less(paid, back)), shops];
  const byWay = ways.map(({ way, orders }, place) => ({ name: WAYS[way], shares: shares(kept)[place], cells: [number(orders), money(kept[place])] }));
  if (Number(shops.amount) !== 0) {
    byWay.push({ name: t("Sold and collected by resellers"), shares: shares(kept)[ways.length], cells: ["", money(shops)] });
  }
  // Only SQL knows when a reseller sold a ticket.
  const resold = sections.reduce((sum, { sold }) => sum + sold, 0) - valid.spans.reduce((sum, { count }) => sum + count, 0);
  const undated = resold > 0 ? [[t("Sold and collected by resellers"), number(resold), money(shops)]] : [];
  const every = (/** @type {FiguresOverTime} */ { span_seconds: seconds }) => t("Per {time}", { time: exactly(seconds) });
  return [
    spanChart(t("Sales over time"), [every(valid), t("Tickets"), t("Revenue")], withoutGaps(valid), number, undated),
    barChart(t("By section"), [t("Section"), t("Tickets sold"), t("Available"), t("Revenue")], bySection, [
      { name: t("Tickets sold"), kind: "first" },
      { name: t("In baskets"), kind: "second" },
      { name: t("Seats blocked"), kind: "third" },
      { name: t("Available"), kind: "rest" },
    ]),
    barChart(t("By ticket type"), [t("Ticket type"), t("Tickets"), t("Revenue")], byGroup),
    barChart(t("By payment method"), [t("Payment method"), t("Orders"), t("Revenue")], byWay),
    spanChart(t("Attendance"), [every(doors), t("Checked in")], withoutGaps(doors), number),
  ];
}

/** @param {EventFigures} figures */
function tiles({ sections, let_in: letIn, being_paid: paying, settlement }) {
  const all = (/** @type {"sold" | "held" | "available" | "held_back"} */ what) => sections.reduce((sum, section) => sum + section[what], 0);
  const available = isForSale() ? all("available") : 0;
  const share = (/** @type {number} */ part, /** @type {number} */ whole) =>
    whole > 0 ? t("{share} of {all}", { share: (part / whole).toLocaleString(locale, { style: "percent" }), all: number(whole) }) : "";
  return [
    figure(t("Revenue"), money(less(total([settlement.paid, settlement.by_shops]) ?? settlement.paid, settlement.gone_back)), t("Refunded: {money}", { money: money(settlement.gone_back) })),
    figure(t("Organiser's share"), money(settlement.for_host)),
    figure(t("Tickets sold"), number(all("sold")), share(all("sold"), all("sold") + all("held") + available)),
    figure(t("In baskets"), number(all("held")), t("Pending payments: {number}", { number: number(paying) })),
    figure(t("Available"), number(available), t("Blocked: {number}", { number: number(all("held_back")) })),
    figure(t("Checked in"), number(letIn), share(letIn, all("sold"))),
  ];
}

export async function lookAtFigures() {
  const reading = readQueue();
  /** @type {EventFigures} */
  const figures = await ask("/v1/shows/figures");
  const queue = await reading;
  redraw(at("figures"), [figures, queue, isForSale()], () => [...tiles(figures), ...queueFigures(queue)]);
  redraw(at("sale-charts"), [figures, stand.event.time_zone, isForSale()], () => charts(figures));
  at("figures").ariaBusy = "false";
}
