//! The compact form of an event's seats, for seat maps: its encoding, and how often it is sent.
//!
//! A section's seats form groups of three, in the layout's order. A character from `@` to `Z` has one group's states as digits
//! of base 3, and a decimal number skips that many groups. However many seats change, a text is thus never longer than a third of
//! its section. Edits only append seats and sections, so a position means the same seat in every version of a hall.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

use app_rules::ticketing::box_office::SeatIndex;
use gateway::protocol::pace::Pace;
use schemars::JsonSchema;
use serde::Serialize;

use super::board::Board;

const GROUP_SEATS: usize = 3;
/// The budget of one subscriber. All seats of an arena fit into one second of it.
const BYTES_PER_S: usize = 8_000;
/// The budget of one audience on one gateway, while its maps get an update at least every second.
const DELIVERIES_PER_S: usize = 1_000;
/// A larger audience gets an update every second, until that would exceed this rate.
const DELIVERIES_PER_S_MAX: usize = 5_000;
/// Beyond this, the budgets yield to the map's age.
const PAUSE_MS_MAX: usize = 5_000;
/// Waiting rooms and hidden tabs request this interval. They are the largest audience, and choose no seats.
const IDLE_INTERVAL_MS: u64 = 5_000;
/// The budget of that audience on one gateway, and its longest pause.
const IDLE_DELIVERIES_PER_S: usize = 250;
const IDLE_PAUSE_MS_MAX: usize = 20_000;

/// The data of an event's compact snapshot.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct CompactSnapshotData<'a> {
    currency: &'a str,
    sections: Vec<CompactSection<'a>>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
struct CompactSection<'a> {
    name: &'a str,
    /// The states, as in `seats_packed`. Skipped seats are available.
    packed: &'a str,
}

/// The data of `seats_packed`.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct SeatsPackedData {
    /// Each changed section's index in the snapshot, and its states. A character's code minus 64 has three seats as digits of
    /// base 3, lowest first: 0 is available, 1 held and 2 sold. A decimal number skips that many groups of three.
    sections: Vec<(usize, String)>,
}

pub(super) fn snapshot(board: &Board) -> CompactSnapshotData<'_> {
    let layout = board.layout();
    let sections = layout
        .sections
        .iter()
        .zip(&board.packed)
        .map(|(section, cached)| {
            let packed = cached.get_or_init(|| {
                let states = board.states_of(section);
                let groups = states.as_bytes().chunks(GROUP_SEATS).enumerate();
                let taken = groups.filter(|(_, seats)| seats.iter().any(|state| *state != b'a'));
                pack(&states, taken.map(|(group, _)| group))
            });
            CompactSection {
                name: &section.name,
                packed,
            }
        });
    CompactSnapshotData {
        currency: layout.currency.code(),
        sections: sections.collect(),
    }
}

/// The current states of these seats, and of the others in their groups.
pub(super) fn update(board: &Board, seats: &BTreeSet<SeatIndex>) -> SeatsPackedData {
    let (mut sections, mut groups) = (Vec::new(), Vec::new());
    for (index, section) in board.layout().sections.iter().enumerate() {
        let mut seats_before = 0;
        for part in &section.parts {
            let changed = seats.range(part.start as SeatIndex..part.end as SeatIndex);
            let positions = changed.map(|seat| seats_before + *seat as usize - part.start);
            groups.extend(positions.map(|position| position / GROUP_SEATS));
            seats_before += part.len();
        }
        groups.dedup();
        if !groups.is_empty() {
            sections.push((index, pack(&board.states_of(section), groups.drain(..))));
        }
    }
    SeatsPackedData { sections }
}

/// Encodes some groups of a section, which must be ascending.
fn pack(states: &str, groups: impl Iterator<Item = usize>) -> String {
    let (mut text, mut next) = (String::new(), 0);
    for group in groups {
        if group > next {
            let _ = write!(text, "{}", group - next);
        }
        let seats = &states.as_bytes()[group * GROUP_SEATS..];
        let digits = seats
            .iter()
            .zip([1_u8, 3, 9])
            .map(|(state, weight)| match state {
                b'h' => weight,
                b's' => 2 * weight,
                _ => 0,
            });
        text.push(char::from(b'@' + digits.sum::<u8>()));
        next = group + 1;
    }
    text
}

/// The least time between a message of this size to this many subscribers, and their next one.
pub(super) fn pause_after(bytes: usize, subscribers: usize, pace: Pace) -> Duration {
    if pace.interval_ms() >= Some(IDLE_INTERVAL_MS) {
        let pause_ms = subscribers * 1_000 / IDLE_DELIVERIES_PER_S;
        return Duration::from_millis(pause_ms.min(IDLE_PAUSE_MS_MAX) as u64);
    }
    let for_bytes = bytes * 1_000 / BYTES_PER_S;
    let within_a_second = (subscribers * 1_000 / DELIVERIES_PER_S).min(1_000);
    let at_rate_max = subscribers * 1_000 / DELIVERIES_PER_S_MAX;
    let pause_ms = for_bytes.max(within_a_second).max(at_rate_max);
    Duration::from_millis(pause_ms.min(PAUSE_MS_MAX) as u64)
}

#[cfg(test)]
mod tests {
    use app_rules::EventId;
    use app_rules::ticketing::box_office::{NewEvent, RowSeats, SeatStates};
    use serde_json::json;

    use super::*;
    use crate::topics::fixtures::ID;
    use crate::topics::layout::EventLayout;
    use crate::topics::layout::tests::{concert, larger_hall, section};

    fn board(event: &NewEvent, states: &str) -> Board {
        let seats = SeatStates {
            first: 0,
            states: states.into(),
            labels: Vec::new(),
        };
        Board::new(EventLayout::new(event), seats).expect("fits")
    }

    #[test]
    fn added_seats_follow_the_others_of_their_section() {
        let mut board = board(&larger_hall(), "ahsaaas");
        assert_eq!(
            json!(snapshot(&board))["sections"],
            json!([{"name": "A", "packed": "UF"}, {"name": "B", "packed": ""}])
        );
        let changed = update(&board, &[4, 5, 6].into());
        assert_eq!(json!(changed.sections), json!([[0, "1F"], [1, "@"]]));
        board.set(1, 3, b'h');
        assert_eq!(snapshot(&board).sections[1].packed, "A");
    }

    #[test]
    fn any_change_of_an_arena_fits_the_budget_of_one_second() {
        let block = |number: u32| section(&number.to_string(), 1, &[("1", RowSeats::Count(500))]);
        let arena = concert(EventId(ID), (0..40).map(block).collect());
        let board = board(&arena, &"ahsh".repeat(5_000));
        for step in [1, 4, 6, 33] {
            let changed = update(&board, &(0..20_000).step_by(step).collect());
            assert!(json!(changed).to_string().len() < BYTES_PER_S, "{step}");
        }
    }

    #[test]
    fn the_pause_grows_with_the_message_and_its_audience() {
        for (bytes, subscribers, pause_ms) in [
            (160, 10, 20),
            (160, 600, 600),
            (7_000, 5_000, 1_000),
            (16_000, 10, 2_000),
            (160, 15_000, 3_000),
            (70_000, 100_000, 5_000),
        ] {
            let pause = pause_after(bytes, subscribers, Pace::Compact(0));
            assert_eq!(pause.as_millis(), pause_ms);
        }
        let idle_s = |subscribers| pause_after(160, subscribers, Pace::Compact(4)).as_secs();
        assert_eq!([1_000, 3_000, 100_000].map(idle_s), [4, 12, 20]);
    }
}
