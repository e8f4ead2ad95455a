//! A random live sale is clerked twice: cleanly, and with mistakes and their corrections. Both must end with the same buyers,
//! prices, balances and sellers' statements.
//!
//! `TEST_SEED` is the first seed, and `TEST_FULL=1` runs more of them, and checks the invariants after every entry.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::payments::wallet::Account;
use serde_json::{Value, json};

use super::live::live_sale;
use super::room::{HOST, MANAGER, Room, SELLER, cents, is_full_run};
use crate::declared::stored::Dice;
use crate::declared::test_grid::{money, user};

const LOTS: u32 = 6;
/// The users, who pay from their wallets, have the first three. The visitors pay cash.
const PADDLES: [u32; 5] = [1, 2, 3, 101, 102];
/// The paddle of unidentified floor bids.
const FLOOR: u32 = 4;

/// A bid at the ask.
#[derive(Clone, Copy, Debug)]
enum Bid {
    Floor,
    Phone(u32),
    Online(u32),
}

/// The true bidding on a lot, which both clerks should record.
#[derive(Debug)]
struct Lot {
    number: u32,
    about: Value,
    /// Paddles and their absentee maximums.
    maximums: Vec<(u32, i64)>,
    bids: Vec<Bid>,
    /// The buyer if a floor bid wins.
    floor_buyer: u32,
    may_sell_below_reserve: bool,
}

/// A lot's buyer and hammer price, if it is sold.
type Outcome = Option<(u32, i64)>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClerkError {
    WrongPaddle,
    /// The clerk enters a last bid that no bidder made.
    PhantomBid,
    /// The hammer falls after only this many bids.
    EarlyHammer(usize),
}

/// When a wrong result is noticed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Noticed {
    AtOnce,
    AfterNextLot,
    AfterInvoice,
    AfterPayment,
    AfterPayout,
}

pub(super) fn pick<T: Copy>(dice: &mut Dice, all: &[T]) -> T {
    all[dice.roll(all.len() as u64) as usize]
}

/// A multiple of 5.00. All rates apply to it without rounding, so the way in which lots are spread over invoices moves no cent.
fn amount_up_to(dice: &mut Dice, euros: u64) -> i64 {
    500 * dice.roll(euros / 5) as i64
}

