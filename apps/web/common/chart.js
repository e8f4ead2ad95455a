/** Charts, each with its data as a table: daily columns, columns by time interval, and horizontal bars. */
import { t } from "./language.js";
import { make } from "./page.js";

/** @typedef {{name: string, kind: "first" | "second" | "third", values: (number | null)[]}} Row a data series with one value per day */

/**
 * @param {string} title
 * @param {[short: string, long: string][]} days labels for the axis and for the table
 * @param {Row[]} rows
 * @param {(value: number) => string} text
 */
export function chart(title, days, rows, text) {
  const highest = Math.max(1, ...rows.flatMap(({ values }) => values.map((value) => value ?? 0)));
  const columns = days.map(([day], index) => {
    const bars = rows.map(({ kind, values }) => {
      const bar = make("span", { class: `column-bar ${kind}` });
      bar.style.height = `${((values[index] ?? 0) / highest) * 100}%`;
      return bar;
    });
    return make("div", { class: "column" }, make("div", { class: "column-bars" }, ...bars), make("span", {}, day));
  });
  const legend = rows.map(({ name, kind }) => make("li", {}, make("span", { class: `swatch ${kind}` }), name));
  const head = make("tr", {}, make("th", { scope: "col" }, t("Day")), ...rows.map(({ name }) => make("th", { scope: "col" }, name)));
  const lines = days.map(([, day], index) => {
    const cells = rows.map(({ values }) => make("td", {}, typeof values[index] === "number" ? text(values[index]) : "–"));
    return make("tr", {}, make("th", { scope: "row" }, day), ...cells);
  });
  return make(
    "figure",
    { class: "card chart" },
    make("figcaption", {}, title),
    make("ul", { class: "legend" }, ...legend),
    make("div", { class: "columns", "aria-hidden": "true" }, make("span", { class: "highest" }, text(highest)), ...columns),
    make("div", { class: "scroll", tabindex: 0, role: "group", "aria-label": t("{title}, as a table", { title }) }, make("table", { class: "figures-table" }, make("thead", {}, head), make("tbody", {}, ...lines.reverse()))),
  );
}

/** A table whose first column holds the row headers. @param {string} title @param {string[]} heads @param {(string | Node)[][]} lines */
export function table(title, heads, lines) {
  const head = make("tr", {}, ...heads.map((text) => make("th", { scope: "col" }, text)));
  const body = lines.map(([name, ...cells]) => make("tr", {}, make("th", { scope: "row" }, name), ...cells.map((cell) => make("td", {}, cell))));
  const whole = make("table", { class: "figures-table" }, make("thead", {}, head), make("tbody", {}, ...body));
  return make("div", { class: "scroll", tabindex: 0, role: "group", "data-key": title, "aria-label": t("{title}, as a table", { title }) }, whole);
}

/** @param {string} title @param {HTMLElement[]} parts empty if there is no data */
const framed = (title, parts) => make("figure", { class: "card chart" }, make("figcaption", {}, title), ...(parts.length > 0 ? parts : [make("p", { class: "empty" }, t("None yet."))]));

/**
 * A chart of many thin columns. Its table lists the non-zero intervals, latest first.
 * @param {string} title
 * @param {string[]} heads the table's column headers
 * @param {{name: string, value: number, cells: string[]}[]} spans contiguous intervals, earliest first
 * @param {(value: number) => string} text
 * @param {string[][]} undated the table's last rows, which belong to no interval
 */
export function spanChart(title, heads, spans, text, undated = []) {
  if (spans.length === 0) {
    return framed(title, undated.length > 0 ? [table(title, heads, undated)] : []);
  }
  const highest = Math.max(1, ...spans.map(({ value }) => value));
  const columns = spans.map(({ name, value }) => {
    const bar = make("span", { class: "column-bar first" });
    bar.style.height = `${(value / highest) * 100}%`;
    return make("div", { class: "column", title: `${name}: ${text(value)}` }, make("div", { class: "column-bars" }, bar));
  });
  const lines = spans.filter(({ value }) => value > 0).map(({ name, cells }) => [name, ...cells]);
  return framed(title, [
    make("div", { class: "columns chart-spans", "aria-hidden": "true" }, make("span", { class: "highest" }, text(highest)), ...columns),
    make("div", { class: "chart-axis", "aria-hidden": "true" }, make("span", {}, spans[0].name), make("span", {}, spans[spans.length - 1].name)),
    table(title, heads, [...lines.reverse(), ...undated]),
  ]);
}

/**
 * A table with a horizontal bar in each row.
 * @param {string} title
 * @param {string[]} heads
 * @param {{name: string, shares: number[], cells: string[]}[]} lines `shares` are fractions of the full width, one for each of `kinds`
 * @param {{name: string, kind: Row["kind"] | "rest"}[]} kinds the segments of a stacked bar
 */
export function barChart(title, heads, lines, kinds = []) {
  const rows = lines.map(({ name, shares, cells }) => {
    const parts = shares.map((share, place) => {
      const part = make("span", { class: kinds.at(place)?.kind ?? "first" });
      part.style.width = `${(share || 0) * 100}%`;
      return part;
    });
    return [make("div", {}, make("bdi", {}, name), make("div", { class: "chart-bar", "aria-hidden": "true" }, ...parts)), ...cells];
  });
  const legend = make("ul", { class: "legend", hidden: kinds.length === 0 }, ...kinds.map(({ name, kind }) => make("li", {}, make("span", { class: `swatch ${kind}` }), name)));
  return framed(title, rows.length > 0 ? [legend, table(title, heads, rows)] : []);
}
