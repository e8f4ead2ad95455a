/** The seating plan tab: an event's hall with live seat states, and all actions on it. */
/**
 * @import { SeatChange } from "../../../../client/npm/calls.js"
 * @import { EditedEvent } from "./organiserevent.js"
 * @import { Area } from "./organiserstanding.js"
 * @import { Seat } from "../hall/venue.js"
 */
import { beside, choiceField, folded, moneyField, wholeField } from "../../common/fields.js";
import { attempt, onSubmit } from "../../accounts/forms.js";
import { HallPicker } from "../hall/hallpicker.js";
import { t } from "../../common/language.js";
import { HallBuilder, SEATS_MAX } from "./organiserbuilder.js";
import { HallEdit } from "./organiserhalledit.js";
import { HallSource } from "./organiserhallsource.js";
import { titled } from "./organiserrows.js";
import { isSame, saveOver } from "./organisersaving.js";
import { changesFor } from "./organiserseats.js";
import { selectingForm } from "./organiserselecting.js";
import { areasOf, editOfArea } from "./organiserstanding.js";
import { sayProblem } from "../../common/ownpage.js";
import { at, grid, make, sayForNow, show } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { rereading } from "../../common/rereading.js";

/** Actions that change a seat's use. Each applies to the selected seats whose use is in `from`. @type {Record<string, [title: string, from: Seat["use"][], to: Seat["use"]]>} */
const USES = {
  "hold-back": [t("Block seats"), ["on_sale"], "held_back"],
  release: [t("Release for sale"), ["held_back"], "on_sale"],
  "take-out": [t("Remove seats"), ["on_sale", "held_back"], "taken_out"],
  "put-back": [t("Restore"), ["taken_out"], "on_sale"],
};

export class HallPart {
  /** @param {EditedEvent} event */
  constructor(event) {
    this.event = event;
    /** The version of the drawn layout. */
    this.version = -1;
    /** @type {unknown} */
    this.landmarks = undefined;
    this.load = rereading(() => this.draw(), sayProblem);
    const drawing = make("div", { id: "hall-drawing" });
    this.picker = new HallPicker(drawing, { onChange: () => this.showSelection(), showsTakenOut: true });
    this.byName = selectingForm(this.picker, () => this.showSelection());
    this.selection = make("p", { id: "hall-selection", role: "status", tabindex: -1 });
    this.message = make("p", { id: "hall-said", class: "message", role: "alert", hidden: true });
    this.deeds = this.deedButtons();
    this.areas = make("ul", { id: "standing-areas", class: "org-areas" });
    this.areasPart = titled(t("Standing areas"), this.areas);
    const chosen = make("div", { class: "org-chosen stack" }, this.selection, make("div", { class: "row" }, ...this.deeds.map(([button]) => button)), this.message);
    const hall = make("section", { class: "card stack", "aria-label": t("Seating plan") }, drawing, folded(t("Select by name"), this.byName.element), chosen);
    this.element = make("div", { class: "stack" }, hall, this.areasPart, make("div", { class: "card" }, this.addingPart()), make("div", { class: "card" }, this.replacingPart()));
    show(this.areasPart, false);
    this.showSelection();
    grid.watchSeatMap(event.id, {
      onSnapshot: ({ sections }) => this.picker.view.setStates(sections),
      onEvent: (type, data) => this.picker.view.applySeatUpdate(type, data),
      onError: sayProblem,
    });
    this.follow();
  }

  follow() {
    void this.load();
  }

  async draw() {
    const { hall_version: version, about } = this.event.show;
    if (version <= this.version && isSame(about.landmarks, this.landmarks)) {
      return;
    }
    const layout = await grid.get(`/v1/events/${this.event.id}/layout?version=${version}`);
    [this.version, this.landmarks] = [version, about.landmarks];
    this.picker.show({ sections: layout.sections, landmarks: about.landmarks, currency: this.event.unit().currency });
    this.byName.follow();
    this.showSelection();
    this.showAreas();
  }

  /** @param {Seat["use"][]} uses */
  selected(uses = ["on_sale", "held_back", "taken_out"]) {
    return this.picker.selected.flatMap((label) => this.picker.seat(label) ?? []).filter(({ use }) => uses.includes(use));
  }

