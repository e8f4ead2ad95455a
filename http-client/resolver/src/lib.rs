//! Looks up host names with the system's resolver, whose calls block and cannot be cancelled.
//!
//! On tokio's blocking pool, each caller that times out would leave a thread behind, until file I/O finds none. Here all callers
//! share one lookup per name. It runs on its own thread, which no shutdown waits for.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;

/// The most names that are looked up at once. Lookups of further names fail.
const LOOKUPS_MAX: usize = 256;
/// The most peers whose addresses are remembered. A new peer then displaces another.
const PEERS_MAX: usize = 4_096;
/// How long a peer's lookup may take before its last known addresses are used.
const PEER_WAIT: Duration = Duration::from_millis(250);

/// Holds `None` until the lookup ends.
type Lookup = watch::Receiver<Option<Result<Vec<SocketAddr>, String>>>;

static LOOKUPS: Mutex<BTreeMap<String, Lookup>> = Mutex::new(BTreeMap::new());
static PEERS: Mutex<BTreeMap<String, Peer>> = Mutex::new(BTreeMap::new());

#[derive(Default)]
struct Peer {
    /// The result of the last successful lookup, even if it came too late for its caller.
    addresses: Vec<SocketAddr>,
    has_warned: bool,
}

/// The current addresses of a host. The caller sets the timeout.
///
/// For a library that resolves names itself, call this first: the library then starts no lookup while the name server stalls.
///
/// # Errors
/// The name does not resolve, or too many lookups are running.
pub async fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    let host = host.trim_matches(['[', ']']);
    match host.parse::<IpAddr>() {
        Ok(ip) => Ok(vec![SocketAddr::new(ip, port)]),
        Err(_) => look_up(&format!("{host}:{port}")).await,
    }
}

/// Resolves `host:port`, and falls back to its last known addresses if the lookup fails or is slow. Those may belong to another
/// machine by now, so the caller must check the identity of the peer.
///
/// # Errors
/// As [`resolve`], if the name has never resolved.
pub async fn resolve_peer(address: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = address.parse() {
        return Ok(vec![address]);
    }
    let known = last_known(address);
    if known.is_empty() {
        return look_up(address).await;
    }
    let found = tokio::time::timeout(PEER_WAIT, look_up(address)).await;
    let found = found.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    if let Some(peer) = PEERS.lock().get_mut(address)
        && !std::mem::replace(&mut peer.has_warned, found.is_err())
        && let Err(error) = &found
    {
        tracing::warn!(address, %error, "a node's name does not resolve, so its last known address is used; if the node is running, check the name server");
    }
    Ok(found.unwrap_or(known))
}

/// Also registers the peer, so that its lookups are remembered.
fn last_known(address: &str) -> Vec<SocketAddr> {
    let mut peers = PEERS.lock();
    if peers.len() >= PEERS_MAX && !peers.contains_key(address) {
        peers.pop_first();
    }
    peers
        .entry(address.to_owned())
        .or_default()
        .addresses
        .clone()
}

async fn look_up(address: &str) -> io::Result<Vec<SocketAddr>> {
    let mut lookup = join_or_start(address)?;
    loop {
        if let Some(found) = lookup.borrow().clone() {
            return found.map_err(io::Error::other);
        }
        lookup.changed().await.map_err(io::Error::other)?;
    }
}

fn join_or_start(address: &str) -> io::Result<Lookup> {
    let mut lookups = LOOKUPS.lock();
    if let Some(running) = lookups.get(address) {
        return Ok(running.clone());
    }
    if lookups.len() >= LOOKUPS_MAX {
        return Err(io::Error::other(
            "too many name lookups are waiting: check the name server",
        ));
    }
    let (result, lookup) = watch::channel(None);
    let name = address.to_owned();
    let thread = std::thread::Builder::new().name("resolver".to_owned());
    thread.spawn(move || {
        let found = name.to_socket_addrs().map(Vec::from_iter);
        if let (Ok(addresses), Some(peer)) = (&found, PEERS.lock().get_mut(&name)) {
            peer.addresses.clone_from(addresses);
        }
        LOOKUPS.lock().remove(&name);
        result.send_replace(Some(found.map_err(|error| error.to_string())));
    })?;
    lookups.insert(address.to_owned(), lookup.clone());
    Ok(lookup)
}
