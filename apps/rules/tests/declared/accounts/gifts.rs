//! Gifts: an unaccepted gift returns to its sender, and no gift is given twice.

use app_rules::UserId;
use app_rules::accounts::gift::{
    self, GIFT_TTL_MS, GIFTS_OPEN_MAX, Gift, GiftState, Given, GivenTicket, Offer, Take,
    WithdrawGift,
};
use app_rules::accounts::person::{ForgetPerson, MailKind};
use app_rules::auctions::auction::Actor;
use app_rules::domains::{Answer, Done, Rejection};
use app_rules::ticketing::order::TransferTicket;
use proptest::prelude::*;

use crate::declared::accounts::logins::{SESSION, start_session, wait};
use crate::declared::accounts::profiles::kinds;
use crate::declared::test_grid::{TestGrid, money, user};
use crate::declared::ticketing::orders::{EVENT, buy, grid_with_seats};

pub(crate) fn offer(grid: &mut TestGrid, from: UserId, given: Given) -> Result<Gift, Rejection> {
    let mail = Some("friend@example.com".to_owned());
    let language = None;
    match grid.submit(
        from,
        Offer {
            given,
            mail,
            language,
        }
        .into(),
    )? {
        Done::Gift(gift) => Ok(gift),
        other => panic!("{other:?}"),
    }
}

fn gifts(grid: &mut TestGrid, from: UserId) -> gift::Answer {
    match grid.query(from, gift::Query { from }.into()) {
        Answer::Gift(gifts) => gifts,
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_unaccepted_gift_is_returned_then_deleted_and_open_gifts_are_limited() {
    let (mut grid, ann) = (TestGrid::new(), user(1));
    start_session(&mut grid, ann, SESSION);
    grid.pay_in(ann, 1_000);
    offer(&mut grid, ann, Given::Money(money(400))).expect("offered");
    wait(&mut grid, GIFT_TTL_MS - 1_000);
    assert_eq!(grid.available(ann, "EUR"), 600);
    wait(&mut grid, 1_000);
    assert_eq!(grid.available(ann, "EUR"), 1_000);
    let (gift, address) = gifts(&mut grid, ann).remove(0);
    assert_eq!((gift.state, address), (GiftState::Lapsed, None));
    assert_eq!(
        kinds(&mut grid, ann),
        [MailKind::GiftOffered, MailKind::GiftReturned]
    );
    wait(&mut grid, 5 * GIFT_TTL_MS);
    assert_eq!(gifts(&mut grid, ann), []);

    for _ in 0..GIFTS_OPEN_MAX {
        offer(&mut grid, ann, Given::Money(money(1))).expect("offered");
    }
    let rejected = offer(&mut grid, ann, Given::Money(money(1)));
    assert_eq!(rejected, Err(gift::Rejection::TooManyGifts {}.into()));
    let manager = Actor::new(user(9), true);
    grid.submit_as(manager, ForgetPerson { user: Some(ann) }.into())
        .expect("erased");
    assert!(
        gifts(&mut grid, ann)
            .iter()
            .all(|(_, address)| address.is_none())
    );
}

#[test]
fn a_gift_fails_if_its_ticket_was_transferred_meanwhile() {
    let (mut grid, ann) = (grid_with_seats(4), user(1));
    let bought = buy(&mut grid, ann, &[1]).tickets.remove(0);
    let (ticket_id, seat) = (bought.ticket_id, bought.seat);
    let ticket = GivenTicket {
        event_id: EVENT,
        ticket_id,
        seat: seat.clone(),
    };
    let gift_id = offer(&mut grid, ann, Given::Ticket(ticket))
        .expect("offered")
        .gift_id;
    grid.submit(
        user(2),
        Take {
            from: ann,
            gift_id,
            decline: false,
        }
        .into(),
    )
    .expect("accepted");
    let withdrawn = grid.submit(ann, WithdrawGift { gift_id }.into());
    assert_eq!(
        withdrawn,
        Err(gift::Rejection::GiftEnded {
            state: GiftState::Taking
        }
        .into())
    );
    grid.submit(
        ann,
        TransferTicket {
            event_id: EVENT,
            ticket_id,
            seat,
            to: user(3),
        }
        .into(),
    )
    .expect("she still holds the ticket");
    grid.deliver_all();
    let (gift, _) = gifts(&mut grid, ann).remove(0);
    assert_eq!((gift.state, gift.taken_by), (GiftState::Failed, None));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(8))]

    #[test]
    fn wallet_balances_match_a_model_of_gifts(steps in prop::collection::vec((0..6_u8, 0..3_usize, 1..500_i64), 1..40)) {
        let mut grid = TestGrid::new();
        let people = [user(1), user(2), user(3)];
        grid.is_checked = false;
        let mut balances = [1_000; 3];
        for one in people {
            grid.pay_in(one, 1_000);
        }
        // Sender, id, amount, and whether it is offered.
        let mut all: Vec<(usize, uuid::Uuid, i64, bool)> = Vec::new();
        for (action, who, amount) in steps {
            let index = usize::try_from(amount).expect("small") % all.len().max(1);
            match (action, all.get_mut(index)) {
                (2..=4, Some((from, gift_id, minor, is_offered))) => {
                    let (gift_id, withdraws) = (*gift_id, action == 4);
                    let done = match withdraws {
                        true => grid.submit(people[who], WithdrawGift { gift_id }.into()),
                        false => grid.submit(people[who], Take { from: people[*from], gift_id, decline: action == 3 }.into()),
                    };
                    prop_assert_eq!(done.is_ok(), *is_offered && (who == *from) == withdraws);
                    if done.is_ok() {
                        balances[if action == 2 { who } else { *from }] += *minor;
                        *is_offered = false;
                    }
                }
                (5, _) => {
                    wait(&mut grid, GIFT_TTL_MS);
                    for (from, _, minor, is_offered) in all.drain(..) {
                        balances[from] += minor * i64::from(is_offered);
                    }
                }
                _ => {
                    let offered = offer(&mut grid, people[who], Given::Money(money(amount)));
                    prop_assert_eq!(offered.is_ok(), amount <= balances[who]);
                    if let Ok(gift) = offered {
                        balances[who] -= amount;
                        all.push((who, gift.gift_id, amount, true));
                    }
                }
            }
            grid.check();
            grid.deliver_all();
            for partition in &grid.partitions {
                prop_assert_eq!(partition.check_invariants(), Ok(()));
            }
            prop_assert_eq!(people.map(|one| grid.available(one, "EUR")), balances);
        }
    }
}
