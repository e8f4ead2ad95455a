//! Archiving and restoring events and auctions: answers stay the same, and no message for them is lost.

use app_rules::accounts::person::{MailKind, SetPerson};
use app_rules::archive::ended::{self, ArchiveRef, Digest, Kind, Rejection};
use app_rules::archive::pump_api::ArchiveEntry;
use app_rules::auctions::auction::{self, ItemChoice, NewAuction, NewItem, WithdrawalPolicy};
use app_rules::domains::{self, Done};
use app_rules::payments::payment::TaskResult;
use app_rules::ticketing::box_office;
use app_rules::ticketing::box_office::Row;
use app_rules::ticketing::order::{self, Order, OrdersQuery, RefundStage, ReturnTickets};
use app_rules::ticketing::show::EditHall;
use app_rules::{
    Answer, ArchivedEntity, AuctionId, Command, ItemId, LEVEL_ARCHIVING, Moment, Named,
    PackSummary, Query, Reply, Unit, UserId,
};
use grid_core::{Slot, Space as _, Timestamp, codec};
use serde_json::json;
use uuid::Uuid;

use crate::declared::accounts::profiles::{MAIL, addressee, confirm, kinds, set_email};
use crate::declared::desk::requests::{file_request, manager, mark_present, send_desk, set_staff};
use crate::declared::test_grid::{TestGrid, euro, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, STARTS_MS, buy, current_order, grid_with_seats, grid_with_seats_at_level, hold, host,
    return_tickets,
};
use crate::declared::ticketing::theatre::{row, section};

pub(crate) const ITEM: ItemId = ItemId(Uuid::from_u128(0x17e));

pub(crate) fn now(grid: &TestGrid) -> Timestamp {
    Timestamp::from_millis(grid.now)
}

pub(crate) fn query_partition(grid: &mut TestGrid, entity: Uuid, query: &Query) -> Answer {
    let partition = grid.layout.partition_of(entity);
    grid.state(partition).space().query(query)
}

pub(crate) fn run(grid: &mut TestGrid, entity: Uuid, command: Command) -> Reply {
    let partition = grid.layout.partition_of(entity);
    let (reply, _) = grid.apply(partition, Some(command), vec![]);
    reply.expect("of a command")
}

pub(crate) fn submit_archival(
    grid: &mut TestGrid,
    command: ended::Command,
) -> Result<ended::Done, Rejection> {
    match grid.submit_as(manager(), command.into()) {
        Ok(Done::Ended(done)) => Ok(done),
        Err(domains::Rejection::Ended(rejection)) => Err(rejection),
        other => panic!("{other:?}"),
    }
}

pub(crate) fn pack(grid: &mut TestGrid, entity: Uuid) -> Result<(ArchiveRef, Vec<u8>), Rejection> {
    let now = Moment(now(grid));
    match grid.query(host(), ended::Query::Pack { entity, now }.into()) {
        domains::Answer::Ended(ended::Answer::Pack(bytes)) => {
            let digest = Digest::of(&bytes);
            Ok((ArchiveRef { entity, digest }, bytes.into_vec()))
        }
        domains::Answer::Ended(ended::Answer::Stays(why)) => Err(why),
        other => panic!("{other:?}"),
    }
}

/// Fires all deadlines and delivers all messages, with the partitions restored from their snapshots.
pub(crate) fn pass_time(grid: &mut TestGrid) {
    grid.partitions = grid.partitions.iter().map(restored).collect();
    for partition in grid.layout.iter() {
        grid.now += 100;
        grid.apply(partition, None, vec![]);
    }
    grid.deliver_all();
}

pub(crate) fn archive(grid: &mut TestGrid, entity: Uuid) -> (ArchiveRef, Vec<u8>) {
    let (away, bytes) = pack(grid, entity).expect("it has ended");
    let left = submit_archival(grid, ended::Command::Leave(away));
    assert_eq!(left, Ok(ended::Done::Left));
    pass_time(grid);
    (away, bytes)
}

fn bring(
    grid: &mut TestGrid,
    pack: ArchiveRef,
    bytes: &[u8],
    part: usize,
) -> Result<ended::Done, Rejection> {
    let half = bytes.len().div_ceil(2);
    let command = ended::Command::Bring {
        pack,
        length: bytes.len() as u64,
        offset: (part * half) as u64,
        piece: bytes.chunks(half).nth(part).expect("two").to_vec().into(),
    };
    submit_archival(grid, command)
}

