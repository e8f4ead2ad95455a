//! The list of operators, as the meta group replicates it. Its types are stored by position.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

/// Operators whose tokens are valid. A further one is rejected.
const ACTIVE_MAX: usize = 256;
/// Beyond this many records, the one that was revoked first is dropped. Its token stays invalid.
const RECORDS_MAX: usize = 1_024;
/// Shorter than a token, so that a token which is pasted in place of a name is rejected.
const NAME_BYTES_MAX: usize = 60;

/// One token of an operator. A name has at most one that is not revoked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OperatorRecord {
    /// See [`Operators::check_name`].
    pub name: String,
    /// The grid only stores this flag; gateways enforce it.
    pub read_only: bool,
    /// By the clock of the node that took the request.
    pub added_at: Timestamp,
    /// `None` while the token is valid.
    pub revoked_at: Option<Timestamp>,
    token_hash: [u8; 32],
}

/// A change of the list. Repeating one has no further effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OperatorChange {
    /// Gives a name a token.
    Add {
        /// A name that has no valid token.
        name: String,
        /// See [`OperatorRecord::read_only`].
        read_only: bool,
        /// The grid never sees the token itself.
        token_hash: [u8; 32],
    },
    /// Invalidates a name's token permanently.
    Revoke {
        /// The name may get another token afterwards.
        name: String,
    },
}

/// The named operators of a grid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operators {
    /// Increases with every change; 0 before the first.
    serial: u64,
    records: Vec<OperatorRecord>,
}

impl Operators {
    /// The reserved name of the admin token's holders.
    pub const ADMIN: &str = "admin";

    /// Checks that a name is unambiguous in paths and in the audit log.
    ///
    /// # Errors
    /// The rule that the name breaks. The message does not quote the name, which may be a misplaced secret.
    pub fn check_name(name: &str) -> Result<(), String> {
        if name == Self::ADMIN {
            return Err("the name `admin` is reserved for the admin token; to change that token, replace its file on every \
                        node and restart them"
                .to_owned());
        }
        let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
        let is_valid = name.len() <= NAME_BYTES_MAX
            && name.starts_with(is_plain)
            && name
                .chars()
                .all(|letter| is_plain(letter) || "._@-".contains(letter));
        match is_valid {
            true => Ok(()),
            false => Err(format!(
                "an operator's name has up to {NAME_BYTES_MAX} characters of a-z, 0-9 and `._@-`, and begins with a letter or digit"
            )),
        }
    }

    /// All records, oldest first, including revoked ones.
    #[must_use]
    pub fn records(&self) -> &[OperatorRecord] {
        &self.records
    }

    /// The record of a token, which may be revoked.
    #[must_use]
    pub fn find(&self, token_hash: &[u8; 32]) -> Option<&OperatorRecord> {
        self.records
            .iter()
            .find(|record| record.token_hash == *token_hash)
    }

    pub(crate) fn serial(&self) -> u64 {
        self.serial
    }

    /// Returns the serial of a list that includes the change, or the reason for its rejection.
    pub(crate) fn apply(&mut self, change: OperatorChange, at: Timestamp) -> Result<u64, String> {
        match change {
            OperatorChange::Add {
                name,
                read_only,
                token_hash,
            } => self.add(OperatorRecord {
                name,
                read_only,
                added_at: at,
                revoked_at: None,
                token_hash,
            })?,
            OperatorChange::Revoke { name } => self.revoke(&name, at)?,
        }
        // An unsynced log can lose changes that the nodes' copies have. With a plain count they would ignore the next ones.
        self.serial = (self.serial + 1).max(at.as_millis());
        Ok(self.serial)
    }

    fn add(&mut self, new: OperatorRecord) -> Result<(), String> {
        Self::check_name(&new.name)?;
        if let Some(known) = self.find(&new.token_hash) {
            let is_retry = known.name == new.name && known.read_only == new.read_only;
            return match is_retry && known.revoked_at.is_none() {
                true => Ok(()),
                false => Err("that token is in use or was revoked; generate a new one".to_owned()),
            };
        }
        let active = || {
            self.records
                .iter()
                .filter(|record| record.revoked_at.is_none())
        };
        if active().any(|record| record.name == new.name) {
            return Err(format!(
                "operator {0} has a token; to replace it, run `grid operator revoke {0}` first",
                new.name
            ));
        }
        if active().count() >= ACTIVE_MAX {
            return Err(format!(
                "a grid has at most {ACTIVE_MAX} operators; revoke one first"
            ));
        }
        if self.records.len() >= RECORDS_MAX {
            let records = self.records.iter().enumerate();
            let revoked = records.filter_map(|(index, record)| Some((record.revoked_at?, index)));
            if let Some((_, oldest)) = revoked.min() {
                self.records.remove(oldest);
            }
        }
        self.records.push(new);
        Ok(())
    }

