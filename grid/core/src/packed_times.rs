//! A list of timestamps that takes one byte for each time that closely follows the previous one.

use crate::time::Timestamp;

/// The step of a time that is stored in full.
const JUMP: u8 = u8::MAX;

#[derive(Clone, Debug, Default)]
pub(crate) struct PackedTimes {
    /// The milliseconds since the previous time, or [`JUMP`].
    steps: Vec<u8>,
    jumps: Vec<Timestamp>,
    last: Timestamp,
}

impl PackedTimes {
    pub(crate) fn push(&mut self, at: Timestamp) {
        let distance = at.as_millis().checked_sub(self.last.as_millis());
        let step = distance
            .and_then(|ms| u8::try_from(ms).ok())
            .unwrap_or(JUMP);
        if step == JUMP {
            self.jumps.push(at);
        }
        self.steps.push(step);
        self.last = at;
    }

    /// Zero if the list is empty.
    pub(crate) const fn last(&self) -> Timestamp {
        self.last
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Timestamp> {
        let mut jumps = self.jumps.iter();
        self.steps.iter().scan(Timestamp::ZERO, move |at, &step| {
            *at = match step {
                JUMP => *jumps.next()?,
                _ => *at + u64::from(step),
            };
            Some(*at)
        })
    }

    pub(crate) fn shrink_to_fit(&mut self) {
        self.steps.shrink_to_fit();
        self.jumps.shrink_to_fit();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_in_any_order_are_read_back() {
        let times = [0, 254, 254, 509, 765, 764, u64::MAX, 3, 4].map(Timestamp::from_millis);
        let mut packed = PackedTimes::default();
        for at in times {
            packed.push(at);
        }
        assert_eq!(packed.iter().collect::<Vec<_>>(), times);
        assert_eq!(packed.jumps.len(), 5);
    }
}
