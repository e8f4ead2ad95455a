//! A sale's office: random payments, corrections, payouts and reversals, and the test's record of invoices and tax.

use std::collections::BTreeMap;

use app_rules::payments::payment::TaskResult;
use serde_json::{Value, json};
use uuid::Uuid;

use super::costs::{ACCOUNTS, CONSIGNORS, Line, LotTerms, TAX_PERCENT, TaxEntry, code};
use super::driver::{DAY_MS, Driver, HOST, customer, euros, moment};
use super::expected::Expected;

pub(super) fn billing(name: &str) -> Value {
    json!({"name": name, "address": "1 Quay", "tax_id": "DE123456789"})
}

pub(super) fn paddle(user: Uuid) -> u64 {
    (user.as_u128() - customer(0).as_u128()) as u64 + 1
}

#[derive(Clone, Default)]
struct Invoice {
    number: usize,
    buyer: Uuid,
    issuer: usize,
    /// The lines that are not credited.
    lines: Vec<Line>,
    /// `wallet`, `provider` or `bank`.
    paid_with: Option<&'static str>,
    /// The recorded payments that count towards the lines.
    recorded: i64,
    refund_due: i64,
    /// The part of `recorded` that was refunded at the auction house's cost.
    goodwill: i64,
}

impl Invoice {
    fn total(&self) -> i64 {
        self.lines.iter().map(Line::total).sum()
    }

    fn is_open(&self) -> bool {
        self.paid_with.is_none() && !self.lines.is_empty()
    }

    /// Whether a paid line's proceeds go to the payout list.
    fn is_payable(&self, line: &Line) -> bool {
        self.paid_with == Some("bank") || line.lot.account < CONSIGNORS
    }
}

#[derive(Default)]
pub(super) struct Office {
    pub(super) sale_id: Uuid,
    terms: Value,
    issuer: usize,
    /// The number of invoices and credit notes.
    documents: usize,
    invoices: Vec<Invoice>,
    exemptions: BTreeMap<Uuid, &'static str>,
    journal: Vec<TaxEntry>,
    /// The proceeds that are not paid out yet, and the payouts, by account.
    payable: [i64; ACCOUNTS],
    paid_out: [i64; ACCOUNTS],
}

impl Office {
    pub(super) fn create(grid: &mut Driver, ends_at: u64) -> Self {
        let terms = json!({"title": "Sale", "currency": "EUR", "first_end": moment(ends_at), "pace_s": 0, "extension_s": 0,
            "issuer": billing("House 0"), "premium": [{"from": euros(0), "percent": "25"}], "commission": "10",
            "tax": TAX_PERCENT.to_string(), "steps": [{"from": euros(0), "step": euros(1_000)}]});
        let office = Self {
            sale_id: grid.new_id(),
            terms,
            ..Self::default()
        };
        office.call(
            grid,
            HOST,
            "Create",
            json!({"terms": office.terms, "seed": vec![7; 32]}),
        );
        let consignors: Vec<_> = (0..ACCOUNTS)
            .map(|account| json!({"code": code(account)}))
            .collect();
        office.call(
            grid,
            HOST,
            "SetConsignors",
            json!({"consignors": consignors}),
        );
        office
    }

    pub(super) fn call(
        &self,
        grid: &mut Driver,
        user: Uuid,
        name: &str,
        mut fields: Value,
    ) -> Value {
        fields["sale_id"] = json!(self.sale_id);
        grid.call(user, &format!("Saleroom/{name}"), fields)
    }

    pub(super) fn was_ever_paid(&self, lot: usize) -> bool {
        self.journal
            .iter()
            .any(|entry| entry.is_commission && entry.line.lot.number == lot)
    }

    fn book_commission(&mut self, at: u64, issuer: usize, sign: i64, lines: &[Line]) {
        self.journal.extend(lines.iter().map(|&line| TaxEntry {
            at,
            issuer,
            sign,
            line,
            is_commission: true,
        }));
    }

    /// Books an invoice, or with the sign -1 a credit note.
    fn book_document(&mut self, at: u64, issuer: usize, sign: i64, lines: &[Line]) {
        self.documents += 1;
        self.journal.extend(lines.iter().map(|&line| TaxEntry {
            at,
            issuer,
            sign,
            line,
            is_commission: false,
        }));
    }

    pub(super) fn invoice(&mut self, at: u64, buyer: Uuid, lots: &[(LotTerms, i64)]) {
        let exemption = self.exemptions.get(&buyer).copied();
        let lines: Vec<_> = lots.iter().map(|lot| Line::new(*lot, exemption)).collect();
        if !lines.is_empty() {
            self.book_document(at, self.issuer, 1, &lines);
            self.invoices.push(Invoice {
                number: self.documents,
                buyer,
                issuer: self.issuer,
                lines,
                ..Invoice::default()
            });
        }
    }

