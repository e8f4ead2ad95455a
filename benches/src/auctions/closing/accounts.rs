//! The sale's premium, taxes and commission, and an independent calculation of its invoices and payouts. Amounts are in cents.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::api::Money;
use crate::auctions::lots::{Sale, euros};

/// Each tier's lower bound, and its percentage in thousandths.
type Tiers = &'static [(u64, u64)];

const PREMIUM: Tiers = &[(0, 26_500), (500, 21_000)];
const FEE_MINOR: u64 = 150;
/// The tax rates, in thousandths of a percent. All are added, and the auction house owes all.
const HAMMER_TAX: u64 = 7_125;
const PREMIUM_TAX: u64 = 19_000;
const COMMISSION_TAX: u64 = 8_875;
/// Each consignor's code and commission. The first has the sale's commission.
const CONSIGNORS: [(&str, Tiers); 3] = [
    ("C1", &[(0, 12_500)]),
    ("C2", &[(0, 15_000), (300, 9_875)]),
    ("C3", &[(0, 7_125)]),
];
const HUNDRED_PERCENT: u64 = 100_000;

fn percent(thousandths: u64) -> String {
    format!("{}.{:03}", thousandths / 1_000, thousandths % 1_000)
}

fn tiers_json(tiers: Tiers) -> Value {
    let tier = |&(from, rate): &(u64, u64)| json!({"from": euros(from), "percent": percent(rate)});
    tiers.iter().map(tier).collect()
}

/// The sale's terms for premium, commission and tax.
pub(super) fn terms() -> Value {
    let rate = |thousandths| json!({"percent": percent(thousandths)});
    json!({
        "premium": tiers_json(PREMIUM), "fee": euros(FEE_MINOR), "commission_tiers": tiers_json(CONSIGNORS[0].1),
        "taxes": {
            "hammer": rate(HAMMER_TAX), "premium": rate(PREMIUM_TAX), "commission": rate(COMMISSION_TAX),
            "hammer_owed_by": "house",
        },
    })
}

/// The code of a lot's consignor.
pub(super) fn consignor_of(lot: u32) -> &'static str {
    CONSIGNORS[lot as usize % CONSIGNORS.len()].0
}

/// Adds the consignors who have their own commission.
pub(super) async fn add_consignors(sale: &Sale<'_>) -> anyhow::Result<()> {
    let edit = |&(code, tiers): &(&str, Tiers)| json!({"code": code, "details": {"commission": tiers_json(tiers)}});
    let consignors: Vec<_> = CONSIGNORS[1..].iter().map(edit).collect();
    sale.command("saleroom/set-consignors", json!({"consignors": consignors}))
        .await
}

/// Adds up each tier's share of the price, and rounds halves upwards.
fn tiered(tiers: &[(u64, u64)], price: u64) -> u64 {
    let (mut exact, mut rest) = (0, price);
    for &(from, rate) in tiers.iter().rev() {
        exact += rest.saturating_sub(from) * rate;
        rest = rest.min(from);
    }
    (exact + HUNDRED_PERCENT / 2) / HUNDRED_PERCENT
}

fn tax_on(amount: u64, rate: u64) -> u64 {
    tiered(&[(0, rate)], amount)
}

/// The amounts that follow from the sold lots.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Expected {
    /// The invoice totals, by paddle.
    pub(super) totals: BTreeMap<u32, u64>,
    /// By consignor code.
    payouts: BTreeMap<&'static str, u64>,
    fees: u64,
    tax: u64,
}

