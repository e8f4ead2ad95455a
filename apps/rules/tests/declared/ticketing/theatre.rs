//! A fixture with one event in a hall that the test chooses. It takes commands and queries as JSON.

use app_rules::accounts::person::MailKind;
use app_rules::domains::{Command, DomainQuery};
use app_rules::payments::payment::TaskResult;
use app_rules::ticketing::box_office::{self, NewEvent, Row, RowPlan, Section};
use app_rules::ticketing::order::{self, Order};
use app_rules::ticketing::show;
use app_rules::{Answer, HoldId, Query, Reply, UserId};
use grid_core::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::declared::accounts::profiles::{mails, set_confirmed_email};
use crate::declared::test_grid::{TestGrid, euro, money, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, HOLD_MS, STARTS_MS, check_out, checkout_opened, current_order, host, payment_jobs,
};

pub(crate) fn euros(amount_eur: i64) -> Value {
    json!(money(amount_eur * 100))
}

/// A row of `count` seats. `plan` is a `RowPlan` as JSON, in which seats are numbered from 0.
pub(crate) fn row(name: &str, count: u32, mut plan: Value) -> Row {
    plan["count"] = count.into();
    let plan: RowPlan = serde_json::from_value(plan).expect("a plan");
    Row {
        name: name.to_owned(),
        seats: plan.into(),
    }
}

pub(crate) fn section(name: &str, amount_eur: i64, rows: Vec<Row>) -> Section {
    Section {
        name: name.to_owned(),
        price: amount_eur * 100,
        rows,
    }
}

/// A section of plain rows, called 1, 2, …
pub(crate) fn block(name: &str, amount_eur: i64, rows: &[u32]) -> Section {
    let rows = (1..)
        .zip(rows)
        .map(|(number, count): (u32, _)| row(&number.to_string(), *count, json!({})));
    section(name, amount_eur, rows.collect())
}

fn parse_with_event_id<T: DeserializeOwned>(mut fields: Value) -> T {
    fields["event_id"] = json!(EVENT);
    serde_json::from_value(fields).expect("the JSON fits the type")
}

/// Unwraps the enum variants around a serialised value.
fn strip_variants(mut value: Value) -> Value {
    loop {
        match value
            .as_object()
            .filter(|fields| fields.len() == 1)
            .and_then(|fields| fields.iter().next())
        {
            Some((name, inner)) if name.starts_with(char::is_uppercase) => value = inner.clone(),
            _ => return value,
        }
    }
}

pub(crate) struct Theatre(pub(crate) TestGrid);

impl Theatre {
    pub(crate) fn new(sections: Vec<Section>) -> Self {
        Self::on_grid(TestGrid::new(), sections).expect("a valid hall")
    }

    pub(crate) fn on_grid(
        grid: TestGrid,
        sections: Vec<Section>,
    ) -> Result<Self, box_office::Rejection> {
        let event = NewEvent {
            event_id: EVENT,
            name: "Concert".to_owned(),
            artist: String::new(),
            venue: String::new(),
            starts_at: Timestamp::from_millis(STARTS_MS),
            on_sale_at: Timestamp::ZERO,
            currency: euro(),
            max_seats_per_buyer: 8,
            hold_ms: HOLD_MS,
            sections,
        };
        let mut theatre = Self(grid);
        theatre.sell(box_office::Command::CreateEvent {
            host: host(),
            event: Box::new(event),
        })?;
        (1..=4).for_each(|number| set_confirmed_email(&mut theatre.0, user(number)));
        Ok(theatre)
    }

