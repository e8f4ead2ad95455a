//! Deposits, invoices and payments of sales with lots, under any responses of providers and wallets, in any order.

use app_rules::accounts::person::ForgetPerson;
use app_rules::auctions::auction::Actor;
use app_rules::domains;
use app_rules::payments::payment::{self, DisputeState, ProviderDispute, Reversals, TaskResult};
use app_rules::payments::wallet::Account;
use app_rules::{Moment, UserId};
use grid_core::{PartitionId, codec};
use serde_json::{Value, json};

use super::room::{DAY_MS, HOST, HOUR_MS, MANAGER, Room, SELLER, billing, payload};
use crate::declared::accounts::logins::{SESSION, start_session, wait};
use crate::declared::stored::Dice;
use crate::declared::test_grid::{money, user};

#[test]
fn one_invoice_has_all_lots_of_a_buyer_each_taxed_by_its_rule_and_pays_seller_house_and_tax() {
    let rules = ["premium_only", "standard", "margin", "included"];
    let lots = rules.map(|rule| json!({"tax_rule": rule, "shipping": money(1_000)}));
    let mut room = Room::new(&json!({}), &lots);
    room.grid.pay_in(user(1), 158_790);
    room.run(
        1,
        "Enrol",
        json!({"billing": billing("Ann"), "handover": "shipping"}),
    );
    room.register_funded(2, 5_000);
    room.bid(2, 1, 10_000);
    (1..=4).for_each(|lot| room.bid(1, lot, 30_000));
    let estimate = room.query(1, "Cost", json!({"lot": 2, "amount": "300"}));
    room.end();
    assert_eq!(
        (room.balance(2), room.deposit(2)),
        (5_000, json!("returned"))
    );

    let invoice = room.invoice(1)["invoice"].clone();
    assert_eq!(invoice["lines"][1]["cost"], estimate);
    let parts = |line: usize| {
        ["premium", "shipping", "tax", "total"]
            .map(|part| invoice["lines"][line]["cost"][part]["amount"].clone())
    };
    assert_eq!(parts(0), ["60.00", "10.00", "13.30", "383.30"]);
    assert_eq!(parts(1), ["60.00", "10.00", "70.30", "440.30"]);
    assert_eq!(parts(2), ["71.40", "11.90", "0.00", "383.30"]);
    assert_eq!(parts(3), ["60.00", "10.00", "59.08", "370.00"]);
    assert_eq!(invoice["reference"], "5A1E00000000-0001");

    // The wallet covers the invoice only with the deposit.
    room.run(1, "Pay", json!({"number": 1}));
    assert_eq!(
        room.try_run(1, "Pay", json!({"number": 1})),
        Err("invoice_not_open")
    );
    assert_eq!(
        (room.balance(1), room.balance(SELLER)),
        (1_100, 4 * (30_000 - 3_570) + 5_700)
    );
    assert_eq!(room.ledger_sum(Account::Tax), 3 * 1_330 + 1_118 + 4 * 570);
    assert_eq!(
        room.query(SELLER, "Account", json!({}))["proceeds"]["amount"],
        "1114.20"
    );
    assert_eq!(room.query(2, "Invoice", json!({"number": 1})), "invoice");
    assert_eq!(room.reputation(1)["counts"]["paid"], 1);
    room.check_settled();
}

#[test]
fn a_duplicate_invoice_payment_and_a_late_deposit_are_refunded() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    room.register_funded(1, 50_000);
    room.register(2, "provider");
    assert_eq!(
        room.try_run(2, "Bid", json!({"lot": 1, "amount": money(10_000)})),
        Err("paddle_needed")
    );
    room.finish_provider_job("Watch", TaskResult::Left);
    room.bid(1, 1, 10_000);
    room.end();
    room.finish_provider_job("Watch", TaskResult::Paid);
    room.finish_provider_job("Refund", TaskResult::Paid);

    room.run(1, "Pay", json!({"number": 1, "pay_with": "provider"}));
    room.try_run(1, "Pay", json!({"number": 1}))
        .expect("the wallet payment starts");
    let open = room.provider_jobs().remove(0);
    room.answer_job(&open, TaskResult::Paid);
    room.finish_provider_job("Watch", TaskResult::Paid);
    assert_eq!((room.balance(1), room.cash), (50_000, 12_975));
    assert_eq!(room.invoice(1)["invoice"]["paid_with"], "provider");
    for _ in 0..2 {
        room.run(HOST, "Note", json!({"number": 1, "is_handed_over": true}));
    }
    room.finish_provider_job("Receipt", TaskResult::Paid);
    room.check_settled();
}

