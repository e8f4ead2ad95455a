//! Verifies a waiting room's admission order, using only public data.
//!
//! ```text
//!   GET …/waiting-room        commitment, secret, entropy, seed, digest of the list
//!   GET …/waiting-room/order  number, pseudonym, rank of every early entry
//! ```
//!
//! `apps/web/api/verify_order.py` does the same without any code of this project.

use app_rules::ticketing::waiting_room::lottery;
use cli_shared::api::Api;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The parts of a waiting room's status that commands use.
#[derive(Clone, Debug, Deserialize)]
#[expect(missing_docs, reason = "the fields match the gateway's JSON names")]
pub struct WaitingRoomStatus {
    pub event_id: Uuid,
    pub phase: String,
    pub paused: bool,
    pub opens_at: String,
    pub rate_per_minute: u32,
    pub pass_seconds: u64,
    pub unsold: u32,
    pub entries: u32,
    pub early: u32,
    pub waiting: u32,
    pub next_rank: u32,
    pub passes_open: u32,
    pub passes_open_max: u32,
    pub admitted: u32,
    pub bought: u32,
    pub expired: u32,
    pub given_back: u32,
    pub left: u32,
    pub commitment: String,
    pub list_digest: String,
    pub entropy: Option<String>,
    pub secret: Option<String>,
    pub seed: Option<String>,
}

/// An early entry (one that joined before the opening) in the published list.
#[derive(Clone, Debug, Deserialize)]
pub struct EarlyEntry {
    /// The position in order of joining.
    pub number: u32,
    /// The user's pseudonym in the list.
    pub pseudonym: String,
    /// The position in order of admission.
    pub rank: Option<u32>,
}

/// The result of verifying the admission order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DrawVerification {
    /// Whether all checks passed.
    pub ok: bool,
    /// The number of early entries that were checked.
    pub early: u32,
    /// The commitment to the secret, published before the first user joined.
    pub commitment: String,
    /// The secret, revealed at the opening.
    pub secret: String,
    /// The entropy, drawn when the list was sealed.
    pub entropy: String,
    /// The seed that determines the order.
    pub seed: String,
    /// A description of each failed check.
    pub wrong: Vec<String>,
}

impl WaitingRoomStatus {
    /// Fetches the status of an event's waiting room.
    ///
    /// # Errors
    /// As [`Api::get`].
    pub async fn read(api: &Api, event_id: &str) -> anyhow::Result<Self> {
        api.get(&format!("/v1/events/{event_id}/waiting-room"))
            .await
    }
}

/// Fetches the published list of early entries.
///
/// # Errors
/// As [`Api::get`].
pub async fn read_early_entries(api: &Api, event_id: &str) -> anyhow::Result<Vec<EarlyEntry>> {
    api.list(&format!("/v1/events/{event_id}/waiting-room/order"))
        .await
}

fn from_hex<const N: usize>(text: &str, what: &str) -> anyhow::Result<[u8; N]> {
    let mut bytes = [0; N];
    let is_hex = hex::decode_to_slice(text, &mut bytes).is_ok();
    anyhow::ensure!(is_hex, "the {what} is not {N} bytes in hexadecimal digits");
    Ok(bytes)
}

/// Computes the commitment to a hex-encoded secret.
///
/// # Errors
/// If the secret is malformed.
pub fn commitment(secret: &str) -> anyhow::Result<String> {
    Ok(hex::encode(lottery::commitment(&from_hex(
        secret, "secret",
    )?)))
}

