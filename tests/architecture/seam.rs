//! Keeps the shop out of the platform: the platform's names do not use the shop's words.
//!
//! Names are identifiers, and strings without a space. Comments and sentences may give the shop as an example.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::{root, sources};

const PLATFORM: [&str; 7] = [
    "cli/platform/src",
    "cli/shared/src",
    "gateway",
    "data-pump",
    "processing-unit",
    "grid",
    "http-client",
];

const SHOP_WORDS: &str = "artist auction bid bidder buyer cashier desk gift invoice lot mail paddle payment payout picture purchase sale \
                          saleroom seat shop steward stripe venue wallet yookassa";

/// Why some files may use some words. Do not add to this list: give the concept to a seam of `docs/architecture.md`.
const EXCEPTIONS: [(&str, &[(&str, &str)]); 5] = [
    (
        "units can require these roles, so the released module interface has them",
        &[
            (
                "processing-unit/deployed/src/interface.rs",
                "bidder buyer cashier steward",
            ),
            ("gateway/src/auth/authorisation.rs", "buyer"),
            ("gateway/src/auth/roles.rs", "bidder buyer cashier steward"),
            ("gateway/src/auth/second_factor.rs", "cashier steward"),
            ("gateway/src/auth/tokens/verifier.rs", "bidder"),
            (
                "cli/platform/src/commands/security/token.rs",
                "bidder buyer cashier steward",
            ),
            ("cli/platform/src/security/keys.rs", "bidder cashier"),
        ],
    ),
    (
        "released options of the platform's commands, and released settings",
        &[
            ("cli/platform/src/cli.rs", "lot mail payment"),
            ("cli/platform/src/commands/cluster/join.rs", "mail payment"),
            ("cli/platform/src/commands/server/gateway.rs", "payment"),
            ("cli/platform/src/commands/server/node.rs", "mail payment"),
            (
                "cli/platform/src/commands/server/node_args.rs",
                "mail payment",
            ),
            ("cli/platform/src/commands/sql/replay.rs", "lot"),
            ("cli/platform/src/commands/up/processes.rs", "mail payment"),
            (
                "cli/platform/src/recovery/staging.rs",
                "mail payment wallet",
            ),
            ("gateway/src/gateway.rs", "seat"),
        ],
    ),
    (
        "released fields of the platform's messages and output",
        &[
            ("gateway/src/connection/http/route.rs", "auction sale"),
            ("gateway/src/protocol/envelope_fields.rs", "auction"),
            ("gateway/src/protocol/request.rs", "auction"),
            ("gateway/src/protocol/topic.rs", "auction"),
            ("cli/platform/src/comparison/mod.rs", "auction"),
            ("cli/platform/src/doctor/suspended.rs", "payment"),
        ],
    ),
    (
        "stored names",
        &[
            ("processing-unit/src/budget/messages.rs", "bid"),
            ("processing-unit/src/suspension/messages.rs", "payment"),
            ("processing-unit/src/suspension/space.rs", "payment"),
            (
                "data-pump/src/pump/service_stats/spool_files.rs",
                "purchase",
            ),
            ("cli/platform/src/commands/server/wipe.rs", "purchase"),
            ("cli/shared/src/data_dir.rs", "mail payment"),
        ],
    ),
    (
        "two sites' sales are compared by the application's queries, and a benchmark imitates its rows",
        &[
            ("data-pump/src/application.rs", "sale"),
            ("data-pump/src/standby.rs", "sale"),
            ("cli/platform/src/commands/standby/compare.rs", "sale"),
            ("data-pump/src/bare_rate.rs", "buyer seat"),
        ],
    ),
];

/// The words of the names in a source file, without its tests.
fn words_in(source: &str) -> BTreeSet<String> {
    let code = source
        .split("\n#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or(source);
    let lines = code
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    let code = lines.collect::<Vec<_>>().join("\n");
    let code = code
        .replace("\\\\", "")
        .replace("\\\"", "")
        .replace("'\"'", "")
        .replace("parking_lot", "");
    let parts = code.split('"').enumerate();
    let names = parts.filter(|(position, part)| position % 2 == 0 || !part.contains(' '));
    let mut spaced = String::new();
    for (_, name) in names {
        let mut previous = ' ';
        for letter in name.chars().chain([' ']) {
            spaced.extend((letter.is_uppercase() && previous.is_lowercase()).then_some(' '));
            spaced.push(letter.to_ascii_lowercase());
            previous = letter;
        }
    }
    let words = spaced.split(|letter: char| !letter.is_ascii_alphabetic());
    let singular = words.map(|word| word.strip_suffix('s').unwrap_or(word));
    let of_shop = singular.filter(|word| SHOP_WORDS.split(' ').any(|known| known == *word));
    of_shop.map(str::to_owned).collect()
}

#[test]
fn a_shop_concept_is_found_in_any_kind_of_name() {
    let found = |source| Vec::from_iter(words_in(source)).join(" ");
    assert_eq!(
        found("enum Meter { DeskBytes }\nconst SEATS_MAX: u8 = 1;"),
        "desk seat"
    );
    assert_eq!(
        found(r#"gauge!("grid_bids_total"); fn by_sale() {}"#),
        "bid sale"
    );
    assert_eq!(
        found("// a bid\nuse parking_lot::Slot;\nwarn!(\"no seat is lost\"); forbid();"),
        ""
    );
}

#[test]
fn the_platform_does_not_name_the_shop() {
    let mut found = BTreeMap::new();
    for path in PLATFORM
        .iter()
        .flat_map(|folder| sources(&root().join(folder)))
    {
        let file = path
            .strip_prefix(root())
            .expect("inside")
            .display()
            .to_string();
        if !["tests", "fixtures", "benches/"]
            .iter()
            .any(|part| file.contains(part))
        {
            let words = words_in(&fs::read_to_string(&path).expect("a source file"));
            found.extend((!words.is_empty()).then(|| (file, Vec::from_iter(words).join(" "))));
        }
    }
    let allowed = EXCEPTIONS.iter().flat_map(|(_, files)| *files);
    let allowed = allowed.map(|(file, words)| ((*file).to_owned(), (*words).to_owned()));
    let (found, allowed) = (BTreeSet::from_iter(found), BTreeSet::from_iter(allowed));
    let (new, gone) = (found.difference(&allowed), allowed.difference(&found));
    let (new, gone) = (Vec::from_iter(new), Vec::from_iter(gone));
    assert!(new.is_empty(), "move these into apps/: {new:#?}");
    assert!(gone.is_empty(), "remove these exceptions: {gone:#?}");
}