#[test]
fn a_card_holds_a_deposit_for_four_days_and_is_then_charged() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    for who in [1, 2] {
        room.register(who, "provider");
        assert!(matches!(
            room.provider_jobs()[0].1,
            payment::Task::Open { is_hold: true, .. }
        ));
        room.finish_provider_job("Watch", TaskResult::Held);
    }
    room.bid(1, 1, 10_000);
    room.end();
    room.finish_provider_job("Release", TaskResult::Lapsed);
    wait(&mut room.grid, 4 * DAY_MS);
    room.finish_provider_job("Capture", TaskResult::Paid);
    assert_eq!([1, 2].map(|who| room.deposit(who)), ["charged", "returned"]);
    room.grid.pay_in(user(1), 12_975);
    room.run(1, "Pay", json!({"number": 1}));
    room.finish_provider_job("Refund", TaskResult::Declined);
    room.finish_provider_job("Review", TaskResult::Reviewed(Reversals::default()));
    assert_eq!(
        room.balance(1),
        5_000,
        "a declined refund goes into the wallet"
    );
    room.check_settled();

    let later = Moment(grid_core::Timestamp::from_millis(5 * DAY_MS));
    let mut room = Room::new(&json!({"first_end": later}), &[json!({})]);
    room.register(1, "provider");
    assert!(matches!(
        room.provider_jobs()[0].1,
        payment::Task::Open { is_hold: false, .. }
    ));
}

#[test]
fn a_charged_back_payment_is_not_refunded_again() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    room.register_funded(1, 5_000);
    room.bid(1, 1, 10_000);
    room.end();
    room.run(1, "Pay", json!({"number": 1, "pay_with": "provider"}));
    let payment_id = room.provider_jobs()[0].1.payment_id();
    room.finish_provider_job("Watch", TaskResult::Paid);
    let dispute = |state| {
        let (reference, money) = ("d-1".to_owned(), money(12_975));
        let disputes = vec![ProviderDispute {
            reference,
            money,
            state,
        }];
        TaskResult::Reviewed(Reversals {
            disputes,
            ..Reversals::default()
        })
    };
    room.run(MANAGER, "Review", json!({"payment_id": payment_id}));
    room.finish_provider_job("Review", dispute(DisputeState::Open));
    room.run(MANAGER, "Credit", json!({"number": 1}));
    room.finish_provider_job("Refund", TaskResult::Declined);
    room.finish_provider_job("Review", dispute(DisputeState::Open));
    wait(&mut room.grid, DAY_MS);
    room.finish_provider_job("Review", dispute(DisputeState::Lost));
    assert_eq!(room.reputation(1)["counts"]["disputed"], 1);
    assert_eq!(
        (room.balance(1), room.ledger_sum(Account::Owed)),
        (5_000, 0)
    );
    assert_eq!(
        room.ledger_sum(Account::Cash),
        -105_000,
        "only the wallets' top-ups remain"
    );
    room.check_settled();
}

