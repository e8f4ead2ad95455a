//! A leaderboard: a large collection with indexes.

use std::sync::OnceLock;

use spacegrid_sdk::prelude::*;
use spacegrid_sdk::scans::Page;

use crate::sheet::Cell;
use crate::{ARCHIVE, BY_POINTS, LINES, REFEREE, Span};

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct Board {
    updates: u64,
    #[cfg(feature = "v2")]
    season: u32,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Score {
    points: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<String>,
    #[cfg(feature = "v2")]
    level: i64,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ScoreV1 {
    points: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<String>,
}

impl Score {
    fn new(points: i64, owner: Option<String>) -> Self {
        Self {
            points,
            owner,
            #[cfg(feature = "v2")]
            level: points / 100,
        }
    }
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Entry {
    player: String,
    points: i64,
}

#[derive(Deserialize, JsonSchema)]
pub struct Player {
    player: String,
}

#[derive(Deserialize, JsonSchema)]
pub struct Top {
    limit: usize,
}

#[derive(Deserialize, JsonSchema)]
pub struct Range {
    from: Option<String>,
    below: Option<String>,
    #[serde(default)]
    reverse: bool,
    limit: usize,
}

#[derive(Deserialize, JsonSchema)]
pub struct Between {
    from: i64,
    to: i64,
    limit: usize,
    after: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
pub struct Nth {
    n: usize,
}

#[derive(Serialize, JsonSchema)]
pub struct Summary {
    rows: u64,
    updates: u64,
}

/// Like `format!("p{number:07}")`, for less fuel.
fn key(number: u32) -> String {
    let digits = [1_000_000, 100_000, 10_000, 1_000, 100, 10, 1]
        .map(|unit| char::from(b'0' + (number / unit % 10) as u8));
    std::iter::once('p').chain(digits).collect()
}

pub fn fill(_: &mut Board, context: &mut Context, span: Span) -> Result<u64> {
    for number in span.numbers() {
        context.put(
            &key(number),
            &Score::new(i64::from(number) * 7_919 % 1_000_003, None),
        );
    }
    Ok(context.count::<Score>())
}

pub fn fill_lines(_: &mut Board, context: &mut Context, span: Span) -> Result<u64> {
    for number in span.numbers() {
        LINES.put(context, &key(number), &Cell::new(number.into(), None));
    }
    Ok(LINES.count(context))
}

pub fn set(board: &mut Board, context: &mut Context, entry: Entry) -> Result {
    board.updates += 1;
    context.put(
        &entry.player,
        &Score::new(entry.points, context.caller().ok()),
    );
    context.emit(&entry);
    Ok(())
}

pub fn retire(_: &mut Board, context: &mut Context, Player { player }: Player) -> Result<u64> {
    let Score { points, owner, .. } = context
        .remove(&player)
        .ok_or_else(|| Error::not_found("no such player"))?;
    ARCHIVE.put(context, &player, &ScoreV1 { points, owner });
    Ok(ARCHIVE.count(context))
}

pub fn top(_: &Board, context: &Context, input: Top) -> Result<Vec<Entry>> {
    let best = BY_POINTS.scan(context).reverse().take(input.limit);
    Ok(best
        .map(|(player, Score { points, .. })| Entry { player, points })
        .collect())
}

pub fn score(_: &Board, context: &Context, input: Player) -> Result<Option<Score>> {
    Ok(context.get(&input.player))
}

pub fn range(_: &Board, context: &Context, input: Range) -> Result<Vec<String>> {
    let mut scan = context
        .scan::<Score>()
        .from(&input.from.unwrap_or_default());
    if let Some(key) = input.below {
        scan = scan.below(&key);
    }
    if input.reverse {
        scan = scan.reverse();
    }
    Ok(scan.take(input.limit).map(|(key, _)| key).collect())
}

pub fn between(_: &Board, context: &Context, input: Between) -> Result<Page<Score>> {
    let scan = BY_POINTS.scan(context).from(input.from).to(input.to);
    Ok(scan.page(input.after.as_deref(), input.limit))
}

pub fn sum(_: &Board, context: &Context, (): ()) -> Result<i64> {
    Ok(context.scan::<Score>().map(|(_, row)| row.points).sum())
}

pub fn sum_lines(_: &Board, context: &Context, span: Span) -> Result<(u32, i64)> {
    let lines = LINES
        .scan(context)
        .from(&key(span.numbers().start))
        .take(span.count as usize);
    Ok(lines.fold((0, 0), |(count, sum), (_, line)| {
        (count + 1, sum + line.n())
    }))
}

pub fn size(_: &Board, context: &Context, (): ()) -> Result<(u64, u64)> {
    Ok((context.count::<Score>(), LINES.count(context)))
}

pub fn get(board: &Board, context: &Context, (): ()) -> Result<Summary> {
    Ok(Summary {
        rows: context.count::<Score>(),
        updates: board.updates,
    })
}

pub fn is_referee(_: &Board, context: &Context, (): ()) -> Result<bool> {
    Ok(context.has_own_role(REFEREE))
}

static PRIMES: OnceLock<Vec<u32>> = OnceLock::new();

pub fn find_primes() {
    let is_prime =
        |number: &u32| (2..=number.isqrt()).all(|divisor| !number.is_multiple_of(divisor));
    PRIMES.get_or_init(|| (2..).filter(is_prime).take(1_000).collect());
}

pub fn prime(_: &Board, _: &Context, input: Nth) -> Result<u32> {
    Ok(PRIMES.get().expect("init has run")[input.n])
}

#[cfg(feature = "v2")]
pub mod v2 {
    use super::*;

    #[derive(Serialize, Deserialize)]
    pub struct BoardV1 {
        updates: u64,
    }

    pub fn add_season(BoardV1 { updates }: BoardV1, _: &mut Context) -> Result<Board> {
        Ok(Board { updates, season: 1 })
    }

    pub fn drop_season(Board { updates, .. }: Board, _: &mut Context) -> Result<BoardV1> {
        Ok(BoardV1 { updates })
    }

    pub fn add_level(_: &str, old: ScoreV1) -> Result<Score> {
        match old.points {
            -13 => Err(Error::new("unlucky", "-13 has no level")),
            points => Ok(Score::new(points, old.owner)),
        }
    }

    pub fn drop_level(_: &str, Score { points, owner, .. }: Score) -> Result<ScoreV1> {
        Ok(ScoreV1 { points, owner })
    }
}
