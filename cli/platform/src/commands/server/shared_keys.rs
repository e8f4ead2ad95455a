//! Compares a process's keys with the grid's record of them. The record has only the keys' IDs, which reveal nothing about the keys.
//!
//! A ticket key that was lost and regenerated would sign tickets that fail at check-in, and reject the tickets already sold. A file
//! from before a rotation would do the same, and accept a withdrawn key.
//!
//! | the process | verdict |
//! |---|---|
//! | does not accept the key that the grid signs with, or signs with the key that the grid has withdrawn | contradicts |
//! | signs with a key that running nodes do not accept | contradicts |
//! | still accepts the withdrawn key, as it does until its turn in a rotation's last step | behind |

use std::time::{Duration, Instant};

use cli_shared::data_dir::SECRET_BYTES;
use gateway::{IdentityKey, IdentityPublicKey};
use grid::{GridError, KeyId, KeyOperation, KeyVerdict, NodeClient, Router, Safeguards};
use grid_config::KeyRing;

use crate::status::keys::KeyStatus;

/// The timeout of one request for the record.
pub(super) const VERDICT_WAIT: Duration = Duration::from_secs(5);
/// A node that takes longer compares its keys with the record when it is back.
const PEERS_WAIT: Duration = Duration::from_millis(500);
/// No key has this ID. So it equals only a record that is empty.
const NO_KEY: KeyId = [0; 16];
/// The record of the first ticket key, which never changes.
const FIRST_TICKET_KEY: &str = "ticket";
/// The record of the ticket key that nodes accept beside the signing one.
const ACCEPTED_TICKET_KEY: &str = "accepted ticket";

/// One of the two key files.
#[derive(Debug)]
struct KeyFile {
    name: &'static str,
    /// The name of the record of the key that signs.
    signing: &'static str,
    /// The name of the record of the key that was withdrawn last.
    withdrawn: &'static str,
    remedy: &'static str,
}

static TICKETS: KeyFile = KeyFile {
    name: "ticket.key",
    signing: "signing ticket",
    withdrawn: "withdrawn ticket",
    remedy: "copy the current ticket.key from another machine",
};
static IDENTITY: KeyFile = KeyFile {
    name: "identity.key",
    signing: "identity",
    withdrawn: "withdrawn identity",
    remedy: "copy identity.key (for a gateway identity.pub) from a machine that has the right one",
};

#[derive(Debug)]
struct Ring {
    file: &'static KeyFile,
    signing: KeyId,
    also_accepted: Vec<KeyId>,
    /// The one that was withdrawn last comes first.
    withdrawn: Vec<KeyId>,
}

#[derive(Debug)]
pub(crate) struct SharedKeys {
    first_ticket_key: KeyId,
    tickets: Ring,
    identity: Option<Ring>,
}

/// Why a process must not serve, or not yet.
#[derive(Debug)]
pub(super) enum KeyError {
    /// Says what the operator should do.
    Contradicts(String),
    /// The grid's feature level is too old for a record.
    Unsupported,
    /// Retry.
    Unavailable,
}

impl From<GridError> for KeyError {
    fn from(_: GridError) -> Self {
        Self::Unavailable
    }
}

/// The files that still accept a withdrawn key, each with its ID.
pub(super) type Behind = Vec<(&'static str, KeyId)>;

/// How a key file compares with the record of a grid that does not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyFit {
    Fits,
    /// It lacks the key that the grid signed with.
    Differs,
    /// It signs with a key that the grid has withdrawn.
    Withdrawn,
    Missing,
}

