//! A unit for tests and benchmarks, which uses every feature of module interface 2. The feature `v2` builds its second version.

mod bank;
mod board;
mod order;
mod sheet;

use spacegrid_sdk::answers::Answer;
use spacegrid_sdk::prelude::*;

/// The numbers of a bulk operation.
#[derive(Deserialize, JsonSchema)]
struct Span {
    from: Option<u32>,
    /// Another name for `from`.
    first: Option<u32>,
    count: u32,
}

impl Span {
    fn numbers(&self) -> std::ops::Range<u32> {
        let start = self.from.or(self.first).unwrap_or(0);
        start..start + self.count
    }
}

fn outcome<T>(answer: &Answer<T>) -> &'static str {
    match answer {
        Answer::Ok(_) => "ok",
        Answer::Rejected(_) => "rejected",
        Answer::NotDone(_) => "not_done",
        Answer::Unknown(_) => "unknown",
    }
}

fn get<S: Clone>(state: &S, _: &Context, (): ()) -> Result<S> {
    Ok(state.clone())
}

fn delete<S>(_: &mut S, context: &mut Context, (): ()) -> Result {
    context.delete_entity();
    Ok(())
}

macro_rules! version {
    ($version:literal, board { $($board:tt)* } sheet { $($sheet:tt)* }) => {
        unit! {
            name = "features";
            role referee = REFEREE;
            init board::find_primes;

            entity board(board::Board) version $version {
                collection scores(board::Score);
                collection archive(board::ScoreV1) = ARCHIVE;
                collection lines(sheet::Cell) = LINES;
                index by_points(board::Score) by points for Anyone = BY_POINTS;
                index mine on scores by owner, points for User as own;
                listing all for Anyone;
                command fill for Anyone = board::fill;
                command fill_lines for Anyone = board::fill_lines;
                command set for Anyone = board::set;
                command retire for Anyone = board::retire;
                command clear for referee | Manager = delete;
                query top for Anyone = board::top;
                query score for Anyone = board::score;
                query range for Anyone = board::range;
                query between for Anyone = board::between;
                query sum for Anyone = board::sum;
                query sum_lines for Anyone = board::sum_lines;
                query size for Anyone = board::size;
                query is_referee for Anyone = board::is_referee;
                query prime for Anyone = board::prime;
                watch get for Anyone = board::get;
                event scored(board::Entry);
                $($board)*
            }
            entity account(bank::Account) as grouped {
                index by_balance by balance for Anyone;
                listing all for Anyone;
                command deposit for Anyone = bank::deposit;
                command transfer for Anyone = bank::transfer;
                command wire for Anyone = bank::wire;
                command close for Anyone = delete;
                query total for Anyone = bank::total;
                watch get for Anyone;
                request credit(bank::Amount) -> bank::Account = bank::credit;
                reply wired(bank::Amount, bank::Account) = bank::wired;
                event changed(bank::Account);
                event answered(bank::Answered);
            }
            entity branch(bank::Branch) as grouped {
                watch get for Anyone;
            }
            entity tally(bank::Tally) as grouped {
                command fill for Anyone = bank::fill;
                query get for Anyone;
            }
            entity order(order::Order) {
                index by_price by price for Anyone;
                index by_due by due for Anyone;
                command pay for Anyone = order::pay;
                command describe for Anyone = order::describe;
                command expire_in for Anyone = order::expire_in;
                watch get for Anyone;
                timer expire(order::Delay) = order::expire;
                service payments(order::Charge) -> order::Receipt;
                reply paid(order::Pay, order::Receipt) = order::paid;
            }
            entity sheet(sheet::Sheet) version $version as grouped {
                collection cells(sheet::Cell);
                collection payments(sheet::Payment);
                collection credits(bank::Amount);
                index by_rank(sheet::Cell) by rank for Anyone = BY_RANK;
                command run for Anyone = sheet::run;
                command pay for Anyone = sheet::pay;
                query read for Anyone = sheet::read;
                request credit(sheet::Credit) -> () = sheet::credit;
                reply paid(sheet::PaymentKey, ()) = sheet::paid;
                $($sheet)*
            }
        }
    };
}

#[cfg(not(feature = "v2"))]
version! { 1, board {} sheet {} }

#[cfg(feature = "v2")]
version! {
    2,
    board {
        index by_level on scores by level for Anyone;
        migration add_season from 1 to 2 = board::v2::add_season;
        migration drop_season from 2 to 1 = board::v2::drop_season;
        row_migration add_level on scores from 1 to 2 = board::v2::add_level;
        row_migration drop_level on scores from 2 to 1 = board::v2::drop_level;
        row_migration raise on lines from 1 to 2 = sheet::v2::raise;
        row_migration lower on lines from 2 to 1 = sheet::v2::lower;
    }
    sheet {
        index by_m(sheet::Cell) by m = BY_M;
        row_migration raise on cells from 1 to 2 = sheet::v2::raise;
        row_migration lower on cells from 2 to 1 = sheet::v2::lower;
    }
}
