//! Checks the rules of the code map: the layers of crates, the purity of the core, the places that use openraft, import
//! circles, and the length of files.

#[path = "architecture/builds.rs"]
mod builds;
#[path = "architecture/jobs.rs"]
mod jobs;
#[path = "architecture/seam.rs"]
mod seam;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The maximum length of a file, not counting its tests. A longer file should be split.
const FILE_LINES_MAX: usize = 620;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("..")
        .canonicalize()
        .expect("the workspace")
}

fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(path);
        }
    }
    found
}

/// The folders with crates, from the top down. A crate belongs to the innermost one, and may use that and those after it.
const LAYERS: [&str; 17] = [
    "benches",
    "tests",
    "cli",
    "apps",
    "cli/platform",
    "cli/shared",
    "cli/huge-pages",
    "gateway",
    "data-pump",
    "processing-unit",
    "grid",
    "web",
    "config",
    "http-client",
    "client",
    "sdk",
    "testing",
];

/// Crates that may use less than their layer allows, with the folders that they may use.
const RESTRICTED: [(&str, &[&str]); 18] = [
    // These three only talk to gateways, and build without consensus or a database driver.
    (
        "benches",
        &[
            "apps/checks",
            "cli/shared",
            "grid/core",
            "http-client",
            "client",
        ],
    ),
    ("apps/checks", &["apps/rules", "cli/shared"]),
    ("cli/shared", &["processing-unit", "http-client"]),
    ("cli/huge-pages", &[]),
    ("apps/integrations/credentials", &[]),
    ("apps/integrations/pictures", &[]),
    ("apps/integrations/tickets", &["config"]),
    // File readers need the currencies and the limits of halls.
    ("apps/integrations/sheets", &["apps/rules"]),
    (
        "apps/integrations/plans",
        &["apps/rules", "apps/integrations/sheets"],
    ),
    (
        "processing-unit",
        &["grid/core", "processing-unit/deployed"],
    ),
    ("apps/rules", &["grid/core", "processing-unit"]),
    ("processing-unit/deployed", &["grid/core"]),
    ("grid/core", &[]),
    ("web", &[]),
    ("apps/web", &[]),
    ("config", &[]),
    // Users build these into their programs.
    ("client", &[]),
    ("sdk", &[]),
];

fn manifest(folder: &str) -> toml::Table {
    let text = fs::read_to_string(root().join(folder).join("Cargo.toml")).expect("a manifest");
    text.parse().expect("valid TOML")
}

/// The folders of all crates.
fn crates() -> Vec<String> {
    let members = manifest("")["workspace"]["members"].clone();
    members.try_into().expect("a list of folders")
}

fn dependencies(folder: &str, section: &str) -> Vec<String> {
    let manifest = manifest(folder);
    let table = manifest.get(section).and_then(toml::Value::as_table);
    table
        .into_iter()
        .flat_map(|table| table.keys().cloned())
        .collect()
}

/// The folders of the project's own crates among a crate's dependencies.
fn own_dependencies(folder: &str, section: &str) -> Vec<String> {
    let workspace = manifest("");
    let folder_of = |name: String| {
        let declared = workspace["workspace"]["dependencies"].get(&name);
        let path = declared.expect("declared in the workspace").get("path")?;
        path.as_str().map(str::to_owned)
    };
    dependencies(folder, section)
        .into_iter()
        .filter_map(folder_of)
        .collect()
}

#[test]
fn crates_depend_only_downwards() {
    let layer = |folder: &str| {
        let found = LAYERS
            .iter()
            .rposition(|layer| Path::new(folder).starts_with(layer));
        found.unwrap_or_else(|| panic!("{folder} is in no layer"))
    };
    for folder in crates() {
        let restricted = RESTRICTED.iter().find(|(name, _)| *name == folder);
        for section in ["dependencies", "dev-dependencies", "build-dependencies"] {
            for used in own_dependencies(&folder, section) {
                let is_restricted = section == "dependencies"
                    && restricted.is_some_and(|(_, allowed)| !allowed.contains(&used.as_str()));
                // Only the binary embeds the pages, so that editing one recompiles nothing else.
                let embeds_pages = used.ends_with("web") && folder != "cli";
                assert!(
                    layer(&used) >= layer(&folder) && !is_restricted && !embeds_pages,
                    "{folder} may not depend on {used}"
                );
            }
        }
    }
    let of_gateway = own_dependencies("gateway", "dependencies");
    assert!(
        !of_gateway.iter().any(|used| used.starts_with("data-pump")),
        "the gateway has no SQL and runs no jobs"
    );
}

