/** Imports lots from a spreadsheet: the gateway reads the file, a dry run previews the changes, and only then are they saved. */
/**
 * @import { Calls, LotChange, LotEdit, LotsEdited } from "../../../../client/npm/calls.js"
 * @import { Office } from "./office.js"
 * @typedef {Calls["read_lots"]["answer"]} Sheet
 * @typedef {Sheet["lots"][number]} SheetLot
 * @typedef {{lot: SheetLot, change: LotChange}} Planned
 * @typedef {{sheet: Sheet, planned: Planned[]}} Plan
 */
import { beside, choiceField, folded, moneyField, textField } from "../../common/fields.js";
import { Mistake } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { lotFieldName } from "./lotfields.js";
import { uploadPicture } from "../../common/lotpictures.js";
import { badgeOf } from "../lots.js";
import { show as money } from "../../common/money.js";
import { batches, send } from "./officecalls.js";
import { tick } from "../../ticketing/organiser/organiserrows.js";
import { codeOf, failureText, grid, make, Said, say, show } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { checkVatNumber } from "./salefields.js";
import { base64Of } from "../../common/upload.js";

const FILE_MB_MAX = 8;
const READING_MS_MAX = 120_000;
/** The most lots without a warning that the preview lists. Errors and lots with bids are always listed. */
const ORDINARY_ROWS_MAX = 200;
const LEAVE_OUT = "-";

/** @param {Planned} planned */
const isChanged = ({ change }) => Boolean(change.fields?.length);
/** @param {Planned} planned */
const needsConfirmation = (planned) => Boolean(planned.change.has_bids) && isChanged(planned);

/** @param {string} saleId @param {LotEdit[]} edits */
async function dryRun(saleId, edits) {
  /** @type {LotChange[]} */
  const changes = [];
  const earlier = new Set();
  for (const batch of batches(edits)) {
    // A dry run saves nothing, so a lot cannot follow a new lot of an earlier batch.
    const lots = batch.map((edit) => (earlier.has(edit.after) ? { ...edit, after: undefined } : edit));
    /** @type {LotsEdited} */
    const reply = await send("/v1/saleroom/edit-lots", { sale_id: saleId, lots, dry_run: true });
    changes.push(...reply.lots);
    batch.forEach(({ label }) => earlier.add(label));
  }
  return changes;
}

/** @param {Planned} planned */
function previewRow(planned) {
  const { lot: { line, edit, pictures }, change } = planned;
  const badge = change.error ? badgeOf(["bad", t("Error")]) : change.is_new ? badgeOf(["good", t("New")]) : badgeOf(needsConfirmation(planned) ? ["bad", t("Has bids")] : ["", t("Changed")]);
  const amounts = /** @type {const} */ (["start", "reserve"]).flatMap((field) => (edit[field] && (change.is_new || change.fields?.includes(field)) ? [`${lotFieldName(field)} ${money(edit[field])}`] : []));
  const details = [
    t("Line {number}", { number: line }),
    change.fields?.length ? t("Changes: {fields}", { fields: change.fields.map(lotFieldName).join(", ") }) : "",
    change.previous_title ? t("Previous title: {title}", { title: change.previous_title }) : "",
    ...amounts,
    edit.consignor,
    pictures.length > 0 ? t("{count} pictures", { count: pictures.length }) : "",
  ];
  const name = make("p", {}, badge, " ", make("b", {}, change.label), " ", make("bdi", {}, edit.title ?? ""));
  return make("li", {}, name, make("small", {}, details.filter(Boolean).join(" · ")), change.error ? make("p", { class: "late", lang: "en" }, change.error) : null);
}

