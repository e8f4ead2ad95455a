//! Gives the program the commit that it is built from. A build without the repository can name it in `SOURCE_COMMIT`.

use std::path::Path;
use std::process::Command;

const COMMIT_DIGITS: usize = 8;

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}

fn commit_of_checkout() -> Option<String> {
    // Git would also find a repository into which the source was only unpacked.
    if !Path::new("../.git").exists() {
        return None;
    }
    for name in ["HEAD", "refs/heads"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        println!("cargo::rerun-if-changed={path}");
    }
    git(&["rev-parse", "HEAD"])
}

fn main() {
    println!("cargo::rerun-if-env-changed=SOURCE_COMMIT");
    let given = std::env::var("SOURCE_COMMIT").ok();
    let commit = given.filter(|commit| !commit.is_empty());
    let commit = commit.or_else(commit_of_checkout);
    let commit = commit.as_deref().unwrap_or("unknown");
    let short: String = commit.chars().take(COMMIT_DIGITS).collect();
    println!("cargo::rustc-env=BUILT_FROM_COMMIT={short}");
}