#[test]
fn a_defaulting_buyer_loses_lot_and_deposit_and_may_object_to_the_mark() {
    let mut room = Room::new(&json!({"least_reputation": {"paid": 1}}), &[json!({})]);
    for (who, minor) in [(3, 10_000), (2, 20_000), (1, 30_000)] {
        room.register_funded(who, 50_000);
        room.bid(who, 1, minor);
    }
    room.end();
    for reminders in 1..=2 {
        wait(&mut room.grid, 7 * DAY_MS / 2);
        assert_eq!(room.invoice(1)["invoice"]["reminders"], reminders);
    }
    wait(&mut room.grid, 7 * DAY_MS / 2);
    let note = room.invoice(2)["invoice"].clone();
    assert_eq!(
        (&note["corrects"], &note["reason"]),
        (&json!(1), &json!("unpaid"))
    );
    assert_eq!(
        (room.balance(1), room.ledger_sum(Account::Fees)),
        (45_000, 5_000)
    );

    let accept = json!({"lot": 1, "billing": billing("Cem")});
    assert_eq!(
        room.try_run(3, "AnswerOffer", accept.clone()),
        Err("not_found")
    );
    wait(&mut room.grid, 2 * DAY_MS);
    assert_eq!(
        room.try_run(2, "AnswerOffer", accept.clone()),
        Err("not_found")
    );
    assert_eq!(
        room.run(3, "AnswerOffer", accept)["price"]["amount"],
        "100.00"
    );
    room.run(3, "Pay", json!({"number": 3}));
    assert_eq!(room.balance(SELLER), 8_810);
    room.check_settled();

    let mark = room.reputation(1)["marks"][0].clone();
    assert_eq!(
        (&mark["deed"]["kind"], &mark["deed"]["number"]),
        (&json!("unpaid"), &json!(1))
    );
    let object =
        json!({"Reputation": {"Object": {"mark_id": mark["mark_id"], "ground": "not_me"}}});
    let object: domains::Command = serde_json::from_value(object).expect("a command");
    assert!(room.grid.submit(user(2), object.clone()).is_err());
    room.grid.submit(user(1), object.clone()).expect("objected");
    assert!(room.grid.submit(user(1), object).is_err());
    wait(&mut room.grid, 29 * DAY_MS);
    let waiting = app_rules::auctions::reputation::Query::Objections {};
    assert_eq!(
        payload(&room.grid.query(user(1), waiting.into()))["counts"]["unpaid"],
        1
    );
    wait(&mut room.grid, DAY_MS);
    assert_eq!(room.reputation(1)["counts"]["unpaid"], 0);
    wait(&mut room.grid, 700 * DAY_MS);
    assert_eq!(room.reputation(1)["marks"], json!([]));
}

#[test]
fn an_invoice_changes_only_by_credit_notes_and_keeps_an_erased_buyer_until_retention_ends() {
    let mut room = Room::new(
        &json!({"keep_years": 2}),
        &[json!({"shipping": money(1_000)}), json!({})],
    );
    start_session(&mut room.grid, user(1), SESSION);
    room.register_funded(1, 50_000);
    room.register_funded(2, 5_000);
    room.bid(1, 1, 10_000);
    room.bid(1, 2, 10_000);
    room.end();
    assert!(room.snapshot_has("Bidder 1") && !room.snapshot_has("Bidder 2"));
    let first = room.invoice(1)["invoice"].clone();
    let corrected = room.run(1, "Correct", json!({"number": 1, "handover": "shipping"}));
    let (old, new) = (
        room.invoice(1)["invoice"].clone(),
        room.invoice(3)["invoice"].clone(),
    );
    assert_eq!(
        (&corrected["number"], &old["state"]),
        (&json!(3), &json!("credited"))
    );
    assert_eq!(
        (&old["lines"], &new["due_at"]),
        (&first["lines"], &first["due_at"])
    );
    assert_eq!(new["total"]["amount"], "271.40");
    room.run(1, "Pay", json!({"number": 3}));

    room.grid
        .transfer(user(SELLER), user(2), 10_000)
        .expect("sent");
    let credit = json!({"number": 3, "lots": [2]});
    assert_eq!(
        room.try_run(HOST, "Credit", credit.clone()),
        Err("forbidden")
    );
    room.run(MANAGER, "Credit", credit.clone());
    assert_eq!(room.try_run(MANAGER, "Credit", credit), Err("bad_request"));
    assert_eq!(
        (room.balance(1), room.balance(SELLER)),
        (50_000 - 14_165, 0)
    );
    assert_eq!(room.ledger_sum(Account::Owed), -1_190);
    room.check_settled();

    let manager = Actor::new(user(MANAGER), true);
    let erase = ForgetPerson {
        user: Some(user(1)),
    };
    room.grid.submit_as(manager, erase.into()).expect("erased");
    wait(&mut room.grid, 1_090 * DAY_MS);
    assert_eq!(room.invoice(3)["billing"]["name"], "Bidder 1");
    wait(&mut room.grid, 10 * DAY_MS);
    assert!(!room.snapshot_has("Bidder 1"));
}

