//! Quotas on the storage, outgoing messages and guesses that untrusted callers can cause.

use app_api::{GatewayExt, PaymentSetup};
use futures_util::future::join_all;
use grid_config::QuotaLimits;
use serde_json::json;

use super::public::{CAFE_IP, EXEMPT_IP, HOME_IP, Visitor, code, create_event, public_grid};
use crate::accounts::identity_provider::bearer;
use crate::accounts::mock_services::MockServices;
use crate::harness::{Grid, in_hours, person, text};

const EXCEEDED: &str = "quota_exceeded";

const fn per_day(account: u64, address: u64, total: u64) -> QuotaLimits {
    let period_s = 86_400;
    QuotaLimits {
        account,
        address,
        total,
        period_s,
    }
}

#[tokio::test]
async fn wrong_price_codes_are_limited_and_right_ones_cost_nothing() {
    let grid = public_grid(|settings| settings.quotas.wrong_codes = per_day(3, 5, 0)).await;
    let event = create_event(&Visitor::with_role(&grid, (person(1), "host"), EXEMPT_IP)).await;
    let holds = format!("/v1/events/{event}/holds");
    let hold = async |by: &Visitor<'_>, typed: &str| {
        by.post(&holds, &json!({"quantity": 1, "code": typed}))
            .await
    };
    let guesser = Visitor::guest(&grid, CAFE_IP).await;
    for _ in 0..4 {
        assert_eq!(code(&hold(&guesser, "1999").await), "");
    }
    let at_once = join_all((0..20).map(|_| hold(&guesser, "0000"))).await;
    let count = |wanted| at_once.iter().filter(|it| code(it) == wanted).count();
    assert_eq!((count("code_unknown"), count(EXCEEDED)), (3, 17));

    let rejected = hold(&guesser.at(HOME_IP), "1999").await;
    assert_eq!(
        (code(&rejected), &rejected["status"]),
        (EXCEEDED, &json!(429))
    );
    assert!(rejected["data"]["retry_after_ms"].as_u64() > Some(60_000));
    let held = guesser.post(&holds, &json!({"quantity": 1})).await;
    let choice = json!({"event_id": event, "hold_id": text(&held["hold_id"]), "code": "1999"});
    assert_eq!(guesser.error_code("choose_prices", choice).await, EXCEEDED);
    for disguised in [
        r#"{"quantity":1,"\u0063ode":"1999"}"#,
        r#"[null,null,1,null,null,null,null,"1999",null,null]"#,
    ] {
        let answer = guesser.post_text(&holds, disguised.to_owned()).await;
        assert_eq!(code(&answer), EXCEEDED, "{disguised}");
    }
    let headers = [
        ("authorization", &*bearer(&guesser.token)),
        ("x-forwarded-for", CAFE_IP),
    ];
    let mut socket = grid.try_connect("", &headers).await.expect("a socket");
    let message = json!({"type": "hold_seats", "event_id": event, "quantity": 1, "code": "1999"});
    socket.expect_error(message, EXCEEDED).await;

    // A new guest gets only the rest of the address's quota.
    let next = Visitor::guest(&grid, CAFE_IP).await;
    for expected in ["code_unknown", "code_unknown", EXCEEDED] {
        assert_eq!(code(&hold(&next, "0000").await), expected);
    }
    assert_eq!(code(&hold(&next.at(HOME_IP), "1999").await), "");
    assert_eq!(
        code(&hold(&guesser.at(EXEMPT_IP), "0000").await),
        "code_unknown"
    );
    drop(socket);
    grid.stop().await;
}

#[tokio::test]
async fn guests_who_flood_the_desk_leave_room_for_accounts_customers_and_staff() {
    let grid = public_grid(|settings| {
        settings.quotas.desk_requests = per_day(2, 3, 4);
        settings.quotas.desk_bytes = per_day(6_000, 0, 0);
    })
    .await;
    let manager = Visitor::with_role(&grid, (person(1), "manager"), CAFE_IP);
    let staff = json!({"staff": [{"user": person(2), "role": "agent"}]});
    manager.call_ok("set_desk", staff).await;
    let mut outcomes = Vec::new();
    for address in [CAFE_IP, CAFE_IP, HOME_IP] {
        let guest = Visitor::guest(&grid, address).await;
        for number in 0..3 {
            let request = json!({"subject": "Hello", "text": format!("No. {number}")});
            outcomes.push(guest.error_code("file_request", request).await);
        }
    }
    // Stopped by the account, then by the address, then by the gateway's total.
    let expected = [
        "", "", EXCEEDED, "", EXCEEDED, EXCEEDED, "", EXCEEDED, EXCEEDED,
    ];
    assert_eq!(outcomes, expected);

    let request = json!({"subject": "Seats", "text": "Where are they?"});
    let account = Visitor::with_role(&grid, (person(3), "bidder"), CAFE_IP);
    account.call_ok("file_request", request.clone()).await;
    let customer = Visitor::guest(&grid, CAFE_IP).await;
    customer.buy(&create_event(&manager).await).await;
    let id = customer.call_ok("file_request", request).await["request_id"].clone();
    let long =
        |number: u32| json!({"request_id": id, "text": format!("{number:04}").repeat(1_000)});
    customer.call_ok("write_message", long(0)).await;
    assert_eq!(
        customer.error_code("write_message", long(1)).await,
        EXCEEDED
    );
    let agent = Visitor::with_role(&grid, (person(2), "bidder"), CAFE_IP);
    for number in 0..3 {
        agent.call_ok("write_message", long(number)).await;
    }
    grid.stop().await;
}

