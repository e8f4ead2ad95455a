//! Removes the CSS rules that cannot apply to a page.
//!
//! A rule is removed if, for each of its selectors, the first class or ID does not occur in the page's HTML or scripts. Later
//! classes are ignored, because the second class of `.badge.good` may come from data.

use std::collections::BTreeSet;

/// At-rules that hold other rules. All others are kept as they are.
const GROUPS: [&str; 3] = ["@media", "@supports", "@container"];

const fn is_of_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '-' || character == '_'
}

/// The candidate class names and IDs of a page.
#[derive(Debug)]
pub(super) struct SelectorNames<'page> {
    whole: BTreeSet<&'page str>,
    /// Words that begin or end with a hyphen, from which a script may build a name.
    parts: Vec<&'page str>,
}

impl<'page> SelectorNames<'page> {
    /// Classes and IDs are quoted in both HTML and scripts, so only the text between each line's first and last quote is scanned.
    pub(super) fn of(texts: impl Iterator<Item = &'page str>) -> Self {
        let mut whole = BTreeSet::new();
        for line in texts.flat_map(str::lines) {
            let quoted = line.trim_matches(|character| !"\"'`".contains(character));
            whole.extend(quoted.split(|character| !is_of_name(character)));
        }
        let is_part = |word: &&str| {
            (word.starts_with('-') || word.ends_with('-')) && word.contains(char::is_alphabetic)
        };
        let parts = whole.iter().copied().filter(is_part).collect();
        Self { whole, parts }
    }

    fn has(&self, name: &str) -> bool {
        let matches_part = |part: &&str| match part.ends_with('-') {
            true => name.starts_with(part),
            false => name.ends_with(part),
        };
        self.whole.contains(name) || self.parts.iter().any(matches_part)
    }

    fn may_match(&self, selectors: &str) -> bool {
        let mut depth = 0_u32;
        let outside = selectors.chars().filter(|character| {
            depth += u32::from("([".contains(*character));
            let is_outside = depth == 0;
            depth = depth.saturating_sub(u32::from(")]".contains(*character)));
            is_outside
        });
        outside.collect::<String>().split(',').any(|selector| {
            selector.split_once(['.', '#']).is_none_or(|(_, rest)| {
                let mut names = rest.split(|character| !is_of_name(character));
                self.has(names.next().unwrap_or_default())
            })
        })
    }

    /// The rules of `sheet` that can apply to the page, without comments.
    pub(super) fn rules_of(&self, sheet: &str) -> String {
        let mut parts = sheet.split("/*");
        let mut plain = parts.next().unwrap_or_default().to_owned();
        plain.extend(parts.filter_map(|part| Some(part.split_once("*/")?.1)));
        self.used_rules(&plain)
    }

    fn used_rules(&self, mut rules: &str) -> String {
        let mut used_rules = String::new();
        while let Some((head, body, rest)) = first_rule(rules) {
            rules = rest;
            let body = match GROUPS.iter().any(|group| head.starts_with(group)) {
                true => self.used_rules(body),
                false if head.starts_with('@') || self.may_match(head) => body.to_owned(),
                false => continue,
            };
            if !body.is_empty() {
                used_rules.extend([head, "{", &body, "}"]);
            }
        }
        used_rules
    }
}

/// Splits off the first rule, and returns its prelude, its body and the remaining text.
fn first_rule(rules: &str) -> Option<(&str, &str, &str)> {
    let (head, rest) = rules.split_once('{')?;
    let (mut depth, mut is_quoted) = (1, false);
    let end = rest.bytes().position(|byte| {
        match byte {
            b'"' => is_quoted = !is_quoted,
            b'{' if !is_quoted => depth += 1,
            b'}' if !is_quoted => depth -= 1,
            _ => {}
        }
        depth == 0
    })?;
    Some((head.trim(), rest[..end].trim(), &rest[end + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_is_dropped_only_if_its_selector_cannot_match_the_page() {
        let page = [
            "<p class=\"badge\">",
            "lot(`seat-${kind}`, `${prefix}-name`)",
        ];
        let words = SelectorNames::of(page.into_iter());
        for used_rules in [
            "p{a: b;}",
            ".badge.good{content: \"}\";}",
            ".lot, .badge{a: b;}",
            "p:not(.lot, .sale) > a[href=\"#x\"]{a: b;}",
            ".seat-sold{a: b;}#buyer-name{a: b;}",
            "@keyframes in{from { opacity: 0; }}",
        ] {
            assert_eq!(words.rules_of(used_rules), used_rules);
        }
        let sheet = "/* .badge { */ .lot .badge, p#lot { a: b; }\n@media print { .lot { a: b; } }\n\
                     @media (a: 1.5em) { .badges { a: b; } .badge { c: d; } }";
        assert_eq!(words.rules_of(sheet), "@media (a: 1.5em){.badge{c: d;}}");
    }
}