#[test]
fn the_promoter_pays_a_promotion_only_if_the_bid_wins_and_is_paid() {
    let promoter =
        json!({"every_s": 60, "one_in": 1, "most": money(15_000), "budget": money(25_000)});
    let silent = json!({"closing": "silent"});
    let mut room = Room::new(
        &json!({"promoter": promoter}),
        &[silent.clone(), silent.clone(), silent],
    );
    (1..=2).for_each(|who| room.register_funded(who, 90_000));
    room.bid(2, 1, 19_000);
    room.bid(1, 1, 10_000);
    room.bid(2, 2, 15_000);
    wait(&mut room.grid, 120_000);
    room.bid(1, 3, 10_000);
    room.end();
    let prices = [1, 2, 3]
        .map(|lot| room.query(1, "Lot", json!({"lot": lot}))["now"]["price"]["amount"].clone());
    assert_eq!(
        prices,
        ["200.00", "300.00", "100.00"],
        "the budget is used up"
    );
    assert_eq!(room.balance(HOST), 75_000);
    room.run(1, "Pay", json!({"number": 1}));
    room.run(HOST, "Credit", json!({"number": 2}));
    assert_eq!(
        (room.balance(HOST), room.balance(1)),
        (90_000, 90_000 - 2 * 12_975)
    );
    assert_eq!(room.balance(SELLER), 3 * 8_810);
    room.check_settled();
}

#[test]
fn a_lot_is_extended_if_its_partition_had_no_leader_in_its_last_second() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    room.register_funded(1, 5_000);
    room.grid.now = 2 * HOUR_MS - 1_000;
    room.deliver_all();
    room.grid.now = 2 * HOUR_MS + 100;
    room.bid(1, 1, 10_000);
    let lot = room.query(1, "Lot", json!({"lot": 1}));
    assert_eq!(lot["steps"][1]["event"], "ended_late");
    assert_eq!(lot["now"]["ends_at"], "1970-01-01T02:00:30.101Z");
}

#[test]
fn invalid_commands_are_rejected_with_their_error_codes() {
    let mut room = Room::new(&json!({"staff": [user(9)]}), &[json!({})]);
    room.register_funded(1, 5_000);
    room.register_funded(SELLER, 5_000);
    room.register_funded(2, 4_999);
    let bid = |minor| json!({"lot": 1, "maximum": money(minor)});
    let dollars = json!({"amount": "500.00", "currency": "USD"});
    let lot = |title: &str, start| json!({"lots": [{"label": "1", "title": title, "start": money(start)}]});
    room.run(1, "Bid", bid(20_000));
    let cases = [
        (1, "Bid", bid(1_000_000_000_000_000), "bad_request"),
        (
            1,
            "Bid",
            json!({"lot": 1, "maximum": dollars}),
            "bad_request",
        ),
        (
            1,
            "Bid",
            json!({"lot": 0, "maximum": money(1)}),
            "not_found",
        ),
        (2, "Bid", bid(30_000), "paddle_needed"),
        (SELLER, "Bid", bid(30_000), "own_lot"),
        (9, "Enrol", json!({"billing": billing("Staff")}), "own_lot"),
        (
            3,
            "Enrol",
            json!({"billing": billing("a\0b")}),
            "bad_request",
        ),
        (
            2,
            "WithdrawBid",
            json!({"lot": 1, "paddle": 1}),
            "forbidden",
        ),
        (
            1,
            "RunLot",
            json!({"lot": 1, "act": "withdraw"}),
            "forbidden",
        ),
        (9, "SetLimit", json!({"paddle": 0}), "not_found"),
        (9, "SetLots", lot("Vase", 1), "bad_request"),
        (9, "SetLots", lot(&"x".repeat(301), 10_000), "bad_request"),
        (1, "Pay", json!({"number": u32::MAX}), "not_found"),
    ];
    for (who, variant, fields, code) in cases {
        assert_eq!(
            room.try_run(who, variant, fields.clone()),
            Err(code),
            "{variant} {fields}"
        );
    }
    room.run(9, "Cancel", json!({}));
    assert_eq!(
        room.query(1, "Lot", json!({"lot": 1}))["now"]["state"],
        "withdrawn"
    );
    room.check_settled();
}

