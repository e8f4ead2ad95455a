/** Applies a hall edit after a dry run. If seats are removed or customers notified, the organiser must first confirm the effect. */
/**
 * @import { Displaced, HallEffect } from "../../../../client/npm/calls.js"
 * @import { EditedEvent } from "./organiserevent.js"
 */
import { textField } from "../../common/fields.js";
import { locale, t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { hallRefusal } from "./organiserhallsource.js";
import { oneOf } from "./organiserrows.js";
import { codeOf, grid, make, Said, show } from "../../common/page.js";
import { askFirst } from "../../common/question.js";

const TRIES_MAX = 4;
const EDIT_MS_MAX = 60_000;

/** @param {[label: string, value: number | string][]} lines lines with the value 0 are omitted */
const said = (lines) => lines.filter(([, value]) => value !== 0).map(([label, value]) => [label, value.toLocaleString(locale)]);

/** @param {HallEffect} effect */
const seatLines = (effect) =>
  said([
    [t("Seats added"), effect.added],
    [t("Seats repriced"), effect.repriced],
    [t("Blocked places"), effect.held_back],
    [t("Seats released"), effect.released],
    [t("Seats removed"), effect.taken_out],
  ]);

/** @param {HallEffect} effect */
const peopleLines = (effect) =>
  said([
    [t("Customers affected"), effect.people],
    [t("Reserved seats that will be cancelled"), effect.on_hold],
    [t("Tickets sold for these seats"), effect.tickets],
    [t("Maximum refund"), effect.tickets && money(effect.paid)],
    [t("Available seats at the same or a higher price"), effect.tickets && effect.equal_free.toLocaleString(locale)],
  ]);

export class HallEdit {
  /** @param {EditedEvent} event @param {() => Promise<unknown>} drawn resolves once the latest hall is drawn @param {() => object} edit builds the edit for the drawn hall */
  constructor(event, drawn, edit) {
    this.event = event;
    this.drawn = drawn;
    this.edit = edit;
    this.hallVersion = event.show.hall_version;
    /** The result of the last dry run. @type {HallEffect | null} */
    this.effect = null;
  }

  /** Retries after concurrent edits to the rest of the event, since they do not affect the hall. @param {object} how @returns {Promise<HallEffect>} */
  async send(how) {
    const { event } = this;
    for (let tries = 1; ; tries += 1) {
      await this.drawn();
      if (event.show.hall_version !== this.hallVersion) {
        this.hallVersion = event.show.hall_version;
        throw new Said(t("Another user has just changed the seating plan. Please review it, and repeat your change if it still applies."));
      }
      try {
        return await grid.post("/v1/shows/hall", { event_id: event.id, version: event.show.version, ...this.edit(), ...how }, { deadlineMs: EDIT_MS_MAX });
      } catch (error) {
        if (codeOf(error) === "forbidden" && event.may("edit") && !event.may("refunds")) {
          throw new Said(t("Some of these seats are sold. You need permission to issue refunds to remove them."));
        }
        (codeOf(error) === "edited_meanwhile" && tries < TRIES_MAX) || hallRefusal(error);
        await event.reread();
      }
    }
  }

  /** A dry run, which changes nothing. */
  async try() {
    this.effect = await this.send({ dry_run: true });
    return this.effect;
  }

  /** Returns whether the edit was confirmed and applied. @param {string} title @param {string} text */
  confirm(title, text) {
    const figures = make("dl", { id: "hall-effect", class: "org-effect" });
    /** @type {Record<Displaced, string>} */
    const ways = { move: t("Move them to equivalent seats, and refund them if there are none"), refund: t("Refund them all") };
    const buyers = oneOf("buyers", t("Affected ticket holders"), ways, "move");
    buyers.element.append(make("p", { class: "hint" }, t("Reseated customers can return their tickets for a full refund.")));
    const told = make("p", { class: "hint" }, t("Customers are notified by email if we have their address. Box office sales are refunded at the box office."));
    const note = textField("note", t("Internal note (optional)"), "");
    const draw = (/** @type {HallEffect | null} */ effect) => {
      const lines = effect ? [...seatLines(effect), ...peopleLines(effect)] : [];
      figures.replaceChildren(...lines.map(([label, value]) => make("div", {}, make("dt", {}, label), make("dd", {}, value))));
      show(told, Boolean(effect?.people));
      show(buyers.element, Boolean(effect?.tickets));
    };
    const deed = async () => {
      try {
        this.effect = await this.send({ buyers: buyers.read(), tickets_max: this.effect?.tickets ?? 0, note: note.read() });
      } catch (error) {
        draw(await this.try().catch(() => this.effect));
        throw codeOf(error) === "more_concerned" ? new Said(t("More of these seats have just been sold. Please check the new figures and confirm again.")) : error;
      }
    };
    draw(this.effect);
    return askFirst({ title, text, parts: [figures, told, buyers.element, note.element], yes: title, deed });
  }

  /** Returns a message about the outcome, or null if the organiser cancelled. @param {string} title @param {string} text describes the affected seats */
  async carryOut(title, text) {
    const effect = this.effect ?? (await this.try());
    if (!effect.is_changed) {
      return t("Nothing was changed.");
    }
    if (effect.taken_out === 0) {
      this.effect = await this.send({ tickets_max: 0 });
    } else if (!(await this.confirm(title, text))) {
      return null;
    }
    if (this.effect?.people) {
      this.event.clearedFrom = this.effect.version;
    }
    await this.event.reread();
    await this.drawn();
    return [t("Done."), ...seatLines(this.effect ?? effect).map(([label, value]) => `${label}: ${value}.`)].join(" ");
  }
}
