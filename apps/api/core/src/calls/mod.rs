//! The path from a call to a domain's command or query.

pub mod builders;
pub mod context;
pub mod domains;
mod own_queries;
mod queries;

pub use builders::{
    DomainResponse, DomainResult, as_caller, command, command_with, fingerprint_of, own_query,
    query, query_with,
};
pub use domains::{answer, check_allowed, execute, on_own_behalf, plain, refused};
pub use queries::{query_all, query_entity, query_partition};
