//! The test's own arithmetic of a lot's cost, proceeds and tax.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use uuid::Uuid;

use super::driver::{Driver, HOST, SELLER};
use super::expected::Expected;

/// The first accounts are those of consignors. `SELLER` and `HOST` follow, whose proceeds can go to their wallets.
pub(super) const CONSIGNORS: usize = 2;
pub(super) const ACCOUNTS: usize = CONSIGNORS + 2;
pub(super) const TAX_PERCENT: i64 = 20;

pub(super) fn code(account: usize) -> String {
    [
        "C1".to_owned(),
        "C2".to_owned(),
        SELLER.to_string(),
        HOST.to_string(),
    ][account]
        .clone()
}

#[derive(Clone, Copy)]
pub(super) struct LotTerms {
    pub(super) number: usize,
    pub(super) account: usize,
    pub(super) rule: &'static str,
    pub(super) hammer_percent: Option<i64>,
    pub(super) hammer_owed_by: &'static str,
}

impl LotTerms {
    pub(super) fn random(grid: &mut Driver, number: usize) -> Self {
        let (rule, hammer_percent) = grid.pick(&[
            ("premium_only", None),
            ("margin", None),
            ("standard", Some(7)),
            ("standard", Some(TAX_PERCENT)),
            ("included", Some(TAX_PERCENT)),
        ]);
        Self {
            number,
            account: grid.below(ACCOUNTS),
            rule,
            hammer_percent,
            hammer_owed_by: grid.pick(&["seller", "house"]),
        }
    }

    pub(super) fn seller(self) -> Uuid {
        if self.account == CONSIGNORS {
            SELLER
        } else {
            HOST
        }
    }

    pub(super) fn add_to(self, entry: &mut Value) {
        let rate = self.hammer_percent.map(|percent| json!({"percent": percent.to_string(), "is_included": self.rule == "included"}));
        entry[if self.account < CONSIGNORS {
            "consignor"
        } else {
            "seller"
        }] = json!(code(self.account));
        entry["tax_rule"] = json!(self.rule);
        entry["taxes"] = json!({"hammer": rate, "hammer_owed_by": self.hammer_owed_by});
    }
}

#[derive(Clone, Copy, Default)]
pub(super) struct Taxed {
    pub(super) percent: i64,
    pub(super) net: i64,
    pub(super) tax: i64,
}

impl Taxed {
    pub(super) fn new(amount: i64, percent: i64, is_included: bool) -> Self {
        let net = if is_included {
            amount * 100 / (100 + percent)
        } else {
            amount
        };
        Self {
            percent,
            net,
            tax: net * percent / 100,
        }
    }
}

/// An invoiced lot, with 25 percent premium and 10 percent commission.
#[derive(Clone, Copy)]
pub(super) struct Line {
    pub(super) lot: LotTerms,
    pub(super) price: i64,
    pub(super) exemption: Option<&'static str>,
    pub(super) hammer: Taxed,
    pub(super) premium: Taxed,
    pub(super) commission: Taxed,
}

impl Line {
    pub(super) fn new((lot, price): (LotTerms, i64), exemption: Option<&'static str>) -> Self {
        let exemption =
            exemption.filter(|exemption| (lot.rule, *exemption) != ("margin", "intra_community"));
        let is_included = lot.rule == "included";
        let mut hammer = Taxed::new(price, lot.hammer_percent.unwrap_or(0), is_included);
        let mut premium = Taxed::new(price / 4, TAX_PERCENT, is_included);
        if exemption.is_some() {
            (hammer, premium) = (
                Taxed::new(price, 0, false),
                Taxed::new(premium.net, 0, false),
            );
        }
        Self {
            lot,
            price,
            exemption,
            hammer,
            premium,
            commission: Taxed::new(price / 10, TAX_PERCENT, false),
        }
    }

    pub(super) fn total(&self) -> i64 {
        self.hammer.net + self.hammer.tax + self.premium.net + self.premium.tax
    }

    pub(super) fn sellers_tax(&self) -> i64 {
        self.hammer.tax * i64::from(self.lot.hammer_owed_by == "seller")
    }

    pub(super) fn house_tax(&self) -> i64 {
        self.hammer.tax - self.sellers_tax() + self.premium.tax + self.commission.tax
    }

    pub(super) fn fees(&self) -> i64 {
        self.premium.net + self.commission.net
    }

    pub(super) fn proceeds(&self) -> i64 {
        self.total() - self.fees() - self.house_tax()
    }
}

pub(super) struct TaxEntry {
    pub(super) at: u64,
    pub(super) issuer: usize,
    pub(super) sign: i64,
    pub(super) line: Line,
    pub(super) is_commission: bool,
}

impl TaxEntry {
    pub(super) fn expect(&self, expected: &mut Expected, sale_id: Uuid) {
        let Self { sign, line, .. } = *self;
        let (rule, exemption, mut parts) = match self.is_commission {
            true => ("commission", None, vec![(line.commission, "house")]),
            false => (line.lot.rule, line.exemption, vec![(line.premium, "house")]),
        };
        if matches!(rule, "standard" | "included") {
            parts.push((
                line.hammer,
                if line.lot.hammer_owed_by == "seller" {
                    "sellers"
                } else {
                    "house"
                },
            ));
        }
        let mut rates = BTreeSet::new();
        for (Taxed { percent, net, tax }, debtor) in parts {
            let key = json!({"sale_id": sale_id, "month": expected.month(self.at), "issuer": format!("House {}", self.issuer),
                "tax_rule": rule, "tax_percent": percent});
            let row = expected
                .row("tax_by_rate", key)
                .add("lots", sign * i64::from(rates.insert(percent)));
            row.money("net", sign * net)
                .money(&format!("{debtor}_net"), sign * net);
            row.money("tax", sign * tax)
                .money(&format!("{debtor}_tax"), sign * tax);
            if debtor == "sellers" && line.lot.account == ACCOUNTS - 1 {
                row.money("own_lots_tax", sign * tax);
            }
            if let Some(exemption) = exemption {
                row.money(&format!("{exemption}_net"), sign * net);
            }
        }
    }
}
