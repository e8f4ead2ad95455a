//! The check that ends each scenario: every acknowledged purchase is in the grid and in SQL, and no seat has two holders.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::ensure;
use cli_platform::commands::up::database::DatabaseState;
use cli_shared::output::with_commas;
use data_pump::reports::{self, Selection};
use uuid::Uuid;

use super::progress::Progress;
use super::world::{Arena, Purchase, ShowcaseEnv};
use crate::client::Holder;

/// How long the database may take to catch up. Another scenario may keep it stopped for a part of that time.
const PUMP_WAIT: Duration = Duration::from_secs(120);
const POLL_PAUSE: Duration = Duration::from_secs(1);

fn compare(ledger: &[Purchase], holders: &[Holder]) -> anyhow::Result<()> {
    // Open holds come and go between the pages of the list, so only sold seats can be compared.
    let sold = holders.iter().filter(|it| it.payment_reference.is_some());
    let mut seats = BTreeSet::new();
    for seat in sold.clone().flat_map(|holder| &holder.seats) {
        ensure!(seats.insert(seat), "seat {seat} was sold twice");
    }
    let by_hold: BTreeMap<_, _> = sold
        .map(|holder| (holder.hold_id, (holder.buyer_id, holder.seats.len())))
        .collect();
    let lost = ledger.iter().filter(|purchase| {
        by_hold.get(&purchase.hold_id) != Some(&(purchase.buyer, purchase.seats))
    });
    let lost = lost.count();
    ensure!(
        lost == 0,
        "{lost} acknowledged purchases are not in the grid as they were made"
    );
    Ok(())
}

/// The number of purchases whose tickets are not all in the database.
async fn missing_in_sql(url: &str, event_id: Uuid, ledger: &[Purchase]) -> anyhow::Result<usize> {
    let selection = Selection {
        ids: vec![(app_sql::reports::BY_EVENT, event_id)],
        ..Selection::default()
    };
    let table = reports::run(&app_sql::Apps, url, "purchase_log", &selection).await?;
    let column = table.column("hold_id").unwrap_or_default();
    let mut tickets: BTreeMap<Uuid, usize> = BTreeMap::new();
    for hold_id in table
        .rows
        .iter()
        .filter_map(|row| row.get(column)?.as_ref()?.parse().ok())
    {
        *tickets.entry(hold_id).or_default() += 1;
    }
    Ok(ledger
        .iter()
        .filter(|purchase| tickets.get(&purchase.hold_id) != Some(&purchase.seats))
        .count())
}

/// Returns the verdict, or an error that says what is wrong.
pub(super) async fn run(
    world: &ShowcaseEnv,
    arena: &Arena,
    progress: &Progress,
) -> anyhow::Result<String> {
    let ledger = arena.ledger.lock().clone();
    let purchases = with_commas(ledger.len() as u64);
    progress.step(format!(
        "Checking all {purchases} purchases that simulated buyers saw confirmed."
    ));
    let holders = world
        .api
        .list(&format!("/admin/v1/events/{}/holders", arena.event_id))
        .await?;
    compare(&ledger, &holders)?;
    let deadline = Instant::now() + PUMP_WAIT;
    let stores = loop {
        let state = world.switches.database.borrow().clone();
        let problem = match state {
            DatabaseState::None | DatabaseState::Failed(_) => break "the grid",
            DatabaseState::Starting => "the database is not running".to_owned(),
            DatabaseState::Running { url, .. } => {
                match missing_in_sql(&url, arena.event_id, &ledger).await {
                    Ok(0) => break "the grid and in PostgreSQL",
                    Ok(missing) => format!("{missing} purchases have not reached PostgreSQL"),
                    Err(error) => format!("PostgreSQL cannot be read: {error}"),
                }
            }
        };
        ensure!(Instant::now() < deadline, problem);
        tokio::time::sleep(POLL_PAUSE).await;
    };
    Ok(format!(
        "Nothing was lost: all {purchases} purchases are in {stores}, and no seat was sold twice."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_check_finds_lost_and_double_sales() {
        let id = Uuid::from_u128;
        let ledger = [1, 2].map(|number| Purchase {
            hold_id: id(number),
            buyer: id(number),
            seats: 1,
        });
        let holder = |hold, buyer, seat, is_paid: bool| Holder {
            hold_id: id(hold),
            buyer_id: id(buyer),
            seats: vec![seat],
            expires_at: None,
            payment_reference: is_paid.then(String::new),
        };
        let verdict = |second| {
            compare(&ledger, &[holder(1, 1, 7, true), second]).map_err(|error| error.to_string())
        };
        assert_eq!(verdict(holder(2, 2, 8, true)), Ok(()));
        assert_eq!(
            verdict(holder(2, 2, 7, true)),
            Err("seat 7 was sold twice".to_owned())
        );
        for wrong in [
            holder(3, 2, 8, true),
            holder(2, 3, 8, true),
            holder(2, 2, 8, false),
        ] {
            assert!(verdict(wrong).is_err_and(|error| error.starts_with("1 acknowledged")));
        }
    }
}
