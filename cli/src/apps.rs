//! Installs the ticketing and auction applications.

use cli_platform::application::Build;

pub(crate) fn install(platform: Build) -> Build {
    Build {
        apps: &app_commands::Apps,
        app_web_files: app_web::FILES,
        ..platform
    }
}
