//! User profiles, and the emails that users get.

use std::collections::BTreeSet;

use app_rules::accounts::person::{
    self, Addressee, CODE_TRIES, CODES_MAX, ConfirmMail, ForgetPerson, GiveConsent, Mail, MailKind,
    MailOutcome, Mute, Person, PersonQuery, SetPerson, Subject,
};
use app_rules::auctions::auction::Actor;
use app_rules::domains::{
    Answer, Command, DomainChange, DomainQuery, Done, Rejection, Task, decode_task, encode_result,
};
use app_rules::payments::payment::TaskResult;
use app_rules::ticketing::order::{MoveEvent, TransferTicket};
use app_rules::{Change, Named, UserId};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{Delivery, Timestamp, codec};

use crate::declared::test_grid::{TestGrid, restored, user};
use crate::declared::ticketing::orders::{EVENT, buy, grid_with_seats, host, return_tickets};

pub(crate) const MAIL: &str = "ann@example.com";

pub(crate) fn set_email(
    grid: &mut TestGrid,
    who: UserId,
    mail: &str,
) -> Result<bool, person::Rejection> {
    let command = SetPerson {
        name: Some("Ann Lee".to_owned()),
        mail: Some(mail.to_owned()),
        ..SetPerson::default()
    };
    match grid.submit(who, command.into()) {
        Ok(Done::Person(saved)) => Ok(saved.needs_code),
        Err(Rejection::Person(rejection)) => Err(rejection),
        other => panic!("{other:?}"),
    }
}

/// A user's emails in the outbox, with their job numbers.
pub(crate) fn mails(grid: &mut TestGrid, to: UserId) -> Vec<(u64, Mail)> {
    let partition = grid.layout.partition_of(to.0);
    let jobs = grid.state(partition).post().outbox().iter();
    let own = jobs.filter(|job| job.entity == to.0);
    own.filter_map(|job| match decode_task(&job.body)? {
        Task::Mail(mail) => Some((job.number, mail)),
        _ => None,
    })
    .collect()
}

pub(crate) fn kinds(grid: &mut TestGrid, to: UserId) -> Vec<MailKind> {
    let mails = mails(grid, to).into_iter();
    mails.map(|(_, mail)| mail.kind).collect()
}

