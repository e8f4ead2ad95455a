/** The form that adds or edits a lot. It sends only the edited fields. */
/**
 * @import { LotPage, LotsEdited, NewLot } from "../../../../client/npm/calls.js"
 * @import { Unit } from "../../common/fields.js"
 * @import { Office } from "./office.js"
 */
import { beside, choiceField, folded, moneyField, textField, timeField, wholeField } from "../../common/fields.js";
import { Mistake } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { lotFieldName } from "./lotfields.js";
import { LotPictures } from "../../common/lotpictures.js";
import { isUnfinished } from "../lots.js";
import { isBelow } from "../../common/money.js";
import { send } from "./officecalls.js";
import { tick } from "../../ticketing/organiser/organiserrows.js";
import { codeOf, make, show } from "../../common/page.js";
import { findUser, userName } from "./people.js";
import { askFirst } from "../../common/question.js";
import { asEdit, checkVatNumber, CODE_LETTERS_MAX, DESCRIPTION_LETTERS_MAX, rateField, TAX_RULES, taxesFields, tiersField, trackChanges } from "./salefields.js";

const LABEL_LETTERS_MAX = 20;
const CONDITION_LETTERS_MAX = 2_000;
const RINGS_MAX = 8;

/** @param {Partial<NewLot>} lot @param {() => Unit} unit */
function descriptionPart(lot, unit) {
  const title = textField("title", t("Title"), lot.title);
  const description = textField("description", t("Description"), lot.description, { max: DESCRIPTION_LETTERS_MAX, rows: 3 });
  const condition = textField("condition", t("Condition report"), lot.condition, { max: CONDITION_LETTERS_MAX, rows: 2 });
  const [category, section] = [textField("category", t("Category"), lot.category), textField("section", t("Catalogue section"), lot.section)];
  const [low, high] = [moneyField("low", t("Low estimate"), lot.estimate_low, unit), moneyField("high", t("High estimate"), lot.estimate_high, unit)];
  const check = () => {
    title.needed();
    const [least, most] = [low.read(), high.read()];
    least && most && isBelow(most, least) && high.refuse(t("This must not be below the low estimate."));
  };
  const fields = { title, description, condition, category, section, estimate_low: low, estimate_high: high };
  return { parts: [title.element, description.element, condition.element, beside(category, section), beside(low, high)], fields, check };
}

/** @param {Partial<NewLot>} lot @param {() => Unit} unit @param {LotPage["now"] | undefined} now */
function biddingPart(lot, unit, now) {
  const [hasClosed, hasBids] = [now !== undefined && !isUnfinished(now), Boolean(now?.bids)];
  const isFixed = hasBids || hasClosed;
  const start = moneyField("start", t("Starting bid"), lot.start, unit, { isFixed });
  const reserve = moneyField("reserve", t("Reserve"), lot.reserve, unit, { isFixed: hasClosed || (hasBids && !lot.reserve) });
  const closing = choiceField("closing", t("Type of bidding"), lot.closing, { timed: t("Timed lot"), silent: t("Silent lot"), live: t("Live lot") }, { isFixed });
  const ring = wholeField("ring", t("Auction ring"), lot.ring ?? undefined, [1, RINGS_MAX], { isFixed: hasClosed, hint: t("Leave empty for ring 1.") });
  const showRing = () => show(ring.element, closing.read() === "live");
  closing.input.addEventListener("change", showRing);
  showRing();
  const liveRing = { read: () => (closing.read() === "live" ? ring.read() : undefined) };
  const end = timeField("ends-at", t("Closing time"), now?.ends_at, { isFixed: hasClosed, hint: now ? undefined : t("Leave empty to close in catalogue order.") });
  const shipping = moneyField("shipping", t("Shipping"), lot.shipping, unit, { isFixed, hint: t("Leave empty for collection only.") });
  const hint = t("Leave empty to use the sale's.");
  const premium = tiersField("premium", t("Buyer's premium, %"), lot.premium, unit, { isFixed, hint });
  const fee = moneyField("fee", t("Buyer's fixed fee per lot"), lot.fee, unit, { isFixed, hint });
  const tax = rateField("tax", t("General tax rate, %"), lot.tax, { isFixed });
  const rule = choiceField("tax-rule", t("Tax treatment"), lot.tax_rule, TAX_RULES, { isFixed, none: t("As in the sale") });
  const taxes = taxesFields(lot.taxes, { isLot: true, isFixed });
  const check = () => {
    const [least, floor] = [start.needed(), reserve.read()];
    floor && isBelow(floor, least) && reserve.refuse(t("This must not be below the starting bid."));
    now && end.needed();
  };
  const taxFields = { hammer_tax: taxes.hammer, premium_tax: taxes.premium, commission_tax: taxes.commission, hammer_owed_by: taxes.owedBy, margin_goods: taxes.goods };
  const more = [folded(t("Closing and shipping"), closing.element, ring.element, end.element, shipping.element), folded(t("Premium and tax of this lot"), premium.element, fee.element, beside(tax, rule), ...taxes.parts)];
  return { prices: beside(start, reserve), more, fields: { start, reserve, closing, ring: liveRing, ends_at: end, shipping, premium, fee, tax, tax_rule: rule, ...taxFields }, check };
}

