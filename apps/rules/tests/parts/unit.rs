//! Writing and restoring a slot.

use app_rules::Unit;
use grid_core::{
    ApplyContext, PartitionId, PartitionMessage, Slot, Space as _, SpaceView as _, Timestamp, codec,
};
use uuid::Uuid;

#[test]
fn a_slot_is_read_as_it_was_written_however_large_it_is() {
    let message = PartitionMessage {
        from: Uuid::from_u128(1),
        to: Uuid::from_u128(2),
        is_answer: false,
        body: vec![7; 1 << 20],
    };
    let (mut unit, mut changes) = (Unit::default(), Vec::new());
    let (now, partition) = (Timestamp::ZERO, PartitionId(0));
    let mut context = ApplyContext::new(Unit::RULES, now, partition, 1, 0, &mut changes);
    for _ in 0..66 {
        unit.deliver(&mut context, &message);
    }
    let slot = Slot::of(message.to);
    let written = |unit: &Unit| {
        let mut bytes = Vec::new();
        let encoded = unit.view().encode_slot(slot, &mut bytes);
        encoded.map(|()| bytes).expect("encodes")
    };
    let bytes = written(&unit);
    assert!(bytes.len() > codec::VALUE_BYTES_MAX);
    let mut restored = Unit::default();
    restored.restore_slot(slot, &bytes).expect("restored");
    assert!(written(&restored) == bytes);
}
