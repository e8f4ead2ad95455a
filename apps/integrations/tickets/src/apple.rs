//! A ticket for Apple Wallet: a zipped package with its description, signed with the operator's certificate (PKCS #7, detached).

use std::io::{Cursor, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cms::cert::{CertificateChoices, IssuerAndSerialNumber};
use cms::content_info::{CmsVersion, ContentInfo};
use cms::signed_data::{
    EncapsulatedContentInfo, SignedData, SignerIdentifier, SignerInfo, SignerInfos,
};
use grid_config::{ApplePassSettings, KeyRing, Reloading};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256, digest};
use ring::hmac;
use serde_json::{Map, Value, json};
use uuid::Uuid;
use x509_cert::Certificate;
use x509_cert::attr::Attribute;
use x509_cert::der::asn1::{Any, ObjectIdentifier, OctetString, SetOfVec, UtcTime};
use x509_cert::der::{self, DecodePem, Encode, Tagged};
use x509_cert::spki::AlgorithmIdentifierOwned;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::rsa_key::RsaKey;
use super::{Issuer, PrintedTicket, RenderError, TicketFormat};

const DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.1");
const SIGNED_DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.2");
const CONTENT_TYPE: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.3");
const MESSAGE_DIGEST: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.4");
const SIGNING_TIME: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.5");
const RSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");
const SHA_256: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.2.1");

const ICONS: [(&str, &[u8]); 2] = [
    ("icon.png", include_bytes!("icon.png")),
    ("icon@2x.png", include_bytes!("icon@2x.png")),
];

/// The length of a pass's authentication token. Apple requires at least 16 characters.
const TOKEN_BYTES: usize = 24;

pub(super) struct ApplePass;

/// The web service from which phones fetch updated passes, and the key that authenticates them.
#[derive(Clone, Debug)]
pub struct PassService {
    url: String,
    keys: KeyRing,
}

impl PassService {
    /// `url` must start with `https://`.
    #[must_use]
    pub fn new(url: String, master_key: &KeyRing) -> Self {
        Self {
            url,
            keys: master_key.clone(),
        }
    }

    /// A pass's authentication token.
    fn token(&self, serial: &str) -> String {
        Self::token_with(self.keys.signing(), serial)
    }

    fn token_with(key: &[u8; 32], serial: &str) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA256, key);
        let tag = hmac::sign(&key, format!("saved pass {serial}").as_bytes());
        URL_SAFE_NO_PAD.encode(&tag.as_ref()[..TOKEN_BYTES])
    }
}

/// The settings for the push notification that makes phones update their passes.
#[derive(Clone)]
pub struct ApplePush {
    pub url: String,
    /// The pass type.
    pub topic: String,
    /// The client certificate and its key, in PEM.
    pub identity: (Vec<u8>, Vec<u8>),
}

/// Without the key.
impl std::fmt::Debug for ApplePush {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ApplePush({}, {})", self.url, self.topic)
    }
}

/// A pass's serial number, which identifies its ticket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Serial {
    pub event_id: Uuid,
    pub ticket_id: Uuid,
    pub seat_label: String,
}

impl std::fmt::Display for Serial {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut bytes = self.event_id.as_bytes().to_vec();
        bytes.extend_from_slice(self.ticket_id.as_bytes());
        bytes.extend_from_slice(self.seat_label.as_bytes());
        f.write_str(&URL_SAFE_NO_PAD.encode(bytes))
    }
}

impl Serial {
    /// Parses a serial number; `None` if it is malformed.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (ids, seat) = bytes.split_at_checked(32)?;
        Some(Self {
            event_id: Uuid::from_slice(&ids[..16]).ok()?,
            ticket_id: Uuid::from_slice(&ids[16..]).ok()?,
            seat_label: std::str::from_utf8(seat).ok()?.to_owned(),
        })
    }
}

/// The operator's pass type, with its certificates.
#[derive(Debug)]
pub(super) struct AppleIssuer {
    settings: ApplePassSettings,
    service: Option<PassService>,
    identity: (Vec<u8>, Vec<u8>),
    certificate: Certificate,
    intermediate: Certificate,
    key: RsaKey,
}

