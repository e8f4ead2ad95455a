/** Checks the translations against the pages' text, and that each gateway error code has a message. */
import { readdirSync } from "node:fs";
import { read } from "./files.js";
import { placeholdersOf, uses } from "./sentences.js";

/** The language of the keys: its file has plurals only. */
const SOURCE = "en";
/** The counts whose plural forms a translation must have. A form for larger ones, such as French millions, may fall back to `other`. */
const COUNTS = Array.from({ length: 1_000 }, (_, count) => count);

const faults = new Set();
const fault = (file, sentence, what) => faults.add(`${file}: ${JSON.stringify(sentence)} ${what}`);

/** Maps each sentence to its file and whether it takes a count. */
const used = new Map();
// `given` lists the placeholder names that the call passes, or is null if they are dynamic.
for (const { file, sentence, given } of uses()) {
  if (sentence === null) {
    fault(file, "t(…)", "must be given its sentence as a plain literal in double quotes");
    continue;
  }
  const placeholders = placeholdersOf(sentence);
  const isPlural = placeholders.includes("count") || Boolean(given?.includes("count"));
  const others = (names) => names.filter((name) => name !== "count").sort().join();
  if (given !== null && (others(given) !== others(placeholders) || (isPlural && !given.includes("count")))) {
    fault(file, sentence, `is given the values {${given.join(", ")}}`);
  }
  if (used.has(sentence) && used.get(sentence).isPlural !== isPlural) {
    fault(file, sentence, "is used both with a count and without");
  }
  used.set(sentence, { file, isPlural });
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
      fault(file, sentence, `has a form "${form}", which ${tag} lacks`);
    }
    // {count} is optional if "one" covers only 1. In Russian it covers 21 too.
    const isForOne = form === "one" && !COUNTS.some((count) => count > 1 && rules.select(count) === form);
    checkPlaceholders(tag, file, sentence, isForOne && sentence.includes("{count}") ? `${text}{count}` : text);
  }
}

function checkPlaceholders(tag, file, sentence, text) {
  if (text.trim() === "" || placeholdersOf(text).join() !== placeholdersOf(sentence).join()) {
    fault(file, sentence, `has different placeholders in ${tag}: ${JSON.stringify(text)}`);
  }
}

for (const name of readdirSync("apps/web/languages")) {
  const tag = name.replace(".json", "");
  const sentences = new Map(Object.entries(JSON.parse(read(`languages/${name}`))));
  for (const [sentence, { file, isPlural }] of used) {
    const entry = sentences.get(sentence);
    if (entry === undefined) {
      if (isPlural || tag !== SOURCE) {
        fault(file, sentence, `is missing in ${tag}`);
      }
    } else if (isPlural !== (typeof entry === "object")) {
      fault(file, sentence, `needs ${isPlural ? "forms of the plural" : "plain text"} in ${tag}`);
    } else {
      (isPlural ? checkForms : checkPlaceholders)(tag, file, sentence, entry);
    }
  }
  for (const sentence of sentences.keys()) {
    if (!used.has(sentence)) {
      fault(`languages/${name}`, sentence, "is unused: remove it");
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