#[test]
fn the_pure_crates_have_no_way_to_the_outside() {
    let harmless = [
        "bincode",
        "blake3",
        "bytes",
        "deployed",
        "grid-core",
        "hashbrown",
        "hex",
        "imbl",
        "processing-unit",
        "rmp-serde",
        "rustc-hash",
        "schemars",
        "serde",
        "serde_bytes",
        "serde_json",
        "sha2",
        "smallvec",
        "thiserror",
        "unicode-normalization",
        "uuid",
        "wasm-encoder",
        "wasmi",
        "wasmparser",
        "xxhash-rust",
    ];
    let forbidden = [
        "SystemTime",
        "Instant::now",
        "std::fs",
        "std::net",
        "std::env",
        "std::thread",
        "f64",
    ];
    for folder in [
        "grid/core",
        "processing-unit",
        "processing-unit/deployed",
        "apps/rules",
    ] {
        for dependency in dependencies(folder, "dependencies") {
            assert!(
                harmless.contains(&dependency.as_str()),
                "{folder} uses {dependency}"
            );
        }
        let mut paths = sources(&root().join(folder).join("src"));
        if folder == "processing-unit/deployed" {
            paths.extend(sources(&root().join("sdk/src/ordering")));
        }
        for path in paths {
            let text = fs::read_to_string(&path).expect("a source file");
            // A serde format needs a method for every primitive type. It computes nothing with them.
            let text = text
                .replace("serialize_f64(f64)", "")
                .replace("fn deserialize_f64", "")
                .replace("visit_f64(f64::from_le_bytes", "")
                // A unit's floats are converted to and from text, which is exactly specified.
                .replace("digits.parse::<f64>()", "")
                .replace("float(f64::from_le_bytes", "")
                .replace("f64::DIGITS", "")
                // These name WebAssembly instructions.
                .replace("i64_reinterpret_f64", "")
                .replace("f64_reinterpret_i64", "")
                .replace("f64_const", "");
            for word in forbidden {
                assert!(!text.contains(word), "{} names {word}", path.display());
            }
        }
    }
}

fn code_in(folder: &str) -> String {
    sources(&root().join(folder))
        .iter()
        .map(|path| fs::read_to_string(path).expect("a source file"))
        .collect()
}

/// Users copy `sdk/` into their projects.
#[test]
fn the_sdk_needs_no_file_outside_its_folder() {
    let code = code_in("sdk/src") + &code_in("sdk/tests");
    for way_out in ["../..", "CARGO_MANIFEST_DIR"] {
        assert!(!code.contains(way_out), "the SDK names {way_out}");
    }
}

#[test]
fn the_sdk_has_the_limits_of_the_grid() {
    let grid = code_in("processing-unit/deployed/src");
    let limits = fs::read_to_string(root().join("sdk/src/limits.rs")).expect("a source file");
    for line in limits.lines().skip(2) {
        let limit = line.trim_start_matches("pub(crate) ");
        assert!(grid.contains(limit), "{limit}");
    }
}

#[test]
fn the_guide_quotes_the_seats_example() {
    let example = code_in("examples/seats/src");
    let guide = root().join("docs/guides/unit-application.md");
    let guide = fs::read_to_string(guide).expect("a document");
    let excerpts: Vec<_> = guide
        .split("```")
        .filter_map(|block| block.strip_prefix("rust\n"))
        .flat_map(|block| block.split("\n\n"))
        .collect();
    assert!(!excerpts.is_empty());
    for code in excerpts {
        assert!(example.contains(code), "{code}");
    }
}

