//! `grid load overload`: measures the grid under far more load than it can handle.
//!
//! ```text
//!   peak (closed loop, finds the sustainable rate) ─► base (a quarter of it) ─► overload (ten times it) ─► base
//! ```
//!
//! Each connection owns a fixed number of seats, which it holds and releases in turn, so a run can last indefinitely. A seat has
//! at most one request in flight. This bounds the generator: a scheduled request that finds no free seat is counted as *unsent*.
//! A client that receives `overloaded` waits for the requested delay, unless `--impatient` is set.
//!
//! The run is judged by the goodput under overload relative to the peak, the nodes' memory, and the time to recover.
//! No rejected hold may exist afterwards.

mod flood;
mod memory;
mod meter;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Serialize;
use serde_json::json;
use tokio::task::JoinSet;

use crate::api::Api;
use crate::data_dir::DataDir;
use crate::failure::Failure;
use crate::harness::machine::Machine;
use crate::harness::plan::{CONNECTING_MAX, START_PAUSE};
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::GatewayAddresses;
use crate::harness::usage::CpuTimes;
use crate::output::{Output, table, with_commas};
use crate::pump::await_events_written;
use crate::seat_map::SeatMap;
use crate::ticketing::venue::{EventView, create};
use flood::{Connection, Schedule};
use memory::Memory;
use meter::{Meter, PhaseStats, SecondCounts};

/// The minimum goodput under overload, as a fraction of the peak.
const GOODPUT_RATIO_MIN: f64 = 0.8;
/// The longest acceptable recovery time after the overload, in seconds.
const RECOVERY_S_MAX: usize = 5;
/// The lowest goodput that counts as normal, as a fraction of the base rate.
const NORMAL_GOODPUT_RATIO: f64 = 0.9;
/// A second's mean latency is normal up to this multiple of the mean before the overload.
const NORMAL_LATENCY_FACTOR: f64 = 2.0;
/// It is also normal up to this many ms above that mean.
const NORMAL_LATENCY_EXTRA_MS: f64 = 20.0;

#[derive(Clone, Debug)]
pub(crate) struct OverloadPlan {
    /// The gateways' addresses.
    pub(crate) gateways: Vec<String>,
    /// Connections, spread over the gateways.
    pub(crate) connections: usize,
    /// The most requests in flight per connection.
    pub(crate) in_flight_max: usize,
    /// The number of copies of the event, in different partitions if possible.
    pub(crate) events: usize,
    /// The offered load during the overload, as a multiple of the peak.
    pub(crate) factor: f64,
    /// The load before and after the overload, as a fraction of the peak.
    pub(crate) base: f64,
    /// How long the overload lasts.
    pub(crate) overload: Duration,
    /// How long each of the other phases lasts.
    pub(crate) calm: Duration,
    /// Whether clients ignore the retry delay that the grid requests.
    pub(crate) impatient: bool,
    /// Makes the user IDs differ between runs.
    pub(crate) seed: u64,
}

#[derive(Debug, Serialize)]
struct Phase {
    name: &'static str,
    /// The scheduled request rate; absent in the closed loop.
    wanted_per_s: Option<f64>,
    figures: PhaseStats,
    /// The most memory that each node used, in MiB; empty without the grid's data directory.
    rss_mib: Vec<(u64, u64)>,
    /// The CPU utilisation of the whole machine, including other processes.
    busy_percent: Option<f64>,
    seconds: Vec<SecondCounts>,
}

#[derive(Debug, Serialize)]
pub(crate) struct OverloadReport {
    /// Whether the run met its criteria.
    pub(crate) ok: bool,
    machine: Machine,
    phases: Vec<Phase>,
    /// The goodput under overload, as a fraction of the peak.
    goodput_ratio: f64,
    /// Seconds from the end of the overload to recovery; absent if the grid did not recover.
    recovered_in_s: Option<usize>,
    rejected_but_present: usize,
}

/// Opens the connections, each with seats of its own.
async fn open(
    plan: &OverloadPlan,
    api: &Api,
    event: &EventView,
    map: &SeatMap,
) -> anyhow::Result<Vec<Connection>> {
    let mut events = Vec::new();
    for number in 1..=u32::try_from(plan.events).unwrap_or(u32::MAX) {
        events.push(create(api, &event.copy(map, number, false)).await?);
    }
    await_events_written(api).await?;
    let labels = &map.labels;
    let each = plan.in_flight_max;
    let sharing = plan.connections.div_ceil(events.len());
    if sharing * each > labels.len() {
        let text = format!(
            "{} connections with {each} seats each need more seats than {} copies of the event have; \
             use more --events or fewer --connections",
            plan.connections,
            events.len()
        );
        return Err(Failure::Usage(text).into());
    }
    let target = Arc::new(GatewayAddresses::new(&plan.gateways)?);
    let opening = (0..plan.connections).map(|number| {
        let (event, place) = (number % events.len(), number / events.len());
        let seats = labels[place * each..(place + 1) * each].to_vec();
        let user = SeededRng::new(plan.seed ^ ((number as u64) << 32)).uuid();
        let mut flood = Connection::new(Arc::clone(&target), number, user, events[event], seats);
        flood.is_impatient = plan.impatient;
        async move { flood.open().await.map(|()| flood) }
    });
    stream::iter(opening)
        .buffered(CONNECTING_MAX)
        .try_collect()
        .await
        .map_err(|error| {
            let text = format!("a connection could not be opened: {error}; is the grid up?");
            Failure::Unreachable(text).into()
        })
}

