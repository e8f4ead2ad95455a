//! Rights that end with a role, transfers to another host, references to other hosts' entities, and customers' contact details.

use serde_json::{Value, json};

use crate::accounts::identity_provider::{Provider, RSA, bearer, claims};
use crate::accounts::mock_services::{Auth, MockServices, poll_until, user_id};
use crate::harness::{Grid, auction_body, event_body, in_hours, person, text};
use crate::payments::wallets::euros;
use crate::ticketing::orders::{buy, host};

fn token(user: u128, role: &str) -> String {
    RSA.sign(&claims(person(user), &[role]))
}

fn sale_terms(staff: &Value) -> Value {
    let issuer = json!({"name": "Hall & Sons", "address": "York"});
    json!({"terms": {"title": "Sale", "currency": "EUR", "first_end": in_hours(2), "issuer": issuer, "staff": staff}})
}

async fn reserve_seen_by(grid: &Grid, token: &str, auction_id: &Value) -> Value {
    let (path, login) = (format!("/v1/auctions/{}", text(auction_id)), bearer(token));
    let headers = [("authorization", login.as_str())];
    let request = grid.call(reqwest::Method::GET, &path, None, &headers, None);
    request.await.1["reserve_price"].clone()
}

#[tokio::test]
async fn a_former_host_has_no_rights_and_a_manager_transfers_what_they_hosted() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let services = MockServices::start(&grid, &[]).await;
    let tokens = [(1, "host"), (1, "bidder"), (2, "host"), (9, "manager")];
    let tokens = tokens.map(|(user, role)| token(user, role));
    let [first, former, second, manager] = [0, 1, 2, 3].map(|at| Auth::Token(&tokens[at]));

    let event = services
        .call_ok(first, "create_event", event_body(60))
        .await["event_id"]
        .clone();
    let auction = services
        .call_ok(first, "create_auction", auction_body())
        .await["auction_id"]
        .clone();
    let about = json!({"about": {"name": "Band"}});
    let artist = services.call_ok(first, "set_artist", about).await["artist_id"].clone();
    // The host names themselves as staff, to keep their rights.
    let terms = sale_terms(&json!([person(1)]));
    let sale = services.call_ok(first, "create_sale", terms).await["sale_id"].clone();
    let staff = json!([{"user": person(1), "may": ["edit", "orders", "figures", "doors"]}]);
    let edit = json!({"event_id": event, "staff": staff});
    services.call_ok(first, "edit_event", edit).await;
    let sell = json!({"event_id": event, "wish": {"quantity": 1}, "way": "terminal"});
    let order = services
        .call_ok(first, "sell_at_counter", sell.clone())
        .await["order"]
        .clone();
    let (ticket_id, seat) = (&order["tickets"][0]["ticket_id"], &order["seats"][0]);
    let scan = json!({"event_id": event, "ticket_id": ticket_id, "seat": seat});
    services.call_ok(first, "let_in", scan).await;

    let of_event = json!({ "event_id": event });
    let of_order = json!({"event_id": event, "order_id": order["order_id"]});
    let lot = json!({"label": "1", "title": "Jug", "start": euros("10.00")});
    let calls = [
        ("find_orders", of_event.clone()),
        ("event_orders", of_event.clone()),
        ("event_figures", of_event.clone()),
        ("event_office", of_event.clone()),
        ("edit_event", json!({"event_id": event, "name": "Other"})),
        ("sell_at_counter", sell),
        (
            "undo_let_in",
            json!({"event_id": event, "ticket_id": ticket_id}),
        ),
        ("give_back", of_order),
        ("cancel_event", of_event),
        ("set_lots", json!({"sale_id": sale, "lots": [lot]})),
        ("publish_sale", json!({ "sale_id": sale })),
        ("sale_paddles", json!({ "sale_id": sale })),
    ];
    let has_no_rights = async |by| {
        for (name, data) in &calls {
            let code = services.rejection_code(by, name, data.clone()).await;
            assert!(code == "forbidden" || code == "not_found", "{name}: {code}");
        }
        let events = services.call_ok(by, "shows", json!({"mine": true})).await;
        let sales = services
            .call_ok(by, "list_sales", json!({"own": true}))
            .await;
        assert_eq!(
            (&events["shows"], &sales["sales"]),
            (&json!([]), &json!([]))
        );
    };
    has_no_rights(former).await;
    assert!(!reserve_seen_by(&grid, &tokens[0], &auction).await.is_null());
    assert!(reserve_seen_by(&grid, &tokens[1], &auction).await.is_null());

    let hosted = [
        ("event", &event),
        ("auction", &auction),
        ("sale", &sale),
        ("artist", &artist),
    ];
    for (kind, id) in hosted {
        let transfer = json!({"kind": kind, "id": id, "who": person(2)});
        let code = services.rejection_code(first, "set_host", transfer.clone());
        assert_eq!(code.await, "forbidden");
        let done = services.call_ok(manager, "set_host", transfer).await;
        assert_eq!(done, json!({"host": person(2), "previous_host": person(1)}));
    }
    has_no_rights(first).await;
    assert!(reserve_seen_by(&grid, &tokens[0], &auction).await.is_null());
    assert!(!reserve_seen_by(&grid, &tokens[2], &auction).await.is_null());
    let renamed = json!({"artist_id": artist, "about": {"name": "Duo"}});
    let code = services.rejection_code(first, "set_artist", renamed.clone());
    assert_eq!(code.await, "forbidden");
    services.call_ok(second, "set_artist", renamed).await;
    for (name, data) in calls {
        services.call_ok(second, name, data).await;
    }
    grid.stop().await;
}

