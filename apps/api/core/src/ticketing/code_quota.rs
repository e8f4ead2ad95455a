//! Limits the guessing of price codes.

use gateway::Shared;
use gateway::auth::Caller;
use gateway::calls::{RawRequest, Work};
use gateway::quotas::{Quota, Usage, charge};

use crate::meters;
use crate::roles::CASHIER;

/// Charges `wrong_codes` if the call has a price code that is unknown.
pub const PRICE_CODE_QUOTA: Quota = Quota::Custom(with_price_code);

/// Serde also reads a struct from an array, so a body that is no object may have a code.
fn may_have_code(sent: RawRequest<'_>) -> bool {
    let json = sent.json();
    // Most holds need no second parse. An escape could hide the field's name.
    if json.starts_with('{') && !json.contains("code") && !json.contains('\\') {
        return false;
    }
    let has_none = sent
        .field("code")
        .is_ok_and(|code| code.is_none_or(|code| code.as_str().is_empty()));
    !has_none
}

/// An exhausted quota also rejects valid codes: any other response would reveal which code is valid.
fn with_price_code<'a>(
    shared: &'a Shared,
    caller: Caller,
    sent: RawRequest<'a>,
    work: Work<'a>,
) -> Work<'a> {
    // A shop's server forwards the codes of all its buyers.
    if !may_have_code(sent) || caller.roles.has(CASHIER) {
        return work;
    }
    Box::pin(async move {
        let charge = charge(shared, caller, Usage::one(meters::WRONG_CODES)).await?;
        let result = work.await;
        if !matches!(&result, Err(failure) if failure.name() == "code_unknown") {
            charge.refund();
        }
        result
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_spelling_hides_a_code() {
        for json in [r#"{"code":"A"}"#, r#"{"c\u006fde":"A"}"#, r#"["A"]"#] {
            assert!(may_have_code(RawRequest::Body(json)), "{json}");
        }
        for json in [
            r#"{"quantity":2}"#,
            r#"{"code":""}"#,
            r#"{"section":"code"}"#,
        ] {
            assert!(!may_have_code(RawRequest::Body(json)), "{json}");
        }
    }
}
