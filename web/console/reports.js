/** The view of the SQL reports. A report is read only on request, because it can be expensive. */
/** @import { Report, ReportKind } from "./types.js" */
import { drawReport } from "./charts.js";
import { byId, fieldById, h, hint, render, table } from "./dom.js";
import { capitalised, clock, counted, errorText } from "./format.js";
import { get, operator, request } from "./session.js";

/** The public list of each filter's choices: its route, and the fields of the list, the ID and the name. @type {Record<string, string[]>} */
const CHOICES = {
  event: ["/v1/events?limit=200", "items", "event_id", "name"],
  auction: ["/v1/auctions?limit=200", "items", "auction_id", "title"],
  sale: ["/v1/saleroom/sales", "sales", "sale_id", "title"],
};

/** @type {ReportKind[] | undefined} */
let kinds;
let scope = "";
/** Identifies the latest request, so that a slow earlier one is ignored. */
let turn = 0;

const status = (/** @type {string} */ text) => render("report-status", text);

function path(suffix = "") {
  const [id, age] = [fieldById("report-scope").value, fieldById("report-since").value];
  const query = new URLSearchParams(scope && id ? { [scope]: id } : {});
  if (age && !byId("report-since-label").hidden) {
    query.set("since_ms", String(Date.now() - Number(age)));
  }
  return `/reports/${fieldById("report-name").value}${suffix}?${query}`;
}

/** @param {string} wanted */
async function offerChoices(wanted) {
  scope = wanted;
  render("report-scope-name", capitalised(wanted));
  const select = fieldById("report-scope");
  select.replaceChildren(h("option", { value: "" }, "all"));
  const [route, list, id, name] = CHOICES[wanted] ?? [];
  const found = route ? await fetch(route).then((response) => response.json()).catch(() => ({})) : {};
  if (scope === wanted) {
    select.append(...(found[list] ?? []).map((/** @type {any} */ item) => h("option", { value: item[id] }, item[name] ?? item.terms?.[name] ?? item[id])));
  }
}

async function run() {
  const kind = kinds?.find(({ name }) => name === fieldById("report-name").value);
  const wanted = kind?.filters.find((filter) => filter in CHOICES) ?? "";
  byId("report-scope-label").hidden = !wanted;
  byId("report-since-label").hidden = !kind?.filters.includes("since_ms");
  render("report-about", capitalised(kind?.description ?? ""));
  if (wanted !== scope) {
    void offerChoices(wanted);
  }
  const own = ++turn;
  status("Loading…");
  /** @type {Report | string} */
  const report = await get(path()).catch(errorText);
  if (own !== turn) {
    return;
  }
  const isRead = typeof report !== "string";
  status(isRead ? `${counted(report.rows.length, "row")}, read at ${clock(Date.now())}.${report.has_more ? " The CSV file has all rows." : ""}` : report);
  drawReport(isRead ? report.chart : null);
  render(
    "report-table",
    isRead && report.chart_error && hint("There is no chart: the rows are too many or not comparable. Narrow the report."),
    isRead && table("Report", report.columns.map(({ name, is_number: isNumber }) => [name, isNumber ? "number" : undefined]), report.rows, "The report has no rows."),
  );
}

async function exportCsv() {
  const name = `${fieldById("report-name").value}.csv`;
  try {
    // The byte order mark makes spreadsheets read the file as UTF-8.
    const file = new Blob(["\ufeff", await (await request("GET", path("/csv"))).blob()], { type: "text/csv" });
    const href = URL.createObjectURL(file);
    h("a", { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
    status(`Exported ${name}.`);
  } catch (error) {
    status(errorText(error));
  }
}

export async function showReports() {
  if (kinds) {
    return;
  }
  kinds = [];
  if (operator.isReadOnly) {
    byId("report-fields").hidden = true;
    status("Reports contain users' data, which read-only operators do not get.");
    return;
  }
  try {
    const listed = /** @type {ReportKind[]} */ (await get("/reports"));
    kinds = listed;
    fieldById("report-name").replaceChildren(...listed.map(({ name }) => h("option", { value: name }, name.replaceAll("_", " "))));
    await run();
  } catch (error) {
    kinds = undefined;
    status(errorText(error));
  }
}

byId("report-form").addEventListener("change", run);
byId("report-form").addEventListener("submit", (event) => {
  event.preventDefault();
  void run();
});
byId("report-csv").addEventListener("click", exportCsv);
