//! Orders, waiting rooms and desks at their limits.

use app_rules::ticketing::box_office::{self, RowSeats};
use app_rules::ticketing::waiting_room::{self, NewRoom, SecretChoice};
use app_rules::{Command, Reply};
use serde_json::{Value, json};

use crate::bench::Sender::{Buyer, Staff};
use crate::bench::{Bench, HOST, actor, domain_command, euros, user};
use crate::halls::{STARTS_MS, create, edit_hall, event_id, hall, hold};

/// A buyer with 100 orders of 100 seats each, in an event that has had as many price codes as it may.
pub(crate) fn large_orders(bench: &mut Bench) {
    let id = event_id(1);
    let tickets = |by, name, mut fields: Value| {
        fields["event_id"] = json!(id);
        domain_command(by, ("Tickets", name), &fields)
    };
    let labels = RowSeats::Labels((0..100).map(|seat| format!("{seat:032}")).collect());
    bench.set_up([create(id, hall(1, 2_000, &labels))]);
    for round in 0..9 {
        let code =
            |number: u32| json!({"code": format!("{round}{number:079}"), "off": {"percent": 1}});
        let edit = json!({"event_id": id, "codes": (0..1_000).map(code).collect::<Vec<_>>()});
        bench.measure(
            Staff,
            "set 1,000 price codes",
            domain_command(HOST, ("Show", "Edit"), &edit),
        );
    }
    let group = |number: u32| format!("9{number:079}");
    let groups: Vec<_> = (0..20)
        .map(|number| json!({"name": group(number), "off": {"percent": 10}}))
        .collect();
    bench.set_up([
        domain_command(
            HOST,
            ("Show", "Edit"),
            &json!({"event_id": id, "groups": groups}),
        ),
        tickets(
            HOST,
            "SetReturns",
            json!({"steps": [{"hours_before": 0, "percent": 100}]}),
        ),
    ]);
    let mut hold_id = None;
    for _ in 0..100 {
        let held = bench.measure(
            Buyer,
            "hold 100 seats",
            hold(id, 1, &json!({"quantity": 100})),
        );
        if let Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id: held, .. })) = held {
            hold_id = Some(held);
        }
        let groups: Vec<_> = (0..100)
            .map(|seat| json!({"group": group(seat % 20)}))
            .collect();
        let prices = json!({"hold_id": hold_id, "groups": groups, "code": format!("8{:079}", 999)});
        bench.measure(
            Buyer,
            "choose prices for 100 seats",
            tickets(1, "ChoosePrices", prices),
        );
        bench.measure(
            Buyer,
            "check out 100 seats",
            tickets(1, "Checkout", json!({"hold_id": hold_id})),
        );
        bench.pay("the payment of 100 seats arrives");
    }
    let profile = domain_command(1, ("Person", "Set"), &json!({"name": "Ann"}));
    bench.measure(
        Buyer,
        "set a profile, with 100 orders of 100 seats",
        profile,
    );
    bench.measure(
        Buyer,
        "return 100 tickets",
        tickets(1, "GiveBack", json!({"order_id": hold_id})),
    );
    bench.measure(Staff, "cancel an event", tickets(HOST, "Cancel", json!({})));
    bench.wait_until(
        "refund the orders of a cancelled event",
        bench.now_ms + 10_000,
    );
}

pub(crate) fn sold_out_event(bench: &mut Bench) {
    let (id, label) = (event_id(1), "an event with 200,000 orders");
    bench.set_up([create(id, hall(100, 40, &RowSeats::Count(50)))]);
    let sale = |buyer| json!({"event_id": id, "wish": {"quantity": 1}, "buyer": user(buyer), "way": "cash"});
    bench.set_up(
        (1..=200_000).map(|buyer| domain_command(HOST, ("Tickets", "SellAtCounter"), &sale(buyer))),
    );
    bench.report_size(label, id.0);
    let changes = json!([{"section": "S0", "price": euros(60)}]);
    bench.measure(
        Staff,
        &format!("reprice a section of {label}"),
        edit_hall(id, &json!({"changes": changes})),
    );
    bench.now_ms = STARTS_MS;
    bench.archive_and_restore(label, id.0);
}

pub(crate) fn waiting_room(bench: &mut Bench) {
    use waiting_room::Command::{Create, Join, Leave, Open};

    let (event_id, by) = (event_id(1), actor(HOST));
    let room = NewRoom {
        event_id,
        opens_at: Some(grid_core::Timestamp::from_millis(STARTS_MS / 2)),
        rate_per_minute: waiting_room::RATE_PER_MINUTE_MAX,
        pass_ms: 60_000,
        oversubscription_percent: 100,
        entries_max: waiting_room::ENTRIES_MAX,
        secret: SecretChoice::Kept([7; 32]),
        salt: [8; 32],
    };
    bench.set_up([create(event_id, hall(100, 40, &RowSeats::Count(50)))]);
    bench.set_up([Command::WaitingRoom(Create {
        by,
        room: Box::new(room),
    })]);
    let join = |number| {
        Command::WaitingRoom(Join {
            event_id,
            user: user(number),
        })
    };
    bench.set_up((2..=waiting_room::ENTRIES_MAX.into()).map(join));
    bench.measure(Buyer, "join a waiting room of 500,000", join(1));
    bench.report_size("200,000 seats and a waiting room of 500,000", event_id.0);
    let open = Command::WaitingRoom(Open {
        event_id,
        by,
        secret: None,
    });
    bench.measure(Staff, "open a waiting room of 500,000", open);
    let leave = Command::WaitingRoom(Leave {
        event_id,
        user: user(1),
    });
    bench.measure(Buyer, "leave a waiting room of 500,000", leave);
}

pub(crate) fn desk(bench: &mut Bench) {
    let file_request = |client, number: u32, text: &str| {
        domain_command(
            client,
            ("Desk", "File"),
            &json!({"subject": number.to_string(), "text": text}),
        )
    };
    let staff: Vec<_> = (1..=200)
        .map(|agent| json!({"user": user(1 << 30 | agent), "role": "agent"}))
        .collect();
    bench.set_up([domain_command(
        HOST,
        ("Desk", "SetDesk"),
        &json!({"staff": staff}),
    )]);
    bench.set_up(
        (0..249_950)
            .map(|number| file_request(2 + u128::from(number), number, "Where are my tickets?")),
    );
    for agent in 1..=200 {
        let present = domain_command(1 << 30 | agent, ("Desk", "BePresent"), &json!({}));
        bench.measure(Staff, "come to a desk with 250,000 open requests", present);
    }
    for number in 0..50 {
        bench.measure(
            Buyer,
            "file a request at a desk with 250,000",
            file_request(1, number, &"x".repeat(4_000)),
        );
    }
    bench.report_size("a desk with 250,000 requests", app_rules::desk::DESK_ID);
    bench.wait_until(
        "assign the requests of a desk with 250,000",
        bench.now_ms + 2_000,
    );
    let dismissal = domain_command(HOST, ("Desk", "SetDesk"), &json!({"staff": []}));
    bench.measure(
        Staff,
        "remove the staff of a desk with 250,000 open requests",
        dismissal,
    );
}
