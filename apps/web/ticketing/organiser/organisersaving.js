/**
 * Saving with optimistic concurrency. Only the fields that the user changed are sent, on top of the latest version. If another user
 * has changed one of the same fields, nothing is saved and both values are shown.
 */
/**
 * @typedef {Record<string, any>} Values
 * @typedef {Record<string, [label: string, format?: (value: any) => string]>} Names each field's label and value formatter
 */
import { onSubmit } from "../../accounts/forms.js";
import { t } from "../../common/language.js";
import { codeOf, make, Said, sayForNow, show } from "../../common/page.js";

const TRIES_MAX = 4;

/** Normalises a value for comparison, because the server omits empty values and reorders fields. @param {unknown} value @returns {unknown} */
function plain(value) {
  if (typeof value !== "object" || value === null) {
    return typeof value === "string" ? value.replace(/\r/g, "").trim() || undefined : value || undefined;
  }
  const entries = Object.entries(value).map(([name, one]) => /** @type {const} */ ([name, plain(one)]));
  const said = entries.filter(([, one]) => one !== undefined).sort(([one], [other]) => (one < other ? -1 : 1));
  return said.length > 0 ? said : undefined;
}

/** @param {unknown} one @param {unknown} other */
export const isSame = (one, other) => JSON.stringify(plain(one)) === JSON.stringify(plain(other));

/** @param {Values} typed @param {Values} seen @returns {Values} */
export const changesOf = (typed, seen) => Object.fromEntries(Object.entries(typed).filter(([name, value]) => !isSame(value, seen[name])));

/**
 * Returns the current values of the fields that another user has also changed, or null if the changes were saved.
 * @param {{now: () => Values, reread: () => Promise<unknown>, send: (changes: Values) => Promise<unknown>}} kept `send` must send the version that `now` reads
 * @param {Values} seen @param {Values} changes
 * @returns {Promise<Values | null>}
 */
export async function saveOver({ now, reread, send }, seen, changes) {
  for (let tries = 1; ; tries += 1) {
    const clashes = Object.keys(changes).filter((name) => !isSame(now()[name], seen[name]) && !isSame(now()[name], changes[name]));
    if (clashes.length > 0) {
      return Object.fromEntries(clashes.map((name) => [name, now()[name]]));
    }
    try {
      await send(changes);
      return null;
    } catch (error) {
      if (codeOf(error) !== "edited_meanwhile" || tries === TRIES_MAX) {
        throw error;
      }
      await reread();
    }
  }
}

/** Lists the other user's conflicting values, and throws a user-facing error. @param {HTMLElement} list @param {Names} names @param {Values} theirs @returns {never} */
export function tellClash(list, names, theirs) {
  const lines = Object.entries(theirs).map(([name, value]) => {
    const [label, format = String] = names[name];
    return make("div", {}, make("dt", {}, label), make("dd", { dir: "auto" }, isSame(value, undefined) ? t("Not set") : format(value)));
  });
  list.replaceChildren(...lines);
  show(list, true);
  throw new Said(t("Another user has just saved the value shown here. Your version is still in the form: save again to overwrite theirs."));
}

/** A form that updates with other users' saves as long as it has no unsaved input. */
export class SavedForm {
  /**
   * @param {string} name
   * @param {Parameters<typeof saveOver>[0]} kept
   * @param {Names} names
   * @param {(values: Values) => {parts: (HTMLElement | null)[], read: () => Values, ready?: () => Promise<unknown>}} build `ready` waits for uploads
   */
  constructor(name, kept, names, build) {
    this.kept = kept;
    this.names = names;
    this.build = build;
    this.seen = kept.now();
    this.fields = build(this.seen);
    this.body = make("div", { class: "stack" });
    this.theirs = make("dl", { id: `${name}-theirs`, class: "org-theirs", hidden: true });
    this.message = make("p", { id: `${name}-said`, class: "message", role: "status", hidden: true });
    this.save = make("button", { id: `${name}-save`, class: "primary" }, t("Save"));
    const discard = () => {
      this.draw();
      sayForNow(this.message, "info", t("Nothing was changed."));
    };
    const buttons = make("div", { class: "row" }, this.save, make("button", { type: "button", class: "quiet", click: discard }, t("Discard changes")));
    this.element = make("form", { class: "stack", novalidate: true }, this.body, this.theirs, this.message, buttons);
    onSubmit(this.element, this.message, () => this.submit());
    this.body.append(...this.fields.parts.filter((part) => part !== null));
  }

  draw() {
    const hadFocus = this.body.contains(document.activeElement) ? document.activeElement?.id : undefined;
    this.seen = this.kept.now();
    this.fields = this.build(this.seen);
    this.body.replaceChildren(...this.fields.parts.filter((part) => part !== null));
    show(this.theirs, false);
    hadFocus === undefined || (document.getElementById(hadFocus) ?? this.save).focus();
  }

  isTouched() {
    try {
      return Object.keys(changesOf(this.fields.read(), this.seen)).length > 0;
    } catch {
      return true;
    }
  }

  /** Call when the saved values may have changed. */
  follow() {
    const isInUse = this.body.contains(document.activeElement) || document.querySelector("dialog[open]") !== null;
    isSame(this.kept.now(), this.seen) || isInUse || this.isTouched() || this.draw();
  }

  async submit() {
    await this.fields.ready?.();
    const changes = changesOf(this.fields.read(), this.seen);
    if (Object.keys(changes).length === 0) {
      sayForNow(this.message, "info", t("Nothing was changed."));
      return;
    }
    const theirs = await saveOver(this.kept, this.seen, changes);
    if (theirs) {
      this.seen = { ...this.seen, ...theirs };
      tellClash(this.theirs, this.names, theirs);
    }
    await this.kept.reread();
    this.draw();
    sayForNow(this.message, "good", t("Saved."));
  }
}
