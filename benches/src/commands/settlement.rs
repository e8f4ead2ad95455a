//! The check after a sale through a payment provider.

use std::time::{Duration, Instant};

use uuid::Uuid;

use super::common::CheckArgs;
use crate::api::Api;
use crate::context::Context;
use crate::database_query::{DatabaseQuery, OrderInDatabase};
use crate::harness::database::Database;
use crate::payments::{PaymentRecords, Provider, Reconciliation, await_settled};
use crate::seat_map::SeatMap;

/// The seconds by which a checkout extends a hold.
pub(super) const PAYING_S: u64 = 300;
/// How often the sources are compared while the provider's records keep changing.
const RECONCILIATIONS_MAX: u32 = 5;

pub(super) struct Settlement<'a> {
    pub(super) context: &'a Context,
    pub(super) api: &'a Api,
    pub(super) provider: &'a Provider,
    pub(super) check: &'a CheckArgs,
}

impl Settlement<'_> {
    /// Waits for the payments, which may arrive until `last`, and compares the provider, the grid and SQL.
    pub(super) async fn settle(
        &self,
        event_id: Uuid,
        last: Instant,
    ) -> anyhow::Result<Reconciliation> {
        let output = self.context.output;
        let mut attempts = 1;
        loop {
            let records = await_settled(output, self.api, self.provider, event_id, last).await?;
            let result = self.reconcile(event_id, &records).await?;
            if result.ok
                || attempts == RECONCILIATIONS_MAX
                || records.is_current(self.provider, event_id).await?
            {
                return Ok(result);
            }
            eprintln!(
                "the provider's records changed during this comparison, so it is repeated:\n{}",
                result.text()
            );
            attempts += 1;
        }
    }

    async fn reconcile(
        &self,
        event_id: Uuid,
        records: &PaymentRecords,
    ) -> anyhow::Result<Reconciliation> {
        let check = self.check;
        let url = match check.no_database {
            true => None,
            false => self.context.database_url(check.database_url())?,
        };
        let sql_orders: Option<Vec<OrderInDatabase>> = match url {
            None => None,
            Some(url) => {
                let mut database = Database::open(self.context, &url)?;
                let patience = Duration::from_secs(check.patience);
                let catch_up = DatabaseQuery::AwaitWritten { patience };
                database.query::<()>(&catch_up).await?;
                Some(database.query(&DatabaseQuery::Orders { event_id }).await?)
            }
        };
        let map = SeatMap::read(self.api, event_id).await?;
        Ok(Reconciliation::compare(
            records,
            sql_orders.as_deref(),
            &map,
        ))
    }
}