impl AppleIssuer {
    pub(super) fn follow(
        settings: &ApplePassSettings,
        service: Option<PassService>,
    ) -> Result<Reloading<Self>, String> {
        let files = vec![
            settings.key_file.clone(),
            settings.certificate_file.clone(),
            settings.intermediate_file.clone(),
        ];
        let settings = settings.clone();
        let has_loaded = AtomicBool::new(false);
        Reloading::new(files, move || -> Result<Self, String> {
            let issuer = Self::new(&settings, service.clone())?;
            let is_reload = has_loaded.swap(true, Ordering::Relaxed);
            let certified = &issuer.certificate.tbs_certificate.subject_public_key_info;
            if certified.subject_public_key.raw_bytes() != issuer.key.public() {
                let error = format!(
                    "{} is not the key of {}",
                    settings.key_file.display(),
                    settings.certificate_file.display()
                );
                if is_reload {
                    return Err(error);
                }
                // Passes are no reason to keep a gateway from starting.
                tracing::error!(%error, "phones will reject the passes: correct the files");
            }
            Ok(issuer)
        })
    }

    fn new(settings: &ApplePassSettings, service: Option<PassService>) -> Result<Self, String> {
        let read = |path: &std::path::PathBuf| {
            let text = std::fs::read_to_string(path);
            text.map_err(|error| format!("{}: {error}", path.display()))
        };
        let certificate = |path: &std::path::PathBuf| {
            // Keychain exports have text before the certificate.
            let text = read(path)?;
            let begin = text.find("-----BEGIN CERTIFICATE-----").unwrap_or(0);
            Certificate::from_pem(&text[begin..])
                .map_err(|error| format!("{}: no certificate in PEM: {error}", path.display()))
        };
        let key = RsaKey::read(&read(&settings.key_file)?)
            .map_err(|why| format!("{}: {why}", settings.key_file.display()))?;
        let own = certificate(&settings.certificate_file)?;
        let intermediate = certificate(&settings.intermediate_file)?;
        if own.tbs_certificate.issuer != intermediate.tbs_certificate.subject {
            tracing::warn!(
                file = %settings.intermediate_file.display(),
                "this Apple certificate did not sign the operator's pass certificate: phones will reject the passes"
            );
        }
        Ok(Self {
            certificate: own,
            intermediate,
            key,
            identity: (
                read(&settings.certificate_file)?.into_bytes(),
                read(&settings.key_file)?.into_bytes(),
            ),
            service,
            settings: settings.clone(),
        })
    }

    pub(super) fn push(&self) -> Option<ApplePush> {
        self.service.as_ref().map(|_| ApplePush {
            url: self.settings.push_url.clone(),
            topic: self.settings.pass_type.clone(),
            identity: self.identity.clone(),
        })
    }

    pub(super) fn is_known(&self, pass_type: &str, serial: &str, token: &str) -> bool {
        let digest = |text: &str| digest(&SHA256, text.as_bytes());
        let token_matches = |service: &PassService| {
            service.keys.accepted().any(|key| {
                digest(&PassService::token_with(key, serial)).as_ref() == digest(token).as_ref()
            })
        };
        pass_type == self.settings.pass_type && self.service.as_ref().is_some_and(token_matches)
    }

    /// A detached signature of some bytes, as CMS has it.
    fn sign(&self, bytes: &[u8]) -> der::Result<Result<Vec<u8>, RenderError>> {
        let attribute = |oid, value| {
            let values = SetOfVec::try_from(vec![value])?;
            der::Result::Ok(Attribute { oid, values })
        };
        let now_s = u64::try_from(jiff::Timestamp::now().as_second()).unwrap_or_default();
        let now = UtcTime::from_unix_duration(Duration::from_secs(now_s))?;
        let digested = OctetString::new(digest(&SHA256, bytes).as_ref())?;
        let signed_attrs = SetOfVec::try_from(vec![
            attribute(CONTENT_TYPE, Any::encode_from(&DATA)?)?,
            attribute(SIGNING_TIME, Any::encode_from(&now)?)?,
            attribute(MESSAGE_DIGEST, Any::encode_from(&digested)?)?,
        ])?;
        let signature = match self.key.sign(&signed_attrs.to_der()?) {
            Ok(signature) => signature,
            Err(error) => return Ok(Err(error)),
        };
        let algorithm = |oid, parameters| AlgorithmIdentifierOwned { oid, parameters };
        let certificate_fields = &self.certificate.tbs_certificate;
        let signer = SignerInfo {
            version: CmsVersion::V1,
            sid: SignerIdentifier::IssuerAndSerialNumber(IssuerAndSerialNumber {
                issuer: certificate_fields.issuer.clone(),
                serial_number: certificate_fields.serial_number.clone(),
            }),
            digest_alg: algorithm(SHA_256, None),
            signed_attrs: Some(signed_attrs),
            signature_algorithm: algorithm(RSA, Some(Any::null())),
            signature: OctetString::new(signature)?,
            unsigned_attrs: None,
        };
        let mut certificates = vec![self.certificate.clone(), self.intermediate.clone()];
        certificates.dedup();
        let certificates = certificates
            .into_iter()
            .map(CertificateChoices::Certificate);
        let certificates: Vec<_> = certificates.collect();
        let data = SignedData {
            version: CmsVersion::V1,
            digest_algorithms: SetOfVec::try_from(vec![algorithm(SHA_256, None)])?,
            encap_content_info: EncapsulatedContentInfo {
                econtent_type: DATA,
                econtent: None,
            },
            certificates: Some(certificates.try_into()?),
            crls: None,
            signer_infos: SignerInfos::try_from(vec![signer])?,
        };
        let content = Any::encode_from(&data)?;
        debug_assert_eq!(content.tag(), der::Tag::Sequence);
        let content_type = SIGNED_DATA;
        let info = ContentInfo {
            content_type,
            content,
        };
        info.to_der().map(Ok)
    }

