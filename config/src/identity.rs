//! A gateway's authentication settings: the section `[gateway.identity]`.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Every account stores the version that it has accepted.
const CONSENT_VERSION_BYTES_MAX: usize = 60;
/// The placeholder for the number in `phone_mail`.
const PHONE: &str = "{phone}";
/// The push services of Chrome, Chromium, Firefox, Safari and Edge.
const PUSH_SERVICES: [&str; 5] = [
    "https://fcm.googleapis.com",
    "https://jmt17.google.com",
    "https://updates.push.services.mozilla.com",
    "https://*.push.apple.com",
    "https://*.notify.windows.com",
];
/// Bounds how long a revocation must be kept.
const TOKEN_LIFE_S_MAX: u64 = 30 * 24 * 3_600;
/// A larger clock skew is a fault to fix, not to tolerate.
const LEEWAY_S_MAX: u64 = 300;
/// The placeholder for the tenant ID in an issuer, as Entra ID writes it.
pub const TENANT: &str = "{tenantid}";
/// The parameters of an authorization request that the pages set themselves.
const RESERVED_PARAMETERS: [&str; 9] = [
    "client_id",
    "code_challenge",
    "code_challenge_method",
    "nonce",
    "redirect_uri",
    "response_mode",
    "response_type",
    "scope",
    "state",
];

/// How a gateway authenticates callers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum IdentityMode {
    /// Callers name themselves. The gateway listens on loopback only.
    #[default]
    Trusted,
    /// Callers present a signed token.
    Token,
}

/// A signature algorithm for tokens. No others can be configured, in particular not `none` or shared secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenAlgorithm {
    /// RSA with SHA-256.
    RS256,
    /// ECDSA on P-256 with SHA-256.
    ES256,
    /// Ed25519.
    #[serde(rename = "EdDSA")]
    EdDsa,
}

/// Which of the provider's tokens the pages send to the gateway.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginToken {
    /// The access token. Its `aud` is the setting `audience`.
    #[default]
    AccessToken,
    /// The ID token. Its `aud` is the `login_client`. For providers whose access tokens work only with their own APIs.
    IdToken,
}

/// A role that can be given to all users of the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DefaultRole {
    /// Bids and buys.
    Bidder,
    /// Offers auctions and events of their own.
    Host,
}

/// A role for which the operator can require a second factor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProtectedRole {
    /// The roles `manager` and `admin`.
    Manager,
    /// The role `host`.
    Host,
    /// The role `cashier`.
    Cashier,
    /// The role `steward`.
    Steward,
    /// Users who are named as staff of an event, a sale or a desk. Their tokens have no role for this.
    Staff,
}

