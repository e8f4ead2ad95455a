//! Checks the table of roles in `docs/operating/identity.md` against a gateway: every call, with every role, over HTTP and
//! WebSocket.

use reqwest::Method;
use serde_json::{Value, json};

use crate::accounts::identity_provider::{Provider, RSA, bearer, claims};
use crate::accounts::profiles::link_in_mail;
use crate::accounts::tokens::{redeem_link, user_of};
use crate::harness::{Grid, auction_body, event_body, person, text};

const DOCUMENT: &str = include_str!("../../../../../docs/operating/identity.md");

/// The kinds of caller, each with the roles of its accounts.
const COLUMNS: [(&str, &[&str]); 9] = [
    ("no login", &[]),
    ("an emailed link", &[]),
    ("a guest", &[]),
    ("account", &["none"]),
    ("bidder", &["bidder"]),
    ("cashier", &["cashier"]),
    ("steward", &["steward"]),
    ("host", &["host"]),
    ("manager, admin", &["manager", "admin"]),
];

/// Who may send some requests.
struct Row {
    /// By column: empty, `yes`, `own`, `staff`, `any` or `code`.
    cells: Vec<&'static str>,
    /// Call names, and HTTP methods with path prefixes.
    calls: Vec<&'static str>,
}

/// The meaning of a row's first cell for each column.
fn cells_of(callers: &str) -> Vec<&'static str> {
    let for_all = callers.starts_with("everyone");
    let for_users = for_all || callers.starts_with("logged-in users");
    let has = |role: &str| for_users || callers.contains(&format!("`{role}`"));
    let yes_if = |is_allowed: bool| if is_allowed { "yes" } else { "" };
    let without_login = for_all || callers.contains("without a login");
    let by_link = match without_login || callers.contains("emailed link") {
        false if has("buyer") => "code",
        is_allowed => yes_if(is_allowed),
    };
    let of_accounts = COLUMNS
        .iter()
        .filter_map(|(_, roles)| Some(yes_if(has(roles.first()?))));
    let of_others = [yes_if(without_login), by_link, yes_if(has("buyer"))];
    of_others.into_iter().chain(of_accounts).collect()
}

fn table() -> Vec<Row> {
    let (_, rest) = DOCUMENT.split_once("| who may call |").expect("the table");
    let rows = rest
        .lines()
        .skip(2)
        .take_while(|line| line.starts_with('|'));
    let row = |line: &'static str| {
        let (callers, calls) = line[2..].split_once(" | ").expect("two cells");
        let names = calls.split('`').skip(1).step_by(2);
        Row {
            cells: cells_of(callers),
            calls: names
                .map(|name| {
                    name.split("{*")
                        .next()
                        .unwrap_or(name)
                        .trim_end_matches('*')
                })
                .collect(),
        }
    };
    rows.map(row).collect()
}

/// The requests that an event or an auction restricts further, as the text below the table says.
fn restricted_by_entities() -> Vec<Row> {
    let row = |cells: &'static str, calls: &'static str| Row {
        cells: cells.split(',').collect(),
        calls: calls.split(", ").collect(),
    };
    vec![
        row(",,,,own,,,,", "withdraw_bid"),
        row(
            ",,,,,,,own,any",
            "POST /v1/auctions/{id}, POST /v1/events/{id}, add_date",
        ),
        row(
            ",code,staff,staff,staff,staff,staff,own,any",
            "event_office, edit_event, edit_hall, find_event_staff, event_figures, event_origins, remove_origin, find_orders, sell_at_counter, move_ticket, send_tickets, GET /v1/events/{id}/orders, set_returns, set_payments, set_time_zone, move_event, cancel_event, delete_event, event_orders, refund_order, retry_refunds, settle_refund",
        ),
        row(",code,staff,staff,staff,staff,any,own,any", "check_in"),
        row(",code,staff,staff,staff,staff,own,own,any", "undo_check_in"),
    ]
}

