//! A proxy between the nodes and PostgreSQL that understands enough of the protocol to stop a transaction
//! of the pump at a chosen point, and to say which process it belongs to.
//!
//! It listens on a socket file, so that the kernel names the process at the other end of a connection.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{oneshot, watch};

/// The number in the names of PostgreSQL's sockets.
const PORT: u16 = 5432;
/// The request code with which a client asks for TLS.
const SSL_REQUEST: u32 = 80_877_103;
/// A longer message means that the proxy has misparsed the stream.
const MESSAGE_BYTES_MAX: usize = 256 << 20;

/// Where a transaction is stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StopPoint {
    /// `BEGIN` has not reached the server.
    BeforeBegin,
    /// The rows have reached the server, and `COMMIT` has not.
    AfterRows,
    /// The server has committed, and its answer has not reached the node.
    AfterCommit,
}

/// A transaction that is stopped. Dropping it ends its connection.
#[derive(Debug)]
pub(crate) struct StoppedTransaction {
    /// The process that owns the transaction.
    pub(crate) pid: i32,
    /// Dropping this closes the connection.
    _connection: oneshot::Sender<()>,
}

#[derive(Debug)]
struct Trap {
    point: StopPoint,
    caught: oneshot::Sender<StoppedTransaction>,
}

#[derive(Debug)]
struct Shared {
    upstream: PathBuf,
    trap: Mutex<Option<Trap>>,
    /// Whether connections are let through.
    open: watch::Sender<bool>,
}

impl Shared {
    /// Stops the transaction if the trap is set for this point, and waits until its connection should close.
    async fn pass(&self, point: StopPoint, pid: i32) -> bool {
        let trap = {
            let mut trap = self.trap.lock().expect("not poisoned");
            trap.take_if(|trap| trap.point == point)
        };
        let Some(trap) = trap else { return true };
        let (connection, ended) = oneshot::channel();
        let caught = StoppedTransaction {
            pid,
            _connection: connection,
        };
        if trap.caught.send(caught).is_ok() {
            // The signal is that the sender is dropped.
            let _ = ended.await;
        }
        false
    }

    fn is_set(&self, point: StopPoint) -> bool {
        let trap = self.trap.lock().expect("not poisoned");
        trap.as_ref().is_some_and(|trap| trap.point == point)
    }
}

/// The proxy, and its folder.
pub(crate) struct SqlProxy {
    folder: tempfile::TempDir,
    shared: Arc<Shared>,
}

impl SqlProxy {
    /// Starts a proxy for the server whose socket is in the folder `upstream`.
    pub(crate) fn in_front_of(upstream: &Path) -> Self {
        let folder = tempfile::tempdir().expect("temporary directory");
        let shared = Arc::new(Shared {
            upstream: upstream.join(format!(".s.PGSQL.{PORT}")),
            trap: Mutex::default(),
            open: watch::Sender::new(true),
        });
        let socket = folder.path().join(format!(".s.PGSQL.{PORT}"));
        let listener = UnixListener::bind(socket).expect("a socket");
        let serving = Arc::clone(&shared);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serve(client, Arc::clone(&serving)));
            }
        });
        Self { folder, shared }
    }

    /// The URL of a database behind the proxy.
    pub(crate) fn url(&self, user: &str, database: &str) -> String {
        let host = self.folder.path().display();
        format!("postgres://{user}@localhost:{PORT}/{database}?host={host}")
    }

    /// Stops the next transaction of a pump that comes to a point.
    pub(crate) fn stop_at(&self, point: StopPoint) -> oneshot::Receiver<StoppedTransaction> {
        let (caught, receiver) = oneshot::channel();
        *self.shared.trap.lock().expect("not poisoned") = Some(Trap { point, caught });
        receiver
    }

    /// Ends all connections, and lets none through until it is open again.
    pub(crate) fn set_open(&self, open: bool) {
        self.shared.open.send_replace(open);
    }
}

async fn serve(client: UnixStream, shared: Arc<Shared>) {
    let mut open = shared.open.subscribe();
    if !*open.borrow() {
        return;
    }
    let peer = client.peer_cred().ok().and_then(|peer| peer.pid());
    let Ok(server) = UnixStream::connect(&shared.upstream).await else {
        return;
    };
    let (client_read, client_write) = client.into_split();
    let (server_read, server_write) = server.into_split();
    let (expected, expecting) = watch::channel(false);
    let pid = peer.unwrap_or(0);
    tokio::select! {
        // Both directions end when either side closes, or the proxy does.
        _ = forward_requests(client_read, server_write, &shared, pid, expected) => {}
        _ = forward_responses(server_read, client_write, &shared, pid, expecting) => {}
        _ = open.wait_for(|open| !open) => {}
    }
}

