//! The credential revocation list: for each subject, the earliest issue time that is still accepted.
//!
//! ```text
//!   Router::revoke ─► meta leader ─► meta group (MapSpace) ═ replicated ═► every meta replica ─► its clients
//!                                                                   └── polled every second by the other nodes
//! ```
//!
//! A subject is a 128-bit ID that is opaque to the grid. Code that verifies a credential calls [`Revocations::refuses`] with
//! the credential's issue time.
//!
//! Invariants:
//! * a revoked credential stays revoked until it expires: records only become stricter;
//! * memory is bounded: when the list is full, the oldest records are folded into a floor, and credentials of any subject
//!   issued before the floor are rejected. So a full list rejects too many credentials, never too few;
//! * merging is commutative: the same records in any order reject the same credentials.
//!
//! This module knows nothing about credential formats, and reads no clock.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Capacity of the list. Beyond it, the oldest records are folded into the floor.
pub(crate) const REVOCATIONS_MAX: usize = 65_536;
/// The capacity in builds that predate [`RevokeAmong`](super::space::MapCommand::RevokeAmong).
pub(super) const LEGACY_REVOCATIONS_MAX: usize = 16_384;
/// Records per update message, about half a megabyte.
const UPDATE_RECORDS_MAX: usize = 16_384;

/// Revokes a subject's credentials that were issued before `not_before_s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    /// The owner of the credentials. The ID is opaque to the grid.
    pub subject: u128,
    /// The earliest issue time that stays valid, in Unix seconds.
    pub not_before_s: u64,
    /// When all revoked credentials have expired, so that the record can be dropped, in Unix seconds.
    pub forget_at_s: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    not_before_s: u64,
    forget_at_s: u64,
    /// The list's serial when this record last changed.
    serial: u64,
}

/// The revocation list: for each subject, the earliest issue time of credentials that are still accepted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocations {
    /// Increases with every change.
    serial: u64,
    /// Credentials issued before this time are rejected for all subjects.
    floor_s: u64,
    records: BTreeMap<u128, Record>,
}

/// The changes since a serial, or as many of them as fit in one message.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RevocationUpdate {
    /// The update is complete up to this serial.
    serial: u64,
    floor_s: u64,
    records: Vec<Revocation>,
}

impl Revocations {
    /// Whether the subject's credential, issued at `issued_at_s` (Unix seconds), is revoked.
    #[must_use]
    pub fn refuses(&self, subject: u128, issued_at_s: u64) -> bool {
        let record = self.records.get(&subject);
        let not_before_s = record.map_or(0, |record| record.not_before_s);
        issued_at_s < self.floor_s.max(not_before_s)
    }

    /// The subject's record, whatever the floor.
    #[must_use]
    pub fn not_before_s(&self, subject: u128) -> Option<u64> {
        self.records.get(&subject).map(|record| record.not_before_s)
    }

    /// Credentials of all subjects are revoked if they were issued before this time, in Unix seconds.
    #[must_use]
    pub fn floor_s(&self) -> u64 {
        self.floor_s
    }

    /// The records, in the order of their subjects.
    pub fn iter(&self) -> impl Iterator<Item = Revocation> + '_ {
        self.records.iter().map(|(subject, record)| Revocation {
            subject: *subject,
            not_before_s: record.not_before_s,
            forget_at_s: record.forget_at_s,
        })
    }

    /// Adds records to a list that no grid uses yet, and raises its floor.
    pub fn tighten(&mut self, records: impl IntoIterator<Item = Revocation>, floor_s: u64) {
        self.floor_s = self.floor_s.max(floor_s);
        for revocation in records {
            // An update cannot split the records of one serial.
            self.serial += 1;
            self.insert(revocation, self.serial, REVOCATIONS_MAX);
        }
    }

    /// Increases with every change.
    pub(crate) fn serial(&self) -> u64 {
        self.serial
    }

    /// How many subjects have a record.
    #[must_use]
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether no credential is revoked.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.records.is_empty() && self.floor_s == 0
    }

    /// Adds a revocation, drops the records that have expired by `now_s`, and evicts the oldest beyond `records_max`.
    pub(super) fn revoke(&mut self, revocation: Revocation, now_s: u64, records_max: usize) {
        self.serial += 1;
        let serial = self.serial;
        self.records.retain(|_, record| record.forget_at_s > now_s);
        self.insert(revocation, serial, records_max);
    }

    pub(super) fn insert(&mut self, revocation: Revocation, serial: u64, records_max: usize) {
        let record = self.records.entry(revocation.subject).or_insert(Record {
            not_before_s: 0,
            forget_at_s: 0,
            serial,
        });
        record.not_before_s = record.not_before_s.max(revocation.not_before_s);
        record.forget_at_s = record.forget_at_s.max(revocation.forget_at_s);
        record.serial = record.serial.max(serial);
        while self.records.len() > records_max {
            let oldest = self
                .records
                .iter()
                .min_by_key(|(subject, record)| (record.not_before_s, **subject));
            let Some((&subject, &record)) = oldest else {
                return;
            };
            self.records.remove(&subject);
            self.floor_s = self.floor_s.max(record.not_before_s);
        }
    }

    /// The update for a peer whose list is at `serial`.
    pub(super) fn since(&self, serial: u64) -> RevocationUpdate {
        // Every gateway polls once a second and is usually up to date, so skip the scan in that case.
        let all = (serial < self.serial).then_some(&self.records);
        let mut newer: Vec<_> = all
            .into_iter()
            .flatten()
            .filter(|(_, record)| record.serial > serial)
            .collect();
        newer.sort_unstable_by_key(|(_, record)| record.serial);
        let has_all = newer.len() <= UPDATE_RECORDS_MAX;
        // Never split records with the same serial across messages, because the peer resumes by serial alone.
        if let Some((_, last)) = newer.get(UPDATE_RECORDS_MAX - 1).copied() {
            newer.retain(|(_, record)| record.serial <= last.serial);
        }
        let sent_upto = match newer.last() {
            Some((_, record)) if !has_all => record.serial,
            _ => self.serial,
        };
        let records = newer.iter().map(|(subject, record)| Revocation {
            subject: **subject,
            not_before_s: record.not_before_s,
            forget_at_s: record.forget_at_s,
        });
        RevocationUpdate {
            serial: sent_upto,
            floor_s: self.floor_s,
            records: records.collect(),
        }
    }

    /// Merges an update from another node. Returns whether it was newer than this list.
    pub(crate) fn learn(&mut self, update: RevocationUpdate) -> bool {
        let is_newer = update.serial > self.serial || update.floor_s > self.floor_s;
        let serial = self.serial.max(update.serial);
        self.serial = serial;
        self.floor_s = self.floor_s.max(update.floor_s);
        for revocation in update.records {
            self.insert(revocation, serial, REVOCATIONS_MAX);
        }
        is_newer
    }
}

