//! The cost of a command on one replica: decoding, business logic, reply, idempotency record and running hash. It measures entries
//! of 256 single-seat holds, the search for two adjacent seats in a hall with only single seats left, and best-available holds
//! until a hall is full.

use app_rules::ticketing::box_office::{self, NewEvent, Row, RowKind, RowPlan, RowSeats, Section};
use app_rules::{Command, Currency, EventId, LEVEL_HALLS, Reply, Unit, UserId};
use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use grid_core::entry::ENTRY_FORMAT;
use grid_core::{
    CommandRecord, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState, Timestamp, codec,
};
use uuid::Uuid;

const ENTRY_COMMANDS: u32 = 256;
const ROWS: u32 = 200;
const SEATS_IN_ROW: u32 = 100;

fn entry(first_key: u32, commands: &[Vec<u8>]) -> Vec<u8> {
    let commands = commands
        .iter()
        .enumerate()
        .map(|(number, body)| CommandRecord {
            key: IdempotencyKey(u128::from(first_key) + number as u128),
            fingerprint: 0,
            body,
        })
        .collect();
    let entry = Entry {
        format: ENTRY_FORMAT,
        rules: LEVEL_HALLS,
        now: Timestamp::from_millis(1_000),
        entropy: 7,
        pumped_index: None,
        commands,
        deliveries: Vec::new(),
    };
    entry.encode().expect("plain values encode")
}

fn encoded(command: box_office::Command) -> Vec<u8> {
    codec::encode(&Command::BoxOffice(command)).expect("plain values encode")
}

fn section(name: &str, rows: u32, seats: &RowSeats) -> Section {
    let row = |number: u32| Row {
        name: number.to_string(),
        seats: seats.clone(),
    };
    Section {
        name: name.to_owned(),
        price: 5_000,
        rows: (1..=rows).map(row).collect(),
    }
}

fn plain_sections() -> Vec<Section> {
    vec![section("A", ROWS, &RowSeats::Count(SEATS_IN_ROW))]
}

/// A realistic hall of the same capacity: a tenth is standing room, and rows have two aisles with more expensive seats between
/// them.
fn realistic_sections() -> Vec<Section> {
    let floor = RowPlan {
        count: ROWS / 10 * SEATS_IN_ROW,
        kind: RowKind::Standing,
        ..RowPlan::default()
    };
    let row = RowPlan {
        count: SEATS_IN_ROW,
        aisles_after: [24, 74].into(),
        prices: (25..75).map(|place| (place, 7_000)).collect(),
        ..RowPlan::default()
    };
    vec![
        section("Floor", 1, &floor.into()),
        section("A", ROWS - ROWS / 10, &row.into()),
    ]
}

fn hall(event_id: EventId, sections: Vec<Section>) -> box_office::Command {
    box_office::Command::CreateEvent {
        host: UserId(Uuid::nil()),
        event: Box::new(NewEvent {
            event_id,
            name: "bench".to_owned(),
            artist: String::new(),
            venue: String::new(),
            starts_at: Timestamp::from_millis(10_000_000),
            on_sale_at: Timestamp::ZERO,
            currency: Currency::from_code("EUR").expect("known"),
            max_seats_per_buyer: 1_000_000,
            hold_ms: 300_000,
            sections,
        }),
    }
}

fn holds(criterion: &mut Criterion) {
    let event_id = EventId(Uuid::from_u128(1));
    let create = entry(1_000_000, &[encoded(hall(event_id, plain_sections()))]);
    let entries: Vec<Vec<u8>> = (0..ROWS * SEATS_IN_ROW / ENTRY_COMMANDS)
        .map(|batch| {
            let commands: Vec<Vec<u8>> = (0..ENTRY_COMMANDS)
                .map(|number| {
                    let seat = batch * ENTRY_COMMANDS + number;
                    let (row, seat) = (seat / SEATS_IN_ROW + 1, seat % SEATS_IN_ROW + 1);
                    encoded(box_office::Command::HoldSeats {
                        event_id,
                        buyer: UserId(Uuid::from_u128(u128::from(number))),
                        seats: [format!("A-{row}-{seat}")].into_iter().collect(),
                    })
                })
                .collect();
            entry(batch * ENTRY_COMMANDS, &commands)
        })
        .collect();
    let mut group = criterion.benchmark_group("apply");
    group.throughput(Throughput::Elements(
        u64::from(ENTRY_COMMANDS) * entries.len() as u64,
    ));
    group.bench_function("single-seat holds", |bencher| {
        bencher.iter_batched(
            || {
                let mut state = PartitionState::<Unit>::new(PartitionId(0));
                state.apply(1, &create).expect("created");
                state
            },
            |mut state| {
                for (index, entry) in (2..).zip(&entries) {
                    state.apply(index, entry).expect("applied");
                }
                state
            },
            BatchSize::LargeInput,
        );
    });
    group.finish();
}

