//! `grid texts`: writes the built-in email templates to files for editing.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write};
use std::path::PathBuf;

use anyhow::Context as _;
use app_providers::mail::BUILT_IN;
use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;

/// `grid texts`
#[derive(Debug, Args)]
pub(crate) struct TextsArgs {
    /// Output directory; created if it does not exist. Existing files are not overwritten
    folder: PathBuf,
}

pub(crate) fn run(context: &Context, args: &TextsArgs) -> anyhow::Result<()> {
    let folder = &args.folder;
    let write_error = || format!("{} cannot be written", folder.display());
    std::fs::create_dir_all(folder).with_context(write_error)?;
    let mut written = Vec::new();
    for (language, text) in BUILT_IN {
        let path = folder.join(format!("{language}.toml"));
        let file = OpenOptions::new().write(true).create_new(true).open(&path);
        match file {
            Ok(mut file) => file.write_all(text.as_bytes()).with_context(write_error)?,
            Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
            Err(error) => return Err(error).with_context(write_error),
        }
        written.push(path.display().to_string());
    }
    if written.is_empty() {
        let text = format!("{} has all of these files already", folder.display());
        return Err(Failure::Usage(text).into());
    }
    context.output.result(&written, || written.join("\n"))
}
