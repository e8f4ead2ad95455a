//! An event is edited during its on-sale, by the real processing unit. Its rows must match the state however the log is split into
//! transactions, and whether they come from the log, from `changes` or from memory.

use app_rules::domains::{self, Done};
use app_rules::ticketing::box_office::{self, NewEvent, Row, RowKind, RowPlan, SeatUse, Section};
use app_rules::ticketing::order::{self, Order};
use app_rules::ticketing::show;
use app_rules::{Answer, Command, Currency, EventId, HoldId, Named, Query, Reply, Unit, UserId};
use data_pump::projections::rows::Refill as _;
use data_pump::projections::statement_builder::InsertMode;
use data_pump::pump::PumpOperator;
use data_pump::verify::Verifier;
use grid_core::{
    CommandRecord, IdempotencyKey, Outcome, PartitionId, PartitionState, Space as _, Timestamp,
    codec,
};
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};
use uuid::Uuid;

use super::fixtures::{Entry, START_MS, TestDatabase, id, open, write};
use crate::refill::StateRows;
use crate::resync::{EntityKind, rebuild_entity};
use crate::verify;

const EVENT: EventId = EventId(Uuid::from_u128(5));
const HOST: UserId = UserId(Uuid::from_u128(1));
/// The time between commands, chosen so that the seat moves fall in a different minute than the sales.
const STEP_MS: u64 = 10_000;
const EMPTY: &str = "TRUNCATE changes, events, seats, holds, tickets, ended_tickets, records, audit_block, pump_checkpoint";
/// Selects the data that the in-memory state also has.
const CURRENT_ROWS: &str = "
    SELECT concat_ws('|', name, artist, venue, starts_at, on_sale_at, max_seats_per_buyer, hold_ms, seats) FROM events
    UNION ALL SELECT concat_ws('|', seat_index, section, label, price, state, kept, buyer, hold_id, ticket_id) FROM seats
    UNION ALL SELECT concat_ws('|', hold_id, buyer, seats, state) FROM holds WHERE state IN ('held', 'confirmed')
    UNION ALL SELECT concat_ws('|', ticket_id, seat_index, hold_id, buyer, price, payment_reference) FROM tickets
    UNION ALL SELECT concat_ws('|', kind, entity, part, data) FROM records WHERE kind IN ('order', 'show', 'artist')
    ORDER BY 1";

struct TestPartition {
    state: PartitionState<Unit>,
    log: Vec<Entry>,
}

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

fn section(name: &str, price: i64, rows: Vec<(&str, RowPlan)>) -> Section {
    let rows = rows.into_iter().map(|(name, plan)| Row {
        name: name.to_owned(),
        seats: plan.into(),
    });
    Section {
        name: name.to_owned(),
        price,
        rows: rows.collect(),
    }
}

fn plain(count: u32) -> RowPlan {
    RowPlan {
        count,
        ..RowPlan::default()
    }
}

impl TestPartition {
    /// Applies an entry with the command, or a tick for `None`.
    fn apply(&mut self, command: Option<&Command>) -> Option<Reply> {
        let index = self.state.applied_index() + 1;
        let now = Timestamp::from_millis(START_MS + index * STEP_MS);
        let body = command.map(|command| codec::encode(command).expect("encoded"));
        let mut entry = grid_core::Entry::tick(now, index.into());
        entry.rules = Unit::RULES;
        entry
            .commands
            .extend(body.as_deref().map(|body| CommandRecord {
                key: IdempotencyKey(index.into()),
                fingerprint: 0,
                body,
            }));
        let bytes = entry.encode().expect("encoded");
        let mut applied = self.state.apply(index, &bytes).expect("applied");
        self.log.push(applied.batch);
        match applied.outcomes.pop()? {
            Outcome::Reply { reply, .. } => Some(reply),
            other => panic!("{other:?}"),
        }
    }

    fn office(&mut self, command: box_office::Command) -> box_office::Reply {
        match self.apply(Some(&Command::BoxOffice(command))) {
            Some(Reply::BoxOffice(Ok(reply))) => reply,
            other => panic!("{other:?}"),
        }
    }

    /// Executes a command as the host, who is also a manager. All commands except those for artists get the event's ID.
    fn execute(&mut self, (domain, name): (&str, &str), mut fields: Value) -> Done {
        if fields.get("artist_id").is_none() {
            fields["event_id"] = json!(EVENT);
        }
        let issued =
            json!({"by": {"user": HOST, "is_manager": true}, "order": {domain: {name: fields}}});
        let issued = serde_json::from_value(issued).expect("a command");
        match self.apply(Some(&Command::Domain(Named(issued)))) {
            Some(Reply::Domain(Named(Ok(done)))) => done,
            other => panic!("{name}: {other:?}"),
        }
    }

