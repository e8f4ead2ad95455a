//! Unconfirmed email addresses, revoked links, and limits on the emails to one recipient.

use app_rules::accounts::mailbox::{CODES_A_DAY_MAX, CODES_AN_HOUR_MAX, CountCode};
use app_rules::accounts::person::{
    self, CODES_MAX, EndLinks, ForgetPerson, MailKind, MailOutcome, ShowAccessCode,
    UNCONFIRMED_MAILS_MAX,
};
use app_rules::auctions::auction::Actor;
use app_rules::domains::{Answer, Command, DomainQuery, Done, Rejection, encode_result};
use app_rules::{LEVEL_PAYMENT_TRACKING, UserId};
use grid_core::Delivery;
use grid_core::relay::outbox::JobUpdate;
use uuid::Uuid;

use crate::declared::accounts::profiles::{
    MAIL, addressee, confirm, kinds, mails, profile, set_email,
};
use crate::declared::test_grid::{TestGrid, restored, user};
use crate::declared::ticketing::orders::{
    buy, grid_with_seats, grid_with_seats_at_level, return_tickets,
};

const OTHER: &str = "ann@example.org";
const HOUR_MS: u64 = 3_600_000;

/// How often a user's links were revoked.
fn links_ended(grid: &mut TestGrid, of: UserId) -> u32 {
    let query = DomainQuery::Person(person::Query::LinksEnded { user: of });
    match grid.query(of, query) {
        Answer::Person(person::Answer::LinksEnded(count)) => count,
        other => panic!("{other:?}"),
    }
}

fn send(grid: &mut TestGrid, by: UserId, command: person::Command) -> Result<(), &'static str> {
    match grid.submit(by, Command::Person(command)) {
        Ok(_) => Ok(()),
        Err(rejection) => Err(rejection.code()),
    }
}

fn access_code(grid: &mut TestGrid, of: UserId) -> String {
    let recipient = addressee(grid, of, MailKind::AccessCode);
    recipient
        .and_then(|recipient| recipient.code)
        .expect("six digits")
}

fn submit_code(code: &str) -> person::Command {
    let code = code.to_owned();
    person::Command::ShowAccessCode(ShowAccessCode { code })
}

#[test]
fn tickets_are_mailed_to_an_unconfirmed_address_and_again_to_its_correction() {
    let mut grid = grid_with_seats(4);
    let ann = user(1);
    set_email(&mut grid, ann, OTHER).expect("an address");
    let order = buy(&mut grid, ann, &[1]);
    grid.deliver_all();
    let sent = [MailKind::Code, MailKind::TicketsReady];
    assert_eq!(kinds(&mut grid, ann), sent);
    let to = addressee(&mut grid, ann, MailKind::TicketsReady).expect("a recipient");
    assert_eq!((to.mail.as_str(), to.is_unproven), (OTHER, true));

    // The address had a typo: the corrected one gets the same emails, and the earlier links are revoked.
    assert_eq!(links_ended(&mut grid, ann), 0);
    set_email(&mut grid, ann, MAIL).expect("accepted");
    assert_eq!(kinds(&mut grid, ann), [sent, sent].concat());
    let (_, again) = mails(&mut grid, ann).remove(3);
    assert_eq!(again.order_id, Some(order.order_id));
    let to = addressee(&mut grid, ann, MailKind::TicketsReady).expect("a recipient");
    assert_eq!(to.mail, MAIL);
    assert_eq!(links_ended(&mut grid, ann), 1);

    let code = addressee(&mut grid, ann, MailKind::Code).and_then(|ann| ann.code);
    assert!(confirm(&mut grid, ann, &code.expect("digits")));
    assert_eq!(kinds(&mut grid, ann).len(), 4, "nothing is sent twice");
    assert_eq!(links_ended(&mut grid, ann), 1, "it is the same address");
    let partition = grid.layout.partition_of(ann.0);
    restored(grid.state(partition));
}

#[test]
fn mails_to_an_unconfirmed_address_are_limited_and_the_rest_wait_for_its_confirmation() {
    let mut grid = grid_with_seats(4);
    let ann = user(1);
    set_email(&mut grid, ann, MAIL).expect("an address");
    let returns = app_rules::ticketing::order::SetReturns {
        event_id: crate::declared::ticketing::orders::EVENT,
        steps: vec![app_rules::ticketing::order::ReturnStep {
            hours_before: 0,
            percent: 100,
        }],
    };
    let host = crate::declared::ticketing::orders::host();
    grid.submit(host, returns.into()).expect("the host may");
    for _ in 0..UNCONFIRMED_MAILS_MAX {
        let order = buy(&mut grid, ann, &[1]);
        return_tickets(&mut grid, ann, &order).expect("returned");
        grid.finish_job_of(
            crate::declared::ticketing::orders::EVENT.0,
            &app_rules::payments::payment::TaskResult::Paid,
        );
        grid.deliver_all();
    }
    assert_eq!(mails(&mut grid, ann).len(), 1 + UNCONFIRMED_MAILS_MAX);
    let code = addressee(&mut grid, ann, MailKind::Code).and_then(|ann| ann.code);
    assert!(confirm(&mut grid, ann, &code.expect("digits")));
    assert!(mails(&mut grid, ann).len() > 1 + UNCONFIRMED_MAILS_MAX);
}

#[test]
fn at_an_older_feature_level_ticket_mails_wait_for_a_confirmed_address() {
    let mut grid = grid_with_seats_at_level(LEVEL_PAYMENT_TRACKING, 4);
    let ann = user(1);
    set_email(&mut grid, ann, MAIL).expect("an address");
    buy(&mut grid, ann, &[1]);
    grid.deliver_all();
    assert_eq!(kinds(&mut grid, ann), [MailKind::Code]);
}

