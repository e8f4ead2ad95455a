//! Changes after tickets are sold: tickets end, and the event is moved.

use app_rules::Change;
use app_rules::ticketing::box_office::{self, TicketEnd};
use grid_core::Timestamp;

use crate::tests::fixtures::{
    START_MS, TestDatabase, entry, event_created, id, number, open, seats_held, seats_sold, write,
};

/// Builds the change that returns all tickets of a purchase.
fn returned(sold: Change) -> Change {
    let Change::BoxOffice(box_office::Change::SeatsSold {
        event_id,
        hold_id,
        buyer,
        tickets,
        ..
    }) = sold
    else {
        panic!("no sale: {sold:?}");
    };
    Change::BoxOffice(box_office::Change::TicketsEnded {
        event_id,
        hold_id,
        buyer,
        tickets,
        end: TicketEnd::Returned,
        left: 0,
    })
}

#[tokio::test]
async fn ended_tickets_and_a_moved_event_are_written_in_their_batch_or_a_later_one() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.migrated().await;
    let mut place = open(&mut connection, 1).await.expect("first");
    let early = seats_sold(5, 21, &[0], "pay-1");
    let brief = seats_sold(5, 22, &[1], "pay-2");
    let moved = Change::BoxOffice(box_office::Change::EventMoved {
        event_id: app_rules::EventId(id(5)),
        starts_at: Timestamp::from_millis(START_MS + 7),
        venue: "Elsewhere".into(),
    });
    let batches = [
        vec![event_created(5, 2), seats_held(5, 21, &[0]), early.clone()],
        vec![seats_held(5, 22, &[1]), brief.clone(), returned(brief)],
        vec![returned(early), moved],
    ];
    for (index, changes) in (1..).zip(batches) {
        let entries = [entry(index, changes)];
        let written = write(&mut place, &mut connection, &entries).await;
        let written = written.expect("written");
        assert_eq!((written.dead_lettered, written.missing), (0, 0));
    }

    let ended: Vec<(i32, String, i64, String, bool)> = sqlx::query_as(
        "SELECT seat_index, payment_reference, log_index, reason, ended_at > sold_at
         FROM ended_tickets ORDER BY seat_index",
    )
    .fetch_all(&mut connection)
    .await
    .expect("read");
    let expected = [
        (0, "pay-1".into(), 1, "returned".into(), true),
        (1, "pay-2".into(), 2, "returned".into(), false),
    ];
    assert_eq!(ended, expected);
    let good = number(&mut connection, "SELECT count(*) FROM tickets").await;
    assert_eq!(good, 0);
    let starts_ms = number(
        &mut connection,
        "SELECT (extract(epoch FROM starts_at) * 1000)::bigint FROM events WHERE venue = 'Elsewhere'",
    );
    assert_eq!(starts_ms.await, START_MS as i64 + 7);
}
