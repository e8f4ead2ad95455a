//! Bundles a page's script with the modules that it imports, so that a browser makes one request instead of a dozen in sequence.
//! Each module becomes an async function that runs once, after its imports, and returns its exports. Comments that begin a line,
//! type annotations and indentation are stripped.
//!
//! A dynamic `import("./name.js")` loads a chunk: that module, plus its imports that the main script
//! lacks. Chunks find the script's modules, and each other's, in the shared object `$$`, so that no module runs twice.
//!
//! Only the syntax that the pages use is supported: single-line named imports and re-exports, and exported functions, classes and
//! constants. Import cycles are not supported. Tests check that the modules keep to this subset.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

const DYNAMIC_IMPORT: &str = "import(\"./";

/// The text of a module by its name, such as `money.js`.
type Read<'web> = &'web dyn Fn(&str) -> &'web str;

/// A bundled script and its lazily loaded chunks.
#[derive(Debug)]
pub(super) struct Bundled<'web> {
    script: String,
    /// The chunks, keyed by the dynamically imported module.
    pub(super) chunks: BTreeMap<&'web str, String>,
    /// The script's modules that chunks use.
    shared: BTreeSet<&'web str>,
}

impl Bundled<'_> {
    /// The script as one module without static imports. `address` returns a chunk's URL.
    pub(super) fn script(&self, address: impl Fn(&str) -> String) -> String {
        if self.chunks.is_empty() {
            return self.script.clone();
        }
        let mut text = "const $$ = {\n".to_owned();
        for variable in self.shared.iter().map(|module| variable(module)) {
            let _ = writeln!(text, "get {variable}() {{ return {variable}; }},");
        }
        let addresses: BTreeMap<_, _> = self.chunks.keys().map(|it| (it, address(it))).collect();
        let _ = write!(
            text,
            "load: async (name) => (await import({}[name])).default($$),\n}};\n{}",
            serde_json::json!(addresses),
            self.script
        );
        text
    }
}

struct Bundle<'web, 'script> {
    read: Read<'web>,
    /// For a chunk, the modules of its main script.
    main_modules: Option<&'script BTreeSet<&'web str>>,
    joined: BTreeSet<&'web str>,
    /// The dynamic imports of the bundled modules.
    lazy_imports: Vec<&'web str>,
    text: String,
}

/// Bundles a module with all its static and dynamic imports.
pub(super) fn bundle<'web>(entry: &'web str, read: Read<'web>) -> Bundled<'web> {
    let Bundle {
        joined: own,
        mut lazy_imports,
        text: script,
        ..
    } = Bundle::of(entry, read, None);
    let (mut chunks, mut shared) = (BTreeMap::new(), BTreeSet::new());
    while let Some(module) = lazy_imports.pop() {
        chunks.entry(module).or_insert_with(|| {
            let chunk = Bundle::of(module, read, Some(&own));
            lazy_imports.extend(chunk.lazy_imports);
            shared.extend(chunk.joined.intersection(&own).copied());
            let (text, variable) = (chunk.text, variable(module));
            format!("export default async ($$) => {{\n{text}return {variable};\n}};\n")
        });
    }
    Bundled {
        script,
        chunks,
        shared,
    }
}

/// Parses an import or re-export line into its names and its source module.
pub(super) fn import_of(line: &str) -> Option<(&str, &str)> {
    let rest = line.strip_prefix("import {");
    let rest = rest.or_else(|| line.strip_prefix("export {"))?;
    let (names, module) = rest.split_once("} from \"./")?;
    Some((names, module.strip_suffix("\";")?))
}

/// The declared name, such as `grid` in `const grid = …`.
fn declared(declaration: &str) -> &str {
    let is_keyword = |word: &&str| matches!(*word, "async" | "function" | "class" | "const");
    let mut words = declaration.split([' ', '(', '{', '=', ';']);
    words.find(|word| !is_keyword(word)).unwrap_or_default()
}

/// Strips a line's leading comment. `is_in_comment` tracks block comments across lines.
fn uncommented<'line>(line: &'line str, is_in_comment: &mut bool) -> &'line str {
    let start = line.trim_start();
    if *is_in_comment || start.starts_with("/**") {
        let end = start.split_once("*/");
        *is_in_comment = end.is_none();
        return end.map_or("", |(_, rest)| rest);
    }
    if start.starts_with("//") { "" } else { line }
}

/// The parts of a line between its inline type annotations.
fn untyped(line: &str) -> impl Iterator<Item = &str> {
    let mut rest = Some(line.trim_start());
    std::iter::from_fn(move || {
        let text = rest.take()?;
        let around = text.split_once("/** @type");
        let around = around.and_then(|(before, on)| Some((before, on.split_once("*/")?.1)));
        rest = around.map(|(_, after)| after.trim_start());
        Some(around.map_or(text, |(before, _)| before))
    })
}

/// The name of the variable that holds a module's exports.
fn variable(module: &str) -> String {
    format!("${}", module.trim_end_matches(".js").replace('-', "_"))
}

