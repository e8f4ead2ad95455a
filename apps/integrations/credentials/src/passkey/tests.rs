//! Passkey registration and login, with a fake authenticator and recorded samples.

use coset::cbor::Value;
use coset::iana::{Algorithm, EllipticCurve};
use coset::{CborSerializable, CoseKeyBuilder};

use super::*;
use crate::testing::{Authenticator, Created};

const ORIGIN: &str = "https://tickets.example:8443";
const CHALLENGE: &[u8] = b"\xfb\xff a challenge";
const FLAGS_AT: usize = 32;

fn registered(created: &Created) -> Result<Ceremony, PasskeyError> {
    register(
        &created.client_data,
        &created.authenticator_data,
        &created.id,
    )
    .map(|(ceremony, _)| ceremony)
}

fn ceremony() -> Ceremony {
    Ceremony {
        challenge: CHALLENGE.to_vec(),
        origin: ORIGIN.to_owned(),
    }
}

#[test]
fn a_passkey_login_needs_the_registered_key_and_the_signed_data() {
    let device = Authenticator::new();
    let created = device.create(CHALLENGE, ORIGIN);
    assert_eq!(registered(&created), Ok(ceremony()));
    let key = (&created.public_key[..], created.algorithm);
    let assertion = device.get(CHALLENGE, ORIGIN);
    let (client, data) = (&assertion.client_data, &assertion.authenticator_data);
    assert_eq!(
        verify(client, data, &assertion.signature, key),
        Ok(ceremony())
    );

    let wrong = Err(PasskeyError::Signature);
    let stranger = Authenticator::new().get(CHALLENGE, ORIGIN);
    assert_eq!(verify(client, data, &stranger.signature, key), wrong);
    assert_eq!(verify(client, data, &[], key), wrong);
    let later = device.get(b"another challenge", ORIGIN);
    assert_eq!(
        verify(&later.client_data, data, &assertion.signature, key),
        wrong
    );
    let counted = [&data[..data.len() - 1], &[1]].concat();
    assert_eq!(verify(client, &counted, &assertion.signature, key), wrong);
    assert_eq!(
        verify(&created.client_data, data, &assertion.signature, key),
        Err(PasskeyError::OtherCeremony)
    );
}

#[test]
fn each_fault_of_the_client_data_is_named() {
    let good = Authenticator::new().create(CHALLENGE, ORIGIN);
    let text = String::from_utf8(good.client_data.clone()).expect("JSON");
    let padded = format!("false{}", " ".repeat(PART_BYTES_MAX));
    for (from, to, wanted) in [
        (".create", ".get", PasskeyError::OtherCeremony),
        ("false", "true", PasskeyError::Framed),
        (
            "false",
            r#"false,"topOrigin":"https://a.example""#,
            PasskeyError::Framed,
        ),
        ("//tickets", "//www.tickets", PasskeyError::OtherSite),
        ("//tickets", "//ann@tickets", PasskeyError::Malformed),
        (":8443", ":8443/page", PasskeyError::Malformed),
        (
            r#"challenge":""#,
            r#"challenge":"?"#,
            PasskeyError::Malformed,
        ),
        (
            "false",
            r#"false,"origin":"https://a.example""#,
            PasskeyError::Malformed,
        ),
        ("false", &padded, PasskeyError::Malformed),
    ] {
        let mut created = good.clone();
        created.client_data = text.replace(from, to).into_bytes();
        assert_eq!(registered(&created), Err(wanted), "{to}");
    }
    let mut created = good;
    created.client_data = text.replace("crossOrigin", "later").into_bytes();
    assert_eq!(registered(&created), Ok(ceremony()));
}

#[test]
fn each_fault_of_the_authenticator_data_is_named() {
    let good = Authenticator::new().create(CHALLENGE, ORIGIN);
    for (flipped, wanted) in [
        (PRESENT, Err(PasskeyError::Unverified)),
        (VERIFIED, Err(PasskeyError::Unverified)),
        (HAS_CREDENTIAL, Err(PasskeyError::Malformed)),
        (BACKED_UP, Err(PasskeyError::Malformed)),
        (BACKED_UP | MAY_BE_BACKED_UP, Ok(ceremony())),
    ] {
        let mut created = good.clone();
        created.authenticator_data[FLAGS_AT] ^= flipped;
        assert_eq!(registered(&created), wanted, "{flipped:#x}");
    }
    for length in 0..=FLAGS_AT + 5 + AAGUID_BYTES + 2 + good.id.len() {
        let mut created = good.clone();
        created.authenticator_data.truncate(length);
        assert_eq!(
            registered(&created),
            Err(PasskeyError::Malformed),
            "{length}"
        );
    }
    let mut created = good;
    created.id[0] ^= 1;
    assert_eq!(registered(&created), Err(PasskeyError::Malformed));
}

/// Keys and signatures that OpenSSL generated.
#[derive(Deserialize)]
struct Samples {
    client_data: String,
    authenticator_data: String,
    good: Vec<(i32, String, String)>,
    refused: Vec<(i32, String, String)>,
}