    fn revoke(&mut self, name: &str, at: Timestamp) -> Result<(), String> {
        Self::check_name(name)?;
        let newest = self.records.iter_mut().rfind(|record| record.name == name);
        let newest = newest
            .ok_or_else(|| format!("there is no operator {name}; see `grid operator list`"))?;
        newest.revoked_at.get_or_insert(at);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use grid_core::{Space, SpaceView};

    use super::*;
    use crate::cluster::space::{MapCommand, MapSpace};

    fn hash(token: usize) -> [u8; 32] {
        *blake3::hash(&token.to_le_bytes()).as_bytes()
    }

    fn addition(name: &str, token: usize) -> OperatorChange {
        OperatorChange::Add {
            name: name.to_owned(),
            read_only: false,
            token_hash: hash(token),
        }
    }

    fn add(list: &mut Operators, name: &str, token: usize) -> Result<u64, String> {
        list.apply(addition(name, token), Timestamp::from_millis(1))
    }

    fn revoke(list: &mut Operators, name: &str) -> Result<u64, String> {
        let name = name.to_owned();
        list.apply(OperatorChange::Revoke { name }, Timestamp::from_millis(2))
    }

    fn is_valid(list: &Operators, token: usize) -> bool {
        list.find(&hash(token))
            .is_some_and(|record| record.revoked_at.is_none())
    }

    #[test]
    fn retries_succeed_but_never_bring_a_revoked_token_back() {
        let list = &mut Operators::default();
        add(list, "ann", 1).expect("new");
        add(list, "ann", 1).expect("a retry");
        add(list, "ann", 2).expect_err("the name has a token");
        add(list, "ben", 1).expect_err("the token has a name");
        revoke(list, "anne").expect_err("a typo");
        assert!(is_valid(list, 1));
        revoke(list, "ann").expect("known");
        revoke(list, "ann").expect("a retry");
        add(list, "ann", 1).expect_err("a late retry");
        add(list, "ann", 2).expect("a new token");
        assert!(!is_valid(list, 1) && is_valid(list, 2));
        revoke(list, "ann").expect("known");
        assert!(!is_valid(list, 2));
    }

    #[test]
    fn ambiguous_names_and_pasted_tokens_are_rejected() {
        assert_eq!(Operators::check_name("ann.lee-2@example.com"), Ok(()));
        for name in [
            "",
            "admin",
            "Admin",
            "ann ",
            "..",
            "a/b",
            "é",
            &"a".repeat(64),
        ] {
            assert!(add(&mut Operators::default(), name, 1).is_err(), "{name}");
        }
    }

    #[test]
    fn a_full_list_drops_only_revoked_records() {
        let list = &mut Operators::default();
        for token in 0..ACTIVE_MAX {
            add(list, &token.to_string(), token).expect("room");
        }
        add(list, "more", ACTIVE_MAX).expect_err("full");
        for token in ACTIVE_MAX..RECORDS_MAX + 5 {
            revoke(list, "0").expect("known");
            add(list, "0", token).expect("room");
        }
        assert_eq!(list.records().len(), RECORDS_MAX);
        assert!(!is_valid(list, 0) && (1..ACTIVE_MAX).all(|token| is_valid(list, token)));
    }

    #[test]
    fn a_snapshot_has_a_slot_for_operators_only_once_there_are_some() {
        let mut space = MapSpace::default();
        assert_eq!(space.slots().len(), 1, "older builds can read it");
        let (change, at) = (addition("ann", 1), Timestamp::from_millis(7));
        assert_eq!(
            space.apply_command(MapCommand::ChangeOperators { change, at }),
            Ok(7)
        );
        let mut restored = MapSpace::default();
        for slot in space.slots() {
            let mut bytes = Vec::new();
            space.encode_slot(slot, &mut bytes).expect("encoded");
            restored.restore_slot(slot, &bytes).expect("restored");
        }
        assert!(is_valid(restored.operators(), 1));
    }
}
