/** Chooses a hall's source (a file, the builder or an earlier event), and previews the hall before it is saved. */
/**
 * @import { ShowLine } from "../../../../client/npm/calls.js"
 * @import { Unit } from "../../common/fields.js"
 * @import { Plan } from "./organiserseats.js"
 */
import { choiceField } from "../../common/fields.js";
import { HallPicker } from "../hall/hallpicker.js";
import { t } from "../../common/language.js";
import { HallBuilder, SEATS_MAX } from "./organiserbuilder.js";
import { HallFile } from "./organiserfile.js";
import { oneOf } from "./organiserrows.js";
import { withRowsJoined } from "./organiserseats.js";
import { ask, sayProblem } from "../../common/ownpage.js";
import { codeOf, failureText, grid, make, Said, show } from "../../common/page.js";
import { rereading } from "../../common/rereading.js";
import { day } from "../../common/times.js";

const REDRAW_PAUSE_MS = 500;

/** Rethrows the server's rejection of a hall as a user-facing error. @param {unknown} error @returns {never} */
export function hallRefusal(error) {
  const rule = codeOf(error) === "bad_request" && error instanceof Error ? error.message : "";
  const [seat, table] = [/: (.+) is there already$/.exec(rule)?.[1], /a table of (\d+)/.exec(rule)?.[1]];
  if (seat) {
    throw new Said(t("{seat} already exists. Please start with another row, or use another section name.", { seat }));
  }
  if (table) {
    throw new Said(`${t("Ticket limit per customer")}: ${t("Tables are sold as a whole, and the largest has {number} seats.", { number: table })}`);
  }
  if (/^sections: at most \d+ seats/.test(rule) || codeOf(error) === "message_too_large") {
    throw new Said(rule ? t("A seating plan can have up to {count} places.", { count: SEATS_MAX }) : t("This seating plan is too large to upload."));
  }
  if (rule.startsWith("standing:")) {
    throw new Said(t("A standing area has a single price, and no accessibility or view settings."));
  }
  throw /^[\w.]*prices?:/.test(rule) ? new Said(t("Please check the amount: it is too small or too large.")) : error;
}

class EarlierHall {
  /** @param {() => Unit} unit @param {((currency: string) => void) | null} onCurrency null if the currency is fixed */
  constructor(unit, onCurrency) {
    this.unit = unit;
    this.isFixed = onCurrency === null;
    this.field = choiceField("earlier", t("Event"), null, {}, { none: t("Please choose"), hint: t("Prices and blocked seats are copied too.") });
    this.element = this.field.element;
    /** @type {ShowLine[] | null} */
    this.lines = null;
    /** @type {{id: string, plan: Plan} | null} */
    this.last = null;
    this.field.input.addEventListener("change", () => onCurrency?.(this.currency() ?? unit().currency));
  }

  currency() {
    return this.lines?.find((line) => line.event_id === this.field.read())?.card.price_from?.currency;
  }

  async list() {
    /** @type {{shows: ShowLine[]}} */
    const { shows } = await ask("/v1/shows", { mine: true, before: "9000-01-01T00:00:00Z" });
    const lines = shows.filter(({ card }) => !this.isFixed || card.price_from?.currency === this.unit().currency);
    this.lines === null && this.field.input.append(...lines.map((line) => make("option", { value: line.event_id }, [line.name, line.venue, day(line.starts_at)].join(" · "))));
    this.lines ??= lines;
  }

  /** @returns {Promise<Plan>} */
  async read() {
    const id = this.field.read() ?? this.field.refuse(t("Please choose"));
    this.currency() === this.unit().currency || this.field.refuse(t("Amounts are in {currency}.", { currency: this.currency() ?? "" }));
    if (this.last?.id !== id) {
      const { about, hall_version: version } = await ask("/v1/shows/one", { event_id: id });
      const { sections } = await grid.get(`/v1/events/${id}/layout?version=${version}`);
      this.last = { id, plan: { sections: sections.map(withRowsJoined), landmarks: about.landmarks } };
    }
    return this.last.plan;
  }
}

export class HallSource {
  /** @param {() => Unit} unit @param {((currency: string) => void) | null} onCurrency receives an earlier event's currency; null if the currency is fixed */
  constructor(unit, onCurrency) {
    this.unit = unit;
    this.redraw = rereading(() => this.draw(), (error) => this.sayInstead(failureText(error)), REDRAW_PAUSE_MS);
    this.choice = oneOf("source", t("Seating plan source"), { file: t("Import a file"), hand: t("Create manually"), earlier: t("Copy from another event") }, "file");
    this.sources = { file: new HallFile(unit, () => void this.redraw()), hand: new HallBuilder("build", unit, ["rows"]), earlier: new EarlierHall(unit, onCurrency) };
    this.instead = make("p", { class: "hint", hidden: true });
    const drawing = make("div", { id: "hall-preview" });
    this.preview = make("div", { class: "stack", hidden: true }, make("h3", {}, t("Preview")), drawing);
    const fields = make("div", { class: "stack" }, this.choice.element, ...Object.values(this.sources).map(({ element }) => element));
    this.element = make("div", { class: "stack" }, fields, this.instead, this.preview);
    this.picker = new HallPicker(drawing);
    /** The hall that was drawn last, as JSON. */
    this.drawn = "";
    this.choice.element.addEventListener("change", () => this.showChosen());
    ["change", "click"].forEach((kind) => fields.addEventListener(kind, () => void this.redraw()));
    this.sources.hand.element.addEventListener("input", () => void this.redraw());
    this.showChosen();
  }

  showChosen() {
    Object.entries(this.sources).forEach(([name, { element }]) => show(element, name === this.choice.read()));
    this.choice.read() === "earlier" && this.sources.earlier.list().catch(sayProblem);
  }

  /** @param {string} text why nothing is drawn */
  sayInstead(text) {
    this.instead.textContent = text;
    show(this.instead, text !== "");
    show(this.preview, false);
  }

  async draw() {
    const isBegun = { file: this.sources.file.file !== null, hand: true, earlier: this.sources.earlier.field.read() !== undefined }[this.choice.read()];
    if (!isBegun) {
      this.sayInstead("");
      return;
    }
    const hall = { ...(await this.read(true)), currency: this.unit().currency };
    const text = JSON.stringify(hall);
    show(this.instead, false);
    show(this.preview, true);
    text === this.drawn || this.picker.show(hall);
    this.drawn = text;
  }

  /** @returns {Promise<Plan>} */
  async read(isSketch = false) {
    const { file, hand, earlier } = this.sources;
    return { file: () => file.read(isSketch), hand: () => ({ sections: hand.read(isSketch) }), earlier: () => earlier.read() }[this.choice.read()]();
  }
}