    fn pass_json(&self, ticket: &PrintedTicket, issuer: &Issuer) -> Value {
        let field = |key: &str, label: &str, value: &str| json!({"key": key, "label": label, "value": value});
        let (event, labels) = (&ticket.event, &ticket.language.labels);
        let at = event
            .starts_at(issuer)
            .strftime("%Y-%m-%dT%H:%M:%S%:z")
            .to_string();
        let date = json!({
            "key": "date", "label": labels.date, "value": at,
            "dateStyle": "PKDateStyleMedium", "timeStyle": "PKDateStyleShort",
            // Otherwise a phone in another time zone shows its local time.
            "ignoresTimeZone": true,
        });
        let mut auxiliary = Vec::new();
        if !event.place.is_empty() {
            auxiliary.push(field("place", labels.venue, &event.place));
        }
        if let Some(holder) = &ticket.holder {
            auxiliary.push(field("holder", labels.holder, holder));
        }
        if let Some(group) = &ticket.group {
            auxiliary.push(field("group", labels.group, group));
        }
        let serial = Serial {
            event_id: event.event_id,
            ticket_id: ticket.ticket_id,
            seat_label: ticket.seat_label.clone(),
        };
        let serial = serial.to_string();
        let mut pass = json!({
            "formatVersion": 1,
            "passTypeIdentifier": self.settings.pass_type,
            "teamIdentifier": self.settings.team,
            "organizationName": self.settings.organisation,
            "serialNumber": serial,
            "description": format!("{}: {}", labels.ticket, event.name),
            "logoText": self.settings.organisation,
            "relevantDate": at,
            "barcodes": [{
                "format": "PKBarcodeFormatQR", "message": ticket.code, "messageEncoding": "iso-8859-1",
            }],
            "eventTicket": {
                "primaryFields": [field("event", labels.event, &event.name)],
                "secondaryFields": [date, field("seat", labels.seat, &ticket.seat)],
                "auxiliaryFields": auxiliary,
                "backFields": [field("price", labels.price, &ticket.language.money(&ticket.price))],
            },
        });
        if let Some(service) = &self.service {
            pass["webServiceURL"] = service.url.as_str().into();
            pass["authenticationToken"] = service.token(&serial).into();
        }
        if event.is_cancelled {
            pass["voided"] = true.into();
        }
        pass
    }
}