    /// Edits the hall, then applies a tick, which handles the buyers whose seats were removed.
    fn edit_hall(&mut self, edit: &Value, buyers: &str) {
        self.execute(
            ("Show", "EditHall"),
            json!({"edit": edit, "buyers": buyers}),
        );
        self.apply(None);
    }

    fn hold(&mut self, buyer: u128, seats: &[&str]) -> HoldId {
        let command = box_office::Command::HoldSeats {
            event_id: EVENT,
            buyer: UserId(id(buyer)),
            seats: seats.iter().map(|seat| (*seat).to_owned()).collect(),
        };
        match self.office(command) {
            box_office::Reply::Held { hold_id, .. } => hold_id,
            other => panic!("{other:?}"),
        }
    }

    fn confirm(&mut self, buyer: u128, hold_id: HoldId) {
        self.office(box_office::Command::Confirm {
            event_id: EVENT,
            hold_id,
            buyer: UserId(id(buyer)),
            payment_reference: format!("pay-{buyer}"),
        });
    }

    fn at_counter(&mut self, buyer: u128, way: &str, wish: &Value, groups: &Value) -> Order {
        let fields = json!({"buyer": id(buyer), "way": way, "wish": wish, "groups": groups});
        match self.execute(("Tickets", "SellAtCounter"), fields) {
            Done::Tickets(order::Done::Counter(sale)) => *sale.order.expect("sold"),
            other => panic!("{other:?}"),
        }
    }

    /// Creates an event. `Stalls` row 1 has four seats, with an aisle and one dearer seat. Row 2 has four seats, two of them held
    /// back. `Pit` has three standing places.
    fn new() -> Self {
        let mut partition = Self {
            state: PartitionState::new(PartitionId(0)),
            log: Vec::new(),
        };
        let front = RowPlan {
            aisles_after: [1].into(),
            prices: [(3, 4_000)].into(),
            ..plain(4)
        };
        let back = RowPlan {
            uses: [2, 3].map(|place| (place, SeatUse::HeldBack)).into(),
            ..plain(4)
        };
        let expected = RowPlan {
            kind: RowKind::Standing,
            ..plain(3)
        };
        let event = Box::new(NewEvent {
            event_id: EVENT,
            name: "Concert".to_owned(),
            artist: "Trio".to_owned(),
            venue: "Old Hall".to_owned(),
            starts_at: Timestamp::from_millis(START_MS + 86_400_000),
            on_sale_at: Timestamp::from_millis(START_MS),
            currency: Currency::from_code("EUR").expect("known"),
            max_seats_per_buyer: 8,
            hold_ms: 3_000_000,
            sections: vec![
                section("Stalls", 3_000, vec![("1", front), ("2", back)]),
                section("Pit", 1_999, vec![("GA", expected)]),
            ],
        });
        partition.office(box_office::Command::CreateEvent { host: HOST, event });
        partition
    }

