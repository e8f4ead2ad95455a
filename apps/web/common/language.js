/**
 * Language selection and translation. The English sentence is the key. `languages/` has one file per language; scripts/lint checks
 * that each is complete, and the gateway serves each page only the sentences it uses. Because of the top-level await, modules
 * that import this one run only after the translations are loaded and the page's static text is translated.
 */
/** @typedef {Partial<Record<Intl.LDMLPluralRule, string>>} Forms */
import { device, store, stored } from "./storage.js";

const CHOSEN_AS = "spacegrid.language";
/** The page is blank until its translations load. After this timeout it falls back to English. */
const PATIENCE_MS = 8_000;
const RIGHT_TO_LEFT_SCRIPTS = ["Adlm", "Arab", "Hebr", "Nkoo", "Rohg", "Syrc", "Thaa"];
const SPOKEN_ATTRIBUTES = ["aria-label", "placeholder", "title", "alt"];

const root = document.documentElement;
/** False on third-party pages that import one of our modules. Those pages are not translated. */
const isOurs = root.dataset.languages !== undefined;

/** The URL of each translation file, by language tag. */
const files = new Map((root.dataset.languages?.split(" ") ?? []).map((file) => [file.replace(/^.*\/|\.json.*$/g, ""), file]));

/** The tags of the available languages. */
export const languages = [...files.keys()];

/** Returns "de" for "de-AT". @param {string} tag */
const baseOf = (tag) => tag.split("-")[0].toLowerCase();

/** The language that the visitor picked on this device, or null. @type {string | null} */
export const chosenLanguage = stored(device, CHOSEN_AS);

const wanted = [chosenLanguage, ...navigator.languages.map(baseOf)].find((tag) => tag !== null && files.has(tag)) ?? "en";

/** Returns null if the translations fail to load. @param {string} file @returns {Promise<Record<string, string | Forms> | null>} */
async function load(file) {
  try {
    const response = await fetch(file, { signal: AbortSignal.timeout(PATIENCE_MS) });
    return response.ok ? await response.json() : null;
  } catch {
    return null;
  }
}

/** The URL of this page's translation file, which the offline service worker must cache too. */
export const languageFile = files.get(wanted);

const loaded = languageFile === undefined || wanted === "en" ? null : await load(languageFile);
/** For English, the plural forms are embedded in the page. @type {Record<string, string | Forms>} */
const sentences = loaded ?? JSON.parse(root.dataset.english ?? "{}");

/** The language in use, such as "de". */
export const language = loaded === null ? "en" : wanted;

/** For Intl: the language with the visitor's region where their browser names one, such as "de-CH". */
export const locale = isOurs ? (navigator.languages.find((tag) => baseOf(tag) === language && isLocale(tag)) ?? language) : undefined;

/** Browsers report the system's locale unchecked, including invalid tags such as "en-US@posix". @param {string} tag */
function isLocale(tag) {
  try {
    return Intl.getCanonicalLocales(tag).length > 0;
  } catch {
    return false;
  }
}

const plurals = new Intl.PluralRules(language);
const numbers = new Intl.NumberFormat(locale);
const isRightToLeft = RIGHT_TO_LEFT_SCRIPTS.includes(new Intl.Locale(language).maximize().script ?? "");

/** Wraps an inserted value, such as a name, in bidi isolates, so that its text direction cannot reorder the surrounding sentence. @param {string} text */
const isolated = (text) => (isRightToLeft || /[\u0590-\u08ff\u202a-\u202e\ufb1d-\ufdff\ufe70-\ufefc]/.test(text) ? `\u2068${text}\u2069` : text);

/**
 * A sentence in the visitor's language: `t("Held until {time}", { time })`. A value named `count` chooses among the forms of the
 * plural, and is formatted for the locale; other values are inserted unchanged.
 * @param {string} sentence in English, as a string literal so that scripts/lint can extract it
 * @param {Record<string, string | number>} values
 */
export function t(sentence, values = {}) {
  const known = Object.hasOwn(sentences, sentence) ? sentences[sentence] : sentence;
  const form = typeof known === "string" ? known : (known[plurals.select(Number(values.count))] ?? known.other ?? sentence);
  return form.replace(/\{(\w+)\}/g, (place, name) => {
    const value = values[name] ?? place;
    return name === "count" && typeof value === "number" ? numbers.format(value) : isolated(String(value));
  });
}

/** Saves the chosen language. It takes effect on the next page load. @param {string} tag */
export function chooseLanguage(tag) {
  store(device, CHOSEN_AS, tag);
}

/** Translates a text and keeps its surrounding whitespace, which may separate it from a link. @param {string} text */
const translated = (text) => text.replace(/\S(.*\S)?/s, (sentence) => t(sentence.replace(/\s+/g, " ")));

/** @param {Node} node */
function translate(node) {
  if (node instanceof Text) {
    node.data = translated(node.data);
  } else if (!(node instanceof Element) || node.getAttribute("translate") !== "no") {
    if (node instanceof Element) {
      for (const attribute of SPOKEN_ATTRIBUTES.flatMap((name) => node.getAttributeNode(name) ?? [])) {
        attribute.value = translated(attribute.value);
      }
    }
    (node instanceof HTMLTemplateElement ? node.content : node).childNodes.forEach(translate);
  }
}

if (isOurs) {
  translate(document.body);
  if (document.querySelector("title")?.translate) {
    document.title = document.title.replace(/^.*?(?= · )/, translated);
  }
  root.lang = language;
  // The style sheet hides the page until `dir` is set.
  root.dir = isRightToLeft ? "rtl" : "ltr";
}