/// The row of a request: the one that names its call, or else has the longest prefix of its path.
fn row_of<'a>(table: &'a [Row], name: &str, address: &str) -> Option<&'a Row> {
    // The document may use the released or the standard name and path.
    let name = match name {
        // The call's fields are in its path.
        "command_unit_entity" => "unit_command",
        name => name,
    };
    let call = app_api::CALLS.named(name);
    let names = [name, call.map_or(name, |call| call.standard_name())];
    let standard = match call {
        Some(call) => address.replace(call.path, call.standard_path()),
        None => address.replace("/payment-news/", "/payment-webhooks/"),
    };
    let named = table
        .iter()
        .find(|row| names.iter().any(|name| row.calls.contains(name)));
    let length = |row: &&Row| {
        let prefixes = row
            .calls
            .iter()
            .filter(|call| address.starts_with(**call) || standard.starts_with(**call));
        prefixes.map(|call| call.len()).max()
    };
    let nearest = || {
        table
            .iter()
            .max_by_key(length)
            .filter(|row| length(row) > Some(0))
    };
    named.or_else(nearest)
}

/// Every request in the gateway's API description: its message name, method and path.
async fn requests(grid: &Grid) -> Vec<(String, Method, String)> {
    let (_, described) = grid.get("/openapi.json").await;
    let mut requests = Vec::new();
    for (path, methods) in described["paths"].as_object().expect("addresses") {
        for (method, request) in methods.as_object().expect("methods") {
            // An alias is the same entry of the call table, with the same rights.
            let is_alias = request.get("x-alias-of").is_some();
            if path.starts_with("/v1/") && path != "/v1/ws" && !is_alias {
                let method = method.to_uppercase().parse().expect("a method");
                let name = text(&request["operationId"]);
                let spelled = name.chars().map(|letter| match letter.is_uppercase() {
                    true => format!("_{}", letter.to_lowercase()),
                    false => letter.to_string(),
                });
                let name: String = spelled.collect();
                let name = name.replace("place_bid_again", "place_bid");
                requests.push((name, method, path.clone()));
            }
        }
    }
    // `logout` goes last, because it ends the caller's session.
    requests.sort_by_key(|(name, ..)| name == "logout");
    requests
}

/// The messages that clients may send on a WebSocket, and the topic `own`, which has separate permissions.
async fn messages(grid: &Grid) -> Vec<String> {
    let (_, described) = grid.get("/asyncapi.json").await;
    let sent = described["operations"]["request"]["messages"].as_array();
    let name = |message: &Value| text(&message["$ref"]).rsplit('/').next().map(str::to_owned);
    let mut names: Vec<_> = sent.expect("messages").iter().filter_map(name).collect();
    names.push("own".to_owned());
    names
}

/// Classifies a response: `role` or `code` if that is missing, or else the error code, which is empty on success.
fn denial<'a>(code: &'a Value, reason: &Value) -> &'a str {
    match (code.as_str(), reason.as_str()) {
        (Some("forbidden"), Some("role_missing")) => "role",
        (Some("forbidden"), Some("code_needed")) => "code",
        (code, _) => code.unwrap_or_default(),
    }
}

struct Caller {
    column: usize,
    login: Option<String>,
}

impl Caller {
    fn with(role: &str, number: u128) -> Self {
        let is_theirs = |(_, roles): &(&str, &[&str])| roles.contains(&role);
        let column = COLUMNS.iter().position(is_theirs).expect("a column");
        let person = person(1_000 * column as u128 + number);
        Self {
            column,
            login: Some(RSA.sign(&claims(person, &[role]))),
        }
    }

    async fn without_account(grid: &Grid, column: usize) -> Self {
        let request = grid.call(Method::POST, "/v1/guests", None, &[], None);
        let login = text(&request.await.1["access_token"]);
        Self {
            column,
            login: Some(login),
        }
    }

    /// The callers of all the table's columns, in order.
    async fn all(grid: &Grid) -> Vec<Self> {
        let guest = Self::without_account(grid, 1).await;
        let link = link_in_mail(grid, user_of(&guest.login.expect("a login")), "orders").await;
        let (_, response) = redeem_link(grid, &link).await;
        let mut all = vec![
            Self {
                column: 0,
                login: None,
            },
            Self {
                column: 1,
                login: Some(text(&response["access_token"])),
            },
            Self::without_account(grid, 2).await,
        ];
        let roles = COLUMNS.iter().flat_map(|(_, roles)| *roles);
        all.extend(
            (100..)
                .zip(roles)
                .map(|(number, role)| Self::with(role, number)),
        );
        all
    }