pub(crate) fn reload(grid: &mut TestGrid, (pack, bytes): &(ArchiveRef, Vec<u8>)) {
    bring(grid, *pack, bytes, 0).expect("taken");
    grid.partitions = grid.partitions.iter().map(restored).collect();
    assert_eq!(bring(grid, *pack, bytes, 1), Ok(ended::Done::Back));
}

/// The packs that a pump would reload now.
pub(crate) fn pending_reloads(grid: &TestGrid) -> Vec<ArchiveRef> {
    let now = now(grid);
    let spaces = grid
        .partitions
        .iter()
        .map(|state| &state.space().domains().ended);
    spaces
        .flat_map(|ended| ended.wanted().chain(ended.expired(now)))
        .collect()
}

fn own_orders(grid: &mut TestGrid, user: UserId) -> Vec<Order> {
    let partition = grid.layout.partition_of(user.0);
    let orders = &grid.state(partition).space().domains().orders;
    orders.user_orders(user).orders
}

/// An event that has begun, of which two have bought after so many others. Returns it with the order of the first of the two.
fn after_the_show(others: u32) -> (TestGrid, Order) {
    let mut grid = grid_with_seats_at_level(LEVEL_ARCHIVING, 6 + others);
    grid.is_checked = false;
    for other in 0..others {
        buy(&mut grid, user(100 + u128::from(other)), &[7 + other]);
    }
    grid.is_checked = true;
    set_email(&mut grid, user(1), MAIL).expect("an address");
    let written_to = addressee(&mut grid, user(1), MailKind::Code);
    let code = written_to.and_then(|them| them.code).expect("sent");
    assert!(confirm(&mut grid, user(1), &code));
    let order = buy(&mut grid, user(1), &[1, 2]);
    buy(&mut grid, user(2), &[4]);
    grid.deliver_all();
    grid.now = STARTS_MS;
    (grid, order)
}

fn event_queries() -> Vec<Query> {
    use box_office::Query::{Event, Holds, Layout, Overview, Seats, Tickets};
    let (event_id, after, limit) = (EVENT, None, 10);
    let request = OrdersQuery {
        event_id,
        needing_somebody: false,
        before: None,
    };
    let by = manager();
    let of_orders = [
        order::Query::OfEvent { asked: request, by },
        order::Query::Rules { event_id },
        order::Query::About { among: vec![EVENT] },
    ];
    let section = None;
    #[rustfmt::skip]
    let of_sale = [
        Event { event_id }, Layout { event_id }, Overview { event_id }, Seats { event_id, section },
        Tickets { event_id, after, limit }, Holds { event_id, after, limit },
    ];
    let of_orders = of_orders.map(|query| Query::Domain(Named(query.into())));
    of_sale
        .map(Query::BoxOffice)
        .into_iter()
        .chain(of_orders)
        .collect()
}

#[test]
fn an_event_answers_from_its_pack_and_after_its_return_as_it_did_before() {
    let (mut grid, order) = after_the_show(0);
    let queries = event_queries();
    let answers = |grid: &mut TestGrid| -> Vec<Answer> {
        let request = queries.iter();
        request
            .map(|query| query_partition(grid, EVENT.0, query))
            .collect()
    };
    let before = answers(&mut grid);
    let archived = archive(&mut grid, EVENT.0);
    assert_eq!(answers(&mut grid), vec![Answer::Away(archived.0); 9]);
    assert_eq!(own_orders(&mut grid, user(1)), []);
    let rejected = hold(&mut grid, user(3), &[6]);
    assert_eq!(rejected, Err(box_office::Rejection::EventOver));

    let unpacked = ArchivedEntity::new(EVENT.0, &archived.1).expect("as packed");
    let from_pack = queries.iter().map(|query| unpacked.query(query));
    assert_eq!(from_pack.collect::<Vec<_>>(), before);
    let PackSummary { listed, people, .. } =
        ArchivedEntity::describe(EVENT.0, &archived.1).expect("as packed");
    assert!(matches!(listed, ArchiveEntry::Event(event, _) if event.name == "Concert"));
    let tickets = people.iter().map(|(who, has)| (*who, has.tickets.len()));
    assert_eq!(tickets.collect::<Vec<_>>(), [(user(1), 2), (user(2), 1)]);
    assert_eq!(people[&user(1)].orders, std::slice::from_ref(&order));

    reload(&mut grid, &archived);
    assert_eq!(answers(&mut grid), before);
    pass_time(&mut grid);
    assert_eq!(own_orders(&mut grid, user(1)), [order]);
    assert_eq!(pack(&mut grid, EVENT.0), Ok(archived), "the same again");
}

