/** Extracts translatable text from the pages' HTML, titles and `t("…")` calls. */
import { parse } from "parse5";
import ts from "typescript";
import { names, read } from "./files.js";

/** The attributes that language.js translates. */
const SPOKEN_ATTRIBUTES = ["aria-label", "placeholder", "title", "alt"];

export const placeholdersOf = (text) => [...new Set([...text.matchAll(/\{(\w+)\}/g)].map(([, name]) => name))].sort();

function* ofHtml(node) {
  if (node.attrs?.some(({ name, value }) => name === "translate" && value === "no")) {
    return;
  }
  const translated = (node.attrs ?? []).filter(({ name }) => SPOKEN_ATTRIBUTES.includes(name));
  for (const { value } of node.nodeName === "#text" ? [node] : translated) {
    if (/\p{L}/u.test(value.replace(/\{\{\w+\}\}/g, ""))) {
      yield { sentence: value.trim().replace(/\s+/g, " "), given: [] };
    }
  }
  for (const child of (node.content ?? node).childNodes ?? []) {
    yield* ofHtml(child);
  }
}

/** `sentence` is null unless it is a plain literal; `given` is null if its keys are dynamic. */
function ofScript(name) {
  const found = [];
  const source = ts.createSourceFile(name, read(name), ts.ScriptTarget.Latest);
  const visit = (node) => {
    if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === "t") {
      const [sentence, values] = node.arguments;
      const names = values === undefined ? [] : values.properties?.map((property) => property.name?.text);
      // The gateway finds a page's sentences by this spelling.
      const isPlain = ts.isStringLiteral(sentence) && node.getText(source).replace(/^t\(\s*/, "").startsWith(JSON.stringify(sentence.text));
      found.push({ sentence: isPlain ? sentence.text : null, given: names?.every(Boolean) ? names : null });
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return found;
}

/** Each use of a sentence: `{file, sentence, given}`, the last being the names of its values. */
export function uses() {
  return names.flatMap((file) => {
    let found = [];
    if (file === "pages.json") {
      found = JSON.parse(read(file)).map(({ title }) => ({ sentence: title, given: [] }));
    } else if (file.endsWith(".html")) {
      found = [...ofHtml(parse(read(file), { scriptingEnabled: false }))];
    } else if (file.endsWith(".js") && file !== "language.js") {
      found = ofScript(file);
    }
    return found.map((use) => ({ file, ...use }));
  });
}