class LotImport {
  /** @param {Office} office */
  constructor(office) {
    this.office = office;
    /** The user's choices, by column: a field, or `LEAVE_OUT`. @type {Map<string, string>} */
    this.mapping = new Map();
    /** The IDs of uploaded pictures, so that a second try does not upload them again. @type {Map<File, string>} */
    this.uploaded = new Map();
    /** The preview that is shown; null while there is none. @type {Plan | null} */
    this.plan = null;
    this.previews = 0;
    this.file = make("input", { id: "field-sheet-file", type: "file", accept: ".csv,.tsv,.txt,.xlsx,.ods", change: () => this.mapping.clear() });
    this.pictures = make("input", { id: "field-sheet-pictures", type: "file", accept: "image/*", multiple: true });
    this.start = moneyField("import-start", t("Starting bid for lots without one"), undefined, office.unit);
    this.decimal = choiceField("import-decimal", t("Decimal separator"), undefined, { point: "1,234.50", comma: "1.234,50" }, { none: t("Detect automatically") });
    this.sheetName = textField("import-sheet", t("Worksheet"), "");
    this.columns = make("div", { id: "import-columns", class: "filters" });
    this.columnsPart = folded(t("Columns"), this.columns);
    this.status = make("p", { id: "import-status", class: "message", role: "status", hidden: true });
    // The importer's messages name rows and cells of the file, and are in English.
    this.notes = make("ul", { id: "import-notes", class: "office-notes", lang: "en", hidden: true });
    this.rows = make("ul", { id: "import-preview", class: "office-preview", tabindex: 0, "aria-label": t("Preview"), hidden: true });
    this.confirm = tick(t("Change these lots although they have bids"), false, { id: "field-confirm" });
    this.confirmPart = make("div", { class: "office-warning", hidden: true }, make("p", {}, t("If the description changes, bidders are notified and may withdraw. A lower reserve can make the leading bid win.")), this.confirm.element);
    const chooser = (/** @type {HTMLElement} */ input, /** @type {string} */ label, /** @type {string} */ hint) => make("div", {}, make("label", { for: input.id }, label), input, make("p", { class: "hint" }, hint));
    this.inputs = make(
      "fieldset",
      { class: "stack", change: () => this.restart() },
      chooser(this.file, t("Spreadsheet (CSV or Excel)"), t("One row per lot, with column headings such as Lot, Title, Starting bid, Reserve and Consignor.")),
      chooser(this.pictures, t("Pictures (optional)"), t("Name the files by lot number, such as 12.jpg and 12-2.jpg, or list them in a column. They replace the lot's pictures.")),
      folded(t("Import options"), beside(this.start, this.decimal, this.sheetName)),
      this.columnsPart,
    );
    show(this.columnsPart, false);
    this.parts = [this.inputs, this.status, this.notes, this.rows, this.confirmPart];
  }

  /** @param {string[]} lines */
  note(lines) {
    this.notes.replaceChildren(...lines.map((line) => make("li", {}, line)));
    show(this.notes, lines.length > 0);
  }

  /** @param {File} file @returns {Promise<Sheet>} */
  async read(file) {
    if (file.size > FILE_MB_MAX * 1_000_000) {
      throw new Said(t("The file can be up to {size} MB.", { size: FILE_MB_MAX }));
    }
    const choices = [...this.mapping];
    const request = {
      sale_id: this.office.saleId,
      file: await base64Of(file),
      picture_files: [...(this.pictures.files ?? [])].map(({ name }) => name),
      time_zone: document.documentElement.dataset.timeZone || undefined,
      decimal: this.decimal.read(),
      sheet: this.sheetName.read(),
      starting_price: this.start.read()?.amount,
      map: choices.filter(([, field]) => field !== LEAVE_OUT).map(([column, field]) => ({ field, column })),
      leave_out: choices.filter(([, field]) => field === LEAVE_OUT).map(([column]) => column),
    };
    return grid.post("/v1/saleroom/read-lots", request, { deadlineMs: READING_MS_MAX });
  }

  /** @param {Sheet} sheet @returns {Promise<Plan>} */
  async planOf(sheet) {
    const idsByName = new Map([...(this.pictures.files ?? [])].map((file) => [file.name, this.uploaded.get(file)]));
    const edits = sheet.lots.map(({ edit, pictures }) => {
      const ids = pictures.flatMap((name) => idsByName.get(name) ?? []);
      const isComplete = ids.length === pictures.length;
      return { edit: isComplete && ids.length > 0 ? { ...edit, pictures: [...new Set(ids)] } : edit, isComplete };
    });
    const changes = await dryRun(this.office.saleId, edits.map(({ edit }) => edit));
    const planned = sheet.lots.map((lot, position) => {
      const [change, { edit, isComplete }] = [changes[position], edits[position]];
      // Pictures that are not uploaded yet count as a change.
      const fields = isComplete || change.is_new ? change.fields : [...(change.fields ?? []), /** @type {const} */ ("pictures")];
      return { lot: { ...lot, edit }, change: { ...change, fields } };
    });
    return { sheet, planned };
  }

