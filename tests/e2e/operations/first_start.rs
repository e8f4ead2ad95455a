//! `./up` on a machine that lacks tools, and the properties of the program that it builds.

use std::process::Command;

/// The output of a script in the checkout, with standard error in its place among standard output.
fn bash(script: &str) -> String {
    let folder = tempfile::tempdir().expect("temporary directory");
    let output = Command::new("bash")
        .args(["-c", &format!("exec 2>&1\n{script}")])
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .env("SCRATCH", folder.path())
        .output();
    String::from_utf8(output.expect("bash").stdout).expect("text")
}

/// Runs a copy of `./up` as a plain user without `make`, MediaMTX or micromamba. `sudo`, `cargo` and `grid` only print their calls.
fn up(arguments: &str) -> String {
    bash(&format!(
        r#"cp -r up scripts "$SCRATCH" && cd "$SCRATCH" && mkdir -p bin target/debug || exit
        for real in awk bash dirname getconf grep nproc sed; do ln -s "$(command -v $real)" bin; done
        for fake in bin/{{apt-get,cargo,cc,id,sudo}} target/debug/grid; do
            printf '#!/bin/sh\necho "ran ${{0##*/}} $*"\n' >$fake && chmod +x $fake
        done
        env -i PATH="$PWD/bin" DATABASE_URL=unused ./up {arguments}"#
    ))
}

#[test]
fn the_quick_start_needs_no_installation_and_says_how_to_get_video() {
    let output = up("--quick --showcase --port 0");
    let (before, build) = output.split_once("ran cargo").expect(&output);
    assert!(before.contains("https://mediamtx.org"), "{output}");
    assert!(before.contains("The quick build takes about"), "{output}");
    assert!(!before.contains("sudo"), "{output}");
    let rest = "--features quick\nran grid up --showcase --port 0\n";
    assert!(build.ends_with(rest), "{output}");
}

#[test]
fn packages_are_listed_before_sudo_and_no_install_never_calls_it() {
    let output = up("");
    let (before, _) = output.split_once("ran sudo").expect(&output);
    assert!(before.contains("apt-get install make"), "{output}");

    let output = up("--no-install");
    assert!(output.contains("The build needs make"), "{output}");
    assert!(!output.contains("ran "), "{output}");
}

#[test]
fn the_number_of_compilers_fits_the_cores_and_the_memory() {
    for (cores, gib, compilers) in [(8, 2, 1), (8, 7, 2), (8, 9, 3), (16, 16, 10), (2, 24, 2)] {
        let script = format!(". scripts/build.sh; compilers_for {cores} {} 3", gib << 10);
        assert_eq!(bash(&script), format!("{compilers}\n"), "{gib} GiB");
    }
}

/// `cargo install` reads no configuration file of the checkout.
#[cfg(all(target_os = "linux", feature = "jemalloc"))]
#[test]
fn the_program_itself_carries_the_allocator_options() {
    let mut grid = crate::support::grid_command();
    let grid = grid.env("_RJEM_MALLOC_CONF", "confirm_conf:true");
    let output = grid.arg("--version").output().expect("grid runs");
    let sources = String::from_utf8_lossy(&output.stderr);
    let expected = r#"global variable malloc_conf): "thp:always,max_background_threads:1""#;
    assert!(sources.contains(expected), "{sources}");
}

#[test]
fn the_program_names_its_version_commit_and_feature_level() {
    let output = crate::support::grid_command().arg("--version").output();
    let printed = String::from_utf8(output.expect("grid runs").stdout).expect("text");
    let (version, commit) = (env!("CARGO_PKG_VERSION"), env!("BUILT_FROM_COMMIT"));
    let level = processing_unit::LEVEL_NEWEST;
    let expected = format!("grid {version} (commit {commit}, feature level {level})\n");
    assert_eq!(printed, expected);
}
