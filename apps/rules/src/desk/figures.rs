//! A desk's recent statistics, computed from its requests.

use std::collections::BTreeMap;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::queries::{DayFigures, DeskFigures, FiguresQuery, StaffFigures, Times};
use super::request::DeskRequest;
use super::state::{Desk, DeskConfig};
use crate::ids::UserId;
use crate::moment::Moment;

/// The number of days that the statistics cover.
const DAYS: usize = 14;
const DAY_MS: u64 = 86_400_000;
/// Maximum requests counted, newest first. A day that is only partly counted is omitted.
pub const REQUESTS_COUNTED_MAX: usize = 50_000;

/// The count, response times and resolution times of a set of requests.
#[derive(Debug, Default)]
struct Tally {
    filed: u32,
    answered_s: Vec<u32>,
    solved_s: Vec<u32>,
}

impl Tally {
    fn add(&mut self, sample: &Sample) {
        self.filed += 1;
        self.answered_s.extend(sample.answered_s);
        self.solved_s.extend(sample.solved_s);
    }
}

/// The part of a request that the statistics use.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Sample {
    pub(super) number: u32,
    days_ago: usize,
    assigned_to: Option<UserId>,
    answered_s: Option<u32>,
    solved_s: Option<u32>,
}

impl Sample {
    /// `None` if the request is too old to count.
    pub(super) fn of(request: &DeskRequest, query: FiguresQuery) -> Option<Self> {
        let since_filed = |at: Moment| {
            let ms =
                at.0.as_millis()
                    .saturating_sub(request.filed_at.0.as_millis());
            u32::try_from(ms / 1_000).unwrap_or(u32::MAX)
        };
        Some(Self {
            number: request.number,
            days_ago: days_ago(request.filed_at, query)?,
            assigned_to: request.assigned_to,
            answered_s: request.answered_at.map(since_filed),
            solved_s: request.solved_at.map(since_filed),
        })
    }
}

/// `None` before the days that the statistics cover. A request filed after the caller's today counts as today's.
pub(super) fn days_ago(filed_at: Moment, query: FiguresQuery) -> Option<usize> {
    let before = query
        .today
        .0
        .as_millis()
        .saturating_sub(filed_at.0.as_millis());
    Some(before.div_ceil(DAY_MS) as usize).filter(|days| *days < DAYS)
}

/// The samples of the recent requests in memory, newest first.
pub(super) fn samples(desk: &Desk, query: FiguresQuery) -> Vec<Sample> {
    let newest = desk.requests.iter().rev().take(REQUESTS_COUNTED_MAX + 1);
    newest
        .map_while(|stored| Sample::of(&stored.request, query))
        .collect()
}

/// The 50th and 90th percentiles, by nearest rank.
fn percentiles(mut seconds: Vec<u32>) -> Option<Times> {
    seconds.sort_unstable();
    let percentile = |percent: usize| {
        let rank = (seconds.len() * percent).div_ceil(100);
        seconds.get(rank.checked_sub(1)?).copied()
    };
    let (p50, p90) = (percentile(50)?, percentile(90)?);
    Some(Times { p50, p90 })
}

/// A desk's statistics per day and per agent, from samples that are sorted newest first.
pub(super) fn figures(config: &DeskConfig, query: FiguresQuery, recent: &[Sample]) -> DeskFigures {
    let today = query.today.0.as_millis();
    // If the limit is exceeded, the day at which counting stops is incomplete.
    let last = recent.get(REQUESTS_COUNTED_MAX);
    let mut days: Vec<Tally> = Vec::new();
    days.resize_with(last.map_or(DAYS, |last| last.days_ago), Tally::default);
    let mut staff: BTreeMap<UserId, Tally> = BTreeMap::new();
    for request in recent {
        let Some(day) = days.get_mut(request.days_ago) else {
            break;
        };
        day.add(request);
        if let Some(user) = request.assigned_to {
            staff.entry(user).or_default().add(request);
        }
    }
    let days = days.into_iter().enumerate().rev();
    let days = days.map(|(ago, tally)| DayFigures {
        from: Timestamp::from_millis(today.saturating_sub(ago as u64 * DAY_MS)).into(),
        filed: tally.filed,
        answered: tally.answered_s.len() as u32,
        solved: tally.solved_s.len() as u32,
        first_answer_s: percentiles(tally.answered_s),
        solution_s: percentiles(tally.solved_s),
    });
    let staff = staff.into_iter().map(|(user, tally)| StaffFigures {
        user,
        name: config.name_of(user),
        answered: tally.answered_s.len() as u32,
        solved: tally.solved_s.len() as u32,
        first_answer_s: percentiles(tally.answered_s),
    });
    DeskFigures {
        days: days.collect(),
        staff: staff.collect(),
    }
}