    fn auth(&self) -> Vec<(&'static str, String)> {
        let login = self.login.iter();
        login
            .map(|login| ("authorization", bearer(login)))
            .collect()
    }

    /// Sends an HTTP request as this caller, and returns its `denial`.
    async fn call(&self, grid: &Grid, method: &Method, path: &str, body: &Value) -> String {
        let auth = self.auth();
        let auth: Vec<_> = auth
            .iter()
            .map(|(name, value)| (*name, value.as_str()))
            .collect();
        let body = (method != Method::GET).then(|| body.clone());
        let (_, answer) = grid.call(method.clone(), path, None, &auth, body).await;
        denial(&answer["code"], &answer["data"]["reason"]).to_owned()
    }

    /// Sends WebSocket messages as this caller, and returns the `denial` to each.
    async fn send_messages(&self, grid: &Grid, messages: &[Value]) -> Vec<String> {
        let auth = self.auth();
        let auth: Vec<_> = auth
            .iter()
            .map(|(name, value)| (*name, value.as_str()))
            .collect();
        let mut socket = grid.try_connect("", &auth).await.expect("a connection");
        let mut denials = Vec::new();
        for message in messages {
            let answer = socket.request(message.clone()).await;
            denials.push(denial(&answer["code"], &answer["detail"]["reason"]).to_owned());
        }
        denials
    }

    fn check(&self, row: Option<&Row>, what: &str, denial: &str) {
        let row = row.unwrap_or_else(|| panic!("the table of roles lacks {what}"));
        let expected = match (row.cells[self.column], self.column) {
            ("", 0) => "unauthenticated",
            ("", _) => "role",
            ("code", _) => "code",
            _ => {
                let is_refused = ["unauthenticated", "role", "code"].contains(&denial);
                assert!(
                    !is_refused,
                    "{what} by {}: {denial}",
                    COLUMNS[self.column].0
                );
                return;
            }
        };
        assert_eq!(denial, expected, "{what} by {}", COLUMNS[self.column].0);
    }
}

/// The entities that a request refers to.
#[derive(Clone, Copy)]
struct EntityIds<'a> {
    event: &'a str,
    auction: &'a str,
    bid: &'a str,
    order: &'a str,
    ticket: &'a str,
}

const UNKNOWN_ID: &str = "00000000-0000-4000-8000-000000000000";

