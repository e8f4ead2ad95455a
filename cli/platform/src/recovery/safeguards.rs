//! Decides which of the old grid's [`Safeguards`] a restored grid inherits.
//!
//! A restore keeps the revocations and withdrawn keys of every source, because they only deny access. Operators and services'
//! tokens grant access, so it takes them only from a *current* database, which would have recorded their revocation.

use std::path::Path;

use cli_shared::failure::Failure;
use data_pump::archive::{ArchivedSafeguards, Heartbeat};
use data_pump::audit::{AuditKey, AuditPublicKey};
use gateway::auth::RestoreCutoff;
use grid::elastic::Policy;
use grid::{Operators, Safeguards};
use grid_core::{Restore, Timestamp};
use serde::Serialize;

use super::backup_safeguards::{self, content};
use super::manifest::{Manifest, portable};
use super::new_grid::{NewGrid, timestamp};
use super::restore_keys::{AUDIT_KEY, FILES, RestoreKey, TICKET_KEY};
use crate::commands::server::shared_keys::{KeyFit, fit, forget};
use crate::common::time_format::to_jiff;

/// A database with an older heartbeat may be a copy that lacks the grid's later changes.
const HEARTBEAT_AGE_MS_MAX: u64 = 3_600_000;
/// If the heartbeat is further behind the data, the grid was rolled back to a build that writes no heartbeat.
const HEARTBEAT_LAG_MS_MAX: u64 = 120_000;

/// What the sources of a restore know together.
#[derive(Debug, Default)]
pub(super) struct Inheritance {
    safeguards: Safeguards,
    /// The time of the newest source; `None` if no source has safeguards.
    known_at: Option<Timestamp>,
    /// Set if the database is the newest source, and is no old copy.
    heartbeat: Option<Heartbeat>,
    pub(super) policy: Option<Policy>,
    /// Oldest first. Only the database records them.
    audit_keys: Vec<AuditPublicKey>,
    warnings: Vec<String>,
}

/// What a restored grid has inherited.
#[derive(Debug, Serialize)]
pub(crate) struct SafeguardsReport {
    revocations: usize,
    /// Revocations after this time may be lost; `None` if no source has any.
    complete_until: Option<jiff::Timestamp>,
    /// Whether operators and services' tokens have returned.
    is_current: bool,
    /// With `--end-logins`: the time before which all tokens and sessions have ended.
    logins_ended_at: Option<jiff::Timestamp>,
    warnings: Vec<String>,
    #[serde(skip)]
    is_lossless: bool,
}

/// What the restore has learned from the partitions.
#[derive(Clone, Copy, Debug)]
pub(super) struct RestoredHistory {
    pub(super) restore: Restore,
    pub(super) last_entry_at: Timestamp,
    /// When an earlier restore created the old grid; zero if the old grid was never restored.
    pub(super) old_restored_at: Timestamp,
    pub(super) is_lossless: bool,
}

/// Adds the revocations of `older`.
pub(super) fn merge(newer: &mut Safeguards, older: &Safeguards) {
    newer
        .revocations
        .tighten(older.revocations.iter(), older.revocations.floor_s());
}

/// `None` if no key has signed yet.
fn audit_fit(used: &[AuditPublicKey], text: Option<&[u8]>) -> Option<KeyFit> {
    let (current, earlier) = used.split_last()?;
    let key =
        text.map(|text| AuditKey::parse(&String::from_utf8_lossy(text)).map(|key| key.public()));
    Some(match key {
        None => KeyFit::Missing,
        Some(Ok(key)) if key == *current => KeyFit::Fits,
        Some(Ok(key)) if earlier.contains(&key) => KeyFit::Withdrawn,
        Some(_) => KeyFit::Differs,
    })
}

impl Inheritance {
    pub(super) fn of_backup(directory: &Path, manifest: &Manifest) -> Result<Self, Failure> {
        let safeguards = backup_safeguards::read(directory, manifest)?;
        let created_at = manifest.created_at.parse().ok().map(timestamp);
        Ok(Self {
            known_at: created_at.filter(|_| safeguards.is_some()),
            safeguards: safeguards.unwrap_or_default(),
            policy: manifest.policy.clone(),
            ..Self::default()
        })
    }

