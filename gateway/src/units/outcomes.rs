//! Converts the outcome of a unit's handler into a response or an error.

use processing_unit::units::{Called, Json, Outcome, Role, Roles};
use serde_json::json;

use crate::failure::{Detail, Failure};
use crate::protocol::code::ErrorCode;

const UNIT_REJECTED: &str = "unit_rejected";
const UNIT_FAILED: &str = "unit_failed";
pub(crate) const DEPLOYMENT_REFUSED: &str = "deployment_refused";
pub const CODES: [&str; 3] = [UNIT_REJECTED, UNIT_FAILED, DEPLOYMENT_REFUSED];

/// The minimum retry delay for a busy unit. A unit whose queue is full cannot report a delay of its own.
const RETRY_AFTER_MS_MIN: u64 = 50;

/// Some reasons have the advice already, and keep it because replies are hashed.
fn with_retry_advice(reason: &str) -> String {
    match reason.contains("try again later") {
        true => reason.to_owned(),
        false => format!("{reason}: try again later"),
    }
}

pub(super) fn busy(reason: &str, wait_ms: u64) -> Failure {
    let text = with_retry_advice(reason);
    Failure::retry_after(ErrorCode::Overloaded, text, wait_ms.max(RETRY_AFTER_MS_MIN))
}

pub(crate) fn denied(message: String, roles: Roles) -> Failure {
    match roles.has(Role::User) {
        true => Failure::new(ErrorCode::Forbidden, message),
        false => Failure::new(ErrorCode::Unauthenticated, message),
    }
}

/// The handler's output, or the error for a caller with these roles.
pub(crate) fn output_of(called: Called, unit: &str, roles: Roles) -> Result<Json, Failure> {
    match called.outcome {
        Outcome::Done(output) => Ok(output),
        other => Err(failure_of(other, called.wait_ms, unit, roles)),
    }
}

pub(super) fn failure_of(outcome: Outcome, wait_ms: u64, unit: &str, roles: Roles) -> Failure {
    let with_reason = |code, message, reason| {
        Failure::refused(code, message).with(Detail::DomainFields(json!({"reason": reason})))
    };
    match outcome {
        Outcome::Done(_) => Failure::unexpected("a unit's error was expected"),
        Outcome::Busy(reason) => busy(&reason, wait_ms),
        Outcome::Unknown(message) => Failure::not_found(message),
        Outcome::Rejected { code, message } => match code.as_str() {
            "bad_request" => Failure::bad_request(message),
            "forbidden" => denied(message, roles),
            "not_found" => Failure::not_found(message),
            _ => with_reason(UNIT_REJECTED, message, json!(code)),
        },
        // A panic's message may quote the entity's state, so only managers get it.
        Outcome::Failed(failure) => {
            let advice = match roles.has(Role::Manager) {
                true => failure.message,
                false => format!("an operator finds the cause with `grid unit logs {unit}`"),
            };
            let text = format!("the unit failed, and changed nothing: {advice}");
            with_reason(UNIT_FAILED, text, json!(failure.cause))
        }
    }
}

/// The `outcome` label of `grid_unit_calls_total`.
pub(super) const OUTCOMES: [&str; 4] = ["ok", "rejected", "failed", "busy"];

/// An index into [`OUTCOMES`].
#[derive(Clone, Copy)]
pub(crate) enum OutcomeLabel {
    Ok,
    Rejected,
    Failed,
    Busy,
}

pub(super) const fn outcome_label(outcome: &Outcome) -> OutcomeLabel {
    match outcome {
        Outcome::Done(_) => OutcomeLabel::Ok,
        Outcome::Rejected { .. } | Outcome::Unknown(_) => OutcomeLabel::Rejected,
        Outcome::Failed(_) => OutcomeLabel::Failed,
        Outcome::Busy(_) => OutcomeLabel::Busy,
    }
}

#[cfg(test)]
mod tests {
    use super::with_retry_advice;

    #[test]
    fn the_advice_to_retry_appears_once() {
        let text = with_retry_advice("the queue is full");
        assert_eq!(text, "the queue is full: try again later");
        assert_eq!(with_retry_advice(&text), text);
    }
}
