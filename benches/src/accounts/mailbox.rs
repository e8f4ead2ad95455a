//! An SMTP server that receives the grid's emails. It stores nothing, and passes each login code to the task that waits for it.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::StreamExt;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio_util::codec::{FramedRead, LinesCodec, LinesCodecError};

/// A client that sends a longer line is disconnected.
const LINE_BYTES_MAX: usize = 8_192;
const CODE_DIGITS: usize = 6;

/// Runs until the program exits.
#[derive(Debug)]
pub(super) struct Mailbox {
    address: SocketAddr,
    /// The registrations in progress, by email address.
    waiting: Mutex<BTreeMap<String, oneshot::Sender<String>>>,
}

impl Mailbox {
    /// Listens on the loopback address only.
    pub(super) async fn start(port: u16) -> io::Result<Arc<Self>> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        let mailbox = Arc::new(Self {
            address: listener.local_addr()?,
            waiting: Mutex::default(),
        });
        let serving = Arc::clone(&mailbox);
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let mailbox = Arc::clone(&serving);
                // Errors can be ignored: the sender retries after a broken connection.
                tokio::spawn(async move { drop(mailbox.serve(socket).await) });
            }
        });
        Ok(mailbox)
    }

    pub(super) const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Subscribes to the next code for an address. Call it before requesting the code, because the email may arrive before the
    /// response.
    pub(super) fn expect(&self, to: &str) -> oneshot::Receiver<String> {
        let (sender, receiver) = oneshot::channel();
        self.waiting().insert(to.to_owned(), sender);
        receiver
    }

    pub(super) fn forget(&self, to: &str) {
        self.waiting().remove(to);
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<String, oneshot::Sender<String>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn serve(&self, socket: TcpStream) -> Result<(), LinesCodecError> {
        socket.set_nodelay(true)?;
        let (reading, mut writing) = socket.into_split();
        let mut lines = FramedRead::new(reading, LinesCodec::new_with_max_length(LINE_BYTES_MAX));
        writing.write_all(b"220 grid-load\r\n").await?;
        let mut to = String::new();
        while let Some(line) = lines.next().await.transpose()? {
            let verb = line.get(..4).unwrap_or_default().to_ascii_uppercase();
            match verb.as_str() {
                "EHLO" => {
                    writing
                        .write_all(b"250-grid-load\r\n250 8BITMIME\r\n")
                        .await?;
                    continue;
                }
                "RCPT" => to = line.split(['<', '>']).nth(1).unwrap_or_default().to_owned(),
                "DATA" => {
                    writing.write_all(b"354 Continue\r\n").await?;
                    let mut code = None;
                    loop {
                        match lines.next().await.transpose()? {
                            None => return Ok(()),
                            Some(line) if line == "." => break,
                            Some(line) => code = code.or_else(|| code_in_subject(&line)),
                        }
                    }
                    if let Some(code) = code
                        && let Some(waiting) = self.waiting().remove(&to)
                    {
                        drop(waiting.send(code));
                    }
                }
                "QUIT" => return Ok(writing.write_all(b"221 Bye\r\n").await?),
                _ => {}
            }
            writing.write_all(b"250 OK\r\n").await?;
        }
        Ok(())
    }
}

/// Extracts the code from the built-in English subject, which needs no decoding.
fn code_in_subject(line: &str) -> Option<String> {
    let mut words = line.strip_prefix("Subject:")?.split_whitespace();
    let is_code =
        |word: &&str| word.len() == CODE_DIGITS && word.bytes().all(|byte| byte.is_ascii_digit());
    words.find(is_code).map(str::to_owned)
}
