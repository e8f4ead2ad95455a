//! The platform implementation that uses the real operating system.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use nix::time::{ClockId, clock_gettime};

use super::Uptime;
pub(crate) use super::runtime::GridRuntime as Runtime;
pub(crate) use tokio::fs::File as AsyncFile;
pub(crate) use tokio::task::spawn_blocking as blocking;

/// The part of the file system's interface that this crate uses.
pub(crate) mod fs {
    pub(crate) use std::fs::{
        File, TryLockError, create_dir_all, read, read_dir, remove_file, rename,
    };
    pub(crate) use std::os::unix::fs::FileExt;
    use std::path::Path;
    use std::time::UNIX_EPOCH;

    use crate::platform::DiskSpace;

    /// Evicts a file's clean pages from the page cache, so that the next read goes to the disk. If the operating system does
    /// not evict them, reads are served from the cache as usual.
    #[cfg(target_os = "linux")]
    pub(crate) fn evict_page_cache(file: &File) {
        use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};

        let advice = PosixFadviseAdvice::POSIX_FADV_DONTNEED;
        if let Err(error) = posix_fadvise(file, 0, 0, advice) {
            tracing::debug!(%error, "a file cannot be evicted from the page cache");
        }
    }

    /// Scrubbing then finds damage on the disk only once the cache has dropped the file. Writes are synced all the same.
    #[cfg(not(target_os = "linux"))]
    pub(crate) fn evict_page_cache(_: &File) {}

    /// The free and total space of the file system that holds `path`; `None` if the operating system does not report it.
    pub(crate) fn disk_space(path: &Path) -> Option<DiskSpace> {
        let found = rustix::fs::statvfs(path).ok()?;
        Some(DiskSpace {
            free_bytes: found.f_bavail.saturating_mul(found.f_frsize),
            total_bytes: found.f_blocks.saturating_mul(found.f_frsize),
        })
    }

    /// Dates a file by the grid's time instead of the machine's clock, for a file that expires.
    pub(crate) fn date_by_grid_time(path: &Path) {
        let now = crate::time::now_utc()
            .try_into()
            .map_err(std::io::Error::other);
        let dated = now.and_then(|now| File::open(path)?.set_modified(now));
        if let Err(error) = dated {
            tracing::debug!(%error, "a file keeps the date of the machine's clock");
        }
    }

    /// When a file was last written, in milliseconds since the Unix epoch.
    pub(crate) fn modified_ms(path: &Path) -> Option<u64> {
        let modified = std::fs::metadata(path).ok()?.modified().ok()?;
        let since = modified.duration_since(UNIX_EPOCH).ok()?;
        u64::try_from(since.as_millis()).ok()
    }
}

pub(crate) mod net {
    use std::io;

    use tokio::net::TcpSocket;
    pub(crate) use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
    pub(crate) use tokio::net::{TcpListener, TcpStream};

    /// A bound socket, in the form that is passed to a node.
    pub(crate) type Listener = std::net::TcpListener;

    /// Registers a bound socket with the tokio runtime.
    pub(crate) fn listen(listener: Listener) -> io::Result<TcpListener> {
        listener.set_nonblocking(true)?;
        TcpListener::from_std(listener)
    }

    /// Connects to the first resolved address that accepts. Returns `NotFound` if the name has never resolved.
    pub(crate) async fn dial(address: &str) -> io::Result<TcpStream> {
        let unresolved =
            |error| io::Error::new(io::ErrorKind::NotFound, format!("{address}: {error}"));
        let mut last = None;
        for address in resolver::resolve_peer(address).await.map_err(unresolved)? {
            let socket = if address.is_ipv4() {
                TcpSocket::new_v4()?
            } else {
                TcpSocket::new_v6()?
            };
            socket.set_nodelay(true)?;
            socket.set_keepalive(true)?;
            match socket.connect(address).await {
                Ok(stream) => return Ok(stream),
                Err(error) => last = Some(error),
            }
        }
        Err(last.unwrap_or_else(|| io::Error::new(io::ErrorKind::NotFound, "no address")))
    }
}

/// Random numbers from the operating system.
pub(crate) mod random {
    pub(crate) use getrandom::{fill, u64};
}

/// The time since the Unix epoch, by the machine's clock.
pub(crate) fn wall_clock() -> Duration {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or(Duration::ZERO)
}

fn read_clock(clock: ClockId) -> Duration {
    // Fails only for a clock that the system lacks.
    clock_gettime(clock).map_or(Duration::ZERO, Duration::from)
}

/// The time since the machine booted, including suspensions.
pub(crate) fn boot_time() -> Duration {
    #[cfg(target_os = "linux")]
    return read_clock(ClockId::CLOCK_BOOTTIME);
    #[cfg(not(target_os = "linux"))]
    read_clock(ClockId::CLOCK_MONOTONIC)
}

/// How long the machine has been suspended, which the monotonic clock has not counted. Only Linux reports it.
pub(crate) fn time_suspended() -> Duration {
    static LONGEST_US: AtomicU64 = AtomicU64::new(0);
    // In this order, a delay between the two readings can only lower the difference.
    let suspended = boot_time().saturating_sub(read_clock(ClockId::CLOCK_MONOTONIC));
    let suspended_us = u64::try_from(suspended.as_micros()).unwrap_or(u64::MAX);
    let longest_us = LONGEST_US.load(Ordering::Relaxed);
    if suspended_us > longest_us {
        LONGEST_US.fetch_max(suspended_us, Ordering::Relaxed);
    }
    Duration::from_micros(suspended_us.max(longest_us))
}

/// The kernel's boot ID, which changes on every boot.
static BOOT: LazyLock<Option<u128>> = LazyLock::new(|| {
    let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    u128::from_str_radix(&id.trim().replace('-', ""), 16).ok()
});
/// The origin of the uptime when the kernel does not report one: the first call in this process.
static FIRST_CALL: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Reads the [`Uptime`] from `/proc`, because the clocks that a process sees can be altered.
pub(crate) fn uptime() -> Uptime {
    let since_boot = || {
        let text = std::fs::read_to_string("/proc/uptime").ok()?;
        let seconds: f64 = text.split_ascii_whitespace().next()?.parse().ok()?;
        let since = Duration::try_from_secs_f64(seconds).ok()?;
        Some((Some((*BOOT)?), since))
    };
    let (boot, since) = since_boot().unwrap_or_else(|| (None, FIRST_CALL.elapsed()));
    Uptime {
        boot,
        ms: super::whole_ms(since),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::fs;

    #[test]
    fn a_disk_has_room_and_a_missing_path_has_none() {
        let found = fs::disk_space(Path::new("/")).expect("the root");
        assert!(found.free_bytes <= found.total_bytes && found.total_bytes > 0);
        assert_eq!(fs::disk_space(Path::new("/nowhere/at/all")), None);
    }
}