#[tokio::test]
async fn a_desk_that_is_nearly_full_takes_only_customers_until_staff_close_requests() {
    let grid = public_grid(|settings| settings.quotas.desk_strangers_percent = 1).await;
    let manager = Visitor::with_role(&grid, (person(1), "manager"), EXEMPT_IP);
    let request = json!({"subject": "Hello", "text": "Hello"});
    let exempt = Visitor::guest(&grid, EXEMPT_IP).await;
    let id = exempt.call_ok("file_request", request.clone()).await["request_id"].clone();
    let long =
        |number: u32| json!({"request_id": id, "text": format!("{number:04}").repeat(1_000)});
    // More than 1 % of 64 MiB.
    for first in (0..170).step_by(5) {
        join_all((first..first + 5).map(|number| exempt.call_ok("write_message", long(number))))
            .await;
    }

    let (stranger, customer) = tokio::join!(
        Visitor::guest(&grid, CAFE_IP),
        Visitor::guest(&grid, CAFE_IP)
    );
    assert_eq!(
        stranger.error_code("file_request", request.clone()).await,
        EXCEEDED
    );
    customer.buy(&create_event(&manager).await).await;
    customer.call_ok("file_request", request.clone()).await;
    manager
        .call_ok("set_status", json!({"request_id": id, "status": "closed"}))
        .await;
    stranger.call_ok("file_request", request).await;
    grid.stop().await;
}

#[tokio::test]
async fn texts_and_mails_are_limited_by_account_recipient_address_and_country() {
    let grid = public_grid(|settings| {
        settings.identity.phone_mail = Some("{phone}@sms.example".to_owned());
        let quotas = &mut settings.quotas;
        (quotas.texts, quotas.texts_per_recipient) = (per_day(3, 0, 0), 2);
        (quotas.mails, quotas.mails_per_recipient) = (per_day(0, 4, 0), 2);
        quotas.text_countries = vec!["+49".to_owned(), "+1".to_owned()];
        quotas.text_countries_blocked = vec!["+1876".to_owned()];
    })
    .await;
    let services = MockServices::start(&grid, &[]).await;
    let login = services.log_in("ann@example.com").await;
    let nobody = Visitor::anonymous(&grid, CAFE_IP);
    let token = text(&login["access_token"]);
    let ann = Visitor {
        token,
        ..nobody.at(HOME_IP)
    };
    for (by, who, expected) in [
        (&ann, "+33612345678", "bad_request"),
        (&ann, "+18762101234", "bad_request"),
        (&ann, "33612345678@sms.example", "bad_request"),
        (&ann, "+491715550123", ""),
        (&ann, "0049 171 555-0123", ""),
        (&ann, "+49 (0)171 5550123", EXCEEDED),
        (&ann, "+491715550124", ""),
        (&ann, "+491715550125", EXCEEDED),
        (&nobody, "ben.lee@gmail.com", ""),
        (&nobody, "BenLee+a@googlemail.com", ""),
        (&nobody, "b.enlee@gmail.com", EXCEEDED),
        (&nobody, "cem@example.com", ""),
        (&nobody, "dan@example.com", ""),
        (&nobody, "ann@example.com", EXCEEDED),
    ] {
        assert_eq!(
            by.error_code("ask_code", json!({ "who": who })).await,
            expected,
            "{who}"
        );
    }
    let guest = Visitor::guest(&grid, CAFE_IP).await;
    let mail = json!({"mail": "eve@example.com"});
    assert_eq!(guest.error_code("set_person", mail).await, EXCEEDED);
    let own_device = json!({"who": "ann@example.com", "device": login["device"]});
    nobody.call_ok("ask_code", own_device).await;
}

