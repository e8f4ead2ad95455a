//! Divides a provider's payment pages among events. All rates are per minute.
//!
//! Events that need less than an equal share get what they need, and the others share the rest equally. Buyers check out up to
//! minutes after their admission, so a room cannot wait for a queue to appear: it admits slightly below its share, less the pages
//! that earlier buyers request again. A queue only corrects that. [`Overbooking`] makes up for buyers who never check out.

use app_rules::ticketing::order::{CheckoutPace, PageDemand};

/// The part of its share that a room plans to use. The rest absorbs random peaks.
const UTILISATION: f64 = 0.91;
/// An event asks for enough pages to empty its queue in this many minutes.
const QUEUE_DEMAND_MINUTES: f64 = 5.0 / 60.0;
/// A queue of this duration is normal: it includes the requests in flight.
const NORMAL_QUEUE_MINUTES: f64 = 1.5 / 60.0;
/// A room slows down enough to remove a longer queue in this time.
const DRAIN_MINUTES: f64 = 20.0 / 60.0;
/// The most buyers that a room admits for one page.
const OVERBOOKING_MAX: f64 = 2.0;
/// Overbooking corrects a deviation in about this many rounds. It would oscillate if it reacted faster than buyers choose seats.
const OVERBOOKING_ROUNDS: f64 = 90.0;
/// A larger shortfall of checkouts counts as this much, because it may only mean that the buyers are still choosing.
const SHORTFALL_MAX: f64 = 0.1;
/// A smaller change of a pace is not worth a command.
const CHANGE_PERCENT_MIN: u64 = 2;

fn wanted(event: &PageDemand) -> f64 {
    let admitted = f64::from(event.room_per_minute.unwrap_or(0));
    let expected = (admitted + f64::from(event.repeats_per_minute)) / UTILISATION;
    expected.max(event.requests_per_minute.into()) + f64::from(event.waiting) / QUEUE_DEMAND_MINUTES
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Shares {
    capacity: f64,
    /// The rate that any event can count on.
    level: f64,
    /// The rate that no event wants.
    spare: f64,
}

impl Shares {
    pub(super) fn new<'a>(capacity: f64, events: impl Iterator<Item = &'a PageDemand>) -> Self {
        let mut wants: Vec<f64> = events.map(wanted).filter(|rate| *rate > 0.0).collect();
        wants.sort_by(f64::total_cmp);
        let (mut level, mut spare) = (capacity, capacity);
        for (served, want) in wants.iter().enumerate() {
            level = spare / (wants.len() - served) as f64;
            spare -= want.min(level);
        }
        Self {
            capacity,
            level,
            spare,
        }
    }

    /// The rate that an event is expected to use.
    fn used_by(self, event: &PageDemand) -> f64 {
        wanted(event).min(self.level)
    }

    /// The rate that the events of other nodes leave for this one. It is at least one busy event's, because the demand of a new
    /// crowd shows a round late, and that of wallets and invoices never.
    pub(super) fn left_by<'a>(self, others: impl Iterator<Item = &'a PageDemand>) -> f64 {
        let used: f64 = others.map(|event| self.used_by(event)).sum();
        (self.capacity - used).max(self.level)
    }

    /// An event's pace for the next round.
    pub(super) fn pace(
        self,
        event: &PageDemand,
        overbooking: &mut Overbooking,
        is_down: bool,
    ) -> CheckoutPace {
        let pages = self.level.max(self.used_by(event) + self.spare).max(1.0);
        // Until a checkout waits, the event's buyers may be paying elsewhere.
        let admissions = if is_down && event.waiting > 0 {
            0.0
        } else {
            let planned = pages * UTILISATION;
            let excess = f64::from(event.waiting) - (pages * NORMAL_QUEUE_MINUTES).ceil();
            let draining = excess.max(0.0) / DRAIN_MINUTES;
            overbooking.adjust(
                event,
                (f64::from(event.requests_per_minute) + draining) / planned,
            );
            // One buyer who keeps editing a basket must not stop the room.
            let repeats = f64::from(event.repeats_per_minute).min(pages / 2.0);
            (planned - repeats - draining).max(0.0) * overbooking.0
        };
        CheckoutPace {
            pages_per_minute: pages.round() as u32,
            admissions_per_minute: admissions.round() as u32,
            provider_down: is_down,
        }
    }
}

/// How many buyers a room admits for one page. Buyers who leave send no message, so it is learnt from the missing checkouts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Overbooking(f64);

impl Overbooking {
    pub(super) const NONE: Self = Self(1.0);

    /// `load` is the part of the planned pages that the event needs now.
    fn adjust(&mut self, event: &PageDemand, load: f64) {
        let is_limited_by_pace = event
            .pace
            .is_some_and(|pace| event.room_per_minute > Some(pace.admissions_per_minute));
        // A very low load means that admissions have only just started or resumed.
        let may_grow = is_limited_by_pace && load * OVERBOOKING_MAX >= 1.0;
        let shortfall = (1.0 - load).clamp(-1.0, SHORTFALL_MAX);
        if may_grow || shortfall < 0.0 {
            self.0 = (self.0 * (1.0 + shortfall / OVERBOOKING_ROUNDS)).clamp(1.0, OVERBOOKING_MAX);
        }
    }
}