impl Room {
    /// Sends a command, finishes a provider job, delivers messages or fires timers.
    fn random_action(&mut self, dice: &mut Dice) {
        let (who, lot) = (u128::from(dice.roll(4)) + 1, dice.roll(4) + 1);
        let method = ["wallet", "provider"][dice.roll(2) as usize];
        let count = self.query(HOST, "Invoices", json!({}))["total"].as_u64();
        let number = count.unwrap_or(0).saturating_sub(dice.roll(5));
        let buyer = self.invoice(number as u32)["invoice"]["buyer"].clone();
        let buyer = serde_json::from_value(buyer).map_or(who, |UserId(id)| id.as_u128() - 1);
        let _ = match dice.roll(16) {
            0 | 1 => self.try_run(
                who,
                "Enrol",
                json!({"billing": billing("A"), "deposit_with": method, "agrees_to_promoter": true}),
            ),
            2..=4 => self.try_run(
                who,
                "Bid",
                json!({"lot": lot, "amount": money(10_000 + 1_000 * dice.roll(20) as i64)}),
            ),
            5 | 6 => self.try_run(buyer, "Pay", json!({"number": number, "pay_with": method})),
            7 | 9 => match dice.roll(5) {
                0 | 4 => self.try_run(MANAGER, "Credit", json!({"number": number, "lots": [lot]})),
                1 => self.try_run(
                    buyer,
                    "Correct",
                    json!({"number": number, "handover": "shipping"}),
                ),
                2 => self.try_run(
                    HOST,
                    "RunLot",
                    json!({"lot": lot + dice.roll(9), "act": "withdraw"}),
                ),
                _ => self.try_run(who, "WithdrawBid", json!({"lot": lot})),
            },
            8 => self.try_run(
                who,
                "AnswerOffer",
                json!({"lot": lot, "billing": billing("B")}),
            ),
            10..=12 => return self.finish_random_job(dice, false),
            13 | 14 => {
                let [from, to] = [0; 2].map(|_| PartitionId(dice.roll(3) as u32));
                self.grid.deliver_batch(from, to, 1 + dice.roll(4) as usize);
                return self.grid.acknowledge(to, from);
            }
            _ => return self.deliver_all(),
        };
    }

    fn random_staff_command(&mut self, dice: &mut Dice) {
        let count = self.query(HOST, "Invoices", json!({}))["total"].as_u64();
        let number = count.unwrap_or(0).saturating_sub(dice.roll(5));
        let due = self.invoice(number as u32)["invoice"]["due"].clone();
        let (lot, code) = (dice.roll(4) + 1, ["C1", "C2"][dice.roll(2) as usize]);
        let partial = json!(money(1 + dice.roll(9_000) as i64));
        let payment = |amount: &Value, is_refund| json!({"number": number, "amount": amount, "method": "cash", "is_refund": is_refund});
        let to_paddle = json!({"lot": lot, "paddle": dice.roll(4) + 1, "billing": billing("D"), "reason": "Agreed"});
        let (command, fields) = match dice.roll(18) {
            0 if due.is_object() => ("RecordPayment", payment(&due, false)),
            0 | 1 => ("RecordPayment", payment(&partial, false)),
            2 => ("RecordPayment", payment(&partial, true)),
            3 | 4 => ("UseDeposit", json!({"number": number})),
            5 => (
                "Correct",
                json!({"number": number, "billing": billing(code)}),
            ),
            6 => (
                "SetExemption",
                json!({"paddle": lot, "exemption": (code == "C1").then_some("export")}),
            ),
            7 => (
                "EditLots",
                json!({"lots": [{"label": lot.to_string(), "consignor": code}], "confirm": true}),
            ),
            8 => ("IssueStatements", json!({"codes": [code]})),
            9 => (
                "MarkSellersPaid",
                json!({"payouts": [{"code": code, "amount": partial}]}),
            ),
            10 => ("Offer", json!({"lot": lot})),
            11 => ("ChangeBuyer", to_paddle),
            12 => ("SellLot", to_paddle),
            13 => ("InvoicePaddle", json!({"paddle": lot})),
            14 | 15 => {
                let mut fields = payment(&partial, dice.roll(3) == 0);
                fields["is_reversal"] = json!(true);
                ("RecordPayment", fields)
            }
            16 => ("UseDeposit", json!({"number": number, "is_reversal": true})),
            _ => (
                "RunLot",
                json!({"lot": lot, "act": (["hold_back", "release"][dice.roll(2) as usize])}),
            ),
        };
        let _ = self.try_run([HOST, MANAGER][dice.roll(2) as usize], command, fields);
    }

