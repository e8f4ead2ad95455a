//! Archiving closed requests: answers stay the same, and erasure and retention still reach the texts.

use std::collections::BTreeMap;

use app_rules::accounts::person::ForgetPerson;
use app_rules::archive::ended::ArchiveRef;
use app_rules::archive::pack_id;
use app_rules::archive::pump_api::ArchiveEntry;
use app_rules::auctions::auction::Actor;
use app_rules::desk::{
    self, BLOCK_REQUESTS, DESK_ID, DeskExcerpt, FiguresQuery, RequestQuery, RequestStatus,
    RequestsQuery, StaffQuery, TEXT_RETENTION_MS,
};
use app_rules::payments::payment::TaskResult;
use app_rules::{Answer, ArchivedEntity, Moment, Named, Query, UserId, domains};
use uuid::Uuid;

use super::refunds_and_webhooks::refund_of;
use super::requests::{
    current_request, file_request, get_request, grid_with_agents, own_requests, requests,
    send_desk, set_staff, set_status,
};
use crate::declared::archive::{archive, now, pass_time, pending_reloads, query_partition, reload};
use crate::declared::test_grid::{TestGrid, user};
use crate::declared::ticketing::orders::{EVENT, buy, grid_with_seats};

const LEAD: UserId = UserId(Uuid::from_u128(0x1ead));

/// Stands in for the database.
type Packs = BTreeMap<Uuid, Vec<u8>>;

fn archive_block(grid: &mut TestGrid, block: u32) -> (ArchiveRef, Vec<u8>) {
    archive(grid, pack_id::of_part(DESK_ID, block))
}

fn file_and_close(grid: &mut TestGrid, client: UserId, text: &str) -> Uuid {
    let request_id = file_request(grid, client, text);
    set_status(grid, LEAD, request_id, RequestStatus::Closed).expect("by the lead");
    request_id
}

fn desk_answer(answer: Answer) -> desk::Answer {
    match answer {
        Answer::Domain(Named(domains::Answer::Desk(answer))) => answer,
        other => panic!("{other:?}"),
    }
}

/// Answers a query as a gateway and a pump do together.
fn run_query(
    grid: &mut TestGrid,
    packs: &Packs,
    caller: UserId,
    request: StaffQuery,
) -> desk::Answer {
    let wrapped = |query: desk::Query| Query::Domain(Named(query.into()));
    let query = wrapped(desk::Query::Staffed {
        asked: request,
        by: Actor::new(caller, false),
    });
    let pack = match query_partition(grid, DESK_ID, &query) {
        Answer::Away(pack) => pack.entity,
        answer => return desk_answer(answer),
    };
    let for_excerpt = wrapped(desk::Query::Excerpt {
        desk_id: DESK_ID,
        asked: Some((request, caller)),
    });
    let desk::Answer::Excerpt(bytes) = desk_answer(query_partition(grid, DESK_ID, &for_excerpt))
    else {
        panic!("no excerpt");
    };
    let mut excerpt = DeskExcerpt::decode(&bytes).expect("as encoded");
    if let StaffQuery::Request(_) = request {
        let mut unpacked = ArchivedEntity::new(pack, &packs[&pack]).expect("as packed");
        unpacked.configure(excerpt);
        return desk_answer(unpacked.query(&query));
    }
    while let Some(ArchiveRef { entity, .. }) = excerpt.next_pack() {
        if let ArchiveEntry::Requests(lines) = ArchivedEntity::describe(entity, &packs[&entity])
            .expect("as packed")
            .listed
        {
            excerpt.add(lines);
        }
    }
    excerpt.into_answer().expect("a list or statistics")
}