#[tokio::test]
async fn commands_drafts_and_pictures_are_limited_and_an_events_staff_keeps_working() {
    let grid = public_grid(|settings| {
        settings.quotas.commands = per_day(2, 0, 0);
        settings.quotas.command_bytes = per_day(3_000, 0, 0);
        settings.quotas.drafts = per_day(1, 0, 0);
        settings.quotas.pictures = per_day(1, 0, 0);
    })
    .await;
    let host = Visitor::with_role(&grid, (person(1), "host"), CAFE_IP);
    assert_eq!(
        host.error_code("create_item", json!({"name": ""})).await,
        "bad_request"
    );
    let event = create_event(&host).await;
    assert_eq!(
        host.error_code("create_item", json!({"name": "Vase"}))
            .await,
        EXCEEDED
    );
    let upload = async |file: &'static [u8]| host.post_text("/v1/pictures", file).await;
    let picture = include_bytes!("../../../../integrations/tickets/src/icon.png");
    assert_eq!(code(&upload(b"no picture").await), "bad_request");
    // This grid has no database to store it in, but it has been decoded.
    assert_ne!(code(&upload(picture).await), EXCEEDED);
    assert_eq!(code(&upload(picture).await), EXCEEDED);
    let staff = json!([{"user": person(2), "may": ["doors"]}]);
    host.call_ok("edit_event", json!({"event_id": event, "staff": staff}))
        .await;

    let scan = json!({"event_id": event, "ticket_id": person(7), "seat": "A-1-1"});
    let [door, stranger, writer] =
        [2, 3, 4].map(|n| Visitor::with_role(&grid, (person(n), "bidder"), CAFE_IP));
    // A check-in finishes earlier work, so it has a second allowance.
    for expected in ["forbidden", "forbidden", "forbidden", "forbidden", EXCEEDED] {
        assert_eq!(stranger.error_code("let_in", scan.clone()).await, expected);
        assert_ne!(door.error_code("let_in", scan.clone()).await, EXCEEDED);
    }
    let note = json!({"request_id": person(7), "text": "x".repeat(4_000)});
    assert_eq!(
        writer.error_code("write_note", note.clone()).await,
        "not_found"
    );
    assert_eq!(writer.error_code("write_note", note).await, EXCEEDED);
    grid.stop().await;
}

#[tokio::test]
async fn mode_trusted_has_no_quotas() {
    let grid = Grid::with(|settings| {
        settings.edge.exempt.clear();
        settings.quotas.drafts = per_day(1, 1, 1);
    })
    .await;
    for _ in 0..2 {
        let (status, made) = grid
            .post("/v1/items", person(1), json!({"name": "Vase"}))
            .await;
        assert!(status.is_success(), "{made}");
    }
    grid.stop().await;
}

#[tokio::test]
async fn a_quota_that_stops_a_later_step_does_not_deny_the_earlier_one() {
    let grid = public_grid(|settings| settings.quotas.mails = per_day(0, 1, 0)).await;
    let host = Visitor::with_role(&grid, (person(1), "host"), EXEMPT_IP);
    let party = json!({"name": "Hall & Sons", "address": "Quay 1"});
    let terms =
        json!({"title": "Sale", "currency": "EUR", "first_end": in_hours(2), "issuer": party});
    let sale = text(&host.call_ok("create_sale", json!({"terms": terms})).await["sale_id"]);
    let lot =
        json!({"label": "1", "title": "Clock", "start": {"amount": "1.00", "currency": "EUR"}});
    host.call_ok("set_lots", json!({"sale_id": sale, "lots": [lot]}))
        .await;
    host.call_ok("publish_sale", json!({"sale_id": sale})).await;
    let [ann, ben] =
        [2, 3].map(|number| Visitor::with_role(&grid, (person(number), "bidder"), CAFE_IP));
    ann.call_ok("set_person", json!({"mail": "ann@example.com"}))
        .await;
    let mail = "ben@example.com";
    assert_eq!(
        ben.error_code("set_person", json!({"mail": mail})).await,
        EXCEEDED
    );

    // The paddle is issued before the code for the address is sent.
    let path = app_api::CALLS
        .named("register_to_bid")
        .expect("a call")
        .path;
    let request = json!({"sale_id": sale, "billing": party, "mail": mail});
    let error = ben.post(path, &request).await;
    assert_eq!(code(&error), "unavailable", "{error}");
    assert_eq!(error["data"], json!({"outcome": "unknown"}));
    assert!(text(&error["detail"]).contains(EXCEEDED), "{error}");
    grid.stop().await;
}

#[tokio::test]
async fn unsigned_webhooks_need_a_provider_that_sends_them_and_have_their_own_quota() {
    let metadata = json!({"entity": person(1), "payment_id": person(2)});
    let webhook = json!({"object": {"metadata": metadata}});
    for (is_stripe_only, expected) in [(true, ["not_found"; 4]), (false, ["", "", EXCEEDED, ""])] {
        let grid = public_grid(|settings| settings.quotas.commands = per_day(0, 2, 0)).await;
        let gateway = grid.gateway.as_ref().expect("it runs");
        gateway.set_payments(PaymentSetup {
            is_stripe_only,
            ..PaymentSetup::default()
        });
        let mut codes = Vec::new();
        for (address, path) in [
            (CAFE_IP, "/v1/payment-webhooks/yookassa"),
            (CAFE_IP, "/v1/payment-news/plain"),
            (CAFE_IP, "/v1/payment-webhooks/other"),
            (HOME_IP, "/v1/payment-webhooks/other"),
        ] {
            let response = Visitor::anonymous(&grid, address)
                .post(path, &webhook)
                .await;
            codes.push(code(&response).to_owned());
        }
        assert_eq!(codes, expected);
        let neighbour = Visitor::guest(&grid, CAFE_IP).await;
        let request = json!({"subject": "Seats", "text": "Where are they?"});
        neighbour.call_ok("file_request", request).await;
        grid.stop().await;
    }
}