fn samples() -> Samples {
    serde_json::from_str(include_str!("samples.json")).expect("JSON")
}

fn bytes(text: &str) -> Vec<u8> {
    URL_SAFE_NO_PAD.decode(text).expect("base64url")
}

#[test]
fn each_algorithm_takes_its_own_keys_and_signatures_of_another_implementation() {
    let samples = samples();
    let (client, data) = (
        samples.client_data.as_bytes(),
        bytes(&samples.authenticator_data),
    );
    let algorithms: Vec<i32> = samples.good.iter().map(|sample| sample.0).collect();
    assert_eq!(algorithms, [ES256, EDDSA, RS256]);
    for (algorithm, key, signature) in &samples.good {
        let (key, mut signature) = (bytes(key), bytes(signature));
        assert_eq!(
            verify(client, &data, &signature, (&key, *algorithm)),
            Ok(ceremony())
        );
        for other in [ES256, EDDSA, RS256, 0]
            .into_iter()
            .filter(|other| other != algorithm)
        {
            assert_eq!(
                verify(client, &data, &signature, (&key, other)),
                Err(PasskeyError::Key)
            );
        }
        signature[20] ^= 1;
        assert_eq!(
            verify(client, &data, &signature, (&key, *algorithm)),
            Err(PasskeyError::Signature)
        );
    }
}

/// The COSE form of a key in DER.
fn cose_key(algorithm: i32, spki: &[u8]) -> Option<Vec<u8>> {
    let info = SubjectPublicKeyInfoRef::try_from(spki).ok()?;
    let key = info.subject_public_key.raw_bytes();
    let parameters: Vec<(i32, Value)> = match algorithm {
        ES256 => {
            let (x, y) = key[1..].split_at(key.len() / 2);
            vec![
                (1, 2.into()),
                (-1, 1.into()),
                (-2, x.into()),
                (-3, y.into()),
            ]
        }
        EDDSA => {
            let curve = if info.algorithm.oid == ED25519_OID {
                6
            } else {
                4
            };
            vec![(1, 1.into()), (-1, curve.into()), (-2, key.into())]
        }
        _ => {
            let key = pkcs1::RsaPublicKeyRef::try_from(key).ok()?;
            let (n, e) = (key.modulus.as_bytes(), key.public_exponent.as_bytes());
            vec![(1, 3.into()), (-1, n.into()), (-2, e.into())]
        }
    };
    let all = parameters.into_iter().chain([(3, algorithm.into())]);
    let map = Value::Map(all.map(|(label, value)| (label.into(), value)).collect());
    map.to_vec().ok()
}

/// Registers a passkey whose authenticator data ends with `tail` after the credential ID.
fn registered_with(tail: &[u8]) -> Result<PublicKey, PasskeyError> {
    let created = Authenticator::new().create(CHALLENGE, ORIGIN);
    let head = &created.authenticator_data[..FLAGS_AT + 5 + AAGUID_BYTES + 2 + created.id.len()];
    register(&created.client_data, &[head, tail].concat(), &created.id).map(|(_, key)| key)
}

#[test]
fn the_key_is_read_from_the_authenticator_data_with_or_without_extensions() {
    for (algorithm, key, _) in samples().good {
        let spki = bytes(&key);
        let cose = cose_key(algorithm, &spki).expect("a key");
        let expected = Ok(PublicKey { spki, algorithm });
        assert_eq!(registered_with(&cose), expected);
        // Chromium requests this extension from security keys.
        let extended = [&cose[..], b"\xa1\x6bcredProtect\x02"].concat();
        assert_eq!(registered_with(&extended), expected);
    }
}

#[test]
fn a_coordinate_may_lack_its_leading_zero() {
    // The point with x = 5.
    let compressed = [&[2][..], &[0; 31], &[5]].concat();
    let key = p256::PublicKey::from_sec1_bytes(&compressed).expect("on the curve");
    let y = crate::push::message::point(&key)[33..].to_vec();
    let cose = CoseKeyBuilder::new_ec2_pub_key(EllipticCurve::P_256, vec![5], y);
    let cose = cose.algorithm(Algorithm::ES256).build().to_vec();
    let read = registered_with(&cose.expect("CBOR")).expect("registered");
    assert_eq!(p256::PublicKey::from_public_key_der(&read.spki), Ok(key));
}

#[test]
fn weak_and_damaged_keys_are_not_registered() {
    for (algorithm, key, what) in samples().refused {
        let spki = bytes(&key);
        assert!(Key::read(&spki, algorithm).is_none(), "{what}");
        if let Some(cose) = cose_key(algorithm, &spki) {
            assert_eq!(registered_with(&cose), Err(PasskeyError::Key), "{what}");
        }
    }
    let endless = |kind: u8| [&[kind][..], &[0x7f; 8]].concat();
    for cbor in [vec![0x81; 3_000], endless(0xbb), endless(0x5b), vec![0xa0]] {
        assert_eq!(registered_with(&cbor), Err(PasskeyError::Key));
        assert_eq!(authenticator_data(&cbor), None);
    }
}
