//! Lists the files of `web/` for `src/pages/folder.rs`, so that a new one is served without a line of Rust.

use std::error::Error;
use std::fmt::Write;
use std::path::Path;

#[path = "src/pages/listing.rs"]
mod listing;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=web");
    let mut table = String::from("&[\n");
    for name in listing::names_in(Path::new("web"))? {
        let path = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/web/\", {name:?})");
        writeln!(table, "({name:?}, include_str!({path})),")?;
    }
    let out = Path::new(&std::env::var("OUT_DIR")?).join("web.rs");
    Ok(std::fs::write(out, table + "]")?)
}
