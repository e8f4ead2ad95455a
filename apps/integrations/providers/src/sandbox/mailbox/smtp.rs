//! A minimal SMTP server (RFC 5321).

use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The longest line, in bytes: more than the standard's thousand.
const LINE_BYTES_MAX: u64 = 8_192;
const MAIL_BYTES_MAX: usize = 20 << 20;
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// An SMTP server for tests, which hands each email to `on_email` until the program ends.
pub async fn serve(
    listener: TcpListener,
    on_email: impl Fn(Vec<u8>) + Clone + Send + Sync + 'static,
) {
    while let Ok((stream, _)) = listener.accept().await {
        let on_email = on_email.clone();
        tokio::spawn(async move {
            if let Err(error) = run_session(stream, on_email).await {
                tracing::debug!(%error, "an SMTP client has disconnected");
            }
        });
    }
}

async fn run_session(stream: TcpStream, on_email: impl Fn(Vec<u8>)) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    reply(&mut stream, "220 sandbox").await?;
    loop {
        let line = line(&mut stream).await?;
        let text = String::from_utf8_lossy(&line).to_ascii_uppercase();
        let command = text.split([' ', ':']).next().unwrap_or_default().trim_end();
        match command {
            "EHLO" => {
                let sizes = format!(
                    "250-sandbox\r\n250-8BITMIME\r\n250-SMTPUTF8\r\n250 SIZE {MAIL_BYTES_MAX}"
                );
                reply(&mut stream, &sizes).await?;
            }
            "HELO" | "MAIL" | "RCPT" | "RSET" | "NOOP" => reply(&mut stream, "250 OK").await?,
            "DATA" => {
                reply(&mut stream, "354 Go on").await?;
                on_email(mail(&mut stream).await?);
                reply(&mut stream, "250 Kept").await?;
            }
            "QUIT" => return reply(&mut stream, "221 Bye").await,
            _ => reply(&mut stream, "502 Not here").await?,
        }
    }
}

async fn reply(stream: &mut BufReader<TcpStream>, text: &str) -> io::Result<()> {
    stream.write_all(format!("{text}\r\n").as_bytes()).await
}

async fn line(stream: &mut BufReader<TcpStream>) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    let mut some = (&mut *stream).take(LINE_BYTES_MAX);
    let reading = some.read_until(b'\n', &mut line);
    tokio::time::timeout(IDLE_TIMEOUT, reading).await??;
    match line.ends_with(b"\n") {
        true => Ok(line),
        false => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

/// Reads a message up to the line with a single dot, and undoes dot-stuffing.
async fn mail(stream: &mut BufReader<TcpStream>) -> io::Result<Vec<u8>> {
    let mut mail = Vec::new();
    loop {
        let line = line(stream).await?;
        if line.trim_ascii_end() == b"." {
            return Ok(mail);
        }
        mail.extend_from_slice(line.strip_prefix(b".").unwrap_or(&line));
        if mail.len() > MAIL_BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
    }
}
