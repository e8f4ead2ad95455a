//! The expiry of codes, passwords and sessions, and their survival of a leader change.

use app_rules::accounts::handle::{
    self, Code, CodeProof, GUESTS_MAX, HandleOp, LOGIN_CODE_MS, PASSWORD_PAUSE_MS_MAX,
};
use app_rules::accounts::person::{
    self, Account, AccountChange, AccountCommand, Enter, FRESH_LOGIN_MS, Identifier, MailKind,
    Proof, SESSION_IDLE_MS, SESSION_MS_MAX, SESSIONS_MAX, STAFF_SESSION_MS_MAX, Session, StaffRole,
};
use app_rules::domains::{Answer, Command, DomainQuery, Done, Rejection};
use app_rules::{LEVEL_ARCHIVING, Unit, UserId};
use grid_core::{Space as _, Timestamp};
use uuid::Uuid;

use crate::declared::accounts::profiles::{MAIL, mails};
use crate::declared::test_grid::{TestGrid, restored, user};

const HANDLE: Uuid = Uuid::from_u128(0xa0);
pub(crate) const SESSION: Uuid = Uuid::from_u128(0x5e);

fn send_handle(grid: &mut TestGrid, act: HandleOp) -> Result<Option<UserId>, handle::Rejection> {
    let command = handle::Command {
        handle: HANDLE,
        act,
    };
    match grid.submit(user(0), command.into()) {
        Ok(Done::Handle(owned)) => Ok(owned.owner),
        Err(Rejection::Handle(rejection)) => Err(rejection),
        other => panic!("{other:?}"),
    }
}

