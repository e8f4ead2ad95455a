//! A sale of the sample lots from the first deposit to the last payment, by random bidders who see only the gateway's replies.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use app_rules::Moment;
use futures_util::{StreamExt as _, stream};
use grid_core::Timestamp;
use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use super::script::{self, BUYERS};
use crate::support::{Grid, person, sample, text, wait_for};

/// In cents: a maximum that no limit has room for, so that it is never spent.
pub(super) const SECRET_MAXIMUM: i64 = 987_654_321;
/// The lots on one page of a query. The whole sale must fit on it.
const PAGE_LOTS: usize = 500;
const CONCURRENCY: usize = 8;
const ACTIONS_PER_LOT: usize = 12;
const SELLERS: u128 = 7;
pub(super) const DEPOSIT: i64 = 20_000;

pub(super) fn host() -> Uuid {
    person(1)
}

pub(super) fn seller(number: u128) -> Uuid {
    person(100 + number % SELLERS)
}

fn bidder(number: usize) -> Uuid {
    person(1_000 + number as u128)
}

pub(super) fn euros(cents: i64) -> Value {
    json!({"amount": format!("{}.{:02}", cents / 100, cents % 100), "currency": "EUR"})
}

pub(super) fn cents(amount: &str) -> i64 {
    amount.replace('.', "").parse().expect("two decimals")
}

pub(super) fn tier(from: i64, percent: &str) -> Value {
    json!({"from": euros(from), "percent": percent})
}

pub(super) fn from_now(time: Duration) -> Moment {
    let then = SystemTime::now() + time;
    let since = then.duration_since(SystemTime::UNIX_EPOCH);
    Moment(Timestamp::from_millis(
        since.expect("after 1970").as_millis() as u64,
    ))
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

pub(super) fn column(rows: &Value, pointer: &str) -> Vec<Value> {
    let values = list(rows).iter().filter_map(|row| row.pointer(pointer));
    values.cloned().collect()
}

async fn for_all<T>(all: impl IntoIterator<Item = T>, each: impl AsyncFn(T)) {
    let all = stream::iter(all);
    all.for_each_concurrent(CONCURRENCY, |one| each(one)).await;
}

/// A lot's separate rates. Nine variants, so that each meets every tax rule.
fn taxes(at: usize) -> Value {
    let rate = |percent, is_included| json!({"percent": percent, "is_included": is_included});
    match at % 9 {
        1 => json!({"hammer_owed_by": "seller"}),
        3 => json!({"premium": rate("19", true), "margin_goods": "antiques"}),
        4 => json!({"hammer": rate("5.5", true), "commission": rate("20", true)}),
        6 => {
            json!({"hammer": rate("8.875", false), "premium": rate("8.875", false), "hammer_owed_by": "seller"})
        }
        7 => json!({"commission": rate("8.875", false)}),
        _ => json!({}),
    }
}

fn catalogue(count: usize) -> Vec<Value> {
    let mut table = csv::Reader::from_path(sample("lots.csv")).expect("the sample");
    let columns = table.headers().expect("names").clone();
    let rows = table.records().take(count).zip(0_usize..);
    let lots = rows.map(|(row, at)| {
        let row = row.expect("a row");
        let field = |name| &row[columns.iter().position(|it| it == name).expect(name)];
        let money = |name| (!field(name).is_empty()).then(|| euros(cents(field(name))));
        let rule = ["premium_only", "standard", "margin", "included"][at % 4];
        json!({
            "label": field("lot"), "title": field("title"), "category": field("category"),
            "start": money("starting_price"), "reserve": money("reserve"),
            "seller": (at % 11 > 0 && at % 3 != 2).then(|| seller(at as u128)),
            "consignor": (at % 3 == 2).then(|| format!("C{}", at % 4)),
            "premium": (at % 8 == 5).then(|| [tier(0, "17.125")]), "fee": (at % 6 == 1).then(|| euros(at as i64 - 1)),
            "taxes": taxes(at),
            "closing": if at % 5 == 0 { "silent" } else { "timed" },
            "shipping": (at % 3 > 0).then(|| euros(695 + 333 * (at as i64 % 7))),
            "tax_rule": rule, "tax": (at % 7 == 0).then_some("7.7"),
        })
    });
    lots.collect()
}

pub(super) struct Crowd<'a> {
    grid: &'a Grid,
    pub(super) sale_id: String,
    /// From the reply to the publication.
    pub(super) seed_hash: String,
    lots: Vec<Value>,
    bidders: usize,
    /// For each lot: the ask in the latest reply, and its bidders.
    known: RefCell<Vec<(i64, Vec<usize>)>>,
    paddles: RefCell<Vec<Value>>,
    random_state: Cell<u64>,
}