/// Compares `ticket.key` or `identity.key`; `None` for another file, and if the grid has never used this one.
pub(crate) fn fit(record: &Safeguards, name: &str, text: Option<&[u8]>) -> Option<KeyFit> {
    let file = [&TICKETS, &IDENTITY]
        .into_iter()
        .find(|file| file.name == name)?;
    let id = |key: &[u8; 32]| match name == TICKETS.name {
        true => ticket_key_id(key),
        false => identity_key_id(&IdentityKey::from_seed(key).public()),
    };
    let first = record
        .key(FIRST_TICKET_KEY)
        .filter(|_| name == TICKETS.name);
    let signing = record.key(file.signing).or(first)?;
    let Some(text) = text else {
        return Some(KeyFit::Missing);
    };
    Some(match String::from_utf8_lossy(text).parse::<KeyRing>() {
        Ok(ring) if record.key(file.withdrawn) == Some(id(ring.signing())) => KeyFit::Withdrawn,
        Ok(ring)
            if ring.all().any(|key| id(key) == signing)
                && first.is_none_or(|first| first == id(ring.first())) =>
        {
            KeyFit::Fits
        }
        _ => KeyFit::Differs,
    })
}

/// Lets a restored grid start with another key in this file. A withdrawn key stays withdrawn.
pub(crate) fn forget(record: &mut Safeguards, name: &str) {
    let names: &[&str] = match name == TICKETS.name {
        true => &[TICKETS.signing, FIRST_TICKET_KEY, ACCEPTED_TICKET_KEY],
        false => &[IDENTITY.signing],
    };
    names.iter().for_each(|name| record.forget_key(name));
}

pub(crate) fn ticket_key_id(key: &[u8; SECRET_BYTES]) -> KeyId {
    id("spacegrid 2026-12 id of a ticket key", key)
}

pub(crate) fn identity_key_id(key: &IdentityPublicKey) -> KeyId {
    let text = key.to_string();
    let public = text.lines().next().unwrap_or_default();
    id("spacegrid 2026-12 id of an identity key", public.as_bytes())
}

fn id(context: &str, key: &[u8]) -> KeyId {
    let hash = blake3::derive_key(context, key);
    let mut id = KeyId::default();
    id.copy_from_slice(&hash[..size_of::<KeyId>()]);
    id
}

/// Whether the record has this ID after `order`, or is empty.
async fn agrees(
    grid: &Router,
    name: &str,
    id: KeyId,
    order: KeyOperation,
) -> Result<bool, KeyError> {
    match grid
        .judge_key(name, id, order, Instant::now() + VERDICT_WAIT)
        .await?
    {
        KeyVerdict::Known => Ok(true),
        KeyVerdict::Other => Ok(false),
        KeyVerdict::Unknown => Err(KeyError::Unsupported),
    }
}

/// The first of `ids` that agrees with the record.
async fn find(grid: &Router, name: &str, ids: &[KeyId]) -> Result<Option<KeyId>, KeyError> {
    for id in ids {
        if agrees(grid, name, *id, KeyOperation::Compare).await? {
            return Ok(Some(*id));
        }
    }
    Ok(None)
}

