//! Until `grid upgrade finish`, the gateway stands in for the partition's rules of a release, so that current clients work.

use grid_core::Timestamp;
use processing_unit::units::spaces::{
    Action, Edit, Found, Operation, Precondition, Read, Written, backoff_ms,
};
use xxhash_rust::xxh3::xxh3_128;

use super::access::Access;
use super::calls::written;
use super::errors::VERSION_CONFLICT;
use crate::calls::CallContext;
use crate::convert::now;
use crate::failure::Failure;

/// A failure only delays the job. With `unlocks`, the entry is deleted, unless it has been written since its take.
pub(super) async fn release(
    context: &CallContext<'_>,
    access: &Access,
    mut release: Operation,
    unlocks: bool,
) -> Result<Written, Failure> {
    let (shared, mut key) = (context.shared, context.by.key.map(str::to_owned));
    match release.edit {
        Edit::Fail { version, .. } => {
            release.edit = Edit::Release { version };
            if release.delay_ms.is_none() {
                // A retry would compute another delay, which its idempotency key would not fit.
                (release.delay_ms, key) = (backoff_of(context, access, &release).await?, None);
            }
            release.delay_ms = release.delay_ms.filter(|ms| *ms > 0);
        }
        Edit::Release { version } if unlocks && release.delay_ms.is_none() => {
            let deletion = Operation {
                condition: Some(Precondition::OneOf(vec![version])),
                edit: Edit::Ack { version },
                ..release.clone()
            };
            match access
                .execute(shared, key.as_deref(), Action::One(deletion))
                .await
            {
                Err(failure) if failure.name() == VERSION_CONFLICT => {}
                done => return written(done?),
            }
            key = key.map(|key| format!("release {:032x}", xxh3_128(key.as_bytes())));
        }
        _ => {}
    }
    written(
        access
            .execute(shared, key.as_deref(), Action::One(release))
            .await?,
    )
}

/// Each delivery counts as a failure. A worker may lack the right to read.
async fn backoff_of(
    context: &CallContext<'_>,
    access: &Access,
    release: &Operation,
) -> Result<Option<u64>, Failure> {
    let reader =
        Access::for_operator(context.shared, context.by.user(), &access.space.name).await?;
    let read = reader.read(
        context.shared,
        Read::Entry(release.key.id),
        grid::Read::Linearizable,
    );
    let (Found::Entry(Some(entry)), _) = read.await? else {
        return Ok(None);
    };
    let remaining_ms = entry
        .expires_at
        .map_or(u64::MAX, |at: Timestamp| at.millis_since(now()));
    Ok(Some(backoff_ms(entry.deliveries, remaining_ms)))
}
