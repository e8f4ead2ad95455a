//! YCSB on Redis: a batch is a pipeline of `GET` and `SET`.

use anyhow::{Context as _, ensure};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::workload::Operation;

/// Holds the replies to a whole batch.
const BUFFER_BYTES: usize = 64 << 10;

pub(super) struct Redis {
    stream: BufReader<TcpStream>,
    waits_for_replica: bool,
    line: String,
}

fn append_command(out: &mut String, words: &[&str]) {
    out.extend(["*", words.len().to_string().as_str(), "\r\n"]);
    for word in words {
        out.extend(["$", word.len().to_string().as_str(), "\r\n", *word, "\r\n"]);
    }
}

impl Redis {
    pub(super) fn new(stream: TcpStream, waits_for_replica: bool) -> Self {
        Self {
            stream: BufReader::with_capacity(BUFFER_BYTES, stream),
            waits_for_replica,
            line: String::new(),
        }
    }

    /// Reads a line that must begin with `kind`, and returns the rest.
    async fn reply(&mut self, kind: char) -> anyhow::Result<&str> {
        self.line.clear();
        self.stream.read_line(&mut self.line).await?;
        let line = self.line.trim_end();
        line.strip_prefix(kind)
            .with_context(|| format!("Redis answers {line:?}"))
    }

    pub(super) async fn execute(&mut self, batch: &[Operation]) -> anyhow::Result<()> {
        let mut request = String::new();
        for Operation { key, record } in batch {
            match record {
                Some(record) => append_command(&mut request, &["SET", key, record]),
                None => append_command(&mut request, &["GET", key]),
            }
        }
        // One wait covers all writes of the batch, and reads need none.
        let waits = self.waits_for_replica && batch.iter().any(|one| one.record.is_some());
        if waits {
            append_command(&mut request, &["WAIT", "1", "0"]);
        }
        self.stream.write_all(request.as_bytes()).await?;
        for operation in batch {
            if operation.record.is_some() {
                self.reply('+').await?;
                continue;
            }
            // A missing key has the length -1.
            let Ok(length) = self.reply('$').await?.parse::<u16>() else {
                return operation.check_read(None);
            };
            let mut record = vec![0_u8; usize::from(length) + "\r\n".len()];
            self.stream.read_exact(&mut record).await?;
            operation.check_read(Some(record.as_slice()))?;
        }
        if waits {
            let replicas = self.reply(':').await?;
            ensure!(replicas != "0", "no Redis replica has the write");
        }
        Ok(())
    }
}