#[test]
fn an_event_is_archived_only_when_settled_and_unchanged_since_packing() {
    let mut grid = grid_with_seats(4);
    let bought = buy(&mut grid, user(1), &[1]);
    assert_eq!(pack(&mut grid, EVENT.0), Err(Rejection::NotEnded));
    assert_eq!(pack(&mut grid, ITEM.0), Err(Rejection::NotFound));
    grid.now = STARTS_MS;
    let (earlier, _) = pack(&mut grid, EVENT.0).expect("it has begun");
    return_tickets(&mut grid, host(), &bought).expect("the host may");
    assert_eq!(pack(&mut grid, EVENT.0), Err(Rejection::NotSettled));
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    let leave = ended::Command::Leave(earlier);
    assert_eq!(
        submit_archival(&mut grid, leave.clone()),
        Err(Rejection::Changed)
    );
    let by_host = grid.submit(host(), leave.into());
    assert_eq!(by_host, Err(Rejection::Forbidden.into()));
    hold(&mut grid, user(2), &[2]).expect("free");
    assert_eq!(pack(&mut grid, EVENT.0), Err(Rejection::BeingSold));
}

#[test]
fn a_reload_rejects_altered_bytes_and_tolerates_repeated_or_reordered_pieces() {
    let (mut grid, _) = after_the_show(0);
    let (away, bytes) = archive(&mut grid, EVENT.0);
    let coming = |offset: usize| {
        let offset = offset as u64;
        Ok(ended::Done::Coming { offset })
    };
    let half = bytes.len().div_ceil(2);
    let mut altered = bytes.clone();
    altered[9] ^= 1;
    assert_eq!(bring(&mut grid, away, &altered, 0), coming(half));
    assert_eq!(bring(&mut grid, away, &bytes, 1), Err(Rejection::OtherPack));
    assert_eq!(bring(&mut grid, away, &bytes, 1), coming(0));
    assert_eq!(bring(&mut grid, away, &bytes, 0), coming(half));
    assert_eq!(bring(&mut grid, away, &bytes, 0), coming(half));
    assert_eq!(bring(&mut grid, away, &bytes, 1), Ok(ended::Done::Back));
    assert_eq!(bring(&mut grid, away, &bytes, 0), Ok(ended::Done::Back));
}

#[test]
fn a_refund_is_checked_against_the_pack_and_the_reload_sends_no_other_mail() {
    // So many that the refund comes before the buyer has their copy of the order again.
    let (mut grid, bought) = after_the_show(130);
    let mailed = kinds(&mut grid, user(1));
    let archived = archive(&mut grid, EVENT.0);
    let by = |user| {
        let command = domains::Command::from(ReturnTickets {
            event_id: EVENT,
            order_id: bought.order_id,
            tickets: None,
            to_wallet: false,
        });
        let is_manager = false;
        let by = auction::Actor::new(user, is_manager);
        Command::Domain(Named(domains::Issued { by, command }))
    };
    let reply = run(&mut grid, EVENT.0, by(host()));
    assert_eq!(reply, Reply::Away(archived.0));
    let unpacked = ArchivedEntity::new(EVENT.0, &archived.1).expect("as packed");
    let rejected = unpacked.check_rejected(by(user(9)), Unit::RULES, now(&grid));
    let (_, unpacked) = rejected.expect("a stranger's");
    let rejected = unpacked.check_rejected(by(host()), Unit::RULES, now(&grid));
    assert!(rejected.is_none(), "the host may");

    reload(&mut grid, &archived);
    let partition = grid.layout.partition_of(EVENT.0);
    let copy = restored(grid.state(partition));
    *grid.state(partition) = copy;
    return_tickets(&mut grid, host(), &bought).expect("the host may");
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    pass_time(&mut grid);
    let all = [mailed, vec![MailKind::RefundIssued]].concat();
    assert_eq!(kinds(&mut grid, user(1)), all);
    let orders = own_orders(&mut grid, user(1));
    assert_eq!(orders[0].refunds[0].stage, RefundStage::Sent);
}

