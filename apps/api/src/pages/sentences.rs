//! Extracts the translations that one page uses from a language file, so that no page loads those of all the others.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

/// The HTML entities that the pages use. `&amp;` is decoded last, because its result could start another entity.
const ENTITIES: [(&str, &str); 6] = [
    ("&lt;", "<"),
    ("&gt;", ">"),
    ("&quot;", "\""),
    ("&#39;", "'"),
    ("&nbsp;", " "),
    ("&amp;", "&"),
];

/// A file of `languages/`: translations keyed by the English text.
pub(super) type Language = BTreeMap<String, Value>;

/// A page's candidate translation keys. False candidates are harmless, because no language file contains them.
#[derive(Debug, Default)]
pub(super) struct SentenceKeys(BTreeSet<String>);

impl SentenceKeys {
    /// Collects text nodes and attribute values.
    pub(super) fn read_html(&mut self, html: &str) {
        for part in html.split(['<', '>']) {
            for text in [part].into_iter().chain(part.split('"')) {
                let mut text = text.to_owned();
                if text.contains('&') {
                    for (entity, character) in ENTITIES {
                        text = text.replace(entity, character);
                    }
                }
                let words: Vec<&str> = text.split_whitespace().collect();
                self.0.insert(words.join(" "));
            }
        }
    }

    /// Collects the literal of each `t("…")`. `scripts/lint` ensures that these are valid JSON strings.
    pub(super) fn read_script(&mut self, script: &str) {
        for (at, call) in script.match_indices("t(") {
            let rest = script[at + call.len()..].trim_start();
            if rest.starts_with('"') {
                let mut literals = serde_json::Deserializer::from_str(rest).into_iter::<String>();
                self.0.extend(literals.next().and_then(Result::ok));
            }
        }
    }

    /// The translations of these keys in `language`, as JSON.
    pub(super) fn of(&self, language: &Language) -> String {
        let known = self.0.iter().filter_map(|key| language.get_key_value(key));
        serde_json::to_string(&known.collect::<BTreeMap<_, _>>()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_gets_only_the_translations_that_its_html_and_script_use() {
        let all = [
            "Q & A",
            "Say \"yes\"",
            "Seat {n}",
            "Two lines",
            "Unsaid",
            "Your name",
        ];
        let language = all.map(|key| (key.to_owned(), Value::from(1))).into();
        let mut used_keys = SentenceKeys::default();
        used_keys.read_html("<p title=\"Your name\"> Two\n  lines <b>Q &amp; A</b></p>");
        used_keys.read_script(
            "f(t(\"Seat {n}\", { n }), t(\n\"Say \\\"yes\\\"\"), \"Unsaid\", at(id));",
        );
        assert_eq!(
            used_keys.of(&language),
            r#"{"Q & A":1,"Say \"yes\"":1,"Seat {n}":1,"Two lines":1,"Your name":1}"#
        );
    }
}
