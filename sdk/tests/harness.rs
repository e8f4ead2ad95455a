//! Numbers, failed tasks and deletion, in a unit that runs in the test harness.

use std::time::Duration;

use spacegrid_sdk::prelude::*;
use spacegrid_sdk::testing::TestGrid;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
struct Account {
    is_open: bool,
    balance: u128,
    rates: Vec<Option<f64>>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Amount(u128);

fn open(account: &mut Account, _: &mut Context, (): ()) -> Result {
    account.is_open = true;
    Ok(())
}

fn close(_: &mut Account, context: &mut Context, (): ()) -> Result {
    context.delete_entity();
    Ok(())
}

fn pay(_: &mut Account, context: &mut Context, amount: Amount) -> Result {
    context.send("bob", &amount);
    context.set_timer("bonus", context.now() + Duration::from_secs(1), &Amount(1));
    Ok(())
}

fn credit(account: &mut Account, _: &mut Context, amount: Amount) -> Result {
    account.balance += amount.0;
    account
        .is_open
        .then_some(())
        .ok_or(Error::not_found("no account"))
}

fn invert(account: &mut Account, _: &mut Context, rate: f64) -> Result {
    account.rates = vec![None, Some(1.0 / rate)];
    Ok(())
}

#[derive(Serialize, Deserialize)]
struct Claims {
    is_staff: bool,
}

fn kick(_: &mut Account, context: &mut Context, user: String) -> Result<String> {
    if context.claims::<Claims>()?.is_staff {
        context.remove_subscriber(&user);
    }
    Ok(user)
}

unit! {
    name = "bank";
    entity account(Account) {
        command open for User;
        command close for User;
        command pay for User;
        command invert for User;
        command kick for User;
        message credit(Amount);
        timer credit(Amount);
    }
}

fn stored(grid: &TestGrid, entity: &str) -> Account {
    grid.stored_as(entity, "").expect("stored")
}

#[test]
fn rejected_tasks_are_kept_and_a_deleted_entity_loses_its_timers() -> Result {
    let mut grid = TestGrid::new(&UNIT);
    grid.command("account/ann", "pay", u128::MAX)?;
    grid.advance(Duration::from_secs(1));
    assert_eq!(grid.failed().len(), 2);
    grid.command("account/ann", "close", ())?;
    grid.command("account/ann", "open", ())?;
    grid.command("account/bob", "open", ())?;
    grid.retry_failed();
    let balances = ["account/ann", "account/bob"].map(|entity| stored(&grid, entity).balance);
    assert_eq!((balances, grid.failed().len()), ([0, u128::MAX], 0));
    Ok(())
}

#[test]
fn a_padded_number_equals_its_formatted_text() {
    for number in [0, 7, 10, 999_999, 1_000_000, u64::MAX] {
        for width in [0, 1, 6, 20, 25] {
            let key = spacegrid_sdk::scans::padded(number, width);
            assert_eq!(key, format!("{number:0width$}"));
        }
    }
}

#[test]
fn floats_are_read_back_unchanged() -> Result {
    // The workspace turns the feature on too, which would hide its absence from a unit's own build.
    assert!(include_str!("../Cargo.toml").contains("\"float_roundtrip\""));
    let mut grid = TestGrid::new(&UNIT);
    for rate in (1..200).map(|step| f64::from(step).sqrt()) {
        grid.command("account/ann", "invert", rate)?;
        assert_eq!(stored(&grid, "account/ann").rates, [None, Some(1.0 / rate)]);
    }
    Ok(())
}

#[test]
#[should_panic = "NaN or infinite"]
fn a_number_that_json_cannot_hold_fails_the_call() {
    drop(TestGrid::new(&UNIT).command("account/ann", "invert", 0.0));
}

#[test]
fn claims_last_until_the_next_login() {
    let mut grid = TestGrid::new(&UNIT);
    grid.set_claims(Claims { is_staff: true });
    grid.command("account/a", "kick", "bob").expect("staff");
    assert_eq!(grid.take_events()[0].data["user"], "bob");
    let denied = grid.log_in("eve", &[]).command("account/a", "kick", "bob");
    assert_eq!(denied.expect_err("no claims").code, "forbidden");
}
