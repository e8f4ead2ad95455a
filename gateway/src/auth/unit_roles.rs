//! The roles that deployed units define, which a token grants as `UNIT:NAME`.

use std::collections::BTreeSet;

use processing_unit::units::check_name;

use super::token_texts::{TextId, TokenTexts};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

const TABLE_BYTES_MAX: usize = 16 << 20;

/// Whether a role has the form `UNIT:NAME`.
pub fn is_unit_role(role: &str) -> bool {
    role.split_once(':')
        .is_some_and(|(unit, name)| check_name(unit).is_ok() && check_name(name).is_ok())
}

/// Each set is stored as its sorted roles, joined by commas.
#[derive(Debug, Default)]
pub(crate) struct UnitRoleSets(TokenTexts<TABLE_BYTES_MAX>);

impl UnitRoleSets {
    /// Stores the unit roles among `roles`.
    pub(crate) fn store<'a>(
        &self,
        roles: impl Iterator<Item = &'a str>,
        valid_s: (u64, u64),
    ) -> TextId {
        let roles: BTreeSet<_> = roles.filter(|role| is_unit_role(role)).collect();
        self.0.store(&Vec::from_iter(roles).join(","), valid_s)
    }

    /// All roles of a set, as `UNIT:NAME`.
    pub(crate) fn names(&self, set: TextId) -> Vec<String> {
        let joined = self.0.get(set);
        joined
            .iter()
            .flat_map(|names| names.split(','))
            .map(str::to_owned)
            .collect()
    }

    /// The sorted names of the roles that a set has in one unit.
    pub(crate) fn names_in_unit(&self, set: TextId, unit: &str) -> Result<Vec<String>, Failure> {
        if set == TextId::default() {
            return Ok(Vec::new());
        }
        let names = self.0.get(set).ok_or_else(|| {
            let text = "this gateway has no room for your roles, because too many tokens have different sets of UNIT:NAME \
                        roles: send the token again later, or use another gateway";
            Failure::new(ErrorCode::Unavailable, text)
        })?;
        let own = names
            .split(',')
            .filter_map(|role| role.strip_prefix(unit)?.strip_prefix(':'));
        Ok(own.map(str::to_owned).collect())
    }

    /// Whether `new` has every role of `old`.
    pub(crate) fn includes(&self, new: TextId, old: TextId) -> bool {
        if new == old || old == TextId::default() {
            return true;
        }
        let both = self.0.get(new).zip(self.0.get(old));
        both.is_some_and(|(new, old)| {
            let new: BTreeSet<_> = new.split(',').collect();
            old.split(',').all(|role| new.contains(role))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_counts_only_in_its_unit() {
        let sets = UnitRoleSets::default();
        let store = |roles: &str| sets.store(roles.split(' '), (0, 60));
        let all = store("chat:mod chats:owner host chat:a,chat:b chat:x:y chat:editor");
        assert_eq!(
            sets.names_in_unit(all, "chat").expect("stored"),
            ["editor", "mod"]
        );
        assert!(sets.names_in_unit(all, "cha").expect("stored").is_empty());
        assert_eq!(all, store("chats:owner chat:editor chat:mod chat:mod"));
        assert!(sets.includes(all, store("chat:mod")));
        assert!(!sets.includes(store("chat:mod"), all));
        assert!(!sets.includes(store("host"), all));
    }
}