/// A domain must be readable without knowing unrelated domains.
#[test]
fn no_domain_knows_the_list_of_them() {
    let folder = root().join("apps/rules/src");
    // The last three hold requests to a whole unit: about archived entities, and about payments.
    let above = [
        "lib",
        "domains",
        "unit",
        "unit/admission",
        "unit/buyers",
        "unit/feed_key",
        "unit/kind",
        "unit/messages",
        "unit/preparation",
        "archive/unpacked",
        "archive/pump_api",
        "payments/provider_events",
    ];
    let above = above.map(|name| folder.join(format!("{name}.rs")));
    for path in sources(&folder) {
        let text = fs::read_to_string(&path).expect("a source file");
        for list in ["crate::domains", "crate::unit::"] {
            let is_named = text.contains(list) && !above.contains(&path);
            assert!(!is_named, "{} names {list}", path.display());
        }
    }
}

/// Runs the advisory check on a lock file with this one dependency.
fn advisories_of(name: &str, version: &str) -> std::process::Output {
    let folder = tempfile::tempdir().expect("temporary directory");
    let scripts = folder.path().join("scripts");
    fs::create_dir(&scripts).expect("made");
    for name in ["advisories", "advisories.json"] {
        fs::copy(root().join("scripts").join(name), scripts.join(name)).expect("copied");
    }
    let lock =
        format!("[[package]]\nname = \"{name}\"\nversion = \"{version}\"\nsource = \"registry\"\n");
    fs::write(folder.path().join("Cargo.lock"), lock).expect("written");
    let mut check = std::process::Command::new(scripts.join("advisories"));
    check.output().expect("Python is installed")
}

#[test]
fn a_dependency_with_a_known_fault_is_found() {
    let found = advisories_of("tracing-subscriber", "0.3.19");
    assert_eq!(found.status.code(), Some(1), "{found:?}");
    let errors = String::from_utf8_lossy(&found.stderr);
    assert!(errors.contains("RUSTSEC-2025-0055"), "{errors}");
    let fixed = advisories_of("tracing-subscriber", "0.3.20");
    assert!(fixed.status.success(), "{fixed:?}");
}

#[test]
fn the_clients_agree_on_which_rejections_leave_an_outcome_unknown() {
    let codes = |file: &str, start: &str| -> BTreeSet<String> {
        let text = fs::read_to_string(root().join("client").join(file)).expect(file);
        let (_, list) = text.split_once(start).expect(start);
        let (list, _) = list.split_once([']', ')']).expect("the list ends");
        list.split('"')
            .skip(1)
            .step_by(2)
            .map(str::to_owned)
            .collect()
    };
    let rust = codes("src/recorded.rs", "] = [");
    assert!(rust.contains("unavailable"));
    assert_eq!(
        codes("python/spacegrid/_doubt.py", "INCONCLUSIVE = ("),
        rust
    );
    let mut javascript = codes("npm/spacegrid.js", "INCONCLUSIVE = new Set([");
    javascript.extend(codes("npm/spacegrid.js", "RETRYABLE = new Set(["));
    for raised_by_the_client in ["aborted", "deadline_exceeded", "too_many_requests"] {
        javascript.remove(raised_by_the_client);
    }
    assert_eq!(javascript, rust);
}

/// Programs build these types with literals, so a new field would break them.
#[test]
fn the_released_settings_get_no_new_field() {
    const RELEASED_FIELDS: usize = 274;
    let is_field = |line: &&str| {
        let declared = line.strip_prefix("    pub ");
        let name = declared.and_then(|rest| rest.split(' ').next());
        name.is_some_and(|name| name.ends_with(':') && !name.contains('('))
    };
    let fields: usize = sources(&root().join("config/src"))
        .iter()
        .map(|path| fs::read_to_string(path).expect("readable"))
        .map(|text| text.lines().filter(is_field).count())
        .sum();
    assert_eq!(
        fields, RELEASED_FIELDS,
        "declare a new setting as a `grid_config::Section`, beside its use"
    );
}

