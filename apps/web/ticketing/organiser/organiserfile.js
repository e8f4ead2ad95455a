/** Imports a hall from a file. The gateway parses it, and the organiser prices its categories and chooses which to hold back. */
/**
 * @import { Calls } from "../../../../client/npm/calls.js"
 * @import { Unit } from "../../common/fields.js"
 * @import { Plan } from "./organiserseats.js"
 * @typedef {Calls["read_plan"]["answer"]} Reading
 */
import { moneyField } from "../../common/fields.js";
import { Mistake } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { tick } from "./organiserrows.js";
import { codeOf, failureText, grid, make, Said, say, show } from "../../common/page.js";
import { base64Of } from "../../common/upload.js";

const FILE_MB_MAX = 12;
const READING_MS_MAX = 120_000;

export class HallFile {
  /** @param {() => Unit} unit @param {() => void} onRead */
  constructor(unit, onRead) {
    this.unit = unit;
    /** The file in base64; null until one has been parsed successfully. @type {string | null} */
    this.file = null;
    /** @type {{name: string, price: ReturnType<typeof moneyField>, heldBack: HTMLInputElement}[]} */
    this.categories = [];
    /** @type {{asked: string, reading: Reading} | null} */
    this.last = null;
    this.taking = Promise.resolve();
    const change = () => void (this.taking = this.taking.then(() => this.take()).then(onRead));
    this.input = make("input", { id: "field-plan", type: "file", accept: ".json,.csv,.tsv,.txt", "aria-describedby": "field-plan-hint", change });
    this.message = make("p", { id: "plan-said", class: "message", role: "status", hidden: true });
    // The notes are in English: they refer to the file's own rows and fields, so only the gateway can write them.
    this.notes = make("ul", { id: "plan-notes", class: "org-notes", lang: "en", hidden: true });
    this.list = make("ul", { id: "plan-categories", class: "org-rows org-categories" });
    const hint = make("p", { id: "field-plan-hint", class: "hint" }, t("A pretix seating plan or a seats.io chart (JSON), or a table of sections, rows and seats (CSV)."));
    this.element = make("div", { class: "stack" }, make("div", {}, make("label", { for: this.input.id }, t("Seating plan file")), this.input, hint), this.message, this.notes, this.list);
  }

  /** @param {string[]} lines */
  note(lines) {
    this.notes.replaceChildren(...lines.map((line) => make("li", {}, line)));
    show(this.notes, lines.length > 0);
  }

  /** @param {string} file @param {object} said @returns {Promise<Reading>} */
  ask(file, said) {
    return grid.post("/v1/halls/read", { file, currency: this.unit().currency, ...said }, { deadlineMs: READING_MS_MAX });
  }

  async take() {
    const [file] = this.input.files ?? [];
    [this.file, this.last] = [null, null];
    this.list.replaceChildren();
    this.note([]);
    say(this.message, "info", file ? t("Uploading {name}…", { name: file.name }) : "");
    try {
      if (file?.size > FILE_MB_MAX * 1_000_000) {
        throw new Said(t("The file can be up to {size} MB.", { size: FILE_MB_MAX }));
      }
      file && (await this.begin(await base64Of(file)));
    } catch (error) {
      const isRefused = codeOf(error) === "bad_request" && error instanceof Error;
      say(this.message, "error", isRefused ? t("This file cannot be imported. Please fix the errors below and upload it again.") : failureText(error));
      this.note(isRefused ? error.message.replace(/^file: /, "").split("\n") : []);
      // Otherwise the browser fires no change event when the corrected file is chosen.
      this.input.value = "";
    }
  }

  /** @param {string} file */
  async begin(file) {
    const { seats, categories, notes } = await this.ask(file, {});
    const { currency } = this.unit();
    const rows = categories.map(({ name, seats: count, price: amount, held_back: isHeldBack }, place) => {
      const price = moneyField(`category-${place}`, t("Price for {name}", { name }), amount ? { amount, currency } : null, this.unit, { hint: t("{count} places", { count }) });
      const heldBack = tick(t("Block seats"), isHeldBack, { id: `category-held-${place}`, "aria-label": `${t("Block seats")}: ${name}` });
      return { name, price, heldBack: heldBack.input, element: make("li", {}, price.element, heldBack.element) };
    });
    this.list.replaceChildren(...rows.map(({ element }) => element));
    [this.file, this.categories] = [file, rows];
    this.note(notes);
    say(this.message, "good", `${t("{count} places", { count: seats })}. ${t("Enter a price for each category. Blocked seats can only be sold at the box office until you release them.")}`);
  }

  /** @returns {Promise<Plan>} */
  async read(isSketch = false) {
    await this.taking;
    const { file } = this;
    if (file === null) {
      throw new Mistake(this.input, t("Please choose a seating plan file."));
    }
    const prices = this.categories.map(({ name, price }) => ({ category: name, price: (isSketch ? price.read() : price.needed())?.amount ?? "0" }));
    const said = { prices, held_back: this.categories.filter(({ heldBack }) => heldBack.checked).map(({ name }) => name) };
    const asked = JSON.stringify([said, this.unit()]);
    const reading = this.last?.asked === asked ? this.last.reading : await this.ask(file, said);
    this.last = file === this.file ? { asked, reading } : null;
    return /** @type {Plan} */ ({ sections: reading.sections, landmarks: reading.landmarks });
  }
}