    /// Credits the invoices that wait for the staff, and sends back the recorded payments that are due.
    fn close_the_books(&mut self) {
        for number in 1..=self.query(HOST, "Invoices", json!({}))["total"]
            .as_u64()
            .expect("a count") as u32
        {
            if self.invoice(number)["invoice"]["state"] == "open" {
                self.run(HOST, "Credit", json!({"number": number}));
            }
            let amount = self.invoice(number)["invoice"]["refund_due"].clone();
            if amount.is_object() {
                self.run(HOST, "RecordPayment", json!({"number": number, "amount": amount, "method": "cash", "is_refund": true}));
            }
        }
    }

    fn finish_random_job(&mut self, dice: &mut Dice, is_final: bool) {
        use TaskResult::{Declined, Held, Lapsed, Left, NoFunds, Paid, Promised, WithBank};
        let mut tasks = self.provider_jobs();
        if tasks.is_empty() {
            return;
        }
        let task = tasks.swap_remove(dice.roll(tasks.len() as u64) as usize);
        let outcomes = match task.1 {
            payment::Task::Watch { .. } => vec![Paid, Lapsed, Held, Held, Left, Promised, Declined],
            payment::Task::Refund { .. } => vec![Paid, Declined, WithBank, NoFunds],
            payment::Task::Review { .. } => {
                vec![TaskResult::Reviewed(Reversals::default()), Declined]
            }
            payment::Task::Release { .. } => vec![Lapsed, Lapsed, Lapsed, Paid],
            _ => vec![Paid, Lapsed],
        };
        let count = if is_final { 2 } else { outcomes.len() as u64 };
        self.answer_job(&task, outcomes[dice.roll(count) as usize].clone());
    }
}

#[test]
fn random_command_sequences_end_with_all_money_settled() {
    let seeds =
        std::env::var("GRID_SALE_SEEDS").map_or(30, |seeds| seeds.parse().expect("a number"));
    let mut seen = std::collections::BTreeSet::new();
    for seed in 0..seeds {
        let mut dice = Dice(seed);
        let promoter =
            json!({"every_s": 600, "one_in": 2, "most": money(20_000), "budget": money(50_000)});
        let lots = ["timed", "silent", "timed", "silent"]
            .map(|closing| json!({"closing": closing, "shipping": money(700)}));
        // Every other seed has staff commands, a lot that passes, and a deposit that may cover an invoice.
        let has_office = seed % 2 == 1;
        let deposit = money(if seed % 4 == 1 { 19_000 } else { 5_000 });
        let mut room = Room::new(&json!({"promoter": promoter, "deposit": deposit}), &lots);
        if has_office {
            room.edit(json!({"label": "3", "reserve": money(28_000)}))
                .expect("no bids");
        }
        (1..=3).for_each(|who| room.grid.pay_in(user(who), 20_000 * who as i64));
        let paid_in = room.ledger_sum(Account::Cash);
        for round in 0..12 {
            for _ in 0..if round < 2 { 45 } else { 12 } {
                room.random_action(&mut dice);
                if has_office && dice.roll(if round < 2 { 3 } else { 1 }) == 0 {
                    room.random_staff_command(&mut dice);
                }
            }
            if round == 1 {
                room.reach_first_end();
            }
            room.grid.now = match round {
                0 => HOUR_MS,
                1 => room.grid.now,
                _ => room.grid.now + 2 * DAY_MS,
            };
        }
        for round in 0..16 {
            if round == 12 {
                room.close_the_books();
            }
            while !room.provider_jobs().is_empty() {
                room.finish_random_job(&mut dice, true);
            }
            room.grid.now += 7 * DAY_MS;
            room.deliver_all();
        }
        println!("seed {seed}");
        room.check_settled();
        let backing = -room.ledger_sum(Account::Cash) - room.ledger_sum(Account::Owed);
        assert!(
            room.ledger_sum(Account::Available) <= backing,
            "a recorded payment has reached a wallet"
        );
        assert_eq!(paid_in - room.ledger_sum(Account::Cash), room.cash.into());
        seen.extend(
            room.grid
                .postings
                .iter()
                .flatten()
                .map(|(_, posted)| codec::encode(&posted.movement).expect("encodes")),
        );
    }
    assert_eq!(seen.len(), 12, "a top-up, and each movement of sales");
}
