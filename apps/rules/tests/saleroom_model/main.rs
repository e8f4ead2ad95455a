//! Random sequences over whole small sales, against a naive model that was written from `docs/guides/saleroom.md`.
//!
//! `TEST_SEQUENCES` says how many, and `TEST_SEED` the seed of the first.

mod cases;
mod dice;
mod naive;
mod real;
mod story;

use std::fmt::Debug;

use app_rules::auctions::saleroom::{Answer, Change, Done, LotNow, Rejection, SaleStage};
use app_rules::{Named, domains};
use grid_core::Space as _;

use cases::{Case, Cases, PlantedBug};
use dice::Dice;
use naive::{Sale, Verdict};
use real::{Effects, Real};
use story::{Act, ModelReply, Step, Terms};

const SEQUENCES_USUAL: u64 = 2_000;
const ACTS_MIN: usize = 6;
const ACTS_MAX: usize = 36;
/// The slow checks run for one sequence in so many: invariants after every act and not only the last,
/// and the run with other maximums.
const THOROUGH_ONE_IN: u64 = 8;

fn same<T: PartialEq + Debug>(what: &str, unit: &T, expected: &T) -> Result<(), String> {
    match unit == expected {
        true => Ok(()),
        false => Err(format!("{what}\n  is: {unit:?}\n not: {expected:?}")),
    }
}

const fn uncounted(now: LotNow) -> LotNow {
    LotNow { step: 0, ..now }
}

fn check_reply(came: &Effects, verdict: &Verdict) -> Result<(), String> {
    let actual = match &came.reply {
        Some(Ok(Done::Bid(taken))) => Ok(ModelReply::Bid {
            now: uncounted(taken.now),
            is_leading: taken.is_leading,
            is_limited: taken.is_limited,
        }),
        Some(Ok(Done::Lot(now))) => Ok(ModelReply::Lot(uncounted(*now))),
        Some(Ok(Done::Paddle(paddle))) => Ok(ModelReply::Limit(paddle.limit)),
        Some(Ok(Done::Lots(set))) => Ok(ModelReply::Added(set.lots[0])),
        Some(Ok(_)) | None => Ok(ModelReply::Nothing),
        Some(Err(Rejection::Invalid(_))) => Err(Rejection::Invalid(String::new())),
        Some(Err(Rejection::NotFound(_))) => Err(Rejection::NotFound(String::new())),
        Some(Err(rejection)) => Err(rejection.clone()),
    };
    match (&actual, verdict) {
        (Ok(actual), Ok(expected)) if actual == expected => Ok(()),
        (Err(rejection), Err(allowed)) if allowed.contains(rejection) => Ok(()),
        _ => Err(format!(
            "the reply\n  is: {:?}\n not: {verdict:?}",
            came.reply
        )),
    }
}

/// By lot, since the docs give no order to simultaneous steps.
fn steps_of(came: &Effects, last_step: &mut Option<u64>) -> Result<Vec<Step>, String> {
    let mut steps = Vec::new();
    for change in &came.changes {
        if let app_rules::Change::Domain(Named(domain_change)) = change
            && let domains::DomainChange::Saleroom(Change::Step(step)) = &**domain_change
        {
            if let Some(last) = last_step.replace(step.now.step) {
                same("a step's number", &step.now.step, &(last + 1))?;
            }
            steps.push(Step {
                event: step.event,
                paddle: step.paddle,
                amount: step.amount,
                now: uncounted(step.now),
            });
        }
    }
    steps.sort_by_key(|step| step.now.lot);
    Ok(steps)
}

fn check_limits(real: &Real<'_>, model: &Sale<'_>) -> Result<(), String> {
    let Answer::Paddles(all) = real.paddles() else {
        return Err("the staff cannot query the paddles".to_owned());
    };
    let used = all.paddles.iter().map(|line| line.used.minor);
    let counted = (1..=model.terms.paddles).map(|paddle| model.used(paddle, None));
    same::<Vec<_>>("the use of limits", &used.collect(), &counted.collect())
}

fn check_catalogue(real: &Real<'_>, model: &Sale<'_>) -> Result<(), String> {
    let Answer::Catalogue(catalogue) = real.catalogue() else {
        return Err("the staff cannot query the catalogue".to_owned());
    };
    let has_ended = catalogue.sale.stage != SaleStage::Open;
    same("the sale's end", &has_ended, &model.has_ended())?;
    let mut lots: Vec<_> = catalogue.lots.iter().map(|it| uncounted(it.now)).collect();
    lots.sort_by_key(|now| now.lot);
    let expected = (0..model.lots.len())
        .map(|at| model.lot_status(at))
        .collect();
    same("the catalogue", &lots, &expected)
}

