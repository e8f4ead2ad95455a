//! `grid load accounts`: measures how user registrations slow down ticket sales.
//!
//! ```text
//!   buyers          ─────────────────────────────────────────────►
//!   registrations   warm-up │ off │ on │ pause │ off │ on │ …      the medians are compared
//! ```
//!
//! The phases alternate, so that other activity on the machine affects both alike. A phase with registrations lasts until the
//! last new user has logged in. The grid's follow-up work for them falls into the pause, which is not measured.

pub(crate) mod cost;
mod mailbox;
mod newcomers;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::Serialize;
use tokio::task::JoinSet;

use crate::api::{Api, random_uuid};
use crate::cluster::scenario::{ScenarioResult, ScriptEnv};
use crate::failure::Failure;
use crate::harness::recorder::{Recorder, Window};
use crate::harness::report::median;
use crate::output::{table, with_commas};
use mailbox::Mailbox;
use newcomers::{NewUsers, Tally};

/// The target for the on-sale's median latency during registrations, as a multiple of the median without them.
const P50_RATIO_GOAL: f64 = 1.1;
/// The most concurrent registrations. Further ones wait, which shows in the reported rate.
const REGISTERING_MAX: usize = 512;

#[derive(Clone, Copy, Debug)]
pub(crate) struct AccountsPlan {
    /// The total number of registrations.
    pub(crate) people: u32,
    /// Registrations per second, in the phases that have them.
    pub(crate) people_per_s: u32,
    /// The maximum length of a phase.
    pub(crate) span: Duration,
    /// The duration of ticket sales before the first round.
    pub(crate) warm_up: Duration,
}

impl AccountsPlan {
    /// The estimated duration of the run, used to pace the on-sale.
    pub(crate) fn estimated_duration(&self, calm: Duration) -> Duration {
        let pauses = calm.saturating_mul(self.rounds());
        (self.time_of(self.people) * 2)
            .saturating_add(pauses)
            .saturating_add(self.warm_up)
    }

    fn time_of(&self, people: u32) -> Duration {
        Duration::from_secs(people.into()) / self.people_per_s
    }

    fn rounds(&self) -> u32 {
        let rounds = self.time_of(self.people).div_duration_f64(self.span).ceil();
        (rounds as u32).clamp(1, self.people)
    }

    /// The user numbers of each round, starting at 1. The groups have equal sizes, so that all rounds weigh the same.
    fn groups(&self) -> impl Iterator<Item = Range<u32>> {
        let (people, rounds) = (u64::from(self.people), u64::from(self.rounds()));
        let first = move |round: u64| (people * round / rounds) as u32 + 1;
        (0..rounds).map(move |round| first(round)..first(round + 1))
    }
}

/// Simulated users whose email delivery has been verified.
#[derive(Debug)]
pub(crate) struct ProbedUsers(Arc<NewUsers>);

impl ProbedUsers {
    /// Starts the mail server and runs one uncounted registration, to detect a misconfigured grid before the on-sale begins.
    pub(crate) async fn probe(api: &Api, mail_port: u16) -> anyhow::Result<Self> {
        let mailbox = Mailbox::start(mail_port).await.map_err(|error| {
            Failure::Usage(format!(
                "port {mail_port}: {error}; choose another with --mail-port"
            ))
        })?;
        let address = mailbox.address();
        let newcomers = NewUsers::new(api.gateways(), mailbox, random_uuid()?)?;
        if let Err(reason) = newcomers.register(0).await {
            anyhow::bail!(
                "the trial registration failed ({reason}); the grid needs accounts, the built-in texts and \
                 mail.server_url = \"smtp://{address}\": see benches/measure-accounts"
            );
        }
        Ok(Self(Arc::new(newcomers)))
    }
}

/// A phase without registrations and one with them.
#[derive(Debug, Serialize)]
struct Round {
    without: Window,
    with: Window,
}

/// A latency percentile of the on-sale, as the median over the rounds with and without registrations.
#[derive(Debug, PartialEq, Serialize)]
struct LatencyComparison {
    without_ms: f64,
    with_ms: f64,
    times: f64,
}

impl LatencyComparison {
    fn of(rounds: &[Round], figure: impl Fn(&Window) -> f64) -> Self {
        let without_ms = median(rounds.iter().map(|round| figure(&round.without)));
        let with_ms = median(rounds.iter().map(|round| figure(&round.with)));
        Self {
            without_ms,
            with_ms,
            times: with_ms / without_ms,
        }
    }
}

/// The report of `grid load accounts`.
#[derive(Debug, Serialize)]
pub(crate) struct Registrations {
    people: u32,
    wanted_per_s: u32,
    /// Measured over the phases with registrations.
    registered_per_s: f64,
    #[serde(flatten)]
    tally: Tally,
    /// The duration of a whole registration, including its email.
    took_p50_ms: f64,
    took_p99_ms: f64,
    rounds: Vec<Round>,
    sale_p50: LatencyComparison,
    sale_p99: LatencyComparison,
    /// Whether the on-sale's median latency rose by at most 10%. It depends on the machine, so missing it does not fail the run.
    goal_met: bool,
}

/// Starts registrations on a fixed schedule, and waits for the last one.
async fn register_group(
    newcomers: &Arc<NewUsers>,
    plan: &AccountsPlan,
    group: Range<u32>,
) -> anyhow::Result<()> {
    let start = Instant::now();
    let mut registering = JoinSet::new();
    for (place, number) in (0..).zip(group) {
        let due = start + plan.time_of(place);
        tokio::time::sleep_until(due.into()).await;
        if registering.len() >= REGISTERING_MAX {
            registering.join_next().await.transpose()?;
        }
        registering.spawn(Arc::clone(newcomers).register_and_count(number, due));
    }
    while registering.join_next().await.transpose()?.is_some() {}
    Ok(())
}

