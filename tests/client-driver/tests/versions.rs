//! A package manager keeps an installed client of the same version, so a client that has changed needs a higher one.

use std::fs;
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};

/// The last release: the program's version, its clients' version, and the digest of their sources.
const LAST_RELEASE: [&str; 3] = [
    "1.1.0",
    "0.1.1",
    "73a3b274bdb811e8fff27601540b027ef19885a850e14ea412594ee7c71f2e15",
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn version_in(manifest: &str) -> String {
    let text = fs::read_to_string(root().join(manifest)).expect("a manifest");
    let line = text
        .lines()
        .find(|line| line.trim_start_matches([' ', '"']).starts_with("version"));
    line.and_then(|line| line.rsplit('"').nth(1))
        .expect("a version")
        .to_owned()
}

fn sources(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        match path.extension().and_then(|ending| ending.to_str()) {
            _ if path.is_dir() && !path.ends_with("node_modules") => sources(&path, found),
            Some("rs" | "py" | "js" | "ts") => found.push(path),
            _ => {}
        }
    }
}

#[test]
fn changed_clients_have_a_higher_version_than_the_released_ones() {
    let version = version_in("client/Cargo.toml");
    for manifest in ["client/python/pyproject.toml", "client/npm/package.json"] {
        assert_eq!(version_in(manifest), version, "{manifest}");
    }
    let (mut files, mut hasher) = (Vec::new(), Sha256::new());
    for folder in ["client/npm", "client/python/spacegrid", "client/src"] {
        sources(&root().join(folder), &mut files);
    }
    files.sort();
    for file in files {
        hasher.update(fs::read(file).expect("readable"));
    }
    let now = [
        version_in("cli/Cargo.toml"),
        version,
        hex::encode(hasher.finalize()),
    ];
    let patch = |version: &str| {
        version
            .strip_prefix("0.1.")
            .and_then(|patch| patch.parse::<u32>().ok())
    };
    assert!(
        patch(&now[1]) > patch(LAST_RELEASE[1]) || now[1..] == LAST_RELEASE[1..],
        "the clients have changed: give them a version 0.1.x above {}",
        LAST_RELEASE[1]
    );
    assert_eq!(
        now[0], LAST_RELEASE[0],
        "for a release, set LAST_RELEASE to {now:?}"
    );
}
