/** File downloads and CSV export. */
import { make } from "./elements.js";

/** The object URL is revoked after this delay, when the browser has started the download. */
const SAVED_AFTER_MS = 60_000;
/** Makes spreadsheets read the file as UTF-8. */
const BYTE_ORDER_MARK = "\ufeff";

/** @param {Blob} file @param {string} name */
export function save(file, name) {
  const link = make("a", { href: URL.createObjectURL(file), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVED_AFTER_MS);
}

/** Quotes a CSV cell and escapes formulas, which spreadsheets run even inside quotes. Negative numbers are not escaped. @param {string | number} value */
function cell(value) {
  const text = String(value);
  const isFormula = /^[\t\r]|^\s*[=+\-@＝＋－＠]/.test(text) && !/^-\d+(\.\d+)?$/.test(text);
  return `"${isFormula ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/** @param {(string | number)[][]} rows @param {string} name the file name without its extension */
export function saveTable(rows, name) {
  const lines = rows.map((row) => `${row.map(cell).join(",")}\r\n`);
  save(new Blob([BYTE_ORDER_MARK, ...lines], { type: "text/csv;charset=utf-8" }), `${name}.csv`);
}