impl<'a> Crowd<'a> {
    pub(super) fn new(grid: &'a Grid, lots: usize) -> Self {
        let bidders = lots * 2 / 5;
        let lots = catalogue(lots.min(PAGE_LOTS - script::lots().len()));
        let start = |lot: &Value| (cents(text(&lot["start"]["amount"])), Vec::new());
        Self {
            grid,
            sale_id: String::new(),
            seed_hash: String::new(),
            known: RefCell::new(lots.iter().map(start).collect()),
            paddles: RefCell::new(vec![Value::Null; bidders]),
            lots,
            bidders,
            random_state: Cell::new(32),
        }
    }

    pub(super) fn people(&self) -> Vec<Uuid> {
        let sellers = (0..SELLERS).map(seller);
        let bidders = (0..self.bidders).map(bidder);
        BUYERS
            .into_iter()
            .chain([host()])
            .chain(sellers)
            .chain(bidders)
            .collect()
    }

    pub(super) fn lot_count(&self) -> usize {
        self.lots.len()
    }

    fn below(&self, bound: usize) -> usize {
        let next = self
            .random_state
            .get()
            .wrapping_mul(6_364_136_223_846_793_005);
        self.random_state.set(next.wrapping_add(1));
        (next >> 33) as usize % bound
    }

    /// Returns `None` for a rejected command, which the model must reject too.
    pub(super) async fn try_command(
        &self,
        who: Uuid,
        call: &str,
        mut fields: Value,
    ) -> Option<Value> {
        fields["sale_id"] = json!(self.sale_id);
        let path = format!("/v1/{call}");
        let (status, reply) = self.grid.call(0, Method::POST, &path, who, fields).await;
        assert_ne!(status, 500, "{path}: {reply}");
        (status < 300).then_some(reply)
    }

    pub(super) async fn command(&self, who: Uuid, call: &str, mut fields: Value) -> Value {
        fields["sale_id"] = json!(self.sale_id);
        self.grid.post(&format!("/v1/{call}"), who, fields).await
    }

    pub(super) async fn query(&self, name: &str, more: &str) -> Value {
        self.query_as(host(), name, more).await
    }

    pub(super) async fn query_as(&self, user: Uuid, name: &str, more: &str) -> Value {
        let path = format!("/v1/saleroom/{name}?sale_id={}{more}", self.sale_id);
        self.grid.get(&path, user).await
    }

    pub(super) async fn pay_in(&self) {
        let bidders = (0..self.bidders).map(|at| {
            let cents = [DEPOSIT - 1, 300_000, 150_000, 9_000_000, 9_000_000][at % 5];
            (bidder(at), cents)
        });
        let all: Vec<_> = bidders
            .chain(
                BUYERS
                    .into_iter()
                    .chain([host()])
                    .map(|user| (user, 9_000_000)),
            )
            .collect();
        for_all(all.clone(), async |(who, cents)| {
            let money = json!({"money": euros(cents)});
            self.grid.post("/v1/wallets/top-up", who, money).await;
        })
        .await;
        for (who, _) in all {
            wait_for("the money is in the wallet", async || {
                let wallets = self.grid.get("/v1/wallets", who).await;
                wallets["wallets"][0].is_object().then_some(())
            })
            .await;
        }
    }

