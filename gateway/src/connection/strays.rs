//! Checks the parts of a request that its call does not read, over either transport.

use crate::calls::{Call, PathValues, RawRequest, Requester};
use crate::failure::Failure;
use crate::shared::Shared;
use crate::units;

/// Rejects the [misplaced](crate::protocol::misplaced) fields of the JSON object `stray`.
pub(super) async fn check(
    (shared, by): (&Shared, Requester<'_>),
    (call, address, raw): (&Call, &PathValues<'_>, RawRequest<'_>),
    stray: &str,
) -> Result<(), Failure> {
    call.check_stray(by, (address, raw), stray)?;
    Box::pin(units::check_stray((shared, by), (call, raw), stray)).await
}
