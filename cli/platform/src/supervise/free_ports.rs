//! Finds free ports outside the ephemeral range.
//!
//! The kernel may reuse an ephemeral port (bound as port 0) as soon as it is released. An outgoing connection could take it
//! before a node listens there, or while the node restarts. So ports are chosen below the ephemeral range, if the system reports
//! that range.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

/// The lowest port tried, which is above the default ports of most servers.
const LOWEST: u16 = 20_000;
/// With fewer ports than this below the ephemeral range, ephemeral ports are used.
const RANGE_PORTS_MIN: usize = 1_000;

/// Finds `count` distinct free ports. They are not reserved, so another process may take them, but two calls in one process do
/// not collide.
///
/// # Errors
/// If there are not enough free ports.
pub fn free_ports(count: usize) -> io::Result<Vec<u16>> {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    let range = quiet_range().unwrap_or(0..0);
    let mut bound: Vec<TcpListener> = Vec::new();
    for _ in range.clone() {
        if bound.len() == count {
            break;
        }
        let tried = TRIED.fetch_add(1, Ordering::Relaxed);
        let port = nth_port(&range, std::process::id(), tried);
        bound.extend(TcpListener::bind((Ipv4Addr::LOCALHOST, port)));
    }
    while bound.len() < count {
        let any = TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
        bound.push(any.map_err(|error| {
            io::Error::new(error.kind(), format!("there is no free port: {error}"))
        })?);
    }
    bound
        .iter()
        .map(|listener| Ok(listener.local_addr()?.port()))
        .collect()
}

/// The ports below the ephemeral range; `None` if that range is unknown or leaves too few.
fn quiet_range() -> Option<Range<u16>> {
    let own = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").ok()?;
    let first = own.split_whitespace().next()?.parse().ok()?;
    Some(LOWEST..first).filter(|range| range.len() >= RANGE_PORTS_MIN)
}

/// The nth port that a process tries. Processes start far apart, even with consecutive PIDs, and then count up (Fibonacci
/// hashing: Knuth, The Art of Computer Programming, vol. 3, 6.4).
fn nth_port(range: &Range<u16>, process: u32, nth: u32) -> u16 {
    const GOLDEN: u32 = 2_654_435_769;
    let size = u64::from(range.end - range.start);
    let begin = (u64::from(process.wrapping_mul(GOLDEN)) * size) >> 32;
    let offset = (begin + u64::from(nth)) % size;
    range.start + u16::try_from(offset).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_ports_are_unique_across_calls_and_outside_the_ephemeral_range() {
        let mut ports = free_ports(16).expect("free ports");
        ports.extend(free_ports(16).expect("free ports"));
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 32);
        if let Some(range) = quiet_range() {
            assert!(ports.iter().all(|port| range.contains(port)), "{ports:?}");
        }
    }

    #[test]
    fn consecutive_process_ids_start_at_distant_ports() {
        let range = 20_000..32_768;
        let mut begins: Vec<u16> = (4_000..4_020)
            .map(|process| nth_port(&range, process, 0))
            .collect();
        begins.sort_unstable();
        assert!(begins.windows(2).all(|pair| pair[1] - pair[0] > 200));
        assert!(begins.iter().all(|port| range.contains(port)));
        assert!(range.contains(&nth_port(&range, 4_000, 50_000)));
    }
}
