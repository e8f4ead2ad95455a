//! Generates small sales and their commands. It reads the model's state to pick amounts and times at and near the boundaries.

use app_rules::Currency;
use app_rules::auctions::saleroom::{LotAct, LotState};

use crate::saleroom_model::naive::Sale;
use crate::saleroom_model::scenario::{Action, BEGIN_MS, HOUR_MS, LotSpec, Terms, WEEK_MS};

const LOTS_MAX: usize = 6;

pub(crate) struct Generator {
    state: u64,
    /// Most amounts are multiples of it.
    unit: i64,
    /// Whether every deadline fires late, so that lots reach the limit of late extensions.
    is_always_late: bool,
    /// The end of the current wait, during which every end check fires on time.
    on_time_until: u64,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Self {
        let mut generator = Self {
            state: xxhash_rust::xxh3::xxh3_64(&seed.to_le_bytes()),
            unit: 1,
            is_always_late: false,
            on_time_until: 0,
        };
        generator.unit = generator.one_of(&[1, 100]);
        generator.is_always_late = generator.one_in(40);
        generator
    }

    /// Knuth's congruential generator, of which the high bits are good.
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.state = (self.state.wrapping_mul(6_364_136_223_846_793_005))
            .wrapping_add(1_442_695_040_888_963_407);
        (self.state >> 33) as usize % bound
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn one_of<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    fn amount(&mut self, min: i64, span: usize) -> i64 {
        (min + self.below(span) as i64) * self.unit
    }

    fn limit(&mut self) -> Option<i64> {
        (!self.one_in(6)).then(|| self.amount(10, 70))
    }

    fn spec(&mut self, now: u64) -> LotSpec {
        let start = self.one_of(&[1, 5, 10, 17, 20, 45]) * self.unit;
        LotSpec {
            start,
            reserve: self.one_in(3).then(|| start + self.amount(1, 15)),
            is_silent: self.one_in(4),
            ends_at: self
                .one_in(8)
                .then(|| now + self.one_of(&[45_000, 150_000])),
            after: None,
        }
    }

    pub(crate) fn terms(&mut self) -> Terms {
        let unit = self.unit;
        let code = if unit == 1 { "JPY" } else { "EUR" };
        Terms {
            currency: Currency::from_code(code).expect("known"),
            first_end: BEGIN_MS + self.one_of(&[60_000, HOUR_MS, HOUR_MS + 60_000]),
            pace_s: self.one_of(&[0, 1, 30]),
            extension_s: self.one_of(&[0, 10, 120]),
            steps: match self.below(3) {
                0 => Vec::new(),
                1 => vec![(0, self.amount(1, 3))],
                _ => vec![(0, unit), (12 * unit, 3 * unit), (25 * unit, 5 * unit)],
            },
            limit: self.limit(),
            paddles: self.one_of(&[2, 3, 3, 4]),
            lots: (0..self.one_of(&[1, 2, 2, 3, 3, 4]))
                .map(|_| self.spec(BEGIN_MS))
                .collect(),
        }
    }

    /// The index of a random lot, usually one in `state`.
    fn lot(&mut self, sale: &Sale<'_>, state: LotState) -> usize {
        let count = sale.lots.len();
        let first = self.below(count);
        let mut around = (first..first + count).map(|at| at % count);
        let found = around.find(|at| sale.lots[*at].state == state);
        found.filter(|_| !self.one_in(16)).unwrap_or(first)
    }

    /// Whether the next action continues the current wait.
    pub(crate) const fn is_waiting(&self, sale: &Sale<'_>) -> bool {
        self.on_time_until > sale.now
    }

