//! `grid database-queries`: answers each of the load generator's queries with one line of JSON.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use app_checks::database_query::{
    ComparisonResult, DatabaseQuery, LogIndexes, OrderInDatabase, SaleInDatabase,
};
use app_sql::resync::EntityKind;
use app_sql::verify;
use cli_platform::commands::sql::database;
use cli_platform::common::to_failure::ToFailure;
use cli_platform::comparison::{await_database_caught_up, database};
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::{ErrorReport, Failure, error_report};
use cli_shared::output::Output;
use data_pump::bare_rate;
use data_pump::database::{HiddenSocket, PrivateServer};
use data_pump::pump::PumpOperator;
use data_pump::verify::{DatabaseError, Verifier};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use uuid::Uuid;

use crate::comparison::compare;

/// Answers queries, and keeps its connections between them.
struct QueryHandler<'a> {
    context: &'a Context,
    api: Api,
    verifier: Option<Verifier>,
    hidden: Option<HiddenSocket>,
}

/// Answers queries until standard input closes.
pub(crate) async fn run(context: &Context) -> anyhow::Result<()> {
    let mut handler = QueryHandler {
        context,
        api: context.api()?,
        verifier: None,
        hidden: None,
    };
    let answers = Output { json: true };
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let query = serde_json::from_str(&line).context("the database query cannot be parsed")?;
        let answer = tokio::select! {
            answer = handler.answer(query) => answer,
            // The client waits for each answer before its next query, so this can only mean that it has exited.
            _ = lines.next_line() => break,
        };
        let answer: Result<Value, ErrorReport> = answer.map_err(|error| error_report(&error));
        answers.result(&answer, String::new)?;
    }
    Ok(())
}

fn count(number: i64) -> u64 {
    u64::try_from(number).unwrap_or_default()
}

/// Converts a database error to the command's failure.
fn sql<T>(result: Result<T, DatabaseError>) -> Result<T, Failure> {
    result.map_err(|error| database(&error))
}

