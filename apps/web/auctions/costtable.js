/** The total cost of a lot at a hammer price, part by part. */
/** @import { LotCost, Money } from "../../../client/npm/calls.js" */
import { isNothing, percentText } from "./costs.js";
import { make } from "../common/elements.js";
import { t } from "../common/language.js";
import { show as money } from "../common/money.js";

/** @param {string} name @param {Money} amount */
const line = (name, amount, kind = "") => make("div", { class: kind }, make("dt", {}, name), make("dd", {}, money(amount)));
/** @type {(...given: Parameters<typeof line>) => HTMLElement | null} */
const unlessNothing = (name, amount, kind) => (isNothing(amount) ? null : line(name, amount, kind));

/** The taxes that the buyer may see, each with its name. @param {LotCost} cost */
function taxesOf({ tax, tax_rule: rule, tax_percent: rate, taxes }) {
  if (!taxes) {
    const [percent, isIncluded] = [percentText(rate), rule === "included"];
    return [{ name: isIncluded ? t("Includes tax at {percent}", { percent }) : t("Tax, {percent}", { percent }), tax, isIncluded }];
  }
  const parts = taxes.margin_goods ? [] : [...(taxes.hammer ? [taxes.hammer] : []), taxes.premium];
  return parts.map((part) => {
    const [percent, isHammer, isIncluded] = [percentText(part.percent), part === taxes.hammer, Boolean(part.is_included)];
    const added = isHammer ? t("Tax on the hammer price, {percent}", { percent }) : t("Tax on the charges, {percent}", { percent });
    const included = isHammer ? t("The hammer price includes tax at {percent}", { percent }) : t("The charges include tax at {percent}", { percent });
    return { name: isIncluded ? included : added, tax: part.tax, isIncluded };
  });
}

/** @param {LotCost} cost */
export function costTable(cost) {
  const taxes = taxesOf(cost);
  return make(
    "dl",
    { class: "cost" },
    line(t("Hammer price"), cost.hammer),
    unlessNothing(t("Buyer's premium and fees"), cost.premium),
    unlessNothing(t("Shipping"), cost.shipping),
    ...taxes.map(({ name, tax, isIncluded }) => (isIncluded ? null : unlessNothing(name, tax))),
    line(t("Total to pay"), cost.total, "cost-total"),
    ...taxes.map(({ name, tax, isIncluded }) => (isIncluded ? unlessNothing(name, tax, "hint") : null)),
  );
}
