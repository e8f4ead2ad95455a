//! The platform's space and the applications' space encode the platform's messages alike.

use app_rules::{Unit, domains};
use grid_core::snapshot::Restore;
use grid_core::{PartitionId, PartitionState, Space as _, SpaceView as _, codec};
use processing_unit::messages::DomainQuery;
use processing_unit::{Platform, Query, suspension};

/// Applies the stored log of deployed units to both spaces. The platform is restored from a snapshot halfway.
fn replay() -> (PartitionState<Unit>, PartitionState<Platform>) {
    let stored = zstd::decode_all(&include_bytes!("units.log.zst")[..]).expect("compressed");
    let log: Vec<Vec<u8>> = codec::decode(&stored).expect("a log");
    let mut with_apps = PartitionState::<Unit>::new(PartitionId(0));
    let mut platform = PartitionState::<Platform>::new(PartitionId(0));
    for (index, entry) in (1..).zip(&log) {
        with_apps.apply(index, entry).expect("well-formed");
        platform.apply(index, entry).expect("well-formed");
        if index as usize == log.len() / 2 {
            let mut restore = Restore::default();
            let written = platform.view().write_sections(|section| {
                restore.section(section).expect("a valid section");
                Ok::<(), grid_core::CodecError>(())
            });
            written.expect("encodes");
            platform = restore.finish().expect("complete");
        }
    }
    (with_apps, platform)
}

#[test]
fn both_spaces_give_the_same_replies_changes_and_answers() {
    let (with_apps, platform) = replay();
    assert_eq!(platform.hash(), with_apps.hash());
    for query in [
        DomainQuery::RecordPage { first: 0, skip: 0 },
        DomainQuery::Suspension(suspension::Query {}),
        DomainQuery::Unread,
    ] {
        let query = Query::new(query);
        let converted = codec::decode(&codec::encode(&query).expect("encodes")).expect("decodes");
        assert_eq!(
            codec::encode(&platform.space().query(&query)).expect("encodes"),
            codec::encode(&with_apps.space().query(&converted)).expect("encodes")
        );
    }
}

#[test]
fn neither_space_reads_the_snapshots_of_the_other() {
    let (with_apps, platform) = replay();
    let (with_apps, platform) = (with_apps.space().view(), platform.space().view());
    let (slot, mut bytes) = (platform.slots()[0], Vec::new());
    platform.encode_slot(slot, &mut bytes).expect("encodes");
    assert!(Unit::default().restore_slot(slot, &bytes).is_err());
    bytes.clear();
    with_apps.encode_slot(slot, &mut bytes).expect("encodes");
    assert!(Platform::default().restore_slot(slot, &bytes).is_err());
}

#[test]
fn the_platform_rejects_an_applications_query() {
    let query = app_rules::Query::Domain(app_rules::Named(domains::DomainQuery::Rates));
    assert!(codec::decode::<Query>(&codec::encode(&query).expect("encodes")).is_err());
}
