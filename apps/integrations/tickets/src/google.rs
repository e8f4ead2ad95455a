//! A ticket for Google Wallet: a link that contains the ticket, signed with the operator's service account.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use grid_config::{GooglePassSettings, Reloading};
use serde::Deserialize;
use serde_json::{Value, json};

use super::rsa_key::RsaKey;
use super::{Issuer, PrintedEvent, PrintedTicket, RenderError, TicketFormat};

/// Browsers truncate longer links.
const LINK_BYTES_MAX: usize = 1_800;
/// The length to which names are truncated if the link is too long.
const SHORT_CHARS: usize = 40;
/// The lifetime of an OAuth assertion, in seconds: Google's maximum.
const ASSERTION_S: u64 = 3_600;
const SAVE_URL: &str = "https://pay.google.com/gp/v/save/";

pub(super) struct GooglePass;

/// The operator's service account.
#[derive(Debug)]
pub(super) struct GoogleIssuer {
    issuer: String,
    organisation: String,
    mail: String,
    key: RsaKey,
    /// The OAuth token endpoint. Without it, Google's API is never called.
    token_url: Option<String>,
    api_url: String,
}

/// The request that creates or updates an event's class at Google, so that saved tickets stay current.
#[derive(Clone)]
pub struct GoogleClass {
    pub api_url: String,
    /// The endpoint that exchanges the assertion for a token.
    pub token_url: String,
    /// The OAuth assertion, signed with the service account's key.
    pub assertion: String,
    /// The `EventTicketClass`, with its `id`.
    pub class: Value,
}

/// Without the assertion.
impl std::fmt::Debug for GoogleClass {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GoogleClass({})", self.class["id"])
    }
}

#[derive(Deserialize)]
struct Account {
    client_email: String,
    private_key: String,
    token_uri: Option<String>,
}

impl GoogleIssuer {
    pub(super) fn follow(settings: &GooglePassSettings) -> Result<Reloading<Self>, String> {
        let settings = settings.clone();
        Reloading::new(vec![settings.account_file.clone()], move || {
            Self::new(&settings)
        })
    }

    fn new(settings: &GooglePassSettings) -> Result<Self, String> {
        let path = &settings.account_file;
        let wrong = |why: String| format!("{}: {why}", path.display());
        let text = std::fs::read_to_string(path).map_err(|error| wrong(error.to_string()))?;
        let account: Account = serde_json::from_str(&text)
            .map_err(|error| wrong(format!("no key of a service account: {error}")))?;
        Ok(Self {
            issuer: settings.issuer.clone(),
            organisation: settings.organisation.clone(),
            mail: account.client_email,
            key: RsaKey::read(&account.private_key).map_err(wrong)?,
            token_url: account.token_uri,
            api_url: settings.api_url.clone(),
        })
    }

    fn class_id(&self, event: &PrintedEvent) -> String {
        format!("{}.{}", self.issuer, event.event_id)
    }

    /// An event's `EventTicketClass`, with names truncated to `chars_max`.
    fn class(&self, event: &PrintedEvent, issuer: &Issuer, chars_max: usize) -> Value {
        let short = |text: &str| text.chars().take(chars_max).collect::<String>();
        let mut class = json!({
            "id": self.class_id(event),
            "issuerName": self.organisation,
            "reviewStatus": "UNDER_REVIEW",
            "eventName": localized(&short(&event.name)),
            "dateTime": {"start": event.starts_at(issuer).strftime("%Y-%m-%dT%H:%M:%S%:z").to_string()},
        });
        if !event.place.is_empty() {
            let place = localized(&short(&event.place));
            class["venue"] = json!({"name": place, "address": place});
        }
        class
    }

    fn sign(&self, claims: &Value) -> Result<String, RenderError> {
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let header = json!({"alg": "RS256", "typ": "JWT"});
        let signed = format!("{}.{}", part(&header), part(claims));
        let signature = URL_SAFE_NO_PAD.encode(self.key.sign(signed.as_bytes())?);
        Ok(format!("{signed}.{signature}"))
    }

    pub(super) fn class_for_google(
        &self,
        event: &PrintedEvent,
        issuer: &Issuer,
        now_s: u64,
    ) -> Result<Option<GoogleClass>, RenderError> {
        let Some(token_url) = &self.token_url else {
            return Ok(None);
        };
        let assertion = self.sign(&json!({
            "iss": self.mail,
            "aud": token_url,
            "scope": "https://www.googleapis.com/auth/wallet_object.issuer",
            "iat": now_s,
            "exp": now_s + ASSERTION_S,
        }))?;
        Ok(Some(GoogleClass {
            api_url: self.api_url.clone(),
            token_url: token_url.clone(),
            assertion,
            class: self.class(event, issuer, usize::MAX),
        }))
    }

