//! Random sequences over whole small sales, against a naive model that was written from `docs/guides/saleroom.md`.
//!
//! `TEST_SEQUENCES` sets the number of sequences, and `TEST_SEED` the first seed.

mod cases;
mod generator;
mod naive;
mod real;
mod scenario;

use std::fmt::Debug;

use app_rules::auctions::saleroom::{Answer, Change, Done, LotNow, Rejection, SaleStage, TreeHash};
use app_rules::{Named, domains};
use grid_core::Space as _;

use cases::{Case, CaseCounts, PlantedBug};
use generator::Generator;
use naive::{Expected, Sale};
use real::{Effects, RealSale};
use scenario::{Action, ModelReply, Step, Terms};

const SEQUENCES_DEFAULT: u64 = 2_000;
const ACTIONS_MIN: usize = 6;
const ACTIONS_MAX: usize = 36;
/// The slow checks run for one sequence in so many: invariants after every action and not only the last,
/// and the run with other maximums.
const THOROUGH_ONE_IN: u64 = 8;

fn check_eq<T: PartialEq + Debug>(message: &str, actual: &T, expected: &T) -> Result<(), String> {
    match actual == expected {
        true => Ok(()),
        false => Err(format!(
            "{message}\n  actual: {actual:?}\nexpected: {expected:?}"
        )),
    }
}

const fn without_step(now: LotNow) -> LotNow {
    LotNow { step: 0, ..now }
}

fn check_reply(effects: &Effects, expected: &Expected) -> Result<(), String> {
    let actual = match &effects.reply {
        Some(Ok(Done::Bid(taken))) => Ok(ModelReply::Bid {
            now: without_step(taken.now),
            is_leading: taken.is_leading,
            is_limited: taken.is_limited,
        }),
        Some(Ok(Done::Lot(now))) => Ok(ModelReply::Lot(without_step(*now))),
        Some(Ok(Done::Paddle(paddle))) => Ok(ModelReply::Limit(paddle.limit)),
        Some(Ok(Done::Lots(set))) => Ok(ModelReply::Added(set.lots[0])),
        Some(Ok(_)) | None => Ok(ModelReply::Nothing),
        Some(Err(Rejection::Invalid(_))) => Err(Rejection::Invalid(String::new())),
        Some(Err(Rejection::NotFound(_))) => Err(Rejection::NotFound(String::new())),
        Some(Err(rejection)) => Err(rejection.clone()),
    };
    match (&actual, expected) {
        (Ok(actual), Ok(expected)) if actual == expected => Ok(()),
        (Err(rejection), Err(allowed)) if allowed.contains(rejection) => Ok(()),
        _ => Err(format!(
            "the reply\n  actual: {:?}\nexpected: {expected:?}",
            effects.reply
        )),
    }
}

/// The emitted steps, sorted by lot because the docs give no order to simultaneous steps.
fn steps_of(effects: &Effects, last_step: &mut Option<u64>) -> Result<Vec<Step>, String> {
    let mut steps = Vec::new();
    for change in &effects.changes {
        if let app_rules::Change::Domain(Named(domain_change)) = change
            && let domains::DomainChange::Saleroom(Change::Step(step)) = &**domain_change
        {
            if let Some(last) = last_step.replace(step.now.step) {
                check_eq("a step's number", &step.now.step, &(last + 1))?;
            }
            steps.push(Step {
                event: step.event,
                paddle: step.paddle,
                amount: step.amount,
                now: without_step(step.now),
            });
        }
    }
    steps.sort_by_key(|step| step.now.lot);
    Ok(steps)
}

fn check_limits(real: &RealSale<'_>, model: &Sale<'_>) -> Result<(), String> {
    let Answer::Paddles(all) = real.paddles() else {
        return Err("the staff cannot query the paddles".to_owned());
    };
    let used = all.paddles.iter().map(|line| line.used.minor);
    let counted = (1..=model.terms.paddles).map(|paddle| model.used(paddle, None));
    check_eq::<Vec<_>>("the use of limits", &used.collect(), &counted.collect())
}

fn check_catalogue(real: &RealSale<'_>, model: &Sale<'_>) -> Result<(), String> {
    let Answer::Catalogue(catalogue) = real.catalogue() else {
        return Err("the staff cannot query the catalogue".to_owned());
    };
    let has_ended = catalogue.sale.stage != SaleStage::Open;
    check_eq("the sale's end", &has_ended, &model.has_ended())?;
    let mut lots: Vec<_> = catalogue
        .lots
        .iter()
        .map(|it| without_step(it.now))
        .collect();
    lots.sort_by_key(|now| now.lot);
    let expected = (0..model.lots.len())
        .map(|at| model.lot_status(at))
        .collect();
    check_eq("the catalogue", &lots, &expected)
}

/// Commitments and their root cover the maximums behind secret salts. Their number and their moments must still be the same.
fn clear_salted_hashes(effects: &mut Effects) {
    const BLANK: TreeHash = TreeHash([0; 32]);
    for change in &mut effects.changes {
        if let app_rules::Change::Domain(Named(domain_change)) = change
            && let domains::DomainChange::Saleroom(change) = &mut **domain_change
        {
            match change {
                Change::Committed(recorded) => recorded.commitments.fill(BLANK),
                Change::Sealed(seal) => seal.root = BLANK,
                _ => {}
            }
        }
    }
}

