//! Detects changes of a project's source files.
//!
//! It polls by path. Unlike file notifications, that survives editors that replace a file, and works on mounted folders.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use cli_shared::failure::Failure;

const POLL_INTERVAL: Duration = Duration::from_millis(150);
/// The most files and folders that one scan visits.
const ENTRIES_MAX: usize = 20_000;
/// A folder with one of these files belongs to a build tool or a grid.
const FOREIGN_MARKS: [&str; 2] = ["CACHEDIR.TAG", "grid.json"];

/// A file's modification time, length and inode.
type Stamp = (SystemTime, u64, u64);

fn stamp(path: PathBuf) -> Option<(PathBuf, Stamp)> {
    let file = fs::metadata(&path).ok()?;
    Some((path, (file.modified().ok()?, file.len(), file.ino())))
}

pub(super) struct Sources {
    project: PathBuf,
    /// The inputs of the last successful build, with included files and path dependencies.
    inputs: Vec<PathBuf>,
    stamps: BTreeMap<PathBuf, Stamp>,
    stamped_at: SystemTime,
}

impl Sources {
    pub(super) fn new(project: &Path) -> Result<Self, Failure> {
        let mut sources = Self {
            project: project.to_owned(),
            inputs: Vec::new(),
            stamps: BTreeMap::new(),
            stamped_at: SystemTime::now(),
        };
        sources.rescan()?;
        Ok(sources)
    }

    /// Also watches these files. One that was saved during the build counts as changed.
    pub(super) fn set_inputs(&mut self, inputs: Vec<PathBuf>) {
        for (path, stamp) in inputs.iter().cloned().filter_map(stamp) {
            if stamp.0 <= self.stamped_at {
                self.stamps.entry(path).or_insert(stamp);
            }
        }
        self.inputs = inputs;
    }

    /// Returns whether a file has changed since the last scan.
    fn rescan(&mut self) -> Result<bool, Failure> {
        self.stamped_at = SystemTime::now();
        let (mut files, mut folders) = (self.inputs.clone(), vec![self.project.clone()]);
        let mut visited = 0;
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                visited += 1;
                if visited > ENTRIES_MAX {
                    return Err(Failure::Usage(format!(
                        "{} has more than {ENTRIES_MAX} files: give the unit a folder of its own",
                        self.project.display()
                    )));
                }
                let (path, name) = (entry.path(), entry.file_name());
                let name = name.to_string_lossy();
                if (name.starts_with('.') && name != ".cargo") || name == "node_modules" {
                    continue;
                }
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    let is_foreign = FOREIGN_MARKS.iter().any(|mark| path.join(mark).exists());
                    folders.extend((!is_foreign && name != "target").then_some(path));
                } else if name.ends_with(".rs") || name.ends_with(".toml") {
                    files.push(path);
                }
            }
        }
        let stamps: BTreeMap<_, _> = files.into_iter().filter_map(stamp).collect();
        let has_changed = stamps != self.stamps;
        self.stamps = stamps;
        Ok(has_changed)
    }

    /// Waits for a change, and then for a pause, because one save may take several steps.
    pub(super) async fn changed(&mut self) -> Result<(), Failure> {
        for awaited in [true, false] {
            loop {
                tokio::time::sleep(POLL_INTERVAL).await;
                if self.rescan()? == awaited {
                    break;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_way_to_save_is_a_change_but_other_files_are_not() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let write = |name: &str, text: &str| {
            fs::create_dir_all(path(name).parent().unwrap()).unwrap();
            fs::write(path(name), text).unwrap();
        };
        write("src/lib.rs", "1");
        let mut sources = Sources::new(folder.path()).unwrap();
        let others = "src/.lib.rs.swp src/.#lib.rs src/lib.rs~ src/4913 target/out.rs unit.d.ts \
                      Cargo.lock data/grid.json data/node.toml words.txt";
        for name in others.split(' ') {
            write(name, "");
        }
        assert!(!sources.rescan().unwrap());

        for text in ["2", "3"] {
            write("src/lib.rs.tmp", text);
            fs::rename(path("src/lib.rs.tmp"), path("src/lib.rs")).unwrap();
            assert!(sources.rescan().unwrap());
        }
        fs::remove_dir_all(path("src")).unwrap();
        assert!(sources.rescan().unwrap());
        sources.set_inputs(vec![path("words.txt")]);
        assert!(!sources.rescan().unwrap());
        for name in ["src/lib.rs", ".cargo/config.toml", "words.txt"] {
            write(name, "4");
            assert!(sources.rescan().unwrap(), "{name}");
        }
    }
}