impl EntityIds<'_> {
    fn path(self, path: &str) -> String {
        let id = if path.contains("/events/") {
            self.event
        } else {
            self.auction
        };
        let path = path.replace("{id}", id).replace("{bid_id}", self.bid);
        let path = path.replace("{section}", "A");
        let path = path
            .replace("{hold_id}", self.order)
            .replace("{order_id}", self.order)
            .replace("{ticket_id}", self.ticket);
        path.replace("{provider}", "none")
    }

    /// The body of a call that refers to a host's event or auction.
    fn data(self, name: &str) -> Value {
        let mut data = json!({ "event_id": self.event });
        let rest = match name {
            "let_in" => json!({"ticket_id": self.ticket, "seat": "A-1-1"}),
            "undo_let_in" => json!({"ticket_id": self.ticket}),
            "set_returns" => json!({"steps": []}),
            "set_payments" => json!({"bank_days": 0}),
            "move_event" => json!({"starts_at": "2099-06-02T19:00:00Z"}),
            "add_date" => json!({"starts_at": "2099-06-02T19:00:00Z"}),
            "edit_event" => json!({"name": "Another"}),
            "edit_hall" => json!({"changes": [{"section": "B", "seat_use": "held_back"}]}),
            "find_event_staff" => json!({ "who": UNKNOWN_ID }),
            "sell_at_counter" => json!({"wish": {"quantity": 1}, "way": "terminal"}),
            "move_ticket" => json!({"ticket_id": self.ticket, "seat": "A-1-1", "to": "A-1-2"}),
            "event_office" | "event_figures" | "event_origins" | "find_orders" => json!({}),
            "remove_origin" => json!({ "origin_id": UNKNOWN_ID }),
            "retry_refunds" | "send_tickets" => json!({"order_id": self.order}),
            "settle_refund" => json!({"order_id": self.order, "refund_id": UNKNOWN_ID}),
            "refund_order" => {
                json!({"order_id": self.order, "money": {"amount": "1.00", "currency": "EUR"}})
            }
            "set_time_zone" | "cancel_event" | "delete_event" | "event_orders" => json!({}),
            "create_waiting_room" | "rate_waiting_room" => json!({"rate_per_minute": 60}),
            "open_waiting_room" | "pause_waiting_room" | "resume_waiting_room" => json!({}),
            "start_auction" | "close_auction" | "cancel_auction" => {
                return json!({"auction_id": self.auction});
            }
            _ => return json!({}),
        };
        let fields = rest.as_object().expect("fields").clone();
        data.as_object_mut().expect("fields").extend(fields);
        data
    }

    fn message(self, name: &str) -> Value {
        let mut message = json!({ "type": name });
        let rest = match name {
            "own" => json!({"type": "subscribe", "topic": "own"}),
            "place_bid" => json!({"auction_id": self.auction, "amount": "1"}),
            "withdraw_bid" => json!({"auction_id": self.auction, "bid_id": self.bid}),
            "hold_seats" => json!({"event_id": self.event, "seats": ["A-1-1"]}),
            "confirm_hold" => {
                json!({"event_id": self.event, "hold_id": self.order, "payment_reference": "p"})
            }
            "release_hold" => json!({"event_id": self.event, "hold_id": self.order}),
            "subscribe" | "unsubscribe" | "join_queue" | "leave_queue" => {
                json!({"event_id": self.event})
            }
            "batch" => json!({"calls": [{"type": "rates"}]}),
            "authenticate" => json!({"token": "none"}),
            _ => json!({ "data": self.data(name) }),
        };
        let fields = rest.as_object().expect("fields").clone();
        message.as_object_mut().expect("fields").extend(fields);
        message
    }
}

#[tokio::test]
async fn every_role_has_exactly_the_documented_permissions() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| identity.guests_may_buy = true)
        .await;
    let table = table();
    let unknown = EntityIds {
        event: UNKNOWN_ID,
        auction: UNKNOWN_ID,
        bid: UNKNOWN_ID,
        order: UNKNOWN_ID,
        ticket: UNKNOWN_ID,
    };
    let (requests, names) = (requests(&grid).await, messages(&grid).await);
    assert!(
        requests.len() > 70 && names.len() > 40,
        "{} {}",
        requests.len(),
        names.len()
    );
    let messages: Vec<_> = names.iter().map(|name| unknown.message(name)).collect();
    for caller in Caller::all(&grid).await {
        let denials = caller.send_messages(&grid, &messages).await;
        for (name, denial) in names.iter().zip(&denials) {
            // `authenticate` depends on the token's validity, not on the role.
            if name != "authenticate" {
                let request = requests.iter().find(|(known, ..)| known == name);
                let address = request.map(|(_, method, path)| format!("{method} {path}"));
                let row = row_of(&table, name, &address.unwrap_or_default());
                caller.check(row, name, denial);
            }
        }
        for (name, method, path) in &requests {
            let address = format!("{method} {path}");
            let denial = caller
                .call(&grid, method, &unknown.path(path), &json!({}))
                .await;
            caller.check(row_of(&table, name, &address), &address, &denial);
        }
    }
    grid.stop().await;
}

/// An auction with a bid, and a concert with a checked-in ticket.
#[derive(Clone)]
struct Fixture {
    event: String,
    auction: String,
    bid: String,
    order: String,
    ticket: String,
}