  /** A changed input makes the preview obsolete, and with it the dialog's last error. */
  restart() {
    this.inputs.form?.querySelector(":scope > [role=alert]")?.toggleAttribute("hidden", true);
    void this.preview();
  }

  async preview() {
    const [file] = this.file.files ?? [];
    const preview = (this.previews += 1);
    this.plan = null;
    [this.rows, this.confirmPart, this.notes].forEach((part) => show(part, false));
    say(this.status, "info", file ? t("Checking the file…") : "");
    try {
      const sheet = file && (await this.read(file));
      const plan = sheet && preview === this.previews && (await this.planOf(sheet));
      plan && preview === this.previews && this.showPlan(plan);
    } catch (error) {
      if (preview === this.previews) {
        const isOfFile = codeOf(error) === "bad_request" && error instanceof Error;
        say(this.status, "error", isOfFile ? t("The file has errors. Please correct them and choose it again.") : failureText(error));
        this.note(isOfFile ? error.message.split("\n") : []);
      }
    }
  }

  /** @param {Sheet} sheet */
  showColumns({ columns, fields, ignored_columns: ignored, money_columns: undecided }) {
    const choices = { [LEAVE_OUT]: t("Do not import"), ...Object.fromEntries(fields.map((field) => [field, lotFieldName(field)])) };
    const focused = this.columns.querySelector(":focus")?.getAttribute("data-column");
    const all = [...new Set([...undecided, ...ignored, ...this.mapping.keys(), ...columns.map(({ column }) => column)])];
    const selects = all.map((column, position) => {
      const isUndecided = undecided.includes(column);
      const value = isUndecided ? undefined : (columns.find((known) => known.column === column)?.field ?? LEAVE_OUT);
      const { element, input } = choiceField(`column-${position}`, column, value, choices, { none: isUndecided ? t("Please choose") : undefined });
      input.dataset.column = column;
      input.ariaInvalid = String(isUndecided);
      input.addEventListener("change", () => this.mapping.set(column, input.value));
      return { element, input };
    });
    this.columns.replaceChildren(...selects.map(({ element }) => element));
    selects.find(({ input }) => input.dataset.column === focused)?.input.focus();
    show(this.columnsPart, true);
    this.columnsPart.open ||= ignored.length + undecided.length > 0;
  }

  /** Why a plan cannot be imported; empty if it can. @param {Plan} plan */
  static obstacle({ sheet, planned }) {
    const errors = planned.filter(({ change }) => change.error).length;
    if (sheet.money_columns.length > 0) {
      return t("These columns may affect money: {columns}. Assign each to a field, or choose not to import it.", { columns: sheet.money_columns.join(", ") });
    }
    return errors > 0 ? t("{count} lots have errors, so nothing can be imported yet.", { count: errors }) : planned.length === 0 ? t("No lots were found in the file.") : "";
  }

  /** @param {Plan} plan */
  showPlan(plan) {
    const { sheet, planned } = plan;
    this.plan = plan;
    this.showColumns(sheet);
    const [errors, bound] = [planned.filter(({ change }) => change.error), planned.filter((one) => !one.change.error && needsConfirmation(one))];
    const ordinary = planned.filter((one) => !one.change.error && !needsConfirmation(one) && (one.change.is_new || isChanged(one)));
    const rest = ordinary.length - ORDINARY_ROWS_MAX;
    this.rows.replaceChildren(...[...errors, ...bound, ...ordinary.slice(0, ORDINARY_ROWS_MAX)].map(previewRow), ...(rest > 0 ? [make("li", {}, t("and {count} more lots", { count: rest }))] : []));
    show(this.rows, this.rows.children.length > 0);
    const [added, changed] = [planned.filter(({ change }) => change.is_new).length, planned.filter(isChanged).length];
    const counts = { added, changed, same: planned.length - added - changed, sellers: sheet.consignors.length, pictures: new Set(sheet.lots.flatMap(({ pictures }) => pictures)).size };
    const summary = t("New lots: {added}. Changed: {changed}. Unchanged: {same}. Sellers: {sellers}. Pictures: {pictures}.", counts);
    const missing = sheet.missing_pictures.length > 0 ? t("These pictures were not chosen: {names}.", { names: sheet.missing_pictures.join(", ") }) : "";
    const obstacle = LotImport.obstacle(plan);
    say(this.status, obstacle ? "error" : "info", [obstacle || summary, missing].join(" ").trim());
    this.note(sheet.notes);
    this.confirm.input.checked = false;
    show(this.confirmPart, bound.length > 0);
  }

