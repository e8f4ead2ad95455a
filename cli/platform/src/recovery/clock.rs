//! Reports a clock that is behind the old grid's. A space's versions follow the time, so lost ones could then be issued again.

use jiff::Timestamp;

/// `known` has times at which the old grid still ran. This refuses nothing, because the old clock may have been the wrong one.
pub(super) fn warn_if_behind(known: impl IntoIterator<Item = Timestamp>) {
    if let Some(text) = warning(known, grid::time::now_utc()) {
        tracing::warn!("{text}");
    }
}

fn warning(known: impl IntoIterator<Item = Timestamp>, now: Timestamp) -> Option<String> {
    let last = known.into_iter().max().filter(|last| *last > now)?;
    Some(format!(
        "this machine's clock shows {now:.0}, but the old grid still ran at {last:.0}. Before you start the new grid, correct the \
         clock or wait until it is past the old grid's last write. Otherwise spaces may repeat the versions of lost writes"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_before_the_latest_known_time_is_reported() {
        let at = |second| Timestamp::from_second(second).expect("a time");
        assert_eq!(warning([at(9), at(1)], at(10)), None);
        let text = warning([at(9), at(1)], at(5)).expect("a warning");
        assert!(text.contains("ran at 1970-01-01T00:00:09Z"), "{text}");
    }
}