impl Fixture {
    async fn new(grid: &Grid, what: &str) -> Self {
        let post_as = async |role: &str, number: u128, path: &str, body: Value| {
            let login = Caller::with(role, number).login.expect("a login");
            let auth = bearer(&login);
            let auth = [("authorization", auth.as_str())];
            let (status, answer) = grid.call(Method::POST, path, None, &auth, Some(body)).await;
            assert!(status.is_success(), "{path}: {answer}");
            answer
        };
        let made = post_as("host", 1, "/v1/auctions", auction_body()).await;
        let auction = text(&made["auction_id"]);
        let mut bid = UNKNOWN_ID.to_owned();
        if what != "start_auction" {
            post_as(
                "host",
                1,
                &format!("/v1/auctions/{auction}/start"),
                json!({}),
            )
            .await;
            let bids = format!("/v1/auctions/{auction}/bids");
            bid = text(&post_as("bidder", 1, &bids, json!({"amount": "150.00"})).await["bid_id"]);
        }
        let made = post_as("host", 1, "/v1/events", event_body(60)).await;
        let event = text(&made["event_id"]);
        let holds = format!("/v1/events/{event}/holds");
        let order =
            text(&post_as("bidder", 1, &holds, json!({"seats": ["A-1-1"]})).await["hold_id"]);
        let paid = json!({"payment_reference": "p"});
        let sold = post_as("cashier", 5, &format!("{holds}/{order}/confirm"), paid).await;
        let ticket = text(&sold["tickets"][0]["ticket_id"]);
        if what == "undo_let_in" {
            let scanned = json!({"event_id": event, "ticket_id": ticket, "seat": "A-1-1"});
            post_as("steward", 1, "/v1/tickets/let-in", scanned).await;
        }
        if what.ends_with("_waiting_room") && what != "create_waiting_room" {
            let room = format!("/v1/events/{event}/waiting-room");
            post_as("host", 1, &room, json!({"rate_per_minute": 60})).await;
        }
        Self {
            event,
            auction,
            bid,
            order,
            ticket,
        }
    }

    fn ids(&self) -> EntityIds<'_> {
        EntityIds {
            event: &self.event,
            auction: &self.auction,
            bid: &self.bid,
            order: &self.order,
            ticket: &self.ticket,
        }
    }
}

#[tokio::test]
async fn a_permission_documented_as_own_excludes_other_users_with_the_role() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let (by_role, table) = (table(), restricted_by_entities());
    let (requests, names) = (requests(&grid).await, messages(&grid).await);
    let mut tried = 0;
    for (name, method, path) in &requests {
        // Holds, bids and queues are below the same paths, and belong to their own callers.
        let address = format!("{method} {path}");
        let is_for_hosts =
            row_of(&by_role, name, &address).is_some_and(|row| row.cells[4].is_empty());
        let found = row_of(&table, name, &address)
            .filter(|row| is_for_hosts || !row.calls[0].contains('/'));
        let Some(row) = found else {
            continue;
        };
        // A rejected request changes nothing, so all non-owners share one fixture.
        let others = Fixture::new(&grid, name).await;
        for (column, (_, roles)) in COLUMNS.iter().enumerate() {
            // The first user of each role is the owner.
            let numbers: &[u128] = match row.cells[column] {
                "own" => &[2, 1],
                "any" => &[3],
                "staff" => &[2],
                _ => &[],
            };
            for (number, role) in numbers
                .iter()
                .flat_map(|number| roles.iter().map(move |role| (*number, role)))
            {
                let caller = Caller::with(role, number);
                let what = format!("{name} by {role} {number}");
                let check = |denial: &str| match number {
                    2 => assert_eq!(denial, "forbidden", "{what}"),
                    _ => {
                        let is_allowed = ["", "not_found"].contains(&denial)
                            || (name == "open_waiting_room" && denial == "waiting_room_state")
                            // The fixture has sold a seat.
                            || (name == "delete_event" && denial == "bad_request");
                        assert!(is_allowed, "{what}: {denial}");
                    }
                };
                let fresh = async || match number {
                    2 => others.clone(),
                    _ => Fixture::new(&grid, name).await,
                };
                let sale = fresh().await;
                let (mut path, mut data) = (sale.ids().path(path), sale.ids().data(name));
                // The path already has the event's ID.
                if path.starts_with("/v1/events/") {
                    data.as_object_mut().expect("fields").remove("event_id");
                } else if method == Method::GET {
                    path = format!("{path}?event_id={}", sale.event);
                }
                check(&caller.call(&grid, method, &path, &data).await);
                if names.contains(name) {
                    let sale = fresh().await;
                    let to_send = [sale.ids().message(name)];
                    check(&caller.send_messages(&grid, &to_send).await[0]);
                }
                tried += 1;
            }
        }
    }
    assert!(tried > 50, "{tried}");
    grid.stop().await;
}