/// How callers are authenticated, and which of their claims are trusted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct IdentitySettings {
    /// Default `trusted`.
    pub mode: IdentityMode,
    /// The provider's exact issuer, the claim `iss`. Needs `jwks_url` or `jwks_file`. Default none: only tokens of the
    /// grid's own key are accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// The IDs of the accepted tenants, if the issuer contains `{tenantid}`. Default none.
    pub tenants: Vec<String>,
    /// The required audience of tokens, the claim `aud`. Empty for a provider that issues none: see `client`. Default `spacegrid`.
    pub audience: String,
    /// The client whose roles apply besides the realm's: `resource_access.<client>.roles`. Default none: the client
    /// named like the audience. With an empty `audience`, this must list the `client_id` or `azp` of each access token;
    /// separate several with spaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// The claim with a user's roles, such as `https://shop.example/roles`. Keycloak's role claims apply too. Default
    /// `roles`.
    pub roles_claim: String,
    /// The roles of every user with a token from the provider. Default none.
    pub default_roles: Vec<DefaultRole>,
    /// The client ID with which the gateway's pages log in at the provider, as a public client (authorization code flow
    /// with PKCE). Default none: the pages offer no login at the provider.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub login_client: Option<String>,
    /// The scopes that the pages request, separated by spaces. Default `openid`.
    pub login_scope: String,
    /// The provider's URL for logins, if it differs from the issuer. The discovery document is at
    /// `/.well-known/openid-configuration` below it. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub login_url: Option<String>,
    /// Extra parameters of the pages' authorization request, such as the `audience` that Auth0 needs. Default none.
    pub login_parameters: BTreeMap<String, String>,
    /// Which of the provider's tokens is sent to the gateway. Default `access_token`.
    pub login_token: LoginToken,
    /// A file with the secret of the `login_client`, for providers that require one. The gateway then fetches the
    /// tokens for its pages. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub login_secret_file: Option<PathBuf>,
    /// Where the provider publishes its keys: `https://…`, or `http://…` on this machine. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jwks_url: Option<String>,
    /// A file with the provider's keys, read again when it changes. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jwks_file: Option<PathBuf>,
    /// The interval for refetching the provider's keys. Default 600 s.
    pub jwks_refresh_s: u64,
    /// A token with an unknown key triggers a fetch, at most once per this interval. Default 10,000 ms.
    pub jwks_refresh_min_ms: u64,
    /// The accepted signature algorithms. Default all three: RS256, ES256, EdDSA.
    pub algorithms: Vec<TokenAlgorithm>,
    /// The tolerated clock skew between provider and gateway. At most 300 s. Default 30 s.
    pub leeway_s: u64,
    /// Tokens with a longer lifetime are rejected, and revocations are kept this long. 60 s to 30 days. Default 86,400
    /// s (a day).
    pub token_life_max_s: u64,
    /// The lifetime of a WebSocket ticket. 1 to 300 s. Default 30 s.
    pub ticket_life_s: u64,
    /// Whether callers without a token may read auctions and events. Default true.
    pub guests_may_watch: bool,
    /// Whether guests may buy seats without an account, in mode `token`. They get a login for one browser, with the
    /// role `buyer`. One person can then exceed the seat limit per buyer by using several logins. Default false.
    pub guests_may_buy: bool,
    /// Whether users can register and log in at the gateway, by email, password or passkey. An account may bid and buy.
    /// Needs `mail.server_url`. Default: true in mode `trusted` if that is set, false in mode `token`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accounts: Option<bool>,
    /// The address pattern of an email-to-SMS service, such as `{phone}@sms.example`. `{phone}` is the number's digits,
    /// starting with the country code. Default none: accounts have no phone numbers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phone_mail: Option<String>,
    /// Roles that count only in a login with a second factor, in mode `token`. Default none.
    pub second_factor_roles: Vec<ProtectedRole>,
    /// A provider's token has a second factor if its claim `amr` has one of these values. Default `mfa`.
    pub second_factor_amr: Vec<String>,
    /// The version of the terms on the processing of personal data, which users accept when they register. At most 60 bytes.
    /// Default none: no consent is recorded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consent_version: Option<String>,
    /// The URL of those terms. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consent_url: Option<String>,
    /// Whether a registration without consent is rejected. Clients of earlier releases then cannot register users. Default false.
    pub consent_required: bool,
    /// The allowed push services, as origins; `*.` matches any subdomain. Default those of Chrome, Firefox, Safari and
    /// Edge. An empty list turns pushes off.
    pub push_services: Vec<String>,
    /// Whether buyers may confirm the payment of their own holds in mode `token`. Any buyer can then get tickets
    /// without paying. Default false: confirming needs the role `cashier`.
    pub buyers_may_confirm: bool,
    /// Origins of web pages that may use the gateway in mode `token`, such as `https://shop.example`. The origin of
    /// `public_url` is always allowed, as are local pages if the gateway listens on loopback. Default none.
    pub allowed_origins: Vec<String>,
    /// Proxies whose `X-Forwarded-For` is trusted, as addresses or networks such as `10.0.0.0/8`. Default none: the
    /// client's address is the connection's.
    pub trusted_proxies: Vec<String>,
}

