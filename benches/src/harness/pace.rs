//! When a connection sends its requests.

use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

/// Ends a run's schedules early, once the measurement is complete.
#[derive(Clone, Debug, Default)]
pub(crate) struct StopSignal(CancellationToken);

impl StopSignal {
    /// Stops new requests from being sent.
    pub(crate) fn end(&self) {
        self.0.cancel();
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.0.is_cancelled()
    }
}

/// One connection's schedule, which may be ended early.
#[derive(Debug)]
pub(crate) struct Pace {
    schedule: Schedule,
    stop: StopSignal,
}

/// When the requests of a connection are due.
#[derive(Debug)]
enum Schedule {
    /// Open loop: the connections take turns in one fixed-rate schedule.
    Open {
        /// The time of the first request of any connection.
        start: Instant,
        /// The end of the schedule.
        end: Instant,
        /// The interval between two requests, over all connections.
        interval_s: f64,
        /// The index of this connection's next request in the shared schedule.
        next: u64,
        /// The number of connections.
        stride: u64,
    },
    /// Closed loop: each request follows the previous response.
    Closed {
        /// The time of the first request.
        start: Instant,
        /// No request is sent after this time.
        end: Instant,
    },
}

impl Pace {
    pub(crate) fn open(
        start: Instant,
        duration: Duration,
        rate: f64,
        number: usize,
        connections: usize,
    ) -> Self {
        let schedule = Schedule::Open {
            start,
            end: start + duration,
            interval_s: 1.0 / rate,
            next: number as u64,
            stride: connections as u64,
        };
        Self {
            schedule,
            stop: StopSignal::default(),
        }
    }

    pub(crate) fn closed(start: Instant, duration: Duration) -> Self {
        let schedule = Schedule::Closed {
            start,
            end: start + duration,
        };
        Self {
            schedule,
            stop: StopSignal::default(),
        }
    }

    /// Ends early with `stop`.
    pub(crate) fn until(mut self, stop: StopSignal) -> Self {
        self.stop = stop;
        self
    }

    /// Waits until the next request is due, and returns its scheduled time, which is in the past if the connection was busy. `None`
    /// at the end of the schedule.
    pub(crate) async fn next(&mut self) -> Option<Instant> {
        // A slow schedule's next request may be minutes away.
        tokio::select! {
            biased;
            due = self.schedule.next() => due.filter(|_| !self.stop.has_ended()),
            () = self.stop.0.cancelled() => None,
        }
    }
}

impl Schedule {
    async fn next(&mut self) -> Option<Instant> {
        match self {
            Self::Open {
                start,
                end,
                interval_s,
                next,
                stride,
            } => {
                let due = *start + Duration::from_secs_f64(*interval_s * *next as f64);
                if due >= *end {
                    return None;
                }
                *next += *stride;
                if due > Instant::now() {
                    tokio::time::sleep_until(due.into()).await;
                }
                Some(due)
            }
            Self::Closed { start, end } => {
                let now = Instant::now();
                if now < *start {
                    tokio::time::sleep_until((*start).into()).await;
                    return Some(Instant::now());
                }
                (now < *end).then_some(now)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_open_schedule_yields_every_overdue_request() {
        let start = Instant::now() - Duration::from_secs(10);
        let mut sent = 0;
        for number in 0..4 {
            let mut pace = Pace::open(start, Duration::from_secs(5), 20.0, number, 4);
            let mut last = None;
            while let Some(due) = pace.next().await {
                assert!(last.is_none_or(|last| due > last));
                last = Some(due);
                sent += 1;
            }
        }
        assert_eq!(sent, 100, "all that were due, however late");
    }

    #[tokio::test]
    async fn the_closed_loop_ends() {
        let start = Instant::now() - Duration::from_secs(2);
        assert!(
            Pace::closed(start, Duration::from_secs(1))
                .next()
                .await
                .is_none()
        );
        assert!(
            Pace::closed(start, Duration::from_secs(600))
                .next()
                .await
                .is_some()
        );
    }

    #[tokio::test]
    async fn a_schedule_is_ended_early() {
        let stop = StopSignal::default();
        let start = Instant::now() - Duration::from_secs(1);
        let open = Pace::open(start, Duration::from_secs(600), 10.0, 0, 1);
        let mut pace = open.until(stop.clone());
        assert!(pace.next().await.is_some());
        stop.end();
        assert!(pace.next().await.is_none());
    }

    #[tokio::test]
    async fn the_stop_signal_interrupts_the_wait_for_the_next_request() {
        let stop = StopSignal::default();
        let start = Instant::now() + Duration::from_secs(3_600);
        let closed = Pace::closed(start, Duration::from_secs(3_600));
        let mut pace = closed.until(stop.clone());
        let waiting = tokio::spawn(async move { pace.next().await });
        tokio::task::yield_now().await;
        stop.end();
        // The timeout only keeps a failing test from taking an hour.
        let ended = tokio::time::timeout(Duration::from_secs(60), waiting).await;
        assert_eq!(ended.expect("the wait ends").expect("no panic"), None);
    }
}