    fn sell_and_edit(&mut self) {
        let about = json!({"name": "Trio", "kind": "band", "genre": "jazz"});
        self.execute(
            ("Show", "KeepArtist"),
            json!({"artist_id": id(9), "about": about}),
        );
        let edit = json!({"name": "Gala", "artist": "The Trio", "max_seats_per_buyer": 6, "hold_seconds": 4_000,
            "on_sale_at": "2025-01-01T00:00:00Z", "about": {"artist_id": id(9), "least_age": 16},
            "groups": [{"name": "Children", "off": {"percent": 50}}],
            "codes": [{"code": "SESAME", "off": {"percent": 10}}],
            "billing": {"issuer": {"name": "The House", "address": "2 Quay"}, "tax": "7.7"},
            "share": {"fee": euros("1.25"), "commission": "12.5"}});
        self.execute(("Show", "Edit"), edit);
        let moved = json!({"starts_at": "2025-11-01T19:00:00Z", "venue": "New Hall"});
        self.execute(("Tickets", "Move"), moved);

        // These seats are held at the old price, and paid for after a price increase.
        let pair = self.hold(21, &["Stalls-1-1", "Stalls-1-2"]);
        let brief = self.hold(22, &["Stalls-2-1"]);
        let added = section("Stalls", 3_500, vec![("3", plain(4))]);
        let dearer =
            json!({"section": "Stalls", "row": "1", "seats": ["1", "2"], "price": euros("35.00")});
        let back = json!({"section": "Stalls", "row": "2", "seats": ["1"], "seat_use": "held_back", "price": euros("5.00")});
        self.edit_hall(&json!({"add": [added], "changes": [dearer, back]}), "move");
        self.confirm(21, pair);
        self.office(box_office::Command::Release {
            event_id: EVENT,
            hold_id: brief,
            buyer: UserId(id(22)),
        });

        let wish = json!({"seats": ["Stalls-2-3", "Stalls-2-4"], "code": "sesame"});
        let family = self.at_counter(23, "cash", &wish, &json!([{"group": "Children"}]));
        let to = json!({"name": "Ann", "address": "1 Harbour Lane"});
        self.execute(
            ("Show", "Invoice"),
            json!({"order_id": family.order_id, "to": to}),
        );
        let back = json!({"order_id": family.order_id, "tickets": [family.tickets[1].ticket_id]});
        self.execute(("Tickets", "GiveBack"), back);
        // The family's order keeps its rates, and the later orders get the new ones.
        let rates =
            json!({"billing": {"tax": "19"}, "share": {"fee": euros("2.00"), "commission": "5"}});
        self.execute(("Show", "Edit"), rates);
        let expected = self.at_counter(24, "terminal", &json!({"seats": ["Pit-GA-1"]}), &json!([]));
        let part = json!({"order_id": expected.order_id, "money": euros("19.00")});
        self.execute(("Tickets", "RefundOrder"), part);
        self.at_counter(25, "terminal", &json!({"seats": ["Pit-GA-2"]}), &json!([]));
        self.hold(26, &["Stalls-1-4"]);

        let out = |section, row, seats: &[&str]| json!({"changes": [{"section": section, "row": row, "seats": seats, "seat_use": "taken_out"}]});
        self.edit_hall(&out("Stalls", "1", &[]), "move");
        self.edit_hall(&out("Pit", "GA", &["2"]), "refund");
        // The pair is moved once more, within its new row.
        let box_office::Answer::Tickets(Some(tickets)) = self.query(box_office::Query::Tickets {
            event_id: EVENT,
            after: None,
            limit: 100,
        }) else {
            panic!("there is the event");
        };
        let ticket = tickets.last().expect("sold");
        let again = json!({"ticket_id": ticket.ticket_id, "seat": ticket.seat, "to": "Stalls-2-1"});
        self.execute(("Tickets", "MoveTicket"), again);
        self.hold(27, &["Stalls-2-2"]);
    }

    fn query(&self, query: box_office::Query) -> box_office::Answer {
        match self.state.space().query(&Query::BoxOffice(query)) {
            Answer::BoxOffice(answer) => answer,
            other => panic!("{other:?}"),
        }
    }

    /// The event's settlement, formatted like a row of the report.
    fn settlement(&self) -> String {
        let domain_query = json!({"Show": {"wanted": {"Figures": {"event_id": EVENT}},
            "by": {"user": HOST, "is_manager": true}}});
        let domain_query = serde_json::from_value(domain_query).expect("a query");
        let answer = self
            .state
            .space()
            .query(&Query::Domain(Named(domain_query)));
        let Answer::Domain(Named(domains::Answer::Show(show::Answer::Figures(figures)))) = answer
        else {
            panic!("{answer:?}");
        };
        let of = figures.settlement;
        let all = [
            of.paid,
            of.gone_back,
            of.tax,
            of.fees,
            of.commission,
            of.for_host,
            of.by_shops,
        ];
        all.map(|money| money.currency.format_amount(money.minor))
            .join("|")
    }
}

async fn texts(connection: &mut PgConnection, sql: &str) -> Vec<String> {
    let read = sqlx::query_scalar(AssertSqlSafe(sql.to_owned())).fetch_all(connection);
    read.await.unwrap_or_else(|error| panic!("{sql}: {error}"))
}

/// The rows of a table or view, with columns separated by `|`.
async fn rows(connection: &mut PgConnection, columns: &str, from: &str) -> Vec<String> {
    texts(
        connection,
        &format!("SELECT concat_ws('|', {columns}) FROM {from}"),
    )
    .await
}