    /// The link that adds a ticket to the wallet.
    fn link(&self, object: &Value, classes: &[Value]) -> Result<String, RenderError> {
        let claims = json!({
            "iss": self.mail,
            "aud": "google",
            "typ": "savetowallet",
            "iat": jiff::Timestamp::now().as_second(),
            "origins": [],
            "payload": {"eventTicketClasses": classes, "eventTicketObjects": [object]},
        });
        Ok(format!("{SAVE_URL}{}", self.sign(&claims)?))
    }
}

fn localized(text: &str) -> Value {
    localized_in("en", text)
}

fn localized_in(language: &str, text: &str) -> Value {
    json!({"defaultValue": {"language": language, "value": text}})
}

impl TicketFormat for GooglePass {
    fn name(&self) -> &'static str {
        "google-wallet"
    }

    fn media_type(&self) -> &'static str {
        "text/uri-list"
    }

    fn is_offered(&self, issuer: &Issuer) -> bool {
        issuer.google.is_some()
    }

    fn write(&self, ticket: &PrintedTicket, issuer: &Issuer) -> Result<Vec<u8>, RenderError> {
        let not_configured = || RenderError("there is no account with Google".to_owned());
        let account = issuer.google.as_ref().ok_or_else(not_configured)?.get();
        let event = &ticket.event;
        let mut object = json!({
            "id": format!("{}.{}", account.issuer, ticket.ticket_id),
            "classId": account.class_id(event),
            "state": "ACTIVE",
            "ticketNumber": ticket.ticket_id,
            "seatInfo": {"seat": localized_in(ticket.language.tag, &ticket.seat)},
            "barcode": {"type": "QR_CODE", "value": ticket.code},
        });
        if let Some(holder) = &ticket.holder {
            object["ticketHolderName"] = holder.as_str().into();
        }
        if let Some(group) = &ticket.group {
            object["ticketType"] = localized(group);
        }
        if ticket.is_known_to_google {
            return account.link(&object, &[]).map(String::into_bytes);
        }
        let link = account.link(&object, &[account.class(event, issuer, usize::MAX)])?;
        if link.len() <= LINK_BYTES_MAX {
            return Ok(link.into_bytes());
        }
        let short = account.class(event, issuer, SHORT_CHARS);
        account.link(&object, &[short]).map(String::into_bytes)
    }
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::{Algorithm, DecodingKey, Validation, decode};

    use super::super::fixtures::{openssl, ticket};
    use super::*;

    #[test]
    fn google_gets_the_ticket_signed_by_the_operators_account() {
        let folder = tempfile::tempdir().expect("temporary");
        let path = |name: &str| folder.path().join(name).display().to_string();
        let (key, public) = (path("key.pem"), path("public.pem"));
        if !openssl(&format!(
            "genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out {key}"
        )) {
            return;
        }
        assert!(openssl(&format!("pkey -in {key} -pubout -out {public}")));
        let private_key = std::fs::read_to_string(&key).expect("written");
        let account = json!({"client_email": "tickets@house.example", "private_key": private_key, "type": "service_account"});
        std::fs::write(path("account.json"), account.to_string()).expect("written");
        let settings = GooglePassSettings {
            issuer: "3388".to_owned(),
            organisation: "The House".to_owned(),
            account_file: path("account.json").into(),
            api_url: "http://127.0.0.1:1".to_owned(),
        };
        let issuer = Issuer {
            google: Some(GoogleIssuer::follow(&settings).expect("an account")),
            ..Issuer::default()
        };
        let link = GooglePass.write(&ticket("Jazz"), &issuer).expect("written");
        let link = String::from_utf8(link).expect("text");
        let token = link.strip_prefix(SAVE_URL).expect("Google's address");
        let public = std::fs::read(public).expect("written");
        let public = DecodingKey::from_rsa_pem(&public).expect("a key");
        let mut validation = Validation::new(Algorithm::RS256);
        validation.set_audience(&["google"]);
        validation.set_required_spec_claims(&["iss", "aud"]);
        let claims = decode::<Value>(token, &public, &validation)
            .expect("signed")
            .claims;
        assert_eq!(claims["iss"], "tickets@house.example");
        let object = &claims["payload"]["eventTicketObjects"][0];
        assert_eq!(object["barcode"]["value"], ticket("").code);
        assert_eq!(
            object["classId"],
            claims["payload"]["eventTicketClasses"][0]["id"]
        );
        // Once Google knows the event, the link is short whatever that is called.
        let mut long = ticket(&"A very long name ".repeat(18));
        long.is_known_to_google = true;
        let link = GooglePass.write(&long, &issuer).expect("written");
        assert!(link.len() <= LINK_BYTES_MAX, "{}", link.len());
        let class = issuer.google_class(&long.event, 0).expect("signed");
        assert!(class.is_none(), "the account has no token endpoint");

        let rotated = account.to_string().replace("tickets@", "rotated@");
        std::fs::write(&settings.account_file, rotated).expect("written");
        let google = issuer.google.as_ref().expect("configured").get();
        assert_eq!(google.mail, "rotated@house.example");
    }
}