    /// The lots are to end in two hours, so that bidders may withdraw, and a slow machine gets the same outcome as a fast one.
    pub(super) async fn publish(&mut self) {
        let terms = json!({
            "title": "Winter sale", "currency": "EUR", "first_end": from_now(Duration::from_secs(7_200)), "pace_s": 1, "extension_s": 2,
            "issuer": {"name": "Hall & Sons", "address": "York", "tax_id": "DE136695976"}, "deposit": euros(DEPOSIT), "limit": euros(400_000),
            "premium": [tier(0, "26.5"), tier(50_000, "21"), tier(200_000, "12.25")], "fee": euros(150),
            "commission_tiers": [tier(0, "12.5"), tier(100_000, "10")], "commission_minimum": euros(800),
            "tax": "19", "tax_rule": "standard",
            "taxes": {"hammer": {"percent": "7.125"}, "premium": {"percent": "20"}, "hammer_owed_by": "house"},
            "promoter_weights": [
                {"reputation_from": 51, "weight": 9}, {"bid_to": euros(25_000), "weight": 3},
                {"reputation_from": 50, "bid_from": euros(60_000), "weight": 5},
            ],
            "promoter": {"every_s": 1, "one_in": 2, "most": euros(150_000), "budget": euros(600_000)},
        });
        let terms = json!({"terms": terms});
        let sale = self.grid.post("/v1/saleroom/create", host(), terms).await;
        self.sale_id = text(&sale["sale_id"]).to_owned();
        for lots in self.lots[..self.lots.len() * 19 / 20].chunks(100) {
            self.set_lots(lots).await;
        }
        let sale = self.command(host(), "saleroom/publish", json!({})).await;
        self.seed_hash = text(&sale["promotion"]["seed_hash"]).to_owned();
    }

    pub(super) async fn set_lots(&self, lots: &[Value]) {
        let lots = json!({"lots": lots});
        self.command(host(), "saleroom/set-lots", lots).await;
    }

    /// Returns the bidders whose deposits have failed.
    async fn register(&self, who: &[usize], at_provider: fn(usize) -> bool) -> Vec<usize> {
        for_all(who, async |&at| {
            let body = json!({
                "billing": {"name": format!("Bidder {at}"), "address": "Leeds"},
                "handover": if at % 2 == 0 { "shipping" } else { "pickup" },
                "deposit_with": if at_provider(at) { "provider" } else { "wallet" },
                "agrees_to_promoter": at % 4 > 0,
            });
            let paddle = self.command(bidder(at), "saleroom/register", body).await;
            self.paddles.borrow_mut()[at] = paddle["paddle"].clone();
        })
        .await;
        let paddles = wait_for("every deposit is there or has failed", async || {
            let all = column(&self.query("paddles", "").await["paddles"], "/paddle");
            let waits = |it: &Value| it["deposit"] == "asked" || it["deposit"] == "paying";
            (!all.iter().any(waits)).then_some(all)
        })
        .await;
        let failed = paddles.iter().filter(|it| it["deposit"] == "failed");
        let has_failed = |at: &usize| failed.clone().any(|it| it["user"] == json!(bidder(*at)));
        who.iter().copied().filter(has_failed).collect()
    }

    async fn bid(&self, at: usize) {
        let (ask, before) = self.known.borrow()[at].clone();
        let who = match self.below(4) {
            0 if !before.is_empty() => before[self.below(before.len())],
            _ => self.below(self.bidders),
        };
        // Round amounts cause ties.
        let grain = if ask < 30_000 { 1_000 } else { 10_000 };
        let round = (ask / grain + self.below(5) as i64) * grain;
        let (kind, cents) = match self.below(40) {
            _ if self.lots[at]["closing"] == "silent" => ("amount", round),
            0 => ("maximum", SECRET_MAXIMUM),
            1..8 => ("amount", ask + self.below(100) as i64),
            8..14 => ("amount", round),
            _ => ("maximum", round),
        };
        let bid = json!({"lot": at + 1, kind: euros(cents)});
        if let Some(taken) = self.try_command(bidder(who), "saleroom/bid", bid).await {
            let known = &mut self.known.borrow_mut()[at];
            known.0 = self::cents(text(&taken["now"]["ask"]["amount"]));
            known.1.push(who);
        }
    }

    /// Lowers or removes the reserve of a lot that has had a bid, or changes its condition report.
    async fn correct(&self, at: usize) {
        if self.known.borrow()[at].1.is_empty() {
            return;
        }
        let lot = &self.lots[at];
        let mut edit = match lot["reserve"]["amount"]
            .as_str()
            .filter(|_| self.below(2) == 0)
        {
            Some(_) if at.is_multiple_of(3) => json!({"clear": ["reserve"]}),
            Some(reserve) => json!({"reserve": euros(cents(reserve) * 9 / 10)}),
            None => json!({"condition": format!("Report {}", self.below(1 << 30))}),
        };
        edit["label"] = lot["label"].clone();
        let fields = json!({"lots": [edit], "confirm": true});
        self.try_command(host(), "saleroom/edit-lots", fields).await;
    }

