//! Code that uses released names still compiles and gets the same results.

#![expect(deprecated, reason = "the old names are under test")]

use grid_core::courier::errands::{ERRANDS_OPEN_MAX, Errand, ErrandNews, Errands};
use grid_core::courier::letters::{
    Acknowledged, Letters, Mark, PARCEL_BYTES_MAX, PARCEL_LETTERS_MAX, Parcel, SentLetter, Taken,
};
use grid_core::courier::{Delivery, Post};
use grid_core::entry::{LEVEL_FIRST, RULES_FIRST};
use grid_core::relay::{messages, outbox};
use grid_core::{ApplyContext, Letter, PartitionId, Timestamp};
use uuid::Uuid;

#[test]
fn released_types_and_constants_are_aliases() {
    assert_eq!(RULES_FIRST, LEVEL_FIRST);
    assert_eq!(ERRANDS_OPEN_MAX, outbox::JOBS_OPEN_MAX);
    assert_eq!(PARCEL_LETTERS_MAX, messages::BATCH_MESSAGES_MAX);
    assert_eq!(PARCEL_BYTES_MAX, messages::BATCH_BYTES_MAX);

    let letter = Letter {
        from: Uuid::nil(),
        to: Uuid::max(),
        is_answer: false,
        body: vec![7],
    };
    let parcel = Parcel {
        from: PartitionId(0),
        after: Mark::default(),
        letters: vec![SentLetter {
            number: 1,
            at: Timestamp::ZERO,
            letter,
        }],
    };
    let _: [Delivery; 2] = [
        Delivery::Parcel(parcel),
        Delivery::Errand(ErrandNews::Retry { number: 1 }),
    ];
    let _: Option<grid_core::erased::Done> = None::<grid_core::erased::AppliedEntry>;
    let _: Option<grid_core::idempotency::Seen<'_>> = None::<grid_core::idempotency::KeyLookup<'_>>;
}

#[test]
fn released_methods_forward() {
    let post = Post::default();
    let (letters, errands): (&Letters, &Errands) = (post.letters(), post.errands());
    let taken: Taken = letters.taken(PartitionId(1));
    let acknowledged: Acknowledged = letters.acknowledged(PartitionId(1));
    assert_eq!(taken.mark, acknowledged.mark);
    let first: Option<&Errand> = errands.get(1).map(|errand| &**errand);
    assert!(first.is_none());

    let (mut old_changes, mut new_changes) = (Vec::<()>::new(), Vec::<()>::new());
    let context = |changes| ApplyContext::new(3, Timestamp::ZERO, PartitionId(0), 1, 9, changes);
    let (mut old, mut new) = (context(&mut old_changes), context(&mut new_changes));
    assert_eq!(old.rules(), 3);
    assert_eq!(old.may_open_errand(), new.may_open_job());
    assert_eq!(old.may_open_minor_errand(), new.may_open_minor_job());
    assert_eq!(
        old.open_errand(Uuid::nil(), vec![]),
        new.open_job(Uuid::nil(), vec![])
    );
}

#[test]
fn variants_can_be_imported_through_released_names() {
    use grid_core::courier::Delivery::Errand;
    use grid_core::courier::errands::ErrandNews::Retry;
    use grid_core::idempotency::Seen::Never;

    let _: Delivery = Errand(Retry { number: 1 });
    let _: grid_core::idempotency::KeyLookup<'_> = Never;
}
