//! The `grid` binary: the platform's commands and, with the feature `apps`, those of the applications.

#[cfg(feature = "apps")]
mod apps;

use std::process::ExitCode;

use cli_platform::application::Build;

/// Nodes allocate heavily from many threads; the system allocator would cost a tenth of the throughput.
#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

const PLATFORM: Build = Build {
    version: concat!(env!("CARGO_PKG_VERSION"), "+", env!("BUILT_FROM_COMMIT")),
    apps: &processing_unit::NoApps,
    web_files: web::FILES,
    app_web_files: &[],
    features: &[
        ("apps", cfg!(feature = "apps")),
        ("jemalloc", cfg!(feature = "jemalloc")),
        ("quick", cfg!(feature = "quick")),
        ("embedded-postgres", cfg!(feature = "embedded-postgres")),
    ],
};

fn main() -> ExitCode {
    let build = PLATFORM;
    #[cfg(feature = "apps")]
    let build = apps::install(build);
    cli_platform::main(build)
}
