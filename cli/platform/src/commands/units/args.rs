//! The arguments that several `grid unit` commands share.

use clap::Args;
use processing_unit::units::check_name;

#[derive(Debug, Args)]
pub(crate) struct UnitNameArgs {
    /// Name of the unit
    #[arg(value_parser = name)]
    pub(super) name: String,
}

#[derive(Debug, Args)]
pub(crate) struct DestructiveArgs {
    #[command(flatten)]
    pub(super) unit: UnitNameArgs,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(super) yes: bool,
}

pub(crate) fn name(text: &str) -> Result<String, String> {
    check_name(text).map(|()| text.to_owned())
}