/// Reads a message's tag and body.
async fn read_message(from: &mut OwnedReadHalf) -> Option<(u8, Vec<u8>)> {
    let tag = from.read_u8().await.ok()?;
    let body = read_body(from).await?;
    Some((tag, body))
}

async fn read_body(from: &mut OwnedReadHalf) -> Option<Vec<u8>> {
    let length = usize::try_from(from.read_u32().await.ok()?).ok()?;
    assert!((4..MESSAGE_BYTES_MAX).contains(&length), "{length} bytes");
    let mut body = vec![0; length - 4];
    from.read_exact(&mut body).await.ok()?;
    Some(body)
}

async fn write_message(to: &mut OwnedWriteHalf, tag: Option<u8>, body: &[u8]) -> Option<()> {
    let mut message = Vec::with_capacity(body.len() + 5);
    message.extend(tag);
    let length = u32::try_from(body.len() + 4).expect("read with a length");
    message.extend(length.to_be_bytes());
    message.extend(body);
    to.write_all(&message).await.ok()
}

/// Splits the bytes at the first NUL.
fn split_text(bytes: &[u8]) -> (&[u8], &[u8]) {
    let end = bytes.iter().position(|byte| *byte == 0);
    let end = end.unwrap_or(bytes.len());
    (&bytes[..end], bytes.get(end + 1..).unwrap_or_default())
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes
        .windows(text.len())
        .any(|window| window == text.as_bytes())
}

/// The state of a node's transaction, derived from its messages.
#[derive(Default)]
struct Transaction {
    /// For each prepared statement's name, whether it writes changes.
    statements: BTreeMap<Vec<u8>, bool>,
    writes_changes: bool,
}

impl Transaction {
    fn read(&mut self, tag: u8, body: &[u8]) {
        match tag {
            b'P' => {
                let (name, rest) = split_text(body);
                let (sql, _) = split_text(rest);
                let writes = contains(sql, "INSERT INTO changes");
                self.statements.insert(name.to_vec(), writes);
            }
            b'B' => {
                let (_, rest) = split_text(body);
                let (name, _) = split_text(rest);
                self.writes_changes |= self.statements.get(name).copied().unwrap_or(false);
            }
            b'Q' if contains(body, "COPY changes") => self.writes_changes = true,
            _ => {}
        }
    }
}

/// From the node to the server.
async fn forward_requests(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    shared: &Shared,
    pid: i32,
    expected: watch::Sender<bool>,
) -> Option<()> {
    let mut startup = read_body(&mut from).await?;
    let code = startup
        .first_chunk::<4>()
        .map(|code| u32::from_be_bytes(*code));
    assert_ne!(
        code,
        Some(SSL_REQUEST),
        "a node must not request TLS over a socket file"
    );
    let is_pump = contains(&startup, "spacegrid-pump");
    write_message(&mut to, None, &startup).await?;
    startup.clear();
    let mut transaction = Transaction::default();
    loop {
        let (tag, body) = read_message(&mut from).await?;
        transaction.read(tag, &body);
        let query = (tag == b'Q').then(|| split_text(&body).0);
        if is_pump && query == Some(b"BEGIN") {
            transaction.writes_changes = false;
            if !shared.pass(StopPoint::BeforeBegin, pid).await {
                return None;
            }
        }
        if is_pump && query == Some(b"COMMIT") && transaction.writes_changes {
            if !shared.pass(StopPoint::AfterRows, pid).await {
                return None;
            }
            if shared.is_set(StopPoint::AfterCommit) {
                expected.send_replace(true);
            }
        }
        write_message(&mut to, Some(tag), &body).await?;
    }
}

/// From the server to the node.
async fn forward_responses(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    shared: &Shared,
    pid: i32,
    expecting: watch::Receiver<bool>,
) -> Option<()> {
    loop {
        let (tag, body) = read_message(&mut from).await?;
        let is_committed = tag == b'C' && split_text(&body).0 == b"COMMIT";
        if is_committed && *expecting.borrow() && !shared.pass(StopPoint::AfterCommit, pid).await {
            return None;
        }
        write_message(&mut to, Some(tag), &body).await?;
    }
}
