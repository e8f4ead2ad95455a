/** The dialog that transfers a ticket or money: to an email address, by a link or QR code, or to a user ID. */
/** @import { OwnGift, Money } from "../../../client/npm/calls.js" */
/** @import { Spacegrid } from "../../../client/npm/spacegrid.js" */
/**
 * @typedef {object} Thing
 * @property {Spacegrid} client authenticated as the owner
 * @property {string} name the display name
 * @property {{ticket: {event_id: string, ticket_id: string}} | {money: Money}} gift
 * @property {(user: string, note: string) => Promise<unknown>} send transfers to a user ID immediately
 * @property {(text: string) => void} onDone
 */
import { attempt, filled, isMail, Mistake, onSubmit } from "./forms.js";
import { language, t } from "../common/language.js";
import { announce, grid, make } from "../common/page.js";
import { isNumber } from "../payments/paying.js";
import { when } from "../common/times.js";

const NOTE_CHARS_MAX = 100;

const dialog = make("dialog", { id: "transfer-dialog", class: "account", "aria-labelledby": "transfer-title" });
document.body.append(dialog);

/** @param {string} id @param {string} text @param {() => void} click */
const button = (id, text, click) => make("button", { id, type: "button", click }, text);
const hint = (/** @type {string} */ text) => make("p", { class: "hint" }, text);
const messagePlace = () => make("p", { id: "transfer-message", class: "message", role: "alert", hidden: true });

/** Replaces the dialog's content with one step, and opens it. @param {string} title @param {(Node | null)[]} parts */
function showStep(title, ...parts) {
  const heading = make("h2", { id: "transfer-title", tabindex: -1 }, title);
  const form = make("form", { class: "stack", novalidate: true }, heading, ...parts);
  dialog.replaceChildren(form);
  if (!dialog.open) {
    dialog.showModal();
  }
  // Focus the heading, not the submit button, so that pressing Enter twice cannot confirm an unread step.
  heading.focus();
  return form;
}

/** Shows a transfer's link and QR code. @param {OwnGift} gift @param {string} name the display name of the ticket or amount */
export async function showLink({ link = "", until }, name) {
  const page = `${location.origin}/gift`;
  const url = `${page}#${link}`;
  const field = make("input", { id: "transfer-link", readonly: true, value: url, dir: "ltr" });
  field.addEventListener("focus", () => field.select());
  const picture = make("img", { id: "transfer-code", class: "code-picture", alt: t("QR code"), width: 220, height: 220, hidden: true });
  const copy = button("transfer-copy", t("Copy"), async () => {
    field.select();
    // Without clipboard access the link stays selected, so the user can copy it by hand.
    await navigator.clipboard?.writeText(url).then(() => announce((copy.textContent = t("Copied"))), () => {});
  });
  // `share` rejects when the user cancels.
  const share = "share" in navigator ? button("transfer-share", t("Share"), () => void navigator.share({ url }).catch(() => {})) : null;
  showStep(
    name,
    hint(t("This link or QR code lets its holder accept the transfer until {time}.", { time: when(until) })),
    picture,
    make("div", {}, make("label", { for: "transfer-link" }, t("Link")), field),
    make("div", { class: "row wrap end" }, share, copy, button("transfer-close", t("Close"), () => dialog.close())),
  ).addEventListener("submit", (submit) => submit.preventDefault());
  // If the QR code cannot be loaded, the link still works.
  const { qr } = await grid.get(`/v1/gift?${new URLSearchParams({ link, page })}`).catch(() => ({}));
  if (qr) {
    picture.src = `data:image/svg+xml,${encodeURIComponent(qr)}`;
    picture.hidden = false;
  }
}

/** The confirmation texts: the recipient, and how the transfer reaches them. @param {string} to @param {{is_known: boolean, name?: string}} whom @returns {[string, string]} */
function reach(to, { is_known: isKnown, name }) {
  const who = name ? `${name} (${to})` : to;
  if (isMail(to)) {
    const text = isKnown ? t("To {who}.", { who }) : t("To {who}. This address has no account yet, so please check it for typos.", { who });
    return [text, t("The recipient gets an email and has 7 days to accept. You can cancel the transfer until then. If it is not accepted, nothing changes.")];
  }
  const text = isKnown ? t("To {who}.", { who }) : t("We do not know the user ID {who}. If it has a typo, your transfer will be lost.", { who });
  return [text, t("The transfer is immediate and cannot be undone.")];
}

/** @param {Thing} thing @param {string} to an email address or a user ID */
async function confirm(thing, to) {
  const isOffer = isMail(to);
  const whom = await thing.client.get(`/v1/whom?${new URLSearchParams({ [isOffer ? "mail" : "user"]: to })}`);
  const isRisky = !isOffer && !whom.is_known;
  const [text, then] = reach(to, whom);
  const note = make("input", { id: "transfer-note", maxlength: NOTE_CHARS_MAX, autocomplete: "off" });
  const message = messagePlace();
  const form = showStep(
    thing.name,
    make("p", { id: "transfer-whom", class: `message ${isRisky ? "error" : "info"}` }, text),
    hint(then),
    !isOffer && "money" in thing.gift ? make("div", {}, make("label", { for: note.id }, t("Reference (optional)")), note) : null,
    message,
    make(
      "div",
      { class: "row wrap end" },
      button("transfer-back", t("Back"), () => transfer(thing, to)),
      make("button", { id: "transfer-confirm", class: isRisky ? "" : "primary" }, isRisky ? t("Transfer anyway") : t("Transfer")),
    ),
  );
  onSubmit(form, message, async () => {
    await (isOffer ? thing.client.post("/v1/gifts/offer", { ...thing.gift, mail: to, language }) : thing.send(to, note.value.trim()));
    dialog.close();
    thing.onDone(isOffer ? t("Sent to {who}: {what}.", { who: to, what: thing.name }) : t("Transferred: {what}.", { what: thing.name }));
  });
}

/** Asks for the recipient, then makes the transfer. @param {Thing} thing @param {string} typed the recipient to prefill */
export function transfer(thing, typed = "") {
  const field = make("input", { id: "transfer-to", value: typed, inputmode: "email", autocomplete: "off", autocapitalize: "off", spellcheck: "false", dir: "ltr" });
  const message = messagePlace();
  const byLink = async () => {
    const gift = await thing.client.post("/v1/gifts/offer", { ...thing.gift, language });
    thing.onDone("");
    await showLink(gift, thing.name);
  };
  const form = showStep(
    "money" in thing.gift ? t("Transfer {money}", { money: thing.name }) : t("Transfer this ticket"),
    "money" in thing.gift ? null : hint(t("{seat}. Your QR code stops working once the recipient has the ticket.", { seat: thing.name })),
    make("div", {}, make("label", { for: field.id }, t("Recipient's email address or user ID")), field),
    message,
    make("button", { id: "transfer-next", class: "primary" }, t("Continue")),
    button("transfer-by-link", t("Create a link or QR code"), () => void attempt(message, byLink)),
    button("transfer-cancel", t("Not now"), () => dialog.close()),
  );
  field.focus();
  onSubmit(form, message, async () => {
    const wanted = t("Please enter an email address or a user ID.");
    const to = filled(field, wanted);
    if (!isMail(to) && !isNumber(to)) {
      throw new Mistake(field, wanted);
    }
    await confirm(thing, to);
  });
}
