/** The picture field in the form of a lot, an event or an artist: upload, choose the main picture, and remove. */
import { identity, renewingFetch } from "../accounts/identity.js";
import { t } from "./language.js";
import { failureText, make, Said, say } from "./page.js";
import { photo } from "./photos.js";

const PICTURES_MAX = 24;
const FILE_MB_MAX = 25;
const UPLOAD_MS_MAX = 180_000;

/** Returns the picture's id. @param {File} file @returns {Promise<string>} */
export async function uploadPicture(file) {
  if (file.size > FILE_MB_MAX * 1_000_000) {
    throw new Said(t("Pictures can be up to {size} MB.", { size: FILE_MB_MAX }));
  }
  const request = { method: "POST", headers: await identity().headers(), body: file, signal: AbortSignal.timeout(UPLOAD_MS_MAX) };
  const response = await renewingFetch("/v1/pictures", request);
  if (response.ok) {
    return (await response.json()).picture_id;
  }
  if (response.status === 403) {
    throw new Said(t("Only organisers and managers can add pictures."));
  }
  throw new Said([400, 413].includes(response.status) ? t("This file is not a supported picture, or is too large. Please use a JPEG or PNG.") : t("Pictures cannot be uploaded right now. Please try again later."));
}

export class LotPictures {
  /** @param {string[]} ids @param {{isOne?: boolean}} options with `isOne`, an upload replaces the single picture */
  constructor(ids, { isOne = false } = {}) {
    this.isOne = isOne;
    this.ids = [...ids];
    /** Uploads run one at a time to keep their order. Resolves to whether the latest batch succeeded. */
    this.sending = Promise.resolve(true);
    this.isSending = false;
    this.list = make("ul", { class: "office-pictures" });
    this.message = make("p", { class: "message", role: "status", hidden: true });
    this.input = make("input", { id: isOne ? "field-picture" : "field-pictures", type: "file", accept: "image/*", multiple: !isOne, change: () => this.take() });
    this.element = make("div", {}, make("label", { for: this.input.id }, isOne ? t("Picture") : t("Add pictures")), this.input, this.message, this.list);
    this.draw();
  }

  take() {
    const files = [...(this.input.files ?? [])];
    this.input.value = "";
    this.sending = this.sending.then(() => this.send(files));
  }

  /** @param {File[]} files */
  async send(files) {
    const failures = [];
    this.isSending = true;
    for (const file of files) {
      if (this.ids.length >= PICTURES_MAX) {
        failures.push(t("You can add up to {most} pictures.", { most: PICTURES_MAX }));
        break;
      }
      say(this.message, "info", t("Uploading {name}…", { name: file.name }));
      try {
        const id = await uploadPicture(file);
        this.ids = this.isOne ? [id] : [...new Set([...this.ids, id])];
        this.draw();
      } catch (error) {
        failures.push(`${file.name}: ${failureText(error)}`);
      }
    }
    this.isSending = false;
    say(this.message, "error", failures.join(" "));
    return failures.length === 0;
  }

  /** @param {string[]} ids */
  arrange(ids) {
    this.ids = ids;
    this.draw();
    this.input.focus();
  }

  draw() {
    const items = this.ids.map((id, place) => {
      const others = () => this.ids.filter((other) => other !== id);
      const first = place === 0 ? null : make("button", { type: "button", click: () => this.arrange([id, ...others()]) }, t("Use as main picture"));
      return make("li", {}, photo(id, "small", t("Picture {number}", { number: place + 1 })), first, make("button", { type: "button", click: () => this.arrange(others()) }, t("Remove")));
    });
    this.list.replaceChildren(...items);
  }

  /** Waits for running uploads and returns the picture IDs. Throws if one of them fails, so that the form is not saved without it unnoticed. */
  async read() {
    if (this.isSending && !(await this.sending)) {
      throw new Said(this.message.textContent ?? "");
    }
    return this.ids;
  }
}