    /// Distributes the money of paid lines, or with the sign -1 takes it back.
    fn distribute(&mut self, grid: &mut Driver, invoice: &Invoice, sign: i64, lines: &[Line]) {
        self.book_commission(grid.now, invoice.issuer, sign, lines);
        let mut proceeds = BTreeMap::new();
        for line in lines {
            let recipient = match invoice.is_payable(line) {
                true => (None, "payable"),
                false => (Some(line.lot.seller()), "available"),
            };
            *proceeds.entry(recipient).or_default() += line.proceeds();
            self.payable[line.lot.account] +=
                sign * line.proceeds() * i64::from(invoice.is_payable(line));
        }
        for ((person, account), cents) in proceeds {
            match sign {
                1 => grid.post("proceeds", person, ("escrow", account), cents),
                _ => grid.post("proceeds_reversed", person, (account, "escrow"), cents),
            }
        }
        grid.post(
            "sale_earned",
            None,
            ("escrow", "fees"),
            sign * lines.iter().map(Line::fees).sum::<i64>(),
        );
        grid.post(
            "sale_earned",
            None,
            ("escrow", "tax"),
            sign * lines.iter().map(Line::house_tax).sum::<i64>(),
        );
    }

    fn settle(&mut self, grid: &mut Driver, place: usize, paid_with: &'static str) {
        self.invoices[place].paid_with = Some(paid_with);
        let invoice = self.invoices[place].clone();
        self.distribute(grid, &invoice, 1, &invoice.lines);
    }

    /// Compares an invoice's recorded payments with its total, after either has changed.
    fn reconcile(&mut self, grid: &mut Driver, place: usize) {
        let invoice = &mut self.invoices[place];
        let excess = (invoice.recorded - invoice.total()).max(0);
        (invoice.recorded, invoice.refund_due) =
            (invoice.recorded - excess, invoice.refund_due + excess);
        let advanced = (invoice.goodwill - invoice.recorded).max(0);
        invoice.goodwill -= advanced;
        invoice.refund_due -= advanced;
        grid.post("sale_earned", None, ("escrow", "fees"), advanced);
        if invoice.is_open() && invoice.recorded == invoice.total() {
            self.settle(grid, place, "bank");
        } else if invoice.paid_with == Some("bank") && invoice.recorded < invoice.total() {
            let paid = invoice.clone();
            invoice.paid_with = None;
            self.distribute(grid, &paid, -1, &paid.lines);
        }
    }

    /// Counts each buyer's refunds due towards their open invoices, oldest first.
    pub(super) fn set_off_refunds(&mut self, grid: &mut Driver) {
        let mut places: Vec<_> = (0..self.invoices.len()).collect();
        places.sort_by_key(|place| self.invoices[*place].number);
        for &from in &places {
            for &to in &places {
                let (source, target) = (&self.invoices[from], &self.invoices[to]);
                if source.refund_due > 0 && source.buyer == target.buyer && target.is_open() {
                    let cents = source.refund_due.min(target.total() - target.recorded);
                    self.invoices[from].refund_due -= cents;
                    self.invoices[to].recorded += cents;
                    self.reconcile(grid, to);
                }
            }
        }
    }

    /// Books the credit note for a lot, and returns the number of its invoice.
    pub(super) fn take_back(&mut self, grid: &mut Driver, lot: usize) -> usize {
        let has_lot = |invoice: &Invoice| invoice.lines.iter().any(|line| line.lot.number == lot);
        let place = self
            .invoices
            .iter()
            .position(has_lot)
            .expect("a sold lot has an invoice");
        let lines: Vec<_> = self.invoices[place]
            .lines
            .extract_if(.., |line| line.lot.number == lot)
            .collect();
        let invoice = self.invoices[place].clone();
        self.book_document(grid.now, invoice.issuer, -1, &lines);
        if invoice.paid_with.is_some() {
            self.distribute(grid, &invoice, -1, &lines);
        }
        match invoice.paid_with {
            Some("wallet") => grid.post(
                "sale_refunded",
                Some(invoice.buyer),
                ("escrow", "available"),
                lines[0].total(),
            ),
            Some("provider") => {
                grid.post("sale_charged", None, ("cash", "escrow"), -lines[0].total())
            }
            _ => self.reconcile(grid, place),
        }
        invoice.number
    }