#[test]
fn pages_and_statistics_are_the_same_whichever_blocks_are_archived() {
    let mut grid = grid_with_agents(&[LEAD]);
    grid.is_checked = false;
    let count = 2 * BLOCK_REQUESTS + 44;
    for number in 1..=count {
        let (client, text) = (user((number % 7).into()), number.to_string());
        match number % 10 {
            0 => file_request(&mut grid, client, &text),
            _ => file_and_close(&mut grid, client, &text),
        };
    }
    let mut queries = vec![StaffQuery::Figures(FiguresQuery {
        desk_id: None,
        today: Moment(now(&grid)),
    })];
    for before in [None, Some(258), Some(179), Some(129), Some(51), Some(1)] {
        for (status, client) in [
            (None, None),
            (Some(RequestStatus::Closed), None),
            (Some(RequestStatus::New), None),
            (None, Some(user(3))),
        ] {
            queries.push(StaffQuery::Requests(RequestsQuery {
                desk_id: None,
                assigned_to: None,
                status,
                client,
                before,
            }));
        }
    }
    let answers = |grid: &mut TestGrid, packs: &Packs| -> Vec<_> {
        queries
            .iter()
            .map(|request| run_query(grid, packs, LEAD, *request))
            .collect()
    };
    let mut packs = Packs::new();
    let before = answers(&mut grid, &packs);
    for block in [1, 2, 0] {
        let (pack, bytes) = archive_block(&mut grid, block);
        packs.insert(pack.entity, bytes);
        assert!(answers(&mut grid, &packs) == before, "after block {block}");
    }
    assert_eq!(
        run_query(&mut grid, &packs, user(3), queries[1]),
        desk::Answer::Forbidden {}
    );
    let usage = grid.query(LEAD, desk::Query::Usage { desk_id: DESK_ID }.into());
    assert!(
        matches!(usage, domains::Answer::Desk(desk::Answer::Usage(usage)) if usage.requests == 30),
        "only open requests count"
    );
    grid.is_checked = true;
    let next = file_request(&mut grid, user(1), "next");
    assert_eq!(current_request(&mut grid, next).number, count + 1);
}

#[test]
fn the_client_and_the_current_staff_read_an_archived_request() {
    let (mut grid, successor) = (grid_with_agents(&[LEAD]), user(60));
    let request_id = file_and_close(&mut grid, user(1), "Where are my seats?");
    let (copies, before) = (
        own_requests(&mut grid, user(1)),
        get_request(&mut grid, LEAD, request_id),
    );
    let archived = archive_block(&mut grid, 0);
    assert_eq!(
        (own_requests(&mut grid, user(1)), requests(&mut grid)),
        (vec![], vec![])
    );
    let people = ArchivedEntity::describe(archived.0.entity, &archived.1)
        .expect("as packed")
        .people;
    assert_eq!(people[&user(1)].requests, copies);

    set_staff(&mut grid, &[successor]);
    let packs = Packs::from([(archived.0.entity, archived.1.clone())]);
    let request = StaffQuery::Request(RequestQuery {
        desk_id: None,
        request_id,
        after: None,
    });
    let mut read = |caller| run_query(&mut grid, &packs, caller, request);
    assert_eq!(read(successor), desk::Answer::Request(before.map(Box::new)));
    assert_eq!(read(LEAD), desk::Answer::Request(None));
    assert_ne!(read(user(1)), desk::Answer::Request(None));
    reload(&mut grid, &archived);
    assert_eq!(own_requests(&mut grid, user(1)), copies);
}

#[test]
fn erasure_and_retention_delete_archived_texts() {
    let mut grid = grid_with_agents(&[LEAD]);
    let ids =
        [1, 2].map(|client| file_and_close(&mut grid, user(client), "My address is 1 High Street"));
    let archived = archive_block(&mut grid, 0);
    let erase = |grid: &mut TestGrid, client| {
        grid.submit(user(client), ForgetPerson::default().into())
            .expect("their own data");
        pass_time(grid);
        pending_reloads(grid)
    };
    assert_eq!(erase(&mut grid, 3), []);
    assert_eq!(erase(&mut grid, 1), [archived.0]);
    let later = file_request(&mut grid, user(1), "I am back");
    reload(&mut grid, &archived);
    let texts = |grid: &mut TestGrid| {
        [ids[0], ids[1], later].map(|id| get_request(grid, LEAD, id).expect("filed").messages.len())
    };
    assert_eq!(texts(&mut grid), [0, 1, 1]);

    let archived = archive_block(&mut grid, 0);
    grid.now += TEXT_RETENTION_MS;
    assert_eq!(pending_reloads(&grid), [archived.0]);
    reload(&mut grid, &archived);
    pass_time(&mut grid);
    assert_eq!(texts(&mut grid), [0, 0, 1]);
}

#[test]
fn a_failed_refund_reopens_an_archived_request() {
    let mut grid = grid_with_seats(4);
    set_staff(&mut grid, &[LEAD]);
    let order = buy(&mut grid, user(1), &[1]);
    let request_id = file_and_close(&mut grid, user(1), "I was ill");
    send_desk(&mut grid, LEAD, refund_of(request_id, &order)).expect("by the lead");
    grid.deliver_all();
    let archived = archive_block(&mut grid, 0);
    grid.finish_job_of(EVENT.0, &TaskResult::Declined);
    pass_time(&mut grid);
    assert_eq!(pending_reloads(&grid), [archived.0]);
    reload(&mut grid, &archived);
    assert_eq!(
        own_requests(&mut grid, user(1))[0].status,
        RequestStatus::Open
    );
}
