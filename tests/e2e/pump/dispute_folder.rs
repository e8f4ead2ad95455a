//! Reads a folder of `grid audit dispute`, tampers with it, and runs its verifier.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use sha2::{Digest, Sha256};

/// A folder's files by their relative names.
pub(crate) type Files = BTreeMap<String, Vec<u8>>;

pub(crate) fn sha256(content: &[u8]) -> String {
    hex::encode(Sha256::digest(content))
}

pub(crate) fn assert_has_in_order(whole: &str, parts: &[&str]) {
    let mut rest = whole;
    for part in parts {
        let found = rest.split_once(part);
        rest = found.unwrap_or_else(|| panic!("no {part} in:\n{whole}")).1;
    }
}

pub(crate) fn read_folder(folder: &Path) -> Files {
    let entries = ["", "proofs", "video"]
        .into_iter()
        .flat_map(|part| fs::read_dir(folder.join(part)).into_iter().flatten());
    let paths = entries.map(|entry| entry.expect("listed").path());
    let read = |path: std::path::PathBuf| {
        let name = path.strip_prefix(folder).expect("inside").display();
        (name.to_string(), fs::read(&path).expect("read"))
    };
    paths.filter(|path| path.is_file()).map(read).collect()
}

pub(crate) fn content(files: &Files, name: &str) -> String {
    String::from_utf8(files[name].clone()).expect("text")
}

/// Returns the verifier's exit code and output.
pub(crate) fn verify(files: &Files, key: &str) -> (Option<i32>, String) {
    run_verifier(files, &[key])
}

/// `keys` are the audit key and the receipt key, and `receipts` is the content of a bidder's file.
pub(crate) fn verify_receipts(
    files: &Files,
    keys: [&str; 2],
    receipts: &[u8],
) -> (Option<i32>, String) {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(&file, receipts).expect("written");
    let path = file.path().to_str().expect("a plain path");
    run_verifier(files, &[keys[0], keys[1], "--receipts", path])
}

fn run_verifier(files: &Files, arguments: &[&str]) -> (Option<i32>, String) {
    let folder = tempfile::tempdir().expect("temporary directory");
    for (name, content) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().expect("inside")).expect("created");
        fs::write(path, content).expect("written");
    }
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/audit/verify_dispute.py"
    );
    let mut python = Command::new("python3");
    let output = python
        .args(["-B", script])
        .arg(folder.path())
        .args(arguments);
    let output = output.output().expect("Python is installed");
    let printed = [output.stdout, output.stderr].concat();
    (
        output.status.code(),
        String::from_utf8_lossy(&printed).into_owned(),
    )
}

pub(crate) fn replace(files: &mut Files, name: &str, from: &str, to: &str) {
    let before = content(files, name);
    assert!(before.contains(from), "{from} in {name}");
    files.insert(name.to_owned(), before.replace(from, to).into_bytes());
}

/// The first line of the timeline that has `part`, and the name of its proof.
pub(crate) fn line_with(files: &Files, part: &str) -> (String, String) {
    let timeline = content(files, "timeline.txt");
    let line = timeline.lines().find(|line| line.contains(part));
    let line = line.expect(part);
    let place = line.split_whitespace().nth(1).expect("a position");
    (format!("{line}\n"), format!("proofs/{place}.json"))
}

/// Removes a line of the timeline together with its proof.
pub(crate) fn omit(files: &mut Files, part: &str) {
    let (line, proof) = line_with(files, part);
    replace(files, "timeline.txt", &line, "");
    files.remove(&proof);
}

/// Rewrites the checksums, as a careful forger would.
pub(crate) fn resealed(mut files: Files) -> Files {
    files.remove("SHA256SUMS");
    let lines = files
        .iter()
        .map(|(name, content)| format!("{}  {name}\n", sha256(content)));
    let checksums = lines.collect::<String>();
    files.insert("SHA256SUMS".to_owned(), checksums.into_bytes());
    files
}