    pub(crate) fn sell(
        &mut self,
        command: box_office::Command,
    ) -> Result<box_office::Reply, box_office::Rejection> {
        let partition = self.0.layout.partition_of(EVENT.0);
        match self
            .0
            .apply(
                partition,
                Some(app_rules::Command::BoxOffice(command)),
                vec![],
            )
            .0
        {
            Some(Reply::BoxOffice(reply)) => reply,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn query_box_office(&mut self, query: box_office::Query) -> box_office::Answer {
        use grid_core::Space as _;
        let partition = self.0.layout.partition_of(EVENT.0);
        match self
            .0
            .state(partition)
            .space()
            .query(&Query::BoxOffice(query))
        {
            Answer::BoxOffice(answer) => answer,
            other => panic!("{other:?}"),
        }
    }

    /// The hold, its seats with spaces between them, and its sum in cents.
    pub(crate) fn hold(
        &mut self,
        buyer: UserId,
        seat_request: Value,
    ) -> Result<(HoldId, String, i64), box_office::Rejection> {
        let seat_request = serde_json::from_value(seat_request).expect("a seat request");
        match self.sell(box_office::Command::Hold {
            event_id: EVENT,
            buyer,
            wish: seat_request,
        })? {
            box_office::Reply::Held {
                hold_id,
                seats,
                total,
                ..
            } => Ok((hold_id, seats.join(" "), total)),
            other => panic!("{other:?}"),
        }
    }

    /// Holds seats for a new buyer. Returns their labels, or the `Debug` text of the rejection.
    pub(crate) fn allocate(&mut self, seat_request: Value) -> String {
        let stranger = user(2_000 + u128::from(self.0.now));
        self.hold(stranger, seat_request)
            .map_or_else(|rejection| format!("{rejection:?}"), |(_, seats, _)| seats)
    }

    /// Delivers the provider's result for an order's payment.
    pub(crate) fn finish_payment_job(&mut self, order_id: HoldId, result: &TaskResult) {
        let open = payment_jobs(&mut self.0);
        let (number, _) = open
            .iter()
            .find(|(_, task)| task.payment_id() == order_id.0)
            .expect("a pending provider job");
        let partition = self.0.layout.partition_of(EVENT.0);
        self.0.finish_job(partition, *number, result);
    }

    pub(crate) fn begin_paying(&mut self, buyer: UserId, hold_id: HoldId) {
        check_out(&mut self.0, buyer, hold_id);
        self.finish_payment_job(hold_id, &checkout_opened());
    }

    pub(crate) fn pay(&mut self, buyer: UserId, hold_id: HoldId) -> Order {
        self.begin_paying(buyer, hold_id);
        self.finish_payment_job(hold_id, &TaskResult::Paid);
        current_order(&mut self.0, hold_id)
    }

    pub(crate) fn buy(&mut self, buyer: UserId, seats: &[&str]) -> Order {
        let (hold_id, ..) = self.hold(buyer, json!({"seats": seats})).expect("free");
        self.pay(buyer, hold_id)
    }

    /// Applies a command. Returns its reply, or the `Debug` text of its rejection.
    pub(crate) fn submit<T: DeserializeOwned + Into<Command>>(
        &mut self,
        by: UserId,
        fields: Value,
    ) -> Result<Value, String> {
        let done = self.0.submit(by, parse_with_event_id::<T>(fields).into());
        done.map(|done| strip_variants(json!(done)))
            .map_err(|rejection| format!("{rejection:?}"))
    }

    pub(crate) fn query<T: DeserializeOwned + Into<DomainQuery>>(
        &mut self,
        by: UserId,
        fields: Value,
    ) -> Value {
        strip_variants(json!(
            self.0.query(by, parse_with_event_id::<T>(fields).into())
        ))
    }

    pub(crate) fn edit(&mut self, fields: Value) -> Value {
        self.submit::<Box<show::EditEvent>>(host(), fields)
            .expect("edited")
    }

    pub(crate) fn edit_hall(&mut self, fields: Value) -> Result<Value, String> {
        self.submit::<show::EditHall>(host(), fields)
    }

    pub(crate) fn change(&mut self, change: Value) -> Value {
        let mut fields = json!({"edit": {"changes": [null]}});
        fields["edit"]["changes"][0] = change;
        self.edit_hall(fields).expect("changed")
    }

    pub(crate) fn sell_at_counter(&mut self, seat_request: Value) -> Result<Value, String> {
        let mut fields = json!({"buyer": user(99), "way": "cash"});
        fields["wish"] = seat_request;
        self.submit::<order::CounterOrder>(host(), fields)
    }

    /// Lets time pass in the event's partition, and delivers cross-partition messages.
    pub(crate) fn wait(&mut self, ms: u64) {
        self.0.now += ms;
        let partition = self.0.layout.partition_of(EVENT.0);
        self.0.apply(partition, None, vec![]);
        self.0.deliver_all();
    }

    /// Restores the event's partition from a snapshot.
    pub(crate) fn restart(&mut self) {
        let partition = self.0.layout.partition_of(EVENT.0);
        *self.0.state(partition) = restored(self.0.state(partition));
    }

    /// One letter per seat: `a`vailable, `h`eld or off sale, `s`old.
    pub(crate) fn seat_states(&mut self, section: &str) -> String {
        let section = Some(section.to_owned());
        match self.query_box_office(box_office::Query::Seats {
            event_id: EVENT,
            section,
        }) {
            box_office::Answer::Seats(Some(seats)) => {
                String::from_utf8(seats.states).expect("letters")
            }
            other => panic!("{other:?}"),
        }
    }

    /// The seats named in a user's emails of one kind.
    pub(crate) fn mailed_seats(&mut self, to: UserId, kind: MailKind) -> Vec<String> {
        let all = mails(&mut self.0, to)
            .into_iter()
            .filter(|(_, mail)| mail.kind == kind);
        all.map(|(_, mail)| mail.seats.join(" ")).collect()
    }
}
