//! The seeded clerks and bidders of a live sale. They see only the gateway's replies, and many of their commands are invalid.

use std::time::{Duration, SystemTime};

use app_rules::{Moment, Money};
use grid_core::Timestamp;
use serde_json::{Value, json};
use uuid::Uuid;

use super::recorder::{Recorder, host};
use crate::support::{Grid, person};

const RINGS: usize = 2;
/// The sale's limit for each paddle, in cents. It covers a few lots, so that bidders reach it.
const LIMIT: i64 = 300_000;
const LOTS_PER_COMMAND: usize = 100;
/// A lot takes about ten turns. The bound turns a ring that cannot close its lot into a failure.
const TURNS_PER_LOT_MAX: usize = 60;
const UNKNOWN_PADDLE: u64 = 9_999;
/// The number of steps that a clerk can undo, by the guide.
const UNDO_MAX: usize = 20;

fn second_clerk() -> Uuid {
    person(2)
}

fn euros(cents: i64) -> Value {
    json!({"amount": format!("{}.{:02}", cents / 100, cents % 100), "currency": "EUR"})
}

fn cents(money: &Value) -> Option<i64> {
    let money: Money = serde_json::from_value(money.clone()).ok()?;
    Some(money.minor)
}

fn terms() -> Value {
    let first_end =
        SystemTime::UNIX_EPOCH.elapsed().expect("after 1970") + Duration::from_secs(7_200);
    let tier = |from, percent| json!({"from": euros(from), "percent": percent});
    json!({
        "title": "Evening sale", "currency": "EUR", "first_end": Moment(Timestamp::from_millis(first_end.as_millis() as u64)),
        "pace_s": 20, "extension_s": 0, "staff": [second_clerk()], "limit": euros(LIMIT),
        "issuer": {"name": "Hall & Sons", "address": "York"},
        "premium": [tier(0, "26.5"), tier(50_000, "21")], "fee": euros(150), "tax": "19", "tax_rule": "standard",
    })
}

struct Bidder {
    paddle: u64,
    /// Absent for a bidder who registered at the desk.
    user: Option<Uuid>,
}

/// A ring as the latest replies showed it.
#[derive(Default)]
struct Ring {
    step: u64,
    /// The state of its latest lot.
    now: Value,
    /// The state before that, which a slow bidder or clerk still sees.
    before: Value,
    waiting: u64,
}

pub(super) struct Actors<'a> {
    pub(super) recorder: Recorder<'a>,
    random: u64,
    /// Each lot's starting price.
    starts: Vec<i64>,
    /// The lots that have not been opened, or were skipped.
    waiting: Vec<u64>,
    /// The online bidders come first.
    bidders: Vec<Bidder>,
    online: usize,
    rings: [Ring; RINGS],
}

