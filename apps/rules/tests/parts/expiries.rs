//! The order in which holds expire.

use std::collections::BTreeSet;

use app_rules::internals::Expiries;
use app_rules::{EventId, HoldId};
use grid_core::Timestamp;
use proptest::prelude::*;
use uuid::Uuid;

proptest! {
    #[test]
    fn holds_expire_in_the_order_of_a_flat_set(
        steps in prop::collection::vec((any::<bool>(), 0..3_u64, 0..2_u128, 0..4_u32), 0..100),
    ) {
        let (mut expiries, mut model) = (Expiries::default(), BTreeSet::new());
        for (is_insert, at, event, hold) in steps {
            let [event, hold] = [event, 1 << (42 * hold)].map(Uuid::from_u128);
            let expiry = (Timestamp::from_millis(at), EventId(event), HoldId(hold));
            if is_insert {
                expiries.insert(expiry);
                model.insert(expiry);
            } else {
                expiries.remove(&expiry);
                model.remove(&expiry);
            }
            prop_assert_eq!(expiries.first(), model.first().copied());
        }
    }
}
