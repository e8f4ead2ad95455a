//! Checks the parts of a request that its call does not read, over either transport.
//!
//! A field in such a part, for example in the query string of a call that reads its body, is rejected if ignoring
//! it could change the outcome. The second check covers the input of a deployed unit's handler.

use crate::calls::{Call, PathValues, RawRequest, Requester};
use crate::failure::Failure;
use crate::shared::Shared;
use crate::units;

/// Rejects the [misplaced](crate::protocol::misplaced) fields of the JSON object `unread`.
pub(super) async fn check(
    (shared, by): (&Shared, Requester<'_>),
    (call, path_values, raw): (&Call, &PathValues<'_>, RawRequest<'_>),
    unread: &str,
) -> Result<(), Failure> {
    call.reject_misplaced(by, (path_values, raw), unread)?;
    Box::pin(units::reject_misplaced_input(
        (shared, by),
        (call, raw),
        unread,
    ))
    .await
}