/** @param {Partial<NewLot>} lot @param {Office} office */
function sellerPart(lot, office) {
  const consignor = textField("consignor", t("Consignor code"), lot.consignor, { max: CODE_LETTERS_MAX, hint: t("A new code adds a seller, who is paid from the payout list.") });
  const codes = office.consignors().filter(({ user }) => !user).map(({ code, details }) => make("option", { value: code }, details.name ?? code));
  consignor.input.setAttribute("list", "consignor-codes");
  consignor.element.append(make("datalist", { id: "consignor-codes" }, ...codes));
  const hint = lot.seller ? userName(lot.seller) : t("Email address or user ID of a seller who is paid into their wallet.");
  const seller = textField("seller", t("Seller's user account"), lot.seller, { hint });
  return { parts: [consignor.element, seller.element], fields: { consignor, seller } };
}

/** The box that confirms an edit of a lot with bids. It appears once the gateway asks for it, and any further edit unticks it. @param {HTMLElement[]} parts */
function confirmationPart(parts) {
  const { input, element: box } = tick(t("Change this lot although it has bids"), false, { id: "field-confirm" });
  const changed = make("p");
  const element = make("div", { class: "office-warning", hidden: true }, changed, make("p", {}, t("If the description changes, bidders are notified and may withdraw. A lower reserve can make the leading bid win.")), box);
  parts.forEach((part) => part.addEventListener("input", () => (input.checked = false)));
  /** @param {string[]} fields @returns {never} */
  const demand = (fields) => {
    changed.textContent = t("Changes: {fields}", { fields: fields.map(lotFieldName).join(", ") });
    show(element, true);
    throw new Mistake(input, t("Please confirm the changes to lots with bids."));
  };
  return { element, input, demand };
}

/** @param {Office} office @param {LotPage} [known] the lot to edit */
export function askLot(office, known) {
  const { sale_id, lots, stage } = office.sale();
  /** @type {Partial<NewLot>} */
  const lot = known?.about ?? {};
  const isOver = stage === "ended" || stage === "cancelled";
  const label = textField("label", t("Lot number"), lot.label ?? String(lots + 1), { max: LABEL_LETTERS_MAX });
  const after = textField("after", t("Insert after lot"), "", { max: LABEL_LETTERS_MAX });
  const [description, bidding, seller] = [descriptionPart(lot, office.unit), biddingPart(lot, office.unit, known?.now), sellerPart(lot, office)];
  const pictures = new LotPictures(lot.pictures ?? []);
  const fields = Object.entries({ ...description.fields, ...bidding.fields, ...seller.fields });
  const changes = trackChanges({ ...Object.fromEntries(fields.map(([name, field]) => [name, () => field.read()])), pictures: () => pictures.ids });
  const parts = isOver ? seller.parts : [...(known ? [] : [beside(label, after)]), ...description.parts, bidding.prices, ...seller.parts, ...bidding.more, pictures.element];
  const confirmation = confirmationPart(parts);
  const deed = async () => {
    description.check();
    bidding.check();
    await pictures.read();
    const { set, clear } = asEdit(changes());
    checkVatNumber(office.sale(), set);
    const user = typeof set.seller === "string" ? await findUser(sale_id, set.seller) : undefined;
    const request = { sale_id, lots: [{ ...set, seller: user, clear, label: lot.label ?? label.needed(), after: after.read() }] };
    if (!known) {
      /** @type {LotsEdited} */
      const { lots: [preview] } = await send("/v1/saleroom/edit-lots", { ...request, dry_run: true });
      preview.is_new || label.refuse(t("Another lot has this number."));
      preview.error?.startsWith("after:") && after.refuse(t("No lot has this number."));
    }
    await send("/v1/saleroom/edit-lots", { ...request, confirm: confirmation.input.checked }).catch((error) => {
      throw codeOf(error) === "confirmation_needed" ? confirmation.demand(Object.keys(set)) : error;
    });
  };
  const notes = [
    t("Amounts are in {currency}.", { currency: office.unit().currency }),
    known?.now.bids ? t("After the first bid, the charges are fixed, the reserve can only be lowered, and the closing time can only be later.") : "",
    stage === "open" ? t("Bidders see changes immediately.") : "",
  ];
  return askFirst({
    title: known ? t("Edit lot {label}", { label: known.about.label }) : t("Add lot"),
    text: isOver ? t("The sale has ended, so only the seller can be corrected.") : notes.filter(Boolean).join(" "),
    parts: [...parts, confirmation.element],
    yes: t("Save"),
    deed,
    isWide: !isOver,
  });
}
