/** The field for an event's time to pay. */
import { wholeField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { hasLevel, LEVEL_PERSONS } from "../../common/level.js";

export const PAY_MINUTES_NEW = 5;
export const PAY_LABEL = t("Time to pay (minutes)");

const isOffered = await hasLevel(LEVEL_PERSONS);

/** Has no field if the grid does not know the setting yet. @param {number} minutes 0 for the default deadline */
export function timeToPay(minutes) {
  const hint = t("Counted from the first payment page. If empty, it ends five minutes after the reservation would have.");
  const field = wholeField("pay-minutes", PAY_LABEL, minutes || undefined, [5, 60], { hint });
  return { elements: isOffered ? [field.element] : [], read: () => (isOffered ? { pay_minutes: field.read() ?? 0 } : {}) };
}
