/** The fields that keep one person from taking an on-sale with many guest logins. */
/** @typedef {{guests_per_address?: number, confirmed_buyers?: boolean}} BuyerLimits */
import { description } from "../../accounts/identity.js";
import { beside, choiceField, wholeField } from "../../common/fields.js";
import { t } from "../../common/language.js";

/** What a new event starts with: a household's phones. */
export const GUESTS_NEW = 4;
/** The limit of an event that sets none. */
export const GUESTS_DEFAULT = 1_000;
const GUESTS_MAX = 100_000;

export const GUESTS_LABEL = t("Guests from one network without email confirmation");
export const CONFIRMED_LABEL = t("Who must confirm an email address");

/** @param {boolean} isRequired */
export const confirmedText = (isRequired) => (isRequired ? t("Every customer") : t("Only further guests"));

const isOffered = await description().then((login) => login.limits_buyers ?? false, () => false);

/** Has no fields if the site cannot ask buyers to confirm an address. @param {BuyerLimits} values */
export function buyerLimits(values) {
  const guests = wholeField("guests", GUESTS_LABEL, values.guests_per_address, [0, GUESTS_MAX]);
  const hint = t("If every customer confirms, each email address has one queue position and one ticket limit.");
  const confirmed = choiceField("confirmed", CONFIRMED_LABEL, values.confirmed_buyers ? "all" : "further", { further: confirmedText(false), all: confirmedText(true) }, { hint });
  /** @type {() => BuyerLimits} */
  const read = () => (isOffered ? { guests_per_address: guests.needed(), confirmed_buyers: confirmed.needed() === "all" } : {});
  return { elements: isOffered ? [beside(guests, confirmed)] : [], read };
}
