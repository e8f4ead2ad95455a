//! WebSocket frames, for the workloads that cannot afford a library's buffers.

use std::ops::Range;

/// The longest header of a client's frame. A message starts at this offset of its buffer.
pub(crate) const HEAD_BYTES_MAX: usize = 14;
pub(crate) const WHOLE_TEXT: u8 = 0x81;
pub(crate) const PING: u8 = 0x89;
const MASK_BYTES: usize = 4;
const MASKED: u8 = 0x80;

/// Writes the header before the message in `buffer`, with a mask of zeros. Returns the frame.
pub(crate) fn frame(buffer: &mut [u8]) -> &[u8] {
    let (head, length) = (HEAD_BYTES_MAX - MASK_BYTES, buffer.len() - HEAD_BYTES_MAX);
    let (marker, length_bytes) = match length {
        0..126 => (length as u8, 0),
        126..65_536 => (126, 2),
        _ => (127, 8),
    };
    buffer[head - 8..head].copy_from_slice(&(length as u64).to_be_bytes());
    buffer[head..HEAD_BYTES_MAX].fill(0);
    let frame = &mut buffer[head - length_bytes - 2..];
    frame[..2].copy_from_slice(&[WHOLE_TEXT, MASKED | marker]);
    frame
}

/// The place of the payload in a server's frame, once that is complete.
pub(crate) fn payload(frame: &[u8]) -> Option<Range<usize>> {
    let (start, length) = match *frame.get(1)? {
        126 => (4, u16::from_be_bytes(*frame[2..].first_chunk()?).into()),
        127 => (
            10,
            usize::try_from(u64::from_be_bytes(*frame[2..].first_chunk()?)).ok()?,
        ),
        length => (2, usize::from(length)),
    };
    (length <= frame.len() - start).then(|| start..start + length)
}

#[cfg(test)]
mod tests {
    use tokio_tungstenite::tungstenite::protocol::frame::Frame;
    use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

    use super::*;

    #[test]
    fn frames_match_those_of_tungstenite() {
        for length in [0, 125, 126, 65_535, 65_536] {
            let [sent, received] = [Some([0; 4]), None].map(|mask| {
                let mut frame = Frame::message(vec![b'x'; length], OpCode::Data(Data::Text), true);
                frame.header_mut().mask = mask;
                let mut bytes = Vec::new();
                frame.format(&mut bytes).expect("in memory");
                bytes
            });
            assert_eq!(frame(&mut vec![b'x'; HEAD_BYTES_MAX + length]), sent);
            assert_eq!(
                payload(&received),
                Some(received.len() - length..received.len())
            );
            assert!((0..received.len()).all(|end| payload(&received[..end]).is_none()));
        }
    }
}
