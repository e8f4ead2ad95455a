//! Groups the commands of `grid --help` by task, which clap cannot do.

use clap::Command;

const GROUPS: [(&str, &str); 9] = [
    ("Run a grid", "up node gateway video restart upgrade"),
    (
        "Check and repair it",
        "status doctor verify entities partition clock outbox errands",
    ),
    ("Scale and measure it", "scale placement leaders load"),
    (
        "Sell tickets and run auctions",
        "import sample event waitingroom auction sale desk texts",
    ),
    ("Program it", "unit call"),
    ("Report and audit", "report replay audit pump export"),
    ("Back up and restore", "backup snapshot restore"),
    (
        "Manage access and personal data",
        "token session certs person",
    ),
    ("Get help", "completions help"),
];

pub(crate) fn with_groups(grid: Command) -> Command {
    let (heading, literal) = (
        grid.get_styles().get_header(),
        grid.get_styles().get_literal(),
    );
    let mut list = String::new();
    for (task, names) in GROUPS {
        // Scripts read the list up to its first empty line, so the line before a group has a space.
        list += &format!(" \n {heading}{task}{heading:#}\n");
        for name in names.split(' ') {
            let about = match grid.find_subcommand(name).and_then(Command::get_about) {
                Some(about) => about.to_string(),
                // Clap adds `help` only when it parses.
                None => "Print this list, or the help of a command".to_owned(),
            };
            list += &format!("  {literal}{name:<11}{literal:#}  {about}\n");
        }
    }
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{heading}Commands:{heading:#}\n{list}\n\
         {heading}Options:{heading:#}\n{{options}}{{after-help}}"
    );
    grid.help_template(template)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    /// Reads the list as a script would.
    fn listed_commands(help: &str) -> Vec<&str> {
        let lines = help.lines().skip_while(|line| *line != "Commands:");
        let lines = lines.take_while(|line| !line.is_empty());
        let names = lines.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        let mut names: Vec<_> = names.filter(|name| !name.is_empty()).collect();
        names.sort_unstable();
        names
    }

    #[test]
    fn each_command_is_in_one_group_and_fits_on_a_line() {
        let plain = Cli::command().render_help().to_string();
        let grouped = with_groups(Cli::command()).render_help().to_string();
        assert_eq!(listed_commands(&grouped), listed_commands(&plain));
        assert!(grouped.contains("\n Run a grid\n  up "), "{grouped}");
        assert_eq!(
            grouped.lines().find(|line| line.chars().count() > 100),
            None
        );
    }
}
