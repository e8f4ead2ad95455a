//! The tests that `README.md` names match the tests that exist.

use std::path::Path;

/// The list of abuse, relative to the repository.
const LIST: &str = "apps/api/tests/e2e/abuse/README.md";
/// The folders with tests, relative to the repository.
const FOLDERS: &[&str] = &[
    "apps/api/tests/e2e",
    "apps/api/src",
    "apps/api/core/src",
    "apps/commands/src",
    "apps/integrations/providers/src",
    "apps/rules/tests/declared",
    "apps/sql/src",
    "cli/platform/src",
    "cli/shared/src",
    "data-pump/src",
    "data-pump/outbox/src",
    "gateway/src",
    "grid/src",
    "tests/e2e",
];
/// Rows of the list of abuse. Those of logins and sessions have the numbers of ASVS.
const ITEMS: usize = 48;

#[test]
fn every_row_of_the_table_names_tests_that_exist() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let document = std::fs::read_to_string(root.join(LIST)).expect("the document");
    let is_numbered =
        |cells: &Vec<&str>| cells[0].starts_with(|first: char| first.is_ascii_digit());
    let rows: Vec<Vec<&str>> = document
        .lines()
        .map(|line| line.trim_matches('|').split('|').map(str::trim).collect())
        .filter(|cells: &Vec<&str>| matches!(cells.len(), 3 | 5) && is_numbered(cells))
        .collect();
    let numbers: Vec<usize> = rows.iter().filter_map(|row| row[0].parse().ok()).collect();
    assert_eq!(numbers, (1..=ITEMS).collect::<Vec<_>>());
    for row in rows {
        let tests: Vec<&str> = row[row.len() - 1].split('`').skip(1).step_by(2).collect();
        assert!(!tests.is_empty(), "{row:?} names no test");
        for test in tests {
            let (module, name) = test.rsplit_once("::").expect("module::name");
            let module = module.replace("::", "/");
            let exists = FOLDERS.iter().any(|folder| {
                let file = root.join(folder).join(&module);
                let files = [file.with_extension("rs"), file.join("mod.rs")];
                let mut sources = files.iter().flat_map(std::fs::read_to_string);
                sources.any(|source| source.contains(&format!("fn {name}()")))
            });
            assert!(exists, "{test} of row {} does not exist", row[0]);
        }
    }
}