  /** Each button comes with a predicate for whether it applies to a selection. @returns {[HTMLElement, (seats: Seat[]) => boolean][]} */
  deedButtons() {
    const button = (/** @type {string} */ id, /** @type {string} */ title, /** @type {() => Promise<unknown>} */ deed) =>
      make("button", { id: `seats-${id}`, type: "button", click: () => void attempt(this.message, deed) }, title);
    /** @type {[HTMLElement, (seats: Seat[]) => boolean][]} */
    const uses = Object.entries(USES).map(([id, [title, from, to]]) => [
      button(id, title, () => this.change(title, this.selected(from), { seat_use: to, only: from.length === 1 ? from[0] : undefined })),
      (seats) => seats.some(({ use }) => from.includes(use)),
    ]);
    return [
      ...uses,
      [button("reprice", t("Change price"), () => this.reprice()), (seats) => seats.length > 0],
      [button("mark", t("Accessibility and view"), () => this.mark()), (seats) => seats.some(({ row }) => row.kind !== "standing")],
      [button("clear", t("Clear selection"), async () => this.clear()), (seats) => seats.length > 0],
    ];
  }

  showSelection() {
    const seats = this.selected();
    const words = seats.length === 0 ? "" : `${t("{count} places", { count: seats.length })}: ${this.picker.words(this.picker.selected)}`;
    this.selection.textContent = words || t("Select seats, rows or sections to block them, remove them or change their price.");
    // The message would cover the buttons.
    seats.length > 0 && show(at("office-said"), false);
    this.selection.parentElement?.classList.toggle("org-some", seats.length > 0);
    this.deeds.forEach(([button, isOfUse]) => show(button, isOfUse(seats)));
  }

  clear() {
    this.picker.select([]);
    this.showSelection();
    this.selection.focus({ preventScroll: true });
  }

  /** @param {() => object} edit */
  editOf(edit) {
    return new HallEdit(this.event, this.load, edit);
  }

  /** Returns whether the edit was applied. @param {HallEdit} edit @param {string} title @param {string} text */
  async carryOut(edit, title, text) {
    const done = await edit.carryOut(title, text);
    done && sayForNow(at("office-said"), "good", done);
    return done !== null;
  }

  /** Asks for an edit's input until its dry run passes, then applies it. @param {HallEdit} edit @param {string} title @param {string} text @param {HTMLElement[]} parts */
  async askFor(edit, title, text, parts) {
    return (await askFirst({ title, text, parts, yes: t("Save"), deed: () => edit.try() })) && this.carryOut(edit, title, text);
  }

  /** @param {Seat[]} seats */
  words(seats) {
    return this.picker.words(seats.map(({ label }) => label));
  }

  /** @param {string} title @param {Seat[]} seats @param {Partial<SeatChange>} change */
  async change(title, seats, change) {
    const edit = this.editOf(() => ({ changes: changesFor(seats, change) }));
    (await this.carryOut(edit, title, this.words(seats))) && this.clear();
  }

  async reprice() {
    const seats = this.selected();
    const isAlike = seats.every(({ price }) => price.amount === seats[0].price.amount);
    const price = moneyField("new-price", t("Price per seat"), isAlike ? seats[0].price : null, this.event.unit, { hint: t("Existing reservations keep their price.") });
    const standing = seats.filter(({ row }) => row.kind === "standing");
    // A standing area has one price, which also covers removed places that may be restored.
    const areas = areasOf(this.picker.venue.sections).filter(({ section, row }) => standing.some((seat) => seat.section.name === section && seat.row.name === row));
    const all = [...seats.filter(({ row }) => row.kind !== "standing"), ...areas.flatMap(({ places }) => places)];
    const edit = this.editOf(() => ({ changes: changesFor(all, { price: price.needed() }) }));
    (await this.askFor(edit, t("Change price"), this.words(all), [price.element])) && this.clear();
  }

