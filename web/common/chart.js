/** Charts, each with what it shows as a table: columns of days, columns of spans of time, and bars. */
import { t } from "./language.js";
import { make } from "./page.js";

/** @typedef {{name: string, kind: "first" | "second" | "third", values: (number | null)[]}} Row of a chart, by day */

/**
 * @param {string} title
 * @param {[short: string, long: string][]} days as people call them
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

/** A table whose first column names its lines. @param {string} title @param {string[]} heads @param {(string | Node)[][]} lines */
export function table(title, heads, lines) {
  const head = make("tr", {}, ...heads.map((text) => make("th", { scope: "col" }, text)));
  const body = lines.map(([name, ...cells]) => make("tr", {}, make("th", { scope: "row" }, name), ...cells.map((cell) => make("td", {}, cell))));
  const whole = make("table", { class: "figures-table" }, make("thead", {}, head), make("tbody", {}, ...body));
  return make("div", { class: "scroll", tabindex: 0, role: "group", "data-key": title, "aria-label": t("{title}, as a table", { title }) }, whole);
}

/** @param {string} title @param {HTMLElement[]} parts none where there is nothing to show */
const framed = (title, parts) => make("figure", { class: "card chart" }, make("figcaption", {}, title), ...(parts.length > 0 ? parts : [make("p", { class: "empty" }, t("None yet."))]));

/**
 * Many thin columns; the table has those that are not empty, the latest first.
 * @param {string} title
 * @param {string[]} heads of the table
 * @param {{name: string, value: number, cells: string[]}[]} spans without gaps, the earliest first
 * @param {(value: number) => string} text
 */
export function spanChart(title, heads, spans, text) {
  if (spans.length === 0) {
    return framed(title, []);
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
    table(title, heads, lines.reverse()),
  ]);
}

/**
 * A table with a bar in each line.
 * @param {string} title
 * @param {string[]} heads
 * @param {{name: string, shares: number[], cells: string[]}[]} lines `shares` of the bar's whole width, one for each of `kinds`
 * @param {{name: string, kind: Row["kind"] | "rest"}[]} kinds where a bar has several parts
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