    async fn act(&self, lots: usize) {
        let at = self.below(lots);
        let before = self.known.borrow()[at].1.clone();
        let last = before.iter().rev().nth(self.below(2)).copied();
        let paddle = |who: usize| self.paddles.borrow()[who].clone();
        let (who, call, fields) = match (self.below(200), last) {
            (0..8, Some(who)) => (bidder(who), "withdraw-bid", json!({"lot": at + 1})),
            (8..16, Some(who)) => {
                let fields = json!({"lot": at + 1, "paddle": paddle(who)});
                (host(), "withdraw-bid", fields)
            }
            (16..24, Some(who)) => {
                let limit = euros([50_000, 200_000, 800_000, 2_000_000][self.below(4)]);
                let fields = json!({"paddle": paddle(who), "limit": limit});
                (host(), "set-limit", fields)
            }
            (24, _) => (host(), "run-lot", json!({"lot": at + 1, "act": "withdraw"})),
            (25..33, _) => return self.correct(at).await,
            _ => return self.bid(at).await,
        };
        self.try_command(who, &format!("saleroom/{call}"), fields)
            .await;
    }

    pub(super) async fn bid_for_all(&self) {
        let (all, first) = (self.lots.len(), self.lots.len() * 19 / 20);
        let acts = 0..all * ACTIONS_PER_LOT / 2;
        let all_bidders: Vec<_> = (0..self.bidders).collect();
        let failed = self.register(&all_bidders, |at| at % 3 == 1).await;
        for_all(acts.clone(), async |_| self.act(first).await).await;
        let mut added = self.lots[first..].to_vec();
        // A card hold does not last that long, so bidders who retry are charged the deposit.
        added[0]["ends_at"] = json!(from_now(Duration::from_secs(5 * 86_400)));
        self.set_lots(&added).await;
        self.register(&failed[failed.len() / 4..], |_| true).await;
        for_all(acts, async |_| self.act(all).await).await;
        wait_for("the promoter has doubled a bid", async || {
            let draws = self.query("draws", "").await;
            let mut draws = list(&draws["draws"]).iter();
            let is_weighted = |weights: &Vec<Value>| weights.iter().any(|weight| weight != 1);
            draws
                .any(|it| it["weights"].as_array().is_some_and(is_weighted))
                .then_some(())
        })
        .await;
    }

    /// Returns whether the lot was open.
    pub(super) async fn hold_back(&self, lot: usize) -> bool {
        let fields = json!({"lot": lot, "act": "hold_back"});
        self.try_command(host(), "saleroom/run-lot", fields)
            .await
            .is_some()
    }

    pub(super) async fn release(&self, lot: usize, ends_in: Duration) {
        wait_for("the lot is released", async || {
            let fields = json!({"lot": lot, "act": "release", "ends_at": from_now(ends_in)});
            self.try_command(host(), "saleroom/run-lot", fields).await
        })
        .await;
    }

    /// Gives the lots up to `last` a near end, one after the other, while the bidding goes on. The scripted lots go first.
    pub(super) async fn close(&self, last: usize) {
        let count = self.lots.len();
        for_all((count + 1..=last).chain(1..=count), async |lot| {
            if self.hold_back(lot).await {
                self.release(lot, Duration::from_secs(2)).await;
            }
            if lot <= count {
                self.bid(lot - 1 - self.below(lot.min(200))).await;
                if lot.is_multiple_of(4) {
                    self.correct(self.below(lot)).await;
                }
            }
        })
        .await;
    }

    pub(super) async fn await_unfinished(&self, count: usize) {
        let mut left = Value::Null;
        while left != count {
            left = wait_for("another lot ends", async || {
                let now = self.query("catalogue", "&limit=1").await["sale"]["unfinished"].take();
                (now != left).then_some(now)
            })
            .await;
        }
    }

