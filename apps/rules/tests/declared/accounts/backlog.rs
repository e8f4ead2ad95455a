//! Notifications that wait for room in the outbox.

use app_rules::accounts::person::MailKind::{self, EventCancelled, RefundIssued, TicketsReady};
use app_rules::accounts::person::{
    self, BACKLOG_BYTES_MAX, BacklogStatus, ForgetPerson, Mail, MailOutcome, USER_BACKLOG_MAX,
};
use app_rules::domains::{DomainChange, Notice, Task, decode_task, encode_result};
use app_rules::{Change, LEVEL_REPAIRS, Named, UserId};
use grid_core::relay::messages::{MessageBatch, SentMessage};
use grid_core::relay::outbox::{JOBS_OPEN_MAX, JobUpdate};
use grid_core::{Delivery, PartitionId, PartitionMessage, Timestamp};

use crate::declared::accounts::profiles::{kinds, set_confirmed_email};
use crate::declared::test_grid::{TestGrid, restored, user};

const HERE: PartitionId = PartitionId(0);
const SENDER: PartitionId = PartitionId(1);
const HALF: usize = JOBS_OPEN_MAX / 2;

/// Users of one partition, with confirmed addresses.
fn users(grid: &mut TestGrid, count: usize) -> Vec<UserId> {
    let all = (0..).map(user);
    let here = all.filter(|user| grid.layout.partition_of(user.0) == HERE);
    let users: Vec<_> = here.take(count).collect();
    users
        .iter()
        .for_each(|user| set_confirmed_email(grid, *user));
    users
}

/// Returns the number of emails that were recorded as dropped.
fn notify(grid: &mut TestGrid, to: UserId, mail: Mail, count: usize) -> usize {
    let after = grid.state(HERE).post().messages().taken(SENDER).mark;
    let body = encode_result(&Notice::from(person::Notice::Tell(mail)));
    let sent = |number| SentMessage {
        number,
        at: Timestamp::ZERO,
        letter: PartitionMessage {
            from: to.0,
            to: to.0,
            is_answer: false,
            body: body.clone(),
        },
    };
    let batch = MessageBatch {
        from: SENDER,
        letters: (after.number + 1..).take(count).map(sent).collect(),
        after,
    };
    let (_, changes) = grid.apply(HERE, None, vec![Delivery::Parcel(batch)]);
    let is_dropped = |change: &&Change| {
        matches!(change, Change::Domain(Named(change))
            if matches!(&**change, DomainChange::Person(person::Change::Mailed(mailed))
                if mailed.outcome == MailOutcome::Dropped && mailed.user == to))
    };
    changes.iter().filter(is_dropped).count()
}

fn backlog(grid: &mut TestGrid) -> BacklogStatus {
    grid.state(HERE).space().domains().people.backlog()
}

/// Sends every email, and returns those that are not for `filler`, in order.
fn drain(grid: &mut TestGrid, filler: UserId) -> Vec<(UserId, MailKind)> {
    let mut sent = Vec::new();
    while !grid.state(HERE).post().outbox().is_empty() {
        let mut results = Vec::new();
        for job in grid.state(HERE).post().outbox().iter() {
            if job.entity != filler.0
                && let Some(Task::Mail(mail)) = decode_task(&job.body)
            {
                sent.push((UserId(job.entity), mail.kind));
            }
            let (number, result) = (job.number, encode_result(&MailOutcome::Sent));
            results.push(Delivery::Errand(JobUpdate::Done { number, result }));
        }
        grid.apply(HERE, None, results);
    }
    sent
}

#[test]
fn notifications_wait_for_a_full_outbox_by_priority_and_survive_a_snapshot() {
    let mut grid = TestGrid::new();
    let [filler, ann, bob, erased] = users(&mut grid, 4)[..] else {
        panic!("four users");
    };
    let mut notify = |to, kind, count| notify(&mut grid, to, Mail::of(kind), count);
    notify(filler, EventCancelled, HALF);
    notify(bob, EventCancelled, 1);
    notify(erased, EventCancelled, 1);
    notify(ann, EventCancelled, 1);
    notify(bob, RefundIssued, 1);
    notify(filler, TicketsReady, JOBS_OPEN_MAX / 8);
    notify(ann, TicketsReady, 1);
    notify(bob, MailKind::AccountChanged, 1);
    assert_eq!(backlog(&mut grid).waiting, 5);
    assert_eq!(kinds(&mut grid, bob), [MailKind::AccountChanged]);
    let forget = ForgetPerson::default();
    grid.submit(erased, forget.into()).expect("erased");

    let before = backlog(&mut grid);
    *grid.state(HERE) = restored(grid.state(HERE));
    assert_eq!((backlog(&mut grid), before.waiting), (before, 4));
    let expected = [
        (bob, MailKind::AccountChanged),
        (ann, TicketsReady),
        (bob, EventCancelled),
        (ann, EventCancelled),
        (bob, RefundIssued),
    ];
    assert_eq!(drain(&mut grid, filler), expected);
    assert_eq!(backlog(&mut grid), BacklogStatus::default());
}

#[test]
fn a_notification_beyond_the_limits_of_the_backlog_is_recorded_as_dropped() {
    let mut grid = TestGrid::new();
    let users = users(&mut grid, 3);
    let count = HALF + USER_BACKLOG_MAX + 2;
    assert_eq!(
        notify(&mut grid, users[0], Mail::of(EventCancelled), count),
        2
    );
    assert_eq!(notify(&mut grid, users[1], Mail::of(EventCancelled), 1), 0);

    let large = Mail {
        title: Some("x".repeat(1 << 20)),
        ..Mail::of(EventCancelled)
    };
    let count = (BACKLOG_BYTES_MAX >> 20) as usize;
    assert_eq!(notify(&mut grid, users[2], large, count), 1);
    let status = backlog(&mut grid);
    assert!(status.bytes <= BACKLOG_BYTES_MAX);
    assert_eq!(status.dropped.map(|dropped| dropped.count), Some(3));
}

#[test]
fn an_older_feature_level_has_no_backlog() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_REPAIRS - 1;
    let ann = users(&mut grid, 1)[0];
    assert_eq!(
        notify(&mut grid, ann, Mail::of(EventCancelled), HALF + 1),
        0
    );
    assert_eq!(grid.state(HERE).post().outbox().len(), HALF);
    assert_eq!(backlog(&mut grid), BacklogStatus::default());
}