impl<'web, 'script> Bundle<'web, 'script> {
    fn of(
        entry: &'web str,
        read: Read<'web>,
        main_modules: Option<&'script BTreeSet<&'web str>>,
    ) -> Self {
        let mut bundle = Self {
            read,
            main_modules,
            joined: BTreeSet::new(),
            lazy_imports: Vec::new(),
            text: String::new(),
        };
        bundle.join(entry);
        bundle
    }

    fn join(&mut self, module: &'web str) {
        if !self.joined.insert(module) {
            return;
        }
        let variable = variable(module);
        let value = match self.main_modules {
            None => self.module_expression(module),
            Some(main_modules) if main_modules.contains(module) => format!("$$.{variable}"),
            Some(_) => format!("($$.{variable} ??= {})", self.module_expression(module)),
        };
        let _ = writeln!(self.text, "const {variable} = await {value};");
    }

    /// Bundles a module's imports, and returns the expression that runs the module.
    fn module_expression(&mut self, module: &str) -> String {
        let source = (self.read)(module);
        let mut body = String::with_capacity(source.len());
        let mut exports = Vec::new();
        let mut is_in_comment = false;
        for line in source.lines() {
            let line = uncommented(line, &mut is_in_comment);
            if let Some((names, from)) = import_of(line) {
                self.join(from);
                if line.starts_with("export ") {
                    let names = names.split(',').map(str::trim);
                    exports.extend(names.map(|name| format!("{name}: {}.{name}", variable(from))));
                } else {
                    let names = names.replace(" as ", ": ");
                    let _ = writeln!(body, "const {{{names}}} = {};", variable(from));
                }
            } else if let Some(declaration) = line.strip_prefix("export ") {
                exports.push(declared(declaration).to_owned());
                self.copy(declaration, &mut body);
            } else if !line.is_empty() {
                self.copy(line, &mut body);
            }
        }
        let exports = exports.join(", ");
        format!("(async () => {{\n{body}return {{ {exports} }};\n}})()")
    }

    fn copy(&mut self, line: &'web str, body: &mut String) {
        for part in untyped(line) {
            let mut parts = part.split(DYNAMIC_IMPORT);
            body.extend(parts.next());
            for rest in parts {
                self.lazy_imports.extend(rest.split('"').next());
                body.extend(["$$.load(\"", rest]);
            }
        }
        body.push('\n');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn script<'web>(entry: &'web str, read: Read<'web>) -> String {
        bundle(entry, read).script(|name| format!("/{name}"))
    }

    #[test]
    fn comments_are_stripped_and_adjacent_code_stays() {
        let source = "/**\n * a\n */\n  // b\n/** @type {A} */ (a).b();\n\
                      c(\"//d\", /** @type {import(\"./e.js\").E} */ (e))\n  * 2;";
        let joined = script("a.js", &|_| source);
        let expected = "{\n(a).b();\nc(\"//d\", (e))\n* 2;\nreturn";
        assert!(joined.contains(expected), "{joined}");
    }

    #[test]
    fn modules_run_once_after_their_imports() {
        let read: Read = &|name| match name {
            "page.js" => {
                "import { show as money } from \"./money.js\";\nimport { sum } from \"./sum.js\";\nmoney(sum);"
            }
            "sum.js" => {
                "import { show } from \"./money.js\";\nexport { Money } from \"./money.js\";\nexport const sum = show(1);"
            }
            "money.js" => "export async function show(money) {}\nexport class Money extends Map {}",
            _ => panic!("{name} is not there"),
        };
        assert_eq!(
            script("page.js", read),
            "const $money = await (async () => {\nasync function show(money) {}\nclass Money extends Map {}\n\
             return { show, Money };\n})();\n\
             const $sum = await (async () => {\nconst { show } = $money;\nconst sum = show(1);\nreturn { Money: $money.Money, sum };\n})();\n\
             const $page = await (async () => {\nconst { show: money } = $money;\nconst { sum } = $sum;\nmoney(sum);\n\
             return {  };\n})();\n"
        );
    }

    #[test]
    fn a_lazy_chunk_has_no_second_copy_of_a_module() {
        let read: Read = &|name| match name {
            "page.js" => "import { grid } from \"./client.js\";\nimport(\"./map.js\");",
            "client.js" => "export const grid = 1;",
            "map.js" => "import { grid } from \"./client.js\";\nimport(\"./list.js\");",
            _ => "",
        };
        let joined = bundle("page.js", read);
        assert_eq!(
            joined.chunks["map.js"],
            "export default async ($$) => {\nconst $client = await $$.$client;\n\
             const $map = await ($$.$map ??= (async () => {\nconst { grid } = $client;\n$$.load(\"list.js\");\n\
             return {  };\n})());\nreturn $map;\n};\n"
        );
        let begin = "const $$ = {\nget $client() { return $client; },\nload: async (name) => \
                     (await import({\"list.js\":\"/list.js\",\"map.js\":\"/map.js\"}[name])).default($$),\n};\n";
        let script = script("page.js", read);
        assert!(script.starts_with(begin), "{script}");
    }
}
