//! Named operators, and the hashes of their tokens.
//!
//! ```text
//!   change ─► meta group (list) ─► the requesting node ─ push ─► every node's copy ─► its file `operators`
//!                                  any peer ─ poll, every second ─┘
//! ```
//!
//! Every copy is a committed state of the list, so the higher serial wins, whichever node it comes from. A node verifies tokens
//! against its own copy, which needs no quorum.
//!
//! Limit: a node that reaches no peer does not learn of a revocation.

pub(crate) mod list;
pub(super) mod local_copy;
pub(crate) mod sync;
