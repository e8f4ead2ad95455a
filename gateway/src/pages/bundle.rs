//! Joins a page's script with the modules that it imports, so that a browser asks once instead of a dozen times, one
//! after the other. Each module becomes a function that runs once, after those that it imports, and returns what it
//! exports; it may wait, as a module may. Comments that begin a line are left out.
//!
//! It understands what the pages' modules use: names imported or handed on in one line, exports of functions, classes and
//! constants, and no circles. Tests see that they use nothing else.

use std::collections::BTreeSet;
use std::fmt::Write;

/// The text of a module by its name, such as `money.js`.
type Read<'web> = &'web dyn Fn(&str) -> &'web str;

struct Bundle<'web> {
    read: Read<'web>,
    joined: BTreeSet<&'web str>,
    text: String,
}

/// A module and all that it needs, as one module without imports.
pub(super) fn bundle<'web>(entry: &'web str, read: Read<'web>) -> String {
    let mut bundle = Bundle {
        read,
        joined: BTreeSet::new(),
        text: String::new(),
    };
    bundle.join(entry);
    bundle.text
}

/// What a line imports or hands on, and of which module.
pub(super) fn import_of(line: &str) -> Option<(&str, &str)> {
    let rest = line.strip_prefix("import {");
    let rest = rest.or_else(|| line.strip_prefix("export {"))?;
    let (names, module) = rest.split_once("} from \"./")?;
    Some((names, module.strip_suffix("\";")?))
}

/// What a declaration declares: `grid` of `const grid = …`.
fn declared(declaration: &str) -> &str {
    let is_keyword = |word: &&str| matches!(*word, "async" | "function" | "class" | "const");
    let mut words = declaration.split([' ', '(', '{', '=', ';']);
    words.find(|word| !is_keyword(word)).unwrap_or_default()
}

/// A line without the comment that it begins with, which may have begun before it and go on after it.
fn uncommented<'line>(line: &'line str, is_in_comment: &mut bool) -> &'line str {
    let start = line.trim_start();
    if *is_in_comment || start.starts_with("/**") {
        let end = start.split_once("*/");
        *is_in_comment = end.is_none();
        return end.map_or("", |(_, rest)| rest);
    }
    if start.starts_with("//") { "" } else { line }
}

/// Where a module's exports are kept.
fn variable(module: &str) -> String {
    format!("${}", module.trim_end_matches(".js").replace('-', "_"))
}

impl<'web> Bundle<'web> {
    fn join(&mut self, module: &'web str) {
        if !self.joined.insert(module) {
            return;
        }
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
                    body.push('\n');
                    continue;
                }
                let names = names.replace(" as ", ": ");
                let _ = write!(body, "const {{{names}}} = {};", variable(from));
            } else if let Some(declaration) = line.strip_prefix("export ") {
                exports.push(declared(declaration).to_owned());
                body.push_str(declaration);
            } else {
                body.push_str(line);
            }
            body.push('\n');
        }
        let (variable, exports) = (variable(module), exports.join(", "));
        let _ = write!(
            self.text,
            "const {variable} = await (async () => {{\n{body}return {{ {exports} }};\n}})();\n"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_go_and_what_stands_beside_them_stays() {
        let source = "/**\n * a\n */\n  // b\n/** @type {A} */ (a).b();\nc(\"//d\")\n  * 2;";
        let joined = bundle("a.js", &|_| source);
        let kept = "{\n\n\n\n\n (a).b();\nc(\"//d\")\n  * 2;\nreturn";
        assert!(joined.contains(kept), "{joined}");
    }

    #[test]
    fn modules_run_once_after_what_they_import() {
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
            bundle("page.js", read),
            "const $money = await (async () => {\nasync function show(money) {}\nclass Money extends Map {}\n\
             return { show, Money };\n})();\n\
             const $sum = await (async () => {\nconst { show } = $money;\n\nconst sum = show(1);\nreturn { Money: $money.Money, sum };\n})();\n\
             const $page = await (async () => {\nconst { show: money } = $money;\nconst { sum } = $sum;\nmoney(sum);\n\
             return {  };\n})();\n"
        );
    }
}