#[test]
fn a_desk_refund_waits_until_its_archived_event_is_reloaded() {
    let (mut grid, bought) = after_the_show(0);
    let eve = user(50);
    set_staff(&mut grid, &[eve]);
    mark_present(&mut grid, eve);
    let archived = archive(&mut grid, EVENT.0);
    let request_id = file_request(&mut grid, user(1), "I was ill");
    let refund = crate::declared::desk::refunds_and_webhooks::refund_of(request_id, &bought);
    send_desk(&mut grid, eve, refund).expect("the caller is on the staff");
    grid.deliver_all();
    pass_time(&mut grid);
    let wanted = |grid: &mut TestGrid| -> Vec<ArchiveRef> {
        let partition = grid.layout.partition_of(EVENT.0);
        let ended = &grid.state(partition).space().domains().ended;
        ended.wanted().collect()
    };
    assert_eq!(wanted(&mut grid), [archived.0]);
    reload(&mut grid, &archived);
    assert_eq!(wanted(&mut grid), []);
    assert_eq!(
        current_order(&mut grid, bought.order_id).refunded_minor(),
        10_000
    );
}

pub(crate) fn vase() -> ItemChoice {
    ItemChoice::New(NewItem {
        item_id: ITEM,
        name: "Vase".to_owned(),
        description: String::new(),
        category: String::new(),
        images: Vec::new(),
    })
}

pub(crate) fn offer(grid: &mut TestGrid, number: u128, item: ItemChoice) -> (AuctionId, Reply) {
    let auction_id = AuctionId(Slot::of(ITEM.0).mint(number));
    let auction = NewAuction {
        auction_id,
        item,
        title: format!("Vase {number}"),
        category: "china".to_owned(),
        currency: euro(),
        starting_price: 100,
        reserve_price: None,
        increments: vec![auction::IncrementStep {
            from_price: 0,
            increment: 10,
        }],
        start_time: now(grid),
        end_time: now(grid) + 1_000,
        soft_close: None,
        withdrawal: WithdrawalPolicy::Forbidden,
    };
    let (host, auction) = (host(), Box::new(auction));
    let create = auction::Command::CreateAuction { host, auction };
    (auction_id, run(grid, ITEM.0, Command::Auction(create)))
}