/// A grid that has reached a level would switch on a later feature of the same number, before all its nodes know that feature.
#[test]
fn a_new_feature_level_has_a_number_of_its_own() {
    const LAST_LEVEL_OF_BOTH: u16 = 30;
    let mut levels: Vec<u16> = Vec::new();
    for folder in ["processing-unit", "apps/rules"] {
        let text =
            fs::read_to_string(root().join(folder).join("src/feature_level.rs")).expect(folder);
        let named = text.lines().filter(|line| !line.contains("LEVEL_NEWEST"));
        levels.extend(named.filter_map(|line| {
            line.split_once(": u16 = ")?
                .1
                .strip_suffix(';')?
                .parse::<u16>()
                .ok()
        }));
    }
    levels.sort_unstable();
    levels.dedup_by(|level, previous| level == previous && *level <= LAST_LEVEL_OF_BOTH);
    assert_eq!(levels, Vec::from_iter(2..=app_rules::LEVEL_NEWEST));
}

#[test]
fn openraft_is_named_in_one_folder_only() {
    let raft = root().join("grid/src/raft");
    // The async runtime counts as part of the platform.
    let platform = root().join("grid/src/platform");
    for folder in crates() {
        for path in sources(&root().join(folder).join("src")) {
            let text = fs::read_to_string(&path).expect("a source file");
            let named = text
                .lines()
                .any(|line| line.contains("openraft") && !line.trim_start().starts_with("//"));
            assert!(
                !named
                    || path.ends_with("process/logging.rs")
                    || path.starts_with(&raft)
                    || path.starts_with(&platform),
                "{} names openraft",
                path.display()
            );
        }
    }
}

/// Readings of a machine's wall clock, in Rust and in SQL that compares or subtracts.
const WALL_CLOCK_READINGS: [&str; 9] = [
    "SystemTime::now",
    "Timestamp::now",
    "ZonedDateTime::now",
    "wall_now(",
    "wall_clock(",
    "< now() ",
    "<= now()",
    "now() - $",
    "FROM now()",
];

/// The files and folders that may read it, and why.
const WALL_CLOCK_READERS: [(&str, &str); 9] = [
    (
        "grid/src/platform grid/src/time.rs grid/src/clock grid/src/cluster/gossip.rs",
        "the nodes' clocks make the grid's time",
    ),
    (
        "grid/src/node/components.rs grid/src/client/admin.rs grid/src/client/gateway_clock.rs",
        "the doctor compares the clocks",
    ),
    (
        "gateway/src/auth/audit.rs cli/platform/src/telemetry/otlp/encoding.rs",
        "logs and traces have the machine's time",
    ),
    (
        "cli/platform/src/security/certs.rs cli/platform/src/telemetry/process_gauges.rs",
        "TLS checks certificates by that clock",
    ),
    (
        "apps/integrations/tickets",
        "a pass says when it was made, which decides nothing",
    ),
    (
        "cli/platform/src/commands/units/dev/sources.rs",
        "it compares files' dates",
    ),
    (
        "apps/sql/src/ended/tables.rs data-pump/src/schema/sizes.rs data-pump/src/archive/safeguards.rs",
        "the database measures the age of its own rows",
    ),
    (
        "data-pump/src/unit_views/mod.rs",
        "a view is read without the grid",
    ),
    (
        "client sdk benches testing tests",
        "these run outside the grid's processes",
    ),
];

#[test]
fn only_the_listed_files_read_a_wall_clock() {
    let mut unused: Vec<&str> = WALL_CLOCK_READERS
        .iter()
        .flat_map(|(places, _)| places.split(' '))
        .collect();
    let allowed = unused.clone();
    let mut readers = Vec::new();
    for path in crates()
        .iter()
        .flat_map(|folder| sources(&root().join(folder).join("src")))
    {
        let text = fs::read_to_string(&path).expect("a source file");
        let code = text
            .split("#[cfg(test)]\nmod tests {")
            .next()
            .unwrap_or_default();
        let file = path.strip_prefix(root()).expect("in the workspace");
        let is_test = file
            .iter()
            .skip(1)
            .any(|name| name == "tests" || name == "tests.rs");
        let mut lines = code
            .lines()
            .filter(|line| !line.trim_start().starts_with("//"));
        assert!(
            is_test || !code.contains("Validation::new(") || code.contains("validate_exp = false"),
            "in {file:?}, jsonwebtoken checks a token's expiry by the machine's clock"
        );
        if !is_test
            && lines.any(|line| {
                WALL_CLOCK_READINGS
                    .iter()
                    .any(|reading| line.contains(reading))
            })
        {
            unused.retain(|place| !file.starts_with(place));
            readers.extend(
                allowed
                    .iter()
                    .all(|place| !file.starts_with(place))
                    .then(|| file.to_owned()),
            );
        }
    }
    assert!(readers.is_empty(), "use `grid::time` in {readers:?}");
    unused.retain(|place| place.contains('/'));
    assert!(unused.is_empty(), "these need no exception: {unused:?}");
}

