//! Findings: the inconsistencies that verification reports.

use serde::Serialize;
use uuid::Uuid;

/// Maximum number of findings listed per partition. Further findings are only counted.
const FINDINGS_MAX: usize = 100;

/// The type of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// A change does not match its hash.
    Altered,
    /// A change that a block lists is not in the database.
    Missing,
    /// No block lists this row.
    Added,
    /// A change was moved to another log position.
    Reordered,
    /// A block, or the chain of blocks, was modified.
    BlockAltered,
    /// Blocks were deleted.
    BlockMissing,
    /// A signed root was modified, or does not match the changes.
    RootAltered,
    /// Signed roots were deleted.
    RootMissing,
    /// A root is signed by an untrusted key.
    ForeignKey,
    /// The end of the trail is missing: the checkpoint or a root shows that it was longer.
    Truncated,
    /// The record of the changes that retention dropped has no valid, trusted signature.
    CutAltered,
    /// The log archive, from which a grid is restored, is damaged or incomplete.
    ArchiveDamaged,
}

impl Fault {
    /// A human-readable label.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Altered => "altered",
            Self::Missing => "missing",
            Self::Added => "added",
            Self::Reordered => "reordered",
            Self::BlockAltered => "block altered",
            Self::BlockMissing => "block missing",
            Self::RootAltered => "root altered",
            Self::RootMissing => "root missing",
            Self::ForeignKey => "foreign key",
            Self::Truncated => "truncated",
            Self::CutAltered => "cut altered",
            Self::ArchiveDamaged => "archive damaged",
        }
    }
}

/// One inconsistency and its location.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The type of inconsistency.
    pub fault: Fault,
    /// The change's position as `partition:log_index:seq`; `None` if the finding is not about a single change.
    pub place: Option<String>,
    /// The change's kind, if known.
    pub kind: Option<String>,
    /// ID of the change's entity, if known.
    pub entity: Option<Uuid>,
    /// A human-readable description.
    pub detail: String,
    /// Sort key: the log position of the change or block.
    #[serde(skip)]
    pub(super) order: (i64, i32),
}

/// Collects a partition's first findings, and counts all of them.
#[derive(Debug, Default)]
pub(super) struct Findings {
    listed: Vec<Finding>,
    pub(super) total: u64,
}

impl Findings {
    pub(super) fn push(&mut self, finding: Finding) {
        self.total += 1;
        if self.listed.len() < FINDINGS_MAX {
            self.listed.push(finding);
        }
    }

    /// Adds a finding that is not about a single change, but about a block, a root or the checkpoint, for example.
    pub(super) fn add(&mut self, fault: Fault, order: i64, detail: String) {
        self.push(Finding {
            fault,
            place: None,
            kind: None,
            entity: None,
            detail,
            order: (order, 0),
        });
    }

    /// Sorts the findings in log order. At the same position, findings about a change come before those about a block.
    pub(super) fn sorted(mut self) -> Vec<Finding> {
        self.listed
            .sort_by_key(|finding| (finding.order, finding.place.is_none(), finding.fault));
        self.listed
    }
}
