//! Limits the guessing of price codes.

use gateway::Shared;
use gateway::calls::{RawRequest, Work};
use gateway::people::{Caller, Role};
use gateway::quotas::{Meter, Quota, Usage, charge};

/// Charges `wrong_codes` if the call has a price code that is unknown.
pub const PRICE_CODE_QUOTA: Quota = Quota::Custom(with_price_code);

/// An exhausted quota also rejects valid codes: any other response would reveal which code is valid.
fn with_price_code<'a>(
    shared: &'a Shared,
    caller: Caller,
    sent: RawRequest<'a>,
    work: Work<'a>,
) -> Work<'a> {
    // Serde also reads a struct from an array, so a body that is no object may have a code.
    let has_none = sent
        .field("code")
        .is_ok_and(|code| code.is_none_or(|code| code.as_str().is_empty()));
    // A shop's server forwards the codes of all its buyers.
    if has_none || caller.roles.has(Role::Cashier) {
        return work;
    }
    Box::pin(async move {
        let charge = charge(shared, caller, Usage::one(Meter::WrongCodes)).await?;
        let result = work.await;
        if !matches!(&result, Err(failure) if failure.name() == "code_unknown") {
            charge.refund();
        }
        result
    })
}
