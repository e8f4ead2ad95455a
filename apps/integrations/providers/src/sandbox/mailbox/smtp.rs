//! As much of RFC 5321 as a mailer needs to hand a mail over.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The longest line, in bytes: more than the standard's thousand.
const LINE_BYTES_MAX: u64 = 8_192;
/// The largest mail, in bytes.
const MAIL_BYTES_MAX: usize = 20 << 20;
/// The idle timeout of a connection.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// An SMTP server for tests, which hands each email to `keep` until the program ends.
pub async fn serve(listener: TcpListener, keep: impl Fn(Vec<u8>) + Clone + Send + Sync + 'static) {
    while let Ok((stream, _)) = listener.accept().await {
        let keep = keep.clone();
        tokio::spawn(async move {
            if let Err(error) = talk(stream, keep).await {
                tracing::debug!(%error, "an SMTP client has disconnected");
            }
        });
    }
}

async fn talk(stream: TcpStream, keep: impl Fn(Vec<u8>)) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    say(&mut stream, "220 sandbox").await?;
    loop {
        let line = line(&mut stream).await?;
        let text = String::from_utf8_lossy(&line).to_ascii_uppercase();
        let command = text.split([' ', ':']).next().unwrap_or_default().trim_end();
        match command {
            "EHLO" => {
                let sizes = format!(
                    "250-sandbox\r\n250-8BITMIME\r\n250-SMTPUTF8\r\n250 SIZE {MAIL_BYTES_MAX}"
                );
                say(&mut stream, &sizes).await?;
            }
            "HELO" | "MAIL" | "RCPT" | "RSET" | "NOOP" => say(&mut stream, "250 OK").await?,
            "DATA" => {
                say(&mut stream, "354 Go on").await?;
                keep(mail(&mut stream).await?);
                say(&mut stream, "250 Kept").await?;
            }
            "QUIT" => return say(&mut stream, "221 Bye").await,
            _ => say(&mut stream, "502 Not here").await?,
        }
    }
}

async fn say(stream: &mut BufReader<TcpStream>, text: &str) -> io::Result<()> {
    stream.write_all(format!("{text}\r\n").as_bytes()).await
}

async fn line(stream: &mut BufReader<TcpStream>) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    let mut some = (&mut *stream).take(LINE_BYTES_MAX);
    let reading = some.read_until(b'\n', &mut line);
    tokio::time::timeout(SILENCE_MAX, reading).await??;
    match line.ends_with(b"\n") {
        true => Ok(line),
        false => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

/// Everything up to the line with a single dot. Lines that begin with one have another before it.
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