/// Runs the rounds. Stops early after a round in which no registration succeeded.
pub(crate) async fn script(
    env: ScriptEnv<'_>,
    plan: &AccountsPlan,
    ProbedUsers(newcomers): ProbedUsers,
    recorder: &Recorder,
) -> anyhow::Result<Registrations> {
    let bar = env.output.bar(plan.people.into(), "people who register");
    let mut rounds = Vec::new();
    let mut pause = plan.warm_up;
    for group in plan.groups() {
        let people = group.end - group.start;
        tokio::time::sleep(std::mem::replace(&mut pause, env.calm)).await;
        recorder.take_window()?;
        tokio::time::sleep(plan.time_of(people)).await;
        let without = recorder.take_window()?;
        let before = newcomers.tally().registered;
        register_group(&newcomers, plan, group).await?;
        let with = recorder.take_window()?;
        rounds.push(Round { without, with });
        bar.inc(people.into());
        if newcomers.tally().registered == before {
            break;
        }
    }
    bar.finish_and_clear();
    let tally = std::mem::take(&mut *newcomers.tally());
    Ok(Registrations::new(plan, tally, rounds))
}

impl Registrations {
    fn new(plan: &AccountsPlan, mut tally: Tally, rounds: Vec<Round>) -> Self {
        tally.took.sort_unstable();
        let took_ms = |percent: usize| {
            let took = tally.took.get(tally.took.len() * percent / 100);
            took.map_or(0.0, |took| took.as_secs_f64() * 1e3)
        };
        let seconds: f64 = rounds.iter().map(|round| round.with.seconds).sum();
        let sale_p50 = LatencyComparison::of(&rounds, |window| window.latency.p50_ms);
        // A phase without responses has a median of 0, which would look like the best result.
        let is_measured =
            |round: &Round| round.with.latency.count.min(round.without.latency.count) > 0;
        Self {
            people: plan.people,
            wanted_per_s: plan.people_per_s,
            registered_per_s: tally.registered as f64 / seconds.max(1e-3),
            took_p50_ms: took_ms(50),
            took_p99_ms: took_ms(99),
            goal_met: tally.registered == u64::from(plan.people)
                && rounds.iter().all(is_measured)
                && sale_p50.times <= P50_RATIO_GOAL,
            sale_p50,
            sale_p99: LatencyComparison::of(&rounds, |window| window.latency.p99_ms),
            tally,
            rounds,
        }
    }
}

fn counts_text(counts: &BTreeMap<String, u64>) -> String {
    let each = counts
        .iter()
        .map(|(reason, count)| format!("{} ({reason})", with_commas(*count)));
    match counts.is_empty() {
        true => "none".to_owned(),
        false => each.collect::<Vec<_>>().join(", "),
    }
}

impl ScenarioResult for Registrations {
    fn is_ok(&self) -> bool {
        self.tally.registered == u64::from(self.people)
    }

    fn text(&self) -> String {
        let mut rows = table(["the sale", "alone, ms", "beside registrations, ms", "times"]);
        for (name, compared) in [("p50", &self.sale_p50), ("p99", &self.sale_p99)] {
            rows.add_row([
                name.to_owned(),
                format!("{:.2}", compared.without_ms),
                format!("{:.2}", compared.with_ms),
                format!("{:.2}", compared.times),
            ]);
        }
        format!(
            "{} of {} people registered, {} with a password: {:.0}/s, {}/s wanted; each took p50 {:.0} ms, \
             p99 {:.0} ms\nfailed: {}\nsent again: {}\n\n{rows}\nmedians of {} rounds; the sale's p50 at most \
             {P50_RATIO_GOAL} times as long while all register: {}\n",
            with_commas(self.tally.registered),
            with_commas(self.people.into()),
            with_commas(self.tally.with_password),
            self.registered_per_s,
            self.wanted_per_s,
            self.took_p50_ms,
            self.took_p99_ms,
            counts_text(&self.tally.failed),
            counts_text(&self.tally.sent_again),
            self.rounds.len(),
            if self.goal_met { "reached" } else { "MISSED" },
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: AccountsPlan = AccountsPlan {
        people: 10,
        people_per_s: 2,
        span: Duration::from_secs(2),
        warm_up: Duration::ZERO,
    };

    #[test]
    fn users_are_split_evenly_over_the_rounds() {
        assert_eq!(PLAN.groups().collect::<Vec<_>>(), [1..4, 4..7, 7..11]);
        let span = Duration::from_millis(1);
        assert!(
            AccountsPlan { span, ..PLAN }
                .groups()
                .all(|group| group.len() == 1)
        );
    }

    #[test]
    fn the_goal_is_met_within_a_tenth_if_all_registered_and_buyers_were_answered() {
        let window = |p50_ms: f64| {
            let mut window = Window::default();
            window.latency.p50_ms = p50_ms;
            window.latency.count = u64::from(p50_ms > 0.0);
            window
        };
        let outcome = |registered, with: [f64; 3]| {
            let rounds = with.map(|with| Round {
                without: window(2.0),
                with: window(with),
            });
            let tally = Tally {
                registered,
                ..Tally::default()
            };
            let report = Registrations::new(&PLAN, tally, rounds.into());
            (report.is_ok(), report.goal_met)
        };
        assert_eq!(outcome(10, [2.1, 9.0, 2.0]), (true, true));
        assert_eq!(outcome(10, [2.3, 9.0, 2.0]), (true, false));
        assert_eq!(outcome(10, [2.1, 0.0, 2.0]), (true, false));
        assert_eq!(outcome(9, [2.0; 3]), (false, false));
    }
}
