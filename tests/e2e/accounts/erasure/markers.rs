//! Plants a marker text in every place that stores a user's names, addresses or texts outside their profile and account.

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::storage::restores::buy;
use crate::support::{Grid, person, text, wait_for};

/// The markers that erasure deletes.
pub(super) const ERASED: [&str; 7] = [
    "Quandt's subject",
    "Quandt's first message",
    "Quandt's last message",
    "Quandt's note",
    "Quandt at the desk",
    "friend@quandt.example",
    "Quandt as a guest",
];
/// The markers that stay until their retention period ends.
pub(super) const RETAINED: [&str; 10] = [
    "Quandt's mistyped ticket invoice",
    "Quandt's ticket invoice",
    "Quandt's archived ticket invoice",
    "Quandt's auction invoice",
    "invoices@quandt.example",
    "Quandt's payment",
    "Quandt's parcel",
    "Quandt the seller",
    "Quandt's warehouse",
    "sales@quandt.example",
];
/// More than a page.
const MESSAGES: usize = 51;
const GUEST: u128 = 901;

fn host() -> Uuid {
    person(900)
}

fn party(marker: &str) -> Value {
    json!({"name": "Quandt", "address": marker})
}

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

fn in_an_hour() -> String {
    format!("{:.0}", Timestamp::now() + SignedDuration::from_hours(1))
}

fn as_manager(grid: &Grid, call: &str, data: &Value) {
    grid.run(&["call", call, "--with", &data.to_string()])
        .done();
}

/// Confirms a jump of the clock, and writes to every partition, as in any grid in use. Their deadlines then fire at once.
pub(super) async fn follow_clock(grid: &Grid) {
    grid.run(&["clock", "confirm"]).done();
    for buyer in 2..40 {
        grid.post("/v1/person/set", person(buyer), json!({"language": "de"}))
            .await;
    }
}

/// The markers that an export contains.
pub(super) fn found_in(export: &Value) -> Vec<&'static str> {
    let (export, all) = (export.to_string(), ERASED.into_iter().chain(RETAINED));
    all.filter(|marker| export.contains(marker)).collect()
}

/// Returns the ID of an event that starts in an hour, with one order that has an invoice for each marker.
async fn invoiced_event(grid: &Grid, user: Uuid, markers: &[&str]) -> String {
    let event = json!({
        "name": "Recital", "on_sale_at": "2020-01-01T00:00:00Z", "starts_at": in_an_hour(), "currency": "EUR", "max_seats_per_buyer": 2,
        "sections": [{"name": "A", "price": "50.00", "capacity": 5}],
        "billing": {"issuer": {"name": "Hall", "address": "Here"}, "keep_years": 1},
    });
    let event_id = grid.post("/v1/events", host(), event).await["event_id"].take();
    let sale = json!({"event_id": event_id, "way": "cash", "buyer": user, "wish": {"quantity": 1}});
    let sold = grid.post("/v1/shows/counter", host(), sale).await;
    let order_id = &sold.get("order").unwrap_or(&sold)["order_id"];
    for marker in markers {
        let invoice = json!({"event_id": event_id, "order_id": order_id, "to": party(marker)});
        let issued = grid.post("/v1/orders/invoice", user, invoice).await;
        let path = format!(
            "/v1/orders/invoice?event_id={}&order_id={}",
            text(&event_id),
            text(order_id)
        );
        assert_eq!(issued, grid.get(&path, user).await);
    }
    text(&event_id).to_owned()
}

/// Returns the ID of a published sale with one lot, which ends in an hour.
async fn sale_of(grid: &Grid, seller: Uuid) -> Value {
    let terms = json!({"terms": {
        "title": "Clocks", "currency": "EUR", "first_end": in_an_hour(), "keep_years": 1,
        "issuer": {"name": "Hall", "address": "Here"},
    }});
    let sale_id = grid.post("/v1/saleroom/create", host(), terms).await["sale_id"].take();
    let lot = json!({"label": "1", "title": "Clock", "start": euros("10.00"), "seller": seller});
    let lots = json!({"sale_id": sale_id, "lots": [lot]});
    grid.post("/v1/saleroom/set-lots", host(), lots).await;
    let which = json!({ "sale_id": sale_id });
    grid.post("/v1/saleroom/publish", host(), which).await;
    sale_id
}