#[test]
fn a_file_holds_one_idea_and_says_which() {
    for folder in crates() {
        for path in sources(&root().join(folder).join("src")) {
            let text = fs::read_to_string(&path).expect("a source file");
            let code = text.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
            let lines = code.lines().count();
            assert!(
                lines <= FILE_LINES_MAX,
                "{} has {lines} lines",
                path.display()
            );
            assert!(
                text.starts_with("//!"),
                "{} does not open with its purpose",
                path.display()
            );
        }
    }
}

#[test]
fn tests_that_the_documents_name_exist() {
    let text = fs::read_to_string(root().join("docs/development/testing.md")).expect("a document");
    let table = text.split("\n## Faults and their tests").nth(1);
    let quoted = table
        .expect("the table of faults")
        .split('`')
        .skip(1)
        .step_by(2);
    let is_a_name =
        |word: &&str| word.matches('_').count() > 2 && !word.contains([' ', '-', '/', '.']);
    let names: Vec<&str> = quoted.filter(is_a_name).collect();
    assert!(names.len() > 30, "{names:?}");
    let own = [
        "grid",
        "cli",
        "tests",
        "apps",
        "gateway",
        "data-pump",
        "processing-unit",
        "benches",
    ];
    let own = own.map(|part| root().join(part));
    let code: String = own
        .iter()
        .flat_map(|folder| sources(folder))
        .map(|file| fs::read_to_string(file).expect("text"))
        .collect();
    for name in names {
        assert!(
            code.contains(&format!("fn {name}(")),
            "there is no test {name}"
        );
    }
}

/// The gateway cannot depend on `web`, so each has its own rule for which files are pages.
#[test]
fn the_embedded_pages_are_those_that_the_gateway_reads_from_their_folder() {
    for (folder, files) in [("web", web::FILES), ("apps/web", app_web::FILES)] {
        let read = gateway::WebFiles::read(&root().join(folder)).expect("the pages");
        assert_eq!(gateway::WebFiles::embedded(files), read);
    }
}

#[test]
fn imports_resolve_in_the_checkout_and_among_the_served_files() {
    fn imports(script: &str) -> impl Iterator<Item = &str> {
        script
            .split('"')
            .filter(|text| text.starts_with('.') && text.contains('/') && text.ends_with(".js"))
    }
    let served = gateway::WebFiles::embedded(&[web::FILES, app_web::FILES].concat());
    let mut checked = 0;
    for (path, script) in app_web::FILES
        .iter()
        .filter(|(path, _)| path.ends_with(".js"))
    {
        let (folder, name) = path.rsplit_once('/').expect("a folder");
        for (written, flat) in imports(script).zip(imports(served.text(name))) {
            let target = root().join("apps/web").join(folder).join(written);
            assert!(
                target.exists() || target.with_extension("d.ts").exists(),
                "{path} imports {written}"
            );
            assert_eq!(
                flat.strip_prefix("./"),
                written.rsplit('/').next(),
                "{path}"
            );
            checked += 1;
        }
    }
    assert!(checked > 1_000, "only {checked} imports were found");
}

/// The most files of one crate that may import each other in a circle.
const CIRCLE_FILES_MAX: usize = 9;

/// Expands `a::{b, c::d}` into `a::b` and `a::c::d`.
fn single_paths(tree: &str) -> Vec<String> {
    let Some((start, rest)) = tree.split_once('{') else {
        return vec![tree.split(" as ").next().unwrap_or(tree).trim().to_owned()];
    };
    let mut depth = 0;
    let parts = rest
        .trim_end()
        .strip_suffix('}')
        .unwrap_or(rest)
        .split(|letter| {
            depth += i32::from(letter == '{') - i32::from(letter == '}');
            letter == ',' && depth == 0
        });
    let parts = parts.map(str::trim).filter(|part| !part.is_empty());
    parts
        .flat_map(|part| single_paths(&format!("{}{part}", start.trim())))
        .collect()
}

