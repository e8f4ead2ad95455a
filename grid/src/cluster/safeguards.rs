//! The part of the meta group's state that protects users, and so must outlive the grid's nodes.
//!
//! The pump archives it, and backups contain it. A restore plants it as the new meta group's first snapshot, so the new grid never
//! serves without it.

use std::path::Path;

// Used to box exported futures, so that other crates do not compile them again.
use grid_core::{
    CodecError, CommandRecord, Entry, IdempotencyKey, PartitionState, Timestamp, codec,
};
use serde::{Deserialize, Serialize};

use super::elastic::policy::{Policy, StoredPolicy};
use super::keys::{KeyId, Keys};
use super::map::META;
use super::operators::list::Operators;
use super::revocations::Revocations;
use super::space::{MapCommand, MapSpace};
use crate::node_id::NodeId;
use crate::recovery::backup::{BackupError, Planting, plant_state};

const FORMAT: u16 = 1;

/// A grid's revocations, operators, record of keys and placement policy. Stored by position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Safeguards {
    /// The revoked credentials.
    pub revocations: Revocations,
    /// The named operators, with the hashes of their tokens.
    pub operators: Operators,
    pub(super) keys: Keys,
    pub(super) policy: StoredPolicy,
}

impl Safeguards {
    /// The bytes to store.
    pub fn encode(&self) -> Result<Vec<u8>, CodecError> {
        codec::encode(&(FORMAT, self))
    }

    /// # Errors
    /// The bytes are damaged, or from a newer build.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        match codec::decode(bytes)? {
            (FORMAT, safeguards) => Ok(safeguards),
            (format, _) => Err(CodecError::Decode(format!(
                "format {format} needs a newer build"
            ))),
        }
    }

    /// `None` if the grid never had one.
    pub fn policy(&self) -> serde_json::Result<Option<Policy>> {
        let json = (self.policy.serial > 0).then_some(&self.policy.json);
        json.map(|json| serde_json::from_str(json)).transpose()
    }

    /// The ID that [`Router::judge_key`](crate::Router::judge_key) has stored under this name.
    #[must_use]
    pub fn key(&self, name: &str) -> Option<KeyId> {
        self.keys.0.get(name).copied()
    }

    /// Lets the restored grid accept any key under this name.
    pub fn forget_key(&mut self, name: &str) {
        self.keys.0.remove(name);
    }

    /// Writes all but the policy into the directory of a node that has never run, and is one of the meta group's `voters`.
    pub fn plant(
        &self,
        node_dir: &Path,
        grid_id: u128,
        voters: &[NodeId],
    ) -> Result<(), BackupError> {
        let invalid = |error: &dyn std::fmt::Display| std::io::Error::other(error.to_string());
        let body = codec::encode(&MapCommand::Inherit(Box::new(self.clone())));
        let body = &body.map_err(|error| invalid(&error))?;
        let mut entry = Entry::tick(Timestamp::ZERO, 0);
        entry.commands.push(CommandRecord {
            key: IdempotencyKey(0),
            fingerprint: 0,
            body,
        });
        let bytes = entry.encode().map_err(|error| invalid(&error))?;
        let mut state = PartitionState::<MapSpace>::new(META);
        state.apply(1, &bytes).map_err(|error| invalid(&error))?;
        let planting = Planting {
            from_grid: grid_id,
            grid_id,
            partition: META,
            voters,
        };
        plant_state(&state, node_dir, planting).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::keys::KeyOperation;
    use crate::cluster::operators::list::OperatorChange;
    use crate::cluster::revocations::Revocation;

    #[test]
    fn a_new_meta_group_inherits_all_but_the_policy_and_each_change_has_a_new_version() {
        let order = Revocation {
            subject: 7,
            not_before_s: 100,
            forget_at_s: 200,
        };
        let change = OperatorChange::Add {
            name: "ann".to_owned(),
            read_only: false,
            token_hash: [1; 32],
        };
        let key = |id| MapCommand::CheckKey {
            name: "identity".to_owned(),
            id,
            order: KeyOperation::Replace,
        };
        let mut old = MapSpace::default();
        for command in [
            MapCommand::Revoke { order, now_s: 0 },
            MapCommand::ChangeOperators {
                change,
                at: Timestamp::ZERO,
            },
            key([1; 16]),
            key([2; 16]),
        ] {
            let before = old.safeguards_version();
            old.apply_command(command).expect("accepted");
            assert_ne!(old.safeguards_version(), before);
        }
        let stored = Safeguards::decode(&old.safeguards().encode().expect("plain")).expect("whole");
        let mut new = MapSpace::default();
        new.apply_command(MapCommand::Inherit(Box::new(stored)))
            .expect("accepted");
        assert_eq!(new.safeguards(), old.safeguards());
        assert!(new.revocations().refuses(7, 99) && new.map().is_none());
    }
}
