/** Shows the operator's CAPTCHA. Turnstile's and hCaptcha's scripts have the same interface. */
/** @typedef {{api: string, script_url: string, site_key: string}} Widget the details of the error `captcha_required` */
/** @typedef {{render: (box: HTMLElement, options: object) => string, remove: (id: string) => void}} Provider */
import { make } from "../common/elements.js";
import { language } from "../common/language.js";

const LOAD_MS_MAX = 10_000;
/** The response if the widget fails. The gateway accepts it only while the provider is down. */
export const UNAVAILABLE = "unavailable";

/** @param {Widget} widget @returns {Promise<Provider | undefined>} */
function load({ api, script_url: address }) {
  const provider = () => /** @type {Provider | undefined} */ (Reflect.get(globalThis, api));
  return new Promise((done) => {
    if (provider()?.render) {
      done(provider());
      return;
    }
    Object.assign(globalThis, { onCaptchaLoaded: () => done(provider()) });
    const url = new URL(address);
    url.searchParams.set("render", "explicit");
    url.searchParams.set("onload", "onCaptchaLoaded");
    document.head.append(make("script", { src: url.href, async: true, error: () => done(undefined) }));
    setTimeout(() => done(undefined), LOAD_MS_MAX);
  });
}

/**
 * Resolves to the response for the gateway.
 * @param {Widget} widget
 * @param {Element} before the widget appears above it. A dialog around it stops being modal, so that it cannot cover the provider's puzzle.
 * @returns {Promise<string>}
 */
export async function solveCaptcha(widget, before) {
  const provider = await load(widget);
  if (!provider) {
    return UNAVAILABLE;
  }
  const box = make("div", { class: "captcha" });
  before.before(box);
  const dialog = box.closest("dialog");
  dialog?.close();
  dialog?.show();
  let id = "";
  try {
    return await new Promise((done) => {
      const tongue = widget.api === "turnstile" ? { language } : { hl: language };
      id = provider.render(box, { sitekey: widget.site_key, callback: done, "error-callback": () => done(UNAVAILABLE), ...tongue });
    });
  } finally {
    id && provider.remove(id);
    box.remove();
  }
}