  /** @param {Sheet} sheet */
  async uploadPictures(sheet) {
    const names = new Set(sheet.lots.flatMap(({ pictures }) => pictures));
    const files = [...(this.pictures.files ?? [])].filter((file) => names.has(file.name) && !this.uploaded.has(file));
    for (const [position, file] of files.entries()) {
      this.checkOpen();
      say(this.status, "info", t("Uploading picture {number} of {total}…", { number: position + 1, total: files.length }));
      const id = await uploadPicture(file).catch((error) => Promise.reject(new Said(`${file.name}: ${failureText(error)}`)));
      this.uploaded.set(file, id);
    }
  }

  /** Closing the dialog stops an import that has not saved anything yet. */
  checkOpen() {
    if (!this.inputs.closest("dialog")?.open) {
      throw new Said("");
    }
  }

  /** @param {Plan} shown */
  async save(shown) {
    const { saleId: sale_id } = this.office;
    await this.uploadPictures(shown.sheet);
    // The pictures have IDs now, and bids may have arrived since the preview.
    const plan = await this.planOf(shown.sheet);
    const confirmed = new Map(shown.planned.filter(needsConfirmation).map(({ change }) => [change.label, change.fields]));
    const isConfirmed = (/** @type {Planned} */ { change }) => change.fields?.every((field) => confirmed.get(change.label)?.includes(field));
    if (LotImport.obstacle(plan) || !plan.planned.filter(needsConfirmation).every(isConfirmed)) {
      this.showPlan(plan);
      throw new Said(t("The sale has changed meanwhile. Please check the preview again."));
    }
    this.checkOpen();
    for (const consignors of batches(plan.sheet.consignors)) {
      await send("/v1/saleroom/set-consignors", { sale_id, consignors });
    }
    const wanted = plan.planned.filter((one) => one.change.is_new || isChanged(one));
    // Confirmed lots have batches of their own, so that the confirmation covers no lot that gets its first bid meanwhile.
    const groups = [wanted.filter((one) => !needsConfirmation(one)), wanted.filter(needsConfirmation)];
    let saved = 0;
    for (const group of groups) {
      for (const lots of batches(group.map(({ lot }) => lot.edit))) {
        say(this.status, "info", t("Saved {number} of {total} lots…", { number: saved, total: wanted.length }));
        await send("/v1/saleroom/edit-lots", { sale_id, lots, confirm: group === groups[1] });
        saved += lots.length;
      }
    }
  }

  async submit() {
    const { plan } = this;
    if (!plan || LotImport.obstacle(plan)) {
      throw new Mistake(this.file, this.file.files?.length ? t("Nothing was imported. Please check the preview.") : t("Please choose a file."));
    }
    if (plan.planned.some(needsConfirmation) && !this.confirm.input.checked) {
      throw new Mistake(this.confirm.input, t("Please confirm the changes to lots with bids."));
    }
    plan.planned.forEach(({ lot }) => checkVatNumber(this.office.sale(), lot.edit));
    this.inputs.disabled = true;
    try {
      await this.save(plan);
    } catch (error) {
      // Some batches may be saved. A new preview shows what is left.
      this.plan === plan && this.inputs.isConnected && void this.preview();
      throw error;
    } finally {
      this.inputs.disabled = false;
    }
  }
}

/** @param {Office} office */
export function askImport(office) {
  const form = new LotImport(office);
  const text = t("Lots are matched by their number. Columns that the file lacks keep their values, and no lot is removed.");
  return askFirst({ title: t("Import lots"), text, parts: form.parts, yes: t("Import lots"), deed: () => form.submit(), isWide: true });
}