fn handle_state(grid: &mut TestGrid) -> handle::Answer {
    match grid.query(user(0), handle::Query { handle: HANDLE }.into()) {
        Answer::Handle(answer) => answer,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn send_account(
    grid: &mut TestGrid,
    of: UserId,
    command: AccountCommand,
) -> Result<Done, Rejection> {
    grid.submit(of, Command::from(command))
}

/// A login by a code, in the session with this ID.
pub(crate) fn login(id: Uuid) -> Enter {
    Enter {
        registration: None,
        proof: Proof::Mail(Identifier {
            text: MAIL.to_owned(),
            handle: HANDLE,
        }),
        session: Session {
            id,
            secret: id,
            label: String::new(),
            since: Timestamp::ZERO,
            seen_at: Timestamp::ZERO,
            has_second_factor: false,
        },
        name: Some("Ann Lee".to_owned()),
        language: None,
        new_password: None,
        moves_in: None,
        links: None,
        consent: None,
    }
}

/// Logs in by a code.
pub(crate) fn start_session(grid: &mut TestGrid, who: UserId, id: Uuid) {
    send_account(grid, who, AccountCommand::Enter(Box::new(login(id)))).expect("logged in");
}

pub(crate) fn account(grid: &mut TestGrid, user: UserId) -> Account {
    match grid.query(user, person::Query::Account { user }.into()) {
        Answer::Person(person::Answer::Account(Some(account))) => *account,
        other => panic!("{other:?}"),
    }
}

/// Restores every partition from its snapshot, advances the clock, and delivers all messages.
pub(crate) fn wait(grid: &mut TestGrid, ms: u64) {
    grid.partitions = grid.partitions.iter().map(restored).collect();
    grid.now += ms;
    for partition in grid.layout.iter() {
        grid.apply(partition, None, vec![]);
    }
    grid.deliver_all();
}

#[test]
fn an_expired_login_code_is_rejected_and_its_address_is_deleted() {
    let mut grid = TestGrid::new();
    let send = HandleOp::SendCode(Code {
        to: MAIL.to_owned(),
        is_for_phone: false,
        language: None,
        digits: "123456".to_owned(),
        link: Uuid::max(),
    });
    let redeem = HandleOp::ShowCode {
        shown: CodeProof::Digits("123456".to_owned()),
        newcomer: user(1),
    };
    send_handle(&mut grid, send.clone()).expect("sent");
    wait(&mut grid, LOGIN_CODE_MS + 60_000);
    assert_eq!(handle_state(&mut grid), handle::Answer::default());
    assert_eq!(
        send_handle(&mut grid, redeem.clone()),
        Err(handle::Rejection::CodeExpired {})
    );
    send_handle(&mut grid, send).expect("sent");
    wait(&mut grid, LOGIN_CODE_MS - 60_000);
    assert_eq!(send_handle(&mut grid, redeem), Ok(Some(user(1))));
}

#[test]
fn password_attempts_are_throttled_with_a_bounded_wait() {
    let mut grid = TestGrid::new();
    grid.is_checked = false;
    let mut admitted = 0;
    // Ten a second, for a quarter of an hour and more.
    for _ in 0..10_000 {
        grid.now += 99;
        match send_handle(&mut grid, HandleOp::TryPassword {}) {
            Ok(_) => admitted += 1,
            Err(handle::Rejection::SlowDown { wait_s }) => {
                assert!(wait_s * 1_000 <= PASSWORD_PAUSE_MS_MAX)
            }
            Err(other) => panic!("{other}"),
        }
    }
    assert_eq!(admitted, 19);
    send_handle(&mut grid, HandleOp::PasswordWasRight {}).expect("the count is reset");
    assert_eq!(send_handle(&mut grid, HandleOp::TryPassword {}), Ok(None));
}

#[test]
fn sessions_end_when_idle_when_old_and_when_there_are_too_many() {
    let ann = user(1);
    let is_active_after = |grid: &mut TestGrid, after_ms| {
        grid.now += after_ms;
        send_account(grid, ann, AccountCommand::Seen(SESSION)).is_ok()
    };
    let mut grid = TestGrid::new();
    start_session(&mut grid, ann, SESSION);
    assert!(!is_active_after(&mut grid, SESSION_IDLE_MS));

    start_session(&mut grid, ann, SESSION);
    let step_ms = SESSION_IDLE_MS / 2;
    let steps = (0..)
        .take_while(|_| is_active_after(&mut grid, step_ms))
        .count() as u64;
    assert_eq!(steps + 1, SESSION_MS_MAX / step_ms);

    start_session(&mut grid, ann, SESSION);
    let roles = |roles: &[StaffRole]| AccountCommand::SetRoles {
        roles: roles.iter().copied().collect(),
        by: user(9),
    };
    send_account(&mut grid, ann, roles(&[StaffRole::Host])).expect("granted");
    assert!(!is_active_after(&mut grid, STAFF_SESSION_MS_MAX));
    send_account(&mut grid, ann, roles(&[])).expect("revoked");
    assert!(
        !is_active_after(&mut grid, 0),
        "an ended session stays ended"
    );

    start_session(&mut grid, ann, SESSION);
    for other in 0..SESSIONS_MAX {
        start_session(&mut grid, ann, Uuid::from_u128(other as u128));
    }
    assert_eq!(account(&mut grid, ann).sessions.len(), SESSIONS_MAX);
    assert!(!is_active_after(&mut grid, 0));
}

#[test]
fn a_change_needs_a_fresh_login_and_its_mails_outlast_the_leader() {
    let (mut grid, ann) = (TestGrid::new(), user(1));
    send_handle(&mut grid, HandleOp::Claim(ann)).expect("free");
    start_session(&mut grid, ann, SESSION);
    let change = AccountCommand::Change {
        session_id: SESSION,
        change: AccountChange::Mail(Identifier {
            text: "new@example.com".to_owned(),
            handle: Uuid::max(),
        }),
    };
    grid.now += FRESH_LOGIN_MS;
    let rejected = send_account(&mut grid, ann, change.clone());
    assert_eq!(rejected, Err(person::Rejection::LoginNeeded {}.into()));
    start_session(&mut grid, ann, SESSION);
    send_account(&mut grid, ann, change).expect("changed");

    wait(&mut grid, 1_000);
    let mut recipients = Vec::new();
    for (_, mail) in mails(&mut grid, ann) {
        assert_eq!(mail.kind, MailKind::AccountChanged);
        let (kind, about) = (mail.kind, mail.about);
        let query = DomainQuery::Person(person::Query::Addressee {
            user: ann,
            kind,
            about,
        });
        if let Answer::Person(person::Answer::Addressee(Some(to))) = grid.query(ann, query) {
            recipients.push(to.mail);
        }
    }
    assert_eq!(recipients, [MAIL, "new@example.com"]);
    assert_eq!(
        handle_state(&mut grid).owner,
        None,
        "the old address is free"
    );
}

#[test]
fn account_commands_are_unknown_below_their_feature_level() {
    let by = app_rules::auctions::auction::Actor::new(user(1), false);
    let muted = |subject| person::SetPerson {
        muted: Some([subject].into()),
        ..person::SetPerson::default()
    };
    let is_known = |command| {
        let issued = app_rules::domains::Issued { by, command };
        Unit::is_known(
            LEVEL_ARCHIVING,
            &app_rules::Command::Domain(app_rules::Named(issued)),
        )
    };
    assert!(is_known(muted(person::Subject::Events).into()));
    assert!(!is_known(muted(person::Subject::Outbid).into()));
    assert!(!is_known(AccountCommand::Seen(SESSION).into()));
}

#[test]
fn an_address_remembers_its_newest_guests_once_each() {
    let mut grid = TestGrid::new();
    let guests: Vec<UserId> = (0..=GUESTS_MAX as u128).map(user).collect();
    for guest in guests.iter().chain(guests.last()) {
        send_handle(&mut grid, HandleOp::AddGuest(*guest)).expect("recorded");
    }
    let partition = grid.layout.partition_of(HANDLE);
    *grid.state(partition) = restored(grid.state(partition));
    assert_eq!(handle_state(&mut grid).guests, guests[1..]);
    for guest in guests {
        send_handle(&mut grid, HandleOp::RemoveGuest(guest)).expect("removed");
    }
    assert_eq!(handle_state(&mut grid), handle::Answer::default());
}
