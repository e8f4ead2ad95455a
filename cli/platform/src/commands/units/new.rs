//! `grid unit new`: writes a project with the counter example and the SDK's source, which is not published.

use std::fs;
use std::path::Path;

use cli_shared::failure::Failure;
use cli_shared::output::Output;
use serde_json::json;

pub(super) const TARGET: &str = "wasm32-unknown-unknown";

macro_rules! files {
    ($folder:literal: $($path:literal),*) => {
        [$(($path, include_str!(concat!("../../../../../", $folder, "/", $path)))),*]
    };
}

const SDK: [(&str, &str); 33] = files!("sdk":
    "Cargo.toml", "src/answers.rs", "src/codec/bytes.rs", "src/codec/decode.rs", "src/codec/encode.rs",
    "src/codec/error.rs", "src/codec/keys.rs", "src/codec/mod.rs", "src/context.rs", "src/declare.rs", "src/error.rs",
    "src/finite.rs", "src/groups.rs", "src/handlers.rs", "src/host.rs", "src/lib.rs", "src/limits.rs",
    "src/manifest.rs", "src/module.rs", "src/module/allocator.rs", "src/module/v1.rs", "src/module/v2.rs",
    "src/ordering/extract.rs", "src/ordering/scalar.rs", "src/ordering/time.rs",
    "src/scans.rs", "src/testing.rs", "src/testing/call.rs", "src/testing/find.rs", "src/testing/indexes.rs",
    "src/testing/requests.rs", "src/testing/store.rs", "src/types.rs"
);
const PROJECT: [(&str, &str); 5] = files!("examples/counter":
    ".cargo/config.toml", "Cargo.lock", "Cargo.toml", "src/lib.rs", "src/tests.rs"
);

fn write(folder: &Path, name: &str) -> std::io::Result<()> {
    let write = |path: &Path, text: &str| {
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, text)
    };
    for (path, text) in SDK {
        write(&folder.join("sdk").join(path), text)?;
    }
    for (path, text) in PROJECT {
        // The package has a suffix, so that no unit's name clashes with a dependency or a keyword.
        let suffix = if path.ends_with(".rs") { "" } else { "_unit" };
        let text = text.replace("name = \"counter\"", &format!("name = \"{name}{suffix}\""));
        write(
            &folder.join(path),
            &text.replace("\"../../sdk\"", "\"sdk\""),
        )?;
    }
    write(&folder.join(".gitignore"), "/target\n")
}

pub(super) fn run(output: Output, name: &str) -> anyhow::Result<()> {
    let folder = Path::new(name);
    let write_error = |error| {
        Failure::BadInput(format!(
            "cannot create the folder {name}: {error}; choose another name or place"
        ))
    };
    fs::create_dir(folder)
        .and_then(|()| write(folder, name))
        .map_err(write_error)?;
    output.result(&json!({"unit": name, "folder": name}), || {
        format!(
            "created {name}/; its code is in src/lib.rs. Next:\n\n  rustup target add {TARGET}\n  (cd {name} && cargo build \
             --release --target {TARGET})\n  grid unit deploy {name}\n  grid call {name}/counter/visits add --with '{{\"amount\": 1}}'\n\n\
             `grid unit dev {name}` builds and deploys on each save."
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_source_file_of_the_sdk_is_written() {
        fn count(folder: &Path) -> usize {
            let paths = fs::read_dir(folder)
                .unwrap()
                .map(|entry| entry.unwrap().path());
            paths
                .map(|path| if path.is_dir() { count(&path) } else { 1 })
                .sum()
        }
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../sdk/src");
        assert_eq!(count(&sources) + 1, SDK.len());
    }
}