impl QueryHandler<'_> {
    async fn answer(&mut self, query: DatabaseQuery) -> anyhow::Result<Value> {
        Ok(match query {
            DatabaseQuery::AwaitWritten { patience } => {
                let output = self.context.output;
                let (api, verifier) = self.verifier().await?;
                await_database_caught_up(output, api, verifier, Instant::now() + patience).await?;
                Value::Null
            }
            DatabaseQuery::Sale { event_id, patience } => {
                json!(self.sale(event_id, patience).await?)
            }
            DatabaseQuery::Orders { event_id } => {
                let (_, verifier) = self.verifier().await?;
                let rows = sql(verify::orders(verifier, event_id).await)?;
                let orders = rows.into_iter().map(|row| OrderInDatabase {
                    order_id: row.order_id,
                    stage: row.stage,
                    total: row.total,
                    refunded: row.refunded,
                    good_tickets: row.good_tickets,
                });
                json!(orders.collect::<Vec<_>>())
            }
            DatabaseQuery::HeldSeats { event_id, patience } => {
                let sale = (EntityKind::Event, event_id);
                let differences = self.compare(sale, patience).await?;
                let (_, verifier) = self.verifier().await?;
                let count = count(sql(verify::seat_counts(verifier, event_id).await)?.held);
                json!(ComparisonResult { differences, count })
            }
            DatabaseQuery::Bids {
                auction_id,
                patience,
            } => {
                let auction = (EntityKind::Auction, auction_id);
                let differences = self.compare(auction, patience).await?;
                let (_, verifier) = self.verifier().await?;
                let written = sql(verify::auction(verifier, auction_id).await)?;
                let count = written.map_or(0, |auction| count(auction.bids));
                json!(ComparisonResult { differences, count })
            }
            DatabaseQuery::PausePumps => {
                let mut operator = self.operator().await?;
                let pausing = operator.pause(None, "grid load", "measured without the pump");
                pausing.await.map_err(ToFailure::failure)?;
                operator.close().await;
                Value::Null
            }
            DatabaseQuery::ResumePumps => {
                let mut operator = self.operator().await?;
                operator.resume(None).await.map_err(ToFailure::failure)?;
                operator.close().await;
                Value::Null
            }
            DatabaseQuery::ServerProcess => json!(self.server()?.and_then(|server| server.pid())),
            DatabaseQuery::HideServer => json!(self.hide().await?),
            DatabaseQuery::ShowServer => {
                self.hidden = None;
                Value::Null
            }
            DatabaseQuery::Checkpoints => {
                let (_, verifier) = self.verifier().await?;
                let rows = sql(verifier.checkpoints().await)?.into_iter();
                let indexes = rows.map(|row| (row.partition, row.applied_index));
                json!(LogIndexes::from_iter(indexes))
            }
            DatabaseQuery::LastChanges => {
                let (_, verifier) = self.verifier().await?;
                json!(LogIndexes::from_iter(sql(verifier.last_changes().await)?))
            }
            DatabaseQuery::ChangesAfter(from) => {
                let (_, verifier) = self.verifier().await?;
                let from: Vec<(i32, i64)> = from.into_iter().collect();
                json!(sql(verifier.changes_after(&from).await)?)
            }
            DatabaseQuery::BareRate {
                connections,
                duration,
            } => {
                let rate = bare_rate::measure(&self.url()?, connections, duration).await;
                json!(sql(rate)?)
            }
        })
    }

    fn url(&self) -> anyhow::Result<String> {
        let url = self.context.database_url(None)?;
        Ok(url.ok_or_else(database::unknown)?)
    }

    /// Returns the API client and the database verifier, which connects on first use.
    async fn verifier(&mut self) -> anyhow::Result<(&Api, &mut Verifier)> {
        let verifier = match self.verifier.take() {
            Some(verifier) => verifier,
            None => sql(Verifier::connect_lazily(&self.url()?).await)?,
        };
        Ok((&self.api, self.verifier.insert(verifier)))
    }

    async fn operator(&self) -> anyhow::Result<PumpOperator> {
        let operator = PumpOperator::connect(&self.url()?).await;
        Ok(operator.map_err(ToFailure::failure)?)
    }

    async fn compare(
        &mut self,
        entity: (EntityKind, Uuid),
        timeout: Duration,
    ) -> anyhow::Result<Vec<String>> {
        let (api, verifier) = self.verifier().await?;
        compare(api, verifier, entity, Instant::now() + timeout).await
    }

    async fn sale(&mut self, event_id: Uuid, timeout: Duration) -> anyhow::Result<SaleInDatabase> {
        let sale = (EntityKind::Event, event_id);
        let differences = self.compare(sale, timeout).await?;
        let (_, verifier) = self.verifier().await?;
        let sold_twice = count(sql(verify::seats_sold_twice(verifier, event_id).await)?);
        let tickets = sql(verify::tickets(verifier, event_id).await)?;
        let totals = sql(verify::sale_totals(verifier, event_id).await)?;
        Ok(SaleInDatabase {
            differences,
            tickets: tickets.iter().map(|ticket| ticket.ticket_id).collect(),
            sold_twice,
            holds: totals.holds,
            contradictions: totals.examples,
            other_seats: totals.mismatched_rows,
            torn_entries: count(sql(verifier.torn_entries().await)?),
        })
    }

    /// The database that `grid up` runs here, if it does.
    fn server(&self) -> Result<Option<PrivateServer>, Failure> {
        PrivateServer::of(self.context.data_dir.path())
            .map_err(|error| Failure::Database(error.to_string()))
    }

    async fn hide(&mut self) -> anyhow::Result<LogIndexes> {
        let mut operator = self.operator().await?;
        let server = self.server()?.ok_or_else(database::unknown)?;
        let hidden = server.hide();
        self.hidden = Some(hidden.map_err(|error| Failure::Database(error.to_string()))?);
        operator
            .end_pump_sessions()
            .await
            .map_err(ToFailure::failure)?;
        let rows = operator.partitions().await.map_err(ToFailure::failure)?;
        operator.close().await;
        let rows = rows.iter();
        Ok(rows.map(|row| (row.partition, row.applied_index)).collect())
    }
}
