//! Sections that have two names: the documented one, and the name of the field in [`Settings`](crate::Settings).
//!
//! `serde(alias)` cannot do this. The defaults contain the field's name, so the merged sources would have the section twice.
//! Each source is therefore translated before it is merged.

use figment::value::{Dict, Value};

struct Alias {
    /// The section that contains this one, if any.
    parent: Option<&'static str>,
    documented: &'static str,
    field: &'static str,
}

const ALIASES: [Alias; 2] = [
    Alias {
        parent: None,
        documented: "webhooks",
        field: "signals",
    },
    Alias {
        parent: Some("gateway"),
        documented: "branding",
        field: "house",
    },
];

impl Alias {
    /// Renames the section to its field. If a source sets a key under both names, the documented name wins.
    fn translate(&self, root: &mut Dict) {
        let parent = match self.parent {
            None => root,
            Some(name) => match root.get_mut(name) {
                Some(Value::Dict(_, parent)) => parent,
                _ => return,
            },
        };
        let Some(section) = parent.remove(self.documented) else {
            return;
        };
        match (parent.get_mut(self.field), section) {
            (Some(Value::Dict(_, keys)), Value::Dict(_, more)) => keys.extend(more),
            (_, section) => {
                parent.insert(self.field.to_owned(), section);
            }
        }
    }

    fn path(&self, name: &str) -> String {
        match self.parent {
            Some(parent) => format!("{parent}.{name}"),
            None => name.to_owned(),
        }
    }
}

/// Renames a source's sections to their fields.
pub(crate) fn translate(root: &mut Dict) {
    ALIASES.iter().for_each(|alias| alias.translate(root));
}

/// The key of a field, such as `signals.allowed`, as the operator wrote it. `is_written` looks a key up in the untranslated
/// sources.
pub(crate) fn key_as_configured(key: &str, is_written: impl Fn(&str) -> bool) -> String {
    let documented = ALIASES.iter().find_map(|alias| {
        let rest = key.strip_prefix(&alias.path(alias.field))?;
        Some(alias.path(alias.documented) + rest)
    });
    documented
        .filter(|key| is_written(key))
        .unwrap_or_else(|| key.to_owned())
}