/// Whether `ask` finds one of `ids` in the record.
///
/// Between two requests, a starting node may replace the record with an ID that was already asked for. So a miss takes two rounds.
async fn has_any<F>(ids: &[KeyId], mut ask: impl FnMut(KeyId) -> F) -> Result<bool, KeyError>
where
    F: Future<Output = Result<bool, KeyError>>,
{
    for id in ids.repeat(2) {
        if ask(id).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether the record had another ID.
async fn store(grid: &Router, name: &str, id: KeyId) -> Result<bool, KeyError> {
    let is_stored = agrees(grid, name, id, KeyOperation::Introduce).await?;
    Ok(!is_stored && agrees(grid, name, id, KeyOperation::Replace).await?)
}

fn differs(name: &str, remedy: &str) -> KeyError {
    KeyError::Contradicts(format!(
        "its {name} key differs from the grid's: {remedy}. Only if no copy is left anywhere, stop all nodes and start them with --new-keys"
    ))
}

impl Ring {
    fn new(file: &'static KeyFile, ring: &KeyRing, id: impl Fn(&[u8; 32]) -> KeyId) -> Self {
        let is_withdrawn = |key: &&[u8; 32]| ring.accepted().all(|accepted| accepted != *key);
        // A rotation appends its key. Those after the signing one are of `pump.earlier_ticket_key_files`.
        let rotated = ring
            .all()
            .take_while(|key| *key != ring.signing())
            .filter(is_withdrawn)
            .count();
        let mut withdrawn: Vec<KeyId> = ring.all().filter(is_withdrawn).map(&id).collect();
        withdrawn[..rotated].reverse();
        Self {
            file,
            signing: id(ring.signing()),
            also_accepted: ring
                .accepted()
                .filter(|key| *key != ring.signing())
                .map(&id)
                .collect(),
            withdrawn,
        }
    }

    fn accepted(&self) -> Vec<KeyId> {
        [&[self.signing][..], &self.also_accepted].concat()
    }

    async fn check_signing(&self, grid: &Router, order: KeyOperation) -> Result<(), KeyError> {
        let KeyFile {
            signing, remedy, ..
        } = self.file;
        // The nodes of a stopped grid may skip steps.
        let skipped = if order == KeyOperation::Introduce {
            &self.withdrawn[..]
        } else {
            &[]
        };
        let ask = |id| match id == self.signing {
            true => agrees(grid, signing, id, order),
            false => agrees(grid, signing, id, KeyOperation::Compare),
        };
        match has_any(&[&self.accepted()[..], skipped].concat(), ask).await? {
            true => Ok(()),
            false => Err(differs(signing, remedy)),
        }
    }

    /// The key that the grid has withdrawn, if the ring still accepts it.
    async fn behind(&self, grid: &Router) -> Result<Option<(&'static str, KeyId)>, KeyError> {
        let KeyFile {
            name,
            withdrawn,
            remedy,
            ..
        } = self.file;
        match find(grid, withdrawn, &[&[NO_KEY][..], &self.accepted()].concat()).await? {
            None | Some(NO_KEY) => Ok(None),
            Some(id) if id != self.signing => Ok(Some((name, id))),
            Some(_) => Err(KeyError::Contradicts(format!(
                "its {name} signs with a key that the grid has withdrawn: {remedy}"
            ))),
        }
    }
}

impl SharedKeys {
    pub(crate) fn of_node(ticket_key: &KeyRing, identity_key: Option<&KeyRing>) -> Self {
        let id = |seed: &[u8; 32]| identity_key_id(&IdentityKey::from_seed(seed).public());
        Self {
            first_ticket_key: ticket_key_id(ticket_key.first()),
            tickets: Ring::new(&TICKETS, ticket_key, ticket_key_id),
            identity: identity_key.map(|ring| Ring::new(&IDENTITY, ring, id)),
        }
    }

    pub(crate) fn of_gateway(
        ticket_key: &KeyRing,
        identity_key: Option<&IdentityPublicKey>,
    ) -> Self {
        let identity = identity_key.map(|key| Ring {
            file: &IDENTITY,
            signing: identity_key_id(key),
            also_accepted: key.accepted().iter().skip(1).map(identity_key_id).collect(),
            withdrawn: Vec::new(),
        });
        Self {
            identity,
            ..Self::of_node(ticket_key, None)
        }
    }

    fn rings(&self) -> impl Iterator<Item = &Ring> {
        [&self.tickets].into_iter().chain(&self.identity)
    }

    pub(super) fn status(&self) -> KeyStatus {
        let ids = |ring: &Ring| {
            (
                ring.file.name.to_owned(),
                ring.accepted().iter().map(hex::encode).collect(),
            )
        };
        KeyStatus(self.rings().map(ids).collect())
    }

    /// With [`KeyOperation::Introduce`], this also fills an empty record.
    pub(super) async fn compare(
        &self,
        grid: &Router,
        order: KeyOperation,
    ) -> Result<Behind, KeyError> {
        if !agrees(grid, FIRST_TICKET_KEY, self.first_ticket_key, order).await? {
            let remedy = "copy ticket.key from a machine that has the right one, or from a backup";
            return Err(differs(FIRST_TICKET_KEY, remedy));
        }
        let mut behind = Behind::new();
        for ring in self.rings() {
            behind.extend(ring.behind(grid).await?);
            ring.check_signing(grid, order).await?;
        }
        Ok(behind)
    }

    pub(super) async fn admit_gateway(&self, grid: &Router) -> Result<Behind, KeyError> {
        let behind = self.compare(grid, KeyOperation::Compare).await?;
        for name in [TICKETS.signing, ACCEPTED_TICKET_KEY] {
            if agrees(grid, name, self.tickets.signing, KeyOperation::Compare).await? {
                return Ok(behind);
            }
        }
        Err(KeyError::Contradicts(
            "its ticket.key signs with a key that the nodes do not accept: finish the rotation's previous step on them first".to_owned(),
        ))
    }

    /// Compares a starting node's keys, unless they are to replace the grid's, and then records them. It sets `is_changed` also if
    /// it is interrupted later.
    pub(super) async fn admit_node(
        &self,
        node: &NodeClient,
        are_new: bool,
        is_changed: &mut bool,
    ) -> Result<Behind, KeyError> {
        let mut behind = Behind::new();
        if are_new {
            for ring in self.rings() {
                behind.extend(ring.behind(node).await?);
            }
            self.compare_with_peers(node).await?;
            *is_changed |= store(node, FIRST_TICKET_KEY, self.first_ticket_key).await?;
        } else {
            behind = self.compare(node, KeyOperation::Introduce).await?;
            self.compare_with_peers(node).await?;
        }
        let accepted = self
            .tickets
            .also_accepted
            .last()
            .unwrap_or(&self.tickets.signing);
        store(node, ACCEPTED_TICKET_KEY, *accepted).await?;
        for ring in self.rings() {
            *is_changed |= store(node, ring.file.signing, ring.signing).await?;
            let is_behind = behind.iter().any(|(file, _)| *file == ring.file.name);
            if let Some(&id) = ring.withdrawn.first().filter(|_| !is_behind) {
                // Makes the first withdrawal a change.
                agrees(node, ring.file.withdrawn, NO_KEY, KeyOperation::Introduce).await?;
                *is_changed |= store(node, ring.file.withdrawn, id).await?;
            }
        }
        Ok(behind)
    }

    /// A node that skips a step, or has `--new-keys` by mistake, must not change the record, which would stop the running ones.
    async fn compare_with_peers(&self, node: &NodeClient) -> Result<(), KeyError> {
        let (own, reports) = (
            self.status(),
            node.cluster_status(Instant::now() + PEERS_WAIT).await,
        );
        for peer in reports.iter().filter_map(|report| report.status.as_ref()) {
            if let Some(file) = own.contradiction(&KeyStatus::of(peer)) {
                return Err(KeyError::Contradicts(format!(
                    "its {file} contradicts that of node {}, which is running. If this file is the older one, copy the other. If it is \
                     the newer one, take each step on every machine before the next, or stop all nodes first (docs/operating/secrets.md)",
                    peer.node_id
                )));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use gateway::IdentityKey;

    use super::*;

    #[test]
    fn key_ids_are_distinct_and_stable() {
        let id = |byte: u8| ticket_key_id(&[byte; SECRET_BYTES]);
        assert_ne!(id(1), id(2));
        let known = hex::encode(id(1));
        assert_eq!(
            known, "2b1480f3871e53da2fa0db600c83e9a5",
            "existing grids have stored this ID"
        );
        let identity = |byte: u8| identity_key_id(&IdentityKey::from_seed(&[byte; 32]).public());
        assert_ne!(identity(1), identity(2));
        assert_ne!(identity(1), id(1));
    }

    #[tokio::test]
    async fn a_key_is_found_although_another_node_replaces_the_record_between_two_requests() {
        let [new, old, foreign] = [[1; 16], [2; 16], [3; 16]];
        for replaced_after in 0..4 {
            for (before, after) in [(old, new), (new, old), (foreign, foreign)] {
                let mut requests = 0;
                let ask = |id| {
                    requests += 1;
                    let record = match requests > replaced_after {
                        true => after,
                        false => before,
                    };
                    std::future::ready(Ok(id == record))
                };
                let is_found = has_any(&[new, old], ask).await.expect("answered");
                assert_eq!(is_found, after != foreign, "{replaced_after} requests");
            }
        }
    }
}
