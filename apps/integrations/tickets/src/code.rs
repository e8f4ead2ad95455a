//! Ticket codes: a ticket's IDs and seat with an Ed25519 signature, as text for a QR code.
//!
//! A code is `base64url(version ‖ ticket id ‖ event id ‖ seat ‖ signature)`, the same for the same
//! ticket and key, and can be verified offline with the public key. The secret key never enters the
//! log: the grid stores tickets, gateways sign them.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signature, Signer, SigningKey, Verifier, VerifyingKey};
use grid_config::KeyRing;
use uuid::Uuid;

use crate::keyboards;

/// The first byte of a code.
const CODE_VERSION: u8 = 1;
const SIGNATURE_BYTES: usize = 64;
const SEAT_START: usize = 1 + 16 + 16;

pub struct TicketSigner {
    key: SigningKey,
    /// Verify signatures other than tickets'.
    accepted: Vec<VerifyingKey>,
    ticket_keys: Vec<String>,
}

impl std::fmt::Debug for TicketSigner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TicketSigner")
    }
}

impl TicketSigner {
    /// Creates a signer with the grid's secret key.
    #[must_use]
    pub fn new(key: &[u8; 32]) -> Self {
        Self::from_ring(&KeyRing::from(*key))
    }

    #[must_use]
    pub fn from_ring(ring: &KeyRing) -> Self {
        let public = |key: &[u8; 32]| SigningKey::from_bytes(key).verifying_key();
        Self {
            key: SigningKey::from_bytes(ring.signing()),
            accepted: ring.accepted().map(public).collect(),
            ticket_keys: ring
                .for_tickets()
                .map(|key| URL_SAFE_NO_PAD.encode(public(key).as_bytes()))
                .collect(),
        }
    }

    /// The public keys whose tickets are valid, in base64url.
    #[must_use]
    pub fn ticket_keys(&self) -> &[String] {
        &self.ticket_keys
    }

    /// Verifies a scanned code with each of [`Self::ticket_keys`], the newest first.
    ///
    /// # Errors
    /// If the text is malformed or none of them signed it.
    pub fn verify_scanned(&self, text: &str) -> Result<VerifiedTicket, ScanError> {
        let mut outcome = Err(ScanError::Unreadable);
        for key in self.ticket_keys.iter().rev() {
            outcome = outcome.or_else(|_| verify_scanned(key, text));
        }
        outcome
    }

    /// The public key, 32 bytes in base64url.
    #[must_use]
    pub fn public_key(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.key.verifying_key().as_bytes())
    }

    /// Signs other bytes, which must not begin with [`CODE_VERSION`].
    #[must_use]
    pub fn sign(&self, bytes: &[u8]) -> [u8; SIGNATURE_BYTES] {
        self.key.sign(bytes).to_bytes()
    }

    /// Verifies a signature of [`Self::sign`].
    #[must_use]
    pub fn is_signed(&self, bytes: &[u8], signature: &[u8]) -> bool {
        Signature::from_slice(signature).is_ok_and(|signature| {
            self.accepted
                .iter()
                .any(|key| key.verify(bytes, &signature).is_ok())
        })
    }

    #[must_use]
    pub fn code(&self, ticket_id: Uuid, event_id: Uuid, seat: &str) -> String {
        let mut bytes = Vec::with_capacity(SEAT_START + seat.len() + SIGNATURE_BYTES);
        bytes.push(CODE_VERSION);
        bytes.extend_from_slice(ticket_id.as_bytes());
        bytes.extend_from_slice(event_id.as_bytes());
        bytes.extend_from_slice(seat.as_bytes());
        let signature = self.key.sign(&bytes);
        bytes.extend_from_slice(&signature.to_bytes());
        URL_SAFE_NO_PAD.encode(bytes)
    }
}

/// The content of a ticket code whose signature is valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedTicket {
    pub ticket_id: Uuid,
    pub event_id: Uuid,
    /// The seat's label.
    pub seat: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanError {
    /// A well-formed code without a valid signature of this grid.
    Unsigned,
    /// Not a ticket code: other text, a truncated code, or one in an unknown keyboard layout.
    Unreadable,
}

/// The longest accepted input, in bytes: twice the longest valid code.
const TEXT_BYTES_MAX: usize = 1_024;

/// Reads a ticket code; `None` unless it was signed by the owner of `public_key`, the text that
/// `GET /v1/ticket-key` gives.
#[must_use]
pub fn verify_ticket_code(public_key: &str, code: &str) -> Option<VerifiedTicket> {
    read(&key_of(public_key)?, code).ok()
}

/// Verifies a code that a scanner has typed, in any of the common keyboard layouts.
///
/// # Errors
/// If the text is malformed or its signature is invalid.
pub fn verify_scanned(public_key: &str, text: &str) -> Result<VerifiedTicket, ScanError> {
    let text: String = text.split_whitespace().collect();
    let key = key_of(public_key).ok_or(ScanError::Unreadable)?;
    if text.len() > TEXT_BYTES_MAX {
        return Err(ScanError::Unreadable);
    }
    let mut why = ScanError::Unreadable;
    for reading in keyboards::readings(&text) {
        match read(&key, &reading) {
            Ok(ticket) => return Ok(ticket),
            Err(ScanError::Unsigned) => why = ScanError::Unsigned,
            Err(ScanError::Unreadable) => {}
        }
    }
    Err(why)
}

