//! Authenticates callers: by headers in mode `trusted`, by a token, or by a WebSocket ticket.
//!
//! Mode `trusted` is for local development: callers state their own user ID and roles. A ticket is a one-time secret that
//! stands in for a token in a WebSocket's URL. The provider is the external OpenID Connect provider; an account's tokens are
//! issued by the application itself.

use std::net::IpAddr;
use std::sync::Arc;

use axum::http::{HeaderMap, HeaderValue, Uri, header};
use grid::jobs::Job;
pub use grid::time::now_s;
use grid_config::{GatewaySettings, Network};
use processing_unit::UserId;
use tokio::time::Instant;
use uuid::Uuid;

use super::address::{self, PeerAddress};
use super::audit::{Audit, record_login};
use super::authorisation::{self, Action};
use super::bearer::Bearer;
use super::caller::{Caller, ROLES_HEADER};
use super::login::{Login, Mode};
use super::profile_claims::ProfileClaims;
use super::revocation::RevocationList;
use super::roles::Role;
use super::second_factor::{self, Policy};
use super::tokens::confidential_client::{ConfidentialClient, Grant, ProviderTokens};
use super::tokens::issuers::{SessionTokens, TokenIssuers};
use super::tokens::jwks::KeysError;
use super::tokens::verifier::{TokenError, Verifier};
use super::unit_claims::UnitClaims;
use super::unit_roles::UnitRoleSets;
use super::ws_tickets::{IssuedTicket, WsTickets};
use super::{loopback, origin};
use crate::failure::{Detail, Failure};
use crate::grid::Grid;
use crate::protocol::code::ErrorCode;
use crate::sections::Sections;

const AGREED_TIME_WAIT: std::time::Duration = std::time::Duration::from_secs(3);

/// How far in the future an account's token may be dated.
const ISSUED_AHEAD_S_MAX: u64 = 5;

#[derive(Debug)]
pub struct Identity {
    /// `None` in mode `trusted`.
    verifier: Option<Verifier>,
    /// The pages' OAuth client, if it has a secret.
    client: Option<ConfidentialClient>,
    sessions: Option<Arc<dyn SessionTokens>>,
    /// Empty in mode `trusted`, where callers name their own roles.
    pub second_factor: Policy,
    app_roles: &'static [Role],
    pub(crate) unit_roles: UnitRoleSets,
    pub(crate) unit_claims: UnitClaims,
    tickets: WsTickets,
    revocations: RevocationList,
    login: Login,
    guests_may_watch: bool,
    /// The origin of `public_url`, and the setting `allowed_origins`.
    allowed_origins: Vec<String>,
    /// Whether pages on `localhost` and loopback addresses are allowed too.
    is_loopback: bool,
    proxies: Vec<Network>,
    pub(crate) audit: Audit,
}