impl Default for IdentitySettings {
    fn default() -> Self {
        Self {
            mode: IdentityMode::Trusted,
            issuer: None,
            tenants: Vec::new(),
            audience: "spacegrid".to_owned(),
            client: None,
            roles_claim: "roles".to_owned(),
            default_roles: Vec::new(),
            login_client: None,
            login_scope: "openid".to_owned(),
            login_url: None,
            login_parameters: BTreeMap::new(),
            login_token: LoginToken::AccessToken,
            login_secret_file: None,
            jwks_url: None,
            jwks_file: None,
            jwks_refresh_s: 600,
            jwks_refresh_min_ms: 10_000,
            algorithms: vec![
                TokenAlgorithm::RS256,
                TokenAlgorithm::ES256,
                TokenAlgorithm::EdDsa,
            ],
            leeway_s: 30,
            token_life_max_s: 86_400,
            ticket_life_s: 30,
            guests_may_watch: true,
            guests_may_buy: false,
            accounts: None,
            phone_mail: None,
            second_factor_roles: Vec::new(),
            second_factor_amr: vec!["mfa".to_owned()],
            consent_version: None,
            consent_url: None,
            consent_required: false,
            push_services: PUSH_SERVICES.map(str::to_owned).into(),
            buyers_may_confirm: false,
            allowed_origins: Vec::new(),
            trusted_proxies: Vec::new(),
        }
    }
}

/// A network of addresses, such as `10.0.0.0/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network {
    address: IpAddr,
    prefix_bits: u32,
}

impl Network {
    /// Reads an address or a network; `None` if it is neither.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (address, prefix) = match text.split_once('/') {
            Some((address, prefix)) => (address, Some(prefix)),
            None => (text, None),
        };
        let address: IpAddr = address.parse().ok()?;
        let bits: u32 = if address.is_ipv4() { 32 } else { 128 };
        let prefix_bits = match prefix {
            Some(prefix) => prefix.parse().ok().filter(|prefix| *prefix <= bits)?,
            None => bits,
        };
        // `::ffff:10.0.0.0/104` is `10.0.0.0/8`.
        let address = address.to_canonical();
        let mapping_bits = if address.is_ipv4() { bits - 32 } else { 0 };
        Some(Self {
            address,
            prefix_bits: prefix_bits.checked_sub(mapping_bits)?,
        })
    }

    /// Whether the network contains an address. An IPv4-mapped IPv6 address is treated as IPv4.
    #[must_use]
    // Gateways call this for each request, and this crate is not optimised.
    #[inline]
    pub fn contains(&self, address: IpAddr) -> bool {
        let has_same_prefix = |ours: u128, theirs: u128, bits: u32| {
            let host_bits = bits - self.prefix_bits;
            host_bits >= 128 || (ours ^ theirs) >> host_bits == 0
        };
        match (self.address, address.to_canonical()) {
            (IpAddr::V4(ours), IpAddr::V4(theirs)) => {
                has_same_prefix(u32::from(ours).into(), u32::from(theirs).into(), 32)
            }
            (IpAddr::V6(ours), IpAddr::V6(theirs)) => {
                has_same_prefix(ours.into(), theirs.into(), 128)
            }
            _ => false,
        }
    }
}

impl IdentitySettings {
    /// The accepted issuers: one, or one per tenant.
    #[must_use]
    pub fn issuers(&self) -> Vec<String> {
        let issuer = self.issuer.iter();
        match self.tenants.is_empty() {
            true => issuer.cloned().collect(),
            false => issuer
                .flat_map(|issuer| self.tenants.iter().map(|id| issuer.replace(TENANT, id)))
                .collect(),
        }
    }

