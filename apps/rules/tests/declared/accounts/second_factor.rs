//! The replicated rules of authenticator apps, recovery codes and consent.

use app_rules::accounts::handle::{self, CodeProof, HandleOp};
use app_rules::accounts::person::{
    self, AccountChange, AccountCommand, Consent, Enter, FRESH_LOGIN_MS, FactorAttempt,
    ForgetPerson, PersonQuery, TOTP_PAUSE_MS_MAX, TOTP_TRIES_FREE, Totp,
};
use app_rules::auctions::auction::Actor;
use app_rules::domains::{Answer, Command, Issued, Rejection};
use app_rules::{LEVEL_ACCESS_CONTROL, Moment, Named, Unit};
use grid_core::{Space as _, Timestamp};
use uuid::Uuid;

use crate::declared::accounts::logins::{
    SESSION, account, login, send_account, start_session, wait,
};
use crate::declared::test_grid::{TestGrid, user};

const CONFIRMED_STEP: u64 = 100;
const RECOVERY: Uuid = Uuid::from_u128(0xc0de);
const WRONG: Result<(), person::Rejection> = Err(person::Rejection::WrongSecondFactor {});

fn send(grid: &mut TestGrid, command: AccountCommand) -> Result<(), person::Rejection> {
    match send_account(grid, user(1), command) {
        Ok(_) => Ok(()),
        Err(Rejection::Person(rejection)) => Err(rejection),
        other => panic!("{other:?}"),
    }
}

fn attempt(grid: &mut TestGrid, attempt: FactorAttempt) -> Result<(), person::Rejection> {
    send(grid, AccountCommand::CheckFactor(attempt))
}

const fn change(change: AccountChange) -> AccountCommand {
    let session_id = SESSION;
    AccountCommand::Change { session_id, change }
}

fn enable() -> AccountCommand {
    change(AccountChange::EnableTotp(Box::new(Totp {
        encrypted_secret: "encrypted".to_owned(),
        last_step: CONFIRMED_STEP,
        recovery_hashes: vec![RECOVERY],
        failures: None,
    })))
}

fn verified_login() -> AccountCommand {
    let mut enter = login(SESSION);
    enter.session.has_second_factor = true;
    AccountCommand::Enter(Box::new(enter))
}

fn login_with_consent(version: &str) -> AccountCommand {
    AccountCommand::Enter(Box::new(Enter {
        consent: Some(version.to_owned()),
        ..login(SESSION)
    }))
}

fn enrolled() -> TestGrid {
    let mut grid = TestGrid::new();
    start_session(&mut grid, user(1), Uuid::max());
    start_session(&mut grid, user(1), SESSION);
    send(&mut grid, enable()).expect("enabled");
    grid
}

#[test]
fn a_code_is_accepted_once_and_no_earlier_code_after_it() {
    let mut grid = enrolled();
    let step = |ahead| FactorAttempt::Step(CONFIRMED_STEP + ahead);
    assert_eq!(attempt(&mut grid, step(0)), WRONG, "the enrolment's code");
    for valid in [step(2), FactorAttempt::Recovery(RECOVERY)] {
        assert_eq!(attempt(&mut grid, valid), Ok(()));
        wait(&mut grid, 1);
        assert_eq!(attempt(&mut grid, valid), WRONG);
    }
    assert_eq!(attempt(&mut grid, step(1)), WRONG);
}

#[test]
fn a_year_of_guessing_gets_under_400_tries_and_does_not_block_recovery_codes() {
    let mut grid = enrolled();
    let (end, mut tries) = (grid.now + 365 * 86_400_000, 0);
    while grid.now < end {
        match attempt(&mut grid, FactorAttempt::Wrong) {
            Err(person::Rejection::SlowDown { wait_s }) => {
                assert!(tries >= TOTP_TRIES_FREE && wait_s * 1_000 <= TOTP_PAUSE_MS_MAX);
                grid.now += wait_s * 1_000;
            }
            other => {
                assert_eq!(other, WRONG);
                tries += 1;
            }
        }
    }
    assert!((365..400).contains(&tries), "{tries}");

    assert_eq!(attempt(&mut grid, FactorAttempt::Wrong), WRONG);
    wait(&mut grid, 1);
    let right = FactorAttempt::Step(CONFIRMED_STEP + 1);
    let paused = attempt(&mut grid, right);
    assert!(matches!(paused, Err(person::Rejection::SlowDown { .. })));
    let recovery = FactorAttempt::Recovery(RECOVERY);
    assert_eq!(attempt(&mut grid, recovery), Ok(()));
    assert_eq!(attempt(&mut grid, right), Ok(()));
}

