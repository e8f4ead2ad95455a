//! A sale with lots: random bidding, changes of results, and the reports of results and sellers.

use serde_json::{Value, json};
use uuid::Uuid;

use super::auctions::{Bidding, ESTIMATE, START, Status, expect_minutes};
use super::costs::{CONSIGNORS, LotTerms};
use super::driver::{CUSTOMERS, Driver, HOST, customer, euros, moment};
use super::expected::Expected;
use super::invoices::{Office, billing, paddle};

const LOTS: usize = 9;

struct Lot {
    terms: LotTerms,
    closing: &'static str,
    bidding: Bidding,
    /// `None` while the lot is open.
    result: Option<Status>,
}

pub(super) struct Sale {
    lots: Vec<Lot>,
    office: Office,
}

impl Sale {
    pub(super) fn create(grid: &mut Driver) -> Self {
        let ends_at = grid.now + grid.pick(&[120_000, 170_000, 270_000]);
        let closings = grid.pick(&[["timed", "silent"], ["live", "live"]]);
        let office = Office::create(grid, ends_at);
        let mut lots = Vec::new();
        for number in 1..=LOTS {
            let (terms, closing) = (LotTerms::random(grid, number), grid.pick(&closings));
            let bidding = Bidding::new(grid, ends_at);
            let mut entry = json!({"label": number.to_string(), "title": "Clock", "closing": closing, "start": euros(START),
                "reserve": euros(bidding.reserve), "estimate_low": euros(ESTIMATE.0), "estimate_high": euros(ESTIMATE.1)});
            terms.add_to(&mut entry);
            office.call(grid, HOST, "SetLots", json!({"lots": [entry]}));
            lots.push(Lot {
                terms,
                closing,
                bidding,
                result: None,
            });
        }
        office.call(grid, HOST, "Publish", json!({}));
        for user in (0..CUSTOMERS).map(customer) {
            let sent = json!({"sale_id": office.sale_id, "billing": billing("Buyer")});
            let reputation = json!({"paid": 0, "unpaid": 0, "withdrawn": 0, "disputed": 0});
            grid.call(
                user,
                "Saleroom/Enrol",
                json!({"sent": sent, "reputation": reputation}),
            );
        }
        let mut sale = Self { lots, office };
        if closings[0] == "live" {
            (0..20).for_each(|_| sale.bid(grid));
        }
        sale
    }

    fn is_open(&self) -> bool {
        self.lots[0].result.is_none()
    }

    pub(super) fn step(&mut self, grid: &mut Driver) {
        match grid.below(8) {
            _ if self.is_open() => self.bid(grid),
            0 | 1 => self.change_result(grid),
            _ => self.office.step(grid),
        }
        self.office.set_off_refunds(grid);
    }

    fn bid(&mut self, grid: &mut Driver) {
        // The last lot gets no bid.
        let (lot, bidder) = (&mut self.lots[grid.below(LOTS - 1)], grid.any_customer());
        let number = lot.terms.number;
        if let Some(amount) = lot.bidding.raise(grid.now, bidder) {
            self.office.call(
                grid,
                bidder,
                "Bid",
                json!({"lot": number, "amount": euros(amount)}),
            );
            return;
        }
        // The staff withdraws the leader's bids: on a live lot, only the latest.
        self.office.call(
            grid,
            HOST,
            "WithdrawBid",
            json!({"lot": number, "paddle": paddle(bidder)}),
        );
        let own = lot
            .bidding
            .bids
            .iter_mut()
            .rev()
            .filter(|bid| bid.bidder == bidder && !bid.is_withdrawn);
        own.take(if lot.closing == "live" { 1 } else { usize::MAX })
            .for_each(|bid| bid.is_withdrawn = true);
    }

    fn run_ring(&mut self, grid: &mut Driver) {
        let mut step = json!(0);
        let mut act = |grid: &mut Driver, mut fields: Value| {
            fields["step"] = step.take();
            step = self.office.call(grid, HOST, "RunRing", fields)["step"].take();
        };
        for Lot { bidding, .. } in &mut self.lots {
            act(grid, json!({"action": "open"}));
            for _ in 0..grid.below(3) {
                let bidder = grid.any_customer();
                if let Some(amount) = bidding.raise(grid.now, bidder) {
                    act(
                        grid,
                        json!({"action": "floor_bid", "paddle": paddle(bidder), "amount": euros(amount)}),
                    );
                    if grid.one_in(3) {
                        act(grid, json!({"action": "undo"}));
                        bidding.bids.pop();
                    }
                }
            }
            act(
                grid,
                json!({"action": if bidding.status(true).0 == "sold" { "sell" } else { "pass" }}),
            );
            bidding.ends_at = grid.now;
        }
        act(grid, json!({"action": "end_sale"}));
    }