impl Expected {
    /// `sold` has each lot's paddle and price. Tax is rounded once for each rate of an invoice, and once for each consignor.
    pub(super) fn new(sold: &BTreeMap<u32, (u32, u64)>) -> Self {
        let mut buyers = BTreeMap::<u32, (u64, u64)>::new();
        let mut sellers = BTreeMap::<&str, (u64, u64)>::new();
        for (&lot, &(paddle, price)) in sold {
            let (hammer, premium) = buyers.entry(paddle).or_default();
            *hammer += price;
            *premium += tiered(PREMIUM, price) + FEE_MINOR;
            let (code, tiers) = CONSIGNORS[lot as usize % CONSIGNORS.len()];
            let (hammer, commission) = sellers.entry(code).or_default();
            *hammer += price;
            *commission += tiered(tiers, price);
        }
        let mut expected = Self::default();
        for (paddle, (hammer, premium)) in buyers {
            let tax = tax_on(hammer, HAMMER_TAX) + tax_on(premium, PREMIUM_TAX);
            expected.totals.insert(paddle, hammer + premium + tax);
            expected.fees += premium;
            expected.tax += tax;
        }
        for (code, (hammer, commission)) in sellers {
            let tax = tax_on(commission, COMMISSION_TAX);
            expected.payouts.insert(code, hammer - commission - tax);
            expected.fees += commission;
            expected.tax += tax;
        }
        expected
    }

    /// Compares the payouts and the sale's account with the calculation, and returns the differences.
    pub(super) async fn differences(&self, sale: &Sale<'_>) -> anyhow::Result<Vec<String>> {
        #[derive(Deserialize)]
        struct Account {
            unpaid: Money,
            proceeds: Money,
            fees: Money,
            tax: Money,
        }
        let mut found = Vec::new();
        let mut compare = |name: &str, actual: i64, expected: u64| {
            if actual != expected.cast_signed() {
                found.push(format!("{name}: {actual} cents instead of {expected}"));
            }
        };
        for Consignor { code, due, payouts } in consignors(sale).await? {
            let paid = payouts.iter().map(|payout| payout.amount.minor());
            let paid = paid.sum::<anyhow::Result<_>>()?;
            let expected = self.payouts.get(code.as_str()).copied().unwrap_or(0);
            compare(&format!("payout to {code}"), paid, expected);
            compare(&format!("still due to {code}"), due.minor()?, 0);
        }
        let account: Account = sale.query("account").await?;
        let (proceeds, fees, tax) = (
            account.proceeds.minor()?,
            account.fees.minor()?,
            account.tax.minor()?,
        );
        compare("unpaid lots", account.unpaid.minor()?, 0);
        compare("proceeds", proceeds, self.payouts.values().sum());
        compare("fees", fees, self.fees);
        compare("tax", tax, self.tax);
        compare(
            "proceeds, fees and tax",
            proceeds + fees + tax,
            self.totals.values().sum(),
        );
        Ok(found)
    }
}

#[derive(Deserialize)]
struct Consignor {
    code: String,
    due: Money,
    payouts: Vec<Payout>,
}

#[derive(Deserialize)]
struct Payout {
    amount: Money,
}

async fn consignors(sale: &Sale<'_>) -> anyhow::Result<Vec<Consignor>> {
    #[derive(Deserialize)]
    struct Page {
        consignors: Vec<Consignor>,
    }
    Ok(sale.query::<Page>("consignors").await?.consignors)
}

/// Issues the statements, and marks each consignor as paid the amount that the sale shows as due. Returns the number of payouts.
pub(super) async fn pay_consignors(sale: &Sale<'_>) -> anyhow::Result<usize> {
    let codes: Vec<_> = consignors(sale)
        .await?
        .into_iter()
        .map(|consignor| consignor.code)
        .collect();
    sale.command("saleroom/issue-statements", json!({"codes": codes}))
        .await?;
    let mut payouts = Vec::new();
    for Consignor { code, due, .. } in consignors(sale).await? {
        if due.minor()? > 0 {
            payouts.push(json!({"code": code, "amount": due}));
        }
    }
    if !payouts.is_empty() {
        sale.command("saleroom/mark-sellers-paid", json!({"payouts": payouts}))
            .await?;
    }
    Ok(payouts.len())
}