fn random_lot(dice: &mut Dice, number: u32) -> Lot {
    let mut about = match dice.roll(3) {
        0 => json!({}),
        code => json!({"consignor": format!("C{code}"), "seller": null}),
    };
    about["reserve"] = json!((dice.roll(3) == 0).then(|| money(11_000 + amount_up_to(dice, 100))));
    let maximums =
        (0..dice.roll(3)).map(|_| (pick(dice, &PADDLES), 10_000 + amount_up_to(dice, 120)));
    let maximums = maximums.collect();
    let bids = (0..dice.roll(8)).map(|_| match dice.roll(4) {
        0 => Bid::Phone(pick(dice, &PADDLES)),
        1 => Bid::Online(pick(dice, &PADDLES[..3])),
        _ => Bid::Floor,
    });
    Lot {
        number,
        about,
        maximums,
        bids: bids.collect(),
        floor_buyer: pick(dice, &PADDLES),
        may_sell_below_reserve: dice.roll(3) == 0,
    }
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn number(value: &Value) -> u32 {
    value.as_u64().expect("a number") as u32
}

/// The steps that both runs share.
impl Room {
    fn with_lots(lots: &[Lot]) -> Self {
        let terms = json!({"premium": [{"from": money(0), "percent": "20"}], "tax": "20"});
        let catalogue: Vec<_> = lots.iter().map(|lot| lot.about.clone()).collect();
        let mut room = live_sale(&terms, &catalogue);
        room.grid.is_checked = is_full_run();
        PADDLES[3..]
            .iter()
            .for_each(|paddle| room.add_desk_bidder(*paddle));
        room
    }

    /// A maximum below the ask is rejected in both runs, as is a bid of the leader.
    fn leave_maximums(&mut self, lot: &Lot) {
        for &(paddle, maximum) in &lot.maximums {
            let fields = json!({"lot": lot.number, "paddle": paddle, "maximum": money(maximum)});
            let _ = self.try_run(HOST, "EnterWrittenBid", fields);
        }
    }

    fn take_bid(&mut self, lot: &Lot, bid: Bid) {
        match bid {
            Bid::Floor => drop(self.act("floor_bid")),
            Bid::Phone(paddle) => drop(self.clerk("phone_bid", json!({"paddle": paddle}))),
            Bid::Online(paddle) => drop(self.bid_online(paddle.into(), lot.number, 10_000_000)),
        }
    }

    /// Sells or passes the lot, and returns whether it named the floor's buyer.
    fn hammer(&mut self, lot: &Lot, floor_buyer: u32) -> bool {
        let now = self.lot_status(lot.number);
        let below_reserve = now["reserve_met"] == false;
        if now["leader"].is_null() || (below_reserve && !lot.may_sell_below_reserve) {
            self.act("pass");
            return false;
        }
        let paddle = (now["leader"] == FLOOR).then_some(floor_buyer);
        let fields = json!({"paddle": paddle, "reason": below_reserve.then_some("Close enough")});
        self.clerk("sell", fields).expect("sold");
        paddle.is_some()
    }

    fn outcome(&mut self, lot: u32) -> Outcome {
        let now = self.lot_status(lot);
        (now["state"] == "sold").then(|| (number(&now["leader"]), cents(&now["price"])))
    }

    fn invoice_pages(&mut self) -> Vec<Value> {
        let total = number(&self.query(HOST, "Invoices", json!({}))["total"]);
        (1..=total).map(|number| self.invoice(number)).collect()
    }

    /// Pays every open invoice, and hands back the cash that is due.
    fn take_payments(&mut self) {
        self.check_refunds_are_set_off();
        for page in self.invoice_pages() {
            let invoice = &page["invoice"];
            let cash = |field: &str| json!({"number": invoice["number"], "amount": invoice[field], "method": "cash", "is_refund": field != "due"});
            match number(&invoice["paddle"]) {
                _ if invoice["refund_due"].is_object() => {
                    self.run(HOST, "RecordPayment", cash("refund_due"))
                }
                _ if invoice["state"] != "open" => continue,
                paddle @ ..FLOOR => {
                    self.run(paddle.into(), "Pay", json!({"number": invoice["number"]}))
                }
                _ => self.run(HOST, "RecordPayment", cash("due")),
            };
        }
    }

    fn consignors(&mut self) -> Vec<Value> {
        list(&self.query(HOST, "Consignors", json!({}))["consignors"]).to_vec()
    }

    /// Issues the statements, pays their balances, and collects debts.
    fn pay_sellers(&mut self) {
        for place in 0..self.consignors().len() {
            let code = self.consignors()[place]["code"].take();
            self.run(HOST, "IssueStatements", json!({"codes": [code]}));
            let due = cents(&self.consignors()[place]["due"]);
            if due != 0 {
                let payouts = json!([{"code": code, "amount": money(due.abs())}]);
                self.run(
                    HOST,
                    "MarkSellersPaid",
                    json!({"payouts": payouts, "is_repayment": due < 0}),
                );
            }
        }
    }

    /// Every sum of money that the sale has moved, by its description. Sums of zero are left out.
    fn money_totals(&mut self) -> BTreeMap<String, i64> {
        let mut sums = BTreeMap::<String, i64>::new();
        let mut add = |name: String, minor| *sums.entry(name).or_default() += minor;
        for who in [1, 2, 3, HOST, SELLER] {
            add(format!("wallet of {}", user(who)), self.balance(who));
        }
        for account in [
            Account::Bank,
            Account::Payable,
            Account::Fees,
            Account::Tax,
            Account::Owed,
        ] {
            add(format!("{account:?}"), self.ledger_sum(account) as i64);
        }
        for page in self.invoice_pages() {
            for payment in list(&page["payments"]) {
                add(
                    format!("cash of paddle {}", page["invoice"]["paddle"]),
                    cents(&payment["amount"]),
                );
            }
        }
        for consignor in self.consignors() {
            let code = &consignor["code"];
            for payout in list(&consignor["payouts"]) {
                add(format!("payouts to {code}"), cents(&payout["amount"]));
            }
            for number in list(&consignor["statements"]) {
                let statement =
                    self.query(HOST, "Statement", json!({"number": number}))["statement"].take();
                add(
                    format!("statements of {code}"),
                    cents(&statement["proceeds"]),
                );
                for line in list(&statement["lines"]) {
                    let settled = &line["settlement"];
                    let sign = if settled["is_reversed"] == true {
                        -1
                    } else {
                        1
                    };
                    for part in ["hammer", "commission", "commission_tax", "proceeds"] {
                        add(
                            format!("{part} of lot {} for {code}", settled["lot"]),
                            sign * cents(&settled[part]),
                        );
                    }
                }
            }
        }
        self.grid.is_checked = true;
        self.deliver_all();
        self.check_settled();
        sums.retain(|_, minor| *minor != 0);
        sums
    }
}

fn clerk_cleanly(lots: &[Lot]) -> Room {
    let mut room = Room::with_lots(lots);
    for lot in lots {
        room.leave_maximums(lot);
        room.act("open");
        lot.bids.iter().for_each(|bid| room.take_bid(lot, *bid));
        room.hammer(lot, lot.floor_buyer);
    }
    room.act("end_sale");
    room.take_payments();
    room.pay_sellers();
    room
}

/// A wrong result that is not corrected yet.
struct WrongResult<'a> {
    lot: &'a Lot,
    error: ClerkError,
    noticed: Noticed,
    /// The paddle that the hammer gave the floor's bid to.
    named: Option<u32>,
}