/// Whether an event's stored pace must be replaced.
pub(super) fn is_outdated(event: &PageDemand, pace: CheckoutPace) -> bool {
    let differs = |old: u32, new: u32| {
        u64::from(old.abs_diff(new)) * 100 > u64::from(old) * CHANGE_PERCENT_MIN
    };
    event.pace.is_none_or(|old| {
        old.provider_down != pace.provider_down
            || differs(old.pages_per_minute, pace.pages_per_minute)
            || (event.room_per_minute.is_some()
                && differs(old.admissions_per_minute, pace.admissions_per_minute))
    })
}

#[cfg(test)]
mod tests {
    use app_rules::{Currency, EventId};
    use uuid::Uuid;

    use super::*;

    const CAPACITY: f64 = 1_500.0;

    fn room(per_minute: u32) -> PageDemand {
        PageDemand {
            event_id: EventId(Uuid::nil()),
            currency: Currency::from_code("EUR").expect("known"),
            waiting: 0,
            longest_wait_ms: 0,
            requests_per_minute: 0,
            repeats_per_minute: 0,
            room_per_minute: Some(per_minute),
            needs_no_pages: false,
            pace: None,
        }
    }

    fn first_pace(events: &[PageDemand], is_down: bool) -> CheckoutPace {
        let mut overbooking = Overbooking::NONE;
        Shares::new(CAPACITY, events.iter()).pace(&events[0], &mut overbooking, is_down)
    }

    #[test]
    fn busy_rooms_share_what_other_events_leave() {
        let busy = room(60_000);
        let shop = PageDemand {
            room_per_minute: None,
            requests_per_minute: 300,
            ..busy
        };
        let pages = |events: &[PageDemand]| first_pace(events, false).pages_per_minute;
        assert_eq!(pages(&[busy, room(0)]), 1_500);
        assert_eq!(pages(&[busy, shop]), 1_200);
        assert_eq!(pages(&[busy, busy, shop]), 600);
    }

    #[test]
    fn a_long_queue_or_an_outage_stops_admissions() {
        let admissions = |waiting, is_down| {
            first_pace(
                &[PageDemand {
                    waiting,
                    ..room(60_000)
                }],
                is_down,
            )
            .admissions_per_minute
        };
        assert_eq!(
            [20, 138, 600].map(|waiting| admissions(waiting, false)),
            [1_365, 1_065, 0]
        );
        assert_eq!(admissions(20, true), 0);
        assert_eq!(admissions(0, true), 1_365);
    }

    #[test]
    fn busy_events_on_other_nodes_do_not_starve_a_node() {
        let others = [room(60_000); 2];
        assert_eq!(
            Shares::new(CAPACITY, others.iter()).left_by(others.iter()),
            750.0
        );
    }

    #[test]
    fn a_room_that_its_host_or_its_seats_limit_does_not_overbook() {
        let mut event = room(1_000);
        event.requests_per_minute = 900;
        event.pace = Some(first_pace(&[event], false));
        assert_eq!(Some(first_pace(&[event], false)), event.pace);
    }

    /// In steps of a second. Buyers check out 10 to 40 s after admission, and 15 % need another page 30 s after their first.
    #[test]
    fn a_sale_uses_the_providers_rate_with_a_short_queue_although_buyers_leave() {
        let per_minute = |last_10_s: &[f64]| (last_10_s.iter().sum::<f64>() * 6.0) as u32;
        for staying in [1.0_f64, 0.9, 0.8] {
            let (mut firsts, mut repeats) = ([0.0_f64; 1_000], [0.0_f64; 1_000]);
            let (mut waiting, mut opened, mut slow_seconds) = (0.0_f64, 0.0_f64, 0);
            let (mut event, mut overbooking) = (room(60_000), Overbooking::NONE);
            for second in 10..910 {
                event.waiting = waiting as u32;
                event.repeats_per_minute = per_minute(&repeats[second - 10..second]);
                event.requests_per_minute =
                    per_minute(&firsts[second - 10..second]) + event.repeats_per_minute;
                let shares = Shares::new(CAPACITY, std::iter::once(&event));
                let pace = shares.pace(&event, &mut overbooking, false);
                event.pace = Some(pace);
                for count in &mut firsts[second + 10..second + 40] {
                    *count += f64::from(pace.admissions_per_minute) / 60.0 * staying / 30.0;
                }
                repeats[second + 30] = firsts[second] * 0.15;
                waiting += firsts[second] + repeats[second];
                let served = waiting.min(CAPACITY / 60.0);
                (waiting, opened) = (waiting - served, opened + served);
                slow_seconds += u32::from(waiting > 2.5 * CAPACITY / 60.0);
            }
            assert!(
                opened > 0.85 * CAPACITY * 15.0 && slow_seconds < 45,
                "{staying}: {opened}, {slow_seconds}"
            );
        }
    }
}