fn key_of(public_key: &str) -> Option<VerifyingKey> {
    let key: [u8; 32] = URL_SAFE_NO_PAD.decode(public_key).ok()?.try_into().ok()?;
    VerifyingKey::from_bytes(&key).ok()
}

fn read(key: &VerifyingKey, code: &str) -> Result<VerifiedTicket, ScanError> {
    let bytes = URL_SAFE_NO_PAD.decode(code).ok();
    let bytes = bytes.ok_or(ScanError::Unreadable)?;
    let ticket = parts(&bytes).ok_or(ScanError::Unreadable)?;
    let (signed, signature) = bytes.split_at(bytes.len() - SIGNATURE_BYTES);
    let signature = Signature::from_slice(signature);
    let is_signed = signature.is_ok_and(|signature| key.verify(signed, &signature).is_ok());
    // Text in the wrong keyboard layout decodes to invalid IDs.
    let is_uuid = |id: Uuid| id.get_variant() == uuid::Variant::RFC4122;
    match is_signed {
        true => Ok(ticket),
        false if is_uuid(ticket.ticket_id) && is_uuid(ticket.event_id) => Err(ScanError::Unsigned),
        false => Err(ScanError::Unreadable),
    }
}

/// Decodes a code without checking its signature.
fn parts(bytes: &[u8]) -> Option<VerifiedTicket> {
    let signed = bytes.get(..bytes.len().checked_sub(SIGNATURE_BYTES)?)?;
    if signed.first() != Some(&CODE_VERSION) || signed.len() < SEAT_START {
        return None;
    }
    Some(VerifiedTicket {
        ticket_id: Uuid::from_slice(&signed[1..17]).ok()?,
        event_id: Uuid::from_slice(&signed[17..SEAT_START]).ok()?,
        seat: std::str::from_utf8(&signed[SEAT_START..]).ok()?.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepting_a_withdrawn_keys_tickets_accepts_nothing_else_that_it_signed() {
        let old = TicketSigner::new(&[7; 32]);
        let code = old.code(Uuid::from_u128(1), Uuid::from_u128(2), "A-1-1");
        for (state, expected) in [
            ("accepted", (true, true)),
            ("withdrawn accept-tickets", (true, false)),
            ("withdrawn", (false, false)),
        ] {
            let ring = format!("{} {state}\n{}", "07".repeat(32), "08".repeat(32));
            let signer = TicketSigner::from_ring(&ring.parse::<KeyRing>().expect("a ring"));
            let is_pass_valid = signer.is_signed(b"pass", &old.sign(b"pass"));
            assert_eq!(
                (signer.verify_scanned(&code).is_ok(), is_pass_valid),
                expected,
                "{state}"
            );
        }
    }

    #[test]
    fn a_code_is_stable_and_verifies_only_under_its_key() {
        let signer = TicketSigner::new(&[7; 32]);
        let (ticket_id, event_id) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let code = signer.code(ticket_id, event_id, "A-1-12");
        assert_eq!(code, signer.code(ticket_id, event_id, "A-1-12"));
        assert_eq!(
            verify_ticket_code(&signer.public_key(), &code),
            Some(VerifiedTicket {
                ticket_id,
                event_id,
                seat: "A-1-12".to_owned()
            })
        );
        let stranger = TicketSigner::new(&[8; 32]);
        assert_eq!(verify_ticket_code(&stranger.public_key(), &code), None);
    }

    #[test]
    fn no_changed_or_cut_code_verifies() {
        let signer = TicketSigner::new(&[7; 32]);
        let code = signer.code(Uuid::from_u128(1), Uuid::from_u128(2), "A-1-12");
        let bytes = URL_SAFE_NO_PAD.decode(&code).expect("own text");
        for place in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[place] ^= 1;
            let changed = URL_SAFE_NO_PAD.encode(changed);
            assert_eq!(verify_ticket_code(&signer.public_key(), &changed), None);
            let cut = URL_SAFE_NO_PAD.encode(&bytes[..place]);
            assert_eq!(verify_ticket_code(&signer.public_key(), &cut), None);
        }
    }

    #[test]
    fn a_code_verifies_in_any_keyboard_layout_and_other_text_is_not_a_code() {
        let signer = TicketSigner::new(&[7; 32]);
        let key = signer.public_key();
        let id = |name: &[u8]| Uuid::new_v5(&Uuid::NAMESPACE_DNS, name);
        let (ticket_id, event_id) = (id(b"ticket"), id(b"event"));
        let code = signer.code(ticket_id, event_id, "A-1-12");
        let german = code.replace('y', "\0").replace('z', "y").replace('\0', "z");
        let german = german
            .replace('Y', "\0")
            .replace('Z', "Y")
            .replace('\0', "Z");
        let german = german.replace('-', "ß").replace('_', "?");
        for typed in [&code, &german, &format!(" {code}\n")] {
            let read = verify_scanned(&key, typed).expect("a ticket");
            assert_eq!(read.ticket_id, ticket_id, "{typed}");
        }
        let stranger = TicketSigner::new(&[8; 32]).code(ticket_id, event_id, "A-1-12");
        assert_eq!(verify_scanned(&key, &stranger), Err(ScanError::Unsigned));
        for nothing in [
            "",
            "A",
            &code[..50],
            "https://example.com/",
            &"x".repeat(9_000),
        ] {
            assert_eq!(verify_scanned(&key, nothing), Err(ScanError::Unreadable));
        }
    }
}