#[tokio::test]
async fn an_event_cannot_refer_to_another_hosts_artist_or_series() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let [owner, rival, editor] = [1, 2, 3].map(|user| Auth::UserId(person(user)));
    let band = json!({"about": {"name": "Band"}});
    let artist_id = services.call_ok(owner, "set_artist", band).await["artist_id"].clone();
    let with = |about: &Value| {
        let mut body = event_body(60);
        body["about"] = about.clone();
        body
    };
    let chosen_series = json!({"series_id": person(500)});
    let first = services
        .call_ok(owner, "create_event", with(&chosen_series))
        .await["event_id"]
        .clone();
    let second = services
        .call_ok(owner, "create_event", event_body(60))
        .await["event_id"]
        .clone();
    let rivals = services
        .call_ok(rival, "create_event", event_body(60))
        .await["event_id"]
        .clone();
    let artist = json!({ "artist_id": artist_id });
    for about in [&artist, &json!({ "series_id": first }), &chosen_series] {
        let edit = |event_id| json!({"event_id": event_id, "about": about});
        assert_eq!(
            services
                .rejection_code(rival, "create_event", with(about))
                .await,
            "forbidden"
        );
        assert_eq!(
            services
                .rejection_code(rival, "edit_event", edit(&rivals))
                .await,
            "forbidden"
        );
        services.call_ok(owner, "edit_event", edit(&second)).await;
    }
    let unknown = with(&json!({"artist_id": person(501)}));
    assert_eq!(
        services
            .rejection_code(owner, "create_event", unknown)
            .await,
        "bad_request"
    );

    let staff = json!({"event_id": second, "staff": [{"user": person(3), "may": ["edit"]}]});
    services.call_ok(owner, "edit_event", staff).await;
    let hosts_artist = json!({"event_id": second, "about": artist});
    services.call_ok(editor, "edit_event", hosts_artist).await;
    grid.stop().await;
}

#[tokio::test]
async fn staff_see_the_email_addresses_only_of_users_who_bought_or_accepted_a_ticket() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let (event, staff) = (grid.event(60).await, Auth::UserId(host()));
    let mut logins = Vec::new();
    for name in ["ann", "ben", "cy", "di"] {
        let (mail, more) = (
            format!("{name}@secret.example"),
            json!({"name": format!("{name} Lee")}),
        );
        logins.push(services.log_in_with(Auth::Anonymous, &mail, more).await);
    }
    let [buyer, accepter, recipient, at_counter] = [0, 1, 2, 3].map(|at| &logins[at]);
    let order = buy(&grid, &event, user_id(buyer), &["A-1-1", "A-1-2"]).await;
    let ticket_id = |at: usize| &order["tickets"][at]["ticket_id"];
    let offer = json!({"ticket": {"event_id": event, "ticket_id": ticket_id(0)}});
    let link = services
        .call_ok(Auth::Login(buyer), "offer_gift", offer)
        .await["link"]
        .clone();
    services
        .call_ok(Auth::Login(accepter), "take_gift", json!({ "link": link }))
        .await;
    services.mail("ann@secret.example", "was accepted").await;
    let transfer = json!({"event_id": event, "ticket_id": ticket_id(1), "seat": "A-1-2", "to": recipient["user"]});
    services.call_ok(staff, "pass_on", transfer).await;
    let sell = json!({"event_id": event, "wish": {"quantity": 1}, "way": "terminal", "buyer": at_counter["user"]});
    services.call_ok(staff, "sell_at_counter", sell).await;

    let find = async |text: &str| {
        let search = json!({"event_id": event, "q": text});
        services.call_ok(staff, "find_orders", search).await
    };
    let all = find("").await;
    let people = all["people"].as_array().expect("a list");
    let mut addresses: Vec<_> = people
        .iter()
        .filter_map(|one| one["mail"].as_str())
        .collect();
    addresses.sort_unstable();
    assert_eq!(addresses, ["ann@secret.example", "ben@secret.example"]);
    for (text, orders) in [
        ("ann@", 1),
        ("ben@", 1),
        ("cy@", 0),
        ("di@", 0),
        ("di lee", 1),
        ("di lee secret", 0),
    ] {
        let found = find(text).await;
        assert_eq!(
            found["orders"].as_array().map(Vec::len),
            Some(orders),
            "{text}"
        );
    }
    grid.stop().await;
}

