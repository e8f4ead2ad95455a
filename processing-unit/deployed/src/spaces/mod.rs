//! Spaces: units with a [`Definition`] in place of a module, whose native handlers store JSON entries by key.
//!
//! ```text
//!   Command ──► transaction ──► Table ─┬─ a heap of records, listed by slot (snapshots store these)
//!   deadline ─► maintenance ──►   │    └─ trees by key and by index, and the leases (derived)
//!   Query ────► reads ────────────┘
//! ```
//!
//! Deployment, limits, scheduling and SQL records are those of units. An entry is a `Record`, because an entity would need
//! several times the memory for its cells, totals and listing.
//!
//! Invariants: a partition never repeats a version; each change of a record emits one [`EntryChange`]; an expiry or the end of a
//! lease takes effect with the log's time, however late its change is emitted; no outcome depends on the shape of a tree.

mod capacity;
pub mod definition;
mod entry;
mod filter;
mod heap;
mod lease;
mod maintenance;
mod marks;
mod messages;
mod partition;
mod reads;
mod record;
mod rejection;
mod retention;
mod summary;
mod table;
#[cfg(test)]
mod tests;
mod transaction;
mod tree;
mod values;
mod waiters;

pub use definition::{Access, Definition, ENTRY_TYPE, Permission, Space};
pub use entry::{Entry, EntryChange, Key, Reason, feed_key, group_of};
pub use filter::{Condition, Filter, Page, PageRow, Plan};
pub use marks::{Attempt, Counts, EntryKind, Marks, State, backoff_ms};
pub use messages::*;
pub(crate) use partition::{Spaces, SpacesView};
pub use rejection::{Code, Rejection};
pub use retention::Retention;
pub(crate) use table::{StepContext, Table};
