//! Checks the features that cargo resolves for each build, which takes seconds where compiling would take minutes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use crate::{crates, dependencies, manifest, root, sources};

/// The features of each package, by its name and version. `selection` holds arguments of `cargo tree`.
fn features(selection: &str) -> BTreeMap<String, BTreeSet<String>> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--frozen", "--prefix=none", "--format={p}|{f}|"])
        .args(selection.split(' '))
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).expect("text");
    let parse = |line: &str| {
        let mut fields = line.split('|');
        let package = fields.next()?.to_owned();
        Some((
            package,
            fields
                .next()?
                .split_terminator(',')
                .map(str::to_owned)
                .collect(),
        ))
    };
    text.lines().filter_map(parse).collect()
}

/// The features, as `(package, feature)`, that a build of all tests adds to the libraries of this build of the binary. A library
/// that the workspace declares counts under its name, and another version of it as `NAME vVERSION`.
fn added_by_the_workspace(binary_features: &str) -> Vec<(String, String)> {
    let all = features("--workspace --edges=no-build,no-proc-macro");
    let binary = features(&format!(
        "--edges=normal,no-proc-macro --no-default-features --features={binary_features}"
    ));
    assert!(binary.len() > 100, "{binary:?}");
    let declared = features("--workspace --depth=1");
    let mut added = Vec::new();
    for (package, features) in &binary {
        let name = match package.split_once(' ') {
            Some((name, _)) if declared.contains_key(package) => name,
            _ => package,
        };
        let more = all[package].difference(features);
        added.extend(more.map(|feature| (name.to_owned(), feature.clone())));
    }
    added.retain(|(package, feature)| package != "grid-cli" && feature != "jemalloc");
    added
}

#[test]
fn the_tests_reuse_every_library_of_the_quick_build() {
    assert_eq!(
        added_by_the_workspace("quick"),
        [],
        "add these to the feature `quick` in cli/Cargo.toml"
    );
}

#[test]
fn the_simulation_reuses_the_compiled_rules() {
    let others = features("--workspace --edges=no-build,no-proc-macro");
    let simulation = features(
        "--edges=no-build,no-proc-macro --package=grid-sim --package=grid-cli --no-default-features \
         --features=grid-sim/planted-bugs,grid-cli/quick",
    );
    let rules = features("--edges=normal,no-proc-macro --package=app-rules");
    assert!(rules.len() > 20, "{rules:?}");
    for package in rules.keys() {
        assert_eq!(
            simulation[package], others[package],
            "{package}: add what enables the feature to the dev-dependencies in tests/sim/Cargo.toml"
        );
    }
}

#[test]
fn the_platform_only_build_has_none_of_the_applications_crates_or_libraries() {
    let platform = features("--edges=no-dev --no-default-features");
    let full = features("--edges=no-dev --no-default-features --features=apps");
    let folder = root().join("apps").display().to_string();
    for name in [
        &folder,
        "argon2 v",
        "calamine v",
        "image v",
        "krilla v",
        "lettre v",
        "phonenumber v",
    ] {
        let is_it = |package: &String| package.contains(name);
        assert!(
            full.keys().any(is_it) && !platform.keys().any(is_it),
            "{name}"
        );
    }
}

/// The platform would otherwise compile in the workspace, and fail to compile alone. `./test --full` compiles it alone.
#[test]
fn the_platform_uses_no_library_feature_that_only_the_applications_or_tests_enable() {
    // Each feature with the words by which code would use it. A feature without words adds nothing that `std` does not.
    const KNOWN: &[(&str, &str, &[&str])] = &[
        ("axum", "form", &["axum::Form", "Form<"]),
        ("flate2", "any_zlib", &["_window_bits", "set_dictionary"]),
        ("flate2", "zlib-rs", &["new_gzip", ".set_level("]),
        ("grid-core", "planted-bugs", &["grid_core::planted::"]),
        (
            "hashbrown",
            "*",
            &["hashbrown::HashMap", "hashbrown::HashSet", "hashbrown::{"],
        ),
        ("hyper", "http2", &["http2"]),
        ("hyper-util", "http2", &["http2"]),
        (
            "jsonwebtoken",
            "use_pem",
            &["_rsa_pem", "_ec_pem", "_ed_pem"],
        ),
        ("reqwest", "http2", &["http2"]),
        ("rustls", "log", &[]),
        ("rustls", "logging", &[]),
        ("serde", "alloc", &[]),
        ("tokio-rustls", "logging", &[]),
        ("tokio-util", "io", &["tokio_util::io"]),
    ];
    let added = added_by_the_workspace("");
    let is_platform = |folder: &String| {
        folder != "cli"
            && !["apps", "benches", "test"]
                .iter()
                .any(|other| folder.starts_with(other))
    };
    for folder in crates().into_iter().filter(is_platform) {
        let used = dependencies(&folder, "dependencies");
        let files = sources(&root().join(&folder).join("src"));
        let code: String = files
            .iter()
            .map(|path| fs::read_to_string(path).expect("readable"))
            .collect();
        for (package, feature) in added.iter().filter(|(package, _)| used.contains(package)) {
            let known = KNOWN
                .iter()
                .find(|known| known.0 == package && [feature.as_str(), "*"].contains(&known.1));
            let is_unused =
                known.is_some_and(|(.., words)| !words.iter().any(|word| code.contains(word)));
            assert!(
                is_unused,
                "{folder} may use {package}/{feature}: declare it, or list it here"
            );
        }
    }
}

#[test]
fn a_library_without_a_test_program_has_no_inline_tests() {
    for folder in crates() {
        if manifest(&folder)
            .get("lib")
            .is_some_and(|library| library.get("test").is_some())
        {
            for path in sources(&root().join(&folder).join("src")) {
                let text = fs::read_to_string(&path).expect("readable");
                assert!(
                    !text.contains("\n#[cfg(test)]"),
                    "these tests never run: {}",
                    path.display()
                );
            }
        }
    }
}

#[test]
fn the_crates_that_are_tested_without_debug_assertions_have_none() {
    for folder in [
        "apps/rules",
        "grid/src",
        "grid/tests",
        "processing-unit/deployed",
        "tests/sim",
    ] {
        for path in sources(&root().join(folder)) {
            let text = fs::read_to_string(&path).expect("readable");
            assert!(
                !text.contains("debug_assert"),
                "use `assert!` in {}",
                path.display()
            );
        }
    }
}
