//! Groups the commands of `grid --help` by task, which clap cannot do.

use clap::Command;

const GROUPS: [(&str, &str); 9] = [
    ("Run a grid", "up node gateway video restart upgrade"),
    (
        "Check and repair it",
        "status doctor verify entities partition clock outbox reconcile errands",
    ),
    ("Scale and measure it", "scale placement leaders load"),
    (
        "Sell tickets and run auctions",
        "import sample event waitingroom auction sale desk texts",
    ),
    ("Store data and program it", "space unit call"),
    ("Report and audit", "report replay audit pump export"),
    ("Back up and restore", "backup snapshot restore standby"),
    (
        "Manage access and personal data",
        "operator token session certs person",
    ),
    ("Get help", "completions help"),
];

pub fn with_groups(grid: Command) -> Command {
    let (heading, literal) = (
        grid.get_styles().get_header(),
        grid.get_styles().get_literal(),
    );
    let mut list = String::new();
    for (task, names) in GROUPS {
        let is_built = |name: &&str| *name == "help" || grid.find_subcommand(name).is_some();
        let names: Vec<&str> = names.split(' ').filter(is_built).collect();
        if names.is_empty() {
            continue;
        }
        // Scripts read the list up to its first empty line, so the line before a group has a space.
        list += &format!(" \n {heading}{task}{heading:#}\n");
        for name in names {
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