/// Runs one phase on all connections, and returns them for reuse.
async fn phase(
    output: Output,
    clients: Vec<Connection>,
    memory: &Memory,
    name: &'static str,
    rate: Option<f64>,
    duration: Duration,
) -> anyhow::Result<(Vec<Connection>, Phase)> {
    let meter = Arc::new(Meter::new(duration)?);
    let processors = CpuTimes::read();
    let start = Instant::now() + START_PAUSE;
    let connections = clients.len();
    let mut tasks = JoinSet::new();
    for flood in clients {
        let schedule = Schedule {
            start,
            end: start + duration,
            rate_per_s: rate.map(|rate| rate / connections as f64),
            meter: Arc::clone(&meter),
        };
        tasks.spawn(flood.run(schedule));
    }
    let bar = output.bar(duration.as_secs().max(1), name);
    let mut finished = Vec::with_capacity(connections);
    let mut rss_mib = Vec::new();
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    loop {
        tokio::select! {
            ended = tasks.join_next() => match ended {
                None => break,
                Some(flood) => finished.push(flood?),
            },
            _ = ticks.tick() => {
                memory.update_peaks(&mut rss_mib);
                bar.set_position(start.elapsed().as_secs());
            }
        }
    }
    bar.finish_and_clear();
    let busy = CpuTimes::read().zip(processors);
    let phase = Phase {
        name,
        wanted_per_s: rate,
        figures: meter.figures(),
        rss_mib,
        busy_percent: busy.map(|(now, before)| now.busy_percent_since(before)),
        seconds: meter.seconds(),
    };
    Ok((finished, phase))
}

/// Runs all phases.
pub(crate) async fn run(
    output: Output,
    plan: &OverloadPlan,
    api: &Api,
    data_dir: &DataDir,
    event: &EventView,
    map: &SeatMap,
) -> anyhow::Result<OverloadReport> {
    let memory = Memory::new(data_dir);
    let clients = open(plan, api, event, map).await?;
    let (clients, peak) = phase(output, clients, &memory, "peak", None, plan.calm).await?;
    let sustainable = peak.figures.goodput_per_s.max(1.0);
    let base_rate = Some(sustainable * plan.base);
    let (clients, before) = phase(output, clients, &memory, "base", base_rate, plan.calm).await?;
    let rate = Some(sustainable * plan.factor);
    let (clients, overload) =
        phase(output, clients, &memory, "overload", rate, plan.overload).await?;
    let (clients, after) =
        phase(output, clients, &memory, "base again", base_rate, plan.calm).await?;
    let rejected_but_present = rejected_holds(api, &clients).await?;
    let goodput_ratio = overload.figures.goodput_per_s / sustainable;
    let recovered_in_s = recovered_in_s(&before, &after);
    Ok(OverloadReport {
        ok: goodput_ratio >= GOODPUT_RATIO_MIN
            && rejected_but_present == 0
            && recovered_in_s.is_some_and(|seconds| seconds <= RECOVERY_S_MAX),
        machine: Machine::read(),
        phases: vec![peak, before, overload, after],
        goodput_ratio,
        recovered_in_s,
        rejected_but_present,
    })
}

/// The number of seats that are held although their holds were rejected.
async fn rejected_holds(api: &Api, clients: &[Connection]) -> anyhow::Result<usize> {
    let mut unheld: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
    for client in clients {
        let labels = unheld.entry(client.event_id).or_default();
        labels.extend(client.unheld_seats());
    }
    let mut count = 0;
    for (event_id, labels) in unheld {
        let map = SeatMap::read(api, event_id).await?;
        for (label, state) in map.labels.iter().zip(map.states) {
            count += usize::from(state == b'h' && labels.contains(label.as_str()));
        }
    }
    Ok(count)
}

