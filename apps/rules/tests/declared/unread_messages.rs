//! Cross-partition messages that cannot be decoded are stored, reported, and processed as soon as possible.

use app_rules::domains::{Answer, DomainQuery, Notice, UnreadMessages};
use app_rules::payments::wallet;
use app_rules::ticketing::order::WalletNotice;
use app_rules::{HoldId, LEVEL_ORDERS, LEVEL_PAYMENT_TRACKING, Moment, Named, Query, UserId};
use uuid::Uuid;

use crate::declared::payments::seat_payments::{Event, answer_after};
use crate::declared::test_grid::{TestGrid, money, restored, user};

fn unread(grid: &mut TestGrid, of: UserId) -> Vec<UnreadMessages> {
    let partition = grid.layout.partition_of(of.0);
    let query = Query::Domain(Named(DomainQuery::Unread));
    match grid_core::Space::query(grid.state(partition).space(), &query) {
        app_rules::Answer::Domain(Named(Answer::Unread(messages))) => messages,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_message_of_a_newer_feature_level_survives_a_restart_and_is_delivered_after_the_upgrade() {
    let (mut grid, mut event) = (TestGrid::new(), Event::new());
    let ann = user(1);
    grid.rules = LEVEL_ORDERS;
    grid.pay_in(ann, 500);
    let partition = grid.layout.partition_of(ann.0);
    let bytes_before = grid.state(partition).view().digest().expect("encodes");

    let (order_id, wanted) = (HoldId(Uuid::from_u128(7)), money(300));
    let notice = Notice::Wallet(wallet::Notice::Reserve {
        order_id,
        money: wanted,
    });
    let body = rmp_serde::to_vec_named(&notice).expect("plain");
    assert_eq!(event.send_bytes(&mut grid, ann, body), None);
    assert_eq!(grid.available(ann, "EUR"), 500);
    let stored = UnreadMessages {
        from: Event::ID,
        since: Moment(grid.state(partition).clock()),
        letters: 1,
    };
    let state = grid.state(partition);
    assert_ne!(state.view().digest().expect("encodes"), bytes_before);
    *state = restored(state);
    assert_eq!(unread(&mut grid, ann), [stored]);
    grid.apply(partition, None, vec![]);
    assert_eq!(
        unread(&mut grid, ann),
        [stored],
        "the feature level is unchanged"
    );
    let again = grid
        .state(partition)
        .next_deadline()
        .expect("within the hour");
    assert!(again.as_millis() > grid.now, "{again}");

    let number = grid.state(partition).post().messages().sent();
    grid.rules = LEVEL_PAYMENT_TRACKING;
    grid.apply(partition, None, vec![]);
    assert_eq!(unread(&mut grid, ann), []);
    assert_eq!(grid.available(ann, "EUR"), 200);
    let expected = WalletNotice::Reserved {
        order_id,
        is_there: true,
    };
    assert_eq!(answer_after(&mut grid, partition, number), Some(expected));
    assert_eq!(grid.state(partition).next_deadline(), None);
    let state = grid.state(partition);
    *state = restored(state);
}

#[test]
fn an_unknown_message_is_stored_byte_for_byte() {
    let (mut grid, mut event) = (TestGrid::new(), Event::new());
    let ann = user(1);
    for number in 0..3 {
        event.send_bytes(&mut grid, ann, vec![0x81, 0xa3, b'N', b'e', b'w', number]);
    }
    grid.apply(grid.layout.partition_of(ann.0), None, vec![]);
    let stored = unread(&mut grid, ann);
    assert_eq!((stored[0].from, stored[0].letters), (Event::ID, 3));
    let partition = grid.layout.partition_of(ann.0);
    // Compares the bytes too.
    let state = grid.state(partition);
    *state = restored(state);
    assert_eq!(unread(&mut grid, ann), stored);
}