pub(crate) fn addressee(grid: &mut TestGrid, of: UserId, kind: MailKind) -> Option<Addressee> {
    let query = DomainQuery::Person(person::Query::Addressee {
        user: of,
        kind,
        about: None,
    });
    match grid.query(of, query) {
        Answer::Person(person::Answer::Addressee(addressee)) => addressee,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn profile(grid: &mut TestGrid, by: UserId, of: Option<UserId>) -> Option<Person> {
    match grid.query(by, PersonQuery { user: of }.into()) {
        Answer::Person(person::Answer::Person(person)) => Some(person),
        Answer::Person(person::Answer::Forbidden {}) => None,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn confirm(grid: &mut TestGrid, who: UserId, code: &str) -> bool {
    let code = code.to_owned();
    match grid.submit(who, ConfirmMail { code }.into()) {
        Ok(_) => true,
        Err(Rejection::Person(person::Rejection::WrongCode {})) => false,
        other => panic!("{other:?}"),
    }
}

/// Gives a user a confirmed address, as a login would.
pub(crate) fn set_confirmed_email(grid: &mut TestGrid, who: UserId) {
    let command = SetPerson {
        mail: Some(MAIL.to_owned()),
        is_proven: Some(true),
        ..SetPerson::default()
    };
    grid.submit(who, command.into()).expect("set");
}

#[test]
fn a_new_address_counts_once_its_code_was_typed() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    assert_eq!(
        set_email(&mut grid, ann, " Ann <ann@Example.com> "),
        Ok(true)
    );
    let person = profile(&mut grid, ann, None).expect("own profile");
    assert_eq!(
        (person.mail, person.new_mail.as_deref()),
        (None, Some(MAIL))
    );
    assert_eq!(kinds(&mut grid, ann), [MailKind::Code]);
    assert_eq!(addressee(&mut grid, ann, MailKind::TicketReceived), None);
    let payer = DomainQuery::Person(person::Query::Payer { user: ann });
    let Answer::Person(person::Answer::Addressee(Some(payer))) = grid.query(ann, payer) else {
        panic!("no address for receipts");
    };
    assert_eq!((payer.mail.as_str(), payer.code), (MAIL, None));
    let recipient = addressee(&mut grid, ann, MailKind::Code).expect("a code is pending");
    let code = recipient.code.expect("six digits");
    assert_eq!((recipient.mail.as_str(), code.len()), (MAIL, 6));

    assert!(!confirm(&mut grid, ann, "12345"));
    assert!(!confirm(&mut grid, user(2), &code), "another's code");
    assert!(confirm(
        &mut grid,
        ann,
        &format!(" {} {} ", &code[..3], &code[3..])
    ));
    let person = profile(&mut grid, ann, None).expect("own profile");
    assert_eq!(
        (person.mail.as_deref(), person.new_mail),
        (Some(MAIL), None)
    );
    assert!(!confirm(&mut grid, ann, &code), "a code works only once");
    assert_eq!(set_email(&mut grid, ann, MAIL), Ok(false), "nothing new");

    assert_eq!(
        profile(&mut grid, user(2), Some(ann)),
        None,
        "not for strangers"
    );
    let wrong = set_email(&mut grid, ann, "nowhere").expect_err("no address");
    assert_eq!(Rejection::from(wrong).code(), "bad_request");
}

#[test]
fn confirmation_codes_expire_and_their_attempts_and_sends_are_limited() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    set_email(&mut grid, ann, MAIL).expect("set");
    let code = |grid: &mut TestGrid| {
        let recipient = addressee(grid, ann, MailKind::Code).expect("a code is pending");
        recipient.code.expect("digits")
    };
    let right = code(&mut grid);
    for _ in 0..CODE_TRIES {
        assert!(!confirm(&mut grid, ann, "x"));
    }
    assert!(!confirm(&mut grid, ann, &right), "it was tried too often");
    for _ in 1..CODES_MAX {
        set_email(&mut grid, ann, MAIL).expect("another one");
    }
    let rejected = set_email(&mut grid, ann, MAIL).expect_err("too many");
    assert_eq!(rejected, person::Rejection::TooManyCodes {});
    grid.now += person::CODE_TTL_MS;
    let late = code(&mut grid);
    assert!(!confirm(&mut grid, ann, &late), "it has expired");
    set_email(&mut grid, ann, MAIL).expect("an hour later");
    let fresh = code(&mut grid);
    assert!(confirm(&mut grid, ann, &fresh));
}

#[test]
fn the_outcome_of_a_mail_is_recorded_once() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    set_email(&mut grid, ann, MAIL).expect("set");
    let (number, _) = mails(&mut grid, ann)[0];
    let partition = grid.layout.partition_of(ann.0);
    let result = encode_result(&MailOutcome::Sent);
    let mut changes = Vec::new();
    for _ in 0..2 {
        let result = result.clone();
        let update = Delivery::Errand(JobUpdate::Done { number, result });
        changes.extend(grid.apply(partition, None, vec![update]).1);
    }
    let [Change::Domain(Named(change))] = &changes[..] else {
        panic!("{changes:?}");
    };
    let DomainChange::Person(person::Change::Mailed(mailed)) = &**change else {
        panic!("{change:?}");
    };
    assert_eq!(
        (mailed.kind, mailed.outcome),
        (MailKind::Code, MailOutcome::Sent)
    );
}

#[test]
fn an_erased_users_name_and_address_are_in_neither_state_nor_changes() {
    let mut grid = TestGrid::new();
    let (ann, ben) = (user(1), user(2));
    let mut changes = Vec::new();
    let partition = grid.layout.partition_of(ann.0);
    let by = Actor::new(ann, false);
    let commands: [Command; 4] = [
        SetPerson {
            name: Some("Ann Lee".to_owned()),
            mail: Some(MAIL.to_owned()),
            is_proven: Some(true),
            ..SetPerson::default()
        }
        .into(),
        GiveConsent {
            purpose: "news".to_owned(),
            is_given: true,
        }
        .into(),
        Command::Person(person::Command::Mute(Mute {
            user: ann,
            subject: Subject::Events,
            is_of_push: false,
        })),
        ForgetPerson { user: None }.into(),
    ];
    for command in commands {
        let command = app_rules::domains::Issued { by, command };
        let command = app_rules::Command::Domain(Named(command));
        changes.extend(grid.apply(partition, Some(command), vec![]).1);
        restored(grid.state(partition));
    }
    assert_eq!(changes.len(), 5, "{changes:?}");
    let encoded = codec::encode(&changes).expect("encodes");
    let state = grid.state(partition).view();
    let mut snapshot = Vec::new();
    let sections = state.write_sections(|section| {
        snapshot.extend_from_slice(section);
        Ok::<(), codec::CodecError>(())
    });
    sections.expect("encodes");
    for (place, bytes) in [("changes", encoded), ("state", snapshot)] {
        for text in ["Ann Lee", MAIL] {
            let is_found = bytes
                .windows(text.len())
                .any(|part| part == text.as_bytes());
            assert!(!is_found, "{text} is in the {place}");
        }
    }
    assert_eq!(profile(&mut grid, ann, None), Some(Person::default()));

    let other = ForgetPerson { user: Some(ann) };
    let rejected = grid.submit(ben, other.into()).expect_err("a stranger");
    assert_eq!(rejected.code(), "forbidden");
    let manager = Actor::new(ben, true);
    grid.submit_as(manager, other.into()).expect("a manager");
}

#[test]
fn muted_subjects_are_stored_and_leave_the_address_unchanged() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    set_confirmed_email(&mut grid, ann);
    let command = SetPerson {
        muted: Some(BTreeSet::from([Subject::Payments, Subject::Tickets])),
        ..SetPerson::default()
    };
    grid.submit(ann, command.into()).expect("set");
    let person = profile(&mut grid, ann, None).expect("own profile");
    assert_eq!(person.muted.len(), 2);
    assert_eq!(
        person.mail.as_deref(),
        Some(MAIL),
        "an omitted field is unchanged"
    );
}

