//! The baseline: a loop that only writes the same bytes to the same number of sockets.

use std::io::{ErrorKind, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::frames::bid_frame;
use crate::output::Output;

/// The writer's listening address.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Listening {
    /// On the loopback address.
    pub(crate) port: u16,
    /// The process that writes.
    pub(crate) pid: i32,
}

/// Acknowledges a completed `write` command.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct WriteAck {
    /// The number of rounds written.
    pub(crate) wrote: u64,
}

/// Accepts `sockets` connections, then writes to all of them for every line `write OFFSET_MS ROUNDS` on standard
/// input. Shorter frames are padded to `bytes`.
pub(crate) fn run(sockets: usize, bytes: u16) -> anyhow::Result<()> {
    // The parent process parses the output, so it is always JSON.
    let output = Output { json: true };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let listening = Listening {
        port: listener.local_addr()?.port(),
        pid: i32::try_from(std::process::id())?,
    };
    output.result(&listening, String::new)?;
    let mut accepted = Vec::with_capacity(sockets);
    while accepted.len() < sockets {
        let (stream, _) = listener.accept()?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        accepted.push(stream);
    }
    output.result(&listening, String::new)?;
    let mut number = 0;
    for line in std::io::stdin().lines() {
        let line = line?;
        let mut words = line.split(' ').skip(1).map(str::parse::<u64>);
        let (Some(Ok(offset_ms)), Some(Ok(rounds))) = (words.next(), words.next()) else {
            anyhow::bail!("unknown worker command: {line}");
        };
        for round in 0..rounds {
            number += 1;
            let frame = bid_frame(number, offset_ms + round, bytes);
            for stream in &mut accepted {
                write(stream, &frame)?;
            }
        }
        output.result(&WriteAck { wrote: rounds }, String::new)?;
    }
    Ok(())
}

fn write(stream: &mut TcpStream, mut frame: &[u8]) -> std::io::Result<()> {
    while !frame.is_empty() {
        match stream.write(frame) {
            Ok(bytes) => frame = &frame[bytes..],
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                std::thread::sleep(Duration::from_millis(1));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
