/** Holds the files of languages against what the pages say, and the pages' refusals against the gateway's codes. */
import { readdirSync } from "node:fs";
import { read } from "./files.js";
import { placesOf, uses } from "./sentences.js";

/** The language of the keys: its file has plurals only. */
const SOURCE = "en";
/** A form that only larger numbers take, as millions do in French, may be left to `other`. */
const COUNTS = Array.from({ length: 1_000 }, (_, count) => count);

const faults = new Set();
const fault = (file, sentence, what) => faults.add(`${file}: ${JSON.stringify(sentence)} ${what}`);

/** Where each sentence is said, and whether with a count. */
const said = new Map();
for (const { file, sentence, given } of uses()) {
  if (sentence === null) {
    fault(file, "t(…)", "must be given its sentence as a plain literal in double quotes");
    continue;
  }
  const places = placesOf(sentence);
  const isPlural = places.includes("count") || Boolean(given?.includes("count"));
  const others = (names) => names.filter((name) => name !== "count").sort().join();
  if (given !== null && (others(given) !== others(places) || (isPlural && !given.includes("count")))) {
    fault(file, sentence, `is given the values {${given.join(", ")}}`);
  }
  if (said.has(sentence) && said.get(sentence).isPlural !== isPlural) {
    fault(file, sentence, "is said both with a count and without");
  }
  said.set(sentence, { file, isPlural });
}

function checkForms(tag, file, sentence, forms) {
  const rules = new Intl.PluralRules(tag);
  const needed = new Set([...COUNTS.map((count) => rules.select(count)), "other"]);
  for (const form of needed) {
    if (!forms[form]) {
      fault(file, sentence, `lacks the form "${form}" in ${tag}`);
    }
  }
  for (const [form, text] of Object.entries(forms)) {
    if (!rules.resolvedOptions().pluralCategories.includes(form)) {
      fault(file, sentence, `has a form "${form}", which ${tag} has not`);
    }
    // "A seat" will do where the form is for one alone: in Russian it is for 21 too.
    const isForOne = form === "one" && !COUNTS.some((count) => count > 1 && rules.select(count) === form);
    checkPlaces(tag, file, sentence, isForOne && sentence.includes("{count}") ? `${text}{count}` : text);
  }
}

function checkPlaces(tag, file, sentence, text) {
  if (text.trim() === "" || placesOf(text).join() !== placesOf(sentence).join()) {
    fault(file, sentence, `has other places in ${tag}: ${JSON.stringify(text)}`);
  }
}

for (const name of readdirSync("apps/web/languages")) {
  const tag = name.replace(".json", "");
  const sentences = new Map(Object.entries(JSON.parse(read(`languages/${name}`))));
  for (const [sentence, { file, isPlural }] of said) {
    const entry = sentences.get(sentence);
    if (entry === undefined) {
      if (isPlural || tag !== SOURCE) {
        fault(file, sentence, `is missing in ${tag}`);
      }
    } else if (isPlural !== (typeof entry === "object")) {
      fault(file, sentence, `needs ${isPlural ? "forms of the plural" : "plain text"} in ${tag}`);
    } else {
      (isPlural ? checkForms : checkPlaces)(tag, file, sentence, entry);
    }
  }
  for (const sentence of sentences.keys()) {
    if (!said.has(sentence)) {
      fault(`languages/${name}`, sentence, "is said nowhere: remove it");
    }
  }
}

for (const code of JSON.parse(read("openapi.json")).components.schemas.Code.enum) {
  if (!read("refusals.js").includes(`\n  ${code}: `)) {
    fault("refusals.js", code, "has no sentence");
  }
}

if (faults.size > 0) {
  console.log([...faults].sort().join("\n"));
  process.exitCode = 1;
}
