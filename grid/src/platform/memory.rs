//! Measures this process's memory, and finds the tightest limit on it.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, OnceLock};

use rustix::process::{Resource, getrlimit};

use super::{Allocator, MemoryReading};

static ALLOCATOR: OnceLock<Allocator> = OnceLock::new();

/// The limit files of the enclosing control groups that had a limit when the process started.
static CGROUP_LIMITS: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
    let memberships = read_to_string("/proc/self/cgroup").unwrap_or_default();
    cgroup_limit_files(Path::new("/sys/fs/cgroup"), &memberships)
});

/// Lets the nodes of this process count allocated bytes. Otherwise they count resident memory, which may not fall when data is
/// deleted.
pub fn register_allocator(allocator: Allocator) {
    ALLOCATOR.get_or_init(|| allocator);
}

/// Returns freed pages to the operating system now, instead of over the next seconds.
pub(crate) fn release_memory() {
    if let Some(allocator) = ALLOCATOR.get() {
        (allocator.release)();
    }
}

/// `setting_bytes` is 0 if the operator has set no limit.
pub(crate) fn read_memory(setting_bytes: u64) -> MemoryReading {
    let [process, machine] =
        ["/proc/self/status", "/proc/meminfo"].map(|path| read_to_string(path).unwrap_or_default());
    let bytes = |text: &str, name| field(text, name).map(|kib| kib << 10);
    let allocated = ALLOCATOR
        .get()
        .and_then(|allocator| (allocator.allocated_bytes)());
    let resident = bytes(&process, "RssAnon:").or(allocated).unwrap_or(0);
    let mapped = bytes(&process, "VmData:").unwrap_or(resident);
    let code = bytes(&process, "VmSize:")
        .unwrap_or(0)
        .saturating_sub(mapped);
    let cgroup = CGROUP_LIMITS
        .iter()
        .filter_map(|file| cgroup_share(file, resident));
    // Other processes, such as other nodes, may share a control group or machine. Their memory lowers this node's limit.
    let limits = [
        (
            "setting",
            (setting_bytes > 0).then_some(setting_bytes),
            resident,
        ),
        ("cgroup", cgroup.min(), resident),
        ("rlimit", getrlimit(Resource::Data).current, mapped),
        (
            "rlimit",
            getrlimit(Resource::As)
                .current
                .map(|limit| limit.saturating_sub(code)),
            mapped,
        ),
        (
            "machine",
            bytes(&machine, "MemAvailable:").map(|free| free + resident),
            resident,
        ),
    ];
    let known = limits
        .into_iter()
        .filter_map(|(source, limit, charged)| Some((limit?, source, charged)));
    let (limit_bytes, source, charged_bytes) =
        known
            .min()
            .unwrap_or((MemoryReading::UNLIMITED, "none", resident));
    MemoryReading {
        allocated_bytes: allocated.unwrap_or(resident),
        charged_bytes,
        limit_bytes,
        source,
    }
}

/// The number after `name` at the start of a line.
fn field(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

fn cgroup_limit_files(root: &Path, memberships: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for line in memberships.lines() {
        let (mount, group, names) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            // Above `memory.high` the kernel throttles the process, which then misses its heartbeats.
            ["0", "", group] => ("", group, &["memory.max", "memory.high"][..]),
            [_, "memory", group] => ("memory", group, &["memory.limit_in_bytes"][..]),
            _ => continue,
        };
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            files.extend(
                names
                    .iter()
                    .map(|name| root.join(mount).join(group).join(name)),
            );
        }
    }
    files.retain(|file| cgroup_share(file, 0).is_some());
    files
}

/// A control group's limit, less the memory of its other processes. The page cache does not count, since the kernel reclaims it.
fn cgroup_share(limit_file: &Path, own_bytes: u64) -> Option<u64> {
    // Without a limit, version 2 has the text `max`, and version 1 a huge number.
    let limit = field(&read_to_string(limit_file).ok()?, "")
        .filter(|limit| *limit < MemoryReading::UNLIMITED)?;
    let statistics = read_to_string(limit_file.with_file_name("memory.stat")).unwrap_or_default();
    let names: &[&str] = match limit_file.ends_with("memory.limit_in_bytes") {
        false => &[
            "anon ",
            "shmem ",
            "sock ",
            "pagetables ",
            "slab_unreclaimable ",
        ],
        true => &["total_rss ", "total_shmem "],
    };
    let used: u64 = names
        .iter()
        .filter_map(|name| field(&statistics, name))
        .sum();
    Some(limit.saturating_sub(used.saturating_sub(own_bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_of_an_enclosing_cgroup_counts_without_other_processes_and_the_page_cache() {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("pod/node/memory.max", "max\n"),
            ("pod/node/memory.high", "max\n"),
            ("pod/memory.max", "1000\n"),
            ("pod/memory.high", "900\n"),
            (
                "pod/memory.stat",
                "anon_thp 7\nanon 300\nfile 600\nshmem 50\n",
            ),
            ("memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("memory/old/memory.limit_in_bytes", "500\n"),
            ("memory/old/memory.stat", "total_cache 300\ntotal_rss 120\n"),
        ] {
            let path = root.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let files = cgroup_limit_files(root.path(), "0::/pod/node\n4:cpu:/pod\n7:memory:/old\n");
        let shares: Vec<_> = files.iter().map(|file| cgroup_share(file, 100)).collect();
        assert_eq!(shares, [Some(750), Some(650), Some(480)]);
    }
}