struct CarelessClerk<'a> {
    room: Room,
    dice: Dice,
    /// The clean run's outcomes, which the staff learn when a bidder complains.
    expected: &'a [Outcome],
    covered: &'a mut BTreeSet<String>,
}

impl CarelessClerk<'_> {
    fn withdraw(&mut self, lot: &Lot, paddle: u32) {
        self.room.run(
            HOST,
            "WithdrawBid",
            json!({"lot": lot.number, "paddle": paddle}),
        );
    }

    fn check_no_maximum_shows(&mut self, lot: &Lot) {
        let page = self.room.query(77, "Lot", json!({"lot": lot.number}));
        let is_harmless = |step: &Value| {
            step["why"] == "bid" || cents(&step["price"]) <= cents(&page["now"]["price"])
        };
        assert!(list(&page["steps"]).iter().all(is_harmless), "{page}");
    }

    fn too_high(&mut self, lot: &Lot) -> i64 {
        cents(&self.room.lot_status(lot.number)["ask"]) + amount_up_to(&mut self.dice, 150)
    }

    /// Sometimes makes a mistake on the open lot, and corrects it before the next bid.
    fn maybe_mistype(&mut self, lot: &Lot) {
        let (amount, paddle) = (self.too_high(lot), pick(&mut self.dice, &PADDLES));
        let (kind, by_undo) = (self.dice.roll(10), self.dice.roll(2) == 0);
        let (bidder, actions) = match kind {
            0 => (FLOOR, vec![("floor_bid", json!({"amount": money(amount)}))]),
            1 => (
                paddle,
                vec![(
                    "phone_bid",
                    json!({"amount": money(amount), "paddle": paddle}),
                )],
            ),
            2 => (
                FLOOR,
                vec![
                    ("set_ask", json!({"amount": money(amount)})),
                    ("floor_bid", json!({})),
                ],
            ),
            3 => (
                FLOOR,
                vec![
                    ("set_increment", json!({"amount": money(100 * amount)})),
                    ("floor_bid", json!({"amount": money(amount)})),
                ],
            ),
            _ => return,
        };
        for (action, fields) in &actions {
            match self.room.clerk(action, fields.clone()) {
                Err("leading_already") => return,
                done => drop(done.expect(action)),
            }
        }
        if by_undo {
            for _ in &actions {
                self.room.act("undo");
            }
        } else {
            self.withdraw(lot, bidder);
            self.room.act("set_increment");
        }
        self.check_no_maximum_shows(lot);
        self.covered
            .insert(format!("{}, undone: {by_undo}", actions[0].0));
    }

    fn open(&mut self, lot: &Lot) {
        self.room.leave_maximums(lot);
        if lot.maximums.is_empty() && self.dice.roll(3) == 0 {
            let paddle = pick(&mut self.dice, &PADDLES);
            let fields = json!({"lot": lot.number, "paddle": paddle, "maximum": money(50_000)});
            self.room.run(HOST, "EnterWrittenBid", fields);
            self.withdraw(lot, paddle);
            self.covered
                .insert("written bid on the wrong lot".to_owned());
        }
        assert_eq!(
            self.room.act("open")["lot"],
            lot.number,
            "the ring has lost its place"
        );
    }

    fn conduct<'l>(&mut self, lot: &'l Lot) -> Option<WrongResult<'l>> {
        use Noticed::{AfterInvoice, AfterNextLot, AfterPayment, AfterPayout, AtOnce};

        self.open(lot);
        let early = ClerkError::EarlyHammer(self.dice.roll(lot.bids.len().max(1) as u64) as usize);
        let error = pick(
            &mut self.dice,
            &[
                None,
                Some(ClerkError::WrongPaddle),
                Some(ClerkError::PhantomBid),
                Some(early),
            ],
        );
        let entered = match error {
            Some(ClerkError::EarlyHammer(bids)) => bids,
            _ => lot.bids.len(),
        };
        for bid in &lot.bids[..entered] {
            self.maybe_mistype(lot);
            self.room.take_bid(lot, *bid);
        }
        let Some(error) = error else {
            self.maybe_mistype(lot);
            self.room.hammer(lot, lot.floor_buyer);
            return None;
        };
        if error == ClerkError::PhantomBid {
            let amount = self.too_high(lot);
            self.room.act_with("floor_bid", amount);
        }
        let paddle = pick(&mut self.dice, &PADDLES);
        let named = self.room.hammer(lot, paddle).then_some(paddle);
        let noticed = pick(
            &mut self.dice,
            &[
                AtOnce,
                AfterNextLot,
                AfterInvoice,
                AfterPayment,
                AfterPayout,
            ],
        );
        if let (AfterInvoice | AfterPayment, Some((paddle, _))) =
            (noticed, self.room.outcome(lot.number))
        {
            self.room
                .run(HOST, "InvoicePaddle", json!({"paddle": paddle}));
        }
        if noticed == AfterPayment {
            self.room.take_payments();
        }
        Some(WrongResult {
            lot,
            error,
            noticed,
            named,
        })
    }

    /// Continues the bidding from before the mistake.
    fn repair_in_ring(&mut self, wrong: &WrongResult) {
        let (lot, price) = (
            wrong.lot,
            cents(&self.room.lot_status(wrong.lot.number)["price"]),
        );
        let mut last_floor_bidder = FLOOR;
        if wrong.noticed == Noticed::AtOnce {
            self.room.act("undo");
        } else {
            self.room
                .clerk("reopen", json!({"lot": lot.number}))
                .expect("reopened");
            last_floor_bidder = wrong.named.unwrap_or(FLOOR);
        }
        if wrong.error == ClerkError::PhantomBid {
            self.withdraw(lot, last_floor_bidder);
        } else if last_floor_bidder != FLOOR {
            self.withdraw(lot, last_floor_bidder);
            self.room.act_with("floor_bid", price);
        }
        self.check_no_maximum_shows(lot);
        if let ClerkError::EarlyHammer(entered) = wrong.error {
            lot.bids[entered..]
                .iter()
                .for_each(|bid| self.room.take_bid(lot, *bid));
        }
        self.room.hammer(lot, lot.floor_buyer);
    }

    fn repair(&mut self, wrong: &WrongResult) {
        let lot = wrong.lot.number;
        let (expected, result) = (self.expected[lot as usize - 1], self.room.outcome(lot));
        let charges_it = |invoice: &Value| {
            (invoice["state"] == "open" || invoice["state"] == "paid")
                && list(&invoice["lines"])
                    .iter()
                    .any(|line| line["lot"] == lot)
                && !list(&invoice["credited"]).contains(&json!(lot))
        };
        let mut invoices = self
            .room
            .invoice_pages()
            .into_iter()
            .map(|mut page| page["invoice"].take());
        let invoice = invoices.find(charges_it);
        let may_reopen = invoice.is_none() && wrong.noticed != Noticed::AfterPayout;
        let method = match (expected, result) {
            _ if expected == result => return,
            (Some((paddle, price)), Some((_, charged)))
                if price == charged && (!may_reopen || self.dice.roll(2) == 0) =>
            {
                self.room.run(
                    MANAGER,
                    "ChangeBuyer",
                    json!({"lot": lot, "paddle": paddle}),
                );
                "change_buyer"
            }
            _ if may_reopen => {
                self.repair_in_ring(wrong);
                "in the ring"
            }
            _ => {
                if let Some(invoice) = invoice {
                    self.room.run(
                        MANAGER,
                        "Credit",
                        json!({"number": invoice["number"], "lots": [lot]}),
                    );
                }
                if let Some((paddle, price)) = expected {
                    let fields = json!({"lot": lot, "paddle": paddle, "price": money(price), "reason": "As the video shows"});
                    self.room.run(HOST, "SellLot", fields);
                }
                "sell_lot"
            }
        };
        self.covered
            .insert(format!("{:?}: {method}", wrong.noticed));
    }

    /// Records payments and refunds on the wrong invoices. Sometimes the sellers are paid before that is noticed.
    fn book_wrongly(&mut self) {
        let mut bookings = Vec::new();
        for page in self.room.invoice_pages() {
            let invoice = &page["invoice"];
            if invoice["state"] == "open" {
                let amount = pick(&mut self.dice, &[500, cents(&invoice["due"])]);
                bookings.push(
                    json!({"number": invoice["number"], "amount": money(amount), "method": "cash"}),
                );
            } else if invoice["paid_with"] == "recorded"
                && invoice["state"] == "paid"
                && invoice["refund_due"].is_null()
            {
                bookings.push(json!({"number": invoice["number"], "amount": money(500), "method": "cash", "is_refund": true}));
            }
        }
        bookings.retain(|_| self.dice.roll(2) == 0);
        for fields in &bookings {
            self.room.run(HOST, "RecordPayment", fields.clone());
        }
        if self.dice.roll(2) == 0 {
            self.room.pay_sellers();
        }
        for mut fields in bookings {
            self.covered
                .insert(format!("reversal, of a refund: {}", fields["is_refund"]));
            fields["is_reversal"] = json!(true);
            self.room.run(HOST, "RecordPayment", fields);
        }
    }

    fn run(mut self, lots: &[Lot]) -> Room {
        let (mut after_next_lot, mut after_payout) = (None, Vec::new());
        for lot in lots {
            let due = after_next_lot.take();
            match self.conduct(lot) {
                Some(wrong) if wrong.noticed == Noticed::AtOnce => self.repair(&wrong),
                Some(wrong) if wrong.noticed == Noticed::AfterPayout => after_payout.push(wrong),
                wrong => after_next_lot = wrong,
            }
            due.iter().for_each(|wrong| self.repair(wrong));
        }
        after_next_lot.iter().for_each(|wrong| self.repair(wrong));
        self.room.act("end_sale");
        self.book_wrongly();
        self.room.take_payments();
        self.room.pay_sellers();
        after_payout.iter().for_each(|wrong| self.repair(wrong));
        self.room.take_payments();
        self.room.pay_sellers();
        self.room
    }
}

