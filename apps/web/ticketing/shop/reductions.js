/** Discounts: the ticket type of each held seat, and a promo code. Loaded only for events that have concessions or codes. */
/** @import { Basket } from "./basket.js" */
/** @import { PriceGroup, SeatPrice } from "../../../../client/npm/calls.js" */
/** @import { Hold } from "../../../../client/npm/spacegrid.js" */
import { locale, t } from "../../common/language.js";
import { show as money } from "../../common/money.js";
import { announce, at, grid, make, say, show } from "../../common/page.js";

/** "Children (−50%)" @param {PriceGroup} group */
function groupWords({ name, off: { percent, amount } }) {
  const less = [percent ? (percent / 100).toLocaleString(locale, { style: "percent" }) : "", amount ? money(amount) : ""].filter(Boolean);
  return less.length > 0 ? `${name} (${less.map((part) => `−${part}`).join(", ")})` : name;
}

/** @param {Pick<SeatPrice, "seat" | "group">[]} seats */
const groupsOf = (seats) => seats.flatMap(({ seat, group }) => (group ? [{ seat, group }] : []));

export class Reductions {
  /** @param {Basket} basket */
  constructor(basket) {
    this.basket = basket;
    /** @type {PriceGroup[]} */
    this.groups = [];
    at("price-code-form").addEventListener("submit", (submit) => {
      submit.preventDefault();
      void this.useCode(at("price-code").value.trim());
    });
  }

  /** @param {{groups: PriceGroup[], takes_codes: boolean}} offered */
  offer({ groups, takes_codes: takesCodes }) {
    this.groups = groups;
    show(at("price-code-part"), takesCodes);
    if (!takesCodes) {
      this.basket.useCode("");
    }
    this.basket.showAll();
  }

  /** The ticket type field and notes below a held seat. @param {Hold} hold @param {SeatPrice} own @param {string} seat the display name */
  under(hold, own, seat) {
    const proof = this.groups.find(({ name }) => name === own.group)?.proof;
    const notes = [own.code && t("With promo code {code}", { code: own.code }), proof && t("Show at the door: {proof}", { proof })];
    const lines = notes.flatMap((note) => (note ? [make("small", { dir: "auto" }, note)] : []));
    const options = this.groups.map((group) => make("option", { value: group.name, selected: group.name === own.group }, groupWords(group)));
    if (own.group && !this.groups.some(({ name }) => name === own.group)) {
      options.push(make("option", { value: own.group, selected: true }, own.group));
    }
    const change = () => void this.chooseGroup(hold, own.seat, select.value);
    /** @type {HTMLSelectElement} */
    const select = make("select", { change, "data-key": `group ${own.seat}` }, make("option", { value: "" }, t("Full price")), ...options);
    const field = make("label", {}, make("span", { class: "unseen" }, t("Ticket type for {seat}", { seat })), select);
    return options.length > 0 ? [field, ...lines] : lines;
  }

  /** @param {Hold} hold @param {{groups: {seat: string, group: string}[], code?: string}} chosen */
  async choose({ hold_id }, chosen) {
    await grid.call("choose_prices", { event_id: this.basket.eventId, hold_id, ...chosen });
  }

  /** @param {Hold} hold @param {string} seat @param {string} group */
  async chooseGroup(hold, seat, group) {
    const seats = this.basket.pricesOf(hold)?.map((own) => (own.seat === seat ? { seat, group } : own)) ?? [];
    await this.basket.reprice(() => this.choose(hold, { groups: groupsOf(seats) }), at("basket-message"));
    announce(`${t("Total")} ${at("total").textContent}`);
  }

  /** Applies a promo code to current and future holds. An empty string removes it. @param {string} code */
  async useCode(code) {
    const { basket } = this;
    const message = at("price-code-message");
    const holds = basket.payable;
    const chooseAll = async () => {
      for (const hold of holds) {
        const { seats } = await grid.call("hold_prices", { event_id: basket.eventId, hold_id: hold.hold_id });
        await this.choose(hold, { groups: groupsOf(seats), code });
      }
    };
    if (holds.length === 0 || (await basket.reprice(chooseAll, message))) {
      basket.useCode(code);
      const used = holds.length > 0 ? t("Promo code applied.") : t("We will check the code when you reserve seats.");
      say(message, holds.length > 0 && code ? "good" : "info", code ? used : t("No promo code applied."));
    }
  }
}