    /// In a promotion, the operator vouches that the database is the old site's replica.
    pub(super) fn add_database(&mut self, archived: ArchivedSafeguards, is_promotion: bool) {
        let heartbeat = archived.heartbeat;
        self.audit_keys = archived.audit_keys;
        let mut found = match archived.safeguards {
            Ok(found) => found,
            Err(error) => {
                let text = format!(
                    "the database's revocations and operators need a ticket.key that was not given: {error}"
                );
                return self.warnings.push(text);
            }
        };
        if self.known_at > Some(heartbeat.checked_at) {
            return merge(&mut self.safeguards, &found);
        }
        merge(&mut found, &self.safeguards);
        match found.policy() {
            Ok(policy) => self.policy = policy.map(portable).or(self.policy.take()),
            Err(error) => self.warnings.push(format!(
                "the database's placement policy is unusable: {error}"
            )),
        }
        (self.safeguards, self.known_at) = (found, Some(heartbeat.checked_at));
        let is_fresh = heartbeat.read_at.millis_since(heartbeat.checked_at) <= HEARTBEAT_AGE_MS_MAX;
        self.heartbeat = (heartbeat.is_original && (is_promotion || is_fresh)).then_some(heartbeat);
    }

    /// Call this before [`Self::check_keys`], which forgets the missing keys.
    pub(super) fn missing_keys(&self, keys: &[RestoreKey]) -> Vec<&'static str> {
        backup_safeguards::missing_keys(keys, &self.safeguards)
    }

    /// Refuses keys that the old grid had replaced, because they may have leaked. With `needs_all`, as in a rehearsal, it also
    /// refuses to go on without a current key.
    pub(super) fn check_keys(
        &mut self,
        keys: &[RestoreKey],
        needs_all: bool,
    ) -> Result<(), Failure> {
        for name in FILES {
            let fit = match name {
                AUDIT_KEY => audit_fit(&self.audit_keys, content(keys, name)),
                _ => fit(&self.safeguards, name, content(keys, name)),
            };
            match fit {
                None | Some(KeyFit::Fits) => continue,
                Some(_) if needs_all => {
                    let text = format!("--keys lacks the grid's current {name}: copy it from the first site after every rotation");
                    return Err(Failure::refused("outdated_key", text));
                }
                Some(KeyFit::Missing) => {}
                Some(KeyFit::Differs) if name == TICKET_KEY => self.warnings.push(format!(
                    "this {name} lacks the key that the old grid last signed with, so some sold tickets may be rejected. If you have \
                     a newer file, put it in place before the first start"
                )),
                Some(KeyFit::Differs) if name == AUDIT_KEY => self.warnings.push(format!(
                    "this {name} has not signed the database's audit trail, which continues under it"
                )),
                Some(KeyFit::Differs | KeyFit::Withdrawn) => {
                    let text = format!(
                        "this {name} is not the one that the old grid last used, and a replaced key may have leaked. Put the current \
                         file in its place, or name its folder with --keys. If it is lost, or this file is the newer one, restore \
                         without the file: the new grid then accepts any key but the withdrawn one"
                    );
                    return Err(Failure::refused("outdated_key", text));
                }
            }
            if name != AUDIT_KEY {
                forget(&mut self.safeguards, name);
            }
        }
        Ok(())
    }

    /// Gives the new grid's meta group its first state. Blocking.
    pub(super) fn install(
        self,
        new: &NewGrid,
        history: RestoredHistory,
        ends_logins: bool,
    ) -> anyhow::Result<SafeguardsReport> {
        let (safeguards, report) = self.settle(history, ends_logins);
        new.install_safeguards(&safeguards)?;
        Ok(report)
    }

    fn settle(self, history: RestoredHistory, ends_logins: bool) -> (Safeguards, SafeguardsReport) {
        let (mut safeguards, restore) = (self.safeguards, history.restore);
        let is_complete = |beat: &Heartbeat| {
            history.last_entry_at.millis_since(beat.checked_at) <= HEARTBEAT_LAG_MS_MAX
        };
        let is_current = self.heartbeat.as_ref().is_some_and(is_complete);
        let (revocations, now_s) = (
            &mut safeguards.revocations,
            restore.restored_at.as_millis() / 1_000,
        );
        let services_s = match is_current {
            true => RestoreCutoff::Services
                .of(revocations)
                .unwrap_or(history.old_restored_at.as_millis() / 1_000),
            false => now_s,
        };
        revocations.tighten([RestoreCutoff::Services.at(services_s)], 0);
        if ends_logins {
            revocations.tighten([RestoreCutoff::Sessions.at(now_s + 1)], now_s + 1);
        }
        if !is_current {
            safeguards.operators = Operators::default();
        }
        let report = SafeguardsReport {
            revocations: safeguards
                .revocations
                .iter()
                .filter(|one| !RestoreCutoff::is_one(one))
                .count(),
            // A logout also ends sessions, which are part of the data.
            complete_until: self.known_at.map(|at| to_jiff(at.min(restore.state_at))),
            is_current,
            logins_ended_at: ends_logins.then(|| to_jiff(restore.restored_at)),
            warnings: self.warnings,
            is_lossless: is_current && history.is_lossless,
        };
        (safeguards, report)
    }
}

