//! The lifecycle of support requests.

use app_rules::accounts::person::ForgetPerson;
use app_rules::auctions::auction::Actor;
use app_rules::desk::{
    self, About, AboutKind, Answer, Assign, BePresent, CancelRequest, ChatPosition, ChatSide,
    DESK_ID, DeskNow, DeskQuery, DeskRequest, DeskRole, FileRequest, MESSAGES_MAX, MarkRead,
    OwnRequest, REQUESTS_OPEN_MAX, Rejection, RequestNow, RequestQuery, RequestStatus, SetDesk,
    SetStatus, Staff, TEXT_RETENTION_MS, WriteMessage, WriteNote,
};
use app_rules::domains::{self, Command, DomainQuery, Done, Record};
use app_rules::{Change, LEVEL_ORDER_TERMS, LEVEL_TICKET_DELIVERY, Named, Unit, UserId};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{Delivery, PartitionId, Slot, Space as _, codec};
use uuid::Uuid;

use crate::declared::test_grid::{TestGrid, restored, user};

pub(crate) const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

pub(crate) fn manager() -> Actor {
    Actor::new(user(900), true)
}

/// A grid whose desk has these agents. The first is its lead.
pub(crate) fn grid_with_agents(staff: &[UserId]) -> TestGrid {
    let mut grid = TestGrid::new();
    set_staff(&mut grid, staff);
    grid
}

pub(crate) fn set_staff(grid: &mut TestGrid, staff: &[UserId]) {
    let role = |place| match place {
        0 => DeskRole::Lead,
        _ => DeskRole::Agent,
    };
    let staff = staff.iter().enumerate().map(|(place, user)| Staff {
        user: *user,
        role: role(place),
    });
    let set = SetDesk {
        staff: Some(staff.collect()),
        ..SetDesk::default()
    };
    grid.submit_as(manager(), set.into()).expect("a manager");
}

pub(crate) fn send_desk(
    grid: &mut TestGrid,
    by: UserId,
    order: impl Into<Command>,
) -> Result<desk::Done, Rejection> {
    match grid.submit(by, order.into()) {
        Ok(Done::Desk(done)) => Ok(done),
        Err(domains::Rejection::Desk(rejection)) => Err(rejection),
        other => panic!("{other:?}"),
    }
}

/// Marks an agent as present for ten minutes.
pub(crate) fn mark_present(grid: &mut TestGrid, who: UserId) {
    let present = BePresent {
        for_s: Some(600),
        ..BePresent::default()
    };
    send_desk(grid, who, present).expect("the caller is on the staff");
    fire_due(grid);
}

pub(crate) fn mark_absent(grid: &mut TestGrid, who: UserId) {
    let absent = BePresent {
        for_s: Some(0),
        ..BePresent::default()
    };
    send_desk(grid, who, absent).expect("the caller is on the staff");
    fire_due(grid);
}

/// Fires the desk's deadlines that are due within a second.
pub(crate) fn fire_due(grid: &mut TestGrid) {
    let partition = grid.layout.partition_of(DESK_ID);
    while let Some(due) = grid.state(partition).next_deadline()
        && due.as_millis() < grid.now + 1_000
    {
        grid.now = grid.now.max(due.as_millis());
        grid.apply(partition, None, vec![]);
    }
}

fn wait(grid: &mut TestGrid, ms: u64) {
    grid.now += ms;
    grid.apply(grid.layout.partition_of(DESK_ID), None, vec![]);
    fire_due(grid);
}

pub(crate) fn new_request(text: &str) -> FileRequest {
    FileRequest {
        desk_id: None,
        subject: "My seats".to_owned(),
        text: text.to_owned(),
        about: None,
    }
}