#[test]
fn no_session_opens_without_the_second_factor_and_removing_it_needs_a_fresh_login() {
    let (mut grid, ann) = (enrolled(), user(1));
    let enabled = account(&mut grid, ann);
    assert!(enabled.sessions.len() == 1 && enabled.is_verified(SESSION));
    let password_reset = AccountCommand::Enter(Box::new(Enter {
        new_password: Some("hash".to_owned()),
        ..login(SESSION)
    }));
    let rejected = send(&mut grid, password_reset);
    assert_eq!(rejected, Err(person::Rejection::SecondFactorNeeded {}));
    assert_eq!(account(&mut grid, ann), enabled);

    grid.now += FRESH_LOGIN_MS;
    let disable = change(AccountChange::DisableTotp);
    for stale in [
        &disable,
        &enable(),
        &change(AccountChange::RecoveryCodes(vec![])),
    ] {
        let rejected = send(&mut grid, stale.clone());
        assert_eq!(rejected, Err(person::Rejection::LoginNeeded {}));
    }
    send(&mut grid, verified_login()).expect("logged in");
    send(&mut grid, disable).expect("disabled");
    assert!(!account(&mut grid, ann).is_verified(SESSION));
}

#[test]
fn erasing_an_account_erases_its_second_factor() {
    let (mut grid, ann) = (enrolled(), user(1));
    let forget = ForgetPerson::default();
    grid.submit(ann, forget.into()).expect("erased");
    start_session(&mut grid, ann, SESSION);
    assert_eq!(account(&mut grid, ann).totp, None);
}

#[test]
fn consent_has_the_version_and_the_time_of_its_entry() {
    let (mut grid, ann) = (TestGrid::new(), user(1));
    let consents =
        |grid: &mut TestGrid| match grid.query(ann, PersonQuery { user: Some(ann) }.into()) {
            Answer::Person(person::Answer::Person(profile)) => profile.consents,
            other => panic!("{other:?}"),
        };
    let accept = AccountCommand::AcceptTerms("2".to_owned());
    for (version, command) in [("1", login_with_consent("1")), ("2", accept)] {
        // The command is in the next entry, one millisecond from now.
        let expected = [Consent {
            purpose: person::PERSONAL_DATA.to_owned(),
            is_given: true,
            at: Moment::from(Timestamp::from_millis(grid.now + 1)),
            version: Some(version.to_owned()),
        }];
        send(&mut grid, command).expect("accepted");
        wait(&mut grid, 5_000);
        send(&mut grid, login_with_consent(version)).expect("logged in");
        assert_eq!(consents(&mut grid), expected);
    }
}

#[test]
fn second_factors_and_consent_need_their_feature_level() {
    let is_known = |level, command: &Command| {
        let (by, command) = (Actor::new(user(1), false), command.clone());
        let issued = app_rules::Command::Domain(Named(Issued { by, command }));
        Unit::is_known(level, &issued)
    };
    let check_code = handle::Command {
        handle: SESSION,
        act: HandleOp::CheckCode(CodeProof::Link(SESSION)),
    };
    let added = [
        enable(),
        change(AccountChange::DisableTotp),
        change(AccountChange::RecoveryCodes(vec![])),
        verified_login(),
        login_with_consent("1"),
        AccountCommand::CheckFactor(FactorAttempt::Wrong),
        AccountCommand::ResetSecondFactor { by: user(9) },
        AccountCommand::AcceptTerms("1".to_owned()),
    ];
    for command in added
        .map(Command::from)
        .into_iter()
        .chain([check_code.into()])
    {
        assert!(is_known(LEVEL_ACCESS_CONTROL, &command), "{command:?}");
        assert!(!is_known(LEVEL_ACCESS_CONTROL - 1, &command), "{command:?}");
    }
    let plain_login = AccountCommand::Enter(Box::new(login(SESSION)));
    assert!(is_known(LEVEL_ACCESS_CONTROL - 1, &plain_login.into()));
}