    /// The origin at which users log in, such as `https://id.example`. `None` unless it is safe to send tokens there:
    /// HTTPS, or HTTP on loopback.
    #[must_use]
    pub fn login_origin(&self) -> Option<String> {
        let address = self.login_url.as_ref().or(self.issuer.as_ref())?;
        let (scheme, rest) = address.split_once("://")?;
        let authority = rest.split('/').next()?;
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-.:[]".contains(c);
        if authority.is_empty() || !authority.chars().all(is_plain) {
            return None;
        }
        let is_loopback = authority.split(':').next() == Some("localhost")
            || authority
                .parse::<SocketAddr>()
                .is_ok_and(|address| address.ip().is_loopback());
        let is_safe = scheme == "https" || (scheme == "http" && is_loopback);
        is_safe.then(|| format!("{scheme}://{authority}"))
    }

    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let must_be = |setting, rule: &str| Some((setting, rule.to_owned()));
        let has_keys = self.jwks_url.is_some() || self.jwks_file.is_some();
        if has_keys != self.issuer.is_some() {
            return must_be(
                "gateway.identity.issuer",
                "given together with jwks_url or jwks_file, or not at all",
            );
        }
        if self.jwks_url.is_some() && self.jwks_file.is_some() {
            return must_be("gateway.identity.jwks_file", "left out if jwks_url is set");
        }
        if let Some(violation) = self
            .tenants_violation()
            .or_else(|| self.login_violation())
            .or_else(|| self.accounts_violation())
            .or_else(|| self.consent_violation())
        {
            return Some(violation);
        }
        if self.audience.is_empty()
            && self
                .client
                .as_ref()
                .is_none_or(|names| names.trim().is_empty())
        {
            return must_be("gateway.identity.audience", "a name, unless client is set");
        }
        if self.algorithms.is_empty() {
            return must_be("gateway.identity.algorithms", "at least one");
        }
        if self.leeway_s > LEEWAY_S_MAX {
            return must_be("gateway.identity.leeway_s", "at most 300");
        }
        if !(60..=TOKEN_LIFE_S_MAX).contains(&self.token_life_max_s) {
            return must_be("gateway.identity.token_life_max_s", "60 to 2592000");
        }
        if !(1..=300).contains(&self.ticket_life_s) {
            return must_be("gateway.identity.ticket_life_s", "1 to 300");
        }
        if self.jwks_refresh_s == 0 || self.jwks_refresh_min_ms == 0 {
            return must_be(
                "gateway.identity.jwks_refresh_s and jwks_refresh_min_ms",
                "at least 1",
            );
        }
        let is_network = |text: &String| Network::parse(text).is_some();
        if let Some(invalid) = self.trusted_proxies.iter().find(|text| !is_network(text)) {
            let rule = format!("addresses or networks such as 10.0.0.0/8, not {invalid}");
            return Some(("gateway.identity.trusted_proxies", rule));
        }
        let is_origin = |text: &String| {
            let rest = text
                .strip_prefix("https://")
                .or_else(|| text.strip_prefix("http://"));
            rest.is_some_and(|rest| !rest.is_empty() && !rest.contains('/'))
        };
        if let Some(invalid) = self.allowed_origins.iter().find(|text| !is_origin(text)) {
            let rule = format!("origins such as https://shop.example, not {invalid}");
            return Some(("gateway.identity.allowed_origins", rule));
        }
        None
    }

    /// The email address that delivers a text message to a phone number in E.164 form.
    #[must_use]
    pub fn sms_email_address(&self, number: &str) -> Option<String> {
        let pattern = self.phone_mail.as_ref()?;
        Some(pattern.replace(PHONE, number.trim_start_matches('+')))
    }

    /// Former name of [`Self::sms_email_address`].
    #[deprecated(note = "renamed to `sms_email_address`")]
    #[must_use]
    pub fn address_of_phone(&self, number: &str) -> Option<String> {
        self.sms_email_address(number)
    }

    fn accounts_violation(&self) -> Option<(&'static str, String)> {
        let is_pattern = |text: &String| text.contains(PHONE) && text.contains('@');
        if !self.phone_mail.iter().all(is_pattern) {
            let rule = format!("an email address with {PHONE} in it");
            return Some(("gateway.identity.phone_mail", rule));
        }
        let is_origin = |text: &String| {
            let host = text
                .strip_prefix("https://")
                .or(text.strip_prefix("http://"));
            host.is_some_and(|host| !host.is_empty() && !host.contains(['/', '@', '?', '#']))
        };
        let rule = "origins such as https://fcm.googleapis.com";
        (!self.push_services.iter().all(is_origin))
            .then(|| ("gateway.identity.push_services", rule.to_owned()))
    }

    /// The version and the URL of the terms that users accept when they register.
    #[must_use]
    pub fn terms(&self) -> Option<(&str, &str)> {
        (self.consent_version.as_deref()).zip(self.consent_url.as_deref())
    }

    fn consent_violation(&self) -> Option<(&'static str, String)> {
        let (version, url) = (self.consent_version.as_deref(), self.consent_url.as_deref());
        if version.is_none() && url.is_none() && !self.consent_required {
            return None;
        }
        if !version.is_some_and(|text| (1..=CONSENT_VERSION_BYTES_MAX).contains(&text.len())) {
            let rule = format!(
                "1 to {CONSENT_VERSION_BYTES_MAX} bytes, where consent_url or consent_required is set"
            );
            return Some(("gateway.identity.consent_version", rule));
        }
        let rule = "a URL with https:// or http://, where consent_version is set";
        let is_url = |text: &str| text.starts_with("https://") || text.starts_with("http://");
        (!url.is_some_and(is_url)).then(|| ("gateway.identity.consent_url", rule.to_owned()))
    }

    fn tenants_violation(&self) -> Option<(&'static str, String)> {
        let has_placeholder = self
            .issuer
            .as_ref()
            .is_some_and(|issuer| issuer.contains(TENANT));
        let is_id = |id: &String| {
            !id.is_empty() && id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        };
        if has_placeholder != self.tenants.is_empty() && self.tenants.iter().all(is_id) {
            return None;
        }
        let rule = format!("ids, given where the issuer has {TENANT} and nowhere else");
        Some(("gateway.identity.tenants", rule))
    }

    fn login_violation(&self) -> Option<(&'static str, String)> {
        let must_be = |setting, rule: &str| Some((setting, rule.to_owned()));
        let is_reserved = |name: &&String| RESERVED_PARAMETERS.contains(&name.as_str());
        if let Some(name) = self.login_parameters.keys().find(is_reserved) {
            let rule = format!("without {name}: the pages set it themselves");
            return Some(("gateway.identity.login_parameters", rule));
        }
        if self.login_client.is_none() {
            let needs_client = self.login_token == LoginToken::IdToken
                || self.login_secret_file.is_some()
                || self.login_url.is_some();
            return needs_client.then(|| {
                let rule = "given with login_url, login_token and login_secret_file";
                ("gateway.identity.login_client", rule.to_owned())
            });
        }
        if self.login_origin().is_none() {
            return must_be(
                "gateway.identity.login_client",
                "given with an issuer or a login_url that is an address: https://…, or http://… on this machine",
            );
        }
        if !self.tenants.is_empty() && self.login_url.is_none() {
            return must_be(
                "gateway.identity.login_url",
                "given if users of several tenants log in",
            );
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_hold_their_addresses_and_no_others() {
        let contains = |network: &str, address: &str| {
            let address = address.parse().expect("an address");
            Network::parse(network)
                .expect("a network")
                .contains(address)
        };
        assert!(contains("10.0.0.0/8", "10.1.2.3"));
        assert!(contains("10.0.0.0/8", "::ffff:10.1.2.3"));
        assert!(!contains("10.0.0.0/8", "11.1.2.3"));
        assert!(contains("10.0.0.1", "10.0.0.1"));
        assert!(!contains("10.0.0.1", "10.0.0.2"));
        assert!(contains("::ffff:10.0.0.0/104", "10.1.2.3"));
        assert!(!contains("::ffff:10.0.0.0/104", "11.1.2.3"));
        assert!(!contains("::ffff:10.0.0.1", "10.0.0.2"));
        assert!(contains("0.0.0.0/0", "1.2.3.4"));
        assert!(!contains("0.0.0.0/0", "2001:db8::1"));
        assert!(contains("::/0", "2001:db8::1"));
        assert!(contains("2001:db8::/32", "2001:db8:1::1"));
        assert!(!contains("2001:db8::/32", "2001:db9::1"));
        for invalid in [
            "",
            "10.0.0.0/33",
            "10.0.0/8",
            "host",
            "::/129",
            "1.2.3.4/",
            "::ffff:10.0.0.0/8",
        ] {
            assert_eq!(Network::parse(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn login_urls_that_could_leak_a_token_are_rejected() {
        let origin = |issuer: &str| {
            let issuer = Some(issuer.to_owned());
            let settings = IdentitySettings {
                issuer,
                ..IdentitySettings::default()
            };
            settings.login_origin()
        };
        for (issuer, expected) in [
            ("https://id.example/realms/tickets", "https://id.example"),
            ("https://id.example:8443", "https://id.example:8443"),
            ("http://127.0.0.1:8080/realms/t", "http://127.0.0.1:8080"),
            ("http://localhost:8080", "http://localhost:8080"),
        ] {
            assert_eq!(origin(issuer).as_deref(), Some(expected));
        }
        for invalid in [
            "tickets",
            "https://",
            "http://id.example",
            "http://localhost.evil.example",
            "ftp://id.example",
            "https://id.example; script-src *",
            "https://*",
            "https://user@id.example",
        ] {
            assert_eq!(origin(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn each_tenant_is_an_issuer() {
        let mut settings = IdentitySettings {
            issuer: Some("https://login.example/{tenantid}/v2.0".to_owned()),
            tenants: vec!["house".to_owned(), "guests".to_owned()],
            ..IdentitySettings::default()
        };
        let issuers = settings.issuers();
        assert_eq!(
            issuers,
            [
                "https://login.example/house/v2.0",
                "https://login.example/guests/v2.0"
            ]
        );
        settings.jwks_url = Some("https://login.example/keys".to_owned());
        assert_eq!(settings.violation(), None);
        settings.tenants.clear();
        let invalid_setting = settings.violation().map(|(setting, _)| setting);
        assert_eq!(invalid_setting, Some("gateway.identity.tenants"));
    }

    #[test]
    #[expect(deprecated, reason = "the old name is under test")]
    fn the_sms_email_address_keeps_its_released_name() {
        let settings = IdentitySettings {
            phone_mail: Some(format!("{PHONE}@sms.example")),
            ..IdentitySettings::default()
        };
        let address = settings.address_of_phone("+447700900123");
        assert_eq!(address.as_deref(), Some("447700900123@sms.example"));
    }

    #[test]
    fn an_invalid_setting_is_reported_by_name() {
        let invalid_setting = |change: fn(&mut IdentitySettings)| {
            let mut settings = IdentitySettings::default();
            change(&mut settings);
            settings.violation().map(|(setting, _)| setting)
        };
        assert_eq!(invalid_setting(|_| ()), None);
        let issuer = Some("gateway.identity.issuer");
        assert_eq!(invalid_setting(|s| s.issuer = Some("i".into())), issuer);
        assert_eq!(invalid_setting(|s| s.jwks_url = Some("u".into())), issuer);
        assert_eq!(
            invalid_setting(|s| s.login_client = Some("pages".into())),
            Some("gateway.identity.login_client")
        );
        assert_eq!(
            invalid_setting(|s| s.login_token = LoginToken::IdToken),
            Some("gateway.identity.login_client")
        );
        assert_eq!(
            invalid_setting(|s| {
                let state = ("state".to_owned(), "mine".to_owned());
                s.login_parameters.extend([state]);
            }),
            Some("gateway.identity.login_parameters")
        );
        assert_eq!(
            invalid_setting(|s| s.consent_required = true),
            Some("gateway.identity.consent_version")
        );
        assert_eq!(
            invalid_setting(|s| s.consent_version = Some("1".into())),
            Some("gateway.identity.consent_url")
        );
        assert_eq!(
            invalid_setting(|s| s.algorithms.clear()),
            Some("gateway.identity.algorithms")
        );
        assert_eq!(
            invalid_setting(|s| s.trusted_proxies = vec!["x".into()]),
            Some("gateway.identity.trusted_proxies")
        );
        assert_eq!(
            invalid_setting(|s| s.allowed_origins = vec!["https://a/b".into()]),
            Some("gateway.identity.allowed_origins")
        );
    }
}
