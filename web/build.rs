//! Lists the files in a crate's folders, so that a new file is served without a line of Rust. `apps/web` uses this script too.

use std::error::Error;
use std::fmt::Write;
use std::path::{Path, PathBuf};

fn list(folder: &Path, files: &mut Vec<PathBuf>) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        // Editors leave such files.
        if name.starts_with(['.', '#']) || name.ends_with('~') {
            continue;
        }
        match entry.file_type()?.is_dir() {
            true => list(&entry.path(), files)?,
            false => files.push(entry.path()),
        }
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=.");
    let mut files = Vec::new();
    list(Path::new("."), &mut files)?;
    files.sort();
    let mut table = String::from("&[\n");
    for file in &files {
        let name = file.strip_prefix(".")?.to_string_lossy();
        if name.contains('/') && !name.starts_with("src/") {
            let path = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {name:?})");
            writeln!(table, "({name:?}, include_str!({path})),")?;
        }
    }
    let out = Path::new(&std::env::var("OUT_DIR")?).join("files.rs");
    Ok(std::fs::write(out, table + "]")?)
}
