//! `grid completions`: generates a shell completion script from the same definitions as `--help`.

use clap::{Args, Command};
use clap_complete::Shell;
use cli_shared::output::write_stdout;

/// `grid completions`
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct CompletionsArgs {
    /// Shell to generate the script for
    shell: Shell,
}

/// Prints the script. `--json` has no effect.
pub(crate) fn run(grid: Command, args: CompletionsArgs) -> anyhow::Result<()> {
    write_stdout(&script(grid, args.shell))
}

fn script(mut grid: Command, shell: Shell) -> Vec<u8> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut grid, "grid", &mut script);
    script
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::definition;
    use processing_unit::NoApps;

    #[test]
    fn completions_include_the_options_of_each_command() {
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let script = String::from_utf8(script(definition(&NoApps), shell)).expect("text");
            assert!(script.contains("no-database"), "{shell}");
        }
    }
}
