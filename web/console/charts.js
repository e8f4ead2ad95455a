/** The charts, drawn by Chart.js. */
/** @import { Bars, Point } from "./types.js" */
import { byId, h } from "./dom.js";
import { clock, count } from "./format.js";

/** @type {any} */
const Chart = Reflect.get(globalThis, "Chart");
/** A longer period is thinned out to the peaks of this many groups. */
const POINTS_MAX = 300;
const PERIOD_MS = 2_000;
const BAR_HEIGHT_PX = 22;
/** Red comes last, because it suggests a fault. */
const BAR_COLOURS = [0, 1, 7, 3, 4, 5, 6, 2];
/** A label gets one character for this much of the chart's width, so that it takes less than half. */
const WIDTH_PER_CHARACTER_PX = 17;

/** @type {{title: string, series: [name: string, field: keyof Point, colour: number][]}[]} */
const PLOTS = [
  { title: "Requests per second", series: [["all", "requests", 0], ["rejected", "rejected", 1], ["failed", "failed", 2]] },
  { title: "Latency in ms", series: [["median", "p50_ms", 3], ["p99", "p99_ms", 5]] },
  { title: "WebSocket connections", series: [["open", "connections", 4]] },
  { title: "Pump lag in ms", series: [["oldest unwritten change", "pump_lag_ms", 1]] },
];

/** @type {any[]} */
let plots = [];
/** @type {any} */
let reportChart = null;
/** @type {Bars | null} */
let reportBars = null;

/** @param {string} name */
const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

/** @param {object} x @param {object} y */
function options(x, y) {
  Chart.defaults.color = colour("dim");
  Chart.defaults.borderColor = `${colour("dim")}22`;
  Chart.defaults.font.family = getComputedStyle(document.body).fontFamily;
  return {
    animation: false,
    maintainAspectRatio: false,
    locale: "en",
    interaction: { mode: "index", intersect: false },
    plugins: { legend: { align: "start", labels: { boxWidth: 10, boxHeight: 10 } }, tooltip: {} },
    scales: { x, y },
  };
}

/** @param {typeof PLOTS[number]} plot */
function createPlot({ title, series }) {
  const canvas = h("canvas", { role: "img" });
  byId("charts").append(h("figure", {}, h("figcaption", {}, h("h3", {}, title)), h("div", { class: "plot" }, canvas)));
  const datasets = series.map(([label, , number], place) => {
    const line = colour(`series-${number}`);
    return { label, data: [], borderColor: line, backgroundColor: `${line}33`, fill: place === 0, borderWidth: 1.5, pointRadius: 0, borderDash: place === 2 ? [3, 2] : [] };
  });
  const x = { type: "linear", grid: { display: false }, ticks: { count: 3, maxRotation: 0, align: "inner", callback: clock } };
  const settings = options(x, { beginAtZero: true, suggestedMax: 4, ticks: { maxTicksLimit: 5, precision: 0 } });
  settings.plugins.tooltip = { callbacks: { title: (/** @type {any[]} */ items) => clock(items[0].parsed.x) } };
  return new Chart(canvas, { type: "line", data: { datasets }, options: settings });
}

/** The peak of each group of points. A period without data becomes a gap. @param {Point[]} points @param {keyof Point} field @param {number} stepMs */
function thinned(points, field, stepMs) {
  /** @type {{x: number, y: number | null}[]} */
  const line = [];
  for (const point of points) {
    const [x, y, last] = [Math.ceil(point.at_ms / stepMs) * stepMs, point[field], line.at(-1)];
    if (last?.x === x) {
      last.y = y === null ? last.y : Math.max(y, last.y ?? 0);
    } else {
      line.push(...(last && x - last.x > 2 * stepMs ? [{ x: x - stepMs, y: null }] : []), { x, y });
    }
  }
  return line;
}

/** @param {Point[]} history @param {number} nowMs @param {number} periodMs */
export function drawActivity(history, nowMs, periodMs) {
  plots = plots.length > 0 ? plots : PLOTS.map(createPlot);
  const points = history.filter((point) => point.at_ms >= nowMs - periodMs);
  const stepMs = Math.ceil(periodMs / POINTS_MAX / PERIOD_MS) * PERIOD_MS;
  PLOTS.forEach(({ title, series }, place) => {
    const plot = plots[place];
    series.forEach(([, field], number) => (plot.data.datasets[number].data = thinned(points, field, stepMs)));
    Object.assign(plot.options.scales.x, { min: nowMs - periodMs, max: nowMs });
    const peaks = series.map(([name, field]) => `${name} ${count(Math.max(0, ...points.map((point) => point[field] ?? 0)))}`);
    plot.canvas.ariaLabel = `${title}. Peaks: ${peaks.join(", ")}.`;
    plot.update();
  });
}

/** @param {Bars | null} bars */
export function drawReport(bars) {
  reportChart?.destroy();
  [reportChart, reportBars] = [null, bars];
  const box = byId("report-chart-box");
  box.hidden = !bars;
  if (!bars) {
    return;
  }
  const labels = bars.labels ?? (bars.times_ms ?? []).map((ms) => new Date(ms).toLocaleString("en-GB", { dateStyle: "short", timeStyle: "short" }));
  box.style.height = `${bars.labels ? 100 + BAR_HEIGHT_PX * labels.length : 280}px`;
  const datasets = bars.series.map(({ name, values }, place) => ({ label: name, data: values, backgroundColor: colour(`series-${BAR_COLOURS[place]}`) }));
  const shortened = (/** @type {number} */ place) => {
    const [label, length] = [labels[place], Math.floor(box.clientWidth / WIDTH_PER_CHARACTER_PX)];
    return label.length > length ? `…${label.slice(1 - length)}` : label;
  };
  const [names, amounts] = [{ stacked: true, grid: { display: false }, ticks: { callback: shortened } }, { stacked: true, title: { display: true, text: bars.unit } }];
  const settings = bars.labels ? { ...options(amounts, names), indexAxis: "y", interaction: { mode: "index", axis: "y", intersect: false } } : options(names, amounts);
  reportChart = new Chart(byId("report-chart"), { type: "bar", data: { labels, datasets }, options: settings });
}

/** Takes the colours from the style sheet again. The activity must be drawn afterwards. */
export function resetColours() {
  drawReport(reportBars);
  plots.forEach((plot) => plot.destroy());
  plots = [];
  byId("charts").replaceChildren();
}