async fn check_reports(connection: &mut PgConnection, settlement: &str) {
    let counts = "seats, sold, held, available, held_back, taken_out, sold_percent, revenue";
    let expected: [(&str, &str, &[&str]); 12] = [
        (
            "name, artist, venue, max_seats_per_buyer, hold_ms, seats",
            "events",
            &["Gala|The Trio|New Hall|6|4000000|15"],
        ),
        (
            "reason, count(*)",
            "ended_tickets GROUP BY reason ORDER BY 1",
            &["moved|3", "returned|1", "taken_out|1"],
        ),
        // The pair's 2 x 30.00, a child's 13.50 and 19.99.
        (counts, "report_sales_by_event", &["9|4|1|4|1|5|44.4|93.49"]),
        (
            counts,
            "report_sales_by_section",
            &["7|3|1|3|1|4|42.9|73.50", "2|1|0|1|0|1|50.0|19.99"],
        ),
        (
            "section, count(*)",
            "report_unsold_seats GROUP BY section ORDER BY 1",
            &["Pit|1", "Stalls|4"],
        ),
        (
            "seat_map",
            "report_seat_occupancy LIMIT 3",
            &["xxxx", "#+#o", "#x."],
        ),
        // Of the seven holds, none comes from a seat move, and those of moved and refunded tickets are still confirmed.
        (
            "holds, confirmed, released, running, seats_sold",
            "report_hold_to_sale",
            &["7|4|2|1|6"],
        ),
        (
            "sum(tickets), sum(purchases), extract(minute FROM max(minute))",
            "report_sales_by_minute",
            &["4|3|55"],
        ),
        (
            "way, orders, tickets, paid, paid_back, owed",
            "report_counter_sales",
            &["cash|1|2|40.50|0.00|27.00", "terminal|2|2|39.98|0.00|38.99"],
        ),
        (
            "paid, gone_back, tax, fees, commission, for_host, by_shops",
            "report_host_settlements",
            &[settlement],
        ),
        (
            "a.name, genre, least_age, tax_percent, fee",
            "shows JOIN artists a USING (artist_id)",
            &["Trio|jazz|16|19|2.00"],
        ),
        (
            "count(*)",
            "changes WHERE payload::text ~* 'sesame|Harbour'",
            &["0"],
        ),
    ];
    for (columns, from, expected) in expected {
        assert_eq!(rows(connection, columns, from).await, expected, "{from}");
    }
}

#[tokio::test]
async fn an_edited_hall_has_the_same_rows_from_the_log_and_from_memory() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut partition = TestPartition::new();
    partition.sell_and_edit();
    let settlement = partition.settlement();
    let seats = partition.query(box_office::Query::Seats {
        event_id: EVENT,
        section: None,
    });
    let box_office::Answer::Seats(Some(seats)) = seats else {
        panic!("there is the event");
    };
    let mut connection = database.migrated().await;
    let mut state_rows = StateRows::new(partition.state);
    let mut from_memory = Vec::new();
    while let Some(batch) = state_rows.next_batch(1) {
        let filling = batch.rows.write(&mut connection, 0, InsertMode::Replace);
        assert_eq!(filling.await.expect("filled").missing, 0);
        from_memory.push(batch);
    }
    let expected = texts(&mut connection, CURRENT_ROWS).await;

    for entries_at_a_time in [1, 2, 3, 5, partition.log.len()] {
        connection.execute(EMPTY).await.expect("emptied");
        let mut place = open(&mut connection, 1).await.expect("first");
        for entries in partition.log.chunks(entries_at_a_time) {
            let written = write(&mut place, &mut connection, entries).await;
            let written = written.expect("written");
            assert_eq!((written.dead_lettered, written.missing), (0, 0));
        }
        let written = texts(&mut connection, CURRENT_ROWS).await;
        assert_eq!(written, expected, "{entries_at_a_time} at a time");
        check_reports(&mut connection, &settlement).await;
    }

    let corrupt = "UPDATE seats SET price = 1, kept = 'held_back'; UPDATE events SET seats = 1";
    connection.execute(corrupt).await.expect("spoilt");
    for batch in &from_memory {
        let filling = batch.rows.write(&mut connection, 0, InsertMode::Replace);
        filling.await.expect("filled");
    }
    assert_eq!(texts(&mut connection, CURRENT_ROWS).await, expected);
    check_reports(&mut connection, &settlement).await;
    connection.execute(corrupt).await.expect("spoilt");
    connection.close().await.expect("closed");

    let url = &database.database.url;
    let mut operator = PumpOperator::connect(url).await.expect("answers");
    let rebuilt = rebuild_entity(&mut operator, EntityKind::Event, EVENT.0).await;
    rebuilt.expect("made anew");
    operator.close().await;
    let mut verifier = Verifier::connect(url).await.expect("answers");
    let states = verify::seat_states(&mut verifier, EVENT.0)
        .await
        .expect("read");
    assert_eq!(states, seats.states);
    let totals = verify::sale_totals(&mut verifier, EVENT.0)
        .await
        .expect("read");
    assert!(totals.is_consistent(), "{totals:?}");
    assert_eq!(
        verify::seats_sold_twice(&mut verifier, EVENT.0)
            .await
            .expect("read"),
        0
    );
    verifier.pause().await;
    let mut connection = database.connect().await;
    assert_eq!(texts(&mut connection, CURRENT_ROWS).await, expected);
}
