//! The keys that a node uses, in its status. Their IDs reveal nothing about them.

use std::collections::BTreeMap;

use grid::NodeStatus;
use serde::{Deserialize, Serialize};

pub(crate) const ATTACHED_KEYS: &str = "keys";

/// By file, such as `ticket.key`: the IDs of the accepted keys, beginning with the one that signs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct KeyStatus(pub(crate) BTreeMap<String, Vec<String>>);

impl KeyStatus {
    /// Empty for a node of an older build, and until the grid has verified the node's keys.
    pub(crate) fn of(status: &NodeStatus) -> Self {
        let attached = status.attached.get(ATTACHED_KEYS);
        attached
            .and_then(|keys| Self::deserialize(keys).ok())
            .unwrap_or_default()
    }

    /// A file by which one of the two nodes would reject what the other signs.
    pub(crate) fn contradiction(&self, other: &Self) -> Option<&str> {
        let accepts = |one: &[String], other: &[String]| {
            other.first().is_none_or(|signing| one.contains(signing))
        };
        self.0.iter().find_map(|(file, own)| {
            let others = other.0.get(file)?;
            (!accepts(own, others) || !accepts(others, own)).then_some(file.as_str())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_neighbouring_steps_of_a_rotation_agree() {
        let steps = ["old", "old new", "new old", "new"].map(|keys| {
            let keys = keys.split(' ').map(str::to_owned).collect();
            KeyStatus([("ticket.key".to_owned(), keys)].into())
        });
        for (one, own) in steps.iter().enumerate() {
            assert_eq!(own.contradiction(&KeyStatus::default()), None);
            for (other, others) in steps.iter().enumerate() {
                assert_eq!(
                    own.contradiction(others).is_some(),
                    one.abs_diff(other) > 1,
                    "{one}, {other}"
                );
            }
        }
    }
}