/// Events and sales of a user that end within an hour.
pub(super) struct UserActivity {
    archived_event_id: String,
    won_sale_id: Value,
}

impl UserActivity {
    pub(super) async fn begin(grid: &Grid, user: Uuid) -> Self {
        let [
            mistyped,
            corrected,
            archived,
            billing,
            mail,
            ..,
            name,
            address,
            sellers_mail,
        ] = RETAINED;
        invoiced_event(grid, user, &[mistyped, corrected]).await;
        let sale_id = sale_of(grid, user).await;
        let details = json!({"name": name, "address": address, "mail": sellers_mail});
        let consignors =
            json!({"sale_id": sale_id, "consignors": [{"code": user, "details": details}]});
        grid.post("/v1/saleroom/set-consignors", host(), consignors)
            .await;
        let sale_id = sale_of(grid, host()).await;
        let paddle = json!({"sale_id": sale_id, "billing": party(billing), "mail": mail});
        grid.post("/v1/saleroom/register", user, paddle).await;
        let bid = json!({"sale_id": sale_id, "lot": 1, "amount": euros("10.00")});
        grid.post("/v1/saleroom/bid", user, bid).await;
        Self {
            archived_event_id: invoiced_event(grid, user, &[archived]).await,
            won_sale_id: sale_id,
        }
    }

    /// Needs a clock that is past the hour.
    pub(super) async fn finish(self, grid: &Grid, user: Uuid) {
        let [.., reference, tracking, _, _, _] = RETAINED;
        let sale_id = self.won_sale_id;
        let own = format!("/v1/saleroom/mine?sale_id={}", text(&sale_id));
        let total = wait_for("the lot is invoiced", async || {
            follow_clock(grid).await;
            let own = grid.get(&own, user).await;
            own["invoices"][0].get("total").cloned()
        })
        .await;
        let payment = json!({"sale_id": sale_id, "number": 1, "amount": total, "method": "bank_transfer", "reference": reference});
        grid.post("/v1/invoices/record-payment", host(), payment)
            .await;
        let note = json!({"sale_id": sale_id, "number": 1, "tracking": tracking});
        grid.post("/v1/invoices/note", host(), note).await;
        wait_for("the event is archived", async || {
            let archived = grid.run(&["event", "archive", &self.archived_event_id]);
            (archived.code == 0).then_some(())
        })
        .await;
    }
}

/// Plants [`ERASED`]. `login` is a login request for the user's account, and `ticket` one of their tickets.
pub(super) async fn plant_texts(grid: &Grid, user: Uuid, login: Value, ticket: Value) {
    let [subject, first, last, note, desk_name, friend, guest_name] = ERASED;
    let staff = json!({"staff": [{"user": user, "role": "agent"}]});
    as_manager(grid, "set_desk", &staff);
    let presence = json!({"name": desk_name, "for_s": 0});
    grid.post("/v1/desk/present", user, presence).await;
    let request = json!({"subject": subject, "text": first});
    let request_id = grid.post("/v1/requests/file", user, request).await["request_id"].take();
    for number in 2..=MESSAGES {
        let text = match number {
            MESSAGES => last.to_owned(),
            _ => format!("Message {number}"),
        };
        let message = json!({"request_id": request_id, "text": text});
        grid.post("/v1/requests/write", user, message).await;
    }
    let note = json!({"request_id": request_id, "text": note});
    as_manager(grid, "write_note", &note);

    let gift = json!({"ticket": ticket, "mail": friend});
    grid.post("/v1/gifts/offer", user, gift.clone()).await;

    // A login merges only a guest who has bought something.
    buy(grid, text(&gift["ticket"]["event_id"]), GUEST, 1).await;
    let guest = person(GUEST);
    grid.post("/v1/person/set", guest, json!({ "name": guest_name }))
        .await;
    grid.post("/v1/accounts/login", guest, login).await;
}
