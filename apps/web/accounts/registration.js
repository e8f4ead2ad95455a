/** The fields of the registration form, apart from the email address and the consent. */
/** @typedef {{name?: string, first_name?: string, surname?: string, phone?: string, login?: string}} Details */
import { Mistake } from "./forms.js";
import { t } from "../common/language.js";
import { hasLevel, LEVEL_PERSONS } from "../common/level.js";
import { at, show } from "../common/page.js";

const PASSWORD_LETTERS_MIN = 10;
let takesAllFields = false;

/** A phone number without spaces or punctuation; empty if the field is empty. @param {HTMLInputElement} field */
export function typedPhone(field) {
  const phone = field.value.replace(/[\s()./\p{Pd}\p{Cf}]/gu, "").replace(/^00/, "+");
  if (!/^(\+\d{6,15})?$/.test(phone)) {
    throw new Mistake(field, t("Please include the country code, such as +49."));
  }
  return phone;
}

/** A username; empty if the field is empty. @param {HTMLInputElement} field */
export function typedLogin(field) {
  const login = field.value.normalize("NFKC").replace(/\p{Cf}/gu, "").trim();
  if (!/^([a-z][\w.-]{2,31})?$/i.test(login)) {
    throw new Mistake(field, t("A username has 3 to 32 Latin letters, digits, dots or hyphens, and starts with a letter."));
  }
  return login;
}

/** Checks the form before a code is sent for it. The password stays in its field, and is never stored. @returns {Details} */
export function typedDetails() {
  const [first_name, surname] = [at("new-name").value.trim(), at("new-surname").value.trim()];
  const more = { phone: typedPhone(at("new-phone")) || undefined, login: typedLogin(at("new-login")) || undefined };
  const letters = [...at("new-password").value].length;
  if (letters > 0 && letters < PASSWORD_LETTERS_MIN) {
    throw new Mistake(at("new-password"), t("At least 10 characters. Without a password, you log in with a code."));
  }
  // Some people have only one name.
  const name = takesAllFields && first_name && surname ? { first_name, surname } : { name: `${first_name} ${surname}`.trim() || undefined };
  return { ...name, ...more };
}

export async function offerDetails() {
  takesAllFields = await hasLevel(LEVEL_PERSONS);
  show(at("new-phone-part"), takesAllFields);
  show(at("new-login-part"), takesAllFields);
}