#[test]
fn buyers_are_mailed_once_about_tickets_refunds_and_a_moved_event() {
    let mut grid = grid_with_seats(4);
    let (ann, ben) = (user(1), user(2));
    set_confirmed_email(&mut grid, ann);
    // An unconfirmed address gets the emails about its purchases. Other emails wait for its confirmation.
    set_email(&mut grid, ben, MAIL).expect("set");
    let (first, second) = (buy(&mut grid, ann, &[1]), buy(&mut grid, ann, &[2]));
    grid.deliver_all();
    let ready = MailKind::TicketsReady;
    assert_eq!(kinds(&mut grid, ann), [ready, ready]);
    let (_, mail) = mails(&mut grid, ann).remove(0);
    assert_eq!(
        (mail.order_id, mail.seats),
        (Some(first.order_id), first.seats.clone())
    );

    let ticket = &first.tickets[0];
    let transfer = TransferTicket {
        event_id: EVENT,
        ticket_id: ticket.ticket_id,
        seat: ticket.seat.clone(),
        to: ben,
    };
    grid.submit(ann, transfer.into()).expect("transferred");
    grid.deliver_all();
    assert_eq!(kinds(&mut grid, ben), [MailKind::Code]);
    let code = addressee(&mut grid, ben, MailKind::Code).and_then(|ben| ben.code);
    assert!(confirm(&mut grid, ben, &code.expect("digits")));
    assert_eq!(
        kinds(&mut grid, ben),
        [MailKind::Code, MailKind::TicketReceived]
    );

    let starts_at = Timestamp::from_millis(grid.now + 90 * 24 * 3_600_000);
    let moved = MoveEvent {
        event_id: EVENT,
        starts_at: starts_at.into(),
        venue: None,
        time_zone: None,
        return_until: None,
    };
    grid.submit(host(), moved.into()).expect("the host may");
    grid.deliver_all();
    let expected = [
        ready,
        ready,
        MailKind::TicketTransferred,
        MailKind::EventMoved,
    ];
    assert_eq!(kinds(&mut grid, ann), expected, "once, for two orders");

    return_tickets(&mut grid, ann, &second).expect("within the return period");
    grid.deliver_all();
    let returned = kinds(&mut grid, ann).split_off(expected.len());
    assert_eq!(
        returned,
        [MailKind::TicketsReturned],
        "no refund was sent yet"
    );
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    grid.deliver_all();
    let (_, mail) = mails(&mut grid, ann).remove(5);
    assert_eq!(
        (mail.kind, mail.seats),
        (MailKind::RefundIssued, second.seats)
    );
    assert_eq!(
        mail.money.map(|money| money.minor),
        Some(second.total.minor)
    );
}