#[test]
fn a_sale_with_corrected_clerk_errors_ends_as_the_clean_one() {
    let first: u64 = std::env::var("TEST_SEED").map_or(0, |seed| seed.parse().expect("a number"));
    let mut covered = BTreeSet::new();
    for seed in first..first + if is_full_run() { 400 } else { 20 } {
        println!("TEST_SEED={seed}");
        let mut dice = Dice(seed);
        let lots: Vec<_> = (1..=LOTS)
            .map(|number| random_lot(&mut dice, number))
            .collect();
        let outcomes =
            |room: &mut Room| (1..=LOTS).map(|lot| room.outcome(lot)).collect::<Vec<_>>();
        let mut clean = clerk_cleanly(&lots);
        let (room, expected) = (Room::with_lots(&lots), outcomes(&mut clean));
        let clerk = CarelessClerk {
            room,
            dice,
            expected: &expected,
            covered: &mut covered,
        };
        let mut corrected = clerk.run(&lots);
        assert_eq!(outcomes(&mut corrected), expected, "{lots:?}");
        assert_eq!(corrected.money_totals(), clean.money_totals(), "{lots:?}");
    }
    for case in [
        "AtOnce: in the ring",
        "AfterNextLot: in the ring",
        "AfterNextLot: change_buyer",
        "AfterInvoice: change_buyer",
        "AfterInvoice: sell_lot",
        "AfterPayment: change_buyer",
        "AfterPayment: sell_lot",
        "AfterPayout: sell_lot",
        "set_increment, undone: false",
        "reversal, of a refund: true",
    ] {
        assert!(covered.contains(case), "no {case}: {covered:?}");
    }
}
