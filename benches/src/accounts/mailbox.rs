//! The mail server that the grid is given. It keeps nothing, and hands each code to whoever waits for it.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::StreamExt;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio_util::codec::{FramedRead, LinesCodec, LinesCodecError};

/// A mailer that sends a longer line is hung up on.
const LINE_BYTES_MAX: usize = 8_192;
const CODE_DIGITS: usize = 6;

/// See the module. It ends with the program.
#[derive(Debug)]
pub(super) struct Mailbox {
    address: SocketAddr,
    /// By mail address; as many as are registering.
    waiting: Mutex<BTreeMap<String, oneshot::Sender<String>>>,
}

impl Mailbox {
    /// Listens on this machine only.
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
                // Whoever hangs up in the middle comes again.
                tokio::spawn(async move { drop(mailbox.serve(socket).await) });
            }
        });
        Ok(mailbox)
    }

    /// Where it listens.
    pub(super) const fn address(&self) -> SocketAddr {
        self.address
    }

    /// The next code for an address. To be called before it is asked for: the mail may overtake the answer.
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

/// The built-in English subject has it, and needs no decoding.
fn code_in_subject(line: &str) -> Option<String> {
    let mut words = line.strip_prefix("Subject:")?.split_whitespace();
    let is_code =
        |word: &&str| word.len() == CODE_DIGITS && word.bytes().all(|sign| sign.is_ascii_digit());
    words.find(is_code).map(str::to_owned)
}