#[tokio::test]
async fn a_desk_refunds_an_order_that_its_client_bought_as_a_guest() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let (event, mail, guest) = (grid.event(60).await, "ann@example.com", person(1));
    let client = services.log_in(mail).await;
    let order = buy(&grid, &event, guest, &["A-1-1"]).await;
    let others = buy(&grid, &event, person(2), &["A-1-2"]).await;
    services
        .log_in_with(Auth::UserId(guest), mail, json!({}))
        .await;
    let manager = [("x-roles", "manager")];
    let staff = json!({"staff": [{"user": person(50), "role": "lead"}]});
    grid.call(
        reqwest::Method::POST,
        "/v1/desk/set",
        Some(person(9)),
        &manager,
        Some(staff),
    )
    .await;
    let query = json!({"subject": "Ill", "text": "I cannot come"});
    let filed = services
        .call_ok(Auth::Login(&client), "file_request", query)
        .await;

    let (agent, request) = (
        Auth::UserId(person(50)),
        json!({"request_id": filed["request_id"]}),
    );
    for order in [&others, &order] {
        // The gateway must not trust the agent's claim about the client's other IDs.
        let refund = json!({"request_id": filed["request_id"], "event_id": event, "order_id": order["order_id"]});
        let mut forged = refund.clone();
        forged["client_moved_in"] = json!([person(2)]);
        if !services
            .rejection_code(agent, "refund_request", forged)
            .await
            .is_empty()
        {
            services.call_ok(agent, "refund_request", refund).await;
        }
    }
    let request = poll_until("a refund", async || {
        let now = services.call_ok(agent, "request", request.clone()).await;
        now["desk"]["refunds"][0].is_object().then_some(now)
    });
    let request = request.await;
    let refunds = request["desk"]["refunds"].as_array().expect("a list");
    assert_eq!(
        (refunds.len(), &refunds[0]["order_id"]),
        (1, &order["order_id"])
    );
    assert!(
        request["messages"]
            .to_string()
            .contains("did not buy this order")
    );
    grid.stop().await;
}

#[tokio::test]
async fn the_last_manager_keeps_the_role_and_a_host_sees_which_bidders_have_it() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| identity.accounts = Some(true))
        .await;
    let services = MockServices::start(&grid, &[]).await;
    let tokens = [token(9, "manager"), token(1, "host")];
    let [operator, auctioneer] = [0, 1].map(|at| Auth::Token(&tokens[at]));
    let (ann, ben) = (
        services.log_in("ann@example.com").await,
        services.log_in("ben@example.com").await,
    );

    let sale_id = services
        .call_ok(auctioneer, "create_sale", sale_terms(&json!([])))
        .await["sale_id"]
        .clone();
    let lots = json!({"sale_id": sale_id, "lots": [{"label": "1", "title": "Jug", "start": euros("10.00")}]});
    services.call_ok(auctioneer, "set_lots", lots).await;
    let sale = json!({ "sale_id": sale_id });
    services
        .call_ok(auctioneer, "publish_sale", sale.clone())
        .await;
    for login in [&ann, &ben] {
        let billing =
            json!({"sale_id": sale_id, "billing": {"name": "A bidder", "address": "York"}});
        services
            .call_ok(Auth::Login(login), "register_to_bid", billing)
            .await;
    }
    let transfer = json!({"kind": "sale", "id": sale_id, "who": "ben@example.com"});
    let rejection = services.call(operator, "set_host", transfer).await;
    assert!(
        rejection.to_string().contains("the role host first"),
        "{rejection}"
    );

    let roles = |login: &Value, roles: &[&str]| json!({"who": login["user"], "roles": roles});
    let promote = async |login: &Value| {
        services
            .call_ok(operator, "set_roles", roles(login, &["manager"]))
            .await;
        services
            .await_token_rejected(&text(&login["access_token"]))
            .await;
        services.renew_session(login).await
    };
    let ann = promote(&ann).await;
    let paddles = &services.call_ok(auctioneer, "sale_paddles", sale).await["paddles"];
    assert_eq!(
        (&paddles[0]["is_manager"], &paddles[1]["is_manager"]),
        (&json!(true), &Value::Null)
    );

    let erase_self = json!({"user": ann["user"]});
    for (name, data) in [
        ("set_roles", roles(&ann, &["host"])),
        ("forget_person", json!({})),
        ("forget_person", erase_self),
    ] {
        assert_eq!(
            services.rejection_code(Auth::Login(&ann), name, data).await,
            "last_manager",
            "{name}"
        );
    }
    let ben = promote(&ben).await;
    let (one, other) = tokio::join!(
        services.rejection_code(Auth::Login(&ann), "set_roles", roles(&ben, &[])),
        services.rejection_code(Auth::Login(&ben), "set_roles", roles(&ann, &[])),
    );
    let staff = services.call_ok(operator, "staff", json!({})).await;
    assert_eq!(
        staff["staff"][0]["roles"],
        json!(["manager"]),
        "{one}, {other}"
    );
    grid.stop().await;
}