/// Runs a sequence again with its unspent maximums raised: no other bidder may see a difference. Returns whether there were any.
fn check_secrecy(
    model: &Sale<'_>,
    acts: &[Act],
    (first, first_came): (&Real<'_>, Vec<Effects>),
) -> Result<bool, String> {
    let mut others = acts.to_vec();
    let mut raised = Vec::new();
    for place in &model.unspent {
        if let Act::Bid { lot, minor, .. } = &mut others[*place] {
            let reserve = model.lots[*lot as usize - 1].offer.reserve;
            // Whether it reaches the reserve is no secret.
            let below = reserve.filter(|reserve| *minor < *reserve);
            *minor = below.map_or(*minor * 3 + 1, |reserve| reserve - 1);
            raised.push(*place);
        }
    }
    if raised.is_empty() {
        return Ok(false);
    }
    let mut second = Real::new(model.terms);
    for (place, (act, before)) in others.iter().zip(first_came).enumerate() {
        let mut came = second.does(*act);
        // Its owner learns whether their limit has room for it.
        if let (Some(Ok(Done::Bid(own))), Some(Ok(Done::Bid(was)))) =
            (&mut came.reply, &before.reply)
            && raised.contains(&place)
        {
            own.is_limited = was.is_limited;
        }
        same("the outcome", &came, &before)
            .map_err(|what| format!("with higher maximums at {raised:?}, act {place}: {what}"))?;
    }
    let (answers, before) = (second.all_answers(), first.all_answers());
    same("the staff's view with higher maximums", &answers, &before).map(|()| true)
}

fn play(
    dice: &mut Dice,
    model: &mut Sale<'_>,
    acts: &mut Vec<Act>,
    is_thorough: bool,
) -> Result<Vec<Case>, String> {
    let mut real = Real::new(model.terms);
    let (mut all_came, mut last_step, mut cases) = (Vec::new(), None, Vec::new());
    let mut left = ACTS_MIN + dice.below(ACTS_MAX - ACTS_MIN + 1);
    while left > 0 {
        let (place, had_ended) = (acts.len(), model.has_ended());
        let act = dice.act(model);
        acts.push(act);
        let (came, verdict) = (real.does(act), model.does(place, act));
        left -= usize::from(!dice.is_waiting(model));
        cases.push(Case::Act);
        cases.extend(verdict.is_err().then_some(Case::Refusal));
        check_reply(&came, &verdict)?;
        let steps = steps_of(&came, &mut last_step)?;
        same("the steps", &steps, &std::mem::take(&mut model.steps))?;
        if !steps.is_empty() || is_thorough {
            check_limits(&real, model)?;
        }
        if is_thorough {
            real.unit.check_invariants()?;
            all_came.push(came);
        }
        if had_ended {
            break;
        }
    }
    real.unit.check_invariants()?;
    check_limits(&real, model)?;
    check_catalogue(&real, model)?;
    cases.extend(model.has_ended().then_some(Case::SaleEnded));
    if is_thorough && check_secrecy(model, acts, (&real, all_came))? {
        cases.push(Case::RunWithOtherMaximums);
    }
    Ok(cases)
}

/// A difference, with the sequence that led to it.
fn run(seed: u64, cases: &mut Cases, planted_bug: Option<PlantedBug>) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let terms: Terms = dice.terms();
    let (mut model, mut acts) = (Sale::new(&terms, cases, planted_bug), Vec::new());
    let is_thorough = seed.is_multiple_of(THOROUGH_ONE_IN);
    let seen = play(&mut dice, &mut model, &mut acts, is_thorough).map_err(|what| {
        let acts = acts.iter().enumerate();
        let acts: Vec<_> = acts.map(|(at, act)| format!("{at:2} {act:?}")).collect();
        format!("TEST_SEED={seed}\n{terms:?}\n{}\n{what}", acts.join("\n"))
    })?;
    seen.into_iter().for_each(|case| cases.note(case));
    Ok(())
}

fn variable(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().expect("a number"))
}

#[test]
fn whole_sales_match_the_naive_model_and_reveal_no_maximum() {
    let first = variable("TEST_SEED").unwrap_or(0);
    let count = variable("TEST_SEQUENCES").unwrap_or(SEQUENCES_USUAL);
    let mut cases = Cases::default();
    for seed in first..first + count {
        run(seed, &mut cases, None).unwrap_or_else(|what| panic!("{what}"));
    }
    let counts = cases.counts();
    println!("{count} sequences: {counts:?}");
    if count >= SEQUENCES_USUAL {
        let rare: Vec<_> = counts.iter().filter(|it| it.1 < count / 500).collect();
        assert!(rare.is_empty(), "hardly ever: {rare:?}");
    }
}

#[test]
fn every_bug_planted_in_the_model_is_found() {
    for planted_bug in PlantedBug::ALL {
        let fails = |seed, planted_bug| run(seed, &mut Cases::default(), planted_bug).is_err();
        let mut seeds = 0..SEQUENCES_USUAL;
        let found = seeds.find(|seed| fails(*seed, Some(*planted_bug)) && !fails(*seed, None));
        println!("{planted_bug:?}: seed {found:?}");
        assert!(found.is_some(), "{planted_bug:?} goes unnoticed");
    }
}
