//! Auctions and sales with lots at their limits.

use app_rules::accounts::follow::Follow;
use app_rules::auctions::auction::{
    self, IncrementStep, ItemChoice, NewAuction, NewItem, WithdrawalPolicy,
};
use app_rules::{AuctionId, Command, Currency, ItemId, Moment};
use grid_core::Timestamp;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::bench::Sender::{Buyer, Staff};
use crate::bench::{Bench, HOST, actor, domain_command, euros, issued, user};

const ENDS_MS: u64 = 7_200_000;
const SALE: Uuid = user(1 << 50).0;

pub(crate) fn single(bench: &mut Bench) {
    let (auction_id, label) = (AuctionId(SALE), "an auction with 1,000,000 bids");
    let item = NewItem {
        item_id: ItemId(grid_core::Slot::of(SALE).mint(1)),
        name: "Vase".to_owned(),
        description: String::new(),
        category: "china".to_owned(),
        images: Vec::new(),
    };
    let auction = NewAuction {
        auction_id,
        item: ItemChoice::New(item),
        title: "Vase".to_owned(),
        category: "china".to_owned(),
        currency: Currency::from_code("EUR").expect("known"),
        starting_price: 1,
        reserve_price: None,
        increments: vec![IncrementStep {
            from_price: 0,
            increment: 1,
        }],
        start_time: Timestamp::from_millis(bench.now_ms),
        end_time: Timestamp::from_millis(ENDS_MS),
        soft_close: None,
        withdrawal: WithdrawalPolicy::WhileOpen,
    };
    let (host, auction) = (user(HOST), Box::new(auction));
    bench.set_up([Command::Auction(auction::Command::CreateAuction {
        host,
        auction,
    })]);
    let bid = |amount: i64| {
        let bidder = user(1 + amount as u128 % 100_000);
        Command::Auction(auction::Command::PlaceBid {
            auction_id,
            bidder,
            amount,
        })
    };
    bench.set_up((1..1_000_000).map(bid));
    let follow = Follow {
        auction_id: Some(auction_id),
        ..Follow::default()
    };
    bench.set_up((1..=100_000).map(|follower| issued(follower, follow)));
    bench.measure(Buyer, &format!("bid in {label}"), bid(1_000_000));
    bench.report_size(&format!("{label} and 100,000 followers"), SALE);
    let close = Command::Auction(auction::Command::Close {
        auction_id,
        by: actor(HOST),
    });
    bench.measure(
        Staff,
        &format!("close {label} and 100,000 followers"),
        close,
    );
    bench.wait_until("notify 100,000 followers", bench.now_ms + 10_000);
    bench.archive_and_restore(label, SALE);
}

fn sale_command(by: u128, name: &str, mut fields: Value) -> Command {
    fields["sale_id"] = json!(SALE);
    domain_command(by, ("Saleroom", name), &fields)
}

fn address(name: &str) -> Value {
    json!({"name": format!("{name:n<300}"), "address": "a".repeat(500), "tax_id": "t".repeat(40)})
}

fn register(bidder: u128) -> Command {
    let reputation = json!({"paid": 0, "unpaid": 0, "withdrawn": 0, "disputed": 0});
    let sent = json!({"sale_id": SALE, "billing": address("Ann")});
    domain_command(
        bidder,
        ("Saleroom", "Enrol"),
        &json!({"sent": sent, "reputation": reputation}),
    )
}

fn open_sale(bench: &mut Bench, lots: u32, closing: &str) {
    let terms = json!({
        "title": "Sale", "currency": "EUR", "first_end": Moment(Timestamp::from_millis(ENDS_MS)), "pace_s": 0, "extension_s": 0,
        "issuer": address("House"), "steps": [{"from": euros(0), "step": euros(1)}],
    });
    bench.set_up([sale_command(
        HOST,
        "Create",
        json!({"terms": terms, "seed": vec![7; 32]}),
    )]);
    let description: String = (0..1_600).map(|word| format!("w{word:04} ")).collect();
    let lot = |label: u32| {
        json!({"label": label.to_string(), "title": "T".repeat(300), "description": description, "condition": "c".repeat(2_000),
               "start": euros(1), "closing": closing, "seller": user(1 << 30 | u128::from(label))})
    };
    for first in (1..=lots).step_by(100) {
        let lots: Vec<_> = (first..=lots).take(100).map(lot).collect();
        bench.measure(
            Staff,
            "add 100 lots with the longest texts",
            sale_command(HOST, "SetLots", json!({"lots": lots})),
        );
    }
    bench.measure(
        Staff,
        "publish a sale of 5,000 lots",
        sale_command(HOST, "Publish", json!({})),
    );
}