    pub(crate) fn next_action(&mut self, sale: &Sale<'_>) -> Action {
        if self.is_waiting(sale) {
            return self.next_end_check(sale);
        }
        let paddle = 1 + self.below(sale.terms.paddles as usize) as u32;
        let at = self.lot(sale, LotState::Open);
        let lot = at as u32 + 1;
        let is_any_held = sale.lots.iter().any(|it| it.state == LotState::HeldBack);
        match self.below(100) {
            _ if self.is_always_late && self.one_in(2) => self.wait(sale),
            0..11 => {
                let bidders = sale.lots[at].bidders();
                let paddle = match bidders.is_empty() {
                    true if !self.one_in(8) => return self.bid(sale, paddle, at),
                    true => paddle,
                    false => self.one_of(&bidders).0,
                };
                let by_staff = !self.one_in(3);
                Action::WithdrawBid {
                    paddle,
                    lot,
                    by_staff,
                }
            }
            11..18 => {
                let limit = match self.one_in(2) {
                    true => Some((sale.used(paddle, None) + self.amount(-4, 12)).max(0)),
                    false => self.limit(),
                };
                Action::SetLimit { paddle, limit }
            }
            18..30 => self.wait(sale),
            30..32 => self.run(sale, LotAct::HoldBack, LotState::Open),
            32..42 if is_any_held => self.run(sale, LotAct::Release, LotState::HeldBack),
            42..44 => {
                let state = self.one_of(&[LotState::Open, LotState::Sold]);
                self.run(sale, LotAct::Withdraw, state)
            }
            44..47 if sale.lots.len() < LOTS_MAX => Action::Add(LotSpec {
                after: self.one_in(3).then_some(lot),
                ..self.spec(sale.now)
            }),
            47 if self.one_in(4) => Action::Cancel,
            _ => self.bid(sale, paddle, at),
        }
    }

    fn run(&mut self, sale: &Sale<'_>, act: LotAct, state: LotState) -> Action {
        let lot = self.lot(sale, state) as u32 + 1;
        let has_end = act == LotAct::Release && self.one_in(4);
        let ends_at = has_end.then_some(sale.now + 20_000);
        Action::Run { lot, act, ends_at }
    }

    fn bid(&mut self, sale: &Sale<'_>, paddle: u32, at: usize) -> Action {
        let lot = &sale.lots[at];
        let ask = sale.minimum_bid(at);
        let bidders = lot.bidders();
        let near = match self.below(12) {
            0..3 if !bidders.is_empty() => {
                let highest = bidders.iter().map(|(_, most)| *most).max();
                highest.unwrap_or(ask)
            }
            3 => lot.spec.reserve.unwrap_or(ask),
            4 => lot.price().unwrap_or(ask),
            5 => sale.available_limit(paddle, at).min(ask + 40 * self.unit),
            6 => ask,
            _ => ask + self.amount(0, 20),
        };
        let is_maximum = match (lot.spec.is_silent, lot.leader() == Some(paddle)) {
            (true, _) => self.one_in(30),
            (false, true) => !self.one_in(12),
            (false, false) => !self.one_in(3),
        };
        Action::Bid {
            paddle,
            lot: at as u32 + 1,
            minor: (near + self.one_of(&[-1, 0, 0, 0, 0, 0, 0, 1])).max(1),
            is_maximum,
        }
    }

    fn wait(&mut self, sale: &Sale<'_>) -> Action {
        let first_end = |state| {
            let lots = sale.lots.iter().filter(|lot| lot.state == state);
            lots.map(|lot| lot.ends_at).min()
        };
        let until = match (first_end(LotState::Open), first_end(LotState::HeldBack)) {
            (Some(end), _) if self.is_always_late => end + 501,
            (_, Some(end)) if self.one_in(6) => end + WEEK_MS - self.one_of(&[0, 1]),
            (Some(end), _) | (_, Some(end)) => match self.below(8) {
                0 => end.saturating_sub(HOUR_MS) + self.one_of(&[0, 1]),
                1 | 2 => end - self.one_of(&[1, 499, 500, 501, 999, 1_000, 1_001, 5_000]),
                3 => end + self.one_of(&[501, 40_000]),
                _ => end + self.one_of(&[0, 0, 1, 500]),
            },
            (None, None) => sale.now + 1_000,
        };
        if self.is_always_late || self.one_in(4) {
            return Action::WaitUntil(until.max(sale.now));
        }
        self.on_time_until = until.max(sale.now);
        self.next_end_check(sale)
    }

    fn next_end_check(&mut self, sale: &Sale<'_>) -> Action {
        let open = sale.lots.iter().filter(|lot| lot.state == LotState::Open);
        let first = open.map(|lot| lot.end_check_after(sale.now)).min();
        let in_time = first.map_or(u64::MAX, |check_at| {
            check_at + self.one_of(&[0, 499, 500, 500])
        });
        Action::WaitUntil(in_time.min(self.on_time_until))
    }
}
