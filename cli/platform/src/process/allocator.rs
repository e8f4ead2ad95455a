//! Configures the allocator, and connects it to the memory guard.

use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::process::{Resource, getrlimit};

/// jemalloc reads this variable once, before `main`.
const OPTIONS_VARIABLE: &str = "_RJEM_MALLOC_CONF";

/// Under an rlimit, this executes the program again with other options. An rlimit counts address space, which jemalloc normally
/// reserves ahead and never returns, so deleting data would make no room.
pub(crate) fn prepare() {
    let has_rlimit = [Resource::Data, Resource::As]
        .into_iter()
        .any(|resource| getrlimit(resource).current.is_some());
    let given = std::env::var(OPTIONS_VARIABLE).unwrap_or_default();
    if has_rlimit
        && !given.contains("retain:")
        && let Ok(program) = cli_shared::programs::current_exe()
    {
        let mut again = Command::new(program);
        let error = again
            .args(std::env::args_os().skip(1))
            .env(
                OPTIONS_VARIABLE,
                format!("retain:false,narenas:1,{given}").trim_end_matches(','),
            )
            .exec();
        tracing::warn!(%error, "the allocator keeps its address space, so only a restart frees memory under the rlimit");
    }
    grid::register_allocator(grid::Allocator {
        allocated_bytes: huge_pages::allocator::allocated_bytes,
        release: huge_pages::allocator::release,
    });
}
