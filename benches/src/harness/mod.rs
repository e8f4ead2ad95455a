//! Code that the workloads share: connections, pacing, measurements, reports, and the consistency check after a run.

pub(crate) mod check;
pub(crate) mod database;
pub(crate) mod endpoint;
pub(crate) mod fault;
pub(crate) mod frames;
pub(crate) mod http_pool;
pub(crate) mod identity;
pub(crate) mod machine;
pub(crate) mod pace;
pub(crate) mod percentiles;
pub(crate) mod plan;
pub(crate) mod recorder;
pub(crate) mod report;
pub(crate) mod seeded_rng;
pub(crate) mod session;
pub(crate) mod steps;
pub(crate) mod usage;
pub(crate) mod wire;
pub(crate) mod worker;
