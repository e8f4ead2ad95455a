/** What the visitor says of themselves: at the checkout, and the code that proves a new mail address. */
/** @import { Person } from "./calls.js" */
import { language, t } from "./language.js";
import { rename } from "./identity.js";
import { announce, at, failureText, grid, say, show } from "./page.js";

/** @returns {Promise<Person>} */
export const readPerson = () => grid.call("person", {});

/** Fills in name and mail address as they are known, also from the login. @param {Person} person */
export function showBuyer(person) {
  at("buyer-name").value ||= person.name ?? person.login?.name ?? "";
  at("buyer-mail").value ||= person.new_mail ?? person.mail ?? person.login?.mail ?? "";
}

/** Keeps what is typed there, where it is new. @param {Person} person as it was */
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

/** Has the code for a new address typed. Returns what shows whether one is wanted. @param {() => void} onProven */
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
