//! Checks that wallets and the operator's accounts sum to zero. It uses SQL, whose wallets were already compared with the grid's.

use std::time::Instant;

use app_sql::verify::{self, CurrencyTotals};
use cli_platform::comparison::{EXAMPLES_MAX, RETRY_PAUSE, Totals, Verification, database};
use data_pump::verify::{DatabaseError, Verifier};
use processing_unit::units::RawJson;
use serde::Serialize;

/// The result of the balance check.
#[derive(Debug, Serialize)]
struct Sums {
    /// `None` if the sums are off, but the tables were backfilled from memory and lack earlier postings.
    adds_up: Option<bool>,
    currencies: Vec<CurrencyTotals>,
}

pub(crate) async fn check(run: &mut Verification<'_>) -> anyhow::Result<Totals> {
    let added = add_up(&mut run.verifier, run.deadline).await;
    let (sums, discrepancies) = added.map_err(|error| database(&error))?;
    run.differences.extend(discrepancies);
    Ok(Totals {
        document: RawJson::of(&sums)?,
        text: format!("money: {sums}\n"),
    })
}

/// Returns the sums and any discrepancies. Unbalanced sales are rechecked until the deadline, because their money may be in
/// transit.
async fn add_up(
    verifier: &mut Verifier,
    deadline: Instant,
) -> Result<(Sums, Vec<String>), DatabaseError> {
    let has_gap = verifier.has_gap().await?;
    let sales = loop {
        let sales = verify::unbalanced_sales(verifier, EXAMPLES_MAX as i64).await?;
        if sales.is_empty() || has_gap || Instant::now() > deadline {
            break sales;
        }
        verifier.pause().await;
        tokio::time::sleep(RETRY_PAUSE).await;
    };
    let currencies = verify::money(verifier).await?;
    let discrepancies = currencies
        .iter()
        .filter(|total| !total.is_zero || total.wallets_off > 0);
    let discrepancies = discrepancies.map(|total| {
        format!(
            "money in {} adds up to {}, and {} wallets do not match their postings: see `grid report trial_balance`",
            total.currency, total.sum, total.wallets_off
        )
    });
    let sales = sales.iter().map(|sale| {
        format!(
            "the books of sale {0} are off by {1}: see `grid report sale_books --sale {0}`",
            sale.sale_id, sale.off
        )
    });
    let mut discrepancies: Vec<String> = discrepancies.chain(sales).collect();
    let adds_up = Some(discrepancies.is_empty()).filter(|is_right| *is_right || !has_gap);
    if adds_up.is_none() {
        discrepancies.clear();
    }
    Ok((
        Sums {
            adds_up,
            currencies,
        },
        discrepancies,
    ))
}

impl std::fmt::Display for Sums {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self.adds_up {
            Some(true) => "adds up to zero",
            Some(false) => "does NOT add up",
            None => "cannot be added up: the tables were filled from memory, and lack the postings from before",
        })?;
        self.currencies.iter().try_for_each(|total| {
            write!(
                f,
                "\n  {}: {} in wallets, {} in the operator's accounts",
                total.currency, total.wallets, total.house
            )
        })
    }
}
