//! The results of a staging copy's payment jobs. No provider is asked, and every new payment succeeds.

use app_rules::payments::payment::{Reversals, Task, TaskResult};

/// A reference says how its payment ends, so that any node can answer for it.
const CHARGE: &str = "staging-charge-";
const CARD_HOLD: &str = "staging-hold-";

pub(super) fn result_of(task: &Task, pages_url: &str) -> TaskResult {
    match task {
        Task::Open {
            payment_id,
            is_hold,
            ..
        } => TaskResult::Opened {
            reference: format!("{}{payment_id}", if *is_hold { CARD_HOLD } else { CHARGE }),
            url: format!("{pages_url}/orders"),
            receipt_due: false,
        },
        Task::Watch { reference, .. }
        | Task::Look { reference, .. }
        | Task::Close { reference, .. } => {
            if reference.starts_with(CHARGE) {
                TaskResult::Paid
            } else if reference.starts_with(CARD_HOLD) {
                TaskResult::Held
            } else {
                // The page is production's.
                TaskResult::Lapsed
            }
        }
        Task::Release { .. } => TaskResult::Lapsed,
        Task::Review { .. } => TaskResult::Reviewed(Reversals::default()),
        Task::Refund { .. }
        | Task::Follow { .. }
        | Task::Receipt { .. }
        | Task::Capture { .. }
        | Task::PayOut { .. } => TaskResult::Paid,
    }
}