pub(crate) fn file_request(grid: &mut TestGrid, client: UserId, text: &str) -> Uuid {
    match send_desk(grid, client, new_request(text)) {
        Ok(desk::Done::Own(own)) => own.request_id,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn write(
    grid: &mut TestGrid,
    by: UserId,
    request_id: Uuid,
    text: &str,
) -> Result<ChatPosition, Rejection> {
    let message = WriteMessage {
        desk_id: None,
        request_id,
        text: text.to_owned(),
    };
    match send_desk(grid, by, message)? {
        desk::Done::Chat(position) => Ok(position),
        other => panic!("{other:?}"),
    }
}

fn note(grid: &mut TestGrid, by: UserId, request_id: Uuid, text: &str) -> Result<(), Rejection> {
    let note = WriteNote {
        desk_id: None,
        request_id,
        text: text.to_owned(),
    };
    send_desk(grid, by, note).map(drop)
}

pub(crate) fn set_status(
    grid: &mut TestGrid,
    by: UserId,
    request_id: Uuid,
    status: RequestStatus,
) -> Result<desk::Done, Rejection> {
    let set = SetStatus {
        desk_id: None,
        request_id,
        status,
    };
    send_desk(grid, by, set)
}

/// A request as the log has it.
pub(crate) fn current_request(grid: &mut TestGrid, request_id: Uuid) -> DeskRequest {
    let mut requests = requests(grid).into_iter();
    let found = requests.find(|request| request.request_id == request_id);
    found.expect("it was filed")
}

/// All requests of the desk, as SQL gets them.
pub(crate) fn requests(grid: &mut TestGrid) -> Vec<DeskRequest> {
    let partition = grid.layout.partition_of(DESK_ID);
    let domains = grid.state(partition).space().domains();
    let records = domains.records(Slot::of(DESK_ID)).into_iter();
    let requests = records.filter_map(|record| match record {
        Record::Request(request) => Some(request),
        _ => None,
    });
    requests.collect()
}

pub(crate) fn get_request(grid: &mut TestGrid, by: UserId, request_id: Uuid) -> Option<RequestNow> {
    let request = RequestQuery {
        desk_id: None,
        request_id,
        after: None,
    };
    match grid.query(by, request.into()) {
        domains::Answer::Desk(Answer::Request(now)) => now.map(|now| *now),
        other => panic!("{other:?}"),
    }
}

fn desk_now(grid: &mut TestGrid, by: UserId) -> DeskNow {
    match grid.query(by, DeskQuery::default().into()) {
        domains::Answer::Desk(Answer::Desk(now)) => *now,
        other => panic!("{other:?}"),
    }
}

/// A user's list of their own requests, after all messages are delivered.
pub(crate) fn own_requests(grid: &mut TestGrid, user: UserId) -> Vec<OwnRequest> {
    grid.deliver_all();
    match grid.query(user, DomainQuery::Own { user }) {
        domains::Answer::Own(own) => own.requests,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_request_is_answered_solved_reopened_closed_and_finally_loses_its_texts() {
    let (ann, eve, zoe) = (user(1), user(50), user(51));
    let mut grid = grid_with_agents(&[eve, zoe]);
    mark_present(&mut grid, eve);
    let command = FileRequest {
        about: Some(About {
            kind: AboutKind::Ticket,
            id: Uuid::from_u128(7),
            event_id: None,
        }),
        ..new_request("Where is row 3?")
    };
    let Ok(desk::Done::Own(filed)) = send_desk(&mut grid, ann, command) else {
        panic!("the request was not filed");
    };
    let id = filed.request_id;
    let request = current_request(&mut grid, id);
    assert_eq!(request.assigned_to, Some(eve));
    let why = request.why.expect("an agent was present");
    assert_eq!((why.load, why.present, why.by), (0, 1, None));
    assert_eq!(own_requests(&mut grid, ann), [filed]);

    let answered = write(&mut grid, eve, id, "Behind row 2.").expect("as assignee");
    assert_eq!((answered.last, answered.unread), (2, 1));
    let listed = own_requests(&mut grid, ann)[0];
    assert_eq!((listed.status, listed.unread), (RequestStatus::Open, 1));
    let read = MarkRead {
        desk_id: None,
        request_id: id,
        upto: 2,
    };
    send_desk(&mut grid, ann, read).expect("as its client");
    assert_eq!(own_requests(&mut grid, ann)[0].unread, 0);
    send_desk(&mut grid, eve, read).expect("as assignee");
    assert_eq!(current_request(&mut grid, id).unread, 0);

    let view = get_request(&mut grid, ann, id).expect("as its client");
    let messages = view.messages.iter();
    let messages: Vec<_> = messages
        .map(|message| (message.number, message.from, &*message.text))
        .collect();
    let expected = [
        (1, ChatSide::Client, "Where is row 3?"),
        (2, ChatSide::Desk, "Behind row 2."),
    ];
    assert_eq!(messages, expected);
    assert!(view.desk.is_none() && view.messages[1].by.is_none());

    let solved = RequestStatus::Solved;
    set_status(&mut grid, eve, id, solved).expect("the caller is on the staff");
    assert_eq!(own_requests(&mut grid, ann)[0].status, solved);
    let first = current_request(&mut grid, id).answered_at;
    assert!(current_request(&mut grid, id).solved_at.is_some());
    write(&mut grid, ann, id, "And row 4?").expect("in time");
    let request = current_request(&mut grid, id);
    assert_eq!(
        (request.status, request.solved_at),
        (RequestStatus::Open, None)
    );
    assert_eq!(
        (request.assigned_to, request.answered_at),
        (Some(eve), first)
    );

    set_status(&mut grid, eve, id, solved).expect("the caller is on the staff");
    wait(&mut grid, 3 * DAY_MS);
    assert_eq!(current_request(&mut grid, id).status, RequestStatus::Closed);
    let late = write(&mut grid, ann, id, "And row 5?");
    assert_eq!(late, Err(Rejection::RequestEnded {}));
    let again = set_status(&mut grid, eve, id, RequestStatus::Open);
    assert_eq!(again, Err(Rejection::RequestEnded {}));
    let before = current_request(&mut grid, id);
    wait(&mut grid, TEXT_RETENTION_MS);
    let view = get_request(&mut grid, ann, id).expect("the request outlives its texts");
    assert_eq!((&*view.subject, view.messages.len()), ("", 0));
    assert_eq!(current_request(&mut grid, id), before, "as SQL has it");
}

/// The encoded changes and cross-partition messages.
fn published_bytes(grid: &mut TestGrid, changes: &[Change]) -> Vec<u8> {
    let mut bytes = codec::encode(&changes).expect("encodes");
    for partition in grid.layout.iter() {
        let messages = grid.state(partition).post().messages().after(0, usize::MAX);
        let messages: Vec<_> = messages.cloned().collect();
        bytes.extend(codec::encode(&messages).expect("encodes"));
    }
    bytes
}

#[test]
fn internal_notes_are_invisible_to_the_client() {
    let (ann, ben, eve) = (user(1), user(2), user(50));
    let mut grid = grid_with_agents(&[eve]);
    mark_present(&mut grid, eve);
    let id = file_request(&mut grid, ann, "My ticket is gone");
    write(&mut grid, eve, id, "We look after it").expect("as assignee");
    let before = (
        own_requests(&mut grid, ann),
        get_request(&mut grid, ann, id),
    );
    let partition = grid.layout.partition_of(DESK_ID);
    let sent = grid.state(partition).post().messages().sent();
    note(&mut grid, eve, id, "She sold it last week").expect("as assignee");
    assert_eq!(grid.state(partition).post().messages().sent(), sent);
    assert_eq!(
        (
            own_requests(&mut grid, ann),
            get_request(&mut grid, ann, id)
        ),
        before
    );

    let next = write(&mut grid, eve, id, "It is found").expect("as assignee");
    assert_eq!(next.last, 4, "the desk's numbering includes notes");
    let view = get_request(&mut grid, ann, id).expect("as its client");
    let numbers: Vec<u32> = view.messages.iter().map(|message| message.number).collect();
    assert_eq!(numbers, [1, 2, 3], "the client's numbering has no gap");
    let rejected = note(&mut grid, ann, id, "I am the desk");
    assert_eq!(rejected, Err(Rejection::NotStaff {}));
    assert_eq!(get_request(&mut grid, ben, id), None, "a stranger");
    let stranger = write(&mut grid, ben, id, "Hello");
    assert_eq!(stranger, Err(Rejection::NotFound {}));

    // In a request of their own, an agent is only a client.
    let zoe = user(51);
    set_staff(&mut grid, &[eve, zoe]);
    let zoes = file_request(&mut grid, zoe, "My own seats");
    note(&mut grid, eve, zoes, "A colleague").expect("the caller is on the staff");
    let view = get_request(&mut grid, zoe, zoes).expect("as its client");
    assert_eq!((view.messages.len(), view.desk), (1, None));
    let is_listed = |grid: &mut TestGrid, by| {
        let waiting = desk_now(grid, by).waiting;
        let mut ids = waiting.iter().map(|line| line.request.request_id);
        ids.any(|id| id == zoes)
    };
    assert!(is_listed(&mut grid, eve) && !is_listed(&mut grid, zoe));
    let rejected = set_status(&mut grid, zoe, zoes, RequestStatus::Solved);
    assert_eq!(rejected, Err(Rejection::NotStaff {}));
}

#[test]
fn texts_stay_at_the_desk_and_are_erased_with_their_client() {
    let (ann, eve) = (user(1), user(50));
    let mut grid = grid_with_agents(&[eve]);
    let partition = grid.layout.partition_of(DESK_ID);
    let by = |user| Actor::new(user, false);
    let id = file_request(&mut grid, ann, "Marzipan one");
    let message = |text: &str| WriteMessage {
        desk_id: None,
        request_id: id,
        text: text.to_owned(),
    };
    let commands: [(UserId, Command); 3] = [
        (ann, new_request("Marzipan two").into()),
        (ann, message("Marzipan three").into()),
        (eve, message("Marzipan four").into()),
    ];
    let mut all_changes = Vec::new();
    for (user, command) in commands {
        let by = by(user);
        let command = app_rules::Command::Domain(Named(domains::Issued { by, command }));
        let (reply, changes) = grid.apply(partition, Some(command), vec![]);
        let reply = codec::encode(&reply).expect("encodes");
        assert!(!has_chat_text(&reply), "stored replies must have no texts");
        all_changes.extend(changes);
    }
    assert!(!has_chat_text(&published_bytes(&mut grid, &all_changes)));
    assert!(has_chat_text(&snapshot(&mut grid, partition)));

    // The cross-partition message about a first request may still be in flight.
    grid.submit(ann, ForgetPerson { user: None }.into())
        .expect("erased");
    grid.deliver_all();
    assert!(!has_chat_text(&snapshot(&mut grid, partition)));
    let request = current_request(&mut grid, id);
    assert_eq!(
        (request.status, request.messages),
        (RequestStatus::Cancelled, 3)
    );
    file_request(&mut grid, ann, "Marzipan five");
    grid.deliver_all();
    assert!(
        has_chat_text(&snapshot(&mut grid, partition)),
        "a request filed after the erasure is stored"
    );
}

/// The bytes of a partition's snapshot.
fn snapshot(grid: &mut TestGrid, partition: PartitionId) -> Vec<u8> {
    let mut bytes = Vec::new();
    let sections = grid.state(partition).view().write_sections(|section| {
        bytes.extend_from_slice(section);
        Ok::<(), codec::CodecError>(())
    });
    sections.expect("encodes");
    bytes
}

fn has_text(bytes: &[u8], text: &str) -> bool {
    let mut parts = bytes.windows(text.len());
    parts.any(|part| part == text.as_bytes())
}

fn has_chat_text(bytes: &[u8]) -> bool {
    has_text(bytes, "Marzipan") || has_text(bytes, "My seats")
}

#[test]
fn requests_wait_while_all_agents_are_away_and_go_to_the_next_one_present() {
    let (ann, eve, zoe) = (user(1), user(50), user(51));
    let mut grid = grid_with_agents(&[eve, zoe]);
    let early = file_request(&mut grid, ann, "Is anybody there?");
    assert_eq!(current_request(&mut grid, early).assigned_to, None);
    mark_present(&mut grid, eve);
    assert_eq!(current_request(&mut grid, early).assigned_to, Some(eve));
    write(&mut grid, eve, early, "Now I am").expect("as assignee");
    // Her page stops renewing her presence.
    wait(&mut grid, 600_000);
    assert!(!desk_now(&mut grid, eve).staff[0].is_present);
    let late = file_request(&mut grid, ann, "Good night");

    // It is still her conversation, if she is the first to come.
    mark_present(&mut grid, eve);
    let answered = current_request(&mut grid, early);
    assert_eq!(answered.assigned_to, Some(eve));
    mark_absent(&mut grid, eve);
    mark_present(&mut grid, zoe);
    for request in [early, late] {
        assert_eq!(current_request(&mut grid, request).assigned_to, Some(zoe));
    }
    write(&mut grid, zoe, early, "Good morning").expect("as assignee");
    mark_present(&mut grid, eve);
    assert_eq!(
        current_request(&mut grid, early).assigned_to,
        Some(zoe),
        "an answered request keeps its assignee"
    );
    let assignee = current_request(&mut grid, late).assigned_to;
    assert_eq!(assignee, Some(eve), "no agent had answered");
    let now = desk_now(&mut grid, zoe);
    assert_eq!((now.mine.len(), now.waiting.len()), (1, 1));
    assert_eq!((now.staff[1].load, &*now.mine[0].subject), (1, "My seats"));
}

#[test]
fn an_unanswered_request_is_reassigned_after_the_timeout() {
    let (ann, eve, zoe) = (user(1), user(50), user(51));
    let mut grid = grid_with_agents(&[eve, zoe]);
    mark_present(&mut grid, eve);
    let id = file_request(&mut grid, ann, "Hello?");
    wait(&mut grid, 9 * MINUTE_MS);
    mark_present(&mut grid, eve);
    mark_present(&mut grid, zoe);
    assert_eq!(
        current_request(&mut grid, id).assigned_to,
        Some(eve),
        "the loads differ by only one request"
    );
    wait(&mut grid, 6 * MINUTE_MS);
    let request = current_request(&mut grid, id);
    assert_eq!(request.assigned_to, Some(zoe));
    assert_eq!(request.why.map(|why| (why.load, why.present)), Some((0, 2)));
    write(&mut grid, zoe, id, "Hello!").expect("as assignee");
    write(&mut grid, ann, id, "One more thing").expect("as its client");
    for _ in 0..3 {
        wait(&mut grid, 9 * MINUTE_MS);
        mark_present(&mut grid, eve);
        mark_present(&mut grid, zoe);
    }
    assert_eq!(
        current_request(&mut grid, id).assigned_to,
        Some(zoe),
        "an answered request keeps its assignee"
    );
}

#[test]
fn only_the_first_of_two_agents_takes_a_request() {
    let (ann, eve, zoe, kim) = (user(1), user(50), user(51), user(52));
    let mut grid = grid_with_agents(&[eve, zoe, kim]);
    for who in [eve, zoe, kim] {
        mark_present(&mut grid, who);
    }
    let id = file_request(&mut grid, ann, "Hello?");
    assert_eq!(current_request(&mut grid, id).assigned_to, Some(eve));
    let assign = |to| Assign {
        desk_id: None,
        request_id: id,
        to,
    };
    send_desk(&mut grid, zoe, assign(None)).expect("no agent has answered");
    let late = send_desk(&mut grid, kim, assign(None));
    assert_eq!(late, Err(Rejection::AlreadyTaken { by: zoe }));
    let why = current_request(&mut grid, id).why.expect("assigned");
    assert_eq!(why.by, Some(zoe));
    let rejected = send_desk(&mut grid, zoe, assign(Some(kim)));
    assert_eq!(rejected, Err(Rejection::NotLead {}));
    send_desk(&mut grid, eve, assign(Some(kim))).expect("as the lead");
    assert_eq!(current_request(&mut grid, id).assigned_to, Some(kim));
    let rejected = send_desk(&mut grid, eve, assign(Some(ann)));
    assert!(
        matches!(rejected, Err(Rejection::Invalid(_))),
        "{rejected:?}"
    );
    mark_absent(&mut grid, zoe);
    let rejected = send_desk(&mut grid, eve, assign(Some(zoe)));
    assert_eq!(rejected, Err(Rejection::NotPresent {}));

    // The first agent to answer also becomes the assignee.
    let other = file_request(&mut grid, ann, "Anybody?");
    let (assignee, colleague) = match current_request(&mut grid, other).assigned_to {
        Some(user) if user == eve => (eve, kim),
        _ => (kim, eve),
    };
    write(&mut grid, colleague, other, "I am here").expect("the caller is on the staff");
    write(&mut grid, assignee, other, "So am I").expect("the caller is on the staff");
    assert_eq!(
        current_request(&mut grid, other).assigned_to,
        Some(colleague)
    );
}

#[test]
fn repeated_requests_messages_and_cancellations_count_once() {
    let (ann, eve) = (user(1), user(50));
    let mut grid = grid_with_agents(&[eve]);
    let id = file_request(&mut grid, ann, "Hello?");
    assert_eq!(file_request(&mut grid, ann, "Hello?"), id);
    let first = write(&mut grid, ann, id, "Are you there?").expect("as its client");
    let again = write(&mut grid, ann, id, "Are you there?\r\n").expect("as its client");
    assert_eq!((first.last, again), (2, first));
    wait(&mut grid, 10_000);
    let later = write(&mut grid, ann, id, "Are you there?").expect("as its client");
    assert_eq!(later.last, 3, "not a duplicate after ten seconds");
    assert_ne!(file_request(&mut grid, ann, "Hello?"), id);
    for _ in 0..2 {
        let cancel = CancelRequest {
            desk_id: None,
            request_id: id,
        };
        let Ok(desk::Done::Own(own)) = send_desk(&mut grid, ann, cancel) else {
            panic!("the cancellation was rejected");
        };
        assert_eq!(own.status, RequestStatus::Cancelled);
    }
}

#[test]
fn the_same_text_is_a_new_message_after_a_reply_or_a_change_of_status() {
    for (level, stored) in [(LEVEL_ORDER_TERMS - 1, 3), (LEVEL_ORDER_TERMS, 6)] {
        let (ann, eve) = (user(1), user(50));
        let mut grid = TestGrid::new();
        grid.rules = level;
        set_staff(&mut grid, &[eve]);
        let id = file_request(&mut grid, ann, "I cannot come.");
        for _ in 0..2 {
            write(&mut grid, eve, id, "This one too?").expect("staff");
            write(&mut grid, ann, id, "yes").expect("as its client");
        }
        set_status(&mut grid, eve, id, RequestStatus::Waiting).expect("staff");
        write(&mut grid, ann, id, "yes").expect("as its client");
        // She cannot see the note, so her next message is a double click.
        note(&mut grid, eve, id, "Two tickets").expect("staff");
        write(&mut grid, ann, id, "yes").expect("as its client");
        let request = current_request(&mut grid, id);
        assert_eq!(request.messages, stored);
        assert_eq!(
            request.status == RequestStatus::Open,
            level == LEVEL_ORDER_TERMS
        );
    }
}

#[test]
fn the_same_text_about_two_orders_is_two_requests() {
    let mut grid = grid_with_agents(&[user(50)]);
    for order in [1, 2, 2] {
        let about = Some(About {
            kind: AboutKind::Order,
            id: Uuid::from_u128(order),
            event_id: None,
        });
        let request = FileRequest {
            about,
            ..new_request("Please refund this.")
        };
        send_desk(&mut grid, user(1), request).expect("filed");
    }
    assert_eq!(requests(&mut grid).len(), 2);
}

#[test]
fn erasure_removes_a_staff_members_name_at_another_desk() {
    for is_in_transit in [false, true] {
        let (eve, other) = (user(50), Uuid::from_u128(77));
        let mut grid = TestGrid::new();
        let open = serde_json::json!({"desk_id": other, "staff": [{"user": eve, "role": "lead"}]});
        let open: SetDesk = serde_json::from_value(open).expect("valid");
        grid.submit_as(manager(), open.into()).expect("a manager");
        let presence = BePresent {
            desk_id: Some(other),
            for_s: None,
            name: Some("Eve Marzipan".to_owned()),
        };
        grid.submit(eve, presence.into())
            .expect("she is on the staff");
        if !is_in_transit {
            grid.deliver_all();
        }
        let partition = grid.layout.partition_of(other);
        assert!(has_text(&snapshot(&mut grid, partition), "Marzipan"));

        grid.submit(eve, ForgetPerson { user: None }.into())
            .expect("she may erase herself");
        grid.deliver_all();
        assert!(!has_text(&snapshot(&mut grid, partition), "Marzipan"));
    }
}

#[test]
fn a_clients_requests_messages_and_text_are_limited_and_need_an_existing_desk() {
    let (ann, eve) = (user(1), user(50));
    let mut grid = grid_with_agents(&[eve]);
    let ids: Vec<Uuid> = (0..REQUESTS_OPEN_MAX)
        .map(|number| file_request(&mut grid, ann, &format!("Number {number}")))
        .collect();
    let rejected = send_desk(&mut grid, ann, new_request("One more"));
    assert_eq!(rejected, Err(Rejection::TooManyRequests {}));
    set_status(&mut grid, eve, ids[0], RequestStatus::Solved).expect("the caller is on the staff");
    file_request(&mut grid, ann, "One more");

    grid.is_checked = false;
    for number in 1..MESSAGES_MAX {
        write(&mut grid, ann, ids[1], &format!("Also {number}")).expect("as its client");
    }
    let rejected = write(&mut grid, ann, ids[1], "One more");
    assert_eq!(rejected, Err(Rejection::ChatFull {}));
    note(&mut grid, eve, ids[1], "Oh dear").expect("notes are counted by themselves");
    // One client's texts are limited to a megabyte.
    let long = |number: usize| format!("{number} {}", "x".repeat(3_900));
    let stopped = (0..400).position(|number| {
        let id = ids[2 + number % 40];
        write(&mut grid, ann, id, &long(number)) == Err(Rejection::TooMuchText {})
    });
    assert!(stopped.is_some_and(|number| number > 240), "{stopped:?}");
    write(&mut grid, eve, ids[2], "Please stop").expect("she can be answered");

    let partition = grid.layout.partition_of(DESK_ID);
    let other = Uuid::from_u128(77);
    let elsewhere = FileRequest {
        desk_id: Some(other),
        ..new_request("Hello?")
    };
    let rejected = send_desk(&mut grid, ann, elsewhere.clone());
    assert_eq!(rejected, Err(Rejection::NoDesk {}));
    let open = SetDesk {
        desk_id: Some(other),
        name: Some("Lost and found".to_owned()),
        ..SetDesk::default()
    };
    let rejected = send_desk(&mut grid, eve, open.clone());
    assert_eq!(rejected, Err(Rejection::NoDesk {}), "she leads another one");
    grid.submit_as(manager(), open.into()).expect("a manager");
    send_desk(&mut grid, ann, elsewhere).expect("it is open");
    grid.state(partition)
        .check_invariants()
        .expect("the invariants hold");
    *grid.state(partition) = restored(grid.state(partition));
}

#[test]
fn desks_do_not_exist_below_their_feature_level() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_TICKET_DELIVERY;
    let ann = user(1);
    let by = manager();
    let command = new_request("Hello?").into();
    let command = app_rules::Command::Domain(Named(domains::Issued { by, command }));
    assert!(!Unit::is_known(grid.rules, &command));
    let forget = ForgetPerson { user: None };
    grid.submit(ann, forget.into()).expect("erased");
    let partition = grid.layout.partition_of(ann.0);
    assert!(!has_text(&snapshot(&mut grid, partition), "desks"));
}

/// Delivers the result of an outbox job.
pub(crate) fn finish_job(grid: &mut TestGrid, number: u64, result: &impl serde::Serialize) {
    let partition = grid.layout.partition_of(DESK_ID);
    let result = domains::encode_result(result);
    let update = JobUpdate::Done { number, result };
    grid.apply(partition, None, vec![Delivery::Errand(update)]);
}
