//! The tombstones of archived entities.

use std::collections::BTreeMap;

use app_rules::archive::ended::{Digest, Kind};
use app_rules::internals::{Tombstone, Tombstones};
use grid_core::Slot;
use uuid::Uuid;

#[test]
fn tombstones_match_an_ordered_map_and_a_view_keeps_its_own() {
    let (mut tombstones, mut model, mut view) = (
        Tombstones::default(),
        BTreeMap::new(),
        Tombstones::default(),
    );
    for number in 0..15_000 {
        if number == 100 {
            view = tombstones.clone();
        }
        let (entity, is_away) = (Uuid::from_u128(number * 7 % 10_000), number < 10_000);
        tombstones.put(Tombstone {
            entity,
            kind: Kind::Event,
            digest: Digest([0; 32]),
            is_away,
            item: None,
        });
        model.insert((Slot::of(entity), entity), is_away);
    }
    let listed = (0..).map_while(Slot::new).flat_map(|slot| {
        tombstones
            .in_slot(slot)
            .map(move |tombstone| ((slot, tombstone.entity), tombstone.is_away))
    });
    assert!(listed.eq(model.clone()));
    for ((_, entity), is_away) in model {
        assert_eq!(
            tombstones.get(entity).map(|tombstone| tombstone.is_away),
            Some(is_away)
        );
    }
    assert!(tombstones.get(Uuid::max()).is_none());
    assert_eq!(
        view.iter()
            .filter(|(_, tombstone)| tombstone.is_away)
            .count(),
        100
    );
}
