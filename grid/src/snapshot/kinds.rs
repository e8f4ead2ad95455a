//! Chooses the snapshots to retain: the replay base, the next base and the newest.
//!
//! The log is retained from the replay base on. The base trails the pump by a margin, so that a database that loses recent writes
//! can get their changes from the log again. The next base is retained too. It lets the base advance in steps and keep the
//! margin, instead of jumping to the pump's position.

/// How much log to retain behind the pump's position.
#[derive(Clone, Copy)]
pub(crate) struct LogMargin<'a> {
    /// The margin, in bytes of log.
    pub(crate) bytes: u64,
    /// Estimates the bytes of log after an index.
    pub(crate) bytes_after: &'a dyn Fn(u64) -> u64,
    /// Snapshots up to this index are so old that the log before them need not be retained. 0 if there is no such snapshot.
    pub(crate) expired_upto: u64,
}

impl LogMargin<'_> {
    /// Estimates the bytes of log between two indexes.
    fn between(&self, earlier: u64, later: u64) -> u64 {
        (self.bytes_after)(earlier).saturating_sub((self.bytes_after)(later))
    }
}

/// The indexes of the snapshots to retain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RetainedIndexes {
    /// The replay base, from which every change event that may still be needed can be replayed.
    pub(super) base: Option<u64>,
    /// The snapshot that becomes the base once the pump has advanced.
    pub(super) next_base: Option<u64>,
    /// The snapshot that a restart loads.
    pub(super) newest: Option<u64>,
}

impl RetainedIndexes {
    /// Chooses among the snapshots at `indexes`, which must be ascending.
    pub(super) fn of(indexes: &[u64], pumped: u64, margin: LogMargin<'_>) -> Self {
        let passed = &indexes[..indexes.partition_point(|index| *index <= pumped)];
        let is_beyond_margin = |index: &&u64| {
            margin.bytes == 0
                || **index <= margin.expired_upto
                || margin.between(**index, pumped) >= margin.bytes
        };
        // Until the pump is far enough past any snapshot, the oldest one serves as the base.
        let base = passed
            .iter()
            .rev()
            .find(is_beyond_margin)
            .or(indexes.first())
            .copied();
        let is_far_from_base = |index: &&u64| {
            base.is_some_and(|base| {
                let is_old = base <= margin.expired_upto;
                **index > base && (is_old || margin.between(base, **index) >= margin.bytes / 2)
            })
        };
        let next_base = match margin.bytes {
            0 => None,
            _ => indexes.iter().find(is_far_from_base).copied(),
        };
        Self {
            base,
            next_base,
            newest: indexes.last().copied(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Chooses snapshots for a log that ends at index 1,000 and has ten bytes per entry.
    fn chosen(indexes: &[u64], pumped: u64, bytes: u64) -> (Option<u64>, Option<u64>, Option<u64>) {
        chosen_with_age(indexes, pumped, bytes, 0)
    }

    fn chosen_with_age(
        indexes: &[u64],
        pumped: u64,
        bytes: u64,
        expired_upto: u64,
    ) -> (Option<u64>, Option<u64>, Option<u64>) {
        let margin = LogMargin {
            bytes,
            bytes_after: &|index| (1_000 - index) * 10,
            expired_upto,
        };
        let chosen = RetainedIndexes::of(indexes, pumped, margin);
        (chosen.base, chosen.next_base, chosen.newest)
    }

    #[test]
    fn no_log_is_retained_behind_an_old_snapshot() {
        let indexes = [100, 200, 300];
        assert_eq!(
            chosen_with_age(&indexes, 500, 9_000, 0),
            (Some(100), None, Some(300))
        );
        // The next base is retained until it is old too.
        let expected = (Some(100), Some(200), Some(300));
        assert_eq!(chosen_with_age(&indexes, 500, 9_000, 100), expected);
        let expected = (Some(200), Some(300), Some(300));
        assert_eq!(chosen_with_age(&indexes, 500, 9_000, 250), expected);
        // The pump has not passed the snapshot at 200, so that cannot be the base.
        assert_eq!(chosen_with_age(&indexes, 150, 9_000, 250).0, Some(100));
    }

    #[test]
    fn the_base_is_the_newest_snapshot_that_the_pump_has_passed() {
        assert_eq!(chosen(&[], 500, 0), (None, None, None));
        assert_eq!(
            chosen(&[100, 400, 900], 500, 0),
            (Some(400), None, Some(900))
        );
        // The pump has not passed any snapshot yet.
        assert_eq!(chosen(&[100, 400], 50, 0), (Some(100), None, Some(400)));
    }

    #[test]
    fn the_base_lies_as_far_behind_as_the_database_may_go_back() {
        let indexes = [100, 200, 300, 400, 500, 900];
        // 2,000 bytes are 200 entries. The next base is half that distance after the base.
        let expected = (Some(300), Some(400), Some(900));
        assert_eq!(chosen(&indexes, 500, 2_000), expected);
        assert_eq!(chosen(&indexes, 499, 2_000).0, Some(200));
        // The log is still shorter than the margin, so all of it is retained.
        assert_eq!(chosen(&indexes, 500, 5_000).0, Some(100));
    }

    #[test]
    fn the_base_follows_the_pump_in_steps_of_about_half_the_margin() {
        let mut retained: Vec<u64> = Vec::new();
        for at in (10..1_000).step_by(10) {
            retained.push(at);
            let (base, next_base, newest) = chosen(&retained, at, 1_000);
            retained.retain(|index| [base, next_base, newest].contains(&Some(*index)));
            assert!(retained.len() <= 3);
            let behind = at - base.unwrap_or(0);
            assert!(
                at < 120 || (100..=220).contains(&behind),
                "{at}: {retained:?}"
            );
        }
    }
}
