/** The buyer's name and email fields at checkout, and the form that confirms a new email address with a code. */
/** @import { Person } from "../../../client/npm/calls.js" */
import { language, t } from "../common/language.js";
import { rename } from "./identity.js";
import { announce, at, failureText, grid, say, show } from "../common/page.js";

/** @returns {Promise<Person>} */
export const readPerson = () => grid.call("person", {});

/** Prefills empty name and email fields from the profile, or else from the login. @param {Person} person */
export function showBuyer(person) {
  at("buyer-name").value ||= person.name ?? person.login?.name ?? "";
  at("buyer-mail").value ||= person.new_mail ?? person.mail ?? person.login?.mail ?? "";
}

/** Saves the typed name and email address if they changed. @param {Person} person the profile before the edit */
export async function keepBuyer(person) {
  const name = at("buyer-name").value.trim();
  const mail = at("buyer-mail").value.trim();
  const isSameMail = mail === (person.new_mail ?? person.mail ?? "");
  if (name !== (person.name ?? "") || !isSameMail || !person.language) {
    const spoken = person.language ? {} : { language };
    await grid.call("set_person", { name, ...(isSameMail ? {} : { mail }), ...spoken });
    rename(name);
  }
}

/** Sets up the confirmation code form. Returns a function that shows the form if a profile has an unconfirmed email address. @param {() => void} onProven */
export function offerCode(onProven) {
  let mail = "";
  const said = at("code-said");
  at("code-form").addEventListener("submit", async (submit) => {
    submit.preventDefault();
    try {
      await grid.call("confirm_mail", { code: at("mail-code").value });
      at("mail-code").value = "";
      show(at("code-form"), false);
      announce(t("Your email address is confirmed."));
      onProven();
    } catch (error) {
      say(said, "error", failureText(error));
      at("mail-code").select();
    }
  });
  at("new-code").addEventListener("click", async () => {
    try {
      await grid.call("set_person", { mail });
      say(said, "good", t("We have sent you a new code."));
    } catch (error) {
      say(said, "error", failureText(error));
    }
  });
  return (/** @type {Person} */ { new_mail }) => {
    mail = new_mail ?? "";
    at("code-mail").textContent = mail;
    show(at("code-form"), mail !== "");
  };
}
