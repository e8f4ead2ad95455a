//! The path from a call to a domain's command or query.

pub mod builders;
pub mod context;
pub mod domains;
mod queries;

pub use builders::{
    DomainResponse, DomainResult, as_caller, basic_command, basic_command_with, command,
    command_with, fingerprint_of, forward, own_query, query, query_with,
};
pub use domains::{
    answer, check_allowed, client_json, execute, execute_for, on_own_behalf, read, refused,
};
pub use queries::{query_all, query_entity, query_partition};
