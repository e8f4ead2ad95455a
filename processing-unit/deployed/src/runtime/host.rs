//! The part of the imports that both interfaces share: fuel, and checks of memory ranges.
//!
//! An *import* is a host function that the module calls. *Fuel* measures work: one unit is about one WebAssembly instruction. A
//! *mark* is the dirty flag of one block of the module's memory.

use std::mem::take;
use std::ops::Range;

use wasmi::{Caller, Error, Global, Memory, Val};

use super::frame::{Frame, Stop};
use crate::json::binary::{Decoder, Encoder};
use crate::module::rewrite::BLOCK_BYTES;
use crate::outcome::{Cause, Failure, Outcome};

/// An idle instance keeps no larger buffer.
const IDLE_BUFFER_BYTES_MAX: usize = 256 << 10;
/// Caps the recorded write ranges, of which an initialiser could cause millions. Further writes widen the last range.
const WRITTEN_RANGES_MAX: usize = 8_192;

/// The buffers of interface 2. They outlive a call, which saves allocations.
#[derive(Default)]
pub(super) struct Buffers {
    /// Holds the bytes that the import `read` copies next.
    pub(super) result: Encoder,
    pub(super) decoder: Decoder,
    pub(super) key: Vec<u8>,
    /// The parts of the module's memory that `read` has written.
    written: Vec<Range<usize>>,
    /// The part of the current import's price that was unknown at its start.
    pub(super) fuel: u64,
    /// The call's remaining fuel at the start of the current import.
    pub(super) fuel_left: u64,
}

impl Buffers {
    pub(super) fn note_write(&mut self, range: Range<usize>) {
        match self.written.get_mut(WRITTEN_RANGES_MAX - 1) {
            Some(last) => *last = last.start.min(range.start)..last.end.max(range.end),
            None => self.written.push(range),
        }
    }

    /// Adds the host's writes to the module's marks, and forgets the call's last result.
    pub(super) fn finish_call(&mut self, marks: &mut [u8]) {
        for range in self.written.drain(..) {
            marks[range.start / BLOCK_BYTES..=range.end / BLOCK_BYTES].fill(1);
        }
        self.result.out.clear();
        if self.result.out.capacity().max(self.key.capacity()) > IDLE_BUFFER_BYTES_MAX {
            *self = Self::default();
        }
    }
}

/// The data of an instance's store.
#[derive(Default)]
pub(super) struct Host {
    /// The module's memory and its fuel counter.
    pub(super) exports: Option<(Memory, Global)>,
    /// Present during a call.
    pub(super) frame: Option<Frame>,
    pub(super) buffers: Buffers,
}

fn stopped() -> Error {
    Error::i32_exit(1)
}

pub(super) fn out_of_range() -> Stop {
    let text = "the module passed a pointer outside its memory";
    Outcome::Failed(Failure::new(Cause::Interface, text))
}

/// Pays `fuel`, runs `work`, and pays for what the work turned out to cost. A [`Stop`] ends the call.
pub(super) fn run_import<T>(
    caller: &mut Caller<'_, Host>,
    fuel: u64,
    work: impl FnOnce(&mut Frame, &mut Buffers, &mut [u8]) -> Result<T, Stop>,
) -> Result<T, Error> {
    let (memory, counter) = caller.data().exports.ok_or_else(stopped)?;
    let mut left = counter.get(&*caller).i64().ok_or_else(stopped)? - fuel.cast_signed();
    let mut output = None;
    if left >= 0 {
        let (memory, Host { frame, buffers, .. }) = memory.data_and_store_mut(&mut *caller);
        let frame = frame.as_mut().ok_or_else(stopped)?;
        buffers.fuel_left = left.cast_unsigned();
        match work(frame, buffers, memory) {
            Ok(value) => output = Some(value),
            Err(outcome) => frame.stopped = Some(outcome),
        }
        let conversions = take(&mut buffers.result.fuel) + take(&mut buffers.decoder.fuel);
        left -= (frame.take_fuel() + take(&mut buffers.fuel) + conversions).cast_signed();
    }
    counter.set(caller, Val::I64(left))?;
    output.filter(|_| left >= 0).ok_or_else(stopped)
}

pub(super) fn slice(memory: &[u8], start: u32, length: u32) -> Result<&[u8], Stop> {
    let rest = memory.get(start as usize..);
    rest.and_then(|rest| rest.get(..length as usize))
        .ok_or_else(out_of_range)
}

#[cfg(test)]
mod tests {
    use super::{BLOCK_BYTES, Buffers, WRITTEN_RANGES_MAX};

    #[test]
    fn writes_beyond_the_limit_are_marked_and_take_no_memory() {
        let (mut buffers, mut marks) = (Buffers::default(), [0; 5]);
        for block in std::iter::repeat_n(2, WRITTEN_RANGES_MAX).chain([1, 3]) {
            buffers.note_write(block * BLOCK_BYTES..block * BLOCK_BYTES + 8);
        }
        assert_eq!(buffers.written.len(), WRITTEN_RANGES_MAX);
        buffers.finish_call(&mut marks);
        assert_eq!(marks, [0, 1, 1, 1, 0]);
    }
}