impl SafeguardsReport {
    pub(crate) fn text(&self) -> String {
        let count = self.revocations;
        let option =
            "or, before the first start, log everybody out with `grid restore --end-logins`";
        let revocations = match (self.logins_ended_at, self.complete_until) {
            (Some(at), _) => format!("All tokens and sessions from before {at:.0} have ended"),
            _ if self.is_lossless => format!("All revocations are restored: {count}"),
            (None, Some(at)) => format!(
                "Revocations are restored up to {at:.0}: {count}. Repeat later ones with `grid token revoke`, {option}"
            ),
            (None, None) => format!(
                "The source has no revocations. Repeat them with `grid token revoke`, {option}"
            ),
        };
        let access = match (self.is_current, self.logins_ended_at) {
            _ if self.is_lossless && self.logins_ended_at.is_none() => {
                "Operators and services keep their tokens"
            }
            (true, None) => {
                "Operators and services keep their tokens. Repeat any `grid operator revoke` of the lost seconds"
            }
            (true, Some(_)) => {
                "Operators keep their tokens, and services need new ones. Repeat any `grid operator revoke` of the lost seconds"
            }
            (false, _) => {
                "Operators and services need new tokens, because the source may lack their revocation"
            }
        };
        let warnings: String = self
            .warnings
            .iter()
            .map(|text| format!("\nwarning: {text}"))
            .collect();
        format!("{revocations}\n{access}{warnings}")
    }
}

#[cfg(test)]
mod tests {
    use grid::Revocation;
    use uuid::Uuid;

    use super::*;

    const LOST_S: u64 = 100_000;

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_millis(seconds * 1_000)
    }

    fn revoking(subject: u128) -> Safeguards {
        let mut safeguards = Safeguards::default();
        safeguards.revocations.tighten(
            [Revocation {
                subject,
                not_before_s: 50,
                forget_at_s: u64::MAX,
            }],
            0,
        );
        safeguards
    }

    #[test]
    fn a_replaced_audit_key_is_refused_and_a_rehearsal_needs_the_current_one() {
        let text = |seed: u8| format!("{seed:064}");
        let public = |seed| AuditKey::parse(&text(seed)).expect("a key").public();
        for (seed, is_restored, is_rehearsed) in [
            (Some(1), false, false),
            (Some(2), true, true),
            (Some(3), true, false),
            (None, true, false),
        ] {
            let keys = Vec::from_iter(seed.map(|seed| (AUDIT_KEY, text(seed).into_bytes())));
            let accepts = |needs_all| {
                let mut inheritance = Inheritance {
                    audit_keys: vec![public(1), public(2)],
                    ..Inheritance::default()
                };
                inheritance.check_keys(&keys, needs_all).is_ok()
            };
            assert_eq!(
                (accepts(false), accepts(true)),
                (is_restored, is_rehearsed),
                "{seed:?}"
            );
        }
    }

    #[test]
    fn revocations_of_all_sources_return_but_services_only_from_a_current_database() {
        // The heartbeat's age at the loss, the outage, and whether the database is the original and is promoted.
        for (lag_s, outage_s, is_original, is_promotion, is_current) in [
            (1, 600, true, false, true),
            (1, 7_200, true, false, false),
            (1, 7_200, true, true, true),
            (1, 600, false, true, false),
            (200, 600, true, true, false),
            (2_000, 600, true, true, false),
        ] {
            let mut inheritance = Inheritance {
                safeguards: revoking(1),
                known_at: Some(at(LOST_S - 1_000)),
                ..Inheritance::default()
            };
            let heartbeat = Heartbeat {
                grid_id: Uuid::nil(),
                checked_at: at(LOST_S - lag_s),
                complete_at: None,
                gateways: Vec::new(),
                is_handed_over: false,
                is_original,
                read_at: at(LOST_S + outage_s),
            };
            let restore = Restore::new(
                Uuid::max(),
                Uuid::nil(),
                at(LOST_S),
                heartbeat.read_at,
                false,
            );
            inheritance.add_database(
                ArchivedSafeguards {
                    heartbeat,
                    safeguards: Ok(revoking(2)),
                    audit_keys: Vec::new(),
                },
                is_promotion,
            );
            let history = RestoredHistory {
                restore,
                last_entry_at: at(LOST_S),
                old_restored_at: at(7),
                is_lossless: false,
            };
            let (Safeguards { revocations, .. }, report) = inheritance.settle(history, false);
            let case = format!("{lag_s} {outage_s} {is_original} {is_promotion}");
            assert!(
                revocations.refuses(1, 49)
                    && revocations.refuses(2, 49)
                    && !revocations.refuses(3, 49),
                "{case}"
            );
            assert_eq!(report.is_current, is_current, "{case}");
            let services_s = if is_current { 7 } else { LOST_S + outage_s };
            assert_eq!(
                RestoreCutoff::Services.of(&revocations),
                Some(services_s),
                "{case}"
            );
        }
    }
}
