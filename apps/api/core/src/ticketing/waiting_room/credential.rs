//! The credential of a place: whoever has it can read the place's state and take the place over. It gives no other right.
//!
//! It is `base64url(version ‖ event id ‖ number, 4 bytes big-endian ‖ pseudonym ‖ Ed25519 signature)`. It has no end of its own,
//! because a draw may be days away: it is worthless once its place has ended.

use app_rules::EventId;
use app_rules::ticketing::waiting_room::lottery::Pseudonym;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use gateway::Failure;
use tickets::TicketSigner;

/// The first byte; passes and ticket codes have others.
const CREDENTIAL_VERSION: u8 = 3;

/// A place's number and pseudonym.
pub(super) type PlaceId = (u32, Pseudonym);

fn signed_bytes(event_id: EventId, (number, pseudonym): PlaceId) -> Vec<u8> {
    let (version, event) = ([CREDENTIAL_VERSION], event_id.0.as_bytes());
    [&version[..], event, &number.to_be_bytes(), &pseudonym].concat()
}

pub(super) fn issue(signer: &TicketSigner, event_id: EventId, place: PlaceId) -> String {
    let mut bytes = signed_bytes(event_id, place);
    bytes.extend_from_slice(&signer.sign(&bytes));
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Returns `not_found` for a forged credential, as for one whose key was withdrawn: either way it stands for no place.
pub(super) fn verify(
    signer: &TicketSigner,
    event_id: EventId,
    text: &str,
) -> Result<PlaceId, Failure> {
    let verified = || {
        let bytes = URL_SAFE_NO_PAD.decode(text.trim()).ok()?;
        let (number, rest) = bytes.get(1 + 16..)?.split_first_chunk()?;
        let (pseudonym, signature) = rest.split_first_chunk()?;
        let place = (u32::from_be_bytes(*number), *pseudonym);
        let body = signed_bytes(event_id, place);
        (bytes.starts_with(&body) && signer.is_signed(&body, signature)).then_some(place)
    };
    verified().ok_or_else(|| Failure::not_found("the credential is not for a place of this event"))
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_credential_is_valid_only_unaltered_and_for_its_event_and_grid() {
        let (signer, event_id) = (TicketSigner::new(&[7; 32]), EventId(Uuid::from_u128(1)));
        let place = (70_000, Pseudonym::default());
        let text = issue(&signer, event_id, place);
        assert_eq!(verify(&signer, event_id, &text), Ok(place));
        assert!(verify(&signer, EventId(Uuid::max()), &text).is_err());
        assert!(verify(&TicketSigner::new(&[8; 32]), event_id, &text).is_err());
        let bytes = URL_SAFE_NO_PAD.decode(&text).expect("own text");
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            for forged in [&changed[..], &bytes[..at]] {
                let forged = URL_SAFE_NO_PAD.encode(forged);
                assert!(verify(&signer, event_id, &forged).is_err(), "byte {at}");
            }
        }
    }
}