/// The modules of a crate, each with the paths of its `use` declarations, and whether those are re-exports. Tests are left out.
fn imports(folder: &Path) -> BTreeMap<String, Vec<(String, bool)>> {
    let mut modules = BTreeMap::new();
    for path in sources(folder) {
        let name = path
            .strip_prefix(folder)
            .expect("inside")
            .with_extension("");
        let name = name
            .to_string_lossy()
            .trim_end_matches("/mod")
            .replace('/', "::");
        let text = fs::read_to_string(&path).expect("a source file");
        let code = text
            .split("#[cfg(test)]\nmod tests {")
            .next()
            .unwrap_or_default();
        let mut used = Vec::new();
        for (at, _) in code.match_indices("use ") {
            let before = code[..at].rsplit('\n').next().unwrap_or_default().trim();
            let tree = code[at + 4..].split(';').next().unwrap_or_default();
            if before.is_empty() || (before.starts_with("pub") && !before.contains(' ')) {
                used.extend(
                    single_paths(tree)
                        .iter()
                        .map(|path| (absolute(&name, path), !before.is_empty())),
                );
            }
        }
        if !["lib", "main"].contains(&name.as_str())
            && !name.contains("test")
            && !name.contains("fuzzing")
        {
            modules.insert(name, used);
        }
    }
    modules
}

/// A path from the crate's root, given the module in which it is written.
fn absolute(module: &str, path: &str) -> String {
    match path.split_once("::") {
        Some(("crate", rest)) => rest.to_owned(),
        Some(("self", rest)) => absolute(module, rest),
        Some(("super", rest)) => absolute(
            module.rsplit_once("::").map_or("", |(parent, _)| parent),
            rest,
        ),
        _ if module.is_empty() => path.to_owned(),
        _ => format!("{module}::{path}"),
    }
}

/// The module that defines an imported item. Named re-exports are followed.
fn definer<'a>(
    modules: &'a BTreeMap<String, Vec<(String, bool)>>,
    path: &str,
) -> Option<&'a String> {
    let (mut path, mut seen) = (path, BTreeSet::new());
    // Paths into other crates can lead back to their start.
    while seen.insert(path) {
        let (parent, item) = path.rsplit_once("::")?;
        let Some((module, used)) = modules.get_key_value(parent) else {
            path = parent;
            continue;
        };
        let is_source = |(other, is_public): &&(String, bool)| {
            *is_public && other != path && other.ends_with(&format!("::{item}"))
        };
        match used.iter().find(is_source) {
            Some((source, _)) => path = source,
            // The import of a whole module says nothing about the items that are used.
            None => return (item != "self" && !modules.contains_key(path)).then_some(module),
        }
    }
    None
}

#[test]
fn no_large_group_of_files_imports_each_other() {
    for folder in crates() {
        let modules = imports(&root().join(&folder).join("src"));
        let edges: BTreeMap<&String, Vec<&String>> = (modules.iter())
            .map(|(module, used)| {
                let imported = used.iter().filter(|(path, is_public)| {
                    !is_public || !path.starts_with(&format!("{module}::"))
                });
                (
                    module,
                    imported
                        .filter_map(|(path, _)| definer(&modules, path))
                        .collect(),
                )
            })
            .collect();
        let reached_from = |module| {
            let (mut reached, mut next) = (BTreeSet::new(), vec![module]);
            while let Some(module) = next.pop() {
                next.extend(edges[module].iter().filter(|other| reached.insert(**other)));
            }
            (module, reached)
        };
        let reach: BTreeMap<&String, BTreeSet<&String>> =
            modules.keys().map(reached_from).collect();
        for (module, reached) in &reach {
            let circle: Vec<_> = reached
                .iter()
                .filter(|other| reach[*other].contains(module))
                .collect();
            assert!(circle.len() <= CIRCLE_FILES_MAX, "{folder}: {circle:?}");
        }
    }
}
