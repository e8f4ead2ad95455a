//! Reconciles money: users' wallets against all postings, and each sale's postings against its invoices.

use async_recursion::async_recursion;
use data_pump::read_by_name;
use data_pump::verify::Verifier;
use serde::Serialize;
use uuid::Uuid;

read_by_name! {
    /// The totals of one currency. Amounts are in its major unit.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct CurrencyTotals {
        /// ISO 4217 code.
        pub currency: String,
        /// Total of the users' wallets.
        pub wallets: String,
        /// Total of the operator's accounts, according to the postings.
        pub house: String,
        /// `wallets` plus `house`.
        pub sum: String,
        /// Whether `sum` is zero, as it must be.
        pub is_zero: bool,
        /// Number of wallets whose balance differs from their postings.
        pub wallets_off: i64,
    }
}

read_by_name! {
    /// A sale with lots whose postings do not match its invoices and settlements.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct UnbalancedSale {
        /// The sale with the discrepancy.
        pub sale_id: Uuid,
        /// The discrepancy, as an amount followed by its currency code.
        pub off: String,
    }
}

/// The totals of each currency. A posting and its wallet are written together, so the totals balance even during transfers.
#[async_recursion]
pub async fn money(verifier: &mut Verifier) -> Result<Vec<CurrencyTotals>, sqlx::Error> {
    sqlx::query_as(
        "WITH booked AS (
             SELECT person, currency, account, major_units(sum(gain)::bigint, min(minor_digits)) AS gain
             FROM postings, LATERAL (VALUES (to_account, amount), (from_account, -amount)) AS side (account, gain)
             GROUP BY person, currency, account
         ), by_person AS (
             SELECT currency, sum(wallet) AS wallet, sum(house) AS house, sum(available) <> 0 OR sum(held) <> 0 AS is_off
             FROM (SELECT person, currency, available + held AS wallet, available * 0 AS house, available, held FROM wallets
                   UNION ALL
                   SELECT person, currency, gain * 0, gain * (account NOT IN ('available', 'held'))::integer,
                          -gain * (account = 'available')::integer, -gain * (account = 'held')::integer
                   FROM booked) AS either
             GROUP BY person, currency
         )
         SELECT currency, sum(wallet)::text AS wallets, sum(house)::text AS house, sum(wallet + house)::text AS sum,
                sum(wallet + house) = 0 AS is_zero, count(*) FILTER (WHERE is_off) AS wallets_off
         FROM by_person GROUP BY currency ORDER BY currency",
    )
    .fetch_all(verifier.connection().await?)
    .await
}

/// Up to `limit` sales whose books do not balance. A sale also appears briefly while its money is in transit to a wallet.
#[async_recursion]
pub async fn unbalanced_sales(
    verifier: &mut Verifier,
    limit: i64,
) -> Result<Vec<UnbalancedSale>, sqlx::Error> {
    sqlx::query_as(
        "SELECT sale_id, off || ' ' || currency AS off FROM report_sale_books WHERE off <> 0 LIMIT $1",
    )
    .bind(limit)
    .fetch_all(verifier.connection().await?)
    .await
}
