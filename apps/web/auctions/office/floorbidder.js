/** Registers a bidder without an account at the sale's desk. The office and the clerk's console both offer it. */
import { BillingFields, HandoverChoice } from "../../payments/billing.js";
import { textField, wholeField } from "../../common/fields.js";
import { isMail } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { say } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { staffCall } from "./staffcall.js";

export const PADDLE_NUMBER_MAX = 999_999;

/** Returns whether a bidder was registered. @param {string} saleId @param {HTMLElement} message shows the new paddle's number */
export function askFloorBidder(saleId, message) {
  const [billing, handover] = [new BillingFields("desk"), new HandoverChoice("desk")];
  const [mail, phone] = [textField("desk-mail", t("Email address (optional)"), ""), textField("desk-phone", t("Phone number (optional)"), "")];
  const number = wholeField("desk-paddle", t("Paddle"), undefined, [1, PADDLE_NUMBER_MAX], { hint: t("Leave empty for the next free number.") });
  // The browser would suggest the clerk's own name and address.
  billing.name.autocomplete = billing.address.autocomplete = "off";
  const deed = async () => {
    const [party, address] = [billing.read(), mail.read()];
    address && !isMail(address) && mail.refuse(t("Please enter an email address, such as ann@example.com."));
    const bidder = { sale_id: saleId, billing: party, mail: address, phone: phone.read(), handover: handover.value, paddle: number.read() };
    const { paddle } = await staffCall("register_floor_bidder", bidder).catch((error) => {
      throw error.message.startsWith("paddle: this number") ? number.refuse(t("This number is taken.")) : error;
    });
    say(message, "good", t("{name} has paddle {number}.", { name: party.name, number: paddle }));
  };
  const answer = askFirst({ title: t("Register a floor bidder"), parts: [billing.element, number.element, mail.element, phone.element, handover.element], yes: t("Register"), deed });
  billing.name.focus();
  return answer;
}
