//! Feed messages that do not fit one frame are sent in pieces.
//!
//! A whole message begins with the tag of a `Result`, 0 or 1. A piece begins with a tag of its own.

use bytes::Bytes;

use crate::transport::PAYLOAD_BYTES_MAX;

const MORE_FOLLOWS: u8 = 2;
const LAST_PIECE: u8 = 3;
/// A full window of such pieces fits into the receiver's queue.
const PIECE_BYTES: usize = 8 << 20;

/// Splits a message into frames. A message that fits one frame is sent unchanged, so that older builds can read it.
pub(crate) fn split(message: Vec<u8>) -> Vec<Bytes> {
    if message.len() <= PAYLOAD_BYTES_MAX {
        return vec![message.into()];
    }
    let last = (message.len() - 1) / PIECE_BYTES;
    let piece = |(number, bytes): (usize, &[u8])| {
        let tag = if number == last {
            LAST_PIECE
        } else {
            MORE_FOLLOWS
        };
        [&[tag][..], bytes].concat().into()
    };
    message.chunks(PIECE_BYTES).enumerate().map(piece).collect()
}

/// The pieces of a message that have arrived so far.
#[derive(Debug, Default)]
pub(super) struct Reassembler(Vec<u8>);

impl Reassembler {
    /// Adds a frame, and returns the message if the frame completes it.
    pub(super) fn join(&mut self, frame: Bytes) -> Option<Bytes> {
        let Some((tag @ (&MORE_FOLLOWS | &LAST_PIECE), bytes)) = frame.split_first() else {
            return Some(frame);
        };
        self.0.extend_from_slice(bytes);
        (*tag == LAST_PIECE).then(|| std::mem::take(&mut self.0).into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_of_any_size_arrives_whole_in_frames_that_fit() {
        let mut pieces = Reassembler::default();
        for (length, frames) in [
            (1, 1),
            (PAYLOAD_BYTES_MAX, 1),
            (9 * PIECE_BYTES, 9),
            (9 * PIECE_BYTES + 1, 10),
        ] {
            let mut message = vec![0; length];
            message[length - 1] = 1;
            let sent = split(message.clone());
            assert_eq!(sent.len(), frames);
            assert!(sent.iter().all(|frame| frame.len() <= PAYLOAD_BYTES_MAX));
            let received: Vec<_> = sent
                .into_iter()
                .filter_map(|frame| pieces.join(frame))
                .collect();
            assert!(received == [message]);
        }
    }
}