#[test]
fn an_item_is_archived_with_its_last_auction_and_reloaded_with_any() {
    let mut grid = TestGrid::new();
    let mut item = vase();
    let mut auctions = Vec::new();
    for number in 1..=2 {
        let chosen = std::mem::replace(&mut item, ItemChoice::Existing(ITEM));
        let (auction_id, _) = offer(&mut grid, number, chosen);
        let bid = auction::Command::PlaceBid {
            auction_id,
            bidder: user(number),
            amount: 100,
        };
        run(&mut grid, ITEM.0, Command::Auction(bid));
        assert_eq!(pack(&mut grid, auction_id.0), Err(Rejection::NotEnded));
        grid.now += 1_000;
        pass_time(&mut grid);
        auctions.push(auction_id.0);
    }
    let ended_by = |grid: &mut TestGrid, ms| {
        let (kind, by, first) = (Kind::Auction, Moment(Timestamp::from_millis(ms)), 0);
        let domain_query = ended::Query::Ended { kind, by, first };
        match query_partition(grid, ITEM.0, &Query::Domain(Named(domain_query.into()))) {
            Answer::Domain(Named(domains::Answer::Ended(ended::Answer::Ended {
                entities,
                ..
            }))) => entities,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(ended_by(&mut grid, 2_500), auctions[..1]);
    let of_item = Query::Auction(auction::Query::Item { item_id: ITEM });
    let described = query_partition(&mut grid, ITEM.0, &of_item);
    let first = archive(&mut grid, auctions[0]);
    assert_eq!(query_partition(&mut grid, ITEM.0, &of_item), described);
    let (second, bytes) = archive(&mut grid, auctions[1]);
    assert_eq!(
        query_partition(&mut grid, ITEM.0, &of_item),
        Answer::Away(second)
    );
    assert_eq!(ended_by(&mut grid, u64::MAX), [] as [Uuid; 0]);
    let (_, again) = offer(&mut grid, 3, item.clone());
    assert_eq!(again, Reply::Away(second));
    let PackSummary { people, .. } =
        ArchivedEntity::describe(auctions[1], &bytes).expect("as packed");
    assert!(people[&user(2)].bids[0].leads);

    reload(&mut grid, &first);
    assert_eq!(query_partition(&mut grid, ITEM.0, &of_item), described);
    assert!(matches!(offer(&mut grid, 3, item).1, Reply::Auction(Ok(_))));
}

/// Packs stay in databases for years.
#[test]
fn the_format_and_digest_of_a_pack_never_change() {
    let (mut grid, _) = after_the_show(0);
    let (away, bytes) = pack(&mut grid, EVENT.0).expect("it has begun");
    assert_eq!(codec::decode_prefix::<u16>(&bytes).expect("a format").0, 1);
    assert_eq!(
        away.digest.to_string(),
        "bc72a68c37b40b8db265f0d07c92137173d7358b3746c58b76f6c8253a5283b1"
    );
}

#[test]
fn a_large_event_leaves_and_returns_alike_whether_or_not_a_replica_has_prepared_it() {
    let mut grid = grid_with_seats(30_000);
    grid.is_checked = false;
    let order_of_ann = buy(&mut grid, user(1), &[1]);
    grid.now = STARTS_MS;
    let (entity, partition) = (EVENT.0, grid.layout.partition_of(EVENT.0));
    let part = |grid: &mut TestGrid| {
        let now = Moment(now(grid));
        match grid.query(
            host(),
            ended::Query::PackPart {
                entity,
                now,
                offset: 0,
            }
            .into(),
        ) {
            domains::Answer::Ended(answer) => answer,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(part(&mut grid), ended::Answer::NotPrepared);
    submit_archival(&mut grid, ended::Command::Prepare { entity }).expect("it has ended");
    let (stale, _) = pack(&mut grid, entity).expect("it has ended");
    assert!(
        matches!(part(&mut grid), ended::Answer::PackPart { digest, .. } if digest == stale.digest)
    );

    // A change after the preparation is noticed. The outlines make the pack long enough for several pieces.
    let outlined = row("0", 1, json!({"outline": vec![[100_000, 100_000]; 200]}));
    let rows = (0..600).map(|number| Row {
        name: number.to_string(),
        ..outlined.clone()
    });
    let edit = json!({"event_id": EVENT, "edit": {"add": [section("B", 10, rows.collect())]}});
    let edit: EditHall = serde_json::from_value(edit).expect("an edit");
    grid.submit(host(), edit.into()).expect("edited");
    assert_eq!(part(&mut grid), ended::Answer::NotPrepared);
    assert_eq!(
        submit_archival(&mut grid, ended::Command::Leave(stale)),
        Err(Rejection::Changed)
    );

    submit_archival(&mut grid, ended::Command::Prepare { entity }).expect("it has ended");
    let (away, bytes) = pack(&mut grid, entity).expect("it has ended");
    let (length, (first, last)) = (bytes.len() as u64, bytes.split_at(ended::PIECE_BYTES_MAX));
    let piece = |offset, piece: &[u8]| ended::Command::Bring {
        pack: away,
        length,
        offset,
        piece: piece.to_vec().into(),
    };
    let second = first.len() as u64;
    let steps = [
        (ended::Command::Leave(away), ended::Done::Left),
        (piece(0, first), ended::Done::Coming { offset: second }),
        (piece(second, last), ended::Done::Coming { offset: length }),
        (piece(second, last), ended::Done::Coming { offset: length }),
        (piece(length, &[]), ended::Done::Back),
    ];
    for (command, done) in steps {
        let mut unprepared = TestGrid::new();
        *unprepared.state(partition) = restored(grid.state(partition));
        unprepared.continue_after(&grid);
        let ends = [&mut grid, &mut unprepared].map(|grid| {
            assert_eq!(submit_archival(grid, command.clone()), Ok(done));
            grid.state(partition).view().digest().expect("encodes")
        });
        assert_eq!(ends[0], ends[1]);
    }
    assert_eq!(
        current_order(&mut grid, order_of_ann.order_id),
        order_of_ann
    );
}

#[test]
fn a_buyer_keeps_no_ticket_name_for_an_archived_event() {
    let mut grid = grid_with_seats(4);
    let named = |name: &str| SetPerson {
        name: Some(name.to_owned()),
        ..SetPerson::default()
    };
    grid.submit(user(1), named("Ann Lee").into())
        .expect("a name");
    buy(&mut grid, user(1), &[1]);
    grid.deliver_all();
    let size = |grid: &mut TestGrid| {
        let partition = grid.layout.partition_of(user(1).0);
        grid.state(partition).space().domains().size_of(user(1).0).0
    };
    let mut fresh = TestGrid::new();
    fresh
        .submit(user(1), named("Ann Lee").into())
        .expect("a name");
    grid.now = STARTS_MS;
    archive(&mut grid, EVENT.0);
    assert_eq!(size(&mut grid), size(&mut fresh));
}
