//! Describes a failed request to an outside service in words for operators.

use std::error::Error;
use std::io;

const CUTS: &str = "it cuts the connection";

/// The message of the innermost error, which names the cause. The outer errors only name the code that failed.
pub fn cause(error: &(dyn Error + 'static)) -> String {
    if let Some(error) = error.downcast_ref::<io::Error>() {
        if let Some(words) = words(error.kind()) {
            return words.to_owned();
        }
        if let Some(inner) = error.get_ref() {
            return cause(inner);
        }
    }
    // A peer that hangs up either resets or closes the connection, depending on how much it had read.
    if let Some(error) = error.downcast_ref::<hyper::Error>()
        && (error.is_incomplete_message() || error.is_canceled() || error.is_closed())
    {
        return CUTS.to_owned();
    }
    match error.source() {
        Some(source) => cause(source),
        None => error.to_string(),
    }
}

/// The first error of type `E` among an error and its causes.
pub fn find_cause<'a, E: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a E> {
    if let Some(found) = error.downcast_ref::<E>() {
        return Some(found);
    }
    // The `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref::<io::Error>() {
        Some(error) => find_cause(error.get_ref()?),
        None => find_cause(error.source()?),
    }
}

fn words(kind: io::ErrorKind) -> Option<&'static str> {
    match kind {
        io::ErrorKind::ConnectionRefused => Some("nobody listens there: connection refused"),
        io::ErrorKind::ConnectionReset
        | io::ErrorKind::ConnectionAborted
        | io::ErrorKind::BrokenPipe
        | io::ErrorKind::UnexpectedEof => Some(CUTS),
        io::ErrorKind::HostUnreachable | io::ErrorKind::NetworkUnreachable => {
            Some("there is no way to it through the network")
        }
        io::ErrorKind::TimedOut => Some("it does not answer in time"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_error_is_described_in_plain_words() {
        let refused = io::Error::from(io::ErrorKind::ConnectionRefused);
        let around = io::Error::other(refused);
        assert_eq!(cause(&around), "nobody listens there: connection refused");
        let unknown = io::Error::other("Name or service not known");
        assert_eq!(cause(&unknown), "Name or service not known");
    }

    #[tokio::test]
    async fn a_service_that_closes_without_an_answer_cuts_the_connection_too() {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        let (ours, mut theirs) = tokio::io::duplex(1_024);
        let made = hyper::client::conn::http1::handshake(hyper_util::rt::TokioIo::new(ours));
        let (mut sender, connection) = made.await.expect("in memory");
        tokio::spawn(connection);
        let asked = sender.send_request(hyper::Request::new(String::new()));
        theirs.read_u8().await.expect("the request begins");
        theirs.shutdown().await.expect("closed");
        assert_eq!(cause(&asked.await.expect_err("no answer")), CUTS);
    }
}
