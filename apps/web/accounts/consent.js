/** The account page's section that shows the user's consent to the processing of personal data, and asks for a newer version. */
/** @import { Person } from "../../../client/npm/calls.js" */
/** @import { Terms } from "./loginsteps.js" */
import { onSubmit } from "./forms.js";
import { t } from "../common/language.js";
import { consentField } from "./loginsteps.js";
import { at, grid, show } from "../common/page.js";
import { moment } from "../common/times.js";

/** @param {Person} person @param {Terms} [terms] */
function draw({ consents }, terms) {
  const given = consents?.find(({ purpose, version }) => purpose === "personal_data" && version);
  at("terms-state").textContent = given ? t("You agreed to version {version}: {time}", { version: given.version ?? "", time: moment(given.at, grid.serverNow()) }) : "";
  show(at("terms-form"), terms !== undefined && terms.version !== given?.version);
  show(at("terms-part"), Boolean(terms ?? given));
}

/** @param {Person} person @param {Terms} [terms] the operator's current terms */
export function offerConsent(person, terms) {
  draw(person, terms);
  if (terms) {
    const { field, accepted } = consentField(terms);
    at("terms-form").prepend(field);
    onSubmit(at("terms-form"), at("terms-said"), async () => draw(await grid.post("/v1/account/accept-terms", { consent: accepted() }), terms));
  }
}
