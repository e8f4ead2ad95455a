//! A load plan: connections that are opened in advance, and a schedule for each.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, TryStreamExt, stream};
use tokio::task::JoinSet;

use crate::api::{Api, random_uuid};
use crate::failure::Failure;
use crate::harness::fault::Fault;
use crate::harness::pace::{Pace, StopSignal};
use crate::harness::recorder::Recorder;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::{GatewayAddresses, Session};
use crate::output::Output;

/// The most concurrent connection attempts.
pub(crate) const CONNECTING_MAX: usize = 64;
/// Between the last connection's opening and the first request.
pub(crate) const START_PAUSE: Duration = Duration::from_millis(200);
const BAR_PAUSE: Duration = Duration::from_millis(250);
/// How long to wait for the last responses after the schedule ends.
pub(crate) const DRAIN_WAIT: Duration = Duration::from_secs(90);

#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The gateways' addresses.
    pub(crate) gateways: Vec<String>,
    /// Connections, spread over the gateways.
    pub(crate) connections: usize,
    /// The total requests per second; `None` for the closed loop.
    pub(crate) rate: Option<f64>,
    /// The length of the schedule.
    pub(crate) duration: Duration,
    /// Makes the user IDs and random choices differ between runs.
    pub(crate) seed: u64,
    /// A node to kill meanwhile.
    pub(crate) fault: Option<Arc<Fault>>,
    /// Ends the run early.
    pub(crate) stop: StopSignal,
}

impl Plan {
    /// A plan for all gateways, with a random seed and no kill.
    pub(crate) fn new(
        api: &Api,
        connections: u32,
        rate: Option<u32>,
        duration: Duration,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            gateways: api.gateways().to_vec(),
            connections: connections as usize,
            rate: rate.map(f64::from),
            duration,
            seed: random_uuid()?.as_u128() as u64,
            fault: None,
            stop: StopSignal::default(),
        })
    }

    /// Opens all connections in advance, so that no measured request waits for a handshake.
    pub(crate) async fn connect(&self, recorder: &Arc<Recorder>) -> anyhow::Result<Vec<Session>> {
        let target = Arc::new(GatewayAddresses::new(&self.gateways)?);
        let sessions = (0..self.connections).map(|number| {
            let (target, recorder) = (Arc::clone(&target), Arc::clone(recorder));
            let mut sequence = SeededRng::new(self.seed ^ ((number as u64) << 32));
            async move {
                let mut session = Session::new(target, recorder, number, sequence.uuid());
                session.open().await.map(|()| session)
            }
        });
        stream::iter(sessions)
            .buffered(CONNECTING_MAX)
            .try_collect()
            .await
            .map_err(|error| {
                let text = format!(
                    "a connection could not be opened: {error}; is the grid up, and does it allow \
                     {} connections (`ulimit -n`)? Mode `token` needs --identity-key",
                    self.connections
                );
                Failure::Unreachable(text).into()
            })
    }

    pub(crate) fn pace(&self, number: usize, start: Instant) -> Pace {
        let pace = match self.rate {
            Some(rate) => Pace::open(start, self.duration, rate, number, self.connections),
            None => Pace::closed(start, self.duration),
        };
        pace.until(self.stop.clone())
    }

    /// Waits until every task has ended, showing a progress bar.
    pub(crate) async fn watch(
        &self,
        output: Output,
        label: &str,
        start: Instant,
        mut tasks: JoinSet<()>,
    ) -> anyhow::Result<()> {
        let bar = output.bar(self.duration.as_secs().max(1), label);
        let mut ticks = tokio::time::interval(BAR_PAUSE);
        let end = start + self.duration + DRAIN_WAIT;
        let fault = async {
            match &self.fault {
                Some(fault) => fault.inject(start).await,
                None => Ok(()),
            }
        };
        let mut fault = std::pin::pin!(fault);
        let mut is_injected = false;
        loop {
            tokio::select! {
                injected = &mut fault, if !is_injected => {
                    injected?;
                    is_injected = true;
                }
                ended = tasks.join_next() => match ended {
                    None => break,
                    Some(Ok(())) => {}
                    Some(Err(error)) => anyhow::bail!("a connection's task ended early: {error}"),
                },
                _ = ticks.tick() => bar.set_position(start.elapsed().as_secs()),
                () = tokio::time::sleep_until(end.into()) => {
                    tasks.abort_all();
                    anyhow::bail!("some requests were never answered");
                }
            }
        }
        bar.finish_and_clear();
        Ok(())
    }
}
