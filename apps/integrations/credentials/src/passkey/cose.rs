//! Reads the CBOR parts of a registration: the attestation object, and the COSE key (RFC 9052) in it.

use coset::cbor::Value;
use coset::cbor::de::from_reader_with_recursion_limit;
use coset::iana::{
    self, Ec2KeyParameter, EllipticCurve, EnumI64, OkpKeyParameter, RsaKeyParameter,
};
use coset::{Algorithm, AsCborValue, CoseKey, KeyType, Label};
use pkcs1::{RsaPublicKey, UintRef};
use spki::der::Encode;
use spki::der::asn1::{AnyRef, BitStringRef};
use spki::{AlgorithmIdentifierRef, EncodePublicKey, ObjectIdentifier, SubjectPublicKeyInfoRef};

use super::{ED25519_OID, EDDSA, ES256, PublicKey, RS256, RSA_OID};

/// Leaves room for a certificate chain, which some authenticators send although none was requested.
const ATTESTATION_BYTES_MAX: usize = 16 << 10;
/// The deepest structure is a list of certificates, three levels down.
const NESTING_MAX: usize = 8;
const P256_COORDINATE_BYTES: usize = 32;
/// The first byte of an uncompressed point in SEC 1.
const UNCOMPRESSED: u8 = 4;

/// Reads one CBOR item, and ignores the bytes after it.
fn first_item(bytes: &[u8]) -> Option<Value> {
    from_reader_with_recursion_limit(bytes, NESTING_MAX).ok()
}

/// The authenticator data in an `attestationObject`. Returns `None` if the object is invalid or too large.
pub fn authenticator_data(attestation_object: &[u8]) -> Option<Vec<u8>> {
    if attestation_object.len() > ATTESTATION_BYTES_MAX {
        return None;
    }
    let mut fields = first_item(attestation_object)?.into_map().ok()?.into_iter();
    let (_, data) = fields.find(|(name, _)| name.as_text() == Some("authData"))?;
    data.into_bytes().ok()
}

/// Converts the COSE key at the start of `bytes`. Returns `None` for an invalid key or an unsupported algorithm.
pub(super) fn public_key(bytes: &[u8]) -> Option<PublicKey> {
    let key = CoseKey::from_cbor_value(first_item(bytes)?).ok()?;
    let (KeyType::Assigned(kind), Some(Algorithm::Assigned(algorithm))) = (&key.kty, &key.alg)
    else {
        return None;
    };
    let (algorithm, spki) = match (kind, algorithm) {
        (iana::KeyType::EC2, iana::Algorithm::ES256) => (ES256, p256_key(&key)?),
        (iana::KeyType::OKP, iana::Algorithm::EdDSA) => (EDDSA, ed25519_key(&key)?),
        (iana::KeyType::RSA, iana::Algorithm::RS256) => (RS256, rsa_key(&key)?),
        _ => return None,
    };
    Some(PublicKey { spki, algorithm })
}

fn parameter(key: &CoseKey, label: impl EnumI64 + Copy) -> Option<&Value> {
    let label = Label::Int(label.to_i64());
    let mut parameters = key.params.iter();
    parameters.find_map(|(name, value)| (*name == label).then_some(value))
}

fn p256_key(key: &CoseKey) -> Option<Vec<u8>> {
    if *parameter(key, Ec2KeyParameter::Crv)? != Value::from(EllipticCurve::P_256.to_i64()) {
        return None;
    }
    let mut point = vec![UNCOMPRESSED];
    for label in [Ec2KeyParameter::X, Ec2KeyParameter::Y] {
        let coordinate = parameter(key, label)?.as_bytes()?;
        // An authenticator that encodes coordinates as integers drops their leading zeros.
        let zeros = P256_COORDINATE_BYTES.checked_sub(coordinate.len())?;
        point.extend(std::iter::repeat_n(0, zeros));
        point.extend(coordinate);
    }
    let key = p256::PublicKey::from_sec1_bytes(&point).ok()?;
    Some(key.to_public_key_der().ok()?.into_vec())
}

fn ed25519_key(key: &CoseKey) -> Option<Vec<u8>> {
    if *parameter(key, OkpKeyParameter::Crv)? != Value::from(EllipticCurve::Ed25519.to_i64()) {
        return None;
    }
    let point = parameter(key, OkpKeyParameter::X)?.as_bytes()?;
    key_info(ED25519_OID, None, point)
}

fn rsa_key(key: &CoseKey) -> Option<Vec<u8>> {
    let number = |label: RsaKeyParameter| UintRef::new(parameter(key, label)?.as_bytes()?).ok();
    let key = RsaPublicKey {
        modulus: number(RsaKeyParameter::N)?,
        public_exponent: number(RsaKeyParameter::E)?,
    };
    key_info(RSA_OID, Some(AnyRef::NULL), &key.to_der().ok()?)
}

fn key_info(oid: ObjectIdentifier, parameters: Option<AnyRef<'_>>, key: &[u8]) -> Option<Vec<u8>> {
    let info = SubjectPublicKeyInfoRef {
        algorithm: AlgorithmIdentifierRef { oid, parameters },
        subject_public_key: BitStringRef::from_bytes(key).ok()?,
    };
    info.to_der().ok()
}
