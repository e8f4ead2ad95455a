//! The history's arithmetic and its bounds.

use grid_config::ObjectiveSettings;
use uuid::Uuid;

use super::history::{ERRORS_MAX, HOUR_MS, History};
use super::pulse::{Counts, PERIOD_MS, Pulse};
use crate::process::recent_errors::ErrorLine;

const START_MS: u64 = 10 * HOUR_MS;

fn pulse(at_ms: u64, failed: u64, latency_buckets: &[(u32, u64)]) -> Pulse {
    Pulse {
        at_ms,
        counts: Counts {
            failed,
            latency_buckets: latency_buckets.to_vec(),
            connections: 3,
            ..Counts::default()
        },
        hottest: vec![(Uuid::max(), "event".to_owned(), 100)],
        ..Pulse::default()
    }
}

#[test]
fn percentiles_and_budgets_are_those_of_all_processes_together() {
    let mut history = History::default();
    history.add(pulse(START_MS, 0, &[(1, 9_000), (250, 900)]), START_MS);
    // This process's clock is a day behind.
    history.add(
        pulse(START_MS - 9 * HOUR_MS, 5, &[(5, 70), (300, 25)]),
        START_MS + 9,
    );
    assert_eq!(
        history.points(START_MS + 10, HOUR_MS),
        [],
        "other pulses may still come"
    );
    let [point] = &history.points(START_MS + 1_000, HOUR_MS)[..] else {
        panic!("one period");
    };
    assert_eq!(
        (point.p50_ms, point.p99_ms, point.connections),
        (Some(1), Some(250), 6)
    );
    assert_eq!(
        [point.requests, point.failed].map(|rate| (rate * 10.0) as u64),
        [50_000, 25]
    );
    let objectives = history.objectives(&ObjectiveSettings::default());
    let figures = objectives.map(|one| {
        (
            one.missed,
            one.requests,
            one.budget_left_percent.round() as u64,
        )
    });
    assert_eq!(figures, [(5, 10_000, 50), (25, 9_995, 75)]);
    assert_eq!(
        history.hottest(START_MS + 1_000)[0].commands_per_s as u64,
        20
    );
    assert_eq!(history.hottest(START_MS + 11_000), []);
}

#[test]
fn only_one_hour_is_kept_also_when_the_clock_is_set_back() {
    let mut history = History::default();
    let end = START_MS + 2 * HOUR_MS;
    for at_ms in (START_MS..=end).step_by(PERIOD_MS as usize) {
        let line = ErrorLine {
            at_ms,
            is_error: true,
            message: at_ms.to_string(),
            details: String::new(),
            times: 1,
        };
        history.add(
            Pulse {
                errors: vec![line],
                ..pulse(at_ms, 0, &[(1, 1)])
            },
            at_ms,
        );
    }
    let requests =
        |history: &History| history.objectives(&ObjectiveSettings::default())[0].requests;
    assert_eq!(
        (requests(&history), history.errors.len()),
        (1_801, ERRORS_MAX)
    );
    history.add(pulse(START_MS, 0, &[(1, 1)]), START_MS);
    assert_eq!(requests(&history), 1);
}

#[test]
fn a_restarted_node_copies_a_peers_history_without_double_counting() {
    let (mut peer, mut own) = (History::default(), History::default());
    for at_ms in [0, 1, 2].map(|period| START_MS + period * PERIOD_MS) {
        peer.add(pulse(at_ms, 1, &[]), at_ms);
    }
    own.add(
        pulse(START_MS + 2 * PERIOD_MS, 1, &[]),
        START_MS + 2 * PERIOD_MS,
    );
    let sent = serde_json::to_vec(&peer).expect("plain data");
    assert!(own.prepend(serde_json::from_slice(&sent).expect("readable")));
    assert_eq!(own.objectives(&ObjectiveSettings::default())[0].missed, 3);
    assert!(!own.prepend(peer));
}