impl Identity {
    /// `is_loopback` is true if only this machine can reach the gateway.
    ///
    /// # Errors
    /// [`KeysError`] if the configured keys cannot be used.
    pub(crate) fn new(
        mode: &Mode,
        gateway: &GatewaySettings,
        sections: Sections,
        (issuers, app_roles): (TokenIssuers, &'static [Role]),
        is_loopback: bool,
        grid: &Grid,
    ) -> Result<Self, KeysError> {
        let settings = &gateway.identity;
        let own_origin = gateway.public_url.as_deref().and_then(origin::from_url);
        // A container listens on all addresses, although only its host reaches the published port.
        let is_published_locally = own_origin
            .as_deref()
            .is_some_and(origin::is_loopback_origin);
        let login = Login::new(mode, settings, issuers.restricted.is_some());
        let (verifier, client) = match mode {
            Mode::Trusted => (None, None),
            Mode::Token { own_key } => (
                Some(Verifier::new(
                    settings,
                    own_key.as_ref(),
                    issuers.restricted,
                    app_roles,
                )?),
                ConfidentialClient::new(settings)?,
            ),
        };
        let proxies = settings.trusted_proxies.iter();
        Ok(Self {
            second_factor: match verifier {
                Some(_) => Policy::new(&settings.second_factor_roles),
                None => Policy::default(),
            },
            verifier,
            client,
            sessions: issuers.sessions,
            app_roles,
            unit_roles: UnitRoleSets::default(),
            unit_claims: UnitClaims::new(sections.unit_claims),
            tickets: WsTickets::new(settings.ticket_life_s),
            revocations: RevocationList::new(grid, settings),
            login,
            guests_may_watch: settings.guests_may_watch,
            allowed_origins: own_origin
                .into_iter()
                .chain(settings.allowed_origins.clone())
                .collect(),
            is_loopback: is_loopback || is_published_locally,
            proxies: proxies.filter_map(|text| Network::parse(text)).collect(),
            audit: Audit::default(),
        })
    }

    /// Whether callers name themselves without authentication (mode `trusted`).
    pub fn is_trusted(&self) -> bool {
        self.verifier.is_none()
    }

    /// In mode `trusted`, admits only local requests.
    ///
    /// # Errors
    /// `forbidden` in mode `trusted`, for a request with a foreign host name or through a proxy.
    pub(crate) fn check_local(&self, uri: &Uri, headers: &HeaderMap) -> Result<(), Failure> {
        match self.verifier {
            Some(_) => Ok(()),
            None => loopback::check(uri, headers)
                .map_err(|not_local| Failure::new(ErrorCode::Forbidden, not_local.text())),
        }
    }

    pub fn login(&self) -> &Login {
        &self.login
    }

    /// Fetches the provider's tokens for a page, which cannot hold the client secret.
    ///
    /// # Errors
    /// `bad_request` if no client secret is configured; otherwise the provider's error.
    pub(crate) async fn redeem(&self, grant: &Grant) -> Result<ProviderTokens, Failure> {
        let client = self.client.as_ref();
        let text = "this gateway fetches no tokens: ask the identity provider";
        let client = client.ok_or_else(|| Failure::bad_request(text))?;
        client.redeem(grant).await
    }

    /// Refreshes the provider's keys periodically. Returns at once if there is no provider.
    pub(crate) async fn keep_refreshing_keys(&self, job: &Job) {
        if let Some(verifier) = &self.verifier {
            verifier.keep_refreshing_keys(job).await;
        }
    }

    /// Waits for revocations.
    pub(crate) async fn revoked(&self) {
        self.revocations.changed().await;
    }

    fn session_issuer(&self, token: &str) -> Option<&dyn SessionTokens> {
        let issuer = self.sessions.as_deref();
        issuer.filter(|issuer| issuer.has_own_header(token))
    }

    /// Whether a request's identity headers are trusted: in mode `trusted`, unless it has an account's token.
    fn trusts_headers(&self, headers: &HeaderMap) -> bool {
        self.is_trusted()
            && !matches!(Bearer::of(headers), Bearer::Token(token) if self.session_issuer(token).is_some())
    }

    /// The client's IP address: the connection's peer, or the address that trusted proxies report.
    pub(crate) fn address_of(&self, peer: Option<PeerAddress>, headers: &HeaderMap) -> IpAddr {
        address::client_address(peer, headers, &self.proxies)
    }

    /// Whether a request originated on this machine and was not forwarded.
    pub(crate) fn is_local_request(&self, peer: Option<PeerAddress>, headers: &HeaderMap) -> bool {
        !address::is_forwarded(headers) && self.address_of(peer, headers).is_loopback()
    }

    /// Whether the request's `Origin` is allowed. A rejection goes to the audit log.
    pub(crate) fn admits_origin(
        &self,
        peer: Option<PeerAddress>,
        uri: &Uri,
        headers: &HeaderMap,
    ) -> bool {
        let is_allowed = origin::is_allowed(headers, self.origins(), self.is_loopback)
            || origin::is_from_console(uri.path(), headers);
        if !is_allowed {
            let origin = headers.get(header::ORIGIN).map(|origin| origin.as_bytes());
            let origin = String::from_utf8_lossy(origin.unwrap_or_default());
            self.audit
                .record_origin_rejection(self.address_of(peer, headers), &origin);
        }
        is_allowed
    }

    /// Whether pages of this origin may use the gateway.
    pub fn is_own_origin(&self, origin: &str) -> bool {
        origin::is_listed(origin, self.origins(), self.is_loopback)
    }

    /// The request's `Origin`, if it has one that may use the client API.
    pub(crate) fn allowed_origin<'a>(&self, headers: &'a HeaderMap) -> Option<&'a HeaderValue> {
        let sent = headers.get(header::ORIGIN)?;
        origin::is_allowed(headers, self.origins(), self.is_loopback).then_some(sent)
    }

    /// Adds the unit roles that a caller claims in mode `trusted`. Browsers cannot set a WebSocket's headers, and use its URL.
    fn with_unit_roles(
        &self,
        mut caller: Caller,
        headers: &HeaderMap,
        in_url: Option<&str>,
    ) -> Caller {
        let in_url =
            in_url.map(|text| percent_encoding::percent_decode_str(text).decode_utf8_lossy());
        let in_header = headers
            .get(ROLES_HEADER)
            .and_then(|value| value.to_str().ok());
        let lists = in_header.into_iter().chain(in_url.as_deref());
        let names = lists.flat_map(|list| list.split(',')).map(str::trim);
        // Roles claimed in mode `trusted` have no token, so they never expire.
        caller.unit_roles = self.unit_roles.store(names, (0, u64::MAX));
        caller
    }

    fn origins(&self) -> &[String] {
        match self.verifier {
            Some(_) => &self.allowed_origins,
            None => &[],
        }
    }

    /// Authenticates an HTTP request. Returns `None` for an anonymous caller.
    ///
    /// # Errors
    /// `unauthenticated` for an invalid token, `unavailable` while the token cannot be verified.
    pub(crate) async fn authenticate(
        &self,
        headers: &HeaderMap,
        address: IpAddr,
    ) -> Result<Option<Caller>, Failure> {
        if self.trusts_headers(headers) {
            let caller = Caller::from_trusted(headers, None, address, self.app_roles);
            return Ok(caller.map(|caller| self.with_unit_roles(caller, headers, None)));
        }
        match Bearer::of(headers) {
            Bearer::None => Ok(None),
            Bearer::Token(token) => {
                let caller = self.authenticate_token(token, address).await?;
                Ok(Some(match self.is_trusted() {
                    true => {
                        let caller = caller.with_claimed_roles(headers, self.app_roles);
                        self.with_unit_roles(caller, headers, None)
                    }
                    false => caller,
                }))
            }
            Bearer::Unreadable => Err(self.audit.reject_token(address, TokenError::Malformed)),
        }
    }

    /// Authenticates a WebSocket upgrade: by a ticket in the URL, by a token in the header, or as an anonymous caller.
    ///
    /// # Errors
    /// As for [`Self::authenticate`]. Any attempt consumes the ticket.
    pub(crate) async fn authenticate_upgrade(
        &self,
        headers: &HeaderMap,
        query: Option<&str>,
        address: IpAddr,
    ) -> Result<Caller, Failure> {
        let parameter = |name: &str| {
            let pairs = query.unwrap_or_default().split('&');
            let mut values = pairs.filter_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
            values.next()
        };
        let mut by_header = None;
        if !self.trusts_headers(headers) {
            by_header = self.authenticate(headers, address).await?;
        } else if let Some(caller) =
            Caller::from_trusted(headers, parameter("user_id"), address, self.app_roles)
        {
            return Ok(self.with_unit_roles(caller, headers, parameter("unit_roles")));
        } else if parameter("ticket").is_none() {
            return Err(self.unauthenticated());
        }
        let caller = match parameter("ticket") {
            Some(ticket) => {
                let caller = self.tickets.redeem(ticket, Instant::now());
                let caller = caller.filter(|caller| !self.is_revoked(caller));
                let is_other_user =
                    |caller: &Caller| by_header.is_some_and(|other| other.user != caller.user);
                match caller.filter(|caller| !is_other_user(caller)) {
                    Some(caller) => Some(Caller { address, ..caller }),
                    None => return Err(self.audit.reject_token(address, TokenError::Ticket)),
                }
            }
            None => by_header,
        };
        match caller {
            Some(caller) => {
                record_login("session_opened", &caller);
                Ok(caller)
            }
            None if self.guests_may_watch => {
                Ok(Caller::anonymous(Uuid::from_u128(random()?), address))
            }
            None => Err(self.unauthenticated()),
        }
    }

    /// Verifies a token and returns its caller.
    ///
    /// # Errors
    /// As for [`Self::authenticate`].
    pub(crate) async fn authenticate_token(
        &self,
        token: &str,
        address: IpAddr,
    ) -> Result<Caller, Failure> {
        let verified = match &self.verifier {
            _ if let Some(issuer) = self.session_issuer(token) => issuer.verify(token, address),
            Some(verifier) => {
                verifier
                    .verify(token, now_s(), &self.unit_roles, &self.unit_claims)
                    .await
            }
            None => {
                let text = "this gateway runs in mode `trusted`, which has no tokens";
                return Err(Failure::bad_request(text));
            }
        };
        let verified = match verified {
            Ok(caller) if self.revocations.predates_restore(&caller).await? => {
                let text =
                    "the grid was restored after this service's token was issued: issue a new one";
                return Err(Failure {
                    message: text.into(),
                    ..self.audit.reject_token(address, TokenError::Revoked)
                });
            }
            Ok(caller) if self.is_revoked(&caller) => Err(TokenError::Revoked),
            other => other,
        };
        verified
            .map(|caller| self.second_factor.restrict(Caller { address, ..caller }))
            .map_err(|error| self.audit.reject_token(address, error))
    }

    /// Verifies a new token for an open connection. It must belong to the same user.
    ///
    /// # Errors
    /// As for [`Self::authenticate`], and `forbidden` for another user's token.
    pub async fn renew(&self, caller: Caller, token: &str) -> Result<Caller, Failure> {
        let renewed = self.authenticate_token(token, caller.address).await?;
        if caller.is_anonymous || renewed.user != caller.user {
            let text = "a connection cannot change its user: open a new connection";
            let failure = Failure::new(ErrorCode::Forbidden, text);
            self.audit
                .record_rejection(Some(&caller), caller.address, "authenticate", &failure);
            return Err(failure);
        }
        record_login("session_renewed", &renewed);
        Ok(match self.is_trusted() {
            true => renewed.with_claimed_roles(&HeaderMap::new(), &[]),
            false => renewed,
        })
    }

    /// The name and email address from the user's provider token, if cached.
    pub fn profile_claims(&self, user: UserId) -> Option<ProfileClaims> {
        self.verifier.as_ref()?.profile_claims.of(user)
    }

    /// Whether the caller's token has been revoked.
    pub(crate) fn is_revoked(&self, caller: &Caller) -> bool {
        self.has_token(caller) && self.revocations.is_revoked(caller)
    }

    fn has_token(&self, caller: &Caller) -> bool {
        !self.is_trusted() || caller.session.is_some()
    }

    /// The issue time for a user's new token: now, or the next second that no revocation covers.
    pub fn next_issue_time_s(&self, user: UserId) -> u64 {
        let now_s = now_s();
        let is_unrevoked = |at_s: &u64| !self.revocations.is_revoked_at(user.0, *at_s);
        (now_s..now_s + ISSUED_AHEAD_S_MAX)
            .find(is_unrevoked)
            .unwrap_or(now_s)
    }

    /// Checks that the caller has a token, which callers in mode `trusted` may lack.
    ///
    /// # Errors
    /// `bad_request` if they have none.
    pub(crate) fn check_session(&self, caller: &Caller) -> Result<(), Failure> {
        let text = "this gateway runs in mode `trusted`, which has no sessions";
        self.has_token(caller)
            .then_some(())
            .ok_or_else(|| Failure::bad_request(text))
    }

    /// Checks that the caller may perform an action.
    ///
    /// # Errors
    /// `unauthenticated` for an anonymous caller, `forbidden` for others.
    pub(crate) fn authorise(
        &self,
        caller: Option<&Caller>,
        address: IpAddr,
        action: Action,
    ) -> Result<(), Failure> {
        if authorisation::allows(action, caller, self.guests_may_watch) {
            return Ok(());
        }
        let is_withheld = |caller: &Caller| {
            authorisation::allows(action, Some(&second_factor::unrestricted(caller)), false)
        };
        let failure = match caller.filter(|caller| !caller.is_anonymous) {
            None => self.unauthenticated(),
            Some(caller) if is_withheld(caller) => second_factor::explain(Failure::new(
                ErrorCode::Forbidden,
                action.who.denial_message(),
            )),
            Some(caller) => {
                let needs_code = caller.roles.has(Role::HOLDER) && action.who.includes_guests();
                let (text, reason) = match needs_code {
                    true => (
                        "a link shows tickets: to do more, type the code that POST /v1/guests/code sends",
                        "code_needed",
                    ),
                    false => (action.who.denial_message(), "role_missing"),
                };
                Failure::new(ErrorCode::Forbidden, text).with(Detail::Reason { reason })
            }
        };
        if self.verifier.is_some() {
            self.audit
                .record_rejection(caller, address, action.name, &failure);
        }
        Err(failure)
    }

    /// Issues a ticket for one WebSocket of the caller.
    ///
    /// # Errors
    /// `bad_request` for a caller without a token in mode `trusted`; `rate_limited` or `overloaded` if too many tickets
    /// are unused.
    pub(crate) fn issue_ticket(&self, caller: &Caller) -> Result<IssuedTicket, Failure> {
        self.check_session(caller)?;
        let issued = self.tickets.issue(caller, Instant::now())?;
        record_login("ticket_issued", caller);
        Ok(issued)
    }

    /// Revokes all of a user's tokens on every gateway, which closes their WebSockets. Returns the first second whose
    /// tokens are valid.
    ///
    /// # Errors
    /// The grid's error, if the revocation cannot be stored.
    pub async fn revoke_all(
        &self,
        grid: &Grid,
        user: UserId,
        newest_issued_at_s: u64,
    ) -> Result<u64, Failure> {
        let now_s = revocation_time_s().await?;
        // Only an account's tokens are issued ahead of the clock.
        let ahead_s = self.sessions.as_ref().map(|_| self.next_issue_time_s(user));
        let times = (now_s, newest_issued_at_s.max(ahead_s.unwrap_or(0)));
        Ok(self.revocations.revoke(grid, user, times).await?)
    }

    /// Revokes the tokens of one session of an account.
    ///
    /// # Errors
    /// The grid's error, if the revocation cannot be stored.
    pub async fn revoke_session(&self, grid: &Grid, id: Uuid) -> Result<(), Failure> {
        let now_s = revocation_time_s().await?;
        Ok(self.revocations.revoke_session(grid, id, now_s).await?)
    }

    /// The audit log; `None` in mode `trusted`, where identities are not verified.
    pub fn audit(&self) -> Option<&Audit> {
        self.verifier.as_ref().map(|_| &self.audit)
    }

    fn unauthenticated(&self) -> Failure {
        match self.verifier {
            None => Failure::unauthenticated(),
            Some(_) => Failure::new(
                ErrorCode::Unauthenticated,
                "send a token: header `Authorization: Bearer …`, or on a WebSocket `?ticket=` with a ticket of POST /v1/ws-tickets",
            ),
        }
    }
}

/// The time for a revocation. By a wrong one it would revoke nothing, or later tokens too, and expire other revocations.
async fn revocation_time_s() -> Result<u64, Failure> {
    let agreed = tokio::time::timeout(AGREED_TIME_WAIT, grid::time::agreed()).await;
    let agreed = agreed.map_err(|_| {
        Failure::new(
            ErrorCode::Unavailable,
            "this gateway does not know the grid's time yet: try again, and see `grid doctor`",
        )
    })?;
    Ok(agreed.as_millis() / 1_000)
}

/// A cryptographically secure random number.
pub fn random() -> Result<u128, Failure> {
    random_secret().map(u128::from_le_bytes)
}

/// Cryptographically secure random bytes.
pub fn random_secret<const BYTES: usize>() -> Result<[u8; BYTES], Failure> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes)
        .map_err(|_| Failure::new(ErrorCode::Internal, "the system has no random bytes"))?;
    Ok(bytes)
}