fn scattered_hall(criterion: &mut Criterion) {
    let event_id = EventId(Uuid::from_u128(1));
    let buyer = UserId(Uuid::from_u128(7));
    let take_every_second: Vec<Vec<u8>> = (1..=ROWS)
        .map(|row| {
            let seats = (2..=SEATS_IN_ROW).step_by(2);
            encoded(box_office::Command::HoldSeats {
                event_id,
                buyer,
                seats: seats.map(|seat| format!("A-{row}-{seat}")).collect(),
            })
        })
        .collect();
    let searches: Vec<Vec<u8>> = (0..ENTRY_COMMANDS)
        .map(|_| {
            encoded(box_office::Command::HoldBestAvailable {
                event_id,
                buyer,
                section: None,
                quantity: 2,
            })
        })
        .collect();
    let prepare = [
        entry(1_000_000, &[encoded(hall(event_id, plain_sections()))]),
        entry(2_000_000, &take_every_second),
    ];
    let searches = entry(3_000_000, &searches);
    let mut group = criterion.benchmark_group("apply");
    group.throughput(Throughput::Elements(u64::from(ENTRY_COMMANDS)));
    group.bench_function("best available, single seats left", |bencher| {
        bencher.iter_batched(
            || {
                let mut state = PartitionState::<Unit>::new(PartitionId(0));
                for (index, entry) in (1..).zip(&prepare) {
                    state.apply(index, entry).expect("applied");
                }
                state
            },
            |mut state| {
                state.apply(3, &searches).expect("applied");
                state
            },
            BatchSize::LargeInput,
        );
    });
    group.finish();
}

fn filling_halls(criterion: &mut Criterion) {
    let event_id = EventId(Uuid::from_u128(1));
    // Parties of two, three and four request the whole capacity; the last ones find no adjacent seats.
    let parties: Vec<Vec<u8>> = (0..ROWS * SEATS_IN_ROW / 3)
        .map(|number| {
            encoded(box_office::Command::HoldBestAvailable {
                event_id,
                buyer: UserId(Uuid::from_u128(u128::from(number))),
                section: None,
                quantity: 2 + number % 3,
            })
        })
        .collect();
    let entries: Vec<Vec<u8>> = (0..)
        .zip(parties.chunks(ENTRY_COMMANDS as usize))
        .map(|(batch, commands)| entry(batch * ENTRY_COMMANDS, commands))
        .collect();
    let fill = |mut state: PartitionState<Unit>| {
        let mut seated = 0;
        for (index, entry) in (2..).zip(&entries) {
            for outcome in state.apply(index, entry).expect("applied").outcomes {
                if let Outcome::Reply { reply, .. } = outcome {
                    seated += usize::from(matches!(reply, Reply::BoxOffice(Ok(_))));
                }
            }
        }
        assert!(seated > parties.len() * 9 / 10, "only {seated} are seated");
        state
    };
    let mut group = criterion.benchmark_group("apply");
    group.throughput(Throughput::Elements(parties.len() as u64));
    for (name, sections) in [
        ("best available, a plain hall", plain_sections()),
        (
            "best available, aisles, prices, standing",
            realistic_sections(),
        ),
    ] {
        let create = entry(1_000_000, &[encoded(hall(event_id, sections))]);
        let empty = || {
            let mut state = PartitionState::<Unit>::new(PartitionId(0));
            state.apply(1, &create).expect("created");
            state
        };
        group.bench_function(name, |bencher| {
            bencher.iter_batched(empty, fill, BatchSize::LargeInput);
        });
    }
    group.finish();
}

criterion_group!(benches, holds, scattered_hall, filling_halls);
criterion_main!(benches);