    pub(super) fn end_if_due(&mut self, grid: &mut Driver) {
        if !self.is_open() || grid.now < self.lots[0].bidding.ends_at {
            return;
        }
        if self.lots[0].closing == "live" {
            self.run_ring(grid);
        }
        for lot in &mut self.lots {
            lot.result = Some(lot.bidding.status(true));
        }
        for buyer in (0..CUSTOMERS).map(customer) {
            let won = self.lots.iter().filter_map(|lot| match lot.result? {
                ("sold", Some((winner, hammer))) if winner == buyer => Some((lot.terms, hammer)),
                _ => None,
            });
            self.office.invoice(
                self.lots[0].bidding.ends_at,
                buyer,
                &won.collect::<Vec<_>>(),
            );
        }
        // An invoice and a change of its issuer must not share a millisecond.
        grid.pause();
    }

    /// Takes a sold lot back, gives it to another buyer, or sells an unsold one.
    fn change_result(&mut self, grid: &mut Driver) {
        let (lot, buyer) = (&mut self.lots[grid.below(LOTS)], grid.any_customer());
        let number = lot.terms.number;
        let mut fields = json!({"lot": number, "paddle": paddle(buyer), "billing": billing("Buyer"), "reason": "agreed"});
        let hammer = match lot.result {
            Some(("sold", lead @ Some((previous, hammer)))) => {
                let invoice = self.office.take_back(grid, number);
                if previous == buyer || grid.one_in(3) {
                    self.office.call(
                        grid,
                        HOST,
                        "Credit",
                        json!({"number": invoice, "lots": [number]}),
                    );
                    lot.result = Some(("withdrawn", lead));
                    return;
                }
                self.office.call(grid, HOST, "ChangeBuyer", fields);
                hammer
            }
            _ => {
                let hammer = START * grid.up_to(4);
                fields["price"] = json!(euros(hammer));
                self.office.call(grid, HOST, "SellLot", fields);
                hammer
            }
        };
        lot.result = Some(("sold", Some((buyer, hammer))));
        self.office.invoice(grid.now, buyer, &[(lot.terms, hammer)]);
    }

    /// Marks the lots of lapsed invoices as unpaid. No bidder accepts a second-chance offer.
    pub(super) fn lapse_unpaid_invoices(&mut self, grid: &Driver) {
        for number in self.office.lapse(grid.now) {
            self.lots[number - 1].result.as_mut().expect("ended").0 = "unpaid";
        }
    }

    pub(super) fn expect(&self, expected: &mut Expected) {
        let sale_id = self.office.sale_id;
        let bids = self.lots.iter().flat_map(|lot| &lot.bidding.bids);
        expect_minutes(
            expected,
            json!({"auction_id": null, "sale_id": sale_id}),
            bids.collect(),
        );
        for lot in &self.lots {
            lot.expect(
                expected,
                sale_id,
                self.office.was_ever_paid(lot.terms.number),
            );
        }
        self.office.expect(expected);
    }
}

impl Lot {
    fn expect(&self, expected: &mut Expected, sale_id: Uuid, was_ever_paid: bool) {
        let Self { terms, bidding, .. } = self;
        let status @ (state, lead) = self.result.unwrap_or_else(|| bidding.status(false));
        let key =
            json!({"auction_id": null, "sale_id": sale_id, "label": terms.number.to_string()});
        bidding.expect(expected, &key, status);
        expected.row("all_lots", key).set("lot", terms.number);
        for (number, bid) in (1..).zip(&bidding.bids) {
            let row = expected.row(
                "lot_bids",
                json!({"sale_id": sale_id, "lot": terms.number, "number": number}),
            );
            row.set("at", moment(bid.at))
                .set("bidder", bid.bidder)
                .set("paddle", paddle(bid.bidder));
            row.money("amount", bid.amount)
                .money("price", bid.amount)
                .set("standing", bidding.standing(bid, status));
        }
        let sold = lead.filter(|_| state == "sold");
        let hammer = sold.map_or(0, |(_, hammer)| hammer);
        let row = expected
            .row("sale_results", json!({"sale_id": sale_id}))
            .set("paddles", CUSTOMERS);
        row.add("lots", 1)
            .add(if state == "open" { "unfinished" } else { state }, 1);
        row.add("bids", bidding.bids.len() as i64).share(
            "sold_percent",
            "sold",
            &["sold", "passed", "unpaid"],
        );
        if let Some((buyer, _)) = sold {
            row.distinct("buyers", buyer).money("hammer", hammer);
            row.money("estimate_low", ESTIMATE.0)
                .money("estimate_high", ESTIMATE.1);
        }
        let row = expected.row(
            "seller_accounts",
            json!({"sale_id": sale_id, "seller": terms.seller()}),
        );
        row.add("lots", 1)
            .add("sold", sold.is_some())
            .money("hammer", hammer)
            .money("awaited", hammer);
        if terms.account < CONSIGNORS || was_ever_paid {
            let row = expected.row(
                "consignor_accounts",
                json!({"sale_id": sale_id, "consignor": terms.account + 1}),
            );
            row.add("lots", 1)
                .add("sold", sold.is_some())
                .money("hammer", hammer);
        }
    }
}