    /// Books the lapse of the open invoices without a payment, about ten days from now. Returns their lots.
    pub(super) fn lapse(&mut self, now: u64) -> Vec<usize> {
        let unpaid: Vec<_> = self
            .invoices
            .extract_if(.., |invoice| invoice.is_open() && invoice.recorded == 0)
            .collect();
        let mut lots = Vec::new();
        for mut invoice in unpaid {
            self.book_document(now + 10 * DAY_MS, invoice.issuer, -1, &invoice.lines);
            lots.extend(invoice.lines.drain(..).map(|line| line.lot.number));
            self.invoices.push(invoice);
        }
        lots
    }

    /// Plays one action, if it is possible now.
    pub(super) fn step(&mut self, grid: &mut Driver) {
        let Some(place) = grid.find(&self.invoices, |invoice| {
            invoice.total() + invoice.refund_due > 0
        }) else {
            return;
        };
        let invoice = self.invoices[place].clone();
        let (is_open, due) = (invoice.is_open(), invoice.total() - invoice.recorded);
        let refundable = invoice.recorded - invoice.goodwill;
        match grid.below(12) {
            0 | 1 if is_open && invoice.recorded == 0 => self.pay_online(grid, place),
            2 | 3 if is_open => self.record(grid, place, due, None),
            4 if is_open && due > 1 => self.record(grid, place, due / 2, None),
            4 if !is_open && refundable > 500 && invoice.refund_due == 0 => {
                self.record(grid, place, -500, Some("is_refund"))
            }
            5 if invoice.refund_due > 0 => {
                self.record(grid, place, -invoice.refund_due, Some("is_refund"))
            }
            5 | 6 if refundable > 0 && invoice.refund_due == 0 => {
                self.record(grid, place, -refundable, Some("is_reversal"))
            }
            7 if is_open => self.exempt(grid, invoice.buyer),
            8 if !invoice.lines.is_empty() => {
                let to = billing(&format!("Buyer {}", self.documents));
                self.call(
                    grid,
                    HOST,
                    "Correct",
                    json!({"number": invoice.number, "billing": to}),
                );
                self.replace(grid, place);
            }
            9 if self.issuer < 2 => {
                self.issuer += 1;
                self.terms["issuer"] = billing(&format!("House {}", self.issuer));
                self.call(grid, HOST, "SetSale", json!({"terms": self.terms}));
            }
            10 | 11 => self.pay_consignor(grid),
            _ => {}
        }
    }

    fn pay_online(&mut self, grid: &mut Driver, place: usize) {
        let (invoice, way) = (&self.invoices[place], grid.pick(&["wallet", "provider"]));
        self.call(
            grid,
            invoice.buyer,
            "Pay",
            json!({"number": invoice.number, "pay_with": way}),
        );
        if way == "wallet" {
            grid.post(
                "invoice_paid",
                Some(invoice.buyer),
                ("available", "escrow"),
                invoice.total(),
            );
        } else {
            grid.answer(&TaskResult::Paid);
            grid.post("sale_charged", None, ("cash", "escrow"), invoice.total());
        }
        self.settle(grid, place, way);
    }

    /// Records a payment. A negative amount needs the flag of a refund or a reversal.
    fn record(&mut self, grid: &mut Driver, place: usize, cents: i64, flag: Option<&str>) {
        let invoice = &mut self.invoices[place];
        let fields = json!({"number": invoice.number, "amount": euros(cents.abs()), "method": "bank_transfer",
            "is_refund": flag == Some("is_refund"), "is_reversal": flag == Some("is_reversal")});
        let kind = match flag {
            Some("is_refund") if invoice.refund_due == 0 => "goodwill_refund",
            Some("is_refund") => "invoice_refund",
            _ => "invoice_payment",
        };
        match flag {
            Some("is_refund") if invoice.refund_due == 0 => {
                invoice.goodwill -= cents;
                grid.post("sale_earned", None, ("escrow", "fees"), cents);
            }
            Some("is_refund") => invoice.refund_due += cents,
            _ => invoice.recorded += cents,
        }
        self.call(grid, HOST, "RecordPayment", fields);
        grid.book_manually(HOST, "bank_transfer", kind, euros(cents));
        grid.post("payment_recorded", None, ("bank", "escrow"), cents);
        self.reconcile(grid, place);
    }

    fn exempt(&mut self, grid: &mut Driver, buyer: Uuid) {
        let exemption = grid.pick(&["export", "intra_community", "exempt"]);
        self.call(
            grid,
            HOST,
            "SetExemption",
            json!({"paddle": paddle(buyer), "exemption": exemption}),
        );
        if self.exemptions.insert(buyer, exemption) != Some(exemption) {
            self.invoices.sort_by_key(|invoice| invoice.number);
            for place in 0..self.invoices.len() {
                if self.invoices[place].buyer == buyer && self.invoices[place].is_open() {
                    self.replace(grid, place);
                }
            }
        }
    }

