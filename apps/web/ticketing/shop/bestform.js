/** The "best available" form: offers the hall's sections and prices, and builds the seat request. */
/** @import { HallView } from "../hall/hallview.js" */
/** @import { Wish } from "./holding.js" */
import { t } from "../../common/language.js";
import { show as money, sum } from "../../common/money.js";
import { at, make, Said, show } from "../../common/page.js";
import { priceWords } from "../hall/seatwords.js";
import { store, stored, tab, TEXTS } from "../../common/storage.js";
import { pricesOf } from "../hall/venue.js";

/** The most seats that one request can ask for. */
const QUANTITY_MAX = 100;
/** The form's values survive a login at an identity provider. A logout removes them. */
const STORAGE_PREFIX = `${TEXTS}best.`;
const FIELDS = /** @type {const} */ (["quantity", "wheelchairs", "section", "best-price"]);

/** Replaces all options after the first, keeping the selected value if it still exists. @param {HTMLSelectElement} select @param {[value: string, words: string][]} options */
function offer(select, options, value = select.value) {
  select.replaceChildren(select.options[0], ...options.map(([own, words]) => make("option", { value: own, selected: own === value }, words)));
}

export class BestForm {
  /** @param {string} eventId @param {HallView} hall */
  constructor(eventId, hall) {
    this.hall = hall;
    /** The stored values, until the hall's sections and prices are offered. @type {Partial<Record<string, string>>} */
    this.restored = stored(tab, STORAGE_PREFIX + eventId) ?? {};
    [at("quantity"), at("wheelchairs")].forEach((field) => (field.value = this.restored[field.id] ?? field.value));
    at("best-form").addEventListener("input", () => store(tab, STORAGE_PREFIX + eventId, Object.fromEntries(FIELDS.map((id) => [id, at(id).value]))));
    at("section").addEventListener("change", () => this.showPrices());
  }

  /** The list prices of the chosen section, or of the whole hall. */
  get prices() {
    const section = this.hall.venue.named.get(at("section").value);
    return section ? pricesOf(section.seats) : this.hall.venue.prices;
  }

  /** Call after the hall or its prices have changed. */
  show() {
    const { venue, map } = this.hall;
    const sections = venue.sections.map(({ name, seats }) => [name, priceWords(pricesOf(seats).map(map.priceNow))]);
    offer(at("section"), sections.filter(([, price]) => price !== "").map(([name, price]) => [name, `${name} · ${price}`]), this.restored.section);
    this.showPrices();
    this.restored = {};
    show(at("wheelchairs-part"), [...venue.seats.values()].some((seat) => seat.accessible && seat.use === "on_sale"));
  }

  showPrices() {
    const { prices } = this;
    offer(at("best-price"), prices.map((price) => [price.amount, money(this.hall.map.priceNow(price))]), this.restored["best-price"]);
    show(at("best-price-part"), prices.length > 1);
  }

  /** Builds the seat request. It includes the total if the page showed a single price for every possible seat. @returns {Wish} */
  wish() {
    const quantity = Number(at("quantity").value);
    const wheelchairs = at("wheelchairs-part").hidden ? 0 : Number(at("wheelchairs").value);
    if (!Number.isInteger(quantity) || quantity < 1 || quantity > QUANTITY_MAX) {
      throw new Said(t("Please enter the number of tickets."));
    }
    const { prices } = this;
    const price = prices.find(({ amount }) => amount === at("best-price").value);
    const shown = prices.length === 1 ? prices[0] : price;
    const total = shown && sum(Array(quantity).fill(this.hall.map.priceNow(shown)));
    return { quantity, section: at("section").value, price, wheelchairs: wheelchairs || undefined, total: total ?? undefined };
  }
}
