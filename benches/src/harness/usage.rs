//! Reads from /proc the CPU time, memory and wake-ups of a local node's process, and the machine's CPU utilisation.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use nix::unistd::{SysconfVar, sysconf};

/// A sample of a process's resource usage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Usage {
    /// Processor time of all its threads, also of those that have ended.
    pub(crate) cpu: Duration,
    pub(crate) resident_kib: u64,
    /// The resident memory without the program's file, whose pages the kernel may evict at any time.
    pub(crate) anonymous_kib: u64,
    /// The voluntary context switches of each thread, by thread ID.
    wakeups: BTreeMap<u64, u64>,
}

impl Usage {
    /// The current usage; `None` if there is no such process.
    pub(crate) fn read(pid: i32) -> Option<Self> {
        let text = |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).ok();
        let threads = std::fs::read_dir(format!("/proc/{pid}/task")).ok()?;
        let wakeups = threads.flatten().filter_map(|thread| {
            // A thread may exit while it is being read.
            let status = std::fs::read_to_string(thread.path().join("status")).ok()?;
            let number = thread.file_name().to_str()?.parse().ok()?;
            Some((number, number_after(&status, "voluntary_ctxt_switches:")?))
        });
        let status = text("status")?;
        Some(Self {
            cpu: cpu_time(&text("stat")?, ticks_per_second()?)?,
            resident_kib: number_after(&status, "VmRSS:")?,
            anonymous_kib: number_after(&status, "RssAnon:")?,
            wakeups: wakeups.collect(),
        })
    }

    /// How often its threads have been woken up since `earlier`, without those that have ended.
    pub(crate) fn wakeups_since(&self, earlier: &Self) -> u64 {
        let since = |(thread, now): (&u64, &u64)| {
            let before = earlier.wakeups.get(thread).copied().unwrap_or(0);
            now.saturating_sub(before)
        };
        self.wakeups.iter().map(since).sum()
    }
}

/// The processor time of each running thread of these nodes, without the threads that write snapshots.
pub(crate) fn foreground_times(pids: &[i32]) -> BTreeMap<PathBuf, Duration> {
    let folders = pids
        .iter()
        .filter_map(|pid| std::fs::read_dir(format!("/proc/{pid}/task")).ok());
    let times = folders.flatten().flatten().filter_map(|thread| {
        let stat = std::fs::read_to_string(thread.path().join("stat")).ok()?;
        let time = cpu_time(&stat, ticks_per_second()?)?;
        (!stat.contains("(background)")).then(|| (thread.path(), time))
    });
    times.collect()
}

/// The machine's cumulative busy and idle CPU time, in ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CpuTimes {
    busy: u64,
    idle: u64,
}

impl CpuTimes {
    /// The current totals; `None` if /proc/stat cannot be read.
    pub(crate) fn read() -> Option<Self> {
        Self::parse(&std::fs::read_to_string("/proc/stat").ok()?)
    }

    fn parse(stat: &str) -> Option<Self> {
        let line = stat.lines().find_map(|line| line.strip_prefix("cpu "))?;
        // user, nice, system, idle, iowait, irq, softirq, steal. The guest times that follow are already included in the first two.
        let ticks = line.split_whitespace().take(8).map(str::parse);
        let ticks: Vec<u64> = ticks.collect::<Result<_, _>>().ok()?;
        let idle = ticks.get(3)? + ticks.get(4)?;
        let busy = ticks.iter().sum::<u64>().saturating_sub(idle);
        Some(Self { busy, idle })
    }

    /// The utilisation of all CPUs since `earlier`, in percent.
    pub(crate) fn busy_percent_since(self, earlier: Self) -> f64 {
        let busy = self.busy.saturating_sub(earlier.busy);
        let all = busy + self.idle.saturating_sub(earlier.idle);
        100.0 * busy as f64 / all.max(1) as f64
    }
}

fn ticks_per_second() -> Option<u64> {
    let ticks = sysconf(SysconfVar::CLK_TCK).ok()??;
    u64::try_from(ticks).ok().filter(|ticks| *ticks > 0)
}

/// The processor time in the text of a process's `stat`.
fn cpu_time(stat: &str, ticks_per_second: u64) -> Option<Duration> {
    // The program's name, in parentheses, may contain any character.
    let (_, fields) = stat.rsplit_once(") ")?;
    let mut fields = fields.split(' ').skip(11);
    let user: u64 = fields.next()?.parse().ok()?;
    let system: u64 = fields.next()?.parse().ok()?;
    let micros = (user + system).saturating_mul(1_000_000) / ticks_per_second;
    Some(Duration::from_micros(micros))
}

fn number_after(text: &str, name: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    line.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_parsed_despite_parentheses_in_the_program_name() {
        let stat = "7 (a) b (c) S 1 7 7 0 -1 4194304 100 0 0 0 250 50 9 9 20 0 6 0 1 2 3";
        assert_eq!(cpu_time(stat, 100), Some(Duration::from_secs(3)));
        assert_eq!(cpu_time("7 (a) S 1", 100), None);
    }

    #[test]
    fn processors_are_idle_while_they_wait_for_a_disk() {
        let read = |line: &str| CpuTimes::parse(&format!("{line}\ncpu0 1 1 1 1 1 1 1 1 1 1"));
        let before = read("cpu  100 0 50 1000 20 0 5 5 60 0").expect("a line");
        let after = read("cpu  160 5 60 1070 50 1 6 18 99 0").expect("a line");
        assert!((after.busy_percent_since(before) - 47.368).abs() < 0.001);
        assert!(before.busy_percent_since(before) < 0.001);
        assert_eq!(read("cpu  100 x"), None);
        assert!(CpuTimes::read().is_some(), "of this machine");
    }

    #[test]
    fn wakeups_of_this_process_grow_and_its_processor_time_never_falls() {
        let pid = i32::try_from(std::process::id()).expect("a number");
        let before = Usage::read(pid).expect("this process exists");
        assert!((1..before.resident_kib).contains(&before.anonymous_kib));
        for _ in 0..20 {
            std::thread::sleep(Duration::from_millis(1));
        }
        let after = Usage::read(pid).expect("this process exists");
        assert!(after.cpu >= before.cpu);
        assert!(after.wakeups_since(&before) >= 20, "one wake-up per sleep");
        assert_eq!(Usage::read(i32::MAX), None);
    }

    #[test]
    fn a_thread_that_has_ended_is_left_out_and_a_new_one_counted_whole() {
        let usage = |wakeups: &[(u64, u64)]| Usage {
            cpu: Duration::ZERO,
            resident_kib: 1,
            anonymous_kib: 1,
            wakeups: wakeups.iter().copied().collect(),
        };
        let before = usage(&[(1, 10), (2, 100)]);
        assert_eq!(usage(&[(1, 15), (3, 4)]).wakeups_since(&before), 9);
    }
}