/// Runs a sequence again with its hidden maximums raised: no other bidder may see a difference. Returns whether there were any.
fn check_secrecy(
    model: &Sale<'_>,
    actions: &[Action],
    (first, first_effects): (&RealSale<'_>, Vec<Effects>),
) -> Result<bool, String> {
    let mut others = actions.to_vec();
    let mut raised = Vec::new();
    for index in &model.hidden_maximums {
        if let Action::Bid { lot, minor, .. } = &mut others[*index] {
            let reserve = model.lots[*lot as usize - 1].spec.reserve;
            // Whether it reaches the reserve is no secret.
            let below = reserve.filter(|reserve| *minor < *reserve);
            *minor = below.map_or(*minor * 3 + 1, |reserve| reserve - 1);
            raised.push(*index);
        }
    }
    if raised.is_empty() {
        return Ok(false);
    }
    let mut second = RealSale::new(model.terms);
    for (index, (action, mut before)) in others.iter().zip(first_effects).enumerate() {
        let mut effects = second.apply(*action);
        // Its owner learns whether their limit has room for it.
        if let (Some(Ok(Done::Bid(own))), Some(Ok(Done::Bid(was)))) =
            (&mut effects.reply, &before.reply)
            && raised.contains(&index)
        {
            own.is_limited = was.is_limited;
        }
        clear_salted_hashes(&mut effects);
        clear_salted_hashes(&mut before);
        check_eq("the outcome", &effects, &before).map_err(|message| {
            format!("with higher maximums at {raised:?}, act {index}: {message}")
        })?;
    }
    let (answers, before) = (second.all_answers(), first.all_answers());
    check_eq("the staff's view with higher maximums", &answers, &before).map(|()| true)
}

fn run_sequence(
    generator: &mut Generator,
    model: &mut Sale<'_>,
    actions: &mut Vec<Action>,
    is_thorough: bool,
) -> Result<Vec<Case>, String> {
    let mut real = RealSale::new(model.terms);
    let (mut all_effects, mut last_step, mut cases) = (Vec::new(), None, Vec::new());
    let mut left = ACTIONS_MIN + generator.below(ACTIONS_MAX - ACTIONS_MIN + 1);
    while left > 0 {
        let (index, had_ended) = (actions.len(), model.has_ended());
        let action = generator.next_action(model);
        actions.push(action);
        let (effects, expected) = (real.apply(action), model.apply(index, action));
        left -= usize::from(!generator.is_waiting(model));
        cases.push(Case::ActionApplied);
        cases.extend(expected.is_err().then_some(Case::ActionRejected));
        check_reply(&effects, &expected)?;
        let steps = steps_of(&effects, &mut last_step)?;
        check_eq("the steps", &steps, &std::mem::take(&mut model.steps))?;
        if !steps.is_empty() || is_thorough {
            check_limits(&real, model)?;
        }
        if is_thorough {
            real.unit.check_invariants()?;
            all_effects.push(effects);
        }
        if had_ended {
            break;
        }
    }
    real.unit.check_invariants()?;
    check_limits(&real, model)?;
    check_catalogue(&real, model)?;
    cases.extend(model.has_ended().then_some(Case::SaleEnded));
    if is_thorough && check_secrecy(model, actions, (&real, all_effects))? {
        cases.push(Case::MaximumSecrecyChecked);
    }
    Ok(cases)
}

/// Runs one seed. The error has the first difference from the model, and the sequence that led to it.
fn run(seed: u64, cases: &mut CaseCounts, planted_bug: Option<PlantedBug>) -> Result<(), String> {
    let mut generator = Generator::new(seed);
    let terms: Terms = generator.terms();
    let (mut model, mut actions) = (Sale::new(&terms, cases, planted_bug), Vec::new());
    let is_thorough = seed.is_multiple_of(THOROUGH_ONE_IN);
    let seen =
        run_sequence(&mut generator, &mut model, &mut actions, is_thorough).map_err(|message| {
            let actions = actions.iter().enumerate();
            let actions: Vec<_> = actions
                .map(|(at, action)| format!("{at:2} {action:?}"))
                .collect();
            format!(
                "TEST_SEED={seed}\n{terms:?}\n{}\n{message}",
                actions.join("\n")
            )
        })?;
    seen.into_iter().for_each(|case| cases.count(case));
    Ok(())
}

fn env_number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().expect("a number"))
}

#[test]
fn whole_sales_match_the_naive_model_and_reveal_no_maximum() {
    let first = env_number("TEST_SEED").unwrap_or(0);
    let count = env_number("TEST_SEQUENCES").unwrap_or(SEQUENCES_DEFAULT);
    let mut cases = CaseCounts::default();
    for seed in first..first + count {
        run(seed, &mut cases, None).unwrap_or_else(|message| panic!("{message}"));
    }
    let counts = cases.counts();
    println!("{count} sequences: {counts:?}");
    if count >= SEQUENCES_DEFAULT {
        let rare: Vec<_> = counts.iter().filter(|it| it.1 < count / 500).collect();
        assert!(
            rare.is_empty(),
            "cases that were reached too rarely: {rare:?}"
        );
    }
}

#[test]
fn every_bug_planted_in_the_model_is_found() {
    for planted_bug in PlantedBug::ALL {
        let fails = |seed, planted_bug| run(seed, &mut CaseCounts::default(), planted_bug).is_err();
        let mut seeds = 0..SEQUENCES_DEFAULT;
        let found = seeds.find(|seed| fails(*seed, Some(*planted_bug)) && !fails(*seed, None));
        println!("{planted_bug:?}: seed {found:?}");
        assert!(found.is_some(), "{planted_bug:?} goes unnoticed");
    }
}