/// Verifies the whole admission order.
///
/// # Errors
/// If the secret is not revealed yet, or a published value is malformed.
pub fn verify(room: &WaitingRoomStatus, rows: &[EarlyEntry]) -> anyhow::Result<DrawVerification> {
    let (Some(secret), Some(entropy), Some(seed)) = (&room.secret, &room.entropy, &room.seed)
    else {
        anyhow::bail!(
            "the room is `{}`: the secret is revealed when it opens; committed to {}",
            room.phase,
            room.commitment
        );
    };
    let mut wrong = Vec::new();
    let secret_bytes = from_hex(secret, "secret")?;
    if hex::encode(lottery::commitment(&secret_bytes)) != room.commitment {
        wrong.push("the secret is not the one that was committed to".to_owned());
    }
    let mut digest = lottery::LIST_DIGEST_START;
    for (number, row) in (0..).zip(rows) {
        if row.number != number {
            wrong.push(format!("the list has no entry number {number}"));
            break;
        }
        digest = lottery::append_to_digest(&digest, &from_hex(&row.pseudonym, "pseudonym")?);
    }
    if hex::encode(digest) != room.list_digest {
        wrong.push("the list is not the one that was sealed".to_owned());
    }
    if rows.len() != room.early as usize {
        wrong.push(format!(
            "{} entries, {} were sealed",
            rows.len(),
            room.early
        ));
    }
    let entropy_bytes = from_hex(entropy, "entropy")?;
    let expected = lottery::seed(&secret_bytes, &entropy_bytes, &digest, room.event_id);
    if hex::encode(expected) != *seed {
        wrong.push("the seed does not follow from secret, entropy and list".to_owned());
    }
    let early = u32::try_from(rows.len())?;
    for (rank, number) in (0u32..).zip(lottery::order(&expected, early)) {
        let row = usize::try_from(number)
            .ok()
            .and_then(|place| rows.get(place));
        if row.and_then(|row| row.rank) != Some(rank) {
            wrong.push(format!(
                "rank {rank} belongs to entry number {number}, but the list disagrees"
            ));
            break;
        }
    }
    Ok(DrawVerification {
        ok: wrong.is_empty(),
        early,
        commitment: room.commitment.clone(),
        secret: secret.clone(),
        entropy: entropy.clone(),
        seed: seed.clone(),
        wrong,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample() -> (WaitingRoomStatus, Vec<EarlyEntry>) {
        let (secret, entropy, event) = ([1; 32], [2; 16], Uuid::from_u128(3));
        let names: Vec<[u8; 16]> = (0..20).map(|number| [number; 16]).collect();
        let digest = names
            .iter()
            .fold(lottery::LIST_DIGEST_START, |digest, name| {
                lottery::append_to_digest(&digest, name)
            });
        let seed = lottery::seed(&secret, &entropy, &digest, event);
        let order = lottery::order(&seed, 20);
        let rows = (0u32..20)
            .map(|number| EarlyEntry {
                number,
                pseudonym: hex::encode(names[number as usize]),
                rank: order
                    .iter()
                    .position(|at| *at == number)
                    .and_then(|rank| u32::try_from(rank).ok()),
            })
            .collect();
        let room = serde_json::json!({
            "event_id": event, "phase": "open", "paused": false, "opens_at": "", "rate_per_minute": 1,
            "pass_seconds": 1, "unsold": 1, "entries": 20, "early": 20, "waiting": 20, "next_rank": 0,
            "passes_open": 0, "passes_open_max": 1, "admitted": 0, "bought": 0, "expired": 0,
            "given_back": 0, "left": 0, "commitment": hex::encode(lottery::commitment(&secret)),
            "list_digest": hex::encode(digest), "entropy": hex::encode(entropy), "secret": hex::encode(secret),
            "seed": hex::encode(seed),
        });
        (serde_json::from_value(room).expect("a room"), rows)
    }

    #[test]
    fn a_correct_draw_verifies_and_tampering_is_detected() {
        let (room, rows) = sample();
        assert_eq!(verify(&room, &rows).expect("open").wrong, [""; 0]);

        let mut swapped = rows.clone();
        let (first, second) = (swapped[0].rank, swapped[1].rank);
        (swapped[0].rank, swapped[1].rank) = (second, first);
        let mut renamed = rows.clone();
        renamed[4].pseudonym = hex::encode([77; 16]);
        for changed in [&swapped[..], &renamed[..], &rows[..19], &rows[1..]] {
            assert!(!verify(&room, changed).expect("open").ok);
        }
        let mut other = room.clone();
        other.secret = Some(hex::encode([9; 32]));
        assert!(!verify(&other, &rows).expect("open").ok);
        other.secret = None;
        assert!(verify(&other, &rows).is_err(), "nothing to check yet");
    }
}
