//! The roles that deployed units define, which a token grants as `UNIT:NAME`.
//!
//! A caller is copied into every request, so it holds only a number. This table has the names: each distinct set once, for as
//! long as a token with that set is valid.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::RwLock;
use processing_unit::units::check_name;

use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

const TABLE_BYTES_MAX: usize = 16 << 20;
const SET_OVERHEAD_BYTES: usize = 128;
/// A set outlives its last token by this long, for the clock's leeway and for requests in flight.
const GRACE_S: u64 = 3_600;

/// Whether a role has the form `UNIT:NAME`.
pub fn is_unit_role(role: &str) -> bool {
    role.split_once(':')
        .is_some_and(|(unit, name)| check_name(unit).is_ok() && check_name(name).is_ok())
}

/// The number of a caller's set of unit roles. The default is the empty set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnitRoles(u32);

impl UnitRoles {
    /// The table was full. Only calls to units fail then.
    const NOT_STORED: Self = Self(u32::MAX);

    pub(super) fn is_stored(self) -> bool {
        self != Self::NOT_STORED
    }
}

#[derive(Debug, Default)]
struct Table {
    /// Maps a set's sorted, comma-joined roles to its number and to the Unix time at which its last token expires.
    numbers: BTreeMap<Arc<str>, (UnitRoles, u64)>,
    names: BTreeMap<UnitRoles, Arc<str>>,
    /// Numbers are never reused, so an old caller cannot gain another's roles.
    last_number: u32,
    bytes: usize,
    swept_at_s: u64,
}

impl Table {
    fn drop_expired(&mut self, now_s: u64) {
        self.swept_at_s = now_s;
        self.numbers.retain(|names, (number, expires_at_s)| {
            let is_needed = expires_at_s.saturating_add(GRACE_S) > now_s;
            if !is_needed {
                self.names.remove(&*number);
                self.bytes -= SET_OVERHEAD_BYTES + names.len();
            }
            is_needed
        });
    }
}

#[derive(Debug, Default)]
pub(crate) struct UnitRoleSets(RwLock<Table>);

impl UnitRoleSets {
    /// Stores the unit roles among `roles`.
    pub(crate) fn store<'a>(
        &self,
        roles: impl Iterator<Item = &'a str>,
        (now_s, expires_at_s): (u64, u64),
    ) -> UnitRoles {
        let roles: BTreeSet<_> = roles.filter(|role| is_unit_role(role)).collect();
        if roles.is_empty() {
            return UnitRoles::default();
        }
        let names = Vec::from_iter(roles).join(",");
        let mut table = self.0.write();
        if let Some((number, latest_s)) = table.numbers.get_mut(names.as_str()) {
            *latest_s = expires_at_s.max(*latest_s);
            return *number;
        }
        let bytes = SET_OVERHEAD_BYTES + names.len();
        if table.bytes + bytes > TABLE_BYTES_MAX && table.swept_at_s != now_s {
            table.drop_expired(now_s);
        }
        let number = UnitRoles(table.last_number + 1);
        if table.bytes + bytes > TABLE_BYTES_MAX || number == UnitRoles::NOT_STORED {
            return UnitRoles::NOT_STORED;
        }
        let names: Arc<str> = names.into();
        table.last_number = number.0;
        table.bytes += bytes;
        table.names.insert(number, Arc::clone(&names));
        table.numbers.insert(names, (number, expires_at_s));
        number
    }

    /// All roles of a set, as `UNIT:NAME`.
    pub(super) fn names(&self, set: UnitRoles) -> Vec<String> {
        let table = self.0.read();
        let joined = table.names.get(&set).into_iter();
        joined
            .flat_map(|names| names.split(','))
            .map(str::to_owned)
            .collect()
    }

    /// The sorted names of the roles that a set has in one unit.
    pub(crate) fn names_in_unit(&self, set: UnitRoles, unit: &str) -> Result<Vec<String>, Failure> {
        if set == UnitRoles::default() {
            return Ok(Vec::new());
        }
        let table = self.0.read();
        let names = table.names.get(&set).ok_or_else(|| {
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
    pub(crate) fn includes(&self, new: UnitRoles, old: UnitRoles) -> bool {
        if new == old || old == UnitRoles::default() {
            return true;
        }
        let table = self.0.read();
        let both = table.names.get(&new).zip(table.names.get(&old));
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

    #[test]
    fn a_full_table_keeps_valid_sets_and_drops_expired_ones() {
        let sets = UnitRoleSets::default();
        let store = |role: &str, times| sets.store(std::iter::once(role), times);
        let (short, long) = (store("a:short", (0, 60)), store("a:long", (0, 60)));
        store("a:long", (0, 9 * GRACE_S));
        sets.0.write().bytes = TABLE_BYTES_MAX;
        assert!(sets.names_in_unit(store("a:new", (1, 60)), "a").is_err());
        let new = store("a:new", (2 * GRACE_S, 3 * GRACE_S));
        assert_eq!(sets.names_in_unit(new, "a").expect("stored"), ["new"]);
        assert_eq!(sets.names_in_unit(long, "a").expect("kept"), ["long"]);
        assert!(sets.names_in_unit(short, "a").is_err());
    }
}
