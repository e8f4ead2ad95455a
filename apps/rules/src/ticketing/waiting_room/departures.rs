//! Counts the entries that have left, by rank, in a Fenwick tree. Recording one and counting a range cost O(log n).

#[derive(Debug, Default, PartialEq, Eq)]
pub struct DepartedRanks {
    /// `sums[i]` counts the departures among the `(i + 1).isolate_lowest_one()` ranks that end at rank `i`.
    sums: Vec<u32>,
}

impl DepartedRanks {
    pub(super) fn with_len(ranks: usize) -> Self {
        Self {
            sums: vec![0; ranks],
        }
    }

    /// Appends the rank of a new waiting entry.
    pub fn push(&mut self) {
        let number = self.sums.len() + 1;
        let mut sum = 0;
        let mut child = number - 1;
        while child > number - number.isolate_lowest_one() {
            sum += self.sums[child - 1];
            child -= child.isolate_lowest_one();
        }
        self.sums.push(sum);
    }

    /// Notes that the entry with this rank has left.
    pub fn leave(&mut self, rank: u32) {
        let mut number = rank as usize + 1;
        while let Some(sum) = self.sums.get_mut(number - 1) {
            *sum += 1;
            number += number.isolate_lowest_one();
        }
    }

    /// Undoes [`Self::leave`].
    pub(super) fn come_back(&mut self, rank: u32) {
        let mut number = rank as usize + 1;
        while let Some(sum) = self.sums.get_mut(number - 1) {
            *sum -= 1;
            number += number.isolate_lowest_one();
        }
    }

    /// How many of the ranks before this one have left.
    pub fn before(&self, rank: u32) -> u32 {
        let mut number = (rank as usize).min(self.sums.len());
        let mut sum = 0;
        while number > 0 {
            sum += self.sums[number - 1];
            number -= number.isolate_lowest_one();
        }
        sum
    }
}