  async mark() {
    const seats = this.selected().filter(({ row }) => row.kind !== "standing");
    const field = (/** @type {"accessible" | "companion" | "poorView"} */ mark, /** @type {string} */ label) => {
      const isMixed = seats.some((seat) => Boolean(seat[mark]) !== Boolean(seats[0][mark]));
      return choiceField(mark, label, isMixed ? null : seats[0][mark] ? "yes" : "no", { yes: t("Yes"), no: t("No") }, { none: isMixed ? t("Leave unchanged") : undefined });
    };
    const fields = [field("accessible", t("Wheelchair space")), field("companion", t("Companion seat")), field("poorView", t("Restricted view"))];
    const edit = this.editOf(() => {
      const [accessible, companion, poor_view] = fields.map((one) => (one.read() ? one.read() === "yes" : undefined));
      return { changes: changesFor(seats, { accessible, companion, poor_view }) };
    });
    (await this.askFor(edit, t("Accessibility and view"), this.words(seats), fields.map(({ element }) => element))) && this.clear();
  }

  showAreas() {
    const areas = areasOf(this.picker.venue.sections);
    const rows = areas.map((area, place) => {
      const name = areas.some((other) => other !== area && other.section === area.section) ? `${area.section} ${area.row}` : area.section;
      const figures = `${t("Capacity")}: ${area.capacity} · ${t("Blocked places")}: ${area.heldBack}`;
      const click = () => void attempt(this.message, () => this.resize(area, name).then(() => document.getElementById(`area-${place}`)?.focus()));
      const button = make("button", { id: `area-${place}`, type: "button", "aria-haspopup": "dialog", "aria-label": `${t("Edit")}: ${name}`, click }, t("Edit"));
      return make("li", {}, make("div", {}, make("strong", { dir: "auto" }, name), make("p", { class: "hint" }, figures)), button);
    });
    this.areas.replaceChildren(...rows);
    show(this.areasPart, rows.length > 0);
  }

  /** @param {Area} area @param {string} name */
  resize(area, name) {
    const capacity = wholeField("capacity", t("Capacity"), area.capacity, [0, SEATS_MAX]);
    const heldBack = wholeField("held-back", t("Blocked places"), area.heldBack, [0, SEATS_MAX]);
    const edit = this.editOf(() => {
      const now = areasOf(this.picker.venue.sections).find(({ section, row }) => section === area.section && row === area.row) ?? area;
      heldBack.needed() <= capacity.needed() || heldBack.refuse(t("Please enter a number from {least} to {most}.", { least: 0, most: capacity.needed() }));
      return editOfArea(now, capacity.needed(), heldBack.needed());
    });
    return this.askFor(edit, t("Change capacity"), name, [beside(capacity, heldBack)]);
  }

  /** @param {string} id @param {string} title @param {(HTMLElement | null)[]} parts @param {() => Promise<unknown>} action */
  foldedForm(id, title, parts, action) {
    const message = make("p", { id: `${id}-said`, class: "message", role: "alert", hidden: true });
    const form = make("form", { class: "stack", novalidate: true }, ...parts, message, make("div", { class: "row" }, make("button", { id, class: "primary" }, title)));
    onSubmit(form, message, action);
    return folded(title, form);
  }

  addingPart() {
    const [builder, title] = [new HallBuilder("more", this.event.unit, ["rows"]), t("Add rows or sections")];
    const hint = make("p", { class: "hint" }, t("To add rows to an existing section, enter its name."));
    return this.foldedForm("hall-add", title, [hint, builder.element], async () => {
      const add = builder.read();
      await this.carryOut(this.editOf(() => ({ add })), title, "");
    });
  }

  replacingPart() {
    const { event } = this;
    const [source, title] = [new HallSource(event.unit, null), t("Replace the seating plan")];
    const text = t("Tickets stay valid for seats with the same section, row and number. All other seats are removed.");
    return this.foldedForm("hall-replace", title, [make("p", { class: "hint" }, text), source.element], async () => {
      const { sections, landmarks } = await source.read();
      if (await this.carryOut(this.editOf(() => ({ replace: sections })), title, text)) {
        const kept = event.kept(() => ({ landmarks: event.show.about.landmarks }), (changes) => ({ about: { ...event.show.about, ...changes } }));
        await saveOver(kept, kept.now(), { landmarks });
      }
    });
  }
}