/// The first second from which goodput and latency are back to normal. Isolated outliers are ignored: a busy machine has them
/// before an overload too, so counting them would fail runs without any overload just as often.
fn recovered_in_s(before: &Phase, after: &Phase) -> Option<usize> {
    let goodput = before.figures.goodput_per_s * NORMAL_GOODPUT_RATIO;
    let usual_ms = before.figures.mean_ms;
    let slow_ms = (usual_ms + NORMAL_LATENCY_EXTRA_MS).max(usual_ms * NORMAL_LATENCY_FACTOR);
    let is_abnormal =
        |second: &SecondCounts| (second.ok as f64) < goodput || second.mean_ms() > slow_ms;
    let abnormal: Vec<bool> = after.seconds.iter().map(is_abnormal).collect();
    let is_disturbed = |second: &usize| {
        let has_abnormal_neighbour = *second == 0
            || abnormal[second - 1]
            || abnormal.get(second + 1).copied().unwrap_or(false);
        abnormal[*second] && has_abnormal_neighbour
    };
    let last = (0..abnormal.len()).rev().find(is_disturbed);
    let first_normal = last.map_or(0, |second| second + 1);
    (first_normal < abnormal.len()).then_some(first_normal)
}

impl OverloadReport {
    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(&json!(self), || self.text())
    }

    fn text(&self) -> String {
        let mut rows = table([
            "phase",
            "wanted/s",
            "sent/s",
            "done/s",
            "refused/s",
            "unsent/s",
            "errors",
            "p50 ms",
            "p99 ms",
            "max ms",
            "node memory, MiB",
            "processors",
        ]);
        let rate = |rate: f64| with_commas(rate.round() as u64);
        for phase in &self.phases {
            let figures = &phase.figures;
            let memory: Vec<String> = phase
                .rss_mib
                .iter()
                .map(|(_, mib)| mib.to_string())
                .collect();
            rows.add_row([
                phase.name.to_owned(),
                phase.wanted_per_s.map_or_else(|| "-".to_owned(), rate),
                rate(figures.sent_per_s),
                rate(figures.goodput_per_s),
                rate(figures.refused_per_s),
                rate(figures.unsent_per_s),
                with_commas(figures.errors),
                format!("{:.1}", figures.p50_ms),
                format!("{:.1}", figures.p99_ms),
                format!("{:.1}", figures.max_ms),
                memory.join(" "),
                phase
                    .busy_percent
                    .map_or_else(String::new, |busy| format!("{busy:.0} % busy")),
            ]);
        }
        let recovered = match self.recovered_in_s {
            Some(seconds) => format!("as before after {seconds} s"),
            None => "never as before".to_owned(),
        };
        format!(
            "{}\n{rows}\n\ndone under overload: {:.0} % of the peak (at least {:.0} % wanted)\n\
             afterwards: {recovered} (at most {RECOVERY_S_MAX} s wanted)\nrejected but present: {}\n{}\n",
            self.machine.text(),
            self.goodput_ratio * 100.0,
            GOODPUT_RATIO_MIN * 100.0,
            self.rejected_but_present,
            if self.ok { "OK" } else { "NOT OK" }
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn phase_of(seconds: &[(u64, u64)]) -> Phase {
        let seconds: Vec<SecondCounts> = seconds
            .iter()
            .map(|(ok, mean_us)| SecondCounts {
                ok: *ok,
                decided: *ok,
                latency_us: ok * mean_us,
                ..SecondCounts::default()
            })
            .collect();
        Phase {
            name: "base",
            wanted_per_s: None,
            figures: PhaseStats {
                goodput_per_s: 100.0,
                mean_ms: 10.0,
                ..PhaseStats::default()
            },
            rss_mib: Vec::new(),
            busy_percent: None,
            seconds,
        }
    }

    #[test]
    fn recovery_time_ignores_isolated_abnormal_seconds() {
        let before = phase_of(&[(100, 10_000)]);
        let (normal, late, few) = ((95, 12_000), (100, 900_000), (20, 10_000));
        let recovered = |seconds: &[(u64, u64)]| recovered_in_s(&before, &phase_of(seconds));
        assert_eq!(recovered(&[normal]), Some(0));
        assert_eq!(recovered(&[late, normal, normal]), Some(1), "the first");
        assert_eq!(recovered(&[few, normal, late, few, normal]), Some(4));
        assert_eq!(recovered(&[normal, late, normal, late]), Some(0), "alone");
        assert_eq!(recovered(&[normal, late, late]), None);
    }

    #[test]
    fn twice_the_usual_latency_or_a_little_more_is_normal() {
        let recovered = |usual_ms, now_us| {
            let mut before = phase_of(&[(100, 10_000)]);
            before.figures.mean_ms = usual_ms;
            recovered_in_s(&before, &phase_of(&[(100, now_us), (100, now_us)]))
        };
        assert_eq!(
            (recovered(5.0, 24_000), recovered(5.0, 26_000)),
            (Some(0), None)
        );
        assert_eq!(
            (recovered(50.0, 99_000), recovered(50.0, 101_000)),
            (Some(0), None)
        );
    }
}