#[test]
fn an_access_code_works_once_for_its_own_user_and_confirms_the_address() {
    let mut grid = grid_with_seats(4);
    let (ann, ben) = (user(1), user(2));
    let request_code = || person::Command::AskAccessCode {};
    assert_eq!(send(&mut grid, ann, request_code()), Err("not_found"));
    set_email(&mut grid, ann, MAIL).expect("an address");
    send(&mut grid, ann, request_code()).expect("there is an address");
    assert_eq!(
        kinds(&mut grid, ann),
        [MailKind::Code, MailKind::AccessCode]
    );
    let code = access_code(&mut grid, ann);
    assert_eq!(send(&mut grid, ben, submit_code(&code)), Err("wrong_code"));
    assert_eq!(send(&mut grid, ann, submit_code("0")), Err("wrong_code"));
    let typed = format!(" {} {}", &code[..3], &code[3..]);
    send(&mut grid, ann, submit_code(&typed)).expect("accepted");
    assert_eq!(
        send(&mut grid, ann, submit_code(&code)),
        Err("wrong_code"),
        "a code works only once"
    );
    let person = profile(&mut grid, ann, None).expect("own profile");
    assert_eq!(
        person.mail.as_deref(),
        Some(MAIL),
        "the access code confirms the address"
    );
}

#[test]
fn links_are_revoked_by_a_new_address_a_command_or_erasure() {
    let mut grid = grid_with_seats(4);
    let (ann, ben) = (user(1), user(2));
    set_email(&mut grid, ann, MAIL).expect("an address");
    let code = addressee(&mut grid, ann, MailKind::Code).and_then(|ann| ann.code);
    confirm(&mut grid, ann, &code.expect("digits"));
    assert_eq!(links_ended(&mut grid, ann), 0, "there was none before");
    set_email(&mut grid, ann, OTHER).expect("another one");
    assert_eq!(links_ended(&mut grid, ann), 0, "not confirmed yet");
    let code = addressee(&mut grid, ann, MailKind::Code).and_then(|ann| ann.code);
    confirm(&mut grid, ann, &code.expect("digits"));
    assert_eq!(links_ended(&mut grid, ann), 1);

    let end = person::Command::EndLinks(EndLinks { user: ann });
    assert_eq!(send(&mut grid, ben, end.clone()), Err("forbidden"));
    send(&mut grid, ann, end.clone()).expect("allowed for herself");
    let manager = Actor::new(ben, true);
    grid.submit_as(manager, Command::Person(end))
        .expect("a manager");
    assert_eq!(links_ended(&mut grid, ann), 3);
    let forget = person::Command::Forget(ForgetPerson { user: None });
    send(&mut grid, ann, forget).expect("allowed for herself");
    assert_eq!(links_ended(&mut grid, ann), 4);
}

#[test]
fn erasure_does_not_reset_the_limit_on_codes() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    let forget = || person::Command::Forget(ForgetPerson { user: None });
    for _ in 0..CODES_MAX {
        set_email(&mut grid, ann, MAIL).expect("within the limit");
        send(&mut grid, ann, forget()).expect("allowed for herself");
    }
    let rejected = set_email(&mut grid, ann, MAIL).expect_err("over the limit");
    assert_eq!(rejected, person::Rejection::TooManyCodes {});
}

#[test]
fn codes_per_address_are_limited_across_all_users() {
    let mut grid = TestGrid::new();
    let mailbox = Uuid::from_u128(0xabc);
    let mut sender = 0;
    let mut count = |grid: &mut TestGrid| {
        sender += 1;
        match grid.submit(user(sender), Command::Mailbox(CountCode { mailbox })) {
            Ok(Done::Mailbox(_)) => true,
            Err(Rejection::Person(person::Rejection::TooManyCodes {})) => false,
            other => panic!("{other:?}"),
        }
    };
    let mut sent = 0;
    for hour in 0..24 {
        let in_this_hour = (0..99).take_while(|_| count(&mut grid)).count();
        assert!(in_this_hour <= CODES_AN_HOUR_MAX, "{in_this_hour}");
        assert!(hour > 0 || in_this_hour == CODES_AN_HOUR_MAX);
        sent += in_this_hour;
        grid.now += HOUR_MS;
    }
    assert_eq!(sent, CODES_A_DAY_MAX);
    grid.now += 24 * HOUR_MS;
    assert!(count(&mut grid), "a day later");
    let partition = grid.layout.partition_of(mailbox);
    restored(grid.state(partition));
}

#[test]
fn a_bounced_address_is_flagged_and_gets_no_more_mail() {
    let mut grid = grid_with_seats(4);
    let ann = user(1);
    let fail = |grid: &mut TestGrid, number| {
        let partition = grid.layout.partition_of(ann.0);
        let result = encode_result(&MailOutcome::Unknown);
        let update = Delivery::Errand(JobUpdate::Done { number, result });
        grid.apply(partition, None, vec![update]);
    };
    set_email(&mut grid, ann, OTHER).expect("an address");
    let (number, _) = mails(&mut grid, ann).remove(0);
    fail(&mut grid, number);
    assert!(profile(&mut grid, ann, None).expect("visible").mail_unknown);
    buy(&mut grid, ann, &[1]);
    grid.deliver_all();
    assert_eq!(mails(&mut grid, ann), [], "a bounced address gets no mail");
    set_email(&mut grid, ann, MAIL).expect("accepted");
    assert!(!profile(&mut grid, ann, None).expect("visible").mail_unknown);
    assert_eq!(
        kinds(&mut grid, ann),
        [MailKind::Code, MailKind::TicketsReady]
    );
}
