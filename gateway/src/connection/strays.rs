//! Checks the parts of a request that its call does not read, over either transport.
//!
//! A *stray* field is one in such a part, for example in the query string of a call that reads its body. It is rejected if ignoring
//! it could change the outcome. The second check covers the input of a deployed unit's handler.

use crate::calls::{Call, PathValues, RawRequest, Requester};
use crate::failure::Failure;
use crate::shared::Shared;
use crate::units;

/// Rejects the [misplaced](crate::protocol::misplaced) fields of the JSON object `stray`.
pub(super) async fn check(
    (shared, by): (&Shared, Requester<'_>),
    (call, path_values, raw): (&Call, &PathValues<'_>, RawRequest<'_>),
    stray: &str,
) -> Result<(), Failure> {
    call.check_stray(by, (path_values, raw), stray)?;
    Box::pin(units::check_stray((shared, by), (call, raw), stray)).await
}