/// One buyer wins 4,800 lots, and another the 200 whose invoice a buyer may still correct.
pub(crate) fn invoices(bench: &mut Bench) {
    open_sale(bench, 5_000, "timed");
    bench.report_size("5,000 lots with the longest texts", SALE);
    bench.set_up([register(1), register(2)]);
    let bid = |lot| {
        sale_command(
            if lot <= 200 { 2 } else { 1 },
            "Bid",
            json!({"lot": lot, "amount": euros(10)}),
        )
    };
    bench.set_up((1..=5_000).map(bid));
    bench.wait_until(
        "end 5,000 lots at once and write their invoices",
        ENDS_MS + 1_000,
    );
    let correct = |by, number| {
        sale_command(
            by,
            "Correct",
            json!({"number": number, "billing": address("Ben")}),
        )
    };
    bench.attempt(
        Buyer,
        "ask to correct an invoice of 4,800 lots",
        correct(1, 1),
    );
    bench.measure(Staff, "correct an invoice of 4,800 lots", correct(HOST, 1));
    bench.measure(Buyer, "correct an invoice of 200 lots", correct(2, 2));
    let pay = sale_command(1, "Pay", json!({"number": 4, "pay_with": "provider"}));
    bench.measure(Buyer, "pay an invoice of 4,800 lots", pay);
    bench.pay("the payment of 4,800 lots of as many sellers arrives");
    let credit = sale_command(
        HOST,
        "Credit",
        json!({"number": 4, "lots": (201..=5_000).collect::<Vec<_>>()}),
    );
    bench.measure(Staff, "credit a paid invoice of 4,800 lots", credit);
}

/// 100,000 paddles bid for one lot, which 500,000 users watch.
pub(crate) fn crowded_lot(bench: &mut Bench, closing: &str) {
    open_sale(bench, 1, closing);
    bench.set_up((2..=100_000).map(register));
    bench.measure(
        Buyer,
        "register in a sale with 100,000 paddles",
        register(1),
    );
    bench.report_size("100,000 paddles with the longest addresses", SALE);
    bench.set_up((1..=500_000).map(|watcher| sale_command(watcher, "Watch", json!({"lot": 1}))));
    let bid = |bidder| sale_command(bidder, "Bid", json!({"lot": 1, "amount": euros(bidder)}));
    let withdraw = |bidder| sale_command(bidder, "WithdrawBid", json!({"lot": 1}));
    bench.set_up((1..=10_000).map(bid));
    bench.measure(
        Buyer,
        &format!("withdraw a bid, {closing} lot with 10,000 bidders"),
        withdraw(10_000),
    );
    bench.set_up((10_000..=50_000).map(bid));
    bench.attempt(
        Buyer,
        &format!("withdraw a bid, {closing} lot with 50,000 bidders"),
        withdraw(50_000),
    );
    bench.set_up((50_001..100_000).map(bid));
    bench.measure(
        Buyer,
        &format!("bid, {closing} lot with 100,000 bidders"),
        bid(100_000),
    );
    let label = format!("withdraw a bid, {closing} lot with 100,000 bidders");
    let reply = bench.attempt(Buyer, &label, withdraw(100_000));
    assert!(
        format!("{reply:?}").contains("too many bidders"),
        "{label}: {reply:?}"
    );
    let removal = sale_command(HOST, "WithdrawBid", json!({"lot": 1, "paddle": 99_998}));
    bench.measure(
        Staff,
        &format!("remove a bid, {closing} lot with 100,000 bidders"),
        removal,
    );
    bench.measure(
        Staff,
        "cancel a sale with 100,000 paddles",
        sale_command(HOST, "Cancel", json!({})),
    );
    bench.wait_until("end a sale with 100,000 paddles", bench.now_ms + 1_000);
}
