//! Signs bids' receipts and results' seals as C2SP signed notes (<https://c2sp.org/signed-note>).
//!
//! The keys derive from the ticket key, because gateways have no audit key, and must not get it.

use std::fmt::Write as _;

use app_rules::auctions::saleroom::{self, LotSealed};
use app_rules::domains::Done;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::{Signer as _, SigningKey};
use grid_config::KeyRing;
use ring::digest::{SHA256, digest};
use schemars::JsonSchema;
use serde::Serialize;

use crate::keys::derive_key;

const KEY_NAME: &str = "spacegrid-receipts";
/// The format's number for Ed25519.
const ALGORITHM: u8 = 1;

/// A public key for receipts and seals.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ReceiptKey {
    /// The verifier key of C2SP's signed notes: `spacegrid-receipts+ID+KEY`.
    pub key: String,
    /// Whether the operator has withdrawn the key. A valid signature by such a key is no proof, because the key may have been stolen.
    pub is_withdrawn: bool,
}

struct NoteKey {
    secret: SigningKey,
    /// The algorithm, and the public key.
    public: Vec<u8>,
    id: [u8; 4],
}

impl NoteKey {
    fn new(seed: &[u8; 32]) -> Self {
        let secret = SigningKey::from_bytes(seed);
        let public = [&[ALGORITHM], &secret.verifying_key().as_bytes()[..]].concat();
        let hash = digest(&SHA256, &[KEY_NAME.as_bytes(), b"\n", &public].concat());
        let id = std::array::from_fn(|at| hash.as_ref()[at]);
        Self { secret, public, id }
    }

    fn verifier_key(&self) -> String {
        let (id, public) = (hex::encode(self.id), STANDARD.encode(&self.public));
        format!("{KEY_NAME}+{id}+{public}")
    }
}

pub struct NoteSigner {
    signing: NoteKey,
    keys: Vec<ReceiptKey>,
}

impl std::fmt::Debug for NoteSigner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NoteSigner")
    }
}

impl NoteSigner {
    #[must_use]
    pub fn new(master_key: &KeyRing) -> Self {
        let seeds = master_key.map(|key| derive_key(key, "spacegrid receipts"));
        let others = seeds.all().filter(|seed| *seed != seeds.signing());
        let keys = [seeds.signing()].into_iter().chain(others);
        let keys = keys.map(|seed| ReceiptKey {
            key: NoteKey::new(seed).verifier_key(),
            is_withdrawn: seeds.accepted().all(|accepted| accepted != seed),
        });
        Self {
            signing: NoteKey::new(seeds.signing()),
            keys: keys.collect(),
        }
    }

    /// Every key that has signed or will sign, the current one first.
    #[must_use]
    pub fn keys(&self) -> &[ReceiptKey] {
        &self.keys
    }

    /// Turns a text that ends with a newline into a note. Ed25519 is deterministic, so all gateways make the same one.
    pub fn sign(&self, text: &mut String) {
        let signature = self.signing.secret.sign(text.as_bytes()).to_bytes();
        let signature = STANDARD.encode([&self.signing.id[..], &signature].concat());
        text.extend(["\n\u{2014} ", KEY_NAME, " ", &signature, "\n"]);
    }

    /// Signs the receipt in a command's result, if it has one.
    pub(crate) fn sign_receipt_in(&self, done: &mut Done) {
        let receipt = match done {
            Done::Saleroom(saleroom::Done::Bid(bid)) => &mut bid.receipt,
            Done::Saleroom(saleroom::Done::LiveBid(bid)) => &mut bid.receipt,
            _ => return,
        };
        receipt.iter_mut().for_each(|text| self.sign(text));
    }

    /// The seal as a checkpoint (<https://c2sp.org/tlog-checkpoint>), whose extension lines have the result.
    #[must_use]
    pub fn checkpoint(&self, seal: &LotSealed) -> String {
        let state = serde_json::json!(seal.state);
        let mut text = format!(
            "spacegrid-seal-1/{}/{}\n{}\n{}\ngrid {}\nnumber {}\nstep {}\nat {}\npublic_bids {}\nstate {}\n",
            seal.sale_id,
            seal.lot,
            seal.size,
            STANDARD.encode(seal.root.0),
            seal.grid,
            seal.number,
            seal.step,
            seal.at,
            seal.public_bids,
            state.as_str().unwrap_or_default(),
        );
        // Writing to a string cannot fail.
        if let Some((winner, price)) = seal.winner.zip(seal.price) {
            let _ = writeln!(text, "winner {winner}\nprice {price}");
        }
        for it in &seal.restores {
            let _ = writeln!(text, "restore {} {}", it.from_grid, it.complete_until);
        }
        self.sign(&mut text);
        text
    }
}

#[cfg(test)]
mod tests;