impl<'a> Actors<'a> {
    pub(super) async fn new(grid: &'a Grid, seed: u64) -> Self {
        Self {
            recorder: Recorder::create_sale(grid, terms()).await,
            random: seed,
            starts: Vec::new(),
            waiting: Vec::new(),
            bidders: Vec::new(),
            online: 0,
            rings: Default::default(),
        }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random = (self.random.wrapping_mul(6_364_136_223_846_793_005)).wrapping_add(1);
        (self.random >> 33) as usize % bound
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    /// A round amount, so that bids tie.
    fn tens_of_euros(&mut self, bound: usize) -> i64 {
        1_000 * self.below(bound) as i64
    }

    fn new_lot(&mut self, number: usize) -> Value {
        let start = 2_000 + self.tens_of_euros(60);
        let reserve = self
            .chance(40)
            .then(|| start + 1_000 + self.tens_of_euros(20));
        let ring = usize::from(self.chance(40));
        self.starts.push(start);
        self.waiting.push(number as u64);
        self.rings[ring].waiting += 1;
        let rule = ["premium_only", "standard", "margin", "included"][self.below(4)];
        let mut lot = json!({
            "label": number.to_string(), "title": "Vase", "closing": "live", "ring": ring + 1, "start": euros(start),
            "reserve": reserve.map(euros), "shipping": self.chance(60).then(|| euros(695)),
            "tax_rule": rule, "tax": self.chance(15).then_some("7.7"),
        });
        let fields = lot.as_object_mut().expect("fields");
        fields.retain(|_, value| !value.is_null());
        lot
    }

    async fn register(&mut self, user: Option<Uuid>) {
        let handover = if self.chance(50) {
            "shipping"
        } else {
            "pickup"
        };
        let body =
            json!({"billing": {"name": "Ann Lee", "address": "Leeds"}, "handover": handover});
        let (sender, call) =
            user.map_or((host(), "register-floor-bidder"), |user| (user, "register"));
        let reply = self.recorder.require(sender, call, body).await;
        let paddle = reply["paddle"].as_u64().expect("a number");
        self.bidders.push(Bidder { paddle, user });
    }

    /// Publishes the sale, registers its bidders, and places the first absentee bids.
    pub(super) async fn prepare(&mut self, lots: usize, online: usize) {
        let catalogue: Vec<_> = (1..=lots).map(|number| self.new_lot(number)).collect();
        for lots in catalogue.chunks(LOTS_PER_COMMAND) {
            let body = json!({"lots": lots});
            self.recorder.require(host(), "set-lots", body).await;
        }
        self.recorder.require(host(), "publish", json!({})).await;
        self.online = online;
        for number in 0..online {
            self.register(Some(person(1_000 + number as u128))).await;
        }
        for _ in 0..online / 5 {
            self.register(None).await;
        }
        for _ in 0..lots {
            let lot = self.any_waiting_lot().expect("all lots are waiting");
            self.bid_absentee(lot).await;
        }
    }

    fn any_waiting_lot(&mut self) -> Option<u64> {
        let place = self.below(self.waiting.len().max(1));
        self.waiting.get(place).copied()
    }

    fn any_paddle(&mut self) -> u64 {
        let place = self.below(self.bidders.len());
        self.bidders[place].paddle
    }

    fn any_user(&mut self) -> Uuid {
        let place = self.below(self.online);
        self.bidders[place].user.expect("online bidders come first")
    }

    /// Returns `None` without a leader, and for the paddle of unidentified floor bidders.
    fn leader(&self, now: &Value) -> Option<&Bidder> {
        self.bidders
            .iter()
            .find(|bidder| now["leader"] == bidder.paddle)
    }

    fn observe(&mut self, ring: usize, now: &Value) {
        let (ring, lot) = (
            &mut self.rings[ring],
            now["lot"].as_u64().expect("a number"),
        );
        ring.step = now["step"].as_u64().expect("a number");
        if *now != ring.now {
            ring.before = std::mem::replace(&mut ring.now, now.clone());
        }
        self.waiting.retain(|other| *other != lot);
        self.waiting
            .extend((now["live"]["phase"] == "waiting").then_some(lot));
    }

    fn observe_bid(&mut self, reply: &Value) {
        let is_latest_lot = |ring: &Ring| ring.now["lot"] == reply["now"]["lot"];
        if let Some(ring) = self.rings.iter().position(is_latest_lot)
            && reply["now"].is_object()
        {
            self.observe(ring, &reply["now"]);
        }
    }

    async fn bid_absentee(&mut self, lot: u64) {
        let start = self.starts[lot as usize - 1];
        let (kind, spread) = if self.chance(80) {
            ("maximum", 30)
        } else {
            ("amount", 8)
        };
        let odd_cents = if self.chance(15) { 333 } else { 0 };
        let body = json!({"lot": lot, kind: euros(start + self.tens_of_euros(spread) + odd_cents)});
        let user = self.any_user();
        let reply = self.recorder.send(user, "bid", body).await;
        self.observe_bid(&reply);
    }

    /// Bids the ask of the state `seen`, or sometimes more.
    async fn bid_online(&mut self, seen: Value) {
        let Some(ask) = cents(&seen["ask"]) else {
            return;
        };
        let leader = self.leader(&seen).and_then(|leader| leader.user);
        let percent = if seen["reserve_met"] == false { 30 } else { 6 };
        let user = leader
            .filter(|_| self.chance(percent))
            .unwrap_or_else(|| self.any_user());
        let amount = ask + if self.chance(10) { 5_000 } else { 0 };
        let body = json!({"lot": seen["lot"], "amount": euros(amount), "step": seen["step"]});
        let reply = self.recorder.send(user, "bid-live", body).await;
        self.observe_bid(&reply);
    }

    /// Sends a clerk's action, on the ring's current step unless `body` has another.
    async fn act(&mut self, ring: usize, action: &str, mut body: Value) {
        body["ring"] = json!(ring + 1);
        body["action"] = json!(action);
        if body["step"].is_null() {
            body["step"] = json!(self.rings[ring].step);
        }
        let clerk = if self.chance(20) {
            second_clerk()
        } else {
            host()
        };
        let reply = self.recorder.send(clerk, "run-ring", body).await;
        if let Some(waiting) = reply["waiting"].as_u64() {
            self.rings[ring].waiting = waiting;
            self.observe(ring, &reply["now"]);
        }
    }

    async fn set_limit(&mut self, paddle: u64, limit: i64) {
        let body = json!({"paddle": paddle, "limit": euros(limit)});
        self.recorder.require(host(), "set-limit", body).await;
    }

    /// Sends the action while the paddle has no room in its limit.
    async fn act_without_room(&mut self, ring: usize, action: &str, body: Value, paddle: u64) {
        self.set_limit(paddle, 0).await;
        self.act(ring, action, body).await;
        self.set_limit(paddle, LIMIT).await;
    }

    async fn enter_bid(&mut self, ring: usize, action: &str) {
        let now = self.rings[ring].now.clone();
        let paddle = match self.below(100) {
            0..4 => Some(UNKNOWN_PADDLE),
            4..10 => self.leader(&now).map(|leader| leader.paddle),
            10..65 if action == "floor_bid" => None,
            _ => Some(self.any_paddle()),
        };
        let base = cents(&now["price"])
            .or(cents(&now["ask"]))
            .unwrap_or_default();
        let amount = self
            .chance(30)
            .then(|| euros((base / 1_000) * 1_000 + self.tens_of_euros(12)));
        let body = json!({"paddle": paddle, "amount": amount});
        // Without room, the bidder is rejected, or the leader's maximum does not answer.
        let limited = match self.below(100) {
            0..8 => paddle.filter(|paddle| *paddle != UNKNOWN_PADDLE),
            8..20 if now["live"]["channel"] == "absentee" => now["leader"].as_u64(),
            _ => None,
        };
        match limited {
            Some(paddle) => self.act_without_room(ring, action, body, paddle).await,
            None => self.act(ring, action, body).await,
        }
    }

    async fn hammer(&mut self, ring: usize) {
        let now = self.rings[ring].now.clone();
        let has_winner = now["leader"].is_u64() && now["reserve_met"] != false;
        if !has_winner && self.leader(&now).is_some() && self.chance(25) {
            let body = json!({"reason": "The seller agreed"});
            return self.act(ring, "sell", body).await;
        }
        if has_winner == self.chance(8) {
            return self.act(ring, "pass", json!({})).await;
        }
        if now["leader"].is_null() || self.leader(&now).is_some() {
            return self.act(ring, "sell", json!({})).await;
        }
        let paddle = self.any_paddle();
        match self.below(100) {
            0..8 => self.act(ring, "sell", json!({})).await,
            8..16 => {
                self.act(ring, "sell", json!({"paddle": UNKNOWN_PADDLE}))
                    .await
            }
            16..28 => {
                self.act_without_room(ring, "sell", json!({"paddle": paddle}), paddle)
                    .await
            }
            _ => self.act(ring, "sell", json!({"paddle": paddle})).await,
        }
    }

    async fn undo(&mut self, ring: usize) {
        let earlier = self
            .leader(&self.rings[ring].before)
            .map(|leader| leader.paddle);
        match earlier.filter(|_| self.chance(30)) {
            Some(paddle) => self.act_without_room(ring, "undo", json!({}), paddle).await,
            None => self.act(ring, "undo", json!({})).await,
        }
        if self.chance(25) {
            self.act(ring, "undo", json!({})).await;
        }
    }

    async fn reopen(&mut self, ring: usize) {
        let leader = self
            .leader(&self.rings[ring].now)
            .map(|leader| leader.paddle);
        if let Some(paddle) = leader.filter(|_| self.rings[ring].now["state"] == "passed") {
            self.act_without_room(ring, "reopen", json!({}), paddle)
                .await;
        }
        self.act(ring, "reopen", json!({})).await;
    }

    /// Enters more bids than a clerk can undo, and tries to undo them all.
    async fn exhaust_undo(&mut self, ring: usize) {
        self.act(ring, "open", json!({})).await;
        for action in ["floor_bid", "undo"] {
            for _ in 0..=UNDO_MAX {
                self.act(ring, action, json!({})).await;
            }
        }
    }

    /// Sells an added lot, whose absentee maximum must answer a floor bid under a huge increment.
    async fn mistype_increment(&mut self) {
        let number = self.starts.len() + 1;
        let lot = json!({"label": number.to_string(), "title": "Vase", "closing": "live", "ring": 1, "start": euros(10_000)});
        let (body, paddle) = (json!({"lots": [lot]}), self.bidders[0].paddle);
        self.recorder.require(host(), "set-lots", body).await;
        self.set_limit(paddle, 100 * LIMIT).await;
        let user = self.bidders[0].user.expect("online bidders come first");
        let body = json!({"lot": number, "maximum": euros(487_000)});
        self.recorder.require(user, "bid", body).await;
        for (action, amount) in [
            ("open", None),
            ("set_increment", Some(1_000_000)),
            ("floor_bid", Some(11_000)),
            ("sell", None),
        ] {
            let body = json!({"amount": amount.map(euros)});
            self.act(0, action, body).await;
        }
    }

    async fn turn_on_open_lot(&mut self, ring: usize) {
        let (now, before) = (
            self.rings[ring].now.clone(),
            self.rings[ring].before.clone(),
        );
        match self.below(100) {
            0..10 if now["leader"].is_null() => {
                let half = cents(&now["ask"]).map(|ask| euros(ask / 2));
                self.act(ring, "set_ask", json!({"amount": half})).await;
            }
            0..30 => self.bid_online(now).await,
            30..36 => self.bid_online(before).await,
            36..52 => self.enter_bid(ring, "floor_bid").await,
            52..58 => self.enter_bid(ring, "phone_bid").await,
            58..62 => {
                let base = cents(&now["price"]).or(cents(&now["ask"]));
                let amount = base.unwrap_or_default() + self.tens_of_euros(6);
                self.act(ring, "set_ask", json!({"amount": euros(amount)}))
                    .await;
            }
            62..65 => {
                let amounts = [250, 1_000, 2_500, 10_000, 100_000];
                let amount = amounts.get(self.below(6)).copied().map(euros);
                self.act(ring, "set_increment", json!({"amount": amount}))
                    .await;
            }
            65..70 => self.act(ring, "fair_warning", json!({})).await,
            70..72 => self.act(ring, "pause", json!({})).await,
            72..73 => self.act(ring, "resume", json!({})).await,
            73..78 => self.undo(ring).await,
            78..80 => self.act(ring, "skip", json!({})).await,
            80..83 => {
                let action = ["sell", "floor_bid", "undo"][self.below(3)];
                self.act(ring, action, json!({"step": before["step"]}))
                    .await;
            }
            83..84 => self.act(ring, "open", json!({})).await,
            84..85 => {
                self.bid_absentee(now["lot"].as_u64().expect("a number"))
                    .await
            }
            _ => self.hammer(ring).await,
        }
    }

    async fn turn_between_lots(&mut self, ring: usize) {
        match self.below(100) {
            0..7 => self.undo(ring).await,
            7..13 => self.reopen(ring).await,
            13..19 => {
                let lot = 1 + self.below(self.starts.len());
                self.act(ring, "reopen", json!({"lot": lot})).await;
            }
            19..27 => self.bid_online(self.rings[ring].before.clone()).await,
            27..35 => {
                let lot = self.any_waiting_lot();
                self.act(ring, "open", json!({"lot": lot})).await;
            }
            35..36 => self.register(None).await,
            36..41 => {
                let (paddle, limit) = (self.any_paddle(), self.tens_of_euros(100));
                self.set_limit(paddle, limit).await;
            }
            41..55 => {
                // The end of the list has the lots that were skipped last.
                let skipped = self.waiting.last().copied().filter(|_| self.chance(30));
                if let Some(lot) = skipped.or_else(|| self.any_waiting_lot()) {
                    self.bid_absentee(lot).await;
                }
            }
            _ => self.act(ring, "open", json!({})).await,
        }
    }

    /// Runs both rings in random turns until all lots are closed, and ends the sale.
    pub(super) async fn conduct(&mut self) {
        let is_busy = |ring: &Ring| ring.waiting > 0 || ring.now["state"] == "open";
        self.exhaust_undo(0).await;
        let mut turns_left = TURNS_PER_LOT_MAX * self.starts.len();
        while self.rings.iter().any(is_busy) {
            turns_left = turns_left
                .checked_sub(1)
                .expect("the rings close their lots");
            let ring = self.below(RINGS);
            if !is_busy(&self.rings[ring]) {
                continue;
            }
            let phase = self.rings[ring].now["live"]["phase"].clone();
            match phase.as_str() {
                Some("paused") if self.chance(40) => self.act(ring, "resume", json!({})).await,
                Some("paused" | "open" | "fair_warning") => self.turn_on_open_lot(ring).await,
                _ => self.turn_between_lots(ring).await,
            }
        }
        self.mistype_increment().await;
        self.act(0, "end_sale", json!({})).await;
    }

    /// The sale must reject this, once it has issued its invoices.
    pub(super) async fn undo_last_hammers(&mut self) {
        for ring in 0..RINGS {
            self.act(ring, "undo", json!({})).await;
        }
    }
}
