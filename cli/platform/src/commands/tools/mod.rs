//! Developer tools: API calls, load tests, shell completions and man pages.

pub(crate) mod call;
pub(crate) mod call_unit;
pub(crate) mod completions;
pub(crate) mod load;
pub(crate) mod manual;
