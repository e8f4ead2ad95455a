/** Charts of days: columns beside each other, and what they show as a table. */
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
    make("div", { class: "scroll", tabindex: 0, role: "group", "aria-label": t("{title}, as numbers", { title }) }, make("table", { class: "figures-table" }, make("thead", {}, head), make("tbody", {}, ...lines.reverse()))),
  );
}