#[cfg(test)]
mod tests {
    use super::super::space::{MapCommand, MapSpace};
    use super::*;

    fn revocation(subject: u128, not_before_s: u64) -> Revocation {
        Revocation {
            subject,
            not_before_s,
            forget_at_s: not_before_s + 100,
        }
    }

    impl Revocations {
        fn revoke_with_default_capacity(&mut self, revocation: Revocation, now_s: u64) {
            self.revoke(revocation, now_s, REVOCATIONS_MAX);
        }
    }

    #[test]
    fn older_credentials_are_rejected_until_they_expire() {
        let mut list = Revocations::default();
        assert!(!list.refuses(1, 0));
        list.revoke_with_default_capacity(revocation(1, 50), 50);
        assert!(list.refuses(1, 49));
        assert!(!list.refuses(1, 50));
        assert!(!list.refuses(2, 49));
        // An earlier cutoff does not make revoked credentials valid again.
        list.revoke_with_default_capacity(revocation(1, 40), 51);
        assert!(list.refuses(1, 49));
        list.revoke_with_default_capacity(revocation(2, 200), 200);
        assert_eq!(list.len(), 1, "the first has run out");
    }

    #[test]
    fn a_full_list_refuses_too_many_rather_than_too_few() {
        let mut list = Revocations::default();
        // Each single revocation scans the whole list, so load most of them in one update.
        let revocations =
            (0..REVOCATIONS_MAX as u128).map(|subject| revocation(subject, 1_000 + subject as u64));
        list.learn(RevocationUpdate {
            serial: 1,
            floor_s: 0,
            records: revocations.collect(),
        });
        for subject in REVOCATIONS_MAX as u128..REVOCATIONS_MAX as u128 + 10 {
            list.revoke_with_default_capacity(revocation(subject, 1_000 + subject as u64), 1_000);
        }
        assert_eq!(list.len(), REVOCATIONS_MAX);
        for subject in 0..REVOCATIONS_MAX as u128 + 10 {
            assert!(list.refuses(subject, 999 + subject as u64), "{subject}");
        }
        assert!(list.refuses(u128::MAX, 1_008), "below the floor");
        assert!(!list.refuses(u128::MAX, 1_009));
    }

    #[test]
    fn the_legacy_revoke_command_keeps_its_capacity_and_does_not_shorten_a_longer_list() {
        let before = LEGACY_REVOCATIONS_MAX as u128;
        let revoke = |space: &mut MapSpace, subject| {
            let revocation = revocation(subject, 2_000 + subject as u64);
            let command = MapCommand::Revoke {
                order: revocation,
                now_s: 1_000,
            };
            space
                .apply_command(command)
                .expect("no revocation is refused");
            space.revocations().len()
        };
        let with = |records: u128| {
            let mut space = MapSpace::default();
            let revocations =
                (0..records).map(|subject| revocation(subject, 1_000 + subject as u64));
            space.revocations_mut().learn(RevocationUpdate {
                serial: 1,
                floor_s: 0,
                records: revocations.collect(),
            });
            space
        };
        assert_eq!(revoke(&mut with(before), before), before as usize);
        assert_eq!(
            revoke(&mut with(before + 9), before + 9),
            before as usize + 9
        );
    }

    #[test]
    fn incremental_updates_give_another_node_the_same_revocations() {
        let update = |serial, subjects: std::ops::Range<usize>| RevocationUpdate {
            serial,
            floor_s: 0,
            records: subjects
                .map(|subject| revocation(subject as u128, 60))
                .collect(),
        };
        let mut list = Revocations::default();
        list.learn(update(1, 0..UPDATE_RECORDS_MAX));
        list.learn(update(2, UPDATE_RECORDS_MAX..UPDATE_RECORDS_MAX + 5));
        let mut other = Revocations::default();
        assert!(other.learn(list.since(0)));
        assert_eq!(other.len(), UPDATE_RECORDS_MAX);
        assert!(other.learn(list.since(other.serial)));
        assert!(!other.learn(list.since(other.serial)), "nothing is new");
        assert_eq!(other.len(), list.len());
        list.revoke_with_default_capacity(revocation(3, 90), 61);
        other.learn(list.since(other.serial));
        assert!(other.refuses(3, 89));
        assert!(other.refuses(4, 59));
    }
}