    /// Books a credit note for a whole invoice, and its replacement. A paid invoice keeps its amounts.
    fn replace(&mut self, grid: &mut Driver, place: usize) {
        let mut invoice = self.invoices[place].clone();
        self.book_document(grid.now, invoice.issuer, -1, &invoice.lines);
        if invoice.is_open() {
            for line in &mut invoice.lines {
                *line = Line::new(
                    (line.lot, line.price),
                    self.exemptions.get(&invoice.buyer).copied(),
                );
            }
        } else if invoice.issuer != self.issuer {
            self.book_commission(grid.now, invoice.issuer, -1, &invoice.lines);
            self.book_commission(grid.now, self.issuer, 1, &invoice.lines);
        }
        self.book_document(grid.now, self.issuer, 1, &invoice.lines);
        self.invoices[place] = Invoice {
            number: self.documents,
            issuer: self.issuer,
            ..invoice
        };
        self.reconcile(grid, place);
    }

    /// Records a payout, a consignor's repayment of a debt, or the reversal of a payout.
    fn pay_consignor(&mut self, grid: &mut Driver) {
        let account = grid.below(ACCOUNTS);
        let is_reversal = self.payable[account] == 0;
        let cents = if is_reversal {
            -self.paid_out[account] / 2
        } else {
            self.payable[account]
        };
        if cents != 0 {
            self.call(
                grid,
                HOST,
                "IssueStatements",
                json!({"codes": [code(account)]}),
            );
            let payouts = json!([{"code": code(account), "amount": euros(cents.abs())}]);
            let fields = json!({"payouts": payouts, "is_reversal": is_reversal, "is_repayment": self.payable[account] < 0});
            self.call(grid, HOST, "MarkSellersPaid", fields);
            let kind = match self.payable[account] < 0 {
                true => "seller_repayment",
                false => "seller_payout",
            };
            grid.book_manually(HOST, "bank_transfer", kind, euros(-cents));
            grid.post("seller_paid", None, ("payable", "bank"), cents);
            self.payable[account] -= cents;
            self.paid_out[account] += cents;
        }
    }

    pub(super) fn expect(&self, expected: &mut Expected) {
        let sale_id = self.sale_id;
        let of_account = |account: usize| json!({"sale_id": sale_id, "consignor": account + 1});
        let books = expected
            .row("sale_books", json!({"sale_id": sale_id}))
            .money("payable", self.payable.iter().sum());
        let mut paid = Vec::new();
        for invoice in &self.invoices {
            let Invoice {
                recorded,
                refund_due,
                ..
            } = *invoice;
            books
                .money("recorded", recorded + refund_due - invoice.goodwill)
                .money("fees", -invoice.goodwill)
                .money("refund_due", refund_due)
                .money("escrow", refund_due);
            if invoice.is_open() {
                books
                    .money("due", invoice.total() - recorded)
                    .money("prepaid", recorded)
                    .money("escrow", recorded);
            } else {
                paid.extend(invoice.lines.iter().copied());
            }
        }
        for line in paid {
            let books = expected
                .row("sale_books", json!({"sale_id": sale_id}))
                .money("paid", line.total());
            books
                .money("proceeds", line.proceeds())
                .money("fees", line.fees())
                .money("tax", line.house_tax());
            let of_seller = json!({"sale_id": sale_id, "seller": line.lot.seller()});
            let row = expected
                .row("seller_accounts", of_seller.clone())
                .add("paid", 1)
                .money("awaited", -line.price);
            row.money(
                "hammer_tax",
                line.sellers_tax() * i64::from(line.lot.rule != "included"),
            );
            for (report, key) in [
                ("seller_accounts", of_seller),
                ("consignor_accounts", of_account(line.lot.account)),
            ] {
                let row = expected.row(report, key).money("proceeds", line.proceeds());
                row.money("commission", line.commission.net)
                    .money("commission_tax", line.commission.tax);
            }
        }
        for account in (0..ACCOUNTS)
            .filter(|account| (self.payable[*account], self.paid_out[*account]) != (0, 0))
        {
            let row = expected.row("consignor_accounts", of_account(account));
            row.money("payable", self.payable[account])
                .money("paid_out", self.paid_out[account]);
        }
        self.journal
            .iter()
            .for_each(|entry| entry.expect(expected, sale_id));
    }
}
