//! Checks the keys that all processes of a grid must share. A process with a different key fails to start.
//!
//! A ticket key that was lost and regenerated would sign tickets that fail at check-in, and reject the tickets already sold. The
//! grid stores only the keys' IDs, which reveal nothing about the keys.

use std::time::{Duration, Instant};

use cli_shared::data_dir::SECRET_BYTES;
use cli_shared::failure::Failure;
use gateway::{Gateway, IdentityPublicKey};
use grid::{GridClient, GridError, KeyId, KeyOperation, KeyVerdict, RoutingClient};
use grid_config::KeyRing;
use processing_unit::Platform;

/// The timeout of one key check.
const VERDICT_WAIT: Duration = Duration::from_secs(5);
const VERDICT_PAUSE: Duration = Duration::from_secs(1);
/// The retry interval while the grid's feature level is too old to store key IDs.
const UPGRADE_PAUSE: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
struct SharedKey {
    /// The name under which the grid stores the key's ID.
    name: &'static str,
    id: KeyId,
    /// The other keys of the ring. If the grid has stored one of them, this is a rotation and no mistake.
    others: Vec<KeyId>,
    /// Advice for the operator on a mismatch.
    remedy: &'static str,
}

#[derive(Clone, Debug)]
pub(crate) struct SharedKeys {
    keys: Vec<SharedKey>,
    order: KeyOperation,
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

impl SharedKeys {
    /// `order` decides whether the grid records, replaces or only compares the keys' IDs.
    pub(crate) fn new(
        ticket_key: &KeyRing,
        identity_key: Option<&IdentityPublicKey>,
        order: KeyOperation,
    ) -> Self {
        let tickets = SharedKey {
            name: "ticket",
            id: ticket_key_id(ticket_key.first()),
            others: Vec::new(),
            remedy: "copy ticket.key from a machine that has the right one, or from a backup",
        };
        // Detects a file from before a rotation.
        let others = ticket_key.all().filter(|key| *key != ticket_key.signing());
        let signer = SharedKey {
            name: "signing ticket",
            id: ticket_key_id(ticket_key.signing()),
            others: others.map(ticket_key_id).collect(),
            remedy: "copy the current ticket.key from another machine",
        };
        let identity = identity_key.map(|key| SharedKey {
            name: "identity",
            id: identity_key_id(key),
            others: key.accepted().iter().skip(1).map(identity_key_id).collect(),
            remedy: "copy identity.key (for a gateway identity.pub) from a machine that has the right one",
        });
        let keys = [tickets, signer].into_iter().chain(identity).collect();
        Self { keys, order }
    }
}

impl SharedKey {
    /// Compares the key with the grid's. In a rotation, a node also stores it as the grid's.
    async fn check(
        &self,
        client: &RoutingClient<Platform>,
        order: KeyOperation,
        deadline: Instant,
    ) -> Result<KeyVerdict, GridError> {
        let judge = |id, order| client.judge_key(self.name, id, order, deadline);
        for other in &self.others {
            if judge(*other, KeyOperation::Compare).await? == KeyVerdict::Known {
                return match order {
                    KeyOperation::Compare => Ok(KeyVerdict::Known),
                    KeyOperation::Introduce | KeyOperation::Replace => {
                        judge(self.id, KeyOperation::Replace).await
                    }
                };
            }
        }
        judge(self.id, order).await
    }

    fn mismatch_message(&self) -> String {
        format!(
            "its {} key differs from the grid's: {}. If the grid's key is permanently lost, start a node with \
             --new-keys",
            self.name, self.remedy
        )
    }
}

/// Returns an error message if one of the node's keys differs from the grid's, and never returns otherwise. `gateway` is not
/// ready until the grid has answered.
pub(crate) async fn key_mismatch(
    client: GridClient<Platform>,
    gateway: &Gateway,
    keys: SharedKeys,
) -> String {
    let client = client.routing();
    for key in &keys.keys {
        loop {
            let deadline = Instant::now() + VERDICT_WAIT;
            let verdict = key.check(&client, keys.order, deadline);
            match verdict.await {
                Ok(KeyVerdict::Known) => break,
                Ok(KeyVerdict::Other) => return key.mismatch_message(),
                Ok(KeyVerdict::Unknown) => {
                    gateway.set_starting(false);
                    tokio::time::sleep(UPGRADE_PAUSE).await;
                }
                Err(_) => tokio::time::sleep(VERDICT_PAUSE).await,
            }
        }
    }
    gateway.set_starting(false);
    std::future::pending().await
}

/// Refuses a gateway whose keys are not the grid's.
///
/// # Errors
/// [`Failure::Usage`], with the remedy.
pub(crate) async fn check_gateway_keys(
    client: &RoutingClient<Platform>,
    keys: &SharedKeys,
) -> Result<(), Failure> {
    for key in &keys.keys {
        let deadline = Instant::now() + VERDICT_WAIT;
        let verdict = key.check(client, keys.order, deadline);
        // Nodes of older builds do not answer, so errors are ignored.
        if let Ok(KeyVerdict::Other) = verdict.await {
            return Err(Failure::Usage(format!(
                "the gateway does not start: {}",
                key.mismatch_message()
            )));
        }
    }
    Ok(())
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
}