impl TicketFormat for ApplePass {
    fn name(&self) -> &'static str {
        "pkpass"
    }

    fn media_type(&self) -> &'static str {
        "application/vnd.apple.pkpass"
    }

    fn is_offered(&self, issuer: &Issuer) -> bool {
        issuer.apple.is_some()
    }

    fn write(&self, ticket: &PrintedTicket, issuer: &Issuer) -> Result<Vec<u8>, RenderError> {
        let not_configured = || RenderError("there is no account with Apple".to_owned());
        let apple = issuer.apple.as_ref().ok_or_else(not_configured)?.get();
        let unwritable = |error: &dyn std::fmt::Display| RenderError(error.to_string());
        let pass = apple.pass_json(ticket, issuer).to_string();
        let mut files = vec![("pass.json", pass.as_bytes())];
        files.extend(ICONS);
        let manifest: Map<String, Value> = files
            .iter()
            .map(|(name, bytes)| {
                let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes);
                ((*name).to_owned(), hex::encode(hash).into())
            })
            .collect();
        let manifest = Value::Object(manifest).to_string();
        let signature = apple.sign(manifest.as_bytes());
        let signature = signature.map_err(|error| unwritable(&error))??;
        files.push(("manifest.json", manifest.as_bytes()));
        files.push(("signature", &signature));
        let mut package = ZipWriter::new(Cursor::new(Vec::new()));
        let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
        for (name, bytes) in files {
            let begun = package.start_file(name, options);
            begun.map_err(|error| unwritable(&error))?;
            package
                .write_all(bytes)
                .map_err(|error| unwritable(&error))?;
        }
        let package = package.finish().map_err(|error| unwritable(&error))?;
        Ok(package.into_inner())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::super::fixtures::{openssl, ticket};
    use super::*;

    #[test]
    fn a_pass_has_a_signature_that_others_can_check() {
        let folder = tempfile::tempdir().expect("temporary");
        let path = |name: &str| folder.path().join(name).display().to_string();
        let key = |name: &str| {
            format!(
                "-newkey rsa:2048 -nodes -keyout {} -out {}",
                path(&format!("{name}.key")),
                path(&format!("{name}.pem"))
            )
        };
        if !openssl(&format!("req -x509 -days 9 -subj /CN=WWDR {}", key("ca"))) {
            return;
        }
        let (ca, ca_key) = (path("ca.pem"), path("ca.key"));
        assert!(openssl(&format!(
            "req -x509 -days 9 -subj /CN=House -CA {ca} -CAkey {ca_key} {}",
            key("house")
        )));
        let settings = ApplePassSettings {
            pass_type: "pass.example.tickets".to_owned(),
            team: "A1B2C3D4E5".to_owned(),
            organisation: "The House".to_owned(),
            certificate_file: path("house.pem").into(),
            key_file: path("house.key").into(),
            intermediate_file: ca.clone().into(),
            push_url: "http://127.0.0.1:1".to_owned(),
        };
        let service =
            PassService::new("https://tickets.example/passes".to_owned(), &[7; 32].into());
        let issuer = Issuer {
            apple: Some(AppleIssuer::follow(&settings, Some(service)).expect("certificates")),
            ..Issuer::default()
        };
        let identity = || issuer.apple_push().expect("a web service").identity;
        let first = identity();
        std::fs::copy(&ca_key, &settings.key_file).expect("copied");
        assert_eq!(identity(), first, "a key waits for its certificate");
        assert!(openssl(&format!(
            "req -x509 -days 9 -subj /CN=House -CA {ca} -CAkey {ca_key} {}",
            key("house")
        )));
        assert_ne!(identity(), first, "the renewed files are used");
        let pass = ApplePass
            .write(&ticket("Ночь <джаза>"), &issuer)
            .expect("written");
        let mut package = zip::ZipArchive::new(Cursor::new(pass)).expect("a package");
        let mut file = |name: &str| {
            let mut bytes = Vec::new();
            let mut found = package.by_name(name).expect("in it");
            found.read_to_end(&mut bytes).expect("whole");
            std::fs::write(path(name), &bytes).expect("written");
            bytes
        };
        let described: Value = serde_json::from_slice(&file("pass.json")).expect("JSON");
        assert_eq!(described["barcodes"][0]["message"], ticket("").code);
        let text = |name: &str| described[name].as_str().expect("a text").to_owned();
        let serial = text("serialNumber");
        let read = Serial::read(&serial).expect("as written");
        assert_eq!(
            (read.ticket_id, read.seat_label),
            (Uuid::from_u128(1), ticket("").seat_label)
        );
        let token = text("authenticationToken");
        assert!(issuer.is_pass_token(&settings.pass_type, &serial, &token));
        for (pass_type, serial, token) in [
            ("pass.example.other", serial.as_str(), token.as_str()),
            (&settings.pass_type, "other", &token),
            (&settings.pass_type, &serial, "other"),
        ] {
            assert!(!issuer.is_pass_token(pass_type, serial, token));
        }
        let manifest: Value = serde_json::from_slice(&file("manifest.json")).expect("JSON");
        assert_eq!(manifest.as_object().map(Map::len), Some(3));
        file("signature");
        let (manifest, signature) = (path("manifest.json"), path("signature"));
        let check = format!(
            "smime -verify -purpose any -inform DER -in {signature} -content {manifest} -CAfile {ca} -out {}",
            path("out")
        );
        assert!(openssl(&check), "OpenSSL verifies the signature");
        std::fs::write(&manifest, "{}").expect("written");
        assert!(
            !openssl(&check),
            "the signature does not match another manifest"
        );
    }
}