    async fn await_stable_invoices(&self) -> Vec<Value> {
        wait_for(
            "all lots are invoiced, and no payment is pending",
            async || {
                let all = self.query("invoices", "").await;
                let all = list(&all["invoices"]);
                let lots = self.query("catalogue", "&limit=500").await;
                let mut sold = list(&lots["lots"]).iter().map(|lot| &lot["now"]);
                let lines = all.iter().flat_map(|it| list(&it["invoice"]["lines"]));
                let invoiced: Vec<_> = lines.map(|line| &line["lot"]).collect();
                let is_stable = sold
                    .all(|it| it["state"] != "sold" || invoiced.contains(&&it["lot"]))
                    && all.iter().all(|it| it["payment"] != "under_way");
                is_stable.then(|| all.iter().map(|it| it["invoice"].clone()).collect())
            },
        )
        .await
    }

    /// Records a payment, or a refund if `cents` is negative. Returns whether the sale accepted it.
    pub(super) async fn record(&self, number: &Value, cents: i64) -> bool {
        let fields = json!({"number": number, "amount": euros(cents.abs()), "method": "bank_transfer", "is_refund": cents < 0});
        self.try_command(host(), "invoices/record-payment", fields)
            .await
            .is_some()
    }

    /// Credits a lot of a paid invoice, as a manager.
    pub(super) fn credit_last_lot(&self, paid: &Value) {
        let last = list(&paid["lines"]).last().expect("a line");
        let fields =
            json!({"sale_id": self.sale_id, "number": paid["number"], "lots": [last["lot"]]});
        let arguments = ["call", "credit_invoice", "--with", &fields.to_string()];
        tokio::task::block_in_place(|| self.grid.run(&arguments)).done();
    }

    async fn pay(&self, invoice: &Value) {
        let buyer = text(&invoice["buyer"]).parse().expect("an id");
        let (mut number, lines) = (invoice["number"].clone(), list(&invoice["lines"]));
        let turn = number.as_u64().expect("a number");
        match turn % 10 {
            1 => {
                let is_shipped = invoice["handover"] == "shipping";
                let other = if is_shipped { "pickup" } else { "shipping" };
                let fields = json!({"number": number, "handover": other});
                number = self.command(buyer, "invoices/correct", fields).await["number"].take();
            }
            2 => {
                let fields = json!({"number": number, "lots": [lines[0]["lot"]]});
                self.command(host(), "invoices/credit", fields).await;
            }
            4 => {
                self.try_command(buyer, "invoices/use-deposit", json!({"number": number}))
                    .await;
                return;
            }
            6 => return,
            7 | 8 => {
                let total = cents(text(&invoice["total"]["amount"]));
                self.record(&number, total / (turn as i64 % 10 - 6)).await;
                return;
            }
            _ => {}
        }
        let with = if turn % 3 == 0 { "provider" } else { "wallet" };
        let fields = json!({"number": number, "pay_with": with});
        self.try_command(buyer, "invoices/pay", fields).await;
    }

    /// Pays the invoices of the crowd, and takes two paid lots back.
    pub(super) async fn pay_all(&self) {
        let of_crowd = async || {
            let mut invoices = self.await_stable_invoices().await;
            invoices.retain(|it| BUYERS.iter().all(|buyer| it["buyer"] != json!(buyer)));
            invoices
        };
        // The model books the sale's messages to a wallet when they are sent, so a buyer pays one invoice at a time.
        let mut unpaid = of_crowd().await;
        let mut invoices = Vec::new();
        while !unpaid.is_empty() {
            let mut buyers = BTreeSet::new();
            let round: Vec<_>;
            (round, unpaid) = unpaid
                .into_iter()
                .partition(|it| buyers.insert(it["paddle"].as_u64()));
            for_all(&round, async |invoice| self.pay(invoice).await).await;
            invoices = of_crowd().await;
        }
        for with in ["wallet", "provider"] {
            if let Some(paid) = invoices.iter().find(|it| it["paid_with"] == with) {
                self.credit_last_lot(paid);
            }
        }
    }

    /// Sends the only `Watch`, which marks the end of the sale's commands in the log.
    pub(super) async fn finish(&self) {
        let lot = json!({"lot": 1});
        self.try_command(bidder(0), "saleroom/watch", lot).await;
    }
}
