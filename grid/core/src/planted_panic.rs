//! Lets a test make a step of an entry panic. Only builds with debug assertions have this module, and no shipped build does.

use std::sync::OnceLock;

use crate::directives::Step;

type Condition = Box<dyn Fn(Step, &[u8]) -> bool + Send + Sync>;

static CONDITION: OnceLock<Condition> = OnceLock::new();

/// Makes every step that `condition` accepts panic after it has changed the state. The condition also gets the body of the command,
/// message or job. Only the first call of a process has an effect.
pub fn plant(condition: impl Fn(Step, &[u8]) -> bool + Send + Sync + 'static) {
    CONDITION.get_or_init(|| Box::new(condition));
}

pub(crate) fn check(step: Step, body: &[u8]) {
    let is_planted = CONDITION.get().is_some_and(|accepts| accepts(step, body));
    assert!(!is_planted, "a test planted this panic");
}
