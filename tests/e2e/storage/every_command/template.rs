//! Fills in the placeholders of a step's body.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use uuid::Uuid;

pub(super) struct Values {
    seed: String,
    /// Grows with every placeholder, so that no two texts, IDs or amounts are equal.
    count: u64,
    pub(super) saved: BTreeMap<String, Value>,
}

impl Values {
    pub(super) const fn new(seed: String) -> Self {
        Self {
            seed,
            count: 0,
            saved: BTreeMap::new(),
        }
    }

    fn random(&self, name: &str, length: usize) -> Vec<u8> {
        let (mut hasher, mut bytes) = (blake3::Hasher::new(), vec![0; length]);
        hasher
            .update(format!("{} {name}", self.seed).as_bytes())
            .finalize_xof()
            .fill(&mut bytes);
        bytes
    }

    pub(super) fn id_of(&self, name: &str) -> Uuid {
        let bytes = self.random(name, 16).try_into().expect("16 bytes");
        uuid::Builder::from_random_bytes(bytes).into_uuid()
    }

    fn letters(&self, alphabet: &[u8], length: usize) -> String {
        let bytes = self.random(&self.count.to_string(), length).into_iter();
        bytes
            .map(|byte| char::from(alphabet[usize::from(byte) % alphabet.len()]))
            .collect()
    }

    pub(super) fn fill(&mut self, template: &Value) -> Value {
        match template {
            Value::String(text) => text
                .strip_prefix('$')
                .map_or_else(|| template.clone(), |name| self.value_of(name)),
            Value::Array(items) => {
                let repeated = items
                    .first()
                    .and_then(|first| number_after(first, &["$times:", "$many:"]));
                match repeated {
                    Some((_, count)) => (0..count).map(|_| self.fill(&items[1])).collect(),
                    None => items.iter().map(|item| self.fill(item)).collect(),
                }
            }
            Value::Object(fields) => fields
                .iter()
                .map(|(name, value)| (name.clone(), self.fill(value)))
                .collect(),
            _ => template.clone(),
        }
    }

    fn value_of(&mut self, name: &str) -> Value {
        const LETTERS: &[u8] = b"abcdefghijklmnopqrstuvwxyz";
        self.count += 1;
        let Some((kind, argument)) = name.split_once(':') else {
            let (root, path) = name.split_once('.').unwrap_or((name, ""));
            return match (self.saved.get(root), root) {
                (Some(saved), _) if path.is_empty() => saved.clone(),
                (Some(saved), _) => saved
                    .pointer(&format!("/{}", path.replace('.', "/")))
                    .cloned()
                    .unwrap_or_default(),
                (None, "id") => json!(self.id_of(&self.count.to_string())),
                (None, "rising") => json!(format!("{}.00", self.count * 100)),
                (None, "today") => json!(Timestamp::now().strftime("%F").to_string()),
                (None, user) => json!(self.id_of(user)),
            };
        };
        let number = || argument.parse::<usize>().expect(name);
        match kind {
            "text" | "word" => self.letters(LETTERS, number()).into(),
            "hex" => self.letters(b"0123456789abcdef", number()).into(),
            "mail" => format!(
                "{}@{}.example",
                self.letters(LETTERS, 64),
                vec![self.letters(LETTERS, 59); 3].join(".")
            )
            .into(),
            "sandbox" | "gone" => {
                let start = format!("{}/", self.saved[kind].as_str().expect("a URL"));
                format!("{start}{}", self.letters(LETTERS, number() - start.len())).into()
            }
            "eur" => json!({"amount": self.fill(&argument.into()), "currency": "EUR"}),
            "in" => {
                json!(Timestamp::now() + SignedDuration::from_secs(argument.parse().expect(name)))
            }
            _ => panic!("no such placeholder: {name}"),
        }
    }
}

fn number_after<'a>(value: &Value, prefixes: &[&'a str]) -> Option<(&'a str, usize)> {
    let after =
        |prefix: &&'a str| Some((*prefix, value.as_str()?.strip_prefix(prefix)?.parse().ok()?));
    prefixes.iter().find_map(after)
}

/// For each limit that the template claims: its JSON pointer, and the placeholder that is one beyond it.
pub(super) fn beyond_limits(template: &Value) -> Vec<(String, Value)> {
    let children: Vec<_> = match template {
        Value::Array(items) => items
            .iter()
            .enumerate()
            .map(|(at, item)| (at.to_string(), item))
            .collect(),
        Value::Object(fields) => fields
            .iter()
            .map(|(name, value)| (name.clone(), value))
            .collect(),
        _ => {
            let limit = number_after(template, &["$text:", "$times:"]).into_iter();
            return limit
                .map(|(prefix, most)| (String::new(), format!("{prefix}{}", most + 1).into()))
                .collect();
        }
    };
    let below = |(name, child): (String, &Value)| {
        beyond_limits(child)
            .into_iter()
            .map(move |(pointer, beyond)| (format!("/{name}{pointer}"), beyond))
    };
    children.into_iter().flat_map(below).collect()
}
